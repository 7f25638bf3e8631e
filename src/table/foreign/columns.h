/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * columns.h - the columns of a foreign table, with their Iceberg types and field ids.
 *
 * Its readers find a column in a file by its physical name, Iceberg by its id. A table in both
 * formats is right only while both ways lead to the same values. So a physical name keeps its id
 * for ever. Iceberg's name mapping records these pairs, also those of dropped columns.
 */
#include "table/foreign/store.h"

enum { FOREIGN_DEPTH_MAX = 30, FOREIGN_COLUMNS_MAX = 100000 };
/* Higher ids are for the columns of files that the table does not have. */
enum { FOREIGN_ID_MAX = 2147000000 };
/* With column mapping, Spark gives ids to a file's fields, but not to what is in lists and maps. */
#define FOREIGN_MISSING_IDS "tarn.allowMissingFieldIds"

#define FOREIGN_LENGTHS "__CHAR_VARCHAR_TYPE_STRING"
/* After the name of a time's type, this ending sets `is_in_millis`. */
#define FOREIGN_IN_MILLIS " in ms"

struct foreign_column {
    struct str name, physical; /* "element", "key" and "value" in lists and maps */
    struct lake_type type;     /* Iceberg's */
    struct str spark_type;     /* of a leaf: "short" */
    bool is_nullable, is_partition;
    int32_t given_id;    /* that column mapping gives it; 0: none */
    uint32_t max_length; /* of a char or varchar, in characters; 0: no limit */
    bool is_padded;      /* a char: Spark adds blanks up to `max_length` when it reads */
    bool is_in_millis;   /* Hudi's readers take a time as milliseconds, whatever its file says. */
    bool has_default;    /* other than NULL, for rows that are written without a value */
    const struct json *metadata; /* of a struct's field */
    struct foreign_column *children;
    size_t child_count;
    const struct json *fields; /* of a struct, with the void ones */
    /* Set by foreign_columns_bind. */
    int32_t id;
    const struct json *names;     /* the name mapping of its children, before this schema */
    const struct json *spellings; /* its own names in that mapping */
};
struct foreign_columns {
    struct foreign_column root;
    bool is_mapped, is_mapped_by_id;
    bool allows_missing_ids;
    bool will_be_rewritten;   /* Only a compaction is going to read the files. */
    bool is_hive_style;       /* of a Hudi or Hive table, whose files spell names in any case */
    bool is_read_by_position; /* by some of its readers, while others use the names */
    bool has_variant;         /* It needs format version 3. */
    bool has_void; /* PyIceberg opens a file with such a column only in format version 3. */
    bool has_lengths, has_defaults, has_millis;
    int32_t last_given_id; /* by column mapping, also to columns that were dropped */
    const struct foreign_column **partitions; /* in the order of partitionColumns */
    size_t partition_count;
    struct str schema; /* These two are what was parsed. */
    const struct json *partition_names;
    struct str rule; /* a constraint that tarn cannot check, in words; empty: there is none */
};

/* `columns` is zero, except for the flags from `is_mapped` to `is_read_by_position`. `schema` is
 * Spark's JSON, and `partitions` is an array of names or NULL. ILLEGAL_ARGUMENT, NOMEM. */
status foreign_columns_parse(struct foreign_columns *columns, struct str schema,
                             const struct json *partitions, struct arena *arena, struct diag *diag);
/* `hint` is where the child is likely to be. NULL: there is none. */
const struct foreign_column *foreign_child_named(const struct foreign_column *parent,
                                                 struct str physical, size_t hint);
const struct foreign_column *foreign_child_with_id(const struct foreign_column *parent, int32_t id,
                                                   size_t hint);
/* Such a field holds only NULL, and is left out, because DuckDB cannot open Iceberg's "unknown". */
static inline bool foreign_is_void(const struct json *field)
{
    return str_is(json_text(field, "type"), "void");
}
bool foreign_is_lower_case(struct str name);
/* How many blanks Spark appends to this value of the column. */
size_t foreign_missing_blanks(const struct foreign_column *column, struct str value);
/* The name of a leaf's type in Iceberg's schemas, as a JSON string. */
void foreign_write_iceberg_type(struct lake_type type, struct buf *out);

/* --- column_ids.c --- */

struct foreign_binding {
    const struct schema *schema; /* Iceberg's current one; NULL: the table is new */
    const struct json *mapping;  /* its name mapping; may be NULL */
    int32_t last_column_id;      /* rises with new columns */
    bool has_given_ids; /* Column mapping has its ids from `schema`, so they overrule the names. */
    bool has_other_ids; /* the failure: column mapping contradicts the known ids */
};
/* Gives each column its id. ILLEGAL_ARGUMENT, NOMEM. */
status foreign_columns_bind(struct foreign_columns *columns, struct foreign_binding *binding,
                            struct allocator *allocator, struct diag *diag);
/* Writes Iceberg's schema. It keeps the identifier fields of `before`, which may be NULL, if it
 * still has them. */
void foreign_write_iceberg_schema(const struct foreign_columns *columns, const struct json *before,
                                  struct buf *out);

/* --- partition_values.c --- */

/* Reads an object of texts into one datum for each partition column, without their ids. Texts are
 * copied into the arena. An instant that names no zone is in `zone`, and is refused if that is
 * NULL. ILLEGAL_ARGUMENT, NOMEM. */
status foreign_partition_read(const struct foreign_columns *columns, const struct json *values,
                              const struct zone *zone, struct arena *arena, struct diag *diag,
                              struct avro_datum *out);
