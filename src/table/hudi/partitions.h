/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * partitions.h - Hudi's partition fields as Iceberg's partition spec.
 */
#include "table/foreign/draft.h"
#include "table/hudi/timeline.h"

/* Calls foreign_draft_partition with the fields that Iceberg can express. */
status hudi_partition(struct foreign_draft *draft, const struct hudi_timeline *timeline,
                      bool *out_is_new);
