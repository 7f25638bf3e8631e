/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pulsar_schema.c - chooses a decoder for a Pulsar schema. The broker tells a type, a text and
 * properties.
 *
 * AVRO             the text is the schema.
 * JSON             the text is a schema of Avro, too, but the messages are JSON.
 * PROTOBUF_NATIVE  the text has the descriptors of all files, and the name of the message.
 * PROTOBUF         a property has the numbers of the fields, but none of a nested message.
 * KEY_VALUE        the text has two schemas, and properties have their types.
 */
#include "worker/decode/pulsar_schema.h"

#include "base/base64.h"
#include "worker/decode/decoders.h"

#include <inttypes.h>

enum { FILES_MAX = 1000, FILE_TAG = 0x0a };

static status parse(struct shape_maker *maker, struct str text, const struct json **out)
{
    return json_parse_document(maker->arena, text, maker->diag, out);
}

/* --- JSON --- */

/* Each client writes bytes, characters and times in its own way, whatever the schema says. So the
 * copy leaves them out, and their values give their types. NULL: nothing is left. */
static status copy_certain(struct shape_maker *maker, struct shape *from,
                           const struct shape_trail *outer, size_t depth, struct shape **out)
{
    const struct shape_trail trail = {from = shape_core(from), outer};
    bool has_parts = from->kind >= SHAPE_STRUCT && from->kind <= SHAPE_MAP;
    *out = NULL;
    if (from->meaning == MEANS_DECIMAL) {
        *out = from;
    } else if (from->meaning != MEANS_ITSELF || from->is_character || depth == SHAPE_DEPTH_MAX ||
               (from->kind == SHAPE_STRUCT && shape_is_text(from, outer))) {
        return OK;
    } else if (has_parts || from->kind == SHAPE_FLOAT) {
        TRY(shape_new(maker, has_parts ? from->kind : SHAPE_DOUBLE, out));
    } else if (from->kind != SHAPE_NULL && from->kind != SHAPE_BYTES && from->kind != SHAPE_FIXED &&
               from->kind != SHAPE_UNION) {
        *out = from;
    }
    for (size_t i = 0; has_parts && i < from->part_count; i++) {
        struct shape_part part = from->parts[i];
        TRY(copy_certain(maker, part.shape, &trail, depth + 1, &part.shape));
        if (part.shape != NULL)
            TRY(shape_add(maker, *out, part));
    }
    if (has_parts && (*out)->part_count < (from->kind == SHAPE_STRUCT ? 1 : from->part_count))
        *out = NULL;
    return OK;
}

/* JSON can be read without its schema, so one that cannot be used only gives no types. */
static status json_shape(struct shape_maker *maker, const struct json *schema, struct shape **out)
{
    struct diag *diag = maker->diag;
    struct shape *whole = NULL;
    maker->diag = NULL;
    status result = avro_shape(maker, schema, &whole);
    if (is_ok(result))
        result = copy_certain(maker, whole, NULL, 0, out);
    if (!is_ok(result) || (*out != NULL && (*out)->kind != SHAPE_STRUCT))
        *out = NULL;
    return result.code == STATUS_NOMEM ? FAIL(diag, NOMEM, "could not allocate a schema") : OK;
}

/* --- Protobuf --- */

static status native_shape(struct shape_maker *maker, const struct json *schema, struct shape **out)
{
    struct str *files = ARENA_ARRAY(maker->arena, struct str, FILES_MAX);
    struct str name = json_text(schema, "rootMessageTypeName"), set;
    size_t count = 0;
    if (files == NULL)
        return FAIL(maker->diag, NOMEM, "could not allocate a schema");
    TRY(base64_decode(maker->arena, json_text(schema, "fileDescriptorSet"), maker->diag, &set));
    for (struct cursor at = cursor_of(set); cursor_left(&at) > 0; count++) {
        bool is_file = cursor_u8(&at) == FILE_TAG;
        struct str file = cursor_text(&at);
        if (!is_file || at.failed || count == FILES_MAX)
            return FAIL(maker->diag, INVALID, "it is no set of up to %d descriptors", FILES_MAX);
        TRY(proto_descriptor_text(file, maker->arena, maker->diag, &files[count]));
    }
    TRY(proto_shape(maker, files, count, out));
    *out = shape_find(maker, STR(""), name);
    if (*out == NULL || (*out)->kind != SHAPE_STRUCT)
        return FAIL(maker->diag, INVALID, "its descriptors lack the message %.*s",
                    STR_ARG(str_cut(name, 200)));
    return OK;
}

static bool is_zero(const struct json *value)
{
    struct str text;
    double number;
    bool truth;
    if (json_as_str(value, &text))
        return text.size == 0;
    if (json_as_bool(value, &truth))
        return !truth;
    return !json_as_double(value, &number) || !(number < 0 || number > 0);
}

/* An absent field is 0 or empty, as in the classes that the compiler makes. */
static status flat_shape(struct shape_maker *maker, const struct json *schema,
                         const struct json *properties, struct shape **out)
{
    const struct json *fields = NULL, *field;
    struct buf text;
    TRY(parse(maker, json_text(properties, "__PARSING_INFO__"), &fields));
    buf_init(&text, maker->arena, SCHEMA_TEXT_MAX);
    buf_str(&text, STR("syntax = \"proto3\"; message Row {\n"));
    for (size_t i = 0; (field = json_at(fields, i)) != NULL; i++) {
        struct str type = json_text(field, "type"), name = json_text(field, "name");
        int32_t number = 0;
        if (str_is(type, "MESSAGE") || str_is(type, "GROUP") || str_is(type, "ENUM") ||
            !is_zero(json_get(json_at(json_get(schema, "fields"), i), "default")))
            return FAIL(maker->diag, INVALID,
                        "the type PROTOBUF does not tell enough about the field %.*s, which is a "
                        "message or an enum, or has a default; send with PROTOBUF_NATIVE",
                        STR_ARG(str_cut(name, 200)));
        (void)json_as_i32(json_get(field, "number"), &number);
        if (str_is(json_text(field, "label"), "LABEL_REPEATED"))
            buf_str(&text, STR("repeated "));
        for (size_t at = 0; at < type.size; at++)
            buf_byte(&text, (char)(type.data[at] | ('a' - 'A')));
        buf_printf(&text, " %.*s = %d;\n", STR_ARG(name), number);
    }
    buf_byte(&text, '}');
    TRY(buf_finish(&text, "the text of a schema", maker->diag));
    const struct str file = buf_view(&text);
    TRY(proto_shape(maker, &file, 1, out));
    *out = (*out)->first_inner;
    return OK;
}

/* --- any type --- */

static bool is_plain_key(struct str type, struct known_schema *out)
{
    static const char *const types[] = {[PIPELINE_KEY_SHORT] = "INT16",
                                        [PIPELINE_KEY_INT] = "INT32",
                                        [PIPELINE_KEY_LONG] = "INT64",
                                        [PIPELINE_KEY_FLOAT] = "FLOAT",
                                        [PIPELINE_KEY_DOUBLE] = "DOUBLE"};
    for (size_t i = 0; i < COUNTOF(types); i++)
        if (types[i] != NULL && str_is(type, types[i]))
            out->key_format = (enum pipeline_key_format)i;
    return out->key_format != PIPELINE_KEY_AUTO;
}

/* `schema` is the text of the schema, or its JSON. */
static status read_one(struct arena *arena, struct str type, const struct json *schema,
                       const struct json *properties, struct diag *diag, struct known_schema *out)
{
    struct shape_maker maker = {.arena = arena, .diag = diag};
    bool is_native = str_is(type, "PROTOBUF_NATIVE");
    struct str text;
    out->language = str_is(type, "AVRO")                    ? LANGUAGE_AVRO
                    : is_native || str_is(type, "PROTOBUF") ? LANGUAGE_PROTOBUF
                                                            : LANGUAGE_JSON;
    if (str_is(type, "STRING") || str_is(type, "BYTES") || str_is(type, "NONE"))
        return OK;
    if (out->language == LANGUAGE_JSON && !str_is(type, "JSON"))
        return FAIL(diag, INVALID, "its type %.*s has no rows; the format bytes takes any message",
                    STR_ARG(str_cut(type, 40)));
    if (json_as_str(schema, &text) && text.size > 0)
        TRY(parse(&maker, text, &schema));
    if (out->language == LANGUAGE_JSON)
        return json_shape(&maker, schema, &out->shape);
    if (out->language == LANGUAGE_AVRO)
        return avro_shape(&maker, schema, &out->shape);
    return is_native ? native_shape(&maker, schema, &out->shape)
                     : flat_shape(&maker, schema, properties, &out->shape);
}

static status read_half(struct arena *arena, const struct json *answer, const struct json *pair,
                        bool is_key, struct diag *diag, struct known_schema *out)
{
    struct shape_maker maker = {.arena = arena, .diag = diag};
    const struct json *outer = json_get(answer, "properties"), *properties = NULL;
    struct str type = json_text(outer, is_key ? "key.schema.type" : "value.schema.type");
    struct str text =
        json_text(outer, is_key ? "key.schema.properties" : "value.schema.properties");
    if (is_key && is_plain_key(type, out))
        return OK;
    if (text.size > 0)
        TRY(parse(&maker, text, &properties));
    return read_one(arena, type.size > 0 ? type : STR("BYTES"),
                    json_get(pair, is_key ? "key" : "value"), properties, diag, out);
}

static status read_pair(const struct json *answer, struct diag *diag, struct known_schema *schema)
{
    struct shape_maker maker = {.arena = &schema->arena, .diag = diag};
    const struct json *pair = NULL;
    struct known_schema *key = ARENA_NEW(&schema->arena, struct known_schema);
    if (key == NULL)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    *key = (struct known_schema){.id.kind = ID_OF_TOPIC, .title = schema->title};
    schema->of_key = key;
    schema->has_key_inline =
        !str_is(json_text(json_get(answer, "properties"), "kv.encoding.type"), "SEPARATED");
    TRY(parse(&maker, json_text(answer, "data"), &pair));
    TRY(read_half(&schema->arena, answer, pair, true, diag, key));
    return read_half(&schema->arena, answer, pair, false, diag, schema);
}

status pulsar_schema_load(struct schemas *schemas, struct known_schema *schema, struct diag *diag)
{
    struct shape_maker maker = {.arena = &schema->arena};
    const struct schema_id *id = &schema->id;
    const struct json *answer = NULL;
    struct str body;
    if (!pipeline_is_topic(id->topic))
        return FAIL(diag, NOT_FOUND, "the message names no topic that could have its schema");
    struct str path =
        arena_printf(&schema->arena, "%.*s/schema/%" PRIu64, STR_ARG(id->topic), id->number);
    schema->title = arena_printf(&schema->arena, "version %" PRIu64 " of the schema of %.*s",
                                 id->number, STR_ARG(id->topic))
                        .data;
    if (path.data == NULL || schema->title == NULL)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    TRY(schemas->registry->get(schemas->registry, path, schemas->scratch, diag, &body));
    if (body.size > SCHEMA_TEXT_MAX)
        return FAIL(diag, INVALID, "it has more than %d bytes", SCHEMA_TEXT_MAX);
    if (parse(&maker, body, &answer).code == STATUS_NOMEM)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    struct str type = json_text(answer, "type");
    if (type.size == 0)
        return FAIL(diag, UNAVAILABLE,
                    "the answer about %s is not a schema; check \"pulsar-admin\"", schema->title);
    if (str_is(type, "KEY_VALUE"))
        return read_pair(answer, diag, schema);
    return read_one(&schema->arena, type, json_get(answer, "data"), json_get(answer, "properties"),
                    diag, schema);
}

/* --- pairs --- */

/* Its size comes first, in four bytes; -1 stands for null. */
static struct str take_half(struct cursor *at)
{
    uint32_t size = 0;
    for (int i = 0; i < 4; i++)
        size = size << 8 | cursor_u8(at);
    return size == UINT32_MAX ? (struct str){NULL, 0} : cursor_bytes(at, size);
}

status pulsar_schema_split(const struct known_schema *schema, struct arena *arena,
                           struct diag *diag, struct str *key, struct str *value)
{
    /* A message without a value has only its own key. */
    if (!schema->has_key_inline || value->data == NULL)
        return key->data == NULL || schema->has_key_inline ? OK
                                                           : base64_decode(arena, *key, diag, key);
    struct cursor at = cursor_of(*value);
    *key = take_half(&at);
    *value = take_half(&at);
    if (at.failed || cursor_left(&at) > 0)
        return FAIL(diag, INVALID, "the message is not a key and a value, as its schema says");
    return OK;
}
