/* SPDX-License-Identifier: Apache-2.0 */
/*
 * alarm.c - stores etcd's alarms, and refuses the writes that they forbid.
 *
 * The row E m has the member and the type of each alarm. The counters, which every write reads
 * anyway, have a bit for each type that is raised.
 */
#include "state/etcd/alarm.h"

#include "state/etcd/keyspace_internal.h"

status keyspace_alarms_read(struct keyspace_context *context, size_t spare,
                            struct keyspace_alarms *out)
{
    struct key key = key_etcd_alarms();
    struct keyspace_alarms all = {
        ARENA_ARRAY(context->arena, struct keyspace_alarm, KEYSPACE_ALARMS_MAX + spare), 0};
    struct str row = STR("");
    bool found = false;
    if (all.items == NULL)
        return keyspace__no_memory(context);
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    struct cursor at = cursor_of(found ? row : STR(""));
    while (!at.failed && cursor_left(&at) > 0 && all.count < KEYSPACE_ALARMS_MAX) {
        struct keyspace_alarm *alarm = &all.items[all.count++];
        alarm->member_id = cursor_varint(&at);
        alarm->type = cursor_u8(&at);
        at.failed |= alarm->type != KEYSPACE_ALARM_NOSPACE && alarm->type != KEYSPACE_ALARM_CORRUPT;
    }
    if (at.failed || cursor_left(&at) > 0)
        return rows__corrupt(context, "alarms");
    *out = all;
    return OK;
}

size_t keyspace_alarm_find(const struct keyspace_alarms *alarms, struct keyspace_alarm alarm)
{
    size_t at = 0;
    while (at < alarms->count &&
           (alarms->items[at].member_id != alarm.member_id || alarms->items[at].type != alarm.type))
        at++;
    return at;
}

static status save(struct keyspace_context *context, const struct keyspace_alarms *all)
{
    struct key key = key_etcd_alarms();
    struct keyspace_space space;
    struct buf row;
    TRY(space__open(context, &space));
    space.alarms = 0;
    buf_init(&row, context->arena, (size_t)KEYSPACE_ALARMS_MAX * 16);
    for (size_t i = 0; i < all->count; i++) {
        buf_varint(&row, all->items[i].member_id);
        buf_byte(&row, (char)all->items[i].type);
        space.alarms |= 1U << all->items[i].type;
    }
    TRY(buf_finish(&row, "the alarms", context->diag));
    TRY(space__save(&space));
    return all->count == 0 ? kv_delete(context->batch, key_str(&key), context->diag)
                           : kv_put(context->batch, key_str(&key), buf_view(&row), context->diag);
}

status keyspace_alarm_set(struct keyspace_context *context, struct keyspace_alarm alarm,
                          bool is_raised, bool *out_was_raised)
{
    struct keyspace_alarms all = {.count = 0};
    ASSERT(alarm.type == KEYSPACE_ALARM_NOSPACE || alarm.type == KEYSPACE_ALARM_CORRUPT);
    TRY(keyspace_alarms_read(context, 0, &all));
    size_t at = keyspace_alarm_find(&all, alarm);
    *out_was_raised = at < all.count;
    if (*out_was_raised == is_raised)
        return OK;
    if (is_raised && all.count == KEYSPACE_ALARMS_MAX)
        return FAIL(context->diag, INVALID, "there are %d alarms already; disarm some",
                    KEYSPACE_ALARMS_MAX);
    if (is_raised)
        all.items[all.count++] = alarm;
    else
        memmove(&all.items[at], &all.items[at + 1], (--all.count - at) * sizeof(alarm));
    return save(context, &all);
}

static bool needs_space(const struct keyspace_request *request);

static bool any_needs_space(const struct keyspace_requests *ops)
{
    for (size_t i = 0; i < ops->count; i++)
        if (needs_space(&ops->items[i]))
            return true;
    return false;
}

static bool needs_space(const struct keyspace_request *request)
{
    if (request->kind == KEYSPACE_TXN)
        return any_needs_space(&request->txn.success) || any_needs_space(&request->txn.failure);
    return request->kind == KEYSPACE_PUT || request->kind == KEYSPACE_LEASE_GRANT;
}

status alarm__check(const struct keyspace_space *space, const struct keyspace_request *request)
{
    if (request->kind == KEYSPACE_LEASE_RENEW || request->kind == KEYSPACE_LEASE_TIME)
        return OK;
    if ((space->alarms & 1U << KEYSPACE_ALARM_CORRUPT) != 0)
        return keyspace__refuse(space->context, KEYSPACE_ERROR_ALARM_CORRUPT);
    if ((space->alarms & 1U << KEYSPACE_ALARM_NOSPACE) != 0 && needs_space(request))
        return keyspace__refuse(space->context, KEYSPACE_ERROR_ALARM_NOSPACE);
    return OK;
}
