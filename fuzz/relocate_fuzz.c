/* SPDX-License-Identifier: Apache-2.0 */
/*
 * relocate_fuzz.c - any bytes as a manifest, a list or a delete file: refused, or rewritten into a
 * file that differs only in its paths and sizes.
 */
#include "judge.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_known(status result)
{
    return is_ok(result) || result.code == STATUS_INVALID || result.code == STATUS_UNSUPPORTED ||
           result.code == STATUS_NOMEM || result.code == STATUS_TOO_LARGE ||
           result.code == STATUS_NOT_FOUND;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (enum relocated_kind kind = RELOCATED_POSITIONS; kind <= RELOCATED_LIST; kind++) {
        struct arena arena;
        struct str made;
        arena_init(&arena, allocator_heap(), 16 << 20);
        ASSERT(is_known(
            judge_rewrite(kind, (struct str){(const char *)data, size}, &arena, NULL, &made)));
        arena_deinit(&arena);
    }
    return 0;
}
