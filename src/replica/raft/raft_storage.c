/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_storage.c - storage, which answers like a peer: appends are sent to it, and durable entries
 * are handed out for applying. Completions arrive through raft_step.c.
 *
 * One step asks for at most one append. The hard state comes before its entries, and its
 * truncation, too. A completion means that the disk holds the log as it was when that append was
 * asked for. A later truncation replaces a part of that, so the records of appends under way are
 * cut back to what is still true. Matching by index alone, or by index and term, would take the old
 * write of an entry for the new one (the ABA race of etcd's
 * async_storage_writes_append_aba_race.txt).
 */
#include "replica/raft/raft_internal.h"

void raft__append_entry(struct raft *raft, const struct raft_entry *entry)
{
    raft__log_push(&raft->log, entry);
    if (entry->kind != RAFT_ENTRY_CONFIG)
        return;
    struct raft_config config;
    bool valid = is_ok(raft_config_decode(entry->payload, NULL, &config));
    ASSERT(valid); /* checked where the entry came in */
    raft__config_push(raft, &config, entry->index);
}

void raft__clamp_appends(struct raft *raft, uint64_t from)
{
    for (uint32_t i = 0; i < raft->append_count; i++) {
        struct raft_append_record *record =
            &raft->appends[(raft->append_head + i) % RAFT_APPENDS_MAX];
        record->last = u64_min(record->last, from - 1);
    }
}

void raft__truncate(struct raft *raft, uint64_t from)
{
    ASSERT(from > raft->commit || RAFT_BUG != 0);
    if (RAFT_BUG != 18)
        raft__clamp_appends(raft, from);
    if (from < raft->append_first)
        raft->truncate_from = from;
    raft__log_truncate(&raft->log, from);
    raft->append_first = u64_min(raft->append_first, from);
    raft->durable = u64_min(raft->durable, from - 1);
    raft__config_truncate(raft, from);
}

void raft__emit_append(struct raft *raft)
{
    struct raft_update *out = raft->out;
    if (raft->append_first > raft->log.last && !out->hard_state_changed)
        return;
    ASSERT(raft->append_count < RAFT_APPENDS_MAX && out->append.sequence == 0);
    /* the new entries continue where the truncation cuts */
    ASSERT(raft->truncate_from == 0 || raft->truncate_from == raft->append_first);
    out->hard_state = raft->hard;
    out->append.sequence = ++raft->sequence;
    out->append.truncate_from = raft->truncate_from;
    out->append.first = raft->append_first;
    out->append.count = (uint32_t)(raft->log.last + 1 - raft->append_first);
    if (out->hard_state_changed)
        raft->hard_sequence = raft->sequence;
    raft->append_first = raft->log.last + 1;
    raft->truncate_from = 0;
    uint32_t slot = (raft->append_head + raft->append_count) % RAFT_APPENDS_MAX;
    raft->appends[slot] = (struct raft_append_record){raft->sequence, raft->log.last};
    raft->append_count++;
}

void raft__commit_to(struct raft *raft, uint64_t index)
{
    ASSERT(index <= raft->log.last);
    raft->commit = u64_max(raft->commit, index);
    if (raft->fetch_from != 0 && raft->commit >= raft->fetch_index)
        raft->fetch_from = 0;
}

void raft__emit_apply(struct raft *raft)
{
    struct raft_update *out = raft->out;
    uint64_t last = u64_min(raft->commit, raft->durable);
    out->apply.first = raft->handed_out + 1;
    out->apply.last = raft->handed_out;
    if (last <= raft->handed_out)
        return;
    out->apply.last = last;
    raft->handed_out = last;
}
