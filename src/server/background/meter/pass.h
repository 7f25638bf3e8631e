/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * pass.h - measures the tables of a warehouse that need it, and stores the results.
 */
#include "server/background/meter/host.h"

struct pass_wish {
    struct str warehouse;       /* empty: the default one */
    struct catalog_ident scope; /* a table, a namespace, or without levels the warehouse */
    bool lists_all;             /* also where a difference would do, or nothing has changed */
    bool is_asked;              /* no listing is put off */
    bool tidies;                /* removes the days that are not kept any more */
};
struct pass_result {
    uint64_t tables, listed, followed, failed;
    uint64_t bytes; /* of all that it has looked at */
};
/* A table that cannot be measured raises a condition, and the pass goes on. The pass fails if it is
 * for that one table, or if the storage does not answer. Blocks. */
status pass_run(struct meter_host *host, const struct pass_wish *wish, struct diag *diag,
                struct pass_result *out);
