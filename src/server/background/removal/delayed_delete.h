/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * delayed_delete.h - deletes manifest lists that a commit did not use, after a delay. They do no
 * harm if they stay: when the process ends, the files that are left stay as orphans.
 */
#include "server/background/removal/gate.h"

struct delayed_delete;
/* Starts the thread. The arguments must stay valid until delayed_delete_close. */
status delayed_delete_open(struct env *env, struct gate *gate, struct log *log, struct diag *diag,
                           struct delayed_delete **out);
/* NULL is fine. */
void delayed_delete_close(struct delayed_delete *delayed);
/* Copies the canonical location of a list of this table. Any thread, quick. */
void delayed_delete_add(struct delayed_delete *delayed, uint32_t warehouse, uint64_t table,
                        struct str location, uint64_t delay_ns);
