/* SPDX-License-Identifier: Apache-2.0 */
/*
 * features.c - the rules of features.def, for every commit that tarn translates.
 *
 * Each rule runs whether or not the protocol has its feature, because a commit may first need it.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Writer Requirements" of each)
 */
#include "base/property.h"
#include "table/delta/from_iceberg/job.h"

#define COMPAT_1_SETTING "delta.enableIcebergCompatV1"
#define COMPAT_3_SETTING "delta.enableIcebergCompatV3"

static status refuse_if(struct delta_job *job, bool is_broken, const char *why)
{
    return is_broken ? FAIL(job->diag, ILLEGAL_ARGUMENT, "%s", why) : OK;
}

static bool changes_rows(const struct delta_job *job)
{
    return job->changes_data && !job->takes_up_log && job->added + job->removed > 0;
}

/* --- rows --- */

static status keep_rows(struct delta_job *job)
{
    return refuse_if(
        job, changes_rows(job) && job->removed > 0 && delta_is_on(&job->state, "delta.appendOnly"),
        "the commit removes rows, and delta.appendOnly is true");
}

static status refuse_expressions(struct delta_job *job)
{
    if (job->columns.rule.size == 0 || !changes_rows(job) || job->added == 0)
        return OK;
    return FAIL(job->diag, ILLEGAL_ARGUMENT, "only Delta's writers can add rows, since %.*s",
                STR_ARG(job->columns.rule));
}

/* A file does not show whether its writer has meant NULL, or has left the column out. */
static status refuse_null_defaults(struct delta_job *job)
{
    if (job->new_files.null_default.size == 0)
        return OK;
    return FAIL(job->diag, ILLEGAL_ARGUMENT,
                "the column %.*s has a default in Delta, which Iceberg's writers do not fill in. "
                "Give each row a value other than NULL, or write with a Delta client",
                STR_ARG(str_cut(job->new_files.null_default, 100)));
}

/* Readers derive the feed from the added and removed files and from their vectors. That is exact
 * unless a new file repeats rows of a removed one. Delta's own RESTORE and dynamic overwrite also
 * report whole files. */
static status keep_feed_exact(struct delta_job *job)
{
    if (!delta__will_be_on(job, DELTA_FEED_SETTING) || !changes_rows(job) || !job->removes_files ||
        !job->may_copy_rows || job->is_rollback || job->has_change_files)
        return OK;
    return refuse_if(
        job, !property_flag(job->request->table->current->summary, "replace-partitions", false),
        "the commit rewrites files, so the change data feed would show untouched rows as changed. "
        "Use merge-on-read or a Delta client, or set " DELTA_FEED_SETTING "=false");
}

static status allow_vectors(struct delta_job *job)
{
    return refuse_if(job,
                     job->vector_count > 0 && !property_flag(job->request->table->properties,
                                                             DELTA_VECTORS_SETTING, true),
                     "the table has delete files, and " DELTA_VECTORS_SETTING
                     " is not true. Set it to true, or use copy-on-write");
}

/* --- columns and files --- */

static status keep_names(struct delta_job *job)
{
    return refuse_if(job, job->loses_names && (job->features & DELTA_HAS(CLUSTERING)) != 0,
                     "only a Delta client can rename or drop columns: the table is clustered");
}

static status allow_shredding(struct delta_job *job)
{
    return refuse_if(
        job,
        job->new_files.have_shredded_variants &&
            !property_flag(job->request->table->properties, DELTA_SHREDDING_SETTING, true),
        "a new file has shredded variants, and " DELTA_SHREDDING_SETTING " is not true");
}

static status need_partition_columns(struct delta_job *job)
{
    return refuse_if(job,
                     (job->features & DELTA_HAS(PARTITIONS_IN_FILES)) != 0 &&
                         job->new_files.lack_partition_columns,
                     "a new file lacks a partition column, and the table has the feature "
                     "materializePartitionColumns");
}

/* --- UniForm --- */

static bool has_collections(const struct foreign_column *column)
{
    for (size_t i = 0; i < column->child_count; i++)
        if (column->type.kind != SCHEMA_STRUCT || has_collections(&column->children[i]))
            return true;
    return false;
}

static status keep_compatible(struct delta_job *job, const char *setting, int version)
{
    const char *forbidden = NULL;
    if (!delta__will_be_on(job, setting))
        return OK;
    if (!job->columns.is_mapped)
        forbidden = "a table without column mapping";
    else if (version < 3 &&
             (job->vector_count > 0 || delta__will_be_on(job, DELTA_VECTORS_SETTING)))
        forbidden =
            "deletion vectors. Use copy-on-write, and leave " DELTA_VECTORS_SETTING " false";
    else if (version < 3 && job->columns.has_variant)
        forbidden = "variant columns";
    else if (version == 1 && has_collections(&job->columns.root))
        forbidden = "lists and maps";
    else if (version != 2 && delta__will_be_on(job, DELTA_COMPAT_SETTING))
        forbidden = DELTA_COMPAT_SETTING;
    else if (job->new_files.lack_partition_columns || (version > 1 && job->new_files.have_int96))
        forbidden = "files without their partition columns, and INT96 times";
    return forbidden == NULL ? OK
                             : FAIL(job->diag, ILLEGAL_ARGUMENT, "%s is true, which forbids %s",
                                    setting, forbidden);
}

static status keep_compat_1(struct delta_job *job)
{
    return keep_compatible(job, COMPAT_1_SETTING, 1);
}

static status keep_compat_2(struct delta_job *job)
{
    return keep_compatible(job, DELTA_COMPAT_SETTING, 2);
}

static status keep_compat_3(struct delta_job *job)
{
    return keep_compatible(job, COMPAT_3_SETTING, 3);
}

/* --- all --- */

status delta__honour_features(struct delta_job *job)
{
    static status (*const rules[])(struct delta_job *job) = {
#define MET(reason) NULL
#define DELTA_FEATURE(name, text, is_for_readers, writer_version, rule) rule,
#include "table/delta/features.def"
#undef DELTA_FEATURE
    };
    for (size_t i = 0; i < COUNTOF(rules); i++)
        if (rules[i] != NULL)
            TRY(rules[i](job));
    /* These two settings bind writers without being features. */
    TRY(refuse_if(job, job->loses_names && delta__setting(job, DELTA_STATS_SETTING).size > 0,
                  DELTA_STATS_SETTING
                  " names columns. Remove that property before you rename or drop one"));
    return refuse_if(
        job, changes_rows(job) && delta__setting(job, DELTA_UNIFORM_SETTING).size > 0,
        "tarn does not update UniForm's own metadata, whose readers would keep the old rows. Move "
        "those readers to tarn, and remove the property " DELTA_UNIFORM_SETTING);
}
