/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * row_text.h - writes the JSON text of a row, within the limits of a message.
 *
 * Every decoder but that of plain JSON writes text here, which is then parsed. All failures are
 * INVALID or NOMEM.
 */
#include "worker/decode/shape.h"

enum {
    ROW_BYTES_MAX = 64 << 20, /* of a message, and of its row as JSON */
    ROW_VALUES_MAX = 1 << 20, /* a few bytes of Avro can stand for any number of values */
    ROW_DEPTH_MAX = 100,      /* of nested structs */
    ROW_DECIMAL_MAX = 1024    /* bytes of a decimal, and digits of its scale */
};

struct row_text {
    struct buf out; /* its arena also serves for what else is needed while writing */
    struct diag *diag;
    size_t value_count;
    struct str field; /* the one that is being written, for messages */
    const struct shape_trail *trail;
    size_t depth;
    bool is_in_text; /* inside a struct that becomes JSON text */
};
void row_init(struct row_text *row, struct arena *scratch, struct diag *diag);
/* Fails with a message that names the field. */
TN_COLD status row_refuse(struct row_text *row, const char *why);
/* Counts values, or work that takes as long. */
status row_spend(struct row_text *row, size_t values);
/* Parses the text, and any other JSON of a message. The result is in `arena`. Fractions keep
 * their text, so that a decimal column gets every digit. */
status row_finish(struct row_text *row, struct arena *arena, const struct json **out);
status row_parse(struct str text, struct arena *arena, struct diag *diag, const struct json **out);

/* Each struct is written between these two, which follow shape_is_text. */
struct row_level {
    struct shape_trail trail;
    size_t start;
    bool begins_text;
};
status row_enter(struct row_text *row, const struct shape *shape, struct row_level *out);
status row_leave(struct row_text *row, const struct row_level *level);
/* A comma, unless an object or an array has just begun. */
void row_comma(struct row_text *row);
/* The comma and the name of a field. */
void row_field(struct row_text *row, struct str name);
/* Turn the value that was written since `start` into a string, or into the key of a member. */
status row_quote(struct row_text *row, size_t start);
status row_make_key(struct row_text *row, size_t start);

/* These three write a value as its shape means it. */
status row_integer(struct row_text *row, const struct shape *shape, int64_t value);
status row_bytes(struct row_text *row, const struct shape *shape, struct str bytes);
void row_real(struct row_text *row, double value);
/* A time or a timestamp. `nanos` is from 0 to below a second. */
status row_seconds(struct row_text *row, const struct shape *shape, int64_t seconds, int64_t nanos);
status row_string(struct row_text *row, struct str text);
/* `bytes` are the unscaled value: big-endian two's complement. */
status row_decimal(struct row_text *row, struct str bytes, int64_t scale);
/* Floats from their bits. */
double row_float_of(uint32_t bits);
double row_double_of(uint64_t bits);
