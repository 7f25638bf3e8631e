/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sample.h - the metrics of one moment, as payloads of records.
 *
 * A sample has the lines of Prometheus' text, "NAME{LABELS} VALUE", without comments. Of a
 * histogram it keeps sum and count. Changes have a line "INDEX VALUE" for each line of the sample
 * before whose value differs; INDEX counts from 0.
 */
#include "base/buf.h"

/* Appends the lines of a sample to `out`, as far as RECORD_PAYLOAD_MAX allows. */
void sample_from_metrics(struct str metrics, struct buf *out);
/* False: the samples have different series, and `out` is of no use. */
bool sample_changes(struct str before, struct str now, struct buf *out);
/* Takes the next line of a sample or of changes, split at its last blank. */
bool sample_next(struct str *rest, struct str *out_name, struct str *out_value);
