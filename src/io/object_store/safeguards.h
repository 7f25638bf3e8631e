/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * safeguards.h - what protects a warehouse's files from its clients: whether they need keys that
 * can delete, and whether the bucket keeps what was deleted.
 */
#include "io/object_store/object.h"

enum safeguard_status { SAFEGUARD_HOLDS, SAFEGUARD_MISSING, SAFEGUARD_UNKNOWN };
/* The texts are for people. They are static or in the arena, and have no secrets. */
struct safeguard {
    enum safeguard_status status_of;
    struct str detail;
    struct str fix; /* empty if it holds */
};
/* "holds", "missing", "unknown". */
const char *safeguard_status_name(enum safeguard_status status_of);

/* Whether clients can do their work without the right to delete files. */
struct safeguard safeguard_against_bypass(const struct storage_profile *profile,
                                          bool engines_delete);
/* Asks the bucket for its versioning or soft delete. Blocks. A failure is an unknown status. */
struct safeguard safeguard_of_versions(struct str root, const struct storage_profile *profile,
                                       struct arena *arena);
