/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fields.h - structs as JSON objects and back, by a table of their fields.
 *
 * One table serves the rows of the state, the answers of an API and the requests to it, so the
 * three cannot drift apart. Members are written in the order of the table. A row may have members
 * that the table does not name: a later version wrote them.
 *
 *   static const struct field items[] = {
 *       FIELD(struct pool, "name", FIELD_TEXT, name, FIELD_NEEDED),
 *       FIELD(struct pool, "used", FIELD_U64, used, 0)};
 *   static const struct fields pool_fields = {items, COUNTOF(items), .what = "a pool"};
 */
#include "base/json.h"

enum field_kind {
    FIELD_I32,
    FIELD_U32,
    FIELD_I64,
    FIELD_U64,
    FIELD_BOOL,
    FIELD_TEXT,   /* struct str */
    FIELD_JSON,   /* struct str: any value, kept as its text */
    FIELD_VALUE,  /* const struct json *: any value, borrowed; NULL: none */
    FIELD_CHOICE, /* uint64_t that is written as one of `names` */
    FIELD_OWN     /* anything else, by `form` */
};

enum {
    FIELD_ALWAYS = 1, /* written also when it is 0 or empty; CHOICE is always written */
    FIELD_NEEDED = 2, /* an object without it cannot be read */
    FIELD_ASKED = 4   /* may stand in a request; the others are in rows and answers only */
};

struct fields_reader;
struct field_form {
    bool (*is_empty)(const void *at);
    void (*write)(struct json_writer *w, const void *at);
    status (*read)(const struct fields_reader *reader, const struct json *value, void *at);
};

struct field {
    const char *name;
    enum field_kind kind;
    uint32_t flags;
    size_t offset;
    const char *const *names;
    size_t name_count;
    const struct field_form *form;
};
#define FIELD(type, name_, kind_, member_, flags_)                                                 \
    {.name = (name_), .kind = (kind_), .flags = (flags_), .offset = offsetof(type, member_)}
#define FIELD_CHOICE_OF(type, name_, member_, flags_, names_)                                      \
    {.name = (name_),                                                                              \
     .kind = FIELD_CHOICE,                                                                         \
     .flags = (flags_),                                                                            \
     .offset = offsetof(type, member_),                                                            \
     .names = (names_),                                                                            \
     .name_count = COUNTOF(names_)}
#define FIELD_FORM(type, name_, member_, flags_, form_)                                            \
    {.name = (name_),                                                                              \
     .kind = FIELD_OWN,                                                                            \
     .flags = (flags_),                                                                            \
     .offset = offsetof(type, member_),                                                            \
     .form = (form_)}

enum { FIELDS_MAX = 64 };
struct fields {
    const struct field *items;
    size_t count;         /* at most FIELDS_MAX */
    const char *what;     /* for messages */
    size_t json_size_max; /* of the text of a FIELD_JSON */
    int32_t row_status;   /* of a row that cannot be read; 0: INVALID, as for a request */
};

struct fields_reader {
    const struct fields *fields;
    const struct field *field;
    struct arena *arena;
    struct diag *diag;
    int32_t code; /* of a refusal */
};

void fields_write(struct json_writer *w, const struct fields *fields, const void *from);
/* Sets the members of `to` that the object has, and leaves the others as they are. A request may
 * have only fields with FIELD_ASKED. The message names the field that is wrong. */
status fields_read(const struct json *object, const struct fields *fields, bool is_request,
                   struct arena *arena, struct diag *diag, void *to);
/* For a field_form. Fails with the message: "<name>" of <what> must be <wanted>. */
status fields_refuse(const struct fields_reader *reader, const char *wanted);
