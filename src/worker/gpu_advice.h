/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gpu_advice.h - how well a table's files suit readers on GPUs, for a client without a task.
 */
#include "io/catalog/remote_table.h"
#include "io/env/env.h"

struct gpu_question {
    struct str warehouse;
    struct name name;
    const struct json *prices; /* the server's sheet; NULL: the advice names no money */
};
/* Writes the JSON object of docs/reference/gpus.md. Fails like the catalog and the store. */
status remote_advise_for_gpu(struct env *env, struct remote *remote,
                             const struct gpu_question *question, struct arena *arena,
                             struct diag *diag, struct buf *out);
