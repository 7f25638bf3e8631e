/* SPDX-License-Identifier: Apache-2.0 */
/*
 * message.c - the parts of a message.
 *
 * The C interface gives keys, properties and the version of a schema as C strings. That cuts them
 * at a zero byte, so a delete could name another row. So they are read through the C++ class. The
 * names of its methods promise libstdc++'s ABI of C++11, whose two forms are below.
 */
#include "io/pulsar/pulsar_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum { VERSION_BYTES = 8 };

struct pulsar_string { /* std::string */
    const char *data;
    size_t size;
    char room[16];
};
struct pulsar_node { /* of a std::map of strings */
    int color;
    const struct pulsar_node *parent, *left, *right;
    struct pulsar_string name, value;
};
struct pulsar_map {
    void *order;
    int color;
    const struct pulsar_node *root, *first, *last;
    size_t count;
};

/* A pulsar_message_t has a builder, which is one shared pointer, and then the Message. */
static const void *object_of(const void *message)
{
    return (const char *)message + 2 * sizeof(void *);
}

static struct str text_of(const struct pulsar_string *string)
{
    return (struct str){string->data, string->size};
}

bool pulsar__open_message(const struct pulsar *pulsar, void *message, struct source_message *out)
{
    const struct pulsar_library *call = &pulsar->call;
    struct str key = text_of(call->key_of(object_of(message)));
    out->time_ms = (int64_t)u64_min(call->message_get_publish_timestamp(message), INT64_MAX);
    out->value = (struct str){call->message_get_data(message), call->message_get_length(message)};
    if (out->value.size == 0)
        out->value.data = pulsar->options.empty_is_null ? NULL : "";
    if (call->message_has_partition_key(message))
        out->key = key;
    if (call->message_has_schema_version(message)) {
        struct str version = text_of(call->schema_version_of(object_of(message)));
        out->label.has_schema = version.size == VERSION_BYTES; /* raw bytes may have an empty one */
        for (size_t i = 0; i < version.size; i++)
            out->label.schema_version = out->label.schema_version << 8 | (uint8_t)version.data[i];
    }
    return key.data == call->message_get_partitionKey(message);
}

/* --- headers --- */

/* The node must not be the last. */
static const struct pulsar_node *next_node(const struct pulsar_node *node)
{
    if (node->right == NULL) {
        while (node == node->parent->right)
            node = node->parent;
        return node->parent;
    }
    for (node = node->right; node->left != NULL;)
        node = node->left;
    return node;
}

static const struct pulsar_node *property_at(struct pulsar_lent *lent, const struct pulsar_map *map,
                                             size_t index)
{
    if (lent->property == NULL || lent->property_index > index) {
        lent->property = map->first;
        lent->property_index = 0;
    }
    for (; lent->property_index < index; lent->property_index++)
        lent->property = next_node(lent->property);
    return lent->property;
}

static struct str number_text(struct pulsar_lent *lent, uint64_t number)
{
    (void)snprintf(lent->text, sizeof(lent->text), "%" PRIu64, number);
    return str_from(lent->text);
}

/* The producer's properties, and then what the broker says. */
bool pulsar__header(const struct source_message *message, size_t index, struct str *out_name,
                    struct str *out_value)
{
    const struct pulsar_library *call = &((const struct pulsar *)message->source)->call;
    struct pulsar_lent *lent = (struct pulsar_lent *)(uintptr_t)message->native;
    const struct source_position *at = &message->at;
    const struct pulsar_map *map =
        lent->message == NULL ? NULL : call->properties_of(object_of(lent->message));
    uint64_t event_ms =
        lent->message == NULL ? 0 : call->message_get_event_timestamp(lent->message);
    size_t count = map == NULL ? 0 : map->count;
    if (index < count) {
        const struct pulsar_node *property = property_at(lent, map, index);
        *out_name = text_of(&property->name);
        *out_value = text_of(&property->value);
    } else if (index == count++) {
        (void)snprintf(lent->text, sizeof(lent->text), "%" PRId64 ":%" PRId64 ":%" PRId32,
                       at->ledger, at->entry, at->index);
        *out_name = STR(SOURCE_ID_HEADER);
        *out_value = str_from(lent->text);
    } else if (message->label.has_schema && index == count++) {
        *out_name = STR(SOURCE_SCHEMA_HEADER);
        *out_value = number_text(lent, message->label.schema_version);
    } else if (event_ms > 0 && index == count++) {
        *out_name = STR("pulsar.event-time-ms");
        *out_value = number_text(lent, event_ms);
    } else {
        *out_name = STR(SOURCE_UNREADABLE_HEADER);
        *out_value = message->label.unreadable;
        return out_value->size > 0 && index == count;
    }
    return true;
}
