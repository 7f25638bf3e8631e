/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parts.c - the tasks that a task for many tables makes (see command.h).
 */
#include "base/hash.h"
#include "state/access/access.h"
#include "state/catalog/ident.h"
#include "state/command/command.h"
#include "state/jobs/names.h"

#include <inttypes.h>

/* A copy of the input, with a table or another `after`. */
static status input_like(struct jobs_context *jobs, const struct json *input,
                         const struct catalog_ident *table, struct str after, struct str *out)
{
    static const char *const replaced[] = {"after", "namespace", NULL};
    static const char *const position[] = {"after", NULL};
    struct json_writer w;
    struct buf text;
    buf_init(&text, jobs->arena, JOBS_INPUT_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, input, table != NULL ? replaced : position);
    jw_put_nonempty(&w, "after", after);
    if (table != NULL)
        catalog_ident_write(&w, table, "table");
    jw_end(&w);
    TRY(buf_finish(&text, "the input of a task", jobs->diag));
    *out = buf_view(&text);
    return OK;
}

bool command_is_below(const struct catalog_ident *table, const struct catalog_ident *namespace)
{
    bool below = table->level_count >= namespace->level_count;
    for (size_t i = 0; below && i < namespace->level_count; i++)
        below = str_eq(table->levels[i], namespace->levels[i]);
    return below;
}

/* The whole keeps its own name while it runs. The part of another owner may get parked. */
static status submit_named(struct jobs_context *jobs, struct jobs_work *part, struct jobs_task *out)
{
    struct str owner = part->owner.user;
    struct hash128 name = hash128(part->input, owner.size == 0 ? 0 : str_hash(owner));
    part->unique = arena_printf(jobs->arena, "%.*s:%016" PRIx64 "%016" PRIx64, STR_ARG(part->kind),
                                name.high, name.low);
    TRY(jobs_name_reserve(jobs, &part->unique));
    return jobs_submit(jobs, part, 0, out);
}

status command_submit_part(struct jobs_context *jobs, const struct jobs_work *whole,
                           const struct json *input, const struct catalog_ident *table,
                           struct str after, struct jobs_task *out)
{
    struct jobs_work part = *whole;
    bool may_know = true;
    *out = (struct jobs_task){.id = 0};
    TRY(input_like(jobs, input, table, after, &part.input));
    if (table != NULL)
        TRY(jobs_owner_may_know(jobs, &part, &may_know));
    return may_know ? submit_named(jobs, &part, out) : OK;
}

/* The owner has named the queue in the input, so it is one of the owner's tenant. */
static status choose_queue(struct jobs_context *jobs, const struct json *input,
                           const struct json *piece, struct jobs_work *part)
{
    struct str user = part->owner.user;
    bool is_for_engine = json_bool_or(piece, "engine", false);
    if (!is_for_engine)
        return OK;
    if (!json_as_str(json_get(input, "engine-queue"), &part->queue))
        return FAIL(jobs->diag, INVALID, "a part for an engine needs a task with \"engine-queue\"");
    TRY(jobs_check_engine_queue(part->queue, jobs->diag));
    return jobs_queue_store(jobs, user.size > 0 ? access_tenant_in(user) : STR(""), &part->queue);
}

status command_submit_piece(struct jobs_context *jobs, const struct jobs_task *whole,
                            const struct json *input, const struct json *piece,
                            struct jobs_task *out)
{
    static const char *const none[] = {NULL}, *const given[] = {"of", NULL};
    struct jobs_work part = whole->work;
    struct json_writer w;
    struct buf text;
    buf_init(&text, jobs->arena, JOBS_INPUT_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, input, none);
    jw_put_object(&w, "part");
    jw_put_u64(&w, "of", whole->id);
    (void)jw_members(&w, piece, given);
    jw_end(&w);
    jw_end(&w);
    TRY(buf_finish(&text, "the input of a task", jobs->diag));
    part.input = buf_view(&text);
    /* Else hours of parts would stand before the small tasks of all other tables. */
    part.band = part.band == JOBS_MAINTENANCE ? JOBS_BACKFILL : part.band;
    part.has_band = true;
    TRY(choose_queue(jobs, input, piece, &part));
    return submit_named(jobs, &part, out);
}

static const struct json *parsed(struct jobs_context *jobs, struct str text)
{
    const struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    return text.size > 0 && is_ok(json_parse(jobs->arena, text, &limits, NULL, &json)) ? json
                                                                                       : NULL;
}

/* Any worker may have written the checkpoint, so each part must name the whole, too. */
static status each_piece(struct jobs_context *jobs, const struct jobs_task *whole,
                         status (*change)(struct jobs_context *jobs, uint64_t task))
{
    struct json_iter iter = json_iter(json_get(parsed(jobs, whole->checkpoint), "waits-for"));
    const struct json *item;
    while (json_next(&iter, NULL, &item)) {
        struct jobs_task part;
        uint64_t id = 0, of = 0;
        status found =
            json_as_u64(item, &id) ? jobs_get_task(jobs, id, &part) : (status){STATUS_NOT_FOUND};
        if (found.code == STATUS_NOT_FOUND) {
            diag_reset(jobs->diag);
            continue;
        }
        TRY(found);
        (void)json_as_u64(json_get(json_get(parsed(jobs, part.work.input), "part"), "of"), &of);
        if (of == whole->id)
            TRY(change(jobs, id));
    }
    return OK;
}

status command_cancel_pieces(struct jobs_context *jobs, const struct jobs_task *whole)
{
    return each_piece(jobs, whole, jobs_cancel);
}

static status retry_if_stopped(struct jobs_context *jobs, uint64_t task)
{
    status result = jobs_retry(jobs, task);
    if (result.code != STATUS_COMMIT_FAILED)
        return result;
    diag_reset(jobs->diag);
    return OK;
}

status command_retry_pieces(struct jobs_context *jobs, const struct jobs_task *whole)
{
    return each_piece(jobs, whole, retry_if_stopped);
}
