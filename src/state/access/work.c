/* SPDX-License-Identifier: Apache-2.0 */
/*
 * work.c - decides which privileges jobs and tasks need, and who may see or run them.
 *
 * K1  Work of a built-in kind belongs to its table: `maintain` there shows it and lets a worker
 *     take it. `work` alone does neither. The same holds for a pipeline's task and its warehouse.
 * K2  Other work belongs to the tenant of its owner, and needs `work` on the server.
 * K3  A task whose table tarn has put into the input is only for those who may know that table.
 * K4  A table that does not exist is judged by the grants above it. So a job may be older than its
 *     table, and the task of a dropped table can be ended.
 */
#include "state/access/work.h"

#include "base/property.h"
#include "state/access/copying.h"
#include "state/access/requests.h"
#include "state/access/rows.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "state/catalog/maintenance/maintenance_rules.h"
#include "state/jobs/kinds.h"
#include "state/jobs/names.h"

enum { SCRATCH_BYTES = 16 << 20 };

/* --- effects --- */

bool access_work_is_builtin(struct str kind)
{
    return jobs_kind_find(kind) != NULL;
}

uint32_t access_work_needs(struct str kind, const struct json *input)
{
    const struct jobs_kind *known = jobs_kind_find(kind);
    enum jobs_right right = known != NULL ? known->right : JOBS_RIGHT_MAINTAIN;
    /* The age that a table gives its branches and tags is the choice of its own writers. */
    bool removes_refs =
        str_is(kind, "expire-snapshots") && !json_is_null(json_get(input, "max-ref-age-ms"));
    bool is_real = !property_flag(input, "dry-run", false);
    bool writes = (right == JOBS_RIGHT_REMOVE_ROWS || removes_refs) && is_real;
    uint64_t grace_ms = RETENTION_GRACE_MS;
    (void)property_as_u64(json_get(input, "grace-ms"), &grace_ms);
    if (str_is(kind, "remove-orphans") && is_real && grace_ms < RETENTION_GRACE_MS)
        return PRIVILEGE_MAINTAIN | PRIVILEGE_OWN;
    if ((is_real && property_flag(input, RETENTION_BELOW_WINDOW, false)) ||
        json_get(input, "erasure") != NULL || json_get(input, "erased-versions") != NULL)
        return PRIVILEGE_MAINTAIN | PRIVILEGE_WRITE | PRIVILEGE_OWN;
    if (right == JOBS_RIGHT_COPY || right == JOBS_RIGHT_MOVE)
        return PRIVILEGE_MAINTAIN | PRIVILEGE_READ |
               (right == JOBS_RIGHT_MOVE ? PRIVILEGE_DROP : 0);
    if (right == JOBS_RIGHT_ADOPT)
        return PRIVILEGE_ALTER | PRIVILEGE_WRITE;
    return PRIVILEGE_MAINTAIN | (writes ? PRIVILEGE_WRITE : 0);
}

struct str access_effect_of_work(const struct jobs_work *work)
{
    const struct jobs_kind *kind = jobs_kind_find(work->kind);
    return str_from(kind != NULL ? kind->effect : "");
}

/* From the weakest to the strongest. */
enum effect { NO_EFFECT, STATISTICS, REWRITES, ALTERS, APPENDS, EXPIRES, REMOVES };

static bool says(const struct json *object, const char *key, const char *word)
{
    struct str text = STR("");
    return json_as_str(json_get(object, key), &text) && str_eq_nocase(text, str_from(word));
}

static enum effect effect_of_update(const struct json *update)
{
    const struct json *summary = json_get(json_get(update, "snapshot"), "summary");
    if (says(update, "action", "add-snapshot"))
        return says(summary, "operation", "append")    ? APPENDS
               : says(summary, "operation", "replace") ? REWRITES
                                                       : REMOVES;
    if (says(update, "action", "remove-snapshots") || says(update, "action", "remove-snapshot-ref"))
        return EXPIRES;
    if (says(update, "action", "set-snapshot-ref") || says(update, "action", CATALOG_HIVE_PLACE))
        return NO_EFFECT;
    if (says(update, "action", CATALOG_HIVE_ADD))
        return APPENDS;
    if (says(update, "action", CATALOG_HIVE_REMOVE))
        return REMOVES;
    bool is_statistics = says(update, "action", CATALOG_HIVE_STATISTICS) ||
                         says(update, "action", "set-statistics") ||
                         says(update, "action", "set-partition-statistics") ||
                         says(update, "action", "remove-statistics") ||
                         says(update, "action", "remove-partition-statistics");
    return is_statistics ? STATISTICS : ALTERS;
}

static uint64_t effect_of_commit(const struct json *commit)
{
    const struct json *update = NULL;
    uint64_t strongest = NO_EFFECT;
    for (struct json_iter iter = json_iter(json_get(commit, "updates"));
         json_next(&iter, NULL, &update);)
        strongest = u64_max(strongest, effect_of_update(update));
    return strongest;
}

struct str access_effect_of_request(const struct catalog_request *request)
{
    static const char *const words[] = {"",
                                        "set-statistics",
                                        "rewrite-files",
                                        "alter-table",
                                        "append-rows",
                                        "remove-snapshots",
                                        "remove-rows"};
    const struct json *change = NULL;
    if (request->op == CATALOG_TABLE_COMMIT)
        return str_from(words[effect_of_commit(request->body)]);
    uint64_t strongest = NO_EFFECT;
    for (struct json_iter iter = json_iter(json_get(request->body, "table-changes"));
         request->op == CATALOG_TRANSACTION_COMMIT && json_next(&iter, NULL, &change);)
        strongest = u64_max(strongest, effect_of_commit(change));
    return str_from(words[strongest]);
}

/* --- what the input names --- */

static status parse_input(struct access_context *access, const struct jobs_work *work,
                          const struct json **out)
{
    struct json_limits limits = json_limits_request();
    return json_parse(access->catalog.arena, work->input.size > 0 ? work->input : STR("{}"),
                      &limits, access->catalog.diag, out);
}

static status scope_of(struct access_context *access, const struct json *input,
                       struct access_object *out)
{
    struct catalog_context *catalog = &access->catalog;
    struct catalog_ident ident = {.name = {"", 0}};
    struct access_object warehouse;
    bool is_table = json_get(input, "table") != NULL;
    TRY(is_table ? catalog_ident_read(input, "table", "the input of a task", catalog->arena,
                                      catalog->diag, &ident)
                 : catalog_levels_read(json_get(input, "namespace"), "a namespace", catalog->arena,
                                       catalog->diag, &ident));
    struct str name = json_text(input, "warehouse");
    TRY(access_warehouse(access, name, &warehouse));
    return access_find(access, &warehouse, is_table ? ACCESS_TABLE : ACCESS_NAMESPACE, &ident, out);
}

status access_work_scope(struct access_context *access, const struct jobs_work *work,
                         struct access_object *out)
{
    const struct json *input = NULL;
    TRY(parse_input(access, work, &input));
    return scope_of(access, input, out);
}

/* --- checks --- */

/* The grants above a table count even if it does not exist, so a job may be older than it (K4). */
static status need_each(struct access_context *access, const struct access_object *object,
                        uint32_t set)
{
    struct access_held held;
    TRY(access_held(access, object, &held));
    uint32_t lacks = set & ~held.privileges;
    return lacks == 0 ? OK : access_need(access, object, lacks & -lacks);
}

status access_check_work(struct access_context *access, const void *user)
{
    const struct jobs_work *work = user;
    const struct json *input = NULL;
    struct access_object scope;
    if (!access_work_is_builtin(work->kind))
        return access_need(access, ACCESS_THE_SERVER, PRIVILEGE_WORK);
    TRY(parse_input(access, work, &input));
    TRY(scope_of(access, input, &scope));
    access_note(access, &scope);
    if (property_flag(input, RETENTION_BELOW_WINDOW, false) &&
        !property_flag(input, "dry-run", false))
        access_note_below_window(access);
    TRY(need_each(access, &scope, PRIVILEGE_MAINTAIN));
    TRY(need_each(access, &scope, access_work_needs(work->kind, input)));
    enum jobs_right right = jobs_kind_find(work->kind)->right;
    return right == JOBS_RIGHT_COPY || right == JOBS_RIGHT_MOVE
               ? access_check_copy_target(access, input, &scope)
               : OK;
}

status access_check_job(struct access_context *access, const void *user)
{
    const struct jobs_definition *definition = user;
    const struct json *input = NULL;
    struct access_object all;
    if (definition->on.size == 0 || !access_work_is_builtin(definition->work.kind))
        return access_check_work(access, &definition->work);
    /* Each event brings its table. */
    TRY(parse_input(access, &definition->work, &input));
    TRY(access__manager_of(access, access->user, &all));
    return need_each(access, &all, access_work_needs(definition->work.kind, input));
}

status access_check_sight(struct access_context *access, const void *work)
{
    struct access_object scope;
    TRY(access_work_scope(access, work, &scope));
    return scope.exists ? access_need(access, &scope, 0)
                        : need_each(access, &scope, PRIVILEGE_DESCRIBE);
}

/* `name` is empty for the tables that the messages will name. */
static status check_table(struct access_context *access, const struct access_pipeline *pipeline,
                          struct str name, bool is_for_rejected)
{
    const struct pipeline_definition *definition = pipeline->definition;
    const struct access_object warehouse = access_warehouse_of(pipeline->warehouse);
    struct catalog_ident ident = {.name = name};
    struct access_object table;
    bool upserts = pipeline_follows_keys(definition);
    uint32_t set = upserts && !is_for_rejected ? PRIVILEGE_WRITE : PRIVILEGE_APPEND;
    set |= definition->evolves && !is_for_rejected ? PRIVILEGE_ALTER : 0;
    TRY(catalog_levels_read(definition->namespace, "a namespace", access->catalog.arena,
                            access->catalog.diag, &ident));
    TRY(access_find(access, &warehouse, name.size > 0 ? ACCESS_TABLE : ACCESS_NAMESPACE, &ident,
                    &table));
    if (table.exists && name.size > 0)
        return need_each(access, &table, set);
    if (is_for_rejected) /* it is made only if a message is rejected */
        return OK;
    set |= definition->creates ? PRIVILEGE_CREATE : 0;
    struct access_object above = access__above(&table, table.depth);
    return need_each(access, &above, set);
}

status access_check_pipeline(struct access_context *access, const void *user)
{
    const struct access_pipeline *pipeline = user;
    const struct pipeline_definition *definition = pipeline->definition;
    struct arena *arena = access->catalog.arena;
    const struct json *item = NULL;
    struct str topic = STR("");
    TRY(check_table(access, pipeline, definition->rejected_table, true));
    if (str_eq(pipeline_table_name(definition, topic, topic, arena), definition->table))
        return check_table(access, pipeline, definition->table, false);
    if (definition->route_by.size > 0 || definition->topics == NULL)
        return check_table(access, pipeline, STR(""), false);
    for (struct json_iter iter = json_iter(definition->topics); json_next(&iter, NULL, &item);) {
        (void)json_as_str(item, &topic);
        struct str name = pipeline_table_name(definition, topic, STR(""), arena);
        if (name.data == NULL)
            return NO_MEMORY(access->catalog.diag);
        TRY(check_table(access, pipeline, name, false));
    }
    return OK;
}

/* --- whose it is --- */

status access_work_tenant(struct access_context *access, struct str *out)
{
    *out = access->is_enforced ? access_tenant_in(access->user) : STR("");
    return OK;
}

static status has(struct access_context *access, const struct access_object *object, uint32_t set,
                  bool *out)
{
    struct access_held held;
    TRY(access_held(access, object, &held));
    *out = (held.privileges & set) != 0;
    return OK;
}

status access_maintains_all(struct access_context *access, struct str tenant, bool *out)
{
    const struct access_object object = {
        .kind = ACCESS_TENANT, .ident.name = tenant, .exists = true};
    *out = false;
    if (tenant.size > 0)
        return has(access, &object, PRIVILEGE_MAINTAIN, out);
    if (access->is_enforced && access_tenant_in(access->user).size > 0)
        return OK;
    return has(access, ACCESS_THE_SERVER, PRIVILEGE_MAINTAIN, out);
}

/* A tenant's work needs `work` on the server, and is closed to users of other tenants (K2). */
status access_reaches_tenant(struct access_context *access, struct str tenant, bool *out)
{
    struct str own = STR("");
    TRY(access_work_tenant(access, &own));
    TRY(has(access, ACCESS_THE_SERVER, PRIVILEGE_WORK, out));
    if (!*out || str_eq(own, tenant))
        return OK;
    *out = false;
    return own.size > 0 ? OK : access_maintains_all(access, tenant, out);
}

static struct str tenant_of(const struct jobs_work *work)
{
    return work->owner.user.size == 0 ? STR("") : access_tenant_in(work->owner.user);
}

/* Whether the caller has one privilege of the set on what the input names. Work that names nothing
 * is left to those who maintain everything around it. */
static status has_on_scope(struct access_context *access, const struct jobs_work *work,
                           uint32_t set, bool *out)
{
    struct access_context scratch = *access;
    struct access_object scope;
    struct diag why = {.count = 0};
    struct arena arena;
    arena_init(&arena, access->catalog.arena->allocator, SCRATCH_BYTES);
    scratch.catalog.arena = &arena;
    scratch.catalog.diag = &why;
    status result = access_work_scope(&scratch, work, &scope);
    enum status_class class = status_class_of(result.code);
    if (is_ok(result))
        result = has(&scratch, &scope, set, out);
    else if (class == CLASS_NOT_FOUND || class == CLASS_INVALID)
        result = access_maintains_all(&scratch, tenant_of(work), out);
    arena_deinit(&arena);
    if (!is_ok(result) && access->catalog.diag != NULL)
        *access->catalog.diag = why;
    return result;
}

status access_admits_task(struct access_context *access, const struct jobs_task *task, uint32_t set,
                          bool *out)
{
    const struct jobs_work *work = &task->work;
    struct str own = STR("");
    *out = !access->is_enforced;
    if (*out)
        return OK;
    /* Built-in work is judged by its table, and a pipeline's task by its warehouse (K1). */
    if (task->is_endless || access_work_is_builtin(work->kind)) {
        TRY(access_work_tenant(access, &own));
        /* The warehouse may have been another tenant's when the task was made. */
        bool is_foreign = own.size > 0 && tenant_of(work).size > 0 && !str_eq(own, tenant_of(work));
        return is_foreign ? OK : has_on_scope(access, work, set, out);
    }
    TRY(access_reaches_tenant(access, tenant_of(work), out));
    if (!*out || !jobs_name_is_reserved(work->unique))
        return OK;
    /* The input names a table, so the caller must be allowed to know that table (K3). */
    return has_on_scope(access, work, PRIVILEGE_DESCRIBE, out);
}

static bool is_owner(const struct access_context *access, const struct jobs_work *work)
{
    return work->owner.user.size > 0 && str_eq(work->owner.user, access->user);
}

/* The user who has asked for an import may see and cancel its task, even without `maintain`. */
static bool is_requester(const struct access_context *access, const struct jobs_work *work)
{
    const struct jobs_kind *kind = jobs_kind_find(work->kind);
    const struct json *input = NULL;
    return kind != NULL && kind->is_offloaded && access->user.size > 0 &&
           is_ok(json_parse_document(access->catalog.arena, work->input, NULL, &input)) &&
           str_eq(json_text(input, "requested-by"), access->user);
}

/* An owner that has lost its right must be able to read why its task has stopped. */
status access_shows_task(struct access_context *access, const struct jobs_task *task, bool *out)
{
    TRY(access_admits_task(access, task, PRIVILEGE_MAINTAIN, out));
    *out = *out || is_requester(access, &task->work);
    if (*out || !is_owner(access, &task->work))
        return OK;
    *out = !jobs_name_is_reserved(task->work.unique);
    /* If tarn has put a table into the input, even the owner needs `describe` on it (K3). */
    return *out ? OK : has_on_scope(access, &task->work, PRIVILEGE_DESCRIBE, out);
}

status access_shows_job(struct access_context *access, const struct jobs_definition *definition,
                        bool *out)
{
    const struct jobs_work *work = &definition->work;
    TRY(access_reaches_tenant(access, jobs_name_tenant(definition->name), out));
    if (!*out || !access->is_enforced || !access_work_is_builtin(work->kind) ||
        definition->on.size > 0 || is_owner(access, work))
        return OK;
    return has_on_scope(access, work, PRIVILEGE_MAINTAIN, out);
}
