/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_decode.c - decodes a message, and says which row it is about.
 *
 * A row's id is a hash of its topic or route and of its key's values as they were sent. It needs no
 * table, so a message that does not fit has one, too. It is never stored, so it follows the
 * definition.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>

enum { ROUTE_BYTES_MAX = 128 };

status ingest__unwrap(struct ingest *ingest, const struct ingest_message *message,
                      struct arena *arena, struct diag *diag, struct ingest_message *out_whole,
                      struct format_message *out)
{
    struct source_label label;
    *out_whole = *message;
    *out = (struct format_message){.key = message->key, .value = message->value};
    if (ingest__is_cleaned(message))
        return ingest__take_form(out_whole, arena, diag, &out->form);
    TRY(ingest__label(ingest, message, arena, diag, &label));
    if (label.unreadable.size > 0)
        return FAIL(diag, INVALID, "%.*s", STR_ARG(label.unreadable));
    if (ingest__needs_headers(ingest, message))
        TRY(ingest__keep(message, false, arena, diag, out_whole));
    out->headers = out_whole->headers;
    if (!label.has_schema || ingest->definition.registry_api != PIPELINE_IN_BROKER)
        return OK;
    out->topic = message->topic;
    out->version = label.schema_version;
    return label.has_schema_hash ? ingest__check_schema(ingest, message->topic, &label, arena, diag)
                                 : OK;
}

status ingest__decode(struct ingest *ingest, const struct ingest_message *message,
                      struct arena *arena, struct diag *diag, struct ingest_decoded *out)
{
    struct ingest_message whole;
    struct format_message sent;
    TRY(ingest__unwrap(ingest, message, arena, diag, &whole, &sent));
    TRY(format_decode_message(ingest->decoder, &sent, arena, diag, &out->record));
    ingest__extras(&whole, ingest->definition.parts, &out->extras);
    out->input = (struct rows_input){out->record.row, out->record.type, out->extras.items,
                                     out->extras.count};
    return OK;
}

status ingest__source_of(const struct ingest *ingest, const struct ingest_message *message,
                         const struct json *row, struct arena *arena, struct diag *diag,
                         struct str *out)
{
    struct str field = ingest->definition.route_by, table = ingest->definition.table;
    const struct json *value = field.size == 0 ? NULL : field_names_value(row, field);
    int64_t number;
    if (field.size == 0) {
        struct str mark = STR(PIPELINE_TOPIC_MARK);
        *out = memmem(table.data, table.size, mark.data, mark.size) ? message->topic : STR("");
    } else if (json_as_i64(value, &number)) {
        *out = arena_printf(arena, "%" PRId64, number);
    } else if (value == NULL && message->value.data == NULL) {
        return FAIL(diag, INVALID,
                    "the tombstone's key lacks the field %.*s, which chooses the table; send keys "
                    "that have it",
                    STR_ARG(field));
    } else if (!json_as_str(value, out) || out->size == 0 || out->size > ROUTE_BYTES_MAX) {
        return FAIL(diag, INVALID,
                    "the field %.*s chooses the table, so it must be a whole number or a text of 1 "
                    "to %d bytes%s",
                    STR_ARG(field), ROUTE_BYTES_MAX,
                    ingest__reads_events(ingest)
                        ? "; a delete of PostgreSQL has it only with REPLICA IDENTITY FULL"
                        : "");
    }
    return out->data == NULL ? ingest__no_memory(diag) : OK;
}

/* False: the column has no value. 1 and "1" are the same, as they are in a column. */
static bool write_value(const struct rows_input *input, struct str name, struct buf *out)
{
    const struct json *value = field_names_value(input->row, name);
    struct str text;
    for (size_t i = 0; i < input->extra_count; i++) {
        const struct rows_extra *extra = &input->extras[i];
        if (!field_names_alike(extra->name, name))
            continue;
        if (!extra->is_null)
            lake_value_key(extra->type, &extra->value, out);
        return !extra->is_null;
    }
    if (json_as_str(value, &text))
        buf_str(out, text);
    else if (!json_is_null(value))
        json_write(out, value);
    return !json_is_null(value);
}

/* The sum makes the order of the key's columns unimportant. */
status ingest__row_id(const struct ingest *ingest, const struct ingest_message *message,
                      const struct ingest_decoded *row, struct arena *arena, struct diag *diag,
                      struct ingest_id *out)
{
    const struct json *key = ingest->definition.key ? ingest->definition.key : row->record.key;
    struct hash128 sum = {0, 0};
    const struct json *column;
    struct str source, name;
    struct buf text;
    out->is_row = false;
    if (key == NULL || (row->record.action != FORMAT_ROW && row->record.action != FORMAT_DELETE))
        return OK;
    status routed = ingest__source_of(ingest, message, row->record.row, arena, NULL, &source);
    if (!is_ok(routed))
        return routed.code == STATUS_INVALID ? OK : ingest__no_memory(diag);
    buf_init(&text, arena, SIZE_MAX);
    for (struct json_iter iter = json_iter(key); json_next(&iter, NULL, &column);) {
        if (!json_as_str(column, &name))
            return OK;
        buf_clear(&text);
        buf_text(&text, source);
        buf_text(&text, name);
        if (!write_value(&row->input, name, &text))
            return OK;
        struct hash128 one = hash128(buf_view(&text), ingest->id_seed);
        sum = (struct hash128){sum.low + one.low, sum.high + one.high};
    }
    *out = (struct ingest_id){sum, true};
    return buf_finish(&text, "a key", diag);
}

/* INVALID becomes an id that is no row's. */
static status try_id(struct ingest *ingest, const struct ingest_message *message,
                     struct arena *arena, struct diag *diag, struct ingest_id *out)
{
    struct diag why = {.count = 0};
    struct ingest_decoded row;
    status result = ingest__decode(ingest, message, arena, &why, &row);
    if (is_ok(result))
        return ingest__row_id(ingest, message, &row, arena, diag, out);
    if (result.code == STATUS_INVALID)
        return OK;
    *diag = why;
    return result;
}

status ingest__identify(struct ingest *ingest, const struct ingest_message *message,
                        struct arena *arena, struct diag *diag, struct ingest_id *out)
{
    struct ingest_message delete = *message;
    *out = (struct ingest_id){.is_row = false};
    TRY(try_id(ingest, message, arena, diag, out));
    delete.value = ingest__reads_events(ingest) ? STR("{\"op\":\"d\"}") : (struct str){NULL, 0};
    if (!out->is_row && (message->key.data != NULL || ingest__is_cleaned(message)))
        TRY(try_id(ingest, &delete, arena, diag, out));
    if (out->is_row)
        return OK;
    const int64_t place[] = {message->partition, message->offset};
    out->hash = hash128((struct str){(const char *)place, sizeof place},
                        hash128(message->topic, ingest->id_seed).low);
    return OK;
}
