/* SPDX-License-Identifier: Apache-2.0 */
/*
 * findings.c - asks `differs` about what a worker has found in the messages of a commit.
 *
 * A worker sends what it has found with its commit. The catalog refuses that commit, reports the
 * finding in the table's row, and asks. After any answer the worker reads the messages again, and
 * its commit passes, because the finding is no longer new.
 */
#include "state/pipelines/pipelines_internal.h"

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

status findings__check_commit(struct pipelines_context *context, struct pipelines_row *pipeline,
                              const struct pipelines_change *changes, size_t count,
                              struct str *out_text)
{
    const struct pipelines_change *first = NULL;
    bool may_ask = false;
    size_t tables = 0;
    *out_text = STR("");
    TRY(doubts__ask(context, pipeline, &may_ask));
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
