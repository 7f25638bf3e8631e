/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * foreign.h - a draft of a Hudi or Hive table.
 *
 * Such tables are Parquet files without field ids under a schema of Spark's, as Delta's are. So
 * they get their ids, name mapping, checks of footers and manifests in the same way.
 */
#include "table/delta/to_iceberg/snapshot.h"

/* The property of a table that was adopted: "hive" or "hudi". */
#define FOREIGN_ADOPTED "adopted-from"

/* Begins a table in the store's location. draft->foreign is set. */
status foreign_create(struct delta_draft *draft);
/* `schema` is Spark's JSON, `partitions` an array of names. *out_is_new: as delta__define. */
status foreign_define(struct delta_draft *draft, struct str schema, struct str partitions,
                      bool *out_is_new);
/* `key` is the path below the table's folder. `values` are those of the partition columns, as texts
 * by their names; it may be NULL. */
status foreign_add(struct foreign_snapshot *snapshot, struct str key, uint64_t size_bytes,
                   const struct json *values);
