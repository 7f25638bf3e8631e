/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reads.c - the counts of readers on their way into the log. A follower's message is MARK, and
 * then each tally as write_tally writes it. Counts that could not be handed on are taken back.
 */
#include "server/background/meter/reads.h"

#include "base/hash_table.h"
#include "io/env/thread.h"
#include "replica/node/proposal.h"
#include "server/background/loop.h"
#include "state/catalog/rows.h"
#include "state/kv/cluster_version.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define MARK STR("\377reads") /* No forwarded request begins so. */

enum {
    TALLIES_MAX = 1 << 18,
    AT_ONCE = 100,
    ARENA_BYTES = 256 << 20,
    MESSAGE_BYTES = 1 << 20,
    TRIM_MS = 24 * 3600 * 1000,
    PATIENCE_MS = 5000,
    LAST_WAIT_MS = 1000,
    TRIMMED_MAX = 10000
};

struct tally {
    uint32_t warehouse;
    uint64_t table;
    struct str user, table_name;
    struct reader_engine engine;
};
struct tallies {
    struct hash_table all; /* of struct tally */
    struct arena texts;
};

struct reads {
    pthread_mutex_t lock; /* of `tallies` and `dropped` */
    struct tallies *tallies;
    uint64_t dropped;
    pthread_mutex_t storing;

    struct reads_config config;
    struct loop loop;
    bool is_started;
    uint64_t stored_ms, trimmed_ms;

    struct node_forward forward;
    struct arena message;
    struct diag diag;
    atomic_bool waits;
};

/* --- counting --- */

static void free_tallies(struct tallies *tallies)
{
    if (tallies == NULL)
        return;
    hash_table_deinit(&tallies->all);
    arena_deinit(&tallies->texts);
    mem_free(tallies);
}

/* The caller has the lock. NULL: there is no room. A new tally lacks the name of its table. */
static struct tally *tally_of(struct reads *reads, const struct tally *like)
{
    const uint64_t seed = hash128(like->engine.name, like->table << 1 | like->engine.is_upkeep).low;
    const struct hash128 id = hash128(like->user, seed + like->warehouse);
    if (reads->tallies == NULL && (reads->tallies = mem_zalloc(sizeof(struct tallies))) != NULL) {
        reads->tallies->all = (struct hash_table){allocator_heap(), sizeof(struct tally)};
        arena_init(&reads->tallies->texts, allocator_heap(), ARENA_BYTES);
    }
    struct tallies *tallies = reads->tallies;
    struct tally *tally = tallies == NULL ? NULL : hash_table_find(&tallies->all, id);
    if (tally != NULL)
        return tally;
    if (tallies != NULL && tallies->all.count < TALLIES_MAX) {
        const struct tally made = {
            like->warehouse, like->table, arena_copy(&tallies->texts, like->user),
            .engine = {arena_copy(&tallies->texts, like->engine.name), like->engine.is_upkeep,
                       .first_ms = like->engine.first_ms}};
        if (made.user.data != NULL && made.engine.name.data != NULL &&
            is_ok(hash_table_add(&tallies->all, id, NULL, &tally, NULL)))
            *tally = made;
    }
    reads->dropped += tally == NULL;
    return tally;
}

void reads_note(struct reads *reads, const struct read_event *event)
{
    if (reads == NULL || !reads->is_started || event->table == 0)
        return;
    const uint64_t now_ms = reads->config.env->ops->wall_ns(reads->config.env) / 1000000;
    const struct tally like = {event->warehouse, event->table, event->user,
                               .engine = {str_cut(event->engine, READERS_ENGINE_BYTES_MAX),
                                          event->is_upkeep, .first_ms = now_ms}};
    pthread_mutex_lock(&reads->lock);
    struct tally *tally = tally_of(reads, &like);
    if (tally != NULL) {
        tally->engine.counts[event->way]++;
        tally->engine.counts[READER_PAST] += event->is_of_past;
        tally->engine.last_ms = now_ms;
    }
    if (tally != NULL && tally->table_name.size == 0) {
        struct catalog_context context = {.arena = &reads->tallies->texts};
        if (!is_ok(catalog__dotted(&context, event->name, &tally->table_name)))
            tally->table_name = STR("");
    }
    pthread_mutex_unlock(&reads->lock);
}

static void add_tally(struct reads *reads, const struct tally *more)
{
    pthread_mutex_lock(&reads->lock);
    struct tally *tally = tally_of(reads, more);
    if (tally != NULL) {
        for (size_t i = 0; i < READER_COUNTS; i++)
            tally->engine.counts[i] += more->engine.counts[i];
        tally->engine.first_ms = u64_min(tally->engine.first_ms, more->engine.first_ms);
        tally->engine.last_ms = u64_max(tally->engine.last_ms, more->engine.last_ms);
        if (tally->table_name.size == 0)
            tally->table_name = arena_copy(&reads->tallies->texts, more->table_name);
    }
    pthread_mutex_unlock(&reads->lock);
}

/* NULL: nobody has read. The caller frees them. */
static struct tallies *take_all(struct reads *reads)
{
    pthread_mutex_lock(&reads->lock);
    struct tallies *taken = reads->tallies;
    const uint64_t dropped = reads->dropped;
    reads->tallies = NULL;
    reads->dropped = 0;
    pthread_mutex_unlock(&reads->lock);
    if (dropped > 0)
        LOG(reads->config.log, WARN, "readers.dropped",
            "there were too many different readers at once, so some reads are not counted",
            U64("reads", dropped));
    return taken;
}

static void take_back(struct reads *reads, struct tallies *tallies, size_t first)
{
    for (size_t i = first; i < tallies->all.count; i++)
        add_tally(reads, hash_table_at(&tallies->all, i));
    free_tallies(tallies);
}

/* --- from a follower to the leader --- */

static void write_tally(const struct tally *tally, struct buf *out)
{
    const uint64_t numbers[] = {tally->warehouse, tally->table, tally->engine.is_upkeep,
                                tally->engine.first_ms, tally->engine.last_ms};
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        buf_varint(out, numbers[i]);
    for (size_t i = 0; i < READER_COUNTS; i++)
        buf_varint(out, tally->engine.counts[i]);
    buf_text(out, tally->user);
    buf_text(out, tally->table_name);
    buf_text(out, tally->engine.name);
}

static void add_message(struct reads *reads, struct str bytes)
{
    for (struct cursor in = cursor_of(str_from_pos(bytes, MARK.size));
         cursor_left(&in) > 0 && !in.failed;) {
        struct tally tally = {.warehouse = (uint32_t)cursor_varint(&in)};
        tally.table = cursor_varint(&in);
        tally.engine.is_upkeep = cursor_varint(&in) != 0;
        tally.engine.first_ms = cursor_varint(&in);
        tally.engine.last_ms = cursor_varint(&in);
        for (size_t i = 0; i < READER_COUNTS; i++)
            tally.engine.counts[i] = cursor_varint(&in);
        tally.user = cursor_text(&in);
        tally.table_name = cursor_text(&in);
        tally.engine.name = cursor_text(&in);
        if (!in.failed)
            add_tally(reads, &tally);
    }
}

bool reads_hear(struct reads *reads, struct node *node, uint64_t from, uint64_t id,
                struct str bytes)
{
    if (!str_starts(bytes, MARK))
        return false;
    add_message(reads, bytes);
    node_reply(node, from, id, OK, STR(""));
    return true;
}

/* If only the answer was lost, these reads count twice. That is better than to lose a reader. */
static void sent(struct node_forward *forward, status result, struct str reply)
{
    struct reads *reads = CONTAINER_OF(forward, struct reads, forward);
    (void)reply;
    if (!is_ok(result))
        add_message(reads, forward->bytes);
    atomic_store(&reads->waits, false);
}

/* An older leader would not understand the message, and has no rows for readers. */
static bool is_known(const struct reads *reads)
{
    struct kv_snapshot *snapshot = NULL;
    bool is_reached = false;
    if (!is_ok(node_read(reads->config.node, NULL, &snapshot)))
        return false;
    const status read =
        cluster_version_reached(&snapshot->reader, CLUSTER_VERSION_0_5_1, NULL, &is_reached);
    kv_snapshot_close(snapshot);
    return is_ok(read) && is_reached;
}

static void send_to_leader(void *owner, struct arena *arena)
{
    struct reads *reads = owner;
    struct env *env = reads->config.env;
    struct node_status node;
    struct buf message;
    size_t count = 0;
    (void)arena;
    node_status(reads->config.node, &node);
    if (node.is_leader || node.leader_id == 0 || atomic_load(&reads->waits) || !is_known(reads))
        return;
    struct tallies *taken = take_all(reads);
    if (taken == NULL)
        return;
    arena_reset(&reads->message);
    buf_init(&message, &reads->message, SIZE_MAX);
    buf_str(&message, MARK);
    while (count < taken->all.count && message.size < MESSAGE_BYTES)
        write_tally(hash_table_at(&taken->all, count++), &message);
    take_back(reads, taken, message.failed == STATUS_OK ? count : 0);
    if (message.failed != STATUS_OK)
        return;
    diag_reset(&reads->diag);
    reads->forward = (struct node_forward){.bytes = buf_view(&message),
                                           .deadline_ns = env->ops->monotonic_ns(env) +
                                                          PATIENCE_MS * UINT64_C(1000000),
                                           .done = sent,
                                           .diag = &reads->diag};
    atomic_store(&reads->waits, true);
    node_forward_submit(reads->config.node, &reads->forward);
}

/* --- into the log --- */

/* Tallies of one user, for one log entry and so for one audit record. */
struct part {
    const struct tally *const *tallies;
    size_t count;
};

static status store_one(struct command_context *context, const struct tally *tally,
                        struct json_writer *w)
{
    const struct reader who = {tally->warehouse, tally->table, tally->user, tally->table_name};
    struct catalog_warehouse warehouse;
    struct reader_engine sum;
    bool is_due = false;
    const status found = catalog_warehouse_by_id(&context->catalog, tally->warehouse, &warehouse);
    if (found.code == STATUS_NO_SUCH_WAREHOUSE) {
        diag_reset(context->catalog.diag);
        return OK;
    }
    TRY(found);
    TRY(readers_add(&context->catalog, &who, &tally->engine, &sum, &is_due));
    if (!is_due)
        return OK;
    context->access.object_count++;
    jw_object(w);
    jw_put_str(w, "warehouse", warehouse.name);
    jw_put_str(w, "table", tally->table_name);
    reader_engine_write(&sum, w);
    jw_end(w);
    return OK;
}

static status apply_part(struct command *command, struct command_context *context)
{
    static const struct access_caller nobody = {.proof = PROOF_NONE};
    const struct part *part = command->user;
    struct catalog_context *catalog = &context->catalog;
    struct access_context *access = &context->access;
    struct buf changes = rows__buf(catalog);
    struct json_writer w;
    *access = (struct access_context){.catalog = *catalog,
                                      .caller = &nobody,
                                      .rule = access_rule(RULE_TABLE_READ),
                                      .user = part->tallies[0]->user,
                                      .objects = rows__buf(catalog)};
    json_writer_init(&w, &changes);
    jw_array(&w);
    for (size_t i = 0; i < part->count; i++)
        TRY(store_one(context, part->tallies[i], &w));
    jw_end(&w);
    access->is_enforced = access->user.size > 0 && access->object_count > 0;
    return json_parse_buf(&changes, catalog->diag, &access->changes);
}

static int by_user(const void *left, const void *right)
{
    return str_cmp((*(const struct tally *const *)left)->user,
                   (*(const struct tally *const *)right)->user);
}

static status propose(const struct reads *reads, const struct command_operation *operation,
                      void *user, struct diag *diag)
{
    const struct command command = {.operation = operation,
                                    .user = user,
                                    .options = reads->config.options,
                                    .audit = reads->config.audit};
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    const status result = proposal_run(reads->config.node, &command, &arena, diag);
    arena_deinit(&arena);
    return result;
}

static status store_all(struct reads *reads, struct tallies *taken, struct diag *diag)
{
    static const struct command_operation counted = {"READERS_COUNTED", apply_part};
    const size_t count = taken->all.count;
    const struct tally **all = ARENA_ARRAY(&taken->texts, const struct tally *, count + 1);
    size_t done = 0;
    status result = OK;
    if (all == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < count; i++)
        all[i] = hash_table_at(&taken->all, i);
    qsort((void *)all, count, sizeof(const struct tally *), by_user);
    while (done < count && is_ok(result)) {
        struct part part = {all + done, 1};
        while (done + part.count < count && part.count < AT_ONCE &&
               str_eq(all[done + part.count]->user, all[done]->user))
            part.count++;
        result = propose(reads, &counted, &part, diag);
        done += is_ok(result) ? part.count : 0;
    }
    while (done < count)
        add_tally(reads, all[done++]);
    return result;
}

status reads_store(struct reads *reads, struct diag *diag)
{
    if (!is_known(reads))
        return OK;
    pthread_mutex_lock(&reads->storing);
    struct tallies *taken = take_all(reads);
    const status result = taken == NULL ? OK : store_all(reads, taken, diag);
    pthread_mutex_unlock(&reads->storing);
    free_tallies(taken);
    return result;
}

/* --- old rows --- */

struct trimming {
    uint64_t before_ms;
    struct buf old; /* of struct tally */
};

static status note_if_old(void *user, const struct reader *reader)
{
    struct trimming *trimming = user;
    if (reader_last_ms(reader) >= trimming->before_ms ||
        BUF_COUNT(trimming->old, struct tally) == TRIMMED_MAX)
        return OK;
    const struct tally old = {reader->warehouse, reader->table,
                              arena_copy(trimming->old.arena, reader->user)};
    buf_append(&trimming->old, &old, sizeof(old));
    return OK;
}

static status apply_trimming(struct command *command, struct command_context *context)
{
    const struct trimming *trimming = command->user;
    for (size_t i = 0; i < BUF_COUNT(trimming->old, struct tally); i++) {
        const struct tally *old = &BUF_ITEMS(trimming->old, struct tally)[i];
        TRY(readers_trim(&context->catalog,
                         &(struct reader){old->warehouse, old->table, old->user}));
    }
    return OK;
}

static status trim(struct reads *reads, struct arena *arena, uint64_t now_ms, struct diag *diag)
{
    static const struct command_operation trimmed = {"READERS_TRIMMED", apply_trimming};
    struct catalog_warehouse *warehouses = NULL;
    struct kv_snapshot *snapshot = NULL;
    size_t count = 0;
    TRY(node_read_own(reads->config.node, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    struct trimming trimming = {now_ms - READERS_KEPT_MS, rows__buf(&context)};
    status result = catalog_warehouse_list(context.view, arena, diag, &warehouses, &count);
    for (size_t i = 0; i < count && is_ok(result); i++)
        result = readers_each(&context, warehouses[i].id, 0, note_if_old, &trimming);
    kv_snapshot_close(snapshot);
    TRY(result);
    return trimming.old.size == 0 ? OK : propose(reads, &trimmed, &trimming, diag);
}

/* --- the thread --- */

static status lead(void *owner, struct arena *arena, struct diag *diag)
{
    struct reads *reads = owner;
    const uint64_t now_ms = node_log_time_ms(reads->config.node);
    reads->stored_ms = reads->stored_ms == 0 ? now_ms : reads->stored_ms;
    if (now_ms < reads->stored_ms + reads->config.store_every_ms)
        return OK;
    reads->stored_ms = now_ms;
    TRY(reads_store(reads, diag));
    if (now_ms < reads->trimmed_ms + TRIM_MS || now_ms < READERS_KEPT_MS)
        return OK;
    reads->trimmed_ms = now_ms;
    return trim(reads, arena, now_ms, diag);
}

static const struct loop_kind loop_kind = {.name = "readers",
                                           .pause_ms = 1000,
                                           .lead = lead,
                                           .follow = send_to_leader,
                                           .failure_event = "readers.store.failed"};

status reads_create(struct diag *diag, struct reads **out)
{
    *out = mem_zalloc(sizeof(**out));
    if (*out == NULL)
        return NO_MEMORY(diag);
    pthread_mutex_init(&(*out)->lock, NULL);
    pthread_mutex_init(&(*out)->storing, NULL);
    arena_init(&(*out)->message, allocator_heap(), ARENA_BYTES);
    return OK;
}

status reads_start(struct reads *reads, const struct reads_config *config, struct diag *diag)
{
    reads->config = *config;
    reads->loop = (struct loop){&loop_kind, reads, config->node, config->log};
    TRY(loop_start(&reads->loop, config->env, diag));
    reads->is_started = true;
    return OK;
}

void reads_stop(struct reads *reads)
{
    struct diag diag = {.count = 0};
    struct node_status node;
    if (reads == NULL || !reads->is_started)
        return;
    background_close(&reads->loop.background);
    node_status(reads->config.node, &node);
    if (node.is_leader)
        loop_report(&reads->loop, reads_store(reads, &diag), &diag);
    send_to_leader(reads, NULL);
    for (int waited_ms = 0; atomic_load(&reads->waits) && waited_ms < LAST_WAIT_MS; waited_ms++)
        thread_pause_ms(1);
}

void reads_destroy(struct reads *reads)
{
    if (reads == NULL)
        return;
    pthread_mutex_destroy(&reads->storing);
    pthread_mutex_destroy(&reads->lock);
    arena_deinit(&reads->message);
    free_tallies(reads->tallies);
    mem_free(reads);
}
