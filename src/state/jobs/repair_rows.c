/* SPDX-License-Identifier: Apache-2.0 */
/*
 * repair_rows.c - reads rows of tasks that are not valid JSON.
 *
 * Older versions cut long errors inside a character, and gave tasks of events an input with the
 * same member twice. Such a task must not stop other tasks, and people must be able to look at it
 * and to cancel it. So its row is read as it was meant.
 */
#include "state/jobs/jobs_internal.h"

enum { CHARACTER_MAX = 4 };

/* Size of the UTF-8 character that begins at `at`; 0: no valid one begins there. */
static size_t character_at(struct str text, size_t at)
{
    for (size_t size = 1; size <= CHARACTER_MAX && at + size <= text.size; size++)
        if (str_is_utf8(str_slice(text, at, at + size)))
            return size;
    return 0;
}

status repair__text(struct jobs_context *context, struct str text, struct str *out)
{
    struct buf repaired;
    *out = text;
    if (str_is_utf8(text))
        return OK;
    buf_init(&repaired, context->arena, text.size);
    for (size_t at = 0; at < text.size;) {
        size_t size = character_at(text, at);
        buf_str(&repaired, size == 0 ? STR("?") : str_slice(text, at, at + size));
        at += u64_max(size, 1);
    }
    TRY(buf_finish(&repaired, "a text of a task", context->diag));
    *out = buf_view(&repaired);
    return OK;
}

/* Of members with the same name only the first one is written. */
static void write_once(struct json_writer *w, const struct json *object)
{
    struct json_iter iter = json_iter(object);
    const struct json *value;
    struct str name;
    jw_object(w);
    while (json_next(&iter, &name, &value))
        if (json_get_str(object, name) == value) {
            jw_key_str(w, name);
            jw_value(w, value);
        }
    jw_end(w);
}

status repair__row(struct jobs_context *context, struct str row, const char *what,
                   const struct json **out)
{
    struct json_limits limits = json_limits_document();
    struct json_iter iter;
    const struct json *value;
    struct json_writer w;
    struct buf repaired;
    struct str name;
    limits.may_repeat_keys = true;
    TRY(repair__text(context, row, &row));
    if (!is_ok(json_parse(context->arena, row, &limits, NULL, &value)))
        return FAIL(context->diag, CORRUPT, "the row of %s cannot be read", what);
    buf_init(&repaired, context->arena, 2 * row.size);
    json_writer_init(&w, &repaired);
    jw_object(&w);
    for (iter = json_iter(value); json_next(&iter, &name, &value);) {
        jw_key_str(&w, name);
        if (json_is(value, JSON_OBJECT))
            write_once(&w, value);
        else
            jw_value(&w, value);
    }
    jw_end(&w);
    TRY(buf_finish(&repaired, "a row of jobs", context->diag));
    limits.may_repeat_keys = false;
    return json_parse(context->arena, buf_view(&repaired), &limits, context->diag, out);
}
