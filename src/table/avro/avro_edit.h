/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * avro_edit.h - copies an Avro file, and replaces some values of its records.
 *
 * All other bytes of a record are copied without being understood, so fields that the caller does
 * not know survive. The copy has the same schema and metadata, and is compressed with deflate.
 */
#include "table/avro/avro.h"

struct avro_edit;
/* Called for each record, with one value for each want. `scratch` is emptied after the call. */
typedef status avro_edit_record(void *context, struct avro_edit *edit,
                                const struct avro_value *values, struct arena *scratch,
                                struct diag *diag);
/* The result lives in the arena. Fails as avro_next and `each` do. */
status avro_edit_file(struct str file, const struct avro_want *wants, size_t want_count,
                      avro_edit_record *each, void *context, struct arena *arena, struct diag *diag,
                      struct str *out);

/* Each replaces the value of one want, which must have been found. Call at most one for a want. */
/* False: the schema makes it an int, which cannot hold the number. */
bool avro_edit_long(struct avro_edit *edit, size_t want, int64_t value);
void avro_edit_bytes(struct avro_edit *edit, size_t want, struct str value);
/* For a value of kind ANY: makes it null, or else an empty list. False: it can be neither. */
bool avro_edit_clear(struct avro_edit *edit, size_t want);
struct avro_pair {
    int64_t key;
    struct str value; /* data == NULL: the key is removed */
};
/* For Iceberg's map from column ids to bytes, of kind ANY: replaces the bytes of those keys that it
 * has. False: the value is no such map. */
bool avro_edit_pairs(struct avro_edit *edit, size_t want, const struct avro_pair *changes,
                     size_t change_count);
