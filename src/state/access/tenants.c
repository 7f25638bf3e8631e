/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tenants.c - tenants: groups of warehouses with users and roles of their own, named TENANT/NAME.
 *
 * Row A n <name>: "{}", or "dropped". Row C <wh> b: the name of the warehouse's tenant.
 *
 * T1  The name of a dropped tenant is never used again. So its tokens, roles and grants cannot come
 *     back for somebody else.
 * T2  A user of a tenant has no privilege in a warehouse of another tenant or of none, whatever is
 *     granted (decide.c).
 * T3  The users and groups of an issuer named TENANT/NAME belong to that tenant. Only the text
 *     before the '~' counts, because the provider chooses the rest.
 */
#include "state/access/manage.h"
#include "state/access/rows.h"

enum { NAME_SIZE_MAX = 32 };

struct str access_tenant_in(struct str subject)
{
    ptrdiff_t slash = str_find(subject, '/');
    ptrdiff_t tilde = str_find(subject, '~');
    /* A slash after the '~' is the provider's choice, so it names no tenant (T3). */
    if (slash < 0 || (tilde >= 0 && tilde < slash))
        return STR("");
    subject.size = (size_t)slash;
    return str_from_pos(subject, (size_t)(str_find(subject, ':') + 1));
}

static struct key key_of(struct str name)
{
    struct key key = key_access(KEY_ACCESS_TENANT);
    key_bytes(&key, name);
    return key;
}

status access__tenant_find(struct access_context *access, struct str name,
                           struct access_object *out)
{
    struct str value = {"", 0};
    bool is_valid = name.size > 0 && name.size <= NAME_SIZE_MAX;
    bool found = false;
    for (size_t i = 0; i < name.size; i++)
        is_valid &= (name.data[i] >= 'a' && name.data[i] <= 'z') || name.data[i] == '-' ||
                    (name.data[i] >= '0' && name.data[i] <= '9');
    if (!is_valid)
        return FAIL(access->catalog.diag, INVALID,
                    "the name of a tenant has 1 to %d small letters, digits and hyphens",
                    NAME_SIZE_MAX);
    struct key key = key_of(name);
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, &found));
    *out = (struct access_object){
        .kind = ACCESS_TENANT, .ident.name = name, .exists = found && !str_is(value, "dropped")};
    return OK;
}

status access__tenant_of(struct access_context *access, const struct access_object *object,
                         struct access_object *out)
{
    if (object->warehouse == NULL) {
        *out = object->kind == ACCESS_TENANT ? *object : (struct access_object){ACCESS_TENANT};
        return OK;
    }
    struct key key = key_in(object->warehouse->id, KEY_TENANT);
    *out = (struct access_object){.kind = ACCESS_TENANT};
    return kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &out->ident.name,
                  &out->exists);
}

status access__manager_of(struct access_context *access, struct str subject,
                          struct access_object *out)
{
    struct str tenant = access_tenant_in(subject);
    *out = *ACCESS_THE_SERVER;
    return tenant.size == 0 ? OK : access__tenant_find(access, tenant, out);
}

status access__manages(struct access_context *access, struct str subject, uint32_t set, bool *out)
{
    struct access_object manager;
    struct access_held held;
    TRY(access__manager_of(access, subject, &manager));
    TRY(access_held(access, &manager, &held));
    *out = (held.privileges & set) != 0;
    return OK;
}

struct search {
    uint32_t set;
    bool found;
};

static status look_at(struct access_context *access, void *user, struct str name, struct str value)
{
    struct search *search = user;
    struct access_object tenant;
    struct access_held held;
    (void)value;
    TRY(access__tenant_find(access, name, &tenant));
    TRY(access_held(access, &tenant, &held));
    search->found |= tenant.exists && (held.privileges & search->set) != 0;
    return OK;
}

status access__manages_any(struct access_context *access, uint32_t set, bool *out)
{
    struct key prefix = key_access(KEY_ACCESS_TENANT);
    struct search search = {.set = set};
    TRY(access__each(access, &prefix, look_at, &search));
    *out = search.found;
    return OK;
}

/* --- changes --- */

status access_tenant_create(struct access_context *access, struct str name)
{
    struct access_object tenant;
    bool was_used = false;
    TRY(access__tenant_find(access, name, &tenant));
    struct key key = key_of(name);
    TRY(access__exists(access, &key, &was_used));
    if (tenant.exists)
        return OK;
    if (was_used) /* Reusing the name would revive the old tenant's tokens and grants (T1). */
        return FAIL(access->catalog.diag, ALREADY_EXISTS,
                    "a dropped tenant had the name %.*s; choose another one", STR_ARG(name));
    return kv_put(access->catalog.batch, key_str(&key), STR("{}"), access->catalog.diag);
}

/* Writes the names of the tenant's warehouses; `w` may be NULL. */
static status list_warehouses(struct access_context *access, const struct access_object *tenant,
                              struct json_writer *w, size_t *out_count)
{
    struct catalog_context *context = &access->catalog;
    struct catalog_warehouse *all = NULL;
    size_t count = 0;
    TRY(catalog_warehouse_list(context->view, context->arena, context->diag, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct access_object warehouse = access_warehouse_of(&all[i]);
        struct access_object owner;
        bool sees = false;
        TRY(access__tenant_of(access, &warehouse, &owner));
        if (!str_eq(owner.ident.name, tenant->ident.name))
            continue;
        ++*out_count;
        TRY(access_sees(access, &warehouse, &sees));
        if (w != NULL && sees)
            jw_str(w, all[i].name);
    }
    return OK;
}

static status delete_grants(struct access_context *access, void *tenant, struct str subject,
                            struct str value)
{
    struct key key = access__grant_key(tenant, subject);
    (void)value;
    return access__delete(access, &key);
}

status access_tenant_drop(struct access_context *access, struct str name)
{
    struct access_object tenant;
    size_t count = 0;
    TRY(access__tenant_find(access, name, &tenant));
    if (!tenant.exists)
        return OK;
    TRY(list_warehouses(access, &tenant, NULL, &count));
    if (count > 0)
        return FAIL(access->catalog.diag, WAREHOUSE_NOT_EMPTY,
                    "the tenant %.*s still has warehouses; drop or remove them first",
                    STR_ARG(name));
    struct key grants = access__grant_key(&tenant, STR(""));
    struct key key = key_of(name);
    TRY(access__each(access, &grants, delete_grants, &tenant));
    return kv_put(access->catalog.batch, key_str(&key), STR("dropped"), access->catalog.diag);
}

status access_tenant_set(struct access_context *access, const struct access_object *warehouse,
                         struct str name)
{
    struct key key = key_in(warehouse->warehouse->id, KEY_TENANT);
    struct access_object tenant;
    TRY(access__tenant_of(access, warehouse, &tenant));
    if (str_eq(tenant.ident.name, name))
        return OK;
    if (name.size == 0)
        return access__delete(access, &key);
    TRY(access__tenant_find(access, name, &tenant));
    TRY(access_need(access, &tenant, 0));
    return kv_put(access->catalog.batch, key_str(&key), name, access->catalog.diag);
}

/* --- the list --- */

static status write_tenant(struct access_context *access, void *w, struct str name,
                           struct str value)
{
    struct access_object tenant;
    size_t count = 0;
    bool sees = false;
    (void)value;
    TRY(access__tenant_find(access, name, &tenant));
    TRY(access_sees(access, &tenant, &sees));
    if (!sees)
        return OK;
    jw_object(w);
    jw_put_str(w, "name", name);
    jw_put_array(w, "warehouses");
    TRY(list_warehouses(access, &tenant, w, &count));
    jw_end(w);
    jw_end(w);
    return OK;
}

status access_tenant_list(struct access_context *access, struct buf *answer)
{
    struct key prefix = key_access(KEY_ACCESS_TENANT);
    struct json_writer w;
    json_writer_init(&w, answer);
    jw_object(&w);
    jw_put_array(&w, "tenants");
    TRY(access__each(access, &prefix, write_tenant, &w));
    jw_end(&w);
    jw_end(&w);
    return OK;
}
