/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_label.c - what Pulsar has said about a message, kept in the headers of a rejected one.
 *
 * A message names its schema by a number. After a topic's schemas were deleted, that number can
 * mean another schema. So a rejected message gets a hash of its schema, which a replay compares.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>

#define HASH_HEADER "pulsar.schema-hash"

status ingest__label(const struct ingest *ingest, const struct ingest_message *message,
                     struct arena *arena, struct diag *diag, struct source_label *out)
{
    const struct json *headers = NULL, *header;
    *out = message->live != NULL ? message->label : (struct source_label){.has_schema = false};
    if (message->live != NULL || !ingest->definition.is_pulsar || message->headers.size == 0)
        return OK;
    TRY(json_parse_document(arena, message->headers, diag, &headers));
    for (struct json_iter iter = json_iter(headers); json_next(&iter, NULL, &header);) {
        struct str name = STR(""), value = STR("");
        (void)json_as_str(json_get(header, "key"), &name);
        (void)json_as_str(json_get(header, "value"), &value);
        if (str_is(name, SOURCE_ID_HEADER)) /* those before it are the producer's */
            *out = (struct source_label){.has_schema = false};
        else if (str_is(name, SOURCE_SCHEMA_HEADER))
            out->has_schema = str_to_u64(value, &out->schema_version);
        else if (str_is(name, HASH_HEADER))
            out->has_schema_hash = str_to_u64(value, &out->schema_hash);
        else if (str_is(name, SOURCE_UNREADABLE_HEADER))
            out->unreadable = value;
    }
    return OK;
}

/* The hash is stored, so it must stay as it is. It leaves the schema's time out: the same schema
 * may be made again. */
static status hash_answer(struct str body, struct arena *arena, struct diag *diag, uint64_t *out)
{
    static const char *const parts[] = {"type", "data", "properties"};
    const struct json *answer;
    struct buf text;
    if (!is_ok(json_parse_document(arena, body, NULL, &answer)))
        return FAIL(diag, UNAVAILABLE, "Pulsar's answer about a schema is no JSON");
    buf_init(&text, arena, SIZE_MAX);
    for (size_t i = 0; i < COUNTOF(parts); i++)
        if (json_get(answer, parts[i]) != NULL)
            json_write(&text, json_get(answer, parts[i]));
    *out = hash128(buf_view(&text), 0).low;
    return buf_finish(&text, "a schema", diag);
}

/* 0: the topic has no schema of that version. */
static status find_hash(struct ingest *ingest, struct str topic, uint64_t version,
                        struct arena *arena, struct diag *diag, uint64_t *out)
{
    struct str path = arena_printf(arena, "%.*s/schema/%" PRIu64, STR_ARG(topic), version), body;
    if (path.data == NULL)
        return ingest__no_memory(diag);
    uint64_t of = hash128(path, 0).low;
    struct ingest_schema_hash *known = &ingest->schema_hashes[of % COUNTOF(ingest->schema_hashes)];
    *out = 0;
    if (known->of != of) {
        status asked = ingest->source->ops->get_schema(ingest->source, path, arena, diag, &body);
        if (asked.code == STATUS_NOT_FOUND) {
            diag_reset(diag);
            return OK;
        }
        TRY(asked);
        TRY(hash_answer(body, arena, diag, out));
        *known = (struct ingest_schema_hash){of, *out};
    }
    *out = known->hash;
    return OK;
}

status ingest__note_schema(struct ingest *ingest, struct ingest_message *kept, struct diag *diag)
{
    struct source_label label;
    uint64_t hash;
    TRY(ingest__label(ingest, kept, &ingest->scrap, diag, &label));
    if (!label.has_schema || label.has_schema_hash)
        return OK;
    TRY(find_hash(ingest, kept->topic, label.schema_version, &ingest->scrap, diag, &hash));
    struct str list = str_trim(kept->headers);
    kept->headers = arena_printf(&ingest->scrap,
                                 "%.*s,{\"key\":\"" HASH_HEADER "\",\"value\":\"%" PRIu64 "\"}]",
                                 STR_ARG(((struct str){list.data, list.size - 1})), hash);
    return kept->headers.data == NULL ? ingest__no_memory(diag) : OK;
}

status ingest__check_schema(struct ingest *ingest, struct str topic,
                            const struct source_label *label, struct arena *arena,
                            struct diag *diag)
{
    uint64_t hash;
    TRY(find_hash(ingest, topic, label->schema_version, arena, diag, &hash));
    if (hash == 0) /* the decoder may still have another one of that version */
        return FAIL(diag, INVALID, "the topic has no schema of version %" PRIu64,
                    label->schema_version);
    if (hash == label->schema_hash)
        return OK;
    return FAIL(diag, INVALID,
                "the topic's schemas were recreated, and version %" PRIu64 " is not the one that "
                "it had when the message was rejected; send the message again",
                label->schema_version);
}
