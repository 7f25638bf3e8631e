/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * settings.h - the settings "delta.*" stand in the log's configuration and in the Iceberg table's
 * properties. The functions here write the updates that keep the properties equal.
 */
#include "table/delta/columns.h"
#include "table/foreign/draft.h"

/* `before` is the configuration that the properties had followed; it may be NULL. */
void delta_update_settings(const struct json *configuration, const struct json *before,
                           const struct json *properties, struct buf *updates);
