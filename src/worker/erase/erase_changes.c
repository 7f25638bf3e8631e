/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_changes.c - tells the readers of a Delta table's change data feed about erased rows.
 *
 * Without a change file, the feed would show every row of a rewritten file as deleted and inserted.
 * The change file has the erased rows, so the erasure later deletes it like any other copy.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Change Data Files")
 */
#include "base/property.h"
#include "table/iceberg/erased.h"
#include "table/schema/name_mapping.h"
#include "worker/erase/erase_internal.h"
#include "worker/run/scratch.h"

/* No data file has this column, so every row gets its default. The id is Iceberg's for it. */
#define CHANGE_TYPE                                                                                \
    "{\"id\":2147483543,\"name\":\"_change_type\",\"required\":false,\"type\":\"string\","         \
    "\"initial-default\":\"delete\"}"

static status write_schema(const struct table *table, struct arena *arena, struct diag *diag,
                           struct str *out)
{
    const struct json *stored = NULL;
    const struct json *field = NULL;
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    TRY(table_write_stored_schema(table, diag, &text));
    TRY(json_parse_buf(&text, diag, &stored));
    buf_init(&text, arena, SIZE_MAX);
    buf_str(&text, STR("{\"type\":\"struct\",\"fields\":["));
    for (struct json_iter iter = json_iter(json_get(stored, "fields"));
         json_next(&iter, NULL, &field);) {
        json_write(&text, field);
        buf_byte(&text, ',');
    }
    buf_str(&text, STR(CHANGE_TYPE "]}"));
    *out = buf_view(&text);
    return buf_finish(&text, "the schema of a change file", diag);
}

static status find_others(const struct positions *rows, uint64_t count, struct diag *diag,
                          struct positions *out)
{
    struct positions_cursor cursor = positions_from(rows, 0);
    uint64_t next = 0;
    uint64_t first = 0;
    uint64_t last = 0;
    for (; positions_next(&cursor, &first, &last); next = last + 1)
        if (first > next)
            TRY(positions_add_range(out, next, first - 1, diag));
    return next < count ? positions_add_range(out, next, count - 1, diag) : OK;
}

/* An earlier attempt may have stored the same file. */
static status store_file(struct erase *self, const struct compact_made *made, const char *local,
                         struct diag *diag)
{
    const struct remote_table *table = &self->job.table;
    const struct str name =
        erased_change_file(self->erasing.label.value, made->inputs[0]->path, made->arena);
    struct str location;
    TRY(TEXT_PRINTF(made->arena, location, diag, "%.*s/%.*s", STR_ARG(table->metadata->location),
                    STR_ARG(name)));
    TRY(remote_table_file(table, made->arena, location, diag, &location));
    const status stored = table->store->ops->take(table->store, location, local, diag);
    if (stored.code != STATUS_ALREADY_EXISTS)
        TRY(stored);
    diag_reset(diag);
    return table->store->ops->sync(table->store, &location, 1, diag);
}

status erase_write_changes(struct erase *self, const struct compact_made *made,
                           const struct engine_input *input, const struct positions *rows,
                           struct diag *diag)
{
    struct compact_job *job = &self->job;
    const struct table *table = job->table.metadata;
    struct env *env = job->task->env;
    struct engine_input only = *input;
    struct engine_result result;
    struct parquet_file file;
    struct positions others;
    if (job->table.branch.size > 0 || !json_bool_or(self->order, "has-delta-log", false) ||
        !property_flag(table->properties, "delta.enableChangeDataFeed", false))
        return OK;
    struct engine_rewrite rewrite = {.name_mapping = table_property(table, NAME_MAPPING_PROPERTY),
                                     .inputs = &only,
                                     .input_count = 1,
                                     .folder = compact_scratch(job, "changes", made->arena).data,
                                     .target_size_bytes = UINT64_MAX / 2};
    if (rewrite.folder == NULL)
        return NO_MEMORY(diag);
    positions_init(&others, made->arena);
    TRY(find_others(rows, made->inputs[0]->rows, diag, &others));
    only.deleted = positions_count(&others) > 0 ? &others : NULL;
    TRY(write_schema(table, made->arena, diag, &rewrite.schema));
    TRY(env->ops->mkdir(env, rewrite.folder, diag));
    TRY(compact_take_engine(job, diag));
    const status written = engine_rewrite(job->engine, &rewrite, made->arena, diag, &result);
    compact_give_engine(job);
    TRY(written);
    if (result.output_count != 1)
        return FAIL(diag, INTERNAL, "The erased rows of one file have made %zu change files",
                    result.output_count);
    const struct engine_output *output = result.outputs;
    TRY(compact_read_footer(job, output->path, output->path.data, (int64_t)output->size_bytes,
                            made->arena, diag, &file));
    TRY(compact_finish_footer(job, output->path.data, made->arena, diag, &file));
    TRY(store_file(self, made, output->path.data, diag));
    return scratch_remove(env, rewrite.folder, diag);
}
