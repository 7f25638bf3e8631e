/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * verify_delta.h - checks that the Delta log of a table can be read, and has the
 * files of the current snapshot.
 */
#include "worker/kinds/file_check.h"

/* Checks the newest version of the log, if the table has one. `is_thorough`: also the older
 * commits, and the files that the newest version names. Faults go to the check's `found`.
 * UNAVAILABLE: the formats cannot be compared now, and the table has no other problems. */
status verify_delta_log(struct file_check *check, bool is_thorough, bool has_problems,
                        struct diag *diag);
