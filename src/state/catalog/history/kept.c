/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kept.c - which objects, snapshots and metadata files the points of a warehouse keep.
 *
 * Nothing is stored for that. It is worked out when something is about to be removed, from the
 * points and the history rows of the one object. So creating a point costs the same for any number
 * of tables.
 */
#include "state/catalog/history/history_bugs.h"
#include "state/catalog/history/history_internal.h"
#include "state/catalog/rows.h"

#include <inttypes.h>
#include <stdlib.h>

static status covers(struct catalog_context *context, const struct point *point,
                     struct point_object object, bool *out)
{
    struct history_move move = {.from = object.namespace_id};
    bool has_moved = false;
    *out = point__names(point, object.id);
    if (*out || point->scope.name.size > 0)
        return OK;
    TRY(history__first_move(context, object.warehouse, object.id, point->stamp, &move, &has_moved));
    return move.from == 0 ? OK
                          : history__is_within(context, object.warehouse, point->stamp, move.from,
                                               point->namespace_id, out);
}

status points_covering(struct catalog_context *context, struct point_object object, struct buf *out)
{
    struct point *all = NULL;
    size_t count = 0;
    TRY(point_list(context, object.warehouse, &all, &count));
    for (size_t i = 0; i < count; i++) {
        const struct point *point = &all[i];
        bool is_covered = false;
        TRY(covers(context, point, object, &is_covered));
        if (is_covered)
            buf_append(out, (const void *)&point, sizeof(const struct point *));
    }
    return buf_finish(out, "the points of a table", context->diag);
}

/* A restore may drop thousands of tables, so the points are read in memory that is used again. */
status points__keeper(struct catalog_context *context, struct point_object object,
                      const struct point **out)
{
    struct catalog_context own = *context;
    struct point *all = NULL, *kept = NULL;
    struct arena scratch;
    size_t count = 0;
    bool is_covered = false;
    arena_init(&scratch, context->arena->allocator, 4 * (size_t)TABLE_VALUE_MAX);
    own.arena = &scratch;
    status result = point_list(&own, object.warehouse, &all, &count);
    for (size_t i = 0; i < count && is_ok(result) && !is_covered; i++) {
        TRY_OUT(result, covers(&own, &all[i], object, &is_covered));
        if (!is_covered)
            continue;
        TRY_OUT(result, ALLOCATE(context->arena, kept, 1, context->diag));
        TRY_OUT(result, TEXT_COPY(context->arena, kept->name, all[i].name, context->diag));
    }
    *out = kept;
out:
    arena_deinit(&scratch);
    return result;
}

status points_refuse(struct catalog_context *context, struct point_object object, struct str cannot)
{
    const struct point *point = NULL;
    TRY(points__keeper(context, object, &point));
    if (point == NULL)
        return OK;
    return FAIL(context->diag, PROTECTED,
                "%.*s: the point %.*s keeps its files. Wait until the point expires, or drop it "
                "with `tarn point drop`",
                STR_ARG(cannot), STR_ARG(point->name));
}

/* --- snapshots --- */

static int by_snapshot(const void *a, const void *b)
{
    const struct point_snapshot *x = a, *y = b;
    if (x->id != y->id)
        return x->id < y->id ? -1 : 1;
    return x->point < y->point ? -1 : x->point > y->point;
}

/* Both lists may be NULL. */
static status collect(struct catalog_context *context, struct point_object object,
                      struct buf *snapshots, struct buf *files)
{
    struct buf points = rows__buf(context), refs = rows__buf(context);
    TRY(points_covering(context, object, &points));
    for (size_t i = 0; i < BUF_COUNT(points, const struct point *); i++) {
        const struct point *point = BUF_ITEMS(points, const struct point *)[i];
        struct history_table table = {object.warehouse, object.id};
        TRY(history__table_at(context, point->stamp, &table));
        if (table.is_gone)
            break;
        if (files != NULL)
            buf_append(files, &table.then.metadata_location, sizeof(struct str));
        buf_clear(&refs);
        if (snapshots != NULL)
            TRY(history__refs(context, &table, point->stamp, &refs));
        for (size_t k = 0; k < BUF_COUNT(refs, struct table_ref); k++) {
            const struct point_snapshot kept = {BUF_ITEMS(refs, struct table_ref)[k].snapshot_id,
                                                point};
            buf_append(snapshots, &kept, sizeof(kept));
        }
    }
    return buf_finish(snapshots != NULL ? snapshots : files, "what points keep", context->diag);
}

status points_snapshots(struct catalog_context *context, struct point_object table, struct buf *out)
{
    TRY(collect(context, table, out, NULL));
    if (HISTORY_BUG == 231)
        buf_clear(out);
    if (BUF_COUNT(*out, struct point_snapshot) > 1)
        qsort(out->data, BUF_COUNT(*out, struct point_snapshot), sizeof(struct point_snapshot),
              by_snapshot);
    return OK;
}

status points_metadata_files(struct catalog_context *context, struct point_object table,
                             struct buf *out)
{
    return collect(context, table, NULL, out);
}

/* --- for commits --- */

static struct point_object object_of(const struct table_edit *edit)
{
    return (struct point_object){edit->place->warehouse.id, edit->id, edit->place->namespace_id};
}

status points__check_removal(struct table_edit *edit, int64_t id)
{
    struct catalog_context *context = edit->context;
    if (edit->creating || context->is_below_points || !history_is_kept(&edit->place->warehouse))
        return OK;
    if (edit->kept_by_points.arena == NULL) {
        edit->kept_by_points = rows__buf(context);
        TRY(points_snapshots(context, object_of(edit), &edit->kept_by_points));
    }
    const struct point_snapshot *kept = BUF_ITEMS(edit->kept_by_points, struct point_snapshot);
    size_t low = 0, count = BUF_COUNT(edit->kept_by_points, struct point_snapshot);
    for (size_t high = count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (kept[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == count || kept[low].id != id)
        return OK;
    /* tarn's own expiry chooses again after a conflict. An engine would only repeat its commit. */
    return diag_fail(context->diag,
                     context->keep_expired_ms != 0 ? STATUS_COMMIT_FAILED : STATUS_ILLEGAL_ARGUMENT,
                     __FILE__, __LINE__,
                     "Cannot remove the snapshot %" PRId64 ": the point %.*s keeps it. Use `tarn "
                     "table expire`, which leaves such snapshots, or drop the point",
                     id, STR_ARG(kept[low].point->name));
}

status points__spare_files(struct table_edit *edit, struct str *files, size_t *count)
{
    struct buf kept = rows__buf(edit->context);
    size_t left = 0;
    if (*count == 0 || !history_is_kept(&edit->place->warehouse))
        return OK;
    TRY(points_metadata_files(edit->context, object_of(edit), &kept));
    for (size_t i = 0; i < *count; i++) {
        bool is_kept = false;
        for (size_t k = 0; k < BUF_COUNT(kept, struct str); k++)
            is_kept |= str_eq(files[i], BUF_ITEMS(kept, struct str)[k]);
        if (!is_kept)
            files[left++] = files[i];
    }
    *count = left;
    return OK;
}

/* --- against engines that delete files themselves --- */

/* *out is NULL if each point that covers the table allows that. */
static status find_strict(struct catalog_context *context, struct point_object table,
                          const struct point **out)
{
    struct buf points = rows__buf(context);
    *out = NULL;
    TRY(points_covering(context, table, &points));
    for (size_t i = 0; i < BUF_COUNT(points, const struct point *) && *out == NULL; i++)
        if (!BUF_ITEMS(points, const struct point *)[i]->allows_engine_drops)
            *out = BUF_ITEMS(points, const struct point *)[i];
    return OK;
}

status points__check_drop(struct catalog_context *context, const struct catalog_request *request,
                          const struct catalog__place *place, uint64_t table)
{
    const struct point *point = NULL;
    if (!history_is_kept(&place->warehouse) ||
        (context->hive == NULL && !request->quirks.deletes_files_itself))
        return OK;
    TRY(find_strict(context, (struct point_object){place->warehouse.id, table, place->namespace_id},
                    &point));
    if (point == NULL)
        return OK;
    return FAIL(context->diag, DENIED,
                "Cannot drop %.*s: the point %.*s keeps it, and after DROP TABLE ... PURGE this "
                "engine would delete its files. Use `tarn table drop`, or create points with "
                "--allow-engine-drops",
                STR_ARG(str_cut(place->dotted, 120)), STR_ARG(point->name));
}

status points_refuse_folder(struct catalog_context *context, struct point_object table)
{
    const struct point *point = NULL;
    TRY(find_strict(context, table, &point));
    if (point == NULL)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                "The location is taken: the point %.*s keeps a dropped table there, and an engine "
                "would take its files for orphans of the new table. Choose another location, or "
                "create points with --allow-engine-drops",
                STR_ARG(point->name));
}
