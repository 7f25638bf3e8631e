/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loads.c - counts loads and scans, and sends them to the leader. A message is MARK, and for each
 * table the six numbers of struct count as varints. Or it is SCANS_MARK and the counts of scans.h.
 */
#include "server/background/meter/loads.h"

#include "base/hash_table.h"
#include "replica/node/proposal.h"
#include "server/background/meter/scans.h"
#include "state/catalog/removal/holdings.h"

#include <pthread.h>
#include <stdatomic.h>

#define MARK STR("\377loads") /* no forwarded request begins so */
#define SCANS_MARK STR("\377scans")

enum { TABLES_MAX = 3 << 19, AT_ONCE = 200, ARENA_BYTES = 256 << 20 };
static const uint64_t NUMBER_MAX = UINT64_C(1) << 56;
static const uint64_t PATIENCE_NS = UINT64_C(5000000000);

struct count {
    struct usage_resource table;
    struct load_counts counts;
};
/* A part of the counts, for one log entry. */
struct counts {
    const struct hash_table *all;
    size_t first, end;
};

struct loads {
    pthread_mutex_t lock;
    struct hash_table counts; /* struct count, by table */
    struct hash_table scans;  /* struct reader_scans */
    bool has_sent_scans;      /* The two kinds of messages take turns. */
    struct node_forward forward;
    struct arena message;
    struct diag diag;
    atomic_bool waits;
};

static struct hash_table no_counts(void)
{
    return (struct hash_table){.allocator = allocator_heap(), .item_bytes = sizeof(struct count)};
}

status loads_create(struct diag *diag, struct loads **out)
{
    *out = mem_zalloc(sizeof(**out));
    if (*out == NULL)
        return FAIL(diag, NOMEM, "could not allocate the counts of loads");
    (*out)->counts = no_counts();
    (*out)->scans = scans_none();
    pthread_mutex_init(&(*out)->lock, NULL);
    arena_init(&(*out)->message, allocator_heap(), ARENA_BYTES);
    return OK;
}

void loads_destroy(struct loads *loads)
{
    if (loads == NULL)
        return;
    pthread_mutex_destroy(&loads->lock);
    arena_deinit(&loads->message);
    hash_table_deinit(&loads->counts);
    hash_table_deinit(&loads->scans);
    mem_free(loads);
}

/* --- counting --- */

static void add(uint64_t *to, uint64_t more)
{
    *to = u64_min(*to + u64_min(more, NUMBER_MAX), NUMBER_MAX);
}

void loads_note(struct loads *loads, struct usage_resource table, struct load_counts counts)
{
    struct count *slot = NULL;
    if (table.id == 0 || counts.loads + counts.scans == 0)
        return;
    pthread_mutex_lock(&loads->lock);
    if (loads->counts.count < TABLES_MAX &&
        is_ok(hash_table_add(&loads->counts, (struct hash128){table.id, table.warehouse}, NULL,
                             &slot, NULL))) {
        slot->table = table;
        add(&slot->counts.loads, counts.loads);
        add(&slot->counts.scans, counts.scans);
        add(&slot->counts.files, counts.files);
        add(&slot->counts.bytes, counts.bytes);
    }
    pthread_mutex_unlock(&loads->lock);
}

void loads_note_scan(struct loads *loads, struct usage_resource table, struct str user,
                     const struct workload_shape *scan)
{
    uint64_t reader = (uint32_t)hash128(user, table.id).low | 1U;
    pthread_mutex_lock(&loads->lock);
    struct reader_scans *item = scans_of(&loads->scans, table, reader);
    if (item != NULL)
        workload_count(&item->reader, scan);
    pthread_mutex_unlock(&loads->lock);
}

void loads_note_conflict(struct loads *loads, struct usage_resource table)
{
    pthread_mutex_lock(&loads->lock);
    struct reader_scans *item = scans_of(&loads->scans, table, 0);
    if (item != NULL)
        item->conflicts++;
    pthread_mutex_unlock(&loads->lock);
}

static uint64_t counter_of(const struct json *report, const char *name)
{
    uint64_t value = json_u64_or(json_get(json_get(report, "metrics"), name), "value", 0);
    return u64_min(value, NUMBER_MAX);
}

struct load_counts loads_of_report(const struct json *report)
{
    struct str type = STR("");
    if (!json_as_str(json_get(report, "report-type"), &type) || !str_is(type, "scan-report"))
        return (struct load_counts){.loads = 0};
    return (struct load_counts){.scans = 1,
                                .files = counter_of(report, "result-data-files") +
                                         counter_of(report, "result-delete-files"),
                                .bytes = counter_of(report, "total-file-size-in-bytes") +
                                         counter_of(report, "total-delete-file-size-in-bytes")};
}

/* Leaves the counts empty. The caller frees the table. */
static struct hash_table take(struct loads *loads, struct hash_table *counts)
{
    pthread_mutex_lock(&loads->lock);
    struct hash_table taken = *counts;
    *counts = (struct hash_table){.allocator = taken.allocator, .item_bytes = taken.item_bytes};
    pthread_mutex_unlock(&loads->lock);
    return taken;
}

/* --- from a follower to the leader --- */

static void sent(struct node_forward *forward, status result, struct str reply)
{
    (void)result;
    (void)reply;
    atomic_store(&CONTAINER_OF(forward, struct loads, forward)->waits, false);
}

static bool write_counts(struct loads *loads, struct buf *message)
{
    struct hash_table taken = take(loads, &loads->counts);
    buf_str(message, MARK);
    for (size_t index = 0; index < taken.count; index++) {
        const struct count *at = hash_table_at(&taken, index);
        const uint64_t numbers[] = {at->table.warehouse, at->table.id,     at->counts.loads,
                                    at->counts.scans,    at->counts.files, at->counts.bytes};
        for (size_t i = 0; i < COUNTOF(numbers); i++)
            buf_varint(message, numbers[i]);
    }
    hash_table_deinit(&taken);
    return message->size > MARK.size;
}

static bool write_scans(struct loads *loads, struct buf *message)
{
    struct hash_table taken = take(loads, &loads->scans);
    buf_str(message, SCANS_MARK);
    scans_encode(&taken, message);
    hash_table_deinit(&taken);
    return message->size > SCANS_MARK.size;
}

void loads_send(struct loads *loads, struct node *node, uint64_t now_ns)
{
    struct buf message;
    bool has_news = false;
    if (atomic_load(&loads->waits))
        return;
    arena_reset(&loads->message);
    for (int turn = 0; turn < 2 && !has_news; turn++) {
        buf_init(&message, &loads->message, SIZE_MAX);
        loads->has_sent_scans = !loads->has_sent_scans;
        has_news = (loads->has_sent_scans ? write_scans : write_counts)(loads, &message);
    }
    if (!has_news || message.failed != STATUS_OK)
        return;
    diag_reset(&loads->diag);
    loads->forward = (struct node_forward){.bytes = buf_view(&message),
                                           .deadline_ns = now_ns + PATIENCE_NS,
                                           .done = sent,
                                           .diag = &loads->diag};
    atomic_store(&loads->waits, true);
    node_forward_submit(node, &loads->forward);
}

bool loads_hear(struct loads *loads, struct node *node, uint64_t from, uint64_t id,
                struct str bytes)
{
    if (str_starts(bytes, SCANS_MARK)) {
        pthread_mutex_lock(&loads->lock);
        scans_decode(&loads->scans, str_from_pos(bytes, SCANS_MARK.size));
        pthread_mutex_unlock(&loads->lock);
        node_reply(node, from, id, OK, STR(""));
        return true;
    }
    if (!str_starts(bytes, MARK))
        return false;
    for (struct cursor in = cursor_of(str_from_pos(bytes, MARK.size));
         cursor_left(&in) > 0 && !in.failed;) {
        uint64_t numbers[6];
        for (size_t i = 0; i < COUNTOF(numbers); i++)
            numbers[i] = cursor_varint(&in);
        if (!in.failed)
            loads_note(loads, (struct usage_resource){(uint32_t)numbers[0], numbers[1]},
                       (struct load_counts){numbers[2], numbers[3], numbers[4], numbers[5]});
    }
    node_reply(node, from, id, OK, STR(""));
    return true;
}

/* --- into the meters --- */

static status apply_counts(struct command *command, struct command_context *context)
{
    const struct counts *some = command->user;
    for (size_t i = some->first; i < some->end; i++) {
        const struct count *at = hash_table_at(some->all, i);
        const struct usage_day sums = {.loads = at->counts.loads,
                                       .scans = at->counts.scans,
                                       .scanned_files = at->counts.files,
                                       .scanned_bytes = at->counts.bytes};
        struct catalog_holding table;
        TRY(catalog_holding_get(&context->catalog, at->table.warehouse, at->table.id, &table));
        if (table.standing == CATALOG_NAMED)
            TRY(usage_add(&context->catalog, at->table, STR(""), &sums));
        if (table.standing == CATALOG_NAMED && !table.is_hive)
            TRY(workload_add(&context->catalog, at->table.warehouse, at->table.id,
                             &(struct workload_news){.loads = at->counts.loads}));
    }
    return OK;
}

static const struct command_operation counted = {"METERS_COUNTED", apply_counts};

status loads_store_scans(struct loads *loads, struct node *node,
                         const struct catalog_options *options, struct diag *diag)
{
    struct hash_table taken = take(loads, &loads->scans);
    status result = scans_store(&taken, node, options, diag);
    hash_table_deinit(&taken);
    return result;
}

status loads_store(struct loads *loads, struct node *node, const struct catalog_options *options,
                   struct diag *diag)
{
    TRY(loads_store_scans(loads, node, options, diag));
    struct hash_table taken = take(loads, &loads->counts);
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    for (size_t at = 0; at < taken.count && is_ok(result); at += AT_ONCE) {
        struct counts some = {&taken, at, u64_min(taken.count, at + AT_ONCE)};
        const struct command command = {.operation = &counted, .user = &some, .options = options};
        arena_rewind(&arena, 1 << 20);
        result = proposal_run(node, &command, &arena, diag);
    }
    arena_deinit(&arena);
    hash_table_deinit(&taken);
    return result;
}
