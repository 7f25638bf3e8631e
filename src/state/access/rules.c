/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.c - the table behind rules.h.
 */
#include "state/access/rules.h"

enum { ALWAYS = 1, ROUTINE = 2, CLAIMS = 4 };
enum {
#define PRIVILEGE(NAME, name, bit, includes, lowest, for_keys) needs_##name = PRIVILEGE_##NAME,
#include "state/access/privileges.def"
#undef PRIVILEGE
    needs_see = 0,
    needs_identity = 0,
    needs_nothing = 1 << 30
};
#define on_server ACCESS_SERVER
#define on_warehouse ACCESS_WAREHOUSE
#define on_namespace ACCESS_NAMESPACE
#define on_table ACCESS_TABLE
#define on_view ACCESS_VIEW
#define on_keys ACCESS_KEYS
#define on_other ACCESS_KINDS

static const struct access_rule rules[RULE_COUNT] = {
#define RULE(id, kind, wanted, flags, more)                                                        \
    {.name = #id,                                                                                  \
     .object_text = #kind,                                                                         \
     .needs_text = #wanted more,                                                                   \
     .object = on_##kind,                                                                          \
     .needs = needs_##wanted & PRIVILEGES_ALL,                                                     \
     .is_open = (needs_##wanted & needs_nothing) != 0,                                             \
     .always_holds = ((flags) & (ALWAYS | CLAIMS)) != 0,                                           \
     .may_claim = ((flags) & CLAIMS) != 0,                                                         \
     .is_routine = ((flags) & ROUTINE) != 0},
#include "state/access/rules.def"
#undef RULE
};

const struct access_rule *access_rule(enum access_rule_id id)
{
    ASSERT(id < RULE_COUNT);
    return &rules[id];
}

const struct access_rule *access_rules(size_t *out_count)
{
    *out_count = RULE_COUNT;
    return rules;
}
