/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proto_descriptor.c - the .proto text of a FileDescriptorProto.
 *
 * Some serializers, such as Confluent's for Python, register a descriptor in base64. Confluent's
 * registry turns it into text, but Apicurio returns it as it came. A descriptor is a Protobuf
 * message, so it is decoded as any other, and then printed for the parser.
 */
#include "base/base64.h"
#include "worker/decode/decoders.h"

/* What is needed of google/protobuf/descriptor.proto. The symbols are the words of the text. A
 * group is printed as a message, which is read from either form. */
static const char descriptor_file[] =
    "message File { optional string package = 2; repeated Message messages = 4;"
    "  repeated Enum enums = 5; optional string syntax = 12; }"
    "message Message { optional string name = 1; repeated Field fields = 2;"
    "  repeated Message messages = 3; repeated Enum enums = 4; optional Options options = 7; }"
    "message Options { optional bool map_entry = 7; }"
    "message Field { optional string name = 1; optional int32 number = 3; optional Label label = 4;"
    "  optional Type type = 5; optional string type_name = 6; optional int32 oneof = 9; }"
    "message Enum { optional string name = 1; repeated Symbol symbols = 2; }"
    "message Symbol { optional string name = 1; optional int32 number = 2; }"
    "enum Label { repeated = 3; }"
    "enum Type { double = 1; float = 2; int64 = 3; uint64 = 4; int32 = 5; fixed64 = 6; fixed32 = 7;"
    "  bool = 8; string = 9; bytes = 12; uint32 = 13; sfixed32 = 15; sfixed64 = 16; sint32 = 17;"
    "  sint64 = 18; }";

static void write_numbered(const struct json *item, struct buf *out)
{
    int32_t number = 0;
    (void)json_as_i32(json_get(item, "number"), &number);
    buf_printf(out, " %.*s = %d;\n", STR_ARG(json_text(item, "name")), number);
}

/* The members of a oneof follow each other. An optional field of proto3 is a oneof of its own. */
static void write_fields(const struct json *fields, struct buf *out)
{
    const struct json *field;
    int32_t open = -1;
    for (struct json_iter iter = json_iter(fields); json_next(&iter, NULL, &field);) {
        struct str type = json_text(field, "type_name");
        int32_t oneof = -1;
        (void)json_as_i32(json_get(field, "oneof"), &oneof);
        if (oneof != open)
            buf_printf(out, "%s%s", open >= 0 ? "}" : "", oneof >= 0 ? "oneof _ {" : "");
        open = oneof;
        if (str_is(json_text(field, "label"), "repeated"))
            buf_str(out, STR("repeated "));
        buf_str(out, type.size > 0 ? type : json_text(field, "type"));
        write_numbered(field, out);
    }
    if (open >= 0)
        buf_byte(out, '}');
}

/* The depth of the JSON limits the recursion. */
static void write_types(const struct json *outer, struct buf *out)
{
    const struct json *type, *symbol;
    struct json_iter iter = json_iter(json_get(outer, "messages"));
    while (json_next(&iter, NULL, &type)) {
        bool is_entry = json_bool_or(json_get(type, "options"), "map_entry", false);
        buf_printf(out, "message %.*s {%s\n", STR_ARG(json_text(type, "name")),
                   is_entry ? " option map_entry = true;" : "");
        write_fields(json_get(type, "fields"), out);
        write_types(type, out);
        buf_byte(out, '}');
    }
    for (iter = json_iter(json_get(outer, "enums")); json_next(&iter, NULL, &type);) {
        struct json_iter symbols = json_iter(json_get(type, "symbols"));
        buf_printf(out, "enum %.*s {\n", STR_ARG(json_text(type, "name")));
        while (json_next(&symbols, NULL, &symbol))
            write_numbered(symbol, out);
        buf_byte(out, '}');
    }
}

status proto_descriptor_text(struct str bytes, struct arena *arena, struct diag *diag,
                             struct str *out)
{
    const struct str descriptor = {descriptor_file, sizeof(descriptor_file) - 1};
    struct shape_maker maker = {.arena = arena, .diag = diag};
    const struct json *json = NULL;
    struct shape *file = NULL;
    struct row_text row;
    struct buf text;
    row_init(&row, arena, diag);
    row.is_in_text = true; /* so that nested messages stay objects */
    TRY(proto_shape(&maker, &descriptor, 1, &file));
    TRY(proto_row(&row, file->first_inner, bytes));
    TRY(row_finish(&row, arena, &json));
    buf_init(&text, arena, ROW_BYTES_MAX);
    struct str syntax = json_text(json, "syntax"), package = json_text(json, "package");
    buf_printf(&text, "%s = \"%.*s\";\n", str_is(syntax, "editions") ? "edition" : "syntax",
               STR_ARG(syntax));
    if (package.size > 0)
        buf_printf(&text, "package %.*s;\n", STR_ARG(package));
    write_types(json, &text);
    TRY(buf_finish(&text, "the text of a descriptor", diag));
    *out = buf_view(&text);
    return OK;
}

status proto_text(struct str schema, struct arena *arena, struct diag *diag, struct str *out)
{
    struct str bytes;
    status result = base64_decode(arena, schema, NULL, &bytes);
    if (result.code == STATUS_NOMEM)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    *out = schema; /* no declaration is valid base64 */
    return is_ok(result) ? proto_descriptor_text(bytes, arena, diag, out) : OK;
}
