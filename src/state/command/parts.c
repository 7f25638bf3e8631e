/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parts.c - the tasks that a task for many tables makes (see command.h).
 */
#include "base/hash.h"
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
    if (after.size > 0) {
        jw_key(&w, "after");
        jw_str(&w, after);
    }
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

status command_submit_part(struct jobs_context *jobs, const struct jobs_work *whole,
                           const struct json *input, const struct catalog_ident *table,
                           struct str after, struct jobs_task *out)
{
    struct jobs_work part = *whole;
    struct str owner = part.owner.user;
    bool may_know = true;
    *out = (struct jobs_task){.id = 0};
    TRY(input_like(jobs, input, table, after, &part.input));
    if (table != NULL)
        TRY(jobs_owner_may_know(jobs, &part, &may_know));
    if (!may_know)
        return OK;
    /* The whole keeps its own name while it runs. The part of another owner may get parked. */
    struct hash128 name = hash128(part.input, owner.size == 0 ? 0 : str_hash(owner));
    part.unique = arena_printf(jobs->arena, "%.*s:%016" PRIx64 "%016" PRIx64, STR_ARG(part.kind),
                               name.high, name.low);
    TRY(jobs_name_reserve(jobs, &part.unique));
    return jobs_submit(jobs, &part, 0, out);
}
