/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tree.c - builds the tree of a Parquet schema. parquet_open has checked that the elements form a
 * tree of bounded depth.
 *
 * Format: https://github.com/apache/parquet-format/blob/master/LogicalTypes.md ("Nested Types")
 */
#include "table/parquet/tree.h"

#include "table/parquet/format.h"

enum { CONVERTED_MAP = 1, CONVERTED_PAIRS, CONVERTED_LIST, LOGICAL_MAP = 2, LOGICAL_LIST };

struct builder {
    const struct thrift_value *next;
    struct parquet_node *free;
    size_t columns;
};

static enum parquet_node_kind kind_of(const struct thrift_value *element,
                                      const struct parquet_node *group)
{
    const struct thrift_value *logical = thrift_field(element, SCHEMA_LOGICAL, THRIFT_STRUCT);
    int64_t converted = thrift_int(element, SCHEMA_CONVERTED, -1);
    if (group->child_count != 1 || !group->children[0].is_repeated)
        return PARQUET_STRUCT;
    if (converted == CONVERTED_LIST || thrift_field(logical, LOGICAL_LIST, THRIFT_STRUCT) != NULL)
        return PARQUET_LIST;
    bool is_map = converted == CONVERTED_MAP || converted == CONVERTED_PAIRS ||
                  thrift_field(logical, LOGICAL_MAP, THRIFT_STRUCT) != NULL;
    return is_map && group->children[0].child_count == 2 ? PARQUET_MAP : PARQUET_STRUCT;
}

static void build(struct builder *builder, const struct parquet_node *parent,
                  struct parquet_node *node)
{
    const struct thrift_value *element = builder->next++;
    int64_t repetition = thrift_int(element, SCHEMA_REPETITION, REPETITION_REQUIRED);
    *node = (struct parquet_node){.name = thrift_str(element, SCHEMA_NAME),
                                  .field_id = (int32_t)thrift_int(element, SCHEMA_FIELD_ID, -1),
                                  .children = builder->free,
                                  .child_count = (size_t)thrift_int(element, SCHEMA_CHILDREN, 0),
                                  .first_column = builder->columns};
    if (parent != NULL) {
        node->is_repeated = repetition == REPETITION_REPEATED;
        node->definition = (uint8_t)(parent->definition + (repetition != REPETITION_REQUIRED));
        node->repetition = (uint8_t)(parent->repetition + node->is_repeated);
    }
    builder->free += node->child_count;
    for (size_t i = 0; i < node->child_count; i++)
        build(builder, node, &node->children[i]);
    if (parent == NULL)
        node->kind = PARQUET_STRUCT;
    else if (node->child_count > 0)
        node->kind = kind_of(element, node);
    else
        builder->columns++;
    node->column_end = builder->columns;
}

status parquet_tree(const struct parquet_file *file, struct arena *arena, struct diag *diag,
                    struct parquet_node *out)
{
    const struct thrift_value *schema = thrift_field(&file->footer, FILE_SCHEMA, THRIFT_LIST);
    struct builder builder = {schema->parts,
                              ARENA_ARRAY(arena, struct parquet_node, schema->count)};
    if (builder.free == NULL)
        return FAIL(diag, NOMEM, "could not read a Parquet schema of %u elements", schema->count);
    build(&builder, NULL, out);
    ASSERT(builder.columns == file->column_count);
    return OK;
}

const struct parquet_node *parquet_child(const struct parquet_node *parent, struct str name)
{
    for (size_t i = 0; i < parent->child_count; i++)
        if (str_eq(parent->children[i].name, name))
            return &parent->children[i];
    return NULL;
}

const struct parquet_node *parquet_element(const struct parquet_node *list)
{
    const struct parquet_node *repeated = &list->children[0];
    bool is_element = repeated->child_count != 1 || str_is(repeated->name, "array") ||
                      str_ends(repeated->name, STR("_tuple"));
    return is_element ? repeated : &repeated->children[0];
}

bool parquet_has_ids(const struct parquet_node *node)
{
    bool is_found = false;
    for (size_t i = 0; i < node->child_count && !is_found; i++)
        is_found = node->children[i].field_id >= 0 || parquet_has_ids(&node->children[i]);
    return is_found;
}
