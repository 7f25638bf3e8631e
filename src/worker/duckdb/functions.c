/* SPDX-License-Identifier: Apache-2.0 */
/*
 * functions.c - our functions for statements, which call them once for each vector of rows.
 *
 * The first argument is the number of an input. The functions run on the library's threads. They
 * only read data that the running call has stored in the engine, except for tarn_cell.
 */
#include "table/iceberg/transform.h"
#include "worker/duckdb/convert_internal.h"
#include "worker/duckdb/order.h"
#include "worker/duckdb/values.h"

struct call {
    const struct engine *engine;
    const uint64_t *inputs;
    uint64_t size;
    void *chunk;
    void *out;
};

static struct call call_of(void *info, void *chunk, void *vector)
{
    const struct engine *engine = library_extra(info);
    const struct library *library = &engine->library;
    return (struct call){
        .engine = engine,
        .inputs = library->vector_get_data(library->data_chunk_get_vector(chunk, 0)),
        .size = library->data_chunk_get_size(chunk),
        .chunk = chunk,
        .out = library->vector_get_data(vector),
    };
}

static const int64_t *second_argument(const struct call *call)
{
    const struct library *library = &call->engine->library;
    return library->vector_get_data(library->data_chunk_get_vector(call->chunk, 1));
}

static const struct engine_source *source_of(const struct call *call, uint64_t i)
{
    ASSERT(call->inputs[i] < call->engine->source_count);
    return &call->engine->sources[call->inputs[i]];
}

/* tarn_live(input, row): whether the row is not deleted. */
static void live(void *info, void *chunk, void *vector)
{
    struct call call = call_of(info, chunk, vector);
    const int64_t *rows = second_argument(&call);
    for (uint64_t i = 0; i < call.size; i++) {
        const struct positions *dropped = source_of(&call, i)->dropped;
        ((bool *)call.out)[i] = dropped == NULL || !positions_has(dropped, (uint64_t)rows[i]);
    }
}

/* tarn_row_id(input, row): the row's id, for a file without a column for it; -1: none. */
static void row_id(void *info, void *chunk, void *vector)
{
    struct call call = call_of(info, chunk, vector);
    const int64_t *rows = second_argument(&call);
    for (uint64_t i = 0; i < call.size; i++) {
        int64_t first = source_of(&call, i)->first_row_id;
        ((int64_t *)call.out)[i] = first < 0 ? -1 : first + rows[i];
    }
}

/* tarn_tracked(input, row, which): the same for a column of Delta's row tracking. */
static void tracked(void *info, void *chunk, void *vector)
{
    struct call call = call_of(info, chunk, vector);
    const struct library *library = &call.engine->library;
    const int64_t *rows = second_argument(&call);
    const int64_t *which = library->vector_get_data(library->data_chunk_get_vector(chunk, 2));
    for (uint64_t i = 0; i < call.size; i++) {
        int64_t value = source_of(&call, i)->tracked[which[i]];
        if (value >= 0 && which[i] == ENGINE_TRACKED_ID)
            i64_count(&value, rows[i]);
        ((int64_t *)call.out)[i] = value;
    }
}

/* tarn_place(input, row): the row's partition. */
static void place(void *info, void *chunk, void *vector)
{
    struct call call = call_of(info, chunk, vector);
    const int64_t *rows = second_argument(&call);
    for (uint64_t i = 0; i < call.size; i++)
        ((int64_t *)call.out)[i] = source_of(&call, i)->places[rows[i]];
}

/* tarn_sequence(input): the data sequence number of the input's rows. */
static void sequence(void *info, void *chunk, void *vector)
{
    struct call call = call_of(info, chunk, vector);
    for (uint64_t i = 0; i < call.size; i++)
        ((int64_t *)call.out)[i] = source_of(&call, i)->sequence_number;
}

/* tarn_curve(key, …): the row's position on the curve; see order.h. */
static void curve(void *info, void *chunk, void *vector)
{
    const struct engine *engine = library_extra(info);
    const struct library *library = &engine->library;
    const struct order_curve *curve = engine->curve;
    const union library_text *keys[CURVE_COLUMNS_MAX];
    uint32_t cells[CURVE_COLUMNS_MAX];
    uint64_t *out = library->vector_get_data(vector);
    uint64_t size = library->data_chunk_get_size(chunk);
    ASSERT(curve != NULL && curve->columns <= CURVE_COLUMNS_MAX);
    for (size_t i = 0; i < curve->columns; i++)
        keys[i] = library->vector_get_data(library->data_chunk_get_vector(chunk, i));
    for (uint64_t row = 0; row < size; row++) {
        for (size_t i = 0; i < curve->columns; i++)
            cells[i] = order_cell(curve, i, library_str(&keys[i][row]));
        out[row] = clustering_stretched(cells, curve->columns, curve->cell_bits, curve->stretches);
    }
}

/* Returns Iceberg's hash of a value. All integers are hashed as eight bytes, and nanoseconds as
 * microseconds. */
static uint32_t hash_of(const struct values *values, uint64_t row, struct str type)
{
    char bytes[VALUE_BYTES_MAX];
    struct str value = values_at(values, row, bytes);
    if (value.data == NULL || values->form != VALUE_PLAIN)
        return lake_murmur3(value);
    int64_t number = 0;
    memcpy(&number, value.data, value.size);
    if (value.size == sizeof(int32_t))
        number = (int32_t)number;
    if (str_is(type, "TIMESTAMP_NS"))
        number = number / 1000 - (number % 1000 < 0);
    return lake_murmur3((struct str){(const char *)&number, sizeof number});
}

/* tarn_bucket(value, type, count): the value's bucket in Iceberg's transform. */
static void bucket(void *info, void *chunk, void *vector)
{
    const struct engine *engine = library_extra(info);
    const struct library *library = &engine->library;
    uint64_t size = library->data_chunk_get_size(chunk);
    int64_t *out = library->vector_get_data(vector);
    if (size == 0)
        return;
    const union library_text *types =
        library->vector_get_data(library->data_chunk_get_vector(chunk, 1));
    const int64_t *counts = library->vector_get_data(library->data_chunk_get_vector(chunk, 2));
    struct str type = library_str(types);
    const struct values values = values_of(library, chunk, 0, type);
    for (uint64_t row = 0; row < size; row++)
        out[row] = (int64_t)(hash_of(&values, row, type) & INT32_MAX) % counts[row];
}

static const struct {
    const char *name;
    void (*call)(void *info, void *chunk, void *vector);
    int result;
    int parameters[3]; /* 0: none */
    bool varied;       /* accepts any number of parameters of the first type */
} functions[] = {
    {"tarn_live", live, LIBRARY_BOOLEAN, {LIBRARY_UBIGINT, LIBRARY_BIGINT}},
    {"tarn_row_id", row_id, LIBRARY_BIGINT, {LIBRARY_UBIGINT, LIBRARY_BIGINT}},
    {"tarn_tracked", tracked, LIBRARY_BIGINT, {LIBRARY_UBIGINT, LIBRARY_BIGINT, LIBRARY_BIGINT}},
    {"tarn_place", place, LIBRARY_BIGINT, {LIBRARY_UBIGINT, LIBRARY_BIGINT}},
    {"tarn_sequence", sequence, LIBRARY_BIGINT, {LIBRARY_UBIGINT}},
    {"tarn_bucket", bucket, LIBRARY_BIGINT, {LIBRARY_ANY, LIBRARY_VARCHAR, LIBRARY_BIGINT}},
    {"tarn_cell", convert__cell, LIBRARY_BIGINT, {LIBRARY_VARCHAR, LIBRARY_BIGINT}},
    {"tarn_curve", curve, LIBRARY_UBIGINT, {LIBRARY_BLOB}, .varied = true},
};

status engine__add_functions(struct engine *engine, struct diag *diag)
{
    const struct library *library = &engine->library;
    for (size_t i = 0; i < COUNTOF(functions); i++) {
        void *function = library->create_scalar_function();
        library->scalar_function_set_name(function, functions[i].name);
        for (size_t p = 0; p < COUNTOF(functions[i].parameters); p++) {
            if (functions[i].parameters[p] == 0)
                continue;
            void *type = library->create_logical_type(functions[i].parameters[p]);
            if (functions[i].varied)
                library->scalar_function_set_varargs(function, type);
            else
                library->scalar_function_add_parameter(function, type);
            library->destroy_logical_type(&type);
        }
        void *type = library->create_logical_type(functions[i].result);
        library->scalar_function_set_return_type(function, type);
        library->destroy_logical_type(&type);
        library->scalar_function_set_function(function, functions[i].call);
        library->scalar_function_set_extra_info(function, engine, NULL);
        int failed = library->register_scalar_function(engine->connection, function);
        library->destroy_scalar_function(&function);
        if (failed != 0)
            return FAIL(diag, INTERNAL, "DuckDB did not take the function %s", functions[i].name);
    }
    return OK;
}
