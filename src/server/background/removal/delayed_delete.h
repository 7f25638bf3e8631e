/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * delayed_delete.h - deletes files that are no longer needed, after a delay. It is meant for small
 * files that do no harm if they stay: when the process ends, the files that are left stay as
 * orphans.
 */
#include "base/log.h"
#include "io/env/env.h"
#include "io/object_store/object.h"

struct delayed_delete;
/* Starts the thread. The arguments must stay valid until delayed_delete_close. */
status delayed_delete_open(struct env *env, struct log *log, struct diag *diag,
                           struct delayed_delete **out);
/* NULL is fine. */
void delayed_delete_close(struct delayed_delete *delayed);
/* Copies the location; the store must outlive the thread. Any thread, quick. */
void delayed_delete_add(struct delayed_delete *delayed, struct object_store *store,
                        struct str location, uint64_t delay_ns);
