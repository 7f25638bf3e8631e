/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * raft_config.h - the members of the group, as the payload of a RAFT_ENTRY_CONFIG entry.
 *
 * A configuration is active in the core from the moment its entry is in the log (dissertation §4.1)
 * and rolled back when that entry is truncated. While some member is in only one of the two
 * majorities the configuration is joint: elections and commits need a majority of the voters now
 * (RAFT_VOTER) and a majority of those before (RAFT_VOTER_BEFORE), §4.3.
 *
 * Payload: {format u8 = 1, count u8, per member: id u64le, roles u8, info size varint, info bytes}.
 * `info` is the caller's (name, addresses) and opaque here. Ids ascend strictly and are not 0.
 */
#include "base/buf.h"

enum { RAFT_MEMBERS_MAX = 16, RAFT_MEMBER_INFO_MAX = 1024 };

enum {
    RAFT_VOTER = 1 << 0,        /* votes in the new configuration */
    RAFT_VOTER_BEFORE = 1 << 1, /* votes in the old configuration; joint only */
    RAFT_LEARNER = 1 << 2       /* receives the log, but has no vote */
};

struct raft_member {
    uint64_t id;
    uint8_t roles;   /* 0: the member was removed; never encoded */
    struct str info; /* borrowed */
};

struct raft_config {
    struct raft_member members[RAFT_MEMBERS_MAX]; /* by id */
    size_t count;
};

/* Whether some member has the role RAFT_VOTER_BEFORE. */
bool raft_config_is_joint(const struct raft_config *config);
const struct raft_member *raft_config_find(const struct raft_config *config, uint64_t id);
/* Keeps the order by id. INVALID: too many members, info too long, roles impossible. */
status raft_config_set(struct raft_config *config, uint64_t id, uint8_t roles, struct str info,
                       struct diag *diag);
void raft_config_remove(struct raft_config *config, uint64_t id);
/*
 * The configuration to propose in order to get from `now` (not joint) to `target` (no
 * RAFT_VOTER_BEFORE in it): `target` itself when the voters are the same, else the joint
 * configuration. INVALID: no voter in target, or `now` is joint (finish that first).
 */
status raft_config_enter(const struct raft_config *now, const struct raft_config *target,
                         struct diag *diag, struct raft_config *out);
/* The configuration to propose in order to leave a joint one. */
void raft_config_leave(const struct raft_config *joint, struct raft_config *out);

void raft_config_encode(const struct raft_config *config, struct buf *out);
/* `info` is borrowed from `payload`. CORRUPT on any defect. */
status raft_config_decode(struct str payload, struct diag *diag, struct raft_config *out);
