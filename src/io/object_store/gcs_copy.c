/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gcs_copy.c - lets Google copy an object from any bucket, by a rewrite. Between locations or
 * storage classes that takes several steps, and the copy appears with the last one.
 * https://cloud.google.com/storage/docs/json_api/v1/objects/rewrite
 */
#include "base/json.h"
#include "base/percent.h"
#include "io/object_store/s3_internal.h"

enum { ARENA_BYTES = 64 << 20, ANSWER_MAX = 256 << 10, STEPS_MAX = 2000 };

static void append_object(struct buf *buf, const struct s3_store *store, struct str key)
{
    buf_printf(buf, "/b/%.*s/o/", STR_ARG(store->parts.bucket));
    percent_encode(buf, key, false);
}

/* A body with any metadata keeps the copy from getting those of the source. */
static status describe(const struct s3_upload *upload, struct str source_key, struct arena *arena,
                       struct diag *diag, struct s3_call *call)
{
    struct buf path, body;
    struct json_writer w;
    buf_init(&path, arena, S3_URL_MAX);
    buf_str(&path, STR("/storage/v1"));
    append_object(&path, upload->source, source_key);
    buf_str(&path, STR("/rewriteTo"));
    append_object(&path, upload->store, upload->key);
    TRY(buf_finish(&path, "the path of a request", diag));
    buf_init(&body, arena, ANSWER_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_str(&w, "contentType", STR("application/octet-stream"));
    if (upload->store->profile.storage_class.size > 0)
        jw_put_str(&w, "storageClass", upload->store->profile.storage_class);
    jw_end(&w);
    TRY(buf_finish(&body, "an object's metadata", diag));
    call->path = buf_view(&path);
    call->body = buf_view(&body);
    s3_call__header(call, STR("content-type"), STR("application/json"));
    return OK;
}

/* `token`: that of the last answer, or empty. Empty afterwards: this was the last step. */
static status step(const struct s3_upload *upload, struct s3_call *call, struct str *token,
                   struct arena *arena, struct diag *diag)
{
    struct transport_answer answer;
    const struct json *progress = NULL;
    struct buf query;
    bool is_done = false;
    buf_init(&query, arena, S3_URL_MAX);
    buf_str(&query, STR("ifSourceGenerationMatch="));
    percent_encode(&query, upload->source_version, false);
    if (token->size > 0) {
        buf_str(&query, STR("&rewriteToken="));
        percent_encode(&query, *token, false);
    }
    TRY(buf_finish(&query, "the query of a request", diag));
    call->query = buf_view(&query);
    TRY(s3__call(upload->store, call, arena, diag, &answer));
    if (answer.status_code != 200)
        return http_store_fail(&upload->store->profile, &answer, "write", upload->location, arena,
                               diag);
    *token = STR("");
    if (is_ok(json_parse_document(arena, answer.body, NULL, &progress)) &&
        ((json_as_bool(json_get(progress, "done"), &is_done) && is_done) ||
         (json_as_str(json_get(progress, "rewriteToken"), token) && token->size > 0)))
        return OK;
    return FAIL(diag, UNAVAILABLE, "could not write %.*s: the storage's answer cannot be read",
                STR_ARG(upload->location));
}

static status rewrite(const struct s3_upload *upload, struct str source_key, struct arena *arena,
                      struct diag *diag)
{
    struct s3_call call = {.method = "POST", .answer_bytes_max = ANSWER_MAX, .is_long = true};
    struct str token = STR("");
    TRY(describe(upload, source_key, arena, diag, &call));
    for (int i = 0; i < STEPS_MAX; i++) {
        TRY(step(upload, &call, &token, arena, diag));
        if (token.size == 0)
            return OK;
    }
    return FAIL(diag, UNAVAILABLE, "could not write %.*s in %d steps", STR_ARG(upload->location),
                STEPS_MAX);
}

status gcs__copy(const struct s3_upload *upload, struct object_copy *copy, struct str source_key,
                 struct diag *diag)
{
    struct arena arena;
    TRY(copy->pace(copy, copy->size, diag));
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = rewrite(upload, source_key, &arena, diag);
    arena_deinit(&arena);
    return result;
}
