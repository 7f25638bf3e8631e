/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_bytes_test.c - rows of jobs as they are stored, byte by byte: clusters hold them since their
 * first version, and replicas compare them.
 */
#include "base/json.h"
#include "state/jobs/jobs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct jobs_work work = {
    .kind = {"compact", 7},
    .queue = {"default", 7},
    .tenant = {"t", 1},
    .input = {"{\"a\":[1.50,null]}", 17},
    .unique = {"one", 3},
    .band = JOBS_INGEST,
    .attempts_max = 10,
    .need = {{100, 0, 0, 2}},
    .uses = {.items = {{{"lock", 4}, 1}, {{"disk", 4}, 3}}, .count = 2},
    .require = {.items = {{"zone=a", 6}}, .count = 1},
};
#define WORK                                                                                       \
    "'kind':'compact','queue':'default','tenant':'t','input':{'a':[1.50,null]},'unique':'one',"    \
    "'band':'ingest','attempts-max':10,'need':{'cpu-milli':100,'gpu':2},"                          \
    "'pools':{'lock':1,'disk':3},'require':{'zone':'a'}"

struct scene {
    struct arena arena;
    struct buf text;
    struct json_writer writer;
};

static void scene_open(struct scene *scene)
{
    arena_init(&scene->arena, allocator_heap(), 1 << 20);
    buf_init(&scene->text, &scene->arena, 1 << 16);
    json_writer_init(&scene->writer, &scene->text);
}

/* A literal with ' for ". */
static void scene_expect(struct scene *scene, const char *wanted)
{
    buf_byte(&scene->text, '\0');
    assert_int_equal(scene->text.failed, STATUS_OK);
    for (size_t i = 0; i < scene->text.size; i++)
        if (scene->text.data[i] == '"')
            scene->text.data[i] = '\'';
    assert_string_equal(scene->text.data, wanted);
    arena_deinit(&scene->arena);
}

static void tasks(void **state)
{
    struct scene scene;
    struct jobs_task task = {.id = 5, .work = work, .state = JOBS_RUNNING};
    (void)state;
    scene_open(&scene);
    jobs_write_task(&scene.writer, &task);
    scene_expect(&scene, "{'id':5," WORK ",'state':'running'}");
    task = (struct jobs_task){.id = 5,
                              .definition = STR("nightly"),
                              .work = {.kind = STR("x")},
                              .state = JOBS_PARKED,
                              .attempt = 1,
                              .lost = 2,
                              .is_due_again = true,
                              .fence = 3,
                              .worker = STR("w \"1\""),
                              .blocked_by = STR("lock"),
                              .created_ms = 4,
                              .not_before_ms = 5,
                              .started_ms = 6,
                              .ended_ms = 7,
                              .stop_by_ms = 8,
                              .room_by_ms = 9,
                              .progress = STR("1"),
                              .checkpoint = STR("[]"),
                              .checkpoint_ms = 10,
                              .result = STR("null"),
                              .error = STR("e"),
                              .error_class = STR("c"),
                              .failures = STR("[{}]")};
    scene_open(&scene);
    jobs_write_task(&scene.writer, &task);
    scene_expect(&scene,
                 "{'id':5,'definition':'nightly','kind':'x','band':'system','state':'parked',"
                 "'attempt':1,'lost':2,'due-again':true,'fence':3,'worker':'w \\'1\\'',"
                 "'blocked-by':'lock','created-ms':4,'not-before-ms':5,'started-ms':6,'ended-ms':7,"
                 "'stop-by-ms':8,'room-by-ms':9,'progress':1,'checkpoint':[],'checkpoint-ms':10,"
                 "'result':null,'error':'e','error-class':'c','failures':[{}]}");
}

static void definitions(void **state)
{
    struct scene scene;
    struct jobs_definition definition = {.name = STR("nightly"),
                                         .work = work,
                                         .schedule = STR("@every 1h"),
                                         .time_zone = STR("UTC"),
                                         .on = STR("update-table"),
                                         .delay_ms = 1,
                                         .jitter_ms = 2,
                                         .overlap = JOBS_REPLACE,
                                         .catch_up = JOBS_CATCH_ALL,
                                         .paused = true,
                                         .next_ms = 3,
                                         .served_ms = 4,
                                         .has_no_zone = true,
                                         .last_task = 5};
    (void)state;
    scene_open(&scene);
    jobs_write_definition(&scene.writer, &definition);
    scene_expect(&scene, "{'name':'nightly'," WORK
                         ",'schedule':'@every 1h','time-zone':'UTC','on':'update-table',"
                         "'delay-ms':1,'jitter-ms':2,'overlap':'replace','catch-up':'all',"
                         "'paused':true,'next-ms':3,'served-ms':4,'zone-missing':true,"
                         "'last-task':5}");
}

static void workers(void **state)
{
    struct scene scene;
    struct jobs_worker worker = {.name = STR("w"),
                                 .session = 1,
                                 .lease_ms = 2,
                                 .lease_until_ms = 3,
                                 .queues = {STR("a"), STR("b")},
                                 .queue_count = 2,
                                 .capacity = {{1, 2, 3, 4}},
                                 .used = {{0, 1, 0, 0}},
                                 .running = 4,
                                 .searched_to = 5,
                                 .labels = {.items = {STR("zone=a")}, .count = 1},
                                 .draining = true};
    (void)state;
    scene_open(&scene);
    jobs_write_worker(&scene.writer, &worker);
    scene_expect(&scene, "{'name':'w','session':1,'lease-ms':2,'lease-until-ms':3,"
                         "'queues':['a','b'],'labels':{'zone':'a'},"
                         "'capacity':{'cpu-milli':1,'memory-mib':2,'scratch-mib':3,'gpu':4},"
                         "'used':{'memory-mib':1},'running':4,'looked':5,'draining':true}");
    scene_open(&scene);
    jobs_write_worker(&scene.writer, &(struct jobs_worker){.name = STR("w")});
    scene_expect(&scene, "{'name':'w','queues':[]}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks),
        cmocka_unit_test(definitions),
        cmocka_unit_test(workers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
