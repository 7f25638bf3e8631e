/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * statistics.h - the statistics of a column, as Thrift's ColumnStatisticsObj has them.
 */
#include "table/hive/binary.h"

enum { STATISTICS_SUBJECT = 1, STATISTICS_COLUMNS, STATISTICS_ENGINE = 4 };
enum {
    SUBJECT_IS_TABLE = 1,
    SUBJECT_DATABASE,
    SUBJECT_TABLE,
    SUBJECT_PARTITION,
    SUBJECT_ANALYZED,
    SUBJECT_CATALOG
};
enum { COLUMN_FIGURES = 3 }; /* after COLUMN_NAME and COLUMN_TYPE */

/* Writes the fields and the end of the statistics of two sets of rows together. The number of
 * distinct values is the larger of the two, and sketches are left out. If the types differ, the
 * result is `newer`. */
void hive_statistics_merge(struct buf *out, struct hive_value older, struct hive_value newer);
