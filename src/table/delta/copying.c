/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copying.c - rewrites the actions of a Delta log for a copy of its table.
 */
#include "table/delta/copying.h"

#include "table/delta/vector.h"

#include <inttypes.h>

enum { KEPT_BYTES = 1 << 20 };

struct rewrite {
    struct delta_copying *copying;
    struct arena *arena;
    struct diag *diag;
};

/* The member keeps its position, so that a copy of the copy has the same bytes. */
static status replace(const struct rewrite *self, struct str name, const struct buf *value,
                      const struct json **in_object)
{
    const struct json *member;
    struct json_writer w;
    struct str key;
    struct buf text;
    TRY(buf_finish(value, "an action of a Delta log", self->diag));
    buf_init(&text, self->arena, 2 * (size_t)DELTA_ACTION_BYTES_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    for (struct json_iter iter = json_iter(*in_object); json_next(&iter, &key, &member);) {
        jw_key_str(&w, key);
        if (str_eq(key, name))
            jw_raw(&w, buf_view(value));
        else
            jw_value(&w, member);
    }
    jw_end(&w);
    return json_parse_buf(&text, self->diag, in_object);
}

static struct buf new_value(const struct rewrite *self)
{
    struct buf value;
    buf_init(&value, self->arena, DELTA_ACTION_BYTES_MAX);
    return value;
}

static status replace_json(const struct rewrite *self, struct str name, const struct json *member,
                           const struct json **in_object)
{
    struct buf value = new_value(self);
    if (member == json_get_str(*in_object, name))
        return OK;
    json_write(&value, member);
    return replace(self, name, &value, in_object);
}

/* The member `name` of the object names the file `key`. */
static status move_file(const struct rewrite *self, struct str key, bool is_relative,
                        struct str name, const struct json **in_object)
{
    struct delta_copying *copying = self->copying;
    struct str location = foreign_location_of_key(copying->from, key, self->arena), place;
    if (location.data == NULL)
        return NO_MEMORY(self->diag);
    if (key.size == 0 || str_find(key, '\0') >= 0 || !str_is_utf8(key))
        return FAIL(self->diag, ILLEGAL_ARGUMENT, "an action has no valid path");
    TRY(copying->place(copying, location, self->arena, self->diag, &place));
    if (!is_relative) {
        struct buf value = new_value(self);
        delta_write_path(&value, place);
        return replace(self, name, &value, in_object);
    }
    struct str reached = foreign_location_of_key(copying->to, key, self->arena);
    if (reached.data == NULL)
        return NO_MEMORY(self->diag);
    if (str_eq(reached, place))
        return OK;
    return FAIL(self->diag, UNSUPPORTED,
                "the Delta log has the relative path %.*s, which would not lead to that file in "
                "the copy. If the table has moved since the first run, make a new copy",
                STR_ARG(str_cut(key, 300)));
}

static status copy_file_action(const struct rewrite *self, const struct json **in_body)
{
    const struct json *vector = json_get(*in_body, "deletionVector");
    struct str from = self->copying->from, path = json_text(*in_body, "path"), key;
    TRY(move_file(self, delta_key_of_path(from, path, self->arena), foreign_key_is_inside(path),
                  STR("path"), in_body));
    if (json_is_null(vector))
        return OK;
    TRY(delta_vector_file(from, vector, self->arena, self->diag, &key));
    if (key.size == 0)
        return OK;
    bool is_relative = !str_is(json_text(vector, "storageType"), "p") ||
                       foreign_key_is_inside(json_text(vector, "pathOrInlineDv"));
    TRY(move_file(self, key, is_relative, STR("pathOrInlineDv"), &vector));
    return is_relative ? OK : replace_json(self, STR("deletionVector"), vector, in_body);
}

static status copy_metadata(const struct rewrite *self, const struct json **in_body)
{
    static const char *const names[] = {DELTA_TABLE_ID, DELTA_OWNER_ID};
    const struct json *configuration = json_get(*in_body, "configuration");
    struct buf uuid = new_value(self);
    json_write_string(&uuid, self->copying->to_uuid);
    for (size_t i = 0; i < COUNTOF(names); i++)
        if (str_eq_nocase(json_text(configuration, names[i]), self->copying->from_uuid))
            TRY(replace(self, str_from(names[i]), &uuid, &configuration));
    return replace_json(self, STR("configuration"), configuration, in_body);
}

status delta_copy_action(struct delta_copying *self, struct str name, const struct json *body,
                         struct arena *arena, struct diag *diag, const struct json **out)
{
    const struct rewrite rewrite = {self, arena, diag};
    bool is_file = str_is(name, "add") || str_is(name, "remove") || str_is(name, "cdc");
    ASSERT(self->from_uuid.size > 0 && self->to_uuid.size > 0);
    if (!json_is_null(body) && (is_file || str_is(name, "metaData")))
        TRY(is_file ? copy_file_action(&rewrite, &body) : copy_metadata(&rewrite, &body));
    *out = body;
    return OK;
}

static status copy_line(const struct rewrite *self, struct str line, struct buf *out)
{
    const struct json *read = NULL, *body;
    bool has_end = str_ends(line, STR("\n"));
    struct str name, text = str_trim(str_slice(line, 0, line.size - has_end));
    status parsed = text.size == 0 ? OK : json_parse_document(self->arena, text, self->diag, &read);
    /* Writers put anything there, and no reader needs it. */
    if (parsed.code == STATUS_INVALID && str_starts(text, STR("{\"commitInfo\":")))
        diag_reset(self->diag);
    else
        TRY(parsed);
    if (read != NULL && !json_is(read, JSON_OBJECT))
        return FAIL(self->diag, ILLEGAL_ARGUMENT, "a line is no JSON object");
    const struct json *made = read;
    for (struct json_iter iter = json_iter(read); json_next(&iter, &name, &body);) {
        const struct json *copied;
        TRY(delta_copy_action(self->copying, name, body, self->arena, self->diag, &copied));
        if (copied != body)
            TRY(replace_json(self, name, copied, &made));
    }
    if (made == read) {
        buf_str(out, line);
        return OK;
    }
    json_write(out, made);
    buf_str(out, has_end ? STR("\n") : STR(""));
    return OK;
}

status delta_copy_lines(struct delta_copying *self, struct str text, struct allocator *allocator,
                        struct diag *diag, struct buf *out)
{
    struct arena arena;
    const struct rewrite rewrite = {self, &arena, diag};
    status result = OK;
    arena_init(&arena, allocator, FOREIGN_ARENA_BYTES_MAX);
    while (text.size > 0 && is_ok(result)) {
        ptrdiff_t end = str_find(text, '\n');
        size_t size = end < 0 ? text.size : (size_t)end + 1;
        arena_rewind(&arena, KEPT_BYTES);
        result = copy_line(&rewrite, str_slice(text, 0, size), out);
        text = str_from_pos(text, size);
    }
    arena_deinit(&arena);
    TRY(result);
    return buf_finish(out, "a Delta commit", diag);
}

void delta_write_ending(const struct delta_state *state, int64_t timestamp_ms, struct buf *out)
{
    uint64_t features = delta_features_of(state->protocol) & ~DELTA_HAS(MANAGED);
    struct json_writer w;
    buf_str(out, STR("{\"commitInfo\":{"));
    if (delta_is_on(state, "delta.enableInCommitTimestamps"))
        buf_printf(out, "\"inCommitTimestamp\":%" PRId64 ",", timestamp_ms);
    buf_printf(out,
               "\"timestamp\":%" PRId64 ",\"operation\":\"SET TBLPROPERTIES\","
               "\"operationParameters\":{},\"engineInfo\":\"tarn\"}}\n{\"protocol\":",
               timestamp_ms);
    json_writer_init(&w, out);
    delta_protocol_write(features | DELTA_HAS(READ_ONLY) | DELTA_HAS(ENDED), &w);
    buf_str(out, STR("}\n"));
}

struct str delta_staged_sibling(struct str sibling, int64_t version, const char *ending,
                                struct arena *arena)
{
    int64_t ignored = 0;
    (void)delta_take_version(&sibling, &ignored);
    return arena_printf(arena, "%020" PRId64 "%.*s%s", version,
                        STR_ARG(str_cut(sibling, 1 + UUID_TEXT_SIZE)), ending);
}
