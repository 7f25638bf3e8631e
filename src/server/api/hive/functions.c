/* SPDX-License-Identifier: Apache-2.0 */
/*
 * functions.c - the methods for functions.
 *
 * A function is code that the engines of other users run. So every change needs `alter` on the
 * database, and `create` is not enough.
 */
#include "server/api/hive/hive_call.h"

enum { FUNCTION_BYTES_MAX = 1 << 20, NAME_SIZE_MAX = 256 };

/* --- reading --- */

/* Appends nothing if the caller does not see the database. */
static status list(struct hive_call *self, struct str name, struct buf *out)
{
    struct catalog_request request = hive__request(self, CATALOG_NAMESPACE_LOAD);
    status allowed = self->table.database.size == 0 ? (status){STATUS_NO_SUCH_NAMESPACE}
                                                    : hive__check(self, &request);

    if (is_ok(allowed))
        return catalog_hive_functions(&self->context, self->warehouse.id, self->table.database,
                                      name, out);
    if (status_class_of(allowed.code) != CLASS_NOT_FOUND)
        return allowed;
    diag_reset(self->diag);
    return OK;
}

static void write_function(struct hive_call *self, struct hive_value function)
{
    hive_put_text(&self->out, FUNCTION_DATABASE, self->table.database);
    hive_put_text(&self->out, FUNCTION_CATALOG, self->table.catalog);
    buf_str(&self->out, function.bytes);
}

/* The call has the function's name in the place of a table's. */
static status find(struct hive_call *self, struct hive_value *out)
{
    struct buf found = hive__buf(self);

    TRY(hive__take_names(self));
    if (self->table.name.size > 0)
        TRY(list(self, self->table.name, &found));
    if (found.size == 0)
        return FAIL(self->diag, NOT_FOUND, "Function %.*s.%.*s does not exist",
                    STR_ARG(str_cut(self->table.database, 128)),
                    STR_ARG(str_cut(self->table.name, 200)));
    *out = *BUF_ITEMS(found, struct hive_value);
    return OK;
}

status hive__get_function(struct hive_call *self)
{
    struct hive_value function;

    TRY(find(self, &function));
    hive_put_head(&self->out, HIVE_STRUCT, self->result);
    write_function(self, function);
    return OK;
}

static status write_matching(struct hive_call *self, bool is_whole, struct hive_items *items)
{
    struct str pattern = hive__text(self, 'f');
    struct buf all = hive__buf(self);

    TRY(hive_pattern_check(pattern, false, self->diag));
    TRY(list(self, STR(""), &all));
    for (size_t i = 0; i < BUF_COUNT(all, struct hive_value); i++) {
        struct hive_value function = BUF_ITEMS(all, struct hive_value)[i];
        struct str name = hive_text(function, FUNCTION_NAME);
        if (pattern.data != NULL && !hive_pattern_matches(pattern, name))
            continue;
        items->count++;
        if (is_whole)
            write_function(self, function);
        else
            hive_put_item(&self->out, name);
    }
    hive_items_end(&self->out, *items);
    return OK;
}

status hive__get_functions(struct hive_call *self)
{
    bool is_whole = hive_as_number(hive__argument(self, 'r'), 1) == 0;
    struct hive_items items =
        hive_list_begin(&self->out, self->result + is_whole, is_whole ? HIVE_STRUCT : HIVE_TEXT);
    status named = hive__take_names(self);

    if (named.code == STATUS_NO_SUCH_WAREHOUSE)
        return OK;
    TRY(named);
    return write_matching(self, is_whole, &items);
}

/* Hive's clients call this when they connect, so it also answers a user without any grant. */
status hive__get_all_functions(struct hive_call *self)
{
    struct hive_items items = hive_list_begin(&self->out, self->result, HIVE_STRUCT);
    struct buf databases = hive__buf(self);
    status listed = hive__list_databases(self, STR("*"), &databases);

    if (listed.code != STATUS_NO_SUCH_WAREHOUSE)
        TRY(listed);
    for (size_t i = 0; i < BUF_COUNT(databases, struct catalog_hive_name); i++) {
        const struct catalog_warehouse *member = NULL;
        self->table.database = BUF_ITEMS(databases, struct catalog_hive_name)[i].name;
        TRY(hive__member_of_database(self, &self->context, self->table.database, &member));
        hive__use(self, member);
        TRY(write_matching(self, true, &items));
    }
    return OK;
}

/* --- changes --- */

static status submit(struct hive_call *self, struct str old, struct hive_value new)
{
    struct catalog_request request = hive__request(self, CATALOG_NAMESPACE_PROPERTIES);
    struct buf body = hive__buf(self);
    struct json_writer w;

    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_array(&w, "namespace");
    jw_str(&w, self->table.database);
    jw_end(&w);
    jw_put_nonempty(&w, "dropped", old);
    jw_put_nonempty(&w, "created", hive_text(new, FUNCTION_NAME));
    jw_put_nonempty(&w, "class", hive_text(new, FUNCTION_CLASS));
    jw_end(&w);
    TRY(hive__parse(self, &body, &request.body));
    self->hive = (struct catalog_hive){.old_function = old, .function = new};
    request.hive = &self->hive;
    return hive__submit(self, &request);
}

/* Checks the call's function, and goes on in its database. */
static status take_given(struct hive_call *self, struct str catalog, struct hive_value *out)
{
    struct hive_value given = hive__argument(self, 'o');
    struct str name = hive_text(given, FUNCTION_NAME),
               database = hive_text(given, FUNCTION_DATABASE), folder;
    struct buf row = hive__buf(self);

    if (name.data == NULL || database.data == NULL ||
        hive_number(given, FUNCTION_OWNER_TYPE, 0) == 0 ||
        hive_number(given, FUNCTION_TYPE, 0) == 0)
        return FAIL(self->diag, INVALID,
                    "A function needs a name, a database, an owner type and a function type");
    if (!hive_is_word(str_trim(name)) || hive_text(given, FUNCTION_CLASS).data == NULL ||
        given.bytes.size > FUNCTION_BYTES_MAX)
        return THROW(self, 'I',
                     "A function needs a class and a name of at most %d letters, digits and "
                     "underscores, and has at most 1 MiB",
                     NAME_SIZE_MAX);
    TRY(hive__name(self, catalog, database, name));
    TRY(hive__database_folder(self, &folder));
    hive_put_text(&row, FUNCTION_NAME, self->table.name);
    hive_put_fields(&row, given,
                    HIVE_BIT(FUNCTION_NAME) | HIVE_BIT(FUNCTION_DATABASE) |
                        HIVE_BIT(FUNCTION_CATALOG) | HIVE_BIT(FUNCTION_CREATED));
    hive_put_number(&row, HIVE_I32, FUNCTION_CREATED, hive__now_s(self));
    if (hive_field(given, FUNCTION_RESOURCES, HIVE_LIST).type == HIVE_ABSENT)
        (void)hive_list_begin(&row, FUNCTION_RESOURCES, HIVE_STRUCT);
    hive_put_end(&row);
    *out = hive_struct_of(buf_view(&row));
    TRY(buf_finish(&row, "a function", self->diag));
    return hive__make_namespace(self);
}

status hive__create_function(struct hive_call *self)
{
    struct hive_value function;

    TRY(take_given(self, hive_text(hive__argument(self, 'o'), FUNCTION_CATALOG), &function));
    return submit(self, STR(""), function);
}

status hive__drop_function(struct hive_call *self)
{
    struct hive_value function;

    TRY(find(self, &function));
    return submit(self, self->table.name, (struct hive_value){HIVE_ABSENT});
}

status hive__alter_function(struct hive_call *self)
{
    struct hive_value function;

    self->thrown = 'M';
    TRY(find(self, &function));
    const struct catalog_hive_table old = self->table;
    struct catalog_request drop = hive__request(self, CATALOG_NAMESPACE_PROPERTIES);
    drop.ident.levels = &old.database;
    TRY(take_given(self, old.catalog, &function));
    if (str_eq(old.database, self->table.database))
        return submit(self, old.name, function);
    TRY(hive__check(self, &drop));
    TRY(submit(self, STR(""), function));
    return hive__drop_function(self);
}

status hive__drop_functions(struct hive_call *self)
{
    struct buf all = hive__buf(self);

    TRY(list(self, STR(""), &all));
    for (size_t i = 0; i < BUF_COUNT(all, struct hive_value); i++)
        TRY(submit(self, hive_text(BUF_ITEMS(all, struct hive_value)[i], FUNCTION_NAME),
                   (struct hive_value){HIVE_ABSENT}));
    return OK;
}
