/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_peers.c - the configurations in the log, the members of the newest one, and quorums.
 *
 * A configuration is in force from the moment it is in the log; a truncation restores the previous
 * one. All but the newest in any log are committed (raft_membership.c), so one step back is enough.
 */
#include "replica/raft/raft_internal.h"

enum { INFO_BYTES = RAFT_MEMBERS_MAX * RAFT_MEMBER_INFO_MAX };

struct raft_peer *raft__peer(struct raft *raft, uint64_t id)
{
    for (size_t i = 0; i < raft->peer_count; i++)
        if (raft->peers[i].id == id)
            return &raft->peers[i];
    return NULL;
}

uint8_t raft__roles_of(const struct raft *raft, uint64_t id)
{
    const struct raft_member *member = raft_config_find(&raft__config(raft)->config, id);
    return member == NULL ? 0 : member->roles;
}

bool raft__is_voter(const struct raft *raft, uint64_t id)
{
    return (raft__roles_of(raft, id) & (RAFT_VOTER | RAFT_VOTER_BEFORE)) != 0;
}

bool raft__is_sole_voter(const struct raft *raft)
{
    const uint8_t voting = RAFT_VOTER | RAFT_VOTER_BEFORE;
    for (size_t i = 0; i < raft->peer_count; i++)
        if ((raft->peers[i].roles & voting) != 0 && raft->peers[i].id != raft->id)
            return false;
    return raft__is_voter(raft, raft->id);
}

/* The (n / 2 + 1)-th largest value among the members with `role`; UINT64_MAX without any. */
static uint64_t majority_value(const struct raft *raft, uint8_t role,
                               uint64_t (*value)(const struct raft *, const struct raft_peer *))
{
    uint64_t sorted[RAFT_MEMBERS_MAX] = {0};
    size_t count = 0;
    for (size_t i = 0; i < raft->peer_count; i++) {
        if ((raft->peers[i].roles & role) == 0)
            continue;
        uint64_t mine = value(raft, &raft->peers[i]);
        size_t at = count++;
        for (; at > 0 && sorted[at - 1] < mine; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = mine;
    }
    return count == 0 ? UINT64_MAX : sorted[count / 2];
}

uint64_t raft__quorum(const struct raft *raft,
                      uint64_t (*value)(const struct raft *, const struct raft_peer *))
{
    uint64_t after = majority_value(raft, RAFT_VOTER, value);
    if (RAFT_BUG == 34)
        return after;
    return u64_min(after, majority_value(raft, RAFT_VOTER_BEFORE, value));
}

/* --- configurations --- */

const struct raft_config_record *raft__config(const struct raft *raft)
{
    ASSERT(raft->config_count > 0);
    return &raft->configs[raft->config_count - 1];
}

static uint64_t *unused_window(struct raft *raft, const struct raft_peer *peers, size_t count)
{
    for (size_t slot = 0; slot < RAFT_MEMBERS_MAX; slot++) {
        uint64_t *window = raft->inflight + slot * raft->options.inflight_max;
        bool used = false;
        for (size_t i = 0; i < count; i++)
            used = used || peers[i].inflight == window;
        if (!used)
            return window;
    }
    ASSERT(false);
    return NULL;
}

/* Members that stay keep their state here; new ones start without any. */
static void rebuild_peers(struct raft *raft)
{
    const struct raft_config *config = &raft__config(raft)->config;
    struct raft_peer peers[RAFT_MEMBERS_MAX] = {0};
    for (size_t i = 0; i < config->count; i++) {
        const struct raft_peer *before = raft__peer(raft, config->members[i].id);
        if (before != NULL)
            peers[i] = *before;
    }
    for (size_t i = 0; i < config->count; i++) {
        peers[i].roles = config->members[i].roles;
        if (peers[i].id == 0)
            peers[i] =
                (struct raft_peer){.id = config->members[i].id,
                                   .roles = config->members[i].roles,
                                   .next = u64_max(raft->log.last, 1), /* answers correct it */
                                   .since_ns = raft->now_ns,
                                   .inflight = unused_window(raft, peers, config->count)};
    }
    memcpy(raft->peers, peers, sizeof(peers));
    raft->peer_count = config->count;
    if (raft->out != NULL)
        raft->out->config_changed = true;
}

static void fill_record(struct raft_config_record *record, const struct raft_config *config,
                        uint64_t index)
{
    char *at = record->info;
    ASSERT(config->count <= RAFT_MEMBERS_MAX); /* what `info` and `peers` have room for */
    record->index = index;
    record->config = *config;
    for (size_t i = 0; i < config->count; i++) {
        struct str *info = &record->config.members[i].info;
        ASSERT(info->size <= RAFT_MEMBER_INFO_MAX);
        if (info->size > 0)
            memcpy(at, info->data, info->size);
        info->data = at;
        at += info->size;
    }
}

void raft__config_push(struct raft *raft, const struct raft_config *config, uint64_t index)
{
    if (raft->config_count == RAFT_CONFIGS_MAX) {
        char *info = raft->configs[0].info;
        memmove(&raft->configs[0], &raft->configs[1],
                sizeof(raft->configs[0]) * (RAFT_CONFIGS_MAX - 1));
        raft->configs[RAFT_CONFIGS_MAX - 1].info = info;
        raft->config_count--;
    }
    ASSERT(raft->config_count == 0 || index > raft_config_index(raft));
    fill_record(&raft->configs[raft->config_count++], config, index);
    rebuild_peers(raft);
}

void raft__config_reset(struct raft *raft, const struct raft_config *config, uint64_t index)
{
    raft->config_count = 0;
    for (size_t i = 0; i < RAFT_CONFIGS_MAX; i++)
        raft->configs[i].info = raft->config_info + i * INFO_BYTES;
    raft__config_push(raft, config, index);
}

void raft__config_truncate(struct raft *raft, uint64_t from)
{
    size_t before = raft->config_count;
    while (raft->config_count > 1 && raft__config(raft)->index >= from)
        raft->config_count--;
    if (raft->config_count != before)
        rebuild_peers(raft);
}

const struct raft_config *raft_config_now(const struct raft *raft)
{
    return &raft__config(raft)->config;
}

uint64_t raft_config_index(const struct raft *raft)
{
    return raft__config(raft)->index;
}

bool raft_config_committed(const struct raft *raft)
{
    return raft_config_index(raft) <= raft->commit;
}
