/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * maintenance_rules.h - which maintenance a table needs. The rules use only what the catalog knows,
 * and read no file. Pure, as administration.h. server/background/maintenance.c makes the tasks.
 *
 * The rules look at growth, not at size: how much was added since the table was in its best state.
 * So a table that cannot become better does not get a new task with each commit. A policy
 * (policy.h) turns a kind of maintenance off, or on with lower limits.
 */
#include "state/catalog/maintenance/retention.h"
#include "state/catalog/maintenance/table_layout.h"

enum maintenance_kind {
    MAINTENANCE_COMPACT,    /* many small data files, or many deletes that readers must apply */
    MAINTENANCE_MANIFESTS,  /* many manifests that planning must read */
    MAINTENANCE_EXPIRE,     /* many old snapshots */
    MAINTENANCE_ROWS,       /* rows that are old enough to be deleted */
    MAINTENANCE_TIERS,      /* old data that may move to cheaper storage */
    MAINTENANCE_ORPHANS,    /* files to which no table leads; only if a policy asks for it */
    MAINTENANCE_STATISTICS, /* the table has statistics, and many rows are newer */
    MAINTENANCE_VERIFY,     /* nobody has checked its files for a while */
    MAINTENANCE_LAYOUT,     /* engines have reported queries that other keys might serve */
    MAINTENANCE_KINDS
};

struct maintenance_advice {
    bool is_due;
    struct str why;      /* a sentence for people, also when nothing is due */
    uint64_t files;      /* data files, deletes or manifests that the task reads */
    uint64_t fewer;      /* files or snapshots that the task would remove */
    uint64_t work_bytes; /* bytes that the task reads and writes */
    /* Of a compaction that is due only for its small files: those that are new, and their bytes. */
    uint64_t new_files, new_bytes;
    struct str policy;  /* name of the policy that decides; empty: the general rules */
    struct str options; /* of the task, from the policy or the rules: a JSON object, or empty */
    struct policy_owner owner; /* of the policy that decides, and so of the task */
};

/* A snapshot's place in the history of its table. */
struct maintenance_moment {
    uint64_t sequence_number;
    uint64_t ms; /* 0: there is none */
};
/* The lowest numbers that were seen, and when a task of each kind was last made. A row of the
 * table. */
struct maintenance_marks {
    uint64_t files;
    uint64_t deletes;
    uint64_t manifests;
    uint64_t expired_ms;
    uint64_t rows_ms;
    uint64_t tiers_ms;
    uint64_t orphans_ms;
    uint64_t statistics_ms;
    /* Of compaction. */
    uint64_t bytes;                  /* of `files` */
    uint64_t task;                   /* whose end is not counted yet; 0: none */
    struct maintenance_moment since; /* all that came up to here has been looked at */
    struct maintenance_moment next;  /* and up to here, if the task leaves nothing undone */
    uint64_t spent_bytes;            /* of the budget, at spent_ms */
    uint64_t spent_ms;
    uint64_t is_behind; /* the last task has left work, for its limits or by a failure */
    uint64_t parked;    /* the last task, while it is parked; else 0 */
    /* Of the last task for write.layout=gpu; 0: it has not had that. */
    uint64_t layout_ms;
    /* Of the last cleanup of old metadata files, or when the table was
     * first seen to have some. */
    uint64_t metadata_ms;
    /* Of verification, from cluster version 17 on. */
    uint64_t verified_ms;     /* the next check is due some time after this */
    uint64_t verify_requests; /* that the last check has sent to the store */
    uint64_t verify_task;     /* the last automatic check that is done */
    uint64_t accepted_ms;     /* files up to this time of the store may be younger than commits */
    uint64_t copied_ms;       /* a copy or a standby's round may have written files until then */
    uint64_t awaits_restore;  /* the last check has found losses, so files may be written again */
    /* Of clustering, from cluster version 17 on. */
    uint64_t cluster_keys;    /* the hash of those that the last compaction was made for */
    uint64_t is_reshaping;    /* the first passes for these keys have not ended */
    uint64_t passes;          /* that have sorted something, since the last one that has not */
    uint64_t swept_ms;        /* when all partitions were last looked at */
    uint64_t clustered_bytes; /* of the table, at the last look */
    uint64_t advised_ms, advised_scans, advised_auto; /* at the last task advise-layout */
    uint64_t early_task; /* the last compaction, if it was only for a few tiny files */
};
struct maintenance_needs {
    uint32_t warehouse;
    uint64_t table;
    bool is_off; /* the table has the property maintenance.enabled=false, or is a copy */
    bool has_new_marks;
    bool lacks_facts; /* The current snapshot is not read yet, so its totals may still change. */
    struct maintenance_moment moment; /* of the current snapshot */
    struct maintenance_marks marks;   /* the marks after all tasks that are due have been made */
    struct retention retention;
    struct table_layout layout;
    bool rebases_appends; /* The table has commit.append-rebase.enabled. */
    bool merges_early;    /* The compaction is due only for a few tiny files. */
    struct maintenance_advice advice[MAINTENANCE_KINDS];
};
/* What has become of a task. One that was removed has ended, and is not done. */
struct maintenance_outcome {
    bool has_ended;
    bool is_done;
    bool is_parked;
    uint64_t ended_ms;             /* 0: not known */
    const struct json *result;     /* NULL: none */
    const struct json *checkpoint; /* NULL: none */
};
typedef status (*maintenance_read_outcome)(struct catalog_context *context, uint64_t task,
                                           struct maintenance_outcome *out);
/* The result is in the arena. NO_SUCH_TABLE and so on. */
status catalog_maintenance_find(struct catalog_context *context, struct str warehouse,
                                const struct catalog_ident *ident,
                                maintenance_read_outcome read_outcome,
                                struct maintenance_needs *out);
/* Notes the task for the compaction that is due. `has_begun`: it is an older one, whose plan may
 * lack the newest files. */
void catalog_maintenance_made(struct maintenance_needs *needs, uint64_t task, bool has_begun);
/* Copies the marks and the workload of a table to another table, which takes its place. */
status maintenance__copy(struct catalog_context *context, uint32_t warehouse, uint64_t from,
                         uint64_t to);
/* A task of this kind was made and has not done its work: the table is judged as if there had been
 * none. Kinds that come again with time need nothing. The table may be gone. */
status catalog_maintenance_reopen(struct catalog_context *context, uint32_t warehouse,
                                  uint64_t table, enum maintenance_kind kind);
/* A task verify-table that is done. */
struct maintenance_verified {
    const struct json *input, *result;
    uint64_t requests; /* that it has sent to the store */
    uint64_t task;     /* 0 unless automatic maintenance has made it */
};
/* maintenance_verify.c: keeps what the next check of the table needs to know. The table may be
 * gone. `*out_replaced` is the automatic check before this one, or 0. */
status catalog_maintenance_verified(struct catalog_context *context,
                                    const struct maintenance_verified *check,
                                    uint64_t *out_replaced);
/* maintenance_verify.c: notes that tarn has just copied files into the table. */
status maintenance__note_copy(struct catalog_context *context, uint32_t warehouse, uint64_t table);
/* Stores the marks, in the log entry that makes the tasks. */
status catalog_maintenance_decide(struct catalog_context *context,
                                  const struct maintenance_needs *needs);
