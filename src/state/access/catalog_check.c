/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catalog_check.c - checks a request of Iceberg's REST protocol. Most need only what their rule
 * says. The others name objects in their bodies, or have an answer that depends on the caller.
 *
 * While access control is off, renames and drops still pass here, because grants must follow their
 * objects.
 */
#include "state/access/requests.h"
#include "state/access/work.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/hive/siblings.h"

enum { SCRATCH_BYTES = 64 << 20 };
enum { CREATED_MAX = 256 }; /* a transaction can change so many of the tables it has just created */

struct check {
    struct access_context *access;
    struct catalog_request *request;
    struct access_object warehouse;
    bool is_task;
    struct access_outcome *outcome;
};

enum access_rule_id access_rule_of(enum catalog_op op)
{
    static const enum access_rule_id rules[CATALOG_OP_COUNT] = {
#define CATALOG_OP(name, mutates, verb, path) [CATALOG_##name] = RULE_##name,
#include "state/catalog/operations.def"
#undef CATALOG_OP
    };
    return rules[op];
}

static status find(struct check *check, enum access_kind kind, const struct catalog_ident *ident,
                   struct access_object *out)
{
    TRY(access_find(check->access, &check->warehouse, kind, ident, out));
    access_note(check->access, out);
    return OK;
}

/* Checks the object of the path by the rule. */
static status check_path(struct check *check, struct access_object *out)
{
    const struct access_rule *rule = check->access->rule;
    TRY(find(check, rule->object, &check->request->ident, out));
    return access_need(check->access, out, rule->needs);
}

/* Finds the database of another warehouse that the object's namespace extends, if there is one. */
static status find_extended(struct check *check, const struct access_object *object,
                            struct access_object *out, bool *out_is_found)
{
    struct catalog_context *context = &check->access->catalog;
    const struct catalog_ident ident = {object->ident.levels, 1, STR("")};
    const struct json *properties = json_get(check->request->body, "properties");
    const struct catalog_warehouse *sibling = NULL;
    *out_is_found = false;
    if (!check->access->is_enforced || object->ident.level_count != 1)
        return OK;
    if (object->kind != ACCESS_NAMESPACE)
        TRY(catalog_hive_database(context, object->warehouse->id, ident.levels[0], &properties));
    TRY(catalog_hive_extended(context, object->warehouse, ident.levels[0], properties, &sibling));
    if (sibling == NULL)
        return OK;
    const struct access_object warehouse = access_warehouse_of(sibling);
    *out_is_found = true;
    return access_find(check->access, &warehouse, ACCESS_NAMESPACE, &ident, out);
}

/* A new name in an extension is a name in the database of another warehouse. */
static status need_on_database(struct check *check, const struct access_object *object,
                               uint32_t set)
{
    struct access_object database;
    bool is_found = false;
    TRY(find_extended(check, object, &database, &is_found));
    return is_found ? access_need(check->access, &database, set) : OK;
}

/* Checks a privilege on the namespace that has, or will have, the object. */
static status need_on_parent(struct check *check, const struct access_object *object, uint32_t set)
{
    struct catalog_ident ident = object->ident;
    struct access_object parent;
    ident.level_count -= object->kind == ACCESS_NAMESPACE ? 1 : 0;
    TRY(access_find(check->access, &check->warehouse, ACCESS_NAMESPACE, &ident, &parent));
    TRY(access_need(check->access, &parent, set));
    return need_on_database(check, object, set);
}

static status check_parent(struct check *check, const struct access_object *object)
{
    return need_on_parent(check, object, PRIVILEGE_CREATE);
}

static void arrives(struct check *check, const struct access_object *object)
{
    buf_append(&check->outcome->arrives, object, sizeof(*object));
}

/* The files of a table that leaves the catalog stay open to a client that could write them. */
static status note_leaving(struct check *check, const struct access_object *object)
{
    struct access_held held;
    TRY(access_held(check->access, object, &held));
    check->access->catalog.guard.may_write = (held.privileges & PRIVILEGE_WRITE) != 0;
    check->outcome->leaves = *object;
    return OK;
}

static status note_files(struct check *check, const struct access_object *table)
{
    struct access_held held;
    TRY(access_held(check->access, table, &held));
    /* The creator will own the table. */
    check->outcome->on_table = table->exists ? held.privileges : PRIVILEGES_ALL & ~held.forbidden;
    check->outcome->table_id = table->exists ? table->path[table->depth - 1] : 0;
    TRY(access_held(check->access, &check->warehouse, &held));
    check->outcome->writes_warehouse =
        (held.privileges & (PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN)) != 0;
    return OK;
}

/* --- lists --- */

struct filter {
    struct catalog_filter base;
    struct access_context *access;
    struct access_object item;
    uint64_t path[ACCESS_DEPTH_MAX];
};

static status shows(struct catalog_filter *self, uint64_t id, bool *out)
{
    struct filter *filter = CONTAINER_OF(self, struct filter, base);
    struct access_context scratch = *filter->access;
    struct arena arena;
    arena_init(&arena, scratch.catalog.arena->allocator, SCRATCH_BYTES);
    scratch.catalog.arena = &arena;
    filter->path[filter->item.depth - 1] = id;
    status result = access_sees(&scratch, &filter->item, out);
    arena_deinit(&arena);
    return result;
}

static status check_list(struct check *check, const struct catalog_ident *ident,
                         enum access_kind kind)
{
    struct filter *filter = ARENA_NEW(check->access->catalog.arena, struct filter);
    struct access_object parent;
    if (filter == NULL)
        return NO_MEMORY(check->access->catalog.diag);
    TRY(find(check, ACCESS_NAMESPACE, ident, &parent));
    TRY(access_need(check->access, &parent, 0));
    ASSERT(parent.depth < ACCESS_DEPTH_MAX);
    *filter = (struct filter){.base.shows = shows, .access = check->access, .item = parent};
    memcpy(filter->path, parent.path, parent.depth * sizeof(*parent.path));
    filter->item.kind = kind;
    filter->item.path = filter->path;
    filter->item.depth++;
    check->request->filter = &filter->base;
    return OK;
}

/* --- new objects --- */

/* Hive's clients create a table by registering its first file. Its namespace is created on the way
 * if it is `default` or an extension. */
static bool is_creation(const struct check *check)
{
    return check->request->hive != NULL && check->request->hive->kind == CATALOG_HIVE_CREATION;
}

/* Other users' tables will come into a namespace that was created on the way, and its owner would
 * own them. So it gets no owner, unless the caller owns the database that it extends. */
static status becomes_owner(struct check *check, const struct access_object *object, bool *out)
{
    struct access_object database;
    struct access_held held = {0};
    bool is_found = false;
    if (is_creation(check))
        TRY(find_extended(check, object, &database, &is_found));
    if (is_found)
        TRY(access_held(check->access, &database, &held));
    *out = !is_creation(check) || (held.privileges & PRIVILEGE_OWN) != 0;
    return OK;
}

static status check_namespace_create(struct check *check)
{
    const struct json *body = check->request->body;
    struct catalog_ident ident;
    struct access_object object;
    TRY(catalog_ident_parse(&check->access->catalog, json_get(body, "namespace"),
                            CATALOG_OBJECT_NAMESPACE, "a namespace request", &ident));
    TRY(find(check, ACCESS_NAMESPACE, &ident, &object));
    TRY(check_parent(check, &object));
    /* Its tables could read and delete the other namespace's files that belong to no table. */
    bool is_taken = false;
    if (!object.exists)
        TRY(catalog_folder_is_taken(&check->access->catalog, object.warehouse, &ident, &is_taken));
    if (is_taken)
        TRY(access_need(check->access, &check->warehouse, PRIVILEGE_LOCATE));
    bool is_owner = false;
    TRY(becomes_owner(check, &object, &is_owner));
    if (is_owner)
        arrives(check, &object);
    return access_check_location(check->access, &object,
                                 json_get(json_get(body, "properties"), "location"));
}

/* A request for a name that is taken could be answered with the object that has the name, as a
 * request that was sent again. */
static status check_taken(struct check *check, const struct access_object *object, int32_t code)
{
    struct access_held held;
    if (!object->exists)
        return OK;
    TRY(access_held(check->access, object, &held));
    if ((held.privileges & PRIVILEGE_DESCRIBE) != 0)
        return OK;
    return diag_fail(
        check->access->catalog.diag, code, __FILE__, __LINE__, "%s%s already exists: %.*s",
        code == STATUS_COMMIT_FAILED ? "Requirement failed: " : "",
        object->kind == ACCESS_VIEW ? "View" : "Table", STR_ARG(str_cut(object->ident.name, 200)));
}

static status check_create(struct check *check, enum access_kind kind, bool registers)
{
    const struct json *body = check->request->body;
    struct catalog_ident ident = check->request->ident;
    struct access_object object;
    if (!json_as_str(json_get(body, "name"), &ident.name) || ident.name.size == 0)
        return check_path(check, &object); /* the catalog refuses the request */
    TRY(find(check, kind, &ident, &object));
    bool is_for_pipeline = !registers && access_is_of_pipeline(check->access, &object);
    TRY(need_on_parent(check, &object,
                       PRIVILEGE_CREATE | (is_for_pipeline ? PRIVILEGE_MAINTAIN : 0)));
    if (registers)
        TRY(access_need(check->access, &check->warehouse, PRIVILEGE_LOCATE));
    else
        TRY(access_check_creation(check->access, &object, body));
    TRY(check_taken(check, &object, STATUS_ALREADY_EXISTS));
    bool overwrites = json_bool_or(body, "overwrite", false);
    if (registers && overwrites && object.exists) {
        TRY(access_need(check->access, &object, PRIVILEGE_DROP));
        TRY(note_leaving(check, &object));
    }
    if (registers)
        check->access->catalog.guard.may_locate = true;
    else /* the table that it stages */
        check->access->catalog.guard.may_write = true;
    if (!is_for_pipeline) /* a worker does not become an owner */
        arrives(check, &object);
    return note_files(check, &object);
}

/* --- changes of objects --- */

/* `may_create`: an earlier change of the transaction may have created the table. */
static status check_commit(struct check *check, const struct catalog_ident *ident,
                           const struct json *commit, bool may_create)
{
    struct access_object table;
    bool creates = catalog_asserts_create(json_get(commit, "requirements"));
    TRY(find(check, ACCESS_TABLE, ident, &table));
    if (!creates && !table.exists) {
        const struct access_object *earlier = (const void *)check->outcome->arrives.data;
        size_t count = may_create ? check->outcome->arrives.size / sizeof(*earlier) : 0;
        bool is_created = false;
        for (size_t i = count - (size_t)u64_min(count, CREATED_MAX); i < count && !is_created; i++)
            is_created = table.depth == ident->level_count + 1 && earlier[i].depth == table.depth &&
                         earlier[i].path[table.depth - 1] == table.path[table.depth - 1] &&
                         str_eq(earlier[i].ident.name, ident->name);
        if (!is_created)
            return access_need(check->access, &table, PRIVILEGE_DESCRIBE);
    }
    check->outcome->table_id = table.exists ? table.path[table.depth - 1] : 0;
    if (creates) {
        TRY(check_parent(check, &table));
        TRY(check_taken(check, &table, STATUS_COMMIT_FAILED));
        if (!table.exists)
            arrives(check, &table);
        table.exists = false; /* the requirement fails, or the table has these changes already */
    }
    /* A Delta commit changes its log, also if it needs no update. */
    if (table.exists && check->request->delta != NULL && check->request->delta->has_commit)
        TRY(access_need(check->access, &table,
                        PRIVILEGE_APPEND | PRIVILEGE_ALTER | PRIVILEGE_MAINTAIN));
    return access_check_updates(check->access, &table, commit, check->is_task,
                                &check->outcome->appends);
}

static status check_transaction(struct check *check)
{
    struct catalog_context *context = &check->access->catalog;
    const struct json *changes = NULL;
    const struct json *change = NULL;
    TRY(json_need_array(check->request->body, "table-changes", "a transaction", context->diag,
                        &changes));
    if (json_size(changes) == 0)
        return access_need(check->access, &check->warehouse,
                           check->access->pipeline != NULL ? PRIVILEGE_MAINTAIN : 0);
    for (struct json_iter iter = json_iter(changes); json_next(&iter, NULL, &change);) {
        struct catalog_ident ident;
        TRY(catalog_ident_parse(context, json_get(change, "identifier"), CATALOG_OBJECT_TABLE,
                                "a table change", &ident));
        TRY(check_commit(check, &ident, change, true));
    }
    return OK;
}

static status check_rename(struct check *check)
{
    struct catalog_context *context = &check->access->catalog;
    enum access_kind kind = check->access->rule->object;
    struct catalog_ident ident;
    struct access_object from;
    struct access_object to;
    TRY(catalog_ident_parse(context, json_get(check->request->body, "source"), CATALOG_OBJECT_TABLE,
                            "a rename source", &ident));
    TRY(find(check, kind, &ident, &from));
    TRY(catalog_ident_parse(context, json_get(check->request->body, "destination"),
                            CATALOG_OBJECT_TABLE, "a rename destination", &ident));
    TRY(find(check, kind, &ident, &to));
    TRY(access_need(check->access, &from, PRIVILEGE_DROP));
    TRY(check_parent(check, &to));
    size_t levels = ident.level_count;
    if (from.exists && to.depth > levels && to.path[levels] != from.path[from.depth - 2])
        TRY(access_need(check->access, &from, PRIVILEGE_GRANT));
    if (!to.exists) {
        check->outcome->leaves = from;
        arrives(check, &to);
    }
    return OK;
}

static status check_replace(struct check *check)
{
    struct access_object view;
    TRY(check_path(check, &view));
    if (access_view_is_rewritten(check->request->body))
        check->outcome->rewritten = view;
    return check->access->is_enforced
               ? access_check_updates(check->access, &view, check->request->body, false, NULL)
               : OK;
}

static status check_drop(struct check *check)
{
    struct access_object object;
    TRY(check_path(check, &object));
    TRY(access_check_drop(check->access, &object, check->request));
    return note_leaving(check, &object);
}

/* The requests after which the rows of access control must follow an object. */
static status check_followed(struct check *check, bool *out_is_one)
{
    *out_is_one = true;
    switch ((int)check->request->op) {
    case CATALOG_TABLE_RENAME:
    case CATALOG_VIEW_RENAME: return check_rename(check);
    case CATALOG_TABLE_REGISTER: return check_create(check, ACCESS_TABLE, !is_creation(check));
    case CATALOG_VIEW_REPLACE: return check_replace(check);
    case CATALOG_NAMESPACE_DROP:
    case CATALOG_TABLE_DROP:
    case CATALOG_TABLE_UNREGISTER:
    case CATALOG_VIEW_DROP: return check_drop(check);
    default: *out_is_one = false; return OK;
    }
}

/* The loads that may come through views. */
static status check_load(struct check *check)
{
    struct access_outcome *outcome = check->outcome;
    struct access_object object;
    TRY(find(check, check->access->rule->object, &check->request->ident, &object));
    if (object.exists)
        TRY(note_files(check, &object));
    if (check->request->view_count > 0 && (outcome->on_table & PRIVILEGE_READ) == 0)
        TRY(access_view_author(check->access, check->request, &object, &outcome->for_user));
    if (outcome->for_user.size == 0)
        return access_need(check->access, &object, check->access->rule->needs);
    outcome->on_table |= privileges_included(PRIVILEGE_READ);
    return OK;
}

static status check_operation(struct check *check)
{
    const struct catalog_request *request = check->request;
    struct access_object object;
    switch ((int)request->op) {
    case CATALOG_NAMESPACE_LIST: return check_list(check, &request->parent, ACCESS_NAMESPACE);
    case CATALOG_TABLE_LIST: return check_list(check, &request->ident, ACCESS_TABLE);
    case CATALOG_VIEW_LIST: return check_list(check, &request->ident, ACCESS_VIEW);
    case CATALOG_NAMESPACE_CREATE: return check_namespace_create(check);
    case CATALOG_TABLE_CREATE: return check_create(check, ACCESS_TABLE, false);
    case CATALOG_VIEW_CREATE: return check_create(check, ACCESS_VIEW, false);
    case CATALOG_VIEW_REGISTER: return check_create(check, ACCESS_VIEW, !is_creation(check));
    case CATALOG_TABLE_COMMIT: return check_commit(check, &request->ident, request->body, false);
    case CATALOG_TRANSACTION_COMMIT: return check_transaction(check);

    case CATALOG_NAMESPACE_PROPERTIES:
        TRY(check_path(check, &object));
        return access_check_location(check->access, &object,
                                     json_get(json_get(request->body, "updates"), "location"));
    case CATALOG_NAMESPACE_LOAD: TRY(check_path(check, &object)); return note_files(check, &object);
    case CATALOG_TABLE_LOAD:
    case CATALOG_TABLE_CREDENTIALS:
    case CATALOG_TABLE_SIGN:
    case CATALOG_TABLE_PLAN:
    case CATALOG_TABLE_TASKS:
    case CATALOG_TABLE_METRICS:
    case CATALOG_VIEW_LOAD: return check_load(check);
    default: return access_check_rule(check->access, &check->warehouse, &request->ident);
    }
}

static status check_all(struct check *check)
{
    bool is_followed = false;
    TRY(check_followed(check, &is_followed));
    if (!is_followed && check->access->is_enforced)
        TRY(check_operation(check));
    if (check->is_task)
        TRY(access_need(check->access, ACCESS_THE_SERVER, PRIVILEGE_WORK));
    TRY(buf_finish(&check->outcome->appends, "the new snapshots", check->access->catalog.diag));
    return buf_finish(&check->outcome->arrives, "the new objects", check->access->catalog.diag);
}

/* A malformed request gets the same error for a hidden warehouse as for an absent one. */
static status refuse(struct check *check, status result)
{
    bool sees = true;
    if (status_class_of(result.code) == CLASS_INVALID)
        TRY(access_sees(check->access, &check->warehouse, &sees));
    if (sees)
        return result;
    diag_reset(check->access->catalog.diag);
    return access_need(check->access, &check->warehouse, 0);
}

status access_check_request(struct access_context *access, struct catalog_request *request,
                            bool is_task, struct access_outcome *out)
{
    struct check check = {.access = access, .request = request, .is_task = is_task, .outcome = out};
    bool mutates = catalog_op_mutates(request->op);
    *out = (struct access_outcome){.on_table = access->is_enforced ? 0 : PRIVILEGES_ALL,
                                   .writes_warehouse = !access->is_enforced};
    buf_init(&out->arrives, access->catalog.arena, SIZE_MAX);
    buf_init(&out->appends, access->catalog.arena, SIZE_MAX);
    access->catalog.guard = (struct catalog_guard){
        .is_on = access->is_initialized, .user = access->is_enforced ? access->user : STR("")};
    request->guard = access->catalog.guard;
    request->user = access->user;
    request->filter = NULL;
    request->hides_object = false;
    if (!access->is_enforced && !(mutates && access->is_initialized))
        return OK;
    if (request->op == CATALOG_CONFIG && request->warehouse.size == 0)
        return OK;
    TRY(access_warehouse(access, request->warehouse, &check.warehouse));
    if (access->is_enforced && mutates)
        access->effect = access_effect_of_request(request);
    status result = check_all(&check);
    bool was_answered = false;
    request->guard = access->catalog.guard;
    if (!is_ok(result) || out->appends.size > 0)
        TRY(catalog_was_answered(&access->catalog, check.warehouse.warehouse->id, request,
                                 &was_answered));
    if (was_answered) /* its manifests may be gone by now */
        out->appends.size = 0;
    if (is_ok(result))
        return OK;
    if (!was_answered)
        return refuse(&check, result);
    request->hides_object = true;
    diag_reset(access->catalog.diag);
    access->was_refused = false;
    out->on_table = 0;
    return OK;
}

status access_follow_request(struct access_context *access, const struct catalog_response *response,
                             struct access_outcome *outcome)
{
    const struct access_object *names = (const void *)outcome->arrives.data;
    size_t count = outcome->arrives.size / sizeof(*names);
    if (response->replayed) {
        /* The name may belong to another table by now, or to none. */
        if (response->object_id != outcome->table_id)
            outcome->on_table = 0;
        return OK;
    }
    if (outcome->rewritten.exists)
        return access_view_written(access, &outcome->rewritten);
    if (count == 0 && outcome->leaves.exists)
        return access_dropped(access, &outcome->leaves);
    for (size_t i = 0; i < count; i++) {
        struct access_object object;
        TRY(access_find(access, &names[i], names[i].kind, &names[i].ident, &object));
        if (!object.exists) /* a staged table */
            continue;
        if (object.kind == ACCESS_VIEW && !outcome->leaves.exists)
            TRY(access_view_written(access, &object));
        TRY(outcome->leaves.exists ? access_moved(access, &outcome->leaves, &object)
                                   : access_created(access, &object));
    }
    return OK;
}
