/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_json.c - writes a file as the REST protocol has it: REST OpenAPI, "ContentFile".
 *
 * Enums are in lower case, as Java clients from 1.11 on read them.
 */
#include "table/scan/entries.h"

static void write_lower(struct str text, struct buf *out)
{
    char *to = buf_reserve(out, text.size + 2);
    if (to == NULL)
        return;
    *to++ = '"';
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if (c >= 'A' && c <= 'Z')
            *to++ = (char)(c - 'A' + 'a');
        else if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'))
            *to++ = c;
    }
    *to++ = '"';
    out->size = (size_t)(to - out->data);
}

/* `name` is the text before the numbers: a comma, the name, a colon. */
static void write_numbers(struct str name, const struct avro_value *value, struct buf *out)
{
    struct avro_flat flat;
    struct avro_datum item;
    size_t width = 0;
    bool any = false;
    avro_flat_open(&flat, value);
    while (avro_flat_next(&flat, &item, 1, &width)) {
        if (width != 1 || item.kind != AVRO_DATUM_I64)
            continue;
        buf_str(out, any ? STR(",") : name);
        if (!any)
            buf_byte(out, '[');
        buf_i64(out, item.i64);
        any = true;
    }
    if (any)
        buf_byte(out, ']');
}

static void write_number(struct str name, bool has, int64_t value, struct buf *out)
{
    if (!has)
        return;
    buf_str(out, name);
    buf_i64(out, value);
}

void scan_file_write(const struct manifest_entry *entry, const struct scan_spec *spec,
                     const struct scan_slot *slots, struct buf *out)
{
    static const char *const contents[] = {"data", "position-deletes", "equality-deletes"};
    ASSERT((size_t)entry->content < COUNTOF(contents));
    buf_str(out, STR("{\"spec-id\":"));
    buf_i64(out, spec->id);
    buf_str(out, STR(",\"partition\":"));
    scan_tuple_write(spec, slots, out);
    buf_str(out, STR(",\"content\":\""));
    buf_str(out, str_from(contents[entry->content]));
    buf_str(out, STR("\",\"file-path\":"));
    json_write_string(out, entry->path);
    buf_str(out, STR(",\"file-format\":"));
    write_lower(entry->format, out);
    write_number(STR(",\"file-size-in-bytes\":"), true, entry->size_bytes, out);
    write_number(STR(",\"record-count\":"), true, entry->record_count, out);
    if (entry->key_metadata.data != NULL) {
        buf_str(out, STR(",\"key-metadata\":"));
        lake_hex_write(entry->key_metadata, out);
    }
    write_numbers(STR(",\"split-offsets\":"), &entry->split_offsets, out);
    write_number(STR(",\"sort-order-id\":"), entry->has_sort_order, entry->sort_order_id, out);
    write_numbers(STR(",\"equality-ids\":"), &entry->equality_ids, out);
    write_number(STR(",\"content-offset\":"), entry->has_content_offset, entry->content_offset,
                 out);
    write_number(STR(",\"content-size-in-bytes\":"), entry->has_content_size,
                 entry->content_size_bytes, out);
    if (entry->referenced_data_file.data != NULL) {
        buf_str(out, STR(",\"referenced-data-file\":"));
        json_write_string(out, entry->referenced_data_file);
    }
}
