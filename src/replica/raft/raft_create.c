/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_create.c - takes all memory, and restores what the log and the state held at the start.
 */
#include "replica/raft/raft_internal.h"

#include <inttypes.h>

enum { MESSAGES_BASE = RAFT_MEMBERS_MAX * (RAFT_BURST + 4), AFTER_MAX = 2 * RAFT_MEMBERS_MAX };

static status check_options(const struct raft_options *options, struct diag *diag)
{
    if (options->id == 0 || options->entries_max < 2 || options->reads_max == 0 ||
        options->election_timeout_ns == 0 || options->config == NULL ||
        options->lease_ns >= options->election_timeout_ns || options->drift_ppm >= 1000000)
        return FAIL(diag, INVALID, "impossible options for a consensus group");
    if (options->config->count > 1 && (options->heartbeat_ns == 0 || options->inflight_max == 0 ||
                                       options->append_bytes_max == 0))
        return FAIL(diag, INVALID, "impossible options for a group of several members");
    return OK;
}

static size_t ring_size(const struct raft *raft)
{
    return sizeof(*raft->log.ring) * 2 * raft->log.capacity;
}

static size_t inflight_size(const struct raft *raft)
{
    return sizeof(*raft->inflight) * RAFT_MEMBERS_MAX * raft->options.inflight_max;
}

static size_t ready_size(const struct raft *raft)
{
    return sizeof(*raft->ready_reads) * 2 * raft->options.reads_max;
}

static size_t info_size(void)
{
    return (size_t)RAFT_CONFIGS_MAX * RAFT_MEMBERS_MAX * RAFT_MEMBER_INFO_MAX;
}

static void *zeroed(struct raft *raft, size_t size)
{
    void *memory = raft->allocator->alloc(raft->allocator, size);
    if (memory != NULL)
        memset(memory, 0, size);
    return memory;
}

static bool allocate_all(struct raft *raft)
{
    raft->now.max = MESSAGES_BASE + raft->options.reads_max;
    raft->after.max = AFTER_MAX;
    raft->log.ring = zeroed(raft, ring_size(raft));
    raft->appends = zeroed(raft, sizeof(*raft->appends) * RAFT_APPENDS_MAX);
    raft->reads = zeroed(raft, sizeof(*raft->reads) * raft->options.reads_max);
    raft->ready_reads = zeroed(raft, ready_size(raft));
    raft->inflight = zeroed(raft, inflight_size(raft));
    raft->config_info = zeroed(raft, info_size());
    raft->now.messages = zeroed(raft, sizeof(*raft->now.messages) * raft->now.max);
    raft->after.messages = zeroed(raft, sizeof(*raft->after.messages) * raft->after.max);
    return raft->log.ring != NULL && raft->appends != NULL && raft->reads != NULL &&
           raft->ready_reads != NULL && raft->inflight != NULL && raft->config_info != NULL &&
           raft->now.messages != NULL && raft->after.messages != NULL;
}

status raft_create(struct allocator *allocator, const struct raft_options *options,
                   struct diag *diag, struct raft **out)
{
    TRY(check_options(options, diag));
    struct raft *raft = allocator->alloc(allocator, sizeof(*raft));
    if (raft == NULL)
        return FAIL(diag, NOMEM, "could not allocate the consensus core");
    memset(raft, 0, sizeof(*raft));
    raft->allocator = allocator;
    raft->options = *options;
    raft->options.config = NULL; /* it was borrowed until now only */
    raft->options.inflight_max = options->inflight_max == 0 ? 1 : options->inflight_max;
    raft->id = options->id;
    raft->log.capacity = options->entries_max + RAFT_SPARE_ENTRIES;
    raft->log.first = 1;
    raft->append_first = 1;
    raft->election_due_ns = UINT64_MAX;
    prng_init(&raft->prng, options->random_seed);
    if (!allocate_all(raft)) {
        raft_destroy(raft);
        return FAIL(diag, NOMEM, "could not allocate a log of %" PRIu32 " entries",
                    options->entries_max);
    }
    raft__config_reset(raft, options->config, 0);
    *out = raft;
    return OK;
}

void raft_destroy(struct raft *raft)
{
    if (raft == NULL)
        return;
    struct allocator *allocator = raft->allocator;
    allocator->release(allocator, raft->log.ring, ring_size(raft));
    allocator->release(allocator, raft->appends, sizeof(*raft->appends) * RAFT_APPENDS_MAX);
    allocator->release(allocator, raft->reads, sizeof(*raft->reads) * raft->options.reads_max);
    allocator->release(allocator, raft->ready_reads, ready_size(raft));
    allocator->release(allocator, raft->inflight, inflight_size(raft));
    allocator->release(allocator, raft->config_info, info_size());
    allocator->release(allocator, raft->now.messages, sizeof(*raft->now.messages) * raft->now.max);
    allocator->release(allocator, raft->after.messages,
                       sizeof(*raft->after.messages) * raft->after.max);
    allocator->release(allocator, raft, sizeof(*raft));
}

status raft_restore(struct raft *raft, struct raft_hard_state hard_state, uint64_t base_index,
                    uint64_t base_term, struct diag *diag)
{
    ASSERT(!raft->started && raft->log.last == 0);
    if ((base_index == 0) != (base_term == 0) || base_term > hard_state.term)
        return FAIL(diag, CORRUPT,
                    "the log's term %" PRIu64 " is behind its beginning, of term %" PRIu64,
                    hard_state.term, base_term);
    raft->hard = hard_state;
    raft__log_reset(&raft->log, base_index, base_term);
    raft->append_first = base_index + 1;
    raft->durable = raft->commit = raft->handed_out = raft->applied = base_index;
    return OK;
}

status raft_restore_config(struct raft *raft, const struct raft_config *config, uint64_t index,
                           struct diag *diag)
{
    ASSERT(!raft->started);
    if (index < raft->applied || raft->log.last > index)
        return FAIL(diag, CORRUPT, "the membership of entry %" PRIu64 " comes too late", index);
    raft__config_reset(raft, config, index);
    return OK;
}

static status check_entry(const struct raft *raft, const struct raft_entry *entry,
                          struct diag *diag)
{
    struct raft_config config;
    if (entry->index != raft->log.last + 1)
        return FAIL(diag, CORRUPT, "the log jumps from entry %" PRIu64 " to %" PRIu64,
                    raft->log.last, entry->index);
    if (entry->term < raft__log_term(raft, raft->log.last) || entry->term > raft->hard.term)
        return FAIL(diag, CORRUPT, "entry %" PRIu64 " has the impossible term %" PRIu64,
                    entry->index, entry->term);
    if (entry->kind == RAFT_ENTRY_CONFIG)
        TRY(raft_config_decode(entry->payload, diag, &config));
    return OK;
}

status raft_restore_entry(struct raft *raft, const struct raft_entry *entry, struct diag *diag)
{
    ASSERT(!raft->started);
    TRY(check_entry(raft, entry, diag));
    /* One slot stays free for the no-op of the next term. */
    if (!raft__log_make_room(raft, 2))
        return FAIL(diag, EXHAUSTED,
                    "the log contains more than %" PRIu32 " entries that are not applied",
                    raft->log.capacity);
    bool is_news = entry->index > raft_config_index(raft) && RAFT_BUG != 14;
    if (entry->kind == RAFT_ENTRY_CONFIG && is_news)
        raft__append_entry(raft, entry);
    else
        raft__log_push(&raft->log, entry);
    raft->append_first = raft->log.last + 1;
    raft->durable = raft->log.last;
    return OK;
}

status raft_restore_applied(struct raft *raft, uint64_t applied, struct diag *diag)
{
    ASSERT(!raft->started);
    if (applied > raft->log.last || applied < raft->applied)
        return FAIL(diag, CORRUPT,
                    "the state has applied entry %" PRIu64 " but the log contains %" PRIu64
                    " to %" PRIu64,
                    applied, raft->log.first, raft->log.last);
    raft->commit = raft->handed_out = applied;
    raft__log_applied(raft, applied);
    return OK;
}

void raft_restore_damage(struct raft *raft, uint64_t last_index, uint64_t last_term,
                         uint64_t no_vote_through_term)
{
    ASSERT(!raft->started);
    uint64_t term = raft__log_term(raft, raft->log.last);
    if (last_term > term || (last_term == term && last_index > raft->log.last)) {
        raft->ghost_index = last_index;
        raft->ghost_term = last_term;
    }
    raft->no_vote_through_term = no_vote_through_term;
    uint64_t seen = u64_max(no_vote_through_term, last_term);
    if (seen > raft->hard.term)
        raft->hard = (struct raft_hard_state){.term = seen, .vote = 0};
}
