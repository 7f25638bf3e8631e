/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_shared_keys.c - remembers across commits that two rows of the source share a key.
 *
 * With a DEFERRABLE primary key, a transaction of PostgreSQL may create a row with the key of
 * another, and then delete that other. ingest_ambiguous.c notices this within one batch. But no
 * event marks the end of a transaction, so a commit can fall between the two events.
 *
 * So before a commit, the creates of each partition's last transaction are looked up in the table.
 * For those that replace a row, the snapshot's summary gets a hash of the key and the transaction.
 * A later delete is compared with these hashes, also in another task. The create alone proves
 * nothing, because Debezium often sends events twice.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>
#include <string.h>

/* With more shared keys in one commit, each hash stands for all keys of a transaction. */
enum { KEYS_MAX = 32 };
#define ANY_KEY STR("")

struct create {
    struct str key; /* from rows_key */
    const struct ingest_partition *partition;
    uint64_t transaction;
    bool is_sure; /* the batch had a row with this key, so the table is not asked */
};

static uint64_t hash_of(struct str key, uint64_t transaction)
{
    return hash128(key, transaction).low;
}

static bool has(const uint64_t *hashes, size_t count, uint64_t hash)
{
    for (size_t i = 0; i < count; i++)
        if (hashes[i] == hash)
            return true;
    return false;
}

/* --- creates --- */

void ingest__shared_note_event(struct ingest_partition *partition, const struct json *event)
{
    (void)json_as_u64(json_get(json_get(event, "source"), "txId"), &partition->transaction);
}

status ingest__shared_note_create(struct ingest_sink *sink, const struct ingest_message *message,
                                  struct str key, const struct ingest_recent *recent,
                                  struct diag *diag)
{
    bool is_sure = recent->before_created == INGEST_HAS_ROW;
    if (message->source == NULL || recent->created_in == 0 ||
        recent->before_created == INGEST_HAS_NO_ROW || (sink->empties && !is_sure))
        return OK;
    const struct create create = {arena_copy(&sink->arena, key), ingest__partition_of(message),
                                  recent->created_in, is_sure};
    if (create.key.data == NULL)
        return ingest__no_memory(diag);
    buf_append(&sink->shared.creates, &create, sizeof create);
    return buf_finish(&sink->shared.creates, "the keys of events", diag);
}

/* Keeps the creates that replace a row, and whose transaction may go on. */
static status find_shared(struct ingest *ingest, struct ingest_sink *sink, struct create *creates,
                          size_t *count, struct arena *arena, struct diag *diag)
{
    struct remote_table table = {.store = NULL};
    struct table_list list;
    size_t open = 0, shared = 0;
    for (size_t i = 0; i < *count; i++)
        if (creates[i].transaction == creates[i].partition->transaction)
            creates[open++] = creates[i];
    if ((*count = open) == 0)
        return OK;
    struct upsert_wanted *wanted = ARENA_ARRAY(arena, struct upsert_wanted, open);
    if (wanted == NULL)
        return ingest__no_memory(diag);
    for (size_t i = 0; i < open; i++)
        wanted[i].key = creates[i].key;
    status result = ingest__find_rows(ingest, sink, wanted, open, arena, diag, &table, &list);
    remote_table_close(&table);
    TRY(result);
    for (size_t i = 0; i < open; i++)
        if (creates[i].is_sure || wanted[i].file != NULL)
            creates[shared++] = creates[i];
    *count = shared;
    return OK;
}

status ingest__shared_settle(struct ingest *ingest, struct ingest_sink *sink, struct arena *arena,
                             struct diag *diag)
{
    struct ingest_shared *shared = &sink->shared;
    struct create *creates = BUF_ITEMS(shared->creates, struct create);
    size_t count = BUF_COUNT(shared->creates, struct create), added = 0;
    TRY(find_shared(ingest, sink, creates, &count, arena, diag));
    for (size_t i = 0; i < count; i++) {
        uint64_t hash =
            hash_of(count > KEYS_MAX ? ANY_KEY : creates[i].key, creates[i].transaction);
        if (has(shared->hashes, u64_min(added, shared->count), hash))
            continue;
        shared->count = u64_min(shared->count + 1, COUNTOF(shared->hashes));
        memmove(shared->hashes + 1, shared->hashes, (shared->count - 1) * sizeof hash);
        shared->hashes[0] = hash;
        buf_printf(&shared->summary, "%s%" PRIu64, added++ > 0 ? "," : "", hash);
    }
    buf_clear(&shared->creates);
    return buf_finish(&shared->summary, "the keys of events", diag);
}

/* --- deletes --- */

static void read_summaries(struct ingest_shared *shared, const struct table *history)
{
    const struct table_snapshot *snapshot = history->current;
    for (size_t left = history->snapshot_count; left > 0 && snapshot != NULL; left--) {
        struct str rest = STR(""), part;
        (void)json_as_str(json_get(snapshot->summary, INGEST_SHARED_KEYS), &rest);
        while (shared->count < COUNTOF(shared->hashes) && str_split(&rest, ',', &part))
            shared->count += str_to_u64(part, &shared->hashes[shared->count]);
        snapshot = table_find_snapshot(history, snapshot->parent_id);
    }
}

/* A compaction may have come after the last commit, so the current snapshot is not enough. */
static status recall(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag)
{
    const struct table *history;
    struct arena arena;
    arena_init(&arena, allocator_heap(), ingest->task->memory_bytes);
    status result =
        remote_table_history(ingest->task->remote, &sink->table, &arena, diag, &history);
    if (is_ok(result))
        read_summaries(&sink->shared, history);
    arena_deinit(&arena);
    if (result.code == STATUS_NO_SUCH_TABLE)
        return ingest__start_over(ingest, "a table was dropped", diag);
    sink->shared.is_recalled = is_ok(result);
    return ingest__not_the_message(result);
}

status ingest__shared_has(struct ingest *ingest, struct ingest_sink *sink, struct str key,
                          uint64_t transaction, struct diag *diag, bool *out)
{
    const struct ingest_shared *shared = &sink->shared;
    if (!shared->is_recalled && sink->table.metadata->current != NULL)
        TRY(recall(ingest, sink, diag));
    *out = shared->count > 0 && (has(shared->hashes, shared->count, hash_of(key, transaction)) ||
                                 has(shared->hashes, shared->count, hash_of(ANY_KEY, transaction)));
    return OK;
}
