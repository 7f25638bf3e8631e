/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keys.c - reads and writes clustering keys.
 */
#include "table/clustering/keys.h"

#include "base/hash.h"
#include "base/suggest.h"
#include "table/iceberg/value.h"

#define FORMS "write the keys as in `a`, `a, b` or `sort(a, b)`, without a direction"

enum { NAME_SHOWN_MAX = 100 };

enum clustering_mode clustering_mode_of(struct str text)
{
    struct str word = str_trim(text);
    if (word.size == 0 || str_eq_nocase(word, STR("none")))
        return CLUSTERING_NONE;
    return str_eq_nocase(word, STR("auto")) ? CLUSTERING_AUTO : CLUSTERING_DECLARED;
}

bool clustering_takes(const struct schema_field *field)
{
    /* DuckDB cannot write the last two types, so it cannot sort them into new files. */
    return field != NULL && field->is_primitive &&
           (field->parent_id == -1 || field->parent_is_struct) &&
           lake_class_of(field->type) != LAKE_CLASS_NONE && field->type != SCHEMA_FIXED &&
           field->type != SCHEMA_TIMESTAMPTZ_NS;
}

static status refuse_name(const struct schema *schema, struct str name, struct diag *diag)
{
    struct suggest nearest = suggest_for(name);
    for (size_t i = 0; i < schema_field_count(schema); i++)
        suggest_offer(&nearest, schema_field_at(schema, i)->full_name);
    struct str shown = str_cut(name, NAME_SHOWN_MAX);
    if (nearest.best.data == NULL || str_find(name, '(') >= 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table has no column \"%.*s\"; " FORMS,
                    STR_ARG(shown));
    return FAIL(diag, ILLEGAL_ARGUMENT, "the table has no column \"%.*s\"; did you mean \"%.*s\"?",
                STR_ARG(shown), STR_ARG(nearest.best));
}

static status add_key(struct clustering_keys *keys, const struct schema_field *field,
                      struct diag *diag)
{
    if (!clustering_takes(field))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the column %.*s cannot be a clustering key, because of its type or because it "
                    "is in a list or map",
                    STR_ARG(field->full_name));
    for (size_t i = 0; i < keys->count; i++)
        if (keys->ids[i] == field->id)
            return FAIL(diag, ILLEGAL_ARGUMENT, "the clustering keys have the column %.*s twice",
                        STR_ARG(field->full_name));
    ASSERT(keys->count < CLUSTERING_KEYS_MAX);
    keys->ids[keys->count++] = field->id;
    return OK;
}

/* Takes the text up to the next comma outside of quotes. In quotes, two of them stand for one. */
static status take_name(struct str *rest, struct arena *arena, struct diag *diag, struct str *out)
{
    struct buf name;
    struct str text = str_trim(*rest);
    char quote = 0;
    size_t kept = 0; /* Spaces after this length are outside of quotes. */
    size_t at = 0;
    buf_init(&name, arena, CLUSTERING_TEXT_MAX + 1);
    for (; at < text.size && (quote != 0 || text.data[at] != ','); at++) {
        char next = text.data[at];
        bool is_doubled = at + 1 < text.size && text.data[at + 1] == next;
        if (quote == 0 && (next == '"' || next == '`')) {
            quote = next;
        } else if (quote != 0 && next == quote && !is_doubled) {
            quote = 0;
        } else {
            buf_byte(&name, next);
            at += quote != 0 && next == quote;
            kept = quote != 0 || next != ' ' ? name.size : kept;
        }
    }
    TRY(buf_finish(&name, "a clustering key", diag));
    if (quote != 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the clustering keys lack a closing %c", quote);
    if (kept == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "a clustering key is empty; " FORMS);
    *rest = at < text.size ? str_from_pos(text, at + 1) : (struct str){NULL, 0};
    *out = str_cut(buf_view(&name), kept);
    return OK;
}

status clustering_names_parse(struct str text, struct arena *arena, struct diag *diag,
                              struct clustering_names *out)
{
    const struct str opening = STR("sort(");
    struct clustering_names names = {.count = 0};
    struct str rest = str_trim(text);
    if (text.size > CLUSTERING_TEXT_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the clustering keys are longer than %d bytes",
                    CLUSTERING_TEXT_MAX);
    names.is_sorted =
        str_eq_nocase(str_cut(rest, opening.size), opening) && str_ends(rest, STR(")"));
    if (names.is_sorted)
        rest = str_slice(rest, opening.size, rest.size - 1);
    do {
        if (names.count == CLUSTERING_KEYS_MAX)
            return FAIL(diag, ILLEGAL_ARGUMENT, "a table can have at most %d clustering keys",
                        CLUSTERING_KEYS_MAX);
        TRY(take_name(&rest, arena, diag, &names.of[names.count++]));
    } while (rest.data != NULL);
    *out = names;
    return OK;
}

/* As in a filter, the case of letters counts only if two columns differ in nothing else. */
static const struct schema_field *field_named(const struct schema *schema, struct str name)
{
    const struct schema_field *found = schema_field_by_name(schema, name);
    size_t count = 0;
    if (found != NULL)
        return found;
    for (size_t i = 0; i < schema_field_count(schema); i++)
        if (str_eq_nocase(schema_field_at(schema, i)->full_name, name)) {
            found = schema_field_at(schema, i);
            count++;
        }
    return count == 1 ? found : NULL;
}

status clustering_keys_parse(struct str text, const struct schema *current,
                             const struct json *const *schemas, size_t schema_count,
                             struct arena *arena, struct diag *diag, struct clustering_keys *out)
{
    struct clustering_keys keys = {.count = 0};
    struct clustering_names names = {.count = 0};
    TRY(clustering_names_parse(text, arena, diag, &names));
    for (const struct str *name = names.of; name < names.of + names.count; name++) {
        const struct schema_field *field = field_named(current, *name);
        for (size_t i = schema_count; field == NULL && i > 0; i--) {
            struct schema *older = NULL;
            TRY(schema_parse(arena, schemas[i - 1], diag, &older));
            const struct schema_field *former = field_named(older, *name);
            field = former == NULL ? NULL : schema_field_by_id(current, former->id);
        }
        TRY(field == NULL ? refuse_name(current, *name, diag) : add_key(&keys, field, diag));
    }
    keys.is_curve = !names.is_sorted && keys.count > 1;
    *out = keys;
    return OK;
}

static void write_name(struct str name, struct buf *out)
{
    bool is_plain = str_trim(name).size == name.size;
    for (size_t i = 0; i < name.size; i++)
        is_plain &= str_find(STR(",\"`()"), name.data[i]) < 0;
    buf_str(out, is_plain ? STR("") : STR("\""));
    for (size_t i = 0; i < name.size; i++)
        buf_str(out, name.data[i] == '"' ? STR("\"\"") : str_slice(name, i, i + 1));
    buf_str(out, is_plain ? STR("") : STR("\""));
}

void clustering_keys_write(const struct clustering_keys *keys, const struct schema *schema,
                           struct buf *out)
{
    ASSERT(keys->count > 0);
    struct str first = schema_field_by_id(schema, keys->ids[0])->full_name;
    /* A column may be called auto or none. */
    bool is_sorted =
        keys->count > 1 ? !keys->is_curve : clustering_mode_of(first) != CLUSTERING_DECLARED;
    buf_str(out, is_sorted ? STR("sort(") : STR(""));
    for (size_t i = 0; i < keys->count; i++) {
        buf_str(out, i > 0 ? STR(", ") : STR(""));
        write_name(schema_field_by_id(schema, keys->ids[i])->full_name, out);
    }
    buf_str(out, is_sorted ? STR(")") : STR(""));
}

uint32_t clustering_keys_hash(const struct clustering_keys *keys)
{
    struct str ids = {(const char *)keys->ids, keys->count * sizeof(keys->ids[0])};
    return keys->count == 0 ? 0 : (uint32_t)hash128(ids, keys->is_curve).low | 1U;
}

void clustering_keys_put(const struct clustering_keys *keys, const struct schema *schema,
                         struct json_writer *w)
{
    struct buf text;
    if (keys->count == 0)
        return;
    buf_init(&text, w->buf->arena, SIZE_MAX);
    clustering_keys_write(keys, schema, &text);
    jw_put_str(w, CLUSTERING_OPTION, buf_view(&text));
    jw_put_array(w, "field-ids");
    for (size_t i = 0; i < keys->count; i++)
        jw_i64(w, keys->ids[i]);
    jw_end(w);
    jw_put_bool(w, "curve", keys->is_curve);
}

struct clustering_keys clustering_keys_get(const struct json *object, const struct schema *schema)
{
    struct clustering_keys keys = {.count = 0};
    const struct json *item = NULL;
    for (struct json_iter iter = json_iter(json_get(object, "field-ids"));
         json_next(&iter, NULL, &item);) {
        int32_t id = -1;
        const struct schema_field *field =
            json_as_i32(item, &id) ? schema_field_by_id(schema, id) : NULL;
        if (field == NULL || keys.count == CLUSTERING_KEYS_MAX ||
            !is_ok(add_key(&keys, field, NULL)))
            return (struct clustering_keys){.count = 0};
    }
    keys.is_curve = keys.count > 1 && json_bool_or(object, "curve", false);
    return keys;
}
