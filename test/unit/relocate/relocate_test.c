/* SPDX-License-Identifier: Apache-2.0 */
/*
 * relocate_test.c - the files of a table get new paths and sizes, and keep everything else. The
 * judge compares each rewritten file with its original; the tests add what a case is about.
 */
#include "failing_allocator.h"
#include "judge.h"
#include "lake_state.h"
#include "lake_support.h"
#include "table/avro/avro_edit.h"
#include "table/avro/avro_write.h"
#include "table/iceberg/data_file.h"

#include <stdlib.h>

static const char *fixtures(const char *folder)
{
    const char *root = getenv("TARN_FIXTURES");
    return arena_printf(&arena, "%s/%s", root == NULL ? "test/fixtures" : root, folder).data;
}

static struct str fixture(const char *folder, const char *name)
{
    struct str file = lake_fixture(folder, name);
    struct str copy = arena_copy(&arena, file);
    free((void *)(uintptr_t)file.data);
    return copy;
}

static const char *place(enum relocated_kind kind, const char *path)
{
    const struct relocation relocation = judge_relocation();
    struct str found;
    must(relocate_path(&relocation, kind, str_from(path), &arena, &diag, &found));
    return found.data;
}

/* Fails each allocation in turn. A small budget makes the arena fail where its chunks would hide an
 * allocation. Returns the rewritten file. */
static struct str rewrite(enum relocated_kind kind, struct str file)
{
    /* ISA-L packs the same records into other bytes if its buffers have other addresses. The judge
     * compares the records of each result. */
    bool is_avro = kind == RELOCATED_MANIFEST || kind == RELOCATED_LIST;
    struct str wanted, made;
    must(judge_rewrite(kind, file, &arena, &diag, &wanted));
    for (int by_budget = 0; by_budget < 2; by_budget++) {
        status result;
        size_t n = 0;
        do {
            struct failing_allocator heap;
            struct arena small;
            n += by_budget ? 16 + n / 64 : 1;
            failing_allocator_init(&heap, by_budget ? 0 : n);
            arena_init(&small, &heap.base, by_budget ? n : SIZE_MAX);
            result = judge_rewrite(kind, file, &small, &diag, &made);
            if (is_ok(result) ? !is_avro && !str_eq(made, wanted) : result.code != STATUS_NOMEM)
                fail_msg("at %zu: %s", n, diag_message(&diag, result.code));
            diag_reset(&diag);
            arena_deinit(&small);
            assert_int_equal(heap.live_bytes, 0);
        } while (!is_ok(result));
    }
    return wanted;
}

static void is_refused(enum relocated_kind kind, struct str file, int code, const char *words)
{
    struct str made;
    assert_int_equal(judge_rewrite(kind, file, &arena, &diag, &made).code, code);
    assert_non_null(strstr(diag_message(&diag, code), words));
    diag_reset(&diag);
}

/* --- paths --- */

/* A copy's next run finds its files by these names, also after an upgrade. */
static void places_never_change(void **state)
{
    (void)state;
    assert_string_equal(place(RELOCATED_BYTES, "s3://old/t/data/d=a%2Fb/1 .parquet"),
                        "gs://new/copy/data/d=a%2Fb/1 .parquet");
    assert_string_equal(place(RELOCATED_BYTES, "s3://far/1.parquet"),
                        "gs://new/copy/outside/25d1c27d390b72ed85f2fac88c235325/1.parquet");
    assert_string_equal(place(RELOCATED_POSITIONS, "s3://old/t/a"),
                        "gs://new/copy/data/a5ac434a42465ddffa6cc7685585eccb-deletes.parquet");
    assert_string_equal(place(RELOCATED_VECTORS, "s3://old/t/a"),
                        "gs://new/copy/data/a5ac434a42465ddffa6cc7685585eccb-deletes.puffin");
    assert_string_equal(place(RELOCATED_MANIFEST, "s3://old/t/a"),
                        "gs://new/copy/metadata/a5ac434a42465ddffa6cc7685585eccb-m.avro");
    assert_string_equal(place(RELOCATED_LIST, "s3://old/t/a"),
                        "gs://new/copy/metadata/snap-a5ac434a42465ddffa6cc7685585eccb.avro");
}

static void folders_are_compared_as_text_and_by_whole_segments(void **state)
{
    static const char *const outside[] = {"s3://old/t2/data/1",
                                          "s3://old/t.data/1",
                                          "s3://old/T/data/1",
                                          "s3://old2/t/data/1",
                                          "s3://x/s3://old/t/1",
                                          "gs://new/copy/1",
                                          "1"};
    const struct relocation relocation = judge_relocation();
    (void)state;
    for (size_t i = 0; i < COUNTOF(outside); i++) {
        const char *found = place(RELOCATED_BYTES, outside[i]);
        assert_true(str_starts(str_from(found), STR("gs://new/copy/outside/")));
        assert_null(relocate_folder(&relocation, str_from(outside[i]), &arena).data);
        for (size_t k = 0; k < i; k++)
            assert_string_not_equal(found, place(RELOCATED_BYTES, outside[k]));
    }
    assert_string_equal(place(RELOCATED_BYTES, "s3://old/t/s3://old/t/1"),
                        "gs://new/copy/s3://old/t/1");
    assert_string_equal(relocate_folder(&relocation, STR("s3a://old/t/d//"), &arena).data,
                        "gs://new/copy/d");
    assert_string_equal(relocate_folder(&relocation, STR("s3://old/t"), &arena).data,
                        "gs://new/copy");
}

static void all_spellings_of_a_path_have_one_place(void **state)
{
    (void)state;
    for (enum relocated_kind kind = RELOCATED_BYTES; kind <= RELOCATED_LIST; kind++) {
        assert_string_equal(place(kind, "s3a://old/t/a"), place(kind, "s3://old/t/a"));
        assert_string_equal(place(kind, "s3a://far/a"), place(kind, "s3://far/a"));
        assert_string_not_equal(place(kind, "s3://old/t/a/x"), place(kind, "s3://old/t/b/x"));
    }
}

/* --- the files of real writers --- */

static status empty_key(void *context, struct avro_edit *edit, const struct avro_value *values,
                        struct arena *scratch, struct diag *why)
{
    (void)context, (void)scratch, (void)why;
    if (values[0].found)
        avro_edit_bytes(edit, 0, STR(""));
    return OK;
}

/* Java's manifests have every field, so one of their files has a key. */
static struct str without_keys(struct str file)
{
    static const struct avro_want key = {{2, 131}, 2, AVRO_WANT_BYTES, false};
    is_refused(RELOCATED_MANIFEST, file, STATUS_UNSUPPORTED, "encrypted");
    must(avro_edit_file(file, &key, 1, empty_key, NULL, &arena, &diag, &file));
    return file;
}

static void rewrite_fixture(const char *folder, const char *name)
{
    enum relocated_kind kind = name[0] == 'l' ? RELOCATED_LIST : RELOCATED_MANIFEST;
    struct str file = fixture(folder, name);
    struct str made = rewrite(kind, strstr(name, "manifest-java") ? without_keys(file) : file);
    struct buf lines;
    buf_init(&lines, &arena, 1 << 20);
    must(lake_transcript(name, made, allocator_heap(), &lines, &diag));
    assert_null(memmem(lines.data, lines.size, "file:", 5));
    must(judge_rewrite(kind, made, &arena, &diag, &made)); /* A copy can be copied. */
}

static void manifests_and_lists_of_real_writers_keep_all_else(void **state)
{
    (void)state;
    assert_true(lake_fixtures(fixtures("avro"), rewrite_fixture) >= 28);
}

static void vectors_of_java_keep_their_offsets(void **state)
{
    struct str file = fixture(fixtures("puffin"), "deletion-vectors.puffin");
    struct str made = rewrite(RELOCATED_VECTORS, file);
    (void)state;
    assert_non_null(memmem(made.data, made.size, "gs://new/copy/", 14));
    is_refused(RELOCATED_VECTORS, str_slice(file, 0, file.size - 1), STATUS_INVALID, "Puffin");
    ((char *)(uintptr_t)file.data)[file.size - 8] = 1; /* the flag of a compressed footer */
    is_refused(RELOCATED_VECTORS, file, STATUS_UNSUPPORTED, "footer");
}

/* --- entries of delete files --- */

#define BOUNDS(name)                                                                               \
    "{\"type\":\"array\",\"items\":{\"type\":\"record\",\"name\":\"" name "\",\"fields\":["        \
    "{\"name\":\"key\",\"type\":\"int\"},{\"name\":\"value\",\"type\":\"bytes\"}]}}"
// clang-format off
static const char entry_schema[] =
    "{\"type\":\"record\",\"name\":\"entry\",\"fields\":["
    AVRO_FIELD("status", 0, "\"int\"") ","
    AVRO_FIELD("data_file", 2, "{\"type\":\"record\",\"name\":\"r2\",\"fields\":["
        AVRO_OPTIONAL("referenced_data_file", 143, "\"string\"") ","
        AVRO_FIELD("content", 134, "\"int\"") ","
        AVRO_FIELD("file_path", 100, "\"string\"") ","
        AVRO_FIELD("file_format", 101, "\"string\"") ","
        AVRO_FIELD("partition", 102, "{\"type\":\"record\",\"name\":\"r102\",\"fields\":[]}") ","
        AVRO_FIELD("record_count", 103, "\"long\"") ","
        AVRO_FIELD("file_size_in_bytes", 104, "\"long\"") ","
        AVRO_FIELD("of_the_future", 9999, "\"string\"") ","
        AVRO_OPTIONAL("lower_bounds", 125, BOUNDS("lower")) ","
        AVRO_OPTIONAL("upper_bounds", 128, BOUNDS("upper")) ","
        AVRO_OPTIONAL("key_metadata", 131, "\"bytes\"") ","
        AVRO_OPTIONAL("split_offsets", 132, "{\"type\":\"array\",\"items\":\"long\"}") ","
        AVRO_OPTIONAL("content_offset", 144, "\"long\"") "]}") "]}";
// clang-format on

struct entry {
    enum manifest_status state;
    enum manifest_file_content content;
    const char *path, *format;
    const char *lower, *upper, *referenced, *key; /* NULL: none */
};

static void put_optional(struct buf *buf, const char *text)
{
    avro_put_branch(buf, text != NULL);
    if (text != NULL)
        avro_put_bytes(buf, str_from(text));
}

static void put_bounds(struct buf *buf, const char *path)
{
    avro_put_branch(buf, path != NULL);
    if (path == NULL)
        return;
    avro_put_long(buf, 2);
    avro_put_long(buf, DATA_FILE_PATH_ID);
    avro_put_bytes(buf, str_from(path));
    avro_put_long(buf, DATA_FILE_PATH_ID - 1); /* the column pos */
    avro_put_bytes(buf, STR(""));
    avro_put_long(buf, 0);
}

static struct str manifest_of(struct entry entry, size_t count)
{
    static const unsigned char sync[16] = "0123456789abcde";
    static const int64_t tail[] = {1, 1, 4, 0, 1, 4}; /* the splits [4], and the offset 4 */
    struct avro_writer writer;
    struct buf *block = &writer.block;
    struct str file;
    avro_writer_init(&writer, &arena, 64 << 20, sync, str_from(entry_schema));
    avro_writer_begin(&writer);
    for (size_t i = 0; i < count; i++) {
        avro_put_long(block, entry.state);
        put_optional(block, entry.referenced);
        avro_put_long(block, entry.content);
        avro_put_bytes(block, str_from(entry.path));
        avro_put_bytes(block, str_from(entry.format));
        avro_put_long(block, (int64_t)i);
        avro_put_long(block, 77);
        avro_put_bytes(block, STR("s3://old/t/unknown"));
        put_bounds(block, entry.lower);
        put_bounds(block, entry.upper);
        put_optional(block, entry.key);
        for (size_t k = 0; k < COUNTOF(tail); k++)
            avro_put_long(block, tail[k]);
        must(avro_writer_record(&writer, &diag));
    }
    must(avro_writer_finish(&writer, &diag, &file));
    return file;
}

/* "none" if there is no bound for the column. */
static const char *bound(const struct avro_value *bounds, int64_t id)
{
    struct avro_datum pair[2];
    struct avro_flat flat;
    size_t count = 0;
    avro_flat_open(&flat, bounds);
    while (avro_flat_next(&flat, pair, COUNTOF(pair), &count))
        if (pair[0].i64 == id)
            return arena_copy(&arena, pair[1].bytes).data;
    return "none";
}

static void expect_bounds(struct str file, int64_t id, const char *wanted)
{
    struct manifest *manifest = NULL;
    struct manifest_entry entry;
    bool found = false;
    must(manifest_open_scan(&arena, rewrite(RELOCATED_MANIFEST, file), &diag, &manifest));
    must(manifest_next(manifest, &diag, &entry, &found));
    assert_true(found);
    assert_string_equal(bound(&entry.lower_bounds, id), wanted);
    assert_string_equal(bound(&entry.upper_bounds, id), wanted);
    manifest_close(manifest);
}

static struct entry deletes(const char *format, const char *lower, const char *upper)
{
    return (struct entry){
        MANIFEST_ADDED, MANIFEST_FILE_POSITION_DELETES, "s3://old/t/d", format, lower, upper};
}

static void deletes_name_their_data_file_anew_in_every_place(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct entry entry =
            deletes(i == 0 ? "PARQUET" : "puffin", "s3a://old/t/1", "s3a://old/t/1");
        entry.referenced = entry.lower;
        expect_bounds(manifest_of(entry, 1), DATA_FILE_PATH_ID, "gs://new/copy/1");
    }
}

/* Files from outside sort elsewhere afterwards, and Java may have cut the bounds short. */
static void a_range_of_old_paths_is_removed(void **state)
{
    (void)state;
    expect_bounds(manifest_of(deletes("PARQUET", "s3://a/1", "s3://old/t/2"), 1), DATA_FILE_PATH_ID,
                  "none");
    expect_bounds(manifest_of(deletes("PARQUET", "s3://old/t/data/", "s3://old/t/data0"), 1),
                  DATA_FILE_PATH_ID, "none");
    expect_bounds(manifest_of(deletes("PARQUET", "s3://old/t/1", NULL), 1), DATA_FILE_PATH_ID,
                  "none");
    expect_bounds(manifest_of(deletes("PARQUET", NULL, NULL), 1), DATA_FILE_PATH_ID, "none");
}

static void the_bounds_of_other_files_are_values_even_if_they_look_like_paths(void **state)
{
    struct entry entry = deletes("PARQUET", "s3://old/t/1", "s3://old/t/1");
    (void)state;
    entry.content = MANIFEST_FILE_EQUALITY_DELETES;
    expect_bounds(manifest_of(entry, 1), DATA_FILE_PATH_ID, "s3://old/t/1");
}

static void only_a_deleted_entry_may_name_a_file_that_is_gone(void **state)
{
    struct entry entry = deletes("PARQUET", NULL, NULL);
    (void)state;
    entry.path = "s3://old/t/gone.parquet";
    is_refused(RELOCATED_MANIFEST, manifest_of(entry, 1), STATUS_NOT_FOUND, "is gone");
    entry.state = MANIFEST_DELETED;
    (void)rewrite(RELOCATED_MANIFEST, manifest_of(entry, 1));
}

static void what_cannot_be_rewritten_is_refused_unless_it_is_deleted(void **state)
{
    struct entry orc = deletes("ORC", NULL, NULL);
    struct entry secret = {MANIFEST_EXISTING, MANIFEST_FILE_DATA, "s3://old/t/1", "PARQUET",
                           .key = "k"};
    (void)state;
    is_refused(RELOCATED_MANIFEST, manifest_of(orc, 1), STATUS_UNSUPPORTED, "format ORC");
    is_refused(RELOCATED_MANIFEST, manifest_of(secret, 1), STATUS_UNSUPPORTED, "encrypted");
    orc.state = secret.state = MANIFEST_DELETED;
    (void)rewrite(RELOCATED_MANIFEST, manifest_of(orc, 1));
    (void)rewrite(RELOCATED_MANIFEST, manifest_of(secret, 1));
    secret.content = (enum manifest_file_content)3;
    is_refused(RELOCATED_MANIFEST, manifest_of(secret, 1), STATUS_INVALID, "unknown content");
}

static struct str list_of(const char *key)
{
    // clang-format off
    static const char schema[] = "{\"type\":\"record\",\"name\":\"line\",\"fields\":["
        AVRO_FIELD("manifest_path", 500, "\"string\"") ","
        AVRO_FIELD("manifest_length", 501, "\"long\"") ","
        AVRO_OPTIONAL("key_metadata", 519, "\"bytes\"") "]}";
    // clang-format on
    struct buf block, file;
    buf_init(&block, &arena, 1000);
    buf_init(&file, &arena, 10000);
    avro_put_bytes(&block, STR("s3://old/t/m.avro"));
    avro_put_long(&block, 5);
    put_optional(&block, key);
    lake_file(&file, schema, "null", 1, buf_view(&block));
    return buf_view(&file);
}

static void an_encrypted_manifest_is_refused(void **state)
{
    (void)state;
    (void)rewrite(RELOCATED_LIST, list_of(NULL));
    is_refused(RELOCATED_LIST, list_of("k"), STATUS_UNSUPPORTED, "encrypted");
}

static void a_manifest_may_have_no_entries_or_many_blocks(void **state)
{
    struct entry entry = deletes("PUFFIN", "s3://old/t/1", "s3://old/t/1");
    struct str many = manifest_of(entry, 30000), made;
    (void)state;
    (void)rewrite(RELOCATED_MANIFEST, manifest_of(entry, 0));
    must(judge_rewrite(RELOCATED_MANIFEST, many, &arena, &diag, &made));
    is_refused(RELOCATED_MANIFEST, str_slice(many, 0, many.size - 20), STATUS_INVALID, "");
}

/* --- position deletes --- */

static status note_row(void *lines, struct str path, uint64_t row, struct diag *why)
{
    buf_printf(lines, "%.*s:%d ", STR_ARG(str_from_pos(path, (size_t)str_rfind(path, '/') + 1)),
               (int)row);
    return buf_finish(lines, "rows", why);
}

static void positions_are_sorted_by_their_new_paths(void **state)
{
    static const uint64_t rows[] = {1, 5, 5, 3};
    const struct position_file_part parts[] = {{STR("s3://a/far"), rows, 1},
                                               {STR("s3://old/t/data/a"), rows, 3},
                                               {STR("s3://old/t/z"), rows, 1},
                                               {STR("s3a://old/t/data/a"), rows + 3, 1}};
    struct str file;
    struct buf lines;
    (void)state;
    buf_init(&lines, &arena, 1000);
    must(position_file_write_parts(parts, COUNTOF(parts), &arena, &diag, &file));
    must(judge_read_positions(rewrite(RELOCATED_POSITIONS, file), note_row, &lines, &arena));
    assert_string_equal(arena_copy(&arena, buf_view(&lines)).data, "a:1 a:3 a:5 a:5 far:1 z:1 ");
}

static struct str of_corpus(const char *name)
{
    return fixture(fixtures("../../fuzz/corpus/relocate"), name);
}

/* PyArrow's file has dictionaries, two row groups and the column `row`. */
static void positions_of_other_writers_keep_their_rows(void **state)
{
    struct str made;
    (void)state;
    (void)rewrite(RELOCATED_POSITIONS, of_corpus("positions-duckdb.parquet"));
    must(judge_rewrite(RELOCATED_POSITIONS, of_corpus("positions-pyarrow.parquet"), &arena, &diag,
                       &made));
}

static void a_file_without_positions_stays_as_it_is(void **state)
{
    struct str file = of_corpus("positions-empty.parquet"), made;
    (void)state;
    must(judge_rewrite(RELOCATED_POSITIONS, file, &arena, &diag, &made));
    assert_true(str_eq(made, file));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(places_never_change),
        TEST(folders_are_compared_as_text_and_by_whole_segments),
        TEST(all_spellings_of_a_path_have_one_place),
        TEST(manifests_and_lists_of_real_writers_keep_all_else),
        TEST(vectors_of_java_keep_their_offsets),
        TEST(deletes_name_their_data_file_anew_in_every_place),
        TEST(a_range_of_old_paths_is_removed),
        TEST(the_bounds_of_other_files_are_values_even_if_they_look_like_paths),
        TEST(only_a_deleted_entry_may_name_a_file_that_is_gone),
        TEST(what_cannot_be_rewritten_is_refused_unless_it_is_deleted),
        TEST(an_encrypted_manifest_is_refused),
        TEST(a_manifest_may_have_no_entries_or_many_blocks),
        TEST(positions_are_sorted_by_their_new_paths),
        TEST(positions_of_other_writers_keep_their_rows),
        TEST(a_file_without_positions_stays_as_it_is)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
