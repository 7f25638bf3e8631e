/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * settings.h - the settings "delta.*" stand in the log's configuration and in the Iceberg table's
 * properties. The functions here write the updates that keep the properties equal.
 *
 * A list of updates is a buffer in which a comma stands before each update.
 */
#include "table/delta/columns.h"

/* The updates that give a new table its sort order, after its schema and before its snapshot. */
#define FOREIGN_UNSORTED                                                                           \
    ",{\"action\":\"add-sort-order\",\"sort-order\":{\"order-id\":0,\"fields\":[]}},"              \
    "{\"action\":\"set-default-sort-order\",\"sort-order-id\":-1}"

/* `before` is the configuration that the properties had followed; it may be NULL. */
void delta_update_settings(const struct json *configuration, const struct json *before,
                           const struct json *properties, struct buf *updates);
void foreign_update_property(const char *name, struct str value, struct buf *updates);
/* The table's name mapping; NULL: it has none. ILLEGAL_ARGUMENT. */
status foreign_mapping_of(const struct table *table, struct arena *arena, struct diag *diag,
                          const struct json **out);
