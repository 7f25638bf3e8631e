/* SPDX-License-Identifier: Apache-2.0 */
/*
 * columns.c - reads the schema of a metaData action, with the settings that change its meaning.
 */
#include "table/delta/columns.h"

status delta_columns_parse(const struct delta_state *state, struct arena *arena, struct diag *diag,
                           struct foreign_columns *out)
{
    const struct json *metadata = state->metadata;
    uint64_t last_id = 0;
    const struct json *configuration = json_get(metadata, "configuration"), *value;
    struct str mode = json_text(configuration, DELTA_MAPPING), key;
    struct str provider = json_text(json_get(metadata, "format"), "provider");
    if ((delta_features_of(state->protocol) & DELTA_HAS(MAPPING)) == 0)
        mode = STR("none");
    *out = (struct foreign_columns){.is_mapped_by_id = str_eq_nocase(mode, STR("id"))};
    out->is_mapped = out->is_mapped_by_id || str_eq_nocase(mode, STR("name"));
    if (out->is_mapped && str_to_u64(json_text(configuration, DELTA_LAST_COLUMN_ID), &last_id))
        out->last_given_id = (int32_t)u64_min(last_id, INT32_MAX);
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
