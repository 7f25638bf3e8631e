/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.c - sends messages to the leader, and opens the storage with the keys that it gives.
 */
#include "worker/offload/link.h"

#include "base/base64.h"
#include "io/object_store/store_keys.h"

#include <inttypes.h>

enum { ARENA_BYTES = 256 << 20 };

status leader_link_send(struct leader_link *link, struct offload_message message,
                        struct arena *arena, struct diag *diag, struct str *out)
{
    struct worker_task *task = link->task;
    struct remote_reply reply;
    struct str path, body;
    struct buf bytes;
    buf_init(&bytes, arena, SIZE_MAX);
    struct codec codec = codec_writer(&bytes);
    (void)offload_code_message(&codec, &message);
    TRY(codec_finish(&codec, diag));
    struct str text = base64_encode(arena, bytes.data, bytes.size);
    if (text.data == NULL)
        return NO_MEMORY(diag);
    TRY(TEXT_PRINTF(arena, path, diag, "/tasks/%" PRIu64 "/leader", task->fence.task));
    TRY(TEXT_PRINTF(arena, body, diag, "{\"fence\":%" PRIu64 ",\"message\":\"%.*s\"}",
                    task->fence.fence, STR_ARG(text)));
    pthread_mutex_lock(&link->lock);
    status sent = remote_manage(task->remote, "POST", path, body, arena, diag, &reply);
    pthread_mutex_unlock(&link->lock);
    TRY(sent);
    return base64_decode(arena, json_text(reply.json, "message"), diag, out);
}

status leader_link_tell(struct leader_link *link, struct offload_message message, struct diag *diag)
{
    struct arena arena;
    struct str answer;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = leader_link_send(link, message, &arena, diag, &answer);
    arena_deinit(&arena);
    return result;
}

/* --- the storage --- */

struct leader_keys {
    struct key_source base;
    struct leader_link *link;
};

/* The files must still be encrypted and classed as those that the leader writes. */
static status use_own_keys(struct str root, struct storage_profile *profile, struct arena *arena,
                           struct diag *diag)
{
    const struct storage_profile given = *profile;
    bool lends = storage_uses_identity(&given);
    const struct remote_endpoint endpoint = {given.endpoint,
                                             given.region,
                                             given.path_style,
                                             given.requester_pays,
                                             lends,
                                             lends ? given.role_arn : STR(""),
                                             lends ? given.external_id : STR(""),
                                             given.sse,
                                             given.kms_key_id};
    TRY(remote_keys_of_environment(root, &endpoint, arena, diag, profile));
    /* Else requests would go to the cloud, where a stranger may have a bucket of that name. */
    if (given.endpoint.size > 0 && profile->endpoint.size == 0)
        return FAIL(diag, DENIED, "the worker has no credentials for %.*s",
                    STR_ARG(given.endpoint));
    profile->storage_class = given.storage_class;
    return OK;
}

status leader_link_read_keys(struct str bytes, struct str root, struct arena *arena,
                             struct diag *diag, struct storage_profile *out, uint64_t *out_until_ms)
{
    struct offload_keys keys = {storage_profile_empty(STORAGE_FILE)};
    struct codec codec = codec_reader(bytes, arena);
    offload_code_keys(&codec, &keys);
    TRY(codec_finish(&codec, diag));
    *out = keys.profile;
    *out_until_ms = out->kind == STORAGE_FILE ? 0 : keys.until_ms;
    if (out->kind == STORAGE_FILE)
        return OK;
    out->allow_private_endpoint = true; /* The leader knows where its files are. */
    return keys.until_ms > 0 ? OK : use_own_keys(root, out, arena, diag);
}

static status fetch_profile(struct key_source *self, struct arena *arena, struct diag *diag,
                            struct storage_profile *out, uint64_t *out_until_ms)
{
    struct leader_link *link = CONTAINER_OF(self, struct leader_keys, base)->link;
    struct str bytes;
    TRY(leader_link_send(link, (struct offload_message){OFFLOAD_KEYS}, arena, diag, &bytes));
    return leader_link_read_keys(bytes, link->brief.warehouse.location, arena, diag, out,
                                 out_until_ms);
}

static void close_source(struct key_source *self)
{
    (void)self; /* It is in the task's arena. */
}

status leader_link_open(struct leader_link *link, struct diag *diag, struct object_store **out)
{
    struct worker_task *task = link->task;
    struct object_store *store = NULL;
    struct leader_keys *source = NULL;
    struct storage_profile profile;
    uint64_t until_ms = 0;
    struct str bytes;
    TRY(leader_link_send(link, (struct offload_message){OFFLOAD_OPEN}, task->arena, diag, &bytes));
    struct codec codec = codec_reader(bytes, task->arena);
    offload_code_brief(&codec, &link->brief);
    TRY(codec_finish(&codec, diag));
    TRY(ALLOCATE(task->arena, source, 1, diag));
    *source = (struct leader_keys){{fetch_profile, close_source}, link};
    TRY(fetch_profile(&source->base, task->arena, diag, &profile, &until_ms));
    TRY(object_store_open(link->brief.warehouse.location, &profile, diag, &store));
    status result =
        until_ms == 0 ? OK : store_keys_renew_from(store, &profile, until_ms, &source->base, diag);
    if (!is_ok(result)) {
        object_store_close(store);
        return result;
    }
    object_store_measure(&store, &task->remote->measures);
    *out = store;
    return OK;
}

static status check_witness(const struct offload_brief *brief, struct object_store *store,
                            struct arena *arena, struct diag *diag)
{
    struct object_page page;
    TRY(store->ops->list(store, brief->source.size > 0 ? brief->source : brief->folder, STR(""),
                         arena, diag, &page));
    for (size_t i = 0; i < page.count; i++)
        if (str_eq(page.entries[i].location, brief->witness.location) &&
            page.entries[i].bytes == brief->witness.bytes &&
            page.entries[i].modified_ms == brief->witness.modified_ms)
            return OK;
    return FAIL(diag, DENIED,
                "the worker does not see %.*s as the leader does. Do both use the same storage?",
                STR_ARG(str_cut(brief->witness.location, 300)));
}

status leader_link_fetch_plan(struct leader_link *link, struct object_store *store,
                              struct diag *diag, struct buf *out)
{
    struct arena arena;
    struct str piece = STR("");
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = check_witness(&link->brief, store, &arena, diag);
    while (is_ok(result) && out->size < link->brief.plan_bytes) {
        arena_reset(&arena);
        TRY_OUT(result, leader_link_send(link, (struct offload_message){OFFLOAD_PLAN, out->size},
                                         &arena, diag, &piece));
        buf_str(out, piece);
        result = piece.size > 0 ? buf_finish(out, "the plan of a task", diag)
                                : FAIL(diag, CORRUPT, "the leader's plan is cut off");
    }
out:
    arena_deinit(&arena);
    return result;
}
