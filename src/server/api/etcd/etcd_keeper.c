/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_keeper.c - the thread that notifies etcd watchers, expires leases and removes old rows.
 *
 * The thread never waits for the disk: it has at most one entry in flight, and goes on serving the
 * watchers. The rows of a compaction stay for a moment, so that watchers on all nodes that were up
 * to date can still read the last changes.
 */
#include "server/api/etcd/etcd_keeper.h"

#include "base/condition.h"
#include "io/env/thread.h"
#include "io/env/wake.h"
#include "replica/node/proposal.h"
#include "state/etcd/alarm.h"
#include "state/etcd/lease.h"
#include "state/etcd/renewals.h"
#include "state/etcd/restore.h"

enum { LOOK_MS = 100, CLEAN_AFTER_MS = 1000, CLEAN_ROWS = 1000, MEMORY_BYTES = 256 << 20 };
enum { LAGGING_AFTER_MS = 1000 };
enum { SAMPLES = 10, KEEP_REVISIONS_LOOK_MS = 5 * 60 * 1000 }; /* of automatic compaction */

struct etcd_keeper {
    struct etcd *etcd;
    struct node_listener listener;
    struct watch_hub hub;
    pthread_mutex_t hub_lock;
    atomic_size_t watchers; /* the hub's count, without its lock */
    struct ring laggards;   /* under the hub's lock; the one that is behind longest comes first */
    pthread_mutex_t timer_lock;
    struct keyspace_timer timer;
    struct keyspace_renewals renewals; /* of the thread that evaluates */

    pthread_mutex_t lock; /* for the next four */
    pthread_cond_t wake;
    bool has_changes;
    bool has_written; /* its entry is done, and there may be more to do */
    bool stops;
    pthread_t thread;
    bool has_thread;

    int64_t clean_to;
    int64_t compacted; /* becomes clean_to when it is old enough */
    uint64_t compacted_ns;
    int64_t samples[SAMPLES]; /* the newest revision at each tenth of keep_ms, oldest first */
    uint64_t sampled_ns;
    int64_t compact_to;
    struct keyspace_alarm alarm;
    atomic_bool is_writing; /* the node has the next three */
    struct proposal proposal;
    struct arena arena;
    struct diag diag;
};

static uint64_t now_ns(const struct etcd_keeper *keeper)
{
    return keeper->etcd->env->ops->monotonic_ns(keeper->etcd->env);
}

static void raise_flag(struct etcd_keeper *keeper, bool *flag)
{
    (void)pthread_mutex_lock(&keeper->lock);
    bool was_raised = *flag;
    *flag = true;
    (void)pthread_mutex_unlock(&keeper->lock);
    if (!was_raised)
        (void)pthread_cond_signal(&keeper->wake);
}

/* --- watchers --- */

static void lock_hub(struct watch_hub *hub, bool is_locked)
{
    struct etcd_keeper *keeper = CONTAINER_OF(hub, struct etcd_keeper, hub);
    if (is_locked) {
        (void)pthread_mutex_lock(&keeper->hub_lock);
        return;
    }
    bool is_watched = hub->watcher_count > 0;
    if (is_watched != (atomic_exchange(&keeper->watchers, hub->watcher_count) > 0))
        node_set_watched(keeper->etcd->node, is_watched);
    (void)pthread_mutex_unlock(&keeper->hub_lock);
}

struct watch_hub *etcd_keeper_hub(struct etcd_keeper *keeper)
{
    return &keeper->hub;
}

size_t etcd_keeper_watchers(const struct etcd_keeper *keeper)
{
    return atomic_load(&keeper->watchers);
}

void etcd_keeper_wake(struct etcd_keeper *keeper)
{
    if (etcd_keeper_watchers(keeper) > 0)
        raise_flag(keeper, &keeper->has_changes);
}

static void on_applied(struct node_listener *self)
{
    etcd_keeper_wake(CONTAINER_OF(self, struct etcd_keeper, listener));
}

void etcd_keeper_set_behind(struct etcd_keeper *keeper, struct etcd_laggard *stream, bool is_behind)
{
    if (is_behind == stream->is_behind)
        return;
    stream->is_behind = is_behind;
    (void)pthread_mutex_lock(&keeper->hub_lock);
    stream->since_ns = now_ns(keeper);
    stream->is_told = false;
    if (is_behind)
        ring_append(&keeper->laggards, &stream->link);
    else
        ring_remove(&stream->link);
    (void)pthread_mutex_unlock(&keeper->hub_lock);
}

void etcd_keeper_refresh(struct etcd_keeper *keeper, struct metrics *metrics)
{
    const struct metric_labels none = metric_labels(0, 0, 0);
    uint64_t longest_ns = 0;
    int64_t revisions = 0;
    size_t lagging = 0;
    (void)pthread_mutex_lock(&keeper->hub_lock);
    uint64_t now = now_ns(keeper);
    size_t bytes = keeper->hub.bytes;
    for (struct ring *at = keeper->laggards.next; at != &keeper->laggards; at = at->next) {
        struct etcd_laggard *stream = CONTAINER_OF(at, struct etcd_laggard, link);
        int64_t sent_to = atomic_load(&stream->sent_to);
        if (now - stream->since_ns < LAGGING_AFTER_MS * UINT64_C(1000000))
            break;
        if (at == keeper->laggards.next && !stream->is_told) {
            stream->is_told = true;
            LOG(keeper->etcd->log, INFO, "watcher.lags", "a client does not keep up with its watch",
                TEXT("client", stream->client), TEXT("key", stream->key));
        }
        if (at == keeper->laggards.next)
            condition_raise(
                keeper->etcd->log,
                (struct condition_note){.kind = CONDITION_WATCHER,
                                        .subject = stream->key,
                                        .lasted_ms = (now - stream->since_ns) / 1000000},
                "the client at %.*s watches the key \"%.*s\"", STR_ARG(stream->client),
                STR_ARG(stream->key));
        lagging += atomic_load(&stream->watchers);
        longest_ns = u64_max(longest_ns, now - stream->since_ns);
        if (sent_to > 0 && keeper->hub.position - sent_to > revisions)
            revisions = keeper->hub.position - sent_to;
    }
    (void)pthread_mutex_unlock(&keeper->hub_lock);
    condition_sweep(keeper->etcd->log, CONDITION_WATCHER);
    metric_set(metrics, METRIC_WATCHERS, none, (int64_t)etcd_keeper_watchers(keeper));
    metric_set(metrics, METRIC_WATCHERS_LAGGING, none, (int64_t)lagging);
    metric_set(metrics, METRIC_WATCH_LAG, none, (int64_t)longest_ns);
    metric_set(metrics, METRIC_WATCH_LAG_REVISIONS, none, revisions);
    metric_set(metrics, METRIC_MEMORY,
               metric_labels(metrics_label(metrics, LABEL_MEMORY_ARENA, STR("watchers")), 0, 0),
               (int64_t)bytes);
}

/* --- entries --- */

static struct keyspace_time read_timer(struct etcd_keeper *keeper, bool leads)
{
    (void)pthread_mutex_lock(&keeper->timer_lock);
    struct keyspace_time time = keyspace_timer_read(&keeper->timer, now_ns(keeper), leads);
    (void)pthread_mutex_unlock(&keeper->timer_lock);
    return time;
}

struct keyspace_time etcd_keeper_time(struct etcd_keeper *keeper)
{
    struct keyspace_time time = read_timer(keeper, true);
    time.renewals = &keeper->renewals;
    return time;
}

static status apply_expiry(struct command *command, struct command_context *context)
{
    context->keyspace.time = etcd_keeper_time(command->user);
    context->keyspace.view = kv_batch_reader(context->keyspace.batch);
    TRY(keyspace_check_complete(&context->keyspace));
    return keyspace_expire(&context->keyspace);
}

static status apply_clean(struct command *command, struct command_context *context)
{
    const struct etcd_keeper *keeper = command->user;
    bool more = false;
    return keyspace_clean(&context->keyspace, keeper->clean_to, CLEAN_ROWS, &more);
}

static status apply_compaction(struct command *command, struct command_context *context)
{
    const struct etcd_keeper *keeper = command->user;
    const struct keyspace_request request = {KEYSPACE_COMPACT, .compact = {keeper->compact_to}};
    struct keyspace_response response;
    return keyspace_mutate(&context->keyspace, &request, &response);
}

static status apply_alarm(struct command *command, struct command_context *context)
{
    const struct etcd_keeper *keeper = command->user;
    bool was_raised = false;
    context->keyspace.view = kv_batch_reader(context->keyspace.batch);
    return keyspace_alarm_set(&context->keyspace, keeper->alarm, true, &was_raised);
}

static const struct command_operation alarm_raise = {"ETCD_ALARM", apply_alarm};
static const struct command_operation compaction = {"KEY_COMPACT", apply_compaction};
static const struct command_operation expiry = {"LEASE_EXPIRE", apply_expiry};
static const struct command_operation clean = {"KEY_CLEAN", apply_clean};

static void written(struct node_task *task, status result, struct kv_snapshot *snapshot)
{
    struct etcd_keeper *keeper = CONTAINER_OF(task, struct etcd_keeper, proposal.task);
    bool has_entry = task->payload.size > 0;
    kv_snapshot_close(snapshot);
    if (!is_ok(result) && status_class_of(result.code) == CLASS_FATAL)
        LOG(keeper->etcd->log, ERROR, "etcd.failed", "a request of etcd's API failed",
            CSTR("method", keeper->proposal.command.operation->name),
            CSTR("why", diag_message(&keeper->diag, result.code)));
    arena_reset(&keeper->arena);
    atomic_store(&keeper->is_writing, false);
    if (is_ok(result) && has_entry)
        raise_flag(keeper, &keeper->has_written);
}

static void write_entry(struct etcd_keeper *keeper, const struct command_operation *operation)
{
    diag_reset(&keeper->diag);
    keeper->proposal = (struct proposal){.command = {.operation = operation, .user = keeper},
                                         .task = {.done = written,
                                                  .arena = &keeper->arena,
                                                  .diag = &keeper->diag,
                                                  .is_one_of_many = true}};
    atomic_store(&keeper->is_writing, true);
    if (!is_ok(node_submit(keeper->etcd->node, proposal_task(&keeper->proposal), NULL)))
        atomic_store(&keeper->is_writing, false);
}

/* Only a leader takes samples. So they may be older than they seem, but never younger. */
static void plan_compaction(struct etcd_keeper *keeper, int64_t newest)
{
    const struct etcd_options *options = &keeper->etcd->options;
    uint64_t every_ms =
        options->keep_ms > 0 ? options->keep_ms / SAMPLES + 1 : KEEP_REVISIONS_LOOK_MS;
    if (keeper->sampled_ns != 0 && (now_ns(keeper) - keeper->sampled_ns) / 1000000 < every_ms)
        return;
    keeper->sampled_ns = now_ns(keeper);
    if (options->keep_ms > 0)
        keeper->compact_to = keeper->samples[0];
    else if (options->keep_revisions > 0 && options->keep_revisions < (uint64_t)newest)
        keeper->compact_to = newest - (int64_t)options->keep_revisions;
    memmove(keeper->samples, keeper->samples + 1, sizeof(keeper->samples) - sizeof(int64_t));
    keeper->samples[SAMPLES - 1] = newest;
}

static status look_at_quota(struct etcd_keeper *keeper, struct keyspace_context *context,
                            bool *out_raises)
{
    struct node_status node;
    struct keyspace_alarms alarms;
    node_status(keeper->etcd->node, &node);
    if (node.state_used_bytes <= keeper->etcd->options.quota_bytes)
        return OK;
    TRY(keyspace_alarms_read(context, 0, &alarms));
    keeper->alarm = (struct keyspace_alarm){node.node_id, KEYSPACE_ALARM_NOSPACE};
    for (size_t i = 0; i < node.member_count; i++)
        if (node.members[i].is_self)
            keeper->alarm.member_id = node.members[i].public_id;
    *out_raises = alarms.count < KEYSPACE_ALARMS_MAX &&
                  keyspace_alarm_find(&alarms, keeper->alarm) == alarms.count;
    return OK;
}

static status look_for_work(struct etcd_keeper *keeper, struct keyspace_context *context)
{
    struct keyspace_revisions state;
    bool is_due = false;
    bool raises = false;
    TRY(keyspace_revisions(context->view, NULL, &state));
    TRY(keyspace_expiry_is_due(context, &is_due));
    if (now_ns(keeper) - keeper->compacted_ns >= CLEAN_AFTER_MS * UINT64_C(1000000)) {
        keeper->clean_to = keeper->compacted;
        keeper->compacted = state.compacted;
        keeper->compacted_ns = now_ns(keeper);
    }
    plan_compaction(keeper, state.newest);
    if (keeper->etcd->options.quota_bytes > 0)
        TRY(look_at_quota(keeper, context, &raises));
    if (raises)
        write_entry(keeper, &alarm_raise);
    else if (!is_due && keeper->compact_to > 1 && keeper->compact_to > state.compacted)
        write_entry(keeper, &compaction);
    else if (is_due || state.cleaned < keeper->clean_to)
        write_entry(keeper, is_due ? &expiry : &clean);
    return OK;
}

/* --- the thread --- */

/* After a failure the next look tries again. */
static void work(struct etcd_keeper *keeper, bool looks)
{
    struct node *node = keeper->etcd->node;
    struct kv_snapshot *snapshot = NULL;
    struct arena arena;
    struct keyspace_context context = {.arena = &arena};
    bool leads = node_is_leader(node);
    bool watches = etcd_keeper_watchers(keeper) > 0;
    bool more = false;
    if (looks)
        context.time = read_timer(keeper, leads);
    looks = looks && leads && !atomic_load(&keeper->is_writing);
    if ((!looks && !watches) || !is_ok(node_read_own(node, NULL, &snapshot)))
        return;
    arena_init(&arena, allocator_heap(), MEMORY_BYTES);
    context.view = &snapshot->reader;
    if (watches && is_ok(watch_hub_advance(&keeper->hub, &context, &more)) && more)
        etcd_keeper_wake(keeper);
    if (looks)
        (void)is_ok(look_for_work(keeper, &context));
    kv_snapshot_close(snapshot);
    arena_deinit(&arena);
}

static void *keeper_main(void *argument)
{
    struct etcd_keeper *keeper = argument;
    uint64_t look_ns = 0;
    (void)pthread_mutex_lock(&keeper->lock);
    while (!keeper->stops) {
        bool looks = keeper->has_written || now_ns(keeper) >= look_ns;
        if (!looks && !keeper->has_changes) {
            (void)wake_wait(&keeper->wake, &keeper->lock, look_ns);
            continue;
        }
        keeper->has_changes = keeper->has_written = false;
        (void)pthread_mutex_unlock(&keeper->lock);
        if (looks)
            look_ns = now_ns(keeper) + LOOK_MS * UINT64_C(1000000);
        work(keeper, looks);
        (void)pthread_mutex_lock(&keeper->lock);
    }
    (void)pthread_mutex_unlock(&keeper->lock);
    return NULL;
}

status etcd_keeper_open(struct etcd *etcd, struct diag *diag, struct etcd_keeper **out)
{
    struct etcd_keeper *keeper = mem_zalloc(sizeof(*keeper));
    if (keeper == NULL)
        return FAIL(diag, NOMEM, "could not allocate the keeper of watches and leases");
    keeper->etcd = etcd;
    keeper->listener.applied = on_applied;
    ring_init(&keeper->laggards);
    keeper->hub = (struct watch_hub){allocator_heap(), etcd->options.watch_bytes_max, lock_hub};
    etcd->env->ops->random(etcd->env, &keeper->timer.epoch, sizeof(keeper->timer.epoch));
    keeper->timer.epoch |= 1;
    keeper->renewals = (struct keyspace_renewals){allocator_heap(), keeper->timer.epoch,
                                                  KEYSPACE_RENEWALS_WRITTEN_PER_S};
    arena_init(&keeper->arena, allocator_heap(), MEMORY_BYTES);
    (void)pthread_mutex_init(&keeper->hub_lock, NULL);
    (void)pthread_mutex_init(&keeper->timer_lock, NULL);
    (void)pthread_mutex_init(&keeper->lock, NULL);
    wake_init(&keeper->wake);
    keeper->has_thread = thread_start(&keeper->thread, "etcd", keeper_main, keeper) == 0;
    if (!keeper->has_thread) {
        etcd_keeper_close(keeper);
        return FAIL(diag, NOMEM, "could not start the thread of watches and leases");
    }
    node_listen(etcd->node, NODE_LISTENER_WATCHES, &keeper->listener);
    *out = keeper;
    return OK;
}

void etcd_keeper_stop(struct etcd_keeper *keeper)
{
    if (keeper == NULL || !keeper->has_thread)
        return;
    raise_flag(keeper, &keeper->stops);
    (void)pthread_join(keeper->thread, NULL);
    keeper->has_thread = false;
}

void etcd_keeper_close(struct etcd_keeper *keeper)
{
    if (keeper == NULL)
        return;
    ASSERT(!keeper->has_thread && keeper->hub.watcher_count == 0);
    keyspace_renewals_clear(&keeper->renewals, 0);
    arena_deinit(&keeper->arena);
    (void)pthread_cond_destroy(&keeper->wake);
    (void)pthread_mutex_destroy(&keeper->lock);
    (void)pthread_mutex_destroy(&keeper->timer_lock);
    (void)pthread_mutex_destroy(&keeper->hub_lock);
    mem_free(keeper);
}
