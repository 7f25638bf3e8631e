/* SPDX-License-Identifier: Apache-2.0 */
/*
 * paths.c - converts between Delta's file paths and Iceberg's file locations.
 */
#include "table/delta/paths.h"

#include "base/hex.h"
#include "base/percent.h"

#include <inttypes.h>

enum { VERSION_DIGITS = 20 };

struct str delta_key_of_path(struct str table, struct str path, struct arena *arena)
{
    bool is_relative = foreign_key_is_inside(path);
    if (str_find(path, '%') >= 0)
        path = percent_decode(arena, path);
    while (is_relative && path.data != NULL && str_starts(path, STR("./")))
        path = str_from_pos(path, 2);
    if (path.data == NULL || (is_relative && foreign_key_is_inside(path)))
        return path;
    /* A relative path that looks absolute once it is decoded is still relative. */
    if (is_relative)
        path = arena_printf(arena, "%.*s/%.*s", STR_ARG(table), STR_ARG(path));
    return path.data == NULL ? path : foreign_key_of_location(table, path, arena);
}

static bool is_plain(char c)
{
    return char_is_alphanumeric(c) || str_find(STR("-_./="), c) >= 0;
}

bool delta_path_is_plain(struct str path)
{
    for (size_t i = 0; i < path.size; i++)
        if (!is_plain(path.data[i]))
            return false;
    return true;
}

/* A colon in the first name of a path would make a scheme. */
static bool is_left_alone(char c, bool is_first_name)
{
    return is_plain(c) || str_find(STR("~@+&,;$!'()"), c) >= 0 || (c == ':' && !is_first_name);
}

bool delta_path_is_overspelled(struct str path)
{
    bool is_first_name = true;
    for (size_t i = 0; i + 2 < path.size; i++) {
        int high = hex_digit(path.data[i + 1]), low = hex_digit(path.data[i + 2]);
        is_first_name &= path.data[i] != '/';
        if (path.data[i] == '%' && high >= 0 && low >= 0 &&
            is_left_alone((char)(high * 16 + low), is_first_name))
            return true;
    }
    return str_starts(path, STR("./"));
}

void delta_write_path(struct buf *out, struct str key)
{
    size_t scheme = foreign_scheme_size(key);
    bool is_first_name = true;
    buf_byte(out, '"');
    for (size_t i = 0; i < key.size; i++) {
        char c = key.data[i];
        is_first_name &= c != '/';
        if (is_left_alone(c, is_first_name) || (i > 0 && i == scheme))
            buf_byte(out, c);
        else
            percent_escape(out, c);
    }
    buf_byte(out, '"');
}

struct str delta_log_file(struct str table, int64_t version, const char *ending,
                          struct arena *arena)
{
    return arena_printf(arena, "%.*s/" DELTA_LOG "/%020" PRId64 "%s", STR_ARG(table), version,
                        ending);
}

struct str delta_staged_file(struct str table, struct str name, struct arena *arena)
{
    return arena_printf(arena, "%.*s/" DELTA_LOG "/" DELTA_STAGED "/%.*s", STR_ARG(table),
                        STR_ARG(name));
}

bool delta_take_version(struct str *name, int64_t *out)
{
    uint64_t version = 0;
    if (name->size < VERSION_DIGITS || !str_to_u64(str_slice(*name, 0, VERSION_DIGITS), &version) ||
        version > INT64_MAX / 2)
        return false;
    *name = str_from_pos(*name, VERSION_DIGITS);
    *out = (int64_t)version;
    return true;
}

bool delta_is_staged_name(struct str name, int64_t version)
{
    struct uuid uuid;
    int64_t named = -1;
    return delta_take_version(&name, &named) && named == version && str_starts(name, STR(".")) &&
           str_is(str_from_pos(name, 1 + UUID_TEXT_SIZE), ".json") &&
           uuid_parse(str_slice(name, 1, 1 + UUID_TEXT_SIZE), &uuid);
}

bool delta_is_vector_file(struct str name)
{
    struct str base = str_from_pos(name, (size_t)(str_rfind(name, '/') + 1));

    return str_starts(base, STR("deletion_vector_")) && str_ends(base, STR(".bin")) &&
           str_find(name, '/') == str_rfind(name, '/');
}

/* With column mapping or random prefixes, Spark writes XX/cdc-00000-UUID.c000.snappy.parquet. */
bool delta_is_change_file(struct str name)
{
    struct str rest = str_from_pos(name, (size_t)(str_find(name, '/') + 1)), word, task;
    struct uuid uuid;
    uint64_t number = 0;
    return str_starts(name, STR("_change_data/")) ||
           (str_find(rest, '/') < 0 && str_split(&rest, '-', &word) && str_is(word, "cdc") &&
            str_split(&rest, '-', &task) && str_to_u64(task, &number) &&
            rest.size > UUID_TEXT_SIZE && uuid_parse(str_slice(rest, 0, UUID_TEXT_SIZE), &uuid));
}

bool delta_is_own_file(struct str name)
{
    return str_starts(name, STR(DELTA_LOG "/")) || str_starts(name, STR(DELTA_VECTORS "/")) ||
           delta_is_change_file(name) || delta_is_vector_file(name);
}

bool delta_is_data_file(struct str name)
{
    enum { RANDOM_PREFIX = 2 };
    struct str part = STR("");

    while (str_split(&name, '/', &part) && name.size > 0)
        if (str_starts(part, STR("_")) || (part.size != RANDOM_PREFIX && str_find(part, '=') < 0))
            return false;
    return str_ends(part, STR(".parquet")) && !str_starts(part, STR("_")) &&
           !str_starts(part, STR("cdc-"));
}
