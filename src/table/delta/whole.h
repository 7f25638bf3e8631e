/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * whole.h - finds losses after which a log can still be read. Neither a commit nor a log has an
 * end mark.
 */
#include "table/delta/state.h"

/* Checks the commits from `first` to `last` against the staged files from which tarn has copied
 * them. That mostly takes two listings of these versions. ILLEGAL_ARGUMENT: one is empty or cut
 * off. */
status delta_check_whole(struct foreign_store *store, int64_t first, int64_t last,
                         struct diag *diag);
/* ILLEGAL_ARGUMENT: the log of a followed table ends before the version that tarn has `known`.
 * Iceberg's metadata is then all that still names the files of the lost commits. */
status delta_check_not_behind(const struct delta_state *known, const struct delta_state *now,
                              struct diag *diag);
