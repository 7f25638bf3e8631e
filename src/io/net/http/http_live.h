/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http_live.h - an exchange that stays open: its handler sends messages when it has some, and over
 * HTTP/2 it also receives them one by one.
 *
 * The handler works in turns, on the exchange's loop thread. It gets one after http_live_begin,
 * when input has arrived, when the client has room again, when the client has gone, after
 * http_live_wake, and at least once a second. All functions but these two may be called in a turn
 * only. Instead of http_respond the handler calls http_live_end, exactly once, also if the client
 * has gone (http_exchange_is_abandoned).
 *
 * No time limit applies to a silent exchange or to a slow reader. TCP's probes find dead clients.
 */
#include "io/net/http/http.h"

/* Loop thread. NULL: no memory, or a local exchange; the handler must then answer as usual. */
struct http_live *http_live_begin(struct http_exchange *exchange, void (*turn)(void *context),
                                  void *context);
/* Asks for a turn. Any thread; the call must have returned before http_live_end is called. */
void http_live_wake(struct http_live *live);

/* The bytes of the request that were not consumed; borrowed for the turn. Over HTTP/1.1 the
 * request is complete from the start. */
struct str http_live_input(struct http_live *live, bool *out_ended);
void http_live_consume(struct http_live *live, size_t size);

/* Begins an answer with status 200. The text is static. Does nothing the second time. */
void http_live_open(struct http_live *live, struct str content_type);
bool http_live_is_open(const struct http_live *live);
/* Adds a message of `size` bytes to the open answer, which the caller then writes. HTTP/1.1 sends
 * it as one chunk. NULL: no memory. */
char *http_live_reserve(struct http_live *live, size_t size);
/* False: enough is waiting for the client. It is not an error to send more. */
bool http_live_has_room(struct http_live *live);
/* From now on so many bytes more than usual may wait. */
void http_live_add_room(struct http_live *live, size_t bytes);
/* Whether the server stops, and waits for this exchange to end. */
bool http_live_must_end(const struct http_live *live);
/* Of an open answer only the trailers of `response` are sent; otherwise it is the whole answer. */
void http_live_end(struct http_live *live, const struct http_response *response);
