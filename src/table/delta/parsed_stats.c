/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parsed_stats.c - derives the type of the statistics from the table's columns.
 */
#include "table/delta/parsed_stats.h"

/* Columns beyond these limits have their statistics only in the JSON. */
enum { LEAVES_MAX = 256, DEPTH_MAX = 8 };

struct side {
    struct buf *out;
    bool counts_nulls;
    size_t leaves;
};

static bool has_bounds(const struct foreign_column *column)
{
    enum schema_type type = column->type.kind;
    return lake_class_of(type) != LAKE_CLASS_NONE && type != SCHEMA_BOOLEAN &&
           type != SCHEMA_BINARY && (type != SCHEMA_INT || str_is(column->spark_type, "integer"));
}

static void write_field(struct side *side, struct str name, const struct foreign_column *column,
                        unsigned depth)
{
    struct buf *out = side->out;
    size_t start = out->size, before = side->leaves;
    if (column->is_partition || depth > DEPTH_MAX || side->leaves == LEAVES_MAX ||
        str_find(name, '.') >= 0)
        return;
    buf_str(out, str_ends(buf_view(out), STR("[")) ? STR("{\"name\":") : STR(",{\"name\":"));
    json_write_string(out, name);
    buf_str(out, STR(",\"type\":"));
    if (column->type.kind == SCHEMA_STRUCT) {
        buf_str(out, STR("{\"type\":\"struct\",\"fields\":["));
        for (size_t i = 0; i < column->child_count; i++)
            write_field(side, column->children[i].physical, &column->children[i], depth + 1);
        buf_str(out, STR("]}"));
    } else if (side->counts_nulls || has_bounds(column)) {
        json_write_string(out, side->counts_nulls ? STR("long") : column->spark_type);
        side->leaves++;
    }
    buf_byte(out, '}');
    out->size = side->leaves == before ? start : out->size;
}

status delta_write_parsed_stats_field(const struct delta_state *state, struct diag *diag,
                                      struct buf *out)
{
    struct foreign_columns columns;
    if (!delta_is_on(state, "delta.checkpoint.writeStatsAsStruct"))
        return OK;
    TRY(delta_columns_parse(state, out->arena, diag, &columns));
    buf_str(out, STR(",{\"name\":\"stats_parsed\",\"type\":{\"type\":\"struct\",\"fields\":["
                     "{\"name\":\"numRecords\",\"type\":\"long\"}"));
    write_field(&(struct side){out, false}, STR("minValues"), &columns.root, 0);
    write_field(&(struct side){out, false}, STR("maxValues"), &columns.root, 0);
    write_field(&(struct side){out, true}, STR("nullCount"), &columns.root, 0);
    buf_str(out, STR(",{\"name\":\"tightBounds\",\"type\":\"boolean\"}]}}"));
    return OK;
}
