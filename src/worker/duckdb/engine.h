/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * engine.h - rewrites Parquet files of an Iceberg table: decodes them, drops deleted rows, sorts,
 * encodes.
 *
 * DuckDB's C library does the work. It is loaded when an engine is opened, so the rest of the
 * program runs without it. The engine reads and writes local files only. It does not use stores,
 * catalogs or manifests. Columns are matched by field-id, never by name, at every depth.
 *
 * An engine runs one call at a time. Any thread may call engine_stop meanwhile.
 */
#include "base/json.h"
#include "table/iceberg/positions.h"
#include "table/iceberg/theta.h"

#define ENGINE_LIBRARY_ADVICE                                                                      \
    "put libduckdb.so of that version into the folder lib beside the program (in a clone, "        \
    "`./dev setup engine` fetches it into build/lib), or name it in TARN_DUCKDB"

struct engine;
struct engine_options {
    /* The library's path. NULL: $TARN_DUCKDB, else lib/libduckdb.so beside the running program or
     * ../lib/tarn/libduckdb.so. */
    const char *library;
    uint32_t threads;       /* 0: one */
    uint64_t memory_bytes;  /* of the process, roughly; other data is spilled; >= 320 MiB */
    const char *scratch;    /* a folder for spilled data; created if missing */
    uint64_t scratch_bytes; /* limit for spilled data */
};
/* NOT_FOUND: the library is missing. UNSUPPORTED: it has another version. */
status engine_open(const struct engine_options *options, struct diag *diag, struct engine **out);
/* Whether engine_open could load its library. A failure says what is wrong, ENGINE_LIBRARY_ADVICE
 * what to do. *out_version is the version that is needed, also after a failure. */
status engine_check_library(struct diag *diag, const char **out_version);
void engine_close(struct engine *engine); /* NULL is allowed */
/* Ends the running call, or else the next one, with CANCELLED. */
void engine_stop(struct engine *engine);

/* Delta's row tracking: a row's id, and the version of its last change. */
enum { ENGINE_TRACKED_ID, ENGINE_TRACKED_VERSION, ENGINE_TRACKED_COUNT };
struct engine_tracked {
    struct str name; /* by which files have the column */
    int32_t field_id;
};

struct engine_input {
    struct str path;
    const struct positions *deleted; /* rows with position deletes or in vectors; NULL: none */
    int64_t sequence_number;         /* of the file's data */
    int64_t first_row_id;            /* -1: not given; only for tables with lineage */
    int64_t tracked[ENGINE_TRACKED_COUNT]; /* of its first row, unless the file says; -1: none */
    /* Values of partition columns, which the file may lack: a JSON object from field-id to
     * single value, as in `initial-default`. data == NULL: none. */
    struct str constants;
};
/* An equality delete file. It deletes rows of inputs with a lower data sequence number. */
struct engine_equality {
    struct str path;
    int64_t sequence_number;
    const int32_t *field_ids;
    size_t field_count;
};

/* A file above the target size is certainly split if it has at least so many rows and the target
 * is not below this minimum. Files are split between row groups, and in the worst case a row
 * group has nearly so many rows. */
enum { ENGINE_ROWS_MIN = 4096, ENGINE_TARGET_BYTES_MIN = 64 << 10 };

/* Splits the rows into files by partition. */
struct engine_parting {
    const int32_t *key_ids; /* the deciding columns: top-level, of simple types */
    size_t key_count;
    /* Returns the number, from 0 on, of the partition for a row with these values. They are
     * Iceberg's single values and borrowed; data == NULL: null. */
    status (*place)(void *context, const struct str *keys, uint32_t *out, struct diag *diag);
    void *context;
};

/* A program that rewrites the rows in the library's place (docs/reference/rewriters.md). */
struct engine_program {
    /* `request` is a JSON object. `out` is the program's answer, in the arena; NULL: none. */
    status (*run)(void *context, struct str request, struct arena *arena, struct diag *diag,
                  const struct json **out);
    void *context;
};

enum engine_order {
    ENGINE_ORDER_KEPT,  /* rows stay in the order of the inputs */
    ENGINE_ORDER_SORT,  /* by `sort_order` */
    ENGINE_ORDER_CURVE, /* along a space-filling curve over the columns `curve_ids` */
};
struct engine_rewrite {
    struct str schema;       /* JSON, the table's current one */
    struct str name_mapping; /* JSON of schema.name-mapping.default, for files without field-ids */
    struct str dropped_keys; /* JSON like a schema's: keys of `equalities` that `schema` lacks */
    const struct engine_input *inputs;
    size_t input_count;
    const struct engine_equality *equalities;
    size_t equality_count;
    enum engine_order order;
    struct str sort_order; /* JSON */
    const int32_t *curve_ids;
    size_t curve_count;
    const uint8_t *curve_stretches; /* as in table/clustering/curve.h; may be NULL */
    bool lineage; /* format version 3: _row_id and _last_updated_sequence_number are written */
    const struct engine_tracked *tracked; /* ENGINE_TRACKED_COUNT columns to write; may be NULL */

    const struct engine_parting *parting; /* no file has rows of two partitions; NULL: only one */

    /* NULL: none. Rows that are split by partition do not go to it, nor those of a table with a
     * column "_tarn_…". */
    const struct engine_program *program;

    /* A file to create for engine_carry, which records where sorted or partitioned rows went. It
     * takes 8 bytes for each row. NULL: no such file. */
    const char *moves;

    const char *folder; /* for the outputs; must exist and be empty */
    bool syncs_early;   /* the outputs stay on this disk and will be synced */
    uint64_t target_size_bytes;
    uint64_t row_group_bytes; /* as stored in the file; 0: 128 MiB. Less when memory is short. */
    /* Row groups do not grow beyond about so many rows, so that readers can skip them. Inputs with
     * larger ones keep their size. 0: no limit. */
    uint64_t skipped_rows;
    bool splits_row_groups; /* Larger ones do not keep their size. */
    struct str codec;       /* as in write.parquet.compression-codec; data == NULL: zstd */
    int32_t codec_level;    /* of zstd; 0: level 1, as in PyArrow */
    /* A column whose distinct values in a row group take more gets no dictionary; 0: 2 MiB. */
    uint64_t dictionary_bytes;
    uint64_t page_bytes; /* before compression; 0: as large as the writer likes */
    uint64_t page_rows;  /* 0: any number. The library takes it as 8 bytes for each row. */
    bool is_for_gpu;     /* the rules of gpu_layout.h go before these sizes */
    /* Inputs that need only larger row groups may keep their columns as they store them, and the
     * pages that fit (regroup_files.h). */
    bool may_keep_pages;
};
struct engine_output {
    struct str path;
    uint64_t rows;
    uint64_t size_bytes;
    size_t place; /* the partition's number, see struct engine_parting */
};
/* Where an input's rows went if rows kept their order. The first live row of the input is row
 * `first_row`, counted through all outputs. The other live rows follow. `dropped` are the rows
 * that were left out (NULL: none). */
struct engine_origin {
    uint64_t first_row;
    const struct positions *dropped;
};
struct engine_result {
    const struct engine_output *outputs; /* none if no live row is left */
    size_t output_count;
    uint64_t rows;                       /* in all outputs */
    const struct engine_origin *origins; /* of each input; NULL for sorted or partitioned rows */
    bool is_encoded_again;               /* the program's files could not be taken as they were */
};
/*
 * Writes the inputs' live rows into new files. After a failure the folder may have incomplete
 * files, which must not be used.
 *
 * UNSUPPORTED: the library cannot write something in the table correctly, and the message names it.
 * The files can then stay as they are, or be joined without decoding. INVALID: an input is damaged.
 * NOMEM, NOSPACE: a budget is too small. CANCELLED. ILLEGAL_ARGUMENT: the program has failed, or
 * its files do not have the inputs' live rows in the order that was asked for.
 */
status engine_rewrite(struct engine *engine, const struct engine_rewrite *rewrite,
                      struct arena *arena, struct diag *diag, struct engine_result *out);

/*
 * Finds the new positions of rows that were deleted while a rewrite sorted them. `deleted` has the
 * deleted rows of each input (NULL: none). Their new positions are added to `out`, counted through
 * all outputs. `moves`: see struct engine_rewrite. If rows kept their order, use struct
 * engine_origin instead.
 */
status engine_carry(const char *moves, const struct positions *const *deleted, size_t input_count,
                    struct positions *out, struct diag *diag);

/*
 * Reads local files of position deletes (format version 2); of `files` only the paths are set.
 * Calls `take` with a file's index for each of its rows, in the file's order, until `take` fails.
 * Many files cost little more than one. INVALID: not such a file.
 */
typedef status engine_take_delete(void *context, size_t file, struct str data_file, uint64_t row,
                                  struct diag *diag);
status engine_read_deletes(struct engine *engine, const struct engine_input *files, size_t count,
                           engine_take_delete *take, void *context, struct diag *diag);

/*
 * Adds the distinct values of the inputs' live rows to sketches. There is one sketch for each
 * column of a simple type, except `unknown`, in the order of the schema. Of `inputs`, only the
 * schema, the name mapping, the files and their deletes are used. Returns the number of rows read.
 * Fails like engine_rewrite.
 */
status engine_distinct(struct engine *engine, const struct engine_rewrite *inputs,
                       struct arena *arena, struct diag *diag, struct theta *sketches,
                       uint64_t *out_rows);
