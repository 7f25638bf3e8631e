/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_deadline.c - writes with a deadline.
 *
 * A proposed write cannot be taken back. So at the deadline the client gets DEADLINE_EXCEEDED,
 * which means that the write may still happen, and the write continues. Therefore it has its own
 * memory: its call, which is in the exchange, may have been freed when the write is done.
 *
 * I1  A write is in the list until it is done or its deadline passes. Under the lock it is decided
 *     which comes first, and only that side uses the call.
 * I2  An expired write is freed when its task ends, any other one after its call was answered.
 */
#include "io/env/thread.h"
#include "io/env/wake.h"
#include "server/api/etcd/etcd_call.h"

#include <pthread.h>
#include <time.h>

enum { WRITE_MEMORY = 256 << 20 };

struct etcd_write {
    struct etcd_write *prev;
    struct etcd_write *next;
    struct etcd_deadlines *deadlines;
    struct etcd_call *call; /* invalid once the write has expired */
    void (*then)(struct http_exchange *exchange);
    uint64_t deadline_ns;
    bool has_expired;
    struct proposal proposal;
    struct etcd_change change;
    struct arena arena;
    status result;
    struct diag diag;
};

struct etcd_deadlines {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct etcd_write *first;
    uint64_t next_ns; /* when the thread wakes up by itself */
    bool stop;
    bool started;
    pthread_t thread;
    struct env *env;
};

/* --- the thread --- */

static void unlink_write(struct etcd_deadlines *all, struct etcd_write *write)
{
    if (write->prev == NULL)
        all->first = write->next;
    else
        write->prev->next = write->next;
    if (write->next != NULL)
        write->next->prev = write->prev;
}

static void answer_late(struct http_exchange *exchange)
{
    etcd__refuse_late(exchange);
}

/* Answers the calls whose deadline has passed. Returns the next deadline. */
static uint64_t expire(struct etcd_deadlines *all)
{
    uint64_t now_ns = all->env->ops->monotonic_ns(all->env);
    uint64_t next_ns = UINT64_MAX;
    for (struct etcd_write *write = all->first, *next; write != NULL; write = next) {
        next = write->next;
        if (write->deadline_ns > now_ns) {
            next_ns = u64_min(next_ns, write->deadline_ns);
            continue;
        }
        unlink_write(all, write);
        write->has_expired = true;
        http_exchange_post(write->call->exchange, answer_late);
    }
    return next_ns;
}

static void *deadlines_main(void *argument)
{
    struct etcd_deadlines *all = argument;
    (void)pthread_mutex_lock(&all->lock);
    while (!all->stop) {
        all->next_ns = expire(all);
        if (all->next_ns == UINT64_MAX)
            (void)pthread_cond_wait(&all->wake, &all->lock);
        else
            (void)wake_wait(&all->wake, &all->lock, all->next_ns);
    }
    (void)pthread_mutex_unlock(&all->lock);
    return NULL;
}

status etcd__deadlines_open(struct env *env, struct diag *diag, struct etcd_deadlines **out)
{
    struct etcd_deadlines *all = mem_zalloc(sizeof(*all));
    if (all == NULL)
        return FAIL(diag, NOMEM, "could not allocate the deadlines of etcd's calls");
    all->env = env;
    all->next_ns = UINT64_MAX;
    (void)pthread_mutex_init(&all->lock, NULL);
    wake_init(&all->wake);
    all->started = thread_start(&all->thread, "etcd-deadlines", deadlines_main, all) == 0;
    if (!all->started) {
        etcd__deadlines_close(all);
        return FAIL(diag, NOMEM, "could not start the thread of etcd's deadlines");
    }
    *out = all;
    return OK;
}

void etcd__deadlines_close(struct etcd_deadlines *all)
{
    if (all == NULL)
        return;
    (void)pthread_mutex_lock(&all->lock);
    all->stop = true;
    (void)pthread_cond_signal(&all->wake);
    (void)pthread_mutex_unlock(&all->lock);
    if (all->started)
        (void)pthread_join(all->thread, NULL);
    ASSERT(all->first == NULL);
    (void)pthread_cond_destroy(&all->wake);
    (void)pthread_mutex_destroy(&all->lock);
    mem_free(all);
}

/* --- one write --- */

static void destroy(struct etcd_write *write)
{
    arena_deinit(&write->arena);
    mem_free(write);
}

static void enlist(struct etcd_deadlines *all, struct etcd_write *write)
{
    (void)pthread_mutex_lock(&all->lock);
    write->next = all->first;
    if (all->first != NULL)
        all->first->prev = write;
    all->first = write;
    if (write->deadline_ns < all->next_ns) {
        all->next_ns = write->deadline_ns;
        (void)pthread_cond_signal(&all->wake);
    }
    (void)pthread_mutex_unlock(&all->lock);
}

/* Takes a write out of the list. False: it has expired. */
static bool delist(struct etcd_deadlines *all, struct etcd_write *write)
{
    (void)pthread_mutex_lock(&all->lock);
    bool in_time = !write->has_expired;
    if (in_time)
        unlink_write(all, write);
    (void)pthread_mutex_unlock(&all->lock);
    return in_time;
}

static struct etcd_write *write_of(struct node_task *task)
{
    return CONTAINER_OF(task, struct etcd_write, proposal.task);
}

static void finish(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct etcd_write *write = call->write;
    memcpy(call->change.response, write->change.response, etcd__response_size(call->method));
    call->change.refusal = write->change.refusal;
    call->result = write->result;
    if (!is_ok(write->result))
        call->diag = write->diag;
    write->then(exchange);
    destroy(write); /* the answer has been copied out of it */
}

static void done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct etcd_write *write = write_of(self);
    kv_snapshot_close(snapshot);
    write->result = result;
    if (delist(write->deadlines, write))
        http_exchange_post(write->call->exchange, finish);
    else
        destroy(write);
}

static status prepare(struct etcd_write *write, struct etcd_call *call, struct str body)
{
    struct str copy = arena_copy(&write->arena, body);
    struct command *command = &write->proposal.command;
    command->caller = access_caller_copy(command->caller, &write->arena);
    if (copy.data == NULL || command->caller == NULL)
        return NO_MEMORY(&call->diag);
    return etcd__change_open(call, copy, &write->arena, &call->diag, &write->change);
}

status etcd__write_within(struct etcd_call *call, struct str body, uint64_t deadline_ns,
                          void (*then)(struct http_exchange *exchange))
{
    struct etcd *etcd = call->etcd;
    struct etcd_write *write = mem_zalloc(sizeof(*write));
    if (write == NULL)
        return NO_MEMORY(&call->diag);
    write->call = call;
    write->then = then;
    write->deadlines = etcd->deadlines;
    write->deadline_ns = deadline_ns;
    arena_init(&write->arena, call->exchange->arena->allocator, WRITE_MEMORY);
    write->proposal = (struct proposal){.command = call->proposal.command,
                                        .task = writing_task(call->exchange, done, &write->diag)};
    write->proposal.command.user = &write->change;
    write->proposal.task.arena = &write->arena;
    write->proposal.task.is_one_of_many = call->proposal.task.is_one_of_many;
    call->write = write;
    status result = prepare(write, call, body);
    if (is_ok(result)) {
        enlist(etcd->deadlines, write);
        result = node_submit(etcd->node, proposal_task(&write->proposal), &write->diag);
        if (is_ok(result))
            return OK; /* another thread has the call now */
        if (!delist(etcd->deadlines, write)) {
            destroy(write);
            return OK; /* the call has been answered */
        }
        call->diag = write->diag;
    }
    destroy(write);
    return result;
}
