/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proto_schema.c - .proto files as shapes.
 *
 * First all files are parsed, and a field of a named type gets an UNDEFINED shape. Then the names
 * are looked up. Imports are not followed: all the files share their names. Options, services and
 * extensions are skipped.
 *
 * I1  A MAP has the parts 1 and 2. Its key is an integer, a bool or a string.
 * I2  Only the known types below have a meaning, so the reader can rely on their fields.
 *
 * Format: https://protobuf.dev/reference/protobuf/proto3-spec/ and proto2-spec/
 */
#include "worker/decode/decoders.h"
#include "worker/decode/proto_tokens.h"

#include <stdlib.h>

enum { NUMBER_MAX = (1 << 29) - 1 };

static const struct {
    const char *name;
    enum shape_meaning meaning;
} known_types[] = {{"google.protobuf.Timestamp", MEANS_TIMESTAMPTZ},
                   {"google.protobuf.Duration", MEANS_DURATION},
                   {"google.protobuf.DoubleValue", MEANS_WRAPPER},
                   {"google.protobuf.FloatValue", MEANS_WRAPPER},
                   {"google.protobuf.Int64Value", MEANS_WRAPPER},
                   {"google.protobuf.UInt64Value", MEANS_WRAPPER},
                   {"google.protobuf.Int32Value", MEANS_WRAPPER},
                   {"google.protobuf.UInt32Value", MEANS_WRAPPER},
                   {"google.protobuf.BoolValue", MEANS_WRAPPER},
                   {"google.protobuf.StringValue", MEANS_WRAPPER},
                   {"google.protobuf.BytesValue", MEANS_WRAPPER},
                   {"google.protobuf.Struct", MEANS_JSON},
                   {"google.protobuf.ListValue", MEANS_JSON},
                   {"google.protobuf.Value", MEANS_JSON},
                   {"google.type.Date", MEANS_DATE},
                   {"google.type.TimeOfDay", MEANS_TIME},
                   {"confluent.type.Decimal", MEANS_ANY_DECIMAL}};

static const struct {
    const char *name;
    enum shape_kind kind;
    enum shape_coding coding;
    bool is_unsigned;
} scalars[] = {
    {"double", SHAPE_DOUBLE, CODED_FIXED, false}, {"float", SHAPE_FLOAT, CODED_FIXED, false},
    {"int32", SHAPE_INT, CODED_VARINT, false},    {"int64", SHAPE_LONG, CODED_VARINT, false},
    {"uint32", SHAPE_INT, CODED_VARINT, true},    {"uint64", SHAPE_LONG, CODED_VARINT, true},
    {"sint32", SHAPE_INT, CODED_ZIGZAG, false},   {"sint64", SHAPE_LONG, CODED_ZIGZAG, false},
    {"fixed32", SHAPE_INT, CODED_FIXED, true},    {"fixed64", SHAPE_LONG, CODED_FIXED, true},
    {"sfixed32", SHAPE_INT, CODED_FIXED, false},  {"sfixed64", SHAPE_LONG, CODED_FIXED, false},
    {"bool", SHAPE_BOOL, CODED_VARINT, false},    {"string", SHAPE_STRING, CODED_VARINT, false},
    {"bytes", SHAPE_BYTES, CODED_VARINT, false}};

/* A message or an enum, to be completed when all files are parsed. */
struct declared {
    struct shape *shape;
    struct declared *next;
};
struct parser {
    struct shape_maker *maker;
    struct proto_tokens tokens;
    struct declared *declared;
    bool is_proto3;
    int depth;
};

/* --- parsing --- */

static status parse_body(struct parser *p, struct shape *message);

static status declare(struct parser *p, enum shape_kind kind, const struct shape *outer,
                      struct str name, struct shape **out)
{
    struct declared *declared = ARENA_NEW(p->maker->arena, struct declared);
    if (declared == NULL)
        return FAIL(p->maker->diag, NOMEM, "could not allocate a schema");
    TRY(shape_new(p->maker, kind, out));
    *declared = (struct declared){*out, p->declared};
    p->declared = declared;
    return shape_define(p->maker, *out, outer->name, name);
}

static status type_of(struct parser *p, struct str name, struct shape **out)
{
    if (name.size > SHAPE_NAME_MAX)
        return tokens_refuse(&p->tokens, "a shorter name");
    TRY(shape_new(p->maker, SHAPE_UNDEFINED, out));
    (*out)->name = name;
    for (size_t i = 0; i < COUNTOF(scalars); i++) {
        if (str_is(name, scalars[i].name)) {
            (*out)->kind = scalars[i].kind;
            (*out)->coding = scalars[i].coding;
            (*out)->is_unsigned = scalars[i].is_unsigned;
        }
    }
    return OK;
}

/* NAME = NUMBER [OPTIONS] */
static status parse_numbered(struct parser *p, struct shape_part *part)
{
    TRY(tokens_name(&p->tokens, &part->name));
    TRY(tokens_expect(&p->tokens, "="));
    TRY(tokens_number(&p->tokens, &part->number));
    return tokens_take(&p->tokens, "[") ? tokens_skip_to(&p->tokens, ']') : OK;
}

static bool can_be_key(const struct shape *shape)
{
    return shape->kind == SHAPE_INT || shape->kind == SHAPE_LONG || shape->kind == SHAPE_BOOL ||
           shape->kind == SHAPE_STRING;
}

/* KEY, VALUE> */
static status parse_map(struct parser *p, struct shape **out)
{
    TRY(shape_new(p->maker, SHAPE_MAP, out));
    for (int32_t number = 1; number <= 2; number++) {
        struct shape_part part = {.number = number};
        TRY(tokens_name(&p->tokens, &part.name));
        TRY(type_of(p, part.name, &part.shape));
        if (number == 1 && !can_be_key(part.shape))
            return tokens_refuse(&p->tokens, "the type of a key");
        TRY(shape_add(p->maker, *out, part));
        TRY(tokens_expect(&p->tokens, number == 1 ? "," : ">"));
    }
    return OK;
}

/* A group of proto2 declares a message, and a field with that name in small letters. */
static status parse_group(struct parser *p, const struct shape *message, struct shape_part *part)
{
    char *name = arena_alloc(p->maker->arena, part->name.size);
    if (name == NULL)
        return FAIL(p->maker->diag, NOMEM, "could not allocate a schema");
    TRY(declare(p, SHAPE_STRUCT, message, part->name, &part->shape));
    for (size_t i = 0; i < part->name.size; i++) {
        char c = part->name.data[i];
        name[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    part->name.data = name;
    return parse_body(p, part->shape);
}

static status parse_field(struct parser *p, struct shape *message, uint32_t oneof)
{
    struct proto_tokens *tokens = &p->tokens;
    bool is_repeated = tokens_take(tokens, "repeated");
    bool has_label =
        is_repeated || tokens_take(tokens, "optional") || tokens_take(tokens, "required");
    struct shape_part part = {.oneof = oneof,
                              .has_default = p->is_proto3 && !has_label && oneof == 0};
    struct str type;
    TRY(tokens_name(tokens, &type));
    if (str_is(type, "map") && !has_label && tokens_take(tokens, "<"))
        TRY(parse_map(p, &part.shape));
    else
        TRY(type_of(p, type, &part.shape));
    TRY(parse_numbered(p, &part));
    if (part.number < 1 || part.number > NUMBER_MAX)
        return tokens_refuse(tokens, "the number of a field");
    if (str_is(type, "group") && str_is(tokens->token, "{"))
        TRY(parse_group(p, message, &part));
    else
        TRY(tokens_expect(tokens, ";"));
    if (is_repeated) {
        const struct shape_part element = {.shape = part.shape};
        TRY(shape_new(p->maker, SHAPE_LIST, &part.shape));
        TRY(shape_add(p->maker, part.shape, element));
    }
    return shape_add(p->maker, message, part);
}

static status parse_oneof(struct parser *p, struct shape *message)
{
    struct str name;
    size_t fields_before = message->part_count;
    TRY(tokens_name(&p->tokens, &name));
    TRY(tokens_expect(&p->tokens, "{"));
    while (!tokens_take(&p->tokens, "}")) {
        if (tokens_take(&p->tokens, "option"))
            TRY(tokens_skip_to(&p->tokens, ';'));
        else if (!tokens_take(&p->tokens, ";"))
            TRY(parse_field(p, message, message->oneof_count + 1));
    }
    message->oneof_count += message->part_count > fields_before;
    return OK;
}

static status parse_enum(struct parser *p, const struct shape *outer)
{
    struct shape *shape = NULL;
    struct str name;
    TRY(tokens_name(&p->tokens, &name));
    TRY(declare(p, SHAPE_ENUM, outer, name, &shape));
    TRY(tokens_expect(&p->tokens, "{"));
    while (!tokens_take(&p->tokens, "}")) {
        struct shape_part symbol = {0};
        if (tokens_take(&p->tokens, "option") || tokens_take(&p->tokens, "reserved")) {
            TRY(tokens_skip_to(&p->tokens, ';'));
        } else if (!tokens_take(&p->tokens, ";")) {
            TRY(parse_numbered(p, &symbol));
            TRY(shape_add(p->maker, shape, symbol));
        }
    }
    return OK;
}

/* What both a file and a message may contain. `*link` is where the next message is attached. */
static status parse_common(struct parser *p, struct shape *outer, struct shape ***link,
                           bool *out_found)
{
    struct proto_tokens *tokens = &p->tokens;
    struct str name;
    *out_found = true;
    if (tokens_take(tokens, "message")) {
        struct shape **place = *link;
        TRY(tokens_name(tokens, &name));
        TRY(declare(p, SHAPE_STRUCT, outer, name, place));
        *link = &(*place)->next;
        return parse_body(p, *place);
    }
    if (tokens_take(tokens, "enum"))
        return parse_enum(p, outer);
    if (tokens_take(tokens, "extend") || (p->depth == 0 && tokens_take(tokens, "service"))) {
        TRY(tokens_skip_to(tokens, '{'));
        return tokens_skip_to(tokens, '}');
    }
    if (tokens_take(tokens, "option")) {
        /* A registry that prints a descriptor spells a map as repeated entries with this option. */
        outer->is_map_entry |= tokens_take(tokens, "map_entry") && tokens_take(tokens, "=") &&
                               tokens_take(tokens, "true");
        return tokens_skip_to(tokens, ';');
    }
    *out_found = tokens_take(tokens, ";");
    return OK;
}

static status parse_body(struct parser *p, struct shape *message)
{
    struct shape **link = &message->first_inner;
    if (++p->depth > SHAPE_DEPTH_MAX)
        return FAIL(p->maker->diag, INVALID, "messages are nested deeper than %d levels",
                    SHAPE_DEPTH_MAX);
    TRY(tokens_expect(&p->tokens, "{"));
    while (!tokens_take(&p->tokens, "}")) {
        bool found = false;
        TRY(parse_common(p, message, &link, &found));
        if (found)
            continue;
        if (tokens_take(&p->tokens, "reserved") || tokens_take(&p->tokens, "extensions"))
            TRY(tokens_skip_to(&p->tokens, ';'));
        else if (tokens_take(&p->tokens, "oneof"))
            TRY(parse_oneof(p, message));
        else
            TRY(parse_field(p, message, 0));
    }
    p->depth--;
    return OK;
}

static status parse_heading(struct parser *p, struct shape *file)
{
    struct proto_tokens *tokens = &p->tokens;
    if (tokens_take(tokens, "syntax")) {
        TRY(tokens_expect(tokens, "="));
        p->is_proto3 = tokens_take(tokens, "\"proto3\"") || tokens_take(tokens, "'proto3'");
    } else if (tokens_take(tokens, "package")) {
        TRY(tokens_name(tokens, &file->name));
    } else if (str_is(tokens->token, "edition")) {
        /* There, options decide whether an absent value is null. */
        return FAIL(p->maker->diag, INVALID, "Protobuf editions are not supported");
    } else if (!tokens_take(tokens, "import")) {
        return tokens_refuse(tokens, "a declaration");
    }
    return tokens_skip_to(tokens, ';');
}

static status parse_file(struct parser *p, struct str text, struct shape **out)
{
    TRY(shape_new(p->maker, SHAPE_STRUCT, out));
    struct shape **link = &(*out)->first_inner;
    tokens_init(&p->tokens, text, p->maker->diag);
    p->is_proto3 = false;
    while (p->tokens.token.size > 0) {
        bool found = false;
        TRY(parse_common(p, *out, &link, &found));
        if (!found)
            TRY(parse_heading(p, *out));
    }
    return OK;
}

/* --- names and numbers --- */

/* Searches from the innermost scope outwards. */
static void resolve(const struct shape_maker *maker, struct str scope, struct shape **shape)
{
    struct str name = (*shape)->name;
    if ((*shape)->kind != SHAPE_UNDEFINED)
        return;
    if (str_starts(name, STR("."))) {
        name = str_from_pos(name, 1);
        scope = STR("");
    }
    struct shape *found = shape_find(maker, scope, name);
    while (found == NULL && scope.size > 0) {
        scope.size = (size_t)i64_max(str_rfind(scope, '.'), 0);
        found = shape_find(maker, scope, name);
    }
    if (found != NULL)
        *shape = found;
}

/* Of two symbols with one number the first counts. */
static int number_order(const void *left, const void *right)
{
    const struct shape_part *a = *(const struct shape_part *const *)left;
    const struct shape_part *b = *(const struct shape_part *const *)right;
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return a < b ? -1 : a > b;
}

static status sort_parts(struct shape_maker *maker, struct shape *shape)
{
    TRY(ALLOCATE(maker->arena, shape->by_number, shape->part_count, maker->diag));
    for (size_t i = 0; i < shape->part_count; i++)
        shape->by_number[i] = &shape->parts[i];
    qsort(shape->by_number, shape->part_count, sizeof(*shape->by_number), number_order);
    return OK;
}

static bool is_entry(const struct shape *shape)
{
    return shape->is_map_entry && shape->part_count == 2 && shape->oneof_count == 0 &&
           shape->parts[0].number == 1 && shape->parts[1].number == 2 &&
           can_be_key(shape->parts[0].shape) && shape->parts[1].shape->kind != SHAPE_LIST &&
           shape->parts[1].shape->kind != SHAPE_MAP;
}

static status complete(struct shape_maker *maker, struct shape *shape)
{
    for (size_t i = 0; shape->kind == SHAPE_STRUCT && i < shape->part_count; i++) {
        struct shape *field = shape->parts[i].shape;
        if (field->kind != SHAPE_LIST && field->kind != SHAPE_MAP) {
            resolve(maker, shape->name, &shape->parts[i].shape);
            continue;
        }
        resolve(maker, shape->name, &field->parts[field->part_count - 1].shape);
        if (field->kind == SHAPE_LIST && is_entry(field->parts[0].shape))
            *field = (struct shape){
                .kind = SHAPE_MAP, .parts = field->parts[0].shape->parts, .part_count = 2};
        if (field->kind == SHAPE_MAP)
            TRY(sort_parts(maker, field));
    }
    return sort_parts(maker, shape);
}

status proto_shape(struct shape_maker *maker, const struct str *files, size_t file_count,
                   struct shape **out)
{
    struct parser p = {.maker = maker};
    for (size_t i = 0; proto_known_file(i).size > 0; i++)
        TRY(parse_file(&p, proto_known_file(i), out));
    for (size_t i = 0; i < COUNTOF(known_types); i++) {
        struct shape *shape = shape_find(maker, STR(""), str_from(known_types[i].name));
        ASSERT(shape != NULL);
        shape->meaning = known_types[i].meaning;
        shape->per_second = 1000000;
    }
    for (size_t i = 0; i < file_count; i++)
        TRY(parse_file(&p, files[i], out));
    for (const struct declared *d = p.declared; d != NULL; d = d->next)
        TRY(complete(maker, d->shape));
    return OK;
}
