/* SPDX-License-Identifier: Apache-2.0 */
/*
 * names.c - checks, normalizes and matches the names of Hive databases, tables and partitions.
 */
#include "table/hive/names.h"

#include "base/percent.h"
#include "table/hive/structs.h"

#define ANY_CASE "(?i)" /* Hive 4.1's client begins its patterns with this. */

enum { NAME_SIZE_MAX = 256 };

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c + ('a' - 'A')) : c;
}

void hive_make_lower(char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        text[i] = lower(text[i]);
}

struct str hive_normal_name(struct arena *arena, struct str name)
{
    name = name.data == NULL ? STR("") : str_trim(name);
    char *copy = arena_alloc(arena, name.size + 1);

    for (size_t i = 0; copy != NULL && i < name.size; i++)
        copy[i] = lower(name.data[i]);
    return (struct str){copy, copy == NULL ? 0 : name.size};
}

bool hive_can_name(struct str name)
{
    for (size_t i = 0; i < name.size; i++)
        if (lower(name.data[i]) != name.data[i])
            return false;
    return str_trim(name).size == name.size && !str_starts(name, STR("@"));
}

bool hive_is_valid_name(struct str name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < ' ' || name.data[i] > '~' || name.data[i] == '`')
            return false;
    return name.size > 0 && name.size <= NAME_SIZE_MAX;
}

bool hive_is_word(struct str name)
{
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i], lower = (char)(c | 0x20);
        if (c != '_' && (c < '0' || c > '9') && (lower < 'a' || lower > 'z'))
            return false;
    }
    return hive_is_valid_name(name);
}

/* --- patterns --- */

struct wildcards {
    struct str any;
    char one;
    bool ignores_case;
};

static size_t character_end(struct str text, size_t at)
{
    while (++at < text.size && (text.data[at] & 0xc0) == 0x80) {
    }
    return at;
}

/* Only the last wildcard for any text is tried again, so the cost is the product of the sizes. */
static bool matches(struct str pattern, struct str text, const struct wildcards *wild)
{
    size_t p = 0, t = 0, after_any = 0, tried = 0;

    while (p < pattern.size || t < text.size) {
        bool has_both = p < pattern.size && t < text.size;
        if (str_starts(str_from_pos(pattern, p), wild->any)) {
            after_any = p += wild->any.size;
            tried = t;
        } else if (has_both && pattern.data[p] == wild->one) {
            p++;
            t = character_end(text, t);
        } else if (has_both && (wild->ignores_case ? lower(pattern.data[p]) == lower(text.data[t])
                                                   : pattern.data[p] == text.data[t])) {
            p++;
            t++;
        } else if (after_any > 0 && tried < text.size) {
            p = after_any;
            t = tried = character_end(text, tried);
        } else {
            return false;
        }
    }
    return true;
}

bool hive_pattern_matches(struct str pattern, struct str name)
{
    static const struct wildcards wild = {{"*", 1}, '.', true};
    struct str part;

    for (pattern = str_trim(pattern); pattern.size > 0 && str_split(&pattern, '|', &part);)
        if (matches(part, name, &wild))
            return true;
    return false;
}

bool hive_like(struct str pattern, struct str text)
{
    static const struct wildcards sql = {{"%", 1}, '_'}, spark = {{".*", 2}, '.'},
                                  any_case = {{".*", 2}, '.', true};
    bool is_sparks = pattern.size > 1 && memmem(pattern.data, pattern.size, ".*", 2) != NULL;

    if (str_starts(pattern, STR(ANY_CASE)))
        return matches(str_from_pos(pattern, strlen(ANY_CASE)), text, &any_case);
    return matches(pattern, text, is_sparks ? &spark : &sql);
}

status hive_pattern_check(struct str pattern, bool is_like, struct diag *diag)
{
    struct str unknown = is_like ? STR("[](){}?+^$\\|") : STR("[](){}?+^$\\%");

    for (size_t i = is_like && str_starts(pattern, STR(ANY_CASE)) ? strlen(ANY_CASE) : 0;
         i < pattern.size; i++)
        if (str_find(unknown, pattern.data[i]) >= 0 ||
            (is_like && pattern.data[i] == '*' && (i == 0 || pattern.data[i - 1] != '.')))
            return FAIL(diag, INVALID,
                        "tarn does not understand %c in the pattern %.*s. Use %s for any text, and "
                        "a dot for any character",
                        pattern.data[i], STR_ARG(str_cut(pattern, 200)), is_like ? ".*" : "*");
    return OK;
}

/* --- partitions --- */

static void escape(struct buf *out, struct str text, bool lowers)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if ((uint8_t)c < ' ' || str_find(STR("\"#%'*/:=?\\\x7f{[]^"), c) >= 0)
            percent_escape(out, c);
        else
            buf_byte(out, lowers ? lower(c) : c);
    }
}

void hive_name_append(struct buf *out, struct str key, struct str value)
{
    if (out->size > 0)
        buf_byte(out, '/');
    escape(out, key, true);
    buf_byte(out, '=');
    escape(out, value.size == 0 ? STR(HIVE_NULL_PARTITION) : value, false);
}

status hive_partition_name(struct hive_value keys, struct hive_value values, struct buf *out,
                           struct diag *diag)
{
    struct hive_iter key_iter = hive_iter(keys), value_iter = hive_iter(values);
    struct hive_value key, value;

    if (key_iter.left == 0 || key_iter.left != value_iter.left || value_iter.item_type != HIVE_TEXT)
        return FAIL(diag, INVALID,
                    "Invalid partition key & values: the table has %u partition keys, and the "
                    "partition %u values",
                    key_iter.left, value_iter.left);
    buf_clear(out);
    while (hive_next(&key_iter, &key) && hive_next(&value_iter, &value))
        hive_name_append(out, hive_text(key, COLUMN_NAME), hive_as_text(value));
    return buf_finish(out, "the name of a partition", diag);
}

static struct str decoded(struct arena *arena, struct str text)
{
    return str_find(text, '%') < 0 ? text : percent_decode(arena, text);
}

bool hive_name_next(struct str *rest, struct arena *arena, struct str *out_key,
                    struct str *out_value)
{
    struct str part;

    if (rest->size == 0 || !str_split(rest, '/', &part))
        return false;
    ptrdiff_t sign = str_find(part, '=');
    if (sign <= 0)
        return false;
    *out_key = decoded(arena, (struct str){part.data, (size_t)sign});
    *out_value = decoded(arena, str_from_pos(part, (size_t)sign + 1));
    return out_key->data != NULL && out_value->data != NULL;
}
