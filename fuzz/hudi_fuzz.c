/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hudi_fuzz.c - any bytes as the commit of a Hudi table, as its schema, and as names of its files.
 */
#include "memory_store.h"
#include "table/hudi/follow.h"
#include "table/hudi/schema.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put(struct foreign_store *store, struct str name, struct str bytes, struct arena *arena)
{
    /* A name may come twice. */
    (void)is_ok(
        foreign_put(store, arena_printf(arena, MEMORY_TABLE "/%.*s", STR_ARG(name)), bytes, NULL));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct str input = {size > 0 ? (const char *)data : "", size}, text;
    struct memory_store store;
    struct diag diag = {0};
    struct arena arena;
    struct format_look look = {.state = input};

    memory_store_init(&store, 1);
    arena_init(&arena, allocator_heap(), 256 << 20);
    (void)is_ok(hudi_schema_convert(input, &arena, &diag, &text));
    diag_reset(&diag);
    put(&store.base, STR(".hoodie/timeline/20_21.commit"), input, &arena);
    for (size_t i = 0; i < 20 && str_starts(input, STR(".")) && str_split(&input, '\n', &text); i++)
        put(&store.base, text, STR("{}"), &arena);
    put(&store.base, STR(".hoodie/hoodie.properties"),
        STR("hoodie.table.version=9\nhoodie.table.create.schema={\"type\"\\:\"record\","
            "\"fields\"\\:[{\"name\"\\:\"id\",\"type\"\\:\"long\"}]}\n"),
        &arena);
    status result = hudi_import(&store.base, size % 2 == 0, &arena, &diag, &text);
    ASSERT(is_ok(result) || (diag.count > 0 && result.code != STATUS_INTERNAL));
    (void)is_ok(hudi_format.is_behind(&store.base, &look, &arena, &diag));
    arena_deinit(&arena);
    memory_store_deinit(&store);
    return 0;
}
