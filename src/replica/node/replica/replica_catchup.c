/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_catchup.c - entries for followers that are further behind than the log in memory reaches.
 *
 * The consensus core asks for entries, a thread that may use the log reads about one message's
 * worth, and the core sends that. Only entries that are applied here are asked for, so they never
 * change, even if another node leads by then. If the log does not reach back so far, or cannot be
 * read there, the answer is empty, and a snapshot is offered.
 */
#include "replica/node/replica/replica_internal.h"

enum { PIECE_BYTES = 1 << 20, PIECE_ENTRIES_MAX = RAFT_APPEND_ENTRIES_MAX };
_Static_assert((int)RAFT_APPEND_ENTRIES_MAX <= (int)WIRE_ENTRIES_MAX,
               "what is sent must be understood");

struct replica_log_piece {
    struct arena arena; /* of the payloads */
    uint64_t term;      /* of the entry before the first */
    uint32_t count;
    uint64_t bytes; /* of the payloads */
    struct raft_entry entries[PIECE_ENTRIES_MAX];
};

struct reading {
    struct replica_log_piece *piece;
    const struct replica_log_wish *wish;
};

/* Only the term of the entry before the wanted ones is used, so its size does not count. CANCELLED
 * ends the reading. */
static status visit(void *context, const struct wal_record *record, struct diag *diag)
{
    const struct reading *reading = context;
    struct replica_log_piece *piece = reading->piece;
    uint64_t next = reading->wish->index + piece->count;
    if (record->index + 1 == reading->wish->index && piece->count == 0) {
        piece->term = record->term;
        return OK;
    }
    if (record->index != next || record->index > reading->wish->last ||
        piece->count == PIECE_ENTRIES_MAX || piece->bytes >= PIECE_BYTES)
        return (status){STATUS_CANCELLED};
    struct str payload = arena_copy(&piece->arena, record->payload);
    if (payload.data == NULL && record->payload.size > 0)
        return NO_MEMORY(diag);
    piece->bytes += record->payload.size;
    piece->entries[piece->count++] =
        (struct raft_entry){.index = record->index,
                            .term = record->term,
                            .kind = (enum raft_entry_kind)record->entry_kind,
                            .payload = payload.data == NULL ? (struct str){"", 0} : payload};
    return OK;
}

static bool reaches_back(const struct wal_state *log, uint64_t index)
{
    return index == 1 ? log->first_index == 1 : log->first_index < index;
}

struct replica_log_piece *replica_log_read(struct replica *replica,
                                           const struct replica_log_wish *wish)
{
    struct diag diag = {0};
    struct wal_state log = wal_state(replica->wal);
    if (!reaches_back(&log, wish->index))
        return NULL;
    struct replica_log_piece *piece = mem_alloc(sizeof(*piece));
    if (piece == NULL)
        return NULL;
    piece->count = 0;
    piece->term = 0;
    piece->bytes = 0;
    arena_init(&piece->arena, allocator_heap(), 64 << 20);
    struct reading reading = {piece, wish};
    uint64_t from = wish->index == 1 ? 1 : wish->index - 1;
    status result = wal_read(replica->wal, from, visit, &reading, &diag);
    if (!is_ok(result) && result.code != STATUS_CANCELLED)
        LOG(replica->log, WARN, "wal.read.failed",
            "the log cannot be read for a follower; it gets a snapshot",
            U64("index", wish->index + piece->count),
            CSTR("why", diag_message(&diag, result.code)));
    return piece;
}

void replica_log_piece_free(struct replica_log_piece *piece)
{
    if (piece == NULL)
        return;
    arena_deinit(&piece->arena);
    mem_free(piece);
}

void replica_log_was_read(struct replica *replica, const struct replica_log_wish *wish,
                          struct replica_log_piece *piece)
{
    struct raft_event event = {.type = RAFT_EVENT_LOG_READ,
                               .peer = wish->peer,
                               .index = wish->index,
                               .term = piece == NULL ? 0 : piece->term,
                               .entries = piece == NULL ? NULL : piece->entries,
                               .entry_count = piece == NULL ? 0 : piece->count};
    bool works = replica->started && !atomic_load(&replica->failed) && !replica->state_diverged;
    if (works && !is_ok(replica__step(replica, &event)))
        replica__fail(replica, "entries read from the log were refused");
    replica_log_piece_free(piece);
}
