/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replace_test.c - a table in memory: files added, replaced and deleted from, snapshot by snapshot,
 * against a plain array of what should be there.
 */
#include "table/iceberg/replace.h"

#include "../../support/parsed_table.h"
#include "base/prng.h"
#include "table/iceberg/delete_check.h"
#include "table/iceberg/rewrite_manifests.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { FILES_MAX = 4096, MODEL_MAX = 512, ROWS = 10 };

/* A data file, or a deletion vector for one. */
struct model_file {
    char path[64];
    char target[64]; /* empty: a data file */
    int64_t sequence_number;
    int64_t country;
};
struct model {
    struct lake_reader reader;
    struct arena arena;
    struct lake_file files[FILES_MAX];
    size_t file_count;
    int32_t version;
    int64_t snapshot_id, sequence_number, next_row_id;
    uint16_t attempts;
    struct str snapshot; /* JSON; empty: none */
    struct model_file model[MODEL_MAX];
    size_t model_count;
    struct diag diag;
};

static status read_file(struct lake_reader *self, struct str location, size_t size_max,
                        struct arena *arena, struct diag *diag, struct str *out)
{
    struct model *table = CONTAINER_OF(self, struct model, reader);
    (void)size_max;
    for (size_t i = table->file_count; i > 0; i--) {
        if (str_eq(table->files[i - 1].location, location)) {
            *out = arena_copy(arena, table->files[i - 1].bytes);
            return out->data != NULL ? OK : FAIL(diag, NOMEM, "no memory");
        }
    }
    return FAIL(diag, NOT_FOUND, "there is no file %.*s", STR_ARG(location));
}

static const struct json *parse(struct model *table, struct str text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    assert_true(is_ok(json_parse(&table->arena, text, &limits, &table->diag, &json)));
    return json;
}

static void open_table(struct model *table, int32_t version)
{
    memset(table, 0, sizeof(*table));
    table->reader.read = read_file;
    table->version = version;
    arena_init(&table->arena, allocator_heap(), (size_t)1 << 30);
}

static const struct json *metadata_of(struct model *table)
{
    struct str snapshots = table->snapshot;
    return parse(
        table, arena_printf(
                   &table->arena,
                   "{\"format-version\":%d,\"location\":\"mem:/t\",\"table-uuid\":\"u\","
                   "\"last-sequence-number\":%" PRId64 ",\"next-row-id\":%" PRId64 ","
                   "\"current-schema-id\":0,\"schemas\":[{\"type\":\"struct\",\"schema-id\":0,"
                   "\"fields\":[{\"id\":1,\"name\":\"country\",\"required\":false,"
                   "\"type\":\"int\"}]}],\"partition-specs\":[{\"spec-id\":0,\"fields\":["
                   "{\"name\":\"country\",\"transform\":\"identity\",\"source-id\":1,"
                   "\"field-id\":1000}]},{\"spec-id\":1,\"fields\":[]}],\"snapshots\":[%.*s]}",
                   table->version, table->sequence_number, table->next_row_id, STR_ARG(snapshots)));
}

static struct snapshot_base base_of(struct model *table)
{
    const struct json *metadata = metadata_of(table);
    struct snapshot_base base = {.metadata = parsed_table(&table->arena, metadata),
                                 .parent = json_at(json_get(metadata, "snapshots"), 0),
                                 .snapshot_id = table->snapshot_id + 1,
                                 .now_ms = 1000};
    table->attempts++;
    memcpy(base.uuid.bytes, &table->attempts, sizeof(table->attempts));
    return base;
}

/* Version 1 has none. */
static int64_t next_sequence(const struct model *table)
{
    return table->version == 1 ? 0 : table->sequence_number + 1;
}

/* As the catalog takes a commit. */
static void commit(struct model *table, const struct snapshot_made *made)
{
    const struct json *json = parse(table, made->json);
    int64_t rows = 0;
    for (size_t i = 0; i < made->file_count; i++) {
        assert_true(table->file_count < FILES_MAX);
        table->files[table->file_count++] = made->files[i];
    }
    table->snapshot = made->json;
    table->snapshot_id++;
    table->sequence_number += table->version > 1;
    assert_true(json_as_i64(json_get(json, "added-rows"), &rows) == (table->version == 3));
    table->next_row_id += rows;
}

static struct data_entry entry_of(const struct model_file *file, struct avro_datum *country)
{
    bool is_data = file->target[0] == '\0';
    *country = (struct avro_datum){.kind = AVRO_DATUM_I64, .id = 1000, .i64 = file->country};
    return (struct data_entry){
        .file = {.content = is_data ? MANIFEST_FILE_DATA : MANIFEST_FILE_POSITION_DELETES,
                 .path = str_from(file->path),
                 .format = is_data ? STR("PARQUET") : STR("PUFFIN"),
                 .partition = country,
                 .partition_count = 1,
                 .record_count = is_data ? ROWS : 1,
                 .size_bytes = 100,
                 .has_content_offset = !is_data,
                 .content_offset = 4,
                 .has_content_size = !is_data,
                 .content_size_bytes = 30,
                 .referenced_data_file = is_data ? (struct str){NULL, 0} : str_from(file->target)},
        .sequence_number = file->sequence_number};
}

struct live {
    int64_t data_files, delete_files;
    int64_t row_id_sum;
};

/* Every live file of the table is in the model with the same numbers, and the other way round. */
static struct live compare(struct model *table)
{
    const struct json *snapshot = json_at(json_get(metadata_of(table), "snapshots"), 0);
    struct manifest_file *lines = NULL;
    struct live live = {0};
    size_t count = 0;
    assert_true(is_ok(snapshot_read_unchecked(&table->reader, snapshot, &table->arena, &table->diag,
                                              &lines, &count)));
    for (size_t i = 0; i < count; i++) {
        struct data_reader *reader = NULL;
        struct data_entry entry;
        struct str bytes;
        bool found = true;
        assert_true(is_ok(snapshot_read_manifest(&table->reader, &lines[i], &table->arena,
                                                 &table->diag, &bytes)));
        assert_true(
            is_ok(data_reader_open(&table->arena, bytes, &lines[i], &table->diag, &reader)));
        while (is_ok(data_reader_next(reader, &table->arena, &table->diag, &entry, &found)) &&
               found) {
            size_t at = 0;
            if (entry.status_of == MANIFEST_DELETED)
                continue;
            while (at < table->model_count && !str_is(entry.file.path, table->model[at].path))
                at++;
            assert_true(at < table->model_count);
            assert_int_equal(entry.sequence_number, table->model[at].sequence_number);
            assert_int_equal(entry.file.partition[0].i64, table->model[at].country);
            live.data_files += entry.file.content == MANIFEST_FILE_DATA;
            live.delete_files += entry.file.content != MANIFEST_FILE_DATA;
            assert_int_equal(entry.file.has_first_row_id,
                             table->version == 3 && entry.file.content == MANIFEST_FILE_DATA);
            live.row_id_sum += entry.file.first_row_id;
        }
        data_reader_close(reader);
    }
    assert_int_equal(live.data_files + live.delete_files, table->model_count);
    return live;
}

static void expect_total(struct model *table, const char *key, int64_t value)
{
    const struct json *summary = json_get(parse(table, table->snapshot), "summary");
    struct str text = STR("");
    int64_t number = -1;
    assert_true(json_as_str(json_get(summary, key), &text) && str_to_i64(text, &number));
    assert_int_equal(number, value);
}

static void model_add(struct model *table, const char *target, int64_t sequence, int64_t country)
{
    struct model_file *file = &table->model[table->model_count];
    assert_true(table->model_count < MODEL_MAX);
    *file = (struct model_file){.sequence_number = sequence, .country = country};
    (void)snprintf(file->path, sizeof(file->path), "mem:/t/%" PRId64 "-%zu", table->snapshot_id,
                   table->model_count);
    (void)snprintf(file->target, sizeof(file->target), "%s", target);
    table->model_count++;
}

static void model_remove(struct model *table, const char *path)
{
    size_t kept = 0;
    for (size_t i = 0; i < table->model_count; i++)
        if (strcmp(table->model[i].path, path) != 0 && strcmp(table->model[i].target, path) != 0)
            table->model[kept++] = table->model[i];
    table->model_count = kept;
}

/* The data file whose deleted rows the snapshot would bring back. */
static void expect_revived(struct model *table, const struct replace *request,
                           const struct replaced *out, const char *path)
{
    struct str found;
    assert_true(is_ok(delete_check_vectors(&table->reader, request->base.parent,
                                           parse(table, out->made.json), &table->arena,
                                           &table->diag, &found)));
    assert_true(str_is(found, path));
}

/* One step: some files go, some come, one of the others gets deletes. */
static void step(struct model *table, struct prng *prng)
{
    enum { CHANGES = 8 };
    struct replace_file removed[CHANGES];
    struct data_entry added[CHANGES * 2];
    struct avro_datum countries[CHANGES * 2];
    char gone[CHANGES][64];
    struct replace request = {
        .base = base_of(table), .operation = "replace", .removed = removed, .added = added};
    struct replaced out;
    size_t wanted = prng_below(prng, CHANGES);
    for (size_t i = prng_below(prng, 7); i < table->model_count && request.removed_count < wanted;
         i += 1 + prng_below(prng, 9)) {
        if (table->model[i].target[0] != '\0')
            continue;
        memcpy(gone[request.removed_count], table->model[i].path, sizeof(gone[0]));
        removed[request.removed_count] = (struct replace_file){
            str_from(gone[request.removed_count]),
            prng_chance(prng, 1, 10) ? -1 : table->model[i].sequence_number, 0};
        request.removed_count++;
    }
    for (size_t i = 0; i < request.removed_count; i++)
        model_remove(table, gone[i]);
    size_t old = table->model_count;
    size_t comes = 1 + prng_below(prng, CHANGES);
    for (size_t i = 0; i < comes; i++)
        model_add(table, "", next_sequence(table), (int64_t)prng_below(prng, 5));
    if (table->version == 3 && old > 0 && table->model[0].target[0] == '\0')
        model_add(table, table->model[0].path, next_sequence(table), 1);
    for (size_t i = old; i < table->model_count; i++, request.added_count++)
        added[request.added_count] = entry_of(&table->model[i], &countries[request.added_count]);
    assert_true(is_ok(replace_files(&request, &table->reader, &table->arena, &table->diag, &out)));
    assert_int_equal(out.gone_count, 0);
    commit(table, &out.made);
    expect_revived(table, &request, &out, "");
}

static void run_model(int32_t version)
{
    static struct model table; /* too large for a stack */
    struct prng prng;
    prng_init(&prng, 7);
    open_table(&table, version);
    for (int i = 0; i < 100; i++) {
        step(&table, &prng);
        struct live live = compare(&table);
        expect_total(&table, "total-data-files", live.data_files);
        expect_total(&table, "total-delete-files", live.delete_files);
        expect_total(&table, "total-records", live.data_files * ROWS);
        expect_total(&table, "total-files-size", live.data_files * 100 + live.delete_files * 30);
    }
    arena_deinit(&table.arena);
}

static void test_random_replacements(void **state)
{
    (void)state;
    run_model(1);
    run_model(2);
    run_model(3);
}

/* A table with the three files "a", "b" and "c" of one snapshot each. */
static void fill(struct model *table, int32_t version)
{
    open_table(table, version);
    for (const char *name = "abc"; *name != '\0'; name++) {
        struct avro_datum country;
        model_add(table, "", next_sequence(table), 1);
        struct model_file *file = &table->model[table->model_count - 1];
        (void)snprintf(file->path, sizeof(file->path), "mem:/t/%c", *name);
        struct data_entry added = entry_of(file, &country);
        struct replace request = {
            .base = base_of(table), .operation = "append", .added = &added, .added_count = 1};
        struct replaced out;
        assert_true(
            is_ok(replace_files(&request, &table->reader, &table->arena, &table->diag, &out)));
        commit(table, &out.made);
    }
}

static void add_deletes(struct model *table, const char *path, const char *target, bool equality)
{
    static const int32_t ids[] = {1};
    struct avro_datum country;
    struct replace request = {.base = base_of(table), .operation = "delete", .added_count = 1};
    struct replaced out;
    model_add(table, target, next_sequence(table), 1);
    struct model_file *file = &table->model[table->model_count - 1];
    (void)snprintf(file->path, sizeof(file->path), "%s", path);
    struct data_entry added = entry_of(file, &country);
    if (equality) {
        added.file.content = MANIFEST_FILE_EQUALITY_DELETES;
        added.file.equality_ids = (int32_t *)(uintptr_t)ids;
        added.file.equality_count = 1;
        added.file.has_content_offset = false;
        added.file.has_content_size = false;
        added.file.referenced_data_file = (struct str){NULL, 0};
    }
    request.added = &added;
    assert_true(is_ok(replace_files(&request, &table->reader, &table->arena, &table->diag, &out)));
    commit(table, &out.made);
}

/* Many small snapshots, then manifests rewritten until nothing changes: once, and once more when
 * not all fit into a batch. */
static void rewrite_all(struct model *table, uint64_t target, uint64_t batch, int most)
{
    struct rewritten_manifests out = {.changed = true};
    int rounds = 0;
    for (; out.changed; rounds++) {
        struct rewrite_manifests request = {
            .base = base_of(table), .target_bytes = target, .batch_bytes = batch};
        assert_true(
            is_ok(rewrite_manifests(&request, &table->reader, &table->arena, &table->diag, &out)));
        if (out.changed) {
            commit(table, &out.made);
            (void)compare(table);
            expect_total(table, "entries-processed", out.entries);
        }
        assert_true(rounds < 50);
    }
    assert_true(rounds <= most);
}

static void run_rewrites(int32_t version)
{
    static struct model table;
    struct prng prng;
    prng_init(&prng, 11);
    open_table(&table, version);
    for (int i = 0; i < 60; i++)
        step(&table, &prng);
    struct live before = compare(&table);
    int64_t rows = table.next_row_id;
    rewrite_all(&table, 1 << 20, 8 << 20, 3); /* data, deletes, and nothing */
    struct live after = compare(&table);
    assert_memory_equal(&before, &after, sizeof(before));
    assert_int_equal(table.next_row_id, rows);
    for (int i = 0; i < 10; i++)
        step(&table, &prng);
    rewrite_all(&table, 3000, 72000, 50);
    arena_deinit(&table.arena);
}

/* Somebody else commits while manifests are rewritten. */
static void test_a_race_costs_a_list(void **state)
{
    static struct model table;
    struct rewritten_manifests first;
    struct rewritten_manifests again;
    (void)state;
    fill(&table, 3);
    struct rewrite_manifests request = {
        .base = base_of(&table), .target_bytes = 1 << 20, .batch_bytes = 8 << 20};
    assert_true(
        is_ok(rewrite_manifests(&request, &table.reader, &table.arena, &table.diag, &first)));
    assert_int_equal(first.replaced_count, 3);
    assert_int_equal(first.created_count, 1);
    for (size_t i = 0; i + 1 < first.made.file_count; i++)
        table.files[table.file_count++] = first.made.files[i];
    add_deletes(&table, "mem:/late", "mem:/t/a", false);
    request.base = base_of(&table);
    assert_true(is_ok(rewrite_manifests_again(&request, &first, &table.reader, &table.arena,
                                              &table.diag, &again)));
    assert_true(again.changed);
    assert_int_equal(again.made.file_count, 1);
    commit(&table, &again.made);
    assert_int_equal(compare(&table).row_id_sum, 0 + 10 + 20);
    expect_total(&table, "manifests-replaced", 3);
    request.base = base_of(&table); /* which lacks them by now */
    assert_true(is_ok(rewrite_manifests_again(&request, &first, &table.reader, &table.arena,
                                              &table.diag, &again)));
    assert_false(again.changed);
    arena_deinit(&table.arena);
}

/* The first snapshots after an upgrade give ids to old rows: each row gets its own, once. */
static void test_a_race_after_an_upgrade(void **state)
{
    static struct model table;
    struct rewritten_manifests first;
    struct rewritten_manifests again;
    (void)state;
    fill(&table, 2);
    table.version = 3;
    struct rewrite_manifests request = {
        .base = base_of(&table), .target_bytes = 1 << 20, .batch_bytes = 8 << 20};
    assert_true(
        is_ok(rewrite_manifests(&request, &table.reader, &table.arena, &table.diag, &first)));
    assert_true(first.changed);
    add_deletes(&table, "mem:/late", "mem:/t/a", false);
    int64_t sum = compare(&table).row_id_sum;
    request.base = base_of(&table);
    assert_true(is_ok(rewrite_manifests_again(&request, &first, &table.reader, &table.arena,
                                              &table.diag, &again)));
    assert_false(again.changed);
    assert_true(
        is_ok(rewrite_manifests(&request, &table.reader, &table.arena, &table.diag, &again)));
    assert_true(again.changed);
    commit(&table, &again.made);
    assert_int_equal(compare(&table).row_id_sum, sum);
    arena_deinit(&table.arena);
}

static void test_manifests_are_put_together(void **state)
{
    (void)state;
    run_rewrites(1);
    run_rewrites(2);
    run_rewrites(3);
}

static void test_what_is_gone_is_said(void **state)
{
    static struct model table;
    const struct replace_file removed[] = {{STR("mem:/t/b"), 2, 0}, {STR("mem:/t/z"), -1, 0}};
    struct replace request = {.operation = "replace", .removed = removed, .removed_count = 2};
    struct replaced out;
    (void)state;
    fill(&table, 3);
    request.base = base_of(&table);
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    assert_int_equal(out.gone_count, 1);
    assert_ptr_equal(out.gone[0], &removed[1]);
    assert_int_equal(out.made.file_count, 0);
    arena_deinit(&table.arena);
}

/* Rows keep their ids when their manifest is written again, and no ids are used up by it. */
static void test_only_concerned_manifests_change(void **state)
{
    static struct model table;
    const struct replace_file removed = {STR("mem:/t/b"), 2, 0};
    struct replace request = {.operation = "delete", .removed = &removed, .removed_count = 1};
    struct replaced out;
    (void)state;
    fill(&table, 3);
    assert_int_equal(compare(&table).row_id_sum, 0 + 10 + 20);
    request.base = base_of(&table);
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    assert_int_equal(out.made.file_count, 2); /* a manifest and the list */
    commit(&table, &out.made);
    model_remove(&table, "mem:/t/b");
    assert_int_equal(compare(&table).row_id_sum, 0 + 20);
    assert_int_equal(table.next_row_id, 30);
    expect_total(&table, "deleted-data-files", 1);
    expect_total(&table, "manifests-kept", 2);
    expect_total(&table, "manifests-replaced", 1);
    arena_deinit(&table.arena);
}

/* A job that writes without end finds its place, however many snapshots of ours came after its
 * own. */
static void test_progress_of_writers_stays(void **state)
{
    static struct model table;
    const struct snapshot_property told[] = {{STR("flink.max-committed-checkpoint-id"), STR("7")},
                                             {STR("app"), STR("x")}};
    const struct replace_file removed[] = {
        {STR("mem:/t/a"), 1, 0}, {STR("mem:/t/b"), 2, 0}, {STR("mem:/t/c"), 3, 0}};
    (void)state;
    fill(&table, 2);
    for (size_t i = 0; i < COUNTOF(removed); i++) {
        struct replace request = {.base = base_of(&table),
                                  .operation = "replace",
                                  .removed = &removed[i],
                                  .removed_count = 1,
                                  .properties = told,
                                  .property_count = i == 0 ? COUNTOF(told) : 0};
        struct replaced out;
        assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
        commit(&table, &out.made);
    }
    expect_total(&table, "flink.max-committed-checkpoint-id", 7);
    assert_null(json_get(json_get(parse(&table, table.snapshot), "summary"), "app"));
    arena_deinit(&table.arena);
}

/* With memory for a part of the work there is no result, and no other failure. */
static void test_out_of_memory(void **state)
{
    static struct model table;
    const struct replace_file removed = {STR("mem:/t/b"), 2, 0};
    struct model_file file = {"mem:/t/new", "", 3, 1};
    struct avro_datum country;
    status result = {STATUS_NOMEM};
    (void)state;
    fill(&table, 3);
    struct data_entry added = entry_of(&file, &country);
    struct replace request = {.base = base_of(&table),
                              .operation = "replace",
                              .removed = &removed,
                              .removed_count = 1,
                              .added = &added,
                              .added_count = 1};
    size_t budget = 0;
    for (; result.code == STATUS_NOMEM; budget += 500) {
        struct arena small;
        struct replaced out;
        arena_init(&small, allocator_heap(), budget);
        result = replace_files(&request, &table.reader, &small, &table.diag, &out);
        if (is_ok(result))
            assert_int_equal(out.made.file_count, 3);
        arena_deinit(&small);
        diag_reset(&table.diag);
    }
    assert_true(is_ok(result) && budget > 10000);
    arena_deinit(&table.arena);
}

/* Equality deletes of number 4 go when no data is older, and not before. */
static void test_deletes_end_with_their_data(void **state)
{
    static struct model table;
    const struct replace_file removed[] = {
        {STR("mem:/t/a"), 1, 0}, {STR("mem:/t/b"), 2, 0}, {STR("mem:/t/c"), 3, 0}};
    struct avro_datum country;
    struct replaced out;
    (void)state;
    fill(&table, 2);
    add_deletes(&table, "mem:/equality", "x", true);
    struct model_file file = {"mem:/t/new", "", 3, 1}; /* as the snapshot that was read */
    struct data_entry added = entry_of(&file, &country);
    struct replace request = {.base = base_of(&table),
                              .operation = "replace",
                              .removed = removed,
                              .removed_count = 3,
                              .added = &added,
                              .added_count = 1};
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    commit(&table, &out.made);
    expect_total(&table, "total-delete-files", 1);
    const struct replace_file again = {STR("mem:/t/new"), 3, 0};
    request.base = base_of(&table);
    request.removed = &again;
    request.removed_count = 1;
    added.file.path = STR("mem:/t/newer");
    added.sequence_number = 4;
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    commit(&table, &out.made);
    expect_total(&table, "total-delete-files", 0);
    expect_total(&table, "removed-equality-deletes", 1);
    arena_deinit(&table.arena);
}

/* Replaces the vector in the file `old` by a vector with `rows`, or by none. */
static void change_vector(struct model *table, const char *old, struct model_file new, int64_t rows,
                          const char *revived)
{
    const struct replace_file removed = {str_from(old), -1, 0};
    struct avro_datum country;
    struct data_entry added = entry_of(&new, &country);
    const struct replace request = {.base = base_of(table),
                                    .operation = "delete",
                                    .added = &added,
                                    .added_count = rows > 0,
                                    .removed_deletes = &removed,
                                    .removed_delete_count = 1,
                                    .removes_named_vectors = true};
    struct replaced out;
    added.sequence_number = next_sequence(table);
    added.file.record_count = rows;
    assert_true(is_ok(replace_files(&request, &table->reader, &table->arena, &table->diag, &out)));
    assert_int_equal(out.removed_delete_files, 1);
    commit(table, &out.made);
    expect_revived(table, &request, &out, revived);
}

static void test_lost_vectors_are_found(void **state)
{
    static struct model table;
    const struct model_file none = {.country = 1};
    (void)state;
    fill(&table, 3);
    add_deletes(&table, "mem:/first", "mem:/t/b", false);
    add_deletes(&table, "mem:/twin", "mem:/t/b", false);
    add_deletes(&table, "mem:/dangling", "mem:/t/gone", false);
    change_vector(&table, "mem:/twin", none, 0, "");
    change_vector(&table, "mem:/dangling", none, 0, "");
    change_vector(&table, "mem:/first", (struct model_file){"mem:/more", "mem:/t/b"}, 3, "");
    change_vector(&table, "mem:/more", (struct model_file){"mem:/less", "mem:/t/b"}, 2, "mem:/t/b");
    change_vector(&table, "mem:/less", none, 0, "mem:/t/b");
    arena_deinit(&table.arena);
}

/* Checks a snapshot with deletes for the target. Spec 1 has no partition field. */
static status check_spec(struct model *table, const char *target, int32_t spec_id, struct str *out)
{
    const struct model_file file = {"mem:/deletes", "any", next_sequence(table), 1};
    struct avro_datum country;
    struct data_entry added = entry_of(&file, &country);
    const struct replace request = {
        .base = base_of(table), .operation = "delete", .added = &added, .added_count = 1};
    struct replaced replaced;
    added.file.format = STR("PARQUET");
    added.file.has_content_offset = added.file.has_content_size = false;
    added.file.referenced_data_file = target != NULL ? str_from(target) : (struct str){NULL, 0};
    added.file.spec_id = spec_id;
    added.file.partition_count = spec_id == 0;
    assert_true(
        is_ok(replace_files(&request, &table->reader, &table->arena, &table->diag, &replaced)));
    commit(table, &replaced.made);
    return delete_check_specs(&table->reader, request.base.parent, parse(table, table->snapshot),
                              &table->arena, &table->diag, out);
}

static void test_deletes_in_another_spec_are_found(void **state)
{
    static struct model table;
    struct str found;
    (void)state;
    fill(&table, 2);
    assert_true(is_ok(check_spec(&table, NULL, 0, &found)) && found.size == 0);
    assert_true(is_ok(check_spec(&table, "mem:/t/b", 1, &found)) && str_is(found, "mem:/t/b"));
    assert_true(is_ok(check_spec(&table, "mem:/t/a", 0, &found)) && found.size == 0);
    assert_int_equal(check_spec(&table, NULL, 1, &found).code, STATUS_UNSUPPORTED);
    arena_deinit(&table.arena);
}

/* Somebody has added the file "b" a second time. */
static void test_files_that_are_there_twice(void **state)
{
    static struct model table;
    struct avro_datum country;
    struct replace_file removed[] = {{STR("mem:/t/b"), -1, 2}, {STR("mem:/t/b"), 4, 0}};
    struct replaced out;
    (void)state;
    fill(&table, 2);
    struct model_file again = {"mem:/t/b", "", 4, 1};
    struct data_entry added = entry_of(&again, &country);
    struct replace request = {
        .base = base_of(&table), .operation = "append", .added = &added, .added_count = 1};
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    commit(&table, &out.made);
    request = (struct replace){
        .base = base_of(&table), .operation = "delete", .removed = removed, .removed_count = 1};
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    assert_int_equal(out.gone_count, 1); /* one of them was not known */
    removed[0].snapshot_id = 0;
    request.removed_count = 2;
    assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
    assert_int_equal(out.gone_count, 0);
    commit(&table, &out.made);
    expect_total(&table, "total-data-files", 2);
    model_remove(&table, "mem:/t/b");
    assert_int_equal(compare(&table).data_files, 2);
    arena_deinit(&table.arena);
}

/* The list of the snapshot without what version 1 may leave out: the numbers of files, or all of
 * it. */
static struct str shorten(struct model *table, bool with_list)
{
    const struct manifest_list_head head = {.format_version = 1, .snapshot_id = table->snapshot_id};
    struct manifest_list_writer writer;
    struct manifest_file *lines = NULL;
    struct lake_file list = {.location = STR("mem:/t/list")};
    struct buf names;
    size_t count = 0;
    buf_init(&names, &table->arena, 1 << 20);
    assert_true(is_ok(snapshot_read_unchecked(&table->reader, base_of(table).parent, &table->arena,
                                              &table->diag, &lines, &count)));
    manifest_list_begin(&writer, &table->arena, 1 << 20, &head);
    for (size_t i = 0; i < count; i++) {
        lines[i].added_files = lines[i].deleted_files = lines[i].existing_rows = -1;
        assert_true(is_ok(manifest_list_add(&writer, &lines[i], &table->diag)));
        buf_printf(&names, "%s\"%.*s\"", i > 0 ? "," : "", STR_ARG(lines[i].path));
    }
    assert_true(is_ok(manifest_list_finish(&writer, &table->diag, &list.bytes)));
    table->files[table->file_count++] = list;
    return with_list
               ? arena_printf(&table->arena,
                              "{\"snapshot-id\":%" PRId64 ",\"manifest-list\":\"%.*s\"}",
                              table->snapshot_id, STR_ARG(list.location))
               : arena_printf(&table->arena, "{\"snapshot-id\":%" PRId64 ",\"manifests\":[%.*s]}",
                              table->snapshot_id, STR_ARG(buf_view(&names)));
}

static void test_what_version_1_may_leave_out(void **state)
{
    static struct model table;
    (void)state;
    for (int with_list = 0; with_list < 2; with_list++) {
        const struct replace_file removed = {STR("mem:/t/b"), 0, 0};
        struct replaced out;
        fill(&table, 1);
        table.snapshot = shorten(&table, with_list);
        (void)compare(&table);
        struct replace request = {.base = base_of(&table),
                                  .operation = "delete",
                                  .removed = &removed,
                                  .removed_count = 1};
        assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
        commit(&table, &out.made);
        model_remove(&table, "mem:/t/b");
        assert_int_equal(compare(&table).data_files, 2);
        arena_deinit(&table.arena);
    }
}

/* They would become data files in the list of such a table. */
static void test_version_1_has_no_deletes(void **state)
{
    static struct model table;
    struct rewritten_manifests out;
    (void)state;
    fill(&table, 2);
    add_deletes(&table, "mem:/equality", "x", true);
    table.version = 1;
    struct rewrite_manifests request = {
        .base = base_of(&table), .target_bytes = 1 << 20, .batch_bytes = 8 << 20};
    assert_int_equal(
        rewrite_manifests(&request, &table.reader, &table.arena, &table.diag, &out).code,
        STATUS_INVALID);
    arena_deinit(&table.arena);
}

/* Writes the table's list again, with this first row id for its delete manifests. */
static void give_row_ids_to_deletes(struct model *table, int64_t first_row_id)
{
    const struct json *snapshot = json_at(json_get(metadata_of(table), "snapshots"), 0);
    const struct manifest_list_head head = {.format_version = table->version,
                                            .snapshot_id = table->snapshot_id,
                                            .sequence_number = table->sequence_number};
    struct manifest_list_writer writer;
    struct manifest_file *lines = NULL;
    size_t count = 0;
    size_t changed = 0;
    assert_true(is_ok(snapshot_read_unchecked(&table->reader, snapshot, &table->arena, &table->diag,
                                              &lines, &count)));
    manifest_list_begin(&writer, &table->arena, 1 << 20, &head);
    for (size_t i = 0; i < count; i++) {
        if (lines[i].content == MANIFEST_DELETES) {
            lines[i].has_first_row_id = true;
            lines[i].first_row_id = first_row_id;
            changed++;
        }
        assert_true(is_ok(manifest_list_add(&writer, &lines[i], &table->diag)));
    }
    assert_int_equal(changed, 1);
    assert_true(is_ok(
        manifest_list_finish(&writer, &table->diag, &table->files[table->file_count - 1].bytes)));
}

/* Some writers give delete manifests a first row id, and it may be any number. */
static void test_deletes_have_no_row_ids(void **state)
{
    static const int64_t numbers[] = {INT64_MIN, -1, 7, INT64_MAX};
    (void)state;
    for (size_t i = 0; i < COUNTOF(numbers); i++) {
        static struct model table;
        const struct replace_file removed = {.path = STR("mem:/t/b"), .sequence_number = 2};
        struct replaced out;
        fill(&table, 3);
        add_deletes(&table, "mem:/vector", "mem:/t/a", false);
        give_row_ids_to_deletes(&table, numbers[i]);
        struct live before = compare(&table);
        struct replace request = {.base = base_of(&table),
                                  .operation = "delete",
                                  .removed = &removed,
                                  .removed_count = 1};
        assert_true(is_ok(replace_files(&request, &table.reader, &table.arena, &table.diag, &out)));
        commit(&table, &out.made);
        model_remove(&table, "mem:/t/b");
        struct live after = compare(&table);
        assert_int_equal(before.delete_files, 1);
        assert_int_equal(after.delete_files, 1);
        assert_int_equal(after.row_id_sum, before.row_id_sum - ROWS);
        arena_deinit(&table.arena);
    }
}

static void test_impossible_counts_lose_no_manifest(void **state)
{
    static struct model table;
    const struct manifest_list_head head = {.format_version = 2};
    struct replace request = {.operation = "replace"};
    struct manifest_list_writer writer;
    struct manifest_file *lines = NULL;
    struct replaced out;
    size_t count = 0;
    (void)state;
    fill(&table, 2);
    request.base = base_of(&table);
    assert_true(is_ok(snapshot_read_unchecked(&table.reader, request.base.parent, &table.arena,
                                              NULL, &lines, &count)));
    lines[0].existing_files = INT64_MAX;
    manifest_list_begin(&writer, &table.arena, 1 << 20, &head);
    assert_true(is_ok(manifest_list_add(&writer, &lines[0], NULL)));
    assert_true(
        is_ok(manifest_list_finish(&writer, NULL, &table.files[table.file_count - 1].bytes)));
    assert_int_equal(replace_files(&request, &table.reader, &table.arena, NULL, &out).code,
                     STATUS_INVALID);
    arena_deinit(&table.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_replacements),
        cmocka_unit_test(test_manifests_are_put_together),
        cmocka_unit_test(test_a_race_costs_a_list),
        cmocka_unit_test(test_a_race_after_an_upgrade),
        cmocka_unit_test(test_what_is_gone_is_said),
        cmocka_unit_test(test_only_concerned_manifests_change),
        cmocka_unit_test(test_progress_of_writers_stays),
        cmocka_unit_test(test_out_of_memory),
        cmocka_unit_test(test_deletes_end_with_their_data),
        cmocka_unit_test(test_files_that_are_there_twice),
        cmocka_unit_test(test_lost_vectors_are_found),
        cmocka_unit_test(test_deletes_in_another_spec_are_found),
        cmocka_unit_test(test_what_version_1_may_leave_out),
        cmocka_unit_test(test_version_1_has_no_deletes),
        cmocka_unit_test(test_deletes_have_no_row_ids),
        cmocka_unit_test(test_impossible_counts_lose_no_manifest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
