/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_commit.c - gives an edit of a table its Delta version (see delta.h).
 *
 * C1  A version is ratified once, after the one before it, in the entry of its snapshot.
 * C2  Row e <version>: {"file":"..","at-ms":T} has the name of a client's commit for an hour at
 *     least. The same version with the same name is a repetition, and succeeds.
 * C3  The updates of a step are tarn's own, and need no privilege.
 */
#include "state/catalog/delta/delta_internal.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/rows.h"
#include "state/catalog/table/protection.h"

#include <inttypes.h>

enum {
    UNPUBLISHED_MAX = 1000,
    NAMES_MS = 3600 * 1000,
    LARGE_COMMIT_BYTES = 4 << 20,
    /* A checkpoint costs as much as the table has files, so large tables get fewer. */
    FILES_PER_VERSION = 2000,
    VERSIONS_MAX = 500
};

/* --- steps --- */

static status find_step(struct catalog_context *context, struct hash128 of,
                        struct catalog_delta_step **out)
{
    struct catalog_delta *work = context->delta;
    struct catalog_delta_step *step = work->steps;

    while (step != NULL && (step->of.low != of.low || step->of.high != of.high))
        step = step->next;
    if (step == NULL) {
        TRY(ALLOCATE(context->arena, step, 1, context->diag));
        *step = (struct catalog_delta_step){.next = work->steps, .of = of};
        work->steps = step;
    }
    step->is_wanted = true;
    work->is_waiting |= !step->is_ready;
    *out = step;
    return OK;
}

static status describe_log(struct table_edit *edit, struct catalog_delta_step *step)
{
    struct catalog_context *context = edit->context;
    struct catalog_delta_log log;

    ASSERT(step->is_wanted && !step->is_ready);
    step->warehouse = edit->place->warehouse.id;
    step->table = edit->id;
    step->is_creation = edit->creating;
    step->request.state.version = -1;
    if (edit->creating)
        return OK;
    TRY(delta__read_log(context, edit->place->warehouse.id, edit->id, &edit->base, &log));
    TRY(catalog_delta_check_settled(&log, context->diag));
    if (log.commit_count >= UNPUBLISHED_MAX)
        return FAIL(context->diag, EXHAUSTED,
                    "the storage cannot take Delta commits as fast as they come; try again");
    struct delta_staged *staged =
        ARENA_ARRAY(context->arena, struct delta_staged, log.commit_count + 1);
    if (staged == NULL)
        return NO_MEMORY(context->diag);
    for (size_t i = 0; i < log.commit_count; i++)
        staged[i] = (struct delta_staged){log.commits[i].version, log.commits[i].file};
    step->request.state = log.state;
    step->request.staged = staged;
    step->request.staged_count = log.commit_count;
    return OK;
}

/* These updates are tarn's own, so no privilege is checked (C3). */
static status apply_own(struct table_edit *edit, struct str updates)
{
    struct buf list = rows__buf(edit->context);
    const struct json *json;

    if (updates.size == 0)
        return OK;
    buf_printf(&list, "[%.*s]", STR_ARG(str_from_pos(updates, 1)));
    TRY(json_parse_buf(&list, edit->context->diag, &json));
    return table__updates_apply(edit, json);
}

/* --- the commit of a Delta client --- */

static status was_ratified(struct table_edit *edit, const struct delta_staged *commit, bool *out)
{
    struct key key = table__key_u64(edit, PART_DELTA_COMMIT, (uint64_t)commit->version);
    const struct json *row = NULL;

    TRY(rows__get(edit->context, &key, &row));
    *out = commit->version == 0 || str_eq(json_text(row, "file"), commit->name);
    return OK;
}

/* Only the next version is accepted, but a repeat of an accepted commit succeeds (C1, C2). */
static status check_version(struct table_edit *edit, bool *out_had_happened)
{
    struct catalog_delta *work = edit->context->delta;
    struct diag *diag = edit->context->diag;
    struct str name = str_cut(edit->place->dotted, 200);
    int64_t next = edit->base.delta_versions;

    ASSERT(work->has_commit && !edit->creating);
    work->is_other_table = !str_eq_nocase(work->uuid, edit->base.uuid);
    if (work->is_other_table && work->commit.version == 0)
        return FAIL(diag, ALREADY_EXISTS, "Table already exists: %.*s", STR_ARG(name));
    if (work->is_other_table)
        return FAIL(diag, COMMIT_FAILED, "The table %.*s has another uuid: it was replaced",
                    STR_ARG(name));
    TRY(was_ratified(edit, &work->commit, out_had_happened));
    if (*out_had_happened)
        return OK;
    if (edit->base.delta_mode != DELTA_BY_CATALOG || next == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The table %.*s takes no Delta commits through the catalog. To allow them, "
                    "run: tarn table adopt",
                    STR_ARG(name));
    if (work->commit.version < next)
        return FAIL(diag, COMMIT_FAILED, "Version %" PRId64 " is taken: the table is at %" PRId64,
                    work->commit.version, next - 1);
    if (work->commit.version > next)
        return FAIL(diag, ILLEGAL_ARGUMENT, "The next version is %" PRId64 ", not %" PRId64, next,
                    work->commit.version);
    return table__lock_check(edit->context, edit->place, edit->base.lock);
}

static status begin_client_commit(struct table_edit *edit, bool *out_skips, bool *out_had_happened)
{
    struct catalog_context *context = edit->context;
    struct catalog_delta_step *step;

    if (!edit->creating)
        TRY(check_version(edit, out_had_happened));
    *out_skips = *out_had_happened;
    if (*out_had_happened)
        return OK;
    TRY(find_step(context, hash128(context->delta->uuid, edit->base.version), &step));
    if (step->is_ready) {
        TRY(ALLOCATE(context->arena, edit->delta, 1, context->diag));
        edit->delta->step = step;
        edit->changed = true;
        if (step->prepared.changes_types)
            TRY(delta__check_no_branch(edit));
        if (step->prepared.has_restore)
            TRY(erasure_repeat(context,
                               (struct erasure_place){edit->place->warehouse.id, edit->id}));
        return apply_own(edit, step->prepared.updates);
    }
    TRY(describe_log(edit, step));
    if (edit->creating) /* no file is read before the location was found to be free */
        return OK;
    *out_skips = true;
    return catalog_delta_metadata(context, edit->place->warehouse.id, edit->id, &step->metadata);
}

status delta__begin(struct table_edit *edit, bool *out_skips, bool *out_had_happened)
{
    const struct catalog_context *context = edit->context;

    *out_skips = *out_had_happened = false;
    if (context->delta == NULL || !context->delta->has_commit)
        return OK;
    return begin_client_commit(edit, out_skips, out_had_happened);
}

/* --- the commit of an Iceberg client --- */

static status want_commit(struct table_edit *edit, struct catalog_delta_step **out)
{
    struct catalog_context *context = edit->context;
    const struct table_delta *delta = edit->delta;
    const struct table_header *base = &edit->base;
    uint32_t warehouse = edit->place->warehouse.id;
    bool is_first = base->delta_versions == 0 && delta->from != DELTA_BY_PATH;
    struct str metadata;

    if (context->delta == NULL)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "This operation cannot write the Delta log of %.*s: set " DELTA_ENABLED
                    " to false for it",
                    STR_ARG(str_cut(edit->place->dotted, 200)));
    TRY(delta__write_metadata(context, warehouse, edit->id, &edit->now, delta->after, is_first,
                              &metadata));
    TRY(find_step(context, hash128(metadata, edit->creating ? 0 : (edit->id << 32) + base->version),
                  out));
    struct delta_request *request = &(*out)->request;
    if ((*out)->is_ready)
        return OK;
    (*out)->metadata = metadata;
    *request =
        (struct delta_request){.properties = delta->before, .from = delta->from, .to = delta->to};
    TRY(describe_log(edit, *out));
    if (is_first)
        return OK;
    TRY(delta__snapshot(context, warehouse, edit->id, base->current_snapshot_id,
                        &request->snapshot));
    TRY(table__schema_find(edit, base->current_schema_id, &request->schema));
    if (request->schema == NULL ||
        (request->snapshot == NULL && base->current_snapshot_id != TABLE_NO_SNAPSHOT))
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "A table with a Delta log needs its last schema and snapshot: remove them by "
                    "a later commit");
    return OK;
}

/* From now on VACUUM deletes all that is not in a folder like _iceberg. */
static status release(struct table_edit *edit, struct delta_state state)
{
    struct str folder = arena_printf(edit->context->arena, "%.*s/" FOREIGN_ICEBERG_FOLDER,
                                     STR_ARG(edit->now.location));

    if (folder.data == NULL)
        return NO_MEMORY(edit->context->diag);
    TRY(delta__follow_anew(edit, state));
    TRY(table__property_set(edit, STR("write.metadata.path"), folder));
    return table__protection_follow(edit);
}

static status take_prepared(struct table_edit *edit, const struct delta_prepared *prepared)
{
    const struct table_delta *delta = edit->delta;

    TRY(apply_own(edit, prepared->updates));
    if (delta->to == DELTA_BY_PATH)
        TRY(release(edit, prepared->state));
    if (delta->from == DELTA_BY_PATH) {
        TRY(table__property_remove(edit, STR(DELTA_FOLLOWED)));
        TRY(table__property_remove(edit, STR(FOREIGN_BEHIND)));
        TRY(table__protection_adopt(edit));
    }
    bool is_kept = delta->to == DELTA_CLOSED || delta->to == DELTA_BY_CATALOG;
    return delta__put_state(edit, is_kept ? &prepared->state : NULL);
}

static status read_mode(struct table_edit *edit, enum delta_mode *out)
{
    struct str given;

    *out = (enum delta_mode)edit->base.delta_mode;
    if (edit->creating && edit->place->warehouse.has_delta_logs) {
        struct table_properties *properties;
        TRY(table__properties(edit, &properties));
        if (!table__property_get(edit, DELTA_ENABLED, &given))
            TRY(table__property_set(edit, STR(DELTA_ENABLED), STR("true")));
    }
    return table__properties_are_changed(edit) ? delta__mode_of(edit, out) : OK;
}

static status open_delta(struct table_edit *edit, enum delta_mode to)
{
    struct catalog_context *context = edit->context;
    struct table_delta *delta = ARENA_NEW(context->arena, struct table_delta);
    struct buf text = rows__buf(context);

    if (delta == NULL)
        return NO_MEMORY(context->diag);
    *delta = (struct table_delta){.from = (enum delta_mode)edit->base.delta_mode, .to = to};
    edit->delta = delta;
    TRY(delta__properties(context, edit->place->warehouse.id, edit->id, &delta->before));
    delta->after = delta->before;
    if (!table__properties_are_changed(edit))
        return OK;
    table__properties_write(edit, &text);
    return json_parse_buf(&text, context->diag, &delta->after);
}

status delta__decide(struct table_edit *edit)
{
    const struct catalog_delta *work = edit->context->delta;
    struct catalog_delta_step *step;
    enum delta_mode to = DELTA_OFF;

    /* Even a commit without updates takes up a log that the catalog does not know. */
    edit->changed |= work != NULL && !work->has_commit && edit->base.delta_versions == 0 &&
                     edit->base.delta_mode != DELTA_OFF && edit->base.delta_mode != DELTA_BY_PATH;
    if (!edit->changed || (work != NULL && work->has_commit && edit->delta == NULL))
        return OK;
    TRY(delta__check_hudi(edit));
    if (edit->base.follows_hudi)
        return OK;
    TRY(read_mode(edit, &to));
    edit->now.delta_mode = to;
    if (edit->delta != NULL)
        return delta__put_state(edit, &edit->delta->step->prepared.state);
    if (work != NULL && work->is_follower)
        return edit->base.delta_mode == DELTA_BY_PATH
                   ? OK
                   : FAIL(edit->context->diag, COMMIT_FAILED, "the table was adopted meanwhile");
    if (to == DELTA_OFF && edit->base.delta_mode == DELTA_OFF)
        return OK;
    if (edit->creating && (edit->now.current_schema_id < 0 || edit->now.location.size == 0))
        return OK; /* table__build_rows refuses it */
    TRY(open_delta(edit, to));
    TRY(delta__check_edit(edit));
    /* A table that was registered takes its log up with its next commit. */
    bool lacks_log = edit->base.delta_versions == 0 && edit->base.delta_mode != DELTA_BY_PATH;
    if (lacks_log && to == DELTA_OFF)
        return OK;
    if (!delta__is_news(edit) && !(lacks_log && work != NULL))
        return OK;
    TRY(want_commit(edit, &step));
    if (!step->is_ready)
        return OK;
    edit->delta->step = step;
    return take_prepared(edit, &step->prepared);
}

/* --- afterwards --- */

/* The commit's file name is kept for at least an hour, so that a retry is recognized (C2). */
static status keep_name(struct table_edit *edit, const struct delta_staged *commit)
{
    struct catalog_context *context = edit->context;
    struct key prefix = table__key(edit, PART_DELTA_COMMIT);
    struct key key = table__key_u64(edit, PART_DELTA_COMMIT, (uint64_t)commit->version);
    struct buf text = rows__buf(context);
    struct kv_cursor *cursor = NULL;
    status result = OK;
    bool is_old = true;

    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    for (int i = 0; i < 64 && is_old; i++) {
        const struct json *row = NULL;
        struct str old, value;
        TRY_OUT(result, kv_next(cursor, context->diag, &old, &value, &is_old));
        if (is_old)
            TRY_OUT(result, rows__parse(context, value, &row));
        is_old = json_i64_or(row, "at-ms", INT64_MAX) < catalog_now_ms(context) - NAMES_MS;
        if (is_old)
            TRY_OUT(result, kv_delete(context->batch, old, context->diag));
    }
out:
    kv_close(cursor);
    TRY(result);
    buf_printf(&text, "{\"at-ms\":%" PRId64 ",\"file\":", catalog_now_ms(context));
    json_write_string(&text, commit->name);
    buf_byte(&text, '}');
    return rows__put(context, &key, &text);
}

static status is_checkpoint_due(struct table_edit *edit, const struct delta_prepared *prepared,
                                bool *out)
{
    const struct json *configuration = delta_configuration(&prepared->state), *snapshot;
    int64_t versions = prepared->state.version - edit->now.delta_tidied, files = 0;

    *out = edit->now.delta_versions > 0 && (versions >= delta_checkpoint_interval(configuration) ||
                                            prepared->size_bytes >= LARGE_COMMIT_BYTES);
    if (!*out || prepared->size_bytes >= LARGE_COMMIT_BYTES ||
        json_get(configuration, "delta.checkpointInterval") != NULL)
        return OK;
    TRY(delta__snapshot(edit->context, edit->place->warehouse.id, edit->id,
                        edit->now.current_snapshot_id, &snapshot));
    (void)str_to_i64(json_text(json_get(snapshot, "summary"), "total-data-files"), &files);
    *out = versions >= i64_min(files / FILES_PER_VERSION, VERSIONS_MAX);
    return OK;
}

status delta__update_index(struct table_edit *edit)
{
    if (edit->creating || (edit->now.delta_mode == edit->base.delta_mode &&
                           edit->now.follows_hudi == edit->base.follows_hudi))
        return OK;
    TRY(delta__index(edit->context, edit->place, edit->id, &edit->base, false));
    return delta__index(edit->context, edit->place, edit->id, &edit->now, true);
}

status delta__add_to_outbox(struct table_edit *edit, const struct delta_prepared *prepared,
                            const struct catalog_delta_commit *commit,
                            struct catalog_response *response)
{
    const struct catalog_version version = {edit->place->warehouse.id, edit->id, edit->now.version};

    if (prepared != NULL)
        TRY(is_checkpoint_due(edit, prepared, &response->needs_checkpoint));
    if (prepared != NULL && response->needs_checkpoint) {
        edit->now.delta_tidied = prepared->state.version;
        TRY(table__header_put(edit));
    }
    return outbox__add_delta(edit->context, &edit->place->warehouse, &version, commit, response);
}

status delta__finish(struct table_edit *edit, struct catalog_response *response)
{
    struct catalog_context *context = edit->context;

    TRY(delta__update_index(edit));
    if (edit->delta == NULL || edit->delta->step == NULL)
        return OK;
    ASSERT(edit->delta->step->is_ready);
    const struct delta_prepared *prepared = &edit->delta->step->prepared;
    if (prepared->name.size == 0)
        return OK;
    if (context->delta->has_commit)
        TRY(keep_name(edit, &context->delta->commit));
    const struct catalog_delta_commit commit = {edit->now.location, prepared->name,
                                                prepared->state.version,
                                                prepared->state.timestamp_ms, prepared->size_bytes};
    return delta__add_to_outbox(edit, prepared, &commit, response);
}
