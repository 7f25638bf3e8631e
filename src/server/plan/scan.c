/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.c - writes a page of a scan as JSON, and the tokens of the following pages.
 *
 * The first answer has the tokens of all other pages, so that a client can fetch them in parallel.
 * Each token covers enough manifests to fill a page. If a page is full before the end of its
 * token's manifests, its answer has another token. With a large filter an answer has only one
 * token, since each token repeats the filter.
 */
#include "server/plan/scan_internal.h"

enum {
    WORK_BYTES_MAX = 1 << 30,
    FILE_BYTES_MAX = 1 << 30,
    TOKENS_MAX = 1000,
    REPEATED_REQUEST_MAX = 4096
};

static bool repeats_request(const struct plan_scan *scan)
{
    struct buf text;
    buf_init(&text, scan->input->arena, REPEATED_REQUEST_MAX);
    json_write(&text, scan->window.request);
    return text.failed == STATUS_OK;
}

static int64_t files_of(const struct plan_scan *scan, const struct plan_manifest *manifest)
{
    return manifest->files < 0 ? (int64_t)scan->input->limits.page_files : manifest->files;
}

/* The number of files for one token: a page, or more to limit the number of tokens. */
static int64_t files_per_token(const struct plan_scan *scan, const struct plan_manifest *first)
{
    int64_t total = 0;
    int64_t page = (int64_t)scan->input->limits.page_files;
    for (const struct plan_manifest *at = first; at != NULL; at = at->next)
        total += files_of(scan, at);
    return total / TOKENS_MAX > page ? total / TOKENS_MAX : page;
}

static status write_tokens(const struct plan_scan *scan, const struct plan_position *next,
                           struct buf *out)
{
    const struct plan_manifest *at = scan->data.first;
    struct plan_position from = *next;
    int64_t files = 0;
    bool split = repeats_request(scan);
    while (at != NULL && at->ordinal < next->manifest)
        at = at->next;
    int64_t most = files_per_token(scan, at);
    for (; split && at != NULL && at->ordinal < scan->window.to_manifest; at = at->next) {
        if (files > 0 && files + files_of(scan, at) > most) {
            TRY(plan__token_write(scan, &from, at->ordinal, out));
            buf_byte(out, ',');
            from = (struct plan_position){.manifest = at->ordinal};
            files = 0;
        }
        files += files_of(scan, at);
    }
    return plan__token_write(scan, &from, scan->window.to_manifest, out);
}

static status write_answer(struct plan_scan *scan, struct buf *out)
{
    struct plan_position next;
    bool more = false;
    TRY(plan__request_read(scan));
    TRY(plan__specs_read(scan));
    TRY(plan__lists_read(scan));
    TRY(plan__deletes_read(scan));
    TRY(plan__page_write(scan, out, &next, &more));
    if (more) {
        buf_str(out, STR(",\"plan-tasks\":["));
        TRY(write_tokens(scan, &next, out));
        buf_byte(out, ']');
    }
    buf_byte(out, '}');
    return buf_finish(out, "the plan of a scan", scan->input->diag);
}

static status plan_window(const struct plan_input *input, const struct plan_window *window,
                          struct buf *out)
{
    struct plan_scan *scan = ARENA_NEW(input->arena, struct plan_scan);
    if (scan == NULL)
        return FAIL(input->diag, NOMEM, "could not plan a scan: memory budget exhausted");
    scan->input = input;
    scan->window = *window;
    arena_init(&scan->work, input->arena->allocator, WORK_BYTES_MAX);
    arena_init(&scan->file, input->arena->allocator, FILE_BYTES_MAX);
    status result = write_answer(scan, out);
    arena_deinit(&scan->file);
    arena_deinit(&scan->work);
    return result;
}

status plan_scan_start(const struct plan_input *input, const struct json *request, struct buf *out)
{
    struct plan_window window = {
        .request = request, .is_first = true, .schema_id = -1, .to_manifest = UINT64_MAX};
    /* The specification requires an id, but this one refers to nothing: the server stores no
     * plans. */
    buf_str(out, STR("{\"status\":\"completed\",\"plan-id\":\"completed\","));
    return plan_window(input, &window, out);
}

status plan_scan_tasks(const struct plan_input *input, const struct json *request, struct buf *out)
{
    struct plan_window window;
    struct str token;
    TRY(json_need_str(request, "plan-task", "fetchScanTasks request", input->diag, &token));
    TRY(plan__token_read(input, token, &window));
    buf_byte(out, '{');
    return plan_window(input, &window, out);
}
