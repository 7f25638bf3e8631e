/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * quirks.h - what the catalog knows about the program that has sent a request.
 * server/api/clients.def says which clients have each quirk, and what tarn does about it.
 *
 * Any caller can send any header. So a quirk may add a check, or change what that caller reads. It
 * never skips the check of a change.
 */
#include <stdbool.h>

struct client_quirks {
    bool deletes_files_itself;
    bool runs_views;
    bool loses_deletes;
    bool reads_any_snapshot;
    bool misreads_mapped_columns;
    bool repeats_forbidden_commits;
    bool only_inspects;
};
