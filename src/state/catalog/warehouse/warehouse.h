/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * warehouse.h - rows of warehouses, for the files that change them (warehouse.c,
 * warehouse_change.c).
 */
#include "state/catalog/administration.h"
#include "state/catalog/rows.h"

status warehouse__find(struct catalog_context *context, struct str name,
                       struct catalog_warehouse *out, bool *out_found);
status warehouse__write(struct catalog_context *context, const struct catalog_warehouse *warehouse);
/* Gives a new warehouse its id. */
status warehouse__begin(struct catalog_context *context, struct catalog_warehouse *warehouse);
/* ILLEGAL_ARGUMENT: the name cannot be used in URLs. */
status warehouse__check_name(struct catalog_context *context, struct str name);
/*
 * Gives the warehouse a location. The location must be canonical, must not overlap that of another
 * warehouse, and cannot change while the warehouse holds something. Id 0: the warehouse is being
 * created.
 */
status warehouse__move(struct catalog_context *context, struct catalog_warehouse *warehouse,
                       struct str location);
/* What the warehouse still holds, in words; NULL: nothing that keeps it from being removed. */
status warehouse__holds(struct catalog_context *context, uint32_t id, const char **out_what);
