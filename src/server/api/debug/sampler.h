/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sampler.h - a thread that takes the node's status and metrics. It raises the conditions that they
 * show, and gives all to the recorder.
 */
#include "server/api/admin/admin.h"
#include "server/recorder/recorder.h"

struct sampler;
/* `admin` and `recorder` are kept; the second may be NULL. NOMEM. */
status sampler_open(const struct admin *admin, struct recorder *recorder, struct diag *diag,
                    struct sampler **out);
void sampler_close(struct sampler *sampler); /* may be NULL */
/* Takes a sample now, unless one is being taken or was taken a moment ago. Any thread. */
void sampler_take(struct sampler *sampler);
