/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rows.h - turns rows, given as JSON objects, into the Parquet files of an Iceberg table.
 *
 * A batch has the rows for one commit. It keeps them in memory as columns, apart for each partition
 * of the table. Its schema begins as the table's, and grows with the rows if that is allowed.
 * Nothing here reads or writes a file.
 */
#include "base/uuid.h"
#include "table/iceberg/data_file.h"
#include "table/iceberg/table.h"
#include "table/iceberg/value.h"

/* A top-level column that is not in the JSON object. It wins over a member of the same name. */
struct rows_extra {
    struct str name;
    struct lake_type type; /* int, long, timestamptz, string or binary */
    bool is_null;
    struct lake_value value;
};
struct rows_input {
    const struct json *row; /* an object */
    /* The row's type, where its format has one: an Iceberg struct whose ids mean nothing. New
     * columns get their types from it. NULL: from the values. Equal types have one address.
     * It also says which texts are base64, unless it has "loose": true. A struct with "union": true
     * stands for the one field that a value has. */
    const struct json *type;
    const struct rows_extra *extras; /* the same names and types for all rows of a batch */
    size_t extra_count;
};

/* What a number counts that stands for a time. */
enum rows_unit {
    ROWS_UNIT_UNSET, /* milliseconds, where they give a probable time */
    ROWS_SECONDS,
    ROWS_MILLISECONDS,
    ROWS_MICROSECONDS,
    ROWS_NANOSECONDS
};

struct rows_options {
    const struct table *metadata; /* the table's; must outlive the batch */
    bool evolves;                 /* fields are added and types widened; else they are refused */
    bool matches_names;           /* as table/schema/field_names.h says; else they match exactly */
    const struct json *key;       /* "id", "customer.id", for rows_key; may be NULL */
    uint64_t file_bytes;          /* a larger partition gets several files */
    bool tells_places;            /* rows_file.numbers is wanted */
    struct allocator *allocator;  /* NULL: the heap */
    enum rows_unit time_unit;
    bool has_base64_decimals; /* rows without a type may have them, as those of Kafka Connect */
};
struct rows_batch;
/* UNSUPPORTED: this table cannot be written, for example by an unknown transform. NOMEM. */
status rows_create(const struct rows_options *options, struct diag *diag, struct rows_batch **out);
void rows_destroy(struct rows_batch *batch); /* may be NULL */

/*
 * Adds a row; nothing of it is borrowed. Rows are numbered from 0 on. INVALID: the row does not fit
 * the table. Then the message names the field and the value, and neither the rows nor the schema
 * have changed. After NOMEM the batch can only be destroyed.
 */
status rows_add(struct rows_batch *batch, const struct rows_input *input, struct diag *diag);
/* As rows_add, but faster, for a row without a type whose JSON text is not parsed; input->row is
 * not used. False: the row was not added, so parse it and call rows_add. That is so for unusual
 * rows, and for those with fewer than three members, which may be envelopes of a row. */
bool rows_add_text(struct rows_batch *batch, struct str text, const struct rows_input *input);
/* Appends lake_value_key of each key column, as rows_add would store it. The row needs no other
 * fields. INVALID: a key column is null or does not fit, or cannot be told from another key. */
status rows_key(struct rows_batch *batch, const struct rows_input *input, struct diag *diag,
                struct buf *out);

/* What the batch does with a top-level field of this name. */
enum rows_column { ROWS_UNKNOWN, ROWS_STORED, ROWS_DROPPED };
enum rows_column rows_column_of(const struct rows_batch *batch, struct str name);
const struct field_names *rows_field_names(const struct rows_batch *batch);
/* Walks over the fields that rows have had, and whose columns were dropped. Begin with 0. */
bool rows_next_left_out(const struct rows_batch *batch, size_t *cursor, struct arena *arena,
                        struct str *out);

struct rows_sizes {
    uint64_t rows;
    uint64_t memory_bytes;
    uint64_t largest_file_bytes; /* an estimate for the largest partition, after compression */
};
/* Costs little. */
struct rows_sizes rows_sizes(const struct rows_batch *batch);

struct rows_file {
    struct data_file entry;   /* complete, with its path below the table's folder for data */
    const struct str *pieces; /* the file's bytes */
    size_t piece_count;
    const uint32_t *numbers; /* the number of the row at each position of the file */
};
struct rows_made {
    const struct rows_file *files;
    size_t file_count;
    struct str schema; /* the grown schema as JSON, with a new schema-id; empty: it is unchanged */
    int32_t last_column_id;
};
/* Ends the batch. `uuid` goes into the names of the files. The result lives as long as the
 * batch. */
status rows_finish(struct rows_batch *batch, struct uuid uuid, struct diag *diag,
                   struct rows_made *out);

/* --- a table for rows (rows_table.c) --- */

struct rows_table {
    struct str name;
    const struct rows_input *samples;
    size_t sample_count;
    const struct json *key;          /* names: required columns, the identifier fields */
    const struct json *partition_by; /* "day(ts)", "bucket(16, id)", "truncate(4, a.b)", "region" */
    const struct json *sort_by;      /* "ts", "id desc" */
    const struct json *properties;   /* these four may be NULL */
};
/* Writes a CreateTableRequest for a table that takes the samples, or most of them where they
 * contradict each other. INVALID: a column that is named is in no sample, or does not fit. */
status rows_table_request(const struct rows_table *table, struct arena *arena, struct diag *diag,
                          struct str *out);
