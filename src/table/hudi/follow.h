/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * follow.h - a Hudi table as an Iceberg table. Only files in the table's folder for Iceberg's
 * metadata are written, and the fence of an adoption.
 */
#include "table/foreign/format.h"
#include "table/hudi/timeline.h"

/* The property of a table that follows a timeline: the commits that it has. */
#define HUDI_FOLLOWED "hudi-timeline.state"

/* Writes the metadata file of a table to register, with one snapshot. With `adopts` the table does
 * not follow, and Hudi's writers are shut out. ILLEGAL_ARGUMENT: Iceberg would misread it. */
status hudi_import(struct foreign_store *store, bool adopts, struct arena *arena, struct diag *diag,
                   struct str *out_location);

extern const struct format_ops hudi_format;
