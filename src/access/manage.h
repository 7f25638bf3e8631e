/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage.h - changes of roles and grants, and questions about them. Bodies and answers are those of
 * docs/access-api.md. Each function checks what its caller needs.
 */
#include "access/access.h"

/* changes.c. After a failure the caller rewinds the batch. */
status access_change(struct access_context *access, const struct json *body, struct buf *answer);

/* roles.c; `role` is "role:NAME". */
status access_role_create(struct access_context *access, struct str role);
status access_role_drop(struct access_context *access, struct str role);
status access_role_set_member(struct access_context *access, struct str role, struct str subject,
                              bool is_member);
/* NOT_FOUND: the subject is a role that does not exist, or one of a tenant that the caller does not
 * see. */
status access_role_must_exist(struct access_context *access, struct str subject);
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
