/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * columns.h - the columns that a metaData action defines.
 */
#include "table/delta/state.h"
#include "table/foreign/mapping.h"

/* From the body of a metaData action, which must outlive the result. ILLEGAL_ARGUMENT, NOMEM. */
status delta_columns_parse(const struct json *metadata, struct arena *arena, struct diag *diag,
                           struct foreign_columns *out);
/* The columns of row tracking. */
struct foreign_hidden delta_hidden_columns(const struct json *configuration);
