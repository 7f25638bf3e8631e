/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gpu_layout.h - whether a Parquet file suits a reader on a GPU (docs/reference/gpus.md).
 *
 * Such a reader decodes each page with one block of threads, and a row group at a time. So it needs
 * many small pages in large row groups.
 */
#include "table/parquet/offset_index.h"

enum { GPU_PAGE_VALUES_MAX = 20000, GPU_GROUP_ROWS_MIN = 1000000 };
enum gpu_rule { GPU_RULE_PAGES, GPU_RULE_GROUPS, GPU_RULE_CODEC, GPU_RULES };

struct gpu_layout {
    bool breaks[GPU_RULES];
    uint64_t values, pages; /* of the chunks whose pages are known; nulls are no values */
};
static inline bool gpu_layout_fits(const struct gpu_layout *layout)
{
    return !layout->breaks[GPU_RULE_PAGES] && !layout->breaks[GPU_RULE_GROUPS] &&
           !layout->breaks[GPU_RULE_CODEC];
}
/* One row group may hold the rest. */
static inline bool gpu_layout_has_small_groups(uint64_t rows, uint64_t row_groups)
{
    return row_groups > 1 && row_groups - 1 > (rows - (rows > 0)) / GPU_GROUP_ROWS_MIN;
}
/* If the footer does not count the pages, `read` gets the first page header of some columns. It
 * fails like that, or with INVALID or NOMEM. */
status gpu_layout_judge(const struct parquet_file *file, offset_index_read *read, void *context,
                        struct arena *arena, struct diag *diag, struct gpu_layout *out);
