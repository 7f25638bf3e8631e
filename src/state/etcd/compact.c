/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact.c - removes old revisions: first by a number in the counters, then row by row.
 *
 * Only the changes from the last cleaned revision up to the compacted one are read. From the
 * revision of a change on, no revision sees the version that the change replaced. So the value and
 * the past row of that version are removed. The row of a deletion is removed, too. Versions that
 * are live at the compacted revision stay readable. The changes of the last revision of a step are
 * left to the next step (C4).
 */
#include "state/etcd/keyspace_internal.h"

enum { STEP_ROWS = 1000 };

status compact__run(struct keyspace_space *space, const struct keyspace_compact *request,
                    struct keyspace_response *out)
{
    if (request->revision <= space->compacted)
        return keyspace__refuse(space->context, KEYSPACE_ERROR_COMPACTED);
    if (request->revision > space->revision)
        return keyspace__refuse(space->context, KEYSPACE_ERROR_FUTURE_REVISION);
    space->compacted = request->revision;
    out->compact = (struct keyspace_compact_response){.header = {.revision = space->revision}};
    out->is_unfinished = request->physical && space->cleaned < space->compacted;
    return OK;
}

status compact__finish(struct keyspace_context *context, const struct keyspace_compact *request,
                       bool *out_more)
{
    return keyspace_clean(context, request->revision, STEP_ROWS, out_more);
}

struct step {
    struct keyspace_space *space;
    uint32_t rows_left;
    int64_t last; /* revision */
};

/* A step cleans whole revisions, so that the number `cleaned` is enough to continue from. Its last
 * revision may exceed the limit. */
static status find_last(struct step *step, const struct keyspace_change *change, bool *out_stop)
{
    if (step->rows_left > 0)
        step->rows_left--;
    *out_stop = step->rows_left == 0 && change->kv.mod_revision > step->space->cleaned;
    if (*out_stop)
        step->last = change->kv.mod_revision;
    return OK;
}

/* One request can put a key and delete it. Then both rows belong to the same revision. */
static status clean_change(struct step *step, const struct keyspace_change *change, bool *out_stop)
{
    struct keyspace_context *context = step->space->context;
    int64_t revision = change->kv.mod_revision;
    int64_t before = change->before_revision;
    bool is_next = before == revision ? revision < step->last : revision > step->space->cleaned;
    *out_stop = false;
    if (before != 0 && is_next) {
        struct key value = key_etcd_change((uint64_t)before, change->before_sub);
        struct key past = key_etcd_past(change->kv.key, (uint64_t)before);
        TRY(kv_delete(context->batch, key_str(&value), context->diag));
        TRY(kv_delete(context->batch, key_str(&past), context->diag));
    }
    if (change->kind != KEYSPACE_CHANGE_DELETE || (revision == step->last && KEYSPACE_BUG != 301))
        return OK;
    struct key own = key_etcd_change((uint64_t)revision, change->kv.sub);
    return kv_delete(context->batch, key_str(&own), context->diag);
}

static status each_change(struct step *step,
                          status (*visit)(struct step *, const struct keyspace_change *, bool *))
{
    struct keyspace_context *context = step->space->context;
    struct kv_cursor *cursor = NULL;
    struct keyspace_change change;
    bool found = true;
    bool stop = false;
    TRY(rows__changes_open(context, step->space->cleaned, step->last, &cursor));
    status result = OK;
    while (is_ok(result) && found && !stop) {
        result = rows__changes_next(context, cursor, &change, &found);
        if (is_ok(result) && found)
            result = visit(step, &change, &stop);
    }
    kv_close(cursor);
    return result;
}

static status clean_step(struct step *step)
{
    TRY(each_change(step, find_last));
    TRY(each_change(step, clean_change));
    step->space->cleaned = step->last;
    step->space->keeps_cleaned = true;
    return space__save(step->space);
}

status keyspace_clean(struct keyspace_context *context, int64_t up_to, uint32_t rows_max,
                      bool *out_more)
{
    struct keyspace_space space;
    ASSERT(context->batch != NULL && rows_max > 0);
    context->view = kv_batch_reader(context->batch);
    TRY(space__open(context, &space));
    int64_t goal = up_to < space.compacted ? up_to : space.compacted;
    struct step step = {&space, rows_max, goal};
    size_t mark = kv_batch_mark(context->batch);
    status result = space.cleaned < goal ? clean_step(&step) : OK;
    if (is_ok(result))
        *out_more = space.cleaned < goal;
    else
        kv_batch_rewind(context->batch, mark);
    return result;
}
