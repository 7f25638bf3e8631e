/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * prepare.h - writes the Delta commit for a commit to an Iceberg table, before that is made.
 *
 * The file is staged, so no reader sees it. The catalog ratifies it in the log entry of the Iceberg
 * commit, and publishes it afterwards. The store's cache may have its text, under the hash of its
 * location.
 */
#include "table/delta/state.h"

struct delta_request {
    const struct table *table; /* as it will be */
    /* As it is. All three may be NULL. */
    const struct json *snapshot, *properties;
    const struct schema *schema;
    enum delta_mode from, to;
    struct delta_state state; /* version -1: the catalog knows of no log */
    const struct delta_staged *staged;
    size_t staged_count;
    /* The commit brings back the schema and the files of an earlier moment together. */
    bool is_restore;
    const struct json *restored; /* the properties of that moment; NULL: tarn wrote no log then */
};
struct delta_prepared {
    struct delta_state state;
    struct str name; /* of the staged file; empty: the commit is published already */
    uint64_t size_bytes;
    struct str updates; /* that the table needs besides, as a list (settings.h) */
    bool changes_types; /* of a Delta client's commit, as in struct foreign_draft */
    bool has_restore;   /* likewise, as in struct delta_draft */
};

/* ILLEGAL_ARGUMENT: Delta's readers would misread the table, and the message says why.
 * COMMIT_FAILED: a table that is adopted has a newer version. */
status delta_prepare(struct foreign_store *store, const struct delta_request *request,
                     struct arena *arena, struct diag *diag, struct delta_prepared *out);
