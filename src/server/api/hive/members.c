/* SPDX-License-Identifier: Apache-2.0 */
/*
 * members.c - one catalog over several warehouses (their setting hive-includes).
 *
 * A table lives in the warehouse that has its files, so that all rules for deleting files, for
 * credentials and for costs stay those of one warehouse. A database is all the namespaces of its
 * name. One of them has the database's properties and functions, and the others are extensions.
 */
#include "server/api/hive/hive_call.h"

status hive__find_members(struct hive_call *self, const struct catalog_warehouse *home)
{
    struct buf all = hive__buf(self);
    struct str names = home->hive_includes, name;

    buf_append(&all, home, sizeof(*home));
    while (names.size > 0 && str_split(&names, ',', &name)) {
        struct catalog_warehouse member;
        status found = catalog_warehouse_get(self->context.view, self->arena, name,
                                             self->context.options, NULL, &member);
        bool is_new = found.code != STATUS_NO_SUCH_WAREHOUSE;
        if (is_new)
            TRY(found);
        for (size_t i = 0; is_new && i < BUF_COUNT(all, struct catalog_warehouse); i++)
            is_new = BUF_ITEMS(all, struct catalog_warehouse)[i].id != member.id;
        if (is_new)
            buf_append(&all, &member, sizeof(member));
    }
    self->members = BUF_ITEMS(all, struct catalog_warehouse);
    self->member_count = BUF_COUNT(all, struct catalog_warehouse);
    return buf_finish(&all, "the warehouses of a catalog", self->diag);
}

status hive__member_of_database(struct hive_call *self, struct catalog_context *context,
                                struct str database, const struct catalog_warehouse **out)
{
    *out = self->members;
    if (database.size == 0 || str_is(database, HIVE_DEFAULT_DATABASE))
        return OK;
    for (size_t i = 0; self->member_count > 1 && i < self->member_count; i++) {
        const struct json *properties = NULL;
        TRY(catalog_hive_database(context, self->members[i].id, database, &properties));
        if (properties == NULL)
            continue;
        *out = &self->members[i];
        if (json_get(properties, HIVE_EXTENSION) == NULL)
            break;
    }
    return OK;
}

status hive__member_of_table(struct hive_call *self, struct catalog_context *context,
                             struct catalog_hive_table table, const struct catalog_warehouse **out)
{
    *out = NULL;
    for (size_t i = 0; self->member_count > 1 && i < self->member_count; i++) {
        table.warehouse = self->members[i].id;
        TRY(catalog_hive_find(context, &table));
        if (table.object == CATALOG_HIVE_NONE)
            continue;
        if (*out != NULL)
            return FAIL(context->diag, INVALID,
                        "Several warehouses of this Metastore have a table named %.*s.%.*s. Give "
                        "one of them another name with `tarn table rename`",
                        STR_ARG(str_cut(table.database, 128)), STR_ARG(str_cut(table.name, 128)));
        *out = &self->members[i];
    }
    return OK;
}

void hive__use_member_at(struct hive_call *self, struct str location)
{
    for (size_t i = 0; self->member_count > 1 && i < self->member_count; i++)
        if (catalog_hive_place(self->arena, &self->members[i], location).data != NULL)
            hive__use(self, &self->members[i]);
}
