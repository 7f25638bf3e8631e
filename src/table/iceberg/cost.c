/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cost.c - see cost.h.
 *
 * Prices: one GET and one PUT of Amazon's S3 Standard; Google's and Azure's prices differ by a
 * tenth. One virtual CPU costs 0.048 dollars an hour at all three. Speed: that of decoding and
 * encoding every row, see docs/benchmarks.md.
 */
#include "table/iceberg/cost.h"

#include <stdio.h>

enum { READ = 400, WRITE = 5000, CPU_SECOND = 13333, BYTES_PER_CPU_SECOND = 25 << 20 };

struct cost cost_of_compaction(uint64_t files, uint64_t fewer, uint64_t bytes)
{
    struct cost cost = {.scan_requests = fewer, .scan_saving = fewer * READ};
    cost.cpu_seconds = (bytes + BYTES_PER_CPU_SECOND - 1) / BYTES_PER_CPU_SECOND;
    cost.cost =
        files * READ + (files - u64_min(fewer, files)) * WRITE + cost.cpu_seconds * CPU_SECOND;
    cost.scans = fewer == 0 ? 0 : (cost.cost + cost.scan_saving - 1) / cost.scan_saving;
    return cost;
}

void cost_write_dollars(struct json_writer *w, const char *key, uint64_t billionths)
{
    char text[40];
    (void)snprintf(text, sizeof(text), "%llu.%06llu", (unsigned long long)billionths / 1000000000,
                   (unsigned long long)billionths / 1000 % 1000000);
    jw_key(w, key);
    jw_raw(w, str_from(text));
}
