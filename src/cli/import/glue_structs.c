/* SPDX-License-Identifier: Apache-2.0 */
/*
 * glue_structs.c - turns Glue's databases, tables and partitions into Hive's structs.
 *
 * G1  Glue checks almost nothing, and has features that a Metastore lacks. An entry whose copy
 *     would show other rows is refused.
 * G2  A table owns its files only if Glue calls it MANAGED_TABLE. In Hive that is the default.
 * G3  The structs are spelled as tarn stores them, so that a repeated import finds no difference.
 */
#include "base/property.h"
#include "cli/import/glue.h"

#define SPARK_PROVIDER "spark.sql.sources.provider"
/* Spark puts this after an invented location, and has the true one in the SerDe's `path`. */
#define PLACEHOLDER "-__PLACEHOLDER__"

static const struct str absent = {NULL, 0};

static bool has(const struct json *object, const char *member)
{
    return !json_is_null(json_get(object, member));
}

static struct str parameter(const struct json *entry, const char *name)
{
    return json_text(json_get(entry, "Parameters"), name);
}

static void put_text(struct buf *out, int id, const struct json *object, const char *member)
{
    hive_put_text(out, id, json_str_or(object, member, absent));
}

static void put_texts(struct buf *out, int id, const struct json *array)
{
    struct hive_items list = hive_list_begin(out, id, HIVE_TEXT);
    const struct json *item;

    for (struct json_iter iter = json_iter(array); json_next(&iter, NULL, &item); list.count++) {
        struct str text = STR("");
        (void)json_as_str(item, &text);
        hive_put_item(out, text);
    }
    hive_items_end(out, list);
}

/* A parameter that replaces Glue's, unless its value is empty. */
struct setting {
    const char *name;
    struct str value;
};

static void put_parameters(struct buf *out, int id, const struct json *entry,
                           const struct setting *settings, size_t count)
{
    struct hive_items map = hive_map_begin(out, id);
    struct json_iter iter = json_iter(json_get(entry, "Parameters"));
    const struct json *item;

    for (struct str name, value; json_next(&iter, &name, &item);) {
        bool is_kept = json_as_str(item, &value);
        for (size_t i = 0; i < count; i++)
            is_kept &= settings[i].value.size == 0 || !str_is(name, settings[i].name);
        if (is_kept)
            hive_map_put(out, &map, name, value);
    }
    for (size_t i = 0; i < count; i++)
        if (settings[i].value.size > 0)
            hive_map_put(out, &map, str_from(settings[i].name), settings[i].value);
    hive_items_end(out, map);
}

static status put_columns(struct buf *out, int id, const struct json *columns, struct diag *diag)
{
    const struct json *column;
    struct buf given;

    buf_init(&given, out->arena, SIZE_MAX);
    struct hive_items list = hive_list_begin(&given, 1, HIVE_STRUCT);
    for (struct json_iter iter = json_iter(columns); json_next(&iter, NULL, &column);) {
        if (json_text(column, "Name").size == 0 || json_text(column, "Type").size == 0)
            return FAIL(diag, INVALID, "a column has no name or no type in Glue");
        put_text(&given, COLUMN_NAME, column, "Name");
        put_text(&given, COLUMN_TYPE, column, "Type");
        put_text(&given, COLUMN_COMMENT, column, "Comment");
        hive_put_end(&given);
        list.count++;
    }
    hive_items_end(&given, list);
    hive_put_end(&given);
    TRY(buf_finish(&given, "the columns", diag));
    hive_put_columns(out, id, hive_field(hive_struct_of(buf_view(&given)), 1, HIVE_LIST)); /* G3 */
    return OK;
}

static void put_order(struct buf *out, const struct json *columns)
{
    struct hive_items list = hive_list_begin(out, STORAGE_SORT_COLUMNS, HIVE_STRUCT);
    const struct json *one;

    for (struct json_iter iter = json_iter(columns); json_next(&iter, NULL, &one); list.count++) {
        hive_put_text(out, 1, json_text(one, "Column"));
        hive_put_number(out, HIVE_I32, 2, json_i64_or(one, "SortOrder", 0));
        hive_put_end(out);
    }
    hive_items_end(out, list);
}

static struct str path_of(const struct json *storage)
{
    struct json_iter iter = json_iter(json_get(json_get(storage, "SerdeInfo"), "Parameters"));
    const struct json *item;

    for (struct str name, path; json_next(&iter, &name, &item);)
        if (str_eq_nocase(name, STR("path")) && json_as_str(item, &path))
            return path;
    return absent;
}

static struct str location_of(const struct json *storage)
{
    struct str location = json_text(storage, "Location"), path = path_of(storage);
    struct str bare = str_slice(location, 0, location.size - str_ends(location, STR("/")));

    if (location.size > 0 && !str_ends(bare, STR(PLACEHOLDER)))
        return location;
    if (path.size > 0 || location.size == 0)
        return path;
    return str_slice(bare, 0, bare.size - strlen(PLACEHOLDER));
}

/* `storage` may be NULL. Spark finds a Delta table only by the SerDe's `path`. */
static status put_storage(struct buf *out, int id, const struct json *storage, bool is_delta,
                          struct diag *diag)
{
    const struct json *serde = json_get(storage, "SerdeInfo");
    const struct setting path = {"path", location_of(storage)};

    hive_put_head(out, HIVE_STRUCT, id);
    TRY(put_columns(out, STORAGE_COLUMNS, json_get(storage, "Columns"), diag));
    hive_put_text(out, STORAGE_LOCATION, path.value);
    put_text(out, STORAGE_INPUT_FORMAT, storage, "InputFormat");
    put_text(out, STORAGE_OUTPUT_FORMAT, storage, "OutputFormat");
    hive_put_number(out, HIVE_BOOL, STORAGE_COMPRESSED, json_bool_or(storage, "Compressed", false));
    hive_put_number(out, HIVE_I32, STORAGE_BUCKETS, json_i64_or(storage, "NumberOfBuckets", 0));
    hive_put_head(out, HIVE_STRUCT, STORAGE_SERDE);
    put_text(out, SERDE_NAME, serde, "Name");
    put_text(out, SERDE_LIBRARY, serde, "SerializationLibrary");
    put_parameters(out, SERDE_PARAMETERS, serde, &path, is_delta && path_of(storage).data == NULL);
    hive_put_end(out);
    put_texts(out, STORAGE_BUCKET_COLUMNS, json_get(storage, "BucketColumns"));
    put_order(out, json_get(storage, "SortColumns"));
    put_parameters(out, STORAGE_PARAMETERS, storage, NULL, 0);
    hive_put_number(out, HIVE_BOOL, STORAGE_HAS_SUBFOLDERS,
                    json_bool_or(storage, "StoredAsSubDirectories", false));
    hive_put_end(out);
    return OK;
}

static status finish(struct buf *out, struct diag *diag, struct hive_value *out_struct)
{
    hive_put_end(out);
    TRY(buf_finish(out, "an entry of Glue", diag));
    *out_struct = hive_struct_of(buf_view(out));
    return OK;
}

/* --- what is refused (G1) --- */

const char *glue_why_left(const struct json *entry)
{
    const struct json *source =
        json_get(entry, has(entry, "FederatedTable") ? "FederatedTable" : "FederatedDatabase");

    if (has(entry, "TargetTable") || has(entry, "TargetDatabase"))
        return "it is a resource link: import its target, with --from-catalog-id and --from-region "
               "if that is in another catalog";
    if (str_is(json_text(source, "ConnectionName"), "aws:s3tables"))
        return GLUE_S3_TABLES;
    return json_is_null(source) ? NULL
                                : "it is federated: import it from the catalog that Glue asks";
}

static bool is_in_table_bucket(struct str location)
{
    struct str part = absent;

    for (int i = 0; i < 3; i++) /* s3://BUCKET */
        if (!str_split(&location, '/', &part))
            return false;
    return str_ends(part, STR("--table-s3"));
}

/* Crawlers also describe tables of databases and streams, with locations such as shop.public.t. */
static bool is_of_files(struct str location)
{
    ptrdiff_t slash = str_find(location, '/');

    return slash == 0 || (slash > 0 && slash == str_find(location, ':') + 1);
}

static bool has_further_locations(const struct json *storage)
{
    struct json_iter iter = json_iter(json_get(storage, "AdditionalLocations"));
    const struct json *item;

    /* For a table of manifests, a crawler notes there which Delta table they describe. */
    if (str_ends(json_text(storage, "InputFormat"), STR(".SymlinkTextInputFormat")))
        return false;
    for (struct str location; json_next(&iter, NULL, &item);)
        if (json_as_str(item, &location) && !import_same_place(location, location_of(storage)))
            return true;
    return false;
}

/* Of a table or partition. A Delta table has its files, columns and format in its log. */
static const char *storage_defect(const struct json *storage, bool is_delta)
{
    if (!json_is(storage, JSON_OBJECT))
        return "has no storage descriptor in Glue, so nothing says where its files are";
    if (!is_of_files(location_of(storage)))
        return "has no location of files in Glue";
    if (is_delta)
        return NULL;
    if (has(storage, "SchemaReference"))
        return "takes its columns from Glue's schema registry: write the columns into its entry";
    if (json_text(json_get(storage, "SerdeInfo"), "SerializationLibrary").size == 0)
        return "has no SerDe in Glue, so nothing says how to read its files";
    if (has_further_locations(storage))
        return "has additional locations, whose rows would be missing";
    if (json_size(json_get(json_get(storage, "SkewedInfo"), "SkewedColumnValueLocationMaps")) > 0)
        return "keeps skewed values in folders of their own, whose rows would be missing";
    return NULL;
}

static bool is_view(const struct json *entry)
{
    struct str type = json_text(entry, "TableType");

    return str_eq_nocase(type, STR("VIRTUAL_VIEW")) ||
           (type.size == 0 && json_text(entry, "ViewOriginalText").size > 0);
}

static bool is_delta_table(const struct json *entry)
{
    return str_eq_nocase(parameter(entry, "table_type"), STR("delta")) ||
           str_eq_nocase(parameter(entry, SPARK_PROVIDER), STR("delta"));
}

static bool is_iceberg(const struct json *entry)
{
    return str_eq_nocase(parameter(entry, "table_type"), STR("iceberg")) ||
           str_eq_nocase(parameter(entry, "table_type"), STR("iceberg-view"));
}

static const char *table_defect(const struct json *entry)
{
    const struct json *storage = json_get(entry, "StorageDescriptor");
    struct str type = json_text(entry, "TableType");

    if (json_bool_or(entry, "IsMaterializedView", false) || str_is(type, "MATERIALIZED_VIEW"))
        return "is a materialized view, which nothing would refresh";
    if (str_eq_nocase(type, STR("GOVERNED")))
        return "is a governed table, whose files only Lake Formation knows: copy its rows";
    if (is_iceberg(entry))
        return NULL;
    if (has(entry, "ViewDefinition") || json_bool_or(entry, "IsMultiDialectView", false))
        return "is a view in Glue's own form, which engines read only from Glue: create it again";
    if (is_view(entry))
        return json_text(entry, "ViewOriginalText").size > 0 ? NULL : "is a view without a text";
    if (parameter(entry, HIVE_METADATA_LOCATION).size > 0)
        return "has a metadata file but not table_type=ICEBERG: set that parameter in Glue";
    if (property_is_true(parameter(entry, "projection.enabled")) && !is_delta_table(entry) &&
        json_size(json_get(entry, "PartitionKeys")) > 0)
        return "uses partition projection, so Glue does not know its partitions: add them, and "
               "set projection.enabled=false";
    return storage_defect(storage, is_delta_table(entry));
}

static status check_table(const struct json *entry, struct diag *diag)
{
    const char *left = glue_why_left(entry), *defect = table_defect(entry);

    if (left != NULL)
        return FAIL(diag, INVALID, "%s", left);
    if (is_in_table_bucket(parameter(entry, HIVE_METADATA_LOCATION)) ||
        is_in_table_bucket(location_of(json_get(entry, "StorageDescriptor"))))
        return FAIL(diag, INVALID, GLUE_S3_TABLES);
    return defect == NULL ? OK : FAIL(diag, INVALID, "it %s", defect);
}

static struct str note_on_guards(const struct json *entry)
{
    if (json_bool_or(entry, "IsRegisteredWithLakeFormation", false))
        return STR("Lake Formation's permissions and its filters of rows and columns do not apply "
                   "in tarn. Columns that it hides from this identity are missing");
    if (json_text(json_get(entry, "RLSProperties"), "DefaultRLSPolicy").size > 0)
        return STR("its policy of row-level security does not apply in tarn");
    return STR("");
}

status glue_check_unguarded(const struct json *entry, struct diag *diag)
{
    struct str note = note_on_guards(entry);

    return note.size == 0
               ? OK
               : FAIL(diag, INVALID, "%.*s. To import it anyway, add --yes", STR_ARG(note));
}

static struct str note_on(const struct json *entry)
{
    if (note_on_guards(entry).size > 0)
        return note_on_guards(entry);
    if (is_view(entry) && property_is_true(parameter(entry, "presto_view")))
        return STR("only Trino and Presto read this view, and its text may name the catalog "
                   "awsdatacatalog");
    return STR("");
}

/* --- the structs --- */

status glue_database(const struct json *entry, struct arena *arena, struct diag *diag,
                     struct hive_value *out)
{
    struct str location = json_text(entry, "LocationUri");
    struct buf fields;

    buf_init(&fields, arena, SIZE_MAX);
    put_text(&fields, DATABASE_NAME, entry, "Name");
    put_text(&fields, DATABASE_DESCRIPTION, entry, "Description");
    hive_put_text(&fields, DATABASE_LOCATION, location.size > 0 ? location : absent);
    put_parameters(&fields, DATABASE_PARAMETERS, entry, NULL, 0);
    return finish(&fields, diag, out);
}

status glue_table(const struct json *entry, struct arena *arena, struct diag *diag,
                  struct hive_value *out, struct str *out_note)
{
    bool is_managed = str_is(json_text(entry, "TableType"), "MANAGED_TABLE"); /* G2 */
    bool is_delta = is_delta_table(entry);
    const struct setting settings[] = {
        {"EXTERNAL", is_managed || is_view(entry) ? absent : STR("TRUE")},
        {"comment",
         parameter(entry, "comment").size > 0 ? absent : json_text(entry, "Description")},
        /* Without it, Spark and an adoption would also read the files that the log has removed. */
        {SPARK_PROVIDER, is_delta ? STR("delta") : absent}};
    struct buf fields;

    TRY(check_table(entry, diag));
    buf_init(&fields, arena, SIZE_MAX);
    put_text(&fields, TABLE_NAME, entry, "Name");
    put_text(&fields, TABLE_DATABASE, entry, "DatabaseName");
    put_text(&fields, TABLE_OWNER, entry, "Owner");
    hive_put_number(&fields, HIVE_I32, TABLE_RETENTION, json_i64_or(entry, "Retention", 0));
    /* An Iceberg table is registered by its metadata file alone. */
    if (!is_iceberg(entry)) {
        TRY(put_storage(&fields, TABLE_STORAGE, json_get(entry, "StorageDescriptor"), is_delta,
                        diag));
        TRY(put_columns(&fields, TABLE_KEYS, json_get(entry, "PartitionKeys"), diag));
    }
    put_parameters(&fields, TABLE_PARAMETERS, entry, settings, COUNTOF(settings));
    put_text(&fields, TABLE_VIEW_TEXT, entry, "ViewOriginalText");
    put_text(&fields, TABLE_VIEW_EXPANDED, entry, "ViewExpandedText");
    hive_put_text(&fields, TABLE_TYPE,
                  is_view(entry) ? STR("VIRTUAL_VIEW")
                  : is_managed   ? STR("MANAGED_TABLE")
                                 : STR("EXTERNAL_TABLE"));
    *out_note = note_on(entry);
    return finish(&fields, diag, out);
}

static status put_partition(struct buf *out, const struct json *entry, struct hive_value table,
                            struct diag *diag)
{
    const struct json *storage = json_get(entry, "StorageDescriptor");
    const struct json *values = json_get(entry, "Values");
    const char *defect = hive_is_view(table) ? NULL : storage_defect(storage, false);

    if (json_size(values) != hive_count(hive_field(table, TABLE_KEYS, HIVE_LIST)))
        defect = "does not have one value for each partition key";
    if (defect != NULL) {
        struct buf name;
        buf_init(&name, out->arena, SIZE_MAX);
        if (values != NULL)
            json_write(&name, values);
        return FAIL(diag, INVALID, "its partition %.*s %s", STR_ARG(str_cut(buf_view(&name), 200)),
                    defect);
    }
    put_texts(out, PARTITION_VALUES, values);
    hive_put_text(out, PARTITION_DATABASE, hive_text(table, TABLE_DATABASE));
    hive_put_text(out, PARTITION_TABLE, hive_text(table, TABLE_NAME));
    TRY(put_storage(out, PARTITION_STORAGE, storage, false, diag));
    put_parameters(out, PARTITION_PARAMETERS, entry, NULL, 0);
    hive_put_end(out);
    return OK;
}

status glue_partition_list(const struct json *page, struct hive_value table, struct arena *arena,
                           struct diag *diag, struct hive_value *out)
{
    const struct json *entry;
    struct hive_value holder;
    struct buf fields;

    buf_init(&fields, arena, SIZE_MAX);
    struct hive_items list = hive_list_begin(&fields, 1, HIVE_STRUCT);
    for (struct json_iter iter = json_iter(page); json_next(&iter, NULL, &entry); list.count++)
        TRY(put_partition(&fields, entry, table, diag));
    hive_items_end(&fields, list);
    TRY(finish(&fields, diag, &holder));
    *out = hive_field(holder, 1, HIVE_LIST);
    return OK;
}
