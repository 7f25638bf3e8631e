/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * shape.h - a filter without its values: which columns it tests, and how.
 *
 * No literal gets into a shape, nor a hash of one. Engines send hashes without a salt, so a value
 * could be guessed from them.
 */
#include "table/schema/schema.h"

enum { CLUSTERING_TERMS_MAX = 8, CLUSTERING_VALUES_MAX = 8 };

/* The numbers are on disk. */
enum clustering_test {
    CLUSTERING_EQUAL, /* to one of some values */
    CLUSTERING_BETWEEN,
    CLUSTERING_BELOW,
    CLUSTERING_ABOVE,
    CLUSTERING_TESTS
};
struct clustering_term {
    int32_t field_id;
    uint16_t test;
    uint16_t values; /* of an equality: about so many, as a power of two; otherwise 0 */
};
/* All terms must hold. They are ordered by field id, and unused ones are zero. */
struct clustering_shape {
    uint32_t count;
    struct clustering_term terms[CLUSTERING_TERMS_MAX];
};

/* `filter` is an expression of Iceberg's REST protocol. What cannot skip files, or cannot be
 * understood, counts as true. */
struct clustering_shape clustering_shape_of(const struct json *filter, const struct schema *schema);
bool clustering_shape_equal(const struct clustering_shape *a, const struct clustering_shape *b);
/* For people: "customer = ? AND day BETWEEN ? AND ?". */
void clustering_shape_describe(const struct clustering_shape *shape, const struct schema *schema,
                               struct buf *out);

/* For rows and messages. A damaged shape fails the cursor. */
void clustering_shape_encode(const struct clustering_shape *shape, struct buf *out);
struct clustering_shape clustering_shape_decode(struct cursor *in);
/* Writes the members "filter" and "terms", and reads the latter. */
void clustering_shape_put(const struct clustering_shape *shape, const struct schema *schema,
                          struct json_writer *w);
struct clustering_shape clustering_shape_get(const struct json *object);
/* Writes a number with six decimal places at most. */
void clustering_put_number(struct json_writer *w, const char *key, double number);
/* 0 unless the member is a positive number. */
double clustering_get_number(const struct json *object, const char *key);
