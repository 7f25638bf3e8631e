/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_result.c - writes a compaction's result, and decides whether it continues.
 */
#include "worker/compact/compact_internal.h"

enum { REFUSED_BYTES = 32 << 10 /* of a result */ };

/* With Iceberg's names where Iceberg has them. */
#define NUMBER(name, member, is_work) {name, offsetof(struct compact_report, member), is_work}
static const struct {
    const char *name;
    size_t offset;
    bool is_work; /* a part adds to it */
} numbers[] = {NUMBER("data-files", data_files, false),
               NUMBER("unmatched-data-files", unmatched_files, false),
               NUMBER("delete-files", delete_files, false),
               NUMBER("removed-delete-files", removed_delete_files, true),
               NUMBER("groups", planned_groups, false),
               NUMBER("parts", parts, false),
               NUMBER("engine-bytes", engine_bytes, false),
               NUMBER("rewritten-data-files", removed_files, true),
               NUMBER("rewritten-bytes", removed_bytes, true),
               NUMBER("clustered-bytes", clustered_bytes, true),
               NUMBER("spent-bytes", spent_bytes, true),
               NUMBER("added-data-files", added_files, true),
               NUMBER("added-bytes", added_bytes, true),
               NUMBER("refused-data-files", refused_files, true),
               NUMBER("unfit-data-files", unfit_files, true),
               NUMBER("rewriter-groups", program_groups, true),
               NUMBER("rewriter-gpu-groups", gpu_groups, true),
               NUMBER("encoded-again-groups", encoded_groups, true),
               NUMBER("lost-groups", groups_lost, true),
               NUMBER("commits", commits, true),
               NUMBER("commit-retries", retries, true)};

static uint64_t get(const struct compact_report *report, size_t number)
{
    uint64_t value;
    memcpy(&value, (const char *)report + numbers[number].offset, sizeof value);
    return value;
}

static void set(struct compact_report *report, size_t number, uint64_t value)
{
    memcpy((char *)report + numbers[number].offset, &value, sizeof value);
}

void compact_report_write(const struct compact_report *report, struct json_writer *w)
{
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        jw_put_u64(w, numbers[i].name, get(report, i));
    jw_put_object(w, "left");
    for (size_t i = 0; i < COMPACT_LEFT_COUNT; i++)
        jw_put_u64(w, compact_left_name((enum compact_left)i), report->left[i]);
    jw_end(w);
}

void compact_report_read(const struct json *json, struct compact_report *out)
{
    *out = (struct compact_report){.parts = 0};
    for (size_t i = 0; i < COUNTOF(numbers); i++) {
        uint64_t value = json_u64_or(json, numbers[i].name, 0);
        set(out, i, value);
    }
    for (size_t i = 0; i < COMPACT_LEFT_COUNT; i++)
        (void)json_as_u64(json_get(json_get(json, "left"), compact_left_name((enum compact_left)i)),
                          &out->left[i]);
}

/* The whole has counted what lies over the limit already, and a part may count the same files. */
void compact_report_add(struct compact_report *report, const struct compact_report *part)
{
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        if (numbers[i].is_work)
            set(report, i, get(report, i) + get(part, i));
    report->left[COMPACT_LEFT_LIMIT] =
        u64_max(report->left[COMPACT_LEFT_LIMIT], part->left[COMPACT_LEFT_LIMIT]);
}

/* `key` is NULL in an array. */
static void write_file(const struct compact_refused *refused, const char *key,
                       struct json_writer *w)
{
    if (key != NULL)
        jw_key(w, key);
    jw_object(w);
    jw_put_str(w, "file", refused->path);
    jw_put_str(w, "why", refused->why);
    jw_end(w);
}

/* Writes the first of the refused files, and the reasons. */
static void write_refused(const struct compact_job *job, struct json_writer *w)
{
    if (job->refused_count == 0)
        return;
    jw_put_str(w, "reason",
               arena_printf(job->task->arena, "%.*s: %.*s", STR_ARG(job->refused->path),
                            STR_ARG(job->refused->why)));
    const struct compact_refused *disputed = job->refused;
    while (disputed + 1 < job->refused + job->refused_count && !disputed->is_disputed)
        disputed++;
    if (disputed->is_disputed) /* the leader makes a condition of it */
        write_file(disputed, "disputed", w);
    jw_put_array(w, "refused");
    for (size_t i = 0;
         i < job->refused_count && i < COMPACT_REFUSED_SHOWN && w->buf->size < REFUSED_BYTES; i++)
        write_file(&job->refused[i], NULL, w);
    jw_end(w);
}

void compact_write_result(const struct compact_job *job, const struct compact_report *report)
{
    struct compact_report all = *report;
    struct json_writer w;
    all.refused_files += job->refused_count;
    buf_clear(&job->task->result);
    json_writer_init(&w, &job->task->result);
    jw_object(&w);
    compact_report_write(&all, &w);
    write_refused(job, &w);
    jw_end(&w);
}

/* A new plan is made in three cases: some groups lost their inputs to other writers; some files of
 * a group were refused, and the others remain; or only the first commit of the table could be
 * planned. */
bool compact_goes_on(const struct compact_job *job)
{
    return job->plans_anew || job->leaves_others || job->report.groups_lost > job->lost_before;
}
