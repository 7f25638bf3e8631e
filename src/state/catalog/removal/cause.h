/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * cause.h - who has decided that files go, when and why. A purge or an expiry keeps its cause in a
 * row until the files are deleted. The journal then has it, with their names
 * (server/background/removal/journal.h).
 */
#include "base/fields.h"
#include "state/catalog/catalog.h"

/* Their names are on disk. */
enum deletion_reason {
    DELETION_PURGE,
    DELETION_EXPIRY,
    DELETION_ORPHAN,
    DELETION_OLD_METADATA,
    DELETION_DELTA_LOG,
    DELETION_HIVE_DROP,
    DELETION_HIVE_MOVE
};

/* What is not known is empty, or 0. */
struct deletion_cause {
    uint64_t reason;  /* enum deletion_reason */
    struct str table; /* its name at that time */
    struct str by;    /* a user, with access control */
    uint64_t task;
    uint64_t decided_ms;
    uint64_t due_ms;     /* of files that wait */
    uint64_t deleted_ms; /* in the journal */
    uint64_t kept_for;   /* the dropped Hive object that has got a copy of the files */
};
extern const struct fields deletion_cause_fields;

/* The cause of what the context's request or task does to a table now. */
struct deletion_cause deletion_cause_of(struct catalog_context *context,
                                        enum deletion_reason reason,
                                        const struct catalog_ident *table);
/* Stores that cause with the rows of a dropped table or of expired snapshots. */
status deletion_cause_put(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                          enum deletion_reason reason, const struct catalog_ident *table);
/* An older version has stored none: only the reason is known then. The texts are in the arena. */
status deletion_cause_get(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                          struct deletion_cause *out);
