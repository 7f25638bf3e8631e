/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * types.h - Hive's types of columns, and the way from and to those of other formats.
 */
#include "base/json.h"
#include "table/hive/binary.h"

/* Hive's server looks only at the first word of a type, and so does this. */
bool hive_is_type(struct str type);
/* Writes a field with the columns of an Iceberg schema, as Iceberg's own clients name them. */
void hive_put_iceberg_columns(struct buf *out, int id, const struct json *schema);
/* Writes a column as a field of Spark's schemas, which Delta has too. ILLEGAL_ARGUMENT: Iceberg
 * has no such type. */
status hive_write_spark_field(struct hive_value column, struct buf *out, struct diag *diag);
