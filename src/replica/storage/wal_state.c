/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_state.c - what a record does to the log's state, and where the live entries are. Pure
 * functions.
 *
 * The same steps check an append before it is written and the log when it is read back, so what is
 * accepted can always be recovered. The rules are those that Raft needs of its log:
 *
 * R1  The term never decreases; within a term the vote changes only from none to somebody.
 * R2  No entry has a term beyond the hard state's: a term is durable before its entries.
 * R3  Entries are consecutive; a truncation cuts a suffix and never reaches into a snapshot.
 * R4  A snapshot mark covers only entries that exist; an installed snapshot starts the log anew
 *     behind it.
 * R5  No record truncates an entry of the current term: such an entry came from this term's leader.
 * R6  The place up to which entries were lost (wal.h) is forgotten when Raft allows it. Either the
 *     log is at least as up-to-date again; or a leader truncates an entry before the lost ones,
 *     which proves that the group does not have these either; or a snapshot of the group covers
 *     them, or is of a later term.
 * R7  Entries are written before they are recorded as committed, and are never truncated
 *     afterwards.
 */
#include "replica/storage/wal_internal.h"

static const char *step_hard_state(struct wal_state *state, const struct wal_record *record)
{
    if (record->term < state->term)
        return "the term goes backwards";
    if (record->term == state->term && state->vote != 0 && record->vote != state->vote)
        return "the vote changes within a term";
    state->term = record->term;
    state->vote = record->vote;
    return NULL;
}

static void forget_lost(struct wal_state *state)
{
    if (state->lost_term == WAL_LOST_ALL)
        return;
    state->lost_index = 0;
    state->lost_term = 0;
}

static const char *step_entry(struct wal_state *state, const struct wal_record *record)
{
    if (record->index != state->last_index + 1)
        return "the entry is not the next one";
    if (record->term == 0 || record->term > state->term)
        return "the entry's term is not durable yet";
    state->last_index = record->index;
    state->last_term = record->term;
    if (record->term > state->lost_term ||
        (record->term == state->lost_term && record->index >= state->lost_index))
        forget_lost(state);
    return NULL;
}

static const char *step_truncate(struct wal_state *state, const struct wal_record *record)
{
    if (record->index == 0 || record->index > state->last_index + 1)
        return "the truncation starts beyond the end of the log";
    if (record->index <= state->snapshot_index)
        return "the truncation reaches into a snapshot";
    if (record->index <= state->committed_index)
        return "the truncation reaches into what is committed";
    if (record->term > state->term)
        return "the term in front of the truncation is not durable yet";
    if (record->index > state->last_index)
        return NULL;
    if (state->last_term == state->term)
        return "the truncation cuts entries of the current term";
    state->last_index = record->index - 1;
    state->last_term =
        state->last_index == state->snapshot_index ? state->snapshot_term : record->term;
    forget_lost(state);
    return NULL;
}

static const char *step_snapshot(struct wal_state *state, const struct wal_record *record)
{
    bool install = record->kind == WAL_INSTALL;
    if (record->index == 0 || record->index < state->snapshot_index)
        return "the snapshot is older than the one before";
    if (!install && record->index > state->last_index)
        return "the snapshot covers entries that the log does not have";
    state->snapshot_index = record->index;
    state->snapshot_term = record->term;
    if (!install)
        return NULL;
    state->last_index = record->index;
    state->last_term = record->term;
    if (record->index >= state->lost_index || record->term > state->lost_term)
        forget_lost(state);
    return NULL;
}

static const char *step_committed(struct wal_state *state, const struct wal_record *record)
{
    if (record->index > state->last_index)
        return "entries are called committed that the log does not have";
    state->committed_index = u64_max(state->committed_index, record->index);
    return NULL;
}

const char *wal__step(struct wal_state *state, const struct wal_record *record)
{
    if (record->kind != WAL_ENTRY && record->payload.size > 0)
        return "only entries have a payload";
    switch (record->kind) {
    case WAL_HARD_STATE: return step_hard_state(state, record);
    case WAL_ENTRY: return step_entry(state, record);
    case WAL_TRUNCATE: return step_truncate(state, record);
    case WAL_SNAPSHOT:
    case WAL_INSTALL: return step_snapshot(state, record);
    case WAL_COMMITTED: return step_committed(state, record);
    default: return "the kind of the record is not known";
    }
}

void wal__cut_from(struct wal_extents *extents, uint64_t index)
{
    while (extents->count > 0 && extents->items[extents->count - 1].first_index >= index)
        extents->count--;
    if (extents->count == 0)
        return;
    struct wal_extent *last = &extents->items[extents->count - 1];
    if (last->last_index >= index)
        last->last_index = index - 1;
    last->closed = true;
}

static void add_entry(struct wal_extents *extents, uint64_t index, struct wal_place place)
{
    if (extents->count > 0) {
        struct wal_extent *last = &extents->items[extents->count - 1];
        ASSERT(last->last_index < index);
        /* in the order of the log: what wal_compact gives up is at the beginning */
        ASSERT(last->epoch < place.epoch ||
               (last->epoch == place.epoch && last->offset <= place.offset));
        if (!last->closed && last->last_index + 1 == index && last->epoch == place.epoch &&
            last->offset == place.offset) {
            last->last_index = index;
            return;
        }
    }
    ASSERT(extents->count < extents->capacity);
    extents->items[extents->count++] = (struct wal_extent){
        .first_index = index,
        .last_index = index,
        .epoch = place.epoch,
        .offset = place.offset,
        .skip = place.ordinal,
    };
}

void wal__track(struct wal_extents *extents, const struct wal_record *record,
                struct wal_place place)
{
    if (record->kind == WAL_ENTRY)
        add_entry(extents, record->index, place);
    else if (record->kind == WAL_TRUNCATE)
        wal__cut_from(extents, record->index);
    else if (record->kind == WAL_INSTALL)
        extents->count = 0;
}

void wal__forget_epochs_below(struct wal_extents *extents, uint64_t epoch)
{
    size_t gone = 0;
    while (gone < extents->count && extents->items[gone].epoch < epoch)
        gone++;
    if (gone == 0)
        return;
    extents->count -= gone;
    memmove(extents->items, extents->items + gone, extents->count * sizeof(struct wal_extent));
}

uint64_t wal__touched(const struct wal_record *record)
{
    switch (record->kind) {
    case WAL_ENTRY:
    case WAL_TRUNCATE: return record->index;
    case WAL_INSTALL: return 1;
    case WAL_HARD_STATE:
    case WAL_COMMITTED:
    case WAL_SNAPSHOT: return UINT64_MAX;
    }
    return UINT64_MAX;
}

uint64_t wal__first_index(const struct wal *wal)
{
    return wal->extents.count > 0 ? wal->extents.items[0].first_index : wal->state.last_index + 1;
}

void wal__assert_sound(const struct wal *wal)
{
    const struct wal_segments *live = &wal->live;
    const struct wal_extents *extents = &wal->extents;
    ASSERT(live->count > 0);
    uint64_t first_epoch = live->items[0].header.epoch;
    uint64_t last_epoch = live->items[live->count - 1].header.epoch;
    /* The epochs have no gap, and the superblock names them (G1). While a log is salvaged, it names
     * the old segments. */
    ASSERT(last_epoch - first_epoch == live->count - 1);
    ASSERT(first_epoch == wal->superblock.first_epoch);
    ASSERT(last_epoch == wal->superblock.last_epoch || wal->rewriting);
    /* the next frame has a place in the active segment, or starts the next one */
    ASSERT(wal->tail_offset >= WAL_BLOCK && wal->tail_offset % WAL_BLOCK == 0);
    ASSERT(wal->tail_offset + atomic_load(&wal->tail_room) == wal->segment_size_bytes);
    /* the newest entry can be found */
    ASSERT(extents->count == 0 ||
           extents->items[extents->count - 1].last_index == wal->state.last_index);
}
