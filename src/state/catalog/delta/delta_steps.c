/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_steps.c - makes a step ready: translates a commit of one format into the other. It uses
 * files, so it runs between two evaluations.
 */
#include "state/catalog/delta/delta.h"
#include "table/delta/paths.h"
#include "table/delta/settings.h"
#include "table/delta/to_iceberg/draft.h"

static status parse_table(const struct catalog_delta_job *job, const struct table **out)
{
    const struct json *json;

    TRY(json_parse_document(job->scratch, job->step->metadata, job->diag, &json));
    return table_parse(json, job->scratch, job->diag, out);
}

status catalog_delta_keep(struct catalog_delta_step *step, struct arena *arena, struct diag *diag)
{
    struct delta_prepared *kept = &step->prepared;
    const struct json **values[] = {&kept->state.protocol, &kept->state.metadata,
                                    &kept->state.former};

    for (size_t i = 0; i < COUNTOF(values); i++)
        if (*values[i] != NULL)
            TRY(json_copy(arena, *values[i], diag, values[i]));
    kept->name = arena_copy(arena, kept->name);
    kept->updates = arena_copy(arena, kept->updates);
    return kept->name.data != NULL && kept->updates.data != NULL ? OK : NO_MEMORY(diag);
}

/* --- an Iceberg commit --- */

static status write_commit(const struct catalog_delta_job *job)
{
    struct delta_request request = job->step->request;

    TRY(parse_table(job, &request.table));
    return delta_prepare(job->store, &request, job->scratch, job->diag, &job->step->prepared);
}

/* --- a Delta commit --- */

void catalog_delta_begin_creation(struct buf *out, struct str uuid, struct str location,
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

struct str catalog_delta_commit_file(const struct catalog_delta_job *job)
{
    struct str table = job->store->location;

    return job->step->is_creation ? delta_log_file(table, 0, ".json", job->scratch)
                                  : delta_staged_file(table, job->work->commit.name, job->scratch);
}

static status take_draft(const struct catalog_delta_job *job, struct delta_draft *draft,
                         struct buf *body, struct delta_prepared *made)
{
    TRY(buf_finish(&draft->base.updates, "a commit", job->diag));
    TRY(buf_finish(&draft->base.own_updates, "a commit", job->diag));
    TRY(buf_finish(body, "a commit", job->diag));
    made->state = draft->state;
    made->changes_types = draft->base.changes_types;
    made->has_restore = draft->has_restore;
    made->updates = buf_view(&draft->base.own_updates);
    job->step->prepared = *made;
    return json_parse_document(job->arena, buf_view(body), job->diag, job->body);
}

/* The client has put version 0 into the log itself. */
static status read_first_commit(const struct catalog_delta_job *job)
{
    struct foreign_store *store = job->store;
    struct delta_draft draft = {{store, job->scratch, job->diag, .is_checked = true}};
    struct delta_prepared made = {.name = STR("")};
    struct str file = catalog_delta_commit_file(job);
    const struct delta_segment segment = {.version = 0};
    bool has_more = false;
    struct buf body;

    TRY(foreign_exists(store, delta_log_file(store->location, 1, ".json", job->scratch), job->diag,
                       &has_more));
    if (has_more)
        return FAIL(job->diag, ILLEGAL_ARGUMENT, "the log has later versions: import the table");
    TRY(delta_draft_create(&draft, job->work->uuid));
    TRY(delta_draft_commit(&draft, &segment, file));
    foreign_update_property(DELTA_ENABLED, STR("true"), &draft.base.own_updates);
    foreign_update_property(DELTA_WRITERS, STR("catalog"), &draft.base.own_updates);
    foreign_update_property("write.parquet.compression-codec", STR("zstd"),
                            &draft.base.own_updates);
    buf_init(&body, job->scratch, FOREIGN_ARENA_BYTES_MAX);
    catalog_delta_begin_creation(&body, draft.base.table.uuid, store->location,
                                 draft.base.table.format_version);
    buf_str(&body, buf_view(&draft.base.updates));
    buf_str(&body, STR("]}"));
    return take_draft(job, &draft, &body, &made);
}

static status read_commit(const struct catalog_delta_job *job)
{
    const struct delta_request *request = &job->step->request;
    const struct delta_staged *commit = &job->work->commit;
    struct foreign_store *store = job->store;
    struct delta_draft draft = {{store, job->scratch, job->diag, .is_checked = true}};
    struct delta_prepared made = {.name = commit->name};
    struct str file = catalog_delta_commit_file(job);
    struct delta_staged *staged =
        ARENA_ARRAY(job->scratch, struct delta_staged, request->staged_count + 1);
    const struct delta_segment segment = {
        .version = commit->version, .staged = staged, .staged_count = request->staged_count + 1};
    const struct table *table;
    struct buf body;

    if (staged == NULL || file.data == NULL)
        return NO_MEMORY(job->diag);
    for (size_t i = 0; i < request->staged_count; i++)
        staged[i] = request->staged[i];
    staged[request->staged_count] = *commit;
    TRY(parse_table(job, &table));
    TRY(store->size(store, file, job->diag, &made.size_bytes));
    TRY(delta_draft_open(&draft, table, &request->state));
    TRY(delta_draft_commit(&draft, &segment, file));
    buf_init(&body, job->scratch, FOREIGN_ARENA_BYTES_MAX);
    buf_str(&body, STR("{\"requirements\":[{\"type\":\"assert-ref-snapshot-id\",\"ref\":\"main\","
                       "\"snapshot-id\":"));
    if (table->current == NULL)
        buf_str(&body, STR("null"));
    else
        buf_i64(&body, table->current->id);
    buf_str(&body, STR("}],\"updates\":["));
    buf_str(&body, str_from_pos(buf_view(&draft.base.updates), 1));
    buf_str(&body, STR("]}"));
    return take_draft(job, &draft, &body, &made);
}

status catalog_delta_prepare(const struct catalog_delta_job *job)
{
    if (!job->work->has_commit)
        return write_commit(job);
    return job->step->is_creation ? read_first_commit(job) : read_commit(job);
}
