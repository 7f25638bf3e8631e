/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * parsed_table.h - a `struct table` from metadata that a test has written.
 */
#include "table/iceberg/table.h"

static inline const struct table *parsed_table(struct arena *arena, const struct json *metadata)
{
    const struct table *table = NULL;
    ASSERT(is_ok(table_parse(metadata, arena, NULL, &table)));
    return table;
}
