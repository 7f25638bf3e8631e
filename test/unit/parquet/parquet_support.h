/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * parquet_support.h - files of test/fixtures/parquet.
 */
#include "table/parquet/parquet.h"

/* A whole file; free() its data. */
struct str fixture(const char *name);
/* Opens a whole file's footer; the test fails when that fails. */
struct parquet_file opened(struct arena *arena, struct str bytes);
/* Visits each name of the folder that ends so; how many there were. */
size_t fixtures(struct str ending, void (*visit)(const char *name));
