/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_table.c - see foreign_table.h. A folder may have thousands of old metadata files of the
 * table itself. Only the beginning of these is read, since most writers put the table's uuid there.
 */
#include "server/background/removal/foreign_table.h"

#include "base/gzip.h"
#include "base/json.h"

enum { BEGINNING_BYTES = 1024, FILE_BYTES_MAX = 256 << 20 };

/* Whether the beginning of a file has the uuid of a table in `own`. */
static bool begins_as_own(struct str bytes, const struct name_set *own)
{
    static const char mark[] = "\"table-uuid\"";
    const char *at = memmem(bytes.data, bytes.size, mark, sizeof(mark) - 1);
    if (at == NULL)
        return false;
    struct str rest = str_from_pos(bytes, (size_t)(at - bytes.data) + sizeof(mark) - 1);
    ptrdiff_t quote = str_find(rest, '"');
    if (quote < 0)
        return false;
    rest = str_from_pos(rest, (size_t)quote + 1);
    ptrdiff_t end = str_find(rest, '"');
    return end > 0 && name_set_has(own, str_slice(rest, 0, (size_t)end));
}

static status read_whole(struct object_store *store, struct str location, struct arena *arena,
                         struct diag *diag, const struct json **out)
{
    struct json_limits limits = json_limits_document();
    struct str bytes;
    TRY(store->ops->read(store, location, FILE_BYTES_MAX, arena, diag, &bytes));
    if (gzip_is(bytes))
        TRY(gzip_inflate(bytes, FILE_BYTES_MAX, arena, diag, &bytes));
    return json_parse(arena, bytes, &limits, diag, out);
}

static struct str current_list(const struct json *metadata)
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
                                 const struct catalog_warehouse *warehouse,
                                 const struct object_entry *entry, const struct name_set *own,
                                 struct arena *arena, struct diag *diag, bool *out)
{
    const struct json *metadata = NULL;
    struct str bytes;
    struct str uuid = {"", 0};
    struct diag ignored = {.count = 0};
    uint64_t size = 0;
    size_t beginning = u64_min(entry->bytes, BEGINNING_BYTES);
    *out = false;
    TRY(store->ops->read_range(store, entry->location, 0, beginning, arena, diag, &bytes));
    if (begins_as_own(bytes, own))
        return OK;
    status result = read_whole(store, entry->location, arena, &ignored, &metadata);
    if (result.code == STATUS_INVALID) /* not a metadata file */
        return OK;
    if (!is_ok(result) && diag != NULL)
        *diag = ignored;
    TRY(result);
    struct str list = current_list(metadata);
    (void)json_as_str(json_get(metadata, "table-uuid"), &uuid);
    if (name_set_has(own, uuid) || list.size == 0)
        return OK;
    result = catalog_file_check(arena, warehouse, list, "File", &ignored, &list);
    if (is_ok(result))
        result = store->ops->size(store, list, &ignored, &size);
    /* A list in another place, or one that cannot be checked now, may exist. */
    *out = result.code != STATUS_NOT_FOUND;
    return OK;
}
