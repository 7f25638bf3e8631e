/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * key_index.h - on a worker's disk: at which positions of which files the rows of a key are.
 *
 * A key is known by a hash of 128 bits. Among 10^10 keys two have the same hash with a chance of
 * 1.5 * 10^-19. Entries are only added. The owner says which of them are still live, and the index
 * drops the others when it meets them. Nothing is synced: the files are useless without the
 * process.
 *
 * After a failure the index can only be closed. NOSPACE: the disk is full or `disk_bytes` is used
 * up. NOMEM, IO.
 */
#include "base/hash.h"
#include "io/env/env.h"

struct key_entry {
    struct hash128 key;
    uint32_t file;
    uint32_t position;
};
/* Sorts in place by key, then file, then position. */
void key_entries_sort(struct key_entry *entries, size_t count);

enum { KEY_INDEX_MEMORY_MIN = 256 << 10 };
struct key_index_options {
    struct env *env;
    const char *folder;    /* is made, and removed by key_index_close; copied */
    uint64_t memory_bytes; /* less than the minimum means the minimum */
    uint64_t disk_bytes;
    /* Once this is false for a position, it must stay so. */
    bool (*is_live)(void *context, uint32_t file, uint32_t position);
    void *context;
};
struct key_index;
status key_index_open(const struct key_index_options *options, struct diag *diag,
                      struct key_index **out);
void key_index_close(struct key_index *index); /* may be NULL */

status key_index_add(struct key_index *index, const struct key_entry *entry, struct diag *diag);

typedef status key_index_take(void *context, const struct key_entry *entry, struct diag *diag);
/* Calls `take` once for each live entry with the key of one of `wanted`, which are sorted and may
 * repeat. `take` must not use the index. */
status key_index_find(struct key_index *index, const struct key_entry *wanted, size_t count,
                      key_index_take *take, void *context, struct diag *diag);

uint64_t key_index_disk_bytes(const struct key_index *index);
uint64_t key_index_memory_bytes(const struct key_index *index);
