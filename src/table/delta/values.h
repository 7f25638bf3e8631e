/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * values.h - the partition values and statistics of an add action.
 */
#include "table/delta/columns.h"

/* Writes `partitionValues` for an Iceberg file. ILLEGAL_ARGUMENT: Delta cannot say them. */
status delta_partition_write(const struct foreign_columns *columns, const struct spec *spec,
                             const struct data_file *file, struct diag *diag, struct buf *out);
/* Writes the JSON of `stats`, with only those bounds that are safe for Delta's readers. */
void delta_stats_write(const struct foreign_columns *columns, const struct data_file *file,
                       bool has_vector, struct buf *out);
/* ILLEGAL_ARGUMENT: the file's bounds do not show that it fits the columns byte and short. */
status delta_check_narrow(const struct foreign_column *parent, const struct data_file *file,
                          struct diag *diag);
/* Whether a bound in the JSON of `stats` is a time before 1900. */
bool delta_stats_have_old_times(struct str stats);
