/* SPDX-License-Identifier: Apache-2.0 */
/*
 * locks.c - the methods for locks. A lock names no catalog, and lies in the first warehouse.
 */
#include "state/catalog/hive/locks.h"

#include "server/api/hive/hive_call.h"

enum { TEXT_MAX = 1000, ACQUIRED = 1, WAITING };

struct locking {
    struct hive_call *self;
    struct catalog_lock lock; /* without an id: a new one */
    status (*change)(struct catalog_context *context, uint32_t warehouse,
                     struct catalog_lock *lock);
};

static status check_lock(struct hive_call *self, struct access_context *access,
                         const struct catalog_lock *lock)
{
    const struct catalog_hive_table table = {.database = lock->database, .name = lock->table};
    const struct catalog_warehouse *warehouse = NULL;

    if (!access->is_enforced)
        return OK;
    TRY(hive__member_of_table(self, &access->catalog, table, &warehouse));
    if (warehouse == NULL)
        TRY(hive__member_of_database(self, &access->catalog, lock->database, &warehouse));
    const struct access_object root = access_warehouse_of(warehouse);
    const struct catalog_ident ident = {&lock->database, 1, lock->table};
    static const enum access_kind kinds[] = {ACCESS_TABLE, ACCESS_VIEW, ACCESS_NAMESPACE};
    struct access_object object = root;
    for (size_t i = 0; i < COUNTOF(kinds); i++) {
        TRY(access_find(access, &root, kinds[i], &ident, &object));
        if (object.exists)
            break;
    }
    if (object.exists && object.kind != ACCESS_NAMESPACE)
        return access_need(access, &object,
                           PRIVILEGE_APPEND | PRIVILEGE_ALTER | PRIVILEGE_MAINTAIN |
                               PRIVILEGE_DROP);
    /* Hudi's writers may lock any name. */
    return access_need(access, object.exists ? &object : &root,
                       PRIVILEGE_CREATE | PRIVILEGE_APPEND);
}

static status authorize(struct command *command, struct access_context *access)
{
    struct locking *locking = command->user;
    const struct catalog_warehouse *warehouse = &locking->self->warehouse;

    if (locking->change != catalog_lock_ask)
        TRY(catalog_lock_get(&access->catalog, warehouse->id, locking->lock.id, &locking->lock));
    return check_lock(locking->self, access, &locking->lock);
}

static status apply(struct command *command, struct command_context *context)
{
    struct locking *locking = command->user;

    return locking->change(&context->catalog, locking->self->warehouse.id, &locking->lock);
}

static const struct command_operation hive_lock = {"HIVE_LOCK", apply, authorize};

static status run(struct locking *locking)
{
    struct hive_call *self = locking->self;
    struct api *api = self->call.api;
    struct command command = {.operation = &hive_lock, .user = locking, .options = api->options};

    TRY(hive__name(self, STR(""), STR(""), STR("")));
    kv_snapshot_close(self->snapshot);
    self->snapshot = NULL;
    checking_sign(&api->checking, self->call.exchange, RULE_HIVE_LOCK, &command);
    return proposal_run(api->node, &command, self->arena, self->diag);
}

static void put_state(struct hive_call *self, const struct catalog_lock *lock)
{
    hive_put_head(&self->out, HIVE_STRUCT, self->result);
    hive_put_number(&self->out, HIVE_I64, 1, (int64_t)lock->id);
    hive_put_number(&self->out, HIVE_I32, 2, lock->acquired_ms != 0 ? ACQUIRED : WAITING);
    hive_put_end(&self->out);
}

static struct str short_text(struct hive_value parent, int id)
{
    struct str text = hive_text(parent, id);

    return text.data != NULL && str_is_utf8(text) ? str_cut(text, TEXT_MAX) : STR("");
}

status hive__lock(struct hive_call *self)
{
    const struct http_exchange *exchange = self->call.exchange;
    struct hive_iter iter = hive_iter(hive__argument(self, 'o'));
    struct hive_value component = {HIVE_ABSENT};

    if (iter.left != 1 || !hive_next(&iter, &component) ||
        hive_as_number(hive__argument(self, 'n'), 0) > 0)
        return FAIL(self->diag, INVALID,
                    "tarn gives locks of one table, and has no ACID transactions of Hive");
    struct locking locking = {
        self,
        {.database = hive_normal_name(self->arena, short_text(component, 3)),
         .table = hive_normal_name(self->arena, short_text(component, 4)),
         .partition = short_text(component, 5),
         .type = (uint64_t)hive_number(component, 1, CATALOG_LOCK_EXCLUSIVE),
         .user = short_text(self->fields, 3),
         .host = short_text(self->fields, 4),
         .agent = short_text(self->fields, 5),
         .request = hash128(exchange->request_id, hash128(exchange->body, 0).low).low,
         .lease_ms = self->call.api->hive.options.lock_ms},
        catalog_lock_ask};
    if (locking.lock.database.size == 0 || locking.lock.table.size == 0 ||
        locking.lock.type < CATALOG_LOCK_READ || locking.lock.type > CATALOG_LOCK_WRITE)
        return FAIL(self->diag, INVALID, "A lock needs a type, a database and a table");
    TRY(run(&locking));
    put_state(self, &locking.lock);
    return OK;
}

static struct locking named(struct hive_call *self)
{
    return (struct locking){
        self, {(uint64_t)hive_as_number(hive__argument(self, 'n'), 0)}, catalog_lock_renew};
}

status hive__check_lock(struct hive_call *self)
{
    struct locking locking = named(self);

    TRY(run(&locking));
    put_state(self, &locking.lock);
    return OK;
}

status hive__heartbeat(struct hive_call *self)
{
    struct locking locking = named(self);

    return locking.lock.id == 0 ? OK : run(&locking);
}

status hive__unlock(struct hive_call *self)
{
    struct locking locking = named(self);

    locking.change = catalog_lock_release;
    status result = run(&locking);
    return result.code == STATUS_NOT_FOUND ? OK : result;
}

static void put_lock(struct buf *out, const struct catalog_lock *lock)
{
    hive_put_number(out, HIVE_I64, 1, (int64_t)lock->id);
    hive_put_text(out, 2, lock->database);
    hive_put_text(out, 3, lock->table);
    hive_put_text(out, 4, lock->partition);
    hive_put_number(out, HIVE_I32, 5, lock->acquired_ms != 0 ? ACQUIRED : WAITING);
    hive_put_number(out, HIVE_I32, 6, (int64_t)lock->type);
    hive_put_number(out, HIVE_I64, 8, (int64_t)lock->renewed_ms);
    hive_put_number(out, HIVE_I64, 9, (int64_t)lock->acquired_ms);
    hive_put_text(out, 10, lock->user.size > 0 ? lock->user : STR(""));
    hive_put_text(out, 11, lock->host.size > 0 ? lock->host : STR(""));
    hive_put_text(out, 13, lock->agent.size > 0 ? lock->agent : STR(""));
    hive_put_end(out);
}

status hive__show_locks(struct hive_call *self)
{
    const struct catalog_hive_table *wanted = &self->table;
    struct buf all = hive__buf(self);

    TRY(hive__name(self, STR(""), hive__text(self, 'd'), hive__text(self, 't')));
    TRY(checking_begin(&self->call.api->checking, self->call.exchange, self->snapshot,
                       RULE_HIVE_LOCK_LIST, self->diag, &self->access));
    TRY(catalog_lock_list(&self->context, self->members->id, self->call.exchange->caller->now_ms,
                          &all));
    struct hive_items list = hive_list_begin(&self->out, self->result, HIVE_STRUCT);
    for (size_t i = 0; i < BUF_COUNT(all, struct catalog_lock); i++) {
        const struct catalog_lock *lock = &BUF_ITEMS(all, struct catalog_lock)[i];
        if ((wanted->database.size > 0 && !str_eq(wanted->database, lock->database)) ||
            (wanted->name.size > 0 && !str_eq(wanted->name, lock->table)) ||
            (hive__text(self, 'v').size > 0 && !str_eq(hive__text(self, 'v'), lock->partition)) ||
            !is_ok(check_lock(self, &self->access, lock)))
            continue;
        put_lock(&self->out, lock);
        list.count++;
    }
    hive_items_end(&self->out, list);
    return OK;
}
