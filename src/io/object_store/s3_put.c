/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_put.c - writes an object: in one request if it is small, else in parts (s3_parts.c).
 *
 * W1  A put is atomic: the object appears complete, and the storage has verified its checksum.
 * W2  An object that must be new is written with If-None-Match. If the storage answers that the
 *     object exists, its bytes are compared: if they are the same, an earlier request wrote them
 *     and its answer was lost, maybe before a restart.
 */
#include "base/crc32c.h"
#include "io/net/digest.h"
#include "io/object_store/s3_internal.h"

enum { CALL_ARENA_BYTES = 4 << 20 };

static void add_checksum(const struct s3_store *store, struct s3_call *call, struct str crc,
                         struct arena *arena)
{
    if (crc.data == NULL || !store->is_google)
        s3_call__vendor(store, call, arena, "checksum-crc32c", crc);
    else
        s3_call__vendor(store, call, arena, "hash", arena_printf(arena, "crc32c=%s", crc.data));
}

static status put_whole(struct s3_store *store, struct str key, struct str location, bool is_new,
                        struct str body, struct arena *arena, struct diag *diag)
{
    struct transport_answer answer;
    struct s3_call call = {.method = "PUT", .key = key, .body = body, .is_new = is_new};
    s3__add_properties(store, &call, STR(""), arena);
    s3__add_tags(store, &call, arena);
    bool is_done = false;
    if (!is_new && s3__may_skip_hashes(store, body, true))
        TRY(s3__call_with_crc(store, call, arena, diag, &answer, &is_done));
    if (is_done)
        return OK;
    struct str crc = s3__crc_text(crc32c(0, body), arena);
    add_checksum(store, &call, crc, arena);
    TRY(s3__call(store, &call, arena, diag, &answer));
    (void)s3__note_crc(store, &answer, crc);
    return answer.status_code == 200
               ? OK
               : http_store_fail(&store->profile, &answer, "write", location, arena, diag);
}

/* An existing object with the same bytes counts as an earlier try whose answer was lost (W2). */
static status settle(struct s3_store *store, struct str location, struct str body, status result,
                     struct diag *diag)
{
    struct parts_sent sent = {.size = 0};
    unsigned char md5[DIGEST_MD5_SIZE];
    if (result.code != STATUS_ALREADY_EXISTS)
        return result;
    TRY(digest_md5(body, diag, md5));
    TRY(parts_sent_add(&sent, md5, body.size, diag));
    return parts_settle_sent(&store->base, location, &sent, result, diag);
}

static status put_any(struct object_store *self, struct str location, bool is_new,
                      struct object_source *source, struct diag *diag)
{
    struct s3_store *store = CONTAINER_OF(self, struct s3_store, base);
    struct http_store_piece piece = {0};
    struct str key = {"", 0};
    struct arena arena;
    TRY(s3__key(store, location, diag, &key));
    status result = http_store_fill(source, store->tuning.part_bytes, diag, &piece);
    if (is_ok(result) && !piece.is_last) {
        result = (store->is_google ? gcs__put_pieces : s3__put_parts)(store, key, location, is_new,
                                                                      &piece, source, diag);
    } else if (is_ok(result)) {
        arena_init(&arena, allocator_heap(), CALL_ARENA_BYTES);
        struct str body = {piece.data, piece.size};
        result = put_whole(store, key, location, is_new, body, &arena, diag);
        arena_deinit(&arena);
        result = settle(store, location, body, result, diag);
    }
    mem_free(piece.data);
    return result;
}

status s3__put(struct object_store *self, struct str location, struct object_source *source,
               struct diag *diag)
{
    return put_any(self, location, false, source, diag);
}

status s3__put_new(struct object_store *self, struct str location, struct object_source *source,
                   struct diag *diag)
{
    return put_any(self, location, true, source, diag);
}
