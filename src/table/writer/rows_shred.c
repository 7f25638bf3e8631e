/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_shred.c - takes a row apart into cells with definition and repetition levels.
 *
 * The cells are only a list. Nothing is stored before the whole row has proved to fit.
 *
 * I1  Each leaf gets at least one cell, and its first cell has the repetition level 0.
 *
 * Levels: https://github.com/apache/parquet-format#nested-encoding
 */
#include "table/writer/rows_shred.h"

#include <stdlib.h>

enum { CELLS_MAX = 1 << 22, VALUE_BYTES_MAX = 64 << 20 }; /* of one row */

static struct str name_of(const struct rows_node *node)
{
    return str_cut(node->full_name, ROWS_NAME_MAX);
}

status rows__refuse(const struct rows_node *node, const struct json_item *item, struct arena *arena,
                    struct diag *diag)
{
    struct buf type;
    if (diag == NULL)
        return FAIL(NULL, INVALID, "a value does not fit");
    if (item->kind == JSON_NULL)
        return FAIL(diag, INVALID, "the field %.*s is required, but has no value",
                    STR_ARG(name_of(node)));
    struct str shown = rows__show(item, arena);
    buf_init(&type, arena, 64);
    rows__type_write(node->type, &type);
    return FAIL(diag, INVALID, "the field %.*s has the type %.*s, which cannot take %.*s%s",
                STR_ARG(name_of(node)), STR_ARG(buf_view(&type)), STR_ARG(shown),
                rows__advice(node, item));
}

static TN_COLD status refuse_unknown(const struct shredder *s, const struct rows_node *parent,
                                     struct str name, const struct json_item *item)
{
    struct str shown = s->diag == NULL ? STR("") : rows__show(item, &s->batch->scratch);
    struct str above = parent->parent == NULL ? STR("") : name_of(parent);
    return FAIL(s->diag, INVALID, "the table has no field %.*s%s%.*s for the value %.*s",
                STR_ARG(above), parent->parent == NULL ? "" : ".",
                STR_ARG(str_cut(name, ROWS_NAME_MAX)), STR_ARG(shown));
}

/* --- cells --- */

static TN_COLD status grow_cells(struct shredder *s, size_t count)
{
    struct parquet_bytes *cells = &s->batch->cells;
    cells->size = (size_t)((char *)s->next - cells->data);
    if (cells->size / sizeof(*s->next) + count > CELLS_MAX ||
        !parquet_bytes_grow(&s->batch->writer, cells, count * sizeof(*s->next)))
        return FAIL(s->diag, INVALID, "the row has more than %d values and nulls", CELLS_MAX);
    s->next = (void *)(cells->data + cells->size);
    s->end = (void *)(cells->data + u64_min(cells->capacity, CELLS_MAX * sizeof(*s->next)));
    return OK;
}

static TN_INLINE status make_room(struct shredder *s, size_t count)
{
    return LIKELY((size_t)(s->end - s->next) >= count) ? OK : grow_cells(s, count);
}

status shred__levels(struct shredder *s, const struct rows_node *node, int definition,
                     uint8_t repetition)
{
    TRY(make_room(s, node->leaf_count));
    for (uint32_t i = 0; i < node->leaf_count; i++)
        *s->next++ = (struct parquet_cell){.definition = (uint8_t)definition,
                                           .repetition = repetition,
                                           .column = (uint16_t)(node->first_leaf + i)};
    return OK;
}

static void set_wide_decimal(lake_i128 value, struct arena *arena, struct parquet_cell *cell)
{
    char *bytes = arena_alloc(arena, cell->size);
    for (uint32_t i = 0; bytes != NULL && i < cell->size; i++)
        bytes[i] = (char)(value >> (8 * (cell->size - 1 - i)));
    cell->bytes = bytes == NULL ? "" : bytes;
    cell->size = bytes == NULL ? 0 : cell->size;
}

static TN_INLINE void set_cell(const struct rows_node *leaf, const struct lake_value *value,
                               struct arena *arena, struct parquet_cell *out)
{
    out->definition = leaf->definition;
    out->column = (uint16_t)leaf->first_leaf;
    out->size = leaf->shape.width;
    if (leaf->shape.physical == PARQUET_FLOAT) {
        float single = (float)value->f64;
        out->bits = 0;
        memcpy(&out->bits, &single, sizeof(single));
    } else if (leaf->shape.physical < PARQUET_BYTE_ARRAY) {
        out->bits = (uint64_t)value->i64; /* also a double, and the low half of a decimal */
    } else if (leaf->shape.is_decimal) {
        set_wide_decimal(value->decimal, arena, out);
    } else {
        out->bytes = value->bytes.data == NULL ? "" : value->bytes.data;
        out->size = (uint32_t)u64_min(value->bytes.size, UINT32_MAX);
    }
}

void rows__cell_of(const struct rows_node *leaf, const struct lake_value *value,
                   struct arena *arena, struct parquet_cell *out)
{
    set_cell(leaf, value, arena, out);
}

static TN_INLINE status put_value(struct shredder *s, const struct rows_node *leaf,
                                  const struct lake_value *value, uint8_t repetition)
{
    TRY(make_room(s, 1));
    struct parquet_cell *cell = s->next++;
    cell->repetition = repetition;
    set_cell(leaf, value, &s->batch->scratch, cell);
    s->value_bytes += cell->size;
    if (leaf->source != ROWS_NONE)
        s->batch->sources[leaf->source] = (struct rows_source){leaf, *value};
    return OK;
}

/* --- values --- */

static status shred_other(struct shredder *s, const struct rows_node *node,
                          const struct json_item *item, uint8_t repetition);

status shred__converted(struct shredder *s, const struct rows_node *node,
                        const struct json_item *item, uint8_t repetition)
{
    struct lake_value value;
    if (item->kind == JSON_NULL || rows__is_nested(node) || node->leaf_count == 0 ||
        !rows__take(s->batch, node, &node->type, item, &value))
        return shred_other(s, node, item, repetition);
    return put_value(s, node, &value, repetition);
}

status shred__missing(struct shredder *s, const struct rows_node *node, uint64_t visit,
                      uint8_t repetition)
{
    const struct json_item null = {.kind = JSON_NULL};
    for (uint32_t i = 0; i < node->child_count; i++) {
        const struct rows_node *child = node->children[i];
        if (child->visit == visit || child->is_extra)
            continue;
        if (child->has_default && child->leaf_count > 0)
            TRY(put_value(s, child, &child->write_default, repetition));
        else
            TRY(shred_other(s, child, &null, repetition));
    }
    return OK;
}

static status pass_unknown(const struct shredder *s, const struct rows_node *parent,
                           const struct json_item *member)
{
    bool counts = s->batch->options.evolves ? rows__has_type(member) : member->kind != JSON_NULL;
    return counts ? refuse_unknown(s, parent, member->key, member) : OK;
}

/* Puts the members that have no field into the struct's map for them. */
static TN_COLD status shred_others(struct shredder *s, const struct rows_node *node,
                                   const struct json *object, uint64_t visit, uint8_t repetition)
{
    struct rows_node *map = node->others;
    struct json_item member;
    if (map->visit == visit)
        return FAIL(s->diag, INVALID, "the row has the field %.*s, and others that belong into it",
                    STR_ARG(name_of(map)));
    map->visit = visit;
    for (struct json_iter iter = json_iter(object); json_next_item(&iter, &member);) {
        struct json_item key = {.kind = JSON_STRING, .value = object, .text = member.key};
        const struct rows_match match = rows__match(s->batch->schema.names, node, member.key);
        if (member.kind == JSON_NULL || match.node != NULL || match.dropped != NULL)
            continue;
        TRY(shred__item(s, map->children[0], &key, repetition));
        TRY(shred__item(s, map->children[1], &member, repetition));
        repetition = map->children[1]->repetition;
    }
    return OK;
}

/* For a member that is not the expected one. *out stays NULL if it gives no field a value. */
static status find_field(struct shredder *s, const struct rows_node *parent,
                         const struct json *object, const struct json_item *member,
                         struct rows_node **out, bool *out_has_others)
{
    const struct rows_match match = rows__match(s->batch->schema.names, parent, member->key);
    *out = match.node == NULL || rows__is_spare(match.node, object, member) ? NULL : match.node;
    if (match.dropped != NULL && member->kind != JSON_NULL)
        rows__note_dropped(s->batch, match.dropped);
    if (match.node != NULL || match.dropped != NULL)
        return OK;
    *out_has_others |= parent->others != NULL && member->kind != JSON_NULL;
    return parent->others != NULL ? OK : pass_unknown(s, parent, member);
}

static TN_COLD status refuse_twice(const struct shredder *s, const struct rows_node *field,
                                   const struct json *object, struct str name)
{
    const struct json *value;
    struct str first = name;
    for (struct json_iter iter = json_iter(object); json_next(&iter, &first, &value);)
        if (rows__match(s->batch->schema.names, field->parent, first).node == field)
            break;
    if (str_eq(first, name))
        return FAIL(s->diag, INVALID, "the row has the field %.*s twice", STR_ARG(name_of(field)));
    return FAIL(s->diag, INVALID,
                "the fields %.*s and %.*s both mean the column %.*s: let the pipeline rename or "
                "drop one of them",
                STR_ARG(str_cut(first, ROWS_NAME_MAX)), STR_ARG(str_cut(name, ROWS_NAME_MAX)),
                STR_ARG(name_of(field)));
}

/* `done` of its fields have their cells already. */
static status shred_struct(struct shredder *s, const struct rows_node *node,
                           const struct json *object, uint8_t repetition, uint32_t done)
{
    ASSERT(node->type.kind == SCHEMA_STRUCT && node->child_count > 0);
    struct json_iter iter = json_iter(object);
    struct json_item *members = s->batch->members[node->depth];
    uint64_t visit = ++s->batch->visits;
    struct rows_node *expected = node->children[0]; /* members mostly have the fields' order */
    bool has_others = false;
    while (iter.left > 0) {
        const struct json_item *end = members + json_next_items(&iter, members, ROWS_MEMBERS);
        for (const struct json_item *member = members; member < end; member++) {
            struct rows_node *child = expected;
            if (UNLIKELY(!shred__is_name(expected->name, member->key)))
                TRY(find_field(s, node, object, member, &child, &has_others));
            if (UNLIKELY(child == NULL))
                continue;
            expected = child->follower;
            if (UNLIKELY(child->is_extra))
                continue;
            if (UNLIKELY(child->visit == visit))
                return refuse_twice(s, child, object, member->key);
            child->visit = visit;
            done++;
            TRY(shred__item(s, child, member, repetition));
        }
    }
    if (UNLIKELY(has_others))
        TRY(shred_others(s, node, object, visit, repetition));
    return done == node->child_count ? OK : shred__missing(s, node, visit, repetition);
}

static int by_bytes(const void *left, const void *right)
{
    return str_cmp(*(const struct str *)left, *(const struct str *)right);
}

/* Different texts can be the same key, as "1" and "1.0" are. */
static status check_keys(struct shredder *s, const struct rows_node *map,
                         const struct parquet_cell *cell, size_t count)
{
    ASSERT(map->type.kind == SCHEMA_MAP && count > 0);
    const struct rows_node *key = map->children[0];
    struct str *keys = ARENA_ARRAY(&s->batch->scratch, struct str, count);
    if (keys == NULL)
        return FAIL(s->diag, INVALID, "could not compare the keys of a map");
    for (size_t i = 0; i < count; cell++)
        if (cell->column == key->first_leaf)
            keys[i++] = (struct str){
                key->shape.physical < PARQUET_BYTE_ARRAY ? (const char *)&cell->bits : cell->bytes,
                cell->size};
    qsort(keys, count, sizeof(*keys), by_bytes);
    for (size_t i = 1; i < count; i++)
        if (str_eq(keys[i - 1], keys[i]))
            return FAIL(s->diag, INVALID, "the map %.*s has the same key twice",
                        STR_ARG(name_of(map)));
    return OK;
}

static status shred_repeated(struct shredder *s, const struct rows_node *node,
                             const struct json *json, uint8_t repetition)
{
    const struct rows_node *element = node->children[node->child_count - 1];
    struct json_iter iter = json_iter(json);
    struct json_item item;
    size_t count = iter.left, start = (size_t)((char *)s->next - s->batch->cells.data);
    if (count == 0)
        return shred__levels(s, node, node->definition, repetition);
    while (json_next_item(&iter, &item)) {
        if (node->type.kind == SCHEMA_MAP) {
            struct json_item key = {.kind = JSON_STRING, .value = json, .text = item.key};
            TRY(shred__item(s, node->children[0], &key, repetition));
        }
        TRY(shred__item(s, element, &item, repetition));
        repetition = element->repetition;
    }
    if (node->type.kind == SCHEMA_LIST || node->children[0]->type.kind == SCHEMA_STRING)
        return OK;
    return check_keys(s, node, (const void *)(s->batch->cells.data + start), count);
}

static status shred_other(struct shredder *s, const struct rows_node *node,
                          const struct json_item *item, uint8_t repetition)
{
    enum schema_type kind = node->type.kind;
    if (item->kind == JSON_NULL && !node->is_required)
        return shred__levels(s, node, node->definition - 1, repetition);
    if (node->leaf_count == 0 || !rows__is_nested(node) || item->value == NULL ||
        item->kind != (kind == SCHEMA_LIST ? JSON_ARRAY : JSON_OBJECT))
        return rows__refuse(node, item, &s->batch->scratch, s->diag);
    if (kind == SCHEMA_STRUCT)
        return shred_struct(s, node, item->value, repetition, 0);
    return shred_repeated(s, node, item->value, repetition);
}

/* --- rows --- */

void rows__find_extras(struct rows_batch *batch, struct rows_schema *schema,
                       const struct rows_input *input)
{
    ASSERT(input->extra_count <= ROWS_EXTRAS_MAX);
    for (size_t i = 0; i < input->extra_count; i++) {
        batch->extras[i] = rows__match(schema->names, schema->root, input->extras[i].name).node;
        if (batch->extras[i] != NULL)
            batch->extras[i]->is_extra = true;
    }
    batch->has_extras = true;
}

static status shred_extra(struct shredder *s, const struct rows_schema *schema,
                          const struct rows_node *node, const struct rows_extra *extra)
{
    if (node != NULL && !extra->is_null && node->type.kind == extra->type.kind &&
        (extra->type.kind != SCHEMA_STRING || str_is_utf8(extra->value.bytes)))
        return put_value(s, node, &extra->value, 0);
    struct json_item item = rows__extra_item(
        extra, node == NULL ? lake_type_simple(SCHEMA_STRING) : node->type, &s->batch->scratch);
    if (node != NULL)
        return shred__item(s, node, &item, 0);
    const struct former_name *dropped =
        rows__match(schema->names, schema->root, extra->name).dropped;
    if (dropped != NULL)
        rows__note_dropped(s->batch, dropped);
    if (dropped != NULL || (extra->is_null && !s->batch->options.evolves))
        return OK;
    return refuse_unknown(s, schema->root, extra->name, &item);
}

status shred__begin(struct shredder *s, const struct rows_schema *schema,
                    const struct rows_input *input, uint32_t *out_done)
{
    struct rows_batch *batch = s->batch;
    s->next = (void *)batch->cells.data;
    s->end = s->next + u64_min(batch->cells.capacity / sizeof(*s->next), CELLS_MAX);
    *out_done = 0;
    if (schema->leaf_count == 0)
        return FAIL(s->diag, INVALID, "the table has no column that a row could be written to");
    for (size_t i = 0; i < batch->source_count; i++)
        batch->sources[i].node = NULL;
    for (size_t i = 0; i < input->extra_count; i++) {
        TRY(shred_extra(s, schema, batch->extras[i], &input->extras[i]));
        *out_done += batch->extras[i] != NULL;
    }
    return OK;
}

status shred__end(struct shredder *s)
{
    ASSERT(s->next <= s->end);
    if (s->value_bytes > VALUE_BYTES_MAX)
        return FAIL(s->diag, INVALID, "the values of the row have more than %d bytes",
                    VALUE_BYTES_MAX);
    s->batch->cells.size = (size_t)((char *)s->next - s->batch->cells.data);
    return OK;
}

status rows__shred(struct rows_batch *batch, const struct rows_schema *schema,
                   const struct rows_input *input, struct diag *diag)
{
    struct shredder s = {.batch = batch, .diag = diag};
    uint32_t done;
    TRY(shred__begin(&s, schema, input, &done));
    TRY(shred_struct(&s, schema->root, input->row, 0, done));
    return shred__end(&s);
}
