/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mapping.c - writes the name mapping of a table's columns, and adds the names that its files have.
 */
#include "table/foreign/mapping.h"

static bool has_name(const struct json *entry, struct str name)
{
    const struct json *one;
    struct str text;
    for (struct json_iter iter = json_iter(json_get(entry, "names")); json_next(&iter, NULL, &one);)
        if (json_as_str(one, &text) && str_eq(text, name))
            return true;
    return false;
}

static struct str first_name(const struct json *entry)
{
    struct str name = STR("");
    (void)json_as_str(json_at(json_get(entry, "names"), 0), &name);
    return name;
}

static const struct json *entry_named(const struct json *list, struct str name)
{
    const struct json *entry;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &entry);)
        if (has_name(entry, name))
            return entry;
    return NULL;
}

int32_t foreign_mapped_id(const struct json *names, struct str name)
{
    return (int32_t)json_i64_or(entry_named(names, name), "field-id", 0);
}

bool foreign_revives_a_name(const struct foreign_column *parent, const struct schema *before)
{
    const struct json *entry;
    for (size_t i = 0; i < parent->child_count; i++) {
        const struct foreign_column *column = &parent->children[i];
        bool is_added = schema_field_by_id(before, column->id) == NULL;
        for (struct json_iter iter = json_iter(parent->names);
             is_added && json_next(&iter, NULL, &entry);)
            if (str_eq_nocase(first_name(entry), column->physical))
                return true;
        if (foreign_revives_a_name(column, before))
            return true;
    }
    return false;
}

/* Release 0.4 has given out a few ids beyond this range, and they stay. */
enum { HIDDEN_LAST = FOREIGN_ID_MAX + FOREIGN_COLUMNS_MAX };

static int32_t last_hidden_id(const struct json *list)
{
    const struct json *entry;
    int64_t last = FOREIGN_ID_MAX;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &entry);) {
        int64_t id = json_i64_or(entry, "field-id", 0);
        last = i64_max(i64_max(last, id <= HIDDEN_LAST ? id : 0),
                       last_hidden_id(json_get(entry, "fields")));
    }
    return (int32_t)last;
}

/* --- the table's columns --- */

static void write_entry(struct buf *out, int32_t id, struct str name)
{
    buf_printf(out, "%s{\"field-id\":%d,\"names\":[", str_ends(buf_view(out), STR("[")) ? "" : ",",
               id);
    json_write_string(out, name);
    buf_byte(out, ']');
}

/* Keeps the entries of dropped and hidden columns, for old files and so that no id is used
 * twice. */
static void write_former(const struct foreign_column *parent, struct buf *out)
{
    const struct json *entry;
    size_t at = 0;
    for (struct json_iter iter = json_iter(parent->names); json_next(&iter, NULL, &entry); at++) {
        int64_t id = json_i64_or(entry, "field-id", 0);
        if (id <= 0 || foreign_child_with_id(parent, (int32_t)id, at) != NULL)
            continue;
        const struct foreign_column *heir = foreign_child_named(parent, first_name(entry), 0);
        if (heir != NULL && (id > FOREIGN_ID_MAX || str_eq(heir->physical, first_name(entry))))
            continue;
        buf_byte(out, ',');
        json_write(out, entry);
    }
}

/* Hive writes all names in lower case. Hudi, Hive and Arrow have their own names for a list's
 * element (footers.c). */
static void write_other_names(const struct foreign_column *parent, struct str name, struct buf *out)
{
    size_t end = --out->size;
    if (parent->type.kind == SCHEMA_LIST) {
        buf_str(out, STR(",\"array\",\"array_element\",\"bag\",\"item\"]"));
        return;
    }
    bool differs = false;
    buf_byte(out, ',');
    json_write_string(out, name);
    for (size_t i = end; i < out->size; i++) {
        bool is_upper = out->data[i] >= 'A' && out->data[i] <= 'Z';
        out->data[i] = (char)(out->data[i] + (is_upper ? 'a' - 'A' : 0));
        differs |= is_upper;
    }
    out->size = differs ? out->size : end;
    buf_byte(out, ']');
}

/* The files of old snapshots still have the column's former spellings. */
static void write_spellings(const struct foreign_column *column, bool is_element,
                            bool is_hive_style, struct buf *out)
{
    const struct json *item;
    struct str name;
    for (struct json_iter iter = json_iter(column->spellings);
         out->failed == STATUS_OK && json_next(&iter, NULL, &item);) {
        if (!json_as_str(item, &name) || (!is_element && !str_eq_nocase(name, column->physical)) ||
            str_eq(name, column->physical) || (is_hive_style && foreign_is_lower_case(name)))
            continue;
        out->data[out->size - 1] = ',';
        json_write_string(out, name);
        buf_byte(out, ']');
    }
}

static void write_entries(const struct foreign_column *parent, bool is_hive_style, struct buf *out)
{
    buf_byte(out, '[');
    for (size_t i = 0; i < parent->child_count; i++) {
        const struct foreign_column *column = &parent->children[i];
        write_entry(out, column->id, column->physical);
        if (is_hive_style && out->failed == STATUS_OK)
            write_other_names(parent, column->physical, out);
        write_spellings(column, parent->type.kind == SCHEMA_LIST, is_hive_style, out);
        if (column->child_count > 0) {
            buf_str(out, STR(",\"fields\":"));
            write_entries(column, is_hive_style, out);
            buf_byte(out, ']');
        }
        buf_byte(out, '}');
    }
    write_former(parent, out);
}

void foreign_write_mapping(const struct foreign_columns *columns,
                           const struct foreign_hidden *hidden, struct buf *out)
{
    int32_t last = last_hidden_id(columns->root.names);
    write_entries(&columns->root, columns->is_hive_style, out);
    for (size_t i = 0; i < COUNTOF(hidden->names); i++) {
        struct str name = hidden->names[i];
        if (name.size == 0 || foreign_child_named(&columns->root, name, 0) != NULL ||
            entry_named(columns->root.names, name) != NULL)
            continue;
        write_entry(out, ++last, name);
        buf_byte(out, '}');
    }
    buf_byte(out, ']');
}

/* --- the names in a file --- */

static void add_name(struct buf *out, struct str name)
{
    out->size -= out->failed == STATUS_OK;
    buf_byte(out, ',');
    json_write_string(out, name);
    buf_byte(out, ']');
}

/* `alias` may be empty. */
static void write_extra(const struct foreign_column *parent, struct str name, struct str alias,
                        const struct parquet_node *node, size_t at, struct buf *out)
{
    const struct foreign_column *column =
        parent == NULL ? NULL : foreign_child_named(parent, name, at);
    size_t start = out->size;
    if (column == NULL && node->field_id >= 0)
        return;
    if (column != NULL && node->field_id < 0 && !str_eq(name, column->physical))
        alias = name;
    write_entry(out, 0, column != NULL ? column->physical : name);
    if (alias.size > 0)
        add_name(out, alias);
    buf_str(out, STR(",\"fields\":"));
    if (column != NULL && column->child_count == 0) /* A variant is a struct only in the file. */
        buf_str(out, STR("[]"));
    else
        foreign_write_extra_names(column, node, out);
    if (column != NULL && alias.size == 0 && str_ends(buf_view(out), STR("[]")))
        out->size = start;
    else
        buf_byte(out, '}');
}

void foreign_write_extra_names(const struct foreign_column *root, const struct parquet_node *file,
                               struct buf *out)
{
    buf_byte(out, '[');
    if (file->kind == PARQUET_LIST) {
        /* DuckDB looks an element up under the name of the repeated group, unless that is
         * "list". */
        struct str group = file->is_repeated ? file->name : file->children[0].name;
        bool is_usual = str_is(group, "list") || str_is(group, "element");
        write_extra(root, STR("element"), is_usual ? STR("") : group, parquet_element(file), 0,
                    out);
    } else if (file->kind == PARQUET_MAP) {
        write_extra(root, STR("key"), STR(""), &file->children[0].children[0], 0, out);
        write_extra(root, STR("value"), STR(""), &file->children[0].children[1], 1, out);
    } else {
        for (size_t i = 0; i < file->child_count; i++)
            write_extra(root, file->children[i].name, STR(""), &file->children[i], i, out);
    }
    buf_byte(out, ']');
}

/* --- merging --- */

static void merge_lists(const struct json *known, const struct json *more, int32_t *last,
                        struct buf *out);

/* Either entry may be NULL. */
static void merge_entries(const struct json *known, const struct json *more, int32_t *last,
                          struct buf *out)
{
    const struct json *first = known != NULL ? known : more, *item;
    struct str name;
    buf_str(out, str_ends(buf_view(out), STR("[")) ? STR("") : STR(","));
    if (more == NULL) {
        json_write(out, known);
        return;
    }
    *last += known == NULL && *last <= HIDDEN_LAST;
    buf_printf(out, "{\"field-id\":%d,\"names\":", (int32_t)json_i64_or(known, "field-id", *last));
    json_write(out, json_get(first, "names"));
    for (struct json_iter iter = json_iter(json_get(more, "names")); json_next(&iter, NULL, &item);)
        if (json_as_str(item, &name) && !has_name(first, name))
            add_name(out, name);
    if (json_size(json_get(known, "fields")) + json_size(json_get(more, "fields")) > 0) {
        buf_str(out, STR(",\"fields\":"));
        merge_lists(json_get(known, "fields"), json_get(more, "fields"), last, out);
    }
    buf_byte(out, '}');
}

static void merge_lists(const struct json *known, const struct json *more, int32_t *last,
                        struct buf *out)
{
    const struct json *entry;
    buf_byte(out, '[');
    for (struct json_iter iter = json_iter(known); json_next(&iter, NULL, &entry);)
        merge_entries(entry, entry_named(more, first_name(entry)), last, out);
    for (struct json_iter iter = json_iter(more); json_next(&iter, NULL, &entry);)
        if (first_name(entry).size > 0 && entry_named(known, first_name(entry)) == NULL &&
            entry_named(more, first_name(entry)) == entry)
            merge_entries(NULL, entry, last, out);
    buf_byte(out, ']');
}

status foreign_merge_mappings(const struct json *mapping, const struct json *more,
                              struct diag *diag, struct buf *out)
{
    int32_t last = last_hidden_id(mapping);
    merge_lists(mapping, more, &last, out);
    if (last > HIDDEN_LAST)
        return FAIL(diag, TOO_LARGE,
                    "the table's files have more than %d columns that the table lacks",
                    FOREIGN_COLUMNS_MAX);
    return buf_finish(out, "a name mapping", diag);
}
