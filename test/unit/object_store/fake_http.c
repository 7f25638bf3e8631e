/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fake_http.c - one thread listens, one serves each connection; requests are read whole.
 */
#include "fake_http.h"

#include "base/buf.h"
#include "base/percent.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { REQUEST_MAX = 32 << 20, DROPS = 40, DROP_MS = 50 };

struct str fake_header(const struct request *request, const char *name)
{
    for (size_t i = 0; i < request->header_count; i++)
        if (str_eq_nocase(request->headers[i].name, str_from(name)))
            return request->headers[i].value;
    return STR("");
}

struct str fake_parameter(struct request *request, const char *name)
{
    struct str rest = request->query;
    for (struct str part; str_split(&rest, '&', &part);) {
        ptrdiff_t equals = str_find(part, '=');
        struct str key = equals < 0 ? part : str_slice(part, 0, (size_t)equals);
        if (str_is(key, name))
            return equals < 0
                       ? STR("")
                       : percent_decode(&request->arena, str_from_pos(part, (size_t)equals + 1));
    }
    return (struct str){NULL, 0};
}

struct str fake_key(struct str path)
{
    if (str_starts(path, STR("/second/")))
        return str_from_pos(path, 1);
    return str_starts(path, STR("/bucket/")) ? str_from_pos(path, 8) : STR("");
}

bool fake_cut(struct request *request, struct str range, struct answer *answer)
{
    uint64_t first = 0;
    uint64_t last = 0;
    struct str word = {"", 0};
    size_t size = answer->body.size;
    range = str_from_pos(range, STR("bytes=").size);
    ASSERT(str_split(&range, '-', &word) && str_to_u64(word, &first) && str_to_u64(range, &last));
    if (first >= size)
        return false;
    answer->code = 206;
    answer->body = str_slice(answer->body, first, u64_min(last + 1, size));
    answer->headers = arena_printf(&request->arena, "%.*sContent-Range: bytes %zu-%zu/%zu\r\n",
                                   STR_ARG(answer->headers), (size_t)first,
                                   (size_t)first + answer->body.size - 1, size);
    return true;
}

/* --- faults --- */

static struct str damaged(struct request *request, struct str bytes)
{
    char *copy = arena_alloc(&request->arena, bytes.size + 1);
    ASSERT(copy != NULL);
    memcpy(copy, bytes.data, bytes.size);
    copy[bytes.size / 2] ^= 1;
    return (struct str){copy, bytes.size};
}

struct fake_faults fake_faults(const char *method, enum fake_fault fault, int skip, int count)
{
    struct fake_faults faults = {.fault = fault, .skip = skip, .left = count};
    (void)snprintf(faults.method, sizeof(faults.method), "%s", method == NULL ? "" : method);
    return faults;
}

enum fake_fault fake_fault_next(struct fake_faults *faults, struct request *request)
{
    if (faults->method[0] != '\0' && !str_is(request->method, faults->method))
        return FAULT_NONE;
    if (faults->skip > 0) {
        faults->skip--;
        return FAULT_NONE;
    }
    if (faults->left == 0)
        return FAULT_NONE;
    faults->left--;
    if (faults->fault == FAULT_DAMAGE_IN)
        request->body = damaged(request, request->body);
    return faults->fault;
}

enum fake_way fake_way_of(enum fake_fault fault)
{
    static const enum fake_way ways[FAULT_COUNT] = {
        [FAULT_DROP] = ANSWER_NONE,     [FAULT_LOST_ANSWER] = ANSWER_NONE,
        [FAULT_CUT_BODY] = ANSWER_CUT,  [FAULT_DAMAGE_OUT] = ANSWER_DAMAGED,
        [FAULT_STALL] = ANSWER_STALLED, [FAULT_SLOWLY] = ANSWER_SLOWLY};
    return ways[fault];
}

const char *fake_refusal(enum fake_fault fault, int *out_code)
{
    static const struct {
        int code;
        const char *name;
    } refusals[FAULT_COUNT] = {
        [FAULT_SLOW_DOWN] = {503, "SlowDown"},         [FAULT_INTERNAL] = {500, "InternalError"},
        [FAULT_REDIRECT] = {307, "TemporaryRedirect"}, [FAULT_REGION] = {301, "PermanentRedirect"},
        [FAULT_DENIED] = {403, "AccessDenied"},        [FAULT_REFUSED] = {400, "InvalidRequest"},
        [FAULT_TIMEOUT] = {400, "RequestTimeout"},     [FAULT_OK_BUT] = {200, "InternalError"},
        [FAULT_UNKNOWN] = {501, "NotImplemented"}};
    *out_code = refusals[fault].code;
    return refusals[fault].name;
}

/* --- reading --- */

static bool read_more(int fd, struct buf *buf)
{
    char piece[8192];
    ssize_t got = read(fd, piece, sizeof(piece));
    if (got <= 0)
        return false;
    buf_append(buf, piece, (size_t)got);
    return true;
}

static void parse_head(struct request *request, struct str head)
{
    struct str line = {"", 0};
    struct str word = {"", 0};
    (void)str_split(&head, '\n', &line);
    (void)str_split(&line, ' ', &request->method);
    (void)str_split(&line, ' ', &word);
    ptrdiff_t mark = str_find(word, '?');
    request->path = mark < 0 ? word : str_slice(word, 0, (size_t)mark);
    request->query = mark < 0 ? STR("") : str_from_pos(word, (size_t)mark + 1);
    while (str_split(&head, '\n', &line) && request->header_count < FAKE_HEADERS_MAX) {
        ptrdiff_t colon = str_find(line, ':');
        if (str_ends(line, STR("\r")))
            line.size--;
        if (colon > 0)
            request->headers[request->header_count++] = (struct sigv4_header){
                str_slice(line, 0, (size_t)colon), str_from_pos(line, (size_t)colon + 2)};
    }
}

static bool read_request(int fd, struct request *request)
{
    struct buf buf;
    uint64_t length = 0;
    const char *end = NULL;
    buf_init(&buf, &request->arena, REQUEST_MAX);
    while (end == NULL) {
        if (!read_more(fd, &buf))
            return false;
        end = memmem(buf.data, buf.size, "\r\n\r\n", 4);
    }
    size_t head_size = (size_t)(end - buf.data) + 4;
    struct str head = arena_copy(&request->arena, str_slice(buf_view(&buf), 0, head_size));
    parse_head(request, head);
    (void)str_to_u64(fake_header(request, "content-length"), &length);
    while (buf.size < head_size + length)
        if (!read_more(fd, &buf))
            return false;
    request->body = str_slice(buf_view(&buf), head_size, head_size + length);
    request->key = fake_key(percent_decode(&request->arena, request->path));
    return true;
}

/* --- answering --- */

static bool send_all(int fd, struct str bytes)
{
    while (bytes.size > 0) {
        ssize_t put = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (put <= 0)
            return false;
        bytes = str_from_pos(bytes, (size_t)put);
    }
    return true;
}

/* Until the other side gives up, or the test ends. */
static void wait_for_end(struct fake_http *http, int fd)
{
    struct pollfd set = {.fd = fd, .events = POLLIN};
    while (!atomic_load(&http->stop) && poll(&set, 1, 20) == 0)
        continue;
}

static bool drip(struct fake_http *http, int fd)
{
    for (int i = 0; i < DROPS && !atomic_load(&http->stop); i++) {
        if (!send_all(fd, STR(" ")))
            return false;
        (void)usleep(DROP_MS * 1000);
    }
    return true;
}

static bool reply(int fd, struct request *request)
{
    struct answer answer = request->http->serve(request);
    bool is_head = str_is(request->method, "HEAD");
    size_t size = is_head ? answer.told_size : answer.body.size;
    if (answer.way == ANSWER_NONE)
        return false;
    if (answer.way == ANSWER_SLOWLY)
        size += DROPS;
    struct str head =
        arena_printf(&request->arena, "HTTP/1.1 %d Whatever\r\nContent-Length: %zu\r\n%.*s\r\n",
                     answer.code, size, STR_ARG(answer.headers));
    if (is_head)
        answer.body = STR("");
    if (answer.way == ANSWER_DAMAGED)
        answer.body = damaged(request, answer.body);
    if (answer.way == ANSWER_CUT || answer.way == ANSWER_STALLED)
        answer.body.size /= 2;
    if (!send_all(fd, head) || (answer.way == ANSWER_SLOWLY && !drip(request->http, fd)) ||
        !send_all(fd, answer.body))
        return false;
    if (answer.way == ANSWER_STALLED)
        wait_for_end(request->http, fd);
    return answer.way != ANSWER_CUT && answer.way != ANSWER_STALLED;
}

/* --- connections --- */

struct connection {
    struct fake_http *http;
    int fd;
};

static void *connection_main(void *argument)
{
    struct connection *connection = argument;
    struct fake_http *http = connection->http;
    bool alive = true;
    while (alive) {
        struct request request = {.http = http};
        struct pollfd set = {.fd = connection->fd, .events = POLLIN};
        int ready = poll(&set, 1, 20);
        if (atomic_load(&http->stop))
            break;
        if (ready == 0)
            continue;
        arena_init(&request.arena, allocator_heap(), 256 << 20);
        alive = read_request(connection->fd, &request) && reply(connection->fd, &request);
        arena_deinit(&request.arena);
    }
    close(connection->fd);
    free(connection);
    pthread_mutex_lock(&http->lock);
    http->connections--;
    pthread_cond_signal(&http->idle);
    pthread_mutex_unlock(&http->lock);
    return NULL;
}

static void *listener_main(void *argument)
{
    struct fake_http *http = argument;
    while (!atomic_load(&http->stop)) {
        struct pollfd set = {.fd = http->listener, .events = POLLIN};
        pthread_t thread;
        if (poll(&set, 1, 20) <= 0)
            continue;
        struct connection *connection = malloc(sizeof(*connection));
        int at_once = 1;
        ASSERT(connection != NULL);
        *connection = (struct connection){http, accept(http->listener, NULL, NULL)};
        (void)setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &at_once, sizeof(at_once));
        pthread_mutex_lock(&http->lock);
        http->connections++;
        pthread_mutex_unlock(&http->lock);
        ASSERT(pthread_create(&thread, NULL, connection_main, connection) == 0);
        pthread_detach(thread);
    }
    return NULL;
}

void fake_http_start(struct fake_http *http)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    http->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ASSERT(bind(http->listener, (const struct sockaddr *)&address, size) == 0);
    ASSERT(listen(http->listener, 64) == 0);
    ASSERT(getsockname(http->listener, (struct sockaddr *)&address, &size) == 0);
    http->port = ntohs(address.sin_port);
    pthread_mutex_init(&http->lock, NULL);
    pthread_cond_init(&http->idle, NULL);
    ASSERT(pthread_create(&http->thread, NULL, listener_main, http) == 0);
}

void fake_http_stop(struct fake_http *http)
{
    atomic_store(&http->stop, true);
    pthread_join(http->thread, NULL);
    pthread_mutex_lock(&http->lock);
    while (http->connections > 0)
        pthread_cond_wait(&http->idle, &http->lock);
    pthread_mutex_unlock(&http->lock);
    close(http->listener);
    pthread_cond_destroy(&http->idle);
    pthread_mutex_destroy(&http->lock);
}
