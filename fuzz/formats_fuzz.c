/* SPDX-License-Identifier: Apache-2.0 */
/*
 * formats_fuzz.c - any schema and any message in each format: a record or a refusal, and the same
 * once the schema is remembered.
 *
 * An input is a letter for the format, and then the schema, the key, the value and the headers,
 * with "\n--\n" between them. The registry has that schema under every id. A capital letter
 * gives the pipeline a key. With k, the size of the schema chooses the key's format. With b, the
 * schema is a broker's answer. One size in three has rules that rename, drop and flatten fields.
 */
#include "worker/decode/format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct {
    char letter;
    enum pipeline_format format;
    const char *schema_type;
    enum pipeline_registry_api api;
} kinds[] = {{'a', PIPELINE_AVRO, "AVRO"},
             {'p', PIPELINE_PROTOBUF, "PROTOBUF"},
             {'c', PIPELINE_CSV, "AVRO"},
             {'j', PIPELINE_JSON, "JSON"},
             {'d', PIPELINE_DEBEZIUM, "AVRO"},
             {'e', PIPELINE_DEBEZIUM, "PROTOBUF"},
             {'g', PIPELINE_PROTOBUF, "PROTOBUF", PIPELINE_GLUE},
             {'r', PIPELINE_AVRO, "", PIPELINE_APICURIO},
             {'k', PIPELINE_JSON, "JSON"},
             {'b', PIPELINE_JSON, "", PIPELINE_IN_BROKER}};

static const char rules[] = "{\"rename\":{\"b\":\"c\",\"a.id\":\"id\",\"a.b.c\":\"a.b.d\"},"
                            "\"drop\":[\"c\",\"tags.x\"],\"flatten\":[\"a\",\"city\"]}";

struct one_schema {
    struct format_registry base;
    const char *type;
    struct str text;
};

static status get(struct format_registry *self, struct str path, struct arena *arena,
                  struct diag *diag, struct str *out_body)
{
    const struct one_schema *schema = CONTAINER_OF(self, struct one_schema, base);
    struct buf body;
    if (!str_is_utf8(schema->text))
        return FAIL(diag, NOT_FOUND, "%.*s", STR_ARG(path));
    if (str_starts(path, STR("/ids/")) || str_starts(path, STR("topic/"))) {
        *out_body = str_ends(path, STR("/references")) ? STR("[]") : schema->text;
        return OK;
    }
    buf_init(&body, arena, SIZE_MAX);
    buf_printf(&body,
               path.data[0] == '/' ? "{\"schemaType\":\"%s\",\"schema\":"
                                   : "{\"DataFormat\":\"%s\",\"SchemaDefinition\":",
               schema->type);
    json_write_string(&body, schema->text);
    buf_byte(&body, '}');
    *out_body = buf_view(&body);
    return buf_finish(&body, "an answer", diag);
}

/* data == NULL: there are no more parts. */
static struct str next_part(struct str *rest)
{
    struct str part = *rest;
    const char *end = part.data == NULL ? NULL : memmem(part.data, part.size, "\n--\n", 4);
    *rest = (struct str){NULL, 0};
    if (end != NULL) {
        *rest = str_from_pos(part, (size_t)(end - part.data) + 4);
        part.size = (size_t)(end - part.data);
    }
    return part;
}

static const struct json *parsed(struct arena *arena, struct str text)
{
    const struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    ASSERT(is_ok(json_parse(arena, text, &limits, NULL, &json)));
    return json;
}

struct message {
    struct str key, value, headers;
    bool has_version;
};

static status decode(struct format_decoder *decoder, const struct message *m, struct arena *arena,
                     struct diag *diag, struct format_record *out)
{
    return m->has_version
               ? format_decode_version(decoder, m->key, m->value, STR("topic"), 0, arena, diag, out)
               : format_decode(decoder, m->key, m->value, m->headers, arena, diag, out);
}

static void decode_twice(struct format_decoder *decoder, const struct message *message,
                         struct arena *arena)
{
    struct format_record once = {0}, again = {0};
    struct diag diag = {.count = 0};
    status result = decode(decoder, message, arena, &diag, &once);
    ASSERT(is_ok(result) || ((result.code == STATUS_INVALID || result.code == STATUS_UNAVAILABLE) &&
                             diag.count > 0));
    ASSERT(str_is_utf8(str_from(diag_message(&diag, result.code))));
    ASSERT(decode(decoder, message, arena, NULL, &again).code == result.code);
    ASSERT(once.action == again.action && once.type == again.type);
    ASSERT(json_equal(once.row, again.row) && json_equal(once.key, again.key));
    ASSERT(!is_ok(result) || once.action == FORMAT_SKIP || once.action == FORMAT_TRUNCATE ||
           json_is(once.row, JSON_OBJECT));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t kind = 0;
    while (size > 0 && kind < COUNTOF(kinds) && kinds[kind].letter != (data[0] | 0x20))
        kind++;
    if (size == 0 || kind == COUNTOF(kinds))
        return 0;
    struct str rest = {(const char *)data + 1, size - 1};
    struct one_schema registry = {{get}, kinds[kind].schema_type, next_part(&rest)};
    struct pipeline_definition definition = {
        .format = kinds[kind].format, .csv_delimiter = ',', .registry_api = kinds[kind].api};
    struct format_decoder *decoder = NULL;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 30);
    if (definition.format == PIPELINE_CSV)
        definition.csv_columns = parsed(&arena, STR("[\"id\",\"b\",\"c\"]"));
    if (kinds[kind].letter == 'k')
        definition.key_format =
            (enum pipeline_key_format)(registry.text.size % (PIPELINE_KEY_UUID + 1));
    if (data[0] < 'a')
        definition.key = parsed(&arena, STR("[\"id\"]"));
    if (size % 3 == 0)
        ASSERT(
            is_ok(pipeline_rules_read(parsed(&arena, str_from(rules)), &arena, NULL, &definition)));
    ASSERT(is_ok(format_create(&definition, &registry.base, NULL, &decoder)));
    struct str key = next_part(&rest);
    struct str value = next_part(&rest);
    decode_twice(decoder, &(struct message){key, value, rest, kinds[kind].letter == 'b'}, &arena);
    format_destroy(decoder);
    arena_deinit(&arena);
    return 0;
}
