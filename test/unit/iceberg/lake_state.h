/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * lake_state.h - what each test begins with: an empty arena and nothing failed. Every program has
 * its own.
 */
#include "base/arena.h"
#include "base/status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct arena arena;
static struct diag diag;

static inline int setup(void **state)
{
    (void)state;
    arena_init(&arena, allocator_heap(), 256 << 20);
    diag_reset(&diag);
    return 0;
}

static inline int teardown(void **state)
{
    (void)state;
    arena_deinit(&arena);
    return 0;
}

static inline void must(status result)
{
    if (!is_ok(result))
        fail_msg("%s", diag_message(&diag, result.code));
}
