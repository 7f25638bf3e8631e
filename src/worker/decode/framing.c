/* SPDX-License-Identifier: Apache-2.0 */
/*
 * framing.c - how the serializers of three registries name a schema. Numbers are big-endian.
 *
 * Confluent  0 and an id of 4 bytes, or 1 and a GUID. The same may be in the header
 *            __value_schema_id or __key_schema_id, which is looked at first.
 * Apicurio   0 and an id of 8 or 4 bytes: a global id in version 2, that of the content in version
 *            3. Or 8 bytes in the header apicurio.value.globalId or apicurio.value.contentId.
 * Glue       3, then 0 or 5 (the rest is compressed by zlib), and the UUID of a version.
 *
 * No JSON text begins with one of these bytes.
 */
#include "worker/decode/framing.h"

#include "base/base64.h"
#include "base/gzip.h"
#include "worker/decode/row_text.h"

enum { MAGIC_NUMBER = 0, MAGIC_GUID = 1, MAGIC_GLUE = 3, GLUE_PLAIN = 0, GLUE_ZLIB = 5 };
enum { UUID_SIZE = sizeof(struct uuid), GLUE_SIZE = 2 + UUID_SIZE };

/* The last header of this name. data == NULL: there is none. */
static status find_header(const struct framing *f, const char *name, struct str *out)
{
    const struct json *header, *last = NULL;
    struct str text;
    *out = (struct str){NULL, 0};
    for (struct json_iter iter = json_iter(f->headers); json_next(&iter, NULL, &header);)
        if (json_as_str(json_get(header, "key"), &text) && str_is(text, name))
            last = header;
    if (json_as_str(json_get(last, "value-base64"), &text))
        return base64_decode(f->scratch, text, f->diag, out);
    (void)json_as_str(json_get(last, "value"), out);
    return OK;
}

static uint64_t number_of(struct str bytes)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes.size; i++)
        number = number << 8 | (unsigned char)bytes.data[i];
    return number;
}

static struct str take_number(struct str bytes, size_t size, enum schema_id_kind kind,
                              struct schema_id *out)
{
    *out = (struct schema_id){.kind = kind, .number = number_of(str_slice(bytes, 1, 1 + size))};
    return str_from_pos(bytes, 1 + size);
}

/* Returns what follows the id. */
static struct str take_confluents(struct str bytes, struct schema_id *out)
{
    if (bytes.size > 4 && bytes.data[0] == MAGIC_NUMBER)
        return take_number(bytes, 4, ID_NUMBER, out);
    if (bytes.size <= UUID_SIZE || bytes.data[0] != MAGIC_GUID)
        return bytes;
    out->kind = ID_GUID;
    memcpy(out->uuid.bytes, bytes.data + 1, UUID_SIZE);
    return str_from_pos(bytes, 1 + UUID_SIZE);
}

static status read_confluent(const struct framing *f, bool is_key, struct frame *out)
{
    const char *name = is_key ? "__key_schema_id" : "__value_schema_id";
    struct str header;
    TRY(find_header(f, name, &header));
    out->is_in_header = header.data != NULL;
    if (!out->is_in_header) {
        out->payload = take_confluents(out->payload, &out->id);
        return OK;
    }
    out->message = take_confluents(header, &out->id);
    if (out->id.kind == ID_NONE)
        return FAIL(f->diag, INVALID, "the header %s is not the id of a schema", name);
    return OK;
}

bool framing_is_apicurio_2(const struct pipeline_definition *definition)
{
    return str_ends(definition->registry, STR("/v2")) ||
           str_ends(definition->registry, STR("/v2/"));
}

static status read_apicurio(const struct framing *f, bool is_key, struct frame *out)
{
    struct str global, content, encoding, bytes = out->payload;
    TRY(find_header(f, is_key ? "apicurio.key.globalId" : "apicurio.value.globalId", &global));
    TRY(find_header(f, is_key ? "apicurio.key.contentId" : "apicurio.value.contentId", &content));
    TRY(find_header(f, is_key ? "apicurio.key.encoding" : "apicurio.value.encoding", &encoding));
    TRY(find_header(f, is_key ? "apicurio.key.msgType" : "apicurio.value.msgType", &out->message));
    if (str_is(encoding, "JSON"))
        return FAIL(f->diag, INVALID, "the message has Avro's JSON encoding, not the binary one");
    out->is_in_header = global.data != NULL || content.data != NULL;
    if (out->is_in_header) {
        struct str id = global.data != NULL ? global : content;
        out->id = (struct schema_id){global.data != NULL ? ID_GLOBAL : ID_CONTENT, number_of(id)};
        return id.size == 8 ? OK : FAIL(f->diag, INVALID, "the id in the header has not 8 bytes");
    }
    /* No id is 0, and none has reached 2^32. So four zeros begin an id of 8 bytes. */
    if (bytes.size > 4 && bytes.data[0] == MAGIC_NUMBER)
        out->payload =
            take_number(bytes, bytes.size > 8 && number_of(str_slice(bytes, 1, 5)) == 0 ? 8 : 4,
                        framing_is_apicurio_2(f->definition) ? ID_GLOBAL : ID_CONTENT, &out->id);
    return OK;
}

static bool is_glues(struct str bytes)
{
    return bytes.size >= GLUE_SIZE && bytes.data[0] == MAGIC_GLUE &&
           (bytes.data[1] == GLUE_PLAIN || bytes.data[1] == GLUE_ZLIB);
}

static status read_glue(const struct framing *f, struct frame *out)
{
    struct str bytes = out->payload;
    if (!is_glues(bytes))
        return OK;
    out->id.kind = ID_VERSION;
    memcpy(out->id.uuid.bytes, bytes.data + 2, UUID_SIZE);
    out->payload = str_from_pos(bytes, GLUE_SIZE);
    if (bytes.data[1] == GLUE_PLAIN)
        return OK;
    status result = gzip_inflate(out->payload, ROW_BYTES_MAX, f->scratch, NULL, &out->payload);
    if (result.code == STATUS_NOMEM)
        return FAIL(f->diag, NOMEM, "could not allocate a message");
    if (!is_ok(result))
        return FAIL(f->diag, INVALID, "the compressed message is damaged, or becomes too large");
    return OK;
}

status framing_read(const struct framing *framing, bool is_key, struct str bytes, struct frame *out)
{
    *out = (struct frame){.payload = bytes};
    switch (framing->definition->registry_api) {
    case PIPELINE_APICURIO: return read_apicurio(framing, is_key, out);
    case PIPELINE_GLUE: return read_glue(framing, out);
    case PIPELINE_IN_BROKER: return OK;
    case PIPELINE_CONFLUENT: break;
    }
    return read_confluent(framing, is_key, out);
}

status framing_refuse(const struct framing *framing, struct str bytes)
{
    struct str global, content;
    if (framing->definition->registry_api == PIPELINE_IN_BROKER)
        return FAIL(framing->diag, INVALID, "the message was sent without a schema of Pulsar");
    if (framing->definition->registry_api == PIPELINE_GLUE)
        return FAIL(framing->diag, INVALID,
                    "the message does not begin with the byte 3 and the id of a schema in Glue");
    TRY(find_header(framing, "apicurio.value.globalId", &global));
    TRY(find_header(framing, "apicurio.value.contentId", &content));
    if (is_glues(bytes) || global.data != NULL || content.data != NULL)
        return FAIL(framing->diag, INVALID,
                    "the message references its schema in another way; set \"registry-api\" to %s",
                    is_glues(bytes) ? "glue" : "apicurio");
    return FAIL(framing->diag, INVALID,
                "the message does not begin with a zero byte and the id of a schema, and no header "
                "has one");
}
