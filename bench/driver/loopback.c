/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loopback.c - how long a client waits for bytes that only have to be copied: the floor under
 * every large answer.
 *
 * A child process answers HTTP requests on a loopback connection with as many bytes as their path
 * says, from one piece of memory, with one call. The benchmarks' own client reads them, as it reads
 * the answers of catalogs.
 */
#include "bench.h"
#include "cli/machine.h"

#include <inttypes.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

struct bench_copy {
    struct bench *bench;
    struct bench_http *http;
    pid_t child;
};

/* All of it, in as few calls as the kernel allows. */
static void send_answer(int fd, uint64_t bytes, char *body)
{
    char head[128];
    int head_size = snprintf(head, sizeof head,
                             "HTTP/1.1 200 OK\r\ncontent-length: %" PRIu64 "\r\n\r\n", bytes);
    struct iovec parts[2] = {{head, (size_t)head_size}, {body, (size_t)bytes}};
    ssize_t sent = writev(fd, parts, 2);
    uint64_t done = sent < head_size ? 0 : (uint64_t)(sent - head_size);
    while (sent >= head_size && done < bytes) {
        sent = send(fd, body + done, (size_t)(bytes - done), MSG_NOSIGNAL);
        if (sent <= 0)
            _exit(1);
        done += (uint64_t)sent;
    }
}

static _Noreturn void serve_copies(int listener, uint64_t bytes_max, char *body)
{
    char request[4096];
    ssize_t size;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    int fd = accept(listener, NULL, NULL);
    while (fd >= 0 && (size = recv(fd, request, sizeof request, 0)) > 0) {
        struct str line = {request, (size_t)size}; /* "GET /N HTTP/1.1" */
        struct str word = STR("");
        uint64_t bytes = 0;
        if (str_split(&line, '/', &word) && str_split(&line, ' ', &word))
            (void)str_to_u64(word, &bytes);
        send_answer(fd, bytes < bytes_max ? bytes : bytes_max, body);
    }
    _exit(0);
}

static status listen_on_loopback(struct diag *diag, int *out_fd, uint16_t *out_port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(fd, 1) != 0 || getsockname(fd, (struct sockaddr *)&address, &size) != 0) {
        if (fd >= 0)
            (void)close(fd);
        return FAIL(diag, UNAVAILABLE, "could not listen on the loopback: %s",
                    machine_errno_text());
    }
    *out_fd = fd;
    *out_port = ntohs(address.sin_port);
    return OK;
}

status bench_copy_open(struct bench *bench, uint64_t bytes_max, struct diag *diag,
                       struct bench_copy **out)
{
    int listener = -1;
    uint16_t port = 0;
    struct bench_copy *copy = ARENA_NEW(bench->arena, struct bench_copy);
    char *body = mem_alloc(bytes_max);
    if (copy == NULL || body == NULL) {
        mem_free(body);
        return FAIL(diag, NOMEM, "no memory");
    }
    memset(body, 'x', bytes_max); /* pages of its own, not the kernel's one of zeros */
    status result = listen_on_loopback(diag, &listener, &port);
    if (is_ok(result)) {
        copy->bench = bench;
        copy->child = fork();
        if (copy->child == 0)
            serve_copies(listener, bytes_max, body);
        (void)close(listener);
        result = bench_http_open(bench->env, STR("127.0.0.1"), port, NULL, 1, diag, &copy->http);
    }
    mem_free(body);
    if (is_ok(result))
        *out = copy;
    return result;
}

void bench_copy_close(struct bench_copy *copy)
{
    if (copy == NULL)
        return;
    bench_http_close(copy->http);
    if (copy->child > 0)
        (void)waitpid(copy->child, NULL, 0);
}

status bench_copy_once(struct bench_copy *copy, uint64_t bytes, struct diag *diag, double *out_us)
{
    struct bench *bench = copy->bench;
    struct bench_answer answer;
    char path[32];
    (void)snprintf(path, sizeof path, "/%" PRIu64, bytes);
    TRY(bench_http_call(copy->http, "GET", str_from(path), STR(""), STR(""), bench->arena,
                        bench->deadline_ns, diag, &answer));
    if (answer.body_bytes != bytes)
        return FAIL(diag, INTERNAL, "a copy of %" PRIu64 " bytes had %" PRIu64, bytes,
                    answer.body_bytes);
    *out_us = (double)(answer.done_ns - answer.sent_ns) / 1e3;
    return OK;
}

status bench_measure_loopback(struct bench *bench, uint64_t bytes, size_t times, struct diag *diag,
                              double *out_p50_us)
{
    struct bench_samples samples = {NULL, 0, 0};
    struct bench_copy *copy = NULL;
    double us = 0;
    status result = bench_copy_open(bench, bytes, diag, &copy);
    for (size_t i = 0; i < times + 2 && is_ok(result); i++) {
        result = bench_copy_once(copy, bytes, diag, &us);
        if (i >= 2) /* the first two warm up */
            bench_samples_add(&samples, us);
    }
    bench_copy_close(copy);
    *out_p50_us = bench_samples_rank(&samples, 0.5);
    bench_samples_deinit(&samples);
    return result;
}
