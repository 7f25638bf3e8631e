/* SPDX-License-Identifier: Apache-2.0 */
/*
 * round.c - one round: asks the source what has changed, has the files copied, and applies it all.
 */
#include "state/standby/standby.h"
#include "worker/standby/replicate_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    REPORT_MS = 1000,       /* between two entries of the log that only say that nothing is new */
    POINT_AFTER_MS = 30000, /* A round that covers more time than this may take long, too. */
    POINT_KEEP_S = 24 * 3600
};

static status ask(struct round *round, struct remote *remote, struct str warehouse,
                  const char *method, const char *route, struct str body, struct diag *diag,
                  const struct json **out)
{
    struct remote_reply reply = {.json = NULL};
    struct str path;
    TRY(TEXT_PRINTF(round->arena, path, diag, "/warehouse/%.*s/%s", STR_ARG(warehouse), route));
    TRY(remote_manage(remote, method, path, body, round->arena, diag, &reply));
    *out = reply.json;
    return OK;
}

static status post_to_source(struct round *round, const char *route, struct str body,
                             struct diag *diag, const struct json **out)
{
    struct replicate *self = round->replicate;
    if (body.data == NULL)
        return NO_MEMORY(diag);
    return ask(round, &self->source, self->source_warehouse, "POST", route, body, diag, out);
}

/* --- the point that keeps the source's files during a long round --- */

static struct str point_name(const struct round *round)
{
    return arena_printf(round->arena, "replica-%016" PRIx64, str_hash(round->replicate->identity));
}

/* If this fails, the point expires by itself. */
static void drop_point(struct round *round)
{
    struct replicate *self = round->replicate;
    struct str route = arena_printf(round->arena, "points/%.*s", STR_ARG(point_name(round)));
    struct diag ignored = {.count = 0};
    const struct json *answer = NULL;
    if (route.data == NULL)
        return;
    status dropped = ask(round, &self->source, self->source_warehouse, "DELETE", route.data,
                         STR(""), &ignored, &answer);
    self->may_have_point = !is_ok(dropped) && dropped.code != STATUS_NOT_FOUND;
}

/* Without a point the round may fail, but it cannot go wrong. So a refusal is only logged. */
static void create_point(struct round *round, struct str moment)
{
    struct diag why = {.count = 0};
    const struct json *answer = NULL;
    drop_point(round);
    round->replicate->may_have_point = true;
    status created = post_to_source(
        round, "points",
        arena_printf(
            round->arena,
            "{\"name\":\"%.*s\",\"at\":\"%.*s\",\"keep-seconds\":%d,\"allow-engine-drops\":"
            "true,\"comment\":\"A standby is copying this moment.\"}",
            STR_ARG(point_name(round)), STR_ARG(moment), POINT_KEEP_S),
        &why, &answer);
    if (is_ok(created))
        round->read_as =
            arena_printf(round->arena, "%.*s@%.*s", STR_ARG(round->replicate->source_warehouse),
                         STR_ARG(point_name(round)));
    else
        worker_task_log(round->replicate->task, LOG_WARN, "the source keeps no point: %s",
                        diag_message(&why, created.code));
}

/* --- what differs --- */

static status fence_source(struct round *round, struct diag *diag)
{
    const struct json *answer = NULL;
    return post_to_source(
        round, "replica/fence",
        arena_printf(round->arena, "{\"standby\":\"%.*s\"}", STR_ARG(round->replicate->identity)),
        diag, &answer);
}

static status list(struct round *round, struct diag *diag)
{
    struct replicate *self = round->replicate;
    const struct json *listing = NULL, *own = NULL;
    TRY(post_to_source(round, "replica/changes",
                       arena_printf(round->arena, "{\"cursor\":%.*s,\"after\":\"%s\"}",
                                    STR_ARG(self->cursor.size > 0 ? self->cursor : STR("null")),
                                    self->given_up[0] != 0 ? self->given_up : self->moment),
                       diag, &listing));
    TRY(json_need_object(listing, "head", "the source's listing", diag, &round->head));
    TRY(json_need_array(listing, "objects", "the source's listing", diag, &round->objects));
    round->pipelines = json_get(listing, "pipelines");
    round->is_full = json_bool_or(round->head, "full", false);
    /* After a promotion or a doubt, not even a file may be written into the tables' folders. */
    if (round->is_full || json_size(round->objects) > 0)
        TRY(replicate__check(round, diag));
    if (!round->is_full)
        return OK;
    round->mends = self->is_first;
    TRY(ask(round, self->task->remote, self->warehouse, "POST", "replica/changes", STR("{}"), diag,
            &own));
    return standby_pair(listing, own, round->mends, round->arena, diag, &round->objects);
}

/* Adds the objects that come before the tables' commits as one text, so that no piece can part
 * them. */
static status add_names(struct round *round, struct buf *tables, struct diag *diag)
{
    static const char *const later[] = {"rules", NULL};
    const struct json *object = NULL;
    struct json_writer w;
    struct buf text;
    buf_init(&text, round->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_array(&w);
    for (struct json_iter iter = json_iter(round->objects); json_next(&iter, NULL, &object);) {
        const struct json *was = json_get(object, "was");
        bool copies = standby_needs_copy(object);
        if (copies)
            buf_append(tables, (const void *)&object, sizeof(const struct json *));
        if (standby_is_for_dropped(object) ||
            (copies && (was == NULL || json_equal(was, json_get(object, "is")))))
            continue;
        jw_object(&w);
        (void)jw_members(&w, object, copies ? later : NULL);
        jw_end(&w);
    }
    TRY(buf_finish(&text, "the objects of a round", diag));
    TRY(buf_finish(tables, "the tables of a round", diag));
    return replicate__add(round, str_from_pos(buf_view(&text), 1), diag);
}

static status add_dropped(struct round *round, struct diag *diag)
{
    const struct json *object = NULL;
    for (struct json_iter iter = json_iter(round->objects); json_next(&iter, NULL, &object);) {
        struct buf text;
        if (!standby_is_for_dropped(object))
            continue;
        buf_init(&text, round->arena, SIZE_MAX);
        json_write(&text, object);
        TRY(buf_finish(&text, "the objects of a round", diag));
        TRY(replicate__add(round, buf_view(&text), diag));
    }
    return OK;
}

static status remember(struct round *round, struct diag *diag)
{
    struct replicate *self = round->replicate;
    struct buf text;
    arena_reset(&self->cursor_memory);
    buf_init(&text, &self->cursor_memory, SIZE_MAX);
    json_write(&text, json_get(round->head, "cursor"));
    self->cursor = buf_view(&text);
    self->listed_ms = round->began_ms;
    if (round->is_full)
        self->compared_ms = round->began_ms;
    return buf_finish(&text, "the cursor of a replica", diag);
}

static status run(struct round *round, struct diag *diag, bool *out_was_idle)
{
    struct replicate *self = round->replicate;
    struct buf tables;
    TRY(list(round, diag));
    struct str moment = json_text(json_get(round->head, "cursor"), "moment");
    const bool is_behind = json_get(round->head, "ends-early") != NULL;
    *out_was_idle = json_size(round->objects) == 0 && !self->is_promoting && !is_behind;
    if (*out_was_idle && round->pipelines == NULL && json_get(round->head, "points") == NULL &&
        json_get(round->head, "erased") == NULL && round->began_ms < self->reported_ms + REPORT_MS)
        return OK;
    buf_init(&tables, round->arena, SIZE_MAX);
    TRY(add_names(round, &tables, diag));
    TRY(TEXT_PRINTF(round->arena, round->read_as, diag, "%.*s@%.*s",
                    STR_ARG(self->source_warehouse), STR_ARG(moment)));
    if (tables.size > 0 && (self->listed_ms == 0 || self->options.awaits_files ||
                            round->began_ms > self->listed_ms + POINT_AFTER_MS))
        create_point(round, moment);
    if (round->read_as.data == NULL)
        return NO_MEMORY(diag);
    TRY(replicate__copy_tables(round, BUF_ITEMS(tables, const struct json *),
                               BUF_COUNT(tables, const struct json *), diag));
    TRY(add_dropped(round, diag));
    TRY(replicate__finish(round, diag));
    TRY(remember(round, diag));
    if (self->may_have_point)
        drop_point(round);
    /* Only after a complete round, so that the source is not fenced for a standby that is stalled
     * or far behind. The next round gets the rest, and ends the promotion. */
    return self->is_promoting && !is_behind ? fence_source(round, diag) : OK;
}

/* A table may have been damaged at a point, and repaired since. So the next round goes past that
 * point. If the present fails too, the cause is another one, and all points are tried again. */
static void note_outcome(const struct round *round, status result)
{
    struct replicate *self = round->replicate;
    struct str moment = json_text(json_get(round->head, "cursor"), "moment");
    if (!is_ok(result) && (!round->is_full || result.code == STATUS_UNAVAILABLE))
        return;
    if (is_ok(result) || json_get(round->head, "ends-early") == NULL)
        moment = STR("");
    (void)snprintf(self->given_up, sizeof(self->given_up), "%.*s", STR_ARG(moment));
}

status replicate__round(struct replicate *self, struct arena *arena, struct diag *diag,
                        bool *out_was_idle)
{
    struct round round = {self, arena, replicate__now_ms(self), .is_first_piece = true};
    buf_init(&round.ready, arena, SIZE_MAX);
    status result = run(&round, diag, out_was_idle);
    note_outcome(&round, result);
    for (size_t i = round.sent; i < BUF_COUNT(round.ready, struct str); i++)
        mem_free((void *)(uintptr_t)BUF_ITEMS(round.ready, struct str)[i].data);
    return result;
}
