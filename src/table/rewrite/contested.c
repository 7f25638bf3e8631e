/* SPDX-License-Identifier: Apache-2.0 */
/*
 * contested.c - compares a table's name mapping with its schema, and the result with a file.
 */
#include "table/rewrite/contested.h"

#include "table/schema/name_mapping.h"

static bool is_listed(struct str list, struct str name, struct arena *arena)
{
    const struct json *json = NULL;
    return list.size > 0 && is_ok(json_parse_document(arena, list, NULL, &json)) &&
           json_has_text(json, name);
}

struct search {
    const struct schema *schema;
    const struct contested_properties *properties;
    struct arena *arena;
    struct diag *diag;
    struct contested_name *first;
};

/* `holder` is NULL if the column was dropped. */
static status take_name(struct search *self, int32_t parent_id, struct str name,
                        const struct schema_field *holder)
{
    const struct contested_properties *properties = self->properties;
    struct contested_name *made;
    for (size_t i = 0; i < schema_field_count(self->schema); i++) {
        const struct schema_field *field = schema_field_at(self->schema, i);
        if (field->parent_id != parent_id || !str_eq(field->name, name) || field->json == NULL)
            continue;
        TRY(ALLOCATE(self->arena, made, 1, self->diag));
        made->next = self->first;
        TRY(TEXT_COPY(self->arena, made->name, name, self->diag));
        TRY(TEXT_COPY(self->arena, made->full_name, field->full_name, self->diag));
        TRY(TEXT_COPY(self->arena, made->holder, holder != NULL ? holder->name : STR(""),
                      self->diag));
        made->is_settled = is_listed(holder != NULL ? properties->converted : properties->discarded,
                                     field->full_name, self->arena);
        self->first = made;
    }
    return OK;
}

static status take_level(struct search *self, const struct name_mapping *level)
{
    for (size_t i = 0; i < level->field_count; i++) {
        const struct name_mapping *entry = &level->fields[i];
        const struct schema_field *holder = schema_field_by_id(self->schema, entry->id);
        for (size_t k = 0; k < entry->name_count && entry->id >= 0; k++)
            if (holder == NULL || !str_eq(holder->name, entry->names[k]))
                TRY(take_name(self, level->id, entry->names[k], holder));
        if (holder != NULL)
            TRY(take_level(self, entry));
    }
    return OK;
}

status contested_list(const struct schema *schema, const struct contested_properties *properties,
                      struct arena *arena, struct diag *diag, const struct contested_name **out)
{
    struct search search = {schema, properties, arena, diag};
    struct name_mapping root;
    status parsed = name_mapping_parse(arena, properties->mapping, NULL, &root);
    if (parsed.code == STATUS_NOMEM)
        return NO_MEMORY(diag);
    if (is_ok(parsed))
        TRY(take_level(&search, &root));
    *out = search.first;
    return OK;
}

/* A struct may have been renamed too, so the name counts at any depth. A file that also has the
 * renamed column is newer than the rename, whatever the owner has said about older ones. */
static bool has_contested(const struct parquet_node *node, const struct contested_name *name)
{
    bool is_found = parquet_child(node, name->name) != NULL &&
                    (!name->is_settled || parquet_child(node, name->holder) != NULL);
    for (size_t i = 0; i < node->child_count && !is_found; i++)
        is_found = has_contested(&node->children[i], name);
    return is_found;
}

const struct contested_name *contested_in_file(const struct contested_name *list,
                                               const struct parquet_node *root)
{
    if (root != NULL && parquet_has_ids(root))
        return NULL;
    while (list != NULL && (root == NULL ? list->is_settled : !has_contested(root, list)))
        list = list->next;
    return list;
}
