/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_local_test.c - the handler answers a caller that is no connection.
 */
#include "io/net/http/http_local.h"

#include "base/alloc.h"
#include "base/buf.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <unistd.h>

#include <cmocka.h>

/* What `done` saw of one call. */
struct answer {
    _Atomic int count;
    int code;
    char text[1024];
    size_t body_size;
    size_t header_count;
    size_t trailer_count;
};

struct world {
    struct http_local *local;
    pthread_mutex_t lock; /* held by the caller during a call, wanted by posted functions */
    struct http_exchange *_Atomic parked;
    _Atomic int streams_open;
};

struct stream {
    struct http_body body;
    struct world *world;
    size_t left;
    bool fails;
};

static void on_done(void *context, const struct http_local_response *response)
{
    struct answer *answer = context;
    answer->code = response->status_code;
    answer->body_size = response->body.size;
    answer->header_count = response->header_count;
    answer->trailer_count = response->trailer_count;
    size_t size = u64_min(response->body.size, sizeof(answer->text) - 1);
    memcpy(answer->text, response->body.data, size);
    answer->text[size] = '\0';
    answer->count++;
}

static status fill(struct http_body *self, char *out, size_t capacity, size_t *out_size,
                   bool *out_end)
{
    struct stream *stream = CONTAINER_OF(self, struct stream, body);
    size_t n = u64_min(u64_min(capacity, stream->left), 7777);
    memset(out, 's', n);
    stream->left -= n;
    if (stream->fails && stream->left == 0)
        return FAIL(NULL, UNAVAILABLE, "fails on purpose");
    *out_size = n;
    *out_end = stream->left == 0;
    return OK;
}

static void close_stream(struct http_body *self)
{
    CONTAINER_OF(self, struct stream, body)->world->streams_open--;
}

static void answer_stream(struct world *world, struct http_exchange *x, size_t size, bool fails)
{
    struct stream *stream = ARENA_NEW(x->arena, struct stream);
    *stream = (struct stream){{.fill = fill, .close = close_stream}, world, size, fails};
    world->streams_open++;
    const struct http_response response = {.status_code = 200, .stream = &stream->body};
    http_respond(x, &response);
}

static void echo(struct http_exchange *x)
{
    const struct http_header header = {STR("x-a"), STR("b")};
    struct str text =
        arena_printf(x->arena, "%s|%.*s|%.*s|%.*s|%.*s|%.*s", http_method_name(x->method),
                     STR_ARG(x->path), STR_ARG(x->query), STR_ARG(http_header_get(x, "X-Test")),
                     STR_ARG(x->body), STR_ARG(x->client_address));
    const struct http_response response = {.status_code = 201,
                                           .headers = &header,
                                           .header_count = 1,
                                           .trailers = &header,
                                           .trailer_count = 1,
                                           .body = text};
    http_respond(x, &response);
}

static void locked_echo(struct http_exchange *x)
{
    struct world *world = x->user;
    (void)pthread_mutex_lock(&world->lock);
    (void)pthread_mutex_unlock(&world->lock);
    echo(x);
}

static void handle(void *context, struct http_exchange *x)
{
    struct world *world = context;
    x->user = world;
    if (str_is(x->path, "/post"))
        http_exchange_post(x, locked_echo);
    else if (str_is(x->path, "/park"))
        world->parked = x;
    else if (str_is(x->path, "/stream"))
        answer_stream(world, x, 300000, false);
    else if (str_is(x->path, "/stream-fails"))
        answer_stream(world, x, 300000, true);
    else if (str_is(x->path, "/stream-large"))
        answer_stream(world, x, 1100000, false);
    else if (str_is(x->path, "/id"))
        http_respond(x, &(struct http_response){.status_code = 200, .body = x->request_id});
    else
        echo(x);
}

static void world_open(struct world *world, uint32_t in_flight_max)
{
    struct http_local_config config = http_local_config_default();
    config.in_flight_max = in_flight_max;
    config.response_bytes_max = 1 << 20;
    *world = (struct world){.local = NULL};
    (void)pthread_mutex_init(&world->lock, NULL);
    assert_true(is_ok(http_local_open(&config, handle, world, NULL, &world->local)));
}

static void world_close(struct world *world)
{
    http_local_close(world->local);
    assert_int_equal(world->streams_open, 0);
    (void)pthread_mutex_destroy(&world->lock);
}

static status call(struct world *world, const char *path, struct answer *answer)
{
    char body[] = "hello";
    struct http_header header = {STR("x-test"), STR("value")};
    const struct http_local_request request = {.method = HTTP_METHOD_PUT,
                                               .path = str_from(path),
                                               .query = STR("a=1"),
                                               .headers = &header,
                                               .header_count = 1,
                                               .body = {body, 5},
                                               .client_address = STR("10.0.0.1")};
    *answer = (struct answer){.count = 0};
    status result = http_local_call(world->local, &request, on_done, answer, NULL);
    memset(body, 'X', sizeof(body)); /* the request has been copied */
    header.value = STR("other");
    return result;
}

static void wait_for(struct answer *answer)
{
    for (int i = 0; i < 60000 && answer->count == 0; i++)
        usleep(1000);
    assert_int_equal(answer->count, 1);
}

static void test_the_request_is_copied_and_answered(void **state)
{
    struct world world;
    struct answer answer;
    (void)state;
    world_open(&world, 10);
    assert_true(is_ok(call(&world, "/echo", &answer)));
    wait_for(&answer);
    assert_int_equal(answer.code, 201);
    assert_string_equal(answer.text, "PUT|/echo|a=1|value|hello|10.0.0.1");
    assert_int_equal(answer.header_count, 1);
    assert_int_equal(answer.trailer_count, 1);
    assert_true(is_ok(call(&world, "/id", &answer)));
    wait_for(&answer);
    assert_int_equal(answer.body_size, 32);
    world_close(&world);
}

static void test_nothing_runs_under_the_callers_lock(void **state)
{
    struct world world;
    struct answer answer;
    (void)state;
    world_open(&world, 10);
    (void)pthread_mutex_lock(&world.lock);
    assert_true(is_ok(call(&world, "/post", &answer)));
    usleep(20000);
    assert_int_equal(answer.count, 0);
    (void)pthread_mutex_unlock(&world.lock);
    wait_for(&answer);
    assert_int_equal(answer.code, 201);
    world_close(&world);
}

static void test_streams_are_collected(void **state)
{
    struct world world;
    struct answer answer;
    (void)state;
    world_open(&world, 10);
    assert_true(is_ok(call(&world, "/stream", &answer)));
    wait_for(&answer);
    assert_int_equal(answer.code, 200);
    assert_int_equal(answer.body_size, 300000);
    assert_true(is_ok(call(&world, "/stream-fails", &answer)));
    wait_for(&answer);
    assert_int_equal(answer.code, 503);
    assert_non_null(strstr(answer.text, "SlowDownException"));
    assert_true(is_ok(call(&world, "/stream-large", &answer)));
    wait_for(&answer);
    assert_int_equal(answer.code, 500);
    assert_non_null(strstr(answer.text, "too large to be passed on"));
    world_close(&world);
}

static void test_the_limit_of_calls_in_flight(void **state)
{
    struct world world;
    struct answer parked;
    struct answer answer;
    (void)state;
    world_open(&world, 1);
    assert_true(is_ok(call(&world, "/park", &parked)));
    assert_int_equal(call(&world, "/echo", &answer).code, STATUS_EXHAUSTED);
    while (world.parked == NULL)
        usleep(1000);
    assert_false(http_exchange_is_abandoned(world.parked));
    echo(world.parked); /* from this thread */
    assert_int_equal(parked.count, 1);
    assert_true(is_ok(call(&world, "/echo", &answer)));
    wait_for(&answer);
    world_close(&world);
    assert_int_equal(answer.count, 1);
}

static void test_close_waits_for_every_answer(void **state)
{
    enum { COUNT = 200 };
    struct world world;
    static struct answer answers[COUNT];
    (void)state;
    world_open(&world, COUNT);
    for (int i = 0; i < COUNT; i++)
        assert_true(is_ok(call(&world, i % 2 == 0 ? "/post" : "/stream", &answers[i])));
    world_close(&world);
    for (int i = 0; i < COUNT; i++)
        assert_int_equal(answers[i].count, 1);
    struct http_local_config config = http_local_config_default();
    config.in_flight_max = 0;
    assert_int_equal(http_local_open(&config, handle, &world, NULL, &world.local).code,
                     STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_request_is_copied_and_answered),
        cmocka_unit_test(test_nothing_runs_under_the_callers_lock),
        cmocka_unit_test(test_streams_are_collected),
        cmocka_unit_test(test_the_limit_of_calls_in_flight),
        cmocka_unit_test(test_close_waits_for_every_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
