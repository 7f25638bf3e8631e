/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_commit.c - updateTable: requirements, updates, one new version.
 *
 * A transaction may change one table several times. Each set of changes is checked against the
 * result of the sets before it, and all together are one version. A commit with assert-create
 * creates the table.
 */
#include "state/catalog/copy/copy_internal.h"
#include "state/catalog/delta/delta_internal.h"
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/table/table_checks.h"

static status fail_create_requirements(struct catalog_context *context,
                                       const struct json *requirements)
{
    struct buf names;
    struct json_iter iter = json_iter(requirements);
    const struct json *requirement;
    buf_init(&names, context->arena, 400);
    while (json_next(&iter, NULL, &requirement)) {
        struct str type = json_str_or(requirement, "type", STR("?"));
        buf_str(&names, names.size == 0 ? STR("") : STR(", "));
        buf_str(&names, type);
    }
    return FAIL(context->diag, ILLEGAL_ARGUMENT, "Invalid create requirements: [%.*s]",
                STR_ARG(buf_view(&names)));
}

/* The format version a new table starts from: the first one that is asked for, else the default. */
static status first_format_version(struct catalog_context *context, const struct json *updates,
                                   int32_t *out)
{
    struct json_iter iter = json_iter(updates);
    const struct json *update;
    struct str action;
    int32_t version = TABLE_FORMAT_DEFAULT;
    while (json_next(&iter, NULL, &update)) {
        if (!json_as_str(json_get(update, "action"), &action) ||
            !str_eq_nocase(action, STR("upgrade-format-version")))
            continue;
        TRY(json_need_i32(update, "format-version", "upgrade-format-version", context->diag,
                          &version));
        break;
    }
    if (version < 1 || version > TABLE_FORMAT_READ_MAX)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "Unsupported format version: v%d (supported: v%d)", version,
                    TABLE_FORMAT_READ_MAX);
    if (version > TABLE_FORMAT_CREATE_MAX)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "Cannot create table with format version v%d: it is not adopted yet "
                    "(use v%d or lower)",
                    version, TABLE_FORMAT_CREATE_MAX);
    *out = version;
    return OK;
}

static status open_created(struct table_edit *edit, struct catalog_context *context,
                           const struct catalog__place *place,
                           const struct table__commit_request *first)
{
    int32_t format_version = 0;
    uint64_t id = 0;
    if (!table__asserts_create(first->requirements))
        return FAIL(context->diag, NO_SUCH_TABLE, "Table does not exist: %.*s",
                    STR_ARG(place->dotted));
    if (json_size(first->requirements) != 1)
        return fail_create_requirements(context, first->requirements);
    TRY(first_format_version(context, first->updates, &format_version));
    TRY(catalog__next_id(context, place->warehouse.id, &id));
    table__edit_create(edit, context, place, id, format_version);
    edit->changed = true;
    return OK;
}

/* Maintenance makes files unneeded that another catalog may need, and two catalogs cannot write one
 * Delta log. A follower only adds files with new names, as a plain commit does. */
static status check_owner(const struct table_edit *edit)
{
    struct catalog_context *context = edit->context;
    bool follows = context->delta != NULL && context->delta->is_follower;
    if (context->keep_expired_ms != 0 && !follows)
        return owner_check_deletion(context, &edit->place->warehouse, edit->id, "Maintenance");
    if (edit->base.delta_mode == DELTA_CLOSED || edit->base.delta_mode == DELTA_BY_CATALOG)
        return owner_check(context, &edit->place->warehouse, edit->id,
                           "A commit to a table with a Delta log");
    if (!follows && context->is_maintenance)
        return owner_check(context, &edit->place->warehouse, edit->id, "Maintenance");
    return OK;
}

static status apply_changes(struct table_edit *edit, const struct table__commit_request *changes,
                            size_t count, bool *out_had_happened)
{
    enum table__replay replay = TABLE_REPLAY_NEW;
    bool skips = false;
    TRY(check_owner(edit));
    TRY(delta__begin(edit, &skips, out_had_happened));
    if (skips)
        return OK;
    if (!edit->creating)
        TRY(table__replay(edit->context, edit->place, edit->id, changes, count, &replay));
    *out_had_happened = replay == TABLE_REPLAY_DONE;
    if (*out_had_happened)
        return OK;
    TRY(table__lock_check(edit->context, edit->place, edit->base.lock));
    TRY(copy__check_hold(edit));
    TRY(hive__begin(edit));
    for (size_t i = 0; i < count; i++) {
        if (!edit->creating || i > 0)
            TRY(table__requirements_check(edit, changes[i].requirements));
        TRY(table__updates_apply(edit, changes[i].updates));
    }
    TRY(table__follow_names(edit));
    TRY(table__finish_checks(edit));
    TRY(hive__take_file(edit));
    if (edit->changed && !edit->context->is_erasing)
        TRY(copy__end_mark(edit));
    return delta__decide(edit);
}

status table__commit(struct catalog_context *context, const struct catalog__place *place,
                     uint64_t id, const struct table__commit_request *changes, size_t change_count,
                     struct catalog_response *out, uint64_t *out_id)
{
    ASSERT(change_count > 0);
    struct table_edit *edit = ARENA_NEW(context->arena, struct table_edit);
    if (edit == NULL)
        return NO_MEMORY(context->diag);
    if (id == 0)
        TRY(open_created(edit, context, place, &changes[0]));
    else
        TRY(table__edit_open(edit, context, place, id));
    bool had_happened = false;
    TRY(apply_changes(edit, changes, change_count, &had_happened));
    TRY(table__delete_removed(edit));
    ASSERT(edit->changed || edit->expired_id == 0); /* else nothing would name the expired rows */
    if (edit->expired_id != 0)
        TRY(table__put_expired(edit));
    TRY(table__build_rows(edit));
    TRY(table__build_version(edit, out));
    TRY(delta__finish(edit, out));
    TRY(table__respond_header(context, place, edit->id, &edit->now, false, false, out));
    out->had_happened = had_happened;
    *out_id = edit->id;
    return OK;
}
