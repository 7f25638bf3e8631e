/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sampler.c - see sampler.h. It samples each second; less often if a sample is expensive.
 */
#include "server/api/debug/sampler.h"

#include "base/json.h"
#include "io/env/background.h"
#include "io/env/thread.h"
#include "replica/raft/raft_config.h"

#include <inttypes.h>
#include <stdio.h>

enum { TEXT_BYTES_MAX = 8 << 20, PAUSE_PER_COST = 500 };
static const uint64_t GAP_MIN_NS = 200000000;
static const uint64_t PAUSE_MIN_NS = 1000000000;
static const uint64_t PAUSE_MAX_NS = 5000000000;

struct sampler {
    const struct admin *admin;
    struct recorder *recorder;
    struct background background;
    pthread_mutex_t lock; /* for the members below */
    uint64_t taken_ns;
    struct arena arena;
    struct buf status; /* the buffers are kept, since memory may become scarce */
    struct buf metrics;
    struct node_status node;
};

static void write_text(struct json_writer *w, const char *key, const char *text)
{
    jw_key(w, key);
    jw_cstr(w, str_is_utf8(str_from(text)) ? text : "");
}

static void write_flag(struct json_writer *w, const char *key, bool flag)
{
    jw_key(w, key);
    jw_bool(w, flag);
}

static void write_id(struct json_writer *w, uint64_t id)
{
    char text[17];
    (void)snprintf(text, sizeof(text), "%016" PRIx64, id);
    write_text(w, "node-id", text);
}

/* Only what changes seldom, since each change is a record. The numbers are in the metrics. */
static void write_status(const struct node_status *node, struct buf *buf)
{
    struct json_writer w;
    json_writer_init(&w, buf);
    jw_object(&w);
    write_text(&w, "cluster-id", node->cluster_id);
    write_id(&w, node->node_id);
    write_text(&w, "waits-for", node->waits_for);
    write_flag(&w, "ready", node->is_ready);
    write_flag(&w, "joining", node->is_joining);
    write_flag(&w, "damaged", node->is_damaged);
    write_flag(&w, "diverged", node->diverged);
    write_flag(&w, "failed", node->has_failed);
    jw_key(&w, "members");
    jw_array(&w);
    for (size_t i = 0; i < node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        jw_object(&w);
        write_id(&w, member->id);
        write_text(&w, "name", member->name);
        write_flag(&w, "is-voter", (member->roles & RAFT_VOTER) != 0);
        write_flag(&w, "is-leader", member->id != 0 && member->id == node->leader_id);
        write_flag(&w, "connected", member->is_self || member->connected);
        write_flag(&w, "disk-full", member->disk_full);
        write_flag(&w, "log-stands", member->log_stands);
        write_flag(&w, "behind", member->is_behind);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
}

void sampler_take(struct sampler *sampler)
{
    struct env *env = sampler->admin->api->env;
    if (!recorder_is_serving(sampler->recorder) || pthread_mutex_trylock(&sampler->lock) != 0)
        return;
    uint64_t now_ns = env->ops->monotonic_ns(env);
    if (now_ns - sampler->taken_ns >= GAP_MIN_NS) {
        sampler->taken_ns = now_ns;
        buf_clear(&sampler->status);
        buf_clear(&sampler->metrics);
        node_status(sampler->admin->api->node, &sampler->node);
        write_status(&sampler->node, &sampler->status);
        admin_write_metrics(sampler->admin, METRICS_TEXT, &sampler->metrics);
        if (sampler->status.failed == STATUS_OK && sampler->metrics.failed == STATUS_OK)
            recorder_sample(sampler->recorder, buf_view(&sampler->status),
                            buf_view(&sampler->metrics));
    }
    pthread_mutex_unlock(&sampler->lock);
}

static void *run_thread(void *argument)
{
    struct sampler *sampler = argument;
    for (uint64_t pause_ns = GAP_MIN_NS; background_pause(&sampler->background, pause_ns);) {
        uint64_t before_ns = thread_time_ns();
        sampler_take(sampler);
        uint64_t cost_ns = thread_time_ns() - before_ns;
        pause_ns = u64_min(u64_max(cost_ns * PAUSE_PER_COST, PAUSE_MIN_NS), PAUSE_MAX_NS);
    }
    return NULL;
}

static void destroy(struct sampler *sampler)
{
    pthread_mutex_destroy(&sampler->lock);
    arena_deinit(&sampler->arena);
    mem_free(sampler);
}

status sampler_open(const struct admin *admin, struct recorder *recorder, struct diag *diag,
                    struct sampler **out)
{
    struct sampler *sampler = mem_zalloc(sizeof(*sampler));
    if (sampler == NULL)
        return FAIL(diag, NOMEM, "could not allocate the recorder's sampler");
    sampler->admin = admin;
    sampler->recorder = recorder;
    pthread_mutex_init(&sampler->lock, NULL);
    arena_init(&sampler->arena, allocator_heap(), 4 * TEXT_BYTES_MAX);
    buf_init(&sampler->status, &sampler->arena, RECORD_PAYLOAD_MAX);
    buf_init(&sampler->metrics, &sampler->arena, TEXT_BYTES_MAX);
    status result = background_start(&sampler->background, admin->api->env, run_thread, sampler,
                                     "the recorder's samples", diag);
    if (is_ok(result))
        *out = sampler;
    else
        destroy(sampler);
    return result;
}

void sampler_close(struct sampler *sampler)
{
    if (sampler == NULL)
        return;
    background_close(&sampler->background);
    destroy(sampler);
}
