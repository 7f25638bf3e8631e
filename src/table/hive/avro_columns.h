/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * avro_columns.h - the columns of a Hive table that an Avro schema defines.
 */
#include "base/json.h"
#include "table/hive/binary.h"

/* Writes a field with the columns of a record, with the types that Hive's AvroSerDe gives them.
 * INVALID: the schema is damaged or recursive. */
status hive_put_avro_columns(struct buf *out, int id, const struct json *schema,
                             struct arena *arena, struct diag *diag);
