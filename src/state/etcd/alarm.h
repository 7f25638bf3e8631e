/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * alarm.h - etcd's alarms. An operator raises one in the name of a member; it then holds for the
 * whole key space until it is disarmed.
 *
 * NOSPACE refuses what makes the key space larger: puts, transactions with a put, and new leases.
 * CORRUPT also refuses deletions, compactions and revocations. Reads, renewals and the expiry of
 * leases go on under both.
 */
#include "state/etcd/keyspace.h"

enum {
    KEYSPACE_ALARM_NONE,
    KEYSPACE_ALARM_NOSPACE,
    KEYSPACE_ALARM_CORRUPT
}; /* types; also on disk */
enum { KEYSPACE_ALARMS_MAX = 64 };

struct keyspace_alarm {
    uint64_t member_id;
    int32_t type;
};
struct keyspace_alarms {
    struct keyspace_alarm *items;
    size_t count;
};

/* In the order in which they were raised. The array is in the arena, with room for `spare` more. */
status keyspace_alarms_read(struct keyspace_context *context, size_t spare,
                            struct keyspace_alarms *out);
/* Raises or disarms an alarm of type NOSPACE or CORRUPT. INVALID: there are too many. */
status keyspace_alarm_set(struct keyspace_context *context, struct keyspace_alarm alarm,
                          bool is_raised, bool *out_was_raised);
/* Its position in the list, or the list's count. */
size_t keyspace_alarm_find(const struct keyspace_alarms *alarms, struct keyspace_alarm alarm);
