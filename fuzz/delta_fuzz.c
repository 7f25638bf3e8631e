/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_fuzz.c - any bytes as a Delta log. It is imported as Iceberg, copied, and tidied.
 *
 * The input is a checkpoint if it begins with "PAR1". Else it has commits, with an empty line
 * between two; what follows the first byte 1 is the file of all deletion vectors.
 */
#include "memory_store.h"
#include "table/delta/paths.h"
#include "table/delta/tidy.h"
#include "table/delta/to_iceberg/follow.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Its descriptors have the storage type "u", and twenty zeros. */
#define VECTORS MEMORY_TABLE "/deletion_vector_00000000-0000-0000-0000-000000000000.bin"

static void put(struct foreign_store *store, struct str location, struct str bytes)
{
    if (!is_ok(foreign_put(store, location, bytes, NULL)))
        ASSERT(false);
}

static void put_commits(struct foreign_store *store, struct str input, struct arena *arena)
{
    const char *vectors = memchr(input.data, 1, input.size);
    int64_t version = 0;
    if (vectors != NULL) {
        put(store, STR(VECTORS), str_from_pos(input, (size_t)(vectors - input.data)));
        input.size = (size_t)(vectors - input.data);
    }
    for (size_t i = 0, from = 0; i <= input.size && version < 20; i++) {
        if (i < input.size && !str_starts(str_from_pos(input, i), STR("\n\n")))
            continue;
        put(store, delta_log_file(store->location, version++, ".json", arena),
            str_slice(input, from, i));
        from = i + 1;
    }
}

static void expect_refusal(status result, const struct diag *diag)
{
    ASSERT(is_ok(result) || (diag->count > 0 && result.code != STATUS_INTERNAL));
}

static status stay(struct delta_copying *self, struct str location, struct arena *arena,
                   struct diag *diag, struct str *out)
{
    (void)self, (void)arena, (void)diag;
    *out = location;
    return OK;
}

/* What a copy has written can be copied again. */
static void copy(struct str input, struct arena *arena)
{
    struct delta_copying copying = {STR(MEMORY_TABLE), STR(MEMORY_TABLE), STR("a"), STR("b"), stay};
    struct diag diag = {0};
    struct buf once, twice;
    buf_init(&once, arena, 64 << 20);
    twice = once;
    status copied = delta_copy_lines(&copying, input, allocator_heap(), &diag, &once);
    expect_refusal(copied, &diag);
    if (is_ok(copied))
        ASSERT(is_ok(delta_copy_lines(&copying, buf_view(&once), allocator_heap(), &diag, &twice)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct str input = {(const char *)data, size};
    struct memory_store store;
    struct str imported;
    struct delta_tidied tidied;
    struct diag diag = {0};
    struct arena arena;
    memory_store_init(&store, 1);
    arena_init(&arena, allocator_heap(), 256 << 20);
    if (str_starts(input, STR("PAR1"))) {
        put(&store.base, delta_log_file(store.base.location, 0, ".checkpoint.parquet", &arena),
            input);
        put(&store.base, delta_log_file(store.base.location, 1, ".json", &arena),
            STR("{\"commitInfo\":{}}\n"));
    } else if (size > 0) {
        put_commits(&store.base, input, &arena);
        copy(input, &arena);
    }
    expect_refusal(delta_format.import(&store.base, NULL, &arena, &diag, &imported), &diag);
    diag_reset(&diag);
    expect_refusal(delta_tidy(&store.base, 0, &arena, &diag, &tidied), &diag);
    arena_deinit(&arena);
    memory_store_deinit(&store);
    return 0;
}
