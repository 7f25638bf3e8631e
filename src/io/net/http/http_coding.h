/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http_coding.h - content codings of answers: the choice for a client (RFC 9110 §12.5.3), and text
 * compressed in units that can be sent again in other answers.
 *
 * A unit does not refer to bytes before it. Units between http_coder_begin and http_coder_end are
 * one member of gzip (RFC 1952), which every decoder reads. With zstd each unit is a frame (RFC
 * 8878 §3). Some clients that accept zstd fail at the second frame (aiohttp 3.13.0), so a client
 * that accepts gzip equally well gets gzip.
 */
#include "base/buf.h"

enum http_coding { CODING_IDENTITY, CODING_GZIP, CODING_ZSTD };
enum {
    CODING_COUNT = CODING_ZSTD + 1,
    /* A smaller answer needs at most three packets with any coding. */
    CODING_BYTES_MIN = 4 << 10
};

/* The coding that an Accept-Encoding header prefers (data NULL: there is none). */
enum http_coding http_coding_choose(struct str accept_encoding);
struct str http_coding_name(enum http_coding coding);

/* Compresses one answer. Between calls it holds little more than the last unit. */
struct http_coder;
status http_coder_open(enum http_coding coding, struct diag *diag, struct http_coder **out);
void http_coder_close(struct http_coder *coder); /* NULL is fine */
/* A unit, borrowed until the next call. NOMEM. */
status http_coder_pack(struct http_coder *coder, struct str text, struct diag *diag,
                       struct str *out_unit);
/* The bytes to be sent for a unit, made by this coder or another one of the same coding. */
struct str http_coder_add(struct http_coder *coder, struct str unit);
/* The bytes before the first unit and after the last one, borrowed. */
struct str http_coder_begin(struct http_coder *coder);
struct str http_coder_end(struct http_coder *coder);
