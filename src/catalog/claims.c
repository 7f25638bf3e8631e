/* SPDX-License-Identifier: Apache-2.0 */
/*
 * claims.c - the owners of locations (claims.h).
 *
 * Row C <wh> l <path>: {"tables":[ids],"views":[ids],"graves":[ids],"leaving":[ids]}, and "path"
 * when the key has only a hash of it. "graves" are objects with the expired snapshots of a table.
 * "leaving" are objects whose files are being purged. Row C <wh> L <id> <path>: {"path":".."}, the
 * same claim, to be found by its object. A path is the part of a canonical location after the
 * location of the warehouse. A table may also have files in a folder outside of its location, and
 * may share this folder with other tables. Then it has {"guests":[id]} at <path>//<id>, which is no
 * valid location, and "guest":true in the second row.
 *
 * C1  An object that exists or can be restored has both rows for each location that it has or had.
 * C2  The first row is deleted when the object is dropped for good. The second row is deleted with
 *     the object's other rows, since the purge of its files needs the locations. During a purge the
 *     object is in the list "leaving" of the first row. It overlaps no other object then. But if a
 *     table there leaves the catalog and its files stay, the purge must be found and ended
 *     (keep_files.c).
 * C3  Objects whose location contains a path have their row at a beginning of this path. Objects
 *     inside the path have their row behind it. So a search costs one read for each level and one
 *     scan, however many tables there are.
 * C4  So a table with files in a shared folder is found only by objects whose location contains the
 *     folder, since these look for orphan files there. Tables that share a folder do not find each
 *     other; there may be thousands.
 */
#include "catalog/claims.h"

#include "catalog/lookup.h"

struct search {
    struct catalog_context *context;
    uint32_t warehouse;
    uint64_t self; /* the object itself, which is no result */
    bool with_views;
    bool with_expired;
    bool with_shared_folders; /* C4 */
    bool only_purged;         /* only objects whose files are or will be purged */
    size_t paths;             /* locations of the object that were searched */
    size_t max;               /* the search stops after so many results */
    struct claims_owner *found;
    size_t count;
    size_t capacity;
};

static struct key claim_key(uint32_t warehouse, struct str path)
{
    struct key key = key_in(warehouse, KEY_CLAIM);
    key_name(&key, path);
    return key;
}

static struct key own_key(uint32_t warehouse, uint64_t id, struct str path)
{
    struct key key = key_object(warehouse, KEY_CLAIM_OF, id);
    key_name(&key, path);
    return key;
}

static status path_of(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      struct str location, struct str *out)
{
    struct str canonical;
    TRY(catalog__location_check(context, warehouse, location, "The location", &canonical));
    *out = str_from_pos(canonical, warehouse->location.size);
    ASSERT(out->size == 0 || out->data[0] == '/'); /* C3 */
    return OK;
}

/* --- finding owners --- */

static status keep(struct search *search, struct claims_owner owner)
{
    if (search->count == search->capacity) {
        size_t capacity = search->capacity == 0 ? 8 : search->capacity * 2;
        struct claims_owner *grown =
            ARENA_ARRAY(search->context->arena, struct claims_owner, capacity);
        if (grown == NULL)
            return FAIL(search->context->diag, NOMEM, "could not look for tables at a location");
        if (search->count > 0)
            memcpy(grown, search->found, search->count * sizeof(*grown));
        search->found = grown;
        search->capacity = capacity;
    }
    search->found[search->count++] = owner;
    return OK;
}

static status look_at(struct search *search, const struct json *row, const char *list,
                      struct claims_owner owner)
{
    struct json_iter iter = json_iter(json_get(row, list));
    const struct json *item;
    while (search->count < search->max && json_next(&iter, NULL, &item)) {
        if (!json_as_u64(item, &owner.id))
            return FAIL(search->context->diag, CORRUPT, "the row of a location is damaged");
        if (owner.id != search->self)
            TRY(keep(search, owner));
    }
    return OK;
}

static status look_at_row(struct search *search, const struct json *row)
{
    if (search->only_purged) {
        TRY(look_at(search, row, "graves", (struct claims_owner){.is_expired = true}));
        return look_at(search, row, "leaving", (struct claims_owner){.is_purging = true});
    }
    TRY(look_at(search, row, "tables", (struct claims_owner){.id = 0}));
    if (search->with_views)
        TRY(look_at(search, row, "views", (struct claims_owner){.is_view = true}));
    if (search->with_shared_folders)
        TRY(look_at(search, row, "guests", (struct claims_owner){.is_shared_folder = true}));
    return search->with_expired
               ? look_at(search, row, "graves", (struct claims_owner){.is_expired = true})
               : OK;
}

/* Finds the objects whose location is the path or contains it. */
static status look_up(struct search *search, struct str path)
{
    for (size_t end = 0; end <= path.size && search->count < search->max; end++) {
        const struct json *row = NULL;
        if (end != path.size && path.data[end] != '/')
            continue;
        struct key key = claim_key(search->warehouse, str_slice(path, 0, end));
        TRY(rows__get(search->context, &key, &row));
        TRY(look_at_row(search, row));
    }
    return OK;
}

/* Whether a row belongs to a location inside the path. The row's path is in its key, or in its
 * value if the key is cut. */
static bool lies_in(struct str key, const struct json *row, struct str path)
{
    struct str at = str_from_pos(key, KEY_IN_SIZE);
    (void)json_as_str(json_get(row, "path"), &at);
    return at.size > path.size && catalog__location_within(at, path);
}

/* Finds the objects whose location is inside the path. */
static status look_down(struct search *search, struct str path)
{
    struct catalog_context *context = search->context;
    struct key prefix = key_in(search->warehouse, KEY_CLAIM);
    struct kv_cursor *cursor = NULL;
    struct str key;
    struct str value;
    const struct json *row = NULL;
    bool found = true;
    status result = OK;
    key_bytes(&prefix, str_slice(path, 0, u64_min(path.size, KEY_NAME_MAX)));
    if (path.size < KEY_NAME_MAX)
        key_byte(&prefix, '/');
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    while (search->count < search->max) {
        TRY_OUT(result, kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            break;
        TRY_OUT(result, rows__parse(context, value, &row));
        if (lies_in(key, row, path))
            TRY_OUT(result, look_at_row(search, row));
    }
out:
    kv_close(cursor);
    return result;
}

static status look(struct search *search, struct str path)
{
    TRY(look_up(search, path));
    return look_down(search, path);
}

static status is_free(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      struct claims_owner owner, struct str path, bool *out)
{
    struct search search = {.context = context,
                            .warehouse = warehouse->id,
                            .self = owner.id,
                            .with_views = !owner.is_view,
                            .with_shared_folders = !owner.is_view,
                            .max = 1};
    TRY(look(&search, path));
    *out = search.count == 0;
    return OK;
}

status claims__is_free(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                       struct claims_owner owner, struct str location, bool *out)
{
    struct str path;
    TRY(path_of(context, warehouse, location, &path));
    return is_free(context, warehouse, owner, path, out);
}

/* --- adding and removing owners --- */

/* Writes one list of a row without the object, or with the object at its end. */
static void write_owners(struct json_writer *w, const char *name, const struct json *row,
                         uint64_t id, bool with, size_t *count)
{
    struct json_iter iter = json_iter(json_get(row, name));
    const struct json *item;
    uint64_t other = 0;
    jw_key(w, name);
    jw_array(w);
    while (json_next(&iter, NULL, &item)) {
        if (!json_as_u64(item, &other) || other == id)
            continue;
        jw_u64(w, other);
        ++*count;
    }
    if (with) {
        jw_u64(w, id);
        ++*count;
    }
    jw_end(w);
}

/* Writes a list that most rows do not have. */
static void write_rare(struct json_writer *w, const char *name, const struct json *row, uint64_t id,
                       bool with, size_t *count)
{
    if (with || json_get(row, name) != NULL)
        write_owners(w, name, row, id, with, count);
}

/* Writes the row of a path, with or without the object. A row without any object is deleted. */
static status change(struct catalog_context *context, uint32_t warehouse, struct claims_owner owner,
                     struct str path, bool with)
{
    if (owner.is_shared_folder)
        path =
            arena_printf(context->arena, "%.*s//%llu", STR_ARG(path), (unsigned long long)owner.id);
    if (path.data == NULL)
        return FAIL(context->diag, NOMEM, "could not claim a folder: no memory");
    struct key key = claim_key(warehouse, path);
    const struct json *row = NULL;
    struct buf text = rows__buf(context);
    struct json_writer w;
    size_t count = 0;
    TRY(rows__get(context, &key, &row));
    if (row == NULL && !with)
        return OK;
    json_writer_init(&w, &text);
    jw_object(&w);
    bool is_table =
        !owner.is_view && !owner.is_expired && !owner.is_purging && !owner.is_shared_folder;
    write_owners(&w, "tables", row, owner.id, with && is_table, &count);
    write_owners(&w, "views", row, owner.id, with && owner.is_view, &count);
    write_rare(&w, "graves", row, owner.id, with && owner.is_expired, &count);
    write_rare(&w, "leaving", row, owner.id, with && owner.is_purging, &count);
    write_rare(&w, "guests", row, owner.id, with && owner.is_shared_folder, &count);
    if (path.size > KEY_NAME_MAX) {
        jw_key(&w, "path");
        jw_str(&w, path);
    }
    jw_end(&w);
    ASSERT(count > 0 || !with);
    return count > 0 ? rows__put(context, &key, &text)
                     : kv_delete(context->batch, key_str(&key), context->diag);
}

static status put_own(struct catalog_context *context, uint32_t warehouse,
                      struct claims_owner owner, struct str path)
{
    struct key key = own_key(warehouse, owner.id, path);
    struct buf text = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_key(&w, "path");
    jw_str(&w, path);
    if (owner.is_shared_folder) {
        jw_key(&w, "guest");
        jw_bool(&w, true);
    }
    jw_end(&w);
    return rows__put(context, &key, &text);
}

static status need_claims(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse)
{
    return warehouse->has_claims
               ? OK
               : FAIL(context->diag, UNAVAILABLE,
                      "the list of locations is still being made after an upgrade; try again");
}

status claims__take(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                    struct claims_owner owner, struct str location)
{
    struct str path;
    bool free = true;
    TRY(path_of(context, warehouse, location, &path));
    TRY(need_claims(context, warehouse));
    if (!warehouse->shares_locations)
        TRY(is_free(context, warehouse, owner, path, &free));
    if (!free)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "The location %.*s is taken: another table lies there, in it or around it",
                    (int)u64_min(location.size, 400), location.data);
    struct claims_owner shared = {.id = owner.id, .is_shared_folder = true};
    TRY(change(context, warehouse->id, shared, path, false)); /* if it shared this folder */
    TRY(put_own(context, warehouse->id, owner, path));
    return change(context, warehouse->id, owner, path, true);
}

/* Whether the path is inside a location that the object has or had. */
static status is_own_location(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                              struct str path, bool *out)
{
    *out = false;
    for (size_t end = 0; end <= path.size && !*out; end++) {
        const struct json *row = NULL;
        if (end != path.size && path.data[end] != '/')
            continue;
        struct key key = own_key(warehouse, id, str_slice(path, 0, end));
        TRY(rows__get(context, &key, &row));
        *out = row != NULL && json_get(row, "guest") == NULL;
    }
    return OK;
}

status claims__take_folder(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse, struct claims_owner owner,
                           struct str folder, const char *what)
{
    struct search search = {
        .context = context, .warehouse = warehouse->id, .self = owner.id, .max = 1};
    struct str path;
    bool is_own = false;
    TRY(path_of(context, warehouse, folder, &path));
    TRY(is_own_location(context, warehouse->id, owner.id, path, &is_own));
    if (is_own)
        return OK;
    TRY(need_claims(context, warehouse));
    if (!warehouse->shares_locations)
        TRY(look_up(&search, path));
    if (search.count > 0)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "%s cannot be %.*s: another table lies there or around it, and would take the "
                    "files for its own",
                    what, (int)u64_min(folder.size, 400), folder.data);
    owner.is_shared_folder = true;
    TRY(put_own(context, warehouse->id, owner, path));
    return change(context, warehouse->id, owner, path, true);
}

status claims__make(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                    struct claims_owner owner, struct str location, bool is_dropped)
{
    struct catalog_context own = *context;
    struct diag ignored = {.count = 0};
    struct str path;
    bool is_own = false;
    own.diag = &ignored;
    if (!is_ok(path_of(&own, warehouse, location, &path)))
        return OK; /* an earlier version accepted it; clients get no keys for it */
    if (owner.is_shared_folder)
        TRY(is_own_location(context, warehouse->id, owner.id, path, &is_own));
    if (is_own)
        return OK;
    TRY(put_own(context, warehouse->id, owner, path));
    return is_dropped && !owner.is_purging ? OK : change(context, warehouse->id, owner, path, true);
}

typedef status (*claim_fn)(struct catalog_context *context, uint32_t warehouse,
                           struct claims_owner owner, struct str path, void *extra);

/* Calls `visit` for every location that the object has or had. */
static status each(struct catalog_context *context, uint32_t warehouse, struct claims_owner owner,
                   claim_fn visit, void *extra)
{
    struct key prefix = key_object(warehouse, KEY_CLAIM_OF, owner.id);
    struct kv_cursor *cursor = NULL;
    struct str key;
    struct str value;
    struct str path;
    const struct json *row = NULL;
    bool found = true;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    for (;;) {
        TRY_OUT(result, kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            break;
        TRY_OUT(result, rows__parse(context, value, &row));
        TRY_OUT(result, rows__str(context, row, "path", &path));
        owner.is_shared_folder = json_get(row, "guest") != NULL;
        TRY_OUT(result, visit(context, warehouse, owner, path, extra));
    }
out:
    kv_close(cursor);
    return result;
}

static status release_one(struct catalog_context *context, uint32_t warehouse,
                          struct claims_owner owner, struct str path, void *extra)
{
    (void)extra;
    return change(context, warehouse, owner, path, owner.is_purging && !owner.is_shared_folder);
}

status claims__release(struct catalog_context *context, uint32_t warehouse,
                       struct claims_owner owner)
{
    return each(context, warehouse, owner, release_one, NULL);
}

static status forget_one(struct catalog_context *context, uint32_t warehouse,
                         struct claims_owner owner, struct str path, void *extra)
{
    struct key key = own_key(warehouse, owner.id, path);
    (void)extra;
    return kv_delete(context->batch, key_str(&key), context->diag);
}

status claims__forget(struct catalog_context *context, uint32_t warehouse,
                      struct claims_owner owner)
{
    return each(context, warehouse, owner, forget_one, NULL);
}

static status copy_one(struct catalog_context *context, uint32_t warehouse,
                       struct claims_owner owner, struct str path, void *extra)
{
    const struct claims_owner *expired = extra;
    if (owner.is_shared_folder)
        return OK;
    TRY(put_own(context, warehouse, *expired, path));
    return change(context, warehouse, *expired, path, true);
}

status claims__copy_to_expired(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                               uint64_t expired)
{
    struct claims_owner owner = {.id = expired, .is_expired = true};
    return each(context, warehouse, (struct claims_owner){.id = table}, copy_one, &owner);
}

static status look_at_location(struct catalog_context *context, uint32_t warehouse,
                               struct claims_owner owner, struct str path, void *extra)
{
    struct search *search = extra;
    (void)context;
    (void)warehouse;
    if (owner.is_shared_folder)
        return OK;
    search->paths++;
    return look(search, path);
}

status claims__overlapping(struct catalog_context *context, uint32_t warehouse,
                           struct claims_owner owner, struct claims_owner **out, size_t *out_count)
{
    struct search search = {.context = context,
                            .warehouse = warehouse,
                            .self = owner.id,
                            .with_expired = true,
                            .with_shared_folders = true,
                            .max = SIZE_MAX};
    TRY(each(context, warehouse, owner, look_at_location, &search));
    if (search.paths == 0)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "the location of its files is not known, so other tables may need them");
    *out = search.found;
    *out_count = search.count;
    return OK;
}

status claims__purged(struct catalog_context *context, uint32_t warehouse,
                      struct claims_owner owner, struct claims_owner **out, size_t *out_count)
{
    struct search search = {.context = context,
                            .warehouse = warehouse,
                            .self = owner.id,
                            .only_purged = true,
                            .max = SIZE_MAX};
    TRY(each(context, warehouse, owner, look_at_location, &search));
    *out = search.found;
    *out_count = search.count;
    return OK;
}

status catalog_location_is_shared(struct kv_reader *view, struct arena *arena,
                                  const struct catalog_warehouse *warehouse, struct str location,
                                  struct diag *diag, bool *out)
{
    struct catalog_context context = {.view = view, .arena = arena, .diag = diag};
    struct search search = {.context = &context, .warehouse = warehouse->id, .max = SIZE_MAX};
    struct str path;
    *out = true;
    if (warehouse->shares_locations || !warehouse->has_claims)
        return OK;
    TRY(path_of(&context, warehouse, location, &path));
    TRY(look(&search, path));
    *out = false;
    for (size_t i = 1; i < search.count; i++) /* one table may have several locations */
        *out = *out || search.found[i].id != search.found[0].id;
    return OK;
}

status catalog_file_is_foreign(struct catalog_context *context,
                               const struct catalog_warehouse *warehouse, uint64_t table,
                               struct str file, bool *out)
{
    struct str path = str_from_pos(file, warehouse->location.size);
    bool is_own = false;
    *out = false;
    for (ptrdiff_t slash; !is_own && !*out && (slash = str_rfind(path, '/')) >= 0;) {
        struct str value = {"", 0};
        const struct json *row = NULL;
        path.size = (size_t)slash;
        struct key key = own_key(warehouse->id, table, path);
        TRY(kv_get(context->view, key_str(&key), context->diag, &value, &is_own));
        key = claim_key(warehouse->id, path);
        TRY(rows__get(context, &key, &row));
        *out = !is_own && json_size(json_get(row, "tables")) > 0;
    }
    return OK;
}
