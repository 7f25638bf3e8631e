/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pulsar.c - the subscription and the positions of a pipeline from Pulsar.
 */
#include "state/pipelines/definition.h"

#include <stdio.h>

struct str pipeline_subscription(const struct pipeline_definition *definition, struct str warehouse,
                                 char room[PIPELINE_SUBSCRIPTION_SIZE])
{
    if (definition->pulsar_subscription.size > 0)
        return definition->pulsar_subscription;
    (void)snprintf(room, PIPELINE_SUBSCRIPTION_SIZE, "tarn.%.*s.%.*s",
                   STR_ARG(str_cut(warehouse, PIPELINE_TOPIC_MAX)), STR_ARG(definition->name));
    for (char *c = room; *c != '\0'; c++)
        if (*c != '.' && !pipeline_is_topic((struct str){c, 1}))
            *c = '_';
    return str_from(room);
}

bool pipeline_position_read(struct str text, struct pipeline_position *out)
{
    uint64_t numbers[3] = {0};
    size_t count = 0;
    for (struct str part; str_split(&text, ':', &part); count++)
        if (count == COUNTOF(numbers) || part.size > 19 || !str_to_u64(part, &numbers[count]) ||
            numbers[count] >= (count == 2 ? INT32_MAX : INT64_MAX))
            return false;
    *out =
        (struct pipeline_position){(int64_t)numbers[0], (int64_t)numbers[1], (int32_t)numbers[2]};
    return count >= 2;
}
