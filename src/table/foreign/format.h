/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * format.h - what the server needs from a table format other than Iceberg.
 *
 * The functions write only into the table's folder for Iceberg's metadata, except that an adoption
 * may shut out the format's writers. Results are in the arena. ILLEGAL_ARGUMENT means that Iceberg
 * would misread the table. state/catalog/followed/formats.c lists the formats that a table can
 * follow.
 */
#include "table/foreign/store.h"

/* Each level costs more requests, so the caller asks for it less often. */
enum format_care {
    FORMAT_NEW_COMMITS,
    FORMAT_REPLACED_LOG, /* also finds a log that was cleaned or recreated, if that is cheap */
    FORMAT_ANY_PRICE
};

struct format_look {
    struct str state; /* the value of the table's `state_property` */
    enum format_care care;
    bool has_failed; /* The last try to follow the log has failed. */
    /* The results. */
    bool is_behind;
    uint64_t mark; /* with `has_failed`: changes with the log, since that may end the failure */
};

struct format_step {
    struct str body;   /* of an Iceberg commit; empty: there is nothing new */
    struct str result; /* a JSON object that names the commit which the table then has */
    bool has_more;
};
typedef status format_advance(struct foreign_store *store, const struct table *table,
                              struct arena *arena, struct diag *diag, struct format_step *out);

struct format_ops {
    const char *refusal; /* begins the message of a failed import */
    /* Writes the metadata file of a table to register. A format without a log gets the table's
     * definition in `entry`. NOT_FOUND: the folder has no such table. */
    status (*import)(struct foreign_store *store, const void *entry, struct arena *arena,
                     struct diag *diag, struct str *out_location);

    /* Only a format with a log has the other members. */
    const char *log_folder;     /* by which a table is detected, such as "_delta_log" */
    const char *state_property; /* says how far an Iceberg table has followed the log */
    status (*is_behind)(struct foreign_store *store, struct format_look *look, struct arena *arena,
                        struct diag *diag);
    /* Brings the table one commit ahead, or to the newest commit if those between are lost. */
    format_advance *follow;
    /* Takes all commits, and ends the following. NULL: an ordinary commit does that. */
    format_advance *adopt;
};
