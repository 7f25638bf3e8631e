/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * coord_fixture.h - etcd's key space over a store in memory: requests in, answers as text.
 *
 * Texts of answers: "rev 3 count 2: a=1@2,3,2 b=2@3,3,1" are keys with their value, create and mod
 * revision and version; "more" follows a cut answer. A refusal is its text.
 */
#include "state/etcd/coord.h"
#include "state/kv/store.h"

struct coord_fixture {
    struct kv_store *store;
    struct arena arena; /* of answers: until the fixture ends */
    struct diag diag;
    uint64_t index;
    enum coord_error error; /* of the last request */
    struct coord_time time; /* the leader's timer */
    struct prng prng;
};
void fixture_open(struct coord_fixture *fixture);
void fixture_close(struct coord_fixture *fixture);

/* Checks, evaluates and, for a write, applies. */
status fixture_run(struct coord_fixture *fixture, const struct coord_request *request,
                   struct coord_response *out);
/* Removes what compaction left, `rows` at a time; returns the number of steps. */
int fixture_clean(struct coord_fixture *fixture, uint32_t rows);
/* A context over the present state, with a batch if it `writes`. fixture_end applies that. */
struct coord_visit {
    struct kv_snapshot *snapshot;
    struct coord_context context;
};
void fixture_begin(struct coord_fixture *fixture, bool writes, struct coord_visit *out);
void fixture_end(struct coord_fixture *fixture, struct coord_visit *visit);
/* Makes an arena that gives exactly so many bytes, a multiple of 16. */
void fixture_small_arena(struct arena *arena, size_t bytes);
/* Rows in the store. */
uint64_t fixture_rows(const struct coord_fixture *fixture);
/* Runs it and writes the answer as text. */
const char *fixture_text(struct coord_fixture *fixture, const struct coord_request *request);

/* Requests in few words. NULL as an end: the key alone; "+": everything from the key on. */
struct coord_request get_of(const char *key, const char *end);
struct coord_request put_of(const char *key, const char *value);
struct coord_request delete_of(const char *key, const char *end);
struct coord_request compact_of(int64_t revision);
