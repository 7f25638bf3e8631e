/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rules.h - what each operation needs (rules.def).
 */
#include "state/access/privileges.h"

enum access_rule_id {
#define RULE(name, object, needs, flags, more) RULE_##name,
#include "state/access/rules.def"
#undef RULE
    RULE_COUNT
};

struct access_rule {
    const char *name;
    const char *object_text;
    const char *needs_text;
    enum access_kind object; /* ACCESS_KINDS: the operation checks its object by itself */
    uint32_t needs;          /* 0: the client must see the object */
    bool is_open;            /* it needs no identity */
    bool always_holds;       /* also while access control is off */
    bool may_claim;          /* but it is open before there is an administrator */
    bool is_routine;         /* a success has no audit record */
};

const struct access_rule *access_rule(enum access_rule_id id);
const struct access_rule *access_rules(size_t *out_count);
