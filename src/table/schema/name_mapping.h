/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * name_mapping.h - the names by which readers find the columns of a file without field ids.
 *
 * Spec: https://iceberg.apache.org/spec/#name-mapping-serialization
 */
#include "table/schema/schema.h"

#define NAME_MAPPING_PROPERTY "schema.name-mapping.default"

/* One entry. The root has no id and no names. */
struct name_mapping {
    int32_t id; /* -1: none */
    struct str *names;
    size_t name_count, name_room;
    struct name_mapping *fields;
    size_t field_count, field_room;
};

/* An empty text is a mapping without entries. The result lives in the arena. INVALID, NOMEM. */
status name_mapping_parse(struct arena *arena, struct str text, struct diag *diag,
                          struct name_mapping *out);
void name_mapping_write(const struct name_mapping *root, struct buf *out);

/* The field of `parent` with exactly this name, or NULL. It is found at once if it is field number
 * `hint`. `parent` may be NULL. */
struct name_mapping *name_mapping_named(const struct name_mapping *parent, struct str name,
                                        size_t hint);
/* The entry with this id at any depth, or NULL. */
struct name_mapping *name_mapping_with_id(const struct name_mapping *root, int32_t id);

/*
 * Adds the names of the fields that `now` has added or renamed since `before`, which may be NULL.
 * A name stays with a column that has had it before, because older files mean that column by it.
 */
status name_mapping_follow(struct name_mapping *root, const struct schema *before,
                           const struct schema *now, int32_t last_column_id, struct arena *arena,
                           struct diag *diag, bool *out_changed);
/* Gives the fields, also dropped ones, back the names that they had in `former`, and that `root`
 * has passed to another field. Sets *in_changed if there was one. */
status name_mapping_keep(struct name_mapping *root, const struct name_mapping *former,
                         const struct schema *now, struct arena *arena, struct diag *diag,
                         bool *in_changed);
/* Gives `name` to the field, and takes it from any other. ILLEGAL_ARGUMENT: the field's parent has
 * no entry. */
status name_mapping_assign(struct name_mapping *root, const struct schema_field *field,
                           struct str name, struct arena *arena, struct diag *diag);
