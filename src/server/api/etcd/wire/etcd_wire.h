/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_wire.h - converts protobuf (proto3) messages to plain structs and back, by tables.
 *
 * A table names the fields of a message and where each one is in its C struct. Decoding borrows
 * bytes, and allocates arrays and sub-messages in an arena. Unknown fields are skipped, and so are
 * known ones with another wire type. If a field arrives twice, the last one counts; sub-messages
 * are merged, and repeated fields are appended. Encoding writes fields in the order of the table
 * and leaves out defaults. The size is known before, so nothing is moved or copied twice.
 *
 * https://protobuf.dev/programming-guides/encoding/
 */
#include "base/buf.h"

enum wire_kind {
    WIRE_BYTES,    /* struct str */
    WIRE_STRING,   /* struct str */
    WIRE_INT64,    /* int64_t */
    WIRE_UINT64,   /* uint64_t */
    WIRE_INT32,    /* int32_t */
    WIRE_UINT32,   /* uint32_t */
    WIRE_ENUM,     /* int32_t */
    WIRE_BOOL,     /* bool */
    WIRE_FLAGS,    /* a repeated enum as a uint32_t with a bit for each value */
    WIRE_MESSAGE,  /* the struct itself; always written, unless it is another case of a oneof */
    WIRE_POINTER,  /* a pointer to the struct; NULL: absent */
    WIRE_REPEATED, /* struct wire_list of structs */
    WIRE_TEXTS,    /* repeated string: struct wire_list of struct str */
    WIRE_BLOBS     /* repeated bytes: the same */
};

/* The form of every repeated member: a typed pointer, then a count. */
struct wire_list {
    void *items;
    size_t count;
};

/* Names are those of the .proto file. Those of types begin with their package. */
struct wire_enum {
    const char *name;
    const char *const *values; /* by their numbers */
    size_t count;
};

struct wire_message;
struct wire_field {
    const char *name;
    uint32_t number;
    enum wire_kind kind;
    size_t offset;
    const struct wire_message *message;
    const struct wire_enum *values;
    /* For a oneof: where the int32_t is that shows which field is set, and this field's value there
     * (not 0). The fields of a oneof share memory. */
    size_t case_offset;
    int32_t case_value;
};
struct wire_message {
    const char *name;
    const struct wire_field *fields;
    size_t field_count;
    size_t size; /* of the struct */
};

/* Rows of tables. The tables are made with WIRE_TYPE defined as their struct. */
#define WIRE_AT(number_, kind_, member, name_)                                                     \
    .name = (name_), .number = (number_), .kind = WIRE_##kind_,                                    \
    .offset = offsetof(WIRE_TYPE, member)
#define WIRE_FIELD(number, kind, member, name) {WIRE_AT(number, kind, member, name)}
#define WIRE_SUB(number, kind, member, name, message_)                                             \
    {WIRE_AT(number, kind, member, name), .message = &(message_)}
#define WIRE_CHOICE(number, kind, member, name, values_)                                           \
    {WIRE_AT(number, kind, member, name), .values = &(values_)}
/* One field of a oneof. It is set if `which` has the value `value`. */
#define WIRE_CASE(number, kind, member, name, message_, which, value)                              \
    {WIRE_AT(number, kind, member, name), .message = (message_),                                   \
     .case_offset = offsetof(WIRE_TYPE, which), .case_value = (value)}
#define WIRE_TABLE(name, ...)                                                                      \
    {(name), (const struct wire_field[]){__VA_ARGS__},                                             \
     sizeof((const struct wire_field[]){__VA_ARGS__}) / sizeof(struct wire_field),                 \
     sizeof(WIRE_TYPE)}
#define WIRE_EMPTY(name) {(name), NULL, 0, 1}
#define WIRE_VALUES(name, ...)                                                                     \
    {(name), (const char *const[]){__VA_ARGS__},                                                   \
     sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *)}

enum { WIRE_DEPTH_MAX = 300 }; /* levels of sub-messages */

/* Fills `out` (zeroed here). INVALID, NOMEM. The result borrows from `bytes` and the arena. */
status wire_decode(const struct wire_message *message, struct str bytes, struct arena *arena,
                   struct diag *diag, void *out);
size_t wire_size(const struct wire_message *message, const void *from);
/* Writes exactly wire_size() bytes in front of `end`. */
void wire_encode(const struct wire_message *message, const void *from, char *end);
/* Whether wire_encode writes the field. */
bool wire_has(const struct wire_field *field, const void *from);
/* Marks a field of a oneof as set; does nothing for other fields. */
void wire_choose(const struct wire_field *field, void *out);
static inline bool wire_is_list(const struct wire_field *field)
{
    return field->kind >= WIRE_REPEATED;
}
static inline size_t wire_item_size(const struct wire_field *field)
{
    return field->kind == WIRE_REPEATED ? field->message->size : sizeof(struct str);
}

/* etcd_json.c: the same messages in protobuf's JSON form, with the names of the .proto file
 * (https://protobuf.dev/programming-guides/json/). */
/* Takes the first JSON value off `input`; false if there is only white space. */
bool wire_json_take(struct str *input, struct str *out);
status wire_json_decode(const struct wire_message *message, struct str text, struct arena *arena,
                        struct diag *diag, void *out);
/* A failure shows in `out`. */
void wire_json_encode(const struct wire_message *message, const void *from, struct buf *out);
