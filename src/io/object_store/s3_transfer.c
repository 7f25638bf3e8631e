/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_transfer.c - lets S3 or Google copy an object from any bucket of the service.
 * https://docs.aws.amazon.com/AmazonS3/latest/API/API_CopyObject.html
 * https://cloud.google.com/storage/docs/xml-api/put-object-copy
 *
 * The copy is like any new object of the target: it has the target's encryption, storage class and
 * tags, and none of the source's metadata. The source's tags might select it for a lifecycle rule.
 */
#include "io/object_store/s3_internal.h"

enum { CALL_ARENA_BYTES = 1 << 20, ANSWER_MAX = 64 << 10 };

static status copy_whole(struct s3_upload *upload, struct object_copy *copy, struct str source_key,
                         struct arena *arena, struct diag *diag)
{
    struct s3_store *store = upload->store;
    struct transport_answer answer;
    struct s3_call call = {.method = "PUT",
                           .key = upload->key,
                           .answer_bytes_max = ANSWER_MAX,
                           .is_long = true,
                           .has_result = true};
    s3__add_properties(store, &call, STR(""), arena);
    s3__add_tags(store, &call, arena);
    s3__add_copy_source(upload, source_key, &call, arena);
    s3_call__vendor(store, &call, arena, "metadata-directive", STR("REPLACE"));
    if (!store->is_google)
        s3_call__vendor(store, &call, arena, "tagging-directive", STR("REPLACE"));
    TRY(copy->pace(copy, copy->size, diag));
    TRY(s3__call(store, &call, arena, diag, &answer));
    return answer.status_code == 200
               ? OK
               : http_store_fail(&store->profile, &answer, "write", copy->to, arena, diag);
}

/* All parts but the last are equal, as R2 demands. */
static status copy_parts(struct s3_upload *upload, struct object_copy *copy, struct str source_key,
                         struct diag *diag)
{
    uint64_t most = u64_max(upload->store->tuning.copy_bytes_max, copy->size / S3_PARTS_MAX + 1);
    for (uint64_t offset = 0; offset < copy->size; offset += most) {
        uint64_t size = u64_min(copy->size - offset, most);
        TRY(copy->pace(copy, size, diag));
        TRY(s3_upload__copy(upload, source_key, offset, size, diag));
    }
    return OK;
}

status s3__copy(struct object_store *self, struct object_copy *copy, struct diag *diag)
{
    struct s3_store *store = CONTAINER_OF(self, struct s3_store, base);
    const struct s3_store *source = CONTAINER_OF(object_inner(copy->store), struct s3_store, base);
    struct s3_upload upload = {
        .store = store, .location = copy->to, .source = source, .source_version = copy->version};
    struct str source_key = {"", 0};
    struct arena arena;
    status result = OK;
    TRY(s3__key(store, copy->to, diag, &upload.key));
    TRY(s3__key(source, copy->from, diag, &source_key));
    if (copy->version.size == 0)
        return FAIL(diag, NOT_IMPLEMENTED, "the storage tells no version of %.*s",
                    STR_ARG(copy->from));
    if (store->has_bearer)
        return gcs__copy(&upload, copy, source_key, diag);
    if (copy->size <= store->tuning.copy_bytes_max) {
        arena_init(&arena, allocator_heap(), CALL_ARENA_BYTES);
        result = copy_whole(&upload, copy, source_key, &arena, diag);
        arena_deinit(&arena);
        return result;
    }
    if (store->is_google)
        return FAIL(diag, NOT_IMPLEMENTED, "Google copies large objects only for access tokens");
    result = s3_upload__begin(&upload, diag);
    if (is_ok(result))
        result = copy_parts(&upload, copy, source_key, diag);
    return s3_upload__end(&upload, result, diag);
}
