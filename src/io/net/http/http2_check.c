/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_check.c - checks the headers of an HTTP/2 request. The sets of characters are those of
 * nghttp2.
 */
#include "io/net/http/http2_check.h"

#include <nghttp2/nghttp2.h>

enum {
    METHOD = 1 << 0,
    SCHEME = 1 << 1,
    PATH = 1 << 2,
    AUTHORITY = 1 << 3,
    HOST = 1 << 4,
    CONTENT_LENGTH = 1 << 5,
    NO_MORE_PSEUDO = 1 << 6,
    IS_CONNECT = 1 << 7,
    IS_OPTIONS = 1 << 8,
    IS_POST = 1 << 9,
    IS_HTTP = 1 << 10,
    IS_GRPC = 1 << 11,
    PATH_HAS_ROOT = 1 << 12,
    PATH_IS_STAR = 1 << 13,
    AUTHORITY_IS_ODD = 1 << 14
};

#define BYTES(s) (const uint8_t *)(s).data, (s).size
#define IS(s, literal) str_eq(s, STR(literal))

static bool has(const struct http2_check *check, uint32_t all)
{
    return (check->seen & all) == all;
}

static void note(struct http2_check *check, uint32_t fact, bool holds)
{
    check->seen |= holds ? fact : 0;
}

/* For fields that may come once, and not empty. */
static bool is_first(struct http2_check *check, uint32_t field, struct str value)
{
    bool is_new = !has(check, field);
    check->seen |= field;
    return is_new && value.size > 0;
}

/* RFC 3986 §3.1 */
static bool is_scheme(struct str text)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && (i == 0 || ((c < '0' || c > '9') && c != '+' && c != '-' && c != '.')))
            return false;
    }
    return true;
}

static bool take_pseudo(struct http2_check *check, struct str name, struct str value)
{
    if (IS(name, ":method")) {
        note(check, IS_CONNECT, IS(value, "CONNECT"));
        note(check, IS_OPTIONS, IS(value, "OPTIONS"));
        note(check, IS_POST, IS(value, "POST"));
        return is_first(check, METHOD, value) && nghttp2_check_method(BYTES(value)) != 0;
    }
    if (IS(name, ":path")) {
        note(check, PATH_HAS_ROOT, value.size > 0 && value.data[0] == '/');
        note(check, PATH_IS_STAR, IS(value, "*"));
        return is_first(check, PATH, value) && nghttp2_check_path(BYTES(value)) != 0;
    }
    if (IS(name, ":scheme")) {
        note(check, IS_HTTP,
             str_eq_nocase(value, STR("http")) || str_eq_nocase(value, STR("https")));
        return is_first(check, SCHEME, value) && is_scheme(value);
    }
    if (!IS(name, ":authority") || !is_first(check, AUTHORITY, value))
        return false;
    note(check, AUTHORITY_IS_ODD, nghttp2_check_authority(BYTES(value)) == 0);
    return !has(check, AUTHORITY_IS_ODD) || nghttp2_check_header_value_rfc9113(BYTES(value)) != 0;
}

static bool take_length(struct http2_check *check, struct str value)
{
    uint64_t length = 0;
    for (size_t i = 0; i < value.size; i++) {
        uint64_t digit = (uint64_t)(unsigned char)value.data[i] - '0';
        if (digit > 9 || length > ((uint64_t)INT64_MAX - digit) / 10)
            return false;
        length = length * 10 + digit;
    }
    /* In the trailers it is about the bytes that have come: those were counted down from 0. */
    check->content_length += length;
    return is_first(check, CONTENT_LENGTH, value);
}

static bool take_regular(struct http2_check *check, struct str name, struct str value)
{
    check->seen |= NO_MORE_PSEUDO;
    if (nghttp2_check_header_name(BYTES(name)) == 0)
        return false;
    if (IS(name, "host"))
        return is_first(check, HOST, value) && nghttp2_check_authority(BYTES(value)) != 0;
    if (IS(name, "content-length"))
        return take_length(check, value);
    if (IS(name, "te"))
        return str_eq_nocase(value, STR("trailers"));
    if (IS(name, "connection") || IS(name, "keep-alive") || IS(name, "proxy-connection") ||
        IS(name, "transfer-encoding") || IS(name, "upgrade"))
        return false;
    if (IS(name, "content-type"))
        note(check, IS_GRPC, str_starts(value, STR("application/grpc")));
    return nghttp2_check_header_value_rfc9113(BYTES(value)) != 0;
}

enum http2_verdict http2__check_field(struct http2_check *check, struct str name, struct str value)
{
    if (name.size == 0 || name.data[0] != ':')
        return take_regular(check, name, value) ? HTTP2_KEEP : HTTP2_MALFORMED;
    if (has(check, NO_MORE_PSEUDO) || !take_pseudo(check, name, value))
        return HTTP2_MALFORMED;
    return has(check, AUTHORITY_IS_ODD) && IS(name, ":authority") ? HTTP2_DROP : HTTP2_KEEP;
}

bool http2__check_head(struct http2_check *check)
{
    check->seen |= NO_MORE_PSEUDO;
    if (has(check, AUTHORITY_IS_ODD) && !has(check, IS_POST | IS_GRPC))
        return false;
    if (has(check, IS_CONNECT)) {
        check->seen &= ~(uint32_t)CONTENT_LENGTH; /* a tunnel has none */
        check->content_length = 0;
        return has(check, AUTHORITY) && !has(check, SCHEME) && !has(check, PATH);
    }
    return has(check, METHOD | SCHEME | PATH) && (has(check, AUTHORITY) || has(check, HOST)) &&
           (!has(check, IS_HTTP) || has(check, PATH_HAS_ROOT) ||
            has(check, IS_OPTIONS | PATH_IS_STAR));
}

bool http2__check_data(struct http2_check *check, size_t size)
{
    bool fits = !has(check, CONTENT_LENGTH) || size <= check->content_length;
    check->content_length -= size;
    return fits;
}

bool http2__check_end(const struct http2_check *check)
{
    return !has(check, CONTENT_LENGTH) || check->content_length == 0;
}
