/* SPDX-License-Identifier: Apache-2.0 */
/*
 * new_file.c - where the new files of a table go.
 *
 * Hashed folders are those of Iceberg's ObjectStoreLocationProvider: 20 bits of the name's hash, as
 * folders of 4, 4, 4 and 8 binary digits. They spread requests over the partitions of a bucket.
 */
#include "base/property.h"
#include "table/iceberg/table.h"
#include "table/iceberg/transform.h"

enum { HASH_BITS = 20, SHORT_FOLDERS = 3, SHORT_BITS = 4, LOCATION_BYTES_MAX = 1 << 20 };

static struct str folder_of(const struct table *table, const char *property, const char *usual,
                            struct arena *arena)
{
    struct str folder = table_property(table, property);
    while (str_ends(folder, STR("/")))
        folder.size--;
    return folder.size > 0 ? folder
                           : arena_printf(arena, "%.*s/%s", STR_ARG(table->location), usual);
}

struct str table_metadata_folder(const struct table *table, struct arena *arena)
{
    return folder_of(table, "write.metadata.path", "metadata", arena);
}

static void write_hash(struct buf *out, struct str name)
{
    uint32_t hash = lake_murmur3(name);
    for (int bit = 1; bit <= HASH_BITS; bit++) {
        buf_byte(out, (hash >> (HASH_BITS - bit) & 1) != 0 ? '1' : '0');
        if (bit % SHORT_BITS == 0 && bit <= SHORT_FOLDERS * SHORT_BITS)
            buf_byte(out, '/');
    }
}

/* The last two folders of the table's location, with the slash before them. */
static struct str context_of(struct str location)
{
    size_t at = location.size;
    for (int slashes = 0; at > 0 && slashes < 2; at--)
        slashes += location.data[at - 1] == '/';
    return str_from_pos(location, at);
}

struct str table_new_file(const struct table *table, struct str partition, struct str name,
                          struct arena *arena)
{
    bool is_hashed = property_flag(table->properties, "write.object-storage.enabled", false);
    bool has_partition =
        !is_hashed ||
        property_flag(table->properties, "write.object-storage.partitioned-paths", true);
    struct str folder = folder_of(table, "write.data.path", "data", arena);
    struct buf out;
    ASSERT(partition.size == 0 || str_ends(partition, STR("/")));
    if (name.data != NULL && has_partition && partition.size > 0)
        name = arena_printf(arena, "%.*s%.*s", STR_ARG(partition), STR_ARG(name));
    if (folder.data == NULL || name.data == NULL)
        return (struct str){NULL, 0};
    if (!is_hashed)
        return arena_printf(arena, "%.*s/%.*s", STR_ARG(folder), STR_ARG(name));
    bool is_shared = !str_starts(folder, table->location); /* other tables may write there */
    buf_init(&out, arena, LOCATION_BYTES_MAX);
    buf_printf(&out, "%.*s/", STR_ARG(folder));
    write_hash(&out, name);
    if (is_shared)
        buf_str(&out, context_of(table->location));
    buf_printf(&out, "%c%.*s", has_partition || is_shared ? '/' : '-', STR_ARG(name));
    return out.failed == STATUS_OK ? arena_copy(arena, buf_view(&out)) : (struct str){NULL, 0};
}
