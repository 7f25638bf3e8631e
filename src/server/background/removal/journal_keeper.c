/* SPDX-License-Identifier: Apache-2.0 */
/*
 * journal_keeper.c - see journal_keeper.h.
 */
#include "server/background/removal/journal_keeper.h"

#include "io/env/background.h"
#include "server/background/removal/journal.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/removal/screen.h"

enum { ARENA_BYTES = 256 << 20 };
static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;
static const uint64_t pause_ns = UINT64_C(600) * 1000000000;

struct journal_keeper {
    const struct ownership_config *config;
    struct ownership *ownership;
    struct background background;
    uint64_t trimmed_ms; /* by the log's clock */
};

struct warehouse_journal {
    uint32_t id;
    struct journal journal;
};

/* Appends the warehouses that have a marker. The others have no journal. */
static status list_journals(const struct journal_keeper *keeper, struct catalog_context *context,
                            struct buf *out)
{
    struct catalog_warehouse *all = NULL;
    size_t count = 0;
    TRY(catalog_warehouse_list(context->view, context->arena, context->diag, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct warehouse_journal each = {all[i].id};
        struct owner_row owner;
        TRY(owner_get(context, &all[i], &owner));
        each.journal.root = arena_copy(context->arena, all[i].location);
        if (owner.counter > 0 && owner.doubt == OWNER_SURE && each.journal.root.data != NULL &&
            is_ok(stores_get(keeper->config->stores, &all[i], NULL, &each.journal.store)))
            buf_append(out, &each, sizeof(each));
    }
    return buf_finish(out, "the journals", context->diag);
}

static void trim(struct journal_keeper *keeper, const struct warehouse_journal *each)
{
    struct diag diag = {.count = 0};
    status result = ownership_prove(keeper->ownership, each->id, &diag);
    if (is_ok(result))
        result = journal_trim(each->journal, keeper->trimmed_ms - DELETION_MEMORY_MS, &diag);
    if (!is_ok(result) && result.code != STATUS_NOT_OWNER)
        LOG(keeper->config->log, WARN, "journal.trim.failed",
            "old entries of the journal of deletions stay until tomorrow",
            TEXT("warehouse", each->journal.root), CSTR("why", diag_message(&diag, result.code)));
}

static void trim_all(struct journal_keeper *keeper)
{
    struct kv_snapshot *snapshot = NULL;
    struct diag diag = {.count = 0};
    struct arena arena;
    struct buf all;
    if (!is_ok(node_read_own(keeper->config->node, &diag, &snapshot)))
        return;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    buf_init(&all, &arena, SIZE_MAX);
    struct catalog_context context = {.view = &snapshot->reader, .arena = &arena, .diag = &diag};
    bool is_listed = is_ok(list_journals(keeper, &context, &all));
    kv_snapshot_close(snapshot);
    for (size_t i = 0; is_listed && i < BUF_COUNT(all, struct warehouse_journal) &&
                       !background_is_stopping(&keeper->background);
         i++)
        trim(keeper, &BUF_ITEMS(all, struct warehouse_journal)[i]);
    arena_deinit(&arena);
}

static void *keeper_main(void *argument)
{
    struct journal_keeper *keeper = argument;
    while (background_pause(&keeper->background, pause_ns)) {
        uint64_t now_ms = node_log_time_ms(keeper->config->node);
        if (!node_is_leader(keeper->config->node) || now_ms < keeper->trimmed_ms + day_ms ||
            now_ms < DELETION_MEMORY_MS)
            continue;
        keeper->trimmed_ms = now_ms;
        trim_all(keeper);
    }
    return NULL;
}

status journal_keeper_open(const struct ownership_config *config, struct ownership *ownership,
                           struct diag *diag, struct journal_keeper **out)
{
    struct journal_keeper *keeper = mem_zalloc(sizeof(*keeper));
    if (keeper == NULL)
        return FAIL(diag, NOMEM, "could not start the trimming of journals");
    keeper->config = config;
    keeper->ownership = ownership;
    status result = background_start(&keeper->background, config->env, keeper_main, keeper,
                                     "journal-trim", diag);
    if (!is_ok(result)) {
        mem_free(keeper);
        return result;
    }
    *out = keeper;
    return OK;
}

void journal_keeper_close(struct journal_keeper *keeper)
{
    if (keeper == NULL)
        return;
    background_close(&keeper->background);
    mem_free(keeper);
}
