/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * properties.h - the Iceberg properties that tables from all other formats have.
 */
#include "table/schema/name_mapping.h"

/* The format from which a table was adopted: "hive" or "hudi". */
#define FOREIGN_ADOPTED "adopted-from"
/* Why a followed table lacks commits of its writers. While it has this property, its rows are not
 * served (state/catalog/followed/behind.h). */
#define FOREIGN_BEHIND "behind-its-writers"
/* tarn sets it together with gc.enabled=false when it begins to follow a Delta or Hudi table.
 * Without it, that value is a user's choice (state/catalog/table/table_protection.c). */
#define GC_UNTIL_ADOPTED "gc.disabled-until-adopted"
