/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * layout_advice.h - which clustering keys would make a table's queries cheaper, for a client
 * without a task. Example filters have values, which thus never leave that client.
 */
#include "io/catalog/remote_table.h"
#include "io/env/env.h"

enum { LAYOUT_EXAMPLES_MAX = 48 };

struct layout_question {
    struct remote_table table;   /* its warehouse and name */
    const char *const *examples; /* as in table/scan/where.h; none: the reported scans count */
    size_t example_count;
    const char *scratch; /* the root for scratch_open */
};
/* Writes the management API's object LayoutAdvice. Fails like the catalog, store and engine. */
status remote_advise_layout(struct env *env, struct remote *remote,
                            const struct layout_question *question, struct arena *arena,
                            struct diag *diag, struct buf *out);
