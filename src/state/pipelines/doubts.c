/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doubts.c - reasons why any table of a pipeline may differ from its source.
 *
 * A worker checks messages only under the definition that it runs, and only in topics that exist.
 * When either changes, the catalog notes a doubt. The doubt belongs to the pipeline, because the
 * tables that it concerns may not exist yet. Only a person's answer "filled" ends it.
 */
#include "state/kv/cluster_version.h"
#include "state/pipelines/pipelines_internal.h"

void pipelines_names_add(struct buf *list, struct str name)
{
    struct str listed;
    for (struct str rest = buf_view(list); str_split(&rest, ',', &listed);)
        if (str_eq(str_trim(listed), name))
            return;
    if (list->size < PIPELINES_TEXT_MAX && name.size > 0)
        buf_printf(list, "%s%.*s", list->size > 0 ? ", " : "",
                   STR_ARG(str_cut(name, PIPELINES_TEXT_MAX)));
}

void pipelines_whys_add(struct buf *list, struct str whys)
{
    enum { BYTES_MAX = 4 * PIPELINES_TEXT_MAX };
    const struct str joint = STR(". Also, ");
    while (whys.size > 0) {
        const char *end = memmem(whys.data, whys.size, joint.data, joint.size);
        size_t size = end == NULL ? whys.size : (size_t)(end - whys.data);
        struct str why = str_cut(str_slice(whys, 0, size), PIPELINES_TEXT_MAX);
        whys = str_from_pos(whys, u64_min(size + joint.size, whys.size));
        if (list->size + joint.size + why.size > BYTES_MAX ||
            (list->size > 0 && memmem(list->data, list->size, why.data, why.size) != NULL))
            continue;
        buf_str(list, list->size > 0 ? joint : STR(""));
        buf_str(list, why);
    }
}

uint64_t pipelines_tables_to_check(const struct pipelines_row *pipeline)
{
    if (pipeline->doubts.size > 0)
        return u64_max(pipeline->table_count, 1);
    return pipeline->unfilled_tables;
}

status doubts__can_be_stored(const struct pipelines_context *context, bool *out)
{
    return cluster_version_reached(context->catalog->view, CLUSTER_VERSION_0_4_1,
                                   context->catalog->diag, out);
}

status doubts__add(struct pipelines_context *context, struct pipelines_row *pipeline,
                   const char *why, struct str names)
{
    struct buf one, all;
    bool may_store = false;
    TRY(doubts__can_be_stored(context, &may_store));
    if (!may_store)
        return OK;
    buf_init(&one, context->catalog->arena, SIZE_MAX);
    buf_init(&all, context->catalog->arena, SIZE_MAX);
    buf_printf(&one, "%s%.*s", why, STR_ARG(names));
    TRY(buf_finish(&one, "a doubt", context->catalog->diag));
    pipelines_whys_add(&all, pipeline->doubts);
    pipelines_whys_add(&all, buf_view(&one));
    TRY(buf_finish(&all, "a pipeline's doubts", context->catalog->diag));
    pipeline->doubts = buf_view(&all);
    pipeline->unfilled_ms = pipelines__now(context);
    return OK;
}
