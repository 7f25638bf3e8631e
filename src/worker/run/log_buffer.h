/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * log_buffer.h - the last lines of a task's log that the catalog does not have yet, numbered.
 *
 * At most `room` bytes are kept, and sent at a time. The line numbers tell the catalog which lines
 * are missing, and which were sent twice (state/jobs/task_log.c).
 */
#include "base/json.h"
#include "base/log.h"

#include <pthread.h>

enum { LOG_BUFFER_MIN = 1024, LOG_BUFFER_MAX = 8192 };
struct log_buffer {
    pthread_mutex_t lock;
    uint64_t task;
    uint64_t fence;
    uint64_t first; /* number of the first line in the buffer */
    uint64_t next;  /* number of the next new line */
    size_t room;
    size_t size;
    char data[LOG_BUFFER_MAX]; /* a head and its text for each line */
};
/* `room`: LOG_BUFFER_MIN to LOG_BUFFER_MAX. */
void log_buffer_init(struct log_buffer *buffer, size_t room);
void log_buffer_deinit(struct log_buffer *buffer);
/* Starts the log of another task, and drops the lines of the previous one. */
void log_buffer_begin(struct log_buffer *buffer, uint64_t task, uint64_t fence);
/* `text` may hold any bytes. This and the functions below may be called from any thread. */
void log_buffer_add(struct log_buffer *buffer, uint64_t time_ms, enum log_level severity,
                    struct str text);
bool log_buffer_is_empty(struct log_buffer *buffer);

/* The lines up to `next` were sent. */
struct log_mark {
    uint64_t fence;
    uint64_t next;
};
/* {"id", "fence", "from", "lines"}, as the management API takes it. */
struct log_mark log_buffer_write(struct log_buffer *buffer, struct json_writer *w);
/* Drops the lines that the catalog has received. */
void log_buffer_drop(struct log_buffer *buffer, struct log_mark mark);
