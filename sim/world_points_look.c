/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_points_look.c - a picture of the warehouse, by the requests that a client would send.
 */
#include "sim/world_points_internal.h"

const struct catalog_options points_options = {.default_warehouse = {"lake", 4},
                                               .page_size_max = 100};

struct catalog_ident points_ident(size_t namespace, size_t name)
{
    static const struct str levels[POINTS_NAMESPACES] = {{"a", 1}, {"b", 1}};
    static const char *const names[] = {"t0", "t1", "t2", "v", ""};
    return (struct catalog_ident){&levels[namespace], 1, str_from(names[name])};
}

uint64_t points_hash_with(struct arena *arena, uint64_t hash, const struct json *value)
{
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    buf_u64(&text, hash);
    if (value != NULL)
        json_write(&text, value);
    return str_hash(buf_view(&text));
}

status points_read_metadata(struct catalog_context *context,
                            const struct catalog_response *response, const struct json **out)
{
    struct catalog_stream *stream;
    struct buf text;
    status result = OK;
    buf_init(&text, context->arena, SIZE_MAX);
    TRY(catalog_stream_open(context->view, context->arena, response, context->diag, &stream));
    for (bool is_end = false; !is_end && is_ok(result);) {
        char piece[4096];
        size_t size = 0;
        result = catalog_stream_fill(stream, piece, sizeof(piece), context->diag, &size, &is_end);
        buf_append(&text, piece, size);
    }
    catalog_stream_close(stream);
    TRY(result);
    TRY(json_parse_buf(&text, context->diag, out));
    *out = json_get(*out, "metadata");
    return OK;
}

static const struct json *current_of(const struct json *metadata, const char *list,
                                     const char *id_name, const char *current_name)
{
    const struct json *item;
    for (struct json_iter iter = json_iter(json_get(metadata, list));
         json_next(&iter, NULL, &item);)
        if (json_equal(json_get(item, id_name), json_get(metadata, current_name)))
            return item;
    return NULL;
}

static void describe(struct arena *arena, const struct json *metadata, struct points_object *out)
{
    static const char *const refs[POINTS_REFS] = {"main", "tag"};
    const struct json *item;
    struct str key;
    for (struct json_iter iter = json_iter(metadata); json_next(&iter, &key, &item);)
        if (!str_is(key, "snapshots") && !str_is(key, "snapshot-log") && !str_is(key, "refs") &&
            !str_is(key, "metadata-log"))
            out->rest = points_hash_with(arena, out->rest, item);
    for (size_t i = 0; i < POINTS_REFS; i++)
        out->refs[i] = json_u64_or(json_get(json_get(metadata, "refs"), refs[i]), "snapshot-id", 0);
    for (struct json_iter iter = json_iter(json_get(metadata, "snapshots"));
         json_next(&iter, NULL, &item);) {
        uint64_t id = json_u64_or(item, "snapshot-id", 0);
        ASSERT(id < POINTS_SNAPSHOTS_MAX);
        out->snapshots[id / 64] |= UINT64_C(1) << id % 64;
    }
    const struct json *schema = current_of(metadata, "schemas", "schema-id", "current-schema-id");
    const struct json *view = current_of(metadata, "versions", "version-id", "current-version-id");
    out->set = points_hash_with(arena, 0, json_get(json_get(metadata, "properties"), "p"));
    out->set = points_hash_with(arena, out->set, json_get(schema, "fields"));
    out->set = points_hash_with(arena, out->set, json_get(view, "representations"));
}

static status look_at_object(struct catalog_context *context, struct catalog_request request,
                             const struct points_object *like, struct points_object *out)
{
    struct catalog_response response;
    const struct json *metadata = NULL;
    status result = catalog_read(context, &request, &response);
    if (status_class_of(result.code) == CLASS_NOT_FOUND || result.code == STATUS_HISTORY_GONE) {
        out->is_gone = result.code == STATUS_HISTORY_GONE;
        return OK;
    }
    TRY(result);
    out->id = response.object_id;
    out->file = str_hash(response.metadata_location);
    ASSERT(out->id < POINTS_OBJECTS_MAX);
    if (like != NULL && like->id == out->id && like->file == out->file) {
        *out = *like;
        return OK;
    }
    TRY(points_read_metadata(context, &response, &metadata));
    describe(context->arena, metadata, out);
    return OK;
}

static status look_at_namespace(struct catalog_context *context, size_t number,
                                const struct points_namespace *like, struct points_namespace *out)
{
    struct catalog_request request = {CATALOG_NAMESPACE_LOAD,
                                      .ident = points_ident(number, POINTS_NAMES)};
    struct catalog_response response;
    const struct json *json;
    status result = catalog_read(context, &request, &response);
    if (result.code == STATUS_NO_SUCH_NAMESPACE || result.code == STATUS_NO_SUCH_WAREHOUSE)
        return OK;
    TRY(result);
    TRY(json_parse_document(context->arena, response.json, context->diag, &json));
    out->exists = true;
    out->property =
        points_hash_with(context->arena, 0, json_get(json_get(json, "properties"), "p"));
    for (int i = 0; i < 2; i++) {
        request.op = i == 0 ? CATALOG_TABLE_LIST : CATALOG_VIEW_LIST;
        TRY(catalog_read(context, &request, &response));
        out->lists = out->lists * 31 + str_hash(response.json);
    }
    for (size_t i = 0; i < POINTS_NAMES; i++) {
        request.op = i < POINTS_TABLES ? CATALOG_TABLE_LOAD : CATALOG_VIEW_LOAD;
        request.ident = points_ident(number, i);
        TRY(look_at_object(context, request, like == NULL ? NULL : &like->named[i],
                           &out->named[i]));
    }
    return OK;
}

void points_look(struct world *world, struct kv_reader *view, const struct points_picture *like,
                 struct points_picture *out)
{
    struct diag diag = {0};
    struct catalog_context context = {
        .view = view, .arena = &world->points->scratch, .options = &points_options, .diag = &diag};
    *out = (struct points_picture){0};
    for (size_t i = 0; i < POINTS_NAMESPACES; i++) {
        status result = look_at_namespace(&context, i, like == NULL ? NULL : &like->namespaces[i],
                                          &out->namespaces[i]);
        if (!is_ok(result))
            world_fail(world, "points-P1", "namespace %zu cannot be read: %s", i,
                       diag_message(&diag, result.code));
    }
}
