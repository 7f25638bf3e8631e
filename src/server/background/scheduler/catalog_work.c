/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catalog_work.c - expire-snapshots and remove-orphans.
 *
 * state/jobs/kinds.def has the fields of their inputs.
 *
 * Without a table the task is for all tables of the namespace and below it, or of the warehouse,
 * and makes a task for each. Values that are not given come from the table's retention. Files are
 * deleted after grace-ms, by default a day. For orphans that takes a second search, which the first
 * one submits.
 *
 * Numbers that go below a table's policy need a confirmation. Without it, work for that one table
 * is refused, and work for many tables keeps what the policy keeps.
 */
#include "server/background/scheduler/catalog_work.h"

#include "base/property.h"
#include "server/background/meter/meter.h"
#include "server/background/removal/old_metadata.h"
#include "server/background/removal/unused_specs.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/holdings.h"
#include "state/command/command.h"
#include "state/jobs/kinds.h"
#include "state/jobs/names.h"
#include "state/usage/worth.h"

#include <inttypes.h>

enum { SNAPSHOTS_MAX = 1000, WEIGHED_MAX = 1 << 20, TABLES_MAX = 200, ORPHAN_SHARE_DEFAULT = 20 };
static const uint64_t orphan_grace_ms_max = 30 * RETENTION_GRACE_MS;
static const uint64_t skew_ms = 1000;

/* Lists the next tables of the warehouse, and keeps those of the task's namespace. */
static status list_tables(struct catalog_work *work, struct catalog_context *context)
{
    struct catalog_ident namespace = {.level_count = 0};
    size_t count = 0;
    struct str after = json_text(work->input, "after");
    TRY(catalog_levels_read(json_get(work->input, "namespace"), "a namespace", work->arena,
                            context->diag, &namespace));
    TRY(catalog_tables_walk(context, work->warehouse, after, TABLES_MAX, &work->tables,
                            &work->table_count, &work->after));
    for (size_t i = 0; i < work->table_count; i++)
        if (command_is_below(&work->tables[i], &namespace))
            work->tables[count++] = work->tables[i];
    work->table_count = count;
    return OK;
}

/* Reads the input that both kinds have. *out_is_table is false if the task is for many tables. */
static status prepare(struct catalog_work *work, struct catalog_context *context,
                      bool *out_is_table)
{
    (void)json_as_str(json_get(work->input, "warehouse"), &work->warehouse);
    work->dry_run = property_flag(work->input, "dry-run", false);
    work->grace_ms = RETENTION_GRACE_MS;
    (void)property_as_u64(json_get(work->input, "grace-ms"), &work->grace_ms);
    *out_is_table = json_get(work->input, "table") != NULL;
    return *out_is_table ? catalog_ident_read(work->input, "table", "the task", work->arena,
                                              context->diag, &work->ident)
                         : list_tables(work, context);
}

static status find_place(struct catalog_work *work, struct catalog_context *context)
{
    struct catalog_holding table;
    TRY(catalog_table_place(context, work->warehouse, &work->ident, &work->place));
    TRY(catalog_holding_get(context, work->place.warehouse.id, work->place.table.object_id,
                            &table));
    return TEXT_COPY(work->arena, work->uuid, table.uuid, context->diag);
}

/* --- what a task asks of the retention --- */

enum maker { MADE_BY_USER, MADE_BY_MAINTENANCE, MADE_AS_PART };

/* maintenance.c names its tasks "KIND:WAREHOUSE:TABLE", and command/parts.c "KIND:HASH". Older
 * versions did so too. A client that copies such a name only keeps more. */
static enum maker maker_of(const struct jobs_task *task)
{
    enum { HASH_DIGITS = 32 };
    struct str rest = task->work.unique;
    struct str kind, first;
    uint64_t id = 0;
    if (rest.size == 0 || task->definition.size > 0)
        return MADE_BY_USER;
    rest = str_from_pos(rest, jobs_name_is_reserved(rest) ? 1 : 0);
    if (!str_split(&rest, ':', &kind) || !str_eq(kind, task->work.kind) ||
        !str_split(&rest, ':', &first))
        return MADE_BY_USER;
    if (first.size == HASH_DIGITS)
        return MADE_AS_PART;
    return str_to_u64(first, &id) && str_to_u64(rest, &id) ? MADE_BY_MAINTENANCE : MADE_BY_USER;
}

/* A job that an event starts is for many tables, although each of its tasks names one. */
static bool is_of_event(const struct jobs_task *task, struct catalog_context *context)
{
    struct diag ignored = {.count = 0};
    struct jobs_context jobs = {.view = context->view, .arena = context->arena, .diag = &ignored};
    struct jobs_definition job;
    return task->definition.size > 0 && is_ok(jobs_get_definition(&jobs, task->definition, &job)) &&
           job.on.size > 0;
}

static struct catalog_expiry_rules asked_by(const struct catalog_work *work,
                                            struct catalog_context *context)
{
    struct catalog_expiry_rules asked = retention_asked(work->input);
    enum maker maker = maker_of(work->task);
    if (maker == MADE_BY_MAINTENANCE)
        asked.below = CATALOG_BELOW_AUTOMATIC;
    else if (asked.below == CATALOG_BELOW_REFUSED &&
             (maker == MADE_AS_PART || is_of_event(work->task, context)))
        asked.below = CATALOG_BELOW_KEPT;
    return asked;
}

status catalog_work_check_retention(struct catalog_context *context, const struct jobs_work *work)
{
    struct json_limits limits = json_limits_request();
    bool expires = str_is(work->kind, "expire-snapshots");
    const struct json *input = NULL;
    struct catalog_ident ident;
    struct retention retention;
    if ((!expires && !str_is(work->kind, "remove-orphans")) || work->input.size == 0)
        return OK;
    TRY(json_parse(context->arena, work->input, &limits, context->diag, &input));
    struct str warehouse = json_text(input, "warehouse");
    if (!is_ok(catalog_ident_read(input, "table", "the task", context->arena, NULL, &ident)) ||
        !is_ok(retention_named(context, warehouse, &ident, &retention))) {
        diag_reset(context->diag); /* a job may be older than its table */
        return OK;
    }
    const struct catalog_expiry_rules asked = retention_asked(input);
    return expires ? retention_ask_for_expiry(&retention, &asked, context->diag)
                   : retention_ask_for_orphans(&retention, &asked, context->diag);
}

static void write_policy(struct json_writer *w, struct str policy, bool is_limited)
{
    if (policy.size == 0)
        return;
    jw_put_str(w, "policy", policy);
    jw_put_bool(w, "limited-by-policy", is_limited);
}

/* --- expire-snapshots --- */

static bool is_metadata_only(const struct catalog_work *work)
{
    return property_flag(work->input, "metadata-only", false);
}

static status expire_prepare(struct catalog_work *work, struct catalog_context *context)
{
    bool is_table = false;
    TRY(prepare(work, context, &is_table));
    if (!is_table)
        return OK;
    struct catalog_expiry_rules rules = asked_by(work, context);
    rules.without_refs = json_get(work->input, "without-refs");
    if (json_size(rules.without_refs) > 0 && !work->dry_run)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "\"without-refs\" is only for a dry run. `tarn table drop-ref` drops them");
    TRY(retention_named(context, work->warehouse, &work->ident, &work->retention));
    if (!is_metadata_only(work))
        TRY(catalog_expiry_find(context, work->warehouse, &work->ident, &rules,
                                work->dry_run ? WEIGHED_MAX : SNAPSHOTS_MAX, &work->expiry));
    TRY(retention_ask_for_expiry(&work->retention, &rules, context->diag));
    return work->expiry.spec_count > 0 || work->dry_run ||
                   retention_allows_metadata_cleanup(&work->retention)
               ? find_place(work, context)
               : OK;
}

/* The metadata files from before an expiry can take it back, so they wait as long as its files. */
static status remove_old_metadata(struct catalog_work *work, struct diag *diag)
{
    uint64_t grace_ms = is_metadata_only(work) ? 0 : u64_min(work->grace_ms, work->now_ms);
    struct old_metadata job = {
        .gate = work->gate,
        .host = work->host,
        .place = &work->place,
        .uuid = work->uuid,
        .cause = catalog_work_cause(work, DELETION_OLD_METADATA),
        .before_ms = u64_min((uint64_t)work->retention.older_than_ms, work->now_ms - grace_ms),
        .dry_run = work->dry_run};
    if (!retention_allows_metadata_cleanup(&work->retention) || work->expiry.more > 0)
        return OK;
    TRY(stores_get(work->stores, &work->place.warehouse, diag, &job.store));
    return old_metadata_remove(&job, diag, &work->metadata_count);
}

/* Snapshots expire also while the storage does not answer. */
static status expire_act(struct catalog_work *work, struct diag *diag)
{
    struct object_store *store;
    status cleaned = remove_old_metadata(work, diag);
    if (is_metadata_only(work))
        return cleaned;
    diag_reset(diag);
    if (work->dry_run && work->expiry.snapshot_count > 0) {
        status weighed = meter_weigh_expiry(work, diag, &work->freed_bytes);
        if (!is_ok(weighed))
            work->result = arena_copy(work->arena, str_from(diag_message(diag, weighed.code)));
        diag_reset(diag);
    }
    if (work->expiry.spec_count > 0 &&
        is_ok(stores_get(work->stores, &work->place.warehouse, NULL, &store)))
        unused_specs_check(&work->expiry, store, &work->place.warehouse);
    return OK;
}

/* Makes a task for each table of this part of the warehouse, and one for the next part. */
static status make_task_per_table(const struct catalog_work *work, struct jobs_context *jobs,
                                  struct buf *out)
{
    const struct jobs_work *whole = &work->task->work;
    struct jobs_task made;
    size_t count = 0;
    for (size_t i = 0; i < work->table_count; i++) {
        TRY(command_submit_part(jobs, whole, work->input, &work->tables[i], STR(""), &made));
        count += made.id != 0 ? 1 : 0;
    }
    if (work->after.size > 0)
        TRY(command_submit_part(jobs, whole, work->input, NULL, work->after, &made));
    buf_printf(out, "{\"tables\":%zu}", count);
    return OK;
}

/* What a month of these bytes costs. The meter knows their classes. */
static status write_saving(const struct catalog_work *work, struct catalog_context *context,
                           enum usage_holder holder, uint64_t bytes, struct json_writer *w)
{
    const struct catalog_table_place *place = &work->place;
    struct usage_meter meter;
    struct prices prices;
    TRY(prices_get(context, &prices));
    TRY(usage_meter_get(
        context, (struct usage_resource){place->warehouse.id, place->table.object_id}, &meter));
    prices_write_money(w, "saved-a-month",
                       worth_of_part(prices_of_store(&prices, place->warehouse.location),
                                     &meter.numbers.bytes, holder, bytes));
    jw_put_str(w, "currency", prices.currency);
    return OK;
}

static status write_freed(const struct catalog_work *work, struct catalog_context *context,
                          struct json_writer *w)
{
    if (work->result.size > 0) {
        jw_put_str(w, "bytes-unknown",
                   str_is_utf8(work->result) ? work->result : STR("a manifest cannot be read"));
        return OK;
    }
    jw_put_u64(w, "freed-bytes", work->freed_bytes);
    return write_saving(work, context, HOLDER_HISTORY, work->freed_bytes, w);
}

struct number {
    const char *name;
    uint64_t value;
};

static void write_numbers(struct json_writer *w, const struct number *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        jw_put_u64(w, numbers[i].name, numbers[i].value);
}

static status expire_change(struct catalog_work *work, struct catalog_context *context,
                            struct jobs_context *jobs, struct buf *out)
{
    const struct catalog_expiry *expiry = &work->expiry;
    struct catalog_response response = {0};
    if (work->tables != NULL)
        return make_task_per_table(work, jobs, out);
    if (!work->dry_run && expiry->snapshot_count + expiry->ref_count > 0)
        TRY(catalog_expiry_commit(context, work->warehouse, &work->ident, expiry,
                                  u64_max(work->grace_ms, 1), &response));
    uint64_t following = work->dry_run ? 0 : expiry->more;
    if (following > 0)
        TRY(jobs_again(jobs, work->task->id, work->task->fence));
    const struct number numbers[] = {
        {"removed-snapshots", expiry->snapshot_count + expiry->more - following},
        {"following-snapshots", following},
        {"removed-refs", expiry->ref_count},
        {"kept-snapshots", expiry->kept},
        {"kept-since-arrival", expiry->arrived},
        {expiry->is_below_window ? "removed-below-window" : "kept-by-window", expiry->in_window},
        {"removed-metadata-files", work->metadata_count},
        {"removed-schemas", expiry->schema_count},
        {"removed-specs", expiry->has_checked_specs ? expiry->spec_count : 0}};
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    write_numbers(&w, numbers, COUNTOF(numbers));
    write_policy(&w, expiry->policy, expiry->is_limited);
    if (work->dry_run && !is_metadata_only(work))
        TRY(write_freed(work, context, &w));
    jw_end(&w);
    return OK;
}

/* --- remove-orphans --- */

static bool is_follow_up(const struct catalog_work *work)
{
    return json_get(work->input, "follows") != NULL;
}

static status find_orphan_age(struct catalog_work *work, struct catalog_context *context)
{
    struct retention *retention = &work->retention;
    struct catalog_expiry_rules asked = asked_by(work, context);
    if (!json_is_null(json_get(work->input, "older-than-ms"))) /* 0 is a time here */
        asked.older_than_ms = u64_max(asked.older_than_ms, 1);
    TRY(retention_named(context, work->warehouse, &work->ident, retention));
    if (retention->other_format.size > 0 && asked.below != CATALOG_BELOW_KEPT &&
        !is_follow_up(work))
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "Cannot remove orphan files: the table has the property table_type=%.*s, so "
                    "Iceberg's metadata does not say which files it needs. Use the tools of that "
                    "format",
                    STR_ARG(str_cut(retention->other_format, 60)));
    TRY(retention_ask_for_orphans(retention, &asked, context->diag));
    retention->orphans.policy = arena_copy(work->arena, retention->orphans.policy);
    work->rules.keeps_metadata = retention->keeps_metadata;
    work->rules.older_than_ms = retention->orphans_older_than_ms;
    return OK;
}

static status orphans_prepare(struct catalog_work *work, struct catalog_context *context)
{
    bool is_table = false;
    work->rules = (struct orphan_rules){.share_max = ORPHAN_SHARE_DEFAULT};
    (void)property_as_u64(json_get(work->input, "max-share"), &work->rules.share_max);
    TRY(catalog_policy_queue_read(work->input, context->diag, &work->queue));
    TRY(prepare(work, context, &is_table));
    work->rules.dry_run = work->dry_run;
    work->rules.is_follow_up = is_follow_up(work);
    work->rules.grace_ms = work->grace_ms;
    if (work->grace_ms > orphan_grace_ms_max)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "The grace time of orphans is at most 30 days");
    if (!is_table)
        return OK;
    status found = find_place(work, context);
    work->is_idle = is_follow_up(work) && status_class_of(found.code) == CLASS_NOT_FOUND;
    if (work->is_idle)
        return OK;
    TRY(found);
    struct catalog_delta_log log;
    TRY(catalog_delta_get(context, work->place.warehouse.id, work->place.table.object_id, &log));
    work->has_delta_writers = log.mode == DELTA_BY_CATALOG;
    if (work->place.may_delete && log.mode != DELTA_BY_PATH)
        return find_orphan_age(work, context);
    work->is_idle = is_follow_up(work);
    if (work->is_idle)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                "Cannot remove orphan files: GC is disabled (deleting files may corrupt other "
                "tables)");
}

static status orphans_act(struct catalog_work *work, struct diag *diag)
{
    struct orphan_job job = {.host = work->host,
                             .warehouse = &work->place.warehouse,
                             .folder = work->place.location,
                             .table = work->place.table,
                             .has_delta_writers = work->has_delta_writers,
                             .uuid = work->uuid,
                             .cause = catalog_work_cause(work, DELETION_ORPHAN)};
    if (work->tables != NULL || work->is_idle || !retention_allows_orphan_search(&work->retention))
        return OK;
    TRY(stores_get(work->stores, &work->place.warehouse, diag, &job.store));
    return orphan_files_remove(&job, &work->rules, work->arena, diag, &work->report);
}

/* The search that deletes what this one has condemned. It judges files of the same age, and keeps
 * what a policy keeps by then, unless this search was confirmed. */
static status submit_follow_up(const struct catalog_work *work, struct jobs_context *jobs,
                               struct json_writer *result)
{
    static const char *const replaced[] = {"older-than-ms", "follows", RETENTION_CONFIRMATION,
                                           NULL};
    const struct number numbers[] = {{"older-than-ms", work->rules.older_than_ms},
                                     {"follows", work->task->id}};
    struct jobs_work next = work->task->work;
    struct jobs_task made;
    struct json_writer w;
    struct buf input;
    buf_init(&input, jobs->arena, JOBS_INPUT_MAX);
    json_writer_init(&w, &input);
    jw_object(&w);
    (void)jw_members(&w, work->input, replaced);
    write_numbers(&w, numbers, COUNTOF(numbers));
    jw_put_bool(&w, RETENTION_CONFIRMATION,
                property_flag(work->input, RETENTION_CONFIRMATION, false));
    jw_end(&w);
    TRY(buf_finish(&input, "the input of a task", jobs->diag));
    next.input = buf_view(&input);
    next.unique = STR("");
    TRY(jobs_submit(jobs, &next, work->grace_ms + skew_ms, &made));
    const struct number told[] = {{"due-ms", work->now_ms + work->grace_ms},
                                  {"deleting-task", made.id}};
    write_numbers(result, told, COUNTOF(told));
    return OK;
}

static status orphans_change(struct catalog_work *work, struct catalog_context *context,
                             struct jobs_context *jobs, struct buf *out)
{
    const struct orphan_report *report = &work->report;
    struct json_writer w;
    if (work->tables != NULL)
        return make_task_per_table(work, jobs, out);
    json_writer_init(&w, out);
    jw_object(&w);
    const struct number numbers[] = {
        {"listed-files", report->listed},
        {"young-files", report->young},
        {"orphan-files", report->orphans},
        {"orphan-bytes", report->bytes},
        {"removed-files", report->removed},
        {"condemned-files", report->condemned},
        {"needs-max-share", orphan_share_needed(report, &work->rules)}};
    write_numbers(&w, numbers, COUNTOF(numbers));
    if (report->condemned > 0)
        TRY(submit_follow_up(work, jobs, &w));
    write_policy(&w, work->retention.orphans.policy, work->retention.is_limited);
    if (work->retention.orphans_wait_until_ms != 0)
        jw_put_u64(&w, "kept-for-delta-until-ms", work->retention.orphans_wait_until_ms);
    if (work->dry_run)
        TRY(write_saving(work, context, HOLDER_ORPHANS, report->bytes, &w));
    else if (report->removed > 0)
        TRY(usage_ask_for_listing(context, (struct usage_resource){work->place.warehouse.id,
                                                                   work->place.table.object_id}));
    jw_put_array(&w, "examples");
    for (size_t i = 0; i < report->example_count; i++) {
        struct str name = report->examples[i];
        const size_t escaped_max = 6 * name.size + 16;
        if (str_is_utf8(name) && out->size + escaped_max <= JOBS_INPUT_MAX)
            jw_str(&w, name);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}

const struct catalog_work_kind expire_kind = {expire_prepare, expire_act, expire_change};
const struct catalog_work_kind orphans_kind = {orphans_prepare, orphans_act, orphans_change};

const struct catalog_work_kind *catalog_work_find(struct str name)
{
    static const struct catalog_work_kind *const steps[JOBS_KINDS] = {
#define LEADER_KIND(id, name, function, ...) [JOBS_KIND_##id] = &function##_kind,
#include "state/jobs/kinds.def"
    };
    const struct jobs_kind *kind = jobs_kind_find(name);
    return kind != NULL ? steps[kind->id] : NULL;
}
