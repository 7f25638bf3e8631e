/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_hive_read.c - reads a state with the catalog's own functions, for clients and the judge.
 */
#include "sim/world_hive_internal.h"
#include "state/catalog/administration.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/hive/kept.h"
#include "state/kv/cluster_version.h"

static status find_folder(struct catalog_context *context, struct str location, uint32_t *out)
{
    for (*out = 0; *out < HIVE_FOLDERS; ++*out)
        if (str_eq(location, hive_folder(*out)))
            return OK;
    return FAIL(context->diag, CORRUPT, "nobody has named the folder %.*s", STR_ARG(location));
}

struct visit {
    struct catalog_context *context;
    struct hive_table *table;
    int64_t count;
};

static status see_partition(void *user, const struct catalog_hive_partition *partition)
{
    struct visit *visit = user;
    struct catalog_context *context = visit->context;
    int64_t mark = hive_number(hive_struct_of(partition->fields), PARTITION_CREATED, 0);
    struct buf location;
    uint32_t i = 0;
    while (i < HIVE_PARTITIONS && !str_eq(partition->name, hive_nth_partition(i)))
        i++;
    buf_init(&location, context->arena, 1024);
    catalog_hive_write_location(&location, partition);
    struct str usual =
        arena_printf(context->arena, "%.*s/%.*s", STR_ARG(hive_folder(visit->table->folder)),
                     STR_ARG(partition->name));
    if (i == HIVE_PARTITIONS || !str_eq(buf_view(&location), usual))
        return FAIL(context->diag, CORRUPT, "the partition of %.*s lies at %.*s", STR_ARG(usual),
                    STR_ARG(buf_view(&location)));
    if (hive_number(hive_struct_of(partition->storage), STORAGE_BUCKETS, -1) != mark % 2)
        return FAIL(context->diag, CORRUPT, "%.*s has the storage of another", STR_ARG(usual));
    visit->table->partitions[i] = (uint32_t)mark;
    visit->count++;
    return OK;
}

/* The REST route adds up the users of the storages, so it must agree with a scan. */
static status read_partitions(struct catalog_context *context, struct catalog_hive_table *found,
                              uint32_t name, struct hive_table *out)
{
    const struct catalog_request load = {CATALOG_TABLE_LOAD, .ident = hive_ident(name),
                                         .with_hive = true};
    struct visit visit = {context, out};
    struct catalog_response response;
    struct hive_filter filter;
    const struct json *json;
    hive_filter_init(&filter, hive_field(found->table, TABLE_KEYS, HIVE_LIST));
    TRY(catalog_hive_scan(context, found, &filter, see_partition, &visit));
    TRY(catalog_read(context, &load, &response));
    context->hive = NULL;
    TRY(json_parse_document(context->arena, response.json, context->diag, &json));
    return json_i64_or(json_get(json, "hive-table"), "partitions", -1) == visit.count
               ? OK
               : FAIL(context->diag, CORRUPT, "the count of the partitions of t%u is wrong", name);
}

static status read_table(struct catalog_context *context, uint32_t warehouse, uint32_t name,
                         struct hive_table *out)
{
    const struct catalog_ident ident = hive_ident(name);
    struct catalog_hive_table found = {warehouse, .database = ident.levels[0], .name = ident.name};
    struct catalog_table_place place;
    uint64_t version = 0;
    bool is_protected = false;
    TRY(catalog_hive_find(context, &found));
    if (found.object == CATALOG_HIVE_NONE)
        return OK;
    TRY(catalog_is_protected(context, STR(""), CATALOG_OBJECT_TABLE, &ident, &is_protected));
    *out = (struct hive_table){(uint32_t)found.id, found.object == CATALOG_HIVE_ICEBERG,
                               .is_protected = is_protected};
    if (out->is_iceberg) {
        TRY(catalog_table_place(context, STR(""), &ident, &place));
        return find_folder(context, place.location, &out->folder);
    }
    TRY(find_folder(context, hive_location(found.table), &out->folder));
    TRY(catalog_hive_version(context, &found, &version));
    out->version = (uint32_t)version;
    out->is_managed = hive_owns_files(found.table);
    out->mark = (uint32_t)hive_number(found.table, TABLE_CREATED, 0);
    for (uint32_t i = 0; i <= HIVE_PARTITIONS; i++) {
        struct catalog_hive_column column = {hive_nth_partition(i), STR("c"), STR("hive"),
                                             STR("int")};
        TRY(catalog_hive_statistics(context, &found, &column));
        out->statistics[i] = (uint32_t)column.analyzed_s;
    }
    return read_partitions(context, &found, name, out);
}

static status read_functions(struct catalog_context *context, uint32_t warehouse,
                             struct hive_picture *out)
{
    for (uint32_t i = 0; i < HIVE_FUNCTIONS; i++) {
        struct buf found;
        buf_init(&found, context->arena, 1024);
        TRY(catalog_hive_functions(context, warehouse, STR("a"), hive_nth_function(i), &found));
        if (found.size > 0)
            out->functions[i] =
                (uint32_t)hive_number(*BUF_ITEMS(found, struct hive_value), FUNCTION_CREATED, 0);
    }
    return OK;
}

static status read_leftovers(struct catalog_context *context, uint32_t warehouse,
                             struct hive_picture *out)
{
    struct buf all;
    buf_init(&all, context->arena, SIZE_MAX);
    TRY(catalog_leftover_list(context, warehouse, STR(""), SIZE_MAX, &all));
    for (size_t i = 0; i < BUF_COUNT(all, struct catalog_leftover); i++) {
        const struct catalog_leftover *left = &BUF_ITEMS(all, struct catalog_leftover)[i];
        struct str kept;
        uint64_t keeper = 0;
        uint32_t folder = 0;
        if (left->kind == CATALOG_LEFTOVER_DISCARDED) {
            out->discards++;
            continue;
        }
        TRY(find_folder(context, left->folder, &folder));
        TRY(catalog_kept_destination(context, left, &kept, &keeper));
        out->leftovers[folder] = (struct hive_leftover){
            (uint32_t)left->ticket, (uint32_t)left->kind, (uint32_t)left->table, (uint32_t)keeper};
    }
    return OK;
}

static status read_all(struct catalog_context *context, struct hive_picture *out)
{
    struct catalog_warehouse *all = NULL;
    struct catalog_dropped *dropped = NULL;
    size_t count = 0;
    TRY(cluster_version_read(context->view, context->diag, &out->cluster_version));
    TRY(catalog_warehouse_list(context->view, context->arena, context->diag, &all, &count));
    out->is_set_up = count > 0;
    if (count == 0)
        return OK;
    for (uint32_t i = 0; i < HIVE_NAMES; i++)
        TRY(read_table(context, all->id, i, &out->named[i]));
    TRY(read_leftovers(context, all->id, out));
    TRY(catalog_dropped_list(context->view, context->arena, all->id, 0, HIVE_DROPPED_MAX,
                             context->diag, &dropped, &count));
    for (size_t i = 0; i < count; i++) {
        out->dropped[i] = (uint32_t)dropped[i].id;
        out->has_kept_files[i] = dropped[i].hive.kept.size > 0;
    }
    return read_functions(context, all->id, out);
}

void hive_look(struct world *world, struct kv_reader *view, struct hive_picture *out)
{
    struct diag diag = {0};
    struct catalog_context context = {
        .view = view, .arena = &world->hive->scratch, .options = &hive_options, .diag = &diag};
    *out = (struct hive_picture){0};
    arena_rewind(context.arena, 1 << 20);
    status result = read_all(&context, out);
    if (!is_ok(result))
        world_fail(world, "hive-H2", "the catalog cannot be read: %s",
                   diag_message(&diag, result.code));
}

bool hive_look_at(struct world *world, struct world_node *node, struct hive_picture *out)
{
    struct kv_store *store = node->up ? replica_store(node->replica) : NULL;
    struct kv_snapshot *snapshot = NULL;
    if (store == NULL || !is_ok(kv_store_snapshot(store, NULL, &snapshot)))
        return false;
    hive_look(world, &snapshot->reader, out);
    kv_snapshot_close(snapshot);
    return true;
}
