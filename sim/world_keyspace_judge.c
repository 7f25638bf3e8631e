/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_keyspace_judge.c - the model of keys, leases and the lock, and the answers against it.
 *
 * The model carries out the request that the trace of an entry names. Only for an expiry it reads
 * rows: the leader decides which leases end.
 */
#include "sim/world_keyspace_internal.h"
#include "state/kv/keys.h"

#include <inttypes.h>

uint64_t keyspace_judge_now(struct world *world)
{
    struct keyspace_model *model = &world->keyspace->model;
    for (uint32_t i = 0; i < world->nodes; i++) {
        uint64_t jump_ns = world->node[i].clock_ahead_ns - model->ahead_ns[i];
        model->ahead_ns[i] += jump_ns;
        model->jumped_ns += jump_ns <= 1000 * MS ? jump_ns : 0;
    }
    return world->now_ns + model->jumped_ns;
}

/* --- the model --- */

/* A value of 0 deletes. */
static void change(struct keyspace_model *model, struct model_version *version, const char *key,
                   uint64_t value, int64_t lease)
{
    if (value == 0 && version->value == 0)
        return;
    ASSERT(model->change_count + 2 < CHANGES_MAX);
    struct model_change *made = &model->changes[model->change_count++];
    *made = (struct model_change){.revision = model->newest + 1, .before = *version};
    (void)snprintf(made->key, sizeof(made->key), "%s", key);
    if (value != 0)
        made->after = (struct model_version){
            value, version->value != 0 ? version->created : made->revision, lease};
    *version = made->after;
}

static void change_plain(struct keyspace_model *model, uint32_t key, uint64_t value, int64_t lease)
{
    change(model, &model->keys[key], (char[]){'k', (char)('0' + key), 0}, value, lease);
}

static void change_contender(struct keyspace_model *model, int64_t lease, uint64_t value)
{
    char key[NAME_SIZE];
    (void)snprintf(key, sizeof(key), "m/%" PRIx64, (uint64_t)lease);
    change(model, &model->leases[lease].key, key, value, lease);
}

/* Makes a revision of the changes since the last one, if there are any. */
static void end_revision(struct keyspace_model *model)
{
    if (model->change_count == 0 ||
        model->changes[model->change_count - 1].revision == model->newest)
        return;
    struct model_version *holder = &model->holders[++model->newest];
    for (size_t id = 1; id < LEASES_MAX; id++) {
        const struct model_version *key = &model->leases[id].key;
        if (key->value != 0 && (holder->value == 0 || key->created < holder->created))
            *holder = *key;
    }
}

static void end_lease(struct keyspace_model *model, int64_t id)
{
    for (uint32_t key = 0; key < PLAIN_KEYS; key++)
        if (model->keys[key].lease == id)
            change_plain(model, key, 0, 0);
    change_contender(model, id, 0);
    model->leases[id].state = LEASE_REVOKED;
}

static bool holds(const struct keyspace_model *model, int64_t revision, int64_t lease,
                  int64_t fence)
{
    return revision <= model->newest && model->holders[revision].lease == lease &&
           model->holders[revision].created == fence;
}

/* --- the log --- */

/* K5. The promise may come after the expiry: its answer was on the way. */
static void check_not_early(struct world *world, int64_t id)
{
    const struct model_lease *lease = &world->keyspace->model.leases[id];
    if (lease->state == LEASE_EXPIRED && lease->expired_ns < lease->promised_ns)
        world_fail(world, "keys-K5", "lease %" PRId64 " has expired %" PRIu64 " us early", id,
                   (lease->promised_ns - lease->expired_ns) / 1000);
}

static bool deletes(struct kv_payload payload, struct key key)
{
    struct kv_write write;
    bool found = false;
    while (is_ok(kv_payload_next(&payload, NULL, &write, &found)) && found)
        if (write.is_delete && str_eq(write.key, key_str(&key)))
            return true;
    return false;
}

/* The leases end in the order of their E d rows, each at a revision of its own. A lease whose row
 * stays has got a later time. */
static void expire(struct world *world, const struct ask_run *run, struct kv_payload *payload)
{
    struct keyspace_model *model = &world->keyspace->model;
    const struct key due = key_etcd_due(0, 0);
    const struct kv_payload whole = *payload;
    struct kv_write write;
    bool found = false;
    while (is_ok(kv_payload_next(payload, NULL, &write, &found)) && found) {
        if (!write.is_delete || memcmp(write.key.data, key_str(&due).data, KEY_ETCD_HEAD) != 0)
            continue;
        int64_t id = (int64_t)key_read_u64(write.key, KEY_ETCD_HEAD + 8);
        if (id <= 0 || id >= LEASES_MAX || model->leases[id].state != LEASE_LIVES)
            world_fail(world, "keys-K1", "lease %" PRId64 " expires and does not live", id);
        if (!deletes(whole, key_etcd_lease((uint64_t)id)))
            continue;
        end_lease(model, id);
        end_revision(model);
        model->leases[id].state = LEASE_EXPIRED;
        model->leases[id].expired_ns = run->evaluated_ns;
        world_trace(world, "lease %" PRId64 " expires", id);
        world->result->rare[SIM_RARE_WORLD_LEASE_EXPIRED] += !world->lossless;
        check_not_early(world, id);
    }
}

static void carry_out(struct keyspace_model *model, const struct ask_run *run)
{
    const struct ask *ask = run->ask;
    struct model_lease *lease = &model->leases[ask->lease];
    switch (ask->kind) {
    case ASK_PUT: change_plain(model, ask->key, ask->value, ask->lease); break;
    case ASK_FENCED: change_plain(model, ask->key, ask->value, 0); break;
    case ASK_PAIR:
        change_plain(model, ask->key + 1, ask->value, ask->lease);
        change_plain(model, ask->key, ask->value, ask->lease);
        break;
    case ASK_DELETE:
        change_plain(model, ask->key, 0, 0);
        change_plain(model, ask->key + 1, 0, 0);
        break;
    case ASK_COMPACT: model->compacted = ask->number; break;
    case ASK_GRANT: *lease = (struct model_lease){LEASE_LIVES, .epoch = run->epoch}; break;
    case ASK_REVOKE: end_lease(model, ask->lease); break;
    case ASK_ENTER:
        if (lease->key.value == 0)
            change_contender(model, ask->lease, ask->value);
        break;
    case ASK_LEAVE:
        if (lease->key.created == ask->number)
            change_contender(model, ask->lease, 0);
        break;
    case ASK_RENEW:
    case ASK_LOOK:
    case ASK_EXPIRE:
    case ASK_CLEAN: break;
    }
    end_revision(model);
}

void world_keyspace_committed(struct world *world, uint64_t index, struct kv_payload payload)
{
    struct keyspace_model *model = &world->keyspace->model;
    uint64_t number = 0;
    if (payload.trace.bytes[0] != 'K')
        return;
    memcpy(&number, payload.trace.bytes + 1, sizeof(number));
    const struct ask_run *run = &world->keyspace->runs[number];
    const struct ask *ask = run->ask;
    if (ask->kind == ASK_EXPIRE)
        expire(world, run, &payload);
    if (ask->kind >= ASK_EXPIRE)
        return;
    if (ask->kind == ASK_FENCED && !holds(model, model->newest, ask->lease, ask->number))
        world_fail(world, "keys-K8",
                   "entry %" PRIu64 " has the fence %" PRId64 ", the lock %" PRId64, index,
                   ask->number, model->holders[model->newest].created);
    if (ask->lease != 0 &&
        model->leases[ask->lease].state != (ask->kind == ASK_GRANT ? LEASE_UNKNOWN : LEASE_LIVES))
        world_fail(world, "keys-K1", "entry %" PRIu64 " cannot have lease %" PRId64, index,
                   ask->lease);
    carry_out(model, run);
    if (run->revision != model->newest)
        world_fail(world, "keys-K1", "entry %" PRIu64 " makes revision %" PRId64 ", not %" PRId64,
                   index, run->revision, model->newest);
}

/* --- answers --- */

static void judge_promise(struct world *world, const struct ask_run *run)
{
    const struct ask *ask = run->ask;
    struct model_lease *lease = &world->keyspace->model.leases[ask->lease];
    if (run->ttl > 0 ? ask->had_ended || lease->state == LEASE_UNKNOWN
                     : lease->state == LEASE_LIVES)
        world_fail(world, "keys-K6", "lease %" PRId64 " %s, and is given %" PRId64 " s", ask->lease,
                   run->ttl > 0 ? "had ended" : "lives", run->ttl);
    if (run->ttl == 0)
        return;
    lease->promised_ns = u64_max(lease->promised_ns, ask->sent_ns + (uint64_t)run->ttl * 1000 * MS);
    world->result->rare[SIM_RARE_WORLD_LEASE_MOVED] += run->epoch != lease->epoch;
    check_not_early(world, ask->lease);
}

void keyspace_judge_answer(struct world *world, const struct ask_run *run, status result)
{
    const struct keyspace_model *model = &world->keyspace->model;
    const struct ask *ask = run->ask;
    bool is_there = model->leases[ask->lease].key.created == ask->number;
    if (result.code == STATUS_LOCK_NOT_HELD && is_there)
        world_fail(world, "keys-K8", "the fence %" PRId64 " holds and is refused", ask->number);
    world->result->rare[SIM_RARE_WORLD_LOCK_FENCED] += result.code == STATUS_LOCK_NOT_HELD;
    if (!is_ok(result))
        return;
    if (run->revision > model->newest)
        world_fail(world, "keys-K1", "an answer has revision %" PRId64 " and the log has not",
                   run->revision);
    if (ask->kind == ASK_GRANT || ask->kind == ASK_RENEW)
        judge_promise(world, run);
    if (ask->kind != ASK_ENTER && ask->kind != ASK_LOOK)
        return;
    if (run->place.state == CONTEST_HOLDS && !holds(model, run->revision, ask->lease, run->fence))
        world_fail(world, "keys-K7",
                   "lease %" PRId64 " gets the lock with the fence %" PRId64
                   ", which is at %" PRId64,
                   ask->lease, run->fence, model->holders[run->revision].created);
    if (run->place.state == CONTEST_LOST && is_there)
        world_fail(world, "keys-K7", "lease %" PRId64 " is told that its key is gone", ask->lease);
}
