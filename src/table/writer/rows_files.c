/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_files.c - ends a batch: its row groups become files with manifest entries.
 *
 * The metrics are taken from the finished footer, by the code that reads any other file.
 */
#include "table/parquet/metrics.h"
#include "table/writer/rows_internal.h"

/* A partition up to this size is copied, so that each of its files is one piece. */
enum { JOINED_BYTES_MAX = 1 << 20, KEPT_BYTES = 1 << 20 };

struct finisher {
    struct rows_batch *batch;
    struct diag *diag;
    struct arena *arena;   /* the batch's */
    struct arena *scratch; /* for one file */
    struct parquet_field *fields;
    size_t field_count;
    struct metrics_plan plan;
    char uuid[UUID_TEXT_SIZE];
    struct rows_file *files;
    size_t file_count;
    bool has_stored_names;
};

/* --- the schema --- */

static status write_schema(const struct finisher *f, struct str *out)
{
    const struct json *identifiers = json_get(f->batch->table_schema, "identifier-field-ids");
    struct buf text;
    buf_init(&text, f->arena, SIZE_MAX / 8);
    buf_printf(
        &text, "{\"type\":\"struct\",\"schema-id\":%lld,",
        (long long)i64_min((int64_t)f->batch->options.metadata->highest_schema_id + 1, INT32_MAX));
    if (!json_is_null(identifiers)) {
        buf_str(&text, STR("\"identifier-field-ids\":"));
        json_write(&text, identifiers);
        buf_byte(&text, ',');
    }
    rows__fields_write(f->batch->schema.root, &text);
    buf_byte(&text, '}');
    *out = buf_view(&text);
    return buf_finish(&text, "a schema", f->diag);
}

static status plan_metrics(struct finisher *f, struct str grown)
{
    const struct json *json = f->batch->table_schema;
    struct schema *schema;
    if (grown.size > 0)
        TRY(json_parse_document(f->arena, grown, f->diag, &json));
    TRY(schema_parse(f->arena, json, f->diag, &schema));
    return metrics_plan_create(f->arena, schema, f->batch->options.metadata->properties,
                               f->batch->sort_order, f->diag, &f->plan);
}

static status list_fields(struct finisher *f, const struct rows_node *node, struct str name,
                          const struct json *stored_names)
{
    struct parquet_field *field = &f->fields[f->field_count++];
    *field = (struct parquet_field){name, node->id, node->type, node->is_required, 0};
    for (uint32_t i = 0; i < node->child_count; i++) {
        if (node->children[i]->leaf_count == 0)
            continue;
        field->child_count++;
        const struct rows_node *child = node->children[i];
        name = child->name;
        const struct json *below = table_stored_name(stored_names, child->id, &name);
        if (f->has_stored_names && node->type.kind == SCHEMA_STRUCT &&
            child->id > f->batch->options.metadata->last_column_id)
            TRY(TEXT_PRINTF(f->arena, name, f->diag, TABLE_NEW_STORED_NAME, child->id));
        TRY(list_fields(f, child, name, below));
    }
    return OK;
}

/* --- files --- */

static void *keep(const struct finisher *f, const void *data, size_t size)
{
    void *kept = arena_alloc(f->arena, size);
    return kept == NULL ? NULL : memcpy(kept, data, size);
}

/* Moves what the file refers to from the scratch arena into the batch's. */
static bool keep_file(const struct finisher *f, struct parquet_made *made, bool joins,
                      struct rows_file *file)
{
    ASSERT(made->piece_count >= 2); /* the magic and the tail */
    struct data_file *entry = &file->entry;
    struct str *tail = &made->pieces[made->piece_count - 1];
    for (size_t i = 0; i < entry->metric_count; i++) {
        struct data_metric *metric = &entry->metrics[i];
        if (metric->lower.data != NULL)
            metric->lower.data = keep(f, metric->lower.data, metric->lower.size);
        if (metric->upper.data != NULL)
            metric->upper.data = keep(f, metric->upper.data, metric->upper.size);
    }
    entry->metrics = keep(f, entry->metrics, entry->metric_count * sizeof(*entry->metrics));
    entry->split_offsets = keep(f, entry->split_offsets, entry->split_count * sizeof(int64_t));
    if (joins) {
        char *all = arena_alloc(f->arena, (size_t)made->size_bytes);
        for (size_t i = 0, at = 0; all != NULL && i < made->piece_count;
             at += made->pieces[i++].size)
            memcpy(all + at, made->pieces[i].data, made->pieces[i].size);
        made->pieces[0] = (struct str){all, (size_t)made->size_bytes};
        made->piece_count = 1;
    } else {
        tail->data = keep(f, tail->data, tail->size);
    }
    file->pieces = keep(f, made->pieces, made->piece_count * sizeof(*made->pieces));
    file->piece_count = made->piece_count;
    return !f->batch->writer.failed;
}

/* Makes a file of `count` row groups. `first_row` counts within the partition. */
static status make_file(struct finisher *f, const struct rows_partition *partition,
                        const struct rows_group *group, size_t count, size_t first_row)
{
    const struct rows_batch *batch = f->batch;
    struct parquet_group *groups = ARENA_ARRAY(f->scratch, struct parquet_group, count);
    struct rows_file *file = &f->files[f->file_count];
    struct parquet_made made;
    struct parquet_file opened;
    if (groups == NULL)
        return NO_MEMORY(f->diag);
    for (size_t i = 0; i < count; i++, group = group->next)
        groups[i] = (struct parquet_group){group->rows, group->chunks};
    struct parquet_content content = {f->fields, f->field_count, groups, count,
                                      batch->writer.codec};
    TRY(parquet_make(f->scratch, &content, f->diag, &made));
    TRY(parquet_open(f->scratch, made.pieces[made.piece_count - 1], made.size_bytes, f->diag,
                     &opened));
    ASSERT(opened.row_group_count == count && first_row + (size_t)opened.rows <= partition->rows);
    struct str name =
        arena_printf(f->scratch, "%.*s-%05zu.parquet", UUID_TEXT_SIZE, f->uuid, f->file_count);
    file->entry = (struct data_file){
        .spec_id = batch->spec_id,
        .path = table_new_file(batch->options.metadata, partition->folder, name, f->arena),
        .partition = partition->values,
        .partition_count = batch->part_count,
        .has_sort_order = batch->sort_count > 0,
        .sort_order_id = batch->sort_count > 0 ? batch->sort_order_id : 0};
    TRY(parquet_metrics(f->scratch, &opened, &f->plan, f->diag, &file->entry));
    if (batch->options.tells_places)
        file->numbers = (const uint32_t *)(const void *)partition->numbers.data + first_row;
    if (!keep_file(f, &made, partition->size_bytes <= JOINED_BYTES_MAX, file))
        return NO_MEMORY(f->diag);
    f->file_count++;
    arena_rewind(f->scratch, KEPT_BYTES);
    return OK;
}

static status finish_partition(struct finisher *f, struct rows_partition *partition)
{
    struct rows_batch *batch = f->batch;
    if (batch->sort_count > 0)
        rows__sort(batch, partition);
    rows__close_group(batch, partition);
    if (batch->writer.failed)
        return NO_MEMORY(f->diag);
    const struct rows_group *first = partition->first;
    uint64_t left_bytes = partition->size_bytes;
    size_t count = 0, first_row = 0, rows = 0;
    for (const struct rows_group *group = first; group != NULL; group = group->next) {
        count++;
        rows += group->rows;
        left_bytes -= group->size_bytes;
        /* A small rest stays with the last full file. */
        if (group->next != NULL &&
            (!group->ends_file || left_bytes < batch->options.file_bytes / 4))
            continue;
        TRY(make_file(f, partition, first, count, first_row));
        first = group->next;
        first_row = rows;
        count = 0;
    }
    ASSERT(count == 0 && rows == partition->rows && left_bytes == 0); /* all are in files */
    if (partition->size_bytes <= JOINED_BYTES_MAX)
        rows__release(batch, partition);
    return OK;
}

status rows__make_files(struct rows_batch *batch, struct uuid uuid, struct diag *diag,
                        struct rows_made *out)
{
    struct finisher f = {
        .batch = batch, .diag = diag, .arena = &batch->arena, .scratch = &batch->scratch};
    struct str schema = STR("");
    size_t files_max = 0;
    for (const struct rows_partition *at = batch->first; at != NULL; at = at->next)
        for (const struct rows_group *group = at->first; group != NULL; group = group->next)
            files_max++;
    f.files = ARENA_ARRAY(f.arena, struct rows_file, files_max);
    f.fields = ARENA_ARRAY(f.arena, struct parquet_field, batch->schema.node_count + 1);
    if (f.files == NULL || f.fields == NULL)
        return NO_MEMORY(diag);
    uuid_format(uuid, f.uuid);
    const struct json *stored_names = NULL;
    TRY(table_stored_names(batch->options.metadata, f.arena, diag, &stored_names));
    f.has_stored_names = stored_names != NULL;
    TRY(list_fields(&f, batch->schema.root, batch->schema.root->name, stored_names));
    ASSERT(f.field_count <= batch->schema.node_count + 1);
    if (batch->is_grown)
        TRY(write_schema(&f, &schema));
    TRY(plan_metrics(&f, schema));
    for (struct rows_partition *at = batch->first; at != NULL; at = at->next)
        TRY(finish_partition(&f, at));
    ASSERT(f.file_count <= files_max);
    *out = (struct rows_made){f.files, f.file_count, schema, batch->schema.last_id};
    return OK;
}
