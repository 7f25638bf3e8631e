/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * copy_guard.h - keeps a folder unused while a worker may still copy files into it.
 *
 * Every file in a Hive table's folder is data, and no fence stops a request to the storage. A
 * worker that was paused could add its copies after the rename, and bring dropped rows back. So
 * nobody else copies into the folder or frees it until that worker has left, or until its
 * credentials have expired.
 *
 * The guard is a delayed task. So it survives a change of leader, and an operator can cancel it.
 * All functions block.
 */
#include "server/background/offload/offload.h"

/* Call it before this attempt of a copy gets keys or may go on. DENIED: another one has the
 * guard. */
status copy_guard_hold(struct offload *offload, const struct jobs_task *copy, struct diag *diag);
/* The attempt with this fence has ended all its requests. */
status copy_guard_release(struct offload *offload, const struct jobs_task *copy, uint64_t fence,
                          struct diag *diag, bool *out_was_held);
/* Waits a few seconds for the folder's guard to go. UNAVAILABLE says what the user can do. */
status copy_guard_await(struct offload *offload, struct str folder, struct diag *diag);
/* Logs that a process has copied into the folder without being entitled any more. */
void copy_guard_warn(struct offload *offload, struct str folder);
