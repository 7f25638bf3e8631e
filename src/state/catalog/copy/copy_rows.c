/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_rows.c - makes the small lists of a copy equal to those of its source. Only the rows that
 * differ are written.
 */
#include "base/hash_table.h"
#include "state/catalog/copy/copy_internal.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/rows.h"

#include <inttypes.h>

static const char what[] = "the metadata of a copy";

/* Makes the row of one element. `name` is its key if the list is an object. */
typedef status make_row(struct table_edit *edit, struct str name, const struct json *json,
                        struct key *key, struct buf *out);

static status put_rows(struct table_edit *edit, enum key_part part, const struct json *list,
                       make_row *make, bool only_adds, struct hash_table *wanted)
{
    const struct json *json = NULL;
    struct str name, row;
    for (struct json_iter iter = json_iter(list); json_next(&iter, &name, &json);) {
        struct key key = table__key(edit, part);
        struct buf text;
        bool found = false;
        table__buf(edit, &text);
        TRY(make(edit, name, json, &key, &text));
        TRY(hash_table_add(wanted, hash128(key_str(&key), 0), edit->context->diag, NULL, NULL));
        TRY(table__get(edit, &key, &row, &found));
        if (found && str_eq(row, buf_view(&text)))
            continue;
        if (found && only_adds)
            return FAIL(edit->context->diag, PROTECTED,
                        "A point keeps a snapshot that the source lacks, and the two tables have "
                        "different schemas or partition specs with the same id. Save the rows that "
                        "you need from that point, and then drop it with `tarn point drop`");
        TRY(table__put_buf(edit, &key, &text));
        edit->changed = true;
    }
    return OK;
}

static status find_others(struct table_edit *edit, enum key_part part,
                          const struct hash_table *wanted, struct buf *out)
{
    struct catalog_context *context = edit->context;
    struct key prefix = table__key(edit, part);
    struct kv_cursor *cursor = NULL;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    for (bool found = true; is_ok(result) && found;) {
        struct str key, row;
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (is_ok(result) && found && hash_table_find(wanted, hash128(key, 0)) == NULL)
            buf_text(out, key);
    }
    kv_close(cursor);
    TRY(result);
    return buf_finish(out, "the rows of a copy", context->diag);
}

static status match_rows(struct table_edit *edit, enum key_part part, const struct json *list,
                         make_row *make, bool only_adds)
{
    struct hash_table wanted = {edit->context->arena->allocator, 1};
    struct buf others;
    table__buf(edit, &others);
    status result = put_rows(edit, part, list, make, only_adds, &wanted);
    if (is_ok(result) && !only_adds)
        result = find_others(edit, part, &wanted, &others);
    hash_table_deinit(&wanted);
    TRY(result);
    for (struct cursor at = cursor_of(buf_view(&others)); cursor_left(&at) > 0;) {
        struct key key = {.size = 0};
        key_bytes(&key, cursor_text(&at));
        TRY(table__delete(edit, &key));
        edit->changed = true;
    }
    return OK;
}

/* --- schemas, specs and orders --- */

static status read_id(struct table_edit *edit, const struct json *json, const char *member,
                      int32_t *out)
{
    TRY(json_need_i32(json, member, what, edit->context->diag, out));
    return *out >= 0 && *out <= TABLE_ID_MAX
               ? OK
               : FAIL(edit->context->diag, INVALID, "%s: %s is out of range", what, member);
}

static status make_schema(struct table_edit *edit, struct str name, const struct json *json,
                          struct key *key, struct buf *out)
{
    struct schema *schema = NULL;
    int32_t id = 0;
    (void)name;
    TRY(read_id(edit, json, "schema-id", &id));
    TRY(schema_parse(edit->context->arena, json, edit->context->diag, &schema));
    key_i32(key, id);
    schema_write(schema, id, out);
    return table__items_add(edit, &edit->schemas, id, schema);
}

static status make_spec(struct table_edit *edit, struct str name, const struct json *json,
                        struct key *key, struct buf *out)
{
    struct spec *spec = NULL;
    int32_t id = 0;
    (void)name;
    TRY(read_id(edit, json, "spec-id", &id));
    TRY(spec_parse(edit->context->arena, json, edit->context->diag, &spec));
    spec_assign_field_ids(spec, NULL, 0, PARTITION_LAST_ID_UNPARTITIONED);
    key_i32(key, id);
    spec_write(spec, id, out);
    return table__items_add(edit, &edit->specs, id, spec);
}

static status make_order(struct table_edit *edit, struct str name, const struct json *json,
                         struct key *key, struct buf *out)
{
    struct sort_order *order = NULL;
    int32_t id = 0;
    (void)name;
    TRY(read_id(edit, json, "order-id", &id));
    TRY(sort_parse(edit->context->arena, json, edit->context->diag, &order));
    key_i32(key, id);
    sort_write(order, id, out);
    return table__items_add(edit, &edit->orders, id, order);
}

status copy__definitions(struct table_edit *edit, const struct json *metadata, bool has_own)
{
    struct table_header *now = &edit->now;
    const struct {
        const char *list, *current;
        enum key_part part;
        make_row *make;
        const struct table_items *items;
        int32_t *id;
    } kinds[] = {{"schemas", "current-schema-id", PART_SCHEMA, make_schema, &edit->schemas,
                  &now->current_schema_id},
                 {"partition-specs", "default-spec-id", PART_SPEC, make_spec, &edit->specs,
                  &now->default_spec_id},
                 {"sort-orders", "default-sort-order-id", PART_ORDER, make_order, &edit->orders,
                  &now->default_order_id}};
    for (size_t i = 0; i < COUNTOF(kinds); i++) {
        const struct json *list = NULL;
        int32_t id = 0;
        TRY(json_need_array(metadata, kinds[i].list, what, edit->context->diag, &list));
        TRY(match_rows(edit, kinds[i].part, list, kinds[i].make,
                       has_own && kinds[i].part != PART_ORDER));
        TRY(read_id(edit, metadata, kinds[i].current, &id));
        if (table__items_find(kinds[i].items, id) == NULL)
            return FAIL(edit->context->diag, INVALID, "%s: no element has the %s %d", what,
                        kinds[i].current, id);
        edit->changed |= *kinds[i].id != id;
        *kinds[i].id = id;
    }
    return OK;
}

/* --- properties, refs and statistics --- */

static bool is_mark(struct str name)
{
    return str_is(name, COPY_PROPERTY_OF) || str_is(name, COPY_PROPERTY_ROOT) ||
           str_is(name, COPY_PROPERTY_AT);
}

status copy__properties(struct table_edit *edit, const struct json *metadata)
{
    const struct json *wanted = json_get(metadata, "properties"), *present = NULL, *value = NULL;
    struct key key = table__key(edit, PART_PROPERTIES);
    struct str name;
    TRY(rows__get(edit->context, &key, &present));
    for (struct json_iter iter = json_iter(present); json_next(&iter, &name, &value);)
        if (json_get_str(wanted, name) == NULL && !is_mark(name))
            TRY(table__property_remove(edit, name));
    for (struct json_iter iter = json_iter(wanted); json_next(&iter, &name, &value);) {
        struct str text;
        if (name.size == 0 || !json_as_str(value, &text))
            return FAIL(edit->context->diag, INVALID, "%s: a property is no string", what);
        if (!table__property_is_reserved(name) && !is_mark(name))
            TRY(table__property_set(edit, name, text));
    }
    return erasure__adopt(edit, json_text(wanted, ERASED_PROPERTY), present);
}

static status make_key(struct table_edit *edit, struct str name, const struct json *json,
                       struct key *key, struct buf *out)
{
    (void)name;
    TRY(table__encryption_key_write(json, edit->context->diag, out));
    key_name(key, json_text(json, "key-id"));
    return OK;
}

/* No key is removed, because a snapshot that stays may need it. */
status copy__encryption_keys(struct table_edit *edit, const struct json *metadata)
{
    return match_rows(edit, PART_ENCRYPTION_KEY, json_get(metadata, "encryption-keys"), make_key,
                      true);
}

static status make_ref(struct table_edit *edit, struct str name, const struct json *json,
                       struct key *key, struct buf *out)
{
    struct table_snapshot_index index;
    struct table_ref ref;
    bool found = false;
    TRY(table__ref_parse(json, name, edit->context->diag, &ref));
    TRY(table__index_get(edit, ref.snapshot_id, &index, &found));
    if (name.size == 0 || !found || (ref.is_tag && str_is(name, "main")))
        return FAIL(edit->context->diag, INVALID, "%s: the ref %.*s is not valid", what,
                    STR_ARG(str_cut(name, 200)));
    key_name(key, name);
    table__ref_write(&ref, out);
    return OK;
}

status copy__refs(struct table_edit *edit, const struct json *metadata)
{
    const struct json *refs = json_get(metadata, "refs");
    TRY(match_rows(edit, PART_REF, refs, make_ref, false));
    edit->now.current_snapshot_id =
        json_i64_or(json_get(refs, "main"), "snapshot-id", TABLE_NO_SNAPSHOT);
    if (json_i64_or(metadata, "current-snapshot-id", TABLE_NO_SNAPSHOT) !=
        edit->now.current_snapshot_id)
        return FAIL(edit->context->diag, INVALID, "%s: the current snapshot is not on main", what);
    return OK;
}

static status make_statistics(struct table_edit *edit, struct str name, const struct json *json,
                              struct key *key, struct buf *out)
{
    struct diag *diag = edit->context->diag;
    (void)name;
    TRY(key->data[KEY_OBJECT_SIZE] == PART_STATISTICS
            ? table__statistics_write(json, diag, out)
            : table__partition_statistics_write(json, diag, out));
    key_i64(key, json_i64_or(json, "snapshot-id", 0));
    return OK;
}

status copy__statistics(struct table_edit *edit, const struct json *metadata)
{
    TRY(match_rows(edit, PART_STATISTICS, json_get(metadata, "statistics"), make_statistics,
                   false));
    return match_rows(edit, PART_PARTITION_STATISTICS, json_get(metadata, "partition-statistics"),
                      make_statistics, false);
}
