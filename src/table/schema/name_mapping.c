/* SPDX-License-Identifier: Apache-2.0 */
/*
 * name_mapping.c - reads, changes and writes a table's name mapping.
 */
#include "table/schema/name_mapping.h"

enum { DEPTH_MAX = 200 };

/* --- the text --- */

static status add_name(struct name_mapping *entry, struct str name, struct arena *arena,
                       struct diag *diag)
{
    if (!ARENA_GROW(arena, entry->names, entry->name_count, entry->name_room))
        return NO_MEMORY(diag);
    entry->names[entry->name_count++] = name;
    return OK;
}

static status add_entry(struct name_mapping *parent, int32_t id, struct arena *arena,
                        struct diag *diag, struct name_mapping **out)
{
    if (!ARENA_GROW(arena, parent->fields, parent->field_count, parent->field_room))
        return NO_MEMORY(diag);
    *out = &parent->fields[parent->field_count++];
    **out = (struct name_mapping){.id = id};
    return OK;
}

static status parse_level(struct arena *arena, const struct json *list, unsigned depth,
                          struct diag *diag, struct name_mapping *parent)
{
    const struct json *item, *text;
    struct name_mapping *entry;
    struct str name;
    if (depth > DEPTH_MAX || (!json_is_null(list) && !json_is(list, JSON_ARRAY)))
        return FAIL(diag, INVALID, "the property " NAME_MAPPING_PROPERTY " is no list of fields");
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &item);) {
        TRY(add_entry(parent, -1, arena, diag, &entry));
        (void)json_as_i32(json_get(item, "field-id"), &entry->id);
        for (struct json_iter names = json_iter(json_get(item, "names"));
             json_next(&names, NULL, &text);)
            if (json_as_str(text, &name))
                TRY(add_name(entry, name, arena, diag));
        TRY(parse_level(arena, json_get(item, "fields"), depth + 1, diag, entry));
    }
    return OK;
}

status name_mapping_parse(struct arena *arena, struct str text, struct diag *diag,
                          struct name_mapping *out)
{
    const struct json *list = NULL;
    *out = (struct name_mapping){.id = -1};
    if (text.size > 0)
        TRY(json_parse_document(arena, text, diag, &list));
    return parse_level(arena, list, 0, diag, out);
}

void name_mapping_write(const struct name_mapping *root, struct buf *out)
{
    buf_byte(out, '[');
    for (size_t i = 0; i < root->field_count; i++) {
        const struct name_mapping *entry = &root->fields[i];
        buf_str(out, i > 0 ? STR(",{") : STR("{"));
        if (entry->id >= 0)
            buf_printf(out, "\"field-id\":%d,", entry->id);
        buf_str(out, STR("\"names\":["));
        for (size_t k = 0; k < entry->name_count; k++) {
            buf_str(out, k > 0 ? STR(",") : STR(""));
            json_write_string(out, entry->names[k]);
        }
        buf_byte(out, ']');
        if (entry->field_count > 0) {
            buf_str(out, STR(",\"fields\":"));
            name_mapping_write(entry, out);
        }
        buf_byte(out, '}');
    }
    buf_byte(out, ']');
}

/* --- searching --- */

struct name_mapping *name_mapping_named(const struct name_mapping *parent, struct str name,
                                        size_t hint)
{
    for (size_t i = 0; parent != NULL && i < parent->field_count; i++) {
        struct name_mapping *entry = &parent->fields[(hint + i) % parent->field_count];
        for (size_t k = 0; k < entry->name_count; k++)
            if (str_eq(entry->names[k], name))
                return entry;
    }
    return NULL;
}

struct name_mapping *name_mapping_with_id(const struct name_mapping *root, int32_t id)
{
    struct name_mapping *found = NULL;
    for (size_t i = 0; i < root->field_count && found == NULL; i++)
        found = root->fields[i].id == id ? &root->fields[i]
                                         : name_mapping_with_id(&root->fields[i], id);
    return found;
}

/* --- changing --- */

static struct name_mapping *parent_of(struct name_mapping *root, const struct schema_field *field)
{
    return field->parent_id < 0 ? root : name_mapping_with_id(root, field->parent_id);
}

/* An entry whose last name is taken goes with it, since some readers refuse one without names. */
static void take_name(struct name_mapping *parent, struct name_mapping *entry, struct str name)
{
    size_t kept = 0, after = parent->field_count - (size_t)(entry - parent->fields) - 1;
    for (size_t i = 0; i < entry->name_count; i++)
        if (!str_eq(entry->names[i], name))
            entry->names[kept++] = entry->names[i];
    entry->name_count = kept;
    if (kept > 0)
        return;
    memmove(entry, entry + 1, after * sizeof(*entry));
    parent->field_count--;
}

status name_mapping_assign(struct name_mapping *root, const struct schema_field *field,
                           struct str name, struct arena *arena, struct diag *diag)
{
    struct name_mapping *parent = parent_of(root, field);
    if (parent == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the name mapping lacks the column that contains %.*s",
                    STR_ARG(str_cut(field->full_name, 200)));
    struct name_mapping *entry = name_mapping_named(parent, name, 0);
    if (entry != NULL && entry->id == field->id)
        return OK;
    if (entry != NULL)
        take_name(parent, entry, name);
    entry = name_mapping_with_id(parent, field->id);
    if (entry == NULL)
        TRY(add_entry(parent, field->id, arena, diag, &entry));
    return add_name(entry, name, arena, diag);
}

status name_mapping_follow(struct name_mapping *root, const struct schema *before,
                           const struct schema *now, int32_t last_column_id, struct arena *arena,
                           struct diag *diag, bool *out_changed)
{
    *out_changed = false;
    for (size_t i = 0; i < schema_field_count(now); i++) {
        const struct schema_field *field = schema_field_at(now, i);
        const struct schema_field *old =
            before == NULL ? NULL : schema_field_by_id(before, field->id);
        if (old != NULL && str_eq(old->name, field->name))
            continue;
        const struct name_mapping *parent = parent_of(root, field);
        const struct name_mapping *holder = name_mapping_named(parent, field->name, 0);
        if (parent == NULL || (holder != NULL && holder->id >= 0 && holder->id <= last_column_id))
            continue;
        TRY(name_mapping_assign(root, field, field->name, arena, diag));
        *out_changed = true;
    }
    return OK;
}

static status keep_level(struct name_mapping *root, const struct name_mapping *level,
                         const struct name_mapping *former, const struct schema *now,
                         struct arena *arena, struct diag *diag, bool *in_changed)
{
    for (size_t i = 0; i < former->field_count; i++) {
        const struct name_mapping *old = &former->fields[i];
        const struct schema_field *field = schema_field_by_id(now, old->id);
        const struct schema_field dropped = {.id = old->id, .parent_id = level->id};
        if (field == NULL ? old->id < 0 : field->parent_id != level->id)
            continue;
        for (size_t k = 0; k < old->name_count; k++) {
            const struct name_mapping *holder = name_mapping_named(level, old->names[k], i);
            /* An id above the holder's is of no column, but stands for a name that files have. */
            if (holder == NULL || holder->id == old->id || (field == NULL && holder->id < old->id))
                continue;
            TRY(name_mapping_assign(root, field != NULL ? field : &dropped, old->names[k], arena,
                                    diag));
            *in_changed = true;
        }
        struct name_mapping *entry =
            old->field_count > 0 ? name_mapping_with_id(level, old->id) : NULL;
        /* The entry may have gone with its last name, and come back without its fields. */
        if (entry != NULL && entry->field_count == 0) {
            entry->fields = old->fields;
            entry->field_count = entry->field_room = old->field_count;
            *in_changed = true;
        } else if (entry != NULL) {
            TRY(keep_level(root, entry, old, now, arena, diag, in_changed));
        }
    }
    return OK;
}

status name_mapping_keep(struct name_mapping *root, const struct name_mapping *former,
                         const struct schema *now, struct arena *arena, struct diag *diag,
                         bool *in_changed)
{
    return keep_level(root, root, former, now, arena, diag, in_changed);
}
