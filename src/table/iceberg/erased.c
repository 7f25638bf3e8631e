/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erased.c - reads and writes a table's mark of erased snapshots.
 */
#include "table/iceberg/erased.h"

#include "base/hash.h"
#include "base/hex.h"

#include <inttypes.h>

uint64_t erased_position(int64_t sequence_number, int64_t timestamp_ms)
{
    return sequence_number > 0 ? (uint64_t)sequence_number
                               : (uint64_t)i64_max(timestamp_ms, (int64_t)ERASED_FIRST_TIME);
}

uint64_t erased_position_of(const struct json *snapshot)
{
    return erased_position(json_i64_or(snapshot, "sequence-number", 0),
                           json_i64_or(snapshot, "timestamp-ms", 0));
}

/* --- ranges --- */

struct range {
    uint64_t first, last;
};

static bool next_range(struct str *in_ranges, struct range *out)
{
    struct str text;
    struct str first;
    while (str_split(in_ranges, ',', &text))
        if (str_split(&text, '-', &first) && str_to_u64(first, &out->first) &&
            str_to_u64(text, &out->last))
            return true;
    return false;
}

static bool covers(struct str ranges, struct range wanted)
{
    for (struct range range; next_range(&ranges, &range);)
        if (range.first <= wanted.first && wanted.last <= range.last)
            return true;
    return false;
}

bool erased_ranges_have(struct str ranges, uint64_t position)
{
    return covers(ranges, (struct range){position, position});
}

void erased_ranges_join(struct str ranges, struct str more, struct buf *out)
{
    buf_str(out, ranges);
    for (struct range range; next_range(&more, &range);)
        if (!covers(ranges, range))
            buf_printf(out, "%s%" PRIu64 "-%" PRIu64, out->size > 0 ? "," : "", range.first,
                       range.last);
}

/* --- entries --- */

bool erased_next(struct str *in_mark, struct erased_entry *out)
{
    struct str text;
    while (str_split(in_mark, ';', &text)) {
        const ptrdiff_t at = str_find(text, '@');
        const ptrdiff_t colon = str_find(text, ':');
        if (at < 0 || colon < at || !str_to_u64(str_slice(text, 0, (size_t)at), &out->id) ||
            out->id == 0 ||
            !str_to_u64(str_slice(text, (size_t)at + 1, (size_t)colon), &out->due_ms) ||
            out->due_ms > INT64_MAX)
            continue;
        out->ranges = str_from_pos(text, (size_t)colon + 1);
        return true;
    }
    return false;
}

void erased_write(const struct erased_entry *entry, struct buf *mark)
{
    buf_printf(mark, "%s%" PRIu64 "@%" PRIu64 ":", mark->size > 0 ? ";" : "", entry->id,
               entry->due_ms);
    buf_str(mark, entry->ranges);
}

struct erased_entry erased_entry_of(struct str mark, uint64_t id)
{
    for (struct erased_entry entry; erased_next(&mark, &entry);)
        if (entry.id == id)
            return entry;
    return (struct erased_entry){.ranges = STR("")};
}

uint64_t erased_later(struct str newer, struct str older)
{
    uint64_t newest = 0;
    struct erased_entry entry;
    while (erased_next(&older, &entry))
        newest = u64_max(newest, entry.id);
    while (erased_next(&newer, &entry))
        if (entry.id > newest && entry.ranges.size > 0)
            return entry.id;
    return 0;
}

uint64_t erased_by(struct str mark, uint64_t position)
{
    for (struct erased_entry entry; erased_next(&mark, &entry);)
        if (erased_ranges_have(entry.ranges, position))
            return entry.id;
    return 0;
}

/* --- files --- */

static bool has_ending(struct str name, const char *const *endings)
{
    while (*endings != NULL && !str_ends(name, str_from(*endings)))
        endings++;
    return *endings != NULL;
}

enum erased_file erased_file_of(struct str name, bool has_delta_log)
{
    static const char *const harmless[] = {
        ".metadata.json", ".metadata.json.gz", ".crc", "/version-hint.text", ".puffin",
        ".bin",           "/_swept",           "/",    "/_SUCCESS",          NULL};
    static const char *const opaque[] = {".avro", ".orc", ".stats", NULL};
    const struct str last = str_from_pos(name, (size_t)(str_rfind(name, '/') + 1));
    if (str_starts(name, STR("/_delta_log/")))
        return has_delta_log ? ERASED_FILE_HARMLESS : ERASED_FILE_OPAQUE;
    if (has_ending(name, harmless))
        return ERASED_FILE_HARMLESS;
    if (has_ending(name, opaque) || str_starts(last, STR("partition-stats-")))
        return ERASED_FILE_OPAQUE;
    return str_ends(name, STR(".parquet")) ? ERASED_FILE_PARQUET : ERASED_FILE_UNKNOWN;
}

/* The folders are left out, so the digits depend neither on a partition value nor on how the store
 * spells its bucket. Writers give their files unique names. */
static void digits_of(struct str location, char out[ERASED_NAME_DIGITS])
{
    const struct hash128 hash =
        hash128(str_from_pos(location, (size_t)(str_rfind(location, '/') + 1)), 0);
    hex_write(out, &hash, ERASED_NAME_DIGITS / 2);
}

void erased_name_write(struct str location, struct buf *out)
{
    char digits[ERASED_NAME_DIGITS];
    digits_of(location, digits);
    buf_append(out, digits, sizeof(digits));
}

bool erased_names_have(struct str digits, struct str location)
{
    char wanted[ERASED_NAME_DIGITS];
    digits_of(location, wanted);
    for (size_t at = 0; at + sizeof(wanted) <= digits.size; at += sizeof(wanted))
        if (memcmp(digits.data + at, wanted, sizeof(wanted)) == 0)
            return true;
    return false;
}

struct str erased_change_file(struct str erasure, struct str data_file, struct arena *arena)
{
    char digits[ERASED_NAME_DIGITS];
    uint64_t id = 0;
    digits_of(data_file, digits);
    (void)str_to_u64(erasure, &id);
    return arena_printf(arena, "_change_data/erased-%" PRIu64 "-%.*s.parquet", id,
                        ERASED_NAME_DIGITS, digits);
}
