/* SPDX-License-Identifier: Apache-2.0 */
/*
 * where_fuzz.c - any bytes as a condition: refused with a reason, or an expression that can be
 * bound, if only its columns were there.
 */
#include "table/scan/expr.h"
#include "table/scan/where.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char schema_text[] =
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":["
    "{\"id\":1,\"name\":\"a\",\"type\":\"long\",\"required\":false},"
    "{\"id\":2,\"name\":\"b\",\"type\":\"string\",\"required\":false},"
    "{\"id\":3,\"name\":\"d\",\"type\":\"timestamptz\",\"required\":false}]}";

static struct schema *read_schema(struct arena *arena)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    struct schema *schema = NULL;
    ASSERT(is_ok(json_parse(arena, str_from(schema_text), &limits, NULL, &json)));
    ASSERT(is_ok(schema_parse(arena, json, NULL, &schema)));
    return schema;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct diag diag = {.count = 0};
    struct arena arena;
    const struct json *json = NULL;
    const struct scan_expr *expr = NULL;
    arena_init(&arena, allocator_heap(), 256 << 20);
    struct scan_binder binder = {
        .arena = &arena, .schema = read_schema(&arena), .is_typed_in = true, .diag = &diag};
    status parsed = scan_where_parse(&arena, (struct str){(const char *)data, size}, &diag, &json);
    if (is_ok(parsed)) {
        /* What it makes is an expression: only columns and types can be wrong. */
        status bound = scan_expr_parse(&binder, json, &expr);
        ASSERT(is_ok(bound) || bound.code == STATUS_ILLEGAL_ARGUMENT);
    } else {
        ASSERT(parsed.code == STATUS_ILLEGAL_ARGUMENT && diag.count > 0);
    }
    arena_deinit(&arena);
    return 0;
}
