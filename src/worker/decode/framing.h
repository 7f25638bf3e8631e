/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * framing.h - finds the id of the schema of a key or a value: before its bytes, or in a header.
 */
#include "base/uuid.h"
#include "state/pipelines/definition.h"

enum schema_id_kind {
    ID_NONE,
    ID_NUMBER,  /* Confluent's */
    ID_GUID,    /* Confluent's */
    ID_GLOBAL,  /* Apicurio's id of a version */
    ID_CONTENT, /* Apicurio's id of a text */
    ID_VERSION, /* Glue's */
    ID_OF_TOPIC /* Pulsar's version of a topic's schema */
};
struct schema_id {
    enum schema_id_kind kind;
    uint64_t number;
    struct uuid uuid;
    struct str topic; /* borrowed until the schema is found */
};
struct frame {
    struct schema_id id;
    struct str payload;
    /* With the id in a header, Protobuf's message is named there too: by Confluent's indexes, or by
     * its name. */
    bool is_in_header;
    struct str message;
};
struct framing {
    const struct pipeline_definition *definition;
    const struct json *headers; /* as format_decode takes them; may be NULL */
    struct arena *scratch;
    struct diag *diag;
};

/* Bytes without an id give ID_NONE, and are the payload. INVALID, NOMEM. */
status framing_read(const struct framing *framing, bool is_key, struct str bytes,
                    struct frame *out);
/* INVALID, with the reason why bytes that need an id have none. */
status framing_refuse(const struct framing *framing, struct str bytes);
/* Whether "registry" is the URL of version 2 of Apicurio's API. */
bool framing_is_apicurio_2(const struct pipeline_definition *definition);
