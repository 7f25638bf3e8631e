/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance.c - checks tables that have changed, one by one.
 *
 * C1  For a commit this costs a hash of the table's name and a look into a small table of notes.
 *     If hundreds of tables change at once, a note may be lost. The daily walk finds that table, or
 *     its next commit notes it again.
 * C2  The log entry that makes the tasks checks again what is due, and stores the decision. So a
 *     new leader does not decide again, and no task is made twice.
 * C3  If a table needs work that no worker of this version can do, nothing is decided.
 * C4  Older versions parked a task at its first failure, and the table's marks say that its work is
 *     done. A new leader removes such tasks and takes their marks back, before its first walk. It
 *     does not retry them: the table's properties and policies may have changed since.
 *
 * Look again for facts: The true totals of an append are recorded a moment after its commit. Until
 *     then the table keeps its note, but only for some rounds, since it may never get them.
 */
#include "server/background/maintenance.h"

#include "base/hash.h"
#include "replica/node/proposal.h"
#include "server/background/compaction_worth.h"
#include "server/background/loop.h"
#include "server/background/scheduler/catalog_work.h"
#include "state/catalog/administration.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/owner.h"
#include "state/jobs/kinds.h"
#include "state/jobs/names.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <time.h>

enum { SLOTS = 1024, PROBES_MAX = 32, TABLES_AT_ONCE = 100, INPUT_BYTES = 8192 };
enum { TASKS_AT_ONCE = 256, LOOKS_MAX = 15 };
static const uint64_t first_walk_ns = UINT64_C(60000000000);
static const uint64_t day_ns = UINT64_C(86400) * 1000000000;

struct slot {
    atomic_uint_least64_t hash; /* of the name; 0: free */
    struct str input;           /* {"warehouse":...,"namespace":[...],"table":...}; from the heap */
    unsigned looks;             /* that have found no facts */
};

struct maintenance {
    struct env *env;
    struct node *node;
    const struct catalog_options *options;
    struct log *log;
    uint64_t walk_at_ns; /* when the next walk over all tables begins; 0: this node does not lead */
    bool has_reopened;   /* C4, since this node leads */
    size_t walk_warehouse;
    struct str walk_after; /* where the walk continues in it; the text is in walk_text */
    char walk_text[512];
    struct loop loop;
    struct slot slots[SLOTS];
};

/* --- notes --- */

/* NULL: the table has a note already, or its note is dropped for lack of room (C1). */
static struct slot *free_slot(struct maintenance *maintenance, uint64_t hash)
{
    for (size_t i = 0; i < PROBES_MAX; i++) {
        struct slot *slot = &maintenance->slots[(hash / 2 + i) % SLOTS];
        uint64_t there = atomic_load(&slot->hash);
        if (there == 0 || there == hash)
            return there == 0 ? slot : NULL;
    }
    return NULL;
}

static void note(struct maintenance *maintenance, struct str warehouse,
                 const struct catalog_ident *ident, unsigned looks)
{
    struct arena arena;
    struct buf input;
    uint64_t hash = command_table_hash(warehouse, ident);
    if (free_slot(maintenance, hash) == NULL)
        return;
    arena_init(&arena, allocator_heap(), INPUT_BYTES * 4);
    buf_init(&input, &arena, INPUT_BYTES);
    command_write_table(&input, warehouse, ident);
    char *text = input.failed == STATUS_OK ? mem_alloc(input.size) : NULL;
    pthread_mutex_lock(&maintenance->loop.background.lock);
    struct slot *slot = free_slot(maintenance, hash);
    if (text != NULL && slot != NULL) {
        memcpy(text, input.data, input.size);
        slot->input = (struct str){text, input.size};
        slot->looks = looks;
        atomic_store(&slot->hash, hash);
        text = NULL;
    }
    pthread_mutex_unlock(&maintenance->loop.background.lock);
    mem_free(text);
    arena_deinit(&arena);
}

void maintenance_note(struct maintenance *maintenance, const struct catalog_commit *commit)
{
    if (maintenance != NULL)
        note(maintenance, commit->warehouse, &commit->ident, 0);
}

status maintenance_keep_result(struct catalog_context *catalog, struct jobs_context *jobs,
                               uint64_t id, struct catalog_commit *out)
{
    const struct json *input = NULL, *result = NULL;
    struct jobs_task task;
    TRY(jobs_get_task(jobs, id, &task));
    bool is_advice = str_is(task.work.kind, jobs_kind_name(JOBS_KIND_LAYOUT));
    if ((!is_advice && !str_is(task.work.kind, jobs_kind_name(JOBS_KIND_COMPACT))) ||
        !is_ok(json_parse_document(catalog->arena, task.work.input, NULL, &input)) ||
        !is_ok(json_parse_document(catalog->arena, task.result, NULL, &result)) ||
        !is_ok(catalog_ident_read(input, "table", "a task", catalog->arena, NULL, &out->ident)))
        return OK;
    out->warehouse = json_text(input, "warehouse");
    return is_advice ? table_layout_advised(catalog, input, result,
                                            !jobs_name_is_reserved(task.work.unique))
                     : OK;
}

/* --- one table --- */

struct visit {
    struct maintenance *maintenance;
    struct str warehouse;
    struct catalog_ident ident;
    struct maintenance_needs needs;
    struct jobs_task made[MAINTENANCE_KINDS];
};

static struct catalog_context context_of(const struct visit *visit, struct kv_reader *view,
                                         struct arena *arena, hlc_stamp stamp, struct diag *diag)
{
    return (struct catalog_context){.view = view,
                                    .arena = arena,
                                    .stamp = stamp,
                                    .options = visit->maintenance->options,
                                    .diag = diag};
}

static const struct json *parsed(struct arena *arena, struct str text)
{
    struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    return text.size > 0 && is_ok(json_parse(arena, text, &limits, NULL, &value)) ? value : NULL;
}

static status read_outcome(struct catalog_context *context, uint64_t id,
                           struct maintenance_outcome *out)
{
    struct jobs_context jobs = {
        .view = context->view, .arena = context->arena, .diag = context->diag};
    struct jobs_task task;
    status found = jobs_get_task(&jobs, id, &task);
    *out = (struct maintenance_outcome){.has_ended = true};
    if (found.code == STATUS_NOT_FOUND) {
        diag_reset(context->diag);
        return OK;
    }
    TRY(found);
    *out = (struct maintenance_outcome){.has_ended = task.state >= JOBS_DONE,
                                        .is_done = task.state == JOBS_DONE,
                                        .is_parked = task.state == JOBS_PARKED,
                                        .ended_ms = task.ended_ms,
                                        .result = parsed(context->arena, task.result),
                                        .checkpoint = parsed(context->arena, task.checkpoint)};
    return OK;
}

status maintenance_find(struct catalog_context *context, struct str warehouse,
                        const struct catalog_ident *ident, struct maintenance_needs *out)
{
    TRY(catalog_maintenance_find(context, warehouse, ident, read_outcome, out));
    return compaction_hold_back(context, warehouse, out);
}

static status submit(struct visit *visit, enum maintenance_kind kind, struct jobs_context *jobs)
{
    const struct maintenance_needs *needs = &visit->needs;
    struct str name = str_from(maintenance_kind_name(kind));
    struct buf input;
    buf_init(&input, jobs->arena, INPUT_BYTES);
    command_write_table(&input, visit->warehouse, &visit->ident);
    if (needs->advice[kind].options.size >
        2) { /* adds the options' members to those of the input */
        input.size--;
        buf_byte(&input, ',');
        buf_str(&input, str_from_pos(needs->advice[kind].options, 1));
    }
    TRY(buf_finish(&input, "the input of a task", jobs->diag));
    struct jobs_work work = {
        .kind = name,
        .queue = str_from(jobs_kind_queue(name)),
        .band = JOBS_MAINTENANCE,
        .input = buf_view(&input),
        .owner = {needs->advice[kind].owner.user, needs->advice[kind].owner.facts},
        .unique = arena_printf(jobs->arena, "%s:%u:%" PRIu64, name.data, (unsigned)needs->warehouse,
                               needs->table)};
    TRY(jobs_name_reserve(jobs, &work.unique));
    return jobs_submit(jobs, &work, 0, &visit->made[kind]);
}

/* A stream gets such a task every few seconds, and tasks are kept for a week. */
static status forget_early(struct jobs_context *jobs, uint64_t id)
{
    struct jobs_task task;
    status found = jobs_get_task(jobs, id, &task);
    if (found.code != STATUS_NOT_FOUND)
        return is_ok(found) && task.state == JOBS_DONE ? jobs_forget(jobs, id) : found;
    diag_reset(jobs->diag);
    return OK;
}

/* Checks again what is due in the log entry that makes the tasks, so none is made twice (C2). */
static status decide(struct command *command, struct command_context *context)
{
    struct visit *visit = command->user;
    memset(visit->made, 0, sizeof visit->made);
    TRY(maintenance_find(&context->catalog, visit->warehouse, &visit->ident, &visit->needs));
    for (int kind = 0; kind < MAINTENANCE_KINDS; kind++)
        if (visit->needs.advice[kind].is_due)
            TRY(submit(visit, (enum maintenance_kind)kind, &context->jobs));
    const struct jobs_task *compaction = &visit->made[MAINTENANCE_COMPACT];
    if (compaction->id != 0 && visit->needs.marks.parked != 0) /* they would pile up */
        TRY(jobs_forget(&context->jobs, visit->needs.marks.parked));
    if (compaction->id != 0 && visit->needs.marks.early_task != 0 &&
        visit->needs.marks.early_task != visit->needs.marks.parked)
        TRY(forget_early(&context->jobs, visit->needs.marks.early_task));
    if (compaction->id != 0)
        catalog_maintenance_made(&visit->needs, compaction->id, compaction->attempt > 0);
    return visit->needs.has_new_marks ? catalog_maintenance_decide(&context->catalog, &visit->needs)
                                      : OK;
}

static const struct command_operation maintenance_decide = {"MAINTENANCE_DECIDE", decide};

static void log_tasks(const struct visit *visit)
{
    for (int kind = 0; kind < MAINTENANCE_KINDS; kind++)
        if (visit->made[kind].id != 0)
            LOG(visit->maintenance->log, INFO, "table.care", "a table needs maintenance",
                CSTR("kind", maintenance_kind_name((enum maintenance_kind)kind)),
                TEXT("table", visit->ident.name), U64("task", visit->made[kind].id),
                TEXT("why", visit->needs.advice[kind].why));
}

static bool is_any_due(const struct maintenance_needs *needs)
{
    bool due = needs->has_new_marks;
    for (int kind = 0; kind < MAINTENANCE_KINDS; kind++) {
        if (!needs->advice[kind].is_due)
            continue;
        /* Decide nothing if the table needs work that no worker of this version can do (C3). */
        if (jobs_kind_queue(str_from(maintenance_kind_name((enum maintenance_kind)kind))) == NULL)
            return false;
        due = true;
    }
    return due;
}

/* The marks stay as they are, so the work is due after a take-over. */
static bool is_owned(struct catalog_context *context, const struct maintenance_needs *needs)
{
    struct catalog_warehouse warehouse;
    return is_ok(catalog_warehouse_by_id(context, needs->warehouse, &warehouse)) &&
           warehouse.role == ROLE_WRITABLE &&
           is_ok(owner_check(context, &warehouse, needs->table, "Maintenance"));
}

/* Checks the state first: most tables need nothing, and then nothing is written. */
static status visit_table(struct maintenance *maintenance, struct str warehouse,
                          const struct catalog_ident *ident, unsigned looks, struct arena *arena,
                          struct diag *diag)
{
    struct visit visit = {.maintenance = maintenance, .warehouse = warehouse, .ident = *ident};
    const struct command command = {
        .operation = &maintenance_decide, .user = &visit, .options = maintenance->options};
    struct kv_snapshot *snapshot;
    TRY(node_read_own(maintenance->node, diag, &snapshot));
    struct catalog_context context =
        context_of(&visit, &snapshot->reader, arena, snapshot->meta.stamp, diag);
    status looked = maintenance_find(&context, warehouse, ident, &visit.needs);
    bool is_due = is_ok(looked) && is_any_due(&visit.needs) && is_owned(&context, &visit.needs);
    kv_snapshot_close(snapshot);
    if (visit.needs.lacks_facts && !visit.needs.is_off && looks < LOOKS_MAX)
        note(maintenance, warehouse, ident, looks + 1);
    if (!is_due)
        return looked;
    TRY(proposal_run(maintenance->node, &command, arena, diag));
    log_tasks(&visit);
    return OK;
}

/* --- those that have changed --- */

static status visit_noted(struct maintenance *maintenance, struct str input, unsigned looks,
                          struct arena *arena, struct diag *diag)
{
    struct json_limits limits = json_limits_request();
    const struct json *json;
    struct catalog_ident ident = {.level_count = 0};
    TRY(json_parse(arena, input, &limits, diag, &json));
    TRY(catalog_ident_read(json, "table", "a note", arena, diag, &ident));
    struct str warehouse = json_text(json, "warehouse");
    return visit_table(maintenance, warehouse, &ident, looks, arena, diag);
}

static struct str take_note(struct maintenance *maintenance, struct slot *slot, unsigned *out_looks)
{
    struct str input = {NULL, 0};
    if (atomic_load(&slot->hash) == 0)
        return input;
    pthread_mutex_lock(&maintenance->loop.background.lock);
    input = slot->input;
    *out_looks = slot->looks;
    slot->input = (struct str){NULL, 0};
    atomic_store(&slot->hash, 0); /* later commits make a new note */
    pthread_mutex_unlock(&maintenance->loop.background.lock);
    return input;
}

static void visit_all_noted(struct maintenance *maintenance, struct arena *arena)
{
    for (size_t i = 0; i < SLOTS && loop_may_go_on(&maintenance->loop); i++) {
        struct diag diag = {.count = 0};
        unsigned looks = 0;
        struct str input = take_note(maintenance, &maintenance->slots[i], &looks);
        if (input.data == NULL)
            continue;
        arena_rewind(arena, 1 << 20);
        /* A table that cannot be checked now is noted again with its next commit. */
        (void)is_ok(visit_noted(maintenance, input, looks, arena, &diag));
        mem_free((char *)(uintptr_t)input.data);
    }
}

/* --- those whose tasks were parked too early (C4) --- */

/* The task's unique name has the table's id (submit), which stays when the table is renamed. */
static status apply_reopen(struct command *command, struct command_context *context)
{
    const struct jobs_task *task = command->user;
    struct str rest = task->work.unique;
    struct str word;
    uint64_t warehouse = 0;
    uint64_t table = 0;
    bool has_ids = str_split(&rest, ':', &word) && str_split(&rest, ':', &word) &&
                   str_to_u64(word, &warehouse) && str_to_u64(rest, &table);
    for (int kind = 0; kind < MAINTENANCE_KINDS && has_ids; kind++)
        if (str_is(task->work.kind, maintenance_kind_name((enum maintenance_kind)kind)))
            TRY(catalog_maintenance_reopen(&context->catalog, (uint32_t)warehouse, table,
                                           (enum maintenance_kind)kind));
    return jobs_forget(&context->jobs, task->id);
}

static const struct command_operation maintenance_reopen = {"MAINTENANCE_REOPEN", apply_reopen};

static status reopen_some(struct maintenance *maintenance, uint64_t *after, struct arena *arena,
                          struct diag *diag)
{
    struct kv_snapshot *snapshot;
    struct jobs_task *tasks = NULL;
    size_t count = 0;
    TRY(node_read_own(maintenance->node, diag, &snapshot));
    struct jobs_context jobs = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    status listed = jobs_list_parked_early(&jobs, after, TASKS_AT_ONCE, &tasks, &count);
    kv_snapshot_close(snapshot);
    TRY(listed);
    for (size_t i = 0; i < count; i++) {
        const struct command command = {
            .operation = &maintenance_reopen, .user = &tasks[i], .options = maintenance->options};
        TRY(proposal_run(maintenance->node, &command, arena, diag));
        LOG(maintenance->log, INFO, "maintenance.reopened",
            "removed a task that was parked at its first failure; its table is checked again",
            U64("task", tasks[i].id), TEXT("kind", tasks[i].work.kind),
            TEXT("why", tasks[i].error));
    }
    return OK;
}

/* False: it is tried again in the next round. */
static bool reopen_all(struct maintenance *maintenance, struct arena *arena)
{
    uint64_t after = 0;
    do {
        struct diag diag = {.count = 0};
        arena_rewind(arena, 1 << 20);
        if (!loop_may_go_on(&maintenance->loop) ||
            !is_ok(reopen_some(maintenance, &after, arena, &diag)))
            return false;
    } while (after != 0);
    return true;
}

/* --- all others, once a day --- */

static status list_some(struct maintenance *maintenance, struct arena *arena, struct diag *diag,
                        struct str *out_warehouse, struct catalog_ident **out, size_t *out_count)
{
    struct kv_snapshot *snapshot;
    struct catalog_warehouse *all = NULL;
    struct str after = {"", 0};
    size_t count = 0;
    *out_count = 0;
    TRY(node_read_own(maintenance->node, diag, &snapshot));
    struct visit visit = {.maintenance = maintenance};
    struct catalog_context context =
        context_of(&visit, &snapshot->reader, arena, snapshot->meta.stamp, diag);
    status result = catalog_warehouse_list(&snapshot->reader, arena, diag, &all, &count);
    bool is_over = maintenance->walk_warehouse >= count;
    if (is_ok(result) && !is_over) {
        *out_warehouse = arena_copy(arena, all[maintenance->walk_warehouse].name);
        result = catalog_tables_walk(&context, *out_warehouse, maintenance->walk_after,
                                     TABLES_AT_ONCE, out, out_count, &after);
    }
    /* If a name is too long for walk_text, the walk ends early for this warehouse. The next walk
     * starts from the beginning. */
    maintenance->walk_after = (struct str){
        maintenance->walk_text, after.size < sizeof maintenance->walk_text ? after.size : 0};
    memcpy(maintenance->walk_text, after.data, maintenance->walk_after.size);
    if (maintenance->walk_after.size == 0)
        maintenance->walk_warehouse++;
    if (is_over) {
        maintenance->walk_warehouse = 0;
        maintenance->walk_at_ns = maintenance->env->ops->monotonic_ns(maintenance->env) + day_ns;
    }
    kv_snapshot_close(snapshot);
    return result;
}

static void walk_on(struct maintenance *maintenance, struct arena *arena)
{
    uint64_t now = maintenance->env->ops->monotonic_ns(maintenance->env);
    struct diag diag = {.count = 0};
    struct str warehouse = {"", 0};
    struct catalog_ident *tables = NULL;
    size_t count = 0;
    if (maintenance->walk_at_ns == 0) /* a new leader checks all tables, after a minute */
        maintenance->walk_at_ns = now + first_walk_ns;
    if (now < maintenance->walk_at_ns)
        return;
    arena_rewind(arena, 1 << 20);
    if (!is_ok(list_some(maintenance, arena, &diag, &warehouse, &tables, &count)))
        return;
    for (size_t i = 0; i < count && loop_may_go_on(&maintenance->loop); i++) {
        diag_reset(&diag);
        (void)is_ok(visit_table(maintenance, warehouse, &tables[i], LOOKS_MAX, arena, &diag));
    }
}

/* --- the thread --- */

static status lead(void *owner, struct arena *arena, struct diag *diag)
{
    struct maintenance *maintenance = owner;
    (void)diag;
    if (!maintenance->has_reopened)
        maintenance->has_reopened = reopen_all(maintenance, arena);
    visit_all_noted(maintenance, arena);
    walk_on(maintenance, arena);
    return OK;
}

static void follow(void *owner, struct arena *arena)
{
    struct maintenance *maintenance = owner;
    (void)arena;
    maintenance->walk_at_ns = 0;
    maintenance->has_reopened = false;
}

static const struct loop_kind loop_kind = {
    .name = "maintenance", .pause_ms = 1000, .lead = lead, .follow = follow};

status maintenance_open(struct env *env, struct node *node, const struct catalog_options *options,
                        struct log *log, struct diag *diag, struct maintenance **out)
{
    struct maintenance *maintenance = mem_zalloc(sizeof *maintenance);
    if (maintenance == NULL)
        return NO_MEMORY(diag);
    maintenance->env = env;
    maintenance->node = node;
    maintenance->options = options;
    maintenance->log = log;
    maintenance->walk_after = STR("");
    maintenance->loop = (struct loop){&loop_kind, maintenance, node};
    status result = loop_start(&maintenance->loop, env, diag);
    if (!is_ok(result)) {
        mem_free(maintenance);
        return result;
    }
    *out = maintenance;
    return OK;
}

void maintenance_close(struct maintenance *maintenance)
{
    if (maintenance == NULL)
        return;
    background_close(&maintenance->loop.background);
    for (size_t i = 0; i < SLOTS; i++)
        mem_free((char *)(uintptr_t)maintenance->slots[i].input.data);
    mem_free(maintenance);
}
