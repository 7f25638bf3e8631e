/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_config.c - the membership as a value: find and set members, the two steps of a change, the
 * codec.
 *
 * The format is in raft_config.h. Bytes that do not decode to exactly one valid membership are
 * CORRUPT: ids out of order, impossible roles, bytes left over.
 */
#include "replica/raft/raft_config.h"

#include <inttypes.h>

enum { CONFIG_FORMAT = 1 };

static bool are_roles_possible(uint8_t roles)
{
    const uint8_t all = RAFT_VOTER | RAFT_VOTER_BEFORE | RAFT_LEARNER;
    return roles != 0 && (roles & ~all) == 0 &&
           (roles & (RAFT_VOTER | RAFT_LEARNER)) != (RAFT_VOTER | RAFT_LEARNER);
}

bool raft_config_is_joint(const struct raft_config *config)
{
    for (size_t i = 0; i < config->count; i++)
        if ((config->members[i].roles & RAFT_VOTER_BEFORE) != 0)
            return true;
    return false;
}

const struct raft_member *raft_config_find(const struct raft_config *config, uint64_t id)
{
    for (size_t i = 0; i < config->count; i++)
        if (config->members[i].id == id)
            return &config->members[i];
    return NULL;
}

status raft_config_set(struct raft_config *config, uint64_t id, uint8_t roles, struct str info,
                       struct diag *diag)
{
    size_t at = 0;
    if (id == 0 || !are_roles_possible(roles))
        return FAIL(diag, INVALID, "member %" PRIu64 " cannot have the roles %u", id, roles);
    if (info.size > RAFT_MEMBER_INFO_MAX)
        return FAIL(diag, INVALID, "the description of member %" PRIu64 " is too long", id);
    while (at < config->count && config->members[at].id < id)
        at++;
    if (at == config->count || config->members[at].id != id) {
        if (config->count == RAFT_MEMBERS_MAX)
            return FAIL(diag, INVALID, "a group has at most %d members", RAFT_MEMBERS_MAX);
        memmove(&config->members[at + 1], &config->members[at],
                sizeof(config->members[0]) * (config->count - at));
        config->count++;
    }
    config->members[at] = (struct raft_member){id, roles, info};
    ASSERT(at == 0 || config->members[at - 1].id < id);
    ASSERT(at + 1 == config->count || config->members[at + 1].id > id);
    return OK;
}

void raft_config_remove(struct raft_config *config, uint64_t id)
{
    size_t kept = 0;
    for (size_t i = 0; i < config->count; i++)
        if (config->members[i].id != id)
            config->members[kept++] = config->members[i];
    config->count = kept;
}

static uint8_t roles_of(const struct raft_config *config, uint64_t id)
{
    const struct raft_member *member = raft_config_find(config, id);
    return member == NULL ? 0 : member->roles;
}

static bool has_same_voters(const struct raft_config *a, const struct raft_config *b)
{
    for (size_t i = 0; i < a->count; i++)
        if ((a->members[i].roles & RAFT_VOTER) != (roles_of(b, a->members[i].id) & RAFT_VOTER))
            return false;
    for (size_t i = 0; i < b->count; i++)
        if ((b->members[i].roles & RAFT_VOTER) != (roles_of(a, b->members[i].id) & RAFT_VOTER))
            return false;
    return true;
}

static bool has_voter(const struct raft_config *config)
{
    for (size_t i = 0; i < config->count; i++)
        if ((config->members[i].roles & RAFT_VOTER) != 0)
            return true;
    return false;
}

status raft_config_enter(const struct raft_config *now, const struct raft_config *target,
                         struct diag *diag, struct raft_config *out)
{
    if (raft_config_is_joint(now) || raft_config_is_joint(target))
        return FAIL(diag, INVALID, "a change of the membership is not finished yet");
    if (!has_voter(target))
        return FAIL(diag, INVALID, "a group cannot be without a voter");
    struct raft_config joint = *target;
    for (size_t i = 0; i < now->count && !has_same_voters(now, target); i++) {
        const struct raft_member *member = &now->members[i];
        const struct raft_member *after = raft_config_find(target, member->id);
        if ((member->roles & RAFT_VOTER) == 0)
            continue;
        uint8_t roles = (uint8_t)(roles_of(target, member->id) | RAFT_VOTER_BEFORE);
        TRY(raft_config_set(&joint, member->id, roles, after == NULL ? member->info : after->info,
                            diag));
    }
    ASSERT(has_same_voters(&joint, target)); /* the old voters are added, the new ones stay */
    *out = joint;
    return OK;
}

void raft_config_leave(const struct raft_config *joint, struct raft_config *out)
{
    struct raft_config left = {.count = 0};
    for (size_t i = 0; i < joint->count; i++) {
        struct raft_member member = joint->members[i];
        member.roles = (uint8_t)(member.roles & ~RAFT_VOTER_BEFORE);
        if (member.roles != 0)
            left.members[left.count++] = member;
    }
    ASSERT(!raft_config_is_joint(&left));
    *out = left;
}

void raft_config_encode(const struct raft_config *config, struct buf *out)
{
    uint64_t before = 0;
    ASSERT(config->count <= RAFT_MEMBERS_MAX); /* written as one byte */
    buf_byte(out, CONFIG_FORMAT);
    buf_byte(out, (char)config->count);
    for (size_t i = 0; i < config->count; i++) {
        const struct raft_member *member = &config->members[i];
        /* what raft_config_decode asks for: else no member could read the entry */
        ASSERT(member->id > before && are_roles_possible(member->roles));
        ASSERT(member->info.size <= RAFT_MEMBER_INFO_MAX);
        before = member->id;
        buf_u64le(out, member->id);
        buf_byte(out, (char)member->roles);
        buf_varint(out, member->info.size);
        buf_str(out, member->info);
    }
}

status raft_config_decode(struct str payload, struct diag *diag, struct raft_config *out)
{
    struct cursor cursor = cursor_of(payload);
    struct raft_config config = {.count = 0};
    uint64_t before = 0;
    uint8_t format = cursor_u8(&cursor);
    size_t count = cursor_u8(&cursor);
    if (format != CONFIG_FORMAT || count > RAFT_MEMBERS_MAX)
        return FAIL(diag, CORRUPT, "a membership of the unknown format %u", format);
    for (; config.count < count && !cursor.failed; config.count++) {
        struct raft_member *member = &config.members[config.count];
        member->id = cursor_u64le(&cursor);
        member->roles = cursor_u8(&cursor);
        member->info = cursor_bytes(&cursor, cursor_varint(&cursor));
        if (member->id <= before || !are_roles_possible(member->roles) ||
            member->info.size > RAFT_MEMBER_INFO_MAX)
            return FAIL(diag, CORRUPT, "a membership with an impossible member");
        before = member->id;
    }
    if (cursor.failed || cursor_left(&cursor) != 0)
        return FAIL(diag, CORRUPT, "a membership that ends in the wrong place");
    *out = config;
    return OK;
}
