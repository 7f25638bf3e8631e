/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fake_azure.c - blobs, their blocks and their snapshots.
 * https://learn.microsoft.com/en-us/rest/api/storageservices/delete-blob
 */
#include "fake_azure.h"

#include "base/base64.h"
#include "base/buf.h"
#include "base/percent.h"
#include "io/net/digest.h"

#include <stdio.h>
#include <stdlib.h>

enum { BLOBS_MAX = 64, BLOCKS_MAX = 256 };

struct blob {
    char key[256];
    char *data;
    size_t size;
    bool has_snapshot;
    bool is_locked;
    bool is_leased;
};

/* Of all uploads to the name. */
struct block {
    char id[16];
    bool is_named;
    struct blob bytes;
};

struct fake_azure {
    struct fake_http http;
    pthread_mutex_t lock; /* of what follows */
    struct blob blobs[BLOBS_MAX];
    size_t count;
    struct block blocks[BLOCKS_MAX];
    size_t block_count;
    struct fake_faults faults;
    int requests;
};

static struct fake_azure *fake_of(const struct request *request)
{
    return CONTAINER_OF(request->http, struct fake_azure, http);
}

static struct answer plain(int code)
{
    return (struct answer){.code = code, .headers = STR(""), .body = STR("")};
}

static struct answer error(struct request *request, int code, const char *name)
{
    struct answer answer = plain(code);
    answer.headers = arena_printf(&request->arena, "x-ms-error-code: %s\r\n", name);
    answer.body = arena_printf(&request->arena, "<Error><Code>%s</Code></Error>", name);
    return answer;
}

static struct str md5_of(struct request *request, struct str bytes)
{
    unsigned char md5[DIGEST_MD5_SIZE];
    ASSERT(is_ok(digest_md5(bytes, NULL, md5)));
    return base64_encode(&request->arena, md5, sizeof(md5));
}

/* Azure's ETags are no digests, but they change with the bytes. */
static struct str etag_of(struct request *request, const struct blob *blob)
{
    return arena_printf(&request->arena, "\"0x%llX\"",
                        (unsigned long long)str_hash((struct str){blob->data, blob->size}));
}

static struct blob *find(struct fake_azure *fake, struct str key)
{
    for (size_t i = 0; i < fake->count; i++)
        if (str_is(key, fake->blobs[i].key))
            return &fake->blobs[i];
    return NULL;
}

static void append(struct blob *blob, struct str bytes)
{
    blob->data = realloc(blob->data, blob->size + bytes.size + 1);
    ASSERT(blob->data != NULL);
    memcpy(blob->data + blob->size, bytes.data, bytes.size);
    blob->size += bytes.size;
}

/* Empty, in the place of what was there. */
static struct blob *make(struct fake_azure *fake, struct str key)
{
    struct blob *blob = find(fake, key);
    if (blob == NULL) {
        ASSERT(fake->count < BLOBS_MAX && key.size < sizeof(blob->key));
        blob = &fake->blobs[fake->count++];
    }
    free(blob->data);
    *blob = (struct blob){.size = 0};
    (void)snprintf(blob->key, sizeof(blob->key), "%.*s", STR_ARG(key));
    append(blob, STR(""));
    return blob;
}

static struct answer put_blob(struct request *request, struct str bytes)
{
    struct fake_azure *fake = fake_of(request);
    const struct blob *old = find(fake, request->key);
    if (old != NULL && old->is_leased)
        return error(request, 412, "LeaseIdMissing");
    if (old != NULL && old->is_locked)
        return error(request, 409, "BlobImmutableDueToPolicy");
    if (old != NULL && fake_header(request, "if-none-match").size > 0)
        return error(request, 409, "BlobAlreadyExists");
    if (bytes.data == NULL)
        return error(request, 400, "InvalidBlockList");
    append(make(fake, request->key), bytes);
    return plain(201);
}

static struct block *find_block(struct fake_azure *fake, struct str key, struct str id)
{
    for (size_t i = 0; i < fake->block_count; i++)
        if (str_is(key, fake->blocks[i].bytes.key) && str_is(id, fake->blocks[i].id))
            return &fake->blocks[i];
    return NULL;
}

static struct answer put_block(struct request *request)
{
    struct fake_azure *fake = fake_of(request);
    struct str id = fake_parameter(request, "blockid");
    struct block *block = find_block(fake, request->key, id);
    if (block == NULL) {
        ASSERT(fake->block_count < BLOCKS_MAX);
        block = &fake->blocks[fake->block_count++];
        (void)snprintf(block->id, sizeof(block->id), "%.*s", STR_ARG(id));
        (void)snprintf(block->bytes.key, sizeof(block->bytes.key), "%.*s", STR_ARG(request->key));
    }
    block->bytes.size = 0;
    append(&block->bytes, request->body);
    return plain(201);
}

/* The bytes of the blocks that the list names; data == NULL: one is not there. */
static struct str join_blocks(struct request *request)
{
    static const char mark[] = "<Latest>";
    struct fake_azure *fake = fake_of(request);
    struct str rest = request->body;
    struct buf whole;
    const char *at = NULL;
    buf_init(&whole, &request->arena, 16 << 20);
    while ((at = memmem(rest.data, rest.size, mark, sizeof(mark) - 1)) != NULL) {
        rest = str_from_pos(rest, (size_t)(at - rest.data) + sizeof(mark) - 1);
        struct str id = str_slice(rest, 0, (size_t)str_find(rest, '<'));
        struct block *block = find_block(fake, request->key, id);
        if (block == NULL)
            return (struct str){NULL, 0};
        block->is_named = true;
        buf_str(&whole, (struct str){block->bytes.data, block->bytes.size});
    }
    return buf_view(&whole);
}

/* With the list all other blocks of the name are gone. */
static struct answer put_list(struct request *request)
{
    struct fake_azure *fake = fake_of(request);
    for (size_t i = 0; i < fake->block_count; i++)
        fake->blocks[i].is_named = false;
    struct answer answer = put_blob(request, join_blocks(request));
    for (size_t i = fake->block_count; answer.code == 201 && i-- > 0;) {
        struct block *block = &fake->blocks[i];
        if (block->is_named || !str_is(request->key, block->bytes.key))
            continue;
        free(block->bytes.data);
        *block = fake->blocks[--fake->block_count];
        fake->blocks[fake->block_count] = (struct block){.is_named = false};
    }
    return answer;
}

/* https://learn.microsoft.com/en-us/rest/api/storageservices/put-block-from-url */
static struct answer copy_block(struct request *request, struct str url)
{
    struct str rest = str_from_pos(url, STR("http://").size);
    struct str path = {"", 0};
    struct answer part = plain(200);
    rest = str_from_pos(rest, (size_t)str_find(rest, '/'));
    if (request->body.size > 0 || url.size > 2048)
        return error(request, 400, "InvalidHeaderValue");
    if (!str_split(&rest, '?', &path) || !str_is(rest, "sv=1&sig=s%3D"))
        return error(request, 403, "CannotVerifyCopySource");
    const struct blob *blob =
        find(fake_of(request), fake_key(percent_decode(&request->arena, path)));
    if (blob == NULL)
        return error(request, 404, "CannotVerifyCopySource");
    if (!str_eq(fake_header(request, "x-ms-source-if-match"), etag_of(request, blob)))
        return error(request, 412, "CannotVerifyCopySource");
    part.body = (struct str){blob->data, blob->size};
    if (!fake_cut(request, fake_header(request, "x-ms-source-range"), &part))
        return error(request, 416, "CannotVerifyCopySource");
    request->body = part.body;
    return put_block(request);
}

static struct answer put(struct request *request)
{
    struct str what = fake_parameter(request, "comp");
    struct str md5 = fake_header(request, "content-md5");
    struct str source = fake_header(request, "x-ms-copy-source");
    if (md5.size > 0 && !str_eq(md5, md5_of(request, request->body)))
        return error(request, 400, "Md5Mismatch");
    if (str_is(what, "block") && source.size > 0)
        return copy_block(request, source);
    if (str_is(what, "block"))
        return put_block(request);
    if (str_is(what, "blocklist"))
        return put_list(request);
    return str_is(fake_header(request, "x-ms-blob-type"), "BlockBlob")
               ? put_blob(request, request->body)
               : error(request, 400, "InvalidHeaderValue");
}

static struct answer get(struct request *request)
{
    const struct blob *blob = find(fake_of(request), request->key);
    struct str range = fake_header(request, "x-ms-range");
    if (blob == NULL)
        return error(request, 404, "BlobNotFound");
    struct answer answer = plain(200);
    answer.told_size = blob->size;
    answer.body = arena_copy(&request->arena, (struct str){blob->data, blob->size});
    answer.headers = arena_printf(&request->arena, "ETag: %s\r\n", etag_of(request, blob).data);
    if (range.size > 0 && !fake_cut(request, range, &answer))
        return error(request, 416, "InvalidRange");
    if (!str_is(fake_header(request, "x-ms-range-get-content-md5"), "true"))
        return answer;
    if (range.size == 0 || answer.body.size > (4 << 20))
        return error(request, 400, "OutOfRangeInput");
    answer.headers = arena_printf(&request->arena, "%sContent-MD5: %s\r\n", answer.headers.data,
                                  md5_of(request, answer.body).data);
    return answer;
}

static struct answer delete_blob(struct request *request)
{
    struct fake_azure *fake = fake_of(request);
    struct blob *blob = find(fake, request->key);
    if (blob == NULL)
        return error(request, 404, "BlobNotFound");
    if (blob->is_leased)
        return error(request, 412, "LeaseIdMissing");
    if (blob->has_snapshot && !str_is(fake_header(request, "x-ms-delete-snapshots"), "include"))
        return error(request, 409, "SnapshotsPresent");
    free(blob->data);
    *blob = fake->blobs[--fake->count];
    fake->blobs[fake->count].data = NULL;
    return plain(202);
}

/* As at the borders of partitions: each second answer is empty, and the others have one blob. The
 * marker counts the answers. */
static struct answer list(struct request *request)
{
    struct fake_azure *fake = fake_of(request);
    struct answer answer = plain(200);
    uint64_t at = 0;
    struct buf body;
    (void)str_to_u64(fake_parameter(request, "marker"), &at);
    buf_init(&body, &request->arena, 1 << 16);
    buf_str(&body, STR("\xef\xbb\xbf<EnumerationResults><Blobs>"));
    if (at % 2 == 1 && at / 2 < fake->count)
        buf_printf(&body, "<Blob><Name>%s</Name></Blob>", fake->blobs[at / 2].key);
    buf_str(&body, STR("</Blobs><NextMarker>"));
    if (at / 2 < fake->count)
        buf_printf(&body, "%d", (int)at + 1);
    buf_str(&body, STR("</NextMarker></EnumerationResults>"));
    answer.body = buf_view(&body);
    return answer;
}

static struct answer serve(struct request *request)
{
    if (!str_ends(request->query, STR("sv=1&sig=s%3D")) || str_find(request->query, '?') >= 0)
        return error(request, 403, "AuthenticationFailed");
    if (fake_header(request, "x-ms-version").size == 0)
        return error(request, 400, "MissingRequiredHeader");
    if (str_is(request->method, "PUT"))
        return put(request);
    if (str_is(fake_parameter(request, "comp"), "list"))
        return list(request);
    return str_is(request->method, "DELETE") ? delete_blob(request) : get(request);
}

static struct answer answer_to(struct request *request)
{
    struct fake_azure *fake = fake_of(request);
    int code = 0;
    pthread_mutex_lock(&fake->lock);
    fake->requests++;
    enum fake_fault fault = fake_fault_next(&fake->faults, request);
    const char *name = fake_refusal(fault, &code);
    struct answer answer = name != NULL          ? error(request, code, name)
                           : fault == FAULT_DROP ? plain(0)
                                                 : serve(request);
    answer.way = fake_way_of(fault);
    pthread_mutex_unlock(&fake->lock);
    return answer;
}

struct fake_azure *fake_azure_start(void)
{
    struct fake_azure *fake = calloc(1, sizeof(*fake));
    ASSERT(fake != NULL);
    fake->http.serve = answer_to;
    pthread_mutex_init(&fake->lock, NULL);
    fake_http_start(&fake->http);
    return fake;
}

void fake_azure_stop(struct fake_azure *fake)
{
    fake_http_stop(&fake->http);
    for (size_t i = 0; i < fake->count; i++)
        free(fake->blobs[i].data);
    for (size_t i = 0; i < fake->block_count; i++)
        free(fake->blocks[i].bytes.data);
    pthread_mutex_destroy(&fake->lock);
    free(fake);
}

unsigned fake_azure_port(const struct fake_azure *fake)
{
    return fake->http.port;
}

void fake_azure_fail(struct fake_azure *fake, const char *method, enum fake_fault fault, int skip,
                     int count)
{
    pthread_mutex_lock(&fake->lock);
    fake->faults = fake_faults(method, fault, skip, count);
    pthread_mutex_unlock(&fake->lock);
}

void fake_azure_set(struct fake_azure *fake, const char *key, struct str bytes)
{
    pthread_mutex_lock(&fake->lock);
    append(make(fake, str_from(key)), bytes);
    pthread_mutex_unlock(&fake->lock);
}

void fake_azure_snapshot(struct fake_azure *fake, const char *key)
{
    pthread_mutex_lock(&fake->lock);
    find(fake, str_from(key))->has_snapshot = true;
    pthread_mutex_unlock(&fake->lock);
}

void fake_azure_lock(struct fake_azure *fake, const char *key)
{
    pthread_mutex_lock(&fake->lock);
    find(fake, str_from(key))->is_locked = true;
    pthread_mutex_unlock(&fake->lock);
}

void fake_azure_lease(struct fake_azure *fake, const char *key)
{
    pthread_mutex_lock(&fake->lock);
    find(fake, str_from(key))->is_leased = true;
    pthread_mutex_unlock(&fake->lock);
}

int fake_azure_requests(struct fake_azure *fake)
{
    pthread_mutex_lock(&fake->lock);
    int count = fake->requests;
    pthread_mutex_unlock(&fake->lock);
    return count;
}

struct str fake_azure_object(struct fake_azure *fake, const char *key, struct arena *arena)
{
    struct str copy = {NULL, 0};
    pthread_mutex_lock(&fake->lock);
    const struct blob *blob = find(fake, str_from(key));
    if (blob != NULL)
        copy = arena_copy(arena, (struct str){blob->data, blob->size});
    pthread_mutex_unlock(&fake->lock);
    return copy;
}
