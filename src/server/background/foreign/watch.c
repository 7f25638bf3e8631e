/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch.c - polls followed Delta and Hudi tables, and makes a task for each that is behind.
 *
 * W1  A look is one request: does the next version exist? For Hudi it is a read and a listing. A
 *     table that has not changed for an hour gets one in each SELDOM passes.
 * W2  In such a pass the table's own version must exist, too, and be the commit that was read.
 *     Else its log was cleaned or made anew between two looks. A large commit is read more seldom.
 * W3  A task that has failed for good stays for people to read. It is replaced after some minutes.
 *     A new commit of Hudi replaces it sooner, since a compaction mends the usual failure.
 */
#include "server/background/foreign/watch.h"

#include "replica/node/proposal.h"
#include "server/background/foreign/files.h"
#include "server/background/loop.h"
#include "state/catalog/delta/delta.h"

enum { TABLES_AT_ONCE = 200, SELDOM = 30, SLOTS = 4096 };
enum { IDLE_MS = 3600 * 1000, PARKED_MS = 5 * 60 * 1000 };

struct foreign_watch {
    struct env *env;
    struct node *node;
    struct stores *stores;
    const struct catalog_options *options;
    struct loop loop;
    uint64_t passes;
    size_t warehouse; /* the place in this pass */
    uint64_t after;
    struct last_task {
        uint64_t table, task;
        uint64_t mark; /* of the Hudi timeline when the task was made */
    } tasks[SLOTS];
};

struct look {
    struct foreign_watch *watch;
    struct arena *arena;
    struct diag diag;
    struct catalog_delta_table table;
    struct catalog_delta_log log;
    bool is_found, is_over;
    int64_t now_ms;
    struct last_task *last;
    uint64_t parked, made, mark;
    bool has_task;
    bool yields; /* that task is parked, and gives way to a new commit */
};

/* Holds back a new task while the table's last one is unfinished or has just failed (W3). */
static status read_last_task(struct look *look, struct kv_reader *view)
{
    struct jobs_context jobs = {.view = view, .arena = look->arena, .diag = &look->diag};
    uint64_t table = (uint64_t)look->table.warehouse.id << 48 ^ look->table.id;
    struct jobs_task task;

    look->last = &look->watch->tasks[table % SLOTS];
    if (look->last->table != table)
        *look->last = (struct last_task){table, 0};
    if (look->last->task == 0 || !is_ok(jobs_get_task(&jobs, look->last->task, &task)))
        return OK;
    look->parked = task.state == JOBS_PARKED ? task.id : 0;
    look->has_task = task.state < JOBS_DONE ||
                     (look->parked != 0 && (int64_t)task.ended_ms > look->now_ms - PARKED_MS);
    /* Tries that fail take at most a tenth of the time. */
    look->yields = look->has_task && look->parked != 0 && look->log.followed != NULL &&
                   look->log.followed->ops->is_mended_by_commits &&
                   (uint64_t)look->now_ms > task.ended_ms + 10 * (task.ended_ms - task.started_ms);
    return OK;
}

static status find_next(struct look *look, struct kv_snapshot *snapshot)
{
    struct foreign_watch *watch = look->watch;
    struct catalog_context context = {
        .view = &snapshot->reader, .arena = look->arena, .diag = &look->diag};
    struct catalog_warehouse *all = NULL;
    size_t count = 0;

    look->is_over = true;
    TRY(catalog_warehouse_list(context.view, look->arena, &look->diag, &all, &count));
    for (; watch->warehouse < count; watch->warehouse++, watch->after = 0) {
        look->table = (struct catalog_delta_table){all[watch->warehouse], watch->after};
        TRY(catalog_delta_next_followed(&context, &look->table, &look->is_found));
        if (!look->is_found)
            continue;
        look->is_over = false;
        watch->after = look->table.id;
        TRY(catalog_delta_get(&context, look->table.warehouse.id, look->table.id, &look->log));
        return read_last_task(look, context.view);
    }
    return OK;
}

/* A log that cannot be read gets a task, too: its failure tells why. */
static bool is_behind(struct look *look)
{
    struct foreign_table_files files = {.warehouse = &look->table.warehouse};
    uint64_t turn = look->watch->passes + look->table.id;
    struct format_look seen = {look->log.followed_state, turn % SELDOM != 0 ? FORMAT_NEW_COMMITS
                                                         : turn / SELDOM % SELDOM != 0
                                                             ? FORMAT_REPLACED_LOG
                                                             : FORMAT_ANY_PRICE};

    /* Idle tables are checked only in thorough passes, which saves requests (W1). */
    if (look->log.followed == NULL || (look->has_task && !look->yields) ||
        look->log.commit_count > 0 ||
        (seen.care == FORMAT_NEW_COMMITS && look->log.updated_ms < look->now_ms - IDLE_MS))
        return false;
    if (!is_ok(stores_get(look->watch->stores, files.warehouse, &look->diag, &files.all.store)))
        return !look->has_task;
    status result =
        foreign_table_files_open(&files, look->watch->env, look->log.location, &look->diag);
    if (is_ok(result))
        result =
            look->log.followed->ops->is_behind(&files.all.base, &seen, look->arena, &look->diag);
    seen.is_behind |= !is_ok(foreign_files_close(&files.all, result, &look->diag));
    look->mark = seen.mark;
    return seen.is_behind && (!look->has_task || look->mark != look->last->mark);
}

static status submit(struct command *command, struct command_context *context)
{
    struct look *look = command->user;
    const struct catalog_commit table = {look->table.warehouse.name, look->table.ident};
    struct jobs_task task;

    if (look->parked != 0 && !is_ok(jobs_forget(&context->jobs, look->parked)))
        diag_reset(context->jobs.diag);
    TRY(command_submit_delta(&context->jobs, look->log.followed->follow_kind, &table, 0, &task));
    look->made = task.id;
    return OK;
}

static const struct command_operation submit_follow = {"DELTA_FOLLOW", submit};

/* False: the pass is over. */
static bool look_at_next(struct foreign_watch *watch, struct arena *arena)
{
    struct look look = {watch, arena,
                        .now_ms = (int64_t)(watch->env->ops->wall_ns(watch->env) / 1000000)};
    const struct command command = {
        .operation = &submit_follow, .user = &look, .options = watch->options};
    struct kv_snapshot *snapshot = NULL;

    if (!is_ok(node_read_own(watch->node, &look.diag, &snapshot)))
        return false;
    status found = find_next(&look, snapshot);
    kv_snapshot_close(snapshot);
    if (look.is_over) {
        watch->passes++;
        watch->warehouse = watch->after = 0;
    } else if (is_ok(found) && is_behind(&look) &&
               is_ok(proposal_run(watch->node, &command, arena, &look.diag))) {
        look.last->task = look.made;
        look.last->mark = look.mark;
    }
    return !look.is_over;
}

static status lead(void *owner, struct arena *arena, struct diag *diag)
{
    struct foreign_watch *watch = owner;
    (void)diag;
    for (int i = 0;
         i < TABLES_AT_ONCE && loop_may_go_on(&watch->loop) && look_at_next(watch, arena); i++)
        arena_rewind(arena, 1 << 16);
    return OK;
}

static const struct loop_kind loop_kind = {.name = "follow-watch", .pause_ms = 1000, .lead = lead};

status foreign_watch_open(struct env *env, struct node *node, struct stores *stores,
                          const struct catalog_options *options, struct diag *diag,
                          struct foreign_watch **out)
{
    struct foreign_watch *watch = mem_zalloc(sizeof(*watch));

    if (watch == NULL)
        return NO_MEMORY(diag);
    watch->env = env;
    watch->node = node;
    watch->stores = stores;
    watch->options = options;
    watch->loop = (struct loop){&loop_kind, watch, node};
    status result = loop_start(&watch->loop, env, diag);
    if (is_ok(result))
        *out = watch;
    else
        mem_free(watch);
    return result;
}

void foreign_watch_close(struct foreign_watch *watch)
{
    if (watch == NULL)
        return;
    background_close(&watch->loop.background);
    mem_free(watch);
}
