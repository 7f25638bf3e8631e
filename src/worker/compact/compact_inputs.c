/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_inputs.c - copies data files, and the deletes that apply to them, to this machine for the
 * data engine.
 */
#include "io/net/parallel.h"
#include "worker/compact/compact_internal.h"

#include <stdio.h>

struct bring {
    struct compact_job *job;
    struct compact_made *made;
    const char *folder;
    struct arena *arena;
    struct diag *diag;
    struct engine_input *inputs;
};

/*
 * A partition column may be missing in files that another system wrote into folders like day=1.
 * Then its value is only in the manifest.
 */
status compact_write_constants(const struct scan_partition *partition, struct arena *arena,
                               struct diag *diag, struct str *out)
{
    const struct scan_spec *spec = partition->spec;
    struct json_writer w;
    struct buf json;
    ASSERT(partition->count == spec->part_count);
    buf_init(&json, arena, 1 << 20);
    json_writer_init(&w, &json);
    jw_object(&w);
    for (size_t i = 0; i < spec->part_count; i++) {
        const struct scan_part *part = &spec->parts[i];
        struct lake_value value;
        struct buf text;
        char id[16];
        bool is_null = partition->values[i].kind == AVRO_DATUM_NULL;
        if (part->transform.kind != LAKE_IDENTITY || !part->known ||
            (!is_null && !lake_value_from_datum(part->type, &partition->values[i], &value)))
            continue;
        buf_init(&text, arena, 1 << 20);
        if (is_null) /* null, and not the column's default */
            buf_str(&text, STR("null"));
        else
            lake_value_write(part->type, &value, &text);
        (void)snprintf(id, sizeof id, "%d", part->source_id);
        jw_put_raw(&w, id, buf_view(&text));
    }
    jw_end(&w);
    *out = buf_view(&json);
    return buf_finish(&json, "a partition's values", diag);
}

static status fetch_input(void *context, size_t index, struct diag *diag)
{
    struct bring *bring = context;
    const struct compact_source *source = bring->made->inputs[index];
    return compact_fetch(bring->job, source->path, source->size_bytes, bring->inputs[index].path,
                         diag);
}

static status fetch_inputs(struct bring *bring)
{
    struct compact_made *made = bring->made;
    const struct scan_partition *partition = NULL;
    struct str constants = {NULL, 0};
    uint64_t largest = 0;
    for (size_t i = 0; i < made->input_count; i++) {
        largest = u64_max(largest, made->inputs[i]->size_bytes);
        if (made->inputs[i]->partition != partition) {
            partition = made->inputs[i]->partition;
            TRY(compact_write_constants(partition, bring->arena, bring->diag, &constants));
        }
        bring->inputs[i] = (struct engine_input){
            .path = arena_printf(bring->arena, "%s/in-%zu.parquet", bring->folder, i),
            .sequence_number = made->inputs[i]->sequence_number,
            .first_row_id = made->inputs[i]->first_row_id,
            .constants = constants};
        if (made->inputs[i]->tracked != NULL)
            memcpy(bring->inputs[i].tracked, made->inputs[i]->tracked,
                   sizeof(bring->inputs[i].tracked));
    }
    return parallel_run(compact_fetchers(bring->job, largest), made->input_count, fetch_input,
                        bring, bring->diag);
}

static status write_dropped_keys(const struct bring *bring, struct engine_rewrite *work)
{
    const struct table *table = bring->job->table.metadata;
    struct buf ids, text;
    buf_init(&ids, bring->arena, SIZE_MAX);
    buf_init(&text, bring->arena, SIZE_MAX);
    for (size_t i = 0; i < work->equality_count; i++)
        for (size_t k = 0; k < work->equalities[i].field_count; k++) {
            int32_t id = work->equalities[i].field_ids[k];
            bool is_known = schema_field_by_id(table->schema, id) != NULL;
            const struct schema_field *field;
            for (size_t at = 0; at < BUF_COUNT(ids, int32_t); at++)
                is_known |= BUF_ITEMS(ids, int32_t)[at] == id;
            if (is_known)
                continue;
            buf_append(&ids, &id, sizeof(id));
            TRY(table_find_column(table, id, bring->arena, bring->diag, &field));
            if (field == NULL || field->parent_id >= 0)
                continue;
            /* Dropped columns may share a name, so each gets its id as one. */
            buf_printf(&text, "%s{\"id\":%d,\"name\":\"%d\",\"type\":",
                       text.size == 0 ? "{\"fields\":[" : ",", id, id);
            json_write(&text, json_get(field->json, "type"));
            if (json_get(field->json, "initial-default") != NULL) {
                buf_str(&text, STR(",\"initial-default\":"));
                json_write(&text, json_get(field->json, "initial-default"));
            }
            buf_byte(&text, '}');
        }
    buf_str(&text, text.size > 0 ? STR("]}") : STR(""));
    work->dropped_keys = buf_view(&text);
    TRY(buf_finish(&ids, "the keys of deletes", bring->diag));
    return buf_finish(&text, "the keys of deletes", bring->diag);
}

static status fetch_equalities(struct bring *bring, struct engine_rewrite *work)
{
    const struct data_entry **files;
    size_t count;
    TRY(compact_collect_deletes(bring->job, bring->made, MANIFEST_FILE_EQUALITY_DELETES,
                                bring->arena, bring->diag, &files, &count));
    struct engine_equality *equalities =
        ARENA_ARRAY(bring->arena, struct engine_equality, count + 1);
    if (equalities == NULL)
        return NO_MEMORY(bring->diag);
    for (size_t i = 0; i < count; i++) {
        ASSERT(files[i]->file.content == MANIFEST_FILE_EQUALITY_DELETES);
        equalities[i] = (struct engine_equality){
            .path = arena_printf(bring->arena, "%s/equality-%zu.parquet", bring->folder, i),
            .sequence_number = files[i]->sequence_number,
            .field_ids = files[i]->file.equality_ids,
            .field_count = files[i]->file.equality_count};
        TRY(compact_fetch_deletes(bring->job, files[i], equalities[i].path, bring->diag));
    }
    work->equalities = equalities;
    work->equality_count = count;
    return write_dropped_keys(bring, work);
}

status compact_bring(struct compact_job *job, struct compact_made *made, const char *folder,
                     struct arena *arena, struct diag *diag, struct engine_rewrite *work)
{
    struct bring bring = {.job = job,
                          .made = made,
                          .folder = folder,
                          .arena = arena,
                          .diag = diag,
                          .inputs = ARENA_ARRAY(arena, struct engine_input, made->input_count)};
    if (bring.inputs == NULL)
        return NO_MEMORY(diag);
    TRY(compact_take_engine(job, diag)); /* without an engine, fetching files would be useless */
    compact_give_engine(job);
    TRY(compact_read_deleted(job, made, arena, diag));
    TRY(fetch_inputs(&bring));
    if (job->erasing != NULL)
        TRY(job->erasing->find_rows(job->erasing, made, bring.inputs, diag));
    for (size_t i = 0; i < made->input_count; i++)
        if (positions_count(&made->deleted[i]) > 0)
            bring.inputs[i].deleted = &made->deleted[i];
    TRY(fetch_equalities(&bring, work));
    work->name_mapping = table_property(job->table.metadata, NAME_MAPPING_PROPERTY);
    work->inputs = bring.inputs;
    work->input_count = made->input_count;
    return OK;
}
