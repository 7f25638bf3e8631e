/* SPDX-License-Identifier: Apache-2.0 */
/*
 * projection.c - the fields of a table that a client has asked for.
 */
#include "server/api/hive/hive_call.h"

/* The fields of a table, its storage and its SerDe, by their ids. */
static const char *const names[][TABLE_OWNER_TYPE + 1] = {{[TABLE_NAME] = "tableName",
                                                           "dbName",
                                                           "owner",
                                                           "createTime",
                                                           "lastAccessTime",
                                                           "retention",
                                                           "sd",
                                                           "partitionKeys",
                                                           "parameters",
                                                           "viewOriginalText",
                                                           "viewExpandedText",
                                                           "tableType",
                                                           [TABLE_REWRITES] = "rewriteEnabled",
                                                           [TABLE_CATALOG] = "catName",
                                                           "ownerType"},
                                                          {[STORAGE_COLUMNS] = "cols",
                                                           "location",
                                                           "inputFormat",
                                                           "outputFormat",
                                                           "compressed",
                                                           "numBuckets",
                                                           "serdeInfo",
                                                           "bucketCols",
                                                           "sortCols",
                                                           "parameters",
                                                           "skewedInfo",
                                                           "storedAsSubDirectories"},
                                                          {[SERDE_NAME] = "name",
                                                           "serializationLib",
                                                           "parameters",
                                                           "description",
                                                           "serializerClass",
                                                           "deserializerClass",
                                                           "serdeType"}};
enum { LEVELS = COUNTOF(names), INNER = TABLE_STORAGE };
_Static_assert((int)TABLE_STORAGE == (int)STORAGE_SERDE, "each level is in the same field");

/* Sets the bits of a path such as sd.location. As in Hive, a list or a map asks for everything. */
static bool mark(struct str path, struct hive_value parent, uint64_t *wanted, size_t level)
{
    struct str name = STR("");
    int id = 1;

    (void)str_split(&path, '.', &name);
    while (id < (int)COUNTOF(*names) &&
           (names[level][id] == NULL || !str_is(name, names[level][id])))
        id++;
    if (id == (int)COUNTOF(*names))
        return false;
    wanted[level] |= HIVE_BIT(id);
    if (id == INNER && level + 1 < LEVELS && path.size > 0)
        return mark(path, hive_field(parent, id, HIVE_STRUCT), wanted, level + 1);
    if (id == INNER ||
        hive_field(parent, id, HIVE_LIST).type + hive_field(parent, id, HIVE_MAP).type > 0)
        wanted[0] = UINT64_MAX;
    return true;
}

static void write_wanted(struct buf *out, struct hive_value parent, const uint64_t *wanted,
                         size_t level)
{
    hive_put_fields(out, parent, ~wanted[level] | HIVE_BIT(INNER));
    if ((wanted[level] & HIVE_BIT(INNER)) != 0 && level + 1 < LEVELS) {
        hive_put_head(out, HIVE_STRUCT, INNER);
        write_wanted(out, hive_field(parent, INNER, HIVE_STRUCT), wanted, level + 1);
    }
    hive_put_end(out);
}

status hive__project(struct hive_call *self, struct hive_value spec, struct hive_value table)
{
    struct hive_value paths = hive_field(spec, 1, HIVE_LIST), path;
    uint64_t wanted[LEVELS] = {HIVE_BIT(TABLE_CREATED)};

    if (hive_text(spec, 2).size + hive_text(spec, 3).size > 0)
        return THROW(self, 'O', "Include and Exclude Param key are not supported.");
    for (struct hive_iter iter = hive_iter(paths); hive_next(&iter, &path);)
        if (!mark(hive_as_text(path), table, wanted, 0))
            return FAIL(self->diag, INVALID, "A table has no field named %.*s",
                        STR_ARG(str_cut(hive_as_text(path), 200)));
    if (hive_count(paths) == 0 || wanted[0] == UINT64_MAX)
        buf_str(&self->out, table.bytes);
    else
        write_wanted(&self->out, table, wanted, 0);
    return OK;
}
