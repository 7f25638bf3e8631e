/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tables_read.c - tables and views as Hive's clients expect them, and their lists.
 */
#include "server/api/clients.h"
#include "server/api/hive/hive_call.h"
#include "server/api/published.h"
#include "server/background/meter/loads.h"
#include "server/background/meter/reads.h"
#include "state/access/passwords.h"
#include "state/catalog/followed/behind.h"
#include "table/hive/avro_columns.h"
#include "table/hive/types.h"

enum { SCRATCH_BYTES = 1 << 30, KEPT_BYTES = 256 << 10 };

#define AVRO_SCHEMA "avro.schema.literal"
#define PROVIDER "spark.sql.sources.provider"

/* --- one table --- */

/* Its clients get only the names of files, and a warehouse may publish after its answers. Iceberg's
 * clients and Delta's ask the same question. So a table whose Delta log would give older rows is
 * not refused, but loses the marks by which Delta's clients know it. */
static status check_files(struct hive_call *self, struct catalog_hive_summary *summary)
{
    const struct catalog_ident ident = {&self->table.database, 1, self->table.name};
    struct published_delta newest = {.file = STR("")};
    struct arena *arena = self->context.arena;
    struct api *api = self->call.api;

    if (summary->has_delta_log)
        TRY(published_find_delta(&self->context, self->table.warehouse, self->table.id, &newest));
    if (!summary->is_in_outbox && newest.file.size == 0)
        return OK;
    self->must_block = true;
    if (!self->may_block)
        return (status){STATUS_UNAVAILABLE};
    uint64_t since_ns = api->env->ops->monotonic_ns(api->env);
    if (summary->is_in_outbox)
        TRY(published_await(api, &self->warehouse, summary->metadata_location,
                            "The table's newest metadata file", since_ns, arena, self->diag));
    if (newest.file.size == 0)
        return OK;
    status checked =
        published_check_delta(api, &self->warehouse, &ident, &newest, since_ns, arena, self->diag);
    if (checked.code != STATUS_UNPROCESSABLE)
        return checked;
    diag_reset(self->diag);
    summary->has_delta_log = false;
    return OK;
}

static void put_storage(struct buf *out, const struct catalog_hive_summary *summary)
{
    hive_put_head(out, HIVE_STRUCT, TABLE_STORAGE);
    hive_put_iceberg_columns(out, STORAGE_COLUMNS, summary->schema);
    hive_put_text(out, STORAGE_LOCATION, summary->location);
    hive_put_text(out, STORAGE_INPUT_FORMAT, STR("org.apache.hadoop.mapred.FileInputFormat"));
    hive_put_text(out, STORAGE_OUTPUT_FORMAT, STR("org.apache.hadoop.mapred.FileOutputFormat"));
    hive_put_number(out, HIVE_BOOL, STORAGE_COMPRESSED, 0);
    hive_put_number(out, HIVE_I32, STORAGE_BUCKETS, 0);
    hive_put_head(out, HIVE_STRUCT, STORAGE_SERDE);
    hive_put_text(out, SERDE_LIBRARY, STR("org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe"));
    struct hive_items parameters = hive_map_begin(out, SERDE_PARAMETERS);
    if (summary->has_delta_log) /* where Delta's connectors look */
        hive_map_put(out, &parameters, STR("path"), summary->location);
    hive_items_end(out, parameters);
    hive_put_end(out);
    (void)hive_list_begin(out, STORAGE_BUCKET_COLUMNS, HIVE_TEXT);
    (void)hive_list_begin(out, STORAGE_SORT_COLUMNS, HIVE_STRUCT);
    (void)hive_map_begin(out, STORAGE_PARAMETERS);
    hive_put_end(out);
}

bool hive__is_own_parameter(struct str name)
{
    return str_is(name, "table_type") || str_is(name, "EXTERNAL") || str_is(name, PROVIDER) ||
           str_is(name, HIVE_METADATA_LOCATION) || str_is(name, HIVE_PREVIOUS_LOCATION) ||
           str_is(name, "delta-log.state");
}

/* Delta's writers must still find a table that is behind, since their next commit may mend it. So
 * the reason takes the place of its type: Iceberg's clients refuse the table, and quote that. */
static void put_type(struct buf *out, struct hive_items *map, const struct json *properties)
{
    struct diag why = {.count = 0};
    status current = followed_check_current(properties, &why);

    hive_map_put(out, map, STR("table_type"),
                 is_ok(current) ? STR("ICEBERG") : str_from(diag_message(&why, current.code)));
}

static void put_parameters(struct buf *out, const struct catalog_hive_summary *summary,
                           bool is_view)
{
    struct hive_items map = hive_map_begin(out, TABLE_PARAMETERS);
    const struct json *value;
    struct str name, text;

    for (struct json_iter iter = json_iter(summary->properties); json_next(&iter, &name, &value);)
        if (!hive__is_own_parameter(name) && json_as_str(value, &text))
            hive_map_put(out, &map, name, text);
    if (is_view)
        hive_map_put(out, &map, STR("table_type"), STR("ICEBERG-VIEW"));
    else
        put_type(out, &map, summary->properties);
    hive_map_put(out, &map, STR(HIVE_METADATA_LOCATION), summary->metadata_location);
    hive_map_put(out, &map, STR("EXTERNAL"), STR("TRUE"));
    if (summary->has_delta_log)
        hive_map_put(out, &map, STR(PROVIDER), STR("delta"));
    hive_items_end(out, map);
}

static status put_iceberg(struct hive_call *self, bool awaits_file, struct buf *out)
{
    bool is_view = self->table.object == CATALOG_HIVE_VIEW;
    struct catalog_hive_summary summary;

    TRY(catalog_hive_summarize(&self->context, &self->table, &summary));
    if (awaits_file)
        TRY(check_files(self, &summary));
    struct str owner = json_str_or(summary.properties, "owner", STR("tarn"));
    hive_put_text(out, TABLE_OWNER, owner);
    for (int id = TABLE_CREATED; id <= TABLE_RETENTION; id++)
        hive_put_number(out, HIVE_I32, id, 0);
    put_storage(out, &summary);
    (void)hive_list_begin(out, TABLE_KEYS, HIVE_STRUCT);
    put_parameters(out, &summary, is_view);
    if (is_view) {
        hive_put_text(out, TABLE_VIEW_TEXT, summary.sql);
        hive_put_text(out, TABLE_VIEW_EXPANDED, summary.sql);
    }
    hive_put_text(out, TABLE_TYPE, is_view ? STR("VIRTUAL_VIEW") : STR("EXTERNAL_TABLE"));
    return OK;
}

status hive__write_table(struct hive_call *self, bool awaits_file, struct buf *out)
{
    const struct catalog_hive_table *table = &self->table;

    hive_put_text(out, TABLE_NAME, table->name);
    hive_put_text(out, TABLE_DATABASE, table->database);
    if (table->object == CATALOG_HIVE_OWN)
        TRY(hive__write_readable_row(self, out));
    else
        TRY(put_iceberg(self, awaits_file, out));
    hive_put_text(out, TABLE_CATALOG, table->catalog);
    hive_put_number(out, HIVE_I64, TABLE_ID, (int64_t)table->id);
    hive_put_end(out);
    return OK;
}

/* Hive's clients bring keys of their own, so each load may lead to the rows. */
static void count_load(struct hive_call *self)
{
    const struct catalog_hive_table *table = &self->table;
    const struct catalog_ident name = {&table->database, 1, table->name};
    loads_note(self->call.api->loads, (struct usage_resource){table->warehouse, table->id},
               (struct load_counts){.loads = 1});
    reads_note(self->call.api->reads,
               &(struct read_event){table->warehouse, table->id, &name,
                                    self->access.is_enforced ? self->access.user : STR(""),
                                    STR("Hive Metastore client"), READER_LOADS,
                                    clients_recognize(self->call.exchange).only_inspects});
}

status hive__get_table(struct hive_call *self)
{
    TRY(hive__take_names(self));
    TRY(hive__find(self, CATALOG_TABLE_LOAD));
    if (self->table.object != CATALOG_HIVE_VIEW)
        count_load(self);
    hive_put_head(&self->out, HIVE_STRUCT, self->result);
    TRY(hive__write_table(self, true, &self->out));
    return hive__attach_statistics(self, TABLE_STATISTICS, STR(""));
}

status hive__has_own_changes(struct hive_call *self)
{
    bool has_some = false;

    TRY(hive__take_names(self));
    TRY(hive__find(self, CATALOG_TABLE_LOAD));
    TRY(catalog_hive_has_own_changes(&self->context, &self->table, &has_some));
    hive_put_number(&self->out, HIVE_BOOL, self->result, has_some);
    return OK;
}

/* The columns of an Avro table follow from its schema. */
static status columns_of(struct hive_call *self, struct hive_value table, struct hive_value *out)
{
    struct hive_value storage = hive_field(table, TABLE_STORAGE, HIVE_STRUCT);
    struct hive_value serde = hive_field(storage, STORAGE_SERDE, HIVE_STRUCT);
    struct str text = hive_parameter(table, AVRO_SCHEMA);
    struct buf avro = hive__buf(self), lower = hive__buf(self);
    const struct json *schema;

    *out = hive_field(storage, STORAGE_COLUMNS, HIVE_LIST);
    if (!str_ends(hive_text(serde, SERDE_LIBRARY), STR("AvroSerDe")))
        return OK;
    if (text.size == 0)
        text = hive_lookup(hive_field(serde, SERDE_PARAMETERS, HIVE_MAP), AVRO_SCHEMA);
    if (text.size == 0 || str_is(text, "none"))
        return hive_count(*out) > 0
                   ? OK
                   : FAIL(self->diag, INVALID,
                          "The table has no stored columns, and tarn does not open "
                          "avro.schema.url. Put the schema into " AVRO_SCHEMA);
    TRY(json_parse_document(self->arena, text, self->diag, &schema));
    TRY(hive_put_avro_columns(&avro, 1, schema, self->arena, self->diag));
    TRY(buf_finish(&avro, "the columns", self->diag));
    hive_put_columns(&lower, 1, hive_field(hive_struct_of(buf_view(&avro)), 1, HIVE_LIST));
    *out = hive_field(hive_struct_of(buf_view(&lower)), 1, HIVE_LIST);
    return buf_finish(&lower, "the columns", self->diag);
}

static status put_columns(struct hive_call *self, bool with_keys)
{
    struct buf bytes = hive__buf(self);
    struct hive_value column;
    struct str folder;

    TRY(hive__take_names(self));
    TRY(hive__database_folder(self, &folder));
    TRY(hive__find(self, CATALOG_TABLE_LOAD));
    TRY(hive__write_table(self, false, &bytes));
    TRY(buf_finish(&bytes, "a table", self->diag));
    struct hive_value table = hive_struct_of(buf_view(&bytes));
    struct hive_value lists[] = {{HIVE_ABSENT}, hive_field(table, TABLE_KEYS, HIVE_LIST)};
    TRY(columns_of(self, table, &lists[0]));
    struct hive_items list = hive_list_begin(&self->out, self->result, HIVE_STRUCT);
    for (size_t i = 0; i < (with_keys ? 2U : 1U); i++)
        for (struct hive_iter iter = hive_iter(lists[i]); hive_next(&iter, &column); list.count++)
            buf_str(&self->out, column.bytes);
    hive_items_end(&self->out, list);
    return OK;
}

status hive__get_fields(struct hive_call *self)
{
    return put_columns(self, false);
}

status hive__get_schema(struct hive_call *self)
{
    return put_columns(self, true);
}

/* --- lists --- */

status hive__list_tables_here(struct hive_call *self, struct buf *out)
{
    struct catalog_request tables = hive__request(self, CATALOG_TABLE_LIST);
    struct catalog_request views = hive__request(self, CATALOG_VIEW_LIST);
    status result = self->table.database.size == 0 ? (status){STATUS_NO_SUCH_NAMESPACE}
                                                   : hive__check(self, &tables);

    if (is_ok(result))
        result = hive__check(self, &views);
    if (is_ok(result))
        result = catalog_hive_list(&self->context, self->warehouse.id, self->table.database,
                                   tables.filter, views.filter, out);
    if (status_class_of(result.code) != CLASS_NOT_FOUND)
        return result;
    diag_reset(self->diag); /* a missing database lists as empty */
    return OK;
}

status hive__list_tables(struct hive_call *self, struct buf *out)
{
    for (size_t i = 0; i < self->member_count; i++) {
        hive__use(self, &self->members[i]);
        TRY(hive__list_tables_here(self, out));
    }
    return OK;
}

/* What a list takes from each table. It gets the table's struct if it `looks_inside`. */
struct listing {
    status (*take)(struct hive_call *self, struct listing *listing, struct hive_value table);
    struct str pattern; /* data == NULL: any */
    bool looks_inside, awaits_files;
    struct hive_items items;
    int64_t max;
    struct hive_filter *filter;
};

static status take_inside(struct hive_call *self, struct listing *listing)
{
    struct buf bytes = hive__buf(self);
    status found = hive__find(self, CATALOG_TABLE_LOAD);

    if (found.code == STATUS_NO_SUCH_TABLE || found.code == STATUS_DENIED) {
        diag_reset(self->diag);
        return OK;
    }
    TRY(found);
    if (self->table.object != CATALOG_HIVE_VIEW && listing->awaits_files)
        count_load(self);
    TRY(hive__write_table(self, listing->awaits_files, &bytes));
    TRY(buf_finish(&bytes, "a table", self->diag));
    /* Each table of a list has its own privileges, and a filter must not test a hidden value. */
    if (self->hides_passwords)
        passwords_hide_in_thrift(&bytes, hive_struct_of(buf_view(&bytes)));
    self->hides_passwords = false;
    return listing->take(self, listing, hive_struct_of(buf_view(&bytes)));
}

/* Each table's memory is freed before the next, so a list needs only that of its answer. */
static status visit(struct hive_call *self, struct listing *listing, const struct buf *names)
{
    struct http_exchange *exchange = self->call.exchange;
    struct arena *lasting = self->arena, scratch;
    status result = OK;

    TRY(hive_pattern_check(listing->pattern, false, self->diag));
    arena_init(&scratch, lasting->allocator, SCRATCH_BYTES);
    self->arena = self->context.arena = exchange->arena = &scratch;
    for (size_t i = 0; is_ok(result) && i < BUF_COUNT(*names, struct catalog_hive_name); i++) {
        self->table.name = BUF_ITEMS(*names, struct catalog_hive_name)[i].name;
        if (listing->items.count == listing->max ||
            (listing->pattern.data != NULL &&
             !hive_pattern_matches(listing->pattern, self->table.name)))
            continue;
        result = listing->looks_inside ? take_inside(self, listing)
                                       : listing->take(self, listing, (struct hive_value){0});
        arena_rewind(&scratch, KEPT_BYTES);
    }
    self->arena = self->context.arena = exchange->arena = lasting;
    arena_deinit(&scratch);
    hive_items_end(&self->out, listing->items);
    return result;
}

static bool has_wanted_type(const struct hive_call *self, struct hive_value table)
{
    struct hive_value wanted = hive__argument(self, 'y'), one;
    struct str type = hive_text(table, TABLE_TYPE);

    for (struct hive_iter iter = hive_iter(wanted); hive_next(&iter, &one);)
        if (str_eq(hive_as_text(one), type))
            return true;
    return wanted.type == HIVE_TEXT ? str_eq(hive_as_text(wanted), type) : hive_count(wanted) == 0;
}

static status take_name(struct hive_call *self, struct listing *listing, struct hive_value table)
{
    if (!has_wanted_type(self, table))
        return OK;
    hive_put_item(&self->out, self->table.name);
    listing->items.count++;
    return OK;
}

status hive__get_tables(struct hive_call *self)
{
    struct listing listing = {take_name, hive__text(self, 'f'), hive__text(self, 'y').data != NULL,
                              .items = hive_list_begin(&self->out, self->result, HIVE_TEXT),
                              .max = -1};
    struct buf names = hive__buf(self);
    status named = hive__take_names(self);

    if (named.code == STATUS_NO_SUCH_WAREHOUSE && !str_is(self->table.catalog, HIVE_CATALOG))
        return OK;
    TRY(named);
    TRY(hive__list_tables(self, &names));
    return visit(self, &listing, &names);
}

static status take_extended(struct hive_call *self, struct listing *listing,
                            struct hive_value table)
{
    enum { READ_AND_WRITE = 8 };

    (void)table;
    hive_put_text(&self->out, 1, self->table.name);
    hive_put_number(&self->out, HIVE_I32, 2, READ_AND_WRITE);
    hive_put_end(&self->out);
    listing->items.count++;
    return OK;
}

status hive__get_tables_ext(struct hive_call *self)
{
    int64_t max = hive_as_number(hive__argument(self, 'm'), 0);
    struct listing listing = {take_extended, hive__text(self, 'f'),
                              .items = hive_list_begin(&self->out, self->result, HIVE_STRUCT),
                              .max = max > 0 ? max : -1};
    struct buf names = hive__buf(self);

    TRY(hive__take_names(self));
    TRY(hive__list_tables(self, &names));
    return visit(self, &listing, &names);
}

static status take_whole(struct hive_call *self, struct listing *listing, struct hive_value table)
{
    listing->items.count++;
    return hive__project(self, hive__argument(self, 'o'), table);
}

status hive__get_table_objects(struct hive_call *self)
{
    struct listing listing = {take_whole,
                              hive__text(self, 'f'),
                              true,
                              true,
                              hive_list_begin(&self->out, self->result, HIVE_STRUCT),
                              -1};
    struct hive_value given = hive__argument(self, 'n'), name;
    struct buf names = hive__buf(self);
    struct str folder;

    if (given.type == HIVE_ABSENT && listing.pattern.data == NULL)
        return THROW(self, 'O', "cannot find null tables");
    if (hive__text(self, 'd').data == NULL)
        return THROW(self, 'D', "DB name is null or empty");
    TRY(hive__take_names(self));
    TRY(hive__database_folder(self, &folder));
    if (given.type == HIVE_ABSENT)
        TRY(hive__list_tables(self, &names));
    for (struct hive_iter iter = hive_iter(given); hive_next(&iter, &name);) {
        struct catalog_hive_name one = {hive_normal_name(self->arena, hive_as_text(name))};
        if (one.name.data == NULL)
            return NO_MEMORY(self->diag);
        buf_append(&names, &one, sizeof(one));
    }
    TRY(buf_finish(&names, "a list", self->diag));
    catalog_hive_sort(&names);
    return visit(self, &listing, &names);
}

static status take_meta(struct hive_call *self, struct listing *listing, struct hive_value table)
{
    const struct str fields[] = {self->table.database,         self->table.name,
                                 hive_text(table, TABLE_TYPE), hive_parameter(table, "comment"),
                                 self->table.catalog,          hive_text(table, TABLE_OWNER)};

    if (!has_wanted_type(self, table))
        return OK;
    for (size_t i = 0; i < COUNTOF(fields); i++)
        hive_put_text(&self->out, (int)i + 1, fields[i]);
    hive_put_end(&self->out);
    listing->items.count++;
    return OK;
}

status hive__get_table_meta(struct hive_call *self)
{
    struct listing listing = {take_meta, hive__text(self, 'f'), true,
                              .items = hive_list_begin(&self->out, self->result, HIVE_STRUCT),
                              .max = -1};
    struct buf databases = hive__buf(self), names = hive__buf(self);
    status listed = hive__list_databases(self, hive__text(self, 'n'), &databases);

    if (listed.code != STATUS_NO_SUCH_WAREHOUSE || str_is(self->table.catalog, HIVE_CATALOG))
        TRY(listed);
    for (size_t i = 0; i < BUF_COUNT(databases, struct catalog_hive_name); i++) {
        self->table.database = BUF_ITEMS(databases, struct catalog_hive_name)[i].name;
        buf_clear(&names);
        TRY(hive__list_tables(self, &names));
        TRY(visit(self, &listing, &names));
    }
    return OK;
}

static status value_of(struct hive_call *self, struct hive_value table, struct str key,
                       struct str *out)
{
    const struct str parameter = STR("hive_filter_field_params__");

    if (str_is(key, "hive_filter_field_owner__"))
        *out = hive_text(table, TABLE_OWNER);
    else if (str_is(key, "hive_filter_field_tableName__"))
        *out = hive_text(table, TABLE_NAME);
    else if (str_is(key, "hive_filter_field_tableType__"))
        *out = hive_text(table, TABLE_TYPE);
    else if (str_is(key, "hive_filter_field_last_access__"))
        *out = arena_printf(self->arena, "%lld", (long long)hive_number(table, TABLE_ACCESSED, 0));
    else if (!str_starts(key, parameter))
        return FAIL(self->diag, INVALID, "Invalid key name in filter: %.*s",
                    STR_ARG(str_cut(key, 200)));
    else if ((key = arena_copy(self->arena, str_from_pos(key, parameter.size))).data == NULL)
        return NO_MEMORY(self->diag);
    else
        *out = hive_parameter(table, key.data);
    return OK;
}

static status take_if_it_passes(struct hive_call *self, struct listing *listing,
                                struct hive_value table)
{
    struct hive_filter *filter = listing->filter;
    struct str values[HIVE_KEYS_MAX];

    for (size_t i = 0; i < filter->key_count; i++)
        TRY(value_of(self, table, filter->keys[i].name, &values[i]));
    return hive_filter_test(filter, values, filter->key_count) == HIVE_TRUE
               ? take_name(self, listing, table)
               : OK;
}

status hive__filter_tables(struct hive_call *self)
{
    struct hive_filter filter = {.is_for_tables = true};
    struct listing listing = {take_if_it_passes, .looks_inside = true,
                              .items = hive_list_begin(&self->out, self->result, HIVE_TEXT),
                              .max = hive_as_number(hive__argument(self, 'm'), -1),
                              .filter = &filter};
    struct buf names = hive__buf(self);

    self->thrown = 'D';
    TRY(hive__take_names(self));
    self->thrown = 0;
    if (hive__text(self, 'f').data == NULL)
        return THROW(self, 'O', "cannot apply null filter");
    TRY(hive_filter_parse(&filter, hive__text(self, 'f'), self->arena, self->diag));
    TRY(hive__list_tables(self, &names));
    return visit(self, &listing, &names);
}
