/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_standby_look.c - a picture of a warehouse, which can be compared with that of another one.
 */
#include "sim/world_standby_internal.h"

#include <inttypes.h>

struct str lake_name(size_t lake)
{
    return lake == 0 ? STR("lake") : STR("pond");
}

/* It has a namespace of its own, so that no client drops it or expires its snapshots. */
struct catalog_ident lake_stream_table(void)
{
    static const struct str namespace = {"p", 1};
    return (struct catalog_ident){&namespace, 1, STR("t")};
}

status lake_open(struct world *world, size_t lake, struct arena *arena, struct lake_sight *out)
{
    struct kv_reader *view = kv_overlay_reader(world->standby->rows);
    *out = (struct lake_sight){.catalog = {.view = view,
                                           .arena = arena,
                                           .stamp = world->stamp,
                                           .options = &points_options,
                                           .diag = &out->diag},
                               .jobs = {.view = view, .arena = arena, .diag = &out->diag},
                               .context = {&out->catalog, &out->jobs, &out->access}};
    out->context.identity = lake_name(lake);
    return catalog_warehouse_get(view, arena, lake_name(lake), &points_options, &out->diag,
                                 &out->context.warehouse);
}

/* The order of the members does not count. */
static uint64_t hash_members(struct arena *arena, const struct json *object,
                             const char *const *skipped)
{
    const struct json *item = NULL;
    struct str key;
    uint64_t hash = 1;
    for (struct json_iter iter = json_iter(object); json_next(&iter, &key, &item);) {
        const char *const *name = skipped;
        while (*name != NULL && !str_is(key, *name))
            name++;
        hash += *name == NULL ? points_hash_with(arena, str_hash(key), item) : 0;
    }
    return hash;
}

/* An id is given out once, so a snapshot must be the same wherever it appears. */
static void see_snapshot(struct world *world, const struct json *json, struct lake_object *object)
{
    static const char *const paths[] = {"manifest-list", NULL};
    const struct json *summary = json_get(json, "summary");
    uint64_t id = json_u64_or(json, "snapshot-id", 0);
    uint64_t hash = hash_members(&world->standby->scratch, json, paths);
    ASSERT(id < POINTS_SNAPSHOTS_MAX);
    struct lake_snapshot *known = &world->standby->snapshots[id];
    object->snapshots[id / 64] |= UINT64_C(1) << id % 64;
    if (known->hash != 0 && known->hash != hash)
        world_fail(world, "standby-R1", "the snapshot %" PRIu64 " differs from its original", id);
    *known = (struct lake_snapshot){hash, json_u64_or(json, "parent-snapshot-id", 0)};
    (void)str_to_u64(json_text(summary, "partition"), &known->partition);
    (void)str_to_u64(json_text(summary, "from"), &known->from);
    (void)str_to_u64(json_text(summary, "next"), &known->next);
}

/* The last two are left out because they never go back, also in a source that has lost commits. */
static void describe(struct world *world, const struct json *metadata, struct lake_object *out)
{
    static const char *const own[] = {
        "table-uuid", "location",     "last-updated-ms",      "metadata-log",   "refs", "schemas",
        "snapshots",  "snapshot-log", "last-sequence-number", "last-column-id", NULL};
    struct arena *arena = &world->standby->scratch;
    const struct json *refs = json_get(metadata, "refs"), *item = NULL;
    out->rest = hash_members(arena, metadata, own);
    out->schemas = points_hash_with(arena, 0, json_get(metadata, "schemas"));
    for (struct json_iter iter = json_iter(json_get(metadata, "schemas"));
         json_next(&iter, NULL, &item);)
        if (json_equal(json_get(item, "schema-id"), json_get(metadata, "current-schema-id")))
            out->rest = points_hash_with(arena, out->rest, item);
    out->log = points_hash_with(arena, 0, json_get(metadata, "snapshot-log"));
    out->head = json_u64_or(json_get(refs, "main"), "snapshot-id", 0);
    out->tag = json_u64_or(json_get(refs, "tag"), "snapshot-id", 0);
    for (struct json_iter iter = json_iter(json_get(metadata, "snapshots"));
         json_next(&iter, NULL, &item);)
        see_snapshot(world, item, out);
}

/* *out_found is false if the object or its namespace does not exist. */
static status read_if_there(struct lake_sight *sight, enum catalog_op op,
                            struct catalog_ident ident, struct catalog_response *out,
                            bool *out_found)
{
    const struct catalog_request request = {op, .warehouse = sight->context.identity,
                                            .ident = ident};
    status result = catalog_read(&sight->catalog, &request, out);
    *out_found = is_ok(result);
    if (status_class_of(result.code) != CLASS_NOT_FOUND)
        return result;
    diag_reset(&sight->diag);
    return OK;
}

static status look_at_object(struct world *world, struct lake_sight *sight, size_t place,
                             const struct lake_object *like, struct lake_object *out)
{
    bool is_view = place % POINTS_NAMES == POINTS_TABLES, found = false;
    struct catalog_ident ident = place == LAKE_STREAM
                                     ? lake_stream_table()
                                     : points_ident(place / POINTS_NAMES, place % POINTS_NAMES);
    struct catalog_response response;
    const struct json *metadata = NULL;
    TRY(read_if_there(sight, is_view ? CATALOG_VIEW_LOAD : CATALOG_TABLE_LOAD, ident, &response,
                      &found));
    if (!found)
        return OK;
    out->file = str_hash(response.metadata_location);
    if (out->file == like->file) {
        *out = *like;
        return OK;
    }
    TRY(points_read_metadata(&sight->catalog, &response, &metadata));
    describe(world, metadata, out);
    return OK;
}

static status look_at_names(struct lake_sight *sight, uint64_t *out)
{
    static const enum catalog_op ops[] = {CATALOG_NAMESPACE_LOAD, CATALOG_TABLE_LIST,
                                          CATALOG_VIEW_LIST};
    struct arena *arena = sight->catalog.arena;
    for (size_t i = 0; i < POINTS_NAMESPACES * COUNTOF(ops); i++) {
        enum catalog_op op = ops[i % COUNTOF(ops)];
        struct catalog_response response;
        const struct json *json = NULL;
        bool found = false;
        TRY(read_if_there(sight, op, points_ident(i / COUNTOF(ops), POINTS_NAMES), &response,
                          &found));
        if (found)
            TRY(json_parse_document(arena, response.json, &sight->diag, &json));
        if (op == CATALOG_NAMESPACE_LOAD) /* Its location differs. */
            json = json_get(json_get(json, "properties"), "p");
        *out = points_hash_with(arena, *out, json);
    }
    return OK;
}

static status look_at_offsets(struct lake_sight *sight, uint64_t *out)
{
    struct pipelines_context context = {&sight->catalog, &sight->jobs, sight->context.warehouse};
    struct pipelines_partition *partitions = NULL;
    struct pipelines_row pipeline;
    struct str *names = NULL;
    size_t count = 0;
    TRY(pipelines_list(&context, &names, &count));
    if (count == 0)
        return OK;
    TRY(pipelines_get(&context, names[0], &pipeline));
    TRY(pipelines_partitions(&context, &pipeline, &partitions, &count));
    for (size_t i = 0; i < count; i++)
        out[partitions[i].partition] = (uint64_t)i64_max(partitions[i].next, 0);
    return OK;
}

status lake_look(struct world *world, struct lake_sight *sight, const struct lake_picture *like,
                 struct lake_picture *out)
{
    *out = (struct lake_picture){.stamp = sight->catalog.stamp};
    for (size_t i = 0; i <= LAKE_STREAM; i++)
        TRY(look_at_object(world, sight, i, &like->objects[i], &out->objects[i]));
    TRY(look_at_names(sight, &out->names));
    return look_at_offsets(sight, out->next);
}
