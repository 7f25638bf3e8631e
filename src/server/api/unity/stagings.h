/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * stagings.h - the tables that this node has staged last, found by their id.
 *
 * Spark asks for the keys of a staged table by its id alone, and a staged table has no row in the
 * state. So the leader remembers what was staged. After a change of the leader such a request is
 * refused, and Spark's statement fails before it has created anything.
 */
#include "base/arena.h"
#include "base/status.h"

struct staging {
    struct str id, warehouse, schema, name, location;
    struct str user; /* empty without access control */
};

struct stagings;
status stagings_open(struct diag *diag, struct stagings **out);
/* Accepts NULL. */
void stagings_close(struct stagings *stagings);

/* Keeps a copy. When the list is full, the oldest entry leaves. Any thread. */
status stagings_add(struct stagings *stagings, const struct staging *staging, struct diag *diag);
/* The copy is in the arena. NO_SUCH_TABLE. Any thread. */
status stagings_find(struct stagings *stagings, struct str id, struct arena *arena,
                     struct diag *diag, struct staging *out);
