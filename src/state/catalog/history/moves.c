/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moves.c - in which namespace a table or view was at a moment.
 *
 * A name leads to an id, but no row leads back. So each entry that creates, renames, drops or
 * undrops an object leaves a history row of the kind W under its id. The row has three varints: the
 * namespace before the entry, the one after it, and 1 for an adoption. These rows are never thinned
 * out, so the last one tells where the object is now.
 */
#include "state/catalog/history/history_internal.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/rows.h"

struct key history__move_key(uint32_t warehouse, uint64_t object)
{
    return key_object(warehouse, KEY_HISTORY_MOVE, object);
}

static struct history_move decode(struct str value)
{
    struct cursor at = cursor_of(value);
    struct history_move move = {.from = cursor_varint(&at)};
    move.to = cursor_varint(&at);
    move.is_adoption = cursor_varint(&at) != 0;
    return move;
}

status history__first_move(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                           hlc_stamp moment, struct history_move *out, bool *out_found)
{
    struct key key = history__move_key(warehouse, object);
    struct history_row row;
    TRY(history_find(context, &key, moment, &row));
    *out_found = row.has_changed;
    if (row.has_changed)
        *out = decode(row.before);
    return OK;
}

status history_created_ms(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                          uint64_t *out)
{
    struct key key = history__move_key(warehouse, object);
    struct history_row row;
    TRY(history_find(context, &key, (hlc_stamp){0}, &row));
    *out = row.has_changed && decode(row.before).from == 0 ? hlc_ms(row.stamp) : 0;
    return OK;
}

status history__keep_move(struct catalog_context *context, const struct catalog__place *place,
                          uint64_t object, bool arrives)
{
    struct key row = history__move_key(place->warehouse.id, object), key;
    struct history_move move = {.from = arrives ? 0 : place->namespace_id};
    struct buf value = rows__buf(context);
    bool found = false;
    if (!history_is_kept(&place->warehouse) || !history__prefix(key_str(&row), &key))
        return OK;
    /* A rename takes the name away and gives another one, in the same entry. */
    TRY(history__first_move(context, place->warehouse.id, object,
                            (hlc_stamp){context->stamp.value - 1}, &move, &found));
    buf_varint(&value, move.from);
    buf_varint(&value, arrives ? place->namespace_id : 0);
    buf_varint(&value, context->hive != NULL && context->hive->kind == CATALOG_HIVE_ADOPTION);
    TRY(buf_finish(&value, "the move of an object", context->diag));
    key_u64(&key, context->stamp.value);
    const struct history_row kept = {
        .was_there = true, .by = history__author(context), .before = buf_view(&value)};
    return history__put(context, key_str(&key), &kept);
}

/* --- namespaces --- */

static status parent_in(struct catalog_context *context, struct str row, uint64_t *out)
{
    const struct json *json = NULL;
    TRY(rows__parse(context, row, &json));
    return rows__u64(context, json, "parent", out);
}

status history__is_within(struct catalog_context *context, uint32_t warehouse, hlc_stamp moment,
                          uint64_t inner, uint64_t outer, bool *out)
{
    /* A namespace is created after its parent, so it has a higher id. */
    for (bool found = true; found && outer != 0 && inner > outer;) {
        struct key key = key_object(warehouse, KEY_NAMESPACE_ID, inner);
        struct str row;
        TRY(history__value(context, &key, moment, &row, &found));
        if (found)
            TRY(parent_in(context, row, &inner));
    }
    *out = outer == 0 || inner == outer;
    return OK;
}

struct last_place {
    uint64_t first, last;
};

static status take_move(void *user, const struct history_row *row, bool *out_is_enough)
{
    struct last_place *place = user;
    struct history_move move = decode(row->before);
    (void)out_is_enough;
    place->first = place->first != 0 ? place->first : move.from;
    if (move.to != 0 || move.from != 0)
        place->last = move.to != 0 ? move.to : move.from;
    return OK;
}

/* Finds a moment at which a dropped namespace had its row. Its parent never changes. */
static status take_namespace(void *user, const struct history_row *row, bool *out_is_enough)
{
    *out_is_enough = row->was_there;
    if (row->was_there)
        *(hlc_stamp *)user = (hlc_stamp){row->stamp.value - 1};
    return OK;
}

static status parent_of(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                        uint64_t *out)
{
    struct key key = key_object(warehouse, KEY_NAMESPACE_ID, id);
    hlc_stamp moment = HISTORY_NOW;
    struct str row;
    bool found = false;
    TRY(history__each(context, &key, (hlc_stamp){0}, HISTORY_NOW, take_namespace, &moment));
    TRY(history__value(context, &key, moment, &row, &found));
    return found ? parent_in(context, row, out)
                 : FAIL(context->diag, HISTORY_GONE,
                        "The object has moved to a namespace whose grants are not known any more");
}

status history_moved_to(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                        hlc_stamp since, uint64_t *out_ids, size_t *out_count, bool *out_has_moved)
{
    struct key key = history__move_key(warehouse, object);
    struct last_place place = {.first = 0};
    uint64_t upwards[CATALOG_NAMESPACE_LEVELS_MAX];
    size_t count = 0;
    TRY(history__each(context, &key, since, HISTORY_NOW, take_move, &place));
    *out_has_moved = place.last != place.first;
    for (uint64_t id = place.last; *out_has_moved && id != 0 && count < COUNTOF(upwards);) {
        upwards[count++] = id;
        TRY(parent_of(context, warehouse, id, &id));
    }
    for (size_t i = 0; i < count; i++)
        out_ids[i] = upwards[count - 1 - i];
    *out_count = count;
    return OK;
}

/* --- earlier names --- */

struct earlier {
    struct catalog_context *context;
    uint32_t warehouse;
    uint64_t outer;
    struct buf *ids;
    bool was_within;
};

static status take_holder(void *user, const struct history_row *row, bool *out_is_enough)
{
    const struct earlier *earlier = user;
    const struct json *json = NULL;
    uint64_t id = 0;
    (void)out_is_enough;
    if (!row->was_there)
        return OK;
    TRY(rows__parse(earlier->context, row->before, &json));
    TRY(rows__u64(earlier->context, json, "id", &id));
    buf_append(earlier->ids, &id, sizeof(id));
    return OK;
}

status history_tables_named(struct catalog_context *context, uint32_t warehouse,
                            uint64_t namespace_id, struct str name, struct buf *out)
{
    const struct key key =
        key_child(warehouse, catalog_kind_of(CATALOG_OBJECT_TABLE)->names, namespace_id, name);
    TRY(history__each(context, &key, (hlc_stamp){0}, HISTORY_NOW, take_holder,
                      &(struct earlier){context, .ids = out}));
    return buf_finish(out, "the tables with a name", context->diag);
}

static status take_departure(void *user, const struct history_row *row, bool *out_is_enough)
{
    struct earlier *earlier = user;
    TRY(history__is_within(earlier->context, earlier->warehouse, (hlc_stamp){row->stamp.value - 1},
                           decode(row->before).from, earlier->outer, &earlier->was_within));
    *out_is_enough = earlier->was_within;
    return OK;
}

status history_was_within(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                          uint64_t outer, bool *out)
{
    const struct key key = history__move_key(warehouse, object);
    struct earlier earlier = {context, warehouse, outer};
    TRY(history__each(context, &key, (hlc_stamp){0}, HISTORY_NOW, take_departure, &earlier));
    *out = earlier.was_within;
    return OK;
}
