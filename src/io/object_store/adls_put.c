/* SPDX-License-Identifier: Apache-2.0 */
/*
 * adls_put.c - writes an object: in one request if it is small, else as blocks and a list of them.
 * Azure removes blocks that are in no list after a week.
 *
 * B1  An object appears complete: with its one request, or with the list of its blocks.
 * B2  An object that must be new is written with If-None-Match. If the storage answers that the
 *     object exists, its bytes are compared: if they are the same, an earlier request wrote them
 *     and its answer was lost, maybe before a restart.
 * B3  Blocks belong to an object's name, not to an upload. So each upload uses block ids of its
 *     own, and the list of one upload never includes blocks of another. Of two uploads, the one
 *     whose list comes last finds its blocks removed and begins again.
 */
#include "base/base64.h"
#include "io/cloud/xml.h"
#include "io/net/digest.h"
#include "io/object_store/adls_internal.h"
#include "io/object_store/parts.h"

enum {
    ARENA_BYTES = 32 << 20,
    BLOCK_ARENA_BYTES = 1 << 20,
    BLOCKS_MAX = 50000,
    MARK_SIZE = 3,
    ANSWER_MAX = 64 << 10
};

static status add_md5(struct adls_upload *upload, struct adls_call *call, struct arena *arena,
                      struct diag *diag)
{
    unsigned char md5[DIGEST_MD5_SIZE];
    TRY(digest_md5(call->body, diag, md5));
    TRY(parts_sent_add(&upload->sent, md5, call->body.size, diag));
    struct str text = base64_encode(arena, md5, sizeof(md5));
    if (text.data == NULL)
        return NO_MEMORY(diag);
    adls_call__header(call, STR("content-md5"), text);
    return OK;
}

/* The request that makes the object appear. */
static status finish(struct adls_upload *upload, struct adls_call *call, struct diag *diag)
{
    struct transport_answer answer;
    if (upload->is_new)
        adls_call__header(call, STR("if-none-match"), STR("*"));
    TRY(adls__call(upload->store, call, upload->arena, diag, &answer));
    if (answer.status_code == 201)
        return OK;
    /* Other conflicts (409) come from leases and from rules that protect objects against
     * changes. */
    if (str_is(xml_find(answer.body, "Code", upload->arena), "BlobAlreadyExists"))
        answer.status_code = 412;
    return http_store_fail(&upload->store->profile, &answer, "write", upload->location,
                           upload->arena, diag);
}

static status put_whole(struct adls_upload *upload, struct str body, struct diag *diag)
{
    struct adls_call call = {
        .method = "PUT", .key = upload->key, .body = body, .answer_bytes_max = ANSWER_MAX};
    adls_call__header(&call, STR("content-type"), STR("application/octet-stream"));
    adls_call__header(&call, STR("x-ms-blob-type"), STR("BlockBlob"));
    TRY(add_md5(upload, &call, upload->arena, diag));
    return finish(upload, &call, diag);
}

status adls_blocks__begin(struct adls_upload *upload, struct diag *diag)
{
    buf_init(&upload->list, upload->arena, ARENA_BYTES / 4);
    buf_str(&upload->list, STR("<?xml version=\"1.0\" encoding=\"utf-8\"?><BlockList>"));
    struct str nonce = http_store_nonce(upload->arena);
    if (nonce.data == NULL)
        return NO_MEMORY(diag);
    upload->mark = str_slice(nonce, 0, MARK_SIZE);
    return OK;
}

status adls_blocks__next(struct adls_upload *upload, struct adls_call *call, struct arena *arena,
                         struct diag *diag)
{
    uint32_t number = ++upload->block_count;
    if (number > BLOCKS_MAX)
        return FAIL(diag, TOO_LARGE, "cannot write %.*s: it has more than %d blocks",
                    STR_ARG(upload->location), BLOCKS_MAX);
    call->method = "PUT";
    call->key = upload->key;
    buf_printf(&upload->list, "<Latest>%.*s%05u</Latest>", STR_ARG(upload->mark), number);
    /* Block ids must be Base64, and of equal length for one object. These need no escapes in a
     * query. */
    return TEXT_PRINTF(arena, call->query, diag, "blockid=%.*s%05u&comp=block",
                       STR_ARG(upload->mark), number);
}

status adls_blocks__end(struct adls_upload *upload, struct diag *diag)
{
    buf_str(&upload->list, STR("</BlockList>"));
    TRY(buf_finish(&upload->list, "a list of blocks", diag));
    struct adls_call call = {.method = "PUT",
                             .key = upload->key,
                             .query = STR("comp=blocklist"),
                             .body = buf_view(&upload->list),
                             .answer_bytes_max = ANSWER_MAX};
    adls_call__header(&call, STR("x-ms-blob-content-type"), STR("application/octet-stream"));
    return finish(upload, &call, diag);
}

static status put_block(struct adls_upload *upload, const struct http_store_piece *piece,
                        struct arena *arena, struct diag *diag)
{
    struct transport_answer answer;
    struct adls_call call = {.body = {piece->data, piece->size}, .answer_bytes_max = ANSWER_MAX};
    TRY(adls_blocks__next(upload, &call, arena, diag));
    TRY(add_md5(upload, &call, arena, diag));
    TRY(adls__call(upload->store, &call, arena, diag, &answer));
    if (answer.status_code == 201)
        return OK;
    return http_store_fail(&upload->store->profile, &answer, "write", upload->location, arena,
                           diag);
}

static status put_blocks(struct adls_upload *upload, struct http_store_piece *piece,
                         struct object_source *source, struct diag *diag)
{
    TRY(adls_blocks__begin(upload, diag));
    while (piece->size > 0) {
        struct arena arena;
        arena_init(&arena, allocator_heap(), BLOCK_ARENA_BYTES);
        status result = put_block(upload, piece, &arena, diag);
        arena_deinit(&arena);
        TRY(result);
        if (piece->is_last)
            break;
        TRY(http_store_fill(source, upload->store->tuning.part_bytes, diag, piece));
    }
    return adls_blocks__end(upload, diag);
}

static status put_any(struct object_store *self, struct str location, bool is_new,
                      struct object_source *source, struct diag *diag)
{
    struct adls_store *store = CONTAINER_OF(self, struct adls_store, base);
    struct http_store_piece piece = {0};
    struct arena arena;
    struct adls_upload upload = {
        .store = store, .arena = &arena, .location = location, .is_new = is_new};
    TRY(adls__key(store, location, diag, &upload.key));
    status result = http_store_fill(source, store->tuning.part_bytes, diag, &piece);
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    if (is_ok(result) && piece.is_last)
        result = put_whole(&upload, (struct str){piece.data, piece.size}, diag);
    else if (is_ok(result))
        result = put_blocks(&upload, &piece, source, diag);
    arena_deinit(&arena);
    mem_free(piece.data);
    return parts_settle_sent(self, location, &upload.sent, result, diag);
}

status adls__put(struct object_store *self, struct str location, struct object_source *source,
                 struct diag *diag)
{
    return put_any(self, location, false, source, diag);
}

status adls__put_new(struct object_store *self, struct str location, struct object_source *source,
                     struct diag *diag)
{
    return put_any(self, location, true, source, diag);
}
