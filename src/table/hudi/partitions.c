/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partitions.c - chooses a transform for each of Hudi's partition fields.
 *
 * A key generator can name a folder in any way, so a file's partition is never taken from its path.
 * It comes from the footer. A wrong choice here thus costs speed, and no rows.
 */
#include "table/hudi/partitions.h"

static bool has_generator(const struct hudi_timeline *timeline, const char *type, const char *name)
{
    struct str java = hudi_setting(timeline, "hoodie.table.keygenerator.class");

    return str_starts(hudi_setting(timeline, "hoodie.table.keygenerator.type"), str_from(type)) ||
           str_starts(str_from_pos(java, (size_t)(str_rfind(java, '.') + 1)), str_from(name));
}

/* The finest unit in the names of the folders. NULL: there is none for this type. */
static const char *unit_of(const struct hudi_timeline *timeline, enum schema_type type)
{
    static const char *const units[][2] = {
        {"H", "hour"}, {"d", "day"}, {"M", "month"}, {"y", "year"}};
    struct str format = hudi_setting(timeline, "hoodie.keygen.timebased.output.dateformat");
    bool is_time = type == SCHEMA_DATE || type == SCHEMA_TIMESTAMP || type == SCHEMA_TIMESTAMPTZ;

    for (size_t i = type == SCHEMA_DATE; is_time && i < COUNTOF(units); i++)
        if (str_find(format, units[i][0][0]) >= 0)
            return units[i][1];
    return NULL;
}

/* `kind` is what a custom generator has after a field's name. Table version 6 does not store it. */
static const char *transform_of(const struct hudi_timeline *timeline, struct str kind,
                                enum schema_type type)
{
    if (str_eq_nocase(kind, STR("timestamp")) || has_generator(timeline, "TIMESTAMP", "Timestamp"))
        return unit_of(timeline, type);
    if (kind.size == 0 && has_generator(timeline, "CUSTOM", "Custom"))
        return NULL;
    return lake_class_of(type) == LAKE_CLASS_NONE || lake_class_of(type) == LAKE_CLASS_F64
               ? NULL
               : "identity";
}

status hudi_partition(struct foreign_draft *draft, const struct hudi_timeline *timeline,
                      bool *out_is_new)
{
    const struct foreign_column *root = &draft->columns.root;
    struct str rest = hudi_setting(timeline, "hoodie.table.partition.fields"), kind, name;
    struct foreign_spec_field *fields = NULL;
    size_t count = 0;

    TRY(ALLOCATE(draft->arena, fields, PARTITION_FIELDS_MAX, draft->diag));
    while (count < PARTITION_FIELDS_MAX && str_split(&rest, ',', &kind) &&
           str_split(&kind, ':', &name)) {
        name.size -= str_ends(name, STR("\\"));
        const struct foreign_column *column = foreign_child_named(root, str_trim(name), 0);
        const char *transform =
            column == NULL ? NULL : transform_of(timeline, kind, column->type.kind);
        if (transform == NULL)
            continue;
        name = column->name;
        if (strcmp(transform, "identity") != 0)
            TRY(TEXT_PRINTF(draft->arena, name, draft->diag, "%.*s_%s", STR_ARG(column->name),
                            transform));
        const struct foreign_column *namesake = foreign_child_named(root, name, 0);
        bool is_free = namesake == NULL || namesake == column;
        for (size_t i = 0; i < count; i++)
            is_free &= fields[i].source_id != column->id;
        if (is_free)
            fields[count++] = (struct foreign_spec_field){column->id, transform, name};
    }
    return foreign_draft_partition(draft, fields, count, out_is_new);
}
