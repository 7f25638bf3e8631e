/* SPDX-License-Identifier: Apache-2.0 */
/*
 * broken_test.c - texts that would make a task's row unreadable, and rows that are: one such task
 * stops no other.
 */
#include "base/json.h"
#include "jobs_fixture.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int setup(void **state)
{
    static struct jobs_fixture fixture; /* one at a time */
    fixture_open(&fixture);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    fixture_close(*state);
    return 0;
}

static void fail_with(struct jobs_fixture *fixture, uint64_t id, struct str why)
{
    uint64_t fence = fixture_task(fixture, id).fence;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(
        fixture_end(fixture, &context, jobs_fail(&context, id, fence, JOBS_TRANSIENT, 0, why))));
}

/* "a" and so many times `unit`. */
static struct str long_text(struct jobs_fixture *fixture, const char *unit, size_t count)
{
    struct buf text;
    buf_init(&text, &fixture->arena, 1 << 20);
    buf_byte(&text, 'a');
    for (size_t i = 0; i < count; i++)
        buf_str(&text, str_from(unit));
    return buf_view(&text);
}

/* Whatever a worker says of its failure, the task is tried again. */
static void test_any_error_is_kept(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t task = fixture_submit(fixture, "{\"kind\":\"x\"}");
    const struct str texts[] = {
        long_text(fixture, "\xc3\xbc", 900), STR("not \xff UTF-8"),
        long_text(fixture, "\x01", 2000),    long_text(fixture, "\x01", 2000),
        long_text(fixture, "\x01", 2000),    long_text(fixture, "\x01", 2000),
        long_text(fixture, "\x01", 2000)};
    for (size_t i = 0; i < COUNTOF(texts); i++) {
        assert_string_equal(fixture_claim(fixture, "w", session, 1), "1");
        fail_with(fixture, task, texts[i]);
        fixture->now_ms = fixture_task(fixture, task).not_before_ms;
        session = fixture_register(fixture, "w", NULL);
        fixture_tick(fixture);
        if (i == 0)
            assert_int_equal(fixture_task(fixture, task).error.size, 999);
        if (i == 1)
            assert_true(str_is(fixture_task(fixture, task).error, "not ? UTF-8"));
    }
    fixture_check(fixture);
}

/* Puts `to` for `from` in the row of a task. */
static void spoil(struct jobs_fixture *fixture, uint64_t task, struct str from, struct str to)
{
    struct jobs_context context = fixture_begin(fixture);
    struct key key = key_jobs(KEY_JOBS_TASK);
    struct str row;
    struct buf spoilt;
    bool found;
    key_u64(&key, task);
    assert_true(is_ok(kv_get(context.view, key_str(&key), NULL, &row, &found)) && found);
    const char *at = memmem(row.data, row.size, from.data, from.size);
    assert_non_null(at);
    buf_init(&spoilt, &fixture->arena, 1 << 20);
    buf_append(&spoilt, row.data, (size_t)(at - row.data));
    buf_str(&spoilt, to);
    buf_str(&spoilt, str_from_pos(row, (size_t)(at - row.data) + from.size));
    assert_true(is_ok(fixture_end(
        fixture, &context, kv_put(context.batch, key_str(&key), buf_view(&spoilt), context.diag))));
}

/* As older versions have left them: half a character, and a member that is there twice. */
static void test_rows_of_older_versions(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t cut = fixture_submit(fixture, "{\"kind\":\"x\",\"input\":{\"n\":\"gr\xc3\xbc\"}}");
    assert_string_equal(fixture_claim(fixture, "w", session, 1), "1");
    fail_with(fixture, cut, STR("what"));
    spoil(fixture, cut, STR("\"what\""), STR("\"wh\xe2\x82\""));
    uint64_t twice = fixture_submit(fixture, "{\"kind\":\"x\",\"input\":{\"t\":1,\"a\":2}}");
    spoil(fixture, twice, STR("\"a\":2"), STR("\"\":2,\"\":3"));
    fixture->now_ms += 1000;
    fixture_tick(fixture);
    assert_string_equal(fixture_claim(fixture, "w", session, 2), "1 2");
    assert_true(str_is(fixture_task(fixture, cut).error, "wh??"));
    assert_true(str_is(fixture_task(fixture, cut).work.input, "{\"n\":\"gr\xc3\xbc\"}"));
    assert_true(str_is(fixture_task(fixture, twice).work.input, "{\"t\":1,\"\":2}"));
    fixture_check(fixture);
}

/* As older versions stored automatic maintenance. */
static void test_a_row_without_attempts(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, "{\"kind\":\"x\"}");
    spoil(fixture, task, STR("\"attempts-max\":10,"), STR(""));
    assert_string_equal(fixture_claim(fixture, "w", fixture_register(fixture, "w", NULL), 1), "1");
    fail_with(fixture, task, STR("slow"));
    assert_string_equal(fixture_state(fixture, task), "delayed 1");
    fixture_check(fixture);
}

static void test_tasks_that_were_parked_early(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    struct jobs_task *found;
    uint64_t after = 0;
    size_t count;
    for (uint64_t id = 1; id <= 5; id++) {
        (void)fixture_submit(fixture, "{\"kind\":\"x\",\"attempts-max\":1}");
        (void)fixture_claim(fixture, "w", session, 1);
        assert_true(is_ok(fixture_fail(fixture, id, id == 2 ? JOBS_PERMANENT : JOBS_TRANSIENT)));
        if (id == 3) /* its maker wanted one attempt */
            continue;
        spoil(fixture, id, STR("\"attempts-max\":1,"), STR(""));
        spoil(fixture, id, STR("\"tenant\":\"default\","), STR(""));
    }
    spoil(fixture, 1, STR("{"), STR("["));
    for (uint64_t id = 4; id <= 5; id++) {
        struct jobs_context context = fixture_begin(fixture);
        assert_true(is_ok(fixture_end(
            fixture, &context, jobs_list_parked_early(&context, &after, 4, &found, &count))));
        assert_int_equal(count, 1);
        assert_int_equal(found[0].id, id);
        assert_int_equal(after, id == 4 ? 4 : 0);
    }
}

/* No version can read it: it stays, and the others go on. */
static void test_a_row_that_is_lost(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    bool more = true;
    for (int i = 0; i < 3; i++)
        (void)fixture_submit(fixture, "{\"kind\":\"x\"}");
    assert_string_equal(fixture_claim(fixture, "w", session, 2), "1 2");
    fail_with(fixture, 1, STR("no"));
    fail_with(fixture, 2, STR("no"));
    spoil(fixture, 1, STR("{"), STR("["));
    fixture->now_ms += 1000;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_tick(&context, false, &more))));
    assert_false(more);
    assert_true(str_is(context.unread, "the row of task 1 cannot be read"));
    assert_string_equal(fixture_state(fixture, 2), "ready 1");
    spoil(fixture, 2, STR("{"), STR("["));
    assert_string_equal(fixture_claim(fixture, "w", session, 2), "3");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_any_error_is_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(test_rows_of_older_versions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_row_without_attempts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_tasks_that_were_parked_early, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_row_that_is_lost, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
