/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * history.h - walks over the whole key space. They take long: not for a loop or the core thread.
 */
#include "state/etcd/coord.h"

struct coord_visitor {
    /* Of a deletion `kv` has only key, mod_revision and sub. It is borrowed. */
    status (*visit)(struct coord_visitor *self, const struct coord_kv *kv, bool is_deletion);
};

/*
 * Visits in order the changes that etcd's HashKV covers: all after the compaction up to `revision`,
 * and the earlier puts that `revision` still sees. If it sees no key at all, the earlier puts are
 * those that the compacted revision sees. How far the rows are cleaned makes no difference.
 * Refusals: COMPACTED, FUTURE_REVISION.
 */
status coord_history_visit(struct coord_context *context, int64_t revision,
                           struct coord_visitor *visitor);
status coord_count_keys(struct coord_context *context, int64_t *out);
