/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rewrite.h - a running engine_rewrite, for the files that share it.
 */
#include "table/parquet/parquet.h"
#include "worker/duckdb/inputs.h"
#include "worker/duckdb/order.h"
#include "worker/duckdb/slices.h"

enum {
    REWRITE_SQL_BYTES_MAX = 64 << 20,
    VECTOR_ROWS = 2048 /* a row group has a multiple of so many rows */
};
#define REWRITE_IDENTITY "_tarn_row"

struct rewrite_job {
    struct engine *engine;
    const struct engine_rewrite *rewrite;
    struct arena *arena;
    struct diag *diag;
    struct inputs inputs;
    struct scan scan;
    struct engine_origin *origins;
    struct str codec;
    uint64_t row_group_rows;
    uint64_t row_group_bytes;
    uint64_t page_bytes;           /* for the library */
    bool splits_pages;             /* the library's pages are split for GPUs afterwards */
    uint64_t cut_bytes;            /* the target size for cut.h */
    bool has_identity;             /* written files end with this column, until they are cut */
    struct engine_output *outputs; /* shared with the result */
    size_t output_capacity;
};

/* rewrite_sql.c: writes o0 AS "id",o1 AS …: the columns of a new file. */
void rewrite__names(const struct rewrite_job *job, bool with_identity, struct buf *sql);
/* Sets job->codec. UNSUPPORTED. */
status rewrite__choose_codec(struct rewrite_job *job);
/* Writes TO 'path' and the options of a new file. */
void rewrite__target(const struct rewrite_job *job, struct str path, struct buf *sql);
/* Both are the table's setting, or else the default. */
int rewrite__zstd_level(const struct engine_rewrite *rewrite);
uint64_t rewrite__dictionary_bytes(const struct engine_rewrite *rewrite);
/* Lets the library write a file without rows, and returns its footer. */
status rewrite__model(const struct rewrite_job *job, bool with_identity, struct parquet_file *out);
/* Runs a statement for the first `count` numbers of its first row. */
status rewrite__numbers(const struct rewrite_job *job, struct buf *sql, int64_t *out, size_t count);

/* Consecutive files with the rows of one partition, before they are cut. */
struct rewrite_files {
    const char *paths[SLICES_MAX];
    size_t count;
};
/* rewrite_regroup.c: if the inputs need nothing but larger row groups, writes those without the
 * library. Otherwise out->count is 0. `out` has the paths to use. */
status rewrite__join_groups(const struct rewrite_job *job, struct rewrite_files *out);
/* Writes the library's files again with the small pages that GPUs need. Likewise. */
status rewrite__split_pages(const struct rewrite_job *job, const struct rewrite_files *files,
                            struct rewrite_files *out);

/* What a program's files are held to. */
struct program_work {
    struct rewrite_job *job;
    struct str folder;         /* for its files */
    struct parquet_file model; /* a file of the library without rows, with the identity column */
    const struct order_key *keys;
    size_t key_count;
    bool has_key_column; /* the inputs got one more column, by which it sorts */
};
/* program_request.c: makes the program's inputs, and the JSON that names them. */
status program_request_make(struct program_work *work, struct str *out);
/* program_result.c: all of a rewrite by a program, after the row groups are chosen. */
status program_rewrite(struct rewrite_job *job, struct engine_result *out);
