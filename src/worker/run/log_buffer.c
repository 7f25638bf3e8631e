/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_buffer.c - buffers a task's log lines until the catalog has received them.
 */
#include "worker/run/log_buffer.h"

#include "state/jobs/jobs.h"

struct head {
    uint64_t time_ms;
    uint32_t severity;
    uint32_t size; /* of the text behind it */
};

_Static_assert(sizeof(struct head) + JOBS_LINE_MAX <= LOG_BUFFER_MIN, "a line has no room");

void log_buffer_init(struct log_buffer *buffer, size_t room)
{
    ASSERT(room >= LOG_BUFFER_MIN && room <= LOG_BUFFER_MAX);
    buffer->room = room;
    pthread_mutex_init(&buffer->lock, NULL);
}

void log_buffer_deinit(struct log_buffer *buffer)
{
    pthread_mutex_destroy(&buffer->lock);
}

void log_buffer_begin(struct log_buffer *buffer, uint64_t task, uint64_t fence)
{
    pthread_mutex_lock(&buffer->lock);
    buffer->task = task;
    buffer->fence = fence;
    buffer->first = buffer->next = 1;
    buffer->size = 0;
    pthread_mutex_unlock(&buffer->lock);
}

static struct head head_at(const struct log_buffer *buffer, size_t at)
{
    struct head head;
    memcpy(&head, buffer->data + at, sizeof(head));
    return head;
}

static void drop_first(struct log_buffer *buffer)
{
    size_t size = sizeof(struct head) + head_at(buffer, 0).size;
    buffer->size -= size;
    memmove(buffer->data, buffer->data + size, buffer->size);
    buffer->first++;
}

void log_buffer_add(struct log_buffer *buffer, uint64_t time_ms, enum log_level severity,
                    struct str text)
{
    text = str_cut(text, JOBS_LINE_MAX);
    const struct head head = {time_ms, severity, (uint32_t)text.size};
    bool is_utf8 = str_is_utf8(text);
    pthread_mutex_lock(&buffer->lock);
    while (buffer->size + sizeof(head) + text.size > buffer->room)
        drop_first(buffer);
    memcpy(buffer->data + buffer->size, &head, sizeof(head));
    buffer->size += sizeof(head);
    for (size_t i = 0; i < text.size; i++)
        buffer->data[buffer->size++] =
            is_utf8 || (unsigned char)text.data[i] < 0x80 ? text.data[i] : '?';
    buffer->next++;
    pthread_mutex_unlock(&buffer->lock);
}

bool log_buffer_is_empty(struct log_buffer *buffer)
{
    pthread_mutex_lock(&buffer->lock);
    bool is_empty = buffer->size == 0;
    pthread_mutex_unlock(&buffer->lock);
    return is_empty;
}

static void write_lines(const struct log_buffer *buffer, struct json_writer *w)
{
    jw_array(w);
    for (size_t at = 0; at < buffer->size;) {
        struct head head = head_at(buffer, at);
        at += sizeof(head);
        jw_object(w);
        jw_put_u64(w, "time-ms", head.time_ms);
        jw_put_cstr(w, "severity", log_level_name((enum log_level)head.severity));
        jw_put_str(w, "text", (struct str){buffer->data + at, head.size});
        jw_end(w);
        at += head.size;
    }
    jw_end(w);
}

struct log_mark log_buffer_write(struct log_buffer *buffer, struct json_writer *w)
{
    pthread_mutex_lock(&buffer->lock);
    const struct log_mark mark = {buffer->fence, buffer->next};
    jw_object(w);
    jw_put_u64(w, "id", buffer->task);
    jw_put_u64(w, "fence", buffer->fence);
    jw_put_u64(w, "from", buffer->first);
    jw_key(w, "lines");
    write_lines(buffer, w);
    jw_end(w);
    pthread_mutex_unlock(&buffer->lock);
    return mark;
}

void log_buffer_drop(struct log_buffer *buffer, struct log_mark mark)
{
    pthread_mutex_lock(&buffer->lock);
    while (buffer->fence == mark.fence && buffer->first < mark.next && buffer->size > 0)
        drop_first(buffer);
    pthread_mutex_unlock(&buffer->lock);
}
