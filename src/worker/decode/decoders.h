/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * decoders.h - for each format: its schema as a shape, and its message as the text of a row.
 *
 * All failures are INVALID or NOMEM. Shapes borrow from the texts and the JSON of their schemas.
 */
#include "worker/decode/row_text.h"

/* avro_schema.c. A schema may use the names of those that the maker has read before. */
status avro_shape(struct shape_maker *maker, const struct json *schema, struct shape **out);
/* avro_row.c */
status avro_row(struct row_text *row, struct shape *shape, struct str bytes);

/* proto_schema.c. The last file is the schema, the others are those that it imports. The result is
 * the file: its inner shapes are its messages. */
status proto_shape(struct shape_maker *maker, const struct str *files, size_t file_count,
                   struct shape **out);
/* proto_descriptor.c. A schema is .proto text already, or a descriptor in base64. */
status proto_text(struct str schema, struct arena *arena, struct diag *diag, struct str *out);
/* proto_row.c. Takes Confluent's message indexes from `at`, and returns the message they name. */
status proto_choose(struct shape *file, struct cursor *at, struct diag *diag, struct shape **out);
status proto_row(struct row_text *row, const struct shape *shape, struct str bytes);

/* connect.c: the "schema" and the "payload" of Kafka Connect's JSON. */
status connect_shape(struct shape_maker *maker, const struct json *schema, struct shape **out);
status connect_row(struct row_text *row, const struct shape *shape, const struct json *payload);
/* Gives the shape the meaning of a logical type of Connect or Debezium, if it fits. Both `name`
 * and `parameters` may be NULL. */
void connect_set_meaning(struct shape *shape, const struct json *name,
                         const struct json *parameters);

/* csv.c. `columns` are the names of the values. */
status csv_row(struct row_text *row, const struct json *columns, char delimiter, struct str line);
