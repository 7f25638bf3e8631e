/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_stream.h - a call that stays open: one with a stream of messages, one that waits for long,
 * and every call of the JSON gateway. Its type sees structs, whether they travel as gRPC or as
 * JSON.
 *
 * A type works in turns on the loop thread (io/net/http/http_live.h). It may wait for one thing at
 * a time, such as a unary call of its own, and gets no turn meanwhile.
 */
#include "server/api/etcd/etcd_method.h"

#include <pthread.h>

struct etcd_stream;
struct etcd_stream_type {
    size_t size; /* of its state, which begins as zeros */
    void (*turn)(struct etcd_stream *stream);
    void (*close)(struct etcd_stream *stream); /* after the last turn; may be NULL */
    /* It gets turns after `stop` is set, to undo something, and finishes by itself. */
    bool cleans_up;
};

struct etcd_stream {
    struct etcd *etcd;
    const struct etcd_method *method;
    struct http_exchange *exchange; /* its arena lasts as long as the stream */
    void *state;
    /* Valid during a turn. */
    struct arena *arena;
    struct str input; /* what has arrived and was not received yet */
    bool input_ended;
    /* If it has a code, the stream must end: the client has gone, the server stops, and so on. */
    struct grpc_error stop;
    /* Of the last etcd_stream_call; valid until the next one. */
    struct {
        bool is_new; /* it was answered since the last turn */
        enum grpc_code code;
        struct str text; /* of an error, or the message */
    } answer;

    /* Private. */
    const struct etcd_stream_type *type;
    bool is_json;
    bool needs_leader;
    bool has_received;
    bool is_finished;
    bool was_suspended;     /* in this turn */
    struct str json_answer; /* of a unary call */
    pthread_mutex_t lock;   /* for the next two */
    bool is_waiting;
    void (*posted)(struct http_exchange *exchange);
    const struct etcd_method *called;
    struct http_exchange inner;
    struct http_header inner_headers[2];
    struct arena inner_arena;
    struct diag diag; /* large, and last: not zeroed */
};

/* Takes over the exchange. */
void etcd_stream_begin(struct etcd *etcd, const struct etcd_method *method,
                       struct http_exchange *exchange, bool needs_leader);

/* Takes the next request off the input, into the struct of the method's message. It is valid for
 * this turn. False: there is none yet, or it is malformed and `stop` is set. */
bool etcd_stream_receive(struct etcd_stream *stream, void *out);
/* Fills in the header but for its revision, and sends the response. A failure sets `stop`. */
void etcd_stream_send(struct etcd_stream *stream, void *response);
/* The same for another struct, whose table gives the same bytes. `rest`: further fields that are
 * encoded already; only over gRPC. */
void etcd_stream_send_as(struct etcd_stream *stream, const struct wire_message *message,
                         void *response, struct str rest);
bool etcd_stream_has_room(struct etcd_stream *stream);
/* Asks for a turn. Any thread, but not after the type's `close`. */
void etcd_stream_wake(struct etcd_stream *stream);
/* This is the last turn. The text is copied. */
void etcd_stream_finish(struct etcd_stream *stream, enum grpc_code code, struct str text);
/* The same for a failure of status.def, with the message in stream->diag. */
void etcd_stream_fail(struct etcd_stream *stream, status result);

/* No turn comes until etcd_stream_resume is called, once, by any thread. */
void etcd_stream_suspend(struct etcd_stream *stream);
void etcd_stream_resume(struct etcd_stream *stream);
/* Whether this turn has suspended or finished the stream. */
static inline bool etcd_stream_is_busy(const struct etcd_stream *stream)
{
    return stream->is_finished || stream->was_suspended;
}
/* Makes a unary call as the stream's client, with its privileges. The next turn has the answer. */
void etcd_stream_call(struct etcd_stream *stream, const struct etcd_method *method,
                      const void *request);
/* Decodes that answer, for this turn. False: it is an error, or `stop` is set. */
bool etcd_stream_answer(struct etcd_stream *stream, void *out_response);
