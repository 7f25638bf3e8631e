/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task_log.c - the logs of tasks: the last lines of each task, in pieces of some KiB.
 *
 *     J m <task> <piece>     fence, attempt, then for each line: number, time, severity, text
 *     J i                    the newest piece
 *     J i <piece % PIECES>   the task and the number of the piece that took this place last
 *
 * L1  A call adds to the cluster's log only the new lines of the task, and at most one older piece
 *     that is written again.
 * L2  A task has at most JOBS_PIECES_MAX pieces, and all tasks together have at most PIECES. The
 *     oldest ones are deleted first.
 * L3  Lines of an attempt are numbered. A line that is sent twice is kept once. A gap in the
 *     numbers means that lines were left out.
 * L4  Text is one line of UTF-8 without control characters, whatever the worker has sent. Times
 *     never go back.
 */
#include "state/jobs/jobs_internal.h"

enum {
    PIECES = 16384,
    PIECE_BYTES = 4096,
    LINE_BYTES = 32, /* what a line costs beside its text */
    LINES_MAX = PIECE_BYTES / LINE_BYTES,
    CALL_BYTES = 4 * PIECE_BYTES /* of the lines of one call, only the last ones are kept */
};

struct piece {
    uint64_t number; /* 0: not stored yet */
    uint64_t fence;
    uint64_t attempt;
    size_t bytes;
    size_t count;
    struct jobs_line lines[LINES_MAX];
};

static struct key piece_key(uint64_t task, uint64_t number)
{
    struct key key = key_jobs(KEY_JOBS_LOG);
    key_u64(&key, task);
    key_u64(&key, number);
    return key;
}

static size_t cost_of(const struct jobs_line *line)
{
    return LINE_BYTES + line->text.size;
}

/* --- text (L4) --- */

/* The position after a terminal sequence, as "\033[1;31m", or after the character that begins
 * one. */
static size_t skip_escape(struct str text, size_t at)
{
    if (++at == text.size || text.data[at] != '[')
        return at;
    do
        at++;
    while (at < text.size && (text.data[at] < '@' || text.data[at] > '~'));
    return at < text.size ? at + 1 : at;
}

static void clean(struct buf *out, struct str text)
{
    for (size_t i = 0; i < text.size && out->size < JOBS_LINE_MAX;) {
        unsigned char c = (unsigned char)text.data[i];
        bool is_c1 = c == 0xC2 && i + 1 < text.size && (unsigned char)text.data[i + 1] < 0xA0;
        if (c == 0x1B) {
            i = skip_escape(text, i);
            continue;
        }
        buf_byte(out, c < ' ' || c == 0x7F || is_c1 ? ' ' : (char)c);
        i += is_c1 ? 2 : 1;
    }
    while (out->size > 0 && out->data[out->size - 1] == ' ')
        out->size--;
    while (out->size > 0 && !str_is_utf8(buf_view(out))) /* removes a character that was cut */
        out->size--;
}

/* --- rows --- */

static status read_piece(struct jobs_context *context, uint64_t task, uint64_t number,
                         struct piece *out)
{
    struct key key = piece_key(task, number);
    struct str value = {"", 0};
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &value, &found));
    struct cursor at = cursor_of(value);
    out->number = number;
    out->fence = cursor_varint(&at);
    out->attempt = cursor_varint(&at);
    out->bytes = out->count = 0;
    while (cursor_left(&at) > 0 && out->count < LINES_MAX) {
        struct jobs_line *line = &out->lines[out->count++];
        line->fence = out->fence;
        line->attempt = out->attempt;
        line->number = cursor_varint(&at);
        line->time_ms = cursor_varint(&at);
        line->severity = (enum log_level)(cursor_u8(&at) & 3);
        line->text = cursor_bytes(&at, cursor_varint(&at));
        out->bytes += cost_of(line);
    }
    return at.failed ? FAIL(context->diag, CORRUPT, "the log of a task cannot be read") : OK;
}

/* L2. Deletes the piece that had this place before. */
static status take_place(struct jobs_context *context, uint64_t task, uint64_t *out_number)
{
    struct key newest = key_jobs(KEY_JOBS_LOG_PLACE);
    struct key place = newest;
    uint64_t before[2];
    bool found = false;
    TRY(rows__numbers(context, &newest, out_number, 1, &found));
    ++*out_number;
    key_u64(&place, *out_number % PIECES);
    TRY(rows__numbers(context, &place, before, COUNTOF(before), &found));
    if (found) {
        struct key old = piece_key(before[0], before[1]);
        TRY(kv_delete(context->batch, key_str(&old), context->diag));
    }
    const uint64_t now[] = {task, *out_number};
    TRY(rows__numbers_put(context, &newest, out_number, 1));
    return rows__numbers_put(context, &place, now, COUNTOF(now));
}

static status write_piece(struct jobs_context *context, uint64_t task, struct piece *piece)
{
    struct buf value;
    if (piece->count == 0)
        return OK;
    if (piece->number == 0)
        TRY(take_place(context, task, &piece->number));
    buf_init(&value, context->arena, 2 * PIECE_BYTES);
    buf_varint(&value, piece->fence);
    buf_varint(&value, piece->attempt);
    for (size_t i = 0; i < piece->count; i++) {
        const struct jobs_line *line = &piece->lines[i];
        buf_varint(&value, line->number);
        buf_varint(&value, line->time_ms);
        buf_byte(&value, (char)line->severity);
        buf_varint(&value, line->text.size);
        buf_str(&value, line->text);
    }
    TRY(buf_finish(&value, "the log of a task", context->diag));
    struct key key = piece_key(task, piece->number);
    return kv_put(context->batch, key_str(&key), buf_view(&value), context->diag);
}

/* Numbers of a task's pieces, oldest first. One call adds no more pieces than are kept. */
static status list_pieces(struct jobs_context *context, uint64_t task,
                          uint64_t out[2 * JOBS_PIECES_MAX], size_t *out_count)
{
    struct key prefix = key_jobs(KEY_JOBS_LOG);
    struct str *keys;
    key_u64(&prefix, task);
    TRY(rows__keys(context, &prefix, &prefix, 2 * JOBS_PIECES_MAX, &keys, out_count));
    for (size_t i = 0; i < *out_count; i++)
        out[i] = key_read_u64(keys[i], prefix.size);
    return OK;
}

/* Deletes all pieces but the newest `keep`. */
static status drop_pieces(struct jobs_context *context, uint64_t task, size_t keep)
{
    uint64_t numbers[2 * JOBS_PIECES_MAX];
    size_t count = 0;
    TRY(list_pieces(context, task, numbers, &count));
    for (size_t i = 0; i + keep < count; i++) {
        struct key key = piece_key(task, numbers[i]);
        TRY(kv_delete(context->batch, key_str(&key), context->diag));
    }
    return OK;
}

status task_log__delete(struct jobs_context *context, uint64_t task)
{
    return drop_pieces(context, task, 0);
}

/* --- appending --- */

struct task_log {
    struct jobs_context *context;
    const struct jobs_task *task;
    struct piece *piece; /* the newest piece */
    uint64_t number;     /* of the last line of this attempt */
    uint64_t time_ms;    /* no new line gets an earlier time */
};

static status begin(struct task_log *log)
{
    uint64_t numbers[2 * JOBS_PIECES_MAX];
    size_t count = 0;
    struct piece *piece = log->piece = ARENA_NEW(log->context->arena, struct piece);
    if (piece == NULL)
        return NO_MEMORY(log->context->diag);
    log->time_ms = log->task->started_ms;
    TRY(list_pieces(log->context, log->task->id, numbers, &count));
    if (count > 0)
        TRY(read_piece(log->context, log->task->id, numbers[count - 1], piece));
    if (piece->count > 0)
        log->time_ms = u64_max(log->time_ms, piece->lines[piece->count - 1].time_ms);
    if (piece->count > 0 && piece->fence == log->task->fence)
        log->number = piece->lines[piece->count - 1].number;
    else
        piece->number = piece->count = piece->bytes = 0;
    piece->fence = log->task->fence;
    piece->attempt = log->task->attempt;
    return OK;
}

static status append_line(struct task_log *log, const struct jobs_line *sent)
{
    struct jobs_context *context = log->context;
    struct piece *piece = log->piece;
    struct jobs_line line = *sent;
    uint64_t now = jobs__now(context);
    struct buf text;
    if (line.number != 0 && line.number <= log->number)
        return OK; /* A line that is sent twice is kept only once (L3). */
    buf_init(&text, context->arena, JOBS_LINE_MAX + 1);
    clean(&text, sent->text);
    TRY(buf_finish(&text, "a log line of a task", context->diag));
    line.text = buf_view(&text);
    line.number = line.number == 0 ? log->number + 1 : line.number;
    line.time_ms = u64_max(log->time_ms, line.time_ms == 0 ? now : u64_min(line.time_ms, now));
    if (piece->bytes + cost_of(&line) > PIECE_BYTES) {
        TRY(write_piece(context, log->task->id, piece));
        piece->number = piece->count = piece->bytes = 0;
    }
    piece->lines[piece->count++] = line;
    piece->bytes += cost_of(&line);
    log->number = line.number;
    log->time_ms = line.time_ms;
    return OK;
}

status jobs_log_append(struct jobs_context *context, uint64_t id, uint64_t fence,
                       const struct jobs_line *lines, size_t count)
{
    struct jobs_task task;
    struct task_log log = {.context = context, .task = &task};
    size_t first = count;
    size_t bytes = 0;
    TRY(jobs_get_own_task(context, id, &task));
    if (task.fence != fence)
        return FAIL(context->diag, FENCED,
                    "the task was given to another worker: your log lines for it are not kept");
    TRY(begin(&log));
    while (first > 0 && bytes <= CALL_BYTES)
        bytes += LINE_BYTES + u64_min(lines[--first].text.size, JOBS_LINE_MAX);
    /* The gap in the numbers shows readers that lines were left out (L3). */
    if (first > 0 && lines[0].number == 0)
        log.number += first;
    for (size_t i = first; i < count; i++)
        TRY(append_line(&log, &lines[i]));
    TRY(write_piece(context, id, log.piece));
    return drop_pieces(context, id, JOBS_PIECES_MAX);
}

/* --- reading --- */

status jobs_log_read(struct jobs_context *context, uint64_t id, struct jobs_line **out,
                     size_t *out_count)
{
    uint64_t numbers[2 * JOBS_PIECES_MAX];
    struct piece *piece = ARENA_NEW(context->arena, struct piece);
    struct jobs_task task;
    size_t count = 0;
    TRY(rows__task(context, id, &task)); /* NOT_FOUND */
    TRY(list_pieces(context, id, numbers, &count));
    *out = ARENA_ARRAY(context->arena, struct jobs_line, count * LINES_MAX + 1);
    if (piece == NULL || *out == NULL)
        return NO_MEMORY(context->diag);
    *out_count = 0;
    for (size_t i = 0; i < count; i++) {
        TRY(read_piece(context, id, numbers[i], piece));
        memcpy(*out + *out_count, piece->lines, piece->count * sizeof(**out));
        *out_count += piece->count;
    }
    return OK;
}
