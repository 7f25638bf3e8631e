/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gpu_drive.c - the scheduler's rules as a program with a clock that is set: a request a line, an
 * answer a line.
 *
 *   register NAME MEMBERS     the session           submit WORK      the task
 *   claim NAME SESSION        the task, or null     complete TASK    true
 *   time MS                   true, so much later   check            true: the invariants hold
 *   choose FREE SIZE TOPOLOGY [set, nanoseconds]
 */
#include "../unit/jobs/jobs_fixture.h"
#include "state/jobs/gpus.h"
#include "state/kv/cluster_version.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static struct str next_word(struct str *rest)
{
    struct str word = STR("");
    (void)str_split(rest, ' ', &word);
    return word;
}

static uint64_t next_number(struct str *rest)
{
    uint64_t number = 0;
    ASSERT(str_to_u64(next_word(rest), &number));
    return number;
}

static uint64_t thread_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void choose(struct arena *arena, struct str rest, struct json_writer *w)
{
    const struct json_limits limits = json_limits_request();
    uint64_t free_set = next_number(&rest), size = next_number(&rest), set = 0;
    const struct json *topology;
    struct gpu_links links;
    ASSERT(is_ok(json_parse(arena, rest, &limits, NULL, &topology)));
    ASSERT(is_ok(gpu_links_read(topology, arena, NULL, &links)));
    uint64_t begun_ns = thread_ns();
    ASSERT(is_ok(gpus_choose(&links, free_set, size, NULL, &set)));
    jw_array(w);
    jw_u64(w, set);
    jw_u64(w, thread_ns() - begun_ns);
    jw_end(w);
}

static void claim(struct jobs_fixture *fixture, struct str rest, struct json_writer *w)
{
    const char *name = arena_copy(&fixture->arena, next_word(&rest)).data;
    uint64_t id = 0;
    if (!str_to_u64(str_from(fixture_claim(fixture, name, next_number(&rest), 1)), &id)) {
        jw_null(w);
        return;
    }
    const struct jobs_task task = fixture_task(fixture, id);
    jobs_write_task(w, &task);
}

/* `rest` ends with a zero byte. */
static void answer(struct jobs_fixture *fixture, struct str rest, struct json_writer *w)
{
    struct str verb = next_word(&rest);
    if (str_is(verb, "choose")) {
        choose(&fixture->arena, rest, w);
    } else if (str_is(verb, "claim")) {
        claim(fixture, rest, w);
    } else if (str_is(verb, "submit")) {
        jw_u64(w, fixture_submit(fixture, rest.data));
    } else if (str_is(verb, "register")) {
        const char *name = arena_copy(&fixture->arena, next_word(&rest)).data;
        jw_u64(w, fixture_register(fixture, name, rest.data));
    } else if (str_is(verb, "complete")) {
        uint64_t id = next_number(&rest);
        jw_bool(w, is_ok(fixture_complete(fixture, id, fixture_task(fixture, id).fence)));
    } else if (str_is(verb, "time")) {
        fixture->now_ms += next_number(&rest);
        fixture_tick(fixture);
        jw_bool(w, true);
    } else {
        fixture_check(fixture);
        jw_bool(w, true);
    }
}

int main(void)
{
    struct jobs_fixture fixture;
    char *line = NULL;
    size_t capacity = 0;
    fixture_open(&fixture);
    struct jobs_context first = fixture_begin(&fixture);
    ASSERT(is_ok(fixture_end(&fixture, &first,
                             cluster_version_put(first.batch, CLUSTER_VERSION_NEWEST, NULL))));
    for (ssize_t size; (size = getline(&line, &capacity, stdin)) > 0; fixture_forget(&fixture)) {
        struct json_writer w;
        struct buf out;
        line[--size] = '\0';
        buf_init(&out, &fixture.arena, SIZE_MAX);
        json_writer_init(&w, &out);
        answer(&fixture, (struct str){line, (size_t)size}, &w);
        printf("%.*s\n", STR_ARG(buf_view(&out)));
        (void)fflush(stdout);
    }
    free(line);
    fixture_close(&fixture);
    return 0;
}
