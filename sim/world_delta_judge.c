/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_delta_judge.c - reads the rows of the log and the files that they name: see world_delta.h.
 */
#include "sim/world_delta.h"
#include "state/catalog/table/packs.h"
#include "state/kv/keys.h"
#include "table/delta/actions.h"
#include "table/delta/paths.h"

#include <inttypes.h>

static void must(status result)
{
    if (!is_ok(result))
        ASSERT(false);
}

static uint64_t bit_of(struct str path)
{
    struct str name = str_from_pos(path, (size_t)(str_rfind(path, '/') + 1));
    uint64_t number = 0;
    name.size -= strlen(".parquet");
    if (!str_to_u64(name, &number) || number >= DELTA_FILES_MAX)
        ASSERT(false);
    return UINT64_C(1) << number;
}

static void see_commit(struct world *world, struct delta_judge *judge, const struct json *commit,
                       struct arena *arena)
{
    int64_t version = json_i64_or(commit, "version", -1);
    struct str line,
        text = memory_store_get(
            &judge->store, delta_staged_file(STR(MEMORY_TABLE), json_text(commit, "file"), arena));
    if (version != judge->ratified)
        world_fail(world, "delta-D2", "version %" PRId64 " is ratified, and %" PRId64 " is next",
                   version, judge->ratified);
    ASSERT(text.data != NULL && version < (int64_t)COUNTOF(judge->texts));
    judge->texts[judge->ratified++] = text;
    while (str_split(&text, '\n', &line) && line.size > 0) {
        const struct json *action, *file;
        must(json_parse_document(arena, line, NULL, &action));
        if ((file = json_get(action, "add")) != NULL)
            judge->in_delta |= bit_of(json_text(file, "path"));
        if ((file = json_get(action, "remove")) != NULL)
            judge->in_delta &= ~bit_of(json_text(file, "path"));
    }
    judge->ever |= judge->in_delta;
}

static status see_file(void *context, const struct data_entry *entry, struct diag *diag)
{
    uint64_t *files = context;
    (void)diag;
    if (entry->status_of != MANIFEST_DELETED) {
        ASSERT((*files & bit_of(entry->file.path)) == 0);
        *files |= bit_of(entry->file.path);
    }
    return OK;
}

static void see_snapshot(struct delta_judge *judge, struct str row, struct arena *arena)
{
    struct lake_reader *reader = &judge->store.base.reader;
    struct manifest_file *lines;
    const struct json *snapshot;
    size_t count;
    must(json_parse_document(arena, row, NULL, &snapshot));
    must(snapshot_read_unchecked(reader, snapshot, arena, NULL, &lines, &count));
    judge->in_iceberg = 0;
    for (size_t i = 0; i < count; i++)
        must(snapshot_visit_manifest(reader, &lines[i], false, see_file, &judge->in_iceberg, arena,
                                     NULL));
}

void delta_judge_entry(struct world *world, struct delta_judge *judge, uint64_t index,
                       struct kv_payload *payload)
{
    struct kv_write write;
    struct arena arena;
    bool found = true;
    arena_init(&arena, allocator_heap(), 8 << 20);
    while (is_ok(kv_payload_next(payload, NULL, &write, &found)) && found) {
        const char *key = write.key.data;
        const struct json *row;
        if (write.is_delete || write.key.size < KEY_PART_SIZE || key[0] != 'C')
            continue;
        if (key[KEY_IN_SIZE - 1] == KEY_TABLE && key[KEY_OBJECT_SIZE] == PART_SNAPSHOT &&
            !pack_is(write.value))
            see_snapshot(judge, write.value, &arena);
        if (key[KEY_IN_SIZE - 1] != KEY_OUTBOX)
            continue;
        must(json_parse_document(&arena, write.value, NULL, &row));
        if (json_get(row, "delta") != NULL)
            see_commit(world, judge, json_get(row, "delta"), &arena);
    }
    arena_deinit(&arena);
    if (judge->in_delta != judge->in_iceberg)
        world_fail(world, "delta-D1",
                   "at entry %" PRIu64 " Delta has the files %" PRIx64 ", and Iceberg %" PRIx64,
                   index, judge->in_delta, judge->in_iceberg);
}

void delta_judge_published(struct world *world, struct delta_judge *judge, int64_t version,
                           struct str text)
{
    if (version > judge->published || version >= judge->ratified ||
        !str_eq(text, judge->texts[version]))
        world_fail(world, "delta-D3",
                   "version %" PRId64 " is published, with %" PRId64 " published and %" PRId64
                   " ratified",
                   version, judge->published, judge->ratified);
    judge->published += version == judge->published;
}
