/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kinds.h - what tarn knows about each of its own kinds of tasks (kinds.def).
 *
 * Users may give tasks any other kind, for their own programs. The task of a pipeline is not here
 * either, because its rights and its input come from the pipeline's definition.
 */
#include "base/str.h"

enum jobs_kind_id {
#define ANY_KIND(id, ...) JOBS_KIND_##id,
#include "state/jobs/kinds.def"
    JOBS_KINDS
};

/* What the owner of a task must be allowed to do to its table (state/access/work.c). */
enum jobs_right {
    JOBS_RIGHT_MAINTAIN,    /* The task leaves the table's rows as they are. */
    JOBS_RIGHT_REMOVE_ROWS, /* It needs `write` too, unless it is a dry run. */
    JOBS_RIGHT_ADOPT,       /* It needs `alter` and `write`. */
    JOBS_RIGHT_COPY,        /* It needs `read` too, and privileges at the target. */
    JOBS_RIGHT_MOVE         /* The same, and `drop`. */
};

struct jobs_kind {
    enum jobs_kind_id id;
    const char *name;
    const char *queue;
    enum jobs_right right;
    const char *effect; /* for the audit record; may be empty */
    bool maintains;     /* The task is refused while the cluster does not own the warehouse. */
    bool is_offloaded;  /* Only tarn makes such a task, and the leader waits for it. */
};

const char *jobs_kind_name(enum jobs_kind_id id);
/* NULL: the kind is not one of tarn's own. */
const struct jobs_kind *jobs_kind_find(struct str name);
/* The queue in which such a task waits unless it names another one. NULL: as jobs_kind_find. */
const char *jobs_kind_queue(struct str name);
