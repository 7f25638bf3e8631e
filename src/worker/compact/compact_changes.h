/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * compact_changes.h - the partitions that a compaction with `limits` may touch: those that have got
 * a delete file, or a data file that the rules would rewrite, since a given snapshot.
 */
#include "table/scan/filter.h"
#include "worker/compact/compact_plan.h"
#include "worker/remote_table.h"

struct compact_changes;
/* No partition is in it yet. It lives in the arena, and borrows the rules. NOMEM, and failures of
 * the catalog. */
status compact_changes_open(struct remote *remote, const struct remote_table *table,
                            const struct compact_rules *rules, struct arena *arena,
                            struct diag *diag, struct compact_changes **out);
/* Whether a manifest or a file is newer than the snapshot of the limits. */
bool compact_changes_is_new(const struct compact_changes *changes, int64_t snapshot_id,
                            int64_t sequence_number);
/* Adds the partition of a live entry, if the entry is such a file. Its inherited values must be
 * filled in. `key` is that of scan_tuple_key. NOMEM. */
status compact_changes_note(struct compact_changes *changes, const struct manifest_entry *entry,
                            const struct scan_spec *spec, const struct scan_slot *slots,
                            struct str key, struct diag *diag);

bool compact_changes_are_none(const struct compact_changes *changes);
bool compact_changes_have(const struct compact_changes *changes, struct str key);
/* Whether a manifest with these partition summaries may list a file of the partitions. */
bool compact_changes_may_list(const struct compact_changes *changes, const struct scan_spec *spec,
                              const struct avro_value *summaries);
