/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy.c - rows of policies.
 *
 * Row y <namespace> <name>: {"name","type","description","content","version"}.
 * Row Y <target> <type>: {"namespace":id,"name":..}, the policy that is attached there. The target
 * is the id of a table, view or namespace, or 0 for the warehouse. Ids are never used twice, so the
 * row of a dropped target has no effect. It is deleted with its policy. With an owner it also has
 * "owner", "owner-facts", and for a table its name at that time as "table".
 */
#include "state/catalog/maintenance/policy.h"

#include "state/catalog/ident.h"
#include "state/catalog/lookup.h"
#include "state/catalog/names.h"
#include "state/catalog/rows.h"

enum { NAME_MAX_BYTES = 128, POLICIES_MAX = 1000, ATTACHED_AT_ONCE = 100 };

static const char *const types[] = {"system.data-compaction", "system.metadata-compaction",
                                    "system.snapshot-expiry", "system.orphan-file-removal"};

const char *policy_type_name(enum policy_type type)
{
    return types[type];
}

bool policy_type_named(struct str name, enum policy_type *out)
{
    for (size_t i = 0; i < COUNTOF(types); i++)
        if (str_is(name, types[i])) {
            *out = (enum policy_type)i;
            return true;
        }
    return false;
}

/* --- rows --- */

struct home {
    struct catalog_warehouse warehouse;
    uint64_t namespace_id;
};

static status find_home(struct catalog_context *context, struct str warehouse,
                        const struct catalog_ident *ident, struct home *out)
{
    if (context->batch != NULL)
        context->view = kv_batch_reader(context->batch);
    TRY(catalog_warehouse_get(context->view, context->arena, warehouse, context->options,
                              context->diag, &out->warehouse));
    return catalog__namespace_find(context, out->warehouse.id, ident, &out->namespace_id);
}

static struct key policy_key(uint32_t warehouse, uint64_t namespace_id, struct str name)
{
    return key_child(warehouse, KEY_POLICY, namespace_id, name);
}

static struct key attached_key(uint32_t warehouse, uint64_t target, enum policy_type type)
{
    return key_child(warehouse, KEY_POLICY_ON, target, str_from(types[type]));
}

static status read_policy(struct catalog_context *context, uint32_t warehouse,
                          uint64_t namespace_id, const struct json *row, struct catalog_policy *out)
{
    struct catalog_policy policy = {.namespace_id = namespace_id};
    struct str type;
    TRY(rows__str(context, row, "name", &policy.name));
    TRY(rows__str(context, row, "type", &type));
    TRY(rows__str(context, row, "description", &policy.description));
    TRY(rows__str(context, row, "content", &policy.content));
    TRY(rows__u64(context, row, "version", &policy.version));
    if (!policy_type_named(type, &policy.type))
        return FAIL(context->diag, CORRUPT, "a policy has an unknown type");
    TRY(catalog__levels(context, warehouse, namespace_id, &policy.levels, &policy.level_count));
    *out = policy;
    return OK;
}

static status get_policy(struct catalog_context *context, const struct home *home, struct str name,
                         struct catalog_policy *out)
{
    struct key key = policy_key(home->warehouse.id, home->namespace_id, name);
    const struct json *row = NULL;
    TRY(rows__get(context, &key, &row));
    if (row == NULL)
        return FAIL(context->diag, NO_SUCH_POLICY, "Policy does not exist: %.*s",
                    (int)u64_min(name.size, NAME_MAX_BYTES), name.data);
    return read_policy(context, home->warehouse.id, home->namespace_id, row, out);
}

static status put_policy(struct catalog_context *context, const struct home *home,
                         const struct catalog_policy *policy)
{
    struct key key = policy_key(home->warehouse.id, home->namespace_id, policy->name);
    struct buf row = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &row);
    jw_object(&w);
    jw_put_str(&w, "name", policy->name);
    jw_put_str(&w, "type", str_from(types[policy->type]));
    jw_put_str(&w, "description", policy->description);
    jw_put_str(&w, "content", policy->content);
    jw_put_u64(&w, "version", policy->version);
    jw_end(&w);
    return rows__put(context, &key, &row);
}

/* --- checks --- */

static status check_name(struct catalog_context *context, struct str name)
{
    bool plain = name.size > 0 && name.size <= NAME_MAX_BYTES;
    for (size_t i = 0; i < name.size && plain; i++) {
        char c = name.data[i];
        plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                c == '-' || c == '_';
    }
    return plain ? OK
                 : FAIL(context->diag, ILLEGAL_ARGUMENT,
                        "A policy's name has 1 to %d letters, digits, '-' or '_'", NAME_MAX_BYTES);
}

/* --- policies --- */

status catalog_policy_get(struct catalog_context *context, struct str warehouse,
                          const struct catalog_ident *ident, struct catalog_policy *out)
{
    struct home home;
    TRY(find_home(context, warehouse, ident, &home));
    return get_policy(context, &home, ident->name, out);
}

static status take_rows(struct catalog_context *context, const struct home *home,
                        struct kv_cursor *cursor, struct catalog_policy *list, size_t *out_count)
{
    struct str key;
    struct str value;
    const struct json *row = NULL;
    bool found = true;
    for (*out_count = 0; *out_count < POLICIES_MAX; (*out_count)++) {
        TRY(kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            break;
        TRY(rows__parse(context, value, &row));
        TRY(read_policy(context, home->warehouse.id, home->namespace_id, row, &list[*out_count]));
    }
    return OK;
}

status catalog_policy_list(struct catalog_context *context, struct str warehouse,
                           const struct catalog_ident *ident, struct catalog_policy **out,
                           size_t *out_count)
{
    struct kv_cursor *cursor = NULL;
    struct home home;
    TRY(find_home(context, warehouse, ident, &home));
    struct key prefix = key_in(home.warehouse.id, KEY_POLICY);
    key_u64(&prefix, home.namespace_id);
    TRY(ALLOCATE(context->arena, *out, POLICIES_MAX, context->diag));
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    status result = take_rows(context, &home, cursor, *out, out_count);
    kv_close(cursor);
    return result;
}

status catalog_policy_create(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, struct catalog_policy *policy)
{
    struct catalog_policy before;
    const struct json *content = NULL;
    struct home home;
    TRY(find_home(context, warehouse, ident, &home));
    TRY(check_name(context, ident->name));
    TRY(policy__content(context, policy->type, policy->content, &content));
    status found = get_policy(context, &home, ident->name, &before);
    if (is_ok(found))
        return FAIL(context->diag, ALREADY_EXISTS, "Policy already exists: %.*s",
                    STR_ARG(ident->name));
    if (found.code != STATUS_NO_SUCH_POLICY)
        return found;
    diag_reset(context->diag);
    policy->name = ident->name;
    policy->version = 0;
    return put_policy(context, &home, policy);
}

status catalog_policy_update(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, struct catalog_policy *policy)
{
    struct catalog_policy now;
    const struct json *content = NULL;
    struct home home;
    TRY(find_home(context, warehouse, ident, &home));
    TRY(get_policy(context, &home, ident->name, &now));
    if (policy->version != now.version)
        return FAIL(context->diag, POLICY_VERSION,
                    "The policy now has version %llu, not %llu: read it again",
                    (unsigned long long)now.version, (unsigned long long)policy->version);
    if (policy->content.data != NULL) {
        TRY(policy__content(context, now.type, policy->content, &content));
        now.content = policy->content;
    }
    if (policy->description.data != NULL)
        now.description = policy->description;
    now.version++;
    *policy = now;
    return put_policy(context, &home, policy);
}

/* --- targets --- */

/* The ids of a target and of all that it lies in: itself, its namespaces, 0 for the warehouse. */
struct chain {
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 2];
    size_t count;
};

static status climb(struct catalog_context *context, uint32_t warehouse, uint64_t namespace_id,
                    struct chain *chain)
{
    for (uint64_t id = namespace_id; id != 0;) {
        struct key key = key_object(warehouse, KEY_NAMESPACE_ID, id);
        const struct json *row = NULL;
        TRY(rows__get(context, &key, &row));
        if (row == NULL || chain->count + 1 >= COUNTOF(chain->ids))
            return FAIL(context->diag, CORRUPT, "a namespace has no row");
        chain->ids[chain->count++] = id;
        TRY(rows__u64(context, row, "parent", &id));
    }
    chain->ids[chain->count++] = 0;
    return OK;
}

static status find_object(struct catalog_context *context, const struct home *home,
                          const struct catalog_ident *ident, uint64_t *out)
{
    struct catalog__place place;
    status found =
        names__object_find(context, &home->warehouse, ident, CATALOG_OBJECT_TABLE, &place, out);
    if (status_class_of(found.code) != CLASS_NOT_FOUND)
        return found;
    diag_reset(context->diag);
    return names__object_find(context, &home->warehouse, ident, CATALOG_OBJECT_VIEW, &place, out);
}

static status find_target(struct catalog_context *context, struct str warehouse,
                          const struct policy_target *target, struct home *home,
                          struct chain *chain)
{
    const struct catalog_ident root = {.level_count = 0};
    chain->count = 0;
    TRY(find_home(context, warehouse, target->kind == POLICY_ON_CATALOG ? &root : &target->ident,
                  home));
    if (target->kind == POLICY_ON_TABLE) {
        TRY(find_object(context, home, &target->ident, &chain->ids[0]));
        chain->count = 1;
    }
    return climb(context, home->warehouse.id, home->namespace_id, chain);
}

status catalog_policy_no_target(struct diag *diag)
{
    return FAIL(diag, NO_SUCH_TARGET, "What the policy should be attached to does not exist");
}

/* Finds the target of an attach request. If the target is missing, this request has its own
 * error. */
static status need_target(struct catalog_context *context, struct str warehouse,
                          const struct policy_target *target, struct home *home,
                          struct chain *chain)
{
    status found = find_target(context, warehouse, target, home, chain);
    if (status_class_of(found.code) != CLASS_NOT_FOUND || found.code == STATUS_NO_SUCH_WAREHOUSE)
        return found;
    diag_reset(context->diag);
    return catalog_policy_no_target(context->diag);
}

/* --- attaching --- */

static bool is_of(const struct json *row, const struct catalog_policy *policy)
{
    struct str name = {"", 0};
    uint64_t namespace_id = 0;
    return json_as_str(json_get(row, "name"), &name) && str_eq(name, policy->name) &&
           json_as_u64(json_get(row, "namespace"), &namespace_id) &&
           namespace_id == policy->namespace_id;
}

/* `table` is NULL for other targets. */
static status put_attached(struct catalog_context *context, struct str key,
                           const struct catalog_policy *policy, const struct policy_owner *owner,
                           const struct catalog_ident *table)
{
    struct buf row = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &row);
    jw_object(&w);
    jw_put_u64(&w, "namespace", policy->namespace_id);
    jw_put_str(&w, "name", policy->name);
    if (owner->user.size > 0) {
        jw_put_str(&w, "owner", owner->user);
        jw_put_raw(&w, "owner-facts", owner->facts);
    }
    if (owner->user.size > 0 && table != NULL) {
        jw_put_object(&w, "table");
        catalog_ident_write(&w, table, "name");
        jw_end(&w);
    }
    jw_end(&w);
    TRY(buf_finish(&row, "an attached policy", context->diag));
    return kv_put(context->batch, key, buf_view(&row), context->diag);
}

status catalog_policy_attach(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, const struct policy_target *target)
{
    struct catalog_policy policy;
    struct chain chain;
    struct home home;
    const struct json *before = NULL;
    TRY(catalog_policy_get(context, warehouse, ident, &policy));
    TRY(need_target(context, warehouse, target, &home, &chain));
    struct key key = attached_key(home.warehouse.id, chain.ids[0], policy.type);
    TRY(rows__get(context, &key, &before));
    if (before != NULL && !is_of(before, &policy))
        return FAIL(context->diag, POLICY_ATTACHED,
                    "Another policy of type %s is attached there: detach it first",
                    types[policy.type]);
    return put_attached(context, key_str(&key), &policy, &target->owner,
                        target->kind == POLICY_ON_TABLE ? &target->ident : NULL);
}

status catalog_policy_detach(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, const struct policy_target *target)
{
    struct catalog_policy policy;
    struct chain chain;
    struct home home;
    const struct json *row = NULL;
    TRY(catalog_policy_get(context, warehouse, ident, &policy));
    TRY(need_target(context, warehouse, target, &home, &chain));
    struct key key = attached_key(home.warehouse.id, chain.ids[0], policy.type);
    TRY(rows__get(context, &key, &row));
    if (row == NULL || !is_of(row, &policy))
        return FAIL(context->diag, NO_SUCH_MAPPING, "The policy is not attached there");
    return kv_delete(context->batch, key_str(&key), context->diag);
}

status policy__attach(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      const struct catalog_ident *ident, const struct policy_owner *owner,
                      uint64_t id, const struct catalog_ident *table)
{
    struct catalog_policy policy;
    TRY(catalog_policy_get(context, warehouse->name, ident, &policy));
    struct key key = attached_key(warehouse->id, id, policy.type);
    return put_attached(context, key_str(&key), &policy, owner, table);
}

status policy__move(struct catalog_context *context, uint32_t warehouse, uint64_t from, uint64_t to)
{
    for (int type = 0; type < POLICY_TYPES; type++) {
        struct key old = attached_key(warehouse, from, (enum policy_type)type);
        struct key new = attached_key(warehouse, to, (enum policy_type)type);
        struct str row;
        bool found = false;
        TRY(kv_get(context->view, key_str(&old), context->diag, &row, &found));
        if (!found)
            continue;
        TRY(kv_put(context->batch, key_str(&new), row, context->diag));
        TRY(kv_delete(context->batch, key_str(&old), context->diag));
    }
    return OK;
}

/* Finds the first rows that attach the policy, behind the key `after` unless that is empty. */
static status find_attached(struct catalog_context *context, uint32_t warehouse,
                            const struct catalog_policy *policy, struct str after, struct str *keys,
                            size_t *out_count)
{
    struct key prefix = key_in(warehouse, KEY_POLICY_ON);
    struct kv_cursor *cursor = NULL;
    struct str key;
    struct str value;
    const struct json *row = NULL;
    bool found = true;
    status result = OK;
    *out_count = 0;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    while (*out_count < ATTACHED_AT_ONCE) {
        TRY_OUT(result, kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            break;
        if (after.size > 0 && str_cmp(key, after) <= 0)
            continue;
        TRY_OUT(result, rows__parse(context, value, &row));
        if (is_of(row, policy))
            keys[(*out_count)++] = arena_copy(context->arena, key);
    }
out:
    kv_close(cursor);
    return result;
}

static status detach_all(struct catalog_context *context, uint32_t warehouse,
                         const struct catalog_policy *policy, bool may)
{
    struct str keys[ATTACHED_AT_ONCE];
    size_t count = 0;
    do {
        TRY(find_attached(context, warehouse, policy, STR(""), keys, &count));
        if (count > 0 && !may)
            return FAIL(context->diag, POLICY_IN_USE,
                        "The policy is attached to something: detach it first, or ask for "
                        "detach-all");
        for (size_t i = 0; i < count; i++)
            TRY(kv_delete(context->batch, keys[i], context->diag));
    } while (count == ATTACHED_AT_ONCE);
    return OK;
}

status catalog_policy_drop(struct catalog_context *context, struct str warehouse,
                           const struct catalog_ident *ident, bool detaches)
{
    struct catalog_policy policy;
    struct home home;
    TRY(find_home(context, warehouse, ident, &home));
    TRY(get_policy(context, &home, ident->name, &policy));
    TRY(detach_all(context, home.warehouse.id, &policy, detaches));
    struct key key = policy_key(home.warehouse.id, home.namespace_id, ident->name);
    return kv_delete(context->batch, key_str(&key), context->diag);
}

/* --- another user changes an attached policy --- */

struct takeover {
    struct home home;
    struct catalog_policy policy;
    const struct policy_owner *owner;
    policy_check *check;
    void *user;
};

/* `target` has the name that the table had. */
static status check_table(struct catalog_context *context, const struct takeover *takeover,
                          uint64_t id, const struct policy_target *target)
{
    uint32_t warehouse = takeover->home.warehouse.id;
    struct key header = key_part(warehouse, KEY_TABLE, id, PART_HEADER);
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    size_t count = 0;
    struct str row;
    bool exists = false;
    TRY(catalog_lookup(context, warehouse, CATALOG_OBJECT_TABLE, &target->ident, ids, &count));
    if (count > target->ident.level_count && ids[count - 1] == id)
        return takeover->check(takeover->user, target);
    TRY(kv_get(context->view, key_str(&header), context->diag, &row, &exists));
    const struct policy_target all = {.kind = POLICY_ON_CATALOG};
    return exists ? takeover->check(takeover->user, &all) : OK;
}

static status take_over(struct catalog_context *context, const struct takeover *takeover,
                        struct str attached)
{
    uint32_t warehouse = takeover->home.warehouse.id;
    uint64_t id = key_read_u64(attached, key_in(warehouse, KEY_POLICY_ON).size);
    struct key key = attached_key(warehouse, id, takeover->policy.type);
    struct policy_target target = {.kind = id == 0 ? POLICY_ON_CATALOG : POLICY_ON_NAMESPACE};
    const struct json *row = NULL;
    bool is_known = id == 0;
    TRY(rows__get(context, &key, &row));
    const struct json *table = json_get(row, "table");
    if (table != NULL) {
        target.kind = POLICY_ON_TABLE;
        TRY(catalog_ident_read(table, "name", "an attached policy", context->arena, context->diag,
                               &target.ident));
        TRY(check_table(context, takeover, id, &target));
    } else if (id != 0) {
        TRY(catalog_namespace_of(context, warehouse, id, &target.ident, &is_known));
    }
    if (is_known)
        TRY(takeover->check(takeover->user, &target));
    return takeover->owner == NULL
               ? OK
               : put_attached(context, attached, &takeover->policy, takeover->owner,
                              table != NULL ? &target.ident : NULL);
}

status catalog_policy_take_over(struct catalog_context *context, struct str warehouse,
                                const struct catalog_ident *ident, const struct policy_owner *owner,
                                policy_check *check, void *user)
{
    struct takeover takeover = {.owner = owner, .check = check, .user = user};
    struct str keys[ATTACHED_AT_ONCE];
    struct str after = STR("");
    size_t count = 0;
    TRY(find_home(context, warehouse, ident, &takeover.home));
    TRY(get_policy(context, &takeover.home, ident->name, &takeover.policy));
    do {
        TRY(find_attached(context, takeover.home.warehouse.id, &takeover.policy, after, keys,
                          &count));
        for (size_t i = 0; i < count; i++)
            TRY(take_over(context, &takeover, after = keys[i]));
    } while (count == ATTACHED_AT_ONCE);
    return OK;
}

/* --- policies that apply to a target --- */

static status read_owner(struct catalog_context *context, const struct json *row,
                         struct policy_owner *out)
{
    struct buf facts = rows__buf(context);
    if (!json_as_str(json_get(row, "owner"), &out->user))
        return OK;
    json_write(&facts, json_get(row, "owner-facts"));
    out->facts = buf_view(&facts);
    return buf_finish(&facts, "the owner of a policy", context->diag);
}

static status nearest(struct catalog_context *context, uint32_t warehouse,
                      const struct chain *chain, enum policy_type type, struct catalog_policy *out)
{
    out->name = (struct str){"", 0};
    for (size_t i = 0; i < chain->count; i++) {
        struct key key = attached_key(warehouse, chain->ids[i], type);
        const struct json *row = NULL;
        struct home home = {.warehouse = {.id = warehouse}};
        struct str name;
        TRY(rows__get(context, &key, &row));
        if (row == NULL)
            continue;
        TRY(rows__u64(context, row, "namespace", &home.namespace_id));
        TRY(rows__str(context, row, "name", &name));
        TRY(get_policy(context, &home, name, out));
        out->is_inherited = i > 0;
        return read_owner(context, row, &out->owner);
    }
    return OK;
}

status catalog_policy_applicable(struct catalog_context *context, struct str warehouse,
                                 const struct policy_target *target,
                                 struct catalog_policy out[POLICY_TYPES], size_t *out_count)
{
    struct chain chain;
    struct home home;
    *out_count = 0;
    TRY(find_target(context, warehouse, target, &home, &chain));
    for (int type = 0; type < POLICY_TYPES; type++) {
        TRY(nearest(context, home.warehouse.id, &chain, (enum policy_type)type, &out[*out_count]));
        if (out[*out_count].name.size > 0)
            ++*out_count;
    }
    return OK;
}

status policy__of_table(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                        uint64_t namespace_id, struct catalog_policy out[POLICY_TYPES])
{
    struct chain chain = {.ids = {table}, .count = 1};
    struct key prefix = key_in(warehouse, KEY_POLICY_ON);
    bool any = false;
    for (int type = 0; type < POLICY_TYPES; type++)
        out[type] = (struct catalog_policy){.name = {"", 0}};
    TRY(rows__any(context, &prefix, &any));
    if (!any)
        return OK;
    TRY(climb(context, warehouse, namespace_id, &chain));
    for (int type = 0; type < POLICY_TYPES; type++)
        TRY(nearest(context, warehouse, &chain, (enum policy_type)type, &out[type]));
    return OK;
}
