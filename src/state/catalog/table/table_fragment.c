/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_fragment.c - writes parts of a table's metadata in the form that every client reads. The
 * parts come from a commit or from a registered metadata file.
 *
 * Java's parsers and DuckDB's fail on a null member, and on a number where a text is expected. They
 * could not load such a table any more. So nulls are left out, and numbers become texts. Members
 * that this version does not know are kept.
 */
#include "state/catalog/table/table.h"

void table__object_write(const struct json *object, struct buf *out)
{
    struct json_iter iter = json_iter(object);
    struct json_writer w;
    struct str key;
    const struct json *value;
    json_writer_init(&w, out);
    jw_object(&w);
    while (json_next(&iter, &key, &value)) {
        if (json_is_null(value))
            continue;
        jw_key_str(&w, key);
        jw_value(&w, value);
    }
    jw_end(&w);
}

/* A number or a boolean as the text of its JSON. */
static void write_as_text(struct json_writer *w, const struct json *value)
{
    jw_raw(w, STR("\""));
    json_write(w->buf, value);
    buf_byte(w->buf, '"');
}

status table__texts_write(const struct json *map, const char *what, struct diag *diag,
                          struct json_writer *w)
{
    struct json_iter iter = json_iter(map);
    struct str key;
    struct str text;
    const struct json *value;
    if (!json_is(map, JSON_OBJECT))
        return FAIL(diag, INVALID, "Cannot parse %s from non-object value", what);
    while (json_next(&iter, &key, &value)) {
        if (json_is_null(value))
            continue;
        if (json_is(value, JSON_ARRAY) || json_is(value, JSON_OBJECT))
            return FAIL(diag, INVALID, "%s: the value of %.*s is no string", what, STR_ARG(key));
        jw_key_str(w, key);
        if (json_as_str(value, &text))
            jw_str(w, text);
        else
            write_as_text(w, value);
    }
    return OK;
}

status table__check_absolute(const struct json *object, const char *key, int32_t format_version,
                             struct diag *diag)
{
    struct str path;
    if (format_version < 4 || !json_as_str(json_get(object, key), &path))
        return OK;
    ptrdiff_t colon = str_find(path, ':');
    if (colon > 0 && str_find(str_slice(path, 0, (size_t)colon), '/') < 0)
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "%s %.*s is relative to the table's location, which tarn does not follow yet: "
                "write it with its scheme",
                key, STR_ARG(path));
}

status table__location_accept(struct table_edit *edit, struct str location, const char *what,
                              struct str *out)
{
    struct str canonical;
    TRY(catalog__location_check(edit->context, &edit->place->warehouse, location, what,
                                &canonical));
    ASSERT(location.size > 0); /* an empty location has no canonical form */
    if (location.size > 1 && location.data[location.size - 1] == '/')
        location.size--;
    *out = location.data[0] == '/' ? canonical : location;
    return OK;
}
