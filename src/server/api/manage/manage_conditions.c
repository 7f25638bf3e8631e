/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_conditions.c - the conditions of the cluster, as far as they concern the caller.
 */
#include "io/catalog/name.h"
#include "server/api/manage/manage_internal.h"

/* A subject that names no object concerns only the operators. */
static bool find_object(struct access_context *access, const struct finding *finding,
                        struct access_object *out)
{
    enum condition_scope scope = condition_facts(finding->kind)->scope;
    struct name *name = ARENA_NEW(access->catalog.arena, struct name);
    struct str rest = finding->subject;
    struct access_object warehouse;
    struct str first;
    if ((scope != SCOPE_WAREHOUSE && scope != SCOPE_TABLE) || name == NULL ||
        !str_split(&rest, '/', &first) || first.size == 0 ||
        !is_ok(access_warehouse(access, first, &warehouse)))
        return false;
    *out = warehouse;
    if (scope == SCOPE_WAREHOUSE)
        return true;
    if (!is_ok(name_parse_object(access->catalog.arena, rest, NULL, name)))
        return false;
    const struct catalog_ident ident = {name->levels, name->count - 1,
                                        name->levels[name->count - 1]};
    return is_ok(access_find(access, &warehouse, ACCESS_TABLE, &ident, out));
}

static status concerns(struct access_context *access, const struct finding *finding, bool *out)
{
    struct access_object object;
    struct access_held held = {.privileges = 0};
    bool is_found = find_object(access, finding, &object);
    diag_reset(access->catalog.diag);
    if (is_found)
        TRY(access_held(access, &object, &held));
    *out = is_found && (held.privileges &
                        (object.kind == ACCESS_TABLE ? PRIVILEGE_MAINTAIN : PRIVILEGE_OWN)) != 0;
    return OK;
}

status manage__conditions(struct manage_call *call)
{
    struct access_held held = {.privileges = PRIVILEGE_OPERATE};
    struct json_writer w;
    struct buf all;
    struct buf shown;
    if (call->access->is_enforced)
        TRY(access_held(call->access, ACCESS_THE_SERVER, &held));
    bool operates = (held.privileges & PRIVILEGE_OPERATE) != 0;
    board_read_all(call->api->board, call->exchange->arena, &all);
    findings_init(&shown, call->exchange->arena);
    for (size_t i = 0; i < BUF_COUNT(all, struct finding); i++) {
        const struct finding *finding = &BUF_ITEMS(all, struct finding)[i];
        bool shows = operates;
        if (!operates)
            TRY(concerns(call->access, finding, &shows));
        if (shows)
            buf_append(&shown, finding, sizeof(*finding));
    }
    if (all.failed == STATUS_NOMEM)
        return buf_finish(&all, "the conditions", &call->diag);
    TRY(buf_finish(&shown, "the conditions", &call->diag));
    findings_order(&shown);
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "conditions");
    for (size_t i = 0; i < BUF_COUNT(shown, struct finding); i++)
        finding_write(&w, &BUF_ITEMS(shown, struct finding)[i], BUF_ITEMS(shown, struct finding));
    jw_end(&w);
    jw_put_bool(&w, "complete", operates);
    jw_end(&w);
    return OK;
}
