/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_report.c - prints the outcome of a plan, for people and for programs.
 */
#include "base/words.h"
#include "cli/import/import.h"

static const char *const outcome_names[IMPORT_OUTCOMES] = {
    [IMPORT_PENDING] = "not-tried",   [IMPORT_REGISTERED] = "registered",
    [IMPORT_REPLACED] = "replaced",   [IMPORT_SAME] = "same",
    [IMPORT_AHEAD] = "ahead",         [IMPORT_RESUMED] = "resumed",
    [IMPORT_DIFFERENT] = "different", [IMPORT_FAILED] = "failed",
    [IMPORT_LEFT] = "left",           [IMPORT_GONE] = "gone",
};

static const char *kind_of(const struct import_item *item)
{
    return item->kind_name != NULL ? item->kind_name : catalog_kind_of(item->kind)->name;
}

/* Programs take all `objects` of an export for Iceberg's, so its Hive tables stand apart. */
static bool stands_apart(const struct import_plan *plan, const struct import_item *item)
{
    return plan->is_export && item->kind_name != NULL;
}

static void write_items(struct json_writer *w, const struct import_plan *plan, const char *name,
                        bool are_apart)
{
    jw_put_array(w, name);
    for (size_t i = 0; i < plan->count; i++) {
        const struct import_item *item = &plan->items[i];
        if (stands_apart(plan, item) != are_apart)
            continue;
        jw_object(w);
        jw_put_cstr(w, "kind", kind_of(item));
        jw_put_str(w, "source", item->source);
        jw_put_str(w, "name", item->target);
        jw_put_str(w, "metadata-location", item->location);
        jw_put_cstr(w, "outcome", outcome_names[item->outcome]);
        jw_put_nonempty(w, "reason", item->reason);
        jw_end(w);
    }
    jw_end(w);
}

static void print_json_report(const struct import_run *run, const size_t *counts)
{
    const struct import_plan *plan = run->plan;
    struct buf buf;
    struct json_writer w;
    buf_init(&buf, plan->arena, SIZE_MAX);
    json_writer_init(&w, &buf);
    jw_object(&w);
    jw_put_bool(&w, "dry-run", run->dry_run);
    jw_put_u64(&w, "namespaces-created", run->namespaces_made);
    jw_put_u64(&w, "left-out", plan->left_out);
    jw_put_nonempty(&w, "read-as", plan->read_as);
    jw_put_nonempty(&w, "region", plan->region);
    jw_put_nonempty(&w, "account", plan->account);
    if (plan->never != NULL) {
        jw_put_u64(&w, "partitions", run->partitions);
        jw_put_cstr(&w, "never-imported", plan->never);
    }
    for (size_t i = 0; i < IMPORT_OUTCOMES; i++)
        jw_put_u64(&w, outcome_names[i], counts[i]);
    write_items(&w, plan, "objects", false);
    if (plan->is_export)
        write_items(&w, plan, "hive-tables", true);
    jw_end(&w);
    print_json(run->cli, buf_view(&buf));
}

/* Objects that were imported as planned are only counted; with --dry-run everything is shown. */
static void print_rows(const struct import_run *run)
{
    static const char *const titles[] = {"outcome", "kind", "name", "reason or metadata file"};
    const struct import_plan *plan = run->plan;
    struct print_table table;
    print_table_init(&table, run->cli, titles, 4);
    for (size_t i = 0; i < plan->count; i++) {
        const struct import_item *item = &plan->items[i];
        bool is_bad = item->outcome == IMPORT_FAILED || item->outcome == IMPORT_DIFFERENT ||
                      item->outcome == IMPORT_PENDING;
        if (!is_bad && !run->dry_run && item->reason.size == 0)
            continue;
        const struct str cells[4] = {str_from(outcome_names[item->outcome]),
                                     str_from(kind_of(item)), item->target,
                                     item->reason.size > 0 ? item->reason : item->location};
        print_table_row(&table, cells);
    }
    if (table.rows > 0)
        (void)print_table_end(&table);
}

static void print_text_report(const struct import_run *run, const char *verb, const size_t *counts)
{
    FILE *out = run->cli->out;
    if (run->plan->read_as.size > 0)
        fprintf(out, "%.*s\n", STR_ARG(run->plan->read_as));
    if (run->plan->region.size > 0) {
        fprintf(out, "source: Glue in the region %.*s, account ", STR_ARG(run->plan->region));
        print_safe(out, import_account(run->plan));
        fputc('\n', out);
    }
    print_rows(run);
    if (run->plan->never != NULL)
        fprintf(out, "never imported: %s\n", run->plan->never);
    fprintf(out, "%s: %zu object%s", run->dry_run ? "dry run" : verb, run->plan->count,
            plural((int64_t)run->plan->count));
    for (size_t i = 0; i < IMPORT_OUTCOMES; i++)
        if (counts[i] > 0)
            fprintf(out, ", %zu %s", counts[i], outcome_names[i]);
    fprintf(out, "; %zu namespace%s %s", run->namespaces_made,
            plural((int64_t)run->namespaces_made), run->dry_run ? "to create" : "created");
    if (run->partitions > 0)
        fprintf(out, "; %zu partition%s", (size_t)run->partitions,
                plural((int64_t)run->partitions));
    if (run->plan->left_out > 0)
        fprintf(out, "; %zu left out", run->plan->left_out);
    fputc('\n', out);
}

int import_report(const struct import_run *run, const char *verb)
{
    size_t counts[IMPORT_OUTCOMES] = {0};
    for (size_t i = 0; i < run->plan->count; i++)
        if (run->cli->format != CLI_JSON || !stands_apart(run->plan, &run->plan->items[i]))
            counts[run->plan->items[i].outcome]++;
    if (run->cli->format == CLI_JSON)
        print_json_report(run, counts);
    else
        print_text_report(run, verb, counts);
    size_t bad = counts[IMPORT_FAILED] + counts[IMPORT_DIFFERENT] + counts[IMPORT_PENDING];
    if (bad == 0)
        return CLI_OK;
    size_t all = 0;
    for (size_t i = 0; i < run->plan->count; i++)
        all += !stands_apart(run->plan, &run->plan->items[i]);
    return bad == all ? CLI_FAILURE : CLI_PARTIAL;
}
