/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sample.c - turns metrics into samples for the recorder, and encodes the changes between them.
 */
#include "server/recorder/sample.h"

#include "server/recorder/record.h"

static bool is_kept(struct str line)
{
    ptrdiff_t brace = str_find(line, '{');
    return line.size > 0 && line.data[0] != '#' &&
           !(brace > 0 && str_ends(str_slice(line, 0, (size_t)brace), STR("_bucket")));
}

static void add_lines(struct str metrics, bool of_routes, struct buf *out)
{
    struct str line;
    while (str_split(&metrics, '\n', &line)) {
        if (str_starts(line, STR("http_server_request_")) != of_routes || !is_kept(line) ||
            out->size + line.size >= RECORD_PAYLOAD_MAX)
            continue;
        buf_str(out, line);
        buf_byte(out, '\n');
    }
}

/* The routes have the most series, so they come last, and are cut first. */
void sample_from_metrics(struct str metrics, struct buf *out)
{
    add_lines(metrics, false, out);
    add_lines(metrics, true, out);
}

bool sample_next(struct str *rest, struct str *out_name, struct str *out_value)
{
    struct str line;
    if (rest->size == 0 || !str_split(rest, '\n', &line))
        return false;
    ptrdiff_t blank = str_rfind(line, ' ');
    *out_name = str_slice(line, 0, blank < 0 ? 0 : (size_t)blank);
    *out_value = str_from_pos(line, (size_t)(blank + 1));
    return true;
}

bool sample_changes(struct str before, struct str now, struct buf *out)
{
    struct str name[2];
    struct str value[2];
    for (uint64_t index = 0; sample_next(&now, &name[1], &value[1]); index++) {
        if (!sample_next(&before, &name[0], &value[0]) || !str_eq(name[0], name[1]))
            return false;
        if (str_eq(value[0], value[1]))
            continue;
        buf_u64(out, index);
        buf_byte(out, ' ');
        buf_str(out, value[1]);
        buf_byte(out, '\n');
    }
    return before.size == 0;
}
