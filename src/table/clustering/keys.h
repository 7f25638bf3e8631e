/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * keys.h - the keys by which a table is clustered, as people write them and as field ids.
 *
 *   customer               rows are sorted by one column
 *   customer, day          rows follow a Hilbert curve, which serves a filter on either column
 *   sort(country, city)    rows are sorted by the first column, and then by the next
 */
#include "table/schema/schema.h"

#define CLUSTERING_PROPERTY "maintenance.cluster-by"
#define CLUSTERING_OPTION "cluster-by" /* of a compaction policy */

enum {
    CLUSTERING_KEYS_MAX = 4,
    CLUSTERING_TEXT_MAX = 4096,
    /* One sort must hold many files, so a clustered table has smaller ones by default. */
    CLUSTERING_TARGET_BYTES = 64 << 20
};

struct clustering_keys {
    size_t count; /* 0: the table is not clustered */
    bool is_curve;
    int32_t ids[CLUSTERING_KEYS_MAX];
};

enum clustering_mode { CLUSTERING_NONE, CLUSTERING_DECLARED, CLUSTERING_AUTO };
enum clustering_mode clustering_mode_of(struct str text);

struct clustering_names {
    size_t count;
    bool is_sorted;
    struct str of[CLUSTERING_KEYS_MAX];
};
/* Reads declared keys without a schema. ILLEGAL_ARGUMENT. */
status clustering_names_parse(struct str text, struct arena *arena, struct diag *diag,
                              struct clustering_names *out);

/* Whether files have bounds by which readers can skip on this column. */
bool clustering_takes(const struct schema_field *field);
/*
 * Binds declared keys to the current schema. `schemas` may be NULL, or has the JSON of all schemas
 * by age, so that a key still works after its column was renamed. ILLEGAL_ARGUMENT.
 */
status clustering_keys_parse(struct str text, const struct schema *current,
                             const struct json *const *schemas, size_t schema_count,
                             struct arena *arena, struct diag *diag, struct clustering_keys *out);
/* Writes the text that clustering_keys_parse reads. The schema must have the keys. */
void clustering_keys_write(const struct clustering_keys *keys, const struct schema *schema,
                           struct buf *out);
/* Tells keys from others. It is 0 only if there are none. */
uint32_t clustering_keys_hash(const struct clustering_keys *keys);

/* Writes the members "cluster-by", "field-ids" and "curve", or nothing if there are no keys. */
void clustering_keys_put(const struct clustering_keys *keys, const struct schema *schema,
                         struct json_writer *w);
/* Reads these members. If the schema lacks a key by now, there are none. */
struct clustering_keys clustering_keys_get(const struct json *object, const struct schema *schema);
