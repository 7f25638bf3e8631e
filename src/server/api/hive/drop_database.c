/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drop_database.c - drops a database, and with `cascade` its tables.
 */
#include "server/api/hive/hive_call.h"
#include "state/catalog/administration.h"

static status check_table(struct hive_call *self)
{
    struct catalog_request request = hive__request(self, CATALOG_TABLE_DROP);
    bool is_protected = false;

    TRY(hive__check_drop(self, hive__flag(self, 'x')));
    TRY(catalog_is_protected(&self->context, self->warehouse.name,
                             self->table.object == CATALOG_HIVE_VIEW ? CATALOG_OBJECT_VIEW
                                                                     : CATALOG_OBJECT_TABLE,
                             &request.ident, &is_protected));
    return !is_protected
               ? OK
               : FAIL(self->diag, PROTECTED,
                      "Nothing was dropped, since %.*s.%.*s is protected: take the protection away "
                      "first",
                      STR_ARG(str_cut(self->table.database, 128)),
                      STR_ARG(str_cut(self->table.name, 128)));
}

/* One table after the other, each with its own privilege and event. All are checked first. Hive
 * tables go last, since only their drops delete files. */
static status drop_tables(struct hive_call *self)
{
    enum { CHECK, DROP_OTHERS, DROP_OWN };
    struct buf names = hive__buf(self);

    TRY(hive__list_tables(self, &names));
    size_t count = BUF_COUNT(names, struct catalog_hive_name);
    for (int pass = CHECK; pass <= DROP_OWN; pass++) {
        for (size_t i = 0; i < count; i++) {
            const struct catalog_hive_name *name = &BUF_ITEMS(names, struct catalog_hive_name)[i];
            if (pass != CHECK && (name->object == CATALOG_HIVE_OWN) != (pass == DROP_OWN))
                continue;
            self->table.name = name->name;
            TRY(hive__find(self, CATALOG_TABLE_LOAD));
            TRY(pass == CHECK ? check_table(self) : hive__drop_found(self, hive__flag(self, 'x')));
        }
    }
    return OK;
}

static status check_namespace(struct hive_call *self)
{
    struct catalog_request request = hive__request(self, CATALOG_NAMESPACE_DROP);
    struct catalog_request change = hive__request(self, CATALOG_NAMESPACE_PROPERTIES);
    struct buf names = hive__buf(self), functions = hive__buf(self);
    bool is_protected = false;

    TRY(hive__try(self, &request));
    TRY(catalog_is_protected(&self->context, self->warehouse.name, CATALOG_OBJECT_NAMESPACE,
                             &request.ident, &is_protected));
    TRY(hive__list_tables_here(self, &names));
    TRY(catalog_hive_functions(&self->context, self->warehouse.id, self->table.database, STR(""),
                               &functions));
    if (is_protected)
        return FAIL(self->diag, PROTECTED,
                    "Nothing was dropped, since the database %.*s is protected: take the "
                    "protection away first",
                    STR_ARG(str_cut(self->table.database, 128)));
    /* Spark recognizes the first sentence. */
    if (!hive__flag(self, 'k') && names.size + functions.size > 0)
        return FAIL(self->diag, NAMESPACE_NOT_EMPTY,
                    "Database %.*s is not empty. Drop its %s first.",
                    STR_ARG(str_cut(self->table.database, 128)),
                    names.size > 0 ? "tables" : "Hive functions");
    if (functions.size > 0)
        TRY(hive__check(self, &change));
    return catalog_hive_check_contents(&self->context, self->warehouse.id, self->table.database,
                                       BUF_COUNT(names, struct catalog_hive_name));
}

static status drop_namespace(struct hive_call *self)
{
    struct catalog_request request = hive__request(self, CATALOG_NAMESPACE_DROP);

    if (hive__flag(self, 'k'))
        TRY(hive__drop_functions(self));
    return hive__submit(self, &request);
}

/* The extensions come first. */
static status each_namespace(struct hive_call *self, hive_run *run)
{
    const struct catalog_warehouse *own = NULL;

    TRY(hive__member_of_database(self, &self->context, self->table.database, &own));
    for (size_t i = 0; i < self->member_count; i++) {
        const struct json *properties = NULL;
        hive__use(self, &self->members[i]);
        TRY(catalog_hive_database(&self->context, self->warehouse.id, self->table.database,
                                  &properties));
        if (properties != NULL && self->warehouse.id != own->id)
            TRY(run(self));
    }
    hive__use(self, own);
    return run(self);
}

status hive__drop_database(struct hive_call *self)
{
    struct str folder;
    status found = hive__take_names(self);

    if (is_ok(found))
        found = hive__database_folder(self, &folder);
    if (status_class_of(found.code) == CLASS_NOT_FOUND && hive__flag(self, 'i'))
        return OK;
    TRY(found);
    if (str_is(self->table.database, HIVE_DEFAULT_DATABASE))
        return FAIL(self->diag, INVALID, "Can not drop default database in catalog %.*s",
                    STR_ARG(str_cut(self->table.catalog, 128)));
    TRY(each_namespace(self, check_namespace));
    if (hive__flag(self, 'k'))
        TRY(drop_tables(self));
    TRY(each_namespace(self, drop_namespace));
    if (hive__flag(self, 'x'))
        hive__remove_folder(self, folder);
    return OK;
}
