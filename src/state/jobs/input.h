/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * input.h - checks the input of a task against the fields that its kind declares (kinds.def).
 *
 * A field that is ignored could be the one that keeps data, such as a misspelled "dry-run". So an
 * input is checked when work is defined, and again before a task does anything: an older version
 * may have stored it. Kinds that are not tarn's own may have any input.
 */
#include "base/json.h"
#include "state/jobs/jobs.h"

enum jobs_reader {
    JOBS_READ_BY_TARN,
    /* A program that compacts hands options to an engine, which may know more of them than tarn.
     * So an unknown field of a compaction passes, unless it looks like a misspelled one. */
    JOBS_READ_BY_PROGRAM
};

/* `input` may be NULL. ILLEGAL_ARGUMENT, with the field and the nearest valid name. */
status jobs_input_check(struct str kind, const struct json *input, enum jobs_reader reader,
                        struct diag *diag);
/* The same for a job or a task. A program may read it unless its queue is one of tarn's own. */
status jobs_input_check_work(const struct jobs_work *work, struct arena *arena, struct diag *diag);
