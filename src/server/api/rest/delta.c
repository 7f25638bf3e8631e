/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta.c - reads and writes the files for which an evaluation waits (state/catalog/delta/delta.h),
 * and those of a Delta table that is registered. Pool thread.
 */
#include "server/api/rest/call.h"
#include "server/background/delta/files.h"
#include "table/delta/settings.h"
#include "table/delta/to_iceberg/draft.h"
#include "table/delta/to_iceberg/follow.h"

enum { TRIES_MAX = 30, PATIENCE_S = 60 };

struct work {
    struct delta_files files;
    struct api_call *call;
    struct catalog_warehouse warehouse;
    struct catalog_delta_step *step;
    struct arena arena;
    struct diag diag;
};

static status allows(struct delta_files *self, struct str file, struct arena *arena,
                     struct diag *diag)
{
    const struct work *work = CONTAINER_OF(self, struct work, files);

    return call__check_own_file(work->call, &work->warehouse, work->step->table, file, arena, diag);
}

/* Nothing is committed by now, so no answer may leave that in doubt. */
static status explain(struct work *work, status result, const char *before)
{
    struct diag *diag = &work->call->diag;
    const char *why = diag_message(&work->diag, result.code);
    enum status_class class_ = status_class_of(result.code);

    if (is_ok(result))
        return OK;
    if (class_ == CLASS_DENIED || result.code == STATUS_COMMIT_FAILED)
        return diag_fail(diag, result.code, __FILE__, __LINE__, "%s", why);
    if (class_ == CLASS_INVALID || class_ == CLASS_NOT_FOUND || class_ == CLASS_CONFLICT)
        return FAIL(diag, ILLEGAL_ARGUMENT, "%s: %s", before, why);
    return FAIL(diag, EXHAUSTED,
                "could not use the Delta log: %s. Nothing was committed; try again", why);
}

static status run(struct api_call *call, struct catalog_delta_step *step, struct str location,
                  status (*act)(struct work *work), const char *before)
{
    struct work work = {
        .files = {.warehouse = &work.warehouse, .allows = step != NULL ? allows : NULL},
        .call = call,
        .step = step};
    struct kv_snapshot *snapshot = NULL;

    TRY(node_read(call->api->node, &call->diag, &snapshot));
    status result =
        catalog_warehouse_get(&snapshot->reader, call->exchange->arena, call->request.warehouse,
                              call->api->options, &call->diag, &work.warehouse);
    if (is_ok(result))
        result = stores_get(call->api->stores, &work.warehouse, &call->diag, &work.files.store);
    kv_snapshot_close(snapshot);
    TRY(result);
    arena_init(&work.arena, allocator_heap(), DELTA_ARENA_BYTES_MAX);
    result = delta_files_open(&work.files, call->api->env, location, &work.diag);
    result = delta_files_close(&work.files, is_ok(result) ? act(&work) : result, &work.diag);
    arena_deinit(&work.arena);
    return explain(&work, result, before);
}

static status parse_table(struct work *work, const struct table **out)
{
    const struct json *json;

    TRY(delta_parse(work->step->metadata, &work->arena, &work->diag, &json));
    return table_parse(json, &work->arena, &work->diag, out);
}

/* The work's memory ends with it. */
static status keep_prepared(struct work *work, const struct delta_prepared *made)
{
    struct arena *arena = work->call->exchange->arena;
    struct delta_prepared *kept = &work->step->prepared;
    const struct json **values[] = {&kept->state.protocol, &kept->state.metadata,
                                    &kept->state.former};

    *kept = *made;
    for (size_t i = 0; i < COUNTOF(values); i++)
        if (*values[i] != NULL)
            TRY(delta_copy(*values[i], arena, &work->diag, values[i]));
    kept->name = arena_copy(arena, made->name);
    kept->updates = arena_copy(arena, made->updates);
    return kept->name.data != NULL && kept->updates.data != NULL ? OK
                                                                 : delta_exhausted(&work->diag);
}

/* --- an Iceberg commit --- */

static status write_commit(struct work *work)
{
    struct delta_request request = work->step->request;
    struct delta_prepared made;

    TRY(parse_table(work, &request.table));
    TRY(delta_prepare(&work->files.base, &request, &work->arena, &work->diag, &made));
    return keep_prepared(work, &made);
}

/* --- a Delta commit --- */

void call__begin_creation(struct buf *out, struct str uuid, struct str location,
                          int32_t format_version)
{
    buf_printf(out,
               "{\"requirements\":[{\"type\":\"assert-create\"}],\"updates\":["
               "{\"action\":\"upgrade-format-version\",\"format-version\":%d},"
               "{\"action\":\"assign-uuid\",\"uuid\":",
               format_version);
    json_write_string(out, uuid);
    buf_str(out, STR("},{\"action\":\"set-location\",\"location\":"));
    json_write_string(out, location);
    buf_byte(out, '}');
}

void call__end_creation(struct buf *out)
{
    buf_str(out,
            STR(",{\"action\":\"add-sort-order\",\"sort-order\":{\"order-id\":0,\"fields\":[]}},"
                "{\"action\":\"set-default-sort-order\",\"sort-order-id\":-1}]}"));
}

static status take_draft(struct work *work, struct delta_draft *draft, struct buf *body,
                         struct delta_prepared *made)
{
    struct api_call *call = work->call;

    TRY(buf_finish(&draft->updates, "a commit", &work->diag));
    TRY(buf_finish(&draft->own_updates, "a commit", &work->diag));
    TRY(buf_finish(body, "a commit", &work->diag));
    made->state = draft->state;
    made->updates = buf_view(&draft->own_updates);
    TRY(keep_prepared(work, made));
    return delta_parse(buf_view(body), call->exchange->arena, &work->diag, &call->request.body);
}

/* The client has put version 0 into the log itself. */
static status read_first_commit(struct work *work)
{
    struct delta_store *store = &work->files.base;
    struct delta_draft draft = {store, &work->arena, &work->diag, .is_checked = true};
    struct delta_prepared made = {.name = STR("")};
    struct str file = delta_log_file(store->location, 0, ".json", &work->arena);
    const struct delta_segment segment = {.version = 0};
    bool has_more = false;
    struct buf body;

    TRY(delta_exists(store, delta_log_file(store->location, 1, ".json", &work->arena), &work->diag,
                     &has_more));
    if (has_more)
        return FAIL(&work->diag, ILLEGAL_ARGUMENT, "the log has later versions: import the table");
    TRY(delta_files_rely_on(&work->files, file, &work->diag));
    TRY(delta_draft_create(&draft, work->call->delta.uuid, work->call->new_format_version));
    TRY(delta_draft_commit(&draft, &segment, file));
    delta_update_property(DELTA_ENABLED, STR("true"), &draft.own_updates);
    delta_update_property(DELTA_WRITERS, STR("catalog"), &draft.own_updates);
    delta_update_property("write.parquet.compression-codec", STR("zstd"), &draft.own_updates);
    buf_init(&body, &work->arena, DELTA_ARENA_BYTES_MAX);
    call__begin_creation(&body, draft.table.uuid, store->location, draft.table.format_version);
    buf_str(&body, buf_view(&draft.updates));
    call__end_creation(&body);
    return take_draft(work, &draft, &body, &made);
}

static status read_commit(struct work *work)
{
    const struct delta_request *request = &work->step->request;
    const struct delta_staged *commit = &work->call->delta.commit;
    struct delta_store *store = &work->files.base;
    struct delta_draft draft = {store, &work->arena, &work->diag, .is_checked = true};
    struct delta_prepared made = {.name = commit->name};
    struct str file = delta_staged_file(store->location, commit->name, &work->arena);
    struct delta_staged *staged =
        ARENA_ARRAY(&work->arena, struct delta_staged, request->staged_count + 1);
    const struct delta_segment segment = {
        .version = commit->version, .staged = staged, .staged_count = request->staged_count + 1};
    const struct table *table;
    struct buf body;

    if (staged == NULL)
        return delta_exhausted(&work->diag);
    memcpy(staged, request->staged, request->staged_count * sizeof(*staged));
    staged[request->staged_count] = *commit;
    TRY(parse_table(work, &table));
    TRY(delta_files_rely_on(&work->files, file, &work->diag));
    TRY(store->size(store, file, &work->diag, &made.size_bytes));
    TRY(delta_draft_open(&draft, table, &request->state));
    TRY(delta_draft_commit(&draft, &segment, file));
    buf_init(&body, &work->arena, DELTA_ARENA_BYTES_MAX);
    buf_str(&body, STR("{\"requirements\":[{\"type\":\"assert-ref-snapshot-id\",\"ref\":\"main\","
                       "\"snapshot-id\":"));
    if (table->current == NULL)
        buf_str(&body, STR("null"));
    else
        buf_i64(&body, table->current->id);
    buf_str(&body, STR("}],\"updates\":["));
    buf_str(&body, str_from_pos(buf_view(&draft.updates), 1));
    buf_str(&body, STR("]}"));
    return take_draft(work, &draft, &body, &made);
}

static status prepare_step(struct api_call *call, struct catalog_delta_step *step)
{
    const struct json *metadata = NULL;

    if (call->delta.has_commit && step->table == 0)
        return run(call, step, call->new_location, read_first_commit, "Cannot create the table");
    TRY(delta_parse(step->metadata, call->exchange->arena, &call->diag, &metadata));
    struct str location = delta_text(metadata, "location");
    if (call->delta.has_commit)
        return run(call, step, location, read_commit, "Cannot take the Delta commit");
    return run(call, step, location, write_commit,
               step->request.state.version < 0 ? "The table cannot have a Delta log"
                                               : "The table's Delta log cannot take the commit");
}

status call__prepare_delta(struct api_call *call)
{
    struct env *env = call->api->env;
    uint64_t waited_s = (env->ops->monotonic_ns(env) - call->exchange->start_ns) / 1000000000;

    if (++call->delta_tries > (waited_s < PATIENCE_S ? TRIES_MAX : 2))
        return FAIL(&call->diag, COMMIT_FAILED,
                    "the table changed each time that its Delta commit was written; try again, or "
                    "pause its writers");
    for (struct catalog_delta_step **at = &call->delta.steps; *at != NULL;) {
        struct catalog_delta_step *step = *at;
        if (step->is_wanted && !step->is_ready)
            TRY(prepare_step(call, step));
        step->is_ready = true;
        if (step->is_wanted)
            at = &step->next;
        else
            *at = step->next;
    }
    return OK;
}

/* --- a table that is registered --- */

static status import(struct work *work)
{
    static const char *const replaced[] = {"metadata-location", NULL};
    struct api_call *call = work->call;
    struct delta_imported imported;
    struct json_writer w;
    struct buf body;

    TRY(delta_import(&work->files.base, &work->arena, &work->diag, &imported));
    buf_init(&body, call->exchange->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    (void)jw_members(&w, call->request.body, replaced);
    jw_key(&w, replaced[0]);
    jw_str(&w, imported.metadata_location);
    jw_end(&w);
    return delta_parse_buf(&body, &work->diag, &call->request.body);
}

status call__import_delta(struct api_call *call, struct str folder)
{
    return run(call, NULL, folder, import, "Cannot show the Delta table as Iceberg");
}
