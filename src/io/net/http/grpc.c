/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc.c - the frame around a message, and the headers around a call.
 *
 *     body:     flag (0: plain, 1: compressed), length (4 bytes, big endian), message
 *     answer:   headers, one framed message, trailers grpc-status [grpc-message]
 *     error:    headers with grpc-status and grpc-message, no body ("Trailers-Only")
 *
 * Every answer has HTTP status 200; the outcome is in grpc-status.
 */
#include "io/net/http/grpc.h"

#include "base/percent.h"
#include "io/net/http/http_live.h"

#include <uv.h>

enum { MESSAGE_TEXT_MAX = 1024, TIMEOUT_DIGITS_MAX = 8 };

static const char *const code_texts[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                         "9", "10", "11", "12", "13", "14", "15", "16"};

enum grpc_code grpc_code_of(int32_t status_code)
{
    switch (status_code) {
    case STATUS_UNAUTHENTICATED: return GRPC_UNAUTHENTICATED;
    case STATUS_EXHAUSTED:
    case STATUS_TOO_LARGE:
    case STATUS_NOSPACE: return GRPC_RESOURCE_EXHAUSTED;
    case STATUS_NOT_IMPLEMENTED:
    case STATUS_UNSUPPORTED: return GRPC_UNIMPLEMENTED;
    case STATUS_ALREADY_EXISTS: return GRPC_ALREADY_EXISTS;
    case STATUS_CORRUPT: return GRPC_DATA_LOSS;
    default: break;
    }
    switch (status_class_of(status_code)) {
    case CLASS_NONE: return GRPC_OK;
    case CLASS_RETRY: return GRPC_UNAVAILABLE;
    case CLASS_CONFLICT: return GRPC_FAILED_PRECONDITION;
    case CLASS_NOT_FOUND: return GRPC_NOT_FOUND;
    case CLASS_INVALID: return GRPC_INVALID_ARGUMENT;
    case CLASS_DENIED: return GRPC_PERMISSION_DENIED;
    case CLASS_CANCELLED: return GRPC_CANCELLED;
    case CLASS_UNKNOWN: return GRPC_UNKNOWN;
    case CLASS_FATAL: break;
    }
    return GRPC_INTERNAL;
}

/* --- counting --- */

#define COUNT(exchange, member, n)                                                                 \
    ((exchange)->tally == NULL                                                                     \
         ? (void)0                                                                                 \
         : (void)atomic_fetch_add_explicit(&(exchange)->tally->member, (n), memory_order_relaxed))

void grpc_count_start(struct http_exchange *exchange, struct grpc_tally *tally)
{
    exchange->tally = tally;
    COUNT(exchange, started, 1);
}

void grpc_count_sent(const struct http_exchange *exchange, size_t size)
{
    COUNT(exchange, sent_bytes, size);
}

void grpc_count_answer(const struct http_exchange *exchange, const struct http_response *response)
{
    struct str text;
    COUNT(exchange, handled[grpc_outcome(response, exchange->arena, &text)], 1);
    grpc_count_sent(exchange, str_from_pos(response->body, GRPC_PREFIX_SIZE).size);
}

/* --- the request --- */

bool grpc_is_request(const struct http_exchange *exchange)
{
    struct str type = http_header_get(exchange, "content-type");
    struct str prefix = STR("application/grpc");
    if (exchange->method != HTTP_METHOD_POST || !http_exchange_has_trailers(exchange) ||
        type.size < prefix.size || !str_eq_nocase(str_slice(type, 0, prefix.size), prefix))
        return false;
    if (type.size == prefix.size)
        return true;
    char next = type.data[prefix.size];
    return next == '+' || next == ';' || next == ' ';
}

static bool refuse(struct grpc_error *out, enum grpc_code code, const char *message)
{
    *out = (struct grpc_error){code, message};
    return false;
}

static bool check_flag(const struct http_exchange *exchange, uint8_t flag, struct grpc_error *out)
{
    struct str encoding = http_header_get(exchange, "grpc-encoding");
    if (flag == 0)
        return true;
    if (flag > 1 || encoding.data == NULL || str_eq_nocase(encoding, STR("identity")))
        return refuse(out, GRPC_INTERNAL, "the message's compressed flag is not valid");
    return refuse(out, GRPC_UNIMPLEMENTED, "compressed messages are not accepted; send identity");
}

bool grpc_take_message(const struct http_exchange *exchange, struct str *input, size_t size_max,
                       struct str *out_message, struct grpc_error *out_error)
{
    struct cursor cursor = cursor_of(*input);
    uint8_t flag = cursor_u8(&cursor);
    uint32_t size = 0;
    for (int i = 0; i < 4; i++)
        size = size << 8 | cursor_u8(&cursor);
    out_error->code = GRPC_OK;
    if (cursor.failed || !check_flag(exchange, flag, out_error))
        return false;
    if (size > size_max)
        return refuse(out_error, GRPC_RESOURCE_EXHAUSTED, "grpc: received message larger than max");
    if (size > cursor_left(&cursor))
        return false;
    COUNT(exchange, received_bytes, size);
    *out_message = cursor_bytes(&cursor, size);
    *input = str_from_pos(*input, GRPC_PREFIX_SIZE + size);
    return true;
}

bool grpc_read_message(const struct http_exchange *exchange, struct str *out_message,
                       struct grpc_error *out_error)
{
    struct str rest = exchange->body;
    if (rest.size < GRPC_PREFIX_SIZE)
        return refuse(out_error, GRPC_INTERNAL, "the call has no complete message");
    if (!grpc_take_message(exchange, &rest, SIZE_MAX, out_message, out_error))
        return out_error->code == GRPC_OK &&
               refuse(out_error, GRPC_INTERNAL, "the message is cut off");
    return rest.size == 0 ||
           refuse(out_error, GRPC_INTERNAL, "a unary call has exactly one message");
}

static uint64_t unit_ns(char unit)
{
    switch (unit) {
    case 'H': return 3600ULL * 1000000000;
    case 'M': return 60ULL * 1000000000;
    case 'S': return 1000000000;
    case 'm': return 1000000;
    case 'u': return 1000;
    case 'n': return 1;
    default: return 0;
    }
}

bool grpc_parse_timeout(struct str text, uint64_t *out_ns)
{
    uint64_t value;
    if (text.size < 2 || text.size > TIMEOUT_DIGITS_MAX + 1)
        return false;
    uint64_t ns = unit_ns(text.data[text.size - 1]);
    if (ns == 0 || !str_to_u64(str_slice(text, 0, text.size - 1), &value))
        return false;
    *out_ns = value > UINT64_MAX / ns ? UINT64_MAX : value * ns;
    return true;
}

bool grpc_check_timeout(const struct http_exchange *exchange, struct grpc_error *out_error)
{
    struct str text = http_header_get(exchange, "grpc-timeout");
    uint64_t ns;
    if (text.data == NULL || grpc_parse_timeout(text, &ns))
        return true;
    return refuse(out_error, GRPC_INTERNAL, "malformed grpc-timeout");
}

uint64_t grpc_deadline_ns(const struct http_exchange *exchange)
{
    struct str text = http_header_get(exchange, "grpc-timeout");
    uint64_t ns;
    if (text.data == NULL || !grpc_parse_timeout(text, &ns) || ns > UINT64_MAX - exchange->start_ns)
        return UINT64_MAX;
    return exchange->start_ns + ns;
}

bool grpc_is_late(const struct http_exchange *exchange)
{
    uint64_t deadline_ns = grpc_deadline_ns(exchange);
    return deadline_ns != UINT64_MAX && uv_hrtime() >= deadline_ns;
}

/* --- the answer --- */

void grpc_write_prefix(char out[GRPC_PREFIX_SIZE], size_t size)
{
    out[0] = 0;
    for (size_t i = 0; i < 4; i++)
        out[1 + i] = (char)(unsigned char)(size >> (24 - 8 * i));
}

void grpc_message_begin(struct buf *buf)
{
    ASSERT(buf->size == 0);
    buf_append(buf, "\0\0\0\0\0", GRPC_PREFIX_SIZE);
}

void grpc_respond(struct http_exchange *exchange, struct buf *message)
{
    static const struct http_header trailers[] = {{{"grpc-status", 11}, {"0", 1}}};
    struct diag diag = {.count = 0};
    status result = buf_finish(message, "answer", &diag);
    if (!is_ok(result)) {
        grpc_respond_status(exchange, result.code, &diag);
        return;
    }
    ASSERT(message->size >= GRPC_PREFIX_SIZE);
    grpc_write_prefix(message->data, message->size - GRPC_PREFIX_SIZE);
    COUNT(exchange, sent_bytes, message->size - GRPC_PREFIX_SIZE);
    COUNT(exchange, handled[GRPC_OK], 1);
    const struct http_response response = {.status_code = 200,
                                           .content_type = STR("application/grpc"),
                                           .body = buf_view(message),
                                           .trailers = trailers,
                                           .trailer_count = COUNTOF(trailers)};
    http_respond(exchange, &response);
}

/* Printable ASCII stays, the rest and '%' become %XX. A text beyond the limit is cut. */
static struct str encode_message(struct arena *arena, struct str text)
{
    struct buf out;
    buf_init(&out, arena, 3 * MESSAGE_TEXT_MAX);
    for (size_t i = 0; i < u64_min(text.size, MESSAGE_TEXT_MAX); i++) {
        if (text.data[i] >= ' ' && text.data[i] <= '~' && text.data[i] != '%')
            buf_byte(&out, text.data[i]);
        else
            percent_escape(&out, text.data[i]);
    }
    return buf_view(&out);
}

void grpc_respond_error(struct http_exchange *exchange, enum grpc_code code, struct str message)
{
    ASSERT(code > GRPC_OK && code <= GRPC_UNAUTHENTICATED);
    COUNT(exchange, handled[code], 1);
    const struct http_header headers[] = {
        {STR("grpc-status"), str_from(code_texts[code])},
        {STR("grpc-message"), encode_message(exchange->arena, message)},
        {STR("grpc-accept-encoding"), STR("identity")}};
    const struct http_response response = {
        .status_code = 200,
        .content_type = STR("application/grpc"),
        .headers = headers,
        .header_count = code == GRPC_UNIMPLEMENTED ? COUNTOF(headers) : COUNTOF(headers) - 1};
    http_respond(exchange, &response);
}

void grpc_end(struct http_exchange *exchange, enum grpc_code code, struct str message)
{
    const struct http_header fields[] = {
        {STR("grpc-status"), str_from(code_texts[code])},
        {STR("grpc-message"), encode_message(exchange->arena, message)}};
    size_t count = code == GRPC_OK ? 1 : 2;
    struct http_response response = {.status_code = 200, .content_type = STR("application/grpc")};
    if (http_live_is_open(exchange->live)) {
        response.trailers = fields;
        response.trailer_count = count;
    } else {
        response.headers = fields;
        response.header_count = count;
    }
    COUNT(exchange, handled[code], 1);
    http_live_end(exchange->live, &response);
}

enum grpc_code grpc_outcome(const struct http_response *response, struct arena *arena,
                            struct str *out_message)
{
    bool has_trailers = response->trailer_count > 0;
    const struct http_header *fields = has_trailers ? response->trailers : response->headers;
    size_t count = has_trailers ? response->trailer_count : response->header_count;
    uint64_t code = UINT64_MAX;
    *out_message = STR("");
    for (size_t i = 0; i < count; i++) {
        if (str_is(fields[i].name, "grpc-status") && !str_to_u64(fields[i].value, &code))
            code = UINT64_MAX;
        if (str_is(fields[i].name, "grpc-message"))
            *out_message = percent_decode(arena, fields[i].value);
    }
    if (code <= GRPC_UNAUTHENTICATED)
        return (enum grpc_code)code;
    *out_message = STR("the answer has no status of gRPC");
    return GRPC_UNKNOWN;
}

void grpc_respond_status(struct http_exchange *exchange, int32_t status_code,
                         const struct diag *diag)
{
    struct diag nothing = {.count = 0};
    const char *text = diag_message(diag == NULL ? &nothing : diag, status_code);
    grpc_respond_error(exchange, grpc_code_of(status_code), str_from(text));
}
