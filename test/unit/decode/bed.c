/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bed.c - the decoder of a test.
 */
#include "bed.h"

static status get(struct format_registry *self, struct str path, struct arena *arena,
                  struct diag *diag, struct str *out_body)
{
    struct bed *bed = CONTAINER_OF(self, struct bed, registry);
    const struct json *answer = json_get_str(bed->answers, path);
    struct buf body;
    bed->asked++;
    if (bed->failure != STATUS_OK)
        return diag_fail(diag, bed->failure, __FILE__, __LINE__, "the registry is down");
    if (answer == NULL && bed->any_answer.data == NULL)
        return FAIL(diag, NOT_FOUND, "the registry lacks %.*s", STR_ARG(path));
    buf_init(&body, arena, 8 << 20);
    if (json_as_str(answer, out_body))
        return OK;
    if (answer != NULL)
        json_write(&body, answer);
    else
        buf_str(&body, bed->any_answer);
    *out_body = buf_view(&body);
    return buf_finish(&body, "an answer", diag);
}

int bed_setup(void **state)
{
    struct bed *bed = mem_zalloc(sizeof(*bed));
    if (bed == NULL)
        return -1;
    bed->registry.get = get;
    arena_init(&bed->arena, allocator_heap(), 1 << 30);
    *state = bed;
    return 0;
}

int bed_teardown(void **state)
{
    struct bed *bed = *state;
    format_destroy(bed->decoder);
    arena_deinit(&bed->arena);
    mem_free(bed);
    return 0;
}

struct str bed_text(struct bed *bed, const char *text)
{
    struct buf out;
    buf_init(&out, &bed->arena, SIZE_MAX);
    for (; *text != '\0'; text++)
        buf_byte(&out, *text == '\'' ? '"' : *text);
    return buf_view(&out);
}

const struct json *bed_json(struct bed *bed, struct str text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    limits.keeps_reals = true;
    if (!is_ok(json_parse(&bed->arena, text, &limits, NULL, &json)))
        fail_msg("not JSON: %.*s", STR_ARG(text));
    return json;
}

status bed_define(struct bed *bed, const struct json *members, struct allocator *allocator)
{
    static const char *const formats[] = {"json", "avro", "protobuf", "csv", "bytes", "debezium"};
    struct str format = STR(""), delimiter = STR(",");
    format_destroy(bed->decoder);
    bed->decoder = NULL;
    (void)json_as_str(json_get(members, "format"), &format);
    (void)json_as_str(json_get(members, "csv-delimiter"), &delimiter);
    bed->definition = (struct pipeline_definition){.key = json_get(members, "key"),
                                                   .csv_columns = json_get(members, "csv-columns"),
                                                   .csv_delimiter = delimiter.data[0]};
    for (size_t i = 0; i < COUNTOF(formats); i++)
        if (str_is(format, formats[i]))
            bed->definition.format = (enum pipeline_format)i;
    bool has_registry = bed->answers != NULL || bed->any_answer.data != NULL;
    return format_create_with(allocator, &bed->definition, has_registry ? &bed->registry : NULL,
                              NULL, &bed->decoder);
}

void bed_open(struct bed *bed, const char *members)
{
    assert_true(is_ok(bed_define(bed, bed_json(bed, bed_text(bed, members)), allocator_heap())));
}

void bed_open_schema(struct bed *bed, const char *format, const char *schema)
{
    struct buf answer;
    buf_init(&answer, &bed->arena, SIZE_MAX);
    buf_printf(&answer, "{\"schemaType\":\"%s\",\"schema\":",
               strcmp(format, "avro") == 0   ? "AVRO"
               : strcmp(format, "json") == 0 ? "JSON"
                                             : "PROTOBUF");
    json_write_string(&answer, bed_text(bed, schema));
    buf_byte(&answer, '}');
    bed->any_answer = buf_view(&answer);
    bed_open(bed, arena_printf(&bed->arena, "{'format':'%s'}", format).data);
}

status bed_decode(struct bed *bed, struct str key, struct str value)
{
    diag_reset(&bed->diag);
    return format_decode(bed->decoder, key, value, bed->headers, &bed->arena, &bed->diag,
                         &bed->record);
}

static const char *written(struct bed *bed, const struct json *json)
{
    struct buf out;
    buf_init(&out, &bed->arena, SIZE_MAX);
    if (json != NULL)
        json_write(&out, json);
    return arena_copy(&bed->arena, buf_view(&out)).data;
}

void bed_expect_json(struct bed *bed, const struct json *found, const struct json *expected)
{
    if (!json_equal(found, expected))
        assert_string_equal(written(bed, found), written(bed, expected));
}

void bed_expect(struct bed *bed, struct str key, struct str value, enum format_action action,
                const char *row)
{
    status result = bed_decode(bed, key, value);
    assert_string_equal(diag_message(&bed->diag, result.code), "success");
    assert_int_equal(bed->record.action, action);
    bed_expect_json(bed, bed->record.row, row == NULL ? NULL : bed_json(bed, bed_text(bed, row)));
}

void bed_expect_refusal(struct bed *bed, struct str key, struct str value, const char *words)
{
    status result = bed_decode(bed, key, value);
    if (strstr(diag_message(&bed->diag, result.code), words) == NULL)
        assert_string_equal(diag_message(&bed->diag, result.code), words);
    assert_int_equal(result.code, STATUS_INVALID);
}

static void write_type(const struct json *type, struct buf *out)
{
    struct json_iter iter = json_iter(json_get(type, "fields"));
    const struct json *field;
    struct str name;
    if (json_as_str(type, &name)) {
        buf_str(out, name);
    } else if (iter.left > 0) {
        for (char before = '{'; json_next(&iter, NULL, &field); before = ',') {
            assert_true(json_as_str(json_get(field, "name"), &name));
            buf_printf(out, "%c%.*s:", before, STR_ARG(name));
            write_type(json_get(field, "type"), out);
        }
        buf_byte(out, '}');
    } else if (type != NULL) {
        bool is_map = json_as_str(json_get(type, "key"), &name);
        if (is_map)
            buf_printf(out, "map<%.*s,", STR_ARG(name));
        else
            buf_str(out, STR("list<"));
        write_type(json_get(type, is_map ? "value" : "element"), out);
        buf_byte(out, '>');
    }
}

const char *bed_type(struct bed *bed)
{
    struct buf out;
    buf_init(&out, &bed->arena, SIZE_MAX);
    write_type(bed->record.type, &out);
    return arena_copy(&bed->arena, buf_view(&out)).data;
}
