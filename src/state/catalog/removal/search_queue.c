/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_queue.c - the queue whose workers find the files that an expiry or a search for orphans
 * deletes (see maintenance/policy.h).
 */
#include "state/catalog/maintenance/policy.h"

enum { QUEUE_BYTES_MAX = 120 }; /* this and the characters: as state/jobs has them */

static bool is_queue(struct str name)
{
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_plain && str_find(STR("._:/@=-"), c) < 0)
            return false;
    }
    return name.size > 0 && name.size <= QUEUE_BYTES_MAX && !str_is(name, "catalog") &&
           !str_is(name, "streams");
}

status catalog_policy_queue_read(const struct json *object, struct diag *diag,
                                 struct policy_queue *out)
{
    const struct json *name = json_get(object, "engine-queue");
    const struct json *above = json_get(object, "engine-above-files");
    struct policy_queue queue = {.has_above = above != NULL};
    struct str text;
    if (name != NULL && (!json_as_str(name, &queue.name) || !is_queue(queue.name)))
        return FAIL(diag, INVALID_POLICY,
                    "\"engine-queue\" must name a queue of workers, and not catalog or streams");
    if (above != NULL && !json_as_u64(above, &queue.above_files) &&
        !(json_as_str(above, &text) && str_to_u64(text, &queue.above_files)))
        return FAIL(diag, INVALID_POLICY,
                    "\"engine-above-files\" must be a whole number from 0 on");
    *out = queue;
    return OK;
}

status catalog_policy_queue_of(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                               uint64_t namespace_id, enum policy_type type,
                               struct policy_queue *out)
{
    struct catalog_policy policies[POLICY_TYPES];
    struct json_limits limits = json_limits_request();
    const struct json *content = NULL;
    TRY(policy__of_table(context, warehouse, table, namespace_id, policies));
    if (policies[type].name.size > 0)
        TRY(json_parse(context->arena, policies[type].content, &limits, context->diag, &content));
    TRY(catalog_policy_queue_read(json_get(content, "config"), context->diag, out));
    out->user = content != NULL ? policies[type].owner.user : STR("");
    return OK;
}
