/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * link.h - one connection to a broker. It is made when it is needed, agrees on versions, logs in,
 * and is made again after a failure. Nothing here waits, but for the lookup of a name.
 */
#include "io/env/env.h"
#include "io/kafka/kafka.h"
#include "io/net/client/dial.h"
#include "io/net/client/scram.h"

enum kafka_api {
    API_FETCH,
    API_LIST_OFFSETS,
    API_METADATA,
    API_OFFSET_COMMIT,
    API_FIND_COORDINATOR,
    API_SASL_HANDSHAKE,
    API_SASL_AUTHENTICATE,
    API_VERSIONS,
    API_COUNT
};
enum { LINK_HOST_MAX = 256, LINK_ERROR_MAX = 600 };

/* What the links of one client share. */
struct link_setup {
    struct env *env;
    struct dial_tls *tls;
    struct str sasl_mechanism, sasl_user, sasl_password;
    char error[LINK_ERROR_MAX]; /* the last failure */
};

struct link_address {
    char host[LINK_HOST_MAX];
    uint16_t port;
};

enum link_stage {
    LINK_CLOSED,
    LINK_VERSIONS,
    LINK_MECHANISM,
    LINK_CHALLENGE,
    LINK_OUTCOME,
    LINK_READY
};

struct link {
    struct link_setup *setup;
    struct link_address address;
    struct dial *dial;
    enum link_stage stage;
    int16_t versions[API_COUNT]; /* -1: the broker has none that fits */
    struct scram scram;
    uint32_t attempt, failures;
    uint64_t retry_ms;    /* no new connection before */
    uint64_t progress_ms; /* when a request began, or bytes came */
    bool is_waiting;      /* for the answer to the last request; earlier answers are dropped */
    bool has_answer;
    int32_t correlation;
    struct arena arena;
    struct buf out;
    size_t request_at, sent;
    char head[4];
    char *in;
    size_t in_capacity, in_size, received; /* `received` counts the head */
};

static inline uint64_t link_now_ms(const struct link_setup *setup)
{
    return setup->env->ops->monotonic_ns(setup->env) / 1000000;
}

/* The link must not move in memory afterwards. */
void link_init(struct link *link, struct link_setup *setup);
void link_deinit(struct link *link);
/* Closes the connection if it has another address. False: the address is not valid. */
bool link_aim(struct link *link, struct str host, int64_t port);

/* Whether a request can be sent. If not, begins to connect when the time for that has come. */
bool link_is_ready(struct link *link);
/* Begins a request in link->out, and returns its version. link_send ends it. */
int16_t link_begin(struct link *link, enum kafka_api api);
void link_send(struct link *link);
/* Writes and reads what is possible now. True: the link is no longer waiting. */
bool link_step(struct link *link);
/* The answer to the last request, once. Its bytes are valid until the next link_step. */
bool link_take(struct link *link, struct cursor *out);
/* Closes the connection, and notes why. */
TN_PRINTF(2, 3) void link_fail(struct link *link, const char *format, ...);
