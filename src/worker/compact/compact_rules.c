/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_rules.c - options of a compaction, under the names that Iceberg's procedures have.
 *
 * Spark's callers and table properties write numbers as text, so both forms are accepted.
 */
#include "state/jobs/names.h"
#include "table/parquet/layout.h"
#include "worker/compact/compact_plan.h"

#include <stdlib.h>

static const uint64_t MIB = 1 << 20;
static const uint64_t none = UINT64_MAX;

struct option {
    const char *name;
    size_t offset; /* of a uint64_t in struct compact_rules */
    uint64_t min;
};
#define OPTION(name, member, min) {name, offsetof(struct compact_rules, member), min}
static const struct option numbers[] = {OPTION("target-file-size-bytes", target_bytes, 1),
                                        OPTION("min-file-size-bytes", min_bytes, 0),
                                        OPTION("max-file-size-bytes", max_bytes, 1),
                                        OPTION("max-file-group-size-bytes", group_bytes_max, 1),
                                        OPTION("max-file-group-input-files", group_files_max, 1),
                                        OPTION("max-files-to-rewrite", files_max, 1),
                                        OPTION("part-size-bytes", part_bytes, 1),
                                        OPTION("part-size-bytes", engine_part_bytes, 1),
                                        OPTION("engine-above-bytes", engine_above_bytes, 0),
                                        OPTION("min-input-files", min_input_files, 1),
                                        OPTION("delete-file-threshold", delete_files, 1),
                                        OPTION("min-row-group-size-bytes", row_group_bytes_min, 0)};
static const struct option limits[] = {OPTION("max-bytes", bytes_max, 0),
                                       OPTION("since-sequence-number", since_sequence_number, 0),
                                       OPTION("since-ms", since_ms, 0)};

static bool as_number(const struct json *value, uint64_t *out)
{
    struct str text;
    return json_as_u64(value, out) || (json_as_str(value, &text) && str_to_u64(text, out));
}

static bool as_ratio(const struct json *value, double *out)
{
    struct arena arena;
    struct buf copy;
    struct str text;
    char *end = NULL;
    arena_init(&arena, allocator_heap(), 4096);
    buf_init(&copy, &arena, 32);
    if (json_as_str(value, &text))
        buf_str(&copy, text);
    else
        json_write(&copy, value);
    buf_byte(&copy, '\0');
    bool is_number = copy.failed == STATUS_OK && copy.size > 1;
    if (is_number) {
        *out = strtod(copy.data, &end);
        is_number = *end == '\0' && *out > 0 && *out <= 1;
    }
    arena_deinit(&arena);
    return is_number;
}

static bool as_bool(const struct json *value, bool *out)
{
    struct str text;
    if (json_as_bool(value, out))
        return true;
    if (!json_as_str(value, &text) ||
        !(str_eq_nocase(text, STR("true")) || str_eq_nocase(text, STR("false"))))
        return false;
    *out = str_eq_nocase(text, STR("true"));
    return true;
}

static status read_numbers(const struct json *object, const struct option *options, size_t count,
                           struct diag *diag, struct compact_rules *out)
{
    for (size_t i = 0; i < count; i++) {
        const struct json *value = json_get(object, options[i].name);
        uint64_t *number = (uint64_t *)(void *)((char *)out + options[i].offset);
        if (!json_is_null(value) && (!as_number(value, number) || *number < options[i].min))
            return FAIL(diag, ILLEGAL_ARGUMENT, "%s must be a whole number, at least %llu",
                        options[i].name, (unsigned long long)options[i].min);
    }
    return OK;
}

static status read_limits(const struct json *object, struct diag *diag, struct compact_rules *out)
{
    out->has_limits = !json_is_null(object);
    if (out->has_limits && !json_is(object, JSON_OBJECT))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "limits must be an object, such as {\"max-bytes\":1000}");
    return read_numbers(object, limits, COUNTOF(limits), diag, out);
}

static status read_spec(const struct json *input, struct diag *diag, struct compact_rules *out)
{
    const struct json *spec = json_get(input, "output-spec-id");
    uint64_t id = 0;
    out->changes_spec = !json_is_null(spec);
    if (out->changes_spec && (!as_number(spec, &id) || id > INT32_MAX))
        return FAIL(diag, ILLEGAL_ARGUMENT, "output-spec-id must be the id of a partition spec");
    out->output_spec = (int32_t)id;
    return OK;
}

static status read_engine(const struct json *input, struct diag *diag, struct compact_rules *out)
{
    struct str queue = STR("");
    TRY(json_opt_str(input, "engine-queue", "compaction", diag, &queue, &out->has_engine));
    if (out->has_engine)
        return jobs_check_engine_queue(queue, diag);
    if (!json_is_null(json_get(input, "engine-above-bytes")))
        return FAIL(diag, ILLEGAL_ARGUMENT, "engine-above-bytes needs engine-queue");
    return OK;
}

static status read_choices(const struct json *input, struct diag *diag, struct compact_rules *out)
{
    static const char *const orders[] = {"none", "bytes-asc", "bytes-desc", "files-asc",
                                         "files-desc"};
    const struct json *all = json_get(input, "rewrite-all");
    const struct json *ratio = json_get(input, "delete-ratio-threshold");
    struct str order = STR("none"), strategy = STR("binpack");
    size_t i = 0;
    bool found;
    if (!json_is_null(all) && !as_bool(all, &out->rewrite_all))
        return FAIL(diag, ILLEGAL_ARGUMENT, "rewrite-all must be true or false");
    if (!json_is_null(ratio) && !as_ratio(ratio, &out->delete_ratio))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "delete-ratio-threshold must be a number above 0 and at most 1");
    TRY(json_opt_str(input, "rewrite-job-order", "compaction", diag, &order, &found));
    TRY(json_opt_str(input, "strategy", "compaction", diag, &strategy, &found));
    while (i < COUNTOF(orders) && !str_is(order, orders[i]))
        i++;
    if (i == COUNTOF(orders))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "rewrite-job-order must be none, bytes-asc, bytes-desc, files-asc or "
                    "files-desc, not \"%.*s\"",
                    STR_ARG(order));
    out->order = (enum compact_job_order)i;
    out->sort = str_is(strategy, "sort");
    if (!out->sort && !str_is(strategy, "binpack"))
        return FAIL(diag, ILLEGAL_ARGUMENT, "strategy must be binpack or sort, not \"%.*s\"",
                    STR_ARG(strategy));
    return OK;
}

status compact_rules_read(const struct json *input, const struct json *properties,
                          bool is_clustered, struct diag *diag, struct compact_rules *out)
{
    struct compact_rules rules = {.target_bytes = 512 * MIB,
                                  .min_bytes = none,
                                  .max_bytes = none,
                                  .group_bytes_max = 10240 * MIB,
                                  .group_files_max = 10000,
                                  .files_max = none,
                                  .part_bytes = 1024 * MIB,
                                  .engine_part_bytes = 65536 * MIB,
                                  .bytes_max = none,
                                  .min_input_files = 5,
                                  .delete_files = none,
                                  .delete_ratio = (double)3 / 10,
                                  .row_group_bytes_min = 4 * MIB,
                                  .row_group_rows_min = 100000};
    const struct json *target = json_get(properties, "write.target-file-size-bytes");
    if (!json_is_null(target) && (!as_number(target, &rules.target_bytes) || !rules.target_bytes))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the table's write.target-file-size-bytes is no number above 0");
    TRY(read_numbers(input, numbers, COUNTOF(numbers), diag, &rules));
    TRY(read_limits(json_get(input, "limits"), diag, &rules));
    TRY(read_choices(input, diag, &rules));
    TRY(read_spec(input, diag, &rules));
    TRY(read_engine(input, diag, &rules));
    rules.is_for_gpu = parquet_layout_of(properties).is_for_gpu;
    rules.has_engine &= !rules.is_for_gpu; /* Spark and Trino do not know the layout */
    rules.parted_bytes_max = rules.group_bytes_max;
    if (!json_is_null(json_get(input, "min-row-group-size-bytes")))
        rules.row_group_rows_min = none; /* then only their size in bytes counts */
    if (rules.target_bytes > (uint64_t)1 << 50)
        return FAIL(diag, ILLEGAL_ARGUMENT, "target-file-size-bytes is beyond a petabyte");
    if (rules.max_bytes == none) /* Keys are no reason to split a file that is in order. */
        rules.max_bytes = rules.target_bytes + rules.target_bytes / 5 * 4;
    if (is_clustered && json_is_null(target) && rules.min_bytes == none &&
        json_is_null(json_get(input, "target-file-size-bytes")))
        rules.target_bytes = CLUSTERING_TARGET_BYTES;
    if (rules.min_bytes == none)
        rules.min_bytes = rules.target_bytes / 4 * 3;
    if (rules.min_bytes > rules.target_bytes || rules.max_bytes < rules.target_bytes)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "target-file-size-bytes must be between min-file-size-bytes and "
                    "max-file-size-bytes");
    *out = rules;
    return OK;
}
