/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * json.h - JSON documents: a strict reader, and a writer into a buf.
 *
 * The reader refuses what would be ambiguous: duplicate keys, invalid UTF-8, trailing bytes,
 * nesting beyond the limit. Integers of 64 bits are exact; a number that fits neither is kept as
 * its text (kind JSON_NUMBER_TEXT), so unknown fields survive a round trip. Key order is kept.
 * yyjson does the parsing. Only json.c includes it.
 */
#include "base/buf.h"

struct json; /* one value inside a parsed document; borrowed from the document's arena */

struct json_limits {
    size_t depth_max;
    size_t keys_max;        /* in one object */
    size_t string_size_max; /* bytes */
    size_t number_size_max; /* characters */
    bool may_repeat_keys;   /* only for callers that look at every member in its order */
    /* Each number that is no JSON_INT is a JSON_NUMBER_TEXT, so no digit is lost. Short objects
     * are then also read about twice as fast. */
    bool keeps_reals;
};
/* For requests from the network: clients choose their depth and sizes. */
struct json_limits json_limits_request(void);
/* For documents tarn reads from the lake (a metadata.json may hold many properties). */
struct json_limits json_limits_document(void);

enum json_kind {
    JSON_NULL,
    JSON_BOOL,
    JSON_INT, /* fits int64 or uint64 */
    JSON_REAL,
    JSON_NUMBER_TEXT, /* a number beyond both */
    JSON_STRING,
    JSON_ARRAY,
    JSON_OBJECT
};

/* Parses one document. `text` is borrowed until return; the result lives in the arena. INVALID,
 * TOO_LARGE, NOMEM. */
status json_parse(struct arena *arena, struct str text, const struct json_limits *limits,
                  struct diag *diag, const struct json **out);
/* The same with json_limits_document(). */
status json_parse_document(struct arena *arena, struct str text, struct diag *diag,
                           const struct json **out);
/* The same with `keeps_reals`, for a document whose numbers may be decimals. */
status json_parse_exactly(struct arena *arena, struct str text, struct diag *diag,
                          const struct json **out);
/* Parses the document that the buffer holds, in the buffer's arena. */
status json_parse_buf(const struct buf *text, struct diag *diag, const struct json **out);
/* Copies a value into another arena. */
status json_copy(struct arena *arena, const struct json *value, struct diag *diag,
                 const struct json **out);

enum json_kind json_kind_of(const struct json *value);
const char *json_kind_name(enum json_kind kind);
/* Member of an object, or NULL (also when `object` is NULL or no object). */
const struct json *json_get(const struct json *object, const char *key);
const struct json *json_get_str(const struct json *object, struct str key);
/* Element of an array, or NULL. */
const struct json *json_at(const struct json *array, size_t index);
/* Members of an object or elements of an array; 0 otherwise. */
size_t json_size(const struct json *value);
static inline bool json_is(const struct json *value, enum json_kind kind)
{
    return value != NULL && json_kind_of(value) == kind;
}
bool json_is_null(const struct json *value); /* true for NULL and for JSON null */
/* False when the value is absent or of another kind (or does not fit). */
bool json_as_bool(const struct json *value, bool *out);
bool json_as_i64(const struct json *value, int64_t *out);
bool json_as_i32(const struct json *value, int32_t *out);
bool json_as_u64(const struct json *value, uint64_t *out);
bool json_as_double(const struct json *value, double *out); /* JSON_INT or JSON_REAL */
bool json_as_str(const struct json *value, struct str *out);
/* Whether an item of the array is this string. NULL is an empty array. */
bool json_has_text(const struct json *array, struct str text);

/* Deep equality: objects compare without regard to key order. */
bool json_equal(const struct json *a, const struct json *b);
/* Compares two objects without the members that `skip` names (it ends with NULL). A null member
 * equals an absent one. */
bool json_equal_but(const struct json *a, const struct json *b, const char *const *skip);

struct json_iter {
    const struct json *next;
    size_t left;
    bool is_object;
};
/* `value` may be NULL: iterates nothing. */
struct json_iter json_iter(const struct json *value);
/* For an object out_key is the key; for an array it is empty. out_key may be NULL. */
bool json_next(struct json_iter *iter, struct str *out_key, const struct json **out_value);

/* All about one value from one call, for loops where calls count. */
struct json_item {
    struct str key; /* of an object's member */
    const struct json *value;
    enum json_kind kind;
    bool is_large; /* an integer above INT64_MAX: `i64` has its bits */
    union {
        int64_t i64; /* also a boolean */
        double f64;
        struct str text; /* of a string and a JSON_NUMBER_TEXT */
    };
};
struct json_item json_item_of(const struct json *value); /* NULL is a JSON null */
/* Takes up to `max` members or elements. Returns how many. */
size_t json_next_items(struct json_iter *iter, struct json_item *out, size_t max);
static inline bool json_next_item(struct json_iter *iter, struct json_item *out)
{
    return json_next_items(iter, out, 1) == 1;
}
/* The double nearest to a JSON number, whose text ends with NUL. False: there is none. */
bool json_number_read(const char *text, double *out);

/* A member, or `otherwise` if the member is absent, has another kind, or does not fit. To refuse
 * a wrong kind in a user's input, use json_opt_* instead. */
struct str json_str_or(const struct json *object, const char *key, struct str otherwise);
int64_t json_i64_or(const struct json *object, const char *key, int64_t otherwise);
uint64_t json_u64_or(const struct json *object, const char *key, uint64_t otherwise);
bool json_bool_or(const struct json *object, const char *key, bool otherwise);
/* json_str_or with the empty string. */
struct str json_text(const struct json *object, const char *key);

/* Required and optional members. `what` names the object in messages ("snapshot"). */
status json_need_str(const struct json *object, const char *key, const char *what,
                     struct diag *diag, struct str *out);
status json_need_i64(const struct json *object, const char *key, const char *what,
                     struct diag *diag, int64_t *out);
status json_need_i32(const struct json *object, const char *key, const char *what,
                     struct diag *diag, int32_t *out);
status json_need_array(const struct json *object, const char *key, const char *what,
                       struct diag *diag, const struct json **out);
status json_need_object(const struct json *object, const char *key, const char *what,
                        struct diag *diag, const struct json **out);
/* Absent or null leaves *out as it is and sets *out_found to false. A wrong kind is an error. */
status json_opt_str(const struct json *object, const char *key, const char *what, struct diag *diag,
                    struct str *out, bool *out_found);
status json_opt_i64(const struct json *object, const char *key, const char *what, struct diag *diag,
                    int64_t *out, bool *out_found);
status json_opt_bool(const struct json *object, const char *key, const char *what,
                     struct diag *diag, bool *out, bool *out_found);

/* Writes the value back, compact, key order and big numbers kept. */
void json_write(struct buf *buf, const struct json *value);
/* A quoted, escaped JSON string. */
void json_write_string(struct buf *buf, struct str s);

/*
 * A writer that places the commas. Usage:
 *   struct json_writer w; json_writer_init(&w, buf);
 *   jw_object(&w); jw_put_str(&w, "name", name); jw_end(&w);
 */
enum { JSON_WRITER_DEPTH = 32 };
struct json_writer {
    struct buf *buf;
    uint32_t depth;
    bool after_key;
    bool is_object[JSON_WRITER_DEPTH];
    bool has_items[JSON_WRITER_DEPTH];
};
void json_writer_init(struct json_writer *w, struct buf *buf);
void jw_object(struct json_writer *w);
void jw_array(struct json_writer *w);
void jw_end(struct json_writer *w); /* closes the innermost object or array */
void jw_key(struct json_writer *w, const char *key);
void jw_key_str(struct json_writer *w, struct str key);
void jw_str(struct json_writer *w, struct str value);
void jw_cstr(struct json_writer *w, const char *value);
void jw_i64(struct json_writer *w, int64_t value);
void jw_u64(struct json_writer *w, uint64_t value);
void jw_bool(struct json_writer *w, bool value);
void jw_null(struct json_writer *w);
void jw_raw(struct json_writer *w, struct str json); /* finished JSON text */
void jw_value(struct json_writer *w, const struct json *value);
/* Writes the members of `object` into the object that is open, without those that `skip` names (it
 * ends with NULL; NULL: all members). Returns how many it has written. */
size_t jw_members(struct json_writer *w, const struct json *object, const char *const *skip);

/* Each of these functions writes a key and its value. An object or array stays open until
 * jw_end. */
void jw_put_str(struct json_writer *w, const char *key, struct str value);
void jw_put_cstr(struct json_writer *w, const char *key, const char *value);
void jw_put_i64(struct json_writer *w, const char *key, int64_t value);
void jw_put_u64(struct json_writer *w, const char *key, uint64_t value);
void jw_put_bool(struct json_writer *w, const char *key, bool value);
void jw_put_raw(struct json_writer *w, const char *key, struct str value);
void jw_put_value(struct json_writer *w, const char *key, const struct json *value);
void jw_put_object(struct json_writer *w, const char *key);
void jw_put_array(struct json_writer *w, const char *key);
/* Writes nothing for an empty string. */
void jw_put_nonempty(struct json_writer *w, const char *key, struct str value);
