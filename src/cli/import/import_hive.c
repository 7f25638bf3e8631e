/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_hive.c - a plan from the listings of a Hive Metastore.
 */
#include "cli/import/hive.h"

static const struct str absent = {NULL, 0};

static void put(struct json_writer *w, struct str name, struct str value)
{
    if (value.size == 0)
        return;
    jw_key_str(w, name);
    jw_str(w, value);
}

/* With the properties that the Metastore's API of tarn gives a namespace. */
static status add_database(struct import_plan *plan, struct hive_link *link, struct str name,
                           struct diag *diag)
{
    static const char *const own[] = {"comment", "location", "hive.location",
                                      "hive.metastore.database.owner"};
    static const int ids[] = {DATABASE_DESCRIPTION, DATABASE_LOCATION, DATABASE_LOCATION,
                              DATABASE_OWNER};
    struct hive_question ask = hive_ask_begin(link, "get_database", name, absent, plan->arena);
    struct hive_value database, value;
    struct json_writer w;
    struct buf properties;

    TRY(hive_ask(&ask, diag, &database));
    buf_init(&properties, plan->arena, SIZE_MAX);
    json_writer_init(&w, &properties);
    jw_object(&w);
    for (size_t i = 0; i < COUNTOF(own); i++)
        put(&w, str_from(own[i]), hive_text(database, ids[i]));
    for (struct hive_iter iter = hive_iter(hive_field(database, DATABASE_PARAMETERS, HIVE_MAP));
         hive_next(&iter, &value);) {
        bool is_own = iter.key.type != HIVE_TEXT;
        for (size_t i = 0; i < COUNTOF(own); i++)
            is_own |= str_is(hive_as_text(iter.key), own[i]);
        put(&w, hive_as_text(iter.key), is_own ? absent : hive_as_text(value));
    }
    jw_end(&w);
    return import_add_namespace(plan, &(struct name){.levels = {name}, .count = 1},
                                buf_view(&properties), diag);
}

static status add_left(struct import_plan *plan, const struct name *name, const char *kind,
                       const char *why, struct diag *diag)
{
    size_t at = plan->count;

    TRY(import_add(plan, CATALOG_OBJECT_TABLE, name, STR(""), str_from(why), diag));
    if (plan->count > at) {
        plan->items[at].outcome = IMPORT_LEFT;
        plan->items[at].kind_name = kind;
    }
    return OK;
}

static status add_contents(struct import_plan *plan, struct hive_link *link, struct str database,
                           struct diag *diag)
{
    struct hive_question ask =
        hive_ask_begin(link, "get_all_tables", database, absent, plan->arena);
    struct name name = {.levels = {database}, .count = 2};
    struct hive_value names, one;

    TRY(hive_ask(&ask, diag, &names));
    for (struct hive_iter iter = hive_iter(names); hive_next(&iter, &one);) {
        name.levels[1] = hive_as_text(one);
        TRY(import_add(plan, CATALOG_OBJECT_TABLE, &name, STR(""), STR(""), diag));
    }
    ask = hive_ask_begin(link, "get_functions", database, STR("*"), plan->arena);
    if (!is_ok(hive_ask(&ask, NULL, &names)))
        return OK;
    for (struct hive_iter iter = hive_iter(names); hive_next(&iter, &one);) {
        name.levels[1] = hive_as_text(one);
        TRY(add_left(plan, &name, "function", "tarn keeps no functions of Hive", diag));
    }
    return OK;
}

static status add_all(struct import_plan *plan, struct hive_link *link, struct diag *diag)
{
    struct hive_question ask =
        hive_ask_begin(link, "get_all_databases", absent, absent, plan->arena);
    struct hive_value names, one;

    TRY(hive_ask(&ask, diag, &names));
    for (struct hive_iter iter = hive_iter(names); hive_next(&iter, &one);) {
        TRY(add_database(plan, link, hive_as_text(one), diag));
        TRY(add_contents(plan, link, hive_as_text(one), diag));
    }
    ask = hive_ask_begin(link, "get_catalogs", absent, absent, plan->arena);
    if (!is_ok(hive_ask(&ask, NULL, &names))) /* Hive 2 has none */
        return OK;
    for (struct hive_iter iter = hive_iter(hive_field(names, 1, HIVE_LIST));
         hive_next(&iter, &one);)
        if (!str_is(hive_as_text(one), HIVE_CATALOG))
            TRY(add_left(plan, &(struct name){.levels = {hive_as_text(one)}, .count = 1}, "catalog",
                         "only the Metastore's default catalog is imported", diag));
    return OK;
}

status import_from_hive(struct import_plan *plan, const char *address, struct diag *diag)
{
    struct hive_link link = {address};

    if (plan->prefix.size > 0)
        return FAIL(diag, USAGE,
                    "--prefix would hide the tables from Hive's clients: import into a warehouse "
                    "of their own");
    plan->never = "roles, grants, constraints and column statistics";
    status result = add_all(plan, &link, diag);
    hive_link_close(&link);
    return result;
}
