/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * work.h - which privileges the effect of a task or a pipeline needs, and who may see jobs and
 * tasks, or work on them. docs/reference/jobs.md has the rules for users.
 */
#include "state/access/owner.h"
#include "state/pipelines/pipelines.h"

/* Whether tarn defines what tasks of this kind do to a table. */
bool access_work_is_builtin(struct str kind);
/* Words for the audit record. Empty: tarn does not know the effect. */
struct str access_effect_of_work(const struct jobs_work *work);
struct str access_effect_of_request(const struct catalog_request *request);
/* What work of a built-in kind needs on its table: each privilege of the set. */
uint32_t access_work_needs(struct str kind, const struct json *input);
/* The table, namespace or warehouse that the input names. Only the warehouse must exist. INVALID,
 * NO_SUCH_WAREHOUSE. */
status access_work_scope(struct access_context *access, const struct jobs_work *work,
                         struct access_object *out);

/* --- checks, also for access_as_owner --- */

/* The caller could have the effect of this struct jobs_work. */
status access_check_work(struct access_context *access, const void *work);
/* The same for a struct jobs_definition. */
status access_check_job(struct access_context *access, const void *definition);
/* The caller may know the table that the input of this struct jobs_work names. */
status access_check_sight(struct access_context *access, const void *work);
struct access_pipeline {
    const struct catalog_warehouse *warehouse;
    const struct pipeline_definition *definition;
};
/* The caller could write to the tables that this struct access_pipeline names. Tables that only
 * the messages name are checked at their commits. */
status access_check_pipeline(struct access_context *access, const void *pipeline);

/* --- whose it is --- */

/* The tenant whose names the caller uses (state/jobs/names.h); empty: none. */
status access_work_tenant(struct access_context *access, struct str *out);
/* Whether the caller may handle the jobs, tasks and workers of a tenant, or of none. */
status access_reaches_tenant(struct access_context *access, struct str tenant, bool *out);
/* Whether it has `maintain` on all tables of a tenant; of none: on all tables. */
status access_maintains_all(struct access_context *access, struct str tenant, bool *out);
/* Whether the caller may work on a task. `set`: one of these is needed on the table of a built-in
 * kind. */
status access_admits_task(struct access_context *access, const struct jobs_task *task, uint32_t set,
                          bool *out);
status access_shows_task(struct access_context *access, const struct jobs_task *task, bool *out);
status access_shows_job(struct access_context *access, const struct jobs_definition *definition,
                        bool *out);
