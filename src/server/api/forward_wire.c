/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward_wire.c - the format of forwarded requests and their answers.
 *
 * Request: {format u8 = 1, port u8, method u8, path, query, client address, header count varint,
 * per header name and value, body}; answer: {format u8 = 1, code varint, content type, header
 * count, headers, trailer count, trailers, body}. Every text is {size varint, bytes}.
 *
 * The first header may be "tarn-caller", with the caller that the sender has found
 * (state/access/caller.h). No client can set it: nodes of all versions write their own headers
 * first.
 */
#include "server/api/forward_wire.h"

#include "state/access/caller.h"

enum { FORMAT = 1, HEADERS_MAX = 128 };

static void put_headers(struct buf *out, const struct http_header *headers, size_t count)
{
    buf_varint(out, count);
    for (size_t i = 0; i < count; i++) {
        buf_text(out, headers[i].name);
        buf_text(out, headers[i].value);
    }
}

/* Reads at most HEADERS_MAX headers, and leaves `more` slots free behind them. NULL: malformed, or
 * no memory. */
static struct http_header *take_headers(struct cursor *in, struct arena *arena, size_t more,
                                        size_t *out_count)
{
    uint64_t count = cursor_varint(in);
    if (in->failed || count > HEADERS_MAX)
        return NULL;
    struct http_header *headers = arena_alloc(arena, sizeof(*headers) * (size_t)(count + more + 1));
    for (uint64_t i = 0; headers != NULL && i < count; i++)
        headers[i] = (struct http_header){cursor_text(in), cursor_text(in)};
    *out_count = (size_t)count;
    return in->failed ? NULL : headers;
}

/* --- requests --- */

static bool is_identity(struct str name)
{
    return str_eq_nocase(name, STR("traceparent")) || str_eq_nocase(name, STR("x-request-id"));
}

static void put_caller(struct buf *out, const struct access_caller *caller)
{
    struct buf bytes;
    buf_init(&bytes, out->arena, SIZE_MAX);
    access_caller_encode(caller, &bytes);
    if (bytes.failed != STATUS_OK)
        out->failed = bytes.failed;
    buf_text(out, STR("tarn-caller"));
    buf_text(out, buf_view(&bytes));
}

/* Writes the headers with the trace and request id that the request has here, so that both nodes
 * log the same ones. */
static void put_identified(struct buf *out, const struct http_exchange *exchange)
{
    char parent[TRACE_PARENT_TEXT_SIZE];
    size_t kept = 0;
    trace_format_parent(&exchange->trace, parent);
    for (size_t i = 0; i < exchange->header_count; i++)
        kept += is_identity(exchange->headers[i].name) ? 0 : 1;
    buf_varint(out, kept + (exchange->caller != NULL ? 3 : 2));
    if (exchange->caller != NULL)
        put_caller(out, exchange->caller);
    buf_text(out, STR("traceparent"));
    buf_text(out, (struct str){parent, sizeof(parent)});
    buf_text(out, STR("x-request-id"));
    buf_text(out, exchange->request_id);
    for (size_t i = 0; i < exchange->header_count; i++) {
        if (is_identity(exchange->headers[i].name))
            continue;
        buf_text(out, exchange->headers[i].name);
        buf_text(out, exchange->headers[i].value);
    }
}

status forward_wire_write_request(const struct http_exchange *exchange, enum forward_port port,
                                  struct diag *diag, struct str *out)
{
    struct buf text;
    buf_init(&text, exchange->arena, SIZE_MAX);
    buf_byte(&text, FORMAT);
    buf_byte(&text, (char)port);
    buf_byte(&text, (char)exchange->method);
    buf_text(&text, exchange->path);
    buf_text(&text, exchange->query);
    buf_text(&text, exchange->client_address);
    put_identified(&text, exchange);
    buf_text(&text, exchange->body);
    TRY(buf_finish(&text, "the forwarded request", diag));
    *out = buf_view(&text);
    return OK;
}

status forward_wire_read_request(struct str bytes, struct arena *arena,
                                 struct http_local_request *out, enum forward_port *out_port)
{
    struct cursor in = cursor_of(bytes);
    size_t count = 0;
    uint8_t format = cursor_u8(&in);
    uint8_t port = cursor_u8(&in);
    uint8_t method = cursor_u8(&in);
    *out = (struct http_local_request){.method = HTTP_METHOD_OTHER};
    if (method < HTTP_METHOD_OTHER)
        out->method = (enum http_method)method;
    out->path = cursor_text(&in);
    out->query = cursor_text(&in);
    out->client_address = cursor_text(&in);
    struct http_header *headers = take_headers(&in, arena, 1, &count);
    out->body = cursor_text(&in);
    if (headers == NULL || in.failed || format != FORMAT || cursor_left(&in) != 0 ||
        (port != FORWARD_API && port != FORWARD_ADMIN))
        return FAIL(NULL, CORRUPT, "a forwarded request cannot be read");
    headers[count++] = (struct http_header){STR("tarn-forwarded"), STR("1")};
    if (str_is(headers[0].name, "tarn-caller")) {
        out->envelope = headers[0].value;
        headers++;
        count--;
    }
    out->headers = headers;
    out->header_count = count;
    *out_port = (enum forward_port)port;
    return OK;
}

/* --- answers --- */

status forward_wire_write_answer(const struct http_local_response *response, struct arena *arena,
                                 struct diag *diag, struct str *out)
{
    struct buf text;
    buf_init(&text, arena, FORWARDED_BYTES_MAX);
    buf_byte(&text, FORMAT);
    buf_varint(&text, (uint64_t)response->status_code);
    buf_text(&text, response->content_type);
    put_headers(&text, response->headers, response->header_count);
    put_headers(&text, response->trailers, response->trailer_count);
    buf_text(&text, response->body);
    TRY(buf_finish(&text, "the answer to a forwarded request", diag));
    *out = buf_view(&text);
    return OK;
}

status forward_wire_read_answer(struct str bytes, struct arena *arena, struct diag *diag,
                                struct http_response *out)
{
    struct cursor in = cursor_of(bytes);
    uint8_t format = cursor_u8(&in);
    *out = (struct http_response){.status_code = (int)cursor_varint(&in),
                                  .content_type = cursor_text(&in)};
    out->headers = take_headers(&in, arena, 0, &out->header_count);
    out->trailers = take_headers(&in, arena, 0, &out->trailer_count);
    out->body = cursor_text(&in);
    if (in.failed || format != FORMAT || out->headers == NULL || out->trailers == NULL)
        return FAIL(diag, COMMIT_UNKNOWN, "the leader's answer could not be read");
    return OK;
}
