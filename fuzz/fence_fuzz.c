/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fence_fuzz.c - any bytes as the header Tarn-Fence: refused, or a fence that no empty store
 * accepts.
 */
#include "state/etcd/fence.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct diag diag = {.count = 0};
    struct keyspace_fence fence;
    struct kv_batch *batch = NULL;
    arena_init(&arena, allocator_heap(), 1 << 20);
    if (is_ok(keyspace_fence_parse((struct str){(const char *)data, size}, &diag, &fence)) &&
        is_ok(kv_batch_create(&arena, NULL, &diag, &batch))) {
        struct keyspace_context context = {
            .view = kv_batch_reader(batch), .arena = &arena, .diag = &diag};
        ASSERT(fence.key.size == 0 || str_starts(fence.key, fence.lock));
        ASSERT(keyspace_fence_check(&context, &fence).code == STATUS_LOCK_NOT_HELD);
    }
    arena_deinit(&arena);
    return 0;
}
