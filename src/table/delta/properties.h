/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * properties.h - the properties of an Iceberg table that give it a Delta log
 * (docs/reference/delta.md).
 */
#include "base/json.h"
#include "table/foreign/properties.h"

#define DELTA_ENABLED "delta-log.enabled"
#define DELTA_WRITERS "delta-log.writers"
#define DELTA_FOLLOWED "delta-log.state" /* of a followed table: its delta_state */

/* Who writes the table as Delta. The numbers are on disk. */
enum delta_mode {
    DELTA_OFF,
    DELTA_CLOSED,     /* "none": tarn alone writes the log */
    DELTA_BY_CATALOG, /* "catalog": clients commit through tarn */
    DELTA_BY_PATH     /* "path": clients write the log themselves, and tarn follows it */
};
/* `writers` may be empty. False: it is none of the three words. */
bool delta_mode_parse(struct str writers, enum delta_mode *out);
enum delta_mode delta_mode_of(const struct json *properties);

/* Delta's settings that hold a time, such as "interval 7 days". False: it cannot be read. */
bool delta_interval_parse(struct str text, int64_t *out_ms);
/* How long removed files and old commits must stay. `settings` are a table's properties, or the
 * configuration of its log. A time that cannot be read means for ever. */
int64_t delta_file_retention_ms(const struct json *settings);
int64_t delta_log_retention_ms(const struct json *settings);
/* The number of versions from one checkpoint to the next. */
int64_t delta_checkpoint_interval(const struct json *settings);

/* Whether rows must keep their ids when they move to other files. */
#define DELTA_ROW_TRACKING "delta.enableRowTracking"
/* The names of the columns in which files then have these ids, and the rows' versions. */
#define DELTA_ROW_ID_COLUMN "delta.rowTracking.materializedRowIdColumnName"
#define DELTA_ROW_VERSION_COLUMN "delta.rowTracking.materializedRowCommitVersionColumnName"
#define DELTA_MAPPING "delta.columnMapping.mode"
