/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tasks.h - the tasks of Delta logs and Hudi timelines, in the queue "catalog".
 *
 *   {"warehouse": "lake", "namespace": ["shop"], "table": "orders"}
 */
#include "server/background/catalog_work.h"

/* Brings a followed table one version ahead, and is made again until the log has no newer one. */
extern const struct catalog_work_kind delta_follow_kind;
/* The same for a Hudi timeline. An adoption also shuts out Hudi's writers, and ends the
 * following. */
extern const struct catalog_work_kind hudi_follow_kind, hudi_adopt_kind;
/* Writes a checkpoint, and deletes what the retention of the log lets go. */
extern const struct catalog_work_kind delta_tidy_kind;
