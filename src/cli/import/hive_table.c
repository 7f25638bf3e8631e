/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hive_table.c - copies one table of a Hive Metastore, with its partitions.
 *
 * H1  A table has the parameter UNFINISHED until it has all its partitions. The next run completes
 *     such a table. Any other is only compared, unless --overwrite is given: a partition that was
 *     dropped in tarn must not come back.
 * H2  No call deletes a file.
 * H3  A new table is marked as imported, since the old Metastore may still use its files.
 */
#include "base/id_set.h"
#include "base/property.h"
#include "cli/import/hive.h"

#define UNFINISHED "tarn.import.unfinished"

enum { BATCH = 1000, NO_SUCH_TABLE_FIELD = 2, SCRATCH_BYTES = 1 << 30 };
static const struct str absent = {NULL, 0};

static struct hive_question about(const struct hive_import *self, struct hive_link *link,
                                  const char *method, struct arena *arena)
{
    return hive_ask_begin(link, method, self->database, self->name, arena);
}

/* Begins the one struct that the method takes, with the table's names. */
static struct hive_question request_about(const struct hive_import *self, struct hive_link *link,
                                          const char *method, struct arena *arena)
{
    struct hive_question ask = hive_ask_begin(link, method, absent, absent, arena);

    hive_put_head(&ask.out, HIVE_STRUCT, 1);
    hive_put_text(&ask.out, 1, self->database);
    hive_put_text(&ask.out, 2, self->name);
    return ask;
}

/* *out is absent if there is no such table. Hive has get_table only until 4.0.0. */
static status get_table(struct hive_import *self, struct hive_link *link, struct hive_value *out)
{
    struct hive_question ask = about(self, link, "get_table", self->arena);
    status result = hive_ask(&ask, self->diag, out);

    if (result.code == STATUS_NOT_IMPLEMENTED) {
        diag_reset(self->diag);
        ask = request_about(self, link, "get_table_req", self->arena);
        hive_put_end(&ask.out);
        result = hive_ask(&ask, self->diag, out);
        *out = is_ok(result) ? hive_field(*out, 1, HIVE_STRUCT) : *out;
    }
    if (ask.thrown != NO_SUCH_TABLE_FIELD)
        return result;
    diag_reset(self->diag);
    *out = (struct hive_value){HIVE_ABSENT};
    return OK;
}

/* --- comparing --- */

static bool has_same(struct hive_value a, struct hive_value b, int id, enum hive_type type)
{
    a = hive_field(a, id, type);
    b = hive_field(b, id, type);
    return type == HIVE_TEXT ? str_eq(hive_as_text(a), hive_as_text(b))
                             : hive_count(a) + hive_count(b) == 0 || hive_equal(a, b);
}

/* What decides which rows an engine reads. */
static bool is_same_storage(struct hive_value a, struct hive_value b)
{
    struct hive_value x = hive_field(a, STORAGE_SERDE, HIVE_STRUCT);
    struct hive_value y = hive_field(b, STORAGE_SERDE, HIVE_STRUCT);

    return import_same_place(hive_text(a, STORAGE_LOCATION), hive_text(b, STORAGE_LOCATION)) &&
           has_same(a, b, STORAGE_COLUMNS, HIVE_LIST) &&
           has_same(a, b, STORAGE_INPUT_FORMAT, HIVE_TEXT) &&
           has_same(x, y, SERDE_LIBRARY, HIVE_TEXT) && has_same(x, y, SERDE_PARAMETERS, HIVE_MAP);
}

static bool is_same_table(struct hive_value wanted, struct hive_value there)
{
    struct hive_value value, other;

    for (struct hive_iter iter = hive_iter(hive_field(wanted, TABLE_PARAMETERS, HIVE_MAP));
         hive_next(&iter, &value);) {
        bool is_there = hive_is_statistic(hive_as_text(iter.key));
        for (struct hive_iter in = hive_iter(hive_field(there, TABLE_PARAMETERS, HIVE_MAP));
             !is_there && hive_next(&in, &other);)
            is_there = hive_equal(iter.key, in.key) && hive_equal(value, other);
        if (!is_there)
            return false;
    }
    return is_same_storage(hive_field(wanted, TABLE_STORAGE, HIVE_STRUCT),
                           hive_field(there, TABLE_STORAGE, HIVE_STRUCT)) &&
           has_same(wanted, there, TABLE_KEYS, HIVE_LIST) &&
           has_same(wanted, there, TABLE_VIEW_TEXT, HIVE_TEXT);
}

/* --- partitions --- */

struct copy {
    struct hive_import *import;
    bool was_there, writes;
    size_t differences;
    struct id_set seen; /* names, or the partitions of one batch by their values */
    struct arena scratch;
};

static status get_names(struct hive_import *self, struct hive_link *link, struct hive_value *out)
{
    struct hive_question ask = about(self, link, "get_partition_names", self->arena);

    hive_put_number(&ask.out, HIVE_I16, 3, -1);
    return hive_ask(&ask, self->diag, out);
}

static status drop_others(struct copy *copy, struct hive_value names)
{
    struct hive_import *self = copy->import;
    struct hive_value there, name, ignored;

    TRY(get_names(self, self->target, &there));
    for (struct hive_iter iter = hive_iter(names); hive_next(&iter, &name);)
        TRY(id_set_add(&copy->seen, hash128(name.bytes, 0), self->diag, NULL, NULL));
    for (struct hive_iter iter = hive_iter(there); hive_next(&iter, &name);) {
        if (id_set_find(&copy->seen, hash128(name.bytes, 0)) != NULL)
            continue;
        copy->differences++;
        arena_reset(&copy->scratch);
        struct hive_question ask =
            about(self, self->target, "drop_partition_by_name", &copy->scratch);
        hive_put_value(&ask.out, 3, name);
        /* Set deleteData to false, since an import must never delete a file (H2). */
        hive_put_number(&ask.out, HIVE_BOOL, 4, false);
        if (copy->writes)
            TRY(hive_ask(&ask, self->diag, &ignored));
    }
    return OK;
}

/* Takes the next names from `names`. */
static status get_batch(struct copy *copy, struct hive_link *link, struct hive_iter *names,
                        struct hive_value *out)
{
    struct hive_question ask = about(copy->import, link, "get_partitions_by_names", &copy->scratch);
    struct hive_items list = hive_list_begin(&ask.out, 3, HIVE_TEXT);

    for (struct hive_value name; list.count < BATCH && hive_next(names, &name); list.count++)
        hive_put_item(&ask.out, hive_as_text(name));
    hive_items_end(&ask.out, list);
    return hive_ask(&ask, copy->import->diag, out);
}

static struct hash128 id_of(struct hive_value partition)
{
    return hash128(hive_field(partition, PARTITION_VALUES, HIVE_LIST).bytes, 0);
}

static status copy_batch(struct copy *copy, struct hive_iter *names)
{
    struct hive_import *self = copy->import;
    struct hive_question add =
        request_about(self, self->target, "add_partitions_req", &copy->scratch);
    struct hive_question alter = about(self, self->target, "alter_partitions", &copy->scratch);
    struct hive_items added = hive_list_begin(&add.out, 3, HIVE_STRUCT);
    struct hive_items altered = hive_list_begin(&alter.out, 3, HIVE_STRUCT);
    struct hive_value wanted, there = {HIVE_ABSENT}, one, *known;
    struct hive_iter again = *names;

    TRY(get_batch(copy, self->source, names, &wanted));
    if (copy->was_there)
        TRY(get_batch(copy, self->target, &again, &there));
    for (struct hive_iter iter = hive_iter(there); hive_next(&iter, &one); *known = one)
        TRY(id_set_add(&copy->seen, id_of(one), self->diag, (void *)&known, NULL));
    for (struct hive_iter iter = hive_iter(wanted); hive_next(&iter, &one);) {
        known = id_set_find(&copy->seen, id_of(one));
        if (known != NULL && is_same_storage(hive_field(one, PARTITION_STORAGE, HIVE_STRUCT),
                                             hive_field(*known, PARTITION_STORAGE, HIVE_STRUCT)))
            continue;
        struct buf *out = known == NULL ? &add.out : &alter.out;
        hive_put_fields(out, one, HIVE_BIT(PARTITION_CATALOG));
        hive_put_end(out);
        (known == NULL ? &added : &altered)->count++;
    }
    self->run->partitions += hive_count(wanted);
    copy->differences += added.count + altered.count;
    hive_items_end(&alter.out, altered);
    hive_items_end(&add.out, added);
    hive_put_number(&add.out, HIVE_BOOL, 4, true);  /* ifNotExists: an answer may have been lost */
    hive_put_number(&add.out, HIVE_BOOL, 5, false); /* needResult */
    hive_put_end(&add.out);
    if (copy->writes && added.count > 0)
        TRY(hive_ask(&add, self->diag, &one));
    return copy->writes && altered.count > 0 ? hive_ask(&alter, self->diag, &one) : OK;
}

static status copy_partitions(struct copy *copy)
{
    struct hive_import *self = copy->import;
    struct hive_value names;
    status result = OK;

    TRY(get_names(self, self->source, &names));
    if (!copy->was_there && !copy->writes) {
        self->run->partitions += hive_count(names);
        return OK;
    }
    copy->seen = (struct id_set){allocator_heap(), sizeof(struct hive_value)};
    arena_init(&copy->scratch, allocator_heap(), SCRATCH_BYTES);
    if (copy->was_there)
        result = drop_others(copy, names);
    for (struct hive_iter iter = hive_iter(names); is_ok(result) && iter.left > 0;) {
        id_set_deinit(&copy->seen);
        copy->seen = (struct id_set){allocator_heap(), sizeof(struct hive_value)};
        arena_reset(&copy->scratch);
        result = copy_batch(copy, &iter);
    }
    id_set_deinit(&copy->seen);
    arena_deinit(&copy->scratch);
    return result;
}

/* --- the table --- */

/* The table with one more parameter, in tarn's default catalog. */
static struct hive_value with(struct hive_import *self, struct hive_value table, const char *name,
                              const char *value)
{
    struct buf out;

    buf_init(&out, self->arena, SIZE_MAX);
    hive_put_fields(&out, table, HIVE_BIT(TABLE_PARAMETERS) | HIVE_BIT(TABLE_CATALOG));
    hive_put_map_with(&out, TABLE_PARAMETERS, hive_field(table, TABLE_PARAMETERS, HIVE_MAP), name,
                      str_from(value));
    hive_put_end(&out);
    return hive_struct_of(buf_view(&out));
}

static struct str without_scheme(struct str location)
{
    location = str_from_pos(location, (size_t)(str_find(location, ':') + 1));
    while (str_starts(location, STR("/")))
        location = str_from_pos(location, 1);
    return location;
}

/* tarn reads and deletes files only in its warehouse. */
static status is_in_warehouse(struct hive_import *self, bool *out)
{
    struct hive_question ask = hive_ask_begin(self->target, "get_config_value",
                                              STR("metastore.warehouse.dir"), STR(""), self->arena);
    struct hive_value folder;

    TRY(hive_ask(&ask, self->diag, &folder));
    struct str top = without_scheme(hive_as_text(folder)), path = without_scheme(self->location);
    *out = !str_starts(self->location, STR("hdfs:")) && str_starts(path, top) &&
           str_starts(str_from_pos(path, top.size), STR("/"));
    return OK;
}

static status put_table(struct hive_import *self, struct hive_value table, bool is_there)
{
    struct hive_question ask =
        is_there ? about(self, self->target, "alter_table", self->arena)
                 : hive_ask_begin(self->target, "create_table_with_environment_context", absent,
                                  absent, self->arena);

    hive_put_value(&ask.out, is_there ? 3 : 1, table);
    /* Mark the table as imported, since the old Metastore may still use its files (H3). */
    if (!is_there) {
        hive_put_head(&ask.out, HIVE_STRUCT, 2);
        struct hive_items settings = hive_map_begin(&ask.out, 1);
        hive_map_put(&ask.out, &settings, STR(HIVE_IMPORTED), STR("true"));
        hive_items_end(&ask.out, settings);
        hive_put_end(&ask.out);
    }
    return hive_ask(&ask, self->diag, &table);
}

static status copy_table(struct hive_import *self, struct hive_value table, struct hive_value there)
{
    bool is_there = there.type != HIVE_ABSENT;
    /* A table that an earlier run left unfinished counts as new, so it gets completed (H1). */
    bool is_new = !is_there || hive_parameter(there, UNFINISHED).data != NULL;
    bool may_change = is_new || self->run->overwrite;
    bool has_keys = hive_count(hive_field(table, TABLE_KEYS, HIVE_LIST)) > 0;
    bool is_same = !is_new && is_same_table(table, there);
    struct copy copy = {self, is_there, may_change && !self->run->dry_run};

    if (is_there && !has_same(table, there, TABLE_KEYS, HIVE_LIST) && may_change)
        return FAIL(self->diag, INVALID,
                    "it has other partition keys in tarn: make it external there, drop it, and "
                    "import again");
    if (copy.writes && !is_same)
        TRY(put_table(self, has_keys ? with(self, table, UNFINISHED, "true") : table, is_there));
    if (has_keys && (is_same || may_change))
        TRY(copy_partitions(&copy));
    if (copy.writes && !is_same && has_keys)
        TRY(put_table(self, table, true));
    self->outcome = is_new                             ? IMPORT_REGISTERED
                    : is_same && copy.differences == 0 ? IMPORT_SAME
                    : may_change                       ? IMPORT_REPLACED
                                                       : IMPORT_DIFFERENT;
    if (self->outcome == IMPORT_DIFFERENT)
        self->reason =
            is_same ? arena_printf(self->arena,
                                   "%zu of its partitions differ in tarn; --overwrite takes the "
                                   "Metastore's",
                                   copy.differences)
                    : STR("its definition differs in tarn; --overwrite takes the Metastore's");
    return OK;
}

static status take_own(struct hive_import *self, struct hive_value table, bool is_inside)
{
    struct hive_value there;

    self->kind_name = hive_is_view(table) ? "hive-view" : "hive-table";
    if (property_is_true(hive_parameter(table, "transactional")))
        return FAIL(self->diag, INVALID,
                    "it is an ACID table of Hive: copy its rows into an Iceberg table");
    table = with(self, table, UNFINISHED, NULL);
    if (hive_owns_files(table) && !is_inside) {
        table = with(self, with(self, table, "EXTERNAL", "TRUE"), "external.table.purge", NULL);
        self->reason = STR("it is external here, since it lies outside the warehouse: a drop keeps "
                           "its files");
    }
    TRY(get_table(self, self->target, &there));
    if (hive_format_of(there) == HIVE_OWN_FORMAT)
        return copy_table(self, table, there);
    self->outcome =
        hive_parameter(there, "adopted-from").size > 0 ? IMPORT_AHEAD : IMPORT_DIFFERENT;
    self->reason = STR("in tarn it is an Iceberg table");
    return OK;
}

status hive_import_table(struct hive_import *self, struct str name)
{
    struct hive_value table;
    struct name levels;
    bool is_inside = false;

    TRY(name_parse_object(self->arena, name, self->diag, &levels));
    self->database = levels.levels[0];
    self->name = levels.levels[1];
    TRY(get_table(self, self->source, &table));
    if (table.type == HIVE_ABSENT)
        return FAIL(self->diag, NOT_FOUND, "it is gone from the source since it was listed");
    enum hive_format format = hive_format_of(table);
    self->location = format == HIVE_OWN_FORMAT ? hive_location(table)
                                               : hive_parameter(table, HIVE_METADATA_LOCATION);
    TRY(is_in_warehouse(self, &is_inside));
    if (format == HIVE_OWN_FORMAT)
        return take_own(self, table, is_inside);
    self->kind = format == HIVE_ICEBERG_VIEW ? CATALOG_OBJECT_VIEW : CATALOG_OBJECT_TABLE;
    if (self->location.size == 0)
        return FAIL(self->diag, INVALID, "the Metastore does not say where its metadata file is");
    return is_inside ? OK
                     : FAIL(self->diag, INVALID,
                            "it lies outside the warehouse, at %.*s: import it with --only into a "
                            "warehouse that has this place",
                            STR_ARG(str_cut(self->location, 300)));
}
