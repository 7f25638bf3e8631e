/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_test_client.c - nghttp2's client session over a blocking socket.
 */
#include "http2_test_client.h"

#include "socket_receive.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct h2_answer *h2_answer(struct h2_client *client, int32_t id)
{
    assert_in_range(id, 1, 2 * H2_STREAMS_MAX);
    return &client->answers[(id - 1) / 2];
}

static ssize_t on_send(nghttp2_session *session, const uint8_t *data, size_t size, int flags,
                       void *user_data)
{
    struct h2_client *client = user_data;
    (void)session;
    (void)flags;
    raw_send_bytes(client->fd, data, size);
    return (ssize_t)size;
}

static void append(char *to, const uint8_t *name, size_t name_size, const uint8_t *value,
                   size_t value_size)
{
    size_t at = strlen(to);
    (void)snprintf(to + at, H2_HEADERS_MAX - at, "%.*s: %.*s\n", (int)name_size, (const char *)name,
                   (int)value_size, (const char *)value);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *user_data)
{
    struct h2_answer *answer = h2_answer(user_data, frame->hd.stream_id);
    (void)session;
    (void)flags;
    if (name_size == 7 && memcmp(name, ":status", 7) == 0) {
        int code = atoi((const char *)value);
        answer->was_continued |= code == 100;
        answer->code = code;
    } else {
        append(answer->code != 0 && answer->headers[0] != '\0' &&
                       frame->headers.cat == NGHTTP2_HCAT_HEADERS && answer->body != NULL
                   ? answer->trailers
                   : answer->headers,
               name, name_size, value, value_size);
    }
    return 0;
}

static int on_chunk(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                    size_t size, void *user_data)
{
    struct h2_answer *answer = h2_answer(user_data, id);
    (void)session;
    (void)flags;
    answer->body = realloc(answer->body, answer->body_size + size + 1);
    assert_non_null(answer->body);
    memcpy(answer->body + answer->body_size, data, size);
    answer->body_size += size;
    answer->body[answer->body_size] = '\0';
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t error_code,
                           void *user_data)
{
    struct h2_client *client = user_data;
    struct h2_answer *answer = h2_answer(client, id);
    (void)session;
    answer->is_closed = true;
    answer->error_code = error_code;
    client->closed++;
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    struct h2_client *client = user_data;
    (void)session;
    client->got_goaway |= frame->hd.type == NGHTTP2_GOAWAY;
    return 0;
}

void h2_open_narrow(struct h2_client *client, const struct fixture *f, uint32_t window)
{
    nghttp2_session_callbacks *callbacks;
    const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window}};
    *client = (struct h2_client){.fd = raw_connect(f)};
    client->answers = test_alloc(H2_STREAMS_MAX * sizeof(*client->answers));
    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_send_callback(callbacks, on_send);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_chunk);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    assert_int_equal(nghttp2_session_client_new(&client->session, callbacks, client), 0);
    nghttp2_session_callbacks_del(callbacks);
    assert_int_equal(nghttp2_submit_settings(client->session, NGHTTP2_FLAG_NONE, settings, 1), 0);
}

void h2_open(struct h2_client *client, const struct fixture *f)
{
    h2_open_narrow(client, f, 65535);
}

void h2_close(struct h2_client *client)
{
    nghttp2_session_del(client->session);
    (void)close(client->fd);
    for (size_t i = 0; i < H2_STREAMS_MAX; i++)
        free(client->answers[i].body);
    free(client->answers);
}

static ssize_t on_upload(nghttp2_session *session, int32_t id, uint8_t *out, size_t length,
                         uint32_t *out_flags, nghttp2_data_source *source, void *user_data)
{
    struct h2_answer *answer = h2_answer(user_data, id);
    size_t size = u64_min(length, answer->upload_left);
    (void)session;
    (void)source;
    memcpy(out, answer->upload, size);
    answer->upload += size;
    answer->upload_left -= size;
    if (answer->upload_left == 0)
        *out_flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)size;
}

static nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static int32_t submit(struct h2_client *client, const nghttp2_nv *fields, size_t count,
                      const nghttp2_data_provider *provider)
{
    int32_t id = nghttp2_submit_request(client->session, NULL, fields, count, provider, NULL);
    assert_true(id > 0);
    client->asked++;
    return id;
}

int32_t h2_ask(struct h2_client *client, const char *method, const char *path,
               const char *header_name, const char *header_value)
{
    const nghttp2_nv fields[] = {
        field(":method", method), field(":scheme", "http"), field(":authority", "t.example"),
        field(":path", path),
        field(header_name == NULL ? "" : header_name, header_value == NULL ? "" : header_value)};
    return submit(client, fields, header_name == NULL ? 4 : 5, NULL);
}

int32_t h2_get(struct h2_client *client, const char *path)
{
    return h2_ask(client, "GET", path, NULL, NULL);
}

static ssize_t on_pause(nghttp2_session *session, int32_t id, uint8_t *out, size_t length,
                        uint32_t *out_flags, nghttp2_data_source *source, void *user_data)
{
    struct h2_answer *answer = h2_answer(user_data, id);
    if (answer->upload_left > 0) {
        ssize_t size = on_upload(session, id, out, length, out_flags, source, user_data);
        *out_flags &= ~(uint32_t)NGHTTP2_DATA_FLAG_EOF;
        return size;
    }
    return NGHTTP2_ERR_DEFERRED;
}

int32_t h2_post_without_end(struct h2_client *client, const char *path, const char *body,
                            size_t size)
{
    const nghttp2_data_provider provider = {.read_callback = on_pause};
    const nghttp2_nv fields[] = {field(":method", "POST"), field(":scheme", "http"),
                                 field(":authority", "t.example"), field(":path", path)};
    int32_t id = submit(client, fields, COUNTOF(fields), &provider);
    h2_answer(client, id)->upload = body;
    h2_answer(client, id)->upload_left = size;
    return id;
}

int32_t h2_post(struct h2_client *client, const char *path, const char *body, size_t size,
                const char *header_name, const char *header_value)
{
    const nghttp2_data_provider provider = {.read_callback = on_upload};
    const nghttp2_nv fields[] = {
        field(":method", "POST"), field(":scheme", "http"), field(":authority", "t.example"),
        field(":path", path),
        field(header_name == NULL ? "" : header_name, header_value == NULL ? "" : header_value)};
    int32_t id = submit(client, fields, header_name == NULL ? 4 : 5, &provider);
    h2_answer(client, id)->upload = body;
    h2_answer(client, id)->upload_left = size;
    return id;
}

bool h2_pump(struct h2_client *client)
{
    static const size_t size = 64 << 10;
    uint8_t *data = test_alloc(size);
    assert_int_equal(nghttp2_session_send(client->session), 0);
    ssize_t n = socket_receive(client->fd, data, size, 0);
    client->is_cut = n <= 0;
    if (n > 0)
        assert_int_equal(nghttp2_session_mem_recv(client->session, data, (size_t)n), n);
    free(data);
    return n > 0;
}

void h2_run(struct h2_client *client)
{
    while (client->closed < client->asked && h2_pump(client)) {
    }
}
