/* SPDX-License-Identifier: Apache-2.0 */
/*
 * judge.c - compares a rewritten file with its original. Avro values are compared as they are
 * stored, so the comparison does not depend on what a reader of manifests understands.
 */
#include "judge.h"

#include "table/iceberg/data_file.h"
#include "table/iceberg/puffin.h"

enum { ARENA_BYTES = 1 << 30 };

static struct str canonical(const struct relocation *self, struct str path, struct arena *arena)
{
    (void)self;
    return str_starts(path, STR("s3a://"))
               ? arena_printf(arena, "s3%.*s", STR_ARG(str_from_pos(path, 3)))
               : path;
}

struct relocation judge_relocation(void)
{
    return (struct relocation){STR("s3://old/t"), STR("gs://new/copy"), canonical};
}

uint64_t judge_size(enum relocated_kind kind, struct str path)
{
    return 100000 * (uint64_t)kind + str_hash(path) % 100000;
}

static status size_of(struct relocated_sizes *self, enum relocated_kind kind, struct str path,
                      struct diag *diag, uint64_t *out_bytes)
{
    (void)self;
    if (str_ends(path, STR("gone.parquet")))
        return FAIL(diag, NOT_FOUND, "%.*s is gone", STR_ARG(path));
    *out_bytes = judge_size(kind, path);
    return OK;
}

static struct str moved(enum relocated_kind kind, struct str path, struct arena *arena)
{
    const struct relocation relocation = judge_relocation();
    ASSERT(is_ok(relocate_path(&relocation, kind, path, arena, NULL, &path)));
    ASSERT(str_starts(path, STR("gs://new/copy/")));
    return path;
}

/* --- Avro --- */

typedef void compare_record(const struct avro_value *old, const struct avro_value *made,
                            struct arena *arena);

static bool is_same(const struct avro_value *old, const struct avro_value *made)
{
    return old->found == made->found && (!old->found || str_eq(old->bytes, made->bytes));
}

/* The wants from `kept` on must be equal. The original may fail where the rewrite did not look. */
static void compare_avro(struct str old, struct str made, const struct avro_want *wants,
                         size_t count, size_t kept, compare_record *compare, struct arena *arena)
{
    static const char *const keys[] = {"avro.schema",       "schema",         "partition-spec",
                                       "partition-spec-id", "format-version", "content",
                                       "snapshot-id",       "first-row-id"};
    struct avro_reader *first = NULL, *second = NULL;
    struct avro_value a[AVRO_WANTS_MAX], b[AVRO_WANTS_MAX];
    bool has_a = true, has_b = true;
    if (!is_ok(avro_open(arena, old, wants, count, NULL, &first)))
        return;
    ASSERT(is_ok(avro_open(arena, made, wants, count, NULL, &second)));
    for (size_t i = 0; i < COUNTOF(keys); i++) {
        struct str x = STR("none"), y = STR("none");
        (void)avro_metadata(first, str_from(keys[i]), &x);
        (void)avro_metadata(second, str_from(keys[i]), &y);
        ASSERT(str_eq(x, y));
    }
    while (has_a && is_ok(avro_next(first, NULL, a, &has_a))) {
        ASSERT(is_ok(avro_next(second, NULL, b, &has_b)) && has_a == has_b);
        for (size_t i = kept; has_a && i < count; i++)
            ASSERT(is_same(&a[i], &b[i]));
        if (has_a)
            compare(a, b, arena);
    }
    avro_close(first);
    avro_close(second);
}

static bool next_other_bound(struct avro_flat *flat, struct avro_datum pair[2])
{
    size_t count = 0;
    while (avro_flat_next(flat, pair, 2, &count))
        if (pair[0].i64 != DATA_FILE_PATH_ID && pair[0].i64 != DATA_FILE_PATH_OTHER_ID)
            return true;
    return false;
}

/* The bounds of other columns stay, and no bound of the paths is an old one. */
static void compare_bounds(const struct avro_value *old, const struct avro_value *made)
{
    struct avro_datum a[2], b[2];
    struct avro_flat first, second;
    size_t count = 0;
    avro_flat_open(&first, old);
    avro_flat_open(&second, made);
    while (next_other_bound(&first, a))
        ASSERT(next_other_bound(&second, b) && a[0].i64 == b[0].i64 &&
               str_eq(a[1].bytes, b[1].bytes));
    ASSERT(!next_other_bound(&second, b));
    avro_flat_open(&second, made);
    while (avro_flat_next(&second, b, 2, &count))
        if (b[0].i64 == DATA_FILE_PATH_ID || b[0].i64 == DATA_FILE_PATH_OTHER_ID)
            ASSERT(str_starts(b[1].bytes, STR("gs://new/copy/")));
}

#define KEPT(id) {{id}, 1, AVRO_WANT_ANY, false}
#define KEPT_OF_FILE(id) {{2, id}, 2, AVRO_WANT_ANY, false}

/* The field 9999 is of no specification. */
enum { PATH, SIZE, REFERENCED, LOWER, UPPER, SPLITS, STATE, CONTENT, FORMAT, KEY, ENTRY_KEPT };
static const struct avro_want entry_wants[] = {{{2, 100}, 2, AVRO_WANT_BYTES, true},
                                               {{2, 104}, 2, AVRO_WANT_I64, true},
                                               {{2, 143}, 2, AVRO_WANT_BYTES, false},
                                               KEPT_OF_FILE(125),
                                               KEPT_OF_FILE(128),
                                               KEPT_OF_FILE(132),
                                               {{0}, 1, AVRO_WANT_I64, true},
                                               {{2, 134}, 2, AVRO_WANT_I64, false},
                                               {{2, 101}, 2, AVRO_WANT_BYTES, true},
                                               {{2, 131}, 2, AVRO_WANT_BYTES, false},
                                               KEPT(1),
                                               KEPT(3),
                                               KEPT(4),
                                               KEPT_OF_FILE(102),
                                               KEPT_OF_FILE(103),
                                               KEPT_OF_FILE(105),
                                               KEPT_OF_FILE(108),
                                               KEPT_OF_FILE(109),
                                               KEPT_OF_FILE(110),
                                               KEPT_OF_FILE(135),
                                               KEPT_OF_FILE(137),
                                               KEPT_OF_FILE(140),
                                               KEPT_OF_FILE(142),
                                               KEPT_OF_FILE(144),
                                               KEPT_OF_FILE(145),
                                               KEPT_OF_FILE(9999)};

static void compare_entry(const struct avro_value *old, const struct avro_value *made,
                          struct arena *arena)
{
    bool has_positions = old[CONTENT].found && old[CONTENT].i64 == MANIFEST_FILE_POSITION_DELETES;
    enum relocated_kind kind = RELOCATED_BYTES;
    if (has_positions && old[KEY].bytes.size == 0)
        kind = str_eq_nocase(old[FORMAT].bytes, STR("parquet"))  ? RELOCATED_POSITIONS
               : str_eq_nocase(old[FORMAT].bytes, STR("puffin")) ? RELOCATED_VECTORS
                                                                 : RELOCATED_BYTES;
    ASSERT(old[STATE].i64 == made[STATE].i64 && old[CONTENT].i64 == made[CONTENT].i64);
    ASSERT(is_same(&old[FORMAT], &made[FORMAT]) && is_same(&old[KEY], &made[KEY]));
    ASSERT(str_eq(made[PATH].bytes, moved(kind, old[PATH].bytes, arena)));
    if (old[REFERENCED].bytes.size > 0)
        ASSERT(
            str_eq(made[REFERENCED].bytes, moved(RELOCATED_BYTES, old[REFERENCED].bytes, arena)));
    else
        ASSERT(is_same(&old[REFERENCED], &made[REFERENCED]));
    for (size_t i = LOWER; i <= UPPER; i++) {
        if (has_positions)
            compare_bounds(&old[i], &made[i]);
        else
            ASSERT(is_same(&old[i], &made[i]));
    }
    if (kind == RELOCATED_BYTES || old[STATE].i64 == MANIFEST_DELETED) {
        ASSERT(old[SIZE].i64 == made[SIZE].i64 && is_same(&old[SPLITS], &made[SPLITS]));
        return;
    }
    ASSERT((uint64_t)made[SIZE].i64 == judge_size(kind, old[PATH].bytes));
    ASSERT(!made[SPLITS].found || made[SPLITS].bytes.size == 1);
}

static const struct avro_want line_wants[] = {{{500}, 1, AVRO_WANT_BYTES, true},
                                              {{501}, 1, AVRO_WANT_I64, true},
                                              KEPT(502),
                                              KEPT(503),
                                              KEPT(504),
                                              KEPT(505),
                                              KEPT(506),
                                              KEPT(507),
                                              KEPT(512),
                                              KEPT(513),
                                              KEPT(514),
                                              KEPT(515),
                                              KEPT(516),
                                              KEPT(517),
                                              KEPT(519),
                                              KEPT(520)};

static void compare_line(const struct avro_value *old, const struct avro_value *made,
                         struct arena *arena)
{
    ASSERT(str_eq(made[PATH].bytes, moved(RELOCATED_MANIFEST, old[PATH].bytes, arena)));
    ASSERT((uint64_t)made[SIZE].i64 == judge_size(RELOCATED_MANIFEST, old[PATH].bytes));
}

/* --- position deletes --- */

struct text_source {
    struct parquet_source base;
    struct str file;
};

static status read_text(struct parquet_source *self, uint64_t offset, size_t size,
                        struct arena *arena, struct diag *diag, struct str *out)
{
    struct str file = CONTAINER_OF(self, struct text_source, base)->file;
    if (offset > file.size || size > file.size - offset)
        return FAIL(diag, INVALID, "the file ends too early");
    return TEXT_COPY(arena, *out, str_slice(file, offset, offset + size), diag);
}

status judge_read_positions(struct str file, position_file_take *take, void *context,
                            struct arena *arena)
{
    struct text_source source = {{read_text, file.size}, file};
    return position_file_read(&source.base, take, context, arena, NULL);
}

/* A sum that does not depend on the order of the rows. */
struct tally {
    struct arena *arena;
    bool is_original;
    uint64_t count, sum;
    struct str path, moved; /* of the last row */
    uint64_t row;
};

static status count_row(void *context, struct str path, uint64_t row, struct diag *diag)
{
    struct tally *tally = context;
    int order = tally->count == 0 ? -1 : str_cmp(tally->path, path);
    ASSERT(tally->is_original || order < 0 || (order == 0 && tally->row <= row));
    if (order != 0) {
        TRY(TEXT_COPY(tally->arena, tally->path, path, diag));
        tally->moved =
            tally->is_original ? moved(RELOCATED_BYTES, path, tally->arena) : tally->path;
    }
    tally->row = row;
    tally->count++;
    tally->sum += (str_hash(tally->moved) | 1) * (row * row + row + 1);
    return OK;
}

static void compare_positions(struct str old, struct str made, struct arena *arena)
{
    struct tally first = {arena, .is_original = true}, second = {arena};
    ASSERT(is_ok(judge_read_positions(old, count_row, &first, arena)));
    ASSERT(is_ok(judge_read_positions(made, count_row, &second, arena)));
    ASSERT(first.count == second.count && first.sum == second.sum);
}

/* --- deletion vectors --- */

static void compare_vectors(struct str old, struct str made, struct arena *arena)
{
    struct puffin first, second;
    if (!is_ok(puffin_open(arena, old, NULL, &first)))
        return;
    ASSERT(is_ok(puffin_open(arena, made, NULL, &second)));
    ASSERT(first.blob_count == second.blob_count && first.property_count == second.property_count);
    for (size_t i = 0; i < first.blob_count; i++) {
        const struct puffin_blob *a = &first.blobs[i], *b = &second.blobs[i];
        ASSERT(a->offset == b->offset && a->size_bytes == b->size_bytes);
        ASSERT(memcmp(old.data + a->offset, made.data + a->offset, a->size_bytes) == 0);
        ASSERT(str_eq(a->type, b->type) && a->field_count == b->field_count);
        ASSERT(a->snapshot_id == b->snapshot_id && a->sequence_number == b->sequence_number);
        struct str x = STR(""), y = STR("");
        ASSERT(puffin_property(a, "cardinality", &x) == puffin_property(b, "cardinality", &y));
        ASSERT(str_eq(x, y));
        if (puffin_property(a, "referenced-data-file", &x))
            ASSERT(puffin_property(b, "referenced-data-file", &y) &&
                   str_eq(y, moved(RELOCATED_BYTES, x, arena)));
    }
}

status judge_rewrite(enum relocated_kind kind, struct str file, struct arena *arena,
                     struct diag *diag, struct str *out)
{
    const struct relocation relocation = judge_relocation();
    struct text_source source = {{read_text, file.size}, file};
    struct relocated_sizes sizes = {size_of};
    struct arena own;
    if (kind == RELOCATED_POSITIONS)
        TRY(relocate_positions(&relocation, &source.base, arena, diag, out));
    else if (kind == RELOCATED_VECTORS)
        TRY(relocate_vectors(&relocation, file, arena, diag, out));
    else
        TRY((kind == RELOCATED_LIST ? relocate_list : relocate_manifest)(&relocation, &sizes, file,
                                                                         arena, diag, out));
    arena_init(&own, allocator_heap(), ARENA_BYTES);
    if (kind == RELOCATED_POSITIONS)
        compare_positions(file, *out, &own);
    else if (kind == RELOCATED_VECTORS)
        compare_vectors(file, *out, &own);
    else if (kind == RELOCATED_LIST)
        compare_avro(file, *out, line_wants, COUNTOF(line_wants), SIZE + 1, compare_line, &own);
    else
        compare_avro(file, *out, entry_wants, COUNTOF(entry_wants), ENTRY_KEPT, compare_entry,
                     &own);
    arena_deinit(&own);
    return OK;
}
