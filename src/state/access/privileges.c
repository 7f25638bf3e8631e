/* SPDX-License-Identifier: Apache-2.0 */
/*
 * privileges.c - the table behind privileges.h.
 */
#include "state/access/privileges.h"

static const struct privilege {
    const char *name;
    uint32_t bit;
    uint32_t includes;
    enum access_kind lowest;
    bool for_keys;
} privileges[] = {
#define PRIVILEGE(NAME, name, bit, includes, lowest, for_keys)                                     \
    {#name, PRIVILEGE_##NAME, includes, ACCESS_##lowest, for_keys},
#include "state/access/privileges.def"
#undef PRIVILEGE
};

const char *access_kind_name(enum access_kind kind)
{
    static const char *const names[ACCESS_KINDS] = {"server", "warehouse", "namespace", "table",
                                                    "view",   "keys",      "tenant"};
    ASSERT(kind < ACCESS_KINDS);
    return names[kind];
}

uint32_t privileges_included(uint32_t set)
{
    uint32_t all = set;
    for (size_t i = 0; i < COUNTOF(privileges); i++)
        all |= (set & privileges[i].bit) != 0 ? privileges[i].includes : 0;
    return all;
}

uint32_t privileges_including(uint32_t set)
{
    uint32_t all = set;
    for (size_t i = 0; i < COUNTOF(privileges); i++)
        all |= (set & privileges[i].includes) != 0 ? privileges[i].bit : 0;
    return all;
}

static bool applies(const struct privilege *one, enum access_kind kind)
{
    enum access_kind level = kind == ACCESS_TENANT ? ACCESS_WAREHOUSE : kind;
    return kind == ACCESS_KEYS ? one->for_keys : level <= one->lowest;
}

uint32_t privileges_of_kind(enum access_kind kind)
{
    uint32_t all = 0;
    for (size_t i = 0; i < COUNTOF(privileges); i++)
        all |= applies(&privileges[i], kind) ? privileges[i].bit : 0;
    return kind == ACCESS_KEYS ? all : all & ~(uint32_t)PRIVILEGE_MODIFY;
}

status privilege_read(struct str name, enum access_kind kind, struct diag *diag, uint32_t *out)
{
    for (size_t i = 0; i < COUNTOF(privileges); i++) {
        const struct privilege *one = &privileges[i];
        if (!str_is(name, one->name))
            continue;
        if (!applies(one, kind))
            return FAIL(diag, INVALID, "the privilege %s does not apply to %s%s", one->name,
                        kind == ACCESS_KEYS ? "" : "a ", access_kind_name(kind));
        *out = one->bit;
        return OK;
    }
#define PRIVILEGE(NAME, name, bit, includes, lowest, for_keys) " " #name
    static const char known[] =
#include "state/access/privileges.def"
        ;
#undef PRIVILEGE
    return FAIL(diag, INVALID, "there is no privilege \"%.*s\"; there are:%s",
                STR_ARG(str_cut(name, 40)), known);
}

void privileges_write(struct json_writer *w, uint32_t set)
{
    jw_array(w);
    for (size_t i = 0; i < COUNTOF(privileges); i++)
        if ((set & privileges[i].bit) != 0)
            jw_cstr(w, privileges[i].name);
    jw_end(w);
}

void privileges_text(struct buf *buf, uint32_t set)
{
    const char *before = "";
    for (size_t i = 0; i < COUNTOF(privileges); i++) {
        if ((set & privileges[i].bit) == 0)
            continue;
        buf_printf(buf, "%s%s", before, privileges[i].name);
        before = " or ";
    }
}
