/* SPDX-License-Identifier: Apache-2.0 */
/*
 * name_rule.c - checks the names that clients give to jobs, queues, pools and workers.
 */
#include "state/kv/name_rule.h"

status name_rule_check(struct str name, const char *what, struct diag *diag)
{
    if (name.size == 0 || name.size > NAME_RULE_BYTES_MAX)
        return FAIL(diag, INVALID, "the name of %s must have 1 to %d characters", what,
                    NAME_RULE_BYTES_MAX);
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_plain && (c == '\0' || strchr("._:/@=-", c) == NULL))
            return FAIL(diag, INVALID,
                        "the name of %s may have letters, digits and ._:/@=- in it, not what is at "
                        "position %zu",
                        what, i + 1);
    }
    return OK;
}

bool name_rule_is_own_queue(struct str queue)
{
    return str_is(queue, "tables") || str_is(queue, "catalog") || str_is(queue, "streams");
}
