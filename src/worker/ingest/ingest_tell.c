/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_tell.c - reports that say one thing, at any time: their answers are not taken.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>

enum { ARENA_BYTES = 64 << 20 };

static void write_question(const struct ingest_question *question, struct str text,
                           struct json_writer *w)
{
    jw_put_object(w, "question");
    jw_put_cstr(w, "kind", question->kind);
    jw_put_str(w, "topic", question->topic);
    jw_put_array(w, "partitions");
    jw_i64(w, question->partition);
    jw_end(w);
    jw_put_i64(w, "offset", question->offset);
    if (question->key != NULL) {
        jw_put_str(w, "table", question->table);
        jw_put_value(w, "key", question->key);
    }
    jw_put_str(w, "text", text);
    jw_end(w);
}

/* `question` NULL: the text is a problem. */
static status tell(struct ingest *ingest, const struct ingest_question *question, struct str text,
                   struct diag *diag)
{
    struct remote_reply reply;
    struct json_writer w;
    struct arena arena;
    struct buf body;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    buf_init(&body, &arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_u64(&w, "task", ingest->task->fence.task);
    jw_put_u64(&w, "fence", ingest->task->fence.fence);
    if (question != NULL) {
        write_question(question, text, &w);
    } else {
        jw_put_str(&w, "problem", text);
    }
    jw_end(&w);
    status result = buf_finish(&body, "a report", diag);
    if (is_ok(result))
        result = remote_manage(ingest->task->remote, "POST", ingest->path, buf_view(&body), &arena,
                               diag, &reply);
    arena_deinit(&arena);
    return result;
}

status ingest__tell_question(struct ingest *ingest, struct str text, struct diag *diag)
{
    return tell(ingest, &ingest->question, text, diag);
}

void ingest__tell_indexing(void *context, const struct remote_table *table, uint64_t rows)
{
    struct ingest *ingest = context;
    struct diag ignored = {.count = 0};
    struct str text = arena_printf(&ingest->batch,
                                   "it reads %" PRIu64
                                   " keys of the table %.*s for its index, and then continues",
                                   rows, STR_ARG(table->name.levels[table->name.count - 1]));
    if (text.data != NULL)
        (void)is_ok(tell(ingest, NULL, text, &ignored));
}
