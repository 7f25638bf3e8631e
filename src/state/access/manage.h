/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage.h - changes of roles and grants, and questions about them. Bodies and answers are those of
 * docs/reference/access-api.md. Each function checks what its caller needs.
 */
#include "state/access/access.h"

/* changes.c. After a failure the caller rewinds the batch. */
status access_change(struct access_context *access, const struct json *body, struct buf *answer);
/* The same, but it refuses what is probably a mistake, unless the body has "as-written".
 * `providers` are the names of the identity providers, with blanks between them. */
status access_change_with_care(struct access_context *access, const struct json *body,
                               struct str providers, struct buf *answer);

/* roles.c; `role` is "role:NAME". */
status access_role_create(struct access_context *access, struct str role);
status access_role_drop(struct access_context *access, struct str role);
status access_role_set_member(struct access_context *access, struct str role, struct str subject,
                              bool is_member);
status access_role_exists(struct access_context *access, struct str role, bool *out);
/* NOT_FOUND: the subject is a role that does not exist, or one of a tenant that the caller does not
 * see. */
status access_role_must_exist(struct access_context *access, struct str subject);
/* Whether the caller may learn that this subject exists: a tenant's users know only its own. */
status access_may_name(struct access_context *access, struct str subject, bool *out);
status access_role_list(struct access_context *access, struct buf *answer);

/* tenants.c; the changes need `own` on the server, which their caller checks. */
status access_tenant_create(struct access_context *access, struct str name);
status access_tenant_drop(struct access_context *access, struct str name);
/* An empty name takes the warehouse from its tenant. */
status access_tenant_set(struct access_context *access, const struct access_object *warehouse,
                         struct str name);
status access_tenant_list(struct access_context *access, struct buf *answer);

/* questions.c */
void access_whoami(const struct access_context *access, struct buf *answer);
status access_list(struct access_context *access, const struct json *body, struct buf *answer);
status access_explain(struct access_context *access, const struct json *body, struct buf *answer);
status access_who_can(struct access_context *access, const struct json *body, struct buf *answer);
