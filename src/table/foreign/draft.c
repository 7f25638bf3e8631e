/* SPDX-License-Identifier: Apache-2.0 */
/*
 * draft.c - the schema, partition specs and properties of a draft.
 *
 * The ids of schemas and specs are chosen as the catalog will choose them: that of an equal one,
 * or the next.
 */
#include "table/foreign/draft.h"

enum { TEXT_BYTES_MAX = 256 << 20 };

static struct buf text_of(const struct foreign_draft *draft)
{
    struct buf text;
    buf_init(&text, draft->arena, TEXT_BYTES_MAX);
    return text;
}

/* --- the schema --- */

static status find_schema_id(struct foreign_draft *draft, const struct schema *schema, int32_t *out)
{
    const struct table *table = &draft->table;
    const struct json *json;
    *out = table->schema == NULL ? 0 : table->highest_schema_id + 1;
    for (struct json_iter iter = json_iter(table->schemas);
         schema_highest_field_id(schema) <= table->last_column_id &&
         json_next(&iter, NULL, &json);) {
        struct schema *known;
        TRY(schema_parse(draft->arena, json, draft->diag, &known));
        if (schema_same(known, schema)) {
            *out = schema_id(known);
            break;
        }
    }
    return OK;
}

static status use_schema(struct foreign_draft *draft, const struct schema *schema)
{
    struct table *table = &draft->table;
    struct buf text = text_of(draft), all = text_of(draft);
    struct schema *parsed;
    int32_t id = 0;
    TRY(find_schema_id(draft, schema, &id));
    schema_write(schema, id, &text);
    TRY(json_parse_buf(&text, draft->diag, &table->schema_json));
    TRY(schema_parse(draft->arena, table->schema_json, draft->diag, &parsed));
    buf_printf(&draft->updates, ",{\"action\":\"add-schema\",\"schema\":%.*s}",
               STR_ARG(buf_view(&text)));
    buf_str(&draft->updates, STR(",{\"action\":\"set-current-schema\",\"schema-id\":-1}"));
    bool is_known = table->schema != NULL && id <= table->highest_schema_id;
    table->schema = parsed;
    if (is_known)
        return OK;
    table->highest_schema_id = id;
    if (json_size(table->schemas) > 0)
        json_write(&all, table->schemas);
    all.size -= all.size > 0;
    buf_printf(&all, "%c%.*s]", all.size > 0 ? ',' : '[', STR_ARG(buf_view(&text)));
    return json_parse_buf(&all, draft->diag, &table->schemas);
}

/* A name keeps its id, so a column that comes back may have had another type. */
static status check_revived(struct foreign_draft *draft, const struct schema *schema)
{
    const struct table *table = &draft->table;
    const struct json *json;
    bool revives = false;
    for (size_t i = 0; draft->is_checked && table->schema != NULL && i < schema_field_count(schema);
         i++) {
        int32_t id = schema_field_at(schema, i)->id;
        revives |= id <= table->last_column_id && schema_field_by_id(table->schema, id) == NULL;
    }
    for (struct json_iter iter = json_iter(table->schemas);
         revives && json_next(&iter, NULL, &json);) {
        struct schema *old;
        TRY(schema_parse(draft->arena, json, draft->diag, &old));
        draft->changes_types |= !lake_types_only_widen(old, schema);
    }
    return OK;
}

static status define_schema(struct foreign_draft *draft, bool *out_is_new)
{
    struct table *table = &draft->table;
    struct buf text = text_of(draft);
    const struct json *json;
    struct schema *schema;
    if ((draft->columns.has_variant || draft->columns.has_void) && table->format_version < 3) {
        buf_str(&draft->updates,
                STR(",{\"action\":\"upgrade-format-version\",\"format-version\":3}"));
        table->format_version = 3;
        table->next_row_id = 0;
    }
    foreign_write_iceberg_schema(&draft->columns, table->schema_json, &text);
    TRY(json_parse_buf(&text, draft->diag, &json));
    TRY(schema_parse(draft->arena, json, draft->diag, &schema));
    TRY(schema_validate(schema, table->format_version, draft->diag));
    if (table->schema != NULL && schema_same(table->schema, schema))
        return OK;
    if (table->schema != NULL && !lake_types_only_widen(table->schema, schema))
        *out_is_new = draft->changes_types = true;
    TRY(check_revived(draft, schema));
    return use_schema(draft, schema);
}

static status define_mapping(struct foreign_draft *draft, const struct foreign_hidden *hidden)
{
    struct buf text = text_of(draft);
    const struct json *mapping;
    foreign_write_mapping(&draft->columns, hidden, &text);
    TRY(json_parse_buf(&text, draft->diag, &mapping));
    if (draft->mapping == NULL || !json_equal(mapping, draft->mapping))
        foreign_update_property(FOREIGN_NAME_MAPPING, buf_view(&text), &draft->own_updates);
    draft->mapping = mapping;
    return OK;
}

status foreign_draft_learn(struct foreign_draft *draft, const struct json *names,
                           struct arena *scratch)
{
    const struct json *mapping;
    struct buf text;
    buf_init(&text, scratch, TEXT_BYTES_MAX);
    TRY(foreign_merge_mappings(draft->mapping, names, draft->diag, &text));
    TRY(json_parse_buf(&text, draft->diag, &mapping));
    if (json_equal(mapping, draft->mapping))
        return OK;
    foreign_update_property(FOREIGN_NAME_MAPPING, buf_view(&text), &draft->own_updates);
    return json_copy(draft->arena, mapping, draft->diag, &draft->mapping);
}

/* --- the partition spec --- */

static int32_t partition_field_id(struct table *table, int32_t source)
{
    for (size_t i = 0; i < table->spec_count; i++) {
        for (size_t k = 0; k < table->specs[i].field_count; k++) {
            const struct spec_field *field = &table->specs[i].fields[k];
            if (field->source_id == source && str_is(field->transform, "identity"))
                return field->field_id;
        }
    }
    return ++table->last_partition_id;
}

/* A column may have been renamed since its spec was made. */
static bool is_spec_of(const struct spec *spec, const struct foreign_columns *columns)
{
    bool is_same = spec->field_count == columns->partition_count;
    for (size_t i = 0; is_same && i < spec->field_count; i++)
        is_same = spec->fields[i].source_id == columns->partitions[i]->id &&
                  str_is(spec->fields[i].transform, "identity");
    return is_same;
}

static status add_spec(struct foreign_draft *draft, struct buf *updates)
{
    struct table *table = &draft->table;
    struct spec *specs = ARENA_ARRAY(draft->arena, struct spec, table->spec_count + 1), *spec;
    struct buf text = text_of(draft);
    const struct json *json;
    int64_t id = 0;
    if (specs == NULL)
        return NO_MEMORY(draft->diag);
    for (size_t i = 0; i < table->spec_count; i++) {
        specs[i] = table->specs[i];
        id = i64_max(id, (int64_t)specs[i].id + 1);
    }
    buf_printf(&text, "{\"spec-id\":%lld,\"fields\":[", (long long)id);
    for (size_t i = 0; i < draft->columns.partition_count; i++) {
        const struct foreign_column *column = draft->columns.partitions[i];
        buf_printf(&text,
                   "%s{\"source-id\":%d,\"field-id\":%d,\"transform\":\"identity\",\"name\":",
                   i > 0 ? "," : "", column->id, partition_field_id(table, column->id));
        json_write_string(&text, column->name);
        buf_byte(&text, '}');
    }
    buf_str(&text, STR("]}"));
    TRY(json_parse_buf(&text, draft->diag, &json));
    TRY(spec_parse(draft->arena, json, draft->diag, &spec));
    buf_printf(updates, ",{\"action\":\"add-spec\",\"spec\":%.*s}", STR_ARG(buf_view(&text)));
    specs[table->spec_count] = *spec;
    draft->spec = &specs[table->spec_count++];
    table->specs = specs;
    return OK;
}

/* The format's writers do not know Iceberg's hidden partitions. A file with rows of several
 * such partitions joins a spec without them, which does not become the default. */
static status define_spec(struct foreign_draft *draft, bool is_partitioned_anew)
{
    struct table *table = &draft->table;
    draft->spec = NULL;
    for (size_t i = 0; i < table->spec_count; i++)
        if (is_spec_of(&table->specs[i], &draft->columns))
            draft->spec = &table->specs[i];
    if (draft->spec == NULL)
        TRY(add_spec(draft, is_partitioned_anew ? &draft->updates : &draft->own_updates));
    if (!is_partitioned_anew)
        return OK;
    buf_printf(&draft->updates, ",{\"action\":\"set-default-spec\",\"spec-id\":%d}",
               draft->spec->id);
    table->spec = draft->spec;
    return OK;
}

static bool has_same_partitions(const struct foreign_columns *a, const struct foreign_columns *b)
{
    bool is_same = a->partition_count == b->partition_count;
    for (size_t i = 0; is_same && i < a->partition_count; i++)
        is_same = a->partitions[i]->id == b->partitions[i]->id;
    return is_same;
}

/* --- all --- */

status foreign_draft_define(struct foreign_draft *draft,
                            const struct foreign_definition *definition, bool *out_is_new)
{
    const struct foreign_columns old = draft->columns;
    struct table *table = &draft->table;
    struct foreign_binding binding = {table->schema, draft->mapping, table->last_column_id};
    bool is_first = table->schema == NULL, is_opened = foreign_draft_is_just_opened(draft);
    ASSERT(definition->columns.root.child_count > 0);
    draft->columns = definition->columns;
    if (old.is_mapped) /* The names of the present schema are not the names in the files. */
        binding.schema = NULL;
    status bound =
        foreign_columns_bind(&draft->columns, &binding, draft->arena->allocator, draft->diag);
    draft->has_other_ids = binding.has_other_ids;
    TRY(bound);
    if (!definition->has_same_schema || (!is_opened && old.is_mapped != draft->columns.is_mapped))
        TRY(define_schema(draft, out_is_new));
    table->last_column_id = binding.last_column_id;
    bool is_partitioned_anew =
        is_first || (!is_opened && !has_same_partitions(&old, &draft->columns));
    /* After a RESTORE, the format's readers may look for a column in another way than before. */
    bool loses_mapping = (old.is_mapped && !draft->columns.is_mapped) ||
                         (old.is_mapped_by_id && !draft->columns.is_mapped_by_id);
    *out_is_new |= is_partitioned_anew || loses_mapping;
    TRY(define_spec(draft, is_partitioned_anew));
    if (is_first)
        buf_str(&draft->updates, STR(FOREIGN_UNSORTED));
    TRY(define_mapping(draft, &definition->hidden));
    ASSERT(draft->spec->field_count == draft->columns.partition_count);
    return metrics_plan_create(draft->arena, table->schema, table->properties, table->sort_order,
                               draft->diag, &draft->plan);
}

status foreign_draft_define_by_name(struct foreign_draft *draft, struct str schema,
                                    const struct json *partitions, bool *out_is_new)
{
    struct foreign_definition definition = {.columns.is_hive_style = true};
    TRY(foreign_columns_parse(&definition.columns, schema, partitions, draft->arena, draft->diag));
    return foreign_draft_define(draft, &definition, out_is_new);
}

static void begin(struct foreign_draft *draft)
{
    draft->updates = draft->own_updates = draft->snapshots = text_of(draft);
    draft->columns = (struct foreign_columns){.partition_count = 0};
    draft->mapping = NULL;
    draft->has_other_ids = false;
}

status foreign_draft_open(struct foreign_draft *draft, const struct table *table)
{
    begin(draft);
    draft->table = *table;
    draft->spec = table->spec;
    return foreign_mapping_of(table, draft->arena, draft->diag, &draft->mapping);
}

status foreign_draft_create(struct foreign_draft *draft, struct str uuid, int32_t format_version)
{
    struct buf text = text_of(draft);
    struct str folder =
        arena_printf(draft->arena, "%.*s/" FOREIGN_ICEBERG_FOLDER, STR_ARG(draft->store->location));
    if (folder.data == NULL)
        return NO_MEMORY(draft->diag);
    begin(draft);
    if (uuid.size == 0) {
        char *made = NULL;
        TRY(ALLOCATE(draft->arena, made, UUID_TEXT_SIZE, draft->diag));
        uuid_format(uuid_v4(&draft->store->prng), made);
        uuid = (struct str){made, UUID_TEXT_SIZE};
    }
    draft->table = (struct table){.format_version = format_version,
                                  .uuid = uuid,
                                  .location = draft->store->location,
                                  .last_partition_id = PARTITION_LAST_ID_UNPARTITIONED};
    buf_str(&text, STR("{\"write.metadata.path\":"));
    json_write_string(&text, folder);
    buf_byte(&text, '}');
    foreign_update_property("write.metadata.path", folder, &draft->own_updates);
    return json_parse_buf(&text, draft->diag, &draft->table.properties);
}
