/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * mapping.h - renames, drops and flattens the fields of a row, and those of its type.
 *
 * A rule names a field by its path in the message. A path leads through a list to each of its
 * elements. All failures are INVALID or NOMEM.
 */
#include "state/pipelines/definition.h"
#include "worker/decode/row_text.h"

/* `text` must be empty, and the result is in `arena`. With `is_key` no field may get lost, because
 * different keys would then be equal. */
status mapping_row(const struct pipeline_definition *definition, const struct json *row,
                   bool is_key, struct row_text *text, struct arena *arena,
                   const struct json **out);
/* Writes the Iceberg struct of the rows that mapping_row makes of rows with this type. */
status mapping_type(const struct pipeline_definition *definition, const struct json *type,
                    struct row_text *text);
/* Writes a row or a key without its dropped fields. All other fields keep their names and places,
 * so that mapping_row can follow later, also with other rules. INVALID: it is not certain where a
 * dropped value is. */
status mapping_clean(const struct pipeline_definition *definition, const struct json *row,
                     bool is_key, struct row_text *text);
