/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_owner.c - whether the cluster owns a warehouse, and its take-over
 * (docs/concepts/deletion.md).
 */
#include "server/api/manage/manage_internal.h"
#include "server/api/rest/call.h"
#include "server/background/removal/foreign_table.h"
#include "server/background/removal/gate.h"
#include "server/background/removal/newer_metadata.h"
#include "state/catalog/copy/copy.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "state/catalog/names.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/removal/owner.h"

enum { TABLES_A_PAGE = 20, RELEASED_MAX = 1000, IMPORTED_COUNTED = 100000, TRIAL_BYTES = 1 << 30 };

static struct catalog_context context_of(struct manage_call *call)
{
    return (struct catalog_context){.view = &call->snapshot->reader,
                                    .arena = call->exchange->arena,
                                    .stamp = hlc_at_ms(node_log_time_ms(call->api->node)),
                                    .options = call->api->options,
                                    .diag = &call->diag};
}

status manage__ownership(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    struct catalog_warehouse warehouse;
    struct diag why = {.count = 0};
    struct json_writer w;
    size_t imported = 0;
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(catalog_count_imported(&context, warehouse.id, IMPORTED_COUNTED, &imported));
    status proved = gate_prove(call->api->gate, warehouse.id, &why);
    if (!is_ok(proved) && proved.code != STATUS_NOT_OWNER) {
        call->diag = why;
        return proved;
    }
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_bool(&w, "owned", is_ok(proved));
    if (!is_ok(proved))
        jw_put_cstr(&w, "why", diag_message(&why, proved.code));
    jw_put_u64(&w, "imported-tables", imported);
    jw_end(&w);
    return OK;
}

/* --- the tables --- */

/* out->object says whether the name is that of a Hive table. */
static status find_hive(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct catalog_ident *ident, struct catalog_hive_table *out)
{
    *out = (struct catalog_hive_table){warehouse->id, .name = ident->name};
    if (ident->level_count != 1)
        return OK;
    out->database = ident->levels[0];
    return catalog_hive_find(context, out);
}

/* Evaluates the change that keeps the newer commits, in a batch that is thrown away. */
static status try_keeping(struct catalog_context *trial, struct object_store *store,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_ident *ident, struct str file)
{
    const struct json *metadata = NULL;
    struct prng prng;
    prng_init(&prng, 0);
    trial->prng = &prng;
    TRY(metadata_file_read(store, file, trial->arena, trial->diag, &metadata));
    TRY(kv_batch_create(trial->arena, trial->view, trial->diag, &trial->batch));
    return catalog_copy_newer(trial, warehouse, ident, file, metadata);
}

static status write_verdict(struct catalog_context *context, struct object_store *store,
                            const struct catalog_warehouse *warehouse,
                            const struct catalog_ident *ident, struct str file,
                            struct json_writer *w)
{
    struct catalog_context trial = *context;
    struct arena arena;
    arena_init(&arena, allocator_heap(), TRIAL_BYTES);
    trial.arena = &arena;
    status result = try_keeping(&trial, store, warehouse, ident, file);
    arena_deinit(&arena);
    if (is_ok(result) || status_class_of(result.code) == CLASS_RETRY)
        return result;
    jw_put_cstr(w, "refusal", diag_message(context->diag, result.code));
    diag_reset(context->diag);
    return OK;
}

/* What a take-over by an earlier state of the table's own catalog would do. */
static status write_erasure(struct catalog_context *context, struct object_store *store,
                            struct erasure_place table, struct str file, struct json_writer *w)
{
    const struct json *metadata = NULL;
    struct str own;
    TRY(erasure_mark_get(context, table, &own));
    TRY(metadata_file_read(store, file, context->arena, context->diag, &metadata));
    if (erased_later(json_text(json_get(metadata, "properties"), ERASED_PROPERTY), own) != 0)
        jw_put_bool(w, "has-later-erasure", true);
    return OK;
}

static status write_outcome(struct catalog_context *context, struct object_store *store,
                            const struct catalog_warehouse *warehouse,
                            const struct catalog_named *table, const struct newer_metadata *newer,
                            struct json_writer *w)
{
    struct catalog_delta_log log;
    struct str file = STR("");
    TRY(catalog_delta_get(context, warehouse->id, table->id, &log));
    jw_put_bool(w, "is-own", true);
    jw_put_bool(w, "has-delta-log",
                warehouse->role == ROLE_WRITABLE &&
                    (log.mode != DELTA_OFF || newer->has_delta_log));
    if (newer->moved_to.size > 0)
        TRY(newer_metadata_follow(context, store, warehouse, newer->moved_to, &file));
    TRY(write_erasure(context, store, (struct erasure_place){warehouse->id, table->id},
                      file.size > 0 ? file : newer->location, w));
    if (newer->moved_to.size == 0)
        return newer->continues
                   ? write_verdict(context, store, warehouse, &table->ident, newer->location, w)
                   : OK;
    jw_put_str(w, "moved-to", newer->moved_to);
    jw_put_nonempty(w, "moved-metadata-location", file);
    return OK;
}

static status write_table(struct catalog_context *context, struct object_store *store,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_named *table, struct json_writer *w)
{
    struct newer_metadata newer;
    struct catalog_hive_table hive;
    enum owner_doubt doubt = OWNER_SURE;
    bool is_imported = false, is_exported = false;
    TRY(owner_doubt_of(context, warehouse, &doubt));
    TRY(owner_is_exported(context, warehouse->id, table->id, &is_exported));
    TRY(owner_is_imported(context, warehouse->id, table->id, &is_imported));
    TRY(newer_metadata_find(context, store, warehouse, table->id, &newer));
    jw_object(w);
    catalog_ident_write(w, &table->ident, "name");
    jw_put_bool(w, "imported", is_imported);
    jw_put_bool(w, "exported", is_exported);
    TRY(find_hive(context, warehouse, &table->ident, &hive));
    if (catalog_hive_is_unfinished(&hive))
        jw_put_bool(w, "unfinished", true);
    if (newer.location.size > 0) {
        jw_put_str(w, "metadata-location", newer.current);
        jw_put_str(w, "newer-metadata-location", newer.location);
        jw_put_bool(w, "continues", newer.continues);
    }
    if (newer.location.size > 0 && !is_imported && owner_may_be_outdated(doubt))
        TRY(write_outcome(context, store, warehouse, table, &newer, w));
    if (newer.is_lost)
        jw_put_bool(w, "lost", true);
    jw_end(w);
    return OK;
}

/* A page token is "i" for Iceberg tables or "h" for Hive tables, and a place in their list. */
status manage__ownership_tables(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    struct catalog_warehouse warehouse;
    struct object_store *store = NULL;
    struct catalog_named *tables = NULL;
    struct json_writer w;
    size_t count = 0;
    bool of_hive = str_starts(call->page_token, STR("h"));
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(stores_get(call->api->stores, &warehouse, context.diag, &store));
    TRY(catalog_named_after(&context, warehouse.id, of_hive, str_from_pos(call->page_token, 1),
                            TABLES_A_PAGE, &tables, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "tables");
    for (size_t i = 0; i < count; i++)
        TRY(write_table(&context, store, &warehouse, &tables[i], &w));
    jw_end(&w);
    struct str next = count == TABLES_A_PAGE
                          ? arena_printf(context.arena, "%c%.*s", of_hive ? 'h' : 'i',
                                         STR_ARG(tables[count - 1].place))
                          : STR("h");
    if (next.data == NULL)
        return NO_MEMORY(context.diag);
    jw_key(&w, "next-page-token");
    if (of_hive && count < TABLES_A_PAGE)
        jw_null(&w);
    else
        jw_str(&w, next);
    jw_end(&w);
    return OK;
}

/* --- exporting --- */

/* A table that is gone by now needs no mark, and fails when the export loads it. */
static status mark_exported(struct manage_call *call, struct catalog_context *context,
                            const struct catalog_warehouse *warehouse, const struct json *json)
{
    struct catalog_ident ident;
    struct catalog__place place;
    uint64_t id = 0;
    TRY(catalog_ident_read(json, "name", "a table", context->arena, context->diag, &ident));
    status found = manage__need(call, ACCESS_TABLE, &ident, PRIVILEGE_ALTER);
    if (is_ok(found))
        found = names__object_find(context, warehouse, &ident, CATALOG_OBJECT_TABLE, &place, &id);
    if (status_class_of(found.code) != CLASS_NOT_FOUND)
        return is_ok(found) ? owner_set_exported(context, warehouse->id, id) : found;
    diag_reset(context->diag);
    return OK;
}

status manage__export(struct manage_call *call, struct catalog_context *context)
{
    const struct json *tables = json_get(call->body, "tables"), *table = NULL;
    struct catalog_warehouse warehouse;
    context->view = kv_batch_reader(context->batch);
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    if (!json_is(tables, JSON_ARRAY) || json_size(tables) > RELEASED_MAX)
        return FAIL(context->diag, INVALID, "an export has \"tables\" with at most %d names",
                    RELEASED_MAX);
    for (struct json_iter iter = json_iter(tables); json_next(&iter, NULL, &table);)
        TRY(mark_exported(call, context, &warehouse, table));
    return OK;
}

/* --- taking over --- */

static status release(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      const struct json *json)
{
    struct catalog_hive_table hive;
    struct catalog_ident ident;
    struct catalog__place place;
    TRY(catalog_ident_read(json, "name", "a table", context->arena, context->diag, &ident));
    TRY(find_hive(context, warehouse, &ident, &hive));
    TRY(catalog_hive_check_finished(&hive, context->diag));
    if (hive.object != CATALOG_HIVE_OWN)
        TRY(names__object_find(context, warehouse, &ident, CATALOG_OBJECT_TABLE, &place, &hive.id));
    return owner_set_imported(context, warehouse->id, hive.id, false);
}

struct newer_file {
    struct catalog_warehouse warehouse;
    struct str location, bytes;
};

static status read_newer(struct manage_call *call)
{
    struct newer_file *file = call->flow;
    struct object_store *store = NULL;
    TRY(stores_get(call->api->stores, &file->warehouse, &call->diag, &store));
    return call_read_metadata(store, &file->warehouse, file->location, call->exchange->arena,
                              &call->diag, &file->bytes);
}

status manage__take_over_prepare(struct manage_call *call)
{
    struct str location = json_text(json_get(call->body, "newer"), "metadata-location");
    struct catalog_context context = context_of(call);
    struct newer_file *file = NULL;
    if (location.size == 0)
        return OK;
    TRY(ALLOCATE(context.arena, file, 1, context.diag));
    TRY(manage__warehouse(call, context.view, context.arena, &file->warehouse));
    TRY(catalog_location_check(context.arena, &file->warehouse, location, "The metadata location",
                               context.diag, &file->location));
    call->flow = file;
    call->fetch = read_newer;
    return OK;
}

/* The hold keeps the pipelines from writing until they have their new offsets. */
static status settle_newer(struct manage_call *call, struct pipelines_context *pipelines,
                           const struct json *table, enum owner_doubt doubt)
{
    struct catalog_context *context = pipelines->catalog;
    const struct newer_file *file = call->flow;
    const struct json *metadata = NULL;
    struct catalog_ident ident;
    if (!owner_may_be_outdated(doubt))
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "\"newer\" is for a warehouse that waits for its take-over. Use `tarn table "
                    "register --overwrite` in any other");
    TRY(catalog_ident_read(table, "name", "a table", context->arena, context->diag, &ident));
    if (file != NULL)
        TRY(json_parse_document(context->arena, file->bytes, context->diag, &metadata));
    TRY(owner_hold(context, &pipelines->warehouse));
    return catalog_copy_newer(context, &pipelines->warehouse, &ident,
                              file != NULL ? file->location : STR(""), metadata);
}

status manage__take_over(struct manage_call *call, struct pipelines_context *pipelines)
{
    const struct json *tables = json_get(call->body, "tables"), *table = NULL;
    const struct json *newer = json_get(call->body, "newer");
    const struct catalog_warehouse *warehouse = &pipelines->warehouse;
    struct catalog_context *context = pipelines->catalog;
    struct json_iter iter = json_iter(tables);
    enum owner_doubt doubt = OWNER_SURE;
    bool takes_warehouse = false, found = false;
    context->view = kv_batch_reader(context->batch);
    if (call->body != NULL)
        TRY(json_opt_bool(call->body, "warehouse", "a take-over", context->diag, &takes_warehouse,
                          &found));
    if (call->body == NULL ||
        json_size(call->body) != (size_t)found + (tables != NULL) + (newer != NULL) ||
        (tables != NULL && (!json_is(tables, JSON_ARRAY) || json_size(tables) > RELEASED_MAX)))
        return FAIL(context->diag, INVALID,
                    "a take-over has \"warehouse\": true, \"tables\" with at most %d names, or "
                    "\"newer\" with one table",
                    RELEASED_MAX);
    TRY(owner_doubt_of(context, warehouse, &doubt));
    if (newer != NULL)
        TRY(settle_newer(call, pipelines, newer, doubt));
    while (json_next(&iter, NULL, &table))
        TRY(release(context, warehouse, table));
    if (!takes_warehouse)
        return OK;
    TRY(manage__warehouse(call, context->view, context->arena, &pipelines->warehouse));
    if (warehouse->is_held && warehouse->role == ROLE_WRITABLE)
        TRY(pipelines_take_over(pipelines));
    return owner_take_over(context, warehouse);
}
