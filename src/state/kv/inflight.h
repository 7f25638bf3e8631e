/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * inflight.h - entries that are proposed and not yet applied, as one reader over the applied state.
 *
 * They enter in log order. The newest value of each key counts. After an apply the owner sets the
 * new snapshot as base, and releases the entries that the snapshot contains. One thread (the core)
 * uses this object. No scan may be open while it changes.
 */
#include "state/kv/kv.h"

struct kv_inflight;
/* `allocator` is kept. The base is empty until it is set. NOMEM. */
status kv_inflight_create(struct allocator *allocator, struct diag *diag, struct kv_inflight **out);
void kv_inflight_destroy(struct kv_inflight *inflight); /* NULL is fine */
/* `base` is kept until the next call; NULL reads as empty. */
void kv_inflight_set_base(struct kv_inflight *inflight, struct kv_reader *base);
/* The base for the next batch. It is the same object as long as `inflight` exists. */
struct kv_reader *kv_inflight_reader(struct kv_inflight *inflight);
/*
 * Adds the writes of the log entry at `index`. `index` is at least as large as every index that was
 * added before. `payload` is made by kv_payload_encode, and is borrowed until `index` is released.
 * NOMEM: nothing was added.
 */
status kv_inflight_add(struct kv_inflight *inflight, struct str payload, uint64_t index,
                       struct diag *diag);
/* Removes the keys whose latest write has an index up to this one. Their nodes are used again. */
void kv_inflight_release(struct kv_inflight *inflight, uint64_t up_to_index);
/* Removes all keys, since leadership is lost. The base stays. */
void kv_inflight_clear(struct kv_inflight *inflight);
/* The number of keys. */
size_t kv_inflight_count(const struct kv_inflight *inflight);
