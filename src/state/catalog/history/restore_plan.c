/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restore_plan.c - chooses the steps of a restore, and creates the point that undoes them.
 */
#include "base/timefmt.h"
#include "state/catalog/history/diff_internal.h"
#include "state/catalog/hive/kept.h"
#include "state/catalog/rows.h"

#include <stdlib.h>

enum { SCRATCH_KEPT_BYTES = 256 << 10 };

/* --- steps --- */

/* The first of the ordered items whose name is not before `name`. Each begins with a change. */
static size_t lower_bound(const void *items, size_t count, size_t size,
                          const struct catalog_ident *name)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = low + (high - low) / 2;
        const void *item = (const char *)items + middle * size;
        if (history__compare_idents(history__name_of(item), name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct restore_step *restore_plan_find(const struct restore_plan *plan,
                                       const struct catalog_ident *name, bool had_it)
{
    for (size_t i = lower_bound(plan->steps, plan->step_count, sizeof(*plan->steps), name);
         i < plan->step_count &&
         history__compare_idents(history__name_of(&plan->steps[i].change), name) == 0;
         i++)
        if (plan->steps[i].change.from.exists == had_it)
            return &plan->steps[i];
    return NULL;
}

/* An object goes back into its namespace, also if that is outside the scope and was dropped. */
static void choose(const struct buf *candidates, const struct catalog_ident *scope, bool *out)
{
    const struct history_change *all = BUF_ITEMS(*candidates, struct history_change);
    size_t count = BUF_COUNT(*candidates, struct history_change);
    for (size_t i = 0; i < count; i++) {
        if (!history__is_in_scope(&all[i], scope))
            continue;
        out[i] = true;
        struct catalog_ident above = {all[i].from.ident.levels, 1, STR("")};
        for (; scope->level_count > 0 && above.level_count <= all[i].from.ident.level_count;
             above.level_count++) {
            size_t at = lower_bound(all, count, sizeof(*all), &above);
            if (at < count && !all[at].to.exists &&
                history__compare_idents(&all[at].from.ident, &above) == 0)
                out[at] = true;
        }
    }
}

static status fill_steps(struct catalog_context *context, bool is_thorough,
                         struct restore_plan *plan)
{
    const struct history_span span = {plan->warehouse.id, plan->moment.stamp, HISTORY_NOW};
    struct buf candidates = rows__buf(context);
    struct catalog_context scratch = *context;
    struct arena arena;
    bool *is_chosen;
    status result = OK;
    TRY(history__candidates(context, &span, &candidates));
    size_t count = BUF_COUNT(candidates, struct history_change);
    TRY(ALLOCATE(context->arena, is_chosen, count + 1, context->diag));
    TRY(ALLOCATE(context->arena, plan->steps, count + 1, context->diag));
    choose(&candidates, &plan->scope, is_chosen);
    arena_init(&arena, context->arena->allocator, 16 * (size_t)TABLE_VALUE_MAX);
    scratch.arena = &arena;
    for (size_t i = 0; i < count && is_ok(result); i++) {
        struct restore_step *step = &plan->steps[plan->step_count];
        if (!is_chosen[i])
            continue;
        *step = (struct restore_step){.change = BUF_ITEMS(candidates, struct history_change)[i],
                                      .notes = rows__buf(context)};
        arena_rewind(&arena, SCRATCH_KEPT_BYTES);
        result = restore__fill(&scratch, &span, is_thorough, step);
        plan->step_count += restore_step_acts(step) || step->left.size > 0 || step->notes.size > 0;
        if (is_ok(result) && plan->step_count > RESTORE_STEPS_MAX)
            result = FAIL(context->diag, ILLEGAL_ARGUMENT,
                          "More than %d objects have changed, which is too many for one log entry. "
                          "Restore one namespace at a time, each to the same moment",
                          RESTORE_STEPS_MAX);
    }
    arena_deinit(&arena);
    return result;
}

/* *out is 0 if the namespace of the scope does not exist in the context's view. */
static status find_scope(struct catalog_context *context, const struct restore_plan *plan,
                         uint64_t *out)
{
    *out = 0;
    status found = catalog__namespace_find(context, plan->warehouse.id, &plan->scope, out);
    if (found.code != STATUS_NO_SUCH_NAMESPACE)
        return found;
    diag_reset(context->diag);
    return OK;
}

static status name_hive_tables(struct catalog_context *context, struct restore_plan *plan)
{
    const struct str note = STR("Hive tables have no history, so they stay as they are.");
    struct key names = key_in(plan->warehouse.id, KEY_HIVE_NAME);
    uint64_t id = 0;
    bool has_any = false;
    TRY(find_scope(context, plan, &id));
    if (plan->scope.level_count > 0)
        key_u64(&names, id);
    if (plan->scope.name.size > 0) {
        struct str row;
        key_name(&names, plan->scope.name);
        TRY(kv_get(context->view, key_str(&names), context->diag, &row, &has_any));
    } else {
        TRY(rows__any(context, &names, &has_any));
    }
    if (has_any)
        buf_append(&plan->notes, &note, sizeof(note));
    return catalog_kept_name_losses(context, plan->warehouse.id, &plan->scope,
                                    hlc_ms(plan->moment.stamp), &plan->notes);
}

status restore_plan_make(struct catalog_context *context, bool is_thorough,
                         struct restore_plan *plan)
{
    plan->step_count = 0;
    plan->notes = rows__buf(context);
    TRY(fill_steps(context, is_thorough, plan));
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].left.size > 0)
            TRY(restore_plan_leave(context, plan, &plan->steps[i], plan->steps[i].left));
    return name_hive_tables(context, plan);
}

status restore_plan_leave(struct catalog_context *context, struct restore_plan *plan,
                          struct restore_step *step, struct str why)
{
    TRY(TEXT_COPY(context->arena, step->left, why, context->diag));
    while (step != NULL && step->change.kind != CATALOG_OBJECT_NAMESPACE) {
        const struct history_change *change = &step->change;
        struct restore_step *newer = NULL, *waiting = NULL;
        if (change->from.exists)
            newer = restore_plan_find(plan, &change->from.ident, false);
        if (newer != NULL && newer->left.size == 0)
            newer->left =
                STR("The earlier object of this name cannot come back, so this one stays");
        if (change->to.exists)
            waiting = restore_plan_find(plan, &change->to.ident, true);
        step = waiting != NULL && waiting->left.size == 0 ? waiting : NULL;
        if (step != NULL)
            step->left = STR("Its earlier name belongs to an object that cannot be set back");
    }
    return OK;
}

/* --- the undo point --- */

static status name_point(struct catalog_context *context, uint32_t warehouse, struct str *out)
{
    char time[TIMEFMT_SIZE];
    bool is_taken = true;
    timefmt_iso_ms(hlc_ms(context->stamp), time);
    for (unsigned number = 1; is_taken; number++) {
        struct buf name = rows__buf(context);
        struct str row;
        buf_printf(&name, POINT_UNDO_PREFIX "%.4s%.2s%.2s-%.2s%.2s%.2s", time, time + 5, time + 8,
                   time + 11, time + 14, time + 17);
        if (number > 1)
            buf_printf(&name, "-%u", number);
        TRY(buf_finish(&name, "the name of a point", context->diag));
        *out = buf_view(&name);
        struct key key = point__key(warehouse, *out);
        TRY(kv_get(context->view, key_str(&key), context->diag, &row, &is_taken));
    }
    return OK;
}

static int by_id(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

/* The objects that the restore changes, and that the point does not cover by their namespace. */
static status list_objects(struct catalog_context *context, const struct restore_plan *plan,
                           struct point_ids *out)
{
    struct buf ids = rows__buf(context);
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct history_change *change = &plan->steps[i].change;
        if (change->kind != CATALOG_OBJECT_NAMESPACE && change->to.exists &&
            restore_step_acts(&plan->steps[i]) &&
            (plan->scope.name.size > 0 || !history__starts_with(&change->to.ident, &plan->scope)))
            buf_append(&ids, &change->id, sizeof(change->id));
    }
    TRY(buf_finish(&ids, "the objects of a point", context->diag));
    *out = (struct point_ids){BUF_ITEMS(ids, uint64_t), BUF_COUNT(ids, uint64_t)};
    if (out->count > 1)
        qsort(ids.data, out->count, sizeof(uint64_t), by_id);
    return OK;
}

status restore_plan_protect(struct catalog_context *context, const struct restore_plan *plan,
                            uint64_t keep_ms, struct str *out_name)
{
    const struct catalog_ident namespace = {plan->scope.levels, plan->scope.level_count, STR("")};
    const struct restore_step *dropped = restore_plan_find(plan, &namespace, true);
    /* It must not refuse drops that worked before the restore. */
    struct point point = {.stamp = {context->stamp.value - 1},
                          .scope = plan->scope,
                          .created_ms = hlc_ms(context->stamp),
                          .expires_ms = hlc_ms(context->stamp) + keep_ms,
                          .by = history__user(context),
                          .allows_engine_drops = true};
    TRY(find_scope(context, plan, &point.namespace_id));
    if (point.namespace_id == 0 && plan->scope.level_count > 0) /* 0 would cover the warehouse */
        point.namespace_id = dropped != NULL ? dropped->change.id : UINT64_MAX;
    TRY(list_objects(context, plan, &point.objects));
    TRY(name_point(context, plan->warehouse.id, &point.name));
    TRY(TEXT_PRINTF(
        context->arena, point.comment, context->diag, "Undoes the restore to %.*s",
        STR_ARG(plan->moment.point != NULL ? plan->moment.point->name : plan->moment.pinned)));
    *out_name = point.name;
    return point__put(context, plan->warehouse.id, &point);
}
