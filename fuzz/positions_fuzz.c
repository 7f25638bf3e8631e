/* SPDX-License-Identifier: Apache-2.0 */
/*
 * positions_fuzz.c - any bytes as a bitmap of row positions: refused, or a set that is the
 * same when it was written and read again.
 */
#include "table/iceberg/positions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_same(const struct positions *one, const struct positions *two)
{
    uint64_t first[2];
    uint64_t last[2];
    struct positions_cursor cursors[] = {positions_from(one, 0), positions_from(two, 0)};
    ASSERT(positions_count(one) == positions_count(two));
    while (positions_next(&cursors[0], &first[0], &last[0])) {
        ASSERT(positions_next(&cursors[1], &first[1], &last[1]));
        ASSERT(first[0] == first[1] && last[0] == last[1]);
        ASSERT(positions_has(one, first[0]) && positions_has(one, last[0]));
    }
    ASSERT(!positions_next(&cursors[1], &first[1], &last[1]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct positions set;
    struct positions again;
    struct buf out;
    arena_init(&arena, allocator_heap(), 256 << 20);
    positions_init(&set, &arena);
    positions_init(&again, &arena);
    buf_init(&out, &arena, 64 << 20);
    status result = positions_read(&set, (struct str){(const char *)data, size}, NULL);
    ASSERT(is_ok(result) || result.code == STATUS_INVALID || result.code == STATUS_NOMEM);
    if (is_ok(result)) {
        positions_write(&set, &out);
        if (is_ok(buf_finish(&out, "a set", NULL)) &&
            is_ok(positions_read(&again, buf_view(&out), NULL)))
            check_same(&set, &again);
    }
    arena_deinit(&arena);
    return 0;
}
