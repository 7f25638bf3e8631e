/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop.c - the thread of a loop, and the rule for logging its failures.
 */
#include "server/background/loop.h"

enum { ARENA_BYTES = 256 << 20, KEPT_BYTES = 64 << 10 };
static const uint64_t quiet_ns = UINT64_C(10000000000);

void loop_report(struct loop *loop, status result, const struct diag *diag)
{
    struct env *env = loop->background.env;
    /* An ordinary change of the leader ends a round in one of these ways. */
    bool is_expected = result.code == STATUS_UNAVAILABLE || result.code == STATUS_NOT_LEADER ||
                       status_class_of(result.code) == CLASS_UNKNOWN;
    if (is_ok(result) || is_expected || loop->kind->failure_event == NULL)
        return;
    uint64_t now_ns = env->ops->monotonic_ns(env);
    if (result.code == loop->logged_code && now_ns - loop->logged_ns < quiet_ns)
        return;
    loop->logged_code = result.code;
    loop->logged_ns = now_ns;
    LOG(loop->log, WARN, loop->kind->failure_event,
        "a round of background work failed; trying again", CSTR("code", status_name(result.code)),
        CSTR("why", diag_message(diag, result.code)));
}

static void *run_rounds(void *argument)
{
    struct loop *loop = argument;
    const struct loop_kind *kind = loop->kind;
    struct arena arena;
    arena_init(&arena, allocator_heap(), kind->arena_bytes > 0 ? kind->arena_bytes : ARENA_BYTES);
    while (background_pause(&loop->background, loop->pause_ns)) {
        struct diag diag = {.count = 0};
        loop->pause_ns = kind->pause_ms * 1000000;
        if (node_is_leader(loop->node))
            loop_report(loop, kind->lead(loop->owner, &arena, &diag), &diag);
        else if (kind->follow != NULL)
            kind->follow(loop->owner, &arena);
        arena_rewind(&arena, KEPT_BYTES);
    }
    arena_deinit(&arena);
    return NULL;
}

status loop_start(struct loop *loop, struct env *env, struct diag *diag)
{
    ASSERT(loop->kind->lead != NULL && loop->kind->pause_ms > 0);
    loop->pause_ns = loop->kind->begins_at_once ? 0 : loop->kind->pause_ms * 1000000;
    return background_start(&loop->background, env, run_rounds, loop, loop->kind->name, diag);
}

bool loop_may_go_on(struct loop *loop)
{
    return node_is_leader(loop->node) && !background_is_stopping(&loop->background);
}
