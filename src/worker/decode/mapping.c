/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mapping.c - applies the rules of a definition. One walk serves rows and types, so the two agree.
 */
#include "worker/decode/mapping.h"

#include "table/schema/field_names.h"
#include "worker/decode/debezium.h"

struct walk {
    const struct pipeline_definition *definition;
    bool is_type; /* the values are Iceberg types */
    bool is_key;
    struct arena *arena;
    struct diag *diag;
    struct buf lifted; /* the members that move to the top level, each behind a comma */
};
/* Where the members of an object go. */
struct place {
    struct str path;   /* of the object, with a dot behind it; empty at the top level */
    struct str prefix; /* of their new names, if the object is flattened */
    struct buf *out;   /* NULL: the object is dropped */
    bool is_top;
    bool is_repeated; /* it lies in a list */
};

/* --- rows and types alike --- */

static bool is_struct(const struct walk *w, const struct json *value)
{
    return w->is_type ? json_get(value, "fields") != NULL : json_is(value, JSON_OBJECT);
}

static struct json_iter members_of(const struct walk *w, const struct json *object)
{
    return json_iter(w->is_type ? json_get(object, "fields") : object);
}

static bool next_member(const struct walk *w, struct json_iter *iter, struct str *out_name,
                        const struct json **out_value)
{
    if (!json_next(iter, out_name, out_value))
        return false;
    if (w->is_type) {
        *out_name = json_text(*out_value, "name");
        *out_value = json_get(*out_value, "type");
    }
    return true;
}

static bool has_member(const struct walk *w, const struct json *object, struct str wanted)
{
    const struct json *value;
    struct str name;
    for (struct json_iter iter = members_of(w, object); next_member(w, &iter, &name, &value);)
        if (str_eq(name, wanted))
            return true;
    return false;
}

static void write_name(const struct walk *w, struct str name, struct buf *out)
{
    if (out->size == 0 || (out->data[out->size - 1] != '{' && out->data[out->size - 1] != '['))
        buf_byte(out, ',');
    buf_str(out, w->is_type ? STR("{\"name\":") : STR(""));
    json_write_string(out, name);
    buf_str(out, w->is_type ? STR(",\"type\":") : STR(":"));
}

/* --- rules --- */

/* The rest of a rule's path behind the object and the member's name; data == NULL: it differs. */
static struct str rest_of(struct str path, const struct place *place, struct str name)
{
    size_t above = place->path.size, end = above + name.size;
    if (path.size < end || (path.size > end && path.data[end] != '.') ||
        !field_names_alike(str_slice(path, above, end), name) ||
        !field_names_alike(str_slice(path, 0, above), place->path))
        return (struct str){NULL, 0};
    return (struct str){path.data + end, path.size - end};
}

/* A rule in another letter case counts only if the object has no field in the rule's own case.
 * If it has one, *out_twin is that field's name. */
static const struct pipeline_rule *find_rule(const struct walk *w, const struct place *place,
                                             const struct json *object, struct str name,
                                             bool *out_has_inner, struct str *out_twin)
{
    const struct pipeline_rule *found = NULL;
    for (size_t i = 0; i < w->definition->rule_count; i++) {
        const struct pipeline_rule *rule = &w->definition->rules[i];
        struct str rest = rest_of(rule->path, place, name);
        if (rest.data == NULL)
            continue;
        struct str spelled = str_slice(rule->path, place->path.size, rule->path.size - rest.size);
        bool is_exact = str_eq(spelled, name);
        if (!is_exact && has_member(w, object, spelled)) {
            *out_twin = spelled;
            continue;
        }
        *out_has_inner |= rest.size > 0;
        found = rest.size == 0 && (is_exact || found == NULL) ? rule : found;
    }
    return found;
}

/* --- the walk --- */

static status walk_members(struct walk *w, const struct place *place, const struct json *object);

static void put(const struct place *place, const char *text)
{
    if (place->out != NULL)
        buf_str(place->out, str_from(text));
}

static status walk_struct(struct walk *w, const struct place *place, const struct json *object)
{
    put(place, w->is_type ? "{\"type\":\"struct\",\"fields\":[" : "{");
    TRY(walk_members(w, place, object));
    if (place->is_top)
        buf_str(place->out,
                str_from_pos(buf_view(&w->lifted),
                             str_ends(buf_view(place->out), w->is_type ? STR("[") : STR("{"))));
    put(place, !w->is_type                            ? "}"
               : json_bool_or(object, "loose", false) ? "],\"loose\":true}"
               : json_bool_or(object, "union", false) ? "],\"union\":true}"
                                                      : "]}");
    return OK;
}

/* For a value that has rules inside it. */
static status walk_value(struct walk *w, struct place place, const struct json *value)
{
    const struct json *element = w->is_type ? json_get(value, "element") : NULL;
    if (is_struct(w, value))
        return walk_struct(w, &place, value);
    place.is_repeated = true;
    if (element != NULL) {
        put(&place, "{\"type\":\"list\",\"element\":");
        TRY(walk_value(w, place, element));
        put(&place, "}");
    } else if (json_is(value, JSON_ARRAY)) {
        put(&place, "[");
        for (struct json_iter iter = json_iter(value); json_next(&iter, NULL, &element);) {
            TRY(walk_value(w, place, element));
            put(&place, iter.left > 0 ? "," : "");
        }
        put(&place, "]");
    } else if (place.out != NULL) {
        json_write(place.out, value);
    }
    return OK;
}

static status write_member(struct walk *w, struct place inner, struct str name,
                           const struct json *value, bool has_inner)
{
    if (inner.out != NULL)
        write_name(w, name, inner.out);
    if (has_inner)
        TRY(walk_value(w, inner, value));
    else if (inner.out != NULL)
        json_write(inner.out, value);
    put(&inner, w->is_type ? "}" : "");
    return OK;
}

/* The value is written apart, because a field inside it may be lifted too. */
static status lift(struct walk *w, struct place inner, struct str name, const struct json *value,
                   bool has_inner)
{
    struct buf member;
    if (inner.is_repeated)
        return w->is_type
                   ? OK
                   : FAIL(w->diag, INVALID,
                          "the field %.*s is in a list, so it cannot become the column %.*s",
                          STR_ARG(str_slice(inner.path, 0, inner.path.size - 1)), STR_ARG(name));
    buf_init(&member, w->arena, ROW_BYTES_MAX);
    inner.out = &member;
    TRY(write_member(w, inner, name, value, has_inner));
    buf_str(&w->lifted, buf_view(&member));
    return buf_finish(&member, "a row", w->diag);
}

static status join(const struct walk *w, struct str a, struct str b, const char *end,
                   struct str *out)
{
    struct buf text;
    *out = b;
    if (a.size == 0 && end[0] == '\0')
        return OK;
    buf_init(&text, w->arena, ROW_BYTES_MAX);
    buf_str(&text, a);
    buf_str(&text, b);
    buf_str(&text, str_from(end));
    *out = buf_view(&text);
    return buf_finish(&text, "the name of a field", w->diag);
}

static status walk_member(struct walk *w, const struct place *place, const struct json *object,
                          struct str name, const struct json *value)
{
    bool has_inner = false;
    struct str twin = STR("");
    const struct pipeline_rule *rule = find_rule(w, place, object, name, &has_inner, &twin);
    /* Otherwise this field would get the other's rule only in messages that lack the other. */
    if (twin.size > 0 && rule == NULL && !has_inner && !w->is_type)
        return FAIL(w->diag, INVALID,
                    "the fields %.*s and %.*s differ only in letter case, and only the first has a "
                    "rule: drop the second too, or rename it, if need be to its own name",
                    STR_ARG(twin), STR_ARG(name));
    enum pipeline_action action = rule != NULL ? rule->action : PIPELINE_RENAME;
    struct place inner = {.out = place->out, .is_repeated = place->is_repeated};
    if (rule != NULL || has_inner)
        TRY(join(w, place->path, name, ".", &inner.path));
    if (!w->is_type && (has_inner || action == PIPELINE_FLATTEN) &&
        debezium_is_placeholder(w->definition, value))
        return FAIL(w->diag, INVALID,
                    "the event lacks the value of %.*s, whose fields the pipeline maps; set "
                    "REPLICA IDENTITY FULL on the source table, and update the row",
                    STR_ARG(str_cut(name, 200)));
    if (action == PIPELINE_DROP && w->is_key && !has_inner)
        return FAIL(w->diag, INVALID, "the pipeline drops the field %.*s, which is part of the key",
                    STR_ARG(rule->path));
    if (action == PIPELINE_DROP)
        inner.out = NULL;
    if (action == PIPELINE_LIFT && !place->is_top)
        return lift(w, inner, rule->name, value, has_inner);
    name = rule != NULL && rule->name.size > 0 ? rule->name : name;
    if (action == PIPELINE_FLATTEN && is_struct(w, value)) {
        TRY(join(w, place->prefix, name, "_", &inner.prefix));
        return walk_members(w, &inner, value);
    }
    /* The entries of a map have no types of their own, so their values decide. */
    if (action == PIPELINE_FLATTEN &&
        (w->is_type ? json_get(value, "key") != NULL : json_is_null(value)))
        return OK;
    if (inner.out == NULL && action != PIPELINE_DROP && w->is_key && !has_inner)
        return FAIL(w->diag, INVALID, "the pipeline drops the field %.*s, which is part of the key",
                    STR_ARG(str_cut(name, 200)));
    TRY(join(w, place->prefix, name, "", &name));
    return write_member(w, inner, name, value, has_inner);
}

static status walk_members(struct walk *w, const struct place *place, const struct json *object)
{
    const struct json *value;
    struct str name;
    for (struct json_iter iter = members_of(w, object); next_member(w, &iter, &name, &value);)
        TRY(walk_member(w, place, object, name, value));
    return OK;
}

static status walk(struct walk *w, const struct json *top, struct row_text *text)
{
    w->arena = text->out.arena;
    w->diag = text->diag;
    buf_init(&w->lifted, w->arena, ROW_BYTES_MAX);
    status result = walk_struct(w, &(struct place){.out = &text->out, .is_top = true}, top);
    if (is_ok(result))
        result = buf_finish(&w->lifted, "a row", w->diag);
    return result.code == STATUS_TOO_LARGE ? (status){STATUS_INVALID} : result;
}

status mapping_row(const struct pipeline_definition *definition, const struct json *row,
                   bool is_key, struct row_text *text, struct arena *arena, const struct json **out)
{
    TRY(walk(&(struct walk){.definition = definition, .is_key = is_key}, row, text));
    TRY(row_spend(text, 0));
    status parsed = row_finish(text, arena, out);
    if (parsed.code != STATUS_INVALID)
        return parsed;
    if (text->diag != NULL)
        diag_reset(text->diag);
    return FAIL(text->diag, INVALID,
                "the pipeline's \"rename\" or \"flatten\" gives a field the name of another field "
                "of the message: rename or drop that field too");
}

status mapping_type(const struct pipeline_definition *definition, const struct json *type,
                    struct row_text *text)
{
    TRY(walk(&(struct walk){.definition = definition, .is_type = true}, type, text));
    return row_spend(text, 0);
}

/* --- only dropping --- */

static status clean(struct walk *w, struct place place, const struct json *value, struct buf *out);

static status clean_member(struct walk *w, const struct place *place, const struct json *object,
                           struct str name, const struct json *value, struct buf *out)
{
    bool has_inner = false;
    struct str twin = STR("");
    const struct pipeline_rule *rule = find_rule(w, place, object, name, &has_inner, &twin);
    struct place inner = {.out = place->out};
    if (twin.size > 0 && rule == NULL && !has_inner)
        return FAIL(w->diag, INVALID, "two fields differ only in letter case");
    if (rule != NULL && rule->action == PIPELINE_DROP)
        inner.out = NULL;
    else if (rule != NULL && rule->action == PIPELINE_LIFT)
        inner.out = out;
    if (inner.out == NULL && !has_inner)
        return w->is_key ? FAIL(w->diag, INVALID, "a field of the key is dropped") : OK;
    write_name(w, name, out);
    if (!has_inner) {
        json_write(out, value);
        return OK;
    }
    TRY(join(w, place->path, name, ".", &inner.path));
    return clean(w, inner, value, out);
}

/* For the top level, and for a value that has rules inside it. Without `place.out` only the lifted
 * fields are written. */
static status clean(struct walk *w, struct place place, const struct json *value, struct buf *out)
{
    bool is_object = json_is(value, JSON_OBJECT);
    const struct json *item;
    struct str name;
    if (!is_object && !json_is(value, JSON_ARRAY)) {
        bool is_placeholder = debezium_is_placeholder(w->definition, value);
        if (json_is(value, JSON_STRING) && place.out != NULL && !is_placeholder)
            return FAIL(w->diag, INVALID, "a text is in the place of a struct");
        if (place.out != NULL || is_placeholder)
            json_write(out, value);
        else
            buf_str(out, STR("null"));
        return OK;
    }
    buf_byte(out, is_object ? '{' : '[');
    for (struct json_iter iter = json_iter(value); json_next(&iter, &name, &item);) {
        if (is_object) {
            TRY(clean_member(w, &place, value, name, item, out));
            continue;
        }
        TRY(clean(w, place, item, out));
        buf_str(out, iter.left > 0 ? STR(",") : STR(""));
    }
    buf_byte(out, is_object ? '}' : ']');
    return OK;
}

status mapping_clean(const struct pipeline_definition *definition, const struct json *row,
                     bool is_key, struct row_text *text)
{
    struct walk w = {
        .definition = definition, .is_key = is_key, .arena = text->out.arena, .diag = text->diag};
    TRY(clean(&w, (struct place){.out = &text->out}, row, &text->out));
    return row_spend(text, 0);
}
