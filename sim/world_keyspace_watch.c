/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_keyspace_watch.c - clients that watch, and the judgement of each response (K2 to K4).
 *
 * A client resumes as etcd's do: behind its last event or progress, and after a compaction at the
 * compacted revision. Its next node may be far behind, so that revision may be a future one there.
 */
#include "sim/world_keyspace_internal.h"

#include <inttypes.h>

#define BROKEN(viewer, rule, format, ...)                                                          \
    world_fail((viewer)->world, "keys-" rule, "a watcher at node %u " format, (viewer)->last_slot, \
               __VA_ARGS__)

static bool is_of_session(const struct viewer *viewer)
{
    return viewer < &viewer->world->keyspace->viewers[SESSIONS];
}

/* --- responses --- */

static bool is_for(const struct sight *sight, const struct model_change *change)
{
    int type = change->after.value != 0 ? WATCH_PUT : WATCH_DELETE;
    int order = strcmp(change->key, sight->key);
    bool is_inside =
        sight->end[0] == 0 ? order == 0 : order >= 0 && strcmp(change->key, sight->end) < 0;
    return is_inside && (sight->filters >> type & 1) == 0;
}

/* The next change that it must get; NULL: none so far. */
static const struct model_change *awaited(const struct viewer *viewer, struct sight *sight)
{
    const struct keyspace_model *model = &viewer->world->keyspace->model;
    for (; sight->next < model->change_count; sight->next++) {
        const struct model_change *change = &model->changes[sight->next];
        if (change->revision > sight->told && is_for(sight, change))
            return change;
    }
    return NULL;
}

static bool is_version(const struct keyspace_kv *kv, const struct model_version *version)
{
    struct str value = {(const char *)&version->value, version->value == 0 ? 0 : sizeof(uint64_t)};
    return str_eq(kv->value, value) && kv->create_revision == version->created &&
           kv->lease == version->lease;
}

static void take_event(struct viewer *viewer, struct sight *sight, const struct watch_event *event)
{
    const struct model_change *change = awaited(viewer, sight);
    int64_t revision = event->kv.mod_revision;
    if (change == NULL || change->revision != revision || !str_is(event->kv.key, change->key))
        BROKEN(viewer, "K2", "gets %.*s at revision %" PRId64 " and awaits %s at %" PRId64,
               STR_ARG(event->kv.key), revision, change == NULL ? "nothing" : change->key,
               change == NULL ? 0 : change->revision);
    bool has_previous = sight->wants_previous && change->before.value != 0;
    bool is_right = event->prev_kv != NULL
                        ? has_previous && is_version(event->prev_kv, &change->before)
                        : !has_previous || revision <= viewer->world->keyspace->model.compacted;
    if (!is_right || !is_version(&event->kv, &change->after) ||
        (event->type == WATCH_PUT) != (change->after.value != 0))
        BROKEN(viewer, "K2", "gets another %s than revision %" PRId64 " has", change->key,
               revision);
    sight->next++;
}

static void take_events(struct viewer *viewer, struct sight *sight, struct watch_events events)
{
    int64_t last = events.items[events.count - 1].kv.mod_revision;
    for (size_t i = 0; i < events.count; i++)
        take_event(viewer, sight, &events.items[i]);
    const struct model_change *next = awaited(viewer, sight);
    if (next != NULL && next->revision <= last)
        BROKEN(viewer, "K2", "gets revision %" PRId64 " without %s", last, next->key);
    sight->told = last;
    sight->has_news = true;
    viewer->world->result->rare[SIM_RARE_WORLD_WATCH_RESTORED] +=
        viewer->restores != viewer->node->restores;
}

static void take_progress(struct viewer *viewer, struct sight *sight, int64_t revision)
{
    const struct model_change *next = awaited(viewer, sight);
    if (next != NULL && next->revision <= revision)
        BROKEN(viewer, "K3", "is told of revision %" PRId64 " before it has %s at %" PRId64,
               revision, next->key, next->revision);
    if (revision < sight->told || revision > viewer->world->keyspace->model.newest)
        BROKEN(viewer, "K3", "that has revision %" PRId64 " is told of %" PRId64, sight->told,
               revision);
    sight->told = revision;
    viewer->world->result->rare[SIM_RARE_WORLD_WATCH_PROGRESS]++;
}

static void take_end(struct viewer *viewer, struct sight *sight, int64_t compacted)
{
    if (compacted <= sight->told + 1 || compacted > viewer->world->keyspace->model.compacted)
        BROKEN(viewer, "K4", "that has revision %" PRId64 " is ended by a compaction at %" PRId64,
               sight->told, compacted);
    sight->told = compacted - 1;
    sight->next = 0;
    sight->is_open = false;
    sight->has_news = true;
    viewer->world->result->rare[SIM_RARE_WORLD_WATCH_COMPACTED]++;
}

static void on_send(struct watch_stream *stream, struct watch_response *response)
{
    struct viewer *viewer = CONTAINER_OF(stream, struct viewer, stream);
    int64_t revision = response->header.revision;
    viewer->room -= viewer->room > 0;
    world_mix(viewer->world, (uint64_t)revision ^ (response->events.count << 32));
    world_trace(viewer->world,
                "viewer %td at %u: watch %" PRId64 " revision %" PRId64 ", %zu events",
                viewer - viewer->world->keyspace->viewers, viewer->last_slot, response->watch_id,
                revision, response->events.count);
    if (response->cancel_reason.size > 0)
        BROKEN(viewer, "K4", "is refused: %.*s", STR_ARG(response->cancel_reason));
    for (int64_t id = 1; id <= SIGHTS; id++) {
        struct sight *sight = &viewer->sights[id - 1];
        if (!sight->is_open || (response->watch_id != id && response->watch_id != WATCH_NO_ID))
            continue;
        if (response->created)
            sight->told = sight->told == 0 ? revision : sight->told;
        else if (response->canceled)
            take_end(viewer, sight, response->compact_revision);
        else if (response->events.count > 0)
            take_events(viewer, sight, response->events);
        else
            take_progress(viewer, sight, revision);
    }
}

static void on_wake(struct watch_stream *stream)
{
    CONTAINER_OF(stream, struct viewer, stream)->is_woken = true;
}

static bool has_room(struct watch_stream *stream)
{
    return CONTAINER_OF(stream, struct viewer, stream)->room > 0;
}

/* --- the node's part --- */

static void create(struct viewer *viewer, struct keyspace_context *context, int64_t id)
{
    struct sight *sight = &viewer->sights[id - 1];
    const struct watch_create request = {.key = str_from(sight->key),
                                         .range_end = str_from(sight->end),
                                         .start_revision = sight->told == 0 ? 0 : sight->told + 1,
                                         .progress_notify = true,
                                         .filters = sight->filters,
                                         .prev_kv = sight->wants_previous,
                                         .watch_id = id};
    if (sight->is_open || !sight->is_wanted)
        return;
    sight->is_open = true;
    if (!is_ok(watch_create(&viewer->stream, context, &request)))
        BROKEN(viewer, "K4", "cannot be created with id %" PRId64, id);
}

/* The view is the node's newest, so it is never older than the hub. */
void viewer_serve(struct viewer *viewer, struct keyspace_context *context)
{
    struct world *world = viewer->world;
    struct watch_stream *stream = &viewer->stream;
    if (viewer->slow_until_ns > world->now_ns)
        return;
    viewer->room = 1 + keyspace_below(world, 4);
    for (int64_t id = 1; id <= SIGHTS; id++)
        create(viewer, context, id);
    if (keyspace_below(world, 8) == 0 && !is_of_session(viewer)) /* those rely on being woken */
        watch_ask_progress(stream);
    if (viewer->room > 0 &&
        (viewer->is_woken || watch_is_behind(stream) || stream->wants_progress)) {
        viewer->is_woken = false;
        if (watch_collect(stream) && !is_ok(watch_deliver(stream, context)))
            BROKEN(viewer, "K4", "cannot be served at revision %" PRId64, stream->covered);
    }
    if (keyspace_below(world, 8) == 0)
        watch_notify(stream);
}

/* --- the client's part --- */

void viewer_close(struct viewer *viewer)
{
    if (viewer->node != NULL)
        watch_stream_close(&viewer->stream);
    viewer->node = NULL;
    for (size_t i = 0; i < SIGHTS; i++)
        viewer->sights[i].is_open = false;
}

static void forget(struct viewer *viewer, int64_t id)
{
    viewer->sights[id - 1] = (struct sight){.is_wanted = false};
    if (viewer->node != NULL)
        watch_cancel(&viewer->stream, id);
}

void viewer_await(struct viewer *viewer, const char *key, int64_t revision)
{
    struct sight *sight = &viewer->sights[0];
    forget(viewer, 1);
    if (key == NULL)
        return;
    *sight = (struct sight){.is_wanted = true, .filters = 1 << WATCH_PUT, .told = revision};
    (void)snprintf(sight->key, sizeof(sight->key), "%s", key);
}

static void draw_sight(struct world *world, struct viewer *viewer, int64_t id)
{
    static const char *const ranges[][2] = {{"k", "n"}, {"k0", "k3"}, {"k2", "k5"},
                                            {"k1", ""}, {"k4", "m0"}, {"k", "l"}};
    struct sight *sight = &viewer->sights[id - 1];
    const char *const *range = ranges[keyspace_below(world, COUNTOF(ranges))];
    forget(viewer, id);
    sight->is_wanted = true;
    (void)snprintf(sight->key, sizeof(sight->key), "%s", range[0]);
    (void)snprintf(sight->end, sizeof(sight->end), "%s", range[1]);
    sight->filters = keyspace_below(world, 4) > 0 ? 0 : 1 + (uint32_t)keyspace_below(world, 2);
    sight->wants_previous = keyspace_below(world, 2) == 0;
    if (keyspace_below(world, 2) == 0)
        sight->told =
            i64_max(1, world->keyspace->model.newest - (int64_t)keyspace_below(world, 20));
}

static void move(struct world *world, struct viewer *viewer)
{
    static const struct watch_stream_ops ops = {on_wake, on_send, has_room, NULL};
    struct world_node *node = &world->node[keyspace_below(world, world->nodes)];
    bool was_cut_off = viewer->node == NULL && viewer->sights[0].told != 0;
    if (!node->up)
        return;
    viewer_close(viewer);
    world->result->rare[SIM_RARE_WORLD_WATCH_RESUMED] +=
        was_cut_off && node->slot != viewer->last_slot;
    viewer->node = node;
    viewer->last_slot = node->slot;
    viewer->restores = node->restores;
    watch_stream_open(&viewer->stream, &world->keyspace->keepers[node->slot].hub, &ops);
}

void viewer_act(struct world *world, struct viewer *viewer)
{
    uint64_t dice = world->keyspace->is_finishing ? UINT64_MAX : keyspace_below(world, 200);
    if (viewer->node == NULL || dice < 4)
        move(world, viewer);
    else if (dice < 6)
        viewer->slow_until_ns = world->now_ns + keyspace_below(world, 1000 * MS);
    for (int64_t id = 1; id <= SIGHTS && !is_of_session(viewer); id++)
        if (!viewer->sights[id - 1].is_wanted || dice == 10 + (uint64_t)id)
            draw_sight(world, viewer, id);
}

bool viewer_is_behind(struct viewer *viewer)
{
    for (struct sight *sight = viewer->sights; sight < viewer->sights + SIGHTS; sight++)
        if (sight->is_wanted && (!sight->is_open || awaited(viewer, sight) != NULL))
            return true;
    return false;
}
