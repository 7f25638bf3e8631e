/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * prices.h - the price sheet: the one that tarn brings, or the one that an operator has stored.
 */
#include "state/usage/meters.h"

#define USAGE_GIB ((double)(1 << 30))
enum { USAGE_MONTH_DAYS = 30, PRICES_BYTES_MAX = 16 << 10 };

struct class_prices {
    double gib_month;
    double read_gib;    /* the fee for reading */
    double move_1000;   /* files into this class */
    double least_bytes; /* smaller files are billed as this size */
    double least_days;  /* billed in any case */
};
struct store_prices {
    double reads_1000, writes_1000;
    struct class_prices classes[USAGE_CLASSES];
};
enum { PRICES_STORES = 4 }; /* folders, S3, Google's and Azure's storage */
struct prices {
    struct str date;
    struct str currency;
    double cpu_hour, gpu_hour, node_hour, disk_gib_month;
    double scanned_tib; /* what an engine costs for the bytes that its queries read */
    struct store_prices stores[PRICES_STORES];
};

/* INVALID names the member that is missing, unknown or wrong. `out` borrows from the sheet. */
status prices_parse(const struct json *sheet, struct diag *diag, struct prices *out);
/* The sheet in use, in the arena. */
status prices_sheet(struct catalog_context *context, const struct json **out);
status prices_get(struct catalog_context *context, struct prices *out);
status prices_default(struct arena *arena, struct diag *diag, struct prices *out);
/* NULL: back to tarn's own. INVALID, UNSUPPORTED. */
status prices_put(struct catalog_context *context, const struct json *sheet);

/* "file", "s3", "gcs" or "azure". */
const char *prices_store_name(struct str location);
const struct store_prices *prices_of_store(const struct prices *prices, struct str location);

/* As a JSON number without an exponent. */
void prices_write_money(struct json_writer *w, const char *key, double money);
