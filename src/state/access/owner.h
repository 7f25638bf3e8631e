/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * owner.h - checks that are made for the owner of work, who is not there.
 *
 * A job, a task, an attached policy and a pipeline make a worker act for a user. They store that
 * user, and the facts that only its request had: its groups and its address. Grants are never
 * stored. They are read again for each check.
 */
#include "state/access/requests.h"
#include "state/jobs/jobs.h"

/*
 * The caller as the owner of new work. It has no user while access control is off, or while the
 * cluster's version allows no owners. `is_lasting`: the work will outlive the caller's token.
 */
status access_owner_of_caller(struct access_context *access, bool is_lasting,
                              struct jobs_owner *out);

typedef status access_check(struct access_context *access, const void *user);
/*
 * Runs a check as if the owner had sent it, also while access control is off. Its memory is
 * freed afterwards. OK if there is no owner. DENIED names the owner, what it lacks
 * and what to do.
 */
status access_as_owner(const struct catalog_context *catalog, const struct jobs_owner *owner,
                       access_check *check, const void *user);

/* A check for access_as_owner: `request` is a struct catalog_request. It gets none of the
 * exceptions that a task or a pipeline gets, unless `access->owned_pipeline` is set. */
status access_check_directly(struct access_context *access, const void *request);
