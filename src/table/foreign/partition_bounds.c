/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partition_bounds.c - applies partition transforms to the bounds of a file.
 */
#include "table/foreign/partition_bounds.h"

#include "table/iceberg/transform.h"

/* NULL: the file's own spec has no such field. */
static const struct avro_datum *stored_value(const struct table *table,
                                             const struct data_file *file, int32_t source,
                                             struct str transform)
{
    const struct spec *spec = table_find_spec(table, file->spec_id);
    for (size_t i = 0; spec != NULL && i < spec->field_count; i++) {
        const struct spec_field *field = &spec->fields[i];
        for (size_t k = 0; field->source_id == source && k < file->partition_count; k++)
            if (file->partition[k].id == field->field_id && str_eq(field->transform, transform))
                return &file->partition[k];
    }
    return NULL;
}

static struct foreign_span span_of_value(struct lake_type type, const struct avro_datum *value)
{
    struct foreign_span span = {type, value->kind == AVRO_DATUM_NULL,
                                value->kind != AVRO_DATUM_NULL};
    span.is_bounded = span.may_have_values && lake_value_from_datum(type, value, &span.lower) &&
                      !lake_value_is_nan(type, &span.lower);
    span.upper = span.lower;
    return span;
}

/* The bounds of floats leave out NaN, and do not tell 0 from -0. */
static struct foreign_span span_of_metric(struct lake_type type, const struct data_metric *metric)
{
    struct foreign_span span = {type, true, true};
    if (metric == NULL)
        return span;
    span.may_have_nulls = metric->nulls != 0;
    span.may_have_values = metric->nulls < 0 || metric->nulls != metric->values;
    span.is_bounded = lake_class_of(type.kind) != LAKE_CLASS_F64 && metric->lower.data != NULL &&
                      metric->upper.data != NULL &&
                      lake_value_from_bound(type, metric->lower, &span.lower) &&
                      lake_value_from_bound(type, metric->upper, &span.upper);
    return span;
}

static bool is_one_value(const struct foreign_span *span)
{
    return span->is_bounded && lake_value_compare(span->type, &span->lower, &span->upper) == 0;
}

struct foreign_span foreign_span_of(const struct table *table, const struct spec_field *field,
                                    const struct data_file *file)
{
    const struct schema_field *column = schema_field_by_id(table->schema, field->source_id);
    const struct lake_transform transform = lake_transform_parse(field->transform);
    if (transform.kind == LAKE_VOID || transform.kind == LAKE_OTHER || column == NULL ||
        !lake_transform_takes(&transform, lake_type_of(column)))
        return (struct foreign_span){.may_have_nulls = true,
                                     .may_have_values = transform.kind != LAKE_VOID};
    struct lake_type type = lake_type_of(column), result = lake_transform_result(&transform, type);
    const struct avro_datum *stored = stored_value(table, file, column->id, field->transform);
    if (stored != NULL)
        return span_of_value(result, stored);
    stored = stored_value(table, file, column->id, STR("identity"));
    const struct foreign_span source =
        stored != NULL ? span_of_value(type, stored)
                       : span_of_metric(type, data_metric_find(file, column->id));
    struct foreign_span span = {result, source.may_have_nulls, source.may_have_values};
    /* All transforms but the bucket keep the order of values. */
    span.is_bounded = (transform.kind == LAKE_BUCKET ? is_one_value(&source) : source.is_bounded) &&
                      lake_transform_apply(&transform, type, &source.lower, &span.lower) &&
                      lake_transform_apply(&transform, type, &source.upper, &span.upper);
    return span;
}

bool foreign_spans_meet(const struct foreign_span *a, const struct foreign_span *b)
{
    if (a->may_have_nulls && b->may_have_nulls)
        return true;
    return a->may_have_values && b->may_have_values &&
           (!a->is_bounded || !b->is_bounded ||
            (lake_value_compare(a->type, &a->lower, &b->upper) <= 0 &&
             lake_value_compare(a->type, &b->lower, &a->upper) <= 0));
}

static void set_value(const struct foreign_span *span, unsigned char room[16],
                      struct avro_datum *out)
{
    enum lake_class class_ = lake_class_of(span->type.kind);
    out->kind = class_ == LAKE_CLASS_I64   ? AVRO_DATUM_I64
                : class_ == LAKE_CLASS_F64 ? AVRO_DATUM_F64
                                           : AVRO_DATUM_BYTES;
    out->is_fixed = class_ == LAKE_CLASS_DECIMAL;
    if (class_ == LAKE_CLASS_I64)
        out->i64 = span->lower.i64;
    else if (class_ == LAKE_CLASS_F64)
        out->f64 = span->lower.f64;
    else if (class_ == LAKE_CLASS_BYTES)
        out->bytes = span->lower.bytes;
    else
        out->bytes =
            (struct str){(const char *)room, lake_decimal_bytes(span->lower.decimal, room)};
}

/* The file lacks the columns of its own partition, so the new partition must have their values. */
static bool keeps_values(const struct table *table, const struct data_file *file,
                         const struct data_file *moved)
{
    const struct spec *spec = table_find_spec(table, file->spec_id);
    for (size_t i = 0; i < spec->field_count; i++)
        if (stored_value(table, moved, spec->fields[i].source_id, STR("identity")) == NULL)
            return false;
    return true;
}

/* The log cuts times to milliseconds, which changes no hour. Before 1973 some zones had offsets
 * with seconds, which Spark has left out. */
static void take_logged_times(const struct foreign_columns *columns, const struct spec_field *field,
                              struct str text, struct arena *arena, struct foreign_span *span)
{
    enum { MICROS = 1000000, YEAR_1973_S = 94694400 };
    const struct foreign_column *column =
        foreign_child_with_id(&columns->root, field->source_id, 0);
    const struct lake_transform transform = lake_transform_parse(field->transform);
    const struct json *stats = NULL;
    struct lake_value *const bounds[] = {&span->lower, &span->upper};
    int64_t nulls = -1;
    if (column == NULL || column->type.kind != SCHEMA_TIMESTAMPTZ || transform.kind < LAKE_YEAR ||
        transform.kind > LAKE_HOUR || !is_ok(json_parse_document(arena, text, NULL, &stats)))
        return;
    for (size_t i = 0; i < COUNTOF(bounds); i++) {
        struct lake_value time;
        if (!json_as_str(
                json_get_str(json_get(stats, i == 0 ? "minValues" : "maxValues"), column->physical),
                &text) ||
            lake_timestamp_parse(text, MICROS, false, &time.i64) || /* It names no zone. */
            !lake_timestamp_parse(text, MICROS, true, &time.i64) ||
            time.i64 / MICROS < YEAR_1973_S ||
            !lake_transform_apply(&transform, column->type, &time, bounds[i]))
            return;
    }
    (void)json_as_i64(json_get_str(json_get(stats, "nullCount"), column->physical), &nulls);
    span->may_have_nulls &= nulls != 0;
    span->is_bounded = true;
}

status foreign_partition_derive(const struct foreign_draft *draft,
                                const struct parquet_file *footer, struct str stats,
                                struct arena *arena, struct diag *diag, struct data_file *file)
{
    const struct table *table = &draft->table;
    const struct spec *spec = table->spec;
    struct data_file moved = *file, measured = *file;
    unsigned char *room = NULL;
    if (spec->id == file->spec_id)
        return OK;
    moved.spec_id = spec->id;
    moved.partition_count = spec->field_count;
    TRY(ALLOCATE(arena, moved.partition, spec->field_count + 1, diag));
    TRY(ALLOCATE(arena, room, 16 * spec->field_count + 1, diag));
    for (size_t i = 0; i < spec->field_count; i++) {
        const struct spec_field *field = &spec->fields[i];
        const struct schema_field *column = schema_field_by_id(table->schema, field->source_id);
        if (column == NULL)
            return OK;
        /* The table's own metrics may be cut short or turned off. */
        const struct metrics_column whole = {column->id, column->type, METRICS_BOUNDS};
        TRY(parquet_metrics(arena, footer, &(struct metrics_plan){&whole, 1}, diag, &measured));
        struct foreign_span span = foreign_span_of(table, field, &measured);
        if (span.may_have_values && !span.is_bounded)
            take_logged_times(&draft->columns, field, stats, arena, &span);
        if (span.may_have_values && (span.may_have_nulls || !is_one_value(&span)))
            return OK;
        moved.partition[i] = (struct avro_datum){AVRO_DATUM_NULL, field->field_id};
        if (span.may_have_values)
            set_value(&span, room + 16 * i, &moved.partition[i]);
    }
    if (keeps_values(table, file, &moved))
        *file = moved;
    return OK;
}
