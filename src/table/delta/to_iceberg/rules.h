/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rules.h - what the commit of a client must keep to, in a table that the catalog manages.
 */
#include "table/delta/to_iceberg/draft.h"

/* draft->state has the commit's definition already. ILLEGAL_ARGUMENT. */
status delta_check_commit(const struct delta_draft *draft, const struct delta_state *before,
                          const struct delta_commit_info *info);
/* After the definition was taken. `before` is Iceberg's schema before it. ILLEGAL_ARGUMENT. */
status delta_check_columns(const struct delta_draft *draft, const struct schema *before);
/* For a dynamic overwrite that removes files. ILLEGAL_ARGUMENT. */
status delta_check_dynamic_overwrite(const struct delta_draft *draft);
