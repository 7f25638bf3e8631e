/* SPDX-License-Identifier: Apache-2.0 */
/*
 * streams_fuzz.c - lines of requests about the pipeline "p", each one log entry. The first byte of
 * a line chooses the request, and the rest is its body. Nothing may reach an assertion, and the
 * pipeline must stay readable. Commits have the fence of the last task that a worker has got.
 */
#include "jobs_fixture.h"
#include "state/command/command.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { LINES_MAX = 24 };

struct line {
    char choice;
    const struct json *body;
    struct catalog_response response;
    struct command_fence *fence;
};

/* 'W' registers the worker, and 'w' claims a task. */
static status work(struct jobs_context *jobs, char choice, struct command_fence *out)
{
    struct jobs_worker worker = {.name = STR("w"),
                                 .queues = {STR(JOBS_STREAMS_QUEUE)},
                                 .queue_count = 1,
                                 .capacity = {{1000}}};
    struct jobs_task *tasks;
    size_t count = 0;
    if (choice == 'W')
        return jobs_register(jobs, &worker, &worker);
    TRY(jobs_get_worker(jobs, worker.name, &worker));
    TRY(jobs_claim(jobs, worker.name, worker.session, 1, &tasks, &count));
    if (count > 0)
        *out = (struct command_fence){.task = tasks[0].id, .fence = tasks[0].fence};
    return OK;
}

static status apply(struct command *command, struct command_context *all)
{
    static const struct str namespace[] = {{"a", 1}};
    struct line *line = command->user;
    struct catalog_context *catalog = &all->catalog;
    struct pipelines_context context = {.catalog = catalog, .jobs = &all->jobs};
    struct catalog_request request = {.op = CATALOG_TRANSACTION_COMMIT, .body = line->body};
    struct pipelines_row pipeline;
    struct json_writer w;
    struct buf answer;
    buf_init(&answer, catalog->arena, SIZE_MAX);
    json_writer_init(&w, &answer);
    if (line->choice == 'L')
        return catalog_warehouse_put(catalog, STR("lake"), STR("file:///lake"), PUBLISH_ASYNC);
    TRY(catalog_warehouse_get(catalog->view, catalog->arena, STR(""), catalog->options,
                              catalog->diag, &context.warehouse));
    switch (line->choice) {
    case 'n': return pipelines_create(&context, line->body, STR(""));
    case 'u': return pipelines_replace(&context, STR("p"), line->body, NULL);
    case 'd': return pipelines_delete(&context, STR("p"));
    case 'p': return pipelines_pause(&context, STR("p"));
    case 'g': return pipelines_resume(&context, STR("p"), line->body);
    case 'b': return pipelines_rewind(&context, STR("p"), line->body);
    case 'W':
    case 'w': return work(&all->jobs, line->choice, line->fence);
    case 'r': jw_object(&w); return pipelines_report(&context, STR("p"), line->body, &w, &pipeline);
    case 't':
        request.op = CATALOG_TABLE_CREATE;
        request.ident = (struct catalog_ident){namespace, 1, STR("")};
        return command_request(command, all, &request, &line->response);
    case 'c':
    case 'o': return command_request(command, all, &request, &line->response);
    default: return pipelines_show(&context, STR("p"), hlc_ms(catalog->stamp), &w);
    }
}

static status send(struct jobs_fixture *fixture, struct command_fence *fence, struct str text)
{
    static const struct command_operation operation = {"FUZZ", apply};
    static const struct catalog_options options = {.default_warehouse = {"lake", 4}};
    struct json_limits limits = json_limits_request();
    struct line line = {.choice = text.data[0], .fence = fence};
    struct command command = {.operation = &operation, .user = &line, .options = &options};
    struct prng prng;
    prng_init(&prng, fixture->index);
    (void)is_ok(json_parse(&fixture->arena, str_from_pos(text, 1), &limits, NULL, &line.body));
    if (line.choice == 'c' || line.choice == 't')
        command.fence = *fence;
    struct jobs_context context = fixture_begin(fixture);
    const struct command_entry entry = {context.batch, context.arena, &prng, context.stamp,
                                        context.index};
    status result = command_evaluate(&command, &entry, context.diag);
    ASSERT(status_class_of(result.code) != CLASS_FATAL);
    ASSERT(is_ok(fixture_end(fixture, &context, OK)));
    return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct command_fence fence = {.task = 0};
    struct str rest = {(const char *)data, size}, line;
    struct jobs_fixture fixture;
    fixture_open(&fixture);
    ASSERT(is_ok(send(&fixture, &fence, STR("L"))));
    for (int i = 0; i < LINES_MAX && rest.size > 0 && str_split(&rest, '\n', &line); i++) {
        if (line.size > 0)
            (void)is_ok(send(&fixture, &fence, line));
        fixture_forget(&fixture);
    }
    status shown = send(&fixture, &fence, STR("s"));
    ASSERT(is_ok(shown) || shown.code == STATUS_NOT_FOUND);
    fixture_check(&fixture);
    fixture_close(&fixture);
    return 0;
}
