/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_census.c - walks over the columns of a file beside the fields of the table.
 *
 * F1  A file with any field id is read by ids alone. Any other file is read by the name mapping.
 * F2  A column that is no field may be left out only if it has no values, its field was dropped, it
 *     is a partition's value or a format's own column, or the owner has given it up.
 * F3  A field that the file lacks has its partition's value, else its default, else null.
 * F4  Spark takes a timestamp in another unit, or a decimal of another scale, for one in the
 *     table's. DuckDB and PyIceberg convert it. Only the owner decides who is right.
 */
#include "table/rewrite/file_census.h"

#include "table/foreign/calendar.h"
#include "table/foreign/columns.h"
#include "table/parquet/bound.h"

enum { METADATA_ID_MIN = INT32_MAX - 200, NAME_BYTES = 100, MICROS = 1000000, NANOS = 1000000000 };

struct walk {
    const struct file_look *look;
    const struct schema *schema;
    struct census *census;
    struct diag *diag;
    struct file_remedy *remedy;
    bool has_ids;
    bool *is_found; /* for each field of the table */
};

static status read_names(const struct table *table, const char *property, struct arena *arena,
                         struct diag *diag, const struct json **out)
{
    struct str text = table_property(table, property);
    *out = NULL;
    if (text.size == 0 ||
        (is_ok(json_parse_document(arena, text, NULL, out)) && json_is(*out, JSON_ARRAY)))
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT, "the table's property %s is no JSON array", property);
}

status file_rules_read(const struct table *table, struct arena *arena, struct diag *diag,
                       struct file_rules *out)
{
    const struct json *physical;
    *out = (struct file_rules){.table = table};
    TRY(name_mapping_parse(arena, table_property(table, NAME_MAPPING_PROPERTY), diag,
                           &out->mapping));
    TRY(table_stored_names(table, arena, diag, &physical));
    out->has_physical_names = physical != NULL;
    TRY(read_names(table, SETTLED_DISCARDED, arena, diag, &out->discarded));
    return read_names(table, SETTLED_CONVERTED, arena, diag, &out->converted);
}

static bool *found_flag(const struct walk *walk, const struct schema_field *field)
{
    return &walk->is_found[field - schema_field_at(walk->schema, 0)];
}

/* --- a column that is no field (F2) --- */

/* A footer counts an empty list, or a struct of nulls, as a null. But these are values. */
static bool has_values(const struct parquet_file *file, const struct parquet_node *node)
{
    if (node->kind != PARQUET_LEAF || node->is_repeated)
        return file->rows > 0;
    for (size_t group = 0; group < file->row_group_count; group++) {
        struct parquet_chunk chunk = parquet_chunk(file, group, node->first_column);
        if (chunk.nulls != chunk.values)
            return true;
    }
    return false;
}

static bool is_partition_value(const struct walk *walk, const struct parquet_node *node)
{
    const struct scan_spec *spec = walk->look->partition->spec;
    for (size_t i = 0; i < spec->part_count; i++)
        if (spec->parts[i].transform.kind != LAKE_VOID &&
            (str_eq_nocase(spec->parts[i].name, node->name) ||
             spec->parts[i].field_id == node->field_id))
            return true;
    return false;
}

/* Hudi's columns, and those for Delta's row tracking. */
static bool is_bookkeeping(struct str name)
{
    return str_starts(name, STR("_hoodie_")) || str_starts(name, STR("_row-id-col-")) ||
           str_starts(name, STR("_row-commit-version-col-"));
}

/* A Delta table may have dropped the column before it came to tarn. */
static bool was_dropped(const struct file_rules *rules, int32_t id)
{
    if (id < 0 || schema_field_by_id(rules->table->schema, id) != NULL)
        return false;
    return id <= rules->table->last_column_id || id >= METADATA_ID_MIN ||
           rules->has_physical_names ||
           (id <= FOREIGN_ID_MAX && name_mapping_with_id(&rules->mapping, id) != NULL);
}

static const struct schema_field *field_like(const struct walk *walk, int32_t parent_id,
                                             struct str name)
{
    for (size_t i = 0; i < schema_field_count(walk->schema); i++) {
        const struct schema_field *field = schema_field_at(walk->schema, i);
        if (field->parent_id == parent_id && str_eq_nocase(field->name, name))
            return field;
    }
    return NULL;
}

static status name_column(const struct walk *walk, const struct parquet_node *node,
                          const struct schema_field *parent, struct str *out)
{
    *out = node->name;
    return parent == NULL ? OK
                          : TEXT_PRINTF(walk->look->arena, *out, walk->diag, "%.*s.%.*s",
                                        STR_ARG(parent->full_name), STR_ARG(node->name));
}

static status account_for(const struct walk *walk, const struct parquet_node *node, int32_t id,
                          const struct schema_field *parent)
{
    const struct file_rules *rules = walk->look->rules;
    bool is_dropped = was_dropped(rules, id);
    if ((is_dropped && (walk->has_ids || rules->has_physical_names)) ||
        !has_values(walk->look->file, node) ||
        (parent == NULL && (is_partition_value(walk, node) || is_bookkeeping(node->name))))
        return OK;
    /* If a column was added under the name of a dropped one, a file may mean either. */
    const struct schema_field *like =
        field_like(walk, parent == NULL ? -1 : parent->id, node->name);
    if (is_dropped && like == NULL)
        return OK;
    struct str path;
    TRY(name_column(walk, node, parent, &path));
    if (json_has_text(rules->discarded, path))
        return OK;
    bool is_second = schema_field_by_id(walk->schema, id) != NULL;
    *walk->remedy =
        (struct file_remedy){path, .may_map = !walk->has_ids && !is_second, .may_discard = true,
                             .likely = like != NULL ? like->full_name : STR("")};
    return FAIL(
        walk->diag, DISPUTED, "a rewrite would lose its column %.*s, because %s",
        STR_ARG(str_cut(path, NAME_BYTES)),
        is_dropped
            ? "a dropped column and a later one have that name, and the file may be of either"
        : is_second      ? "another column of the file means the same column of the table"
        : !walk->has_ids ? "the table's name mapping does not give it a column of its own"
        : id < 0         ? "that column has no field id, although others have one"
                         : "its field id means no column there");
}

/* --- a column that is a field --- */

static bool has_other_unit(const struct parquet_column *column, struct lake_type type)
{
    bool is_fine = type.kind == SCHEMA_TIMESTAMP_NS || type.kind == SCHEMA_TIMESTAMPTZ_NS;
    if (column->logical == PARQUET_DECIMAL)
        return type.kind == SCHEMA_DECIMAL && (uint32_t)column->scale != type.scale;
    return (column->logical == PARQUET_TIMESTAMP || column->logical == PARQUET_TIME) &&
           column->units_per_second != (is_fine ? NANOS : MICROS);
}

/* F4 */
static status check_readers_agree(const struct walk *walk, const struct parquet_node *leaf,
                                  const struct schema_field *field)
{
    const struct file_look *look = walk->look;
    const struct parquet_column *column = &look->file->columns[leaf->first_column];
    bool is_other = has_other_unit(column, lake_type_of(field)), is_shifted = false;
    bool is_settled = json_has_text(look->rules->converted, field->full_name);
    if (look->source == NULL || (is_settled && !look->rules->cannot_convert))
        return OK;
    if (column->physical == PARQUET_INT96 || column->logical == PARQUET_DATE ||
        column->logical == PARQUET_TIMESTAMP)
        TRY(foreign_has_shifted_dates(look->file, leaf, look->source, look->arena->allocator,
                                      walk->diag, &is_shifted));
    if (!is_shifted && (!is_other || !has_values(look->file, leaf)))
        return OK;
    is_settled |= look->rules->converts_units && !is_shifted;
    if (is_settled && !look->rules->cannot_convert)
        return OK;
    if (is_settled)
        return FAIL(walk->diag, NOT_IMPLEMENTED, "only tarn's own workers convert its column %.*s",
                    STR_ARG(str_cut(field->full_name, NAME_BYTES)));
    *walk->remedy = (struct file_remedy){field->full_name, .may_convert = true};
    return FAIL(walk->diag, DISPUTED, "readers disagree about its column %.*s, which has %s",
                STR_ARG(str_cut(field->full_name, NAME_BYTES)),
                is_shifted                           ? "early dates in Spark's legacy calendar"
                : column->logical == PARQUET_DECIMAL ? "another scale than the table"
                : column->units_per_second == NANOS ? "nanoseconds where the table has microseconds"
                                                    : "a coarser unit of time than the table");
}

/* Returns `out`, or NULL if the bound is unknown. Readers cut nanoseconds off. */
static const struct lake_value *read_bound(const struct walk *walk,
                                           const struct parquet_column *column,
                                           struct lake_type type, struct str bound, bool is_upper,
                                           struct lake_value *out)
{
    bool is_cut = column->units_per_second == NANOS &&
                  (type.kind == SCHEMA_TIMESTAMP || type.kind == SCHEMA_TIMESTAMPTZ);
    const struct metrics_column as = {.type = is_cut ? SCHEMA_TIMESTAMP_NS : type.kind};
    bool no_memory = false;
    if (!bound_is_sound(column, bound) ||
        (column->logical == PARQUET_DECIMAL && has_other_unit(column, type)))
        return NULL;
    bound = bound_single_value(walk->look->arena, column, &as, bound, is_upper, &no_memory);
    if (bound.data == NULL || !lake_value_from_bound(type, bound, out))
        return NULL;
    if (is_cut)
        out->i64 /= NANOS / MICROS;
    return out;
}

static void add_chunks(const struct walk *walk, size_t at, const struct schema_field *field)
{
    const struct parquet_file *file = walk->look->file;
    const struct parquet_column *column = &file->columns[at];
    const struct lake_type type = lake_type_of(field);
    bool trusts_bounds = !parquet_is_by_old_java(file->created_by);
    for (size_t group = 0; group < file->row_group_count; group++) {
        struct parquet_chunk chunk = parquet_chunk(file, group, at);
        struct lake_value lower, upper;
        if (chunk.nulls < 0 && column->is_top_level && !column->is_optional)
            chunk.nulls = 0;
        /* Writers count the nulls in lists and maps in different ways. */
        bool is_counted = chunk.nulls == chunk.values ||
                          (chunk.nulls >= 0 && chunk.nulls < chunk.values && !column->is_repeated);
        census_add(walk->census, field, is_counted ? chunk.values - chunk.nulls : CENSUS_UNKNOWN,
                   trusts_bounds ? read_bound(walk, column, type, chunk.lower, false, &lower)
                                 : NULL,
                   read_bound(walk, column, type, chunk.upper, true, &upper));
    }
}

/* For a field whose column is of another shape, such as a variant. */
static void add_unknown(const struct walk *walk, const struct schema_field *field)
{
    const struct schema_field *end =
        schema_field_at(walk->schema, 0) + schema_field_count(walk->schema);
    *found_flag(walk, field) = true;
    census_add(walk->census, field, CENSUS_UNKNOWN, NULL, NULL);
    for (const struct schema_field *each = field + 1; each < end && !field->is_primitive; each++)
        if (each->parent_id == field->id)
            add_unknown(walk, each);
}

static status take_struct(const struct walk *walk, const struct parquet_node *node,
                          const struct schema_field *parent, const struct name_mapping *names);
static status take_field(const struct walk *walk, const struct parquet_node *node,
                         const struct schema_field *field, const struct name_mapping *names);

/* An element, a key or a value is found by its position. */
static status take_part(const struct walk *walk, const struct parquet_node *node,
                        const struct schema_field *parent, const char *name,
                        const struct name_mapping *names)
{
    const struct schema_field *field = parent + 1;
    while (field->parent_id != parent->id || !str_is(field->name, name))
        field++;
    return take_field(walk, node, field, name_mapping_named(names, field->name, 0));
}

static status take_field(const struct walk *walk, const struct parquet_node *node,
                         const struct schema_field *field, const struct name_mapping *names)
{
    *found_flag(walk, field) = true;
    if (node->kind == PARQUET_STRUCT && field->type == SCHEMA_STRUCT)
        return take_struct(walk, node, field, names);
    if (node->kind == PARQUET_LIST && field->type == SCHEMA_LIST && !node->is_repeated)
        return take_part(walk, parquet_element(node), field, "element", names);
    if (node->kind == PARQUET_MAP && field->type == SCHEMA_MAP) {
        TRY(take_part(walk, &node->children[0].children[0], field, "key", names));
        return take_part(walk, &node->children[0].children[1], field, "value", names);
    }
    if (node->kind != PARQUET_LEAF || !field->is_primitive) {
        add_unknown(walk, field);
        return OK;
    }
    add_chunks(walk, node->first_column, field);
    return check_readers_agree(walk, node, field);
}

/* The file may be older or newer than the rename after which another column took the name. */
static status check_name_is_own(const struct walk *walk, const struct parquet_node *node,
                                const struct schema_field *field, const struct schema_field *parent)
{
    const struct file_rules *rules = walk->look->rules;
    struct str path;
    if (walk->has_ids || rules->has_physical_names || walk->look->source == NULL ||
        str_eq(field->name, node->name))
        return OK;
    TRY(name_column(walk, node, parent, &path));
    if (schema_field_by_name(walk->schema, path) == NULL || json_has_text(rules->converted, path) ||
        !has_values(walk->look->file, node))
        return OK;
    *walk->remedy =
        (struct file_remedy){path, .may_map = true, .may_convert = true, .likely = path};
    return FAIL(walk->diag, DISPUTED,
                "readers show its column %.*s as %.*s, but a newer file would mean the column that "
                "has that name now",
                STR_ARG(str_cut(path, NAME_BYTES)), STR_ARG(str_cut(field->full_name, NAME_BYTES)));
}

/* `parent` is NULL for the root. */
static status take_struct(const struct walk *walk, const struct parquet_node *node,
                          const struct schema_field *parent, const struct name_mapping *names)
{
    for (size_t i = 0; i < node->child_count; i++) {
        const struct parquet_node *child = &node->children[i];
        const struct name_mapping *entry =
            walk->has_ids ? NULL : name_mapping_named(names, child->name, i);
        int32_t id = entry != NULL ? entry->id : child->field_id;
        const struct schema_field *field = schema_field_by_id(walk->schema, id);
        bool is_field = field != NULL && field->parent_id == (parent == NULL ? -1 : parent->id) &&
                        !*found_flag(walk, field);
        if (is_field)
            TRY(check_name_is_own(walk, child, field, parent));
        TRY(is_field ? take_field(walk, child, field, entry)
                     : account_for(walk, child, id, parent));
    }
    return OK;
}

/* --- fields that the file lacks (F3) --- */

static const struct avro_datum *partition_value(const struct walk *walk, int32_t id)
{
    const struct scan_partition *partition = walk->look->partition;
    for (size_t i = 0; i < partition->count; i++)
        if (partition->spec->parts[i].source_id == id &&
            partition->spec->parts[i].transform.kind == LAKE_IDENTITY)
            return &partition->values[i];
    return NULL;
}

static void add_missing(const struct walk *walk, const struct schema_field *field)
{
    const struct avro_datum *datum = partition_value(walk, field->id);
    const struct json *initial = json_get(field->json, "initial-default");
    struct lake_value value;
    enum lake_fit fit;
    if (datum != NULL ? datum->kind == AVRO_DATUM_NULL : json_is_null(initial))
        return;
    /* In a struct that is null, the field is null too. */
    bool is_known = field->parent_id < 0 &&
                    (datum != NULL ? lake_value_from_datum(lake_type_of(field), datum, &value)
                                   : is_ok(lake_value_parse(walk->look->arena, lake_type_of(field),
                                                            initial, NULL, &value, &fit)));
    census_add(walk->census, field, is_known ? walk->look->file->rows : CENSUS_UNKNOWN,
               is_known ? &value : NULL, &value);
}

status file_census(const struct file_look *look, struct census *census, struct diag *diag,
                   struct file_remedy *out_remedy)
{
    struct walk walk = {look, census->schema, census, diag, out_remedy};
    size_t count = schema_field_count(walk.schema);
    struct parquet_node root;
    *out_remedy = (struct file_remedy){.may_map = false};
    census_clear(census);
    census->rows = look->file->rows;
    TRY(ALLOCATE(look->arena, walk.is_found, count + 1, diag));
    TRY(parquet_tree(look->file, look->arena, diag, &root));
    walk.has_ids = parquet_has_ids(&root);
    TRY(take_struct(&walk, &root, NULL, &look->rules->mapping));
    for (size_t i = 0; i < count; i++)
        if (!walk.is_found[i])
            add_missing(&walk, schema_field_at(walk.schema, i));
    return census_check_partition(census, look->partition->spec, look->partition->values, diag);
}
