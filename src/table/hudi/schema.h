/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * schema.h - the Avro schema of a Hudi table as a schema of Spark's.
 */
#include "base/json.h"

/* Every column may be null, and Hudi's own columns are left out. In the arena. ILLEGAL_ARGUMENT:
 * Iceberg lacks a type. */
status hudi_schema_convert(struct str avro, struct arena *arena, struct diag *diag,
                           struct str *out);
