/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * schema_internal.h - what the schema_*.c files share.
 */
#include "table/schema/schema.h"

/*
 * I1  `fields` holds every field of the schema, a parent before its children.
 * I2  No two fields have one id or one full name. `by_id` and `by_name` are sorted and find each of
 *     them. They are no hash tables, since clients choose ids and names and could make them
 *     collide.
 */
struct schema {
    const struct json *json;
    const struct json *fields_json; /* the root's "fields" */
    int32_t id;
    struct schema_field *fields;
    size_t count;
    size_t capacity;
    int32_t *identifiers;
    size_t identifier_count;
    int32_t *identifier_set; /* each once, ascending */
    size_t identifier_set_count;
    const struct schema_field **by_id;
    const struct schema_field **by_name;
};

/* Where the field with this id, which must be there, is in schema->fields. */
size_t schema__position(const struct schema *schema, const struct json *id);
/* schema_write with new field ids, one for each of schema->fields; NULL: as they are. */
void schema__write(const struct schema *schema, const int32_t *ids, int32_t id, struct buf *out);

/* Ids above this belong to metadata columns (Iceberg spec, "Reserved Field IDs"). */
enum { SCHEMA__FIELD_ID_MAX = INT32_MAX - 200 };

/* Understands "long", "decimal(9, 2)", "geometry(srid:4326)"; false for every other text. */
bool schema__type_parse(struct str text, enum schema_type *out);
/* First format version with this type; 1 for struct, list and map. */
int32_t schema__type_min_version(enum schema_type type);
/* A type that schema__type_parse understands, quoted, its word in lower case. */
void schema__type_write(struct str text, struct buf *out);
/* Equal but for blanks and letter case: "decimal(9,2)" and "DECIMAL(9, 2)" are one type. */
bool schema__type_same(struct str a, struct str b);
/* A type that is neither nested nor semi-structured. */
bool schema__type_is_primitive(enum schema_type type);
