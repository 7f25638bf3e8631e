/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.c - checks a client's Delta commit against the rules for catalog-managed tables.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Catalog-Managed Tables",
 * "In-Commit Timestamps")
 */
#include "table/delta/to_iceberg/rules.h"

#include <inttypes.h>

enum { AHEAD_MS_MAX = 24 * 3600 * 1000 };

status delta_check_commit(const struct delta_draft *draft, const struct delta_state *before,
                          const struct delta_commit_info *info)
{
    const uint64_t needed = DELTA_HAS(MANAGED) | DELTA_HAS(TIMESTAMPS);
    const uint64_t own = DELTA_HAS(READ_ONLY) | DELTA_HAS(ENDED);
    const struct delta_state *state = &draft->state;
    struct diag *diag = draft->base.diag;
    size_t definitions =
        (size_t)(state->protocol != before->protocol) + (state->metadata != before->metadata);
    if (state->protocol == NULL || state->metadata == NULL || info->definition_count != definitions)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the first commit needs one protocol and one metaData, and no commit has two");
    if ((delta_features_of(state->protocol) & (needed | own)) != needed ||
        !delta_is_on(state, "delta.enableInCommitTimestamps"))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "a managed table needs the features catalogManaged and inCommitTimestamp, and "
                    "delta.enableInCommitTimestamps=true. To give it up: tarn table release");
    if (!str_eq_nocase(json_text(delta_configuration(state), DELTA_TABLE_ID),
                       draft->base.table.uuid))
        return FAIL(diag, ILLEGAL_ARGUMENT, "the setting " DELTA_TABLE_ID " must be %.*s",
                    STR_ARG(draft->base.table.uuid));
    if (info->in_commit_ms <= 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the commit must begin with a commitInfo that has an inCommitTimestamp");
    if (info->in_commit_ms <= before->timestamp_ms)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the inCommitTimestamp %" PRId64 " is not after the last commit's, %" PRId64,
                    info->in_commit_ms, before->timestamp_ms);
    if (info->in_commit_ms > draft->base.store->now_ms + AHEAD_MS_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the inCommitTimestamp is more than a day ahead: set the writer's clock");
    return OK;
}

status delta_check_columns(const struct delta_draft *draft, const struct schema *before)
{
    const struct schema *schema = draft->base.table.schema;
    if (before == NULL || before == schema || draft->base.columns.is_mapped)
        return OK;
    for (size_t i = 0; i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (schema_field_by_id(before, field->id) == NULL &&
            delta_is_former(&draft->state, field->full_name))
            return FAIL(draft->base.diag, ILLEGAL_ARGUMENT,
                        "the table had a column %.*s before, and old files still have its values: "
                        "choose another name",
                        STR_ARG(str_cut(field->full_name, 100)));
    }
    return OK;
}

status delta_check_dynamic_overwrite(const struct delta_draft *draft)
{
    if (draft->base.table.spec->field_count <= draft->base.columns.partition_count)
        return OK;
    return FAIL(draft->base.diag, ILLEGAL_ARGUMENT,
                "Delta does not know the table's Iceberg partitions, so this dynamic overwrite "
                "would also empty the other partitions. Use replaceWhere or a static overwrite, or "
                "overwrite as Iceberg");
}
