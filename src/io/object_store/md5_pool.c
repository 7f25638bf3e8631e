/* SPDX-License-Identifier: Apache-2.0 */
/*
 * md5_pool.c - one of the calling threads hashes for all, until its own bytes are done. It never
 * waits for company: jobs gather by themselves when the processor is short of time.
 */
#include "io/object_store/md5_pool.h"

/* New jobs join after each slice. Less than a slice is not worth a thread's sleep. */
enum { SLICE_BYTES = 256 << 10 };

struct md5_job {
    struct md5 *md5;
    struct str left; /* whole blocks */
    struct md5_job *next;
};

/* Needs the lock, and releases it while it hashes. */
static void hash_slice(struct md5_pool *pool)
{
    struct md5 *sums[MD5_LANES];
    const char *data[MD5_LANES];
    size_t count = 0, size = SLICE_BYTES;
    for (struct md5_job *job = pool->jobs; job != NULL && count < MD5_LANES; job = job->next) {
        sums[count] = job->md5;
        data[count++] = job->left.data;
        size = u64_min(size, job->left.size);
    }
    pool->is_hashing = true;
    pthread_mutex_unlock(&pool->lock);
    md5_add_together(sums, data, count, size);
    pthread_mutex_lock(&pool->lock);
    pool->is_hashing = false;
    for (struct md5_job **link = &pool->jobs; count > 0; count--) {
        struct md5_job *job = *link;
        job->left = str_from_pos(job->left, size);
        if (job->left.size > 0) {
            link = &job->next;
            continue;
        }
        *link = job->next;
        pthread_cond_broadcast(&pool->has_ended);
    }
}

void md5_pool_add(struct md5_pool *pool, struct md5 *md5, struct str bytes)
{
    if (pool == NULL || bytes.size < SLICE_BYTES) {
        md5_add(md5, bytes);
        return;
    }
    size_t begin = (MD5_BLOCK_SIZE - md5->size % MD5_BLOCK_SIZE) % MD5_BLOCK_SIZE;
    size_t end = bytes.size - (bytes.size - begin) % MD5_BLOCK_SIZE;
    struct md5_job job = {md5, str_slice(bytes, begin, end), NULL};
    struct md5_job **link = &pool->jobs;
    md5_add(md5, str_slice(bytes, 0, begin));
    pthread_mutex_lock(&pool->lock);
    while (*link != NULL)
        link = &(*link)->next;
    *link = &job;
    while (job.left.size > 0) {
        if (pool->is_hashing)
            pthread_cond_wait(&pool->has_ended, &pool->lock);
        else
            hash_slice(pool);
    }
    pthread_mutex_unlock(&pool->lock);
    md5_add(md5, str_from_pos(bytes, end));
}
