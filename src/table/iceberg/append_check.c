/* SPDX-License-Identifier: Apache-2.0 */
/*
 * append_check.c - compares a snapshot's manifests with those of its parent.
 *
 * An append may merge manifests, as Java's writers do by default. So a manifest that both lists
 * describe alike is not read, and the others are compared by their files. The cost follows what
 * the writer has written.
 *
 * A1  Each live file of a manifest that has left is in a new manifest, with all that decides
 *     whether and how a scan reads it: numbers, partition, counts and bounds.
 * A2  Every other entry of a new manifest is a live data file. A delete file would remove rows, and
 *     engines delete the file of a deleted entry when its snapshot expires.
 * A3  Scans skip manifests by their entries in the list. So the entry of a manifest with old files
 *     must count them and their rows, and cover their partitions.
 */
#include "table/iceberg/append_check.h"

#include "base/hash.h"

#include <math.h>
#include <stdlib.h>

enum { FILE_ARENA_BYTES_MAX = 1 << 30, PARTITION_FIELDS_MAX = 256, SHOWN_MAX = 300 };

struct print {
    struct hash128 hash;
    bool is_found; /* in the new snapshot */
};

struct comparison {
    struct append_check *check;
    struct arena *arena;
    struct diag *diag;
    struct arena file;    /* for the present manifest */
    struct buf manifests; /* of struct print: the parent's */
    struct buf files;     /* of struct print: the live files of manifests that have left */
    bool has_row_ids;     /* the parent's list has given them out */
    size_t files_found;
    uint64_t old_files[2], old_rows[2]; /* in the present manifest: existing ones, added ones */
};

/* --- fingerprints --- */

static void mix(struct hash128 *sum, struct str bytes)
{
    struct hash128 next = hash128(bytes.data == NULL ? STR("") : bytes, sum->low);
    *sum = (struct hash128){next.low ^ sum->high, next.high};
}

static void mix_numbers(struct hash128 *sum, const void *numbers, size_t size)
{
    mix(sum, (struct str){numbers, size});
}

/* A decimal of a column that was widened is written again with more bytes. */
static struct str without_sign_extension(struct str bytes)
{
    while (bytes.size > 1 && (signed char)bytes.data[0] == -((signed char)bytes.data[1] < 0))
        bytes = str_from_pos(bytes, 1);
    return bytes;
}

/* Writers order the pairs of a map as they like, so the rows are added up. */
static void mix_rows(struct hash128 *sum, const struct avro_value *value)
{
    struct avro_datum data[PARTITION_FIELDS_MAX];
    struct avro_flat flat;
    struct hash128 all = {0, 0};
    size_t count = 0;
    for (avro_flat_open(&flat, value); avro_flat_next(&flat, data, COUNTOF(data), &count);) {
        struct hash128 row = *sum;
        for (size_t i = 0; i < count; i++) {
            const int64_t numbers[] = {data[i].kind, data[i].id, data[i].i64};
            mix_numbers(&row, numbers, sizeof(numbers));
            if (data[i].kind == AVRO_DATUM_F64)
                mix_numbers(&row, &data[i].f64, sizeof(data[i].f64));
            if (data[i].kind == AVRO_DATUM_BYTES)
                mix(&row, data[i].is_fixed ? without_sign_extension(data[i].bytes) : data[i].bytes);
        }
        all = (struct hash128){all.low + row.low, all.high + row.high};
    }
    mix_numbers(sum, &all, sizeof(all));
}

static struct hash128 print_manifest(const struct comparison *c, const struct manifest_file *file)
{
    struct hash128 sum = {c->check->seed, 0};
    struct manifest_summary summary;
    struct avro_flat flat;
    const int64_t numbers[] = {
        file->length_bytes,        file->content,        file->sequence_number,
        file->min_sequence_number, file->snapshot_id,    file->spec_id,
        file->added_files,         file->existing_files, file->added_rows,
        file->existing_rows,       file->is_encrypted,   c->has_row_ids ? file->first_row_id : 0};
    mix(&sum, file->path);
    mix_numbers(&sum, numbers, sizeof(numbers));
    for (avro_flat_open(&flat, &file->partitions); manifest_summary_next(&flat, &summary);) {
        const bool flags[] = {summary.contains_null, summary.has_contains_nan, summary.contains_nan,
                              summary.has_lower, summary.has_upper};
        mix_numbers(&sum, flags, sizeof(flags));
        mix(&sum, summary.lower);
        mix(&sum, summary.upper);
    }
    return sum;
}

/* The fingerprint covers all that decides whether and how a scan reads the file (A1). */
static struct hash128 print_file(const struct comparison *c, const struct manifest_file *manifest,
                                 const struct manifest_entry *entry)
{
    struct hash128 sum = {c->check->seed, 0};
    const struct avro_value *const rows[] = {
        &entry->partition,    &entry->value_counts, &entry->null_counts,   &entry->nan_counts,
        &entry->lower_bounds, &entry->upper_bounds, &entry->split_offsets, &entry->equality_ids};
    const int64_t numbers[] = {entry->content,
                               manifest->content,
                               manifest->spec_id,
                               entry->record_count,
                               entry->size_bytes,
                               entry->has_sequence ? entry->sequence_number
                                                   : manifest->sequence_number,
                               entry->content_offset,
                               entry->content_size_bytes,
                               entry->format.size > 0 ? entry->format.data[0] | 0x20 : 0};
    mix(&sum, entry->path);
    mix(&sum, entry->referenced_data_file);
    mix(&sum, entry->key_metadata);
    mix_numbers(&sum, numbers, sizeof(numbers));
    for (size_t i = 0; i < COUNTOF(rows); i++)
        mix_rows(&sum, rows[i]);
    return sum;
}

static int compare_prints(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct hash128));
}

static void add_print(struct buf *prints, struct hash128 hash)
{
    const struct print print = {.hash = hash};
    buf_append(prints, &print, sizeof(print));
}

/* Also removes repetitions: a writer may have added one file twice. */
static status sort_prints(struct buf *prints, struct diag *diag)
{
    struct print *all = BUF_ITEMS(*prints, struct print);
    size_t count = BUF_COUNT(*prints, struct print);
    size_t kept = 0;
    ASSERT(prints->size % sizeof(*all) == 0 || prints->failed != STATUS_OK);
    TRY(buf_finish(prints, "the files of a snapshot", diag));
    if (count > 0)
        qsort(all, count, sizeof(*all), compare_prints);
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || compare_prints(&all[kept - 1], &all[i]) != 0)
            all[kept++] = all[i];
    prints->size = kept * sizeof(*all);
    return OK;
}

static struct print *find_print(const struct buf *prints, struct hash128 hash)
{
    size_t count = BUF_COUNT(*prints, struct print);
    return count == 0 ? NULL
                      : bsearch(&hash, prints->data, count, sizeof(struct print), compare_prints);
}

/* --- partitions (A3) --- */

static int compare_bytes(struct str a, struct str b)
{
    size_t size = u64_min(a.size, b.size);
    int order = size == 0 ? 0 : memcmp(a.data, b.data, size);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

/* Big-endian two's complement, of any lengths. */
static int compare_decimals(struct str a, struct str b)
{
    size_t size = u64_max(a.size, b.size);
    for (size_t i = 0; i < size && a.size > 0 && b.size > 0; i++) {
        int x = i < size - a.size ? -((signed char)a.data[0] < 0) : a.data[i - (size - a.size)];
        int y = i < size - b.size ? -((signed char)b.data[0] < 0) : b.data[i - (size - b.size)];
        int order = i == 0 ? (signed char)x - (signed char)y : (x & 0xff) - (y & 0xff);
        if (order != 0)
            return order;
    }
    return 0;
}

/* Java orders uuids as two signed numbers. */
static int compare_uuids(struct str a, struct str b)
{
    if (a.size != 16 || b.size != 16)
        return compare_bytes(a, b);
    int order = compare_decimals(str_slice(a, 0, 8), str_slice(b, 0, 8));
    return order != 0 ? order : compare_decimals(str_from_pos(a, 8), str_from_pos(b, 8));
}

/* Whether the bound lies on this side of a number: -1 below or at it, 1 at or above it. */
static bool bounds_number(struct str bound, const struct avro_datum *value, int side)
{
    struct cursor at = cursor_of(bound);
    uint64_t bits = bound.size == 8   ? cursor_u64le(&at)
                    : bound.size == 4 ? cursor_u32le(&at)
                                      : cursor_u8(&at);
    uint32_t half = (uint32_t)bits;
    int64_t whole = bound.size == 4 ? (int32_t)half : (int64_t)bits;
    double real = 0;
    float small = 0;
    if (at.failed || (bound.size != 1 && bound.size != 4 && bound.size != 8))
        return false;
    if (value->kind == AVRO_DATUM_I64)
        return side < 0 ? whole <= value->i64 : whole >= value->i64;
    memcpy(&real, &bits, sizeof(real));
    memcpy(&small, &half, sizeof(small));
    real = bound.size == 8 ? real : (double)small;
    return side < 0 ? real <= value->f64 : real >= value->f64;
}

static bool covers(const struct manifest_summary *summary, const struct avro_datum *value)
{
    if (value->kind == AVRO_DATUM_NULL)
        return summary->contains_null;
    if (value->kind == AVRO_DATUM_F64 && isnan(value->f64))
        return !summary->has_contains_nan || summary->contains_nan;
    if (!summary->has_lower || !summary->has_upper)
        return false;
    if (value->kind != AVRO_DATUM_BYTES)
        return bounds_number(summary->lower, value, -1) && bounds_number(summary->upper, value, 1);
    int (*const orders[])(struct str, struct str) = {compare_bytes, compare_decimals,
                                                     compare_uuids};
    for (size_t i = 0; i < (value->is_fixed ? COUNTOF(orders) : 1); i++)
        if (orders[i](summary->lower, value->bytes) <= 0 &&
            orders[i](summary->upper, value->bytes) >= 0)
            return true;
    return false;
}

static bool is_listed_truly(const struct manifest_file *manifest,
                            const struct manifest_entry *entry)
{
    struct avro_datum values[PARTITION_FIELDS_MAX];
    struct manifest_summary summary;
    struct avro_flat flat;
    size_t count = 0;
    avro_flat_open(&flat, &entry->partition);
    (void)avro_flat_next(&flat, values, COUNTOF(values), &count);
    avro_flat_open(&flat, &manifest->partitions);
    for (size_t i = 0; i < count && manifest_summary_next(&flat, &summary); i++)
        if (!covers(&summary, &values[i]))
            return false;
    int64_t sequence = entry->has_sequence ? entry->sequence_number : manifest->sequence_number;
    return manifest->min_sequence_number <= sequence;
}

/* Lists of format version 1 need not have counts. */
static bool counts(const struct manifest_file *manifest, int64_t listed, uint64_t found)
{
    return listed >= 0 ? (uint64_t)listed >= found : listed == -1 && manifest->sequence_number == 0;
}

/* DuckDB answers count(*) from these numbers. */
static bool is_counted_truly(const struct comparison *c, const struct manifest_file *file)
{
    return counts(file, file->existing_files, c->old_files[0]) &&
           counts(file, file->added_files, c->old_files[1]) &&
           counts(file, file->existing_rows, c->old_rows[0]) &&
           counts(file, file->added_rows, c->old_rows[1]);
}

/* --- the comparison --- */

typedef status (*entry_fn)(struct comparison *c, const struct manifest_file *manifest,
                           const struct manifest_entry *entry);

static status each_entry(struct comparison *c, const struct manifest_file *file, entry_fn visit)
{
    struct manifest *manifest = NULL;
    struct manifest_entry entry;
    struct str bytes;
    bool found = true;
    status result = OK;
    arena_reset(&c->file);
    TRY(c->check->read(c->check, file->path, &c->file, c->diag, &bytes));
    /* Readers take the length from the list, and would miss the entries behind it. */
    if (file->length_bytes < 0 || (uint64_t)file->length_bytes != bytes.size)
        return FAIL(c->diag, COMMIT_FAILED, "the manifest %.*s has another length than listed",
                    STR_ARG(str_cut(file->path, SHOWN_MAX)));
    TRY(manifest_open_scan(&c->file, bytes, c->diag, &manifest));
    while (is_ok(result) && found) {
        result = manifest_next(manifest, c->diag, &entry, &found);
        if (is_ok(result) && found)
            result = visit(c, file, &entry);
    }
    manifest_close(manifest);
    return result;
}

typedef status (*manifest_fn)(struct comparison *c, const struct manifest_file *file);

static status each_manifest(struct comparison *c, struct str bytes, manifest_fn visit)
{
    struct manifest_list *list = NULL;
    struct manifest_file file;
    bool found = true;
    status result = OK;
    TRY(manifest_list_open(c->arena, bytes, c->diag, &list));
    while (is_ok(result) && found) {
        result = manifest_list_next(list, c->diag, &file, &found);
        if (is_ok(result) && found)
            result = visit(c, &file);
    }
    manifest_list_close(list);
    return result;
}

static status note_row_ids(struct comparison *c, const struct manifest_file *file)
{
    c->has_row_ids |= file->has_first_row_id;
    return OK;
}

static status note_manifest(struct comparison *c, const struct manifest_file *file)
{
    add_print(&c->manifests, print_manifest(c, file));
    return OK;
}

static status find_manifest(struct comparison *c, const struct manifest_file *file)
{
    struct print *print = find_print(&c->manifests, print_manifest(c, file));
    if (print != NULL)
        print->is_found = true;
    return OK;
}

static status note_file(struct comparison *c, const struct manifest_file *manifest,
                        const struct manifest_entry *entry)
{
    if (entry->status_of != MANIFEST_DELETED)
        add_print(&c->files, print_file(c, manifest, entry));
    return OK;
}

static status read_if_left(struct comparison *c, const struct manifest_file *file)
{
    const struct print *print = find_print(&c->manifests, print_manifest(c, file));
    ASSERT(print != NULL);
    return print->is_found ? OK : each_entry(c, file, note_file);
}

static status refuse_file(struct comparison *c, const char *what, struct str path)
{
    return FAIL(c->diag, COMMIT_FAILED, "%s %.*s", what, STR_ARG(str_cut(path, SHOWN_MAX)));
}

static status check_file(struct comparison *c, const struct manifest_file *manifest,
                         const struct manifest_entry *entry)
{
    /* Engines delete the file of such an entry when its snapshot expires (A2). */
    if (entry->status_of == MANIFEST_DELETED)
        return refuse_file(c, "it deletes the file", entry->path);
    struct print *old =
        c->files.size == 0 ? NULL : find_print(&c->files, print_file(c, manifest, entry));
    if (old == NULL)
        return entry->content == MANIFEST_FILE_DATA && manifest->content == MANIFEST_DATA
                   ? OK
                   : refuse_file(c, "it adds the delete file", entry->path);
    if (!is_listed_truly(manifest, entry))
        return refuse_file(c, "its manifest list hides the file", entry->path);
    c->old_files[entry->status_of == MANIFEST_ADDED]++;
    c->old_rows[entry->status_of == MANIFEST_ADDED] += (uint64_t)i64_max(entry->record_count, 0);
    c->files_found += old->is_found ? 0 : 1;
    old->is_found = true;
    return OK;
}

static status read_if_new(struct comparison *c, const struct manifest_file *file)
{
    if (find_print(&c->manifests, print_manifest(c, file)) != NULL)
        return OK;
    c->old_files[0] = c->old_files[1] = c->old_rows[0] = c->old_rows[1] = 0;
    TRY(each_entry(c, file, check_file));
    return is_counted_truly(c, file)
               ? OK
               : refuse_file(c, "its manifest list hides the files or rows of", file->path);
}

static status compare(struct comparison *c)
{
    const struct append_check *check = c->check;
    TRY(each_manifest(c, check->parent_list, note_row_ids));
    TRY(each_manifest(c, check->parent_list, note_manifest));
    TRY(sort_prints(&c->manifests, c->diag));
    TRY(each_manifest(c, check->list, find_manifest));
    TRY(each_manifest(c, check->parent_list, read_if_left));
    TRY(sort_prints(&c->files, c->diag));
    TRY(each_manifest(c, check->list, read_if_new));
    ASSERT(c->files_found <= BUF_COUNT(c->files, struct print));
    size_t lost = BUF_COUNT(c->files, struct print) - c->files_found;
    return lost == 0 ? OK
                     : FAIL(c->diag, COMMIT_FAILED, "it drops or changes %zu of its parent's files",
                            lost);
}

status append_check_lists(struct append_check *check, struct arena *arena, struct diag *diag)
{
    struct comparison c = {.check = check, .arena = arena, .diag = diag};
    arena_init(&c.file, arena->allocator, FILE_ARENA_BYTES_MAX);
    buf_init(&c.manifests, arena, SIZE_MAX);
    buf_init(&c.files, arena, SIZE_MAX);
    status result = compare(&c);
    arena_deinit(&c.file);
    return result;
}
