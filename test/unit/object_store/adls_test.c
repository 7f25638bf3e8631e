/* SPDX-License-Identifier: Apache-2.0 */
/*
 * adls_test.c - Azure's storage by a shared access signature: snapshots, conflicts, lost answers.
 */
#include "fake_azure.h"
#include "io/object_store/http_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { PIECE = 64 << 10 };

struct fixture {
    struct fake_azure *fake;
    struct object_store *store;
    struct arena arena;
    struct diag diag;
};

/* The signature as the portal gives it, with a question mark before it. */
static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    struct json_limits limits = json_limits_request();
    const struct json *document = NULL;
    struct storage_profile profile;
    const struct object_tuning tuning = {
        .attempts_max = 4, .backoff_ms = 2, .backoff_max_ms = 20, .part_bytes = PIECE};
    assert_non_null(f);
    arena_init(&f->arena, allocator_heap(), 64 << 20);
    f->fake = fake_azure_start();
    struct str text = arena_printf(&f->arena,
                                   "{\"endpoint\":\"http://127.0.0.1:%u\",\"sas-token\":"
                                   "\"?sv=1&sig=s%%3D\",\"allow-private-endpoint\":true}",
                                   fake_azure_port(f->fake));
    assert_true(is_ok(json_parse(&f->arena, text, &limits, &f->diag, &document)));
    assert_true(is_ok(storage_profile_read_joined(STORAGE_ADLS, document, &f->diag, &profile)));
    assert_true(is_ok(object_adls_open(STR("abfss://bucket@a.dfs.core.windows.net/lake"), &profile,
                                       &tuning, &f->diag, &f->store)));
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    object_store_close(f->store);
    fake_azure_stop(f->fake);
    arena_deinit(&f->arena);
    free(f);
    return 0;
}

static struct str at(struct fixture *f, const char *name)
{
    return arena_printf(&f->arena, "abfss://bucket@a.dfs.core.windows.net/lake/%s", name);
}

static status put_new(struct fixture *f, const char *name, struct str bytes)
{
    struct object_text source = object_text(bytes);
    return f->store->ops->put_new(f->store, at(f, name), &source.base, &f->diag);
}

static struct str pattern(struct fixture *f, size_t size)
{
    char *data = arena_alloc(&f->arena, size);
    assert_non_null(data);
    for (size_t i = 0; i < size; i++)
        data[i] = (char)('a' + i * 7 % 23);
    return (struct str){data, size};
}

static void objects_go_with_their_snapshots(void **state)
{
    struct fixture *f = *state;
    struct str name = at(f, "a b");
    assert_true(is_ok(put_new(f, "a b", STR("one"))));
    fake_azure_snapshot(f->fake, "lake/a b");
    assert_true(is_ok(f->store->ops->remove_many(f->store, &name, 1, &f->diag)));
    assert_null(fake_azure_object(f->fake, "lake/a b", &f->arena).data);
    assert_true(is_ok(f->store->ops->remove(f->store, name, &f->diag)));
}

static void what_is_new_is_never_replaced(void **state)
{
    struct fixture *f = *state;
    static const size_t sizes[] = {100, PIECE, 3 * PIECE + 5};
    assert_true(is_ok(put_new(f, "empty", STR(""))));
    assert_true(is_ok(put_new(f, "empty", STR(""))));
    for (size_t i = 0; i < COUNTOF(sizes); i++) {
        const char *name = arena_printf(&f->arena, "n%zu", i).data;
        struct str bytes = pattern(f, sizes[i]);
        fake_azure_fail(f->fake, "PUT", FAULT_LOST_ANSWER, i == 2 ? 4 : 0, 1);
        assert_true(is_ok(put_new(f, name, bytes)));
        assert_true(is_ok(put_new(f, name, bytes))); /* as in another life */
        struct str other = pattern(f, sizes[i]);
        memcpy((char *)(uintptr_t)other.data + sizes[i] - 5, "other", 5);
        assert_int_equal(put_new(f, name, other).code, STATUS_ALREADY_EXISTS);
        assert_int_equal(put_new(f, name, pattern(f, 50)).code, STATUS_ALREADY_EXISTS);
        assert_true(str_eq(
            fake_azure_object(f->fake, arena_printf(&f->arena, "lake/%s", name).data, &f->arena),
            bytes));
    }
}

/* Gives one piece, and before the second one somebody else writes the same object. */
struct overtaken {
    struct object_source base;
    struct fixture *f;
    struct str left;
    struct str other;
};

static status overtaken_fill(struct object_source *self, char *out, size_t capacity,
                             struct diag *diag, size_t *out_size, bool *out_end)
{
    struct overtaken *source = CONTAINER_OF(self, struct overtaken, base);
    struct fixture *f = source->f;
    struct object_text text = object_text(source->other);
    if (source->left.size == PIECE)
        TRY(f->store->ops->put(f->store, at(f, "same"), &text.base, diag));
    *out_size = u64_min(u64_min(capacity, PIECE), source->left.size);
    memcpy(out, source->left.data, *out_size);
    source->left = str_from_pos(source->left, *out_size);
    *out_end = source->left.size == 0;
    return OK;
}

/* The service keeps blocks by the name of the object, whoever sent them. */
static void uploads_at_once_are_not_mixed(void **state)
{
    struct fixture *f = *state;
    struct str mine = pattern(f, (size_t)2 * PIECE);
    struct str other = pattern(f, (size_t)2 * PIECE);
    memcpy((char *)(uintptr_t)other.data, "other", 5);
    struct overtaken source = {{overtaken_fill}, f, mine, other};
    status result = f->store->ops->put(f->store, at(f, "same"), &source.base, &f->diag);
    assert_int_equal(result.code, STATUS_UNAVAILABLE);
    assert_true(str_eq(fake_azure_object(f->fake, "lake/same", &f->arena), other));
    diag_reset(&f->diag);
    struct object_text again = object_text(mine);
    assert_true(is_ok(f->store->ops->put(f->store, at(f, "same"), &again.base, &f->diag)));
    assert_true(str_eq(fake_azure_object(f->fake, "lake/same", &f->arena), mine));
}

/* A conflict that is none of names is told as what it is, and at once. */
static void refusals_are_final(void **state)
{
    struct fixture *f = *state;
    fake_azure_set(f->fake, "lake/locked", STR("x"));
    fake_azure_lock(f->fake, "lake/locked");
    int before = fake_azure_requests(f->fake);
    assert_int_equal(put_new(f, "locked", STR("y")).code, STATUS_ILLEGAL_ARGUMENT);
    assert_int_equal(fake_azure_requests(f->fake) - before, 1);
    assert_non_null(
        strstr(diag_message(&f->diag, STATUS_ILLEGAL_ARGUMENT), "BlobImmutableDueToPolicy"));
    fake_azure_lease(f->fake, "lake/locked");
    assert_int_equal(put_new(f, "locked", STR("y")).code, STATUS_ILLEGAL_ARGUMENT);
    assert_int_equal(f->store->ops->remove(f->store, at(f, "locked"), &f->diag).code,
                     STATUS_ILLEGAL_ARGUMENT);
}

static void answers_without_blobs_do_not_end_a_list(void **state)
{
    struct fixture *f = *state;
    struct object_page page;
    fake_azure_set(f->fake, "lake/t/a", STR("x"));
    fake_azure_set(f->fake, "lake/t/b", STR("x"));
    assert_true(
        is_ok(f->store->ops->list(f->store, at(f, "t"), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 2);
    assert_true(str_eq(page.entries[1].location, at(f, "t/b")));
    assert_int_equal(page.next.size, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(objects_go_with_their_snapshots),         TEST(what_is_new_is_never_replaced),
        TEST(uploads_at_once_are_not_mixed),           TEST(refusals_are_final),
        TEST(answers_without_blobs_do_not_end_a_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
