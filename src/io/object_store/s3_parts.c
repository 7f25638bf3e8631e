/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_parts.c - writes an object that is too large for one request: begins an upload, sends parts,
 * completes it.
 *
 * P1  A failed upload is aborted, because its parts would stay and cost money. If the abort fails,
 *     too, the bucket's rule for unfinished uploads must remove them.
 * P2  Completing an upload may take minutes, and its answer may be lost. The second try then finds
 *     no upload. If the object exists with this upload's mark (metadata that no other upload has),
 *     the first try was successful. This is checked before an upload is aborted.
 *     https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html
 * P3  An upload cannot be completed when another write to the same name was faster (409). It fails
 *     with UNAVAILABLE, and a caller that still has the bytes begins a new upload.
 */
#include "base/base64.h"
#include "base/percent.h"
#include "io/cloud/xml.h"
#include "io/net/digest.h"
#include "io/object_store/s3_internal.h"

#include <stdatomic.h>

enum { ARENA_BYTES = 16 << 20, PART_ARENA_BYTES = 1 << 20, ANSWER_MAX = 64 << 10 };

static status failed(const struct s3_upload *upload, const struct transport_answer *answer,
                     struct arena *arena, struct diag *diag)
{
    return http_store_fail(&upload->store->profile, answer, "write", upload->location, arena, diag);
}

status s3_upload__begin(struct s3_upload *upload, struct diag *diag)
{
    struct transport_answer answer;
    struct buf id;
    struct arena *arena = &upload->arena;
    struct s3_call call = {.method = "POST",
                           .key = upload->key,
                           .query = STR("uploads"),
                           .answer_bytes_max = ANSWER_MAX};
    arena_init(arena, allocator_heap(), ARENA_BYTES);
    buf_init(&upload->parts, arena, 4 << 20);
    buf_str(&upload->parts, STR("<CompleteMultipartUpload>"));
    upload->mark = http_store_nonce(arena);
    s3__add_properties_with(upload->store, &call, upload->storage_class, upload->encryption, arena);
    s3__add_tags(upload->store, &call, arena);
    s3_call__vendor(upload->store, &call, arena, "meta-tarn-upload", upload->mark);
    TRY(s3__call(upload->store, &call, arena, diag, &answer));
    struct str text = xml_find(answer.body, "UploadId", arena);
    if (answer.status_code != 200 || text.size == 0)
        return failed(upload, &answer, arena, diag);
    buf_init(&id, arena, S3_URL_MAX);
    percent_encode(&id, text, false);
    TRY(buf_finish(&id, "an upload's id", diag));
    upload->id = buf_view(&id);
    return OK;
}

/* Makes `call` the request for the next part. */
static status aim(const struct s3_upload *upload, struct s3_call *call, struct arena *arena,
                  struct diag *diag)
{
    if (upload->part_count == S3_PARTS_MAX)
        return FAIL(diag, TOO_LARGE, "cannot write %.*s: it has more than %d parts",
                    STR_ARG(upload->location), S3_PARTS_MAX);
    call->method = "PUT";
    call->key = upload->key;
    call->answer_bytes_max = ANSWER_MAX;
    return TEXT_PRINTF(arena, call->query, diag, "partNumber=%u&uploadId=%.*s",
                       upload->part_count + 1, STR_ARG(upload->id));
}

/* Notes the part's ETag, which a copy has in its answer's body. */
static status note_part(struct s3_upload *upload, const struct transport_answer *answer,
                        bool is_copy, struct arena *arena, struct diag *diag)
{
    struct str etag =
        is_copy ? xml_find(answer->body, "ETag", arena) : transport_header_get(answer, "etag");
    if (answer->status_code != 200 || etag.size == 0)
        return failed(upload, answer, arena, diag);
    buf_printf(&upload->parts, "<Part><PartNumber>%u</PartNumber><ETag>", ++upload->part_count);
    xml_escape(&upload->parts, etag);
    buf_str(&upload->parts, STR("</ETag></Part>"));
    return OK;
}

/* An object that must be new needs the MD5 anyway, to be compared with one that exists. */
static status send_part(struct s3_upload *upload, struct str body, struct arena *arena,
                        struct diag *diag)
{
    struct transport_answer answer;
    unsigned char md5[DIGEST_MD5_SIZE];
    struct s3_call call = {.body = body};
    bool is_sent = false;
    TRY(aim(upload, &call, arena, diag));
    if (!upload->is_new && s3__may_skip_hashes(upload->store, body, false))
        TRY(s3__call_with_crc(upload->store, call, arena, diag, &answer, &is_sent));
    upload->has_crcs |= is_sent;
    if (!is_sent) {
        TRY(digest_md5(body, diag, md5));
        TRY(parts_sent_add(&upload->sent, md5, body.size, diag));
        s3_call__header(&call, STR("content-md5"), base64_encode(arena, md5, sizeof(md5)));
        TRY(s3__call(upload->store, &call, arena, diag, &answer));
    }
    return note_part(upload, &answer, false, arena, diag);
}

status s3_upload__part(struct s3_upload *upload, struct str body, struct diag *diag)
{
    struct arena arena;
    arena_init(&arena, allocator_heap(), PART_ARENA_BYTES);
    status result = send_part(upload, body, &arena, diag);
    arena_deinit(&arena);
    return result;
}

status s3_upload__copy(struct s3_upload *upload, struct str source_key, uint64_t offset,
                       uint64_t size, struct diag *diag)
{
    const struct s3_store *store = upload->store;
    struct transport_answer answer;
    struct arena arena;
    struct s3_call call = {.is_long = true, .has_result = true};
    arena_init(&arena, allocator_heap(), PART_ARENA_BYTES);
    s3__add_copy_source(upload, source_key, &call, &arena);
    s3_call__vendor(store, &call, &arena, "copy-source-range",
                    http_store_range(offset, size, &arena));
    status result = aim(upload, &call, &arena, diag);
    if (is_ok(result))
        result = s3__call(upload->store, &call, &arena, diag, &answer);
    if (is_ok(result))
        result = note_part(upload, &answer, true, &arena, diag);
    arena_deinit(&arena);
    return result;
}

/* If the object has this upload's mark, the upload succeeded even if its answer was lost (P2). */
bool s3_upload__is_there(struct s3_upload *upload)
{
    struct transport_answer answer;
    struct s3_call call = {.method = "HEAD", .key = upload->key};
    return is_ok(s3__call(upload->store, &call, &upload->arena, NULL, &answer)) &&
           answer.status_code == 200 &&
           str_eq(s3__vendor_get(upload->store, &answer, "meta-tarn-upload"), upload->mark);
}

static struct s3_call call_about(struct s3_upload *upload, const char *method)
{
    return (struct s3_call){.method = method,
                            .key = upload->key,
                            .query =
                                arena_printf(&upload->arena, "uploadId=%.*s", STR_ARG(upload->id)),
                            .answer_bytes_max = ANSWER_MAX};
}

/* A storage may accept the CRCs of parts, and then miss them in the list. */
static status refused(struct s3_upload *upload, const struct transport_answer *answer,
                      struct diag *diag)
{
    if (answer->status_code != 400 || !upload->has_crcs)
        return failed(upload, answer, &upload->arena, diag);
    atomic_store(&upload->store->needs_hashes, true);
    return FAIL(
        diag, UNAVAILABLE,
        "could not write %.*s: the storage refused its parts; the next upload has other checksums",
        STR_ARG(upload->location));
}

static status complete(struct s3_upload *upload, struct diag *diag)
{
    struct transport_answer answer;
    struct s3_call call = call_about(upload, "POST");
    buf_str(&upload->parts, STR("</CompleteMultipartUpload>"));
    TRY(buf_finish(&upload->parts, "the list of an upload's parts", diag));
    call.body = buf_view(&upload->parts);
    call.is_new = upload->is_new;
    call.is_long = true;
    call.has_result = true;
    call.is_final = true;
    s3_call__header(&call, STR("content-type"), STR("application/xml"));
    if (call.query.data == NULL)
        return NO_MEMORY(diag);
    status result = s3__call(upload->store, &call, &upload->arena, diag, &answer);
    if (is_ok(result) && answer.status_code != 200) {
        upload->has_invalid_part =
            str_is(xml_find(answer.body, "Code", &upload->arena), "InvalidPart");
        result = refused(upload, &answer, diag);
    }
    if (is_ok(result) || !s3_upload__is_there(upload))
        return result;
    if (diag != NULL)
        diag_reset(diag);
    return OK;
}

/* P1. The answer does not matter: the caller has failed already. */
static void give_up(struct s3_upload *upload)
{
    status result = OK;
    struct transport_answer answer;
    struct s3_call call = call_about(upload, "DELETE");
    if (call.query.data != NULL)
        result = s3__call(upload->store, &call, &upload->arena, NULL, &answer);
    (void)result;
}

status s3_upload__end(struct s3_upload *upload, status result, struct diag *diag)
{
    if (is_ok(result))
        result = complete(upload, diag);
    if (!is_ok(result) && upload->id.size > 0)
        give_up(upload);
    arena_deinit(&upload->arena);
    return result;
}

static status put_parts(struct s3_upload *upload, struct http_store_piece *piece,
                        struct object_source *source, struct diag *diag)
{
    for (;;) {
        TRY(s3_upload__part(upload, (struct str){piece->data, piece->size}, diag));
        if (piece->is_last)
            return OK;
        TRY(http_store_fill(source, upload->store->tuning.part_bytes, diag, piece));
        if (piece->size == 0) /* the previous part ended exactly with the source */
            return OK;
    }
}

status s3__put_parts(struct s3_store *store, struct str key, struct str location, bool is_new,
                     struct http_store_piece *piece, struct object_source *source,
                     struct diag *diag)
{
    struct s3_upload upload = {.store = store, .key = key, .location = location, .is_new = is_new};
    status result = s3_upload__begin(&upload, diag);
    if (is_ok(result))
        result = put_parts(&upload, piece, source, diag);
    result = s3_upload__end(&upload, result, diag);
    return is_new ? parts_settle_sent(&store->base, location, &upload.sent, result, diag) : result;
}
