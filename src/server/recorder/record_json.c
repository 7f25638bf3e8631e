/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record_json.c - converts the recorder's records to JSON.
 */
#include "server/recorder/record_json.h"

#include <stdio.h>

const struct json *record_json(const struct record *record, struct arena *arena)
{
    struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    limits.may_repeat_keys = true; /* an event may have a field with the name of a common one */
    if (record == NULL || !is_ok(json_parse(arena, record->payload, &limits, NULL, &value)))
        return NULL;
    return value;
}

/* The name is among the first members of the line. */
bool record_is_event(const struct record *record, const char *name)
{
    char mark[80];
    (void)snprintf(mark, sizeof(mark), ",\"event\":\"%s\"", name);
    return record->kind == RECORD_EVENT &&
           memmem(record->payload.data, u64_min(record->payload.size, 160), mark, strlen(mark)) !=
               NULL;
}

struct str member_text(const struct json *object, const char *key)
{
    struct str text = json_text(object, key);
    return str_cut(text, 1024);
}
