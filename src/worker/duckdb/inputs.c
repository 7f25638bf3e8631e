/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inputs.c - prepares the columns, input files and deleted rows for a call to DuckDB.
 */
#include "worker/duckdb/inputs.h"

#include "worker/duckdb/equality.h"

static status add_sources(struct engine *engine, const struct engine_rewrite *rewrite,
                          struct arena *arena, struct diag *diag, struct inputs *inputs)
{
    ASSERT(inputs->files.count == rewrite->input_count);
    size_t count = inputs->files.count + rewrite->equality_count;
    TRY(ALLOCATE(arena, inputs->sources, count, diag));
    for (size_t i = 0; i < inputs->files.count; i++) {
        const struct engine_input *input = inputs->files.files[i].input;
        inputs->sources[i] = (struct engine_source){
            .dropped = input->deleted,
            .sequence_number = input->sequence_number,
            .first_row_id = input->first_row_id,
            .tracked = input->tracked,
        };
    }
    engine->sources = inputs->sources;
    engine->source_count = count;
    return OK;
}

status inputs_open(struct engine *engine, const struct engine_rewrite *rewrite, struct arena *arena,
                   struct diag *diag, struct inputs *out)
{
    TRY(columns_of_schema(arena, rewrite->schema, diag, &out->table));
    TRY(files_look(engine, rewrite->inputs, rewrite->input_count, rewrite->name_mapping, arena,
                   diag, &out->files));
    TRY(add_sources(engine, rewrite, arena, diag, out));
    status result =
        equality_apply(engine, rewrite, &out->table, &out->files, out->sources, arena, diag);
    if (!is_ok(result))
        inputs_close(engine);
    return result;
}

void inputs_close(struct engine *engine)
{
    engine->sources = NULL;
    engine->source_count = 0;
}
