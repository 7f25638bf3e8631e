/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * debezium.h - what a change event of Debezium says about a row. All failures are INVALID or NOMEM.
 */
#include "state/pipelines/definition.h"
#include "worker/decode/row_text.h"

struct debezium_change {
    char op;                   /* c, r, u or d; t: the table is truncated, and there are no rows */
    const struct json *before; /* an object or NULL */
    const struct json *after;  /* an object; NULL for d */
};
/* INVALID: it is no change of rows. */
status debezium_read(const struct json *event, struct diag *diag, struct debezium_change *out);
/* Refuses an update that changes a column of `key`, since the old row would stay. */
status debezium_check_key(const struct debezium_change *change, const struct json *key,
                          struct diag *diag);
/* The same for the field that chooses the table. */
status debezium_check_route(const struct debezium_change *change, struct str field,
                            struct diag *diag);
/* The row after the change. A value that the database did not send is taken from the row before.
 * If it is not there either, its placeholder stays, and must not be stored. */
status debezium_row(const struct pipeline_definition *definition,
                    const struct debezium_change *change, struct row_text *text,
                    struct arena *arena, const struct json **out);
/* Whether the value stands for one that the database did not send. */
bool debezium_is_placeholder(const struct pipeline_definition *definition,
                             const struct json *value);
bool debezium_has_placeholder(const struct pipeline_definition *definition, const struct json *row);
/* Whether a plain row, before the definition's rules, is a delete that ExtractNewRecordState has
 * flattened. */
bool debezium_marks_delete(const struct pipeline_definition *definition, const struct json *row);
/* Whether a schema has a name as Debezium gives it to the rows of a table. */
bool debezium_names_row(struct str schema_name);
