/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rows_shred.h - what both ways of taking a row apart share: from a parsed row (rows_shred.c), and
 * from its text (rows_text.c).
 */
#include "table/writer/rows_internal.h"

struct shredder {
    struct rows_batch *batch;
    struct diag *diag;
    struct parquet_cell *next, *end;
    uint64_t value_bytes;
};

/* Begins a row with the cells of its extras, and counts the columns that they fill. */
status shred__begin(struct shredder *s, const struct rows_schema *schema,
                    const struct rows_input *input, uint32_t *out_done);
status shred__end(struct shredder *s);
/* Says for each leaf of the node that its path is defined only up to this level. */
status shred__levels(struct shredder *s, const struct rows_node *node, int definition,
                     uint8_t repetition);
/* Makes the cells of the children that this visit has not met. */
status shred__missing(struct shredder *s, const struct rows_node *node, uint64_t visit,
                      uint8_t repetition);
status shred__converted(struct shredder *s, const struct rows_node *node,
                        const struct json_item *item, uint8_t repetition);

/* The most frequent values are stored as they are. */
static TN_INLINE status shred__item(struct shredder *s, const struct rows_node *node,
                                    const struct json_item *item, uint8_t repetition)
{
    struct parquet_cell *cell = s->next;
    if ((int)item->kind != node->plain_kind || item->is_large || cell == s->end)
        return shred__converted(s, node, item, repetition);
    size_t size = item->kind == JSON_STRING ? item->text.size : node->shape.width;
    s->next++;
    s->value_bytes += size;
    *cell = (struct parquet_cell){.definition = node->definition,
                                  .repetition = repetition,
                                  .column = (uint16_t)node->first_leaf,
                                  .size = (uint32_t)size};
    memcpy(&cell->bits, &item->i64, sizeof(cell->bits)); /* or the address of the text */
    return OK;
}

/* Names are short, so that a call of memcmp would take longer than comparing them. */
static TN_INLINE bool shred__is_name(struct str a, struct str b)
{
    size_t size = a.size;
    if (size != b.size || size == 0)
        return size == b.size;
    if (size < 4)
        return a.data[0] == b.data[0] && a.data[size / 2] == b.data[size / 2] &&
               a.data[size - 1] == b.data[size - 1];
    if (size <= 8)
        return memcmp(a.data, b.data, 4) == 0 &&
               memcmp(a.data + size - 4, b.data + size - 4, 4) == 0;
    for (size_t at = 0; at + 8 < size; at += 8)
        if (memcmp(a.data + at, b.data + at, 8) != 0)
            return false;
    return memcmp(a.data + size - 8, b.data + size - 8, 8) == 0;
}
