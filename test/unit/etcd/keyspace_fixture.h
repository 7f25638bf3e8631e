/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * keyspace_fixture.h - etcd's key space over a store in memory: requests in, answers as text.
 *
 * Texts of answers: "rev 3 count 2: a=1@2,3,2 b=2@3,3,1" are keys with their value, create and mod
 * revision and version; "more" follows a cut answer. A refusal is its text.
 */
#include "state/etcd/keyspace.h"
#include "state/kv/store.h"

struct keyspace_fixture {
    struct kv_store *store;
    struct arena arena; /* of answers: until the fixture ends */
    struct diag diag;
    uint64_t index;
    enum keyspace_error error; /* of the last request */
    struct keyspace_time time; /* the leader's timer */
    struct prng prng;
};
void fixture_open(struct keyspace_fixture *fixture);
void fixture_close(struct keyspace_fixture *fixture);

/* Checks, evaluates and, for a write, applies. */
status fixture_run(struct keyspace_fixture *fixture, const struct keyspace_request *request,
                   struct keyspace_response *out);
/* Removes what compaction left, `rows` at a time; returns the number of steps. */
int fixture_clean(struct keyspace_fixture *fixture, uint32_t rows);
/* A context over the present state, with a batch if it `writes`. fixture_end applies that. */
struct keyspace_visit {
    struct kv_snapshot *snapshot;
    struct keyspace_context context;
};
void fixture_begin(struct keyspace_fixture *fixture, bool writes, struct keyspace_visit *out);
void fixture_end(struct keyspace_fixture *fixture, struct keyspace_visit *visit);
/* Makes an arena that gives exactly so many bytes, a multiple of 16. */
void fixture_small_arena(struct arena *arena, size_t bytes);
/* Rows in the store. */
uint64_t fixture_rows(const struct keyspace_fixture *fixture);
/* Runs it and writes the answer as text. */
const char *fixture_text(struct keyspace_fixture *fixture, const struct keyspace_request *request);

/* Requests in few words. NULL as an end: the key alone; "+": everything from the key on. */
struct keyspace_request get_of(const char *key, const char *end);
struct keyspace_request put_of(const char *key, const char *value);
struct keyspace_request delete_of(const char *key, const char *end);
struct keyspace_request compact_of(int64_t revision);
