/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_inbox.c - the work of a loop for exchanges: functions that any thread posts, and exchanges
 * that are gathered in one pass of the loop.
 *
 * One wake-up serves all posts that arrive before the loop takes the inbox. Posts of the loop's own
 * thread need none: the loop checks the inbox before it waits.
 */
#include "io/net/http/http_internal.h"

void http__loop_post(struct http_loop *loop, struct http_post *post, struct http_exchange *exchange,
                     void (*fn)(struct http_exchange *exchange))
{
    (void)pthread_mutex_lock(&loop->lock);
    ASSERT(post->fn == NULL);
    *post = (struct http_post){.exchange = exchange, .fn = fn};
    bool was_empty = loop->inbox == NULL;
    if (was_empty)
        loop->inbox = post;
    else
        loop->inbox_last->next = post;
    loop->inbox_last = post;
    if (pthread_equal(pthread_self(), loop->self) != 0 && !loop->is_draining)
        loop->has_own_post = true;
    else if (was_empty)
        (void)uv_async_send(&loop->wakeup);
    (void)pthread_mutex_unlock(&loop->lock);
}

void http__loop_run_posts(struct http_loop *loop)
{
    (void)pthread_mutex_lock(&loop->lock);
    struct http_post *post = loop->inbox;
    loop->inbox = NULL;
    loop->has_own_post = false;
    (void)pthread_mutex_unlock(&loop->lock);
    while (post != NULL) {
        struct http_post *next = post->next;
        void (*fn)(struct http_exchange *) = post->fn;
        post->fn = NULL;
        fn(post->exchange);
        post = next;
    }
}

void http__loop_gather(struct http_loop *loop, struct http_exchange *exchange,
                       void (*fn)(struct http_exchange *first))
{
    ASSERT(loop->gathered == NULL || loop->gathered_fn == fn);
    exchange->gathered = loop->gathered;
    loop->gathered = exchange;
    loop->gathered_fn = fn;
}

void http__loop_run_gathered(struct http_loop *loop)
{
    while (loop->gathered != NULL) {
        struct http_exchange *first = loop->gathered;
        loop->gathered = NULL;
        loop->gathered_fn(first);
    }
}
