/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_pause_test.c - bodies that pause: what was sent before arrives, the end comes when the body
 * is resumed, and a client that leaves meanwhile takes nothing away from whoever resumes it.
 */
#include "http_test_support.h"
#include "socket_receive.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FIRST_BYTES = 100 << 10, PIECE_BYTES = 50 << 10, PIECES = 12, LAST_BYTES = 10 };
#define REQUEST "GET / HTTP/1.1\r\nHost: t\r\n\r\n"

struct pausing {
    struct http_body body;
    struct fixture *f;
    struct http_exchange *exchange;
    size_t filled;
    int pieces;
    bool was_paused;
};

struct world {
    struct fixture f;
    _Atomic(struct http_exchange *) paused;
    atomic_bool over;
    char text[FIRST_BYTES];
};

static struct world *world_of(struct fixture *f)
{
    return CONTAINER_OF(f, struct world, f);
}

static status fill(struct http_body *self, char *out, size_t capacity, size_t *out_size,
                   bool *out_end)
{
    struct pausing *p = CONTAINER_OF(self, struct pausing, body);
    size_t left = FIRST_BYTES - p->filled;
    *out_size = left < capacity ? left : capacity;
    *out_end = false;
    memset(out, 'z', *out_size);
    p->filled += *out_size;
    return OK;
}

static status next(struct http_body *self, struct str *out, bool *out_end)
{
    struct pausing *p = CONTAINER_OF(self, struct pausing, body);
    struct world *w = world_of(p->f);
    *out_end = p->pieces > PIECES;
    *out = (struct str){w->text, *out_end ? 0 : PIECE_BYTES};
    if (p->pieces == PIECES && !p->was_paused) {
        p->was_paused = true;
        out->size = 0;
        atomic_store(&w->paused, p->exchange);
        return OK;
    }
    if (p->pieces++ == PIECES)
        out->size = LAST_BYTES;
    return OK;
}

static void close_body(struct http_body *self)
{
    struct pausing *p = CONTAINER_OF(self, struct pausing, body);
    p->f->streams_open--;
}

static void handle(void *context, struct http_exchange *exchange)
{
    struct world *w = context;
    struct pausing *p = ARENA_NEW(exchange->arena, struct pausing);
    *p = (struct pausing){{.fill = fill, .next = next, .close = close_body}, &w->f, exchange};
    w->f.streams_open++;
    assert_true(http_exchange_may_pause(exchange));
    const struct http_response response = {
        .status_code = 200, .content_type = STR("text/plain"), .stream = &p->body};
    http_respond(exchange, &response);
}

static struct world *world_open(void)
{
    struct world *w = test_alloc(sizeof(*w));
    const struct http_server_config config = {
        .host = "127.0.0.1", .threads = 1, .limits = http_limits_default()};
    memset(w->text, 'z', sizeof(w->text));
    assert_true(is_ok(metrics_create(NULL, &w->f.metrics)));
    assert_true(
        is_ok(http_server_open(&config, handle, w, NULL, w->f.metrics, NULL, &w->f.server)));
    return w;
}

static void world_close(struct world *w)
{
    fixture_close(&w->f);
    free(w);
}

static struct http_exchange *wait_for_pause(struct world *w)
{
    struct http_exchange *exchange = NULL;
    for (int i = 0; i < WAIT_TRIES && exchange == NULL; i++) {
        exchange = atomic_exchange(&w->paused, NULL);
        if (exchange == NULL)
            usleep(10000);
    }
    assert_non_null(exchange);
    return exchange;
}

/* Letters of the body (no header has them) that come until `end` does, or nothing more does for a
 * while. */
static size_t read_letters(int fd, const char *end)
{
    static char data[64 << 10];
    size_t letters = 0;
    struct timeval limit = {.tv_sec = end == NULL ? 0 : 20, .tv_usec = 300000};
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    for (ssize_t n; (n = socket_receive(fd, data, sizeof(data) - 1, 0)) > 0;) {
        data[n] = 0;
        for (ssize_t i = 0; i < n; i++)
            letters += data[i] == 'z';
        if (end != NULL && strstr(data, end) != NULL)
            break;
    }
    return letters;
}

static void the_end_comes_when_it_is_resumed(void **state)
{
    const size_t before = FIRST_BYTES + PIECES * PIECE_BYTES;
    struct world *w = world_open();
    (void)state;
    int fd = raw_connect(&w->f);
    for (int i = 0; i < 3; i++) { /* the connection goes on */
        raw_send(fd, REQUEST);
        assert_int_equal(read_letters(fd, NULL), before);
        http_body_resume(wait_for_pause(w));
        assert_int_equal(read_letters(fd, "\r\n0\r\n\r\n"), LAST_BYTES);
    }
    (void)close(fd);
    world_close(w);
}

static void a_client_that_leaves_meanwhile(void **state)
{
    struct world *w = world_open();
    (void)state;
    for (int i = 0; i < 3; i++) {
        int fd = raw_connect(&w->f);
        raw_send(fd, REQUEST);
        (void)read_letters(fd, NULL);
        struct http_exchange *exchange = wait_for_pause(w);
        struct linger hard = {.l_onoff = 1};
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &hard, sizeof(hard));
        (void)close(fd);
        usleep(50000);
        assert_int_equal(w->f.streams_open, 1); /* its memory is still in use */
        http_body_resume(exchange);
        for (int k = 0; k < WAIT_TRIES && w->f.streams_open > 0; k++)
            usleep(10000);
        assert_int_equal(w->f.streams_open, 0);
    }
    world_close(w);
}

static void *resume_at_once(void *argument)
{
    struct world *w = argument;
    while (!w->over) {
        struct http_exchange *exchange = atomic_exchange(&w->paused, NULL);
        if (exchange != NULL)
            http_body_resume(exchange);
    }
    return NULL;
}

static void resumed_before_it_has_paused(void **state)
{
    struct world *w = world_open();
    pthread_t thread;
    (void)state;
    assert_int_equal(pthread_create(&thread, NULL, resume_at_once, w), 0);
    int fd = raw_connect(&w->f);
    for (int i = 0; i < 100; i++) {
        raw_send(fd, REQUEST);
        assert_int_equal(read_letters(fd, "\r\n0\r\n\r\n"),
                         FIRST_BYTES + PIECES * PIECE_BYTES + LAST_BYTES);
    }
    w->over = true;
    (void)pthread_join(thread, NULL);
    (void)close(fd);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_end_comes_when_it_is_resumed),
        cmocka_unit_test(a_client_that_leaves_meanwhile),
        cmocka_unit_test(resumed_before_it_has_paused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
