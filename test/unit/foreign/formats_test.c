/* SPDX-License-Identifier: Apache-2.0 */
/*
 * formats_test.c - Delta, Hudi and Hive tables in memory, through their format_ops.
 */
#include "memory_store.h"
#include "table/delta/tidy.h"
#include "table/delta/to_iceberg/follow.h"
#include "table/foreign/entries.h"
#include "table/hive/adopt.h"
#include "table/hudi/follow.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct lake {
    struct memory_store files;
    struct foreign_store *store;
    struct arena *arena;
    struct diag diag;
    const struct table *table;
    struct format_step step;
    status (*real_list)(struct foreign_store *, struct str, foreign_take_entry *, void *,
                        struct diag *);
    const char *cleaned; /* the commit that a writer replaces by a checkpoint after a listing */
};

#define MUST(call)                                                                                 \
    do {                                                                                           \
        status result_ = (call);                                                                   \
        if (!is_ok(result_))                                                                       \
            fail_msg("%s", diag_message(&lake->diag, result_.code));                               \
    } while (0)

static int set_up(void **state)
{
    struct lake *lake = *state = mem_zalloc(sizeof(*lake));
    memory_store_init(&lake->files, 1);
    lake->store = &lake->files.base;
    lake->arena = &lake->files.arena;
    return 0;
}

static int tear_down(void **state)
{
    memory_store_deinit(&((struct lake *)*state)->files);
    mem_free(*state);
    return 0;
}

static void expect_refusal(struct lake *lake, status result, const char *words)
{
    assert_false(is_ok(result));
    if (strstr(diag_message(&lake->diag, result.code), words) == NULL)
        fail_msg("refused with: %s", diag_message(&lake->diag, result.code));
    diag_reset(&lake->diag);
}

static struct str location_of(struct lake *lake, const char *name)
{
    return arena_printf(lake->arena, MEMORY_TABLE "/%s", name);
}

/* The texts here have ' for ", and ` for a quote inside a JSON string. */
static void put(struct lake *lake, const char *name, const char *text)
{
    struct buf bytes;
    buf_init(&bytes, lake->arena, SIZE_MAX);
    for (; *text != '\0'; text++)
        buf_str(&bytes, *text == '\''  ? STR("\"")
                        : *text == '`' ? STR("\\\"")
                                       : (struct str){text, 1});
    MUST(lake->store->replace(lake->store, location_of(lake, name), buf_view(&bytes), &lake->diag));
}

static void put_data(struct lake *lake, const char *name)
{
    MUST(lake->store->replace(lake->store, location_of(lake, name), lake->files.data_file,
                              &lake->diag));
}

static void lose(struct lake *lake, const char *name)
{
    struct str location = location_of(lake, name);
    MUST(lake->store->remove(lake->store, &location, 1, &lake->diag));
}

static status import(struct lake *lake, const struct format_ops *format, const void *entry)
{
    const struct json *json;
    struct str location;
    TRY(format->import(lake->store, entry, lake->arena, &lake->diag, &location));
    TRY(json_parse_document(lake->arena, memory_store_get(&lake->files, location), &lake->diag,
                            &json));
    return table_parse(json, lake->arena, &lake->diag, &lake->table);
}

static bool is_behind(struct lake *lake, const struct format_ops *format, enum format_care care)
{
    struct format_look look = {table_property(lake->table, format->state_property), care};
    MUST(format->is_behind(lake->store, &look, lake->arena, &lake->diag));
    return look.is_behind;
}

static status step(struct lake *lake, format_advance *advance)
{
    return advance(lake->store, lake->table, lake->arena, &lake->diag, &lake->step);
}

static const struct json *snapshot_of_step(struct lake *lake)
{
    const struct json *body = NULL, *update, *snapshot = NULL;
    MUST(json_parse_document(lake->arena, lake->step.body, &lake->diag, &body));
    for (struct json_iter iter = json_iter(json_get(body, "updates"));
         snapshot == NULL && json_next(&iter, NULL, &update);)
        snapshot = json_get(update, "snapshot");
    assert_non_null(snapshot);
    return snapshot;
}

static status write_file(void *context, const struct data_entry *entry, struct str key)
{
    buf_printf(context, "%.*s ", STR_ARG(key));
    for (size_t i = 0; i < entry->file.partition_count; i++)
        buf_printf(context, "(%.*s) ",
                   STR_ARG(entry->file.partition[i].kind == AVRO_DATUM_NULL
                               ? STR("null")
                               : entry->file.partition[i].bytes));
    return OK;
}

/* The keys of the live files, each followed by its partition values. */
static const char *files_of(struct lake *lake, const struct json *snapshot)
{
    struct manifest_file *lines = NULL;
    size_t count = 0;
    struct buf text;
    buf_init(&text, lake->arena, SIZE_MAX);
    MUST(snapshot_read_list(&lake->store->reader, lake->table, snapshot, lake->arena, &lake->diag,
                            &lines, &count));
    for (size_t i = 0; i < count; i++)
        MUST(foreign_each_entry(lake->store, &lines[i], false, write_file, &text, &lake->diag));
    return arena_copy(lake->arena, str_trim(buf_view(&text))).data;
}

/* --- Delta --- */

#define COMMIT(digit) "_delta_log/0000000000000000000" #digit ".json"
#define AT(ms) "{'commitInfo':{'timestamp':" #ms "}}\n"
#define ADD(path) "{'add':{'path':'" path "','size':1,'partitionValues':{},'dataChange':true}}\n"
#define REMOVE(path) "{'remove':{'path':'" path "','dataChange':true}}\n"
#define DEFINITION                                                                                 \
    "{'protocol':{'minReaderVersion':1,'minWriterVersion':2}}\n"                                   \
    "{'metaData':{'id':'t','partitionColumns':[],'schemaString':"                                  \
    "'{`type`:`struct`,`fields`:[{`name`:`id`,`type`:`long`}]}'}}\n"

static void import_delta(struct lake *lake)
{
    put(lake, COMMIT(0), AT(1000) DEFINITION ADD("a.parquet") ADD("b%20c.parquet"));
    MUST(import(lake, &delta_format, NULL));
}

static void delta_follows_one_version_at_a_time(void **state)
{
    struct lake *lake = *state;
    import_delta(lake);
    assert_string_equal(files_of(lake, lake->table->current->json), "a.parquet b c.parquet");
    assert_false(is_behind(lake, &delta_format, FORMAT_ANY_PRICE));
    put(lake, COMMIT(1), AT(2000) REMOVE("a.parquet") ADD("d.parquet"));
    put(lake, COMMIT(2), AT(3000) ADD("e.parquet"));
    assert_true(is_behind(lake, &delta_format, FORMAT_NEW_COMMITS));
    MUST(step(lake, delta_format.follow));
    assert_true(lake->step.has_more && str_is(lake->step.result, "{\"version\":1}"));
    assert_string_equal(files_of(lake, snapshot_of_step(lake)), "b c.parquet d.parquet");
    assert_int_equal(json_i64_or(lake->table->current->json, "timestamp-ms", 0), 1000);
}

static void delta_finds_a_recreated_log_only_with_care(void **state)
{
    struct lake *lake = *state;
    import_delta(lake);
    put(lake, COMMIT(0), AT(5000) DEFINITION ADD("new.parquet"));
    assert_false(is_behind(lake, &delta_format, FORMAT_NEW_COMMITS));
    assert_true(is_behind(lake, &delta_format, FORMAT_REPLACED_LOG));
    MUST(step(lake, delta_format.follow));
    assert_string_equal(files_of(lake, snapshot_of_step(lake)), "new.parquet");
    lose(lake, COMMIT(0));
    assert_true(is_behind(lake, &delta_format, FORMAT_REPLACED_LOG));
    expect_refusal(lake, step(lake, delta_format.follow), "has no Delta log");
}

static void delta_refuses_a_gap_and_a_file_elsewhere(void **state)
{
    struct lake *lake = *state;
    import_delta(lake);
    put(lake, COMMIT(2), AT(3000) ADD("e.parquet"));
    expect_refusal(lake, import(lake, &delta_format, NULL), "lacks a commit");
    put(lake, COMMIT(1), AT(2000) ADD("file:///lake/t2/a.parquet"));
    expect_refusal(lake, import(lake, &delta_format, NULL), "outside the table's folder");
}

static status list_and_clean(struct foreign_store *store, struct str folder,
                             foreign_take_entry *take, void *context, struct diag *diag)
{
    struct lake *lake = CONTAINER_OF(store, struct lake, files.base);
    struct delta_tidied tidied;
    store->list = lake->real_list;
    TRY(store->list(store, folder, take, context, diag));
    TRY(delta_tidy(store, 0, lake->arena, diag, &tidied));
    lose(lake, lake->cleaned);
    return OK;
}

static void clean_after_next_listing(struct lake *lake, const char *commit)
{
    lake->cleaned = commit;
    lake->real_list = lake->store->list;
    lake->store->list = list_and_clean;
}

static void delta_tries_again_when_a_writer_cleans_the_log(void **state)
{
    struct lake *lake = *state;
    put(lake, COMMIT(0), AT(1000) DEFINITION ADD("a.parquet"));
    put(lake, COMMIT(1), AT(2000) ADD("b.parquet"));
    clean_after_next_listing(lake, COMMIT(0));
    assert_int_equal(import(lake, &delta_format, NULL).code, STATUS_UNAVAILABLE);
    diag_reset(&lake->diag);
    MUST(import(lake, &delta_format, NULL));

    put(lake, COMMIT(1), AT(5000) ADD("b.parquet")); /* The follower must read a whole version. */
    put(lake, COMMIT(2), AT(6000) ADD("c.parquet"));
    put(lake, COMMIT(3), AT(7000) REMOVE("a.parquet"));
    clean_after_next_listing(lake, COMMIT(2));
    assert_int_equal(step(lake, delta_format.follow).code, STATUS_UNAVAILABLE);
    diag_reset(&lake->diag);
    MUST(step(lake, delta_format.follow));
    assert_true(str_is(lake->step.result, "{\"version\":3}"));
}

static void a_cut_manifest_is_refused_but_a_wrong_length_is_not(void **state)
{
    enum { SYNC_BYTES = 16 };
    struct lake *lake = *state;
    struct lake_reader *reader = &lake->store->reader;
    struct manifest_file *line = NULL;
    struct str bytes = STR("");
    size_t count = 0;
    import_delta(lake);
    MUST(snapshot_read_list(reader, lake->table, lake->table->current->json, lake->arena,
                            &lake->diag, &line, &count));
    line->length_bytes += 100;
    MUST(snapshot_read_manifest(reader, line, lake->arena, &lake->diag, &bytes));
    const char *sync =
        memmem(bytes.data, bytes.size, bytes.data + bytes.size - SYNC_BYTES, SYNC_BYTES);
    bytes.size = (size_t)(sync - bytes.data) + SYNC_BYTES;
    MUST(lake->store->replace(lake->store, line->path, bytes, &lake->diag));
    expect_refusal(lake, snapshot_read_manifest(reader, line, lake->arena, &lake->diag, &bytes),
                   "is cut off");
    /* A follower then takes all files from the log again. */
    put(lake, COMMIT(1), AT(2000) ADD("d.parquet"));
    MUST(step(lake, delta_format.follow));
    assert_string_equal(files_of(lake, snapshot_of_step(lake)), "d.parquet a.parquet b c.parquet");
}

/* --- Hudi --- */

#define INSTANT(name) ".hoodie/timeline/" name
#define WRITES(path)                                                                               \
    "{'partitionToWriteStats':{'':[{'path':'" path "','fileSizeInBytes':1}]},"                     \
    "'extraMetadata':{'schema':'{`type`:`record`,`fields`:[{`name`:`id`,`type`:[`null`,`long`]}]}" \
    "'}}"

static void import_hudi(struct lake *lake)
{
    put(lake, ".hoodie/hoodie.properties", "hoodie.table.version=9\n");
    put_data(lake, "a-0_0-0-0_20.parquet");
    put_data(lake, "b-0_0-0-0_30.parquet");
    put(lake, INSTANT("20_21.commit"), WRITES("a-0_0-0-0_20.parquet"));
    put(lake, INSTANT("30_31.commit"), WRITES("b-0_0-0-0_30.parquet"));
    MUST(import(lake, &hudi_format, NULL));
}

static void hudi_replaces_the_base_file_of_a_group(void **state)
{
    struct lake *lake = *state;
    import_hudi(lake);
    put_data(lake, "a-0_0-0-0_40.parquet");
    put(lake, INSTANT("40.inflight"), "{}");
    assert_false(is_behind(lake, &hudi_format, FORMAT_NEW_COMMITS));
    put(lake, INSTANT("40_41.commit"), WRITES("a-0_0-0-0_40.parquet"));
    assert_true(is_behind(lake, &hudi_format, FORMAT_NEW_COMMITS));
    MUST(step(lake, hudi_format.follow));
    assert_true(!lake->step.has_more && str_is(lake->step.result, "{\"instant\":\"40\"}"));
    assert_string_equal(files_of(lake, snapshot_of_step(lake)),
                        "b-0_0-0-0_30.parquet a-0_0-0-0_40.parquet");
}

static void hudi_follows_a_rollback(void **state)
{
    struct lake *lake = *state;
    import_hudi(lake);
    lose(lake, INSTANT("30_31.commit"));
    assert_true(is_behind(lake, &hudi_format, FORMAT_NEW_COMMITS));
    MUST(step(lake, hudi_format.follow));
    assert_string_equal(files_of(lake, snapshot_of_step(lake)), "a-0_0-0-0_20.parquet");
}

static void an_adopted_hudi_table_is_not_imported_again(void **state)
{
    struct lake *lake = *state;
    import_hudi(lake);
    MUST(step(lake, hudi_format.adopt));
    expect_refusal(lake, import(lake, &hudi_format, NULL), "it was adopted");
}

/* --- Hive --- */

static void put_column(struct buf *out, int id, const char *name, const char *type)
{
    struct hive_items list = hive_list_begin(out, id, HIVE_STRUCT);
    hive_put_text(out, COLUMN_NAME, str_from(name));
    hive_put_text(out, COLUMN_TYPE, str_from(type));
    hive_put_end(out);
    list.count = 1;
    hive_items_end(out, list);
}

static status adopt_hive(struct lake *lake, const char *input_format, const char *second_folder)
{
    const struct hive_adopted_partition partitions[] = {
        {STR("city=a%2Fb"), location_of(lake, "one")},
        {STR("city=__HIVE_DEFAULT_PARTITION__"), location_of(lake, second_folder)}};
    struct buf table;
    buf_init(&table, lake->arena, SIZE_MAX);
    hive_put_head(&table, HIVE_STRUCT, TABLE_STORAGE);
    put_column(&table, STORAGE_COLUMNS, "id", "bigint");
    hive_put_text(&table, STORAGE_INPUT_FORMAT, str_from(input_format));
    hive_put_end(&table);
    put_column(&table, TABLE_KEYS, "city", "string");
    hive_put_end(&table);
    struct hive_adoption entry = {hive_struct_of(buf_view(&table))};
    buf_init(&entry.partitions, lake->arena, SIZE_MAX);
    buf_append(&entry.partitions, partitions, sizeof(partitions));
    return import(lake, &hive_format, &entry);
}

#define PARQUET "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat"

static void hive_takes_the_visible_files_of_its_partitions(void **state)
{
    static const char *const names[] = {"one/0", "one/_SUCCESS", "one/.staging/0", "two/0", "x/0"};
    struct lake *lake = *state;
    for (size_t i = 0; i < COUNTOF(names); i++)
        put_data(lake, names[i]);
    MUST(adopt_hive(lake, PARQUET, "two"));
    assert_string_equal(files_of(lake, lake->table->current->json), "one/0 (a/b) two/0 (null)");
}

static void hive_refuses_what_iceberg_would_misread(void **state)
{
    struct lake *lake = *state;
    expect_refusal(lake, adopt_hive(lake, "OrcInputFormat", "two"), "not Parquet");
    expect_refusal(lake, adopt_hive(lake, PARQUET, "one"), "no folder of its own");
    put_data(lake, "two/deeper/0");
    expect_refusal(lake, adopt_hive(lake, PARQUET, "two"), "only some engines read");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(delta_follows_one_version_at_a_time),
                                       TEST(delta_finds_a_recreated_log_only_with_care),
                                       TEST(delta_refuses_a_gap_and_a_file_elsewhere),
                                       TEST(delta_tries_again_when_a_writer_cleans_the_log),
                                       TEST(a_cut_manifest_is_refused_but_a_wrong_length_is_not),
                                       TEST(hudi_replaces_the_base_file_of_a_group),
                                       TEST(hudi_follows_a_rollback),
                                       TEST(an_adopted_hudi_table_is_not_imported_again),
                                       TEST(hive_takes_the_visible_files_of_its_partitions),
                                       TEST(hive_refuses_what_iceberg_would_misread)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
