/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.c - fetches a snapshot: first the manifest into memory, then the pieces into the folder,
 * then the seal.
 *
 * To keep the rate, the next request waits for as long as the last piece may take at that rate.
 */
#include "replica/node/fetch.h"

#include <inttypes.h>
#include <stdio.h>

enum fetch_phase { FETCH_IDLE, FETCH_MANIFEST, FETCH_FILES };

struct fetch {
    struct fetch_options options;
    const struct fetch_ops *ops;
    void *context;
    enum fetch_phase phase;
    uint64_t from;
    char name[SNAPSHOT_NAME_SIZE];
    struct snapshot_receive *receive;
    char *manifest;
    size_t manifest_size;
    uint64_t next_id;
    uint64_t asked_id; /* the request without an answer; 0: none */
    uint64_t asked_ns;
    uint64_t progress_ns;
    uint64_t send_ns; /* the next request is not sent before this time */
    struct diag diag;
};

status fetch_create(const struct fetch_options *options, const struct fetch_ops *ops, void *context,
                    struct diag *diag, struct fetch **out)
{
    struct fetch *fetch = mem_zalloc(sizeof(*fetch));
    if (fetch == NULL)
        return FAIL(diag, NOMEM, "could not allocate a fetch");
    fetch->options = *options;
    fetch->ops = ops;
    fetch->context = context;
    if (fetch->options.rate_bytes == 0)
        fetch->options.rate_bytes = UINT64_C(256) << 20;
    if (fetch->options.retry_ns == 0)
        fetch->options.retry_ns = UINT64_C(1000000000);
    if (fetch->options.give_up_ns == 0)
        fetch->options.give_up_ns = UINT64_C(15000000000);
    *out = fetch;
    return OK;
}

static void stop(struct fetch *fetch)
{
    snapshot_receive_abort(fetch->receive, true);
    fetch->receive = NULL;
    mem_free(fetch->manifest);
    fetch->manifest = NULL;
    fetch->manifest_size = 0;
    fetch->asked_id = 0;
    fetch->phase = FETCH_IDLE;
}

void fetch_destroy(struct fetch *fetch)
{
    if (fetch == NULL)
        return;
    stop(fetch);
    mem_free(fetch);
}

bool fetch_is_active(const struct fetch *fetch)
{
    return fetch->phase != FETCH_IDLE;
}

static void fail(struct fetch *fetch, status why)
{
    struct diag diag = fetch->diag;
    stop(fetch);
    fetch->ops->done(fetch->context, NULL, why, diag_message(&diag, why.code));
}

static void succeed(struct fetch *fetch)
{
    char name[SNAPSHOT_NAME_SIZE];
    memcpy(name, fetch->name, sizeof(name));
    stop(fetch);
    fetch->ops->done(fetch->context, name, OK, "");
}

/* --- requests --- */

static bool next_request(struct fetch *fetch, struct snapshot_request *out)
{
    if (fetch->phase == FETCH_FILES)
        return snapshot_receive_next(fetch->receive, out);
    *out = (struct snapshot_request){.file = SNAPSHOT_MANIFEST_FILE,
                                     .offset = fetch->manifest_size,
                                     .length = SNAPSHOT_PIECE_MAX};
    memcpy(out->name, fetch->name, sizeof(out->name));
    return true;
}

static void ask(struct fetch *fetch, uint64_t now_ns)
{
    struct snapshot_request request;
    struct buf body;
    struct arena arena;
    const char type = FETCH_REQUEST;
    if (!next_request(fetch, &request))
        return;
    request.id = ++fetch->next_id;
    arena_init(&arena, allocator_heap(), 1 << 16);
    buf_init(&body, &arena, 1 << 12);
    snapshot_request_encode(&request, &body);
    const struct str parts[] = {{&type, 1}, buf_view(&body)};
    if (is_ok(buf_finish(&body, "a request", NULL)))
        (void)fetch->ops->send(fetch->context, fetch->from, parts, COUNTOF(parts));
    arena_deinit(&arena);
    fetch->asked_id = request.id;
    fetch->asked_ns = now_ns;
}

void fetch_begin(struct fetch *fetch, uint64_t from, uint64_t index, uint64_t term, uint64_t now_ns)
{
    char name[SNAPSHOT_NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%020" PRIu64 "-%020" PRIu64, index, term);
    if (fetch->phase != FETCH_IDLE && strcmp(name, fetch->name) == 0 && from == fetch->from)
        return;
    stop(fetch);
    diag_reset(&fetch->diag);
    memset(fetch->name, 0, sizeof(fetch->name));
    memcpy(fetch->name, name, strlen(name));
    fetch->from = from;
    fetch->phase = FETCH_MANIFEST;
    fetch->progress_ns = now_ns;
    fetch->send_ns = now_ns;
    ask(fetch, now_ns);
}

uint64_t fetch_tick(struct fetch *fetch, uint64_t now_ns)
{
    if (fetch->phase == FETCH_IDLE)
        return UINT64_MAX;
    if (now_ns - fetch->progress_ns >= fetch->options.give_up_ns) {
        fail(fetch, FAIL(&fetch->diag, UNAVAILABLE, "the other node does not answer"));
        return now_ns;
    }
    if (fetch->asked_id != 0 && now_ns - fetch->asked_ns >= fetch->options.retry_ns)
        fetch->asked_id = 0;
    if (fetch->asked_id == 0 && now_ns >= fetch->send_ns)
        ask(fetch, now_ns);
    return fetch->asked_id == 0 ? fetch->send_ns : fetch->asked_ns + fetch->options.retry_ns;
}

/* --- answers --- */

static status finish_files(struct fetch *fetch)
{
    struct snapshot_receive *receive = fetch->receive;
    fetch->receive = NULL;
    TRY(snapshot_receive_finish(receive, &fetch->diag));
    succeed(fetch);
    return OK;
}

/* The disk must have room for the missing pieces and for the state that will be made of the
 * snapshot. Otherwise it would fill up during the transfer: this node's writes would stop, and the
 * transfer would be in vain. */
static status check_space(struct fetch *fetch)
{
    uint64_t done = 0;
    uint64_t total = 0;
    snapshot_receive_progress(fetch->receive, &done, &total);
    return snapshot_check_room(fetch->options.env, fetch->options.dir, total - done + total, 0,
                               fetch->options.reserve_bytes, &fetch->diag);
}

static status begin_files(struct fetch *fetch)
{
    status result = snapshot_receive_begin(
        fetch->options.env, fetch->options.dir, fetch->name, fetch->options.cluster_id,
        (struct str){fetch->manifest, fetch->manifest_size}, &fetch->diag, &fetch->receive);
    if (result.code == STATUS_ALREADY_EXISTS) {
        succeed(fetch);
        return OK;
    }
    TRY(result);
    TRY(check_space(fetch));
    fetch->phase = FETCH_FILES;
    return OK;
}

static status take_manifest(struct fetch *fetch, const struct snapshot_chunk *chunk)
{
    if (chunk->code != STATUS_OK)
        return FAIL(&fetch->diag, NOT_FOUND, "the other node does not have the snapshot any more");
    if (chunk->total_size == 0 || chunk->total_size > SNAPSHOT_MANIFEST_MAX ||
        chunk->offset != fetch->manifest_size || chunk->data.size == 0 ||
        chunk->data.size > chunk->total_size - fetch->manifest_size)
        return FAIL(&fetch->diag, CORRUPT, "a piece of a snapshot's manifest is malformed");
    if (fetch->manifest == NULL)
        fetch->manifest = mem_alloc((size_t)chunk->total_size);
    if (fetch->manifest == NULL)
        return FAIL(&fetch->diag, NOMEM, "could not allocate a manifest");
    memcpy(fetch->manifest + fetch->manifest_size, chunk->data.data, chunk->data.size);
    fetch->manifest_size += chunk->data.size;
    return fetch->manifest_size == chunk->total_size ? begin_files(fetch) : OK;
}

static status take(struct fetch *fetch, const struct snapshot_chunk *chunk)
{
    if (fetch->phase == FETCH_MANIFEST)
        return take_manifest(fetch, chunk);
    status result = snapshot_receive_chunk(fetch->receive, chunk, &fetch->diag);
    return result.code == STATUS_CORRUPT ? OK : result; /* the damaged piece is requested again */
}

void fetch_receive(struct fetch *fetch, uint64_t from, struct str body, uint64_t now_ns)
{
    struct snapshot_chunk chunk;
    struct snapshot_request next;
    if (fetch->phase == FETCH_IDLE || from != fetch->from ||
        !is_ok(snapshot_chunk_decode(body, NULL, &chunk)) || chunk.id != fetch->asked_id)
        return;
    fetch->asked_id = 0;
    fetch->progress_ns = now_ns;
    fetch->send_ns = now_ns + chunk.data.size * UINT64_C(1000000000) / fetch->options.rate_bytes;
    status result = take(fetch, &chunk);
    if (is_ok(result) && fetch->phase == FETCH_FILES &&
        !snapshot_receive_next(fetch->receive, &next))
        result = finish_files(fetch);
    if (!is_ok(result))
        fail(fetch, result);
    else
        (void)fetch_tick(fetch, now_ns);
}

/* --- the server --- */

status fetch_serve(struct env *env, const char *dir, struct str body, struct arena *arena,
                   struct diag *diag, struct str *out)
{
    struct snapshot_request request;
    struct snapshot_chunk chunk = {0};
    struct buf answer;
    TRY(snapshot_request_decode(body, diag, &request));
    snapshot_serve(env, arena, dir, &request, &chunk);
    buf_init(&answer, arena, SNAPSHOT_PIECE_MAX + (1 << 12));
    buf_byte(&answer, FETCH_CHUNK);
    snapshot_chunk_encode(&chunk, &answer);
    TRY(buf_finish(&answer, "a piece of a snapshot", diag));
    *out = buf_view(&answer);
    return OK;
}
