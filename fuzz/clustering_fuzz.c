/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clustering_fuzz.c - any bytes as clustering keys, as the filter of a scan report, and as a
 * reader's stored shapes. What is accepted must survive being written and read again.
 */
#include "state/catalog/maintenance/workload.h"
#include "table/clustering/keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char schema_text[] =
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":["
    "{\"id\":1,\"name\":\"a\",\"type\":\"long\",\"required\":false},"
    "{\"id\":2,\"name\":\"b\",\"type\":\"string\",\"required\":false},"
    "{\"id\":3,\"name\":\"auto\",\"type\":\"timestamptz\",\"required\":false}]}";

static void try_keys(struct str text, const struct schema *schema, struct arena *arena)
{
    struct clustering_keys keys;
    struct clustering_keys again;
    struct buf written;
    if (!is_ok(clustering_keys_parse(text, schema, NULL, 0, arena, NULL, &keys)))
        return;
    buf_init(&written, arena, SIZE_MAX);
    clustering_keys_write(&keys, schema, &written);
    ASSERT(clustering_mode_of(buf_view(&written)) == CLUSTERING_DECLARED);
    ASSERT(is_ok(clustering_keys_parse(buf_view(&written), schema, NULL, 0, arena, NULL, &again)));
    ASSERT(clustering_keys_hash(&keys) == clustering_keys_hash(&again));
}

static void try_shape(const struct clustering_shape *shape, const struct schema *schema,
                      struct arena *arena)
{
    struct buf written;
    buf_init(&written, arena, SIZE_MAX);
    clustering_shape_encode(shape, &written);
    struct cursor in = cursor_of(buf_view(&written));
    const struct clustering_shape again = clustering_shape_decode(&in);
    ASSERT(!in.failed && clustering_shape_equal(shape, &again));
    clustering_shape_describe(shape, schema, &written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct str text = {(const char *)data, size};
    const struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    struct schema *schema = NULL;
    struct workload_reader reader;
    struct cursor in = cursor_of(text);
    struct arena arena;
    arena_init(&arena, allocator_heap(), 256 << 20);
    ASSERT(is_ok(json_parse_document(&arena, str_from(schema_text), NULL, &json)));
    ASSERT(is_ok(schema_parse(&arena, json, NULL, &schema)));
    try_keys(text, schema, &arena);
    if (is_ok(json_parse(&arena, text, &limits, NULL, &json))) {
        const struct clustering_shape shapes[] = {clustering_shape_of(json, schema),
                                                  clustering_shape_get(json)};
        for (size_t i = 0; i < COUNTOF(shapes); i++)
            try_shape(&shapes[i], schema, &arena);
    }
    workload_reader_decode(&in, &reader);
    for (size_t i = 0; i < reader.count; i++)
        try_shape(&reader.shapes[i].shape, schema, &arena);
    arena_deinit(&arena);
    return 0;
}
