/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_judge.c - the log against the reference model, and answers against both.
 *
 * A node that knows an entry to be committed shows it here (an answer may come before the state);
 * the first one to do so decides the order. Once applied, every node must have equal digests
 * (world_node.c), so what is checked once holds for all.
 */
#include "sim/world_access.h"
#include "sim/world_catalog_internal.h"
#include "sim/world_delta.h"
#include "sim/world_hive.h"
#include "sim/world_jobs.h"
#include "sim/world_keyspace.h"
#include "sim/world_points.h"
#include "sim/world_removal.h"
#include "sim/world_standby.h"
#include "sim/world_streams.h"

#include <inttypes.h>

#define FAIL_AT(attempt, invariant, text)                                                          \
    world_fail(world, invariant, "request %zu (kind %d, place %u%s): " text,                       \
               (size_t)((attempt) - world->catalog->attempts), (int)(attempt)->wish->request.kind, \
               (attempt)->wish->request.place, (attempt)->wish->has_key ? ", with a key" : "")

/* --- the log --- */

static void committed(struct world *world, struct world_attempt *attempt, uint64_t index)
{
    struct world_wish *wish = attempt->wish;
    if (attempt->index != 0)
        FAIL_AT(attempt, "exactly-once", "it is in the log twice");
    if (attempt->state == ATTEMPT_FAILED)
        FAIL_AT(attempt, "failed-happened", "it happened after it was said not to");
    if (wish->has_key && wish->index != 0)
        FAIL_AT(attempt, "exactly-once", "another try of it is in the log already");
    if (attempt->state == ATTEMPT_REFUSED)
        FAIL_AT(attempt, "failed-happened", "it happened after it was refused");
    attempt->index = wish->index = index;
    wish->http = model_commit(&world->catalog->model, index, &wish->request);
    if (wish->http != 200 && !wish->has_key)
        FAIL_AT(attempt, "catalog-model", "it wrote something although it must be refused");
    if (wish->http != 200)
        world->result->rare[SIM_RARE_WORLD_CATALOG_REFUSAL_KEPT]++;
}

static void look_at_catalog(struct world *world, const struct kv_payload *payload, uint64_t index)
{
    struct world_catalog *catalog = world->catalog;
    uint64_t number;
    if (payload->trace.bytes[0] != 'C')
        return;
    memcpy(&number, payload->trace.bytes + 1, sizeof(number));
    if (number >= catalog->attempt_count)
        world_fail(world, "log", "entry %" PRIu64 " is of a request that nobody made", index);
    committed(world, &catalog->attempts[number], index);
}

static void look_at(struct world *world, const struct raft_entry *entry)
{
    struct kv_payload payload;
    if (entry->kind != RAFT_ENTRY_COMMAND)
        return;
    if (!is_ok(kv_payload_open(entry->payload, NULL, &payload)))
        world_fail(world, "log", "entry %" PRIu64 " cannot be read", entry->index);
    if (payload.stamp.value <= world->stamp.value)
        world_fail(world, "time", "the stamp of entry %" PRIu64 " is not after the one before",
                   entry->index);
    world->stamp = payload.stamp;
    if (world->catalog != NULL)
        look_at_catalog(world, &payload, entry->index);
    if (world->access != NULL)
        world_access_committed(world, entry->index, payload);
    if (world->keyspace != NULL)
        world_keyspace_committed(world, entry->index, payload);
    if (world->streams != NULL)
        world_streams_committed(world, entry->index, payload);
    if (world->delta != NULL)
        world_delta_committed(world, entry->index, payload);
    if (world->removal != NULL)
        world_removal_committed(world, payload);
    if (world->hive != NULL)
        world_hive_committed(world, entry->index, payload);
    if (world->points != NULL)
        world_points_committed(world, payload);
    if (world->standby != NULL)
        world_standby_committed(world, payload);
    if (world->jobs != NULL)
        world_jobs_committed(world, entry->index, &payload);
}

void world_committed(struct world *world, struct world_node *node)
{
    const struct raft *raft = replica_raft(node->replica);
    struct kv_store *store = replica_store(node->replica);
    bool is_judged = world->catalog != NULL || world->jobs != NULL || world->access != NULL ||
                     world->keyspace != NULL || world->streams != NULL || world->delta != NULL ||
                     world->removal != NULL || world->hive != NULL || world->points != NULL ||
                     world->standby != NULL;
    if (raft == NULL || store == NULL || !is_judged)
        return;
    uint64_t known = u64_max(kv_store_meta(store).applied_index, raft_commit_index(raft));
    for (; world->next_index <= known; world->next_index++) {
        const struct raft_entry *entry = raft_entry_at(raft, world->next_index);
        if (entry == NULL)
            world_fail(world, "log", "node %u knows of entry %" PRIu64 " and nobody has it",
                       node->slot, world->next_index);
        look_at(world, entry);
    }
}

/* --- answers to changes --- */

static void judge_done(struct world *world, struct world_attempt *attempt, uint64_t index)
{
    const struct world_wish *wish = attempt->wish;
    struct world_catalog *catalog = world->catalog;
    if (wish->request.kind != MODEL_PUBLISH && wish->request.kind != MODEL_SETUP &&
        (wish->index == 0 || wish->http != 200))
        FAIL_AT(attempt, "lost", "it was acknowledged and has not happened");
    if (wish->index > index)
        FAIL_AT(attempt, "session", "the answer names a state without it");
    if (attempt->index != 0 && attempt->index <= attempt->begun)
        FAIL_AT(attempt, "real-time", "it happened before it was asked for");
    if (attempt->index == 0 && wish->has_key)
        world->result->rare[SIM_RARE_WORLD_CATALOG_REPLAYED]++;
    catalog->acked = u64_max(catalog->acked, wish->index);
    world->acked_writes++;
    world->result->rare[SIM_RARE_WORLD_CATALOG]++;
}

static void judge_refusal(struct world *world, struct world_attempt *attempt, status result)
{
    const struct world_wish *wish = attempt->wish;
    int http = status_http(result.code);
    if (wish->has_key && wish->index != 0) {
        if (wish->http != http)
            FAIL_AT(attempt, "catalog-model", "its refusal is not the one that was kept");
    } else if (attempt->index != 0) {
        FAIL_AT(attempt, "failed-happened", "it was refused and has happened");
    } else if (!model_explains(&world->catalog->model, attempt->begun, &wish->request, http)) {
        FAIL_AT(attempt, "catalog-model", "nothing explains its refusal");
    }
    world->result->rare[SIM_RARE_WORLD_CATALOG_REFUSED]++;
}

void world_judge_change(struct world *world, struct world_attempt *attempt, status result,
                        uint64_t index)
{
    switch (status_class_of(result.code)) {
    case CLASS_NONE:
        attempt->state = ATTEMPT_DONE;
        judge_done(world, attempt, index);
        break;
    case CLASS_CONFLICT:
    case CLASS_NOT_FOUND:
    case CLASS_INVALID:
        attempt->state = attempt->wish->has_key ? ATTEMPT_DONE : ATTEMPT_REFUSED;
        judge_refusal(world, attempt, result);
        break;
    case CLASS_RETRY:
        attempt->state = ATTEMPT_FAILED;
        if (attempt->index != 0)
            FAIL_AT(attempt, "failed-happened", "it is said not to have happened, and has");
        break;
    case CLASS_DENIED:
    case CLASS_CANCELLED:
    case CLASS_UNKNOWN:
    case CLASS_FATAL:
        attempt->state = ATTEMPT_UNKNOWN;
        world->result->rare[SIM_RARE_WORLD_CATALOG_UNKNOWN]++;
        break;
    }
}

/* --- what is read --- */

static struct str document(struct world *world, struct kv_reader *reader, struct arena *arena,
                           const struct catalog_response *response)
{
    struct catalog_stream *stream;
    struct buf buf;
    bool is_end = false;
    buf_init(&buf, arena, 8 << 20);
    if (!is_ok(catalog_stream_open(reader, arena, response, NULL, &stream)))
        world_fail(world, "read", "a table cannot be read");
    while (!is_end) {
        char piece[4096];
        size_t size = 0;
        if (!is_ok(catalog_stream_fill(stream, piece, sizeof(piece), NULL, &size, &is_end)))
            world_fail(world, "read", "a table cannot be read to its end");
        buf_append(&buf, piece, size);
    }
    catalog_stream_close(stream);
    return buf_view(&buf);
}

static int64_t number_of(const struct json *json, const char *name, int64_t otherwise)
{
    int64_t number = otherwise;
    return json_as_i64(json_get(json, name), &number) ? number : otherwise;
}

/* Its snapshots are the model's, in order, each once. */
static void check_snapshots(struct world *world, const struct json *metadata,
                            const struct model_table *table)
{
    const struct model *model = &world->catalog->model;
    const struct json *snapshots = json_get(metadata, "snapshots");
    size_t at = 0;
    for (size_t i = 0; i < model->commit_count && at < table->count; i++) {
        if (model->commits[i].object != table->object)
            continue;
        uint64_t found = (uint64_t)number_of(json_at(snapshots, at), "snapshot-id", -1);
        if (found != model->commits[i].snapshot)
            world_fail(world, "catalog-model",
                       "snapshot %zu of table object %u is %" PRIu64 ", not %" PRIu64, at,
                       table->object, found, model->commits[i].snapshot);
        at++;
    }
    if (at != table->count || json_at(snapshots, at) != NULL)
        world_fail(world, "catalog-model", "table object %u has other snapshots than %u",
                   table->object, table->count);
}

/* A table's time does not go back; its identity stays. */
static void check_history(struct world *world, const struct json *metadata, uint32_t object,
                          uint64_t index)
{
    struct world_seen *seen = &world->catalog->seen[object];
    int64_t updated_ms = number_of(metadata, "last-updated-ms", 0);
    struct str uuid = STR("");
    (void)json_as_str(json_get(metadata, "table-uuid"), &uuid);
    if (seen->index != 0 && seen->uuid != str_hash(uuid))
        world_fail(world, "catalog-model", "table object %u has another uuid", object);
    if (seen->index != 0 &&
        (index >= seen->index ? updated_ms < seen->updated_ms : updated_ms > seen->updated_ms))
        world_fail(world, "time", "the time of table object %u went back", object);
    if (index >= seen->index)
        *seen = (struct world_seen){index, updated_ms, str_hash(uuid)};
}

static void check_table(struct world *world, const struct json *metadata,
                        const struct model_table *table, uint64_t index)
{
    uint64_t property = 0;
    struct str text = STR("0");
    (void)json_as_str(json_get(json_get(metadata, "properties"), "p"), &text);
    if (!str_to_u64(text, &property) || property != table->property)
        world_fail(world, "catalog-model", "table object %u has property %" PRIu64 ", not %" PRIu64,
                   table->object, property, table->property);
    int64_t current = number_of(metadata, "current-snapshot-id", -1);
    if ((current == -1 ? 0 : (uint64_t)current) != table->current)
        world_fail(world, "catalog-model", "table object %u is at %" PRId64 ", not %" PRIu64,
                   table->object, current, table->current);
    check_snapshots(world, metadata, table);
    check_history(world, metadata, table->object, index);
}

static void judge_load(struct world *world, const struct model_request *asked,
                       struct kv_snapshot *snapshot)
{
    uint64_t index = snapshot->meta.applied_index;
    const struct model_state *state = model_at(&world->catalog->model, index);
    struct model_state copy = *state;
    struct json_limits limits = json_limits_document();
    struct catalog_request request;
    struct catalog_response response;
    struct arena arena;
    struct diag diag = {0};
    const struct json *json;
    arena_init(&arena, allocator_heap(), 32 << 20);
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = &arena,
                                      .prng = &world->prng,
                                      .options = &world_catalog_options,
                                      .diag = &diag};
    world_catalog_name(asked, &request);
    status result = catalog_read(&context, &request, &response);
    if (status_http(result.code) != model_apply(&copy, asked))
        world_fail(world, "catalog-model", "table %u at entry %" PRIu64 " answers %s", asked->place,
                   index, status_name(result.code));
    if (is_ok(result)) {
        struct str text = document(world, &snapshot->reader, &arena, &response);
        if (!is_ok(json_parse(&arena, text, &limits, NULL, &json)))
            world_fail(world, "read", "a table's metadata is no JSON");
        check_table(world, json_get(json, "metadata"), &state->tables[asked->place], index);
    }
    arena_deinit(&arena);
}

static void judge_stale(struct world *world, const struct world_request *request, uint64_t index)
{
    struct world_catalog *catalog = world->catalog;
    uint32_t slot = request->slot;
    if (catalog->stale_life[slot] != world->node[slot].life)
        catalog->stale[slot] = 0;
    catalog->stale_life[slot] = world->node[slot].life;
    if (index < catalog->stale[slot])
        world_fail(world, "stale-read", "node %u went back to entry %" PRIu64, slot, index);
    catalog->stale[slot] = index;
    if (index < catalog->acked)
        world->result->rare[SIM_RARE_WORLD_STALE_READ]++;
}

void world_judge_read(struct world *world, const struct world_request *request,
                      struct kv_snapshot *snapshot)
{
    uint64_t index = snapshot->meta.applied_index;
    const char *name = request->read.consistency == NODE_SESSION ? "session-read" : "real-time";
    if (index < request->begun)
        world_fail(world, name, "node %u shows entry %" PRIu64 " to who must see %" PRIu64,
                   request->slot, index, request->begun);
    if (request->read.consistency == NODE_STALE)
        judge_stale(world, request, index);
    if (request->read.consistency == NODE_SESSION)
        world->result->rare[SIM_RARE_WORLD_SESSION_READ]++;
    /* What a linearizable read has shown, a later one must show, too. */
    if (request->read.consistency == NODE_LINEARIZABLE)
        world->catalog->acked = u64_max(world->catalog->acked, index);
    judge_load(world, &request->wish->request, snapshot);
}

void world_catalog_check(struct world *world, struct world_node *node)
{
    struct kv_snapshot *snapshot;
    if (!is_ok(replica_snapshot(node->replica, NULL, &snapshot)))
        world_fail(world, "read", "node %u cannot be read", node->slot);
    for (uint32_t i = 0; i < MODEL_TABLES; i++)
        judge_load(world, &(struct model_request){.kind = MODEL_LOAD, .place = i}, snapshot);
    kv_snapshot_close(snapshot);
}
