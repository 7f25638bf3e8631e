/* SPDX-License-Identifier: Apache-2.0 */
/*
 * adls_copy.c - lets Azure copy an object from any account, block by block.
 * https://learn.microsoft.com/en-us/rest/api/storageservices/put-block-from-url
 *
 * Azure reads the source like any client, so the request carries the source's signature or token.
 * An account's key cannot be passed on. Copy Blob would accept that key, but it shows an empty
 * object while it works and after it fails.
 */
#include "base/percent.h"
#include "io/object_store/adls_internal.h"
#include "io/object_store/store_keys.h"

enum { ARENA_BYTES = 32 << 20, BLOCK_ARENA_BYTES = 1 << 20, ANSWER_MAX = 64 << 10 };

static status add_source(const struct object_copy *copy, struct adls_call *call,
                         struct arena *arena, struct diag *diag, struct cloud_keys *out_keys)
{
    const struct adls_store *source =
        CONTAINER_OF(object_inner(copy->store), struct adls_store, base);
    struct str key = {"", 0};
    struct str bearer = {"", 0};
    struct buf url;
    TRY(adls__key(source, copy->from, diag, &key));
    TRY(store_keys_get(&source->base, &source->profile, arena, diag, out_keys));
    if (out_keys->token.size == 0 || copy->version.size == 0)
        return FAIL(diag, NOT_IMPLEMENTED, "Azure copies only with a token for the source");
    buf_init(&url, arena, ADLS_URL_MAX);
    buf_printf(&url, "%.*s/%.*s/", STR_ARG(source->base_url), STR_ARG(source->parts.bucket));
    percent_encode(&url, key, true);
    if (storage_uses_identity(&source->profile)) {
        TRY(TEXT_PRINTF(arena, bearer, diag, "Bearer %.*s", STR_ARG(out_keys->token)));
        adls_call__header(call, STR("x-ms-copy-source-authorization"), bearer);
    } else {
        buf_printf(&url, "?%.*s", STR_ARG(out_keys->token));
    }
    TRY(buf_finish(&url, "the address of a copy's source", diag));
    adls_call__header(call, STR("x-ms-copy-source"), buf_view(&url));
    adls_call__header(call, STR("x-ms-source-if-match"), copy->version);
    return OK;
}

static status copy_block(struct adls_upload *upload, struct object_copy *copy, uint64_t offset,
                         size_t size, struct arena *arena, struct diag *diag)
{
    struct transport_answer answer;
    struct cloud_keys keys;
    struct adls_call call = {.answer_bytes_max = ANSWER_MAX, .is_long = true};
    struct str range = http_store_range(offset, size, arena);
    if (range.data == NULL)
        return NO_MEMORY(diag);
    TRY(copy->pace(copy, size, diag));
    TRY(add_source(copy, &call, arena, diag, &keys));
    TRY(adls_blocks__next(upload, &call, arena, diag));
    adls_call__header(&call, STR("x-ms-source-range"), range);
    TRY(adls__call(upload->store, &call, arena, diag, &answer));
    if (answer.status_code == 201)
        return OK;
    http_store_hide(&keys, arena, &answer);
    return http_store_fail(&upload->store->profile, &answer, "write", copy->to, arena, diag);
}

static status copy_blocks(struct adls_upload *upload, struct object_copy *copy, struct diag *diag)
{
    size_t most = upload->store->tuning.copy_bytes_max;
    TRY(adls__key(upload->store, copy->to, diag, &upload->key));
    TRY(adls_blocks__begin(upload, diag));
    for (uint64_t offset = 0; offset < copy->size; offset += most) {
        struct arena arena;
        arena_init(&arena, allocator_heap(), BLOCK_ARENA_BYTES);
        status result =
            copy_block(upload, copy, offset, u64_min(copy->size - offset, most), &arena, diag);
        arena_deinit(&arena);
        TRY(result);
    }
    return adls_blocks__end(upload, diag);
}

status adls__copy(struct object_store *self, struct object_copy *copy, struct diag *diag)
{
    struct arena arena;
    struct adls_upload upload = {.store = CONTAINER_OF(self, struct adls_store, base),
                                 .arena = &arena,
                                 .location = copy->to};
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = copy_blocks(&upload, copy, diag);
    arena_deinit(&arena);
    return result;
}
