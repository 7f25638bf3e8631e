/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * copy.h - tables that are copies of other tables.
 *
 * A worker copies the files first (worker/copy). One commit then makes the table equal to its
 * source, with the source's ids, sequence numbers and times. It has this form:
 *
 *   {"base": "…/00007-….metadata.json",    the copy's version that the worker saw; absent: none
 *    "of": "<uuid of the source>", "root": "<its folder>", "at": "<its metadata file>",
 *    "metadata": {…},                      as in a metadata.json, with the new paths
 *    "removed-snapshots": [4711],
 *    "kept-log": 12,                       how many of the newest snapshot-log entries stay
 *    "delta": {…}}                         absent: the source has no Delta log
 *
 * In "metadata", the lists "snapshots" and "snapshot-log" have only what is new. All other members
 * are complete. A snapshot that is both removed and new is replaced.
 *
 * A copy has a uuid of its own. A writer that has loaded the source therefore cannot commit to the
 * copy, although both have the same snapshot ids. Three properties mark a table as a copy. The
 * first ordinary commit removes them, and no later copy can overwrite the table then.
 */
#include "state/catalog/catalog.h"

#define COPY_PROPERTY_OF   "tarn.copy.source-uuid"
#define COPY_PROPERTY_ROOT "tarn.copy.source-location" /* as of the first run */
#define COPY_PROPERTY_AT   "tarn.copy.source-version"

struct catalog_copy {
    const struct json *commit; /* see above */
    bool ends_mark;            /* The table becomes an ordinary one, as after a move. */
    bool takes_any;            /* It may overwrite a table that is not marked as this copy. */
    uint64_t grace_ms;         /* how long the files of removed snapshots stay; 0: the usual time */
};

/*
 * Creates or updates the table `ident`, with its event in the change feed. The caller has checked
 * the privileges. COMMIT_FAILED: the table is not at "base" any more. ALREADY_EXISTS: it is no copy
 * of this source. HELD: files are being deleted. UNSUPPORTED: the cluster is not upgraded yet.
 */
status catalog_copy_commit(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           const struct catalog_ident *ident, const struct catalog_copy *copy,
                           struct catalog_response *out);
