/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * decoders.h - for each format: its schema as a shape, and its message as the text of a row.
 *
 * All failures are INVALID or NOMEM. Shapes borrow from the texts and the JSON of their schemas.
 */
#include "worker/decode/framing.h"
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
/* The same for the bytes of a descriptor. */
status proto_descriptor_text(struct str bytes, struct arena *arena, struct diag *diag,
                             struct str *out);
/* proto_known.c. Empty: there are no more files. */
struct str proto_known_file(size_t index);
/* proto_choose.c. Returns the message that the frame names, and leaves its bytes as the payload.
 * For a frame of Glue the file needs proto_list_messages first. */
status proto_choose(struct shape *file, struct frame *frame, struct diag *diag, struct shape **out);
status proto_list_messages(struct shape_maker *maker, struct shape *file);
/* proto_row.c */
status proto_row(struct row_text *row, const struct shape *shape, struct str bytes);

/* connect.c: the "schema" and the "payload" of Kafka Connect's JSON. */
status connect_shape(struct shape_maker *maker, const struct json *schema, struct shape **out);
status connect_row(struct row_text *row, const struct shape *shape, const struct json *payload);
/* Gives the shape the meaning of a logical type of Connect or Debezium, if it fits. Both `name`
 * and `parameters` may be NULL. */
void connect_set_meaning(struct shape *shape, const struct json *name,
                         const struct json *parameters);

/* If the shape is that of MySQL's change events, their times get strings: they last up to 838
 * hours. */
void connect_note_source(struct shape *event);

/* json_schema.c. The last text is the schema; it refers to the others by their names. NULL: it does
 * not describe an object. */
status json_schema_shape(struct shape_maker *maker, const struct str *texts,
                         const struct str *names, size_t count, struct shape **out);
/* json_text.c. As row_parse, for the JSON of a message. `row` is new, and serves as room. */
status json_text_parse(struct row_text *row, struct str text, struct arena *arena,
                       const struct json **out);

/* plain_key.c. Writes the value of a key without a schema, and tells its shape. */
status plain_key_row(struct row_text *row, enum pipeline_key_format format, struct str key,
                     struct shape *out);
/* Whether the key is this value as a binary number. */
bool plain_key_is_number(struct str key, const struct json *value);

/* csv.c. `columns` are the names of the values. */
status csv_row(struct row_text *row, const struct json *columns, char delimiter, struct str line);
