/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifest_entries_test.c - manifests written again from what Iceberg's Java library wrote: the
 * same head, the same entries, the same line in the list.
 */
#include "table/iceberg/manifest_entries.h"

#include "../../support/parsed_table.h"
#include "lake_state.h"
#include "lake_support.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct str fixture(const char *kind, int version)
{
    char name[64];
    (void)snprintf(name, sizeof(name), "%s-java-v%d.avro", kind, version);
    struct str file = lake_fixture(getenv("TARN_FIXTURES"), name);
    struct str kept = arena_copy(&arena, file);
    free((void *)(uintptr_t)file.data);
    return kept;
}

static struct str head_of(struct str file, const char *key)
{
    const struct avro_want want = {{0}, 1, AVRO_WANT_I64, false};
    struct avro_reader *reader = NULL;
    struct str value = STR("");
    assert_true(is_ok(avro_open(&arena, file, &want, 1, &diag, &reader)));
    assert_true(avro_metadata(reader, str_from(key), &value));
    avro_close(reader);
    return value;
}

static const struct json *parse(struct str text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    assert_true(is_ok(json_parse(&arena, text, &limits, &diag, &json)));
    return json;
}

/* The definition of a fixed type in a schema, or NULL. */
static const struct json *find_fixed(const struct json *schema, struct str name)
{
    struct json_iter iter = json_iter(schema);
    const struct json *found = NULL;
    const struct json *item;
    struct str text;
    if (json_as_str(json_get(schema, "type"), &text) && str_is(text, "fixed") &&
        json_as_str(json_get(schema, "name"), &text) && str_eq(text, name))
        return schema;
    while (found == NULL && json_next(&iter, NULL, &item))
        found = find_fixed(item, name);
    return found;
}

/* Left out are descriptions and the names of fixed types: theirs are defined once and then called
 * by their names, ours are defined each time. */
static void write_plain(struct json_writer *writer, const struct json *value,
                        const struct json *schema)
{
    const struct json *item;
    struct str text = STR("");
    struct str key;
    if (json_as_str(value, &text) && find_fixed(schema, text) != NULL)
        value = find_fixed(schema, text);
    struct json_iter iter = json_iter(value);
    bool is_object = json_is(value, JSON_OBJECT);
    bool is_fixed = json_as_str(json_get(value, "type"), &text) && str_is(text, "fixed");
    if (!is_object && !json_is(value, JSON_ARRAY)) {
        jw_value(writer, value);
        return;
    }
    if (is_object)
        jw_object(writer);
    else
        jw_array(writer);
    while (json_next(&iter, &key, &item)) {
        if (is_object && (str_is(key, "doc") || (is_fixed && str_is(key, "name"))))
            continue;
        if (is_object)
            jw_key_str(writer, key);
        write_plain(writer, item, schema);
    }
    jw_end(writer);
}

static const struct json *plain(struct str text)
{
    struct json_writer writer;
    struct buf out;
    buf_init(&out, &arena, 1 << 20);
    json_writer_init(&writer, &out);
    write_plain(&writer, parse(text), parse(text));
    return parse(buf_view(&out));
}

static void expect_same_heads(struct str ours, struct str theirs, int version)
{
    static const char *const keys[] = {"schema",         "partition-spec", "partition-spec-id",
                                       "format-version", "avro.codec",     "content"};
    for (size_t i = 0; i < COUNTOF(keys) - (version == 1); i++) {
        struct str a = head_of(ours, keys[i]);
        struct str b = head_of(theirs, keys[i]);
        if (!str_eq(a, b))
            assert_true(json_equal(parse(a), parse(b)));
    }
    const struct json *a = plain(head_of(ours, "avro.schema"));
    const struct json *b = plain(head_of(theirs, "avro.schema"));
    assert_true(json_equal(a, b));
}

static void dump_text(struct buf *out, const char *name, struct str text)
{
    buf_printf(out, " %s=", name);
    if (text.data != NULL)
        json_write_string(out, text);
}

static void dump(struct buf *out, const struct data_entry *entry)
{
    const struct data_file *file = &entry->file;
    buf_printf(out, "%d %" PRId64 " %" PRId64 " %" PRId64 " %d", (int)entry->status_of,
               entry->snapshot_id, entry->sequence_number, entry->file_sequence_number,
               (int)file->content);
    dump_text(out, "path", file->path);
    dump_text(out, "format", file->format);
    for (size_t i = 0; i < file->partition_count; i++) {
        const struct avro_datum *value = &file->partition[i];
        buf_printf(out, " %d:%d:%" PRId64 ":%a", value->id, (int)value->kind, value->i64,
                   value->f64);
        dump_text(out, "", value->bytes);
    }
    buf_printf(out, " rows=%" PRId64 " size=%" PRId64, file->record_count, file->size_bytes);
    for (size_t i = 0; i < file->metric_count; i++) {
        const struct data_metric *metric = &file->metrics[i];
        buf_printf(out, " %d %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64, metric->id,
                   metric->size_bytes, metric->values, metric->nulls, metric->nans);
        dump_text(out, "lower", metric->lower);
        dump_text(out, "upper", metric->upper);
    }
    for (size_t i = 0; i < file->split_count; i++)
        buf_printf(out, " split=%" PRId64, file->split_offsets[i]);
    for (size_t i = 0; i < file->equality_count; i++)
        buf_printf(out, " equality=%d", file->equality_ids[i]);
    buf_printf(out, " order=%d:%d row=%d:%" PRId64 " at=%d:%" PRId64 " %d:%" PRId64,
               file->has_sort_order, file->sort_order_id, file->has_first_row_id,
               file->first_row_id, file->has_content_offset, file->content_offset,
               file->has_content_size, file->content_size_bytes);
    dump_text(out, "references", file->referenced_data_file);
    dump_text(out, "key", file->key_metadata);
    buf_byte(out, '\n');
}

static struct manifest_file only_line(struct str list_bytes)
{
    struct manifest_list *list = NULL;
    struct manifest_file line;
    bool found = false;
    assert_true(is_ok(manifest_list_open(&arena, list_bytes, &diag, &list)));
    assert_true(is_ok(manifest_list_next(list, &diag, &line, &found)) && found);
    line.partitions.bytes = arena_copy(&arena, line.partitions.bytes);
    manifest_list_close(list);
    return line;
}

/* All entries as text; into `writer`, too, when there is one. */
static struct str read_entries(struct str bytes, const struct manifest_file *line,
                               struct manifest_writer *writer)
{
    struct data_reader *reader = NULL;
    struct data_entry entry;
    struct buf out;
    bool found = true;
    buf_init(&out, &arena, 1 << 20);
    assert_true(is_ok(data_reader_open(&arena, bytes, line, &diag, &reader)));
    while (is_ok(data_reader_next(reader, &arena, &diag, &entry, &found)) && found) {
        dump(&out, &entry);
        if (writer != NULL)
            assert_true(is_ok(manifest_writer_add(writer, &entry, &diag)));
    }
    assert_false(found);
    data_reader_close(reader);
    return buf_view(&out);
}

static struct manifest_head head_like(struct str theirs, int version)
{
    struct manifest_spec *spec = NULL;
    struct str schema = head_of(theirs, "schema");
    struct str fields = head_of(theirs, "partition-spec");
    struct str metadata =
        arena_printf(&arena,
                     "{\"current-schema-id\":0,\"schemas\":[%.*s],\"partition-specs\":["
                     "{\"spec-id\":0,\"fields\":[]},{\"spec-id\":3,\"fields\":%.*s}]}",
                     STR_ARG(schema), STR_ARG(fields));
    assert_true(
        is_ok(manifest_spec_make(&arena, parsed_table(&arena, parse(metadata)), 3, &diag, &spec)));
    return (struct manifest_head){.spec = spec,
                                  .format_version = version,
                                  .content = MANIFEST_DATA,
                                  .snapshot_id = 7,
                                  .sequence_number = version == 1 ? 0 : 9,
                                  .sync = "0123456789abcde"};
}

static void expect_same_summaries(const struct manifest_file *ours,
                                  const struct manifest_file *theirs)
{
    struct avro_flat a;
    struct avro_flat b;
    struct manifest_summary left;
    struct manifest_summary right;
    size_t count = 0;
    avro_flat_open(&a, &ours->partitions);
    avro_flat_open(&b, &theirs->partitions);
    while (manifest_summary_next(&b, &right)) {
        assert_true(manifest_summary_next(&a, &left));
        assert_int_equal(left.contains_null, right.contains_null);
        assert_int_equal(left.contains_nan, right.contains_nan);
        assert_int_equal(left.has_lower, right.has_lower);
        assert_true(str_eq(left.lower, right.lower) && str_eq(left.upper, right.upper));
        count++;
    }
    assert_false(manifest_summary_next(&a, &left));
    assert_int_equal(count, 26);
}

static void write_again(int version)
{
    struct str theirs = fixture("manifest", version);
    struct manifest_file line = only_line(fixture("list", version));
    struct manifest_head head = head_like(theirs, version);
    struct manifest_writer *writer = NULL;
    struct manifest_file made;
    struct str ours;
    assert_true(is_ok(manifest_writer_open(&arena, &head, &diag, &writer)));
    struct str before = read_entries(theirs, &line, writer);
    assert_true(is_ok(manifest_writer_finish(writer, &diag, &ours, &made)));
    expect_same_heads(ours, theirs, version);
    struct str after = read_entries(ours, &line, NULL);
    assert_string_equal(arena_copy(&arena, after).data, arena_copy(&arena, before).data);
    assert_int_equal(made.length_bytes, ours.size);
    assert_int_equal(made.sequence_number, line.sequence_number);
    assert_int_equal(made.min_sequence_number, line.min_sequence_number);
    assert_int_equal(made.snapshot_id, line.snapshot_id);
    assert_int_equal(made.spec_id, line.spec_id);
    assert_int_equal(made.added_files, line.added_files);
    assert_int_equal(made.existing_files, line.existing_files);
    assert_int_equal(made.deleted_files, line.deleted_files);
    assert_int_equal(made.added_rows, line.added_rows);
    assert_int_equal(made.existing_rows, line.existing_rows);
    assert_int_equal(made.deleted_rows, line.deleted_rows);
    expect_same_summaries(&made, &line);
}

static void test_as_the_java_library_writes(void **state)
{
    (void)state;
    write_again(1);
    write_again(2);
    write_again(3);
}

static void test_what_does_not_fit_is_refused(void **state)
{
    struct manifest_head head = head_like(fixture("manifest", 3), 3);
    struct avro_datum text = {.kind = AVRO_DATUM_BYTES, .id = 1001, .bytes = STR("one")};
    struct data_entry entry = {
        .file = {.path = STR("file:/a"), .format = STR("PARQUET"), .record_count = 1},
        .status_of = MANIFEST_ADDED,
        .sequence_number = DATA_INHERITS,
        .file_sequence_number = DATA_INHERITS};
    struct manifest_writer *writer = NULL;
    (void)state;
    assert_true(is_ok(manifest_writer_open(&arena, &head, &diag, &writer)));
    assert_true(is_ok(manifest_writer_add(writer, &entry, &diag)));
    entry.status_of = MANIFEST_EXISTING;
    assert_int_equal(manifest_writer_add(writer, &entry, &diag).code, STATUS_INVALID);
    entry.status_of = MANIFEST_ADDED;
    entry.file.content = MANIFEST_FILE_EQUALITY_DELETES;
    assert_int_equal(manifest_writer_add(writer, &entry, &diag).code, STATUS_INVALID);
    entry.file.content = MANIFEST_FILE_DATA;
    entry.file.partition = &text; /* an int is wanted */
    entry.file.partition_count = 1;
    assert_int_equal(manifest_writer_add(writer, &entry, &diag).code, STATUS_INVALID);
}

/* The summary of a manifest with two files, partitioned by one column. */
static struct manifest_file summary_of(const char *type, struct avro_datum values[2])
{
    struct manifest_spec *spec = NULL;
    struct manifest_writer *writer = NULL;
    struct manifest_file line;
    struct str bytes;
    struct str metadata = arena_printf(
        &arena,
        "{\"current-schema-id\":0,\"schemas\":[{\"type\":\"struct\",\"schema-id\":0,\"fields\":["
        "{\"id\":1,\"name\":\"a\",\"required\":false,\"type\":\"%s\"}]}],\"partition-specs\":["
        "{\"spec-id\":0,\"fields\":[{\"name\":\"a\",\"transform\":\"identity\",\"source-id\":1,"
        "\"field-id\":1000}]}]}",
        type);
    assert_true(
        is_ok(manifest_spec_make(&arena, parsed_table(&arena, parse(metadata)), 0, &diag, &spec)));
    const struct manifest_head head = {
        .spec = spec, .format_version = 2, .content = MANIFEST_DATA, .sync = "0123456789abcde"};
    assert_true(is_ok(manifest_writer_open(&arena, &head, &diag, &writer)));
    for (int i = 0; i < 2; i++) {
        const struct data_entry entry = {.file = {.path = STR("file:/a"),
                                                  .format = STR("PARQUET"),
                                                  .record_count = 1,
                                                  .partition = &values[i],
                                                  .partition_count = 1},
                                         .status_of = MANIFEST_ADDED,
                                         .sequence_number = DATA_INHERITS,
                                         .file_sequence_number = DATA_INHERITS};
        assert_true(is_ok(manifest_writer_add(writer, &entry, &diag)));
    }
    assert_true(is_ok(manifest_writer_finish(writer, &diag, &bytes, &line)));
    return line;
}

/* Readers disagree about the order of uuids, and whether -0.0 lies before 0.0. */
static void test_summaries_hold_for_all_readers(void **state)
{
    const struct avro_datum low = {
        .kind = AVRO_DATUM_BYTES, .id = 1000, .bytes = STR("\x10--------------.")};
    const struct avro_datum high = {
        .kind = AVRO_DATUM_BYTES, .id = 1000, .bytes = STR("\x90--------------.")};
    struct avro_datum zeros[2] = {{.kind = AVRO_DATUM_F64, .id = 1000, .f64 = -(double)0},
                                  {.kind = AVRO_DATUM_F64, .id = 1000, .f64 = 0}};
    struct avro_flat flat;
    struct manifest_summary summary;
    (void)state;
    struct manifest_file line = summary_of("uuid", (struct avro_datum[2]){low, high});
    avro_flat_open(&flat, &line.partitions);
    assert_false(manifest_summary_next(&flat, &summary));
    line = summary_of("uuid", (struct avro_datum[2]){low, low});
    avro_flat_open(&flat, &line.partitions);
    assert_true(manifest_summary_next(&flat, &summary));
    assert_true(str_eq(summary.lower, low.bytes) && str_eq(summary.upper, low.bytes));
    const struct avro_datum middle = {
        .kind = AVRO_DATUM_BYTES, .id = 1000, .bytes = STR("\x70--------------.")};
    line = summary_of("uuid", (struct avro_datum[2]){middle, low});
    avro_flat_open(&flat, &line.partitions);
    assert_true(manifest_summary_next(&flat, &summary));
    assert_true(str_eq(summary.lower, low.bytes) && str_eq(summary.upper, middle.bytes));
    line = summary_of("double", zeros);
    avro_flat_open(&flat, &line.partitions);
    assert_true(manifest_summary_next(&flat, &summary));
    assert_true(str_eq(summary.lower, STR("\0\0\0\0\0\0\0\x80")));
    assert_true(str_eq(summary.upper, STR("\0\0\0\0\0\0\0\0")));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_as_the_java_library_writes),
        TEST(test_what_does_not_fit_is_refused),
        TEST(test_summaries_hold_for_all_readers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
