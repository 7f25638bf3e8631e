/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * jobs_fixture.h - the scheduler's rules over a store in memory: each call is one log entry.
 */
#include "state/jobs/jobs.h"
#include "state/kv/store.h"

struct jobs_fixture {
    struct kv_store *store;
    struct arena arena; /* of answers: until the fixture ends, or fixture_forget */
    struct diag diag;
    uint64_t index;
    uint64_t now_ms;
    bool has_no_zones;
    struct kv_snapshot *snapshot; /* while an entry is made */
};
void fixture_open(struct jobs_fixture *fixture);
void fixture_close(struct jobs_fixture *fixture);
/* Frees what answers were made of. */
void fixture_forget(struct jobs_fixture *fixture);

/* Between these two a call of jobs.h is made with the context; then it is applied, or forgotten. */
struct jobs_context fixture_begin(struct jobs_fixture *fixture);
status fixture_end(struct jobs_fixture *fixture, struct jobs_context *context, status result);

/* In few words; all assert that it works unless they return a status. */
uint64_t fixture_submit(struct jobs_fixture *fixture, const char *work);
void fixture_define(struct jobs_fixture *fixture, const char *definition);
/* A worker with 1,000 of each resource, or as the text says. */
uint64_t fixture_register(struct jobs_fixture *fixture, const char *name, const char *text);
/* "4 7": the ids of tasks that the worker was given. */
const char *fixture_claim(struct jobs_fixture *fixture, const char *worker, uint64_t session,
                          size_t max);
status fixture_complete(struct jobs_fixture *fixture, uint64_t task, uint64_t fence);
status fixture_fail(struct jobs_fixture *fixture, uint64_t task, enum jobs_failure failure);
/* Ticks until nothing more is due. */
void fixture_tick(struct jobs_fixture *fixture);
struct jobs_task fixture_task(struct jobs_fixture *fixture, uint64_t id);
/* "running 2": state and attempts. */
const char *fixture_state(struct jobs_fixture *fixture, uint64_t id);

/* The invariants of jobs_internal.h, over all rows. */
void fixture_check(struct jobs_fixture *fixture);
