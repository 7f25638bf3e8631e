/* SPDX-License-Identifier: Apache-2.0 */
/*
 * columns.c - reads the schema of a metaData action, with the settings that change its meaning.
 */
#include "table/delta/columns.h"

status delta_columns_parse(const struct json *metadata, struct arena *arena, struct diag *diag,
                           struct foreign_columns *out)
{
    const struct json *configuration = json_get(metadata, "configuration"), *value;
    struct str mode = json_text(configuration, "delta.columnMapping.mode"), key;
    struct str provider = json_text(json_get(metadata, "format"), "provider");
    *out = (struct foreign_columns){.is_mapped_by_id = str_eq_nocase(mode, STR("id"))};
    out->is_mapped = out->is_mapped_by_id || str_eq_nocase(mode, STR("name"));
    out->allows_missing_ids =
        str_eq_nocase(json_text(configuration, FOREIGN_MISSING_IDS), STR("true"));
    if (provider.size > 0 && !str_eq_nocase(provider, STR("parquet")))
        return FAIL(diag, ILLEGAL_ARGUMENT, "the files of the Delta table are not Parquet");
    TRY(foreign_columns_parse(out, json_text(metadata, "schemaString"),
                              json_get(metadata, "partitionColumns"), arena, diag));
    for (struct json_iter iter = json_iter(configuration); json_next(&iter, &key, &value);)
        if (str_starts(key, STR("delta.constraints.")))
            TRY(TEXT_PRINTF(arena, out->rule, diag, "the table has %.*s",
                            STR_ARG(str_cut(key, 100))));
    return OK;
}

struct foreign_hidden delta_hidden_columns(const struct json *configuration)
{
    return (struct foreign_hidden){{json_text(configuration, DELTA_ROW_ID_COLUMN),
                                    json_text(configuration, DELTA_ROW_VERSION_COLUMN)}};
}
