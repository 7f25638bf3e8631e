/* SPDX-License-Identifier: Apache-2.0 */
/*
 * by_name.c - matches the fields of a file as Spark and Hive do.
 */
#include "table/foreign/by_name.h"

static int take_character(struct str *text)
{
    int code = (unsigned char)text->data[0];
    size_t size = 1;
    if (code >= 0xc0)
        code &= code >= 0xe0 ? 0x0f : 0x1f;
    for (; size < u64_min(text->size, 4) && (text->data[size] & 0xc0) == 0x80; size++)
        code = code << 6 | (text->data[size] & 0x3f);
    *text = str_from_pos(*text, size);
    return code;
}

/* The Latin, Greek, Cyrillic and Armenian capitals, with the distance to their small letters. Where
 * both cases alternate, any two neighbours count. That can only refuse too much. */
static bool may_be_capital_of(int capital, int small)
{
    static const int ranges[][3] = {{'A', 'Z', 32},     {0xc0, 0xde, 32},   {0x100, 0x24e, 1},
                                    {0x386, 0x386, 38}, {0x388, 0x38a, 37}, {0x38c, 0x38c, 64},
                                    {0x38e, 0x38f, 63}, {0x391, 0x3ab, 32}, {0x3a3, 0x3a3, 31},
                                    {0x400, 0x40f, 80}, {0x410, 0x42f, 32}, {0x460, 0x52e, 1},
                                    {0x531, 0x556, 48}, {0x1e00, 0x1efe, 1}};
    for (size_t i = 0; i < COUNTOF(ranges); i++)
        if (capital >= ranges[i][0] && capital <= ranges[i][1] && small == capital + ranges[i][2])
            return true;
    return false;
}

static bool may_differ_only_in_case(struct str a, struct str b)
{
    while (a.size > 0 && a.size == b.size) {
        int x = take_character(&a), y = take_character(&b);
        if (x != y && !may_be_capital_of(x, y) && !may_be_capital_of(y, x))
            return false;
    }
    return a.size == b.size;
}

/* Why Spark does not read NULL for a column that the file lacks; NULL: it does. */
static const char *why_not_null(const struct foreign_column *column,
                                const struct parquet_node *node)
{
    struct str value = str_trim(json_text(column->metadata, "EXISTS_DEFAULT"));
    if (value.size > 0 && !str_eq_nocase(value, STR("null")) &&
        !str_starts(value, STR("CAST(NULL ")))
        return "is missing, and Spark reads its default value instead. Rewrite the file";
    for (size_t i = 0; i < node->child_count; i++)
        if (may_differ_only_in_case(node->children[i].name, column->name))
            return "differs from the table's in the case of a letter beyond ASCII. Rewrite the "
                   "file";
    return NULL;
}

status foreign_match_fields(const struct foreign_columns *columns,
                            const struct foreign_column *parent, const struct parquet_node *node,
                            struct arena *arena, struct diag *diag, struct foreign_mismatch *out)
{
    bool *is_found = NULL;
    TRY(ALLOCATE(arena, is_found, parent->child_count, diag));
    out->why = NULL;
    for (size_t i = 0; i < node->child_count && out->why == NULL; i++) {
        out->field = node->children[i].name;
        const struct foreign_column *named = foreign_child_named(parent, out->field, i);
        const struct foreign_column *placed = i < parent->child_count ? &parent->children[i] : NULL;
        bool is_read =
            (named != NULL && !named->is_partition) || (placed != NULL && !placed->is_partition);
        if (columns->is_read_by_position && is_read && named != placed)
            out->why = "has another position in the table. With parquet.column.index.access Hive "
                       "reads it by position, and Spark by name. Rewrite the file";
        if (named == NULL)
            continue;
        if (is_found[named - parent->children])
            out->why = "is there twice, if letter case is ignored. Rewrite the file";
        is_found[named - parent->children] = true;
    }
    for (size_t i = 0; i < parent->child_count && out->why == NULL; i++)
        if (!is_found[i] && !parent->children[i].is_partition)
            *out = (struct foreign_mismatch){parent->children[i].name,
                                             why_not_null(&parent->children[i], node)};
    return OK;
}
