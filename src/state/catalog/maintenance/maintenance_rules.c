/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance_rules.c - the rules of maintenance_rules.h over four rows: header, properties, newest
 * snapshot, marks.
 *
 * The numbers are the totals of the current snapshot (snapshot_facts.h), and what its summary says
 * about its changes. A rule whose number is missing asks for no task.
 */
#include "base/property.h"
#include "state/catalog/ident.h"
#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/catalog/maintenance/policy.h"
#include "state/catalog/operations.h"
#include "state/catalog/table/append_race.h"

#include <inttypes.h>

enum {
    MANIFESTS_MORE = 100,
    SNAPSHOTS_MANY = 500,
    EXPIRY_PAUSE_MS_MIN = 1000,
    REFS_LOOKED_AT = 1000,
    METADATA_PAUSE_MS_MIN = 60000,
    ROWS_SHARE = 10 /* a tenth of the rows is new: planners' estimates are wrong by as much */
};
static const uint64_t hour_ms = UINT64_C(3600) * 1000;
static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;

/* --- rows --- */

static status read_row(struct check *check, enum key_part part, const struct json **out)
{
    struct catalog_context *context = check->context;
    struct key key = key_part(check->out->warehouse, KEY_TABLE, check->out->table, part);
    struct str row;
    bool found = false;
    *out = NULL;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    return found ? table__fragment(context, row, out) : OK;
}

static status read_summary(struct check *check)
{
    struct catalog_context *context = check->context;
    struct snapshot_facts facts = {.has_totals = false};
    bool is_recorded = false;
    check->totals = snapshot_totals_of(NULL, facts);
    if (check->header.current_snapshot_id == TABLE_NO_SNAPSHOT)
        return OK;
    TRY(catalog_scan_open(context->view, context->arena, check->out->warehouse, check->out->table,
                          context->diag, &check->rows));
    TRY(catalog_scan_snapshot(&check->rows, check->header.current_snapshot_id, context->diag,
                              &check->snapshot));
    check->summary = json_get(check->snapshot, "summary");
    TRY(catalog_scan_facts(&check->rows, check->header.current_snapshot_id, context->diag, &facts,
                           &is_recorded));
    check->totals = snapshot_totals_of(check->snapshot, facts);
    check->manifests = facts.manifests;
    check->out->lacks_facts = !is_recorded;
    return OK;
}

static status read_policies(struct check *check, uint64_t namespace_id)
{
    static const enum maintenance_kind kinds[] = {[POLICY_DATA_COMPACTION] = MAINTENANCE_COMPACT,
                                                  [POLICY_METADATA_COMPACTION] =
                                                      MAINTENANCE_MANIFESTS,
                                                  [POLICY_SNAPSHOT_EXPIRY] = MAINTENANCE_EXPIRE,
                                                  [POLICY_ORPHAN_REMOVAL] = MAINTENANCE_ORPHANS};
    struct catalog_policy policies[POLICY_TYPES];
    TRY(policy__of_table(check->context, check->out->warehouse, check->out->table, namespace_id,
                         policies));
    for (int type = 0; type < POLICY_TYPES; type++) {
        struct policy_setting *setting = &check->settings[kinds[type]];
        setting->is_there = policies[type].name.size > 0;
        check->out->advice[kinds[type]].policy = policies[type].name;
        check->out->advice[kinds[type]].owner = policies[type].owner;
        if (!setting->is_there)
            continue;
        status read = policy__content(check->context, (enum policy_type)type,
                                      policies[type].content, &setting->content);
        if (read.code ==
            STATUS_INVALID_POLICY) /* an earlier version accepted it; it does nothing now */
            diag_reset(check->context->diag);
        else
            TRY(read);
        (void)json_as_bool(json_get(setting->content, "enable"), &setting->enable);
    }
    return OK;
}

/* --- rules --- */

/* Only Java's writers count the manifests in their summaries. */
static void check_manifests(struct check *check)
{
    uint64_t count = check->manifests, kept = 0, made = 0;
    if (count == 0 && maintenance__number(check->summary, "manifests-kept", &kept) &&
        maintenance__number(check->summary, "manifests-created", &made))
        count = kept + made;
    if (count == 0) {
        maintenance__advise(check, MAINTENANCE_MANIFESTS, false,
                            STR("the newest snapshot reports no manifests"));
        return;
    }
    bool is_due = maintenance__is_allowed(check, MAINTENANCE_MANIFESTS) &&
                  maintenance__has_grown(
                      count, maintenance__threshold(check, MAINTENANCE_MANIFESTS, MANIFESTS_MORE),
                      &check->out->marks.manifests);
    check->out->advice[MAINTENANCE_MANIFESTS].files = count;
    check->out->advice[MAINTENANCE_MANIFESTS].fewer = count - 1;
    maintenance__advise(check, MAINTENANCE_MANIFESTS, is_due,
                        arena_printf(check->context->arena, "%" PRIu64 " manifests", count));
}

/* Whether a branch or tag has a retention of its own that has something to remove. Only the first
 * refs are read, because this runs after commits. */
static status find_due_ref(struct check *check, struct kv_cursor *cursor, bool *out)
{
    struct catalog_context *context = check->context;
    for (size_t i = 0; i < REFS_LOOKED_AT && !*out; i++) {
        const struct json *json = NULL;
        struct str key, row;
        struct table_ref ref;
        bool found = false;
        TRY(kv_next(cursor, context->diag, &key, &row, &found));
        if (!found)
            break;
        TRY(table__fragment(context, row, &json));
        TRY(table__ref_parse(json, json_text(json, "name"), context->diag, &ref));
        uint64_t age_ms = retention_of_ref(&check->out->retention, &ref).age_ms;
        *out = !ref.is_tag && ref.has_max_snapshot_age;
        if (*out || age_ms > (uint64_t)catalog_now_ms(context) || str_is(ref.name, "main") ||
            check->snapshot == NULL)
            continue;
        TRY(catalog_scan_snapshot(&check->rows, ref.snapshot_id, context->diag, &json));
        *out = json_i64_or(json, "timestamp-ms", INT64_MAX) <
               catalog_now_ms(context) - (int64_t)age_ms;
    }
    return OK;
}

static status has_due_ref(struct check *check, bool *out)
{
    struct catalog_context *context = check->context;
    struct key refs = key_part(check->out->warehouse, KEY_TABLE, check->out->table, PART_REF);
    struct kv_cursor *cursor = NULL;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&refs), context->diag, &cursor));
    status result = find_due_ref(check, cursor, out);
    kv_close(cursor);
    return result;
}

/*
 * A retention that somebody has chosen applies to any number of snapshots. The default one waits
 * until the table has many of its own. Snapshots become old with time, not with commits, so the
 * task pauses for a fifth of the time that they stay.
 */
static status check_snapshots(struct check *check)
{
    struct catalog_context *context = check->context;
    struct maintenance_advice *advice = &check->out->advice[MAINTENANCE_EXPIRE];
    const struct retention *retention = &check->out->retention;
    uint64_t now = (uint64_t)catalog_now_ms(context), count = check->header.snapshot_count;
    uint64_t stay_ms = u64_max(retention->age_ms, check->window_ms), first = 0;
    uint64_t pause_ms = u64_min(u64_max(stay_ms / 5, EXPIRY_PAUSE_MS_MIN), day_ms);
    TRY(retention__oldest_ms(context, check->out->warehouse, check->out->table, &check->header,
                             &first));
    bool may = maintenance__is_allowed(check, MAINTENANCE_EXPIRE) &&
               check->marks.expired_ms + pause_ms < now && retention_allows_expiry(retention);
    uint64_t arrived =
        first <= (uint64_t)check->header.arrived_ms ? check->header.arrived_count : 0;
    /* A table without a snapshot log does not tell its age, so the task has to look. */
    bool is_due = may && first < now - u64_min(stay_ms, now) &&
                  count > (retention->is_chosen ? retention->keep : SNAPSHOTS_MANY + arrived);
    if (may && !is_due && count > 1) {
        TRY(has_due_ref(check, &is_due));
        /* The other branches keep all, since the automatic task takes the earlier of two times. */
        advice->options =
            is_due && !retention->is_chosen ? STR("{\"older-than-ms\":1}") : advice->options;
    }
    if (is_due)
        check->out->marks.expired_ms = now;
    advice->fewer = is_due ? count - 1 : 0;
    maintenance__advise(
        check, MAINTENANCE_EXPIRE, is_due,
        arena_printf(context->arena, "%" PRIu64 " snapshots, the oldest of them %" PRIu64 " days",
                     count, first == 0 || first > now ? 0 : (now - first) / day_ms));
    return OK;
}

/* Every expiry also removes old metadata files. A table whose snapshots do not expire here gets a
 * task for these alone: once a day, or more often if its retention is shorter. */
static status check_metadata(struct check *check)
{
    struct catalog_context *context = check->context;
    struct maintenance_advice *advice = &check->out->advice[MAINTENANCE_EXPIRE];
    const struct retention *retention = &check->out->retention;
    uint64_t now = (uint64_t)catalog_now_ms(context), *mark = &check->out->marks.metadata_ms;
    uint64_t pause_ms = u64_min(day_ms, u64_max(retention->age_ms, METADATA_PAUSE_MS_MIN));
    if (!retention_allows_metadata_cleanup(retention) ||
        !maintenance__is_allowed(check, MAINTENANCE_EXPIRE) || *mark + pause_ms > now)
        return OK;
    if (*mark != 0 && !advice->is_due) {
        advice->options = STR("{\"metadata-only\":true}");
        maintenance__advise(check, MAINTENANCE_EXPIRE, true,
                            STR("only for metadata files that its metadata log does not name"));
    }
    *mark = now;
    return OK;
}

/* Due once a day, for tables whose properties ask for it. */
static void check_daily(struct check *check, enum maintenance_kind kind, const char *property,
                        bool is_wanted, uint64_t *mark)
{
    uint64_t now = (uint64_t)catalog_now_ms(check->context);
    bool is_due = is_wanted && check->summary != NULL && *mark + day_ms < now;
    if (is_due)
        *mark = now;
    maintenance__advise(check, kind, is_due,
                        arena_printf(check->context->arena, "%s %s", property,
                                     is_wanted ? "asks for it once a day" : "does not ask for it"));
}

static void check_age(struct check *check)
{
    struct maintenance_marks *marks = &check->out->marks;
    struct str field = json_text(check->properties, "storage-tier.field");
    check_daily(check, MAINTENANCE_ROWS, "data-expire.enabled",
                property_flag(check->properties, "data-expire.enabled", false), &marks->rows_ms);
    check_daily(check, MAINTENANCE_TIERS, "storage-tier.field", field.size > 0, &marks->tiers_ms);
}

/* Never due without a policy: only people know what else writes into these folders. */
static void check_orphans(struct check *check)
{
    uint64_t now = (uint64_t)catalog_now_ms(check->context);
    bool is_due = check->out->retention.wants_orphan_search && !check->out->is_off &&
                  check->marks.orphans_ms + day_ms < now;
    if (is_due)
        check->out->marks.orphans_ms = now;
    maintenance__advise(check, MAINTENANCE_ORPHANS, is_due,
                        STR("once a day where a policy asks for it"));
}

/*
 * Only for tables that have statistics: somebody has asked for them once, so they should stay
 * correct. While rows are only added, each row is read once, however often this happens. Otherwise
 * the whole table is read again, so as many rows must be new as the table has.
 */
static status check_statistics(struct check *check)
{
    struct arena *arena = check->context->arena;
    uint64_t now = (uint64_t)catalog_now_ms(check->context);
    struct maintenance_advice *advice = &check->out->advice[MAINTENANCE_STATISTICS];
    struct maintenance_news news = {.has_statistics = false};
    uint64_t bytes = 0;
    if (check->summary != NULL)
        TRY(maintenance__news(&check->rows, check->context->diag, &news));
    /* The mark remembers that the table has had some. They go when their snapshot expires. */
    if (news.has_statistics)
        check->out->marks.statistics_ms = u64_max(check->marks.statistics_ms, 1);
    else if (check->marks.statistics_ms != 0)
        news.new_rows = news.rows = maintenance__total(check->totals.rows);
    if (!news.has_statistics && check->marks.statistics_ms == 0) {
        maintenance__advise(check, MAINTENANCE_STATISTICS, false,
                            STR("the table has none: `tarn table analyze`"));
        return OK;
    }
    uint64_t enough = news.only_added ? news.rows / ROWS_SHARE : news.rows;
    uint64_t pause = news.only_added && news.has_statistics ? hour_ms : day_ms;
    bool is_due = maintenance__is_allowed(check, MAINTENANCE_STATISTICS) && news.rows > 0 &&
                  news.new_rows > 0 && news.new_rows >= enough &&
                  check->marks.statistics_ms + pause < now;
    if (is_due)
        check->out->marks.statistics_ms = now;
    bytes = maintenance__total(check->totals.bytes);
    if (news.only_added && news.new_rows < news.rows)
        bytes = bytes / news.rows * news.new_rows;
    advice->work_bytes = news.new_rows > 0 ? bytes : 0;
    advice->options = news.has_statistics ? STR("{\"refresh\":true}") : STR("{}");
    maintenance__advise(
        check, MAINTENANCE_STATISTICS, is_due,
        arena_printf(arena,
                     "%" PRIu64 " rows have come since they were computed; the table has %" PRIu64,
                     news.new_rows, news.rows));
    return OK;
}

/* --- the options of a task, from its policy --- */

/* The task looks at the retention again when it runs. These numbers are for the check of its
 * owner's rights. */
static status write_options(struct check *check, enum maintenance_kind kind)
{
    const struct retention *retention = &check->out->retention;
    struct buf options = rows__buf(check->context);
    struct json_writer w;
    json_writer_init(&w, &options);
    jw_object(&w);
    if (kind == MAINTENANCE_EXPIRE) {
        jw_put_u64(&w, "older-than-ms", u64_max((uint64_t)retention->older_than_ms, 1));
        jw_put_u64(&w, "keep", retention->keep);
        if (retention->snapshots.ref_age_ms != 0)
            jw_put_u64(&w, "max-ref-age-ms", retention->ref_age_ms);
    }
    if (kind == MAINTENANCE_ORPHANS)
        jw_put_u64(&w, "older-than-ms", u64_max(retention->orphans_older_than_ms, 1));
    jw_end(&w);
    check->out->advice[kind].options = buf_view(&options);
    return buf_finish(&options, "the options of a task", check->context->diag);
}

/* --- the result --- */

static status find_table(struct check *check, struct str warehouse,
                         const struct catalog_ident *ident)
{
    struct catalog_context *context = check->context;
    struct catalog_warehouse found;
    struct catalog__place place;
    TRY(catalog_warehouse_get(context->view, context->arena, warehouse, context->options,
                              context->diag, &found));
    TRY(names__object_find(context, &found, ident, CATALOG_OBJECT_TABLE, &place,
                           &check->out->table));
    check->out->warehouse = found.id;
    check->window_ms = catalog_window_ms(&found);
    TRY(read_policies(check, place.namespace_id));
    TRY(retention_of(context, found.id, check->out->table, place.namespace_id,
                     &check->out->retention));
    return table__header_get(context->view, context->arena, found.id, check->out->table,
                             context->diag, &check->header);
}

status maintenance__open(struct check *check, struct str warehouse,
                         const struct catalog_ident *ident)
{
    TRY(find_table(check, warehouse, ident));
    TRY(read_row(check, PART_PROPERTIES, &check->properties));
    TRY(read_summary(check));
    TRY(maintenance__read_marks(check->context, check->out));
    check->marks = check->out->marks;
    return maintenance__read_layout(check);
}

status maintenance__open_of_task(struct check *check, const struct json *input, struct str uuid,
                                 bool *out_is_there)
{
    struct catalog_context *context = check->context;
    struct catalog_ident ident;
    status found =
        catalog_ident_read(input, "table", "a task", context->arena, context->diag, &ident);
    if (is_ok(found))
        found = maintenance__open(check, json_text(input, "warehouse"), &ident);
    *out_is_there = is_ok(found) && str_eq_nocase(check->header.uuid, uuid);
    if (status_class_of(found.code) != CLASS_NOT_FOUND &&
        status_class_of(found.code) != CLASS_INVALID)
        return found;
    diag_reset(context->diag);
    return OK;
}

status catalog_maintenance_find(struct catalog_context *context, struct str warehouse,
                                const struct catalog_ident *ident,
                                maintenance_read_outcome read_outcome,
                                struct maintenance_needs *out)
{
    struct check check = {.context = context, .read_outcome = read_outcome, .out = out};
    *out = (struct maintenance_needs){.warehouse = 0};
    TRY(maintenance__open(&check, warehouse, ident));
    out->is_off = !property_flag(check.properties, "maintenance.enabled", true) ||
                  check.header.is_copy || /* it gets the maintenance of its source */
                  property_is_encrypted(check.properties); /* workers have no keys */
    out->rebases_appends = property_flag(check.properties, CATALOG_APPEND_PROPERTY, false);
    TRY(maintenance__check_compaction(&check));
    check_manifests(&check);
    TRY(check_snapshots(&check));
    TRY(check_metadata(&check));
    check_age(&check);
    check_orphans(&check);
    TRY(check_statistics(&check));
    TRY(maintenance__check_layout(&check));
    if (out->is_off) /* work that is skipped now is due when it is on again */
        out->marks = check.marks;
    TRY(maintenance__check_verification(&check));
    for (int kind = 0; kind < MAINTENANCE_KINDS; kind++) {
        ASSERT(out->advice[kind].why.data != NULL); /* every kind was checked */
        if (out->advice[kind].is_due && check.settings[kind].is_there &&
            kind != MAINTENANCE_COMPACT && out->advice[kind].options.size == 0)
            TRY(write_options(&check, (enum maintenance_kind)kind));
    }
    out->has_new_marks = memcmp(&out->marks, &check.marks, sizeof check.marks) != 0;
    return OK;
}

status catalog_maintenance_reopen(struct catalog_context *context, uint32_t warehouse,
                                  uint64_t table, enum maintenance_kind kind)
{
    struct maintenance_needs needs = {.warehouse = warehouse, .table = table};
    struct check check = {.context = context, .out = &needs};
    const struct json *marks = NULL;
    TRY(read_row(&check, PART_MAINTENANCE, &marks));
    if (marks == NULL)
        return OK;
    TRY(maintenance__read_marks(context, &needs));
    if (kind == MAINTENANCE_COMPACT)
        needs.marks.files = needs.marks.bytes = needs.marks.deletes = 0;
    if (kind == MAINTENANCE_MANIFESTS)
        needs.marks.manifests = 0;
    return catalog_maintenance_decide(context, &needs);
}

status maintenance__copy(struct catalog_context *context, uint32_t warehouse, uint64_t from,
                         uint64_t to)
{
    static const enum key_part parts[] = {PART_MAINTENANCE, PART_WORKLOAD, PART_LAYOUT};
    for (size_t i = 0; i < COUNTOF(parts); i++) {
        struct key old = key_part(warehouse, KEY_TABLE, from, parts[i]);
        struct key new = key_part(warehouse, KEY_TABLE, to, parts[i]);
        struct str row;
        bool found = false;
        TRY(kv_get(context->view, key_str(&old), context->diag, &row, &found));
        if (found)
            TRY(kv_put(context->batch, key_str(&new), row, context->diag));
    }
    return OK;
}
