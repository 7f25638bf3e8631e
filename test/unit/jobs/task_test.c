/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task_test.c - a task's life: given, ended, lost, fenced, blocked, in fair turns.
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
    fixture_check(*state);
    fixture_close(*state);
    return 0;
}

#define SMALL "{\"kind\":\"x\",\"need\":{\"cpu-milli\":100}}"

static void test_given_once_and_done(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t task = fixture_submit(fixture, SMALL);
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "1");
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "");
    uint64_t fence = fixture_task(fixture, task).fence;
    assert_true(fence > session);
    assert_int_equal(fixture_complete(fixture, task, fence - 1).code, STATUS_FENCED);
    assert_true(is_ok(fixture_complete(fixture, task, fence)));
    assert_int_equal(fixture_complete(fixture, task, fence).code, STATUS_FENCED);
    assert_string_equal(fixture_state(fixture, task), "done 1");
    assert_true(str_is(fixture_task(fixture, task).result, "{\"ok\":1}"));
}

/* The zombie: a worker that slept through its lease, while its task went to another. */
static void test_whoever_slept_can_do_nothing(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, SMALL);
    uint64_t first = fixture_register(fixture, "w1", NULL);
    uint64_t second = fixture_register(fixture, "w2", NULL);
    struct jobs_task *tasks;
    size_t count;
    assert_string_equal(fixture_claim(fixture, "w1", first, 1), "1");
    uint64_t old_fence = fixture_task(fixture, task).fence;
    fixture->now_ms += JOBS_LEASE_MS_MIN - 1;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(
        fixture, &context, jobs_heartbeat(&context, STR("w2"), second, false, &tasks, &count))));
    assert_int_equal(count, 0);
    fixture->now_ms += 2;
    fixture_tick(fixture);
    fixture->now_ms += 1000;
    fixture_tick(fixture);
    assert_string_equal(fixture_state(fixture, task), "ready 1");
    assert_string_equal(fixture_claim(fixture, "w2", second, 1), "1");
    assert_int_equal(fixture_complete(fixture, task, old_fence).code, STATUS_FENCED);
    assert_string_equal(fixture_claim(fixture, "w1", first, 1), "FENCED");
    assert_string_equal(fixture_state(fixture, task), "running 2");
}

static void test_same_name_ends_the_session_before(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, SMALL);
    uint64_t first = fixture_register(fixture, "w", NULL);
    (void)fixture_claim(fixture, "w", first, 1);
    uint64_t second = fixture_register(fixture, "w", NULL);
    assert_string_equal(fixture_claim(fixture, "w", first, 1), "FENCED");
    assert_string_equal(fixture_state(fixture, task), "delayed 1");
    fixture->now_ms += 1000;
    fixture_tick(fixture);
    assert_string_equal(fixture_claim(fixture, "w", second, 1), "1");
}

static void test_what_kills_workers_is_parked(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, SMALL);
    for (int i = 0; i < JOBS_LOST_MAX; i++) {
        uint64_t session = fixture_register(fixture, "w", NULL);
        assert_string_equal(fixture_claim(fixture, "w", session, 1), "1");
        fixture->now_ms += JOBS_LEASE_MS_MIN;
        fixture_tick(fixture);
        fixture->now_ms += 1000;
        fixture_tick(fixture);
    }
    assert_string_equal(fixture_state(fixture, task), "parked 3");
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_retry(&context, task))));
    assert_string_equal(fixture_state(fixture, task), "ready 0");
}

/* The log goes back, and with it the index: a worker that has a task from before must not find its
 * fence in somebody else's hands. */
static void test_no_fence_twice_after_a_restore(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, SMALL);
    uint64_t session = fixture_register(fixture, "w", NULL);
    struct jobs_context context = fixture_begin(fixture);
    struct key epoch = key_cluster(STR("epoch"));
    assert_true(is_ok(fixture_end(fixture, &context,
                                  kv_put(context.batch, key_str(&epoch), STR("1"), context.diag))));
    assert_string_equal(fixture_claim(fixture, "w", session, 1), "1");
    assert_true(fixture_task(fixture, task).fence > UINT64_C(1) << 40);
    assert_true(fixture_register(fixture, "v", NULL) > UINT64_C(1) << 40);
}

static void test_waits_double_and_end(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, "{\"kind\":\"x\",\"attempts-max\":4}");
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t wait = 0;
    for (int i = 0; i < 4; i++) {
        assert_string_equal(fixture_claim(fixture, "w", session, 1), "1");
        assert_true(is_ok(fixture_fail(fixture, task, JOBS_TRANSIENT)));
        struct jobs_task now = fixture_task(fixture, task);
        if (i == 3)
            break;
        assert_true(now.not_before_ms - fixture->now_ms >= wait);
        wait = now.not_before_ms - fixture->now_ms;
        assert_string_equal(fixture_claim(fixture, "w", session, 1), "");
        fixture->now_ms = now.not_before_ms;
        fixture_tick(fixture);
    }
    assert_string_equal(fixture_state(fixture, task), "parked 4");
    assert_true(str_is(fixture_task(fixture, task).error, "it did not work"));
}

/* A pool that nobody has sized is a lock. */
static void test_one_at_a_time(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    for (int i = 0; i < 3; i++)
        (void)fixture_submit(fixture, "{\"kind\":\"x\",\"pools\":{\"table:1\":1}}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"pools\":{\"table:2\":1}}");
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "1 4");
    assert_string_equal(fixture_state(fixture, 2), "blocked 0");
    fixture_check(fixture);
    assert_true(is_ok(fixture_complete(fixture, 1, fixture_task(fixture, 1).fence)));
    assert_string_equal(fixture_state(fixture, 2), "ready 0");
    assert_string_equal(fixture_state(fixture, 3), "blocked 0");
    /* Who was woken gives up: the room must not be forgotten. */
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_cancel(&context, 2))));
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "3");
}

/* A worker looks behind the first in line only now and then. */
static const char *claim_some_time(struct jobs_fixture *fixture)
{
    const char *found = "";
    for (int i = 0; i < 1000 && found[0] == '\0'; i++) {
        uint64_t session = fixture_register(fixture, "w", NULL);
        found = fixture_claim(fixture, "w", session, 3);
        fixture->now_ms += 1000;
    }
    return found;
}

/* The first in line for a lock is for workers that are gone: the next one does not wait. */
static void test_room_is_kept_for_nobody(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t spark = fixture_register(fixture, "s", "\"queues\":[\"spark\"]");
    uint64_t session = fixture_register(fixture, "w", NULL);
    for (int i = 0; i < 3; i++)
        (void)fixture_submit(fixture,
                             "{\"kind\":\"x\",\"queue\":\"spark\",\"pools\":{\"table:42\":1}}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"pools\":{\"table:42\":1}}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"pools\":{\"table:42\":1}}");
    assert_string_equal(fixture_claim(fixture, "s", spark, 3), "1");
    assert_string_equal(fixture_claim(fixture, "w", session, 3), "");
    assert_string_equal(fixture_state(fixture, 4), "blocked 0");
    fixture->now_ms += JOBS_LEASE_MS_MIN;
    fixture_tick(fixture); /* both are gone */
    assert_string_equal(claim_some_time(fixture), "4");
    fixture_check(fixture);
    assert_true(is_ok(fixture_complete(fixture, 4, fixture_task(fixture, 4).fence)));
    assert_string_equal(claim_some_time(fixture), "5");
}

static void test_cancelled_is_over_at_once(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t task = fixture_submit(fixture, SMALL);
    (void)fixture_claim(fixture, "w", session, 1);
    uint64_t fence = fixture_task(fixture, task).fence;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_cancel(&context, task))));
    assert_int_equal(fixture_complete(fixture, task, fence).code, STATUS_FENCED);
}

static void test_only_what_has_ended_is_forgotten(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t task = fixture_submit(fixture, SMALL);
    uint64_t other = fixture_submit(fixture, SMALL);
    struct jobs_context context = fixture_begin(fixture);
    assert_int_equal(fixture_end(fixture, &context, jobs_forget(&context, task)).code,
                     STATUS_COMMIT_FAILED);
    context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_cancel(&context, task))));
    context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_forget(&context, task))));
    context = fixture_begin(fixture);
    assert_int_equal(fixture_end(fixture, &context, jobs_forget(&context, task)).code,
                     STATUS_NOT_FOUND);
    assert_int_equal(fixture_task(fixture, other).state, JOBS_READY);
    fixture_check(fixture);
}

/* However often somebody asks, there is one at a time. */
static void test_unique_while_not_ended(void **state)
{
    struct jobs_fixture *fixture = *state;
    const char *same = "{\"kind\":\"x\",\"unique\":\"compact:shop.orders\"}";
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t first = fixture_submit(fixture, same);
    assert_int_equal(fixture_submit(fixture, same), first);
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "1");
    assert_int_equal(fixture_submit(fixture, same), first);
    assert_true(is_ok(fixture_fail(fixture, first, JOBS_TRANSIENT)));
    assert_int_equal(fixture_submit(fixture, same), first);
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_cancel(&context, first))));
    uint64_t second = fixture_submit(fixture, same);
    assert_int_equal(second, first + 1);
    fixture_check(fixture);
    context = fixture_begin(fixture);
    assert_int_equal(fixture_end(fixture, &context, jobs_retry(&context, first)).code,
                     STATUS_COMMIT_FAILED);
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "2");
    assert_true(is_ok(fixture_complete(fixture, second, fixture_task(fixture, second).fence)));
    context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(fixture, &context, jobs_retry(&context, first))));
    assert_int_equal(fixture_submit(fixture, same), first);
}

static void test_only_to_who_has_the_labels(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t plain = fixture_register(fixture, "plain", NULL);
    uint64_t near = fixture_register(
        fixture, "near", "\"capacity\":{\"gpu\":1},\"labels\":{\"zone\":\"a\",\"gpu\":\"h200\"}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"require\":{\"zone\":\"a\",\"gpu\":\"h200\"},"
                                  "\"need\":{\"gpu\":1}}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"require\":{\"zone\":\"b\"}}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\"}");
    assert_string_equal(fixture_claim(fixture, "plain", plain, 8), "3");
    assert_string_equal(fixture_claim(fixture, "near", near, 8), "1");
}

/* A thousand tasks that nobody can do do not hide the one behind them for ever. */
static void test_behind_what_nobody_can_do(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    for (int i = 0; i < 2500; i++)
        (void)fixture_submit(fixture, "{\"kind\":\"x\",\"require\":{\"zone\":\"none\"}}");
    (void)fixture_submit(fixture, SMALL);
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "");
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "");
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "2501");
}

/* Nor do forty tenants that come first. */
static void test_behind_tenants_whom_nobody_can_serve(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    for (int i = 0; i < 40; i++)
        (void)fixture_submit(fixture, arena_printf(&fixture->arena,
                                                   "{\"kind\":\"x\",\"tenant\":\"t%d\","
                                                   "\"require\":{\"zone\":\"none\"}}",
                                                   i)
                                          .data);
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"tenant\":\"z\"}");
    assert_string_equal(fixture_claim(fixture, "w", session, 8), "41");
}

/* Where thousands tell that they live, each does it less often. */
static void test_many_workers_have_longer_leases(void **state)
{
    struct jobs_fixture *fixture = *state;
    for (int i = 0; i < 600; i++)
        (void)fixture_register(fixture, arena_printf(&fixture->arena, "w%d", i).data, NULL);
    struct jobs_context context = fixture_begin(fixture);
    struct jobs_worker worker;
    assert_true(is_ok(jobs_get_worker(&context, STR("w0"), &worker)));
    assert_int_equal(worker.lease_ms, JOBS_LEASE_MS_MIN);
    assert_true(is_ok(jobs_get_worker(&context, STR("w599"), &worker)));
    assert_int_equal(worker.lease_ms, 599 * JOBS_LEASE_MS_EACH);
    (void)fixture_end(fixture, &context, OK);
}

/* What a heartbeat answers: "3 4!": task 4 is to be given back. */
static const char *beat(struct jobs_fixture *fixture, uint64_t session)
{
    struct jobs_task *tasks;
    size_t count = 0;
    struct buf text;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(fixture_end(
        fixture, &context, jobs_heartbeat(&context, STR("w"), session, false, &tasks, &count))));
    buf_init(&text, &fixture->arena, 1 << 20);
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, "%s%d%s", i == 0 ? "" : " ", (int)tasks[i].id,
                   tasks[i].stop_by_ms != 0 ? "!" : "");
    buf_byte(&text, '\0');
    return text.data;
}

/* Time goes by, and the worker lives. */
static void wait_ms(struct jobs_fixture *fixture, uint64_t session, uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i += 1000) {
        fixture->now_ms += 1000;
        (void)beat(fixture, session);
        fixture_tick(fixture);
    }
}

static uint64_t submit_third(struct jobs_fixture *fixture, const char *band)
{
    return fixture_submit(fixture, arena_printf(&fixture->arena,
                                                "{\"kind\":\"x\",\"need\":{\"cpu-milli\":300},"
                                                "\"band\":\"%s\"}",
                                                band)
                                       .data);
}

static void test_room_for_what_is_urgent(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    static const char *const bands[] = {"ingest", "maintenance", "backfill"};
    for (size_t i = 0; i < COUNTOF(bands); i++)
        (void)submit_third(fixture, bands[i]);
    assert_int_equal(strlen(fixture_claim(fixture, "w", session, 3)), 5);
    wait_ms(fixture, session, 700000); /* long ago, but the second has saved its state */
    uint64_t fence = fixture_task(fixture, 2).fence;
    struct jobs_context context = fixture_begin(fixture);
    assert_true(is_ok(
        fixture_end(fixture, &context, jobs_checkpoint(&context, 2, fence, STR("{\"at\":7}")))));
    uint64_t urgent = submit_third(fixture, "system");
    assert_string_equal(beat(fixture, session), "1 2 3"); /* it may find room soon */
    wait_ms(fixture, session, 9000);
    fixture->now_ms += 1000;
    assert_string_equal(beat(fixture, session), "1 2! 3");
    wait_ms(fixture, session, 29000);
    assert_string_equal(fixture_state(fixture, 2), "running 1");
    wait_ms(fixture, session, 1000);
    assert_string_equal(fixture_state(fixture, 2), "ready 0");
    assert_int_equal(fixture_complete(fixture, 2, fence).code, STATUS_FENCED);
    assert_true(str_is(fixture_task(fixture, 2).checkpoint, "{\"at\":7}"));
    while (fixture_task(fixture, urgent).state != JOBS_RUNNING) { /* one turn in eight is not his */
        assert_true(fixture_claim(fixture, "w", session, 1)[0] != '\0');
        if (fixture_task(fixture, 2).state == JOBS_RUNNING)
            assert_true(is_ok(fixture_fail(fixture, 2, JOBS_YIELDED)));
    }
    assert_string_equal(beat(fixture, session), "1 3 4");
}

/* Who looks at a parked task sees which workers it took along. */
static void test_evidence_of_failures(void **state)
{
    struct jobs_fixture *fixture = *state;
    struct json_limits limits = json_limits_request();
    const struct json *failures;
    struct str worker;
    uint64_t task = fixture_submit(fixture, "{\"kind\":\"x\",\"attempts-max\":7}");
    for (int i = 1; i <= 7; i++) {
        const char *name = arena_printf(&fixture->arena, "w%d", i).data;
        uint64_t session = fixture_register(fixture, name, NULL);
        assert_string_equal(fixture_claim(fixture, name, session, 1), "1");
        assert_true(is_ok(fixture_fail(fixture, task, JOBS_CONFLICT)));
        fixture->now_ms += 100;
        fixture_tick(fixture);
    }
    assert_string_equal(fixture_state(fixture, task), "parked 7");
    assert_true(is_ok(json_parse(&fixture->arena, fixture_task(fixture, task).failures, &limits,
                                 NULL, &failures)));
    assert_int_equal(json_size(failures), 5);
    assert_true(json_as_str(json_get(json_at(failures, 0), "worker"), &worker) &&
                str_is(worker, "w3"));
}

/* The one task that the worker is given now. */
static uint64_t take(struct jobs_fixture *fixture, uint64_t session)
{
    uint64_t task = 0;
    assert_true(str_to_u64(str_from(fixture_claim(fixture, "w", session, 1)), &task));
    return task;
}

/* Tenant b comes late and has few tasks: it does not wait until a's thousand are done. */
static void test_tenants_take_turns(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", "\"capacity\":{\"cpu-milli\":100}");
    const char *of_a = "{\"kind\":\"x\",\"tenant\":\"a\",\"need\":{\"cpu-milli\":100}}";
    const char *of_b = "{\"kind\":\"x\",\"tenant\":\"b\",\"need\":{\"cpu-milli\":100}}";
    for (int i = 0; i < 20; i++)
        (void)fixture_submit(fixture, of_a);
    for (int i = 0; i < 5; i++) {
        uint64_t task = (uint64_t)(i + 1);
        assert_int_equal(take(fixture, session), task);
        assert_true(is_ok(fixture_complete(fixture, task, fixture_task(fixture, task).fence)));
    }
    for (int i = 0; i < 4; i++)
        (void)fixture_submit(fixture, of_b);
    int of_b_done = 0;
    for (int i = 0; i < 8; i++) {
        uint64_t task = take(fixture, session);
        of_b_done += task > 20;
        assert_true(is_ok(fixture_complete(fixture, task, fixture_task(fixture, task).fence)));
    }
    assert_int_equal(of_b_done, 4);
}

/* Tenant a had the worker for itself, and has nothing to do when b comes: that costs it nothing. */
static void test_alone_costs_nothing(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", "\"capacity\":{\"cpu-milli\":100}");
    const char *of_a = "{\"kind\":\"x\",\"tenant\":\"a\",\"need\":{\"cpu-milli\":100}}";
    static const char *const of_b[] = {
        "{\"kind\":\"x\",\"tenant\":\"b\",\"need\":{\"cpu-milli\":100}}",
        "{\"kind\":\"x\",\"tenant\":\"c\",\"need\":{\"cpu-milli\":100},\"band\":\"backfill\"}"};
    for (size_t round = 0; round < COUNTOF(of_b); round++) {
        uint64_t last = 0;
        int of_a_done = 0;
        for (int i = 0; i < 20; i++) {
            last = fixture_submit(fixture, of_a);
            assert_int_equal(take(fixture, session), last);
            assert_true(is_ok(fixture_complete(fixture, last, fixture_task(fixture, last).fence)));
        }
        for (int i = 0; i < 10; i++)
            (void)fixture_submit(fixture, of_b[round]);
        for (int i = 0; i < 10; i++)
            (void)fixture_submit(fixture, round == 0
                                              ? of_a
                                              : "{\"kind\":\"x\",\"tenant\":\"a\",\"band\":"
                                                "\"backfill\",\"need\":{\"cpu-milli\":100}}");
        for (int i = 0; i < 20; i++) {
            uint64_t task = take(fixture, session);
            of_a_done += i < 10 && task > last + 10;
            assert_true(is_ok(fixture_complete(fixture, task, fixture_task(fixture, task).fence)));
        }
        assert_in_range(of_a_done, 4, 6);
    }
}

/* What a tenant does in a band that was busy once costs him nothing in another one. */
static void test_bands_have_their_own_turns(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", "\"capacity\":{\"cpu-milli\":100}");
    int of_c = 0;
    for (int i = 0; i < 50; i++) {
        uint64_t task = fixture_submit(
            fixture, "{\"kind\":\"x\",\"tenant\":\"a\",\"need\":{\"cpu-milli\":100}}");
        assert_int_equal(take(fixture, session), task);
        assert_true(is_ok(fixture_complete(fixture, task, fixture_task(fixture, task).fence)));
    }
    for (int i = 0; i < 20; i++)
        (void)fixture_submit(fixture, "{\"kind\":\"x\",\"tenant\":\"b\",\"band\":\"interactive\","
                                      "\"need\":{\"cpu-milli\":100}}");
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"tenant\":\"c\",\"need\":{\"cpu-milli\":100}}");
    uint64_t first = 0;
    for (int i = 0; i < 20; i++) {
        uint64_t task =
            fixture_submit(fixture, "{\"kind\":\"x\",\"tenant\":\"c\",\"band\":\"interactive\","
                                    "\"need\":{\"cpu-milli\":100}}");
        first = first == 0 ? task : first;
    }
    for (int i = 0; i < 20; i++) {
        uint64_t task = take(fixture, session);
        of_c += task >= first;
        assert_true(is_ok(fixture_complete(fixture, task, fixture_task(fixture, task).fence)));
    }
    assert_in_range(of_c, 7, 12);
}

static void test_urgent_first_but_nobody_starves(void **state)
{
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    uint64_t slow = fixture_submit(fixture, "{\"kind\":\"x\",\"band\":\"backfill\"}");
    int before = 0;
    for (; str_is(str_from(fixture_state(fixture, slow)), "ready 0"); before++) {
        uint64_t task = fixture_submit(fixture, "{\"kind\":\"x\",\"band\":\"interactive\"}");
        (void)fixture_claim(fixture, "w", session, 1);
        if (fixture_task(fixture, task).state == JOBS_RUNNING)
            assert_true(is_ok(fixture_complete(fixture, task, fixture_task(fixture, task).fence)));
        assert_true(before < 100);
    }
    assert_true(before > 0);
}

/* With work in all of them, each band gets some, and the most urgent one by far the most. */
static void test_no_band_starves(void **state)
{
    static const char *const bands[] = {"system", "interactive", "ingest", "maintenance",
                                        "backfill"};
    struct jobs_fixture *fixture = *state;
    uint64_t session = fixture_register(fixture, "w", NULL);
    int taken[JOBS_BANDS] = {0};
    for (size_t i = 0; i < JOBS_BANDS; i++)
        (void)fixture_submit(
            fixture,
            arena_printf(&fixture->arena, "{\"kind\":\"x\",\"band\":\"%s\"}", bands[i]).data);
    for (int i = 0; i < 1000; i++) {
        uint64_t id = take(fixture, session);
        taken[fixture_task(fixture, id).work.band]++;
        assert_true(is_ok(fixture_fail(fixture, id, JOBS_YIELDED)));
    }
    for (size_t i = 1; i < JOBS_BANDS; i++)
        assert_in_range(taken[i], 15, 60);
    assert_in_range(taken[0], 800, 950);
}

static void test_refusals_name_what_is_wrong(void **state)
{
    struct jobs_fixture *fixture = *state;
    static const char *const wrong[][2] = {
        {"{\"kind\":\"a b\"}", "not what is at position 2"},
        {"{\"kind\":\"x\",\"bund\":1}", "has no \"bund\""},
        {"{\"kind\":\"x\",\"state\":\"done\"}", "has no \"state\" that can be set"},
        {"{\"kind\":\"x\",\"band\":\"soon\"}", "one of system, interactive, ingest"},
        {"{\"kind\":\"x\",\"need\":{\"cpu\":1}}", "amounts of cpu-milli"},
        {"{\"kind\":\"x\",\"pools\":{\"p\":0}}", "from 1 on"}};
    for (size_t i = 0; i < COUNTOF(wrong); i++) {
        struct json_limits limits = json_limits_request();
        const struct json *value;
        struct jobs_work work;
        diag_reset(&fixture->diag);
        assert_true(
            is_ok(json_parse(&fixture->arena, str_from(wrong[i][0]), &limits, NULL, &value)));
        status result = jobs_read_work(value, &fixture->arena, &fixture->diag, &work);
        assert_int_equal(result.code, STATUS_INVALID);
        assert_non_null(strstr(diag_message(&fixture->diag, result.code), wrong[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_given_once_and_done, setup, teardown),
        cmocka_unit_test_setup_teardown(test_whoever_slept_can_do_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_same_name_ends_the_session_before, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_kills_workers_is_parked, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_what_has_ended_is_forgotten, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_fence_twice_after_a_restore, setup, teardown),
        cmocka_unit_test_setup_teardown(test_waits_double_and_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_at_a_time, setup, teardown),
        cmocka_unit_test_setup_teardown(test_room_is_kept_for_nobody, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cancelled_is_over_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unique_while_not_ended, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_to_who_has_the_labels, setup, teardown),
        cmocka_unit_test_setup_teardown(test_behind_what_nobody_can_do, setup, teardown),
        cmocka_unit_test_setup_teardown(test_behind_tenants_whom_nobody_can_serve, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_workers_have_longer_leases, setup, teardown),
        cmocka_unit_test_setup_teardown(test_room_for_what_is_urgent, setup, teardown),
        cmocka_unit_test_setup_teardown(test_evidence_of_failures, setup, teardown),
        cmocka_unit_test_setup_teardown(test_tenants_take_turns, setup, teardown),
        cmocka_unit_test_setup_teardown(test_urgent_first_but_nobody_starves, setup, teardown),
        cmocka_unit_test_setup_teardown(test_alone_costs_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bands_have_their_own_turns, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_band_starves, setup, teardown),
        cmocka_unit_test_setup_teardown(test_refusals_name_what_is_wrong, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
