/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * md5_pool.h - lets threads compute their MD5s together. One MD5 cannot use vector instructions,
 * but several can, for little more than the time of two.
 */
#include "io/object_store/md5.h"

#include <pthread.h>

/* It begins as zeros, and needs no end. */
struct md5_pool {
    pthread_mutex_t lock;
    pthread_cond_t has_ended;
    struct md5_job *jobs; /* the oldest first */
    bool is_hashing;
};
/* As md5_add. `pool` may be NULL. */
void md5_pool_add(struct md5_pool *pool, struct md5 *md5, struct str bytes);
