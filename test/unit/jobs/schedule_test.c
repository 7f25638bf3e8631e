/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schedule_test.c - when schedules are due, and that no time is served twice.
 */
#include "jobs_fixture.h"
#include "state/jobs/jobs_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include <cmocka.h>

static uint64_t ms_of(const char *date)
{
    struct tm tm = {0};
    assert_int_equal(sscanf(date, "%d-%d-%d %d:%d", &tm.tm_year, &tm.tm_mon, &tm.tm_mday,
                            &tm.tm_hour, &tm.tm_min),
                     5);
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    return (uint64_t)timegm(&tm) * 1000;
}

static void test_next_times(void **state)
{
    static const char *const cases[][3] = {
        {"30 3 * * *", "2026-12-17 03:29", "2026-12-17 03:30"},
        {"30 3 * * *", "2026-12-17 03:30", "2026-12-18 03:30"},
        {"*/15 * * * *", "2026-12-31 23:59", "2027-01-01 00:00"},
        {"0 0 29 2 *", "2026-01-01 00:00", "2028-02-29 00:00"},
        {"0 12 * * mon-fri", "2026-12-18 12:00", "2026-12-21 12:00"},
        {"0 12 * * 7", "2026-12-18 12:00", "2026-12-20 12:00"},
        {"0 0 13 * fri", "2026-12-01 00:00", "2026-12-04 00:00"},
        {"5,10 1-2 1 jan,jul *", "2026-01-01 02:10", "2026-07-01 01:05"},
        {"@every 90m", "2026-12-17 03:30", "2026-12-17 05:00"}};
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    const struct zone *utc = zone_fixed(0, &arena);
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        uint64_t next = 0;
        assert_true(
            is_ok(schedule__next(str_from(cases[i][0]), utc, ms_of(cases[i][1]), NULL, &next)));
        assert_int_equal(next, ms_of(cases[i][2]));
    }
    uint64_t never = 1;
    assert_true(
        is_ok(schedule__next(STR("0 0 31 2 *"), utc, ms_of("2026-01-01 00:00"), NULL, &never)));
    assert_int_equal(never, 0);
    arena_deinit(&arena);
}

static void test_wrong_schedules(void **state)
{
    static const char *const wrong[] = {
        "",          "* * * *",   "* * * * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *",
        "a * * * *", "@every 10", "@every 0m",   "@daily"};
    (void)state;
    for (size_t i = 0; i < COUNTOF(wrong); i++) {
        uint64_t next = 0;
        assert_int_equal(schedule__next(str_from(wrong[i]), NULL, 0, NULL, &next).code,
                         STATUS_INVALID);
    }
}

static void test_words_of_cron(void **state)
{
    static const char *const words[] = {"@yearly", "@annually", "@monthly", "@weekly",
                                        "@daily",  "@midnight", "@hourly"};
    static const char *const next[] = {"2027-01-01 00:00", "2027-01-01 00:00", "2027-01-01 00:00",
                                       "2026-12-20 00:00", "2026-12-18 00:00", "2026-12-18 00:00",
                                       "2026-12-17 04:00"};
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    for (size_t i = 0; i < COUNTOF(words); i++) {
        uint64_t at = 0;
        assert_true(is_ok(schedule__next(schedule__plain(str_from(words[i])), zone_fixed(0, &arena),
                                         ms_of("2026-12-17 03:30"), NULL, &at)));
        assert_int_equal(at, ms_of(next[i]));
    }
    arena_deinit(&arena);
}

static size_t tasks_of(struct jobs_fixture *fixture, const char *name)
{
    struct jobs_task *tasks;
    size_t count = 0;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(
        fixture, &context, jobs_list_tasks(&context, str_from(name), 0, 1000, &tasks, &count))));
    return count;
}

static void test_each_time_once(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    fixture_define(&fixture, "{\"name\":\"a\",\"kind\":\"x\",\"schedule\":\"@hourly\","
                             "\"overlap\":\"queue\"}");
    fixture.now_ms += 3600000;
    for (int i = 0; i < 3; i++)
        fixture_tick(&fixture); /* as after a change of leaders */
    assert_int_equal(tasks_of(&fixture, "a"), 1);
    fixture.now_ms += 59 * 60000;
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "a"), 1);
    fixture.now_ms += 60000;
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "a"), 2);
    fixture_check(&fixture);
    fixture_close(&fixture);
}

/* Five hours without anybody who ticks. */
static void test_times_gone_by(void **state)
{
    static const char *const names[] = {"none", "one", "all"};
    static const size_t made[] = {0, 1, 5};
    (void)state;
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct jobs_fixture fixture;
        char text[200];
        fixture_open(&fixture);
        (void)snprintf(text, sizeof(text),
                       "{\"name\":\"a\",\"kind\":\"x\",\"schedule\":\"0 * * * *\","
                       "\"overlap\":\"queue\",\"catch-up\":\"%s\"}",
                       names[i]);
        fixture_define(&fixture, text);
        fixture.now_ms += 5 * 3600000 + 120000;
        fixture_tick(&fixture);
        assert_int_equal(tasks_of(&fixture, "a"), made[i]);
        fixture_close(&fixture);
    }
}

static void test_overlap(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    fixture_define(&fixture, "{\"name\":\"a\",\"kind\":\"x\",\"schedule\":\"@every 1m\"}");
    fixture_define(&fixture, "{\"name\":\"b\",\"kind\":\"x\",\"schedule\":\"@every 1m\","
                             "\"overlap\":\"replace\"}");
    for (int i = 0; i < 3; i++) {
        fixture.now_ms += 60000;
        fixture_tick(&fixture);
    }
    assert_int_equal(tasks_of(&fixture, "a"), 1);
    assert_int_equal(tasks_of(&fixture, "b"), 3);
    struct jobs_context context = fixture_begin(&fixture);
    assert_true(is_ok(fixture_end(&fixture, &context, jobs_pause(&context, STR("b"), true))));
    fixture.now_ms += 600000;
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "b"), 3);
    fixture_check(&fixture);
    fixture_close(&fixture);
}

/* A time that nobody makes up for ends no task that runs. */
static void test_late_and_not_replaced(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    fixture_define(&fixture, "{\"name\":\"a\",\"kind\":\"x\",\"schedule\":\"0 * * * *\","
                             "\"overlap\":\"replace\",\"catch-up\":\"none\"}");
    fixture.now_ms += 3600000;
    fixture_tick(&fixture);
    fixture.now_ms += 3600000 + 61000;
    fixture_tick(&fixture);
    assert_string_equal(fixture_state(&fixture, 1), "ready 0");
    assert_int_equal(tasks_of(&fixture, "a"), 1);
    fixture.now_ms += 3600000 - 61000;
    fixture_tick(&fixture);
    assert_string_equal(fixture_state(&fixture, 1), "cancelled 0");
    assert_int_equal(tasks_of(&fixture, "a"), 2);
    fixture_close(&fixture);
}

/* Clocks are put on at 01:00 UTC on 2026-03-29, and back at 01:00 UTC on 2026-10-25. */
static void test_by_the_clock_of_a_zone(void **state)
{
    static const char *const cases[][3] = {
        {"30 3 * * *", "2026-03-27 02:30", "2026-03-28 02:30"},
        {"30 3 * * *", "2026-03-28 02:30", "2026-03-29 01:30"},
        {"30 2 * * *", "2026-03-28 01:30", "2026-03-29 01:00"},   /* left out: at its end */
        {"*/20 2 * * *", "2026-03-28 01:40", "2026-03-29 01:00"}, /* once, not three times */
        {"*/20 2 * * *", "2026-03-29 01:00", "2026-03-30 00:00"},
        {"30 2 * * *", "2026-10-24 00:30", "2026-10-25 00:30"},
        {"30 2 * * *", "2026-10-25 00:30", "2026-10-26 01:30"}, /* the second 02:30 is none */
        {"30 2 * * *", "2026-10-25 01:10", "2026-10-26 01:30"},
        {"15 3 * * *", "2026-10-25 01:10", "2026-10-25 02:15"},
        {"30 * * * *", "2026-03-29 00:30", "2026-03-29 01:30"}, /* any hour: each that passes */
        {"30 * * * *", "2026-10-25 00:30", "2026-10-25 01:30"},
        {"0 0 1 1 *", "2026-06-01 00:00", "2026-12-31 23:00"}};
    struct jobs_fixture fixture;
    const struct zone *berlin;
    (void)state;
    fixture_open(&fixture);
    struct jobs_context context = fixture_begin(&fixture);
    assert_true(is_ok(context.zones.read(context.zones.self, STR("Europe/Berlin"), context.arena,
                                         NULL, &berlin)));
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        uint64_t next = 0;
        assert_true(
            is_ok(schedule__next(str_from(cases[i][0]), berlin, ms_of(cases[i][1]), NULL, &next)));
        assert_int_equal(next, ms_of(cases[i][2]));
    }
    (void)fixture_end(&fixture, &context, OK);
    fixture_close(&fixture);
}

/* A leader without the data of the zone serves the time that is known, and loses none. */
static void test_no_data_for_a_while(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    fixture_define(&fixture, "{\"name\":\"a\",\"kind\":\"x\",\"schedule\":\"0 * * * *\","
                             "\"overlap\":\"queue\",\"time-zone\":\"Asia/Kolkata\"}");
    fixture.has_no_zones = true;
    fixture.now_ms += 1800000; /* 06:00 there */
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "a"), 1);
    fixture.now_ms += 3600000;
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "a"), 1);
    fixture.has_no_zones = false;
    fixture.now_ms += 60000;
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "a"), 2);
    fixture.now_ms += 3600000;
    fixture_tick(&fixture);
    assert_int_equal(tasks_of(&fixture, "a"), 3);
    fixture_check(&fixture);
    fixture_close(&fixture);
}

static void test_jitter_spreads(void **state)
{
    struct jobs_fixture fixture;
    uint64_t last = 0;
    (void)state;
    fixture_open(&fixture);
    for (int i = 0; i < 4; i++) {
        char text[200];
        (void)snprintf(text, sizeof(text),
                       "{\"name\":\"%d\",\"kind\":\"x\",\"schedule\":\"0 * * * *\","
                       "\"jitter-ms\":600000}",
                       i);
        fixture_define(&fixture, text);
    }
    fixture.now_ms += 3600000;
    fixture_tick(&fixture);
    for (uint64_t id = 1; id <= 4; id++) {
        struct jobs_task task = fixture_task(&fixture, id);
        assert_true(task.not_before_ms >= fixture.now_ms &&
                    task.not_before_ms < fixture.now_ms + 600000);
        assert_true(task.not_before_ms != last);
        last = task.not_before_ms;
    }
    fixture_close(&fixture);
}

static void happen(struct jobs_fixture *fixture, const char *subject)
{
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(
        fixture, &context,
        jobs_event(&context, STR("update-table"), str_from(subject), STR("{\"table\":\"t\"}")))));
}

/* One task at a time for each table, and none is missed. */
static void test_when_something_happens(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    uint64_t session = fixture_register(&fixture, "w", NULL);
    happen(&fixture, "1");
    fixture_define(&fixture, "{\"name\":\"a\",\"kind\":\"x\",\"on\":\"update-table\","
                             "\"delay-ms\":1000,\"input\":{\"table\":\"none\",\"deep\":true}}");
    for (int i = 0; i < 3; i++)
        happen(&fixture, "1");
    happen(&fixture, "2");
    assert_int_equal(tasks_of(&fixture, "a"), 2);
    assert_string_equal(fixture_claim(&fixture, "w", session, 1), "");
    fixture.now_ms += 1000;
    fixture_tick(&fixture);
    assert_string_equal(fixture_claim(&fixture, "w", session, 1), "1");
    assert_true(str_is(fixture_task(&fixture, 1).work.input, "{\"table\":\"t\",\"deep\":true}"));
    happen(&fixture, "1");
    happen(&fixture, "1");
    assert_int_equal(tasks_of(&fixture, "a"), 2);
    assert_true(is_ok(fixture_complete(&fixture, 1, fixture_task(&fixture, 1).fence)));
    assert_int_equal(tasks_of(&fixture, "a"), 3);
    assert_string_equal(fixture_claim(&fixture, "w", session, 8), "2 3");
    assert_true(is_ok(fixture_complete(&fixture, 3, fixture_task(&fixture, 3).fence)));
    struct jobs_context context = fixture_begin(&fixture);
    assert_true(is_ok(fixture_end(&fixture, &context, jobs_pause(&context, STR("a"), true))));
    happen(&fixture, "1");
    assert_int_equal(tasks_of(&fixture, "a"), 3);
    fixture_check(&fixture);
    fixture_close(&fixture);
}

/* What happens while a task runs is not lost when that one comes to nothing. */
static void test_happened_while_it_came_to_nothing(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    uint64_t session = fixture_register(&fixture, "w", NULL);
    fixture_define(&fixture, "{\"name\":\"a\",\"kind\":\"x\",\"on\":\"update-table\"}");
    happen(&fixture, "1");
    assert_string_equal(fixture_claim(&fixture, "w", session, 1), "1");
    happen(&fixture, "1");
    assert_true(is_ok(fixture_fail(&fixture, 1, JOBS_PERMANENT)));
    assert_string_equal(fixture_state(&fixture, 2), "ready 0");
    assert_string_equal(fixture_claim(&fixture, "w", session, 1), "2");
    happen(&fixture, "1");
    for (uint64_t task = 2; task <= 3; task++) {
        struct jobs_context context = fixture_begin(&fixture);
        assert_true(is_ok(fixture_end(&fixture, &context, jobs_cancel(&context, task))));
    }
    assert_string_equal(fixture_state(&fixture, 3), "cancelled 0");
    assert_int_equal(tasks_of(&fixture, "a"), 3);
    fixture_check(&fixture);
    fixture_close(&fixture);
}

/* However many there are, and whatever is wrong with one. */
static void test_each_job_hears_of_it(void **state)
{
    struct jobs_fixture fixture;
    (void)state;
    fixture_open(&fixture);
    struct buf text;
    buf_init(&text, &fixture.arena, JOBS_INPUT_MAX * 2);
    buf_str(&text,
            STR("{\"name\":\"a\",\"kind\":\"x\",\"on\":\"update-table\",\"input\":{\"a\":\""));
    for (size_t i = 0; i < JOBS_INPUT_MAX - 10; i++)
        buf_byte(&text, 'x');
    buf_str(&text, STR("\"}}"));
    buf_byte(&text, '\0');
    fixture_define(&fixture, text.data); /* has no room for what the event says */
    for (int i = 0; i < 40; i++)
        fixture_define(&fixture, arena_printf(&fixture.arena,
                                              "{\"name\":\"b%d\",\"kind\":\"x\","
                                              "\"on\":\"update-table\"}",
                                              i)
                                     .data);
    happen(&fixture, "1");
    assert_int_equal(tasks_of(&fixture, "a"), 0);
    for (int i = 0; i < 40; i++)
        assert_int_equal(tasks_of(&fixture, arena_printf(&fixture.arena, "b%d", i).data), 1);
    fixture_check(&fixture);
    fixture_close(&fixture);
}

/* What an event says goes into the job's input, so that must be an object; an older version has let
 * others in. */
static void test_events_and_inputs_that_are_no_objects(void **state)
{
    struct jobs_fixture fixture;
    struct json_limits limits = json_limits_request();
    struct jobs_definition definition;
    const struct json *asked;
    (void)state;
    fixture_open(&fixture);
    assert_true(is_ok(
        json_parse(&fixture.arena,
                   STR("{\"name\":\"a\",\"kind\":\"x\",\"on\":\"update-table\",\"input\":[1,2]}"),
                   &limits, NULL, &asked)));
    assert_int_equal(jobs_read_definition(asked, &fixture.arena, &fixture.diag, &definition).code,
                     STATUS_INVALID);
    struct jobs_context context = fixture_begin(&fixture);
    assert_true(is_ok(fixture_end(&fixture, &context, jobs_define(&context, &definition))));
    happen(&fixture, "1");
    assert_true(str_is(fixture_task(&fixture, 1).work.input, "{\"table\":\"t\"}"));
    fixture_check(&fixture);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_next_times),
        cmocka_unit_test(test_words_of_cron),
        cmocka_unit_test(test_wrong_schedules),
        cmocka_unit_test(test_each_time_once),
        cmocka_unit_test(test_times_gone_by),
        cmocka_unit_test(test_overlap),
        cmocka_unit_test(test_by_the_clock_of_a_zone),
        cmocka_unit_test(test_no_data_for_a_while),
        cmocka_unit_test(test_jitter_spreads),
        cmocka_unit_test(test_when_something_happens),
        cmocka_unit_test(test_late_and_not_replaced),
        cmocka_unit_test(test_happened_while_it_came_to_nothing),
        cmocka_unit_test(test_each_job_hears_of_it),
        cmocka_unit_test(test_events_and_inputs_that_are_no_objects)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
