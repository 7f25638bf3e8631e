/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * glue.h - AWS Glue as the source of `tarn import --from-glue`.
 *
 * Glue has the model of a Hive Metastore and another protocol. These files turn its JSON into
 * Hive's structs, and the files of hive.h compare and store those. Glue is only read.
 *
 * Spec: https://docs.aws.amazon.com/glue/latest/webapi/
 */
#include "cli/import/import.h"
#include "table/hive/structs.h"

#define GLUE_S3_TABLES                                                                             \
    "S3 Tables keep their files in buckets of AWS, which no other catalog can take over: copy "    \
    "the rows into a new table"

/* --- glue_client.c: for any thread --- */

/* NULL means the identity's own account, and the environment's region. Both texts are kept. */
status glue_open(struct cli *cli, const char *catalog_id, const char *region, struct diag *diag,
                 struct glue **out);
void glue_close(struct glue *glue); /* accepts NULL */
struct str glue_region(const struct glue *glue);
struct str glue_catalog_id(const struct glue *glue); /* empty: that of the identity's account */

/* Members that are empty or zero are not sent. */
struct glue_request {
    const char *operation;
    struct str database, name, table, token; /* DatabaseName, Name, TableName, NextToken */
    uint32_t page_size;
    uint32_t segment, segments;
};
/* The answer is in the arena. NOT_FOUND, DENIED, INVALID; UNAVAILABLE after several attempts. */
status glue_call(struct glue *glue, const struct glue_request *request, struct arena *arena,
                 struct diag *diag, const struct json **out);
/* *out is the array `member` of one page. The request gets the token of the next page, which is in
 * the arena, or an empty token after the last page. Any page may be empty. */
status glue_page(struct glue *glue, struct glue_request *ret_request, const char *member,
                 struct arena *arena, struct diag *diag, const struct json **out);

/* --- glue_structs.c: results are in the arena --- */

/* Why a database or table is only a name for something in another catalog; NULL: it is not. */
const char *glue_why_left(const struct json *entry);
status glue_database(const struct json *entry, struct arena *arena, struct diag *diag,
                     struct hive_value *out);
/* INVALID: a copy would show other rows than Glue's readers see. *out_note is what the user must
 * know about the copy, and may be empty. */
status glue_table(const struct json *entry, struct arena *arena, struct diag *diag,
                  struct hive_value *out, struct str *out_note);
/* INVALID: Glue restricts who sees which rows or columns of the table, and a copy would not. */
status glue_check_unguarded(const struct json *entry, struct diag *diag);
/* Turns a page into a list of the table's partitions. INVALID as for a table. */
status glue_partition_list(const struct json *page, struct hive_value table, struct arena *arena,
                           struct diag *diag, struct hive_value *out);

/* --- glue_partitions.c --- */

/* The list is valid only during the call. */
typedef status glue_visit(void *context, struct hive_value partitions);
/* Visits all partitions of the table, a page at a time, on the caller's thread. */
status glue_read_partitions(struct glue *glue, struct hive_value table, glue_visit *visit,
                            void *context, struct diag *diag);

/* --- import_glue.c --- */

status glue_get_database(struct glue *glue, struct str name, struct arena *arena, struct diag *diag,
                         struct hive_value *out);
/* *out is absent if there is no such table. Only `takes_guarded` skips glue_check_unguarded. */
status glue_get_table(struct glue *glue, struct str database, struct str name, bool takes_guarded,
                      struct arena *arena, struct diag *diag, struct hive_value *out,
                      struct str *out_note);
