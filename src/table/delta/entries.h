/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * entries.h - the live entries of an Iceberg manifest, each with its key (paths.h).
 */
#include "table/delta/paths.h"

/* The entry and the key are borrowed during the call. */
typedef status delta_take_file(void *context, const struct data_entry *entry, struct str key);
status delta_each_entry(struct delta_store *store, const struct manifest_file *line,
                        bool with_metrics, delta_take_file *take, void *context, struct diag *diag);
