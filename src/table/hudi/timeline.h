/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * timeline.h - the settings of a Hudi table, and the instants of its active timeline.
 *
 * Spec: https://hudi.apache.org/learn/tech-specs-1point0
 */
#include "table/foreign/store.h"

#define HUDI_FOLDER ".hoodie"
enum { HUDI_INSTANTS_MAX = 1000000 };

struct hudi_instant {
    struct str begin; /* its name; such names are ordered as texts */
    struct str end;   /* `begin` in table version 6 */
    struct str file;  /* in the timeline's folder */
    int64_t modified_ms;
};

struct hudi_timeline {
    struct str folder;
    struct str settings; /* the text of hoodie.properties */
    uint64_t version;
    struct str created_schema;    /* Avro's JSON; may be empty */
    struct hudi_instant *commits; /* the completed ones that write data, by `begin` */
    size_t commit_count;
    struct str *pending; /* the same that are not completed, and restores; ordered */
    size_t pending_count;
    struct str archived_before; /* empty: nothing can be archived */
    bool ignores_logs;          /* set by the caller: the user has chosen to see only base files */
    struct str fence;           /* the file that hudi_fence has written; may be empty */
};

/* In the arena. NOT_FOUND: there is no Hudi table. ILLEGAL_ARGUMENT: its settings are refused. */
status hudi_timeline_read(struct foreign_store *store, struct arena *arena, struct diag *diag,
                          struct hudi_timeline *out);
/* With Java's escapes; empty: the table lacks it. */
struct str hudi_setting(const struct hudi_timeline *timeline, const char *name);
/* NULL: it is not among the commits. */
const struct hudi_instant *hudi_commit_at(const struct hudi_timeline *timeline, struct str begin);
bool hudi_is_archived(const struct hudi_timeline *timeline, struct str begin);

/* Adds an instant that makes Hudi's writers fail, and reads the timeline anew. ILLEGAL_ARGUMENT: a
 * writer is at work. */
status hudi_fence(struct foreign_store *store, struct arena *arena, struct diag *diag,
                  struct hudi_timeline *timeline);

/* The metadata of a commit, in the arena. EXHAUSTED: its writer may be writing it still. */
status hudi_commit_read(struct foreign_store *store, const struct hudi_timeline *timeline,
                        const struct hudi_instant *commit, struct arena *arena, struct diag *diag,
                        const struct json **out);
