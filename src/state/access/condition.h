/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * condition.h - when a grant or a forbid holds: in a time, for a network, for a property.
 */
#include "base/json.h"

/* All parts must hold. A part that is 0 or empty is absent. */
struct condition {
    uint64_t from_ms;
    uint64_t until_ms;  /* the first time at which it does not hold */
    struct str network; /* "10.0.0.0/8" */
    struct str property;
    struct str value;
};

/* Conditions may depend only on such properties, and changing one needs the privilege `grant`. */
static inline bool condition_may_name(struct str property)
{
    return str_starts(property, STR("access."));
}

/* `json` may be absent. INVALID. */
status condition_read(const struct json *json, struct diag *diag, struct condition *out);
void condition_write(struct json_writer *w, const struct condition *condition);
bool condition_equal(const struct condition *a, const struct condition *b);
bool condition_is_empty(const struct condition *condition);
/* Checks the time and the network. The caller checks the property. An address that cannot be read
 * is in the network if `in_doubt`. */
bool condition_admits(const struct condition *condition, uint64_t now_ms, struct str address,
                      bool in_doubt);

/* A member with a time, as 2027-01-31T00:00:00Z. Writes nothing for 0. */
void condition_write_time(struct json_writer *w, const char *key, uint64_t ms);
