/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch_test.c - etcd's rules for watchers, as stories, and random streams against a model.
 *
 * In a story each response is "[ID ...]": its flags, and then its events, "+a=1@2" for a put and
 * "-a@3" for a deletion, with a previous value in brackets. One without events has the revision of
 * its header.
 */
#include "state/etcd/watch.h"

#include "failing_allocator.h"
#include "keyspace_fixture.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SEES(rig, text) assert_string_equal(seen((rig), &(rig)->clients[0]), (text))

enum { CLIENTS = 6, PLENTY = 1 << 30 };

struct model;
struct client {
    struct watch_stream stream;
    struct buf text;
    int room; /* responses */
    bool is_woken;
    bool is_denied;
    bool is_brief;       /* the text counts the events */
    struct model *model; /* judges the responses, and there is no text */
};

struct rig {
    struct keyspace_fixture fixture;
    struct failing_allocator heap;
    struct watch_hub hub;
    struct client clients[CLIENTS];
};

/* --- clients --- */

static void judge(struct client *client, const struct watch_response *response);

static struct client *client_of(struct watch_stream *stream)
{
    return CONTAINER_OF(stream, struct client, stream);
}

static void write_event(struct buf *text, const struct watch_event *event)
{
    bool is_put = event->type == WATCH_PUT;
    buf_printf(text, " %c%.*s%s%.*s@%lld", is_put ? '+' : '-', STR_ARG(event->kv.key),
               is_put ? "=" : "", STR_ARG(event->kv.value), (long long)event->kv.mod_revision);
    if (event->prev_kv != NULL)
        buf_printf(text, "(%.*s)", STR_ARG(event->prev_kv->value));
}

static void on_send(struct watch_stream *stream, struct watch_response *response)
{
    struct client *client = client_of(stream);
    struct buf *text = &client->text;
    client->room--;
    if (client->model != NULL) {
        judge(client, response);
        return;
    }
    buf_printf(text, "[%lld%s%s%s", (long long)response->watch_id,
               response->created ? " created" : "", response->canceled ? " canceled" : "",
               response->fragment ? " fragment" : "");
    if (response->cancel_reason.size > 0)
        buf_printf(text, " %.*s", STR_ARG(response->cancel_reason));
    else if (response->compact_revision != 0)
        buf_printf(text, " compacted %lld", (long long)response->compact_revision);
    else if (response->events.count == 0)
        buf_printf(text, " @%lld", (long long)response->header.revision);
    else if (client->is_brief)
        buf_printf(text, " %zu", response->events.count);
    for (size_t i = 0; i < response->events.count && !client->is_brief; i++)
        write_event(text, &response->events.items[i]);
    buf_byte(text, ']');
}

static void on_wake(struct watch_stream *stream)
{
    client_of(stream)->is_woken = true;
}

static bool has_room(struct watch_stream *stream)
{
    return client_of(stream)->room > 0;
}

static bool may_read(struct watch_stream *stream, struct str key, struct str range_end)
{
    (void)key;
    (void)range_end;
    return !client_of(stream)->is_denied;
}

static const struct watch_stream_ops ops = {on_wake, on_send, has_room, may_read};

static int set_up(void **state)
{
    struct rig *rig = *state = test_calloc(1, sizeof(*rig));
    fixture_open(&rig->fixture);
    failing_allocator_init(&rig->heap, 0);
    rig->hub = (struct watch_hub){&rig->heap.base, PLENTY};
    for (struct client *client = rig->clients; client < rig->clients + CLIENTS; client++) {
        client->room = PLENTY;
        buf_init(&client->text, &rig->fixture.arena, PLENTY);
        watch_stream_open(&client->stream, &rig->hub, &ops);
    }
    return 0;
}

static int tear_down(void **state)
{
    struct rig *rig = *state;
    for (size_t i = 0; i < CLIENTS; i++)
        watch_stream_close(&rig->clients[i].stream);
    assert_true(rig->hub.bytes == 0 && rig->hub.watcher_count == 0 && rig->hub.root == NULL);
    assert_int_equal(rig->heap.live_bytes, 0);
    fixture_close(&rig->fixture);
    test_free(rig);
    return 0;
}

static void run(struct rig *rig, struct keyspace_request request)
{
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(&rig->fixture, &request, &response)));
}

static void run_all(struct rig *rig, struct keyspace_request *requests, size_t count)
{
    run(rig, (struct keyspace_request){KEYSPACE_TXN, .txn = {.success = {requests, count}}});
}

static void compact_and_clean(struct rig *rig, int64_t revision)
{
    run(rig, compact_of(revision));
    fixture_clean(&rig->fixture, 2);
}

static void create_at(struct rig *rig, struct client *client, const struct watch_create *request)
{
    struct keyspace_visit visit;
    fixture_begin(&rig->fixture, false, &visit);
    assert_true(is_ok(watch_create(&client->stream, &visit.context, request)));
    fixture_end(&rig->fixture, &visit);
}

#define WATCH(rig, ...) create_at((rig), &(rig)->clients[0], &(struct watch_create){__VA_ARGS__})

static void advance(struct rig *rig)
{
    struct keyspace_visit visit;
    fixture_begin(&rig->fixture, false, &visit);
    for (bool more = true; more;)
        assert_true(is_ok(watch_hub_advance(&rig->hub, &visit.context, &more)));
    fixture_end(&rig->fixture, &visit);
}

/* As a server does, it looks only at a stream that was woken or has work left. */
static void deliver(struct rig *rig, struct client *client)
{
    struct watch_stream *stream = &client->stream;
    while (client->room > 0 &&
           (client->is_woken || watch_is_behind(stream) || stream->wants_progress)) {
        struct keyspace_visit visit;
        client->is_woken = false;
        if (!watch_collect(stream))
            return;
        fixture_begin(&rig->fixture, false, &visit);
        assert_true(is_ok(watch_deliver(stream, &visit.context)));
        fixture_end(&rig->fixture, &visit);
    }
}

/* What the client has got since the last call. */
static const char *seen(struct rig *rig, struct client *client)
{
    advance(rig);
    deliver(rig, client);
    const char *text =
        arena_printf(&rig->fixture.arena, "%.*s", STR_ARG(buf_view(&client->text))).data;
    buf_clear(&client->text);
    return text;
}

/* --- creation --- */

static void test_ranges(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request zero = put_of("", "0");
    zero.put.key = STR("\0");
    WATCH(rig, .key = STR("b"));
    WATCH(rig, .key = STR("b"), .range_end = STR("c"));
    WATCH(rig, .key = STR("ba"), .range_end = STR("\0"));
    WATCH(rig, .key = STR(""));
    SEES(rig, "[0 created @1][1 created @1][2 created @1][3 created @1]");
    run(rig, put_of("a", "1"));
    SEES(rig, "");
    run(rig, put_of("b", "1"));
    run(rig, put_of("ba", "1"));
    run(rig, put_of("c", "1"));
    SEES(rig, "[0 +b=1@3][1 +b=1@3 +ba=1@4][2 +ba=1@4 +c=1@5]");
    run(rig, zero);
    SEES(rig, "[3 +=0@6]");
}

static void test_start_revisions(void **state)
{
    struct rig *rig = *state;
    run(rig, put_of("a", "1"));
    run(rig, put_of("a", "2"));
    WATCH(rig, .key = STR("a"), .start_revision = 3);
    WATCH(rig, .key = STR("a"));
    WATCH(rig, .key = STR("a"), .start_revision = 5);
    WATCH(rig, .key = STR("a"), .start_revision = INT64_MAX);
    SEES(rig, "[0 created @3][1 created @3][2 created @3][3 created @3][0 +a=2@3]");
    run(rig, put_of("a", "3"));
    run(rig, put_of("a", "4"));
    SEES(rig, "[0 +a=3@4 +a=4@5][1 +a=3@4 +a=4@5][2 +a=4@5]");
}

static void test_a_view_that_is_older_than_the_hub(void **state)
{
    struct rig *rig = *state;
    struct keyspace_visit old;
    struct watch_stream *stream = &rig->clients[0].stream;
    WATCH(rig, .key = STR("z"));
    fixture_begin(&rig->fixture, false, &old);
    run(rig, put_of("a", "1"));
    advance(rig);
    assert_true(is_ok(watch_create(stream, &old.context, &(struct watch_create){STR("a")})));
    assert_true(watch_collect(stream));
    assert_int_equal(watch_deliver(stream, &old.context).code, STATUS_UNAVAILABLE);
    fixture_end(&rig->fixture, &old);
    SEES(rig, "[0 created @1][1 created @1][1 +a=1@2]");
}

static void test_ids_and_refusals(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"), .watch_id = 1);
    WATCH(rig, .key = STR("a"));
    WATCH(rig, .key = STR("a"));
    SEES(rig, "[1 created @1][0 created @1][2 created @1]");
    WATCH(rig, .key = STR("a"), .watch_id = 2);
    SEES(rig, "[-1 created canceled mvcc: duplicate watch ID provided on the WatchStream]");
    WATCH(rig, .key = STR("a"), .range_end = STR("a"));
    SEES(rig, "[-1 created canceled mvcc: watcher range is empty]");
    WATCH(rig, .key = STR("a"), .start_revision = -1);
    SEES(rig, "[-1 created canceled etcdserver: mvcc: required revision has been compacted]");
    WATCH(rig, .key = STR("b"));
    SEES(rig, "[3 created @1]");
}

static void test_privileges(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"));
    rig->clients[0].is_denied = true;
    WATCH(rig, .key = STR("a"));
    run(rig, put_of("a", "1"));
    SEES(rig, "[0 created @1][-1 created canceled etcdserver: permission denied]"
              "[0 canceled etcdserver: permission denied]");
}

static void test_cancel(void **state)
{
    struct rig *rig = *state;
    watch_cancel(&rig->clients[0].stream, 0);
    WATCH(rig, .key = STR("a"));
    WATCH(rig, .key = STR("a"));
    run(rig, put_of("a", "1"));
    advance(rig);
    watch_cancel(&rig->clients[0].stream, 0);
    watch_cancel(&rig->clients[0].stream, 0);
    SEES(rig, "[0 created @1][1 created @1][0 canceled @1][1 +a=1@2]");
}

/* --- events --- */

static void test_order_filters_and_previous_values(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request both[] = {put_of("b", "2"), put_of("a", "3")};
    WATCH(rig, .key = STR("a"), .range_end = STR("c"), .prev_kv = true);
    WATCH(rig, .key = STR("a"), .filters = 1 << WATCH_PUT);
    WATCH(rig, .key = STR("a"), .filters = 1 << WATCH_DELETE);
    run(rig, put_of("a", "1"));
    run_all(rig, both, 2);
    SEES(rig, "[0 created @1][1 created @1][2 created @1]"
              "[2 +a=1@2 +a=3@3][0 +a=1@2 +b=2@3 +a=3@3(1)]");
    run(rig, delete_of("a", "c"));
    SEES(rig, "[1 -a@4][0 -a@4(3) -b@4(2)]");
}

static void test_a_revoked_lease_is_one_revision(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request puts[] = {put_of("b", "1"), put_of("a", "2")};
    puts[0].put.lease = puts[1].put.lease = 7;
    run(rig, (struct keyspace_request){KEYSPACE_LEASE_GRANT, .lease = {7, 10}});
    run_all(rig, puts, 2);
    WATCH(rig, .key = STR("a"), .range_end = STR("\0"));
    run(rig, (struct keyspace_request){KEYSPACE_LEASE_REVOKE, .lease = {7}});
    SEES(rig, "[0 created @2][0 -a@3 -b@3]");
}

static void test_a_slow_reader_catches_up_in_steps(void **state)
{
    struct rig *rig = *state;
    struct client *quick = &rig->clients[1];
    rig->clients[0].is_brief = quick->is_brief = true;
    rig->clients[0].room = 1;
    WATCH(rig, .key = STR("a"));
    create_at(rig, quick, &(struct watch_create){STR("a")});
    size_t bytes = rig->hub.bytes;
    for (int i = 0; i < 2100; i++)
        run(rig, put_of("a", "1"));
    assert_string_equal(seen(rig, quick), "[0 created @1][0 1000][0 1000][0 100]");
    SEES(rig, "[0 created @1]");
    assert_int_equal(rig->hub.bytes, bytes);
    rig->clients[0].room = 2;
    SEES(rig, "[0 1000][0 1000]");
    run(rig, put_of("a", "1"));
    rig->clients[0].room = 2;
    SEES(rig, "[0 101]");
}

/* It has more rows than the hub and a window take at once. */
static void test_a_large_revision_is_one_response(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request puts[100];
    rig->clients[0].is_brief = true;
    WATCH(rig, .key = STR("k"), .range_end = STR("l"));
    for (int i = 0; i < 5000; i++) {
        puts[i % 100] = put_of(arena_printf(&rig->fixture.arena, "k%d", i).data, "");
        if (i % 100 == 99)
            run_all(rig, puts, 100);
    }
    run(rig, delete_of("k", "l"));
    run(rig, put_of("k", ""));
    SEES(rig, "[0 created @1][0 3900][0 200][0 5900][0 1]");
}

static void test_fragments(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request put = put_of("", "");
    put.put.value = (struct str){arena_zalloc(&rig->fixture.arena, 900 << 10), 900 << 10};
    for (const char *key = "abcde"; *key != 0; key++) {
        put.put.key = (struct str){key, 1};
        run(rig, put);
    }
    rig->clients[0].is_brief = true;
    WATCH(rig, .key = STR("a"), .range_end = STR("z"), .prev_kv = true, .fragment = true);
    WATCH(rig, .key = STR("a"), .range_end = STR("z"), .prev_kv = true);
    WATCH(rig, .key = STR("a"), .range_end = STR("z"), .fragment = true);
    run(rig, delete_of("a", "z"));
    SEES(rig, "[0 created @6][1 created @6][2 created @6]"
              "[0 fragment 2][0 fragment 2][0 1][1 5][2 5]");
}

/* --- compaction --- */

static void test_the_compacted_revision_is_served(void **state)
{
    struct rig *rig = *state;
    run(rig, put_of("a", "1"));
    run(rig, delete_of("a", NULL));
    run(rig, put_of("a", "2"));
    run(rig, put_of("a", "3"));
    run(rig, compact_of(3));
    for (int64_t id = 1; id <= 2; id++) { /* before the rows are cleaned, and after */
        WATCH(rig, .key = STR("a"), .start_revision = 2, .watch_id = 1);
        SEES(rig, "[1 created @5][1 canceled compacted 3]");
        WATCH(rig, .key = STR("a"), .start_revision = 3, .prev_kv = true, .watch_id = 1);
        watch_ask_progress(&rig->clients[0].stream);
        SEES(rig, "[1 created @5][1 -a@3 +a=2@4 +a=3@5(2)][-1 @5]");
        watch_cancel(&rig->clients[0].stream, 1);
        SEES(rig, "[1 canceled @5]");
        fixture_clean(&rig->fixture, 1);
    }
}

static void test_only_who_is_behind_notices_a_compaction(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"));
    WATCH(rig, .key = STR("b"));
    run(rig, put_of("a", "1"));
    run(rig, put_of("a", "2"));
    advance(rig);
    compact_and_clean(rig, 3);
    run(rig, put_of("b", "1"));
    SEES(rig, "[0 created @1][1 created @1][0 canceled compacted 3][1 +b=1@4]");
}

/* As on a node that has installed a snapshot. */
static void test_a_hub_that_has_missed_changes(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"));
    WATCH(rig, .key = STR("b"), .start_revision = 4);
    run(rig, put_of("a", "1"));
    run(rig, delete_of("a", NULL));
    run(rig, put_of("b", "1"));
    compact_and_clean(rig, 4);
    SEES(rig, "[0 created @1][1 created @1][0 canceled compacted 4][1 +b=1@4]");
}

/* Version 0.2 removed the deletions of the cleaned revision too, and wrote three counters. */
static void test_a_state_that_was_cleaned_by_an_old_version(void **state)
{
    struct rig *rig = *state;
    struct keyspace_visit visit;
    struct key counters = key_etcd_counters();
    struct key deletion = key_etcd_change(3, 0);
    run(rig, put_of("a", "1"));
    run(rig, delete_of("a", NULL));
    compact_and_clean(rig, 3);
    fixture_begin(&rig->fixture, true, &visit);
    assert_true(is_ok(kv_delete(visit.context.batch, key_str(&deletion), NULL)));
    assert_true(is_ok(kv_put(visit.context.batch, key_str(&counters), STR("\3\4\3"), NULL)));
    fixture_end(&rig->fixture, &visit);
    run(rig, put_of("a", "2"));
    run(rig, delete_of("a", NULL));
    WATCH(rig, .key = STR("a"), .start_revision = 3);
    WATCH(rig, .key = STR("a"), .start_revision = 4);
    SEES(rig, "[0 created @5][0 canceled compacted 4][1 created @5][1 +a=2@4 -a@5]");
    compact_and_clean(rig, 5);
    WATCH(rig, .key = STR("a"), .start_revision = 5);
    SEES(rig, "[2 created @5][2 -a@5]");
}

/* --- progress --- */

static void test_progress_on_request(void **state)
{
    struct rig *rig = *state;
    struct watch_stream *stream = &rig->clients[0].stream;
    watch_ask_progress(stream);
    SEES(rig, "");
    WATCH(rig, .key = STR("a"));
    run(rig, put_of("a", "1"));
    run(rig, put_of("b", "1"));
    watch_ask_progress(stream);
    SEES(rig, "[0 created @1][0 +a=1@2][-1 @3]");
    WATCH(rig, .key = STR("a"), .start_revision = 4);
    watch_ask_progress(stream);
    SEES(rig, "[1 created @3]");
    run(rig, put_of("a", "2"));
    rig->clients[0].room = 1;
    watch_ask_progress(stream);
    SEES(rig, "[0 +a=2@4]");
    rig->clients[0].room = PLENTY;
    SEES(rig, "[1 +a=2@4][-1 @4]");
}

static void notify(struct client *client)
{
    (void)watch_collect(&client->stream);
    watch_notify(&client->stream);
}

static void test_progress_for_the_quiet(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"), .progress_notify = true);
    WATCH(rig, .key = STR("b"));
    WATCH(rig, .key = STR("b"), .progress_notify = true, .start_revision = 9);
    run(rig, put_of("a", "1"));
    run(rig, put_of("c", "1"));
    advance(rig);
    notify(rig->clients); /* it is behind */
    SEES(rig, "[0 created @1][1 created @1][2 created @1][0 +a=1@2]");
    notify(rig->clients); /* it had an event */
    SEES(rig, "");
    notify(rig->clients);
    SEES(rig, "[0 @3]");
}

static void test_no_progress_before_the_history_of_a_new_watcher(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"));
    run(rig, put_of("a", "1"));
    SEES(rig, "[0 created @1][0 +a=1@2]");
    WATCH(rig, .key = STR("a"), .progress_notify = true, .start_revision = 2);
    watch_notify(&rig->clients[0].stream);
    SEES(rig, "[1 created @2][1 +a=1@2]");
}

/* --- limits and failures --- */

#define TOO_MANY "[-1 created canceled etcdserver: too many requests]"

static void test_the_limit_of_bytes(void **state)
{
    struct rig *rig = *state;
    WATCH(rig, .key = STR("a"));
    rig->hub.bytes_max = 2 * rig->hub.bytes;
    WATCH(rig, .key = STR("bb"));
    WATCH(rig, .key = STR("b"));
    WATCH(rig, .key = STR("a"));
    SEES(rig, "[0 created @1]" TOO_MANY "[2 created @1]" TOO_MANY);
    assert_int_equal(rig->hub.bytes, rig->hub.bytes_max);
    watch_cancel(&rig->clients[0].stream, 0);
    WATCH(rig, .key = STR("c"));
    run(rig, put_of("c", "1"));
    SEES(rig, "[0 canceled @1][4 created @1][4 +c=1@2]");
}

static void test_creation_without_memory(void **state)
{
    struct rig *rig = *state;
    int refusals = 0;
    for (int64_t id = 1; id <= 5; id++)
        for (uint64_t at = 1; rig->hub.watcher_count < (size_t)id; at++) {
            size_t bytes = rig->hub.bytes;
            rig->heap.fail_at = rig->heap.calls + at;
            WATCH(rig, .key = STR("a"), .watch_id = id);
            bool is_refused = str_is(str_from(seen(rig, rig->clients)), TOO_MANY);
            assert_int_equal(is_refused, rig->hub.bytes == bytes);
            refusals += is_refused;
        }
    assert_true(refusals >= 5);
    run(rig, put_of("a", "1"));
    SEES(rig, "[1 +a=1@2][2 +a=1@2][3 +a=1@2][4 +a=1@2][5 +a=1@2]");
}

/* A view whose n-th read fails. It has one cursor at a time. */
struct flaky {
    struct kv_reader reader;
    struct kv_cursor cursor;
    struct kv_reader *real;
    struct kv_cursor *real_cursor;
    size_t reads_left;
};

static status flaky_read(struct flaky *flaky)
{
    return flaky->reads_left-- == 0 ? (status){STATUS_NOMEM} : OK;
}

static status flaky_get(struct kv_reader *self, struct str key, struct diag *diag,
                        struct str *out_value, bool *out_found)
{
    struct flaky *flaky = CONTAINER_OF(self, struct flaky, reader);
    TRY(flaky_read(flaky));
    return kv_get(flaky->real, key, diag, out_value, out_found);
}

static status flaky_scan(struct kv_reader *self, struct arena *arena, struct str from,
                         struct str to, struct diag *diag, struct kv_cursor **out)
{
    struct flaky *flaky = CONTAINER_OF(self, struct flaky, reader);
    *out = &flaky->cursor;
    return kv_scan(flaky->real, arena, from, to, diag, &flaky->real_cursor);
}

static status flaky_next(struct kv_cursor *self, struct diag *diag, struct str *out_key,
                         struct str *out_value, bool *out_found)
{
    struct flaky *flaky = CONTAINER_OF(self, struct flaky, cursor);
    TRY(flaky_read(flaky));
    return kv_next(flaky->real_cursor, diag, out_key, out_value, out_found);
}

static void flaky_close(struct kv_cursor *self)
{
    kv_close(CONTAINER_OF(self, struct flaky, cursor)->real_cursor);
}

/* One advance and one delivery with so much memory and so many reads. True: neither has failed. */
static bool serve_within(struct rig *rig, size_t bytes, size_t reads)
{
    static const struct kv_reader_ops reader_ops = {flaky_get, flaky_scan};
    static const struct kv_cursor_ops cursor_ops = {flaky_next, flaky_close};
    struct watch_stream *stream = &rig->clients[0].stream;
    struct keyspace_visit visit;
    struct arena arena;
    bool more = false;
    fixture_begin(&rig->fixture, false, &visit);
    fixture_small_arena(&arena, bytes);
    struct flaky flaky = {{&reader_ops}, {&cursor_ops}, visit.context.view, NULL, reads};
    visit.context = (struct keyspace_context){.view = &flaky.reader, .arena = &arena};
    status advanced = watch_hub_advance(&rig->hub, &visit.context, &more);
    status delivered = watch_collect(stream) ? watch_deliver(stream, &visit.context) : OK;
    assert_true(is_ok(advanced) || advanced.code == STATUS_NOMEM);
    assert_true(is_ok(delivered) || delivered.code == STATUS_NOMEM);
    arena_deinit(&arena);
    fixture_end(&rig->fixture, &visit);
    return is_ok(advanced) && is_ok(delivered);
}

static void test_a_failure_loses_and_repeats_nothing(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request both[] = {put_of("a", "1"), put_of("b", "1")};
    run_all(rig, both, 2);
    WATCH(rig, .key = STR("a"), .range_end = STR("c"), .prev_kv = true);
    SEES(rig, "[0 created @2]");
    long long revision = 2;
    for (int kind = 0; kind < 2; kind++)
        for (size_t limit = 0, is_done = false; !is_done; limit++) {
            run_all(rig, both, 2);
            revision++;
            is_done = kind == 0 ? serve_within(rig, 16 * limit, SIZE_MAX)
                                : serve_within(rig, 1 << 16, limit);
            assert_true(!is_done || limit > 5);
            SEES(rig, arena_printf(&rig->fixture.arena, "[0 +a=1@%lld(1) +b=1@%lld(1)]", revision,
                                   revision)
                          .data);
        }
}

/* --- the model: a list of all changes, and each watcher's place in it --- */

enum { NAMES = 10, IDS = 8, CHANGES_MAX = 4000, LARGE = 1100 << 10 };

static const struct str names[NAMES] = {{"\0", 1}, {"a", 1}, {"a\0", 2}, {"a\0\0", 3}, {"a\1", 2},
                                        {"aa", 2}, {"b", 1}, {"ba", 2},  {"c", 1},     {"\xff", 1}};

struct model_watcher {
    bool is_open;
    struct watch_create request;
    size_t next;      /* the changes before this one were sent, or are not for it */
    int64_t promised; /* by its start, by events or by progress: nothing up to here follows */
    bool is_in_fragment;
};

struct model {
    struct rig *rig;
    struct prng prng;
    struct watch_event changes[CHANGES_MAX];
    size_t count;
    struct keyspace_kv *live[NAMES];
    int64_t newest;
    int64_t compacted;
    struct model_watcher watchers[CLIENTS][IDS + 1];
    size_t events, fragments, progresses, ends;
};

static bool is_inside(struct str name, struct str from, struct str to)
{
    if (to.size == 0)
        return str_eq(name, from);
    return str_cmp(name, from) >= 0 && (str_eq(to, STR("\0")) || str_cmp(name, to) < 0);
}

/* The next change that the watcher must get; NULL: none. */
static const struct watch_event *awaited(const struct model *model, struct model_watcher *watcher)
{
    const struct watch_create *request = &watcher->request;
    for (; watcher->next < model->count; watcher->next++) {
        const struct watch_event *change = &model->changes[watcher->next];
        if (change->kv.mod_revision >= request->start_revision &&
            is_inside(change->kv.key, request->key, request->range_end) &&
            (request->filters >> change->type & 1) == 0)
            return change;
    }
    return NULL;
}

static void promise(const struct model *model, struct model_watcher *watcher, int64_t revision)
{
    const struct watch_event *next = awaited(model, watcher);
    assert_true(next == NULL || next->kv.mod_revision > revision);
    assert_in_range(revision, watcher->promised, model->newest);
    watcher->promised = revision;
}

static void assert_same(const struct keyspace_kv *a, const struct keyspace_kv *b)
{
    assert_true(str_eq(a->key, b->key) && str_eq(a->value, b->value));
    assert_int_equal(a->mod_revision, b->mod_revision);
    assert_true(a->create_revision == b->create_revision && a->version == b->version);
}

static void judge_events(struct model *model, struct model_watcher *watcher,
                         const struct watch_response *response)
{
    for (size_t i = 0; i < response->events.count; i++, watcher->next++, model->events++) {
        const struct watch_event *got = &response->events.items[i];
        const struct watch_event *wanted = awaited(model, watcher);
        assert_non_null(wanted);
        assert_int_equal(got->type, wanted->type);
        assert_same(&got->kv, &wanted->kv);
        if (!watcher->request.prev_kv || wanted->prev_kv == NULL)
            assert_null(got->prev_kv);
        else if (got->prev_kv != NULL)
            assert_same(got->prev_kv, wanted->prev_kv);
        else
            assert_true(got->kv.mod_revision <= model->compacted);
    }
    assert_true(!response->fragment || watcher->request.fragment);
    model->fragments += response->fragment;
}

static void judge(struct client *client, const struct watch_response *response)
{
    struct model *model = client->model;
    struct model_watcher *all = model->watchers[client - model->rig->clients];
    if (response->watch_id == WATCH_NO_ID) {
        assert_false(response->created);
        for (size_t id = 1; id <= IDS; id++)
            if (all[id].is_open)
                promise(model, &all[id], response->header.revision);
        model->progresses++;
        return;
    }
    struct model_watcher *watcher = &all[response->watch_id];
    assert_int_equal(watcher->is_open, !response->created);
    assert_true(!watcher->is_in_fragment || response->events.count > 0);
    watcher->is_open = !response->canceled;
    watcher->is_in_fragment = response->fragment;
    if (response->compact_revision != 0) {
        assert_int_equal(response->compact_revision, model->compacted);
        assert_true(watcher->promised + 1 < model->compacted);
        model->ends++;
    }
    if (response->created || response->canceled)
        return;
    assert_true(response->events.count > 0 || watcher->request.progress_notify);
    judge_events(model, watcher, response);
    if (!response->fragment)
        promise(model, watcher, response->header.revision);
}

static uint64_t below(struct model *model, uint64_t bound)
{
    return prng_below(&model->prng, bound);
}

/* `value` is NULL for a deletion. */
static void model_change(struct model *model, size_t name, const struct str *value)
{
    struct keyspace_kv *before = model->live[name];
    struct watch_event *change = &model->changes[model->count];
    if (value == NULL && before == NULL)
        return;
    assert_true(++model->count < CHANGES_MAX);
    *change = (struct watch_event){
        WATCH_DELETE, {names[name], .mod_revision = model->newest + 1}, before};
    model->live[name] = value == NULL ? NULL : &change->kv;
    if (value == NULL)
        return;
    change->type = WATCH_PUT;
    change->kv.value = *value;
    change->kv.create_revision = before == NULL ? model->newest + 1 : before->create_revision;
    change->kv.version = before == NULL ? 1 : before->version + 1;
}

/* Puts and deletions of different keys, from the last one down, or the deletion of a range. */
static void random_write(struct model *model, const char *filler)
{
    struct keyspace_request requests[NAMES];
    size_t count = 0;
    size_t before = model->count;
    size_t name = below(model, NAMES);
    if (below(model, 12) == 0) {
        requests[count++] =
            (struct keyspace_request){KEYSPACE_DELETE, .remove = {names[name], STR("\0")}};
        for (; name < NAMES; name++)
            model_change(model, name, NULL);
    }
    for (; name < NAMES && (count == 0 || below(model, 2) == 0); name--) {
        struct str value = {filler + model->count,
                            filler[0] == 'L' && below(model, 4) == 0 ? LARGE : 8};
        bool puts = below(model, 4) > 0;
        requests[count++] =
            puts ? (struct keyspace_request){KEYSPACE_PUT, .put = {names[name], value}}
                 : (struct keyspace_request){KEYSPACE_DELETE, .remove = {names[name]}};
        model_change(model, name, puts ? &value : NULL);
        if (value.size == LARGE)
            break;
    }
    run_all(model->rig, requests, count);
    model->newest += model->count > before;
}

static void random_watcher(struct model *model, size_t index)
{
    struct client *client = &model->rig->clients[index];
    int64_t id = 1 + (int64_t)below(model, IDS);
    struct model_watcher *watcher = &model->watchers[index][id];
    size_t from = below(model, NAMES);
    size_t to = from + below(model, NAMES + 1 - from);
    if (watcher->is_open) {
        watch_cancel(&client->stream, id);
        assert_false(watcher->is_open);
        return;
    }
    int64_t start = below(model, 3) == 0 ? 0 : model->newest + 4 - (int64_t)below(model, 30);
    struct watch_create request = {.key = names[from],
                                   .range_end = to == from    ? STR("")
                                                : to == NAMES ? STR("\0")
                                                              : names[to],
                                   .start_revision = i64_max(start, 0),
                                   .progress_notify = below(model, 2) == 0,
                                   .filters = below(model, 2) == 0 ? 0 : (uint32_t)below(model, 4),
                                   .prev_kv = below(model, 2) == 0,
                                   .watch_id = id,
                                   .fragment = below(model, 2) == 0};
    start = start > 0 ? start : model->newest + 1;
    *watcher = (struct model_watcher){.request = request, .promised = start - 1};
    watcher->request.start_revision = start;
    create_at(model->rig, client, &request);
    assert_int_equal(watcher->is_open, start >= model->compacted);
}

/* Cleaning goes a single step, so that watchers meet it half done. */
static void random_compaction(struct model *model)
{
    struct keyspace_visit visit;
    bool more = false;
    int64_t revision = model->newest - (int64_t)below(model, 20);
    if (revision > i64_max(model->compacted, 0) && below(model, 3) == 0)
        run(model->rig, compact_of(model->compacted = revision));
    fixture_begin(&model->rig->fixture, true, &visit);
    assert_true(
        is_ok(keyspace_clean(&visit.context, INT64_MAX, 1 + (uint32_t)below(model, 40), &more)));
    fixture_end(&model->rig->fixture, &visit);
}

static void random_step(struct model *model, const char *filler)
{
    size_t index = below(model, 1 + below(model, CLIENTS)); /* the last ones are slow */
    struct client *client = &model->rig->clients[index];
    uint64_t dice = below(model, 100);
    client->room = (int)below(model, 12);
    if (dice < 25)
        random_write(model, filler);
    else if (dice < 40)
        random_watcher(model, index);
    else if (dice < 52)
        advance(model->rig);
    else if (dice < 57)
        random_compaction(model);
    else if (dice < 63)
        watch_ask_progress(&client->stream);
    else if (dice < 72)
        watch_notify(&client->stream);
    else
        deliver(model->rig, client);
}

static void run_model(struct model *model, int steps, const char *filler)
{
    struct rig *rig = model->rig;
    for (size_t i = 0; i < CLIENTS; i++)
        rig->clients[i].model = model;
    for (int step = 0; step < steps; step++)
        random_step(model, filler);
    advance(rig);
    for (size_t i = 0; i < CLIENTS; i++) {
        rig->clients[i].room = PLENTY;
        deliver(rig, &rig->clients[i]);
        for (size_t id = 1; id <= IDS; id++)
            if (model->watchers[i][id].is_open)
                assert_null(awaited(model, &model->watchers[i][id]));
    }
}

static void test_random_streams(void **state)
{
    static struct model model;
    static char filler[LARGE + CHANGES_MAX]; /* each value begins at another place of it */
    (void)state;
    for (size_t i = 1; i < sizeof(filler); i++)
        filler[i] = (char)(i * i >> 3);
    for (uint64_t seed = 1; seed <= 40; seed++) {
        void *rig = NULL;
        bool is_large = seed <= 3;
        set_up(&rig);
        model = (struct model){.rig = rig,
                               .newest = 1,
                               .compacted = -1,
                               .events = model.events,
                               .fragments = model.fragments,
                               .progresses = model.progresses,
                               .ends = model.ends};
        filler[0] = is_large ? 'L' : 0;
        prng_init(&model.prng, seed);
        run_model(&model, is_large ? 500 : 3000, filler);
        tear_down(&rig);
    }
    assert_true(model.events > 10000 && model.fragments > 0);
    assert_true(model.progresses > 100 && model.ends > 100);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_ranges),
        TEST(test_start_revisions),
        TEST(test_a_view_that_is_older_than_the_hub),
        TEST(test_ids_and_refusals),
        TEST(test_privileges),
        TEST(test_cancel),
        TEST(test_order_filters_and_previous_values),
        TEST(test_a_revoked_lease_is_one_revision),
        TEST(test_a_slow_reader_catches_up_in_steps),
        TEST(test_a_large_revision_is_one_response),
        TEST(test_fragments),
        TEST(test_the_compacted_revision_is_served),
        TEST(test_only_who_is_behind_notices_a_compaction),
        TEST(test_a_hub_that_has_missed_changes),
        TEST(test_a_state_that_was_cleaned_by_an_old_version),
        TEST(test_progress_on_request),
        TEST(test_progress_for_the_quiet),
        TEST(test_no_progress_before_the_history_of_a_new_watcher),
        TEST(test_the_limit_of_bytes),
        TEST(test_creation_without_memory),
        TEST(test_a_failure_loses_and_repeats_nothing),
        TEST(test_random_streams),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
