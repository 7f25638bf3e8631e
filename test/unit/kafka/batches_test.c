/* SPDX-License-Identifier: Apache-2.0 */
/*
 * batches_test.c - what a broker sends becomes the right events, or halts the partition.
 */
#include "io/kafka/batches.h"

#include "base/crc32c.h"
#include "base/prng.h"
#include "io/kafka/wire.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TRANSACTIONAL = 1 << 4, CONTROL = 1 << 5 };

struct world {
    struct arena arena;
    struct buf log;  /* what the broker sends */
    struct buf seen; /* "3 4 end@5 " */
    struct kafka_place place;
    struct unpacker unpacker;
    bool stops;
};

static int set_up(void **state)
{
    struct world *w = *state = mem_zalloc(sizeof(*w));
    arena_init(&w->arena, allocator_heap(), 64 << 20);
    buf_init(&w->log, &w->arena, SIZE_MAX);
    buf_init(&w->seen, &w->arena, SIZE_MAX);
    w->place = kafka_place_at(0, w);
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    unpacker_deinit(&w->unpacker);
    arena_deinit(&w->arena);
    mem_free(w);
    return 0;
}

struct shape {
    int64_t first;
    int count, removed; /* compaction has removed the last ones */
    int32_t epoch;
    int flags;
    int64_t producer;
    bool commits;
};

static void add(struct world *w, struct shape s)
{
    struct buf *out = &w->log;
    size_t begin = out->size;
    const int64_t head[][2] = {{8, s.first},     {4, 0},    {4, s.epoch},
                               {1, 2},           {4, 0},    {2, s.flags},
                               {4, s.count - 1}, {8, 1000}, {8, 2000},
                               {8, s.producer},  {6, 0},    {4, s.count - s.removed}};
    for (size_t i = 0; i < COUNTOF(head); i++)
        wire_put(out, (size_t)head[i][0], head[i][1]);
    for (int i = 0; i < s.count - s.removed; i++) {
        const char record[] = {22, 0, 0, (char)(2 * i), 8, 0, 0, 0, s.commits, 2, 'v', 0};
        buf_append(out, record, sizeof(record));
    }
    wire_set(out, begin + 8, 4, (int64_t)(out->size - begin - 12));
    wire_set(out, begin + 17, 4, crc32c(0, str_from_pos(buf_view(out), begin + 21)));
}

static bool note(void *context, const struct kafka_message *message)
{
    static const char *const names[] = {"", "end@", "outside@", "broken@"};
    struct world *w = context;
    assert_ptr_equal(message->tag, w);
    buf_printf(&w->seen, "%s%" PRId64 " ", names[message->event], message->offset);
    return !w->stops;
}

/* Visits the log as the answer to a fetch of the wanted offset, and empties it. */
static void deliver(struct world *w, struct kafka_part part, const char *wanted)
{
    struct kafka_visitor visitor = {note, w, &w->unpacker};
    part.asked = kafka_place_wanted(&w->place);
    part.batches = buf_view(&w->log);
    while (!kafka_part_visit(&part, &w->place, &visitor)) {
    }
    buf_byte(&w->seen, 0);
    assert_string_equal(w->seen.data, wanted);
    w->log.size = w->seen.size = 0;
}

static void reading_begins_and_stops_inside_of_batches(void **state)
{
    struct world *w = *state;
    for (int stops = 0; stops < 2; stops++) {
        w->stops = stops;
        w->place = kafka_place_at(1, w);
        add(w, (struct shape){0, 4, .removed = 1});
        add(w, (struct shape){4, 2, .removed = 2});
        add(w, (struct shape){8, 2});
        w->log.size -= 3;
        assert_int_equal(kafka_part_ahead(&(struct kafka_part){.batches = buf_view(&w->log)}), 6);
        deliver(w, (struct kafka_part){.end = 10}, "1 2 ");
        assert_int_equal(w->place.next, 6);
        add(w, (struct shape){8, 2});
        deliver(w, (struct kafka_part){.end = 10}, "8 9 end@10 ");
        deliver(w, (struct kafka_part){.end = 10}, "");
    }
}

static void a_part_for_another_offset_is_ignored(void **state)
{
    struct world *w = *state;
    struct kafka_visitor visitor = {note, w, &w->unpacker};
    add(w, (struct shape){5, 2});
    struct kafka_part part = {.asked = 5, .batches = buf_view(&w->log)};
    assert_true(kafka_part_visit(&part, &w->place, &visitor));
    assert_int_equal(visitor.count, 0);
    assert_int_equal(w->place.next, 0);
}

/* Three producers write, commit and abort at random. */
static void only_committed_transactions_are_seen(void **state)
{
    struct world *w = *state;
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct kafka_abort aborted[80];
        struct kafka_part part = {.aborted = aborted, .end = -1};
        bool is_open[3] = {false}, commits[3] = {false};
        struct buf wanted;
        struct prng prng;
        prng_init(&prng, seed);
        buf_init(&wanted, &w->arena, SIZE_MAX);
        for (int64_t offset = 0; offset < 80; offset++) {
            int64_t who = (int64_t)prng_below(&prng, 4);
            bool ends = who < 3 && is_open[who] && prng_below(&prng, 3) == 0;
            if (who < 3 && !is_open[who] && !(commits[who] = prng_below(&prng, 2)))
                aborted[part.aborted_count++] = (struct kafka_abort){who, offset};
            if (who < 3)
                is_open[who] = !ends;
            add(w, (struct shape){offset, 1, .producer = who % 3, .commits = commits[who % 3],
                                  .flags = who == 3 ? 0 : TRANSACTIONAL | (ends ? CONTROL : 0)});
            if (!ends && (who == 3 || commits[who]))
                buf_printf(&wanted, "%" PRId64 " ", offset);
        }
        buf_byte(&wanted, 0);
        qsort(aborted, part.aborted_count, sizeof(*aborted), kafka_abort_compare);
        w->place = kafka_place_at(0, w);
        w->stops = seed % 2;
        deliver(w, part, wanted.data);
    }
}

static void meet_a_new_leader(struct world *w)
{
    w->place = kafka_place_at(0, w);
    add(w, (struct shape){0, 2, .epoch = 3});
    deliver(w, (struct kafka_part){.end = 9}, "0 1 ");
    add(w, (struct shape){2, 1, .epoch = 5});
    deliver(w, (struct kafka_part){.end = 9}, "");
    assert_int_equal(kafka_place_wanted(&w->place), 1);
}

static void a_new_leader_must_have_what_was_read(void **state)
{
    struct world *w = *state;
    meet_a_new_leader(w);
    add(w, (struct shape){0, 2, .epoch = 3});
    deliver(w, (struct kafka_part){.end = 9}, "");
    add(w, (struct shape){2, 1, .epoch = 5});
    deliver(w, (struct kafka_part){.end = 9}, "2 ");

    meet_a_new_leader(w); /* by an unclean election */
    add(w, (struct shape){1, 2, .epoch = 5});
    deliver(w, (struct kafka_part){.end = 9}, "outside@2 ");
    add(w, (struct shape){2, 1, .epoch = 5});
    deliver(w, (struct kafka_part){.end = 9}, "");

    meet_a_new_leader(w); /* which has compacted the log */
    add(w, (struct shape){2, 1, .epoch = 5});
    deliver(w, (struct kafka_part){.end = 9}, "2 ");

    meet_a_new_leader(w); /* which has deleted what was read */
    deliver(w, (struct kafka_part){.error = 1}, "");
    add(w, (struct shape){2, 1, .epoch = 5});
    deliver(w, (struct kafka_part){.end = 9}, "2 ");
}

static void errors_halt_or_pass(void **state)
{
    struct world *w = *state;
    deliver(w, (struct kafka_part){.error = 6}, "");
    deliver(w, (struct kafka_part){.error = 1}, "outside@0 ");
    w->place = kafka_place_at(0, w);
    deliver(w, (struct kafka_part){.error = 29}, "broken@0 ");
}

static void nothing_behind_a_damaged_batch_is_seen(void **state)
{
    struct world *w = *state;
    add(w, (struct shape){0, 2});
    size_t size = w->log.size;
    for (size_t at = 16; at < size; at++) { /* the checksum does not cover the bytes before */
        w->place = kafka_place_at(0, w);
        w->log.size = 0;
        for (int64_t first = 0; first < 6; first += 2)
            add(w, (struct shape){first, 2});
        w->log.data[size + at] ^= 0x10;
        deliver(w, (struct kafka_part){.end = 6}, "0 1 broken@2 ");
    }
}

struct expecting {
    const char *name;
    int n;
};

static bool check(void *context, const struct kafka_message *message)
{
    struct expecting *e = context;
    struct str headers = message->headers, name, value;
    const char key[] = {'k', (char)('0' + e->n)};
    size_t repeats = (size_t)e->n * (strstr(e->name, "none") != NULL ? 1 : 1000);
    assert_int_equal(message->event, KAFKA_MESSAGE);
    assert_int_equal(message->offset, 100 + 2 * e->n);
    assert_int_equal(message->time_ms, e->name[0] == '0' ? -1 : 5000 + e->n);
    assert_true(str_eq(message->key, (struct str){key, 2}));
    assert_int_equal(message->value.data == NULL, e->n == 9);
    assert_int_equal(message->value.size, e->n == 9 ? 0 : 6 * repeats);
    for (size_t at = 0; at < message->value.size; at += 6)
        assert_memory_equal(message->value.data + at, "value ", 6);
    if (e->name[0] == '2') {
        assert_true(kafka_next_header(&headers, &name, &value));
        assert_true(str_is(name, "h") && str_is(value, "\7"));
        assert_true(kafka_next_header(&headers, &name, &value));
        assert_true(str_is(name, "none") && value.data == NULL);
    }
    assert_false(kafka_next_header(&headers, &name, &value));
    e->n++;
    return true;
}

static void what_kafkas_java_client_writes_is_read(void **state)
{
    static const char *const names[] = {"0-gzip", "0-snappy", "1-none", "1-gzip", "1-lz4",
                                        "2-gzip", "2-snappy", "2-lz4",  "2-zstd"};
    struct world *w = *state;
    char *bytes = arena_alloc(&w->arena, 1 << 20);
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct expecting expecting = {names[i], 1};
        struct kafka_visitor visitor = {check, &expecting, &w->unpacker};
        FILE *file = fopen(
            arena_printf(&w->arena, "%s/%s.batch", getenv("TARN_FIXTURES"), names[i]).data, "rb");
        assert_non_null(file);
        struct kafka_part part = {.asked = 101, .batches = {bytes, fread(bytes, 1, 1 << 20, file)}};
        assert_int_equal(fclose(file), 0);
        w->place = kafka_place_at(101, w);
        assert_true(kafka_part_visit(&part, &w->place, &visitor));
        assert_int_equal(expecting.n, 10);
        assert_int_equal(w->place.next, 119);
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(reading_begins_and_stops_inside_of_batches),
        CASE(a_part_for_another_offset_is_ignored),
        CASE(only_committed_transactions_are_seen),
        CASE(a_new_leader_must_have_what_was_read),
        CASE(errors_halt_or_pass),
        CASE(nothing_behind_a_damaged_batch_is_seen),
        CASE(what_kafkas_java_client_writes_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
