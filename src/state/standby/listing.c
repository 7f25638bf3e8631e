/* SPDX-License-Identifier: Apache-2.0 */
/*
 * listing.c - the source's side: what has changed since a standby's cursor.
 *
 * A listing ends at the present, or at a point that the standby has yet to pass (points.c). Grants,
 * policies and the definitions of pipelines have no history, so they are today's in either case.
 */
#include "state/access/standby_grants.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/owner.h"
#include "state/kv/cluster_version.h"
#include "state/standby/standby_internal.h"

enum { SCRATCH_BYTES = 256 << 20, SCRATCH_KEPT_BYTES = 64 << 10 };
enum {
    LOST_OBJECTS_MAX = 1000,
    LOST_SNAPSHOTS_MAX = 1000,
    DROPPED_PAGE = 256,
    POINTS_TRIED_MAX = 8
};

struct listing {
    struct standby_context *context;
    struct catalog_context scratch; /* with memory for one object */
    hlc_stamp since;                /* 0: the listing is full */
    hlc_stamp until;                /* HISTORY_NOW, or the moment of a point */
    uint64_t bound;                 /* Objects with lower ids existed before that moment. */
    struct buf changes;             /* of struct history_change */
    struct buf memberships;
    bool is_standby;
    size_t room; /* for lost snapshots */
    struct json_writer *w;
};

typedef status change_fn(struct listing *self, const struct history_change *change);

static status find_changes(struct listing *self)
{
    self->changes = rows__buf(self->context->catalog);
    return standby_changes(self->context->catalog, self->context->warehouse.id, self->since,
                           self->until, &self->changes);
}

static bool ends_early(const struct listing *self)
{
    return self->until.value != HISTORY_NOW.value;
}

/* Makes the context show the moment at which the listing ends. */
static status look_back(const struct listing *self, struct catalog_context *context)
{
    return ends_early(self)
               ? history_reader_open(context, self->context->warehouse.id,
                                     &(struct history_moment){self->until}, &context->view)
               : OK;
}

/* Calls the function for the first `max` changes. */
static status each_change(struct listing *self, change_fn *function, size_t max)
{
    struct arena arena;
    status result = OK;
    arena_init(&arena, self->context->catalog->arena->allocator, SCRATCH_BYTES);
    self->scratch = *self->context->catalog;
    self->scratch.arena = &arena;
    for (size_t i = 0;
         i < u64_min(BUF_COUNT(self->changes, struct history_change), max) && is_ok(result); i++) {
        arena_rewind(&arena, SCRATCH_KEPT_BYTES);
        result = function(self, &BUF_ITEMS(self->changes, struct history_change)[i]);
    }
    arena_deinit(&arena);
    return result;
}

/* --- dropped tables and views (dropped.c) --- */

static bool has_ties(const struct access_ties *ties)
{
    return ties->forbids.size > 0 || ties->link != NULL || ties->heir != 0;
}

/* All are listed, because a standby closes the copy of an object that the list lacks. */
static status write_dropped(struct listing *self, const struct catalog_dropped *dropped)
{
    struct access_context access = {.catalog = self->scratch};
    struct access_ties ties;
    if (dropped->is_hive || dropped->is_snapshots)
        return OK;
    TRY(access_ties_read(&access, &self->context->warehouse, dropped, &ties));
    jw_object(self->w);
    TRY(standby_describe_identity(&self->scratch, dropped->warehouse, dropped->kind, dropped->id,
                                  self->w));
    TRY(access_ties_describe(&access, &ties, &self->memberships, self->w));
    TRY(access_ceiling_describe(&access, &self->context->warehouse, dropped, self->w));
    if (ties.heir != 0) {
        jw_put_object(self->w, "heir");
        TRY(standby_describe_identity(&self->scratch, dropped->warehouse, dropped->kind, ties.heir,
                                      self->w));
        jw_end(self->w);
    }
    jw_end(self->w);
    return OK;
}

static status is_skipped(struct listing *self, const struct history_change *change, bool *out)
{
    struct catalog_context then = self->scratch;
    *out = false;
    TRY(look_back(self, &then));
    return change->kind == CATALOG_OBJECT_TABLE && change->to.exists
               ? standby_is_skipped(&then, self->context->warehouse.id, change->id, out)
               : OK;
}

/* A standby drops its copy of a table that it must skip, so it needs the same for that table. */
static status write_skipped(struct listing *self, const struct history_change *change)
{
    const struct catalog_dropped table = {self->context->warehouse.id, change->id, change->kind,
                                          .ident = change->to.ident};
    bool is_wanted = false;
    TRY(is_skipped(self, change, &is_wanted));
    return is_wanted ? write_dropped(self, &table) : OK;
}

static status write_pages_of_dropped(struct listing *self)
{
    struct catalog_context *scratch = &self->scratch;
    struct catalog_dropped *page = NULL;
    size_t count = DROPPED_PAGE;
    for (uint64_t after = 0; count == DROPPED_PAGE;) {
        arena_rewind(scratch->arena, SCRATCH_KEPT_BYTES);
        TRY(catalog_dropped_list(scratch->view, scratch->arena, self->context->warehouse.id, after,
                                 DROPPED_PAGE, scratch->diag, &page, &count));
        for (size_t i = 0; i < count; after = page[i++].id)
            TRY(write_dropped(self, &page[i]));
    }
    return OK;
}

static status write_all_dropped(struct listing *self)
{
    struct catalog_context *catalog = self->context->catalog;
    struct arena arena;
    bool can_store = false;
    TRY(cluster_version_reached(catalog->view, CLUSTER_VERSION_0_5_1, catalog->diag, &can_store));
    if (!can_store)
        return OK;
    arena_init(&arena, catalog->arena->allocator, SCRATCH_BYTES);
    self->scratch = *catalog;
    self->scratch.arena = &arena;
    jw_put_array(self->w, "dropped");
    status result = write_pages_of_dropped(self);
    arena_deinit(&arena);
    TRY(result);
    if (!self->is_standby)
        TRY(each_change(self, write_skipped, SIZE_MAX));
    jw_end(self->w);
    return OK;
}

/* Whether the standby's dropped objects would be judged wrongly after a round of changes. */
static status needs_ties(struct listing *self, const struct history_change *change, bool *out)
{
    const struct catalog_warehouse *warehouse = &self->context->warehouse;
    struct access_context access = {.catalog = self->scratch};
    struct catalog_context quiet = self->scratch;
    struct catalog_dropped dropped;
    struct access_ties ties;
    bool is_new = change->id >= self->bound, has_left = false;
    quiet.diag = NULL;
    if (change->kind == CATALOG_OBJECT_NAMESPACE) {
        /* The standby keeps a namespace that was created again, and gives it the new grants. */
        *out = change->from.exists && change->to.exists && is_new;
    } else if (!change->from.exists) {
        *out = change->to.exists && !is_new; /* It has come back. */
    } else if (change->to.exists) {
        TRY(is_skipped(self, change, &has_left));
    } else if (is_ok(catalog_dropped_get(&quiet, warehouse->id, change->id, &dropped))) {
        TRY(access_ties_read(&access, warehouse, &dropped, &ties));
        *out = has_ties(&ties);
        has_left = true;
    } else {
        *out = true; /* It has been purged. */
    }
    if (has_left && !*out)
        *out = access_has_shifted(&access, warehouse->id, change->kind, change->id, self->since);
    return OK;
}

/* Only a full round ties dropped objects, so the listing may have to become a full one. */
static status look_for_ties(struct listing *self, const struct history_change *change)
{
    bool needs_all = false;
    if (self->since.value != 0)
        TRY(needs_ties(self, change, &needs_all));
    self->since.value = needs_all ? 0 : self->since.value;
    return OK;
}

/* --- for a standby --- */

static status write_object(struct listing *self, const struct history_change *change)
{
    const struct catalog_warehouse *warehouse = &self->context->warehouse;
    struct access_context access = {.catalog = self->scratch};
    struct catalog_context then = self->scratch;
    TRY(look_back(self, &then));
    jw_object(self->w);
    TRY(standby_describe(&then, warehouse->id, change, self->w));
    /* A namespace may have been dropped and created again. */
    if (change->to.exists && (!change->from.exists || change->kind == CATALOG_OBJECT_NAMESPACE)) {
        jw_put_object(self->w, "rules");
        TRY(standby_describe_rules(&self->scratch, warehouse->id, change->id, self->w));
        TRY(access_describe(&access, warehouse, change->id, &self->memberships, self->w));
        jw_end(self->w);
    }
    jw_end(self->w);
    return OK;
}

/* The stamp is 0 if the text is no moment that can be read. */
static hlc_stamp stamp_of(struct standby_context *context, struct str text)
{
    struct catalog_context quiet = *context->catalog;
    struct diag ignored = {.count = 0};
    struct history_moment moment;
    quiet.diag = &ignored;
    return text.size > 0 &&
                   is_ok(history_moment_find(&quiet, &context->warehouse, text, 0, &moment)) &&
                   !moment.is_open
               ? moment.stamp
               : (hlc_stamp){0};
}

static status find_changes_since(struct listing *self, hlc_stamp since)
{
    self->since = since;
    TRY(find_changes(self));
    if (self->since.value == 0)
        return OK;
    TRY(each_change(self, look_for_ties, SIZE_MAX));
    return self->since.value == 0 ? find_changes(self) : OK;
}

/* Chooses the end of the listing, and finds the changes up to there. */
static status find_span(struct listing *self, hlc_stamp since, hlc_stamp after,
                        const struct point *points, size_t count)
{
    const hlc_stamp now = self->context->catalog->stamp;
    for (size_t i = 0, tries = 0; i < count && after.value != 0 && tries < POINTS_TRIED_MAX; i++) {
        bool fits = false;
        self->until = points[i].stamp;
        if (self->until.value <= u64_max(after.value, since.value) ||
            self->until.value >= now.value)
            continue;
        tries++;
        status result = find_changes_since(self, since);
        if (is_ok(result))
            result = standby__can_end_early(self->context, &self->changes, self->until, &fits);
        if (result.code != STATUS_HISTORY_GONE && (fits || !is_ok(result)))
            return result;
        diag_reset(self->context->catalog->diag);
    }
    self->until = HISTORY_NOW;
    return find_changes_since(self, since);
}

/* Writes what tells a standby whether it may follow this warehouse. */
static status write_standing(struct standby_context *context, const struct standby_row *row,
                             struct json_writer *w)
{
    enum owner_doubt doubt = OWNER_SURE;
    struct owner_row owner;
    TRY(owner_doubt_of(context->catalog, &context->warehouse, &doubt));
    TRY(owner_get(context->catalog, &context->warehouse, &owner));
    jw_put_u64(w, "taken-over-ms", owner.taken_ms);
    jw_put_str(w, "location", context->warehouse.location);
    jw_put_bool(w, "access-control", context->access->is_on);
    if (context->warehouse.role == ROLE_LOADING)
        jw_put_cstr(w, "doubt", "it is a standby without a complete copy");
    else if (doubt != OWNER_SURE)
        jw_put_cstr(w, "doubt", owner_doubt_text(doubt));
    jw_put_nonempty(w, "fenced-for", row->fenced_for);
    jw_put_nonempty(w, standby_follows(row) ? "follows" : "promoted-from", row->source);
    if (row->state == STANDBY_PROMOTED) {
        jw_put_str(w, "promoted-at", row->moment);
        jw_put_u64(w, "promoted-rules", json_u64_or(row->cursor, "rules", 0));
    }
    jw_key(w, "uncovered");
    return standby_describe_uncovered(context->catalog, context->warehouse.id, w);
}

/* A part of the listing that is left out while the cursor has its hash. */
struct part {
    struct standby_text text;
    uint64_t hash;
};

static status finish_part(struct part *part, const char *what, struct diag *diag)
{
    TRY(buf_finish(&part->text.buf, what, diag));
    part->hash = hash_xxh64(buf_view(&part->text.buf));
    return OK;
}

static status describe_pipelines(struct listing *self, const struct standby_row *row,
                                 struct part *out)
{
    struct pipelines_context streams = standby__pipelines(self->context);
    struct catalog_context then = *streams.catalog;
    streams.catalog = &then;
    TRY(look_back(self, &then));
    TRY(pipelines_describe(&streams, row->state == STANDBY_PROMOTED ? NULL : row->resumes,
                           self->until, standby__begin(&out->text, then.arena)));
    return finish_part(out, "the pipelines of a warehouse", then.diag);
}

static status find_contents(struct listing *self, const struct json *cursor, struct str after,
                            struct standby_digest *out_digest, struct part *out_points)
{
    struct standby_context *context = self->context;
    struct point *points = NULL;
    size_t count = 0;
    self->bound = json_u64_or(cursor, "bound", 0);
    TRY(standby_digest(context->catalog, context->warehouse.id, self->bound, out_digest));
    TRY(standby__source_points(context, &points, &count));
    bool continues = str_eq(json_text(cursor, "source"), context->identity) &&
                     json_get(cursor, "rules") != NULL &&
                     json_u64_or(cursor, "rules", 0) == out_digest->older;
    TRY(find_span(self, stamp_of(context, continues ? json_text(cursor, "moment") : STR("")),
                  stamp_of(context, after), points, count));
    TRY(standby__describe_points(context, points, count, self->until,
                                 standby__begin(&out_points->text, context->catalog->arena)));
    return finish_part(out_points, "the points of a warehouse", context->catalog->diag);
}

status standby_list(struct standby_context *context, const struct json *cursor, struct str after,
                    struct json_writer *w)
{
    struct catalog_context *catalog = context->catalog;
    struct listing self = {context, .memberships = rows__buf(catalog), .w = w};
    struct access_context access = {.catalog = *catalog};
    struct history_moment moment;
    struct part pipelines, points, erased;
    struct standby_digest digest;
    struct standby_row row;
    struct str end;
    bool found = false;
    TRY(standby_find(context, &row, &found));
    TRY(find_contents(&self, cursor, after, &digest, &points));
    /* The standby loads the tables at this moment, so it must be readable. */
    TRY(history_moment_text(catalog, ends_early(&self) ? self.until : catalog->stamp, &end));
    if (context->warehouse.role != ROLE_LOADING) /* Its own worker only compares the names. */
        TRY(history_moment_find(catalog, &context->warehouse, end, 0, &moment));
    TRY(describe_pipelines(&self, &row, &pipelines));
    TRY(erasure_describe_dropped(catalog, context->warehouse.id,
                                 standby__begin(&erased.text, catalog->arena)));
    TRY(finish_part(&erased, "the erasures of a warehouse", catalog->diag));
    jw_object(w);
    jw_put_object(w, "head");
    jw_put_object(w, "cursor");
    jw_put_str(w, "source", context->identity);
    jw_put_str(w, "moment", end);
    jw_put_u64(w, "bound", digest.bound);
    if (!ends_early(&self)) /* The digest is today's. Without it, the next listing is full. */
        jw_put_u64(w, "rules", digest.all);
    jw_put_u64(w, "pipelines", pipelines.hash);
    jw_put_u64(w, "points", points.hash);
    jw_put_u64(w, "erased", erased.hash);
    jw_end(w);
    jw_put_bool(w, "full", self.since.value == 0);
    if (ends_early(&self))
        jw_put_bool(w, "ends-early", true);
    if (json_u64_or(cursor, "points", 0) != points.hash)
        jw_put_raw(w, "points", buf_view(&points.text.buf));
    if (json_u64_or(cursor, "erased", 0) != erased.hash || self.since.value == 0)
        jw_put_raw(w, "erased", buf_view(&erased.text.buf));
    TRY(write_standing(context, &row, w));
    jw_end(w);
    TRY(access_memberships(&access, &self.memberships));
    jw_put_array(w, "objects");
    TRY(each_change(&self, write_object, SIZE_MAX));
    jw_end(w);
    self.is_standby = found && standby_follows(&row);
    if (self.since.value == 0)
        TRY(write_all_dropped(&self));
    /* A table that a pipeline watches may have got another id at the standby. */
    if (self.changes.size > 0 || json_u64_or(cursor, "pipelines", 0) != pipelines.hash)
        jw_put_raw(w, "pipelines", buf_view(&pipelines.text.buf));
    jw_end(w);
    return OK;
}

/* --- for people --- */

static status write_lost(struct listing *self, const struct history_change *change)
{
    bool is_namespace = change->kind == CATALOG_OBJECT_NAMESPACE;
    struct json_writer *w = self->w;
    jw_object(w);
    jw_put_cstr(w, "type", is_namespace ? "namespace" : catalog_kind_of(change->kind)->name);
    catalog_ident_write(w, change->to.exists ? &change->to.ident : &change->from.ident, "name");
    jw_put_cstr(w, "change",
                !change->from.exists ? "created"
                : !change->to.exists ? "dropped"
                : change->is_renamed ? "renamed"
                                     : "changed");
    if (change->kind == CATALOG_OBJECT_TABLE)
        TRY(standby_describe_commits(&self->scratch, self->context->warehouse.id, change->id,
                                     self->since, &self->room, w));
    jw_end(w);
    return OK;
}

status standby_list_lost(struct standby_context *context, struct str since, struct json_writer *w)
{
    struct history_moment moment;
    TRY(history_moment_find(context->catalog, &context->warehouse, since, 0, &moment));
    struct listing self = {context, .since = moment.stamp, .until = HISTORY_NOW,
                           .room = LOST_SNAPSHOTS_MAX, .w = w};
    TRY(find_changes(&self));
    jw_put_str(w, "since", since);
    jw_put_array(w, "changes");
    TRY(each_change(&self, write_lost, LOST_OBJECTS_MAX));
    jw_end(w);
    jw_put_u64(w, "change-count", BUF_COUNT(self.changes, struct history_change));
    return OK;
}
