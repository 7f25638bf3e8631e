/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_columns.c - the parts of a message as columns: `_kafka_offset` and the like, and the
 * columns of the rejected table.
 */
#include "base/base64.h"
#include "worker/ingest/ingest_internal.h"

/* Bytes that are no UTF-8 are written in base64, under another key. */
static void write_bytes(struct json_writer *w, const char *key, const char *other_key,
                        struct str bytes, struct arena *arena)
{
    bool is_text = bytes.data == NULL || str_is_utf8(bytes);
    jw_key(w, is_text ? key : other_key);
    if (bytes.data == NULL)
        jw_null(w);
    else
        jw_str(w, is_text ? bytes : base64_encode(arena, bytes.data, bytes.size));
}

/* [{"key": "trace", "value": "a1"}]: Kafka's headers have an order, and may repeat a key. */
static status write_headers(const struct source_message *message, struct arena *arena,
                            struct diag *diag, struct str *out)
{
    struct str name, value;
    struct json_writer w;
    struct buf text;
    size_t count = 0;
    buf_init(&text, arena, SIZE_MAX);
    json_writer_init(&w, &text);
    for (; message->source->ops->header(message, count, &name, &value); count++) {
        if (count == 0)
            jw_array(&w);
        jw_object(&w);
        write_bytes(&w, "key", "key-base64", name, arena);
        write_bytes(&w, "value", "value-base64", value, arena);
        jw_end(&w);
    }
    if (count > 0)
        jw_end(&w);
    *out = count > 0 ? buf_view(&text) : (struct str){NULL, 0};
    return buf_finish(&text, "the headers of a message", diag);
}

struct ingest_message ingest__message_of(const struct ingest_partition *partition,
                                         const struct source_message *from)
{
    return (struct ingest_message){.topic = partition->topic->name,
                                   .partition = partition->number,
                                   .offset = from->at.offset,
                                   .time_ms = from->time_ms,
                                   .key = from->key,
                                   .value = from->value,
                                   .label = from->label,
                                   .source = partition->topic,
                                   .live = from};
}

status ingest__keep(const struct ingest_message *message, bool copies, struct arena *arena,
                    struct diag *diag, struct ingest_message *out)
{
    struct ingest_message kept = *message;
    struct str *const texts[] = {&kept.topic, &kept.key, &kept.value, &kept.headers};
    for (size_t i = 0; i < COUNTOF(texts) && copies; i++)
        if (texts[i]->data != NULL && (*texts[i] = arena_copy(arena, *texts[i])).data == NULL)
            return ingest__no_memory(diag);
    if (message->live != NULL)
        TRY(write_headers(message->live, arena, diag, &kept.headers));
    kept.live = NULL;
    *out = kept;
    return OK;
}

bool ingest__has_header(const struct ingest_message *message, struct str name)
{
    const struct source_message *live = message->live;
    struct str key, value;
    for (size_t i = 0; live != NULL && live->source->ops->header(live, i, &key, &value); i++)
        if (str_eq(key, name))
            return true;
    return message->headers.size > 0 &&
           memmem(message->headers.data, message->headers.size, name.data, name.size) != NULL;
}

static void add_number(struct ingest_extras *extras, struct str name, enum schema_type type,
                       bool is_null, int64_t value)
{
    extras->items[extras->count++] = (struct rows_extra){
        .name = name, .type = lake_type_simple(type), .is_null = is_null, .value.i64 = value};
}

static void add_bytes(struct ingest_extras *extras, struct str name, enum schema_type type,
                      struct str bytes)
{
    extras->items[extras->count++] = (struct rows_extra){.name = name,
                                                         .type = lake_type_simple(type),
                                                         .is_null = bytes.data == NULL,
                                                         .value.bytes = bytes};
}

void ingest__extras(const struct ingest_message *message, const bool *parts,
                    struct ingest_extras *out)
{
    bool has_time = message->time_ms >= 0 && message->time_ms <= INT64_MAX / 1000;
    out->count = 0;
    if (parts[PIPELINE_PART_TOPIC])
        add_bytes(out, STR("_kafka_topic"), SCHEMA_STRING, message->topic);
    if (parts[PIPELINE_PART_PARTITION])
        add_number(out, STR("_kafka_partition"), SCHEMA_INT, false, message->partition);
    if (parts[PIPELINE_PART_OFFSET])
        add_number(out, STR("_kafka_offset"), SCHEMA_LONG, false, message->offset);
    if (parts[PIPELINE_PART_TIMESTAMP])
        add_number(out, STR("_kafka_timestamp"), SCHEMA_TIMESTAMPTZ, !has_time,
                   has_time ? message->time_ms * 1000 : 0);
    if (parts[PIPELINE_PART_KEY])
        add_bytes(out, STR("_kafka_key"), SCHEMA_BINARY, message->key);
    if (parts[PIPELINE_PART_HEADERS])
        add_bytes(out, STR("_kafka_headers"), SCHEMA_STRING, message->headers);
}

void ingest__rejected_extras(const struct ingest_message *message, struct str pipeline,
                             struct str reason, int64_t now_ms, struct ingest_extras *out)
{
    static const bool all[PIPELINE_PARTS] = {true, true, true, true, true, true};
    ingest__extras(message, all, out);
    add_bytes(out, STR("_kafka_value"), SCHEMA_BINARY, message->value);
    add_bytes(out, STR("pipeline"), SCHEMA_STRING, pipeline);
    add_bytes(out, STR("reason"), SCHEMA_STRING, reason);
    add_number(out, STR("rejected_at"), SCHEMA_TIMESTAMPTZ, false, now_ms * 1000);
}

/* --- messages in the rejected table --- */

enum { TOPIC, PARTITION, OFFSET, TIME, KEY, HEADERS, VALUE, PIPELINE, REASON };
static const char *const stored_names[INGEST_STORED_COLUMNS] = {
    "_kafka_topic",     "_kafka_partition", "_kafka_offset",
    "_kafka_timestamp", "_kafka_key",       "_kafka_headers",
    "_kafka_value",     "pipeline",         "reason"};
const enum schema_type ingest__stored_types[INGEST_STORED_COLUMNS] = {
    SCHEMA_STRING, SCHEMA_INT,    SCHEMA_LONG,   SCHEMA_TIMESTAMPTZ, SCHEMA_BINARY,
    SCHEMA_STRING, SCHEMA_BINARY, SCHEMA_STRING, SCHEMA_STRING};

status ingest__stored_names(struct arena *arena, struct diag *diag, const struct json **out)
{
    const struct json_limits limits = json_limits_request();
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    for (size_t i = 0; i < INGEST_STORED_COLUMNS; i++)
        buf_printf(&text, "%c\"%s\"", i == 0 ? '[' : ',', stored_names[i]);
    buf_byte(&text, ']');
    TRY(buf_finish(&text, "the columns of the rejected table", diag));
    return json_parse(arena, buf_view(&text), &limits, diag, out);
}

status ingest__stored_fields(const struct schema *schema, struct diag *diag,
                             const struct schema_field **out)
{
    for (size_t i = 0; i < INGEST_STORED_COLUMNS; i++) {
        out[i] = schema_field_by_name(schema, str_from(stored_names[i]));
        if (out[i] == NULL || out[i]->type != ingest__stored_types[i])
            return FAIL(diag, UNSUPPORTED, "cannot replay: the rejected table lacks its column %s",
                        stored_names[i]);
    }
    return OK;
}

static struct str bytes_of(const struct engine_cell *cell)
{
    if (cell->is_null)
        return (struct str){NULL, 0};
    return cell->value.bytes.size == 0 ? STR("") : cell->value.bytes;
}

struct str ingest__stored_message(const struct engine_cell *cells, struct ingest_message *out)
{
    *out = (struct ingest_message){
        .topic = cells[TOPIC].is_null ? STR("") : bytes_of(&cells[TOPIC]),
        .partition = cells[PARTITION].is_null ? -1 : (int32_t)cells[PARTITION].value.i64,
        .offset = cells[OFFSET].is_null ? -1 : cells[OFFSET].value.i64,
        .time_ms = cells[TIME].is_null ? -1 : cells[TIME].value.i64 / 1000,
        .key = bytes_of(&cells[KEY]),
        .value = bytes_of(&cells[VALUE]),
        .headers = bytes_of(&cells[HEADERS])};
    return bytes_of(&cells[PIPELINE]);
}

struct str ingest__stored_reason(const struct engine_cell *cells)
{
    return bytes_of(&cells[REASON]);
}
