/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fake_http.h - a small HTTP server in this process, for mocks of object stores: a thread for
 * each connection, answers that are lost, cut, stalled or sent drop by drop.
 */
#include "io/cloud/sigv4.h"

#include <pthread.h>
#include <stdatomic.h>

enum { FAKE_HEADERS_MAX = 32 };

/* What goes wrong, on demand. */
enum fake_fault {
    FAULT_NONE,
    FAULT_SLOW_DOWN,   /* 503, nothing done */
    FAULT_INTERNAL,    /* 500, nothing done */
    FAULT_CONFLICT,    /* 409 ConditionalRequestConflict, nothing done */
    FAULT_DROP,        /* the connection ends before anything is done */
    FAULT_LOST_ANSWER, /* done, but the connection ends without an answer */
    FAULT_BUSY_DONE,   /* done, but the answer is 503 */
    FAULT_CUT_BODY,    /* half of an answer's body */
    FAULT_STALL,       /* half of an answer's body, then silence */
    FAULT_REDIRECT,    /* 307 to another place */
    FAULT_REGION,      /* 301: the bucket is in another region */
    FAULT_DENIED,      /* 403, with the secret in its message */
    FAULT_REFUSED,     /* 400, as it always will be */
    FAULT_TIMEOUT,     /* 400, but only this time */
    FAULT_SLOWLY,      /* done, and told after two seconds of white space */
    FAULT_OK_BUT,      /* 200 with an error in the body */
    FAULT_DAMAGE_IN,   /* a byte of the request's body changes on the way */
    FAULT_DAMAGE_OUT,  /* a byte of the answer's body changes on the way */
    FAULT_UNKNOWN,     /* 501 */
    FAULT_COUNT
};

struct fake_faults {
    char method[8]; /* empty: any */
    enum fake_fault fault;
    int skip;
    int left;
};

struct fake_http;
struct request {
    struct fake_http *http;
    struct arena arena; /* of this request */
    struct str method;
    struct str path; /* as it came */
    struct str query;
    struct str key; /* decoded, behind "/bucket/"; of the bucket "second", with "second/" */
    struct sigv4_header headers[FAKE_HEADERS_MAX];
    size_t header_count;
    struct str body;
    bool is_copy;
};

enum fake_way {
    ANSWER_WHOLE,
    ANSWER_NONE,    /* the connection ends */
    ANSWER_CUT,     /* half of the body, then the end */
    ANSWER_STALLED, /* half of the body, then silence */
    ANSWER_DAMAGED, /* with another byte in the body */
    ANSWER_SLOWLY   /* two seconds of white space, then the body */
};
struct answer {
    int code;
    struct str headers; /* lines with CRLF */
    struct str body;
    size_t told_size; /* of HEAD */
    enum fake_way way;
};

struct fake_http {
    /* Called by many threads at once. */
    struct answer (*serve)(struct request *request);
    int listener;
    unsigned port; /* of 127.0.0.1 */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t idle;
    int connections;
    atomic_bool stop;
};
/* `serve` is set, the rest zeroed. */
void fake_http_start(struct fake_http *http);
void fake_http_stop(struct fake_http *http);

/* Case-insensitive; empty when absent. */
struct str fake_header(const struct request *request, const char *name);
/* Decoded; data == NULL: absent. */
struct str fake_parameter(struct request *request, const char *name);

/* The key for a decoded path, as in struct request. */
struct str fake_key(struct str path);
/* Cuts the body to a range such as "bytes=4-7". False: it begins behind the end. */
bool fake_cut(struct request *request, struct str range, struct answer *answer);

/* The next `count` requests of that method (NULL: any) have the fault, after `skip` without. */
struct fake_faults fake_faults(const char *method, enum fake_fault fault, int skip, int count);
/* That of this request, whose body it may damage. */
enum fake_fault fake_fault_next(struct fake_faults *faults, struct request *request);
enum fake_way fake_way_of(enum fake_fault fault);
/* The service's refusal for a fault, before anything is done; NULL: none. */
const char *fake_refusal(enum fake_fault fault, int *out_code);
