/* SPDX-License-Identifier: Apache-2.0 */
/*
 * format.c - from a message to a record.
 */
#include "formats/format.h"

#include "net/digest.h"

struct format_decoder {
    const struct pipeline_definition *definition;
    struct json_limits limits;
    struct arena arena;
    const struct json *bytes_type;
};

status format_create(const struct pipeline_definition *definition, struct format_registry *registry,
                     struct diag *diag, struct format_decoder **out)
{
    (void)registry;
    if (definition->format != PIPELINE_JSON && definition->format != PIPELINE_BYTES)
        return FAIL(diag, NOT_IMPLEMENTED, "cannot decode this format");
    struct format_decoder *d = mem_zalloc(sizeof(*d));
    if (d == NULL)
        return FAIL(diag, NOMEM, "could not allocate a decoder");
    d->definition = definition;
    d->limits = json_limits_request();
    arena_init(&d->arena, allocator_heap(), 1 << 20);
    status result = json_parse(&d->arena,
                               STR("{\"type\":\"struct\",\"fields\":[{\"id\":1,\"name\":\"value\","
                                   "\"required\":false,\"type\":\"binary\"}]}"),
                               &d->limits, diag, &d->bytes_type);
    if (is_ok(result))
        *out = d;
    else
        format_destroy(d);
    return result;
}

void format_destroy(struct format_decoder *decoder)
{
    if (decoder != NULL)
        arena_deinit(&decoder->arena);
    mem_free(decoder);
}

status format_decode(struct format_decoder *decoder, struct str key, struct str value,
                     struct arena *arena, struct diag *diag, struct format_record *out)
{
    struct format_record record = {.action = FORMAT_ROW};
    if (value.data == NULL && decoder->definition->key == NULL) {
        *out = (struct format_record){.action = FORMAT_SKIP};
        return OK;
    }
    if (value.data == NULL) {
        record.action = FORMAT_DELETE;
        value = key;
    } else if (decoder->definition->format == PIPELINE_BYTES) {
        struct str text = digest_base64(arena, value.data, value.size);
        value =
            text.data == NULL ? text : arena_printf(arena, "{\"value\":\"%.*s\"}", STR_ARG(text));
        if (value.data == NULL)
            return FAIL(diag, NOMEM, "could not allocate a row");
        record.type = decoder->bytes_type;
    }
    status result = json_parse(arena, value, &decoder->limits, diag, &record.row);
    if (!is_ok(result))
        return result.code == STATUS_TOO_LARGE ? (status){STATUS_INVALID} : result;
    if (!json_is(record.row, JSON_OBJECT))
        return FAIL(diag, INVALID, "the message is not a JSON object");
    *out = record;
    return OK;
}
