/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * memory_store.h - the files of one table in memory, for table/foreign. One thread.
 */
#include "table/foreign/store.h"
#include "table/iceberg/table.h"

#define MEMORY_TABLE "file:///lake/t"

struct memory_store {
    struct foreign_store base;
    struct arena arena;
    struct lake_file *files; /* by location */
    size_t count, capacity;
    /* A Parquet file with one row of the long `id`, whose field id is 1. Every name that ends with
     * ".parquet" outside of the log has these bytes. */
    struct str data_file;
};

void memory_store_init(struct memory_store *store, uint64_t seed);
void memory_store_deinit(struct memory_store *store);
/* data == NULL: there is no such file. */
struct str memory_store_get(const struct memory_store *store, struct str location);
