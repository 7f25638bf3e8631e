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
        foreign_update_property(NAME_MAPPING_PROPERTY, buf_view(&text), &draft->own_updates);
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
    foreign_update_property(NAME_MAPPING_PROPERTY, buf_view(&text), &draft->own_updates);
    return json_copy(draft->arena, mapping, draft->diag, &draft->mapping);
}

/* --- the partition spec --- */

/* A column may have been renamed since its spec was made. */
static bool is_field(const struct spec_field *field, const struct foreign_spec_field *wanted)
{
    return field->source_id == wanted->source_id && str_is(field->transform, wanted->transform);
}

static int32_t partition_field_id(struct table *table, const struct foreign_spec_field *wanted)
{
    for (size_t i = 0; i < table->spec_count; i++) {
        for (size_t k = 0; k < table->specs[i].field_count; k++) {
            const struct spec_field *field = &table->specs[i].fields[k];
            if (is_field(field, wanted))
                return field->field_id;
        }
    }
    return ++table->last_partition_id;
}

static const struct spec *find_spec(const struct table *table,
                                    const struct foreign_spec_field *fields, size_t count)
{
    for (size_t i = table->spec_count; i-- > 0;) {
        bool is_same = table->specs[i].field_count == count;
        for (size_t k = 0; is_same && k < count; k++)
            is_same = is_field(&table->specs[i].fields[k], &fields[k]);
        if (is_same)
            return &table->specs[i];
    }
    return NULL;
}

static status add_spec(struct foreign_draft *draft, const struct foreign_spec_field *fields,
                       size_t count, struct buf *updates, const struct spec **out)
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
    for (size_t i = 0; i < count; i++) {
        buf_printf(&text, "%s{\"source-id\":%d,\"field-id\":%d,\"transform\":\"%s\",\"name\":",
                   i > 0 ? "," : "", fields[i].source_id, partition_field_id(table, &fields[i]),
                   fields[i].transform);
        json_write_string(&text, fields[i].name);
        buf_byte(&text, '}');
    }
    buf_str(&text, STR("]}"));
    TRY(json_parse_buf(&text, draft->diag, &json));
    TRY(spec_parse(draft->arena, json, draft->diag, &spec));
    buf_printf(updates, ",{\"action\":\"add-spec\",\"spec\":%.*s}", STR_ARG(buf_view(&text)));
    specs[table->spec_count] = *spec;
    *out = &specs[table->spec_count++];
    table->specs = specs;
    return OK;
}

static void set_default_spec(struct foreign_draft *draft, const struct spec *spec)
{
    buf_printf(&draft->updates, ",{\"action\":\"set-default-spec\",\"spec-id\":%d}", spec->id);
    draft->table.spec = spec;
}

/* The format's writers do not know Iceberg's hidden partitions. A file with rows of several
 * such partitions joins a spec without them, which does not become the default. */
static status define_spec(struct foreign_draft *draft, bool is_partitioned_anew)
{
    size_t count = draft->columns.partition_count;
    struct foreign_spec_field *fields = NULL;
    TRY(ALLOCATE(draft->arena, fields, count + 1, draft->diag));
    for (size_t i = 0; i < count; i++) {
        const struct foreign_column *column = draft->columns.partitions[i];
        fields[i] = (struct foreign_spec_field){column->id, "identity", column->name};
    }
    draft->spec = find_spec(&draft->table, fields, count);
    if (draft->spec == NULL)
        TRY(add_spec(draft, fields, count,
                     is_partitioned_anew ? &draft->updates : &draft->own_updates, &draft->spec));
    if (is_partitioned_anew)
        set_default_spec(draft, draft->spec);
    return OK;
}

status foreign_draft_partition(struct foreign_draft *draft, const struct foreign_spec_field *fields,
                               size_t count, bool *out_is_new)
{
    const struct spec *spec = find_spec(&draft->table, fields, count);
    if (spec == NULL)
        TRY(add_spec(draft, fields, count, &draft->updates, &spec));
    if (spec->id == draft->table.spec->id)
        return OK;
    set_default_spec(draft, spec);
    *out_is_new = true;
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
    TRY(foreign_zone_read(draft->store, table->properties, draft->arena, draft->diag,
                          &draft->zone));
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
    foreign_choices_write(draft->store->choices, &text);
    buf_byte(&text, '}');
    foreign_update_property("write.metadata.path", folder, &draft->own_updates);
    TRY(json_parse_buf(&text, draft->diag, &draft->table.properties));
    return foreign_zone_read(draft->store, draft->table.properties, draft->arena, draft->diag,
                             &draft->zone);
}
