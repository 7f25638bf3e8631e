/* SPDX-License-Identifier: Apache-2.0 */
/*
 * documents.c - what a draft has gathered, as a commit or as a metadata file.
 */
#include "table/foreign/draft.h"

#include <inttypes.h>

enum { TEXT_BYTES_MAX = 512 << 20 };

status foreign_draft_write_commit(const struct foreign_draft *draft, const struct table *table,
                                  struct str *out)
{
    struct buf body;
    TRY(buf_finish(&draft->updates, "a commit", draft->diag));
    TRY(buf_finish(&draft->own_updates, "a commit", draft->diag));
    buf_init(&body, draft->arena, TEXT_BYTES_MAX);
    buf_str(&body, STR("{\"requirements\":[{\"type\":\"assert-table-uuid\",\"uuid\":"));
    json_write_string(&body, table->uuid);
    buf_printf(&body,
               "},{\"type\":\"assert-current-schema-id\",\"current-schema-id\":%d},"
               "{\"type\":\"assert-ref-snapshot-id\",\"ref\":\"main\",\"snapshot-id\":",
               schema_id(table->schema));
    if (table->current == NULL)
        buf_str(&body, STR("null"));
    else
        buf_i64(&body, table->current->id);
    buf_str(&body, STR("}],\"updates\":["));
    buf_str(&body, str_from_pos(buf_view(&draft->own_updates), 1));
    buf_str(&body, buf_view(&draft->updates));
    buf_str(&body, STR("]}"));
    *out = buf_view(&body);
    return buf_finish(&body, "a commit", draft->diag);
}

void foreign_update_property(const char *name, struct str value, struct buf *updates)
{
    buf_printf(updates, ",{\"action\":\"set-properties\",\"updates\":{\"%s\":", name);
    json_write_string(updates, value);
    buf_str(updates, STR("}}"));
}

status foreign_mapping_of(const struct table *table, struct arena *arena, struct diag *diag,
                          const struct json **out)
{
    struct str text = table_property(table, NAME_MAPPING_PROPERTY);
    *out = NULL;
    if (text.size == 0)
        return OK;
    return foreign_blame(json_parse_document(arena, text, diag, out), STR(NAME_MAPPING_PROPERTY),
                         diag);
}
static void write_text(struct buf *out, const char *before, struct str text)
{
    buf_str(out, str_from(before));
    json_write_string(out, text);
}

void foreign_write_property(struct buf *out, struct str name, struct str value)
{
    write_text(out, ",", name);
    write_text(out, ":", value);
}

static status write_properties(const struct foreign_draft *draft, const struct buf *own,
                               struct buf *out)
{
    struct buf mapping;
    TRY(buf_finish(own, "the properties of a table", draft->diag));
    buf_init(&mapping, draft->arena, TEXT_BYTES_MAX);
    json_write(&mapping, draft->mapping);
    buf_str(out, STR(",\"properties\":{\"write.parquet.compression-codec\":\"zstd\""));
    foreign_write_property(out, STR("write.metadata.path"),
                           table_property(&draft->table, "write.metadata.path"));
    foreign_write_property(out, STR(NAME_MAPPING_PROPERTY), buf_view(&mapping));
    foreign_choices_write(draft->table.properties, out);
    buf_str(out, buf_view(own));
    buf_byte(out, '}');
    return buf_finish(&mapping, "a name mapping", draft->diag);
}

static status write_history(const struct foreign_draft *draft, struct buf *out)
{
    const struct table_snapshot *current = draft->table.current;
    const struct json *snapshots, *one;
    const char *comma = "";
    struct buf list;
    buf_init(&list, draft->arena, TEXT_BYTES_MAX);
    buf_printf(&list, "[%.*s]", STR_ARG(str_from_pos(buf_view(&draft->snapshots), 1)));
    TRY(buf_finish(&draft->snapshots, "the snapshots of a table", draft->diag));
    TRY(json_parse_buf(&list, draft->diag, &snapshots));
    if (current != NULL)
        buf_printf(out,
                   ",\"current-snapshot-id\":%" PRId64
                   ",\"refs\":{\"main\":{\"type\":\"branch\",\"snapshot-id\":%" PRId64 "}}",
                   current->id, current->id);
    buf_printf(out, ",\"snapshots\":%.*s,\"snapshot-log\":[", STR_ARG(buf_view(&list)));
    for (struct json_iter iter = json_iter(snapshots); json_next(&iter, NULL, &one); comma = ",")
        buf_printf(out, "%s{\"timestamp-ms\":%" PRId64 ",\"snapshot-id\":%" PRId64 "}", comma,
                   json_i64_or(one, "timestamp-ms", 0), json_i64_or(one, "snapshot-id", 0));
    buf_byte(out, ']');
    return OK;
}

static status write_table(const struct foreign_draft *draft, const struct buf *properties,
                          bool with_history, struct str *out_text)
{
    const struct table *table = &draft->table;
    struct buf out;
    buf_init(&out, draft->arena, TEXT_BYTES_MAX);
    buf_printf(
        &out,
        "{\"format-version\":%d,\"last-sequence-number\":%" PRId64 ",\"last-updated-ms\":%" PRId64
        ",\"last-column-id\":%d,\"current-schema-id\":%d,\"default-spec-id\":%d,"
        "\"last-partition-id\":%d,\"default-sort-order-id\":0,"
        "\"sort-orders\":[{\"order-id\":0,\"fields\":[]}]",
        table->format_version, table->last_sequence_number, draft->store->now_ms,
        table->last_column_id, schema_id(table->schema), table->spec->id, table->last_partition_id);
    if (table->format_version >= 3)
        buf_printf(&out, ",\"next-row-id\":%" PRId64, table->next_row_id);
    write_text(&out, ",\"table-uuid\":", table->uuid);
    write_text(&out, ",\"location\":", table->location);
    buf_str(&out, STR(",\"schemas\":"));
    json_write(&out, table->schemas);
    for (size_t i = 0; i < table->spec_count; i++) {
        buf_str(&out, i == 0 ? STR(",\"partition-specs\":[") : STR(","));
        json_write(&out, table->specs[i].json);
    }
    buf_byte(&out, ']');
    TRY(write_properties(draft, properties, &out));
    if (with_history)
        TRY(write_history(draft, &out));
    buf_byte(&out, '}');
    *out_text = buf_view(&out);
    return buf_finish(&out, "the metadata of a table", draft->diag);
}

status foreign_draft_write_definition(const struct foreign_draft *draft, struct str *out)
{
    struct buf none;
    buf_init(&none, draft->arena, 0);
    return write_table(draft, &none, false, out);
}

status foreign_draft_write_metadata(const struct foreign_draft *draft, const struct buf *properties,
                                    struct str *out_location)
{
    const struct table *table = &draft->table;
    struct str text;
    TRY(write_table(draft, properties, true, &text));
    *out_location =
        arena_printf(draft->arena, "%.*s/00000-%.*s.metadata.json",
                     STR_ARG(table_property(table, "write.metadata.path")), STR_ARG(table->uuid));
    return foreign_put(draft->store, *out_location, text, draft->diag);
}
