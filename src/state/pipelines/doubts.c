/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doubts.c - reasons why a table of a pipeline may differ from its source, and the question
 * `differs` that each new reason raises.
 *
 * A worker sends what it has found with its commit. The catalog refuses that commit, reports the
 * finding in the table's row, and asks. After any answer the worker reads the messages again, and
 * its commit passes, because the finding is no longer new.
 *
 * A worker checks messages only under the definition that it runs, and only in topics that exist.
 * When either changes, the catalog notes a doubt. The doubt belongs to the pipeline, because the
 * tables that it concerns may not exist yet. Only a person's answer "filled" ends a report.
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

static status add_to(struct pipelines_context *context, const char *why, struct str names,
                     struct str *in_list)
{
    struct str one = arena_printf(context->catalog->arena, "%s%.*s", why, STR_ARG(names));
    struct str no_columns = STR("");
    if (one.data == NULL)
        return NO_MEMORY(context->catalog->diag);
    return doubts__join(context, STR(""), one, &no_columns, in_list, NULL);
}

status doubts__keep(struct pipelines_context *context, struct pipelines_row *pipeline,
                    const char *why, struct str names)
{
    bool may_store = false;
    TRY(doubts__can_be_stored(context, &may_store));
    if (!may_store)
        return OK;
    pipeline->unfilled_ms = pipelines__now(context);
    return add_to(context, why, names, &pipeline->doubts);
}

static status asks(const struct pipelines_context *context, const struct pipelines_row *pipeline,
                   bool *out)
{
    *out = false;
    return pipeline->definition.stops_on_doubt ? pipelines__has_0_5_1(context, out) : OK;
}

status doubts__add(struct pipelines_context *context, struct pipelines_row *pipeline,
                   const char *why, struct str names)
{
    bool may_ask = false;
    TRY(doubts__keep(context, pipeline, why, names));
    TRY(asks(context, pipeline, &may_ask));
    return may_ask ? add_to(context, why, names, &pipeline->new_doubts) : OK;
}

/* --- the findings of workers --- */

status doubts__join(struct pipelines_context *context, struct str columns, struct str whys,
                    struct str *in_columns, struct str *in_whys, bool *out_grew)
{
    struct buf all_columns, all_whys;
    struct str name;
    buf_init(&all_columns, context->catalog->arena, SIZE_MAX);
    buf_init(&all_whys, context->catalog->arena, SIZE_MAX);
    buf_str(&all_columns, *in_columns);
    for (struct str rest = columns; str_split(&rest, ',', &name);)
        pipelines_names_add(&all_columns, str_trim(name));
    pipelines_whys_add(&all_whys, *in_whys);
    pipelines_whys_add(&all_whys, whys);
    TRY(buf_finish(&all_columns, "the unfilled columns", context->catalog->diag));
    TRY(buf_finish(&all_whys, "a pipeline's doubts", context->catalog->diag));
    columns = str_cut(buf_view(&all_columns), PIPELINES_TEXT_MAX);
    if (out_grew != NULL)
        *out_grew = columns.size > in_columns->size || all_whys.size > in_whys->size;
    *in_columns = columns;
    *in_whys = buf_view(&all_whys);
    return OK;
}

static status report_if_new(struct pipelines_context *context, struct pipelines_row *pipeline,
                            const struct pipelines_change *found, bool *out_is_new)
{
    struct pipelines_change row;
    bool is_watched = false, is_unreported = false, is_unasked = false;
    TRY(tables__find(context, pipeline, found->table, &row, &is_watched));
    TRY(doubts__join(context, found->unfilled, found->why, &row.unfilled, &row.why,
                     &is_unreported));
    TRY(doubts__join(context, found->unfilled, found->why, &row.asked, &row.asked_why,
                     &is_unasked));
    *out_is_new = is_unreported && is_unasked;
    if (!*out_is_new)
        return OK;
    /* The next task has not seen the earlier events, so it may name no column for this change. */
    if (found->why.size == 0)
        TRY(doubts__join(context, STR("*"), STR(""), &row.asked, &row.asked_why, NULL));
    pipeline->unfilled_ms = pipelines__now(context);
    return tables__set(context, pipeline, row.table, &row);
}

status doubts__check_commit(struct pipelines_context *context, struct pipelines_row *pipeline,
                            const struct pipelines_change *changes, size_t count,
                            struct str *out_text)
{
    const struct pipelines_change *first = NULL;
    bool may_ask = false;
    size_t tables = 0;
    *out_text = STR("");
    TRY(asks(context, pipeline, &may_ask));
    for (size_t i = 0; i < count && may_ask; i++) {
        bool is_new = false;
        if (changes[i].unfilled.size > 0 && changes[i].id != 0)
            TRY(report_if_new(context, pipeline, &changes[i], &is_new));
        if (is_new && tables++ == 0)
            first = &changes[i];
    }
    if (first == NULL)
        return OK;
    struct str why = first->why.size > 0 ? first->why
                                         : STR("the source has added, dropped, renamed or retyped "
                                               "them, without events for earlier rows");
    *out_text = arena_printf(context->catalog->arena,
                             "the table %.*s%s may differ from its source (columns: %.*s): %.*s",
                             STR_ARG(first->table), tables > 1 ? ", like others," : "",
                             STR_ARG(str_cut(first->unfilled, 100)), STR_ARG(why));
    return out_text->data != NULL ? OK : NO_MEMORY(context->catalog->diag);
}
