/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline.c - reads the settings and the active timeline of a Hudi table.
 *
 * An instant is a file BEGIN[_END].ACTION[.STATE]. It is completed if it has no state.
 */
#include "table/hudi/timeline.h"

#include "base/property.h"
#include "table/avro/avro.h"
#include "table/foreign/keys.h"

#include <stdlib.h>

/* Hudi's writers refuse to begin while a restore is pending. No real instant has this time. */
#define FENCE_INSTANT "20000101000000000"

enum { SETTINGS_BYTES_MAX = 64 << 20, COMMIT_BYTES_MAX = 512 << 20, WRITING_MS = 60 * 1000 };

/* --- hoodie.properties --- */

/* As Java writes them: one line each, with escapes. */
static struct str raw_setting(struct str text, const char *name)
{
    for (struct str line, key; text.size > 0 && str_split(&text, '\n', &line);)
        if (str_split(&line, '=', &key) && str_is(str_trim(key), name))
            return str_trim(line);
    return STR("");
}

struct str hudi_setting(const struct hudi_timeline *timeline, const char *name)
{
    return raw_setting(timeline->settings, name);
}

/* JSON has Java's escapes of characters too, so these stay. */
static struct str unescaped(struct arena *arena, struct str raw)
{
    struct buf text;

    buf_init(&text, arena, SETTINGS_BYTES_MAX);
    for (size_t i = 0; i < raw.size; i++) {
        bool is_escape = raw.data[i] == '\\' && i + 1 < raw.size && raw.data[i + 1] != 'u';
        i += is_escape;
        bool is_blank = is_escape && (raw.data[i] == 'n' || raw.data[i] == 't');
        buf_byte(&text, is_blank ? ' ' : raw.data[i]);
    }
    return buf_view(&text);
}

static status check_settings(struct str text, struct diag *diag, uint64_t *out_version)
{
    struct str format = raw_setting(text, "hoodie.table.base.file.format");
    struct str version = raw_setting(text, "hoodie.table.version");
    const char *why_not = NULL;

    if (!str_to_u64(version, out_version) ||
        (*out_version != 6 && *out_version != 8 && *out_version != 9))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "it has the table version \"%.*s\", and tarn reads 6, 8 and 9",
                    STR_ARG(str_cut(version, 20)));
    if (format.size > 0 && !str_eq_nocase(format, STR("PARQUET")))
        why_not = "its base files are not Parquet";
    if (raw_setting(text, "hoodie.bootstrap.base.path").size > 0)
        why_not = "it was bootstrapped, so its files may lack their rows";
    if (property_is_true(raw_setting(text, "hoodie.datasource.write.drop.partition.columns")))
        why_not = "its files lack the partition columns (drop.partition.columns)";
    return why_not == NULL ? OK : FAIL(diag, ILLEGAL_ARGUMENT, "%s", why_not);
}

static status read_settings(struct foreign_store *store, struct arena *arena, struct diag *diag,
                            struct hudi_timeline *out)
{
    struct str folder = arena_printf(arena, "%.*s/" HUDI_FOLDER, STR_ARG(store->location));
    struct str file = arena_printf(arena, "%.*s/hoodie.properties", STR_ARG(folder)), text;

    if (folder.data == NULL || file.data == NULL)
        return NO_MEMORY(diag);
    TRY(store->reader.read(&store->reader, file, SETTINGS_BYTES_MAX, arena, diag, &text));
    if (text.size == 0)
        return FAIL(diag, EXHAUSTED, "a writer is writing hoodie.properties");
    TRY(check_settings(text, diag, &out->version));
    struct str name = raw_setting(text, "hoodie.timeline.path");
    out->settings = text;
    out->created_schema = unescaped(arena, raw_setting(text, "hoodie.table.create.schema"));
    out->folder = out->version == 6 ? folder
                                    : arena_printf(arena, "%.*s/%.*s", STR_ARG(folder),
                                                   STR_ARG(name.size > 0 ? name : STR("timeline")));
    return out->folder.data == NULL ? NO_MEMORY(diag) : OK;
}

/* --- instants --- */

struct listing {
    struct arena *arena;
    struct hudi_timeline *timeline;
    size_t commit_capacity, pending_capacity;
    struct buf saved, completed; /* of struct str */
};

static bool is_time(struct str text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
    return text.size > 0 && text.size <= 32;
}

static bool is_one_of(struct str word, const char *const *words)
{
    while (*words != NULL && !str_is(word, *words))
        words++;
    return *words != NULL;
}

static status take_instant(void *context, const struct foreign_entry *entry, struct diag *diag)
{
    static const char *const writes[] = {"commit", "deltacommit", "replacecommit", NULL};
    static const char *const plans[] = {"inflight",   "compaction", "logcompaction",
                                        "clustering", "restore",    NULL};
    static const char *const states[] = {"requested", "inflight", NULL};
    struct listing *listing = context;
    struct hudi_timeline *timeline = listing->timeline;
    struct hudi_instant one = {.modified_ms = entry->modified_ms};
    struct str action = STR("");

    /* The metadata table and the archive come after the digits. */
    if (entry->name.size > 0 && entry->name.data[0] > '9')
        return (status){STATUS_CANCELLED};
    if (str_find(entry->name, '/') >= 0)
        return OK;
    struct str state = one.file = arena_copy(listing->arena, entry->name);
    if (one.file.data == NULL)
        return NO_MEMORY(diag);
    if (!str_split(&state, '.', &one.end) || !str_split(&state, '.', &action) ||
        !str_split(&one.end, '_', &one.begin) || !is_time(one.begin))
        return OK;
    one.end = one.end.size > 0 ? one.end : one.begin;
    if (timeline->commit_count + timeline->pending_count >= HUDI_INSTANTS_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT, "its timeline has more than a million instants");
    if (str_is(one.begin, FENCE_INSTANT) && str_is(action, "restore")) {
        timeline->fence = one.file;
    } else if (str_is(action, "savepoint")) {
        buf_append(&listing->saved, &one.begin, sizeof(one.begin));
    } else if (is_one_of(state, states) || str_is(action, "inflight")) {
        if (!is_one_of(action, writes) && !is_one_of(action, plans))
            return OK;
        if (!ARENA_GROW(listing->arena, timeline->pending, timeline->pending_count,
                        listing->pending_capacity))
            return NO_MEMORY(diag);
        timeline->pending[timeline->pending_count++] = one.begin;
    } else if (state.size == 0 && str_is(action, "restore")) {
        buf_append(&listing->completed, &one.begin, sizeof(one.begin));
    } else if (state.size == 0 && is_one_of(action, writes)) {
        if (!ARENA_GROW(listing->arena, timeline->commits, timeline->commit_count,
                        listing->commit_capacity))
            return NO_MEMORY(diag);
        timeline->commits[timeline->commit_count++] = one;
    }
    return OK;
}

/* Both an instant and a name begin with their time. */
static int by_time(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static void sort(void *items, size_t count, size_t size)
{
    if (count > 1)
        qsort(items, count, size, by_time);
}

static void *search(struct str time, const void *items, size_t count, size_t size)
{
    return count == 0 ? NULL : bsearch(&time, items, count, size, by_time);
}

static bool has(const struct buf *times, struct str time)
{
    return search(time, times->data, times->size / sizeof(time), sizeof(time)) != NULL;
}

const struct hudi_instant *hudi_commit_at(const struct hudi_timeline *timeline, struct str begin)
{
    return search(begin, timeline->commits, timeline->commit_count, sizeof(struct hudi_instant));
}

bool hudi_is_archived(const struct hudi_timeline *timeline, struct str begin)
{
    return str_cmp(begin, timeline->archived_before) < 0 &&
           hudi_commit_at(timeline, begin) == NULL &&
           search(begin, timeline->pending, timeline->pending_count, sizeof(begin)) == NULL;
}

static void settle(struct listing *listing)
{
    struct hudi_timeline *timeline = listing->timeline;
    size_t count = 0;

    sort(timeline->commits, timeline->commit_count, sizeof(struct hudi_instant));
    sort(timeline->pending, timeline->pending_count, sizeof(struct str));
    sort(listing->saved.data, listing->saved.size / sizeof(struct str), sizeof(struct str));
    sort(listing->completed.data, listing->completed.size / sizeof(struct str), sizeof(struct str));
    for (size_t i = 0; i < timeline->pending_count; i++)
        if (hudi_commit_at(timeline, timeline->pending[i]) == NULL &&
            !has(&listing->completed, timeline->pending[i]))
            timeline->pending[count++] = timeline->pending[i];
    timeline->pending_count = count;
    for (size_t i = timeline->commit_count; i-- > 0;)
        if (i + 1 == timeline->commit_count || !has(&listing->saved, timeline->commits[i].begin))
            timeline->archived_before = timeline->commits[i].begin;
}

status hudi_timeline_read(struct foreign_store *store, struct arena *arena, struct diag *diag,
                          struct hudi_timeline *out)
{
    struct listing listing = {arena, out};

    *out = (struct hudi_timeline){.archived_before = STR(""), .fence = STR("")};
    buf_init(&listing.saved, arena, HUDI_INSTANTS_MAX * sizeof(struct str));
    buf_init(&listing.completed, arena, HUDI_INSTANTS_MAX * sizeof(struct str));
    TRY(read_settings(store, arena, diag, out));
    TRY(store->list(store, out->folder, take_instant, &listing, diag));
    TRY(buf_finish(&listing.saved, "Hudi's savepoints", diag));
    TRY(buf_finish(&listing.completed, "Hudi's restores", diag));
    settle(&listing);
    return OK;
}

static status check_quiet(const struct hudi_timeline *timeline, struct diag *diag)
{
    if (timeline->pending_count == 0)
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "Hudi's instant %.*s is not completed. Let it finish or roll it back, and stop the "
                "table's writers",
                STR_ARG(timeline->pending[0]));
}

status hudi_fence(struct foreign_store *store, struct arena *arena, struct diag *diag,
                  struct hudi_timeline *timeline)
{
    TRY(check_quiet(timeline, diag));
    if (timeline->fence.size > 0 || store->is_dry_run)
        return OK;
    TRY(foreign_put(
        store,
        arena_printf(arena, "%.*s/" FENCE_INSTANT ".restore.inflight", STR_ARG(timeline->folder)),
        STR(""), diag));
    TRY(hudi_timeline_read(store, arena, diag, timeline));
    return check_quiet(timeline, diag);
}

/* --- the content of a commit --- */

static status parse_commit(struct str bytes, struct arena *arena, struct diag *diag,
                           const struct json **out)
{
    struct json_limits limits = json_limits_document();
    struct buf text;

    limits.keys_max = COMMIT_BYTES_MAX; /* its partitions */
    buf_init(&text, arena, COMMIT_BYTES_MAX);
    if (str_starts(bytes, STR("Obj\1"))) {
        TRY(avro_write_as_json(arena, bytes, diag, &text));
        bytes = buf_view(&text);
    }
    return json_parse(arena, bytes.size > 0 ? bytes : STR("{}"), &limits, diag, out);
}

status hudi_commit_read(struct foreign_store *store, const struct hudi_timeline *timeline,
                        const struct hudi_instant *commit, struct arena *arena, struct diag *diag,
                        const struct json **out)
{
    struct str file =
        arena_printf(arena, "%.*s/%.*s", STR_ARG(timeline->folder), STR_ARG(commit->file));
    struct str bytes;

    if (file.data == NULL)
        return NO_MEMORY(diag);
    TRY(store->reader.read(&store->reader, file, COMMIT_BYTES_MAX, arena, diag, &bytes));
    status parsed = parse_commit(bytes, arena, diag, out);
    /* In a local folder a commit is not written at once. */
    if ((bytes.size == 0 || !is_ok(parsed)) && commit->modified_ms > store->now_ms - WRITING_MS) {
        diag_reset(diag);
        return FAIL(diag, EXHAUSTED, "Hudi's commit %.*s is not whole yet", STR_ARG(commit->begin));
    }
    return foreign_blame(parsed, file, diag);
}
