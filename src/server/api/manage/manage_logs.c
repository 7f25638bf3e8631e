/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_logs.c - the logs of tasks, over HTTP.
 *
 *   {"fence": 17, "from": 8, "lines": ["a line", {"text": "another", "severity": "WARN",
 *                                                 "time-ms": 1767225600000}]}
 *
 * This is the body of the route for logs. It may also be part of the request that ends a task
 * ("log") and, with the task's "id", of a heartbeat ("logs"). Then it needs no log entry of its
 * own.
 */
#include "server/api/manage/manage_internal.h"
#include "state/jobs/jobs.h"

/* For one task in one request. If they do not all fit, the last ones are kept
 * (state/jobs/task_log.c). */
enum { LINES_MAX = 1000 };

static status read_line(const struct json *said, struct diag *diag, struct jobs_line *out)
{
    struct str severity = STR("INFO");
    bool found = false;
    if (json_as_str(said, &out->text))
        return OK;
    (void)json_as_u64(json_get(said, "time-ms"), &out->time_ms);
    TRY(json_opt_str(said, "severity", "a line", diag, &severity, &found));
    if (!log_level_parse(severity, &out->severity))
        return FAIL(diag, INVALID, "\"severity\" of a line must be DEBUG, INFO, WARN or ERROR");
    return json_need_str(said, "text", "a line", diag, &out->text);
}

status manage__say(struct jobs_context *context, uint64_t task, uint64_t fence,
                   const struct json *said)
{
    const struct json *list = json_get(said, "lines");
    struct json_iter iter = json_iter(list);
    const struct json *item;
    size_t count = 0;
    if (said == NULL)
        return OK;
    if (!json_is(list, JSON_ARRAY) || json_size(list) > LINES_MAX)
        return FAIL(context->diag, INVALID, "\"lines\" must be an array of at most %d lines",
                    LINES_MAX);
    struct jobs_line *lines = ARENA_ARRAY(context->arena, struct jobs_line, json_size(list) + 1);
    if (lines == NULL)
        return NO_MEMORY(context->diag);
    uint64_t from = json_u64_or(said, "from", 0);
    while (json_next(&iter, NULL, &item)) {
        lines[count] =
            (struct jobs_line){.number = from == 0 ? 0 : from + count, .severity = LOG_INFO};
        TRY(read_line(item, context->diag, &lines[count++]));
    }
    return jobs_log_append(context, task, fence, lines, count);
}

status manage__say_all(struct jobs_context *context, const struct json *logs)
{
    struct json_iter iter = json_iter(logs);
    const struct json *said;
    while (json_next(&iter, NULL, &said)) {
        uint64_t task = 0;
        uint64_t fence = 0;
        if (!json_as_u64(json_get(said, "id"), &task) ||
            !json_as_u64(json_get(said, "fence"), &fence))
            return FAIL(context->diag, INVALID,
                        "each item of \"logs\" needs numbers \"id\" and \"fence\"");
        status result = manage__say(context, task, fence, said);
        if (result.code != STATUS_FENCED && result.code != STATUS_NOT_FOUND)
            TRY(result);
        diag_reset(context->diag);
    }
    return OK;
}

status manage__write_said(struct jobs_context *context, uint64_t task, struct buf *out)
{
    struct jobs_line *lines;
    struct json_writer w;
    size_t count = 0;
    TRY(jobs_log_read(context, task, &lines, &count));
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "lines");
    for (size_t i = 0; i < count; i++) {
        jw_object(&w);
        jw_put_u64(&w, "fence", lines[i].fence);
        jw_put_u64(&w, "attempt", lines[i].attempt);
        jw_put_u64(&w, "line", lines[i].number);
        jw_put_u64(&w, "time-ms", lines[i].time_ms);
        jw_put_cstr(&w, "severity", log_level_name(lines[i].severity));
        jw_put_str(&w, "text", lines[i].text);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}
