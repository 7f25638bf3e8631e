/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * foreign.h - the plans and results of work on Delta, Hudi and Hive tables.
 *
 * All these kinds have the same plan and the same result, and leave empty what they do not need.
 */
#include "io/offload/work.h"
#include "table/delta/from_iceberg/prepare.h"
#include "table/delta/tidy.h"
#include "table/hive/adopt.h"

struct foreign_plan {
    struct str location;          /* of the table, as its metadata spells it */
    struct str log_folder;        /* of the format; empty for a Hive table */
    struct hive_adoption hive;    /* to import */
    struct str metadata;          /* to follow, or to switch */
    const struct json *choices;   /* see struct foreign_store */
    bool will_rewrite;            /* the same */
    bool is_dry_run;              /* the same */
    bool adopts;                  /* after following */
    struct delta_request request; /* to switch; without `table` */
    int64_t erased_versions;      /* to tidy */
    struct str part;              /* the file of an import's part */
};
void foreign_code_plan(struct codec *codec, struct foreign_plan *plan);

struct foreign_result {
    struct str metadata_location;
    struct str metadata; /* the text of that file, which a dry run does not keep */
    struct format_step step;
    struct delta_prepared prepared;
    struct delta_tidied tidied;
};
void foreign_code_result(struct codec *codec, struct foreign_result *result);

/* A helper writes its result beside the part, with this ending. It holds the result of
 * foreign_part_run as a text, and then the list of the files that the helper has written. */
#define FOREIGN_PART_DONE ".done"
