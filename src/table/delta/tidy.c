/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tidy.c - keeps a Delta log short by writing checkpoints and deleting expired files.
 *
 * T1  The log is cut before the newest whole checkpoint that is older than its retention. The
 *     listing ends at the first younger file. For an erasure it is cut before the first checkpoint
 *     that has none of the erased values in its statistics.
 * T2  A file of vectors, or of a change feed, goes when no file and no young remove names it, and
 *     when it is older than the retention of files. That needs a listing of the table, so it is
 *     done once a day. Data files go by Iceberg's expiry and by the removal of orphans.
 *
 * T3  A checkpoint is taken back if its commit has changed meanwhile. The log was replaced then, as
 *     a copy's log may be, and the checkpoint would give the new log the rows of the old one.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Metadata Cleanup")
 */
#include "table/delta/tidy.h"

#include "table/delta/vector.h"
#include "table/delta/whole.h"

#include <inttypes.h>

#define SWEPT DELTA_VECTORS "/_swept"

enum { AT_ONCE = 1000, HEAD_BYTES = 4096, HOUR_MS = 3600 * 1000, DAY_MS = 24 * HOUR_MS };

struct tidy {
    struct foreign_store *store;
    struct arena *arena;
    struct delta_state state;
    struct delta_tidied *out;
    int64_t before_ms;
    int64_t erased_versions;
    int64_t cut;              /* files of lower versions go */
    struct hash_table needed; /* files of vectors and sidecars */
    struct str folder;
    struct arena names;
    struct str *batch;
    size_t count;
};

static status flush(struct tidy *tidy, struct diag *diag)
{
    if (tidy->count > 0)
        TRY(tidy->store->remove(tidy->store, tidy->batch, tidy->count, diag));
    tidy->out->removed_files += tidy->count;
    tidy->count = 0;
    arena_reset(&tidy->names);
    return OK;
}

static status let_go(struct tidy *tidy, struct str name, struct diag *diag)
{
    ASSERT(tidy->count < AT_ONCE && str_starts(tidy->folder, tidy->store->location));
    TRY(TEXT_PRINTF(&tidy->names, tidy->batch[tidy->count], diag, "%.*s/%.*s",
                    STR_ARG(tidy->folder), STR_ARG(name)));
    return ++tidy->count == AT_ONCE ? flush(tidy, diag) : OK;
}

static status sweep(struct tidy *tidy, const char *below, foreign_take_entry *take,
                    struct diag *diag)
{
    ASSERT(tidy->count == 0);
    ASSERT(tidy->before_ms <= tidy->store->now_ms - HOUR_MS);
    TRY(TEXT_PRINTF(tidy->arena, tidy->folder, diag, "%.*s%s", STR_ARG(tidy->store->location),
                    below));
    TRY(tidy->store->list(tidy->store, tidy->folder, take, tidy, diag));
    return flush(tidy, diag);
}

/* --- the log (T1) --- */

static status find_cut(void *context, const struct foreign_entry *entry, struct diag *diag)
{
    struct tidy *tidy = context;
    struct str rest = entry->name;
    int64_t version = 0;
    (void)diag;
    if (!delta_take_version(&rest, &version))
        return (status){str_starts(rest, STR("_")) ? STATUS_CANCELLED : STATUS_OK};
    if (str_is(rest, ".json") && entry->modified_ms > tidy->before_ms)
        return (status){STATUS_CANCELLED};
    /* A checkpoint may have been written much later than its commit. */
    if (str_is(rest, ".checkpoint.parquet") && entry->bytes > 0 &&
        entry->modified_ms <= tidy->before_ms)
        tidy->cut = version;
    return OK;
}

static status find_clean_cut(void *context, const struct foreign_entry *entry, struct diag *diag)
{
    struct tidy *tidy = context;
    struct str rest = entry->name;
    int64_t version = 0;
    (void)diag;
    if (!delta_take_version(&rest, &version) || !str_is(rest, ".checkpoint.parquet") ||
        entry->bytes == 0 || version < tidy->erased_versions - 1)
        return OK;
    tidy->cut = i64_max(tidy->cut, version);
    return (status){STATUS_CANCELLED};
}

static status cut_entry(void *context, const struct foreign_entry *entry, struct diag *diag)
{
    struct tidy *tidy = context;
    struct str rest = entry->name;
    int64_t version = 0;
    if (!delta_take_version(&rest, &version))
        return (status){str_starts(rest, STR("_")) ? STATUS_CANCELLED : STATUS_OK};
    return version < tidy->cut ? let_go(tidy, entry->name, diag) : (status){STATUS_CANCELLED};
}

static status cut_log(struct tidy *tidy, struct diag *diag)
{
    int64_t retention_ms = delta_log_retention_ms(delta_configuration(&tidy->state));
    /* A commit that is being prepared may have begun to read the log. */
    tidy->before_ms = tidy->store->now_ms - i64_max(retention_ms, HOUR_MS);
    if ((delta_features_of(tidy->state.protocol) & DELTA_HAS(PROTECTION)) != 0)
        return tidy->erased_versions == 0
                   ? OK
                   : FAIL(diag, ILLEGAL_ARGUMENT,
                          "The Delta log has the feature checkpointProtection, so tarn cannot "
                          "delete its older commits. Drop that feature with Spark");
    TRY(sweep(tidy, "/" DELTA_LOG, find_cut, diag));
    if (tidy->erased_versions > 0) {
        TRY(sweep(tidy, "/" DELTA_LOG, find_clean_cut, diag));
        if (tidy->cut < tidy->erased_versions - 1)
            tidy->cut = tidy->out->version;
    }
    if (tidy->cut == 0)
        return OK;
    TRY(sweep(tidy, "/" DELTA_LOG "/" DELTA_STAGED, cut_entry, diag));
    return sweep(tidy, "/" DELTA_LOG, cut_entry, diag);
}

/* --- vectors and change feeds (T2) --- */

static status note_vector(void *context, const struct delta_action *action, struct diag *diag)
{
    struct tidy *tidy = context;
    struct str key;
    if (delta_is_change_file(action->key)) /* Somebody has added it as a data file. */
        TRY(hash_table_add(&tidy->needed, foreign_key_id(action->key), diag, NULL, NULL));
    if (action->vector == NULL || (action->kind == DELTA_REMOVE &&
                                   !delta_remove_is_young(tidy->store, &tidy->state, action->body)))
        return OK;
    TRY(delta_vector_file(tidy->store->location, action->vector, action->arena, diag, &key));
    return hash_table_add(&tidy->needed, foreign_key_id(key), diag, NULL, NULL);
}

static status sweep_entry(void *context, const struct foreign_entry *entry, struct diag *diag)
{
    struct tidy *tidy = context;

    if (entry->modified_ms > tidy->before_ms ||
        !(delta_is_vector_file(entry->name) || delta_is_change_file(entry->name)) ||
        hash_table_find(&tidy->needed, foreign_key_id(entry->name)) != NULL)
        return OK;
    return let_go(tidy, entry->name, diag);
}

static status sweep_table(struct tidy *tidy, const struct delta_segment *segment, struct diag *diag)
{
    struct foreign_store *store = tidy->store;
    const struct delta_reading reading = {
        store, 1U << DELTA_ADD | 1U << DELTA_REMOVE, true, NULL, note_vector, tidy};
    struct str mark = arena_printf(tidy->arena, "%.*s/" SWEPT, STR_ARG(store->location)), text;
    struct str now = arena_printf(tidy->arena, "%" PRId64, store->now_ms);
    int64_t swept_ms = 0;
    if (mark.data == NULL || now.data == NULL)
        return NO_MEMORY(diag);
    if ((delta_features_of(tidy->state.protocol) & DELTA_HAS(VECTORS)) == 0 &&
        !delta_is_on(&tidy->state, "delta.enableChangeDataFeed"))
        return OK;
    if (is_ok(store->reader.read(&store->reader, mark, 100, tidy->arena, NULL, &text)) &&
        str_to_i64(text, &swept_ms) && swept_ms > store->now_ms - DAY_MS &&
        swept_ms <= store->now_ms)
        return OK;
    /* A writer may have made a vector that it has not committed yet. */
    tidy->before_ms =
        store->now_ms - i64_max(delta_file_retention_ms(delta_configuration(&tidy->state)), DAY_MS);
    TRY(delta_replay(segment, &reading, diag));
    TRY(sweep(tidy, "", sweep_entry, diag));
    return store->replace(store, mark, now, diag);
}

/* --- the checkpoint (T3) --- */

/* The beginning of a commit has its time and its id. *out is empty if the commit is gone. */
static status read_head(struct tidy *tidy, int64_t version, struct diag *diag, struct str *out)
{
    struct foreign_store *store = tidy->store;
    struct str commit = delta_log_file(store->location, version, ".json", tidy->arena);
    uint64_t size = 0;
    *out = STR("");
    status read = commit.data == NULL ? NO_MEMORY(diag) : store->size(store, commit, diag, &size);
    if (is_ok(read))
        read =
            store->read_range(store, commit, 0, u64_min(size, HEAD_BYTES), tidy->arena, diag, out);
    if (read.code != STATUS_NOT_FOUND)
        return read;
    diag_reset(diag);
    return OK;
}

/* `head` was read before anything else of the segment. */
static status write_checkpoint(struct tidy *tidy, const struct delta_segment *segment,
                               struct str head, struct diag *diag)
{
    struct foreign_store *store = tidy->store;
    struct str now;
    TRY(delta_checkpoint_write(store, segment, &tidy->state, tidy->arena, diag,
                               &tidy->out->actions));
    TRY(read_head(tidy, segment->version, diag, &now));
    if (str_eq(now, head))
        return OK;
    const struct str files[] = {
        arena_printf(tidy->arena, "%.*s/" DELTA_LOG "/_last_checkpoint", STR_ARG(store->location)),
        delta_log_file(store->location, segment->version, ".checkpoint.parquet", tidy->arena)};
    if (files[0].data == NULL || files[1].data == NULL)
        return NO_MEMORY(diag);
    TRY(store->remove(store, files, COUNTOF(files), diag));
    return FAIL(diag, UNAVAILABLE, "the Delta log was replaced while its checkpoint was written");
}

static status tidy_all(struct tidy *tidy, struct diag *diag)
{
    struct foreign_store *store = tidy->store;
    struct delta_segment segment;
    TRY(delta_segment_find(store, INT64_MAX, tidy->arena, diag, &segment));
    TRY(delta_log_newest(store, segment.checkpoint.version, tidy->arena, diag, &segment.version));
    if (segment.version < 0)
        return FAIL(diag, NOT_FOUND,
                    "the Delta log of %.*s has neither a checkpoint nor its first commit; see "
                    "docs/reference/damage.md",
                    STR_ARG(str_cut(store->location, 300)));
    struct str head = STR("");
    if (segment.version > segment.checkpoint.version)
        TRY(read_head(tidy, segment.version, diag, &head));
    /* A checkpoint would make the loss final, and hide it. */
    TRY(delta_check_whole(store, segment.checkpoint.version + 1, segment.version, diag));
    TRY(delta_state_replay(store, &segment, tidy->arena, diag, &tidy->state));
    TRY(delta_protocol_check(tidy->state.protocol, true, diag));
    tidy->out->version = segment.version;
    if (segment.version > segment.checkpoint.version)
        TRY(write_checkpoint(tidy, &segment, head, diag));
    TRY(sweep_table(tidy, &segment, diag));
    return cut_log(tidy, diag);
}

status delta_tidy(struct foreign_store *store, int64_t erased_versions, struct arena *arena,
                  struct diag *diag, struct delta_tidied *out)
{
    struct tidy tidy = {.store = store,
                        .arena = arena,
                        .out = out,
                        .erased_versions = erased_versions,
                        .needed.allocator = store->allocator,
                        .batch = ARENA_ARRAY(arena, struct str, AT_ONCE)};
    *out = (struct delta_tidied){.version = -1};
    if (tidy.batch == NULL)
        return NO_MEMORY(diag);
    arena_init(&tidy.names, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    status result = tidy_all(&tidy, diag);
    arena_deinit(&tidy.names);
    hash_table_deinit(&tidy.needed);
    return result;
}
