/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_rest.c - a plan from the listings of another catalog: namespaces with their properties,
 * tables, views. Many threads ask for the tables' metadata files later.
 *
 * A catalog without views refuses to list them; that is not a failure. A namespace that may not be
 * listed is a failure, since its objects would be missing without notice.
 */
#include "cli/client.h"
#include "cli/import/import.h"

struct walk {
    struct import_plan *plan;
    struct remote *remote;
    enum catalog_object kind;
};

static status visit_object(void *context, const struct json *item, struct diag *diag)
{
    struct walk *walk = context;
    struct name name = client_levels(json_get(item, "namespace"));
    struct str last;
    if (!json_as_str(json_get(item, "name"), &last) || last.size == 0 || name.count == 0)
        return FAIL(diag, INVALID, "the catalog lists an object without a name");
    name.levels[name.count++] = last;
    return import_add(walk->plan, walk->kind, &name, STR(""), STR(""), diag);
}

static status list_objects(struct walk *walk, const struct name *name, enum catalog_object kind,
                           struct diag *diag)
{
    struct arena *arena = walk->plan->arena;
    struct diag inner = {.count = 0};
    struct str path = arena_printf(
        arena, "%.*s/%s", STR_ARG(remote_namespace_path(walk->remote, arena, name, name->count)),
        kind == CATALOG_OBJECT_VIEW ? "views" : "tables");
    walk->kind = kind;
    status listed =
        remote_list(walk->remote, path, "identifiers", arena, visit_object, walk, &inner);
    bool no_views =
        kind == CATALOG_OBJECT_VIEW &&
        (status_class_of(listed.code) == CLASS_NOT_FOUND || listed.code == STATUS_INVALID);
    if (is_ok(listed) || no_views)
        return OK;
    if (diag != NULL)
        *diag = inner;
    return listed;
}

static status visit_hive_table(void *context, const struct json *item, struct diag *diag)
{
    struct walk *walk = context;
    struct name name = client_levels(json_get(item, "namespace"));
    name.count = 2;
    name.levels[1] = json_text(item, "name");
    return import_add_other(walk->plan, "hive-table", &name, IMPORT_LEFT,
                            STR("an Iceberg catalog cannot hold it: run `tarn table adopt` first, "
                                "or `tarn import --from-hive` in another tarn"),
                            diag);
}

static status list_hive_tables(struct walk *walk, const struct name *name, struct diag *diag)
{
    struct arena *arena = walk->plan->arena;
    struct str path =
        arena_printf(arena, "%.*s/" CLIENT_HIVE_TABLES,
                     STR_ARG(remote_namespace_path(walk->remote, arena, name, name->count)));
    return remote_list(walk->remote, path, "hive-tables", arena, visit_hive_table, walk, diag);
}

static status add_namespace(struct walk *walk, const struct name *name, struct diag *diag)
{
    struct arena *arena = walk->plan->arena;
    struct remote_reply reply;
    struct buf properties;
    struct str path = remote_namespace_path(walk->remote, arena, name, name->count);
    TRY(remote_call(walk->remote, "GET", path, STR(""), arena, diag, &reply));
    if (reply.http != 200)
        return remote_refused(&reply, "GET", path, diag);
    const struct json *found = json_get(reply.json, "properties");
    buf_init(&properties, arena, SIZE_MAX);
    if (json_is(found, JSON_OBJECT))
        json_write(&properties, found);
    return import_add_namespace(walk->plan, name, buf_view(&properties), diag);
}

static status list_below(struct walk *walk, const struct name *parent, struct diag *diag);

static status visit_namespace(void *context, const struct json *levels, struct diag *diag)
{
    struct walk *walk = context;
    struct name name = client_levels(levels);
    if (name.count == 0)
        return FAIL(diag, INVALID, "the catalog lists a namespace without a name");
    TRY(add_namespace(walk, &name, diag));
    TRY(list_objects(walk, &name, CATALOG_OBJECT_TABLE, diag));
    TRY(list_objects(walk, &name, CATALOG_OBJECT_VIEW, diag));
    if (walk->plan->is_export && name.count == 1)
        TRY(list_hive_tables(walk, &name, diag));
    return list_below(walk, &name, diag);
}

static status list_below(struct walk *walk, const struct name *parent, struct diag *diag)
{
    struct arena *arena = walk->plan->arena;
    struct buf path;
    buf_init(&path, arena, SIZE_MAX);
    buf_str(&path, STR("/namespaces"));
    for (size_t i = 0; i < parent->count; i++) {
        buf_str(&path, i == 0 ? STR("?parent=") : walk->remote->separator);
        name_write_encoded(&path, parent->levels[i]);
    }
    /* Catalogs without nested namespaces repeat the whole list for a parent. */
    if (parent->count + 1 >= NAME_LEVELS_MAX)
        return FAIL(diag, INVALID, "the catalog nests namespaces deeper than %d levels",
                    NAME_LEVELS_MAX - 1);
    return remote_list(walk->remote, buf_view(&path), "namespaces", arena, visit_namespace, walk,
                       diag);
}

status import_from_rest(struct import_plan *plan, struct remote *remote, struct diag *diag)
{
    struct walk walk = {.plan = plan, .remote = remote};
    struct name root = {.count = 0};
    return list_below(&walk, &root, diag);
}
