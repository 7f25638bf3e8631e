/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_table.c - recognizes the metadata of tables outside the catalog. A folder may have
 * thousands of old metadata files of the table itself. Only the beginning of these is read, since
 * most writers put the table's uuid there.
 */
#include "server/background/removal/foreign_table.h"

#include "base/gzip.h"
#include "base/json.h"

enum { BEGINNING_BYTES = 1024, FILE_BYTES_MAX = 256 << 20 };

/* Empty: the beginning of the file has none. */
static struct str uuid_in(struct str bytes)
{
    static const char mark[] = "\"table-uuid\"";
    const char *at = memmem(bytes.data, bytes.size, mark, sizeof(mark) - 1);
    if (at == NULL)
        return STR("");
    struct str rest = str_from_pos(bytes, (size_t)(at - bytes.data) + sizeof(mark) - 1);
    ptrdiff_t quote = str_find(rest, '"');
    if (quote < 0)
        return STR("");
    rest = str_from_pos(rest, (size_t)quote + 1);
    ptrdiff_t end = str_find(rest, '"');
    return str_slice(rest, 0, end > 0 ? (size_t)end : 0);
}

status metadata_file_read(struct object_store *store, struct str location, struct arena *arena,
                          struct diag *diag, const struct json **out)
{
    struct str bytes;
    TRY(store->ops->read(store, location, FILE_BYTES_MAX, arena, diag, &bytes));
    if (gzip_is(bytes))
        TRY(gzip_inflate(bytes, FILE_BYTES_MAX, arena, diag, &bytes));
    return json_parse_document(arena, bytes, diag, out);
}

status metadata_file_uuid(struct object_store *store, const struct object_entry *entry,
                          struct arena *arena, struct diag *diag, struct str *out)
{
    const struct json *metadata = NULL;
    struct str bytes = STR("");
    status result = store->ops->read_range(
        store, entry->location, 0, u64_min(entry->bytes, BEGINNING_BYTES), arena, diag, &bytes);
    *out = is_ok(result) ? uuid_in(bytes) : STR("");
    if (is_ok(result) && out->size == 0)
        result = metadata_file_read(store, entry->location, arena, diag, &metadata);
    (void)json_as_str(json_get(metadata, "table-uuid"), out);
    if (result.code != STATUS_INVALID && result.code != STATUS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return OK;
}

struct str metadata_current_list(const struct json *metadata)
{
    struct json_iter iter = json_iter(json_get(metadata, "snapshots"));
    const struct json *snapshot;
    struct str list = {"", 0};
    int64_t current = -1;
    int64_t id = 0;
    if (!json_as_i64(json_get(metadata, "current-snapshot-id"), &current))
        return list;
    while (json_next(&iter, NULL, &snapshot))
        if (json_as_i64(json_get(snapshot, "snapshot-id"), &id) && id == current)
            (void)json_as_str(json_get(snapshot, "manifest-list"), &list);
    return list;
}

status foreign_table_is_readable(struct object_store *store,
                                 const struct catalog_warehouse *warehouse, struct str location,
                                 struct arena *arena, struct diag *diag, bool *out)
{
    const struct json *metadata = NULL;
    struct diag ignored = {.count = 0};
    uint64_t size = 0;
    *out = false;
    status result = metadata_file_read(store, location, arena, &ignored, &metadata);
    if (result.code == STATUS_INVALID) /* not a metadata file */
        return OK;
    if (!is_ok(result) && diag != NULL)
        *diag = ignored;
    TRY(result);
    struct str list = metadata_current_list(metadata);
    if (list.size == 0)
        return OK;
    result = catalog_file_check(arena, warehouse, list, "File", &ignored, &list);
    if (is_ok(result))
        result = store->ops->size(store, list, &ignored, &size);
    /* A list in another place, or one that cannot be checked now, may exist. */
    *out = result.code != STATUS_NOT_FOUND;
    return OK;
}

bool foreign_table_has_log_at(struct str path)
{
    static const char *const logs[] = {"/_delta_log/", "/.hoodie/"};
    bool found = false;
    for (size_t i = 0; i < COUNTOF(logs) && !str_ends(path, STR("/")); i++)
        found |= memmem(path.data, path.size, logs[i], strlen(logs[i])) != NULL;
    return found;
}
