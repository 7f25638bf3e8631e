/* SPDX-License-Identifier: Apache-2.0 */
/*
 * contest.c - expresses etcd's locks and elections as requests for keys.
 */
#include "state/etcd/contest.h"

#include "state/etcd/keyspace_bugs.h"

#include <inttypes.h>

/* Go writes a negative number with a sign. */
bool contender_init(struct contender *contender, struct str name, int64_t lease,
                    struct arena *arena)
{
    struct buf key;
    struct buf end;
    buf_init(&key, arena, SIZE_MAX);
    buf_init(&end, arena, SIZE_MAX);
    buf_str(&key, name);
    buf_printf(&key, "/%s%" PRIx64, lease < 0 ? "-" : "",
               lease < 0 ? 0 - (uint64_t)lease : (uint64_t)lease);
    buf_str(&end, name);
    buf_byte(&end, '/' + 1);
    *contender = (struct contender){.key = buf_view(&key),
                                    .prefix = {key.data, name.size + 1},
                                    .prefix_end = buf_view(&end),
                                    .lease = lease};
    return key.failed == STATUS_OK && end.failed == STATUS_OK;
}

/* If the key was created at this revision; 0: if there is none. */
static void begin(const struct contender *contender, int64_t revision, struct contest_txn *out)
{
    *out = (struct contest_txn){.compare = {.result = KEYSPACE_COMPARE_EQUAL,
                                            .target = KEYSPACE_COMPARE_CREATE,
                                            .key = contender->key,
                                            .given = 1 + KEYSPACE_COMPARE_CREATE,
                                            .number = revision}};
    out->txn = (struct keyspace_txn){{&out->compare, 1}, {out->success, 0}, {out->failure, 0}};
}

/* The newest key, up to a create revision; 0: of all. */
static struct keyspace_request newest(const struct contender *contender, int64_t up_to)
{
    return (struct keyspace_request){KEYSPACE_RANGE, .range = {.key = contender->prefix,
                                                               .range_end = contender->prefix_end,
                                                               .limit = 1,
                                                               .sort_order = KEYSPACE_SORT_DESCEND,
                                                               .sort_target = KEYSPACE_SORT_CREATE,
                                                               .keys_only = true,
                                                               .max_create_revision = up_to}};
}

static struct keyspace_request put_of(const struct contender *contender, struct str value)
{
    return (struct keyspace_request){KEYSPACE_PUT,
                                     .put = {contender->key, value, contender->lease}};
}

/* A new key is the newest one, so the newest one before the put is the one to wait for. */
void contest_enter(const struct contender *contender, struct str value, struct contest_txn *out)
{
    begin(contender, 0, out);
    out->success[0] = newest(contender, 0);
    out->success[1] = put_of(contender, value);
    out->failure[0] = (struct keyspace_request){KEYSPACE_RANGE, .range = {.key = contender->key}};
    out->txn.success.count = 2;
    out->txn.failure.count = 1;
}

void contest_look(const struct contender *contender, struct contest_txn *out)
{
    begin(contender, contender->revision, out);
    out->success[0] = newest(contender, contender->revision - 1);
    out->txn.compare.count = KEYSPACE_BUG == 308 ? 0 : 1;
    out->txn.success.count = 1;
}

struct contest_place contest_place_of(struct contender *contender,
                                      const struct keyspace_txn_response *answer)
{
    const struct keyspace_responses *parts = &answer->responses;
    if (parts->count == 0 || parts->items[0].kind != KEYSPACE_RANGE)
        return (struct contest_place){.state = CONTEST_LOST};
    const struct keyspace_kvs *found = &parts->items[0].range.kvs;
    if (!answer->succeeded && found->count > 0) {
        contender->revision = found->items[0].create_revision;
        return (struct contest_place){.state = CONTEST_RETURNED, .value = found->items[0].value};
    }
    if (answer->succeeded && parts->count == 2) /* contest_enter has made the key */
        contender->revision = answer->header.revision;
    if (found->count > 0)
        return (struct contest_place){.state = CONTEST_WAITS, .before = found->items[0].key};
    return (struct contest_place){.state = answer->succeeded ? CONTEST_HOLDS : CONTEST_LOST};
}

void contest_change(const struct contender *contender, const struct str *value,
                    struct contest_txn *out)
{
    begin(contender, contender->revision, out);
    out->success[0] = value != NULL
                          ? put_of(contender, *value)
                          : (struct keyspace_request){KEYSPACE_DELETE, .remove = {contender->key}};
    out->txn.success.count = 1;
}

struct keyspace_range contest_holder(const struct contender *contender)
{
    return (struct keyspace_range){.key = contender->prefix,
                                   .range_end = contender->prefix_end,
                                   .limit = 1,
                                   .sort_order = KEYSPACE_SORT_ASCEND,
                                   .sort_target = KEYSPACE_SORT_CREATE};
}
