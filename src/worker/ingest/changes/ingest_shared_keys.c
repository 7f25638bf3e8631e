/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_shared_keys.c - remembers across commits that two rows of the source share a key.
 *
 * With a DEFERRABLE primary key, a transaction of PostgreSQL may create a row with the key of
 * another, and then delete that other. ingest_ambiguous.c notices this within one batch. But no
 * event marks the end of a transaction, so a commit can fall between the two events.
 *
 * So before a commit, the creates of each origin's last transaction are looked up in the table.
 * If some replace a row, the commit sets a table property with the transaction and hashes of their
 * keys. A later delete is compared with that property, which outlasts tasks and snapshots. The
 * create alone proves nothing, because Debezium often sends events twice. The property is removed
 * once the origin has gone on to another transaction.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    KEYS_MAX = 32,      /* beyond this, one hash stands for all keys of a transaction */
    ORIGINS_MAX = 4096, /* of one partition */
    NAME_SIZE = sizeof PIPELINES_SHARED_KEYS + 16,
};
#define ANY_KEY STR("")

/* The events of one connector in one partition. Its transactions come one after the other. */
struct ingest_origin {
    struct ingest_origin *next; /* of the partition */
    uint64_t id;
    uint64_t transaction; /* of its last change */
    struct buf *found;    /* uint64_t[]: hashes of shared keys, while a commit is settled */
};

struct create {
    struct str key; /* from rows_key */
    struct ingest_origin *origin;
    uint64_t transaction;
    bool is_sure; /* the batch had a row with this key, so the table is not asked */
};

static uint64_t hash_of(struct str key, uint64_t transaction)
{
    return hash128(key, transaction).low;
}

/* Whether a list of numbers with commas between them has `wanted`. */
static bool list_has(struct str list, uint64_t wanted)
{
    uint64_t number;
    for (struct str part; str_split(&list, ',', &part);)
        if (str_to_u64(part, &number) && number == wanted)
            return true;
    return false;
}

/* --- origins --- */

static uint64_t origin_id(const struct ingest_partition *partition, const struct json *source)
{
    struct str connector = json_text(source, "name");
    return hash128(connector, hash128(partition->topic->name, (uint64_t)partition->number).low).low;
}

static struct ingest_origin *find_origin(const struct ingest_partition *partition, uint64_t id)
{
    struct ingest_origin *origin = partition->origins;
    while (origin != NULL && origin->id != id)
        origin = origin->next;
    return origin;
}

status ingest__shared_note_event(struct ingest *ingest, struct ingest_partition *partition,
                                 const struct json *event, struct diag *diag)
{
    const struct json *source = json_get(event, "source");
    uint64_t transaction = json_u64_or(source, "txId", 0);
    struct str op = json_text(event, "op");
    /* A snapshot has a transaction of its own, and may interrupt the changes of another. */
    if (transaction == 0 || str_is(op, "r"))
        return OK;
    uint64_t id = origin_id(partition, source);
    struct ingest_origin *origin = find_origin(partition, id);
    if (origin == NULL) {
        if (partition->origin_count == ORIGINS_MAX)
            return FAIL(diag, INVALID,
                        "the partition has events of more than %d connectors (source.name): "
                        "spread the connectors over several topics",
                        ORIGINS_MAX);
        if ((origin = ARENA_NEW(ingest->arena, struct ingest_origin)) == NULL)
            return ingest__no_memory(diag);
        *origin = (struct ingest_origin){.next = partition->origins, .id = id};
        partition->origins = origin;
        partition->origin_count++;
    }
    origin->transaction = transaction;
    return OK;
}

/* --- the property: "TRANSACTION:HASH,HASH" --- */

struct stored {
    char name[NAME_SIZE];
    uint64_t transaction; /* 0: the table has no such property */
    struct str hashes;
};

static struct stored read_property(const struct ingest_sink *sink, uint64_t origin)
{
    struct stored stored = {.transaction = 0};
    struct str transaction;
    (void)snprintf(stored.name, sizeof stored.name, PIPELINES_SHARED_KEYS "%016" PRIx64, origin);
    stored.hashes = table_property(sink->table.metadata, stored.name);
    if (str_split(&stored.hashes, ':', &transaction))
        (void)str_to_u64(transaction, &stored.transaction);
    return stored;
}

/* `kept` has the hashes that earlier commits have stored for the same transaction. */
static void write_value(const struct ingest_origin *origin, struct str kept, struct buf *value)
{
    const uint64_t *found = BUF_ITEMS(*origin->found, uint64_t);
    size_t found_count = BUF_COUNT(*origin->found, uint64_t), count = found_count;
    buf_printf(value, "%" PRIu64 ":", origin->transaction);
    for (struct str rest = kept, part; kept.size > 0 && str_split(&rest, ',', &part);)
        count++;
    uint64_t any = hash_of(ANY_KEY, origin->transaction);
    if (count > KEYS_MAX || list_has(kept, any)) {
        buf_printf(value, "%" PRIu64, any);
        return;
    }
    buf_str(value, kept);
    for (size_t i = 0; i < found_count; i++)
        buf_printf(value, "%s%" PRIu64, i > 0 || kept.size > 0 ? "," : "", found[i]);
}

static status settle_property(struct ingest_sink *sink, const struct ingest_origin *origin,
                              struct diag *diag)
{
    struct stored stored = read_property(sink, origin->id);
    bool goes_on = stored.transaction == origin->transaction;
    struct buf value;
    if (origin->found == NULL && (stored.transaction == 0 || goes_on))
        return OK;
    buf_init(&value, &sink->arena, SIZE_MAX);
    if (origin->found != NULL)
        write_value(origin, goes_on ? stored.hashes : STR(""), &value);
    TRY(buf_finish(&value, "the keys of events", diag));
    const struct snapshot_property change = {arena_copy(&sink->arena, str_from(stored.name)),
                                             buf_view(&value)};
    if (change.key.data == NULL)
        return ingest__no_memory(diag);
    struct buf *changes = origin->found != NULL ? &sink->shared.set : &sink->shared.removed;
    buf_append(changes, &change, sizeof change);
    return buf_finish(changes, "the keys of events", diag);
}

void ingest__shared_write_updates(const struct ingest_sink *sink, struct json_writer *w)
{
    const struct ingest_shared *shared = &sink->shared;
    if (shared->set.size > 0) {
        jw_object(w);
        jw_put_cstr(w, "action", "set-properties");
        jw_put_object(w, "updates");
        for (size_t i = 0; i < BUF_COUNT(shared->set, struct snapshot_property); i++) {
            jw_key_str(w, BUF_ITEMS(shared->set, struct snapshot_property)[i].key);
            jw_str(w, BUF_ITEMS(shared->set, struct snapshot_property)[i].value);
        }
        jw_end(w);
        jw_end(w);
    }
    if (shared->removed.size > 0) {
        jw_object(w);
        jw_put_cstr(w, "action", "remove-properties");
        jw_put_array(w, "removals");
        for (size_t i = 0; i < BUF_COUNT(shared->removed, struct snapshot_property); i++)
            jw_str(w, BUF_ITEMS(shared->removed, struct snapshot_property)[i].key);
        jw_end(w);
        jw_end(w);
    }
}

/* --- creates --- */

status ingest__shared_note_create(struct ingest_sink *sink, const struct ingest_message *message,
                                  const struct json *source, struct str key,
                                  const struct ingest_recent *recent, struct diag *diag)
{
    bool is_sure = recent->before_created == INGEST_HAS_ROW;
    if (message->source == NULL || recent->created_in == 0 ||
        recent->before_created == INGEST_HAS_NO_ROW || (sink->empties && !is_sure))
        return OK;
    const struct ingest_partition *partition = ingest__partition_of(message);
    const struct create create = {arena_copy(&sink->arena, key),
                                  find_origin(partition, origin_id(partition, source)),
                                  recent->created_in, is_sure};
    if (create.key.data == NULL)
        return ingest__no_memory(diag);
    if (create.origin != NULL)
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
        if (creates[i].transaction == creates[i].origin->transaction)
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

static status add_found(const struct create *create, struct arena *arena, struct diag *diag)
{
    struct ingest_origin *origin = create->origin;
    uint64_t hash = hash_of(create->key, create->transaction);
    if (origin->found == NULL) {
        if ((origin->found = ARENA_NEW(arena, struct buf)) == NULL)
            return ingest__no_memory(diag);
        buf_init(origin->found, arena, SIZE_MAX);
    }
    if (BUF_COUNT(*origin->found, uint64_t) <= KEYS_MAX)
        buf_append(origin->found, &hash, sizeof hash);
    return buf_finish(origin->found, "the keys of events", diag);
}

status ingest__shared_settle(struct ingest *ingest, struct ingest_sink *sink, struct arena *arena,
                             struct diag *diag)
{
    struct create *creates = BUF_ITEMS(sink->shared.creates, struct create);
    size_t count = BUF_COUNT(sink->shared.creates, struct create);
    struct ingest_iter iter = {0};
    if (sink->batch == NULL || sink->key == NULL || !ingest__reads_events(ingest))
        return OK;
    status result = find_shared(ingest, sink, creates, &count, arena, diag);
    for (size_t i = 0; is_ok(result) && i < count; i++)
        result = add_found(&creates[i], arena, diag);
    buf_clear(&sink->shared.creates);
    for (struct ingest_partition *p; (p = ingest__next(ingest, &iter)) != NULL;)
        for (struct ingest_origin *origin = p->origins; origin != NULL; origin = origin->next) {
            if (is_ok(result))
                result = settle_property(sink, origin, diag);
            origin->found = NULL; /* it is in the caller's arena */
        }
    return result;
}

/* --- deletes --- */

/* An earlier release kept the hashes in the summaries of its snapshots. */
static status read_summaries(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag)
{
    enum { BYTES_MAX = 32 << 10 };
    const struct table *history = NULL;
    struct buf *hashes = &sink->shared.of_summaries;
    struct arena arena;
    arena_init(&arena, allocator_heap(), ingest->task->memory_bytes);
    status result =
        remote_table_history(ingest->task->remote, &sink->table, &arena, diag, &history);
    const struct table_snapshot *snapshot = is_ok(result) ? history->current : NULL;
    for (size_t i = 0; snapshot != NULL && i < history->snapshot_count; i++) {
        struct str list;
        if (json_as_str(json_get(snapshot->summary, "tarn.shared-keys"), &list) &&
            hashes->size + list.size < BYTES_MAX)
            buf_printf(hashes, "%.*s,", STR_ARG(list));
        snapshot = table_find_snapshot(history, snapshot->parent_id);
    }
    arena_deinit(&arena);
    if (result.code == STATUS_NO_SUCH_TABLE)
        return ingest__start_over(ingest, "a table was dropped", diag);
    TRY(ingest__not_the_message(result));
    sink->shared.has_read_summaries = true;
    return buf_finish(hashes, "the keys of events", diag);
}

static bool names_key(struct str hashes, struct str key, uint64_t transaction)
{
    return hashes.size > 0 && (list_has(hashes, hash_of(key, transaction)) ||
                               list_has(hashes, hash_of(ANY_KEY, transaction)));
}

status ingest__shared_has(struct ingest *ingest, struct ingest_sink *sink,
                          const struct ingest_message *message, const struct json *source,
                          struct str key, struct diag *diag, bool *out)
{
    *out = false;
    uint64_t transaction = json_u64_or(source, "txId", 0);
    if (transaction == 0 || message->source == NULL)
        return OK;
    if (!sink->shared.has_read_summaries && sink->table.metadata->current != NULL)
        TRY(read_summaries(ingest, sink, diag));
    struct stored stored = read_property(sink, origin_id(ingest__partition_of(message), source));
    *out = names_key(stored.hashes, key, transaction) ||
           names_key(buf_view(&sink->shared.of_summaries), key, transaction);
    return OK;
}
