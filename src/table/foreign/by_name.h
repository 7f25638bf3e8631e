/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * by_name.h - where the readers of a Hive or Hudi table find other fields in a file than a name
 * mapping does.
 */
#include "table/foreign/columns.h"

struct foreign_mismatch {
    struct str field;
    const char *why; /* continues a sentence about the field; NULL: all readers agree */
};
/* Compares the fields of one struct, without those further inside. NOMEM. */
status foreign_match_fields(const struct foreign_columns *columns,
                            const struct foreign_column *parent, const struct parquet_node *node,
                            struct arena *arena, struct diag *diag, struct foreign_mismatch *out);
