/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moment.c - reads and writes points in time.
 */
#include "cli/access/moment.h"

#include "base/timefmt.h"
#include "cli/args.h"
#include "cli/settings.h"

enum { SECONDS_SIZE = 19 };
static const uint64_t last_ms = UINT64_C(253402300799000); /* the end of the year 9999 */

bool moment_read(struct str text, uint64_t *out_ms)
{
    if (!timefmt_read_typed(text, out_ms))
        return false;
    *out_ms -= *out_ms % 1000;
    return true;
}

status moment_of_flag(struct cli *cli, const char *flag, bool is_past, struct diag *diag,
                      uint64_t *out_ms)
{
    const char *text = args_get(cli->args, flag);
    uint64_t now_ms = cli->env->ops->wall_ns(cli->env) / 1000000;
    uint64_t length_ms = 0;
    if (text == NULL || moment_read(str_from(text), out_ms))
        return OK;
    if (settings_duration_ms(text, &length_ms) && length_ms < last_ms - now_ms) {
        uint64_t ms = is_past ? now_ms - u64_min(length_ms, now_ms) : now_ms + length_ms;
        *out_ms = ms - ms % 1000;
        return OK;
    }
    status failed = FAIL(diag, USAGE, "--%s: '%s' is not a time", flag, text);
    (void)FAIL(diag, USAGE, "write it as 2027-01-31T00:00:00Z, or as a length of time such as 8h");
    return failed;
}

struct str moment_text(struct arena *arena, uint64_t ms)
{
    char text[TIMEFMT_SIZE];
    timefmt_iso_ms(ms, text);
    return arena_printf(arena, "%.*sZ", SECONDS_SIZE, text);
}
