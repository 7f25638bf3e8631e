/* SPDX-License-Identifier: Apache-2.0 */
/*
 * history_test.c - a random history against a model that keeps a whole copy of every revision.
 *
 * Keys have zero bytes and prefixes of each other, so that the order of past rows is put to the
 * test. After each step some range at some revision is compared; compactions come now and then.
 * Half of the histories have long keys, which share long prefixes with each other and with keys
 * that just fit.
 */
#include "base/prng.h"
#include "keyspace_fixture.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NAMES = 12, REVISIONS = 400 };

static struct str names[NAMES]; /* of this history, in order */
static const struct str short_names[NAMES] = {
    {"a", 1},     {"a\0", 2}, {"a\0\0", 3}, {"a\0\1", 3}, {"a\0\xff", 3}, {"a\1", 2},
    {"a\1\0", 3}, {"aa", 2},  {"b", 1},     {"b\0a", 3},  {"ba", 2},      {"\xff", 1}};

struct model_kv {
    int64_t create;
    int64_t mod;
    int64_t version; /* 0: absent */
    uint32_t value;
};
struct model {
    struct model_kv at[REVISIONS][NAMES];
    int64_t newest;
    int64_t compacted;
};

static int by_bytes(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* One byte many times, about as often as fits a stem or a row's key, and a few others. */
static struct str long_name(struct arena *arena, struct prng *prng, char filler)
{
    static const size_t sizes[] = {
        1,    KEY_ETCD_MAX / 2 - 1, KEY_ETCD_STEM - 2, KEY_ETCD_MAX - 1, KEY_SIZE_MAX, 600, 600,
        70000};
    size_t size = sizes[prng_below(prng, COUNTOF(sizes))];
    char *name = arena_alloc(arena, size + 3);
    assert_non_null(name);
    memset(name, filler, size);
    for (uint64_t more = prng_below(prng, 4); more > 0; more--)
        name[size++] = "\0\1k\xff"[prng_below(prng, 4)];
    return (struct str){name, size};
}

static void choose_names(struct arena *arena, struct prng *prng, uint64_t seed)
{
    memcpy(names, short_names, sizeof(names));
    for (size_t count = 0; count < NAMES && seed % 2 == 0;) {
        bool is_new = true;
        names[count] = long_name(arena, prng, "\0k\xff"[seed % 3]);
        for (size_t i = 0; i < count; i++)
            is_new = is_new && !str_eq(names[i], names[count]);
        count += is_new;
    }
    qsort(names, NAMES, sizeof(*names), by_bytes);
}

static struct str value_of(struct arena *arena, uint32_t value)
{
    return arena_printf(arena, "value %u", value);
}

static struct model_kv *next_revision(struct model *model)
{
    struct model_kv *before = model->at[model->newest++];
    assert_true(model->newest < REVISIONS);
    memcpy(before + NAMES, before, sizeof(model->at[0]));
    return before + NAMES;
}

static void model_put(struct model_kv *state, int64_t revision, size_t name, uint32_t value)
{
    struct model_kv *kv = &state[name];
    *kv = (struct model_kv){kv->version == 0 ? revision : kv->create, revision, kv->version + 1,
                            value};
}

static bool is_inside(struct str name, struct str from, struct str to)
{
    if (to.size == 0)
        return str_eq(name, from);
    return str_cmp(name, from) >= 0 && ((to.size == 1 && to.data[0] == 0) || str_cmp(name, to) < 0);
}

static void random_range(struct prng *prng, struct str *from, struct str *to)
{
    *from = names[prng_below(prng, NAMES)];
    uint64_t which = prng_below(prng, 4);
    *to = which == 0 ? STR("") : which == 1 ? STR("\0") : names[prng_below(prng, NAMES)];
}

static void check_range(struct keyspace_fixture *fixture, const struct model *model,
                        struct prng *prng)
{
    struct keyspace_request request = {.kind = KEYSPACE_RANGE};
    struct keyspace_response response;
    int64_t revision = (int64_t)prng_below(prng, (uint64_t)model->newest + 2);
    random_range(prng, &request.range.key, &request.range.range_end);
    request.range.revision = revision;
    request.range.limit = (int64_t)prng_below(prng, 4);
    request.range.count_only = prng_below(prng, 8) == 0;
    request.range.min_create_revision = prng_below(prng, 8) == 0 ? model->newest - 10 : 0;
    status result = fixture_run(fixture, &request, &response);
    if (revision > model->newest || (revision > 0 && revision < model->compacted)) {
        assert_int_equal(fixture->error, revision > model->newest ? KEYSPACE_ERROR_FUTURE_REVISION
                                                                  : KEYSPACE_ERROR_COMPACTED);
        return;
    }
    assert_true(is_ok(result));
    const struct model_kv *state = model->at[revision == 0 ? model->newest : revision];
    size_t count = 0;
    size_t inside = 0;
    bool more = false;
    for (size_t i = 0; i < NAMES; i++) {
        if (state[i].version == 0 ||
            !is_inside(names[i], request.range.key, request.range.range_end))
            continue;
        inside++;
        if (request.range.count_only || state[i].create < request.range.min_create_revision)
            continue;
        more = request.range.limit > 0 && count == (size_t)request.range.limit;
        if (more)
            continue;
        assert_true(count < response.range.kvs.count);
        const struct keyspace_kv *kv = &response.range.kvs.items[count++];
        assert_true(str_eq(kv->key, names[i]));
        assert_true(str_eq(kv->value, value_of(&fixture->arena, state[i].value)));
        assert_int_equal(kv->create_revision, state[i].create);
        assert_int_equal(kv->mod_revision, state[i].mod);
        assert_int_equal(kv->version, state[i].version);
    }
    assert_int_equal(response.range.kvs.count, count);
    assert_int_equal(response.range.count, inside);
    assert_int_equal(response.range.more, more);
}

static void random_put(struct keyspace_fixture *fixture, struct model *model, struct prng *prng)
{
    size_t name = (size_t)prng_below(prng, NAMES);
    uint32_t value = (uint32_t)prng_below(prng, 1000);
    struct keyspace_request request = {
        .kind = KEYSPACE_PUT,
        .put = {.key = names[name], .value = value_of(&fixture->arena, value)}};
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(fixture, &request, &response)));
    struct model_kv *state = next_revision(model);
    model_put(state, model->newest, name, value);
    assert_int_equal(response.put.header.revision, model->newest);
}

static void random_delete(struct keyspace_fixture *fixture, struct model *model, struct prng *prng)
{
    struct keyspace_request request = {.kind = KEYSPACE_DELETE};
    struct keyspace_response response;
    random_range(prng, &request.remove.key, &request.remove.range_end);
    assert_true(is_ok(fixture_run(fixture, &request, &response)));
    const struct model_kv *state = model->at[model->newest];
    int64_t deleted = 0;
    for (size_t i = 0; i < NAMES; i++)
        deleted += state[i].version > 0 &&
                   is_inside(names[i], request.remove.key, request.remove.range_end);
    assert_int_equal(response.remove.deleted, deleted);
    if (deleted == 0)
        return;
    struct model_kv *after = next_revision(model);
    for (size_t i = 0; i < NAMES; i++)
        if (is_inside(names[i], request.remove.key, request.remove.range_end))
            after[i] = (struct model_kv){0};
}

static void random_txn(struct keyspace_fixture *fixture, struct model *model, struct prng *prng)
{
    size_t first = (size_t)prng_below(prng, NAMES - 1);
    struct keyspace_request ops[] = {
        {.kind = KEYSPACE_PUT, .put = {.key = names[first], .value = STR("value 1")}},
        {.kind = KEYSPACE_DELETE, .remove = {.key = names[first + 1]}}};
    struct keyspace_request request = {.kind = KEYSPACE_TXN, .txn = {.success = {ops, 2}}};
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(fixture, &request, &response)));
    struct model_kv *state = next_revision(model);
    model_put(state, model->newest, first, 1);
    state[first + 1] = (struct model_kv){0};
    assert_int_equal(response.txn.header.revision, model->newest);
}

static void random_compact(struct keyspace_fixture *fixture, struct model *model, struct prng *prng)
{
    struct keyspace_request request = {.kind = KEYSPACE_COMPACT};
    struct keyspace_response response;
    request.compact.revision = (int64_t)prng_below(prng, (uint64_t)model->newest + 1);
    bool allowed = request.compact.revision > model->compacted;
    assert_int_equal(is_ok(fixture_run(fixture, &request, &response)), allowed);
    if (allowed)
        model->compacted = request.compact.revision;
    if (prng_below(prng, 2) == 0)
        fixture_clean(fixture, 1 + (uint32_t)prng_below(prng, 8));
}

/* After the newest revision is compacted only what is live is left, if that revision is a
 * put: its own changes stay (C4). */
static void check_nothing_is_left(struct keyspace_fixture *fixture, struct model *model)
{
    struct keyspace_request request = compact_of(model->newest);
    struct keyspace_response response;
    uint64_t live = 0;
    if (model->compacted < model->newest)
        assert_true(is_ok(fixture_run(fixture, &request, &response)));
    fixture_clean(fixture, 7);
    for (size_t i = 0; i < NAMES; i++)
        live += model->at[model->newest][i].version > 0;
    assert_int_equal(fixture_rows(fixture), 1 + 2 * live);
}

static void run_history(uint64_t seed)
{
    static struct model model;
    struct keyspace_fixture fixture;
    struct prng prng;
    memset(&model, 0, sizeof(model));
    model.newest = 1;
    model.compacted = -1;
    prng_init(&prng, seed);
    fixture_open(&fixture);
    choose_names(&fixture.arena, &prng, seed);
    while (model.newest < REVISIONS - 2) {
        uint64_t dice = prng_below(&prng, 100);
        if (dice < 60)
            random_put(&fixture, &model, &prng);
        else if (dice < 80)
            random_delete(&fixture, &model, &prng);
        else if (dice < 98)
            random_txn(&fixture, &model, &prng);
        else
            random_compact(&fixture, &model, &prng);
        check_range(&fixture, &model, &prng);
        check_range(&fixture, &model, &prng);
    }
    random_put(&fixture, &model, &prng);
    check_nothing_is_left(&fixture, &model);
    fixture_close(&fixture);
}

static void test_history(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 48; seed++)
        run_history(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_history)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
