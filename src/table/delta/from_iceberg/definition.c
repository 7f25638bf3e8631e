/* SPDX-License-Identifier: Apache-2.0 */
/*
 * definition.c - the protocol and the metaData of a commit.
 *
 * D1  The protocol shuts out those who must not write. While tarn alone writes, it has a feature
 *     that no writer knows; else a VACUUM would delete Iceberg's metadata. A log that ends gets a
 *     feature that no reader knows, so that nobody reads old rows as the present ones.
 * D2  A feature is added when the table first needs it, since each one shuts out some client.
 */
#include "base/property.h"
#include "table/delta/from_iceberg/job.h"
#include "table/delta/settings.h"

#include <inttypes.h>

/* The table had the feature vacuumProtocolCheck before its adoption, so a release keeps it. */
#define OWN_VACUUM_CHECK "tarn.hadVacuumProtocolCheck"

static status make_protocol(struct delta_job *job, uint64_t features, const struct json **out)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, job->arena, DELTA_ACTION_BYTES_MAX);
    json_writer_init(&w, &text);
    delta_protocol_write(features, &w);
    return json_parse_buf(&text, job->diag, out);
}

static status set_schema(struct delta_job *job, const struct foreign_columns *old)
{
    struct buf schema, quoted, partitions;
    struct str last;
    buf_init(&schema, job->arena, DELTA_ACTION_BYTES_MAX);
    quoted = partitions = schema;
    if (job->changes_schema && job->columns.rule.size > 0)
        return FAIL(job->diag, ILLEGAL_ARGUMENT, "only a Delta client can change the columns: %.*s",
                    STR_ARG(job->columns.rule));
    TRY(delta__write_schema(job, old, &schema, &partitions));
    TRY(buf_finish(&schema, "the schema of a Delta table", job->diag));
    json_write_string(&quoted, buf_view(&schema));
    TRY(delta__set_member(job, "schemaString", &quoted));
    if (old != NULL)
        TRY(delta__set_member(job, "partitionColumns", &partitions));
    if (job->has_mapping) {
        TRY(TEXT_PRINTF(job->arena, last, job->diag, "%" PRId64,
                        i64_max(job->request->table->last_column_id, job->columns.last_given_id)));
        TRY(delta__set(job, DELTA_LAST_COLUMN_ID, last));
    }
    struct delta_state next = job->state;
    TRY(make_protocol(job, job->features, &next.protocol));
    return delta_columns_parse(&next, job->arena, job->diag, &job->columns);
}

static status begin_metadata(struct delta_job *job)
{
    struct buf text;
    buf_init(&text, job->arena, DELTA_ACTION_BYTES_MAX);
    buf_str(&text, STR("{\"id\":"));
    json_write_string(&text, job->request->table->uuid);
    buf_printf(&text,
               ",\"format\":{\"provider\":\"parquet\",\"options\":{}},\"partitionColumns\":[],"
               "\"createdTime\":%" PRId64 "}",
               job->state.timestamp_ms);
    return json_parse_buf(&text, job->diag, &job->state.metadata);
}

/* What Delta's writers could not write as Iceberg's readers need it. */
static status check_for_writers(struct delta_job *job)
{
    const struct table *table = job->request->table;
    if (table->format_version < 2)
        return FAIL(job->diag, ILLEGAL_ARGUMENT, "Delta's writers need format version 2 or 3");
    for (size_t i = 0; i < schema_field_count(table->schema); i++) {
        const struct schema_field *field = schema_field_at(table->schema, i);
        if (field->type == SCHEMA_UUID || field->type == SCHEMA_FIXED)
            return FAIL(job->diag, ILLEGAL_ARGUMENT,
                        "Delta's writers cannot write the column %.*s (%.*s)",
                        STR_ARG(str_cut(field->full_name, 100)), STR_ARG(field->type_text));
    }
    return OK;
}

static status check_spec(struct delta_job *job)
{
    const struct spec *spec = job->request->table->spec;
    for (size_t i = 0; i < job->columns.partition_count; i++) {
        const struct foreign_column *column = job->columns.partitions[i];
        bool has_it = false;
        for (size_t k = 0; spec != NULL && k < spec->field_count; k++)
            has_it |= spec->fields[k].source_id == column->id &&
                      str_is(spec->fields[k].transform, "identity");
        if (!has_it)
            return FAIL(
                job->diag, ILLEGAL_ARGUMENT,
                "the Delta table is partitioned by %.*s, so the partition spec must keep it",
                STR_ARG(str_cut(column->name, 100)));
    }
    return OK;
}

status delta__define_table(struct delta_job *job)
{
    const struct delta_request *request = job->request;
    const struct table *table = request->table;
    struct foreign_binding binding = {table->schema, NULL, table->last_column_id};
    bool has_columns = job->state.metadata != NULL;
    if (table->is_encrypted || property_is_encrypted(table->properties) ||
        table->format_version > 3)
        return FAIL(job->diag, ILLEGAL_ARGUMENT, "the table is encrypted, or has format version 4");
    if (request->to != DELTA_CLOSED)
        TRY(check_for_writers(job));
    if (request->state.version >= 0) {
        TRY(delta__check_settings(job, table->properties, request->properties));
        TRY(delta__check_settings(job, request->properties, table->properties));
    }
    TRY(has_columns ? delta_columns_parse(&job->state, job->arena, job->diag, &job->columns)
                    : begin_metadata(job));
    bool is_first = request->state.version < 0;
    bool was_mapped = job->columns.is_mapped;
    TRY(delta__choose_mapping(job, was_mapped));
    /* From then on Spark takes the ids inside lists and maps from the schema. */
    bool needs_inner_ids = delta__will_be_on(job, DELTA_COMPAT_SETTING) &&
                           !delta_is_on(&job->state, DELTA_COMPAT_SETTING);
    if (is_first || job->changes_schema || job->has_mapping != was_mapped || needs_inner_ids)
        TRY(set_schema(job, is_first && !was_mapped ? NULL : &job->columns));
    if (is_first)
        TRY(delta__had_other_names(job, &job->state.checks_footers));
    /* Iceberg's clients put the new names of columns into the name mapping. */
    const struct table named = {.properties = job->has_mapping && !is_first ? request->properties
                                                                            : table->properties};
    if (!job->has_mapping || !is_first || was_mapped)
        TRY(foreign_mapping_of(&named, job->arena, job->diag, &binding.mapping));
    binding.has_given_ids = is_first;
    TRY(foreign_columns_bind(&job->columns, &binding, job->store->allocator, job->diag));
    return check_spec(job);
}

/* These features shut out unwanted writers, and also the readers of a log that has ended (D1). */
static uint64_t features_for(enum delta_mode mode, uint64_t features)
{
    features &=
        ~(DELTA_HAS(READ_ONLY) | DELTA_HAS(ENDED) | DELTA_HAS(MANAGED) | DELTA_HAS(VACUUM_CHECK));
    switch (mode) {
    case DELTA_OFF: return features | DELTA_HAS(READ_ONLY) | DELTA_HAS(ENDED);
    case DELTA_CLOSED: return features | DELTA_HAS(READ_ONLY);
    case DELTA_BY_CATALOG:
        return features | DELTA_HAS(MANAGED) | DELTA_HAS(VACUUM_CHECK) | DELTA_HAS(TIMESTAMPS) |
               DELTA_HAS(INVARIANTS);
    case DELTA_BY_PATH: break;
    }
    return features;
}

static status write_action(struct delta_job *job, const char *name, const struct json *body)
{
    buf_printf(&job->text, "{\"%s\":", name);
    json_write(&job->text, body);
    buf_byte(&job->text, '}');
    return delta__end_line(job);
}

status delta__write_definition(struct delta_job *job, const struct delta_state *before)
{
    struct delta_state *state = &job->state;
    struct json_writer w;
    struct buf text;
    buf_init(&text, job->arena, DELTA_ACTION_BYTES_MAX);
    json_writer_init(&w, &text);
    if (job->request->from == DELTA_BY_PATH &&
        (job->features & (DELTA_HAS(VACUUM_CHECK) | DELTA_HAS(MANAGED))) == DELTA_HAS(VACUUM_CHECK))
        TRY(delta__set(job, OWN_VACUUM_CHECK, STR("true")));
    uint64_t kept = delta_is_on(state, OWN_VACUUM_CHECK) ? DELTA_HAS(VACUUM_CHECK) : 0;
    if (kept != 0 && job->request->to == DELTA_BY_PATH)
        TRY(delta__set(job, OWN_VACUUM_CHECK, (struct str){NULL, 0}));
    TRY(delta__write_configuration(job, &w));
    TRY(delta__set_member(job, "configuration", &text));
    if (before->metadata != NULL && json_equal(state->metadata, before->metadata))
        state->metadata = before->metadata;
    else
        TRY(write_action(job, "metaData", state->metadata));
    uint64_t features = features_for(job->request->to, job->features) | kept;
    if (before->protocol == NULL || features != delta_features_of(before->protocol)) {
        TRY(make_protocol(job, features, &state->protocol));
        TRY(write_action(job, "protocol", state->protocol));
    }
    if (state->next_row_id == before->next_row_id)
        return OK;
    buf_printf(&job->text,
               "{\"domainMetadata\":{\"domain\":\"" DELTA_ROW_DOMAIN "\",\"removed\":false,"
               "\"configuration\":\"{\\\"rowIdHighWaterMark\\\":%" PRId64 "}\"}}",
               state->next_row_id - 1);
    return delta__end_line(job);
}
