/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline.c - reads the records of each node into rows: starts and ends of processes, changes in
 * the list of conditions, warnings, and a few other events.
 *
 * T1  A repeat is counted in the row before it. A change of state gets three rows first, because
 *     the time of a restart or of a second election is part of the story.
 * T2  Memory is constant: whenever the table is full, the lightest and oldest rows are dropped.
 * T3  Whatever is dropped here, or was never recorded, is told as a blind spot.
 */
#include "cli/debug/timeline.h"

#include "base/hash.h"
#include "base/timefmt.h"
#include "server/conditions/finding.h"
#include "server/recorder/record_json.h"

#include <inttypes.h>
#include <stdlib.h>

enum { ROWS_HELD_MAX = 512, REPEAT_WITHIN_MS = 300000, CHANGE_ROWS = 3, JUMP_MS = 1000 };
enum { SCRATCH_BYTES_MAX = 64 << 20, SCRATCH_KEPT_BYTES = 1 << 20 };

struct walk {
    struct timeline *timeline;
    struct arena *arena;
    struct arena scratch; /* for one record */
    uint64_t number;
    uint64_t dropped;
    /* Of the node that is being read. */
    const struct bundle_node *node;
    uint64_t suppressed;
    bool has_wrong_clock;
};

#define SAY(...) arena_printf(&walk->scratch, __VA_ARGS__)
#define BLIND_SPOT(...) add_blind_spot(walk, arena_printf(walk->arena, __VA_ARGS__))

struct str timeline_time(struct arena *arena, uint64_t ms)
{
    char text[TIMEFMT_SIZE];
    timefmt_iso_ms(u64_min(ms, UINT64_C(10000000000000)), text);
    return arena_printf(arena, "%.23sZ", text);
}

static uint64_t ms_of(const struct record *record)
{
    return record->unix_ns / 1000000;
}

static void add_blind_spot(struct walk *walk, struct str text)
{
    if (text.data != NULL)
        buf_append(&walk->timeline->blind_spots, &text, sizeof(text));
}

/* --- the table of rows --- */

static int by_time(const void *left, const void *right)
{
    const struct timeline_row *a = left;
    const struct timeline_row *b = right;
    if (a->first_ms != b->first_ms)
        return a->first_ms < b->first_ms ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static int by_worth(const void *left, const void *right)
{
    const struct timeline_row *a = left;
    const struct timeline_row *b = right;
    if (a->weight != b->weight)
        return a->weight > b->weight ? -1 : 1;
    if (a->last_ms != b->last_ms)
        return a->last_ms > b->last_ms ? -1 : 1;
    return by_time(right, left);
}

static void keep_worthiest(struct walk *walk, size_t count)
{
    struct timeline *timeline = walk->timeline;
    qsort(timeline->rows, timeline->count, sizeof(*timeline->rows), by_worth);
    while (timeline->count > count)
        walk->dropped += timeline->rows[--timeline->count].times;
}

static struct timeline_row *row_repeated(const struct walk *walk, uint64_t key, uint64_t ms)
{
    struct timeline_row *newest = NULL;
    for (size_t i = 0; i < walk->timeline->count; i++) {
        struct timeline_row *row = &walk->timeline->rows[i];
        if (row->key == key && row->node.data == walk->node->name.data &&
            (newest == NULL || row->number > newest->number))
            newest = row;
    }
    bool is_near =
        newest != NULL && ms >= newest->last_ms && ms - newest->last_ms <= REPEAT_WITHIN_MS;
    return is_near ? newest : NULL;
}

static void copy_text(char *to, size_t capacity, struct str text)
{
    static const char more[] = "...";
    struct str kept = text.size < capacity ? text : str_cut(text, capacity - sizeof(more));
    for (size_t i = 0; i < kept.size; i++)
        to[i] = kept.data[i] == '\0' ? '?' : kept.data[i];
    to[kept.size] = '\0';
    if (kept.size < text.size)
        memcpy(to + kept.size, more, sizeof(more));
}

/* `identity`: what a repeat of the same event has in common with this one. */
static void add_row(struct walk *walk, const struct record *record, enum timeline_weight weight,
                    struct str event, uint64_t identity, struct str text)
{
    struct timeline *timeline = walk->timeline;
    if (ms_of(record) < timeline->since_ms)
        return;
    uint64_t key = hash128(event, identity).low;
    struct timeline_row *before = row_repeated(walk, key, ms_of(record));
    if (before != NULL && before->rows_ahead == 0) {
        before->times++;
        before->last_ms = ms_of(record);
        return;
    }
    unsigned rows = before != NULL ? before->rows_ahead : CHANGE_ROWS;
    if (timeline->count == ROWS_HELD_MAX)
        keep_worthiest(walk, ROWS_HELD_MAX / 2);
    ASSERT(timeline->count < ROWS_HELD_MAX);
    struct timeline_row *row = &timeline->rows[timeline->count++];
    *row = (struct timeline_row){.first_ms = ms_of(record),
                                 .last_ms = ms_of(record),
                                 .times = 1,
                                 .node = walk->node->name,
                                 .weight = weight,
                                 .key = key,
                                 .number = walk->number++,
                                 .rows_ahead = weight == TIMELINE_WARNING ? 0 : rows - 1};
    copy_text(row->event, sizeof(row->event), event);
    copy_text(row->text, sizeof(row->text), text);
}

static void add_milestone(struct walk *walk, const struct record *record, const char *event,
                          struct str text)
{
    if (text.data != NULL)
        add_row(walk, record, TIMELINE_MILESTONE, str_from(event), str_hash(text), text);
}

/* --- events --- */

/* `words` are separated by blanks. */
static bool is_among(struct str word, const char *words)
{
    struct str each;
    for (struct str rest = str_from(words); str_split(&rest, ' ', &each);)
        if (word.size > 0 && str_eq(each, word))
            return true;
    return false;
}

/* Errors that differ only in numbers and ids are repeats, so hexadecimal digits do not count. */
static uint64_t hash_of_error(struct str text, uint64_t hash)
{
    for (size_t i = 0; i < text.size; i++)
        if (str_find(STR("0123456789abcdef"), text.data[i]) < 0)
            hash = 31 * hash + (unsigned char)text.data[i];
    return hash;
}

/* Appends the event's own fields, and returns the identity of its repeats. */
static uint64_t describe_fields(const struct json *event, struct buf *text)
{
    struct json_item field;
    uint64_t identity = 0;
    for (struct json_iter iter = json_iter(event); json_next_item(&iter, &field);) {
        bool is_text = field.kind == JSON_STRING;
        if (is_among(field.key, "ts node sev sevn event msg") || (is_text && field.text.size == 0))
            continue;
        buf_printf(text, "; %.*s=", STR_ARG(field.key));
        if (!is_text) {
            json_write(text, field.value);
            continue;
        }
        buf_str(text, field.text);
        if (is_among(field.key, "why error"))
            identity = hash_of_error(field.text, identity);
        else if (is_among(field.key, "peer role member name table warehouse pipeline webhook "
                                     "issuer queue kind limit variable user"))
            identity = hash128(field.text, identity).low;
    }
    return identity;
}

static void read_event(struct walk *walk, const struct record *record)
{
    static const char context[] =
        "raft.role.changed raft.members.changed peer.lost peer.connected cluster.member.moved "
        "cluster.version.risen autopilot.step snapshot.installed state.rebuild tls.reloaded "
        "task.failed table.hot watcher.lags purge.done hive.files.deleted";
    const struct json *event = record_json(record, &walk->scratch);
    struct str name = member_text(event, "event");
    bool warns = is_among(member_text(event, "sev"), "WARN ERROR");
    uint64_t suppressed = 0;
    struct buf text;
    if (json_as_u64(json_get(event, "n_suppressed"), &suppressed))
        walk->suppressed += u64_min(suppressed, UINT32_MAX);
    if (!warns && !is_among(name, context))
        return;
    buf_init(&text, &walk->scratch, SIZE_MAX);
    buf_str(&text, member_text(event, "msg"));
    uint64_t identity = describe_fields(event, &text);
    add_row(walk, record, warns ? TIMELINE_WARNING : TIMELINE_CONTEXT, name, identity,
            buf_view(&text));
}

/* --- conditions --- */

static struct buf conditions_of(struct walk *walk, const struct record *record)
{
    struct buf list;
    findings_init(&list, &walk->scratch);
    findings_unpack(record_json(record, &walk->scratch), &list);
    return list;
}

static bool reports(const struct buf *list, const struct finding *like)
{
    for (size_t i = 0; i < BUF_COUNT(*list, struct finding); i++) {
        const struct finding *other = &BUF_ITEMS(*list, struct finding)[i];
        if (!other->is_early && other->kind == like->kind && str_eq(other->node, like->node) &&
            (condition_facts(like->kind)->scope == SCOPE_SINGLE ||
             str_eq(other->subject, like->subject)))
            return true;
    }
    return false;
}

/* A row for each condition that `list` reports and `other` does not. */
static void add_difference(struct walk *walk, const struct record *record, const char *event,
                           const struct buf *list, const struct buf *other)
{
    for (size_t i = 0; i < BUF_COUNT(*list, struct finding); i++) {
        const struct finding *finding = &BUF_ITEMS(*list, struct finding)[i];
        if (finding->is_early || reports(other, finding))
            continue;
        walk->has_wrong_clock |=
            finding->kind == CONDITION_CLOCK_AHEAD || finding->kind == CONDITION_CLOCK_BEHIND;
        add_milestone(
            walk, record, event,
            SAY("%s: %.*s", condition_facts(finding->kind)->name, STR_ARG(finding->summary)));
    }
}

/* `before`: the run's previous list, or NULL. If the start of the run is lost, the first list that
 * is left does not tell when its conditions were raised. */
static void read_conditions(struct walk *walk, struct records run, const struct record *before,
                            const struct record *record)
{
    const struct buf then = conditions_of(walk, before);
    const struct buf now = conditions_of(walk, record);
    bool is_known = before != NULL || run.items[0].number == 0;
    add_difference(walk, record, "condition.cleared", &then, &now);
    add_difference(walk, record, is_known ? "condition.raised" : "condition.present", &now, &then);
}

/* --- runs and nodes --- */

static void read_start(struct walk *walk, const struct record *record)
{
    struct str version = member_text(record_json(record, &walk->scratch), "version");
    add_milestone(walk, record, "process.start", SAY("tarn %.*s started", STR_ARG(version)));
}

static void read_end(struct walk *walk, struct records run)
{
    const struct json *end = record_json(records_last(run, RECORD_END), &walk->scratch);
    struct str signal = member_text(end, "signal");
    struct str text = STR("its records end here, without a stop");
    if (signal.size > 0)
        text = SAY("it crashed with %.*s", STR_ARG(signal));
    else if (str_starts(member_text(end, "how"), STR("stop")))
        text = STR("it was stopped");
    else if (end != NULL)
        text = SAY("it ended with an error: %.*s", STR_ARG(member_text(end, "why")));
    add_milestone(walk, &run.items[run.count - 1], "process.end", text);
}

static void read_run(struct walk *walk, struct records run, bool has_ended)
{
    const struct record *conditions = NULL;
    for (const struct record *record = run.items; record < run.items + run.count; record++) {
        arena_rewind(&walk->scratch, SCRATCH_KEPT_BYTES);
        if (record->kind == RECORD_ABOUT && record->number == 0) {
            read_start(walk, record);
        } else if (record->kind == RECORD_EVENT) {
            read_event(walk, record);
        } else if (record->kind == RECORD_CONDITIONS) {
            read_conditions(walk, run, conditions, record);
            conditions = record;
        }
    }
    if (has_ended)
        read_end(walk, run);
}

/* The records of a run are numbered from 0 without gaps. */
static void tell_lost_records(struct walk *walk)
{
    const struct bundle_node *node = walk->node;
    const struct record *all = node->records.items;
    const struct record *first_hole = NULL;
    for (size_t i = 1; i < node->records.count; i++) {
        bool is_same_run = all[i].run == all[i - 1].run;
        if (first_hole == NULL && all[i].number != (is_same_run ? all[i - 1].number + 1 : 0))
            first_hole = &all[i - 1];
        walk->has_wrong_clock |= ms_of(&all[i]) + JUMP_MS < ms_of(&all[i - 1]);
    }
    if (node->is_cut || all[0].number != 0)
        BLIND_SPOT("The records of %.*s before %.*s are missing: %s.", STR_ARG(node->name),
                   STR_ARG(timeline_time(&walk->scratch, ms_of(&all[0]))),
                   node->is_cut ? "the size limit of the bundle left them out"
                                : "its recorder has overwritten them, or they could not be read");
    if (first_hole != NULL)
        BLIND_SPOT("The records of %.*s have gaps, the first one after %.*s.", STR_ARG(node->name),
                   STR_ARG(timeline_time(&walk->scratch, ms_of(first_hole))));
}

static void read_node(struct walk *walk, const struct bundle_node *node)
{
    const struct record *end = node->records.items + node->records.count;
    walk->node = node;
    walk->suppressed = 0;
    walk->has_wrong_clock = false;
    for (const struct record *first = node->records.items, *next = first; first < end;
         first = next) {
        while (next < end && next->run == first->run)
            next++;
        read_run(walk, (struct records){first, (size_t)(next - first)},
                 next < end || node->state == BUNDLE_STOPPED);
    }
    tell_lost_records(walk);
    if (walk->suppressed > 0)
        BLIND_SPOT("The recorder of %.*s skipped at least %" PRIu64
                   " events that came too fast, so counts in the timeline may be too low.",
                   STR_ARG(node->name), walk->suppressed);
    if (walk->has_wrong_clock)
        BLIND_SPOT("The clock of %.*s was wrong or has jumped, so its rows may be at the wrong "
                   "place in the timeline.",
                   STR_ARG(node->name));
}

/* Members that some node knows, and that nobody has tried to read. */
static void tell_absent_members(struct walk *walk, const struct bundle *bundle)
{
    struct str known[2 * BUNDLE_NODES_MAX];
    size_t count = bundle->count;
    for (size_t i = 0; i < bundle->count; i++)
        known[i] = bundle->nodes[i].name;
    for (size_t i = 0; i < bundle->count; i++) {
        const struct record *last = records_last(bundle->nodes[i].records, RECORD_STATUS);
        const struct json *members = json_get(record_json(last, walk->arena), "members");
        struct json_iter iter = json_iter(members);
        const struct json *member;
        if (json_size(members) < 2) /* a single node may have no name of its own */
            continue;
        while (count < COUNTOF(known) && json_next(&iter, NULL, &member)) {
            struct str name = member_text(member, "name");
            bool is_known = name.size == 0;
            for (size_t k = 0; k < count; k++)
                is_known |= str_eq(known[k], name);
            if (is_known)
                continue;
            known[count++] = name;
            BLIND_SPOT("The member %.*s is not among the nodes that were read.", STR_ARG(name));
        }
    }
}

status timeline_make(const struct bundle *bundle, uint64_t since_ms, struct arena *arena,
                     struct diag *diag, struct timeline *out)
{
    struct timeline timeline = {.rows = arena_alloc(arena, ROWS_HELD_MAX * sizeof(*out->rows)),
                                .since_ms = since_ms};
    struct walk *walk = &(struct walk){.timeline = &timeline, .arena = arena};
    if (timeline.rows == NULL)
        return NO_MEMORY(diag);
    buf_init(&timeline.blind_spots, arena, SIZE_MAX);
    arena_init(&walk->scratch, allocator_heap(), SCRATCH_BYTES_MAX);
    for (const struct bundle_node *node = bundle->nodes; node < bundle->nodes + bundle->count;
         node++) {
        if (node->records.count == 0 || node->problem.size > 0)
            BLIND_SPOT("The node %.*s gave %s: %.*s", STR_ARG(node->name),
                       node->records.count == 0 ? "no records" : "only some of its data",
                       STR_ARG(node->problem));
        if (node->records.count > 0)
            read_node(walk, node);
    }
    arena_deinit(&walk->scratch);
    tell_absent_members(walk, bundle);
    keep_worthiest(walk, TIMELINE_ROWS_MAX);
    qsort(timeline.rows, timeline.count, sizeof(*timeline.rows), by_time);
    if (walk->dropped > 0)
        BLIND_SPOT("The timeline is limited to %d rows. Older or less important events that it "
                   "leaves out: %" PRIu64 ".",
                   TIMELINE_ROWS_MAX, walk->dropped);
    TRY(buf_finish(&timeline.blind_spots, "the timeline", diag));
    *out = timeline;
    return OK;
}
