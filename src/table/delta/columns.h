/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * columns.h - the columns that a metaData action defines.
 */
#include "table/delta/properties.h"
#include "table/delta/state.h"
#include "table/foreign/mapping.h"

#define DELTA_LAST_COLUMN_ID "delta.columnMapping.maxColumnId"
/* "true": some files have other names than the physical ones, so a reader must go by field ids. */
#define DELTA_NEEDS_IDS "tarn.needsFieldIds"

/* The state's metaData must outlive the result. ILLEGAL_ARGUMENT, NOMEM. */
status delta_columns_parse(const struct delta_state *state, struct arena *arena, struct diag *diag,
                           struct foreign_columns *out);
/* The columns of row tracking. */
struct foreign_hidden delta_hidden_columns(const struct json *configuration);
