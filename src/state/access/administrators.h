/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * administrators.h - whether the cluster has an administrator, and that it keeps one.
 */
#include "state/access/access.h"

/* Whether some subject was given `grant` or `own` on the server. That is not so before `tarn auth
 * init`, even if etcd's `auth enable` has turned access control on. */
status access_is_administered(struct kv_reader *view, struct arena *arena, struct diag *diag,
                              bool *out);

/* Around a change of grants, roles or tokens. The second function fails with INVALID if the change
 * has left nobody who can log in and grant on the server. The caller then rewinds the batch. */
struct administrators {
    bool must_remain;
};
status access__administrators_before(struct access_context *access, struct administrators *out);
status access__administrators_after(struct access_context *access, struct administrators before);
