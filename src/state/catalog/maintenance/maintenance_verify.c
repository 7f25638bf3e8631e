/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance_verify.c - when a table's files are checked, and what is kept between two checks.
 *
 * A table is checked once a day, whether it has changed or not, since damage comes without a
 * commit. If a check needs more requests than a day's budget, the next one waits until the budget
 * has covered them. A check that a user has asked for counts, too.
 */
#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/kv/cluster_version.h"

#include <inttypes.h>

enum { VERIFY_REQUESTS_A_DAY = 10000 };
static const uint64_t hour_ms = UINT64_C(3600) * 1000;
static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;
/* The leader looks at a quiet table once a day. That look must not come just too early. */
static const uint64_t early_ms = UINT64_C(4) * 3600 * 1000;

/* NULL: it is checked. A copy gets no other maintenance, but its files can be lost like any. */
static const char *why_unchecked(const struct check *check, bool is_known)
{
    if (!is_known)
        return "it begins when all nodes are upgraded";
    if (!property_flag(check->properties, "maintenance.enabled", true))
        return "maintenance.enabled turns it off";
    if (property_is_encrypted(check->properties))
        return "workers cannot read an encrypted table";
    return check->header.snapshot_count == 0 ? "the table has no snapshot" : NULL;
}

status maintenance__check_verification(struct check *check)
{
    struct catalog_context *context = check->context;
    struct maintenance_advice *advice = &check->out->advice[MAINTENANCE_VERIFY];
    uint64_t now = (uint64_t)catalog_now_ms(context), *mark = &check->out->marks.verified_ms;
    uint64_t requests = check->marks.verify_requests;
    uint64_t days = (u64_max(requests, 1) - 1) / VERIFY_REQUESTS_A_DAY + 1;
    bool is_known = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    const char *unchecked = why_unchecked(check, is_known);
    advice->why = str_from(unchecked != NULL ? unchecked : "once a day");
    if (unchecked != NULL)
        return OK;
    int64_t written_ms =
        json_i64_or(check->snapshot, "timestamp-ms", check->header.last_updated_ms);
    if (*mark == 0 || *mark > now)
        *mark = u64_min((uint64_t)i64_max(written_ms, 1), now);
    if (days > 1)
        TRY(TEXT_PRINTF(context->arena, advice->why, context->diag,
                        "every %" PRIu64 " days, since a check takes %" PRIu64 " requests", days,
                        requests));
    uint64_t due_ms = *mark + days * day_ms - early_ms;
    if (due_ms > now)
        return TEXT_PRINTF(context->arena, advice->why, context->diag, "%.*s; due in %" PRIu64 " h",
                           STR_ARG(advice->why), (due_ms - now + hour_ms - 1) / hour_ms);
    *mark = now;
    advice->is_due = true;
    advice->options = STR("{\"if-exists\":true}");
    return OK;
}

/* A copy restores lost files of snapshots that the table already has, so their times mislead. */
status maintenance__note_copy(struct catalog_context *context, uint32_t warehouse, uint64_t table)
{
    struct maintenance_needs needs = {.warehouse = warehouse, .table = table};
    bool is_known = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (!is_known)
        return OK;
    TRY(maintenance__read_marks(context, &needs));
    needs.marks.copied_ms = (uint64_t)catalog_now_ms(context);
    return catalog_maintenance_decide(context, &needs);
}

status catalog_maintenance_verified(struct catalog_context *context,
                                    const struct maintenance_verified *check,
                                    uint64_t *out_replaced)
{
    const struct json *input = check->input, *result = check->result;
    *out_replaced = 0;
    struct maintenance_needs needs = {.warehouse = 0};
    struct maintenance_marks *marks = &needs.marks;
    uint64_t now = (uint64_t)catalog_now_ms(context);
    bool is_known = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (!is_known || json_get(result, "damaged") == NULL)
        return OK;
    TRY(maintenance__open_of_task(&(struct check){.context = context, .out = &needs}, input,
                                  json_text(result, "table-uuid"), &is_known));
    if (!is_known)
        return OK;
    marks->verified_ms = now;
    if (!property_flag(input, "all", false)) /* automatic checks cost less than those */
        marks->verify_requests = check->requests;
    if (check->task != 0) {
        *out_replaced = marks->verify_task;
        marks->verify_task = check->task;
    }
    /* A file with a date in the future must not hide the writes until then. */
    uint64_t accepted_ms =
        u64_min(json_u64_or(result, "accepted-ms", 0), now + TABLE_CLOCK_SKEW_MS);
    marks->accepted_ms = u64_max(marks->accepted_ms, accepted_ms);
    /* A file that only its time gives away would pass for a restored one at the next check. */
    marks->awaits_restore =
        json_u64_or(result, "damaged", 0) > 0 && json_u64_or(result, "unproven", 0) == 0;
    return catalog_maintenance_decide(context, &needs);
}
