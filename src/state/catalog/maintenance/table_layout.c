/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_layout.c - finds a table's keys, and chooses them for "auto". The row is JSON:
 *
 *   "advice"    the last result of advise-layout, and "advised-for" the hash of the keys then
 *   "forecast"  the earlier result that has proposed the present keys
 *   "chosen"    the keys of "auto", and "chosen-ms" when they last changed or were given up
 *   "verdict"   why "auto" has done what it did
 *
 * Clear gain only: the search proposes other keys only for a clear gain. They are taken only if a
 *     month's saving pays twice for the rewrite, and at most once a month.
 * Checked afterwards: keys that bring less than half of the predicted saving are given up.
 */
#include "state/catalog/maintenance/table_layout.h"

#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/catalog/rows.h"
#include "state/kv/cluster_version.h"

#include <inttypes.h>

enum {
    SCANS_MIN = 20, /* with a filter, before there is advice or a new one */
    ROWS_MIN = 250000,
    WATCHED_DAYS = 7,
    KEPT_DAYS = 30,
    STOPPED_DAYS = 90
};
static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;

/* --- reading --- */

static status read_stored(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                          const struct json **out)
{
    struct key key = key_part(warehouse, KEY_TABLE, table, PART_LAYOUT);
    return rows__get(context, &key, out);
}

/* Older schemas are read only for a key that was renamed. */
static status bind_declared(struct check *check, struct str text, struct table_layout *layout)
{
    struct catalog_context *context = check->context;
    const struct json **schemas = NULL;
    struct diag why = {.count = 0};
    size_t count = 0;
    if (is_ok(clustering_keys_parse(text, layout->schema, NULL, 0, context->arena, NULL,
                                    &layout->keys)))
        return OK;
    TRY(catalog_scan_schemas(&check->rows, context->diag, &schemas, &count));
    status result = clustering_keys_parse(text, layout->schema, schemas, count, context->arena,
                                          &why, &layout->keys);
    return is_ok(result) ? OK
                         : TEXT_COPY(context->arena, layout->problem,
                                     str_from(diag_message(&why, result.code)), context->diag);
}

static bool proposes(const struct json *advice, const struct table_layout *layout)
{
    const struct clustering_keys keys = clustering_keys_get(advice, layout->schema);
    return json_bool_or(advice, "changes", false) && keys.count > 0 &&
           clustering_keys_hash(&keys) == clustering_keys_hash(&layout->keys);
}

status maintenance__read_layout(struct check *check)
{
    struct catalog_context *context = check->context;
    struct maintenance_needs *needs = check->out;
    struct table_layout *layout = &needs->layout;
    const struct json *config = json_get(check->settings[MAINTENANCE_COMPACT].content, "config");
    struct str text =
        json_str_or(check->properties, CLUSTERING_PROPERTY, json_text(config, CLUSTERING_OPTION));
    const struct json *json = NULL;
    struct schema *schema = NULL;
    layout->mode = clustering_mode_of(text);
    TRY(workload_get(context, needs->warehouse, needs->table, &layout->workload));
    TRY(read_stored(context, needs->warehouse, needs->table, &layout->row));
    if (layout->mode == CLUSTERING_NONE && layout->workload == NULL && layout->row == NULL)
        return OK;
    TRY(catalog_scan_open(context->view, context->arena, needs->warehouse, needs->table,
                          context->diag, &check->rows));
    TRY(catalog_scan_schema(&check->rows, check->header.current_schema_id, context->diag, &json));
    TRY(schema_parse(context->arena, json, context->diag, &schema));
    layout->schema = schema;
    if (layout->mode == CLUSTERING_DECLARED)
        TRY(bind_declared(check, text, layout));
    if (layout->mode == CLUSTERING_AUTO)
        layout->keys = clustering_keys_get(json_get(layout->row, "chosen"), schema);
    layout->advice = json_get(layout->row, "advice");
    json = proposes(layout->advice, layout) ? layout->advice : json_get(layout->row, "forecast");
    layout->forecast = proposes(json, layout) ? json : NULL;
    /* Its gain is measured against an order that the rows no longer have. */
    if (layout->advice != layout->forecast &&
        json_u64_or(layout->row, "advised-for", 0) != clustering_keys_hash(&layout->keys))
        layout->advice = NULL;
    return OK;
}

/* Whether the stored advice proposes the keys that the table has by now. */
static bool has_followed(const struct table_layout *layout)
{
    return layout->advice != NULL && layout->advice == layout->forecast;
}

status table_layout_proposal(struct catalog_context *context, uint32_t warehouse,
                             struct str warehouse_name, uint64_t table,
                             const struct catalog_ident *ident, const struct json **out)
{
    struct maintenance_needs needs = {.warehouse = 0};
    const struct json *row = NULL;
    *out = NULL;
    TRY(read_stored(context, warehouse, table, &row));
    if (!json_bool_or(json_get(row, "advice"), "changes", false))
        return OK;
    TRY(maintenance__open(&(struct check){.context = context, .out = &needs}, warehouse_name,
                          ident));
    const struct table_layout *layout = &needs.layout;
    if (!has_followed(layout) && clustering_keys_get(layout->advice, layout->schema).count > 0)
        *out = layout->advice;
    return OK;
}

/* --- when advice is due --- */

/* Nothing can be skipped in a table that is a single row group or file. */
static bool is_large_enough(const struct check *check)
{
    uint64_t target = CLUSTERING_TARGET_BYTES;
    (void)maintenance__number(check->properties, "write.target-file-size-bytes", &target);
    return check->totals.rows >= ROWS_MIN || maintenance__total(check->totals.bytes) / 2 >= target;
}

status maintenance__check_layout(struct check *check)
{
    struct catalog_context *context = check->context;
    const struct table_layout *layout = &check->out->layout;
    struct maintenance_marks *marks = &check->out->marks;
    uint64_t now = (uint64_t)catalog_now_ms(context);
    uint64_t filtered = layout->workload == NULL ? 0 : layout->workload->filtered;
    bool is_auto = layout->mode == CLUSTERING_AUTO;
    bool has_news =
        filtered >= marks->advised_scans + SCANS_MIN && marks->advised_ms + day_ms < now;
    bool is_due = maintenance__is_allowed(check, MAINTENANCE_LAYOUT) && is_large_enough(check) &&
                  (has_news || (filtered >= SCANS_MIN && is_auto && marks->advised_auto == 0));
    struct str why = STR("no scan with a filter was reported; --where takes examples");
    if (is_due) {
        marks->advised_ms = now;
        marks->advised_scans = filtered;
    }
    marks->advised_auto = is_auto && (is_due || marks->advised_auto != 0);
    if (filtered > 0 && !is_large_enough(check))
        why = STR("the table is too small to gain from clustering");
    else if (filtered > 0)
        TRY(TEXT_PRINTF(context->arena, why, context->diag,
                        "%" PRIu64 " scans with a filter were reported", filtered));
    maintenance__advise(check, MAINTENANCE_LAYOUT, is_due, why);
    return OK;
}

/* --- the forecast beside the reports --- */

static const struct workload_total *total_of(const struct workload_sum *sum,
                                             const struct json *query)
{
    const struct clustering_shape shape = clustering_shape_get(query);
    for (size_t i = 0; i < sum->count; i++)
        if (sum->totals[i].reported > 0 && clustering_shape_equal(&sum->totals[i].shape, &shape))
            return &sum->totals[i];
    return NULL;
}

/* Shares of the table that a scan plans, on average over the shapes that were reported since. */
struct outcome {
    double before, predicted, reported, scans;
};

static struct outcome outcome_of(const struct table_layout *layout, const struct workload_sum *sum)
{
    struct outcome outcome = {0, 0, 0, 0};
    const struct json *query = NULL;
    double weight = 0;
    if (layout->workload == NULL || layout->workload->keys != clustering_keys_hash(&layout->keys))
        return outcome;
    for (struct json_iter iter = json_iter(json_get(layout->forecast, "queries"));
         json_next(&iter, NULL, &query);) {
        const struct workload_total *total = total_of(sum, query);
        if (total == NULL || !(total->fair_weight > 0))
            continue;
        weight += total->fair_weight;
        double part = total->fair_weight / weight;
        outcome.before += (clustering_get_number(query, "planned-before") - outcome.before) * part;
        outcome.predicted +=
            (clustering_get_number(query, "planned-after") - outcome.predicted) * part;
        outcome.reported += (total->reported - outcome.reported) * part;
        outcome.scans += total->measured;
    }
    return outcome;
}

static void write_forecast(const struct table_layout *layout, const struct workload_sum *sum,
                           struct json_writer *w)
{
    const struct outcome outcome = outcome_of(layout, sum);
    const struct json *query = NULL;
    if (!(outcome.scans > 0))
        return;
    jw_put_object(w, "outcome");
    clustering_put_number(w, "before", outcome.before);
    clustering_put_number(w, "predicted", outcome.predicted);
    clustering_put_number(w, "reported", outcome.reported);
    jw_put_array(w, "queries");
    for (struct json_iter iter = json_iter(json_get(layout->forecast, "queries"));
         json_next(&iter, NULL, &query);) {
        const struct workload_total *total = total_of(sum, query);
        if (total == NULL)
            continue;
        jw_object(w);
        clustering_shape_put(&total->shape, layout->schema, w);
        clustering_put_number(w, "before", clustering_get_number(query, "planned-before"));
        clustering_put_number(w, "predicted", clustering_get_number(query, "planned-after"));
        clustering_put_number(w, "reported", total->reported);
        jw_end(w);
    }
    jw_end(w);
    jw_end(w);
}

static void write_total(const struct table_layout *layout, const struct workload_total *total,
                        struct json_writer *w)
{
    jw_object(w);
    clustering_shape_put(&total->shape, layout->schema, w);
    clustering_put_number(w, "scans", total->scans);
    clustering_put_number(w, "weight", total->weight);
    clustering_put_number(w, "fair-weight", total->fair_weight);
    if (total->reported > 0)
        clustering_put_number(w, "reported", total->reported);
    jw_put_array(w, "shared-field-ids");
    for (size_t i = 0; i < total->shape.count; i++)
        if (workload_is_shared(layout->workload, total->shape.terms[i].field_id))
            jw_i64(w, total->shape.terms[i].field_id);
    jw_end(w);
    jw_end(w);
}

status table_layout_write(const struct table_layout *layout, struct arena *arena, struct diag *diag,
                          struct json_writer *w)
{
    static const char *const modes[] = {"none", "declared", "auto"};
    struct workload_sum sum;
    TRY(workload_sum_of(layout->workload, arena, diag, &sum));
    jw_put_cstr(w, "mode", modes[layout->mode]);
    clustering_keys_put(&layout->keys, layout->schema, w);
    jw_put_nonempty(w, "problem", layout->problem);
    if (layout->mode == CLUSTERING_AUTO)
        jw_put_nonempty(w, "verdict", json_text(layout->row, "verdict"));
    jw_put_bool(w, "has-unseen-readers", sum.has_unseen_readers);
    jw_put_array(w, "workload");
    for (size_t i = 0; i < sum.count; i++)
        write_total(layout, &sum.totals[i], w);
    jw_end(w);
    if (layout->advice != NULL && !has_followed(layout))
        jw_put_value(w, "advice", layout->advice);
    write_forecast(layout, &sum, w);
    return OK;
}

/* --- "auto" --- */

struct decision {
    const struct table_layout *layout;
    const struct json *result;
    struct workload_sum sum;
    uint64_t now_ms;
    bool is_asked;
    /* What is stored. */
    struct clustering_keys chosen;
    uint64_t chosen_ms;
    const char *verdict;
};

static bool has_failed(const struct decision *decision)
{
    const struct outcome outcome = outcome_of(decision->layout, &decision->sum);
    double predicted = outcome.before - outcome.predicted;
    /* Reports count whole files, so they cannot show a gain that is only in row groups. */
    return outcome.scans >= SCANS_MIN && predicted > outcome.before / 10 &&
           outcome.before - outcome.reported < predicted / 2;
}

/* NULL: the proposed keys are taken. */
static const char *why_not(const struct decision *decision)
{
    const struct json *result = decision->result;
    const struct workload *workload = decision->layout->workload;
    uint64_t pause_days = decision->chosen.count > 0 ? KEPT_DAYS : STOPPED_DAYS;
    bool pauses =
        decision->chosen_ms != 0 && decision->now_ms < decision->chosen_ms + pause_days * day_ms;
    if (pauses && decision->chosen.count == 0)
        return "tarn has given up its keys for 90 days, because less than half of the predicted "
               "saving came true";
    if (workload == NULL || decision->sum.filtered < SCANS_MIN)
        return "too few scans with a filter were reported";
    if (!json_bool_or(result, "changes", false) || !json_bool_or(result, "for-auto", false))
        return "no other keys give a clear gain to more than a single reader";
    if (decision->sum.has_unseen_readers)
        return "most readers send no scan reports, so tarn cannot tell whether they would lose";
    if (clustering_get_number(result, "saves-a-month") < 2 * clustering_get_number(result, "costs"))
        return "a month's saving does not pay twice for the rewrite";
    if (pauses)
        return "the keys change at most once in 30 days";
    if (!decision->is_asked && decision->now_ms < workload->first_ms + WATCHED_DAYS * day_ms)
        return "tarn watches the queries for a week before it chooses keys";
    return NULL;
}

static void decide(struct decision *decision)
{
    if (has_failed(decision)) {
        decision->chosen = (struct clustering_keys){.count = 0};
        decision->chosen_ms = decision->now_ms;
    }
    decision->verdict = why_not(decision);
    const struct clustering_keys keys =
        clustering_keys_get(decision->result, decision->layout->schema);
    if (decision->verdict != NULL || keys.count == 0)
        return;
    decision->chosen = keys;
    decision->chosen_ms = decision->now_ms;
    decision->verdict = "tarn has chosen these keys from the reported scans";
}

static status store(struct catalog_context *context, const struct maintenance_needs *needs,
                    const struct decision *decision)
{
    struct key key = key_part(needs->warehouse, KEY_TABLE, needs->table, PART_LAYOUT);
    struct buf row = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &row);
    jw_object(&w);
    jw_put_value(&w, "advice", decision->result);
    jw_put_u64(&w, "advised-for", clustering_keys_hash(&needs->layout.keys));
    if (needs->layout.forecast != NULL)
        jw_put_value(&w, "forecast", needs->layout.forecast);
    jw_put_object(&w, "chosen");
    clustering_keys_put(&decision->chosen, needs->layout.schema, &w);
    jw_end(&w);
    jw_put_u64(&w, "chosen-ms", decision->chosen_ms);
    jw_put_nonempty(&w, "verdict", str_from(decision->verdict));
    jw_end(&w);
    return rows__put(context, &key, &row);
}

status table_layout_advised(struct catalog_context *context, const struct json *input,
                            const struct json *result, bool is_asked)
{
    struct maintenance_needs needs = {.warehouse = 0};
    struct check check = {.context = context, .out = &needs};
    bool is_known = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (!is_known || property_flag(input, "dry-run", false))
        return OK;
    TRY(maintenance__open_of_task(&check, input, json_text(result, "table-uuid"), &is_known));
    const struct table_layout *layout = &needs.layout;
    if (!is_known || layout->schema == NULL)
        return OK;
    struct decision decision = {.layout = layout,
                                .result = result,
                                .now_ms = (uint64_t)catalog_now_ms(context),
                                .is_asked = is_asked};
    /* Without "auto", the leader forgets its choice, so that "auto" later begins afresh. */
    if (layout->mode == CLUSTERING_AUTO) {
        decision.chosen = layout->keys;
        decision.chosen_ms = json_u64_or(layout->row, "chosen-ms", 0);
        TRY(workload_sum_of(layout->workload, context->arena, context->diag, &decision.sum));
        decide(&decision);
    }
    return store(context, &needs, &decision);
}
