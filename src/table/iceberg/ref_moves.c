/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ref_moves.c - writes and checks the commit that sets branches and tags.
 */
#include "table/iceberg/ref_moves.h"

#include "table/schema/schema.h"

/* Iceberg counts the age of a ref from the time of its snapshot. */
static void write_update(const struct table_history *history, const struct ref_move *move,
                         uint64_t now_ms, struct json_writer *w)
{
    const char *const replaced[] = {"snapshot-id", "type",
                                    move->kept_ms > 0 ? "max-ref-age-ms" : NULL, NULL};
    uint64_t age_ms = now_ms - u64_min(json_u64_or(move->to->snapshot, "timestamp-ms", 0), now_ms);

    jw_object(w);
    jw_put_cstr(w, "action", "set-snapshot-ref");
    jw_put_str(w, "ref-name", move->ref);
    jw_put_cstr(w, "type", move->type);
    jw_put_i64(w, "snapshot-id", move->to->id);
    if (move->kept_ms > 0)
        jw_put_u64(w, "max-ref-age-ms", age_ms + u64_min(move->kept_ms, INT64_MAX - age_ms));
    (void)jw_members(w, json_get_str(json_get(history->metadata, "refs"), move->ref), replaced);
    jw_end(w);
}

void ref_moves_write(const struct table_history *history, const struct ref_move *moves,
                     size_t count, uint64_t now_ms, struct buf *out)
{
    struct json_writer w;

    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "requirements");
    jw_object(&w);
    jw_put_cstr(&w, "type", "assert-table-uuid");
    jw_put_str(&w, "uuid", json_text(history->metadata, "table-uuid"));
    jw_end(&w);
    for (size_t i = 0; i < count; i++) {
        const struct history_entry *before = table_history_of_ref(history, moves[i].ref);
        jw_object(&w);
        jw_put_cstr(&w, "type", "assert-ref-snapshot-id");
        jw_put_str(&w, "ref", moves[i].ref);
        if (before == NULL)
            jw_put_raw(&w, "snapshot-id", STR("null"));
        else
            jw_put_i64(&w, "snapshot-id", before->id);
        jw_end(&w);
    }
    jw_end(&w);
    jw_put_array(&w, "updates");
    for (size_t i = 0; i < count; i++)
        write_update(history, &moves[i], now_ms, &w);
    jw_end(&w);
    jw_end(&w);
}

/* *out is NULL if the table has no such schema. */
static status read_schema(const struct json *metadata, int64_t id, struct arena *arena,
                          struct diag *diag, struct schema **out)
{
    const struct json *each;
    *out = NULL;
    for (struct json_iter iter = json_iter(json_get(metadata, "schemas"));
         json_next(&iter, NULL, &each);)
        if (json_i64_or(each, "schema-id", -1) == id)
            return schema_parse(arena, each, diag, out);
    return OK;
}

status ref_moves_unsafe_column(const struct table_history *history, const struct history_entry *to,
                               struct arena *arena, struct diag *diag, struct str *out)
{
    struct schema *now, *then;
    int64_t id = json_i64_or(history->metadata, "current-schema-id", 0);

    *out = (struct str){NULL, 0};
    TRY(read_schema(history->metadata, id, arena, diag, &now));
    TRY(read_schema(history->metadata, json_i64_or(to->snapshot, "schema-id", id), arena, diag,
                    &then));
    for (size_t i = 0; now != NULL && then != NULL && i < schema_field_count(now); i++) {
        const struct schema_field *field = schema_field_at(now, i);
        const struct schema_field *old = schema_field_by_id(then, field->id);
        bool had_parent =
            field->parent_id < 0 || schema_field_by_id(then, field->parent_id) != NULL;
        bool may_lack = old != NULL
                            ? !old->required
                            : had_parent && json_is_null(json_get(field->json, "initial-default"));
        if (field->required && may_lack && out->data == NULL)
            *out = field->full_name;
    }
    return OK;
}
