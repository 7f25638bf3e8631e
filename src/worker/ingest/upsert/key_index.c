/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_index.c - sorted runs of entries, which are merged as they pile up.
 *
 * The first bits of the hash choose a shard. A shard has a few runs: files of entries that ascend
 * by the upper half of the hash. A run's directory in memory says where each of many equal ranges
 * of hashes, its slots, begins. So one key costs one small read in each run, and many keys are one
 * pass over it. A table that is changed in place would instead dirty a page for each key.
 *
 * K1  Before a search each run is some times larger than all later ones of its shard together.
 *     That factor differs between shards, so their largest merges come at different times, and a
 *     merge needs room on the disk for one shard only.
 * K2  Memory: half for new entries, an eighth for reading and writing, the rest for directories.
 *     A new directory takes at most half of what its shard has left; then its slots are wider.
 * K3  Files are open only while they are used, since a worker may have many indexes.
 */
#include "worker/ingest/upsert/key_index.h"

#include "table/iceberg/value.h"
#include "worker/run/scratch.h"

#include <stdio.h>

enum {
    SHARD_BITS = 4,
    SHARDS = 1 << SHARD_BITS,
    RUNS_MAX = 16,     /* of a shard */
    SLOT_ENTRIES = 16, /* on average, if there is memory for that */
    GAP_ENTRIES = 192, /* copying so many costs as much as another read */
    WINDOW_ENTRIES_MAX = 4096,
    FRESH_ENTRIES_MIN = 1024,
    FOLDER_BYTES_MAX = 4000,
    PATH_BYTES_MAX = 4096
};

struct run {
    uint64_t number; /* its file's name */
    uint32_t count;
    uint32_t slot_count;
    uint32_t *starts; /* of each slot, and the end */
};
struct shard {
    struct run runs[RUNS_MAX]; /* the oldest first */
    size_t run_count;
    uint64_t directory_bytes;
};
struct key_index {
    struct key_index_options options;
    char folder[FOLDER_BYTES_MAX];
    struct shard shards[SHARDS];
    struct key_entry *fresh; /* not yet in a run */
    size_t fresh_count, fresh_capacity;
    struct key_entry *windows; /* one for each run that is merged, and one for the result */
    size_t window_entries;
    uint64_t runs_made, disk_bytes;
};

/* --- sorting --- */

static int compare_entries(const void *left, const void *right)
{
    const struct key_entry *a = left, *b = right;
    if (a->key.high != b->key.high)
        return a->key.high < b->key.high ? -1 : 1;
    if (a->key.low != b->key.low)
        return a->key.low < b->key.low ? -1 : 1;
    if (a->file != b->file)
        return a->file < b->file ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

static void sort_few(struct key_entry *entries, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        struct key_entry entry = entries[i];
        size_t at = i;
        for (; at > 0 && compare_entries(&entries[at - 1], &entry) > 0; at--)
            entries[at] = entries[at - 1];
        entries[at] = entry;
    }
}

/* The byte that decides at this depth: of the key, then of the file and the position. */
static size_t digit_of(const struct key_entry *entry, unsigned depth)
{
    uint64_t word = depth < 8    ? entry->key.high
                    : depth < 16 ? entry->key.low
                                 : (uint64_t)entry->file << 32 | entry->position;
    return word >> (56 - depth % 8 * 8) & 0xFF;
}

/* A radix sort that swaps each entry into its bucket, and so needs no second array. */
static void sort_from(struct key_entry *entries, size_t count, unsigned depth)
{
    enum { FEW = 40, BUCKETS = 256 };
    size_t next[BUCKETS], ends[BUCKETS] = {0};
    if (count <= FEW || depth == sizeof *entries) {
        sort_few(entries, count);
        return;
    }
    for (size_t i = 0; i < count; i++)
        ends[digit_of(&entries[i], depth)]++;
    for (size_t i = 0, at = 0; i < BUCKETS; i++) {
        next[i] = at;
        at += ends[i];
        ends[i] = at;
    }
    for (size_t i = 0; i < BUCKETS; i++)
        while (next[i] < ends[i]) {
            struct key_entry entry = entries[next[i]];
            for (size_t to; (to = digit_of(&entry, depth)) != i;) {
                struct key_entry other = entries[next[to]];
                entries[next[to]++] = entry;
                __builtin_prefetch(&entries[u64_min(next[to] + 3, count)]);
                entry = other;
            }
            entries[next[i]++] = entry;
        }
    for (size_t i = 0, at = 0; i < BUCKETS; at = ends[i++])
        if (ends[i] - at > 1)
            sort_from(entries + at, ends[i] - at, depth + 1);
}

void key_entries_sort(struct key_entry *entries, size_t count)
{
    size_t sorted = 1;
    while (sorted < count && compare_entries(&entries[sorted - 1], &entries[sorted]) <= 0)
        sorted++;
    if (sorted < count)
        sort_from(entries, count, 0);
}

/* --- runs --- */

static size_t shard_of(const struct key_entry *entry)
{
    return entry->key.high >> (64 - SHARD_BITS);
}

/* How many of these sorted entries are in the shard of the first one. */
static size_t count_of_shard(const struct key_entry *entries, size_t count)
{
    size_t same = 1;
    while (same < count && shard_of(&entries[same]) == shard_of(entries))
        same++;
    return same;
}

static uint32_t slot_of(const struct run *run, const struct key_entry *entry)
{
    return (uint32_t)((lake_u128)(entry->key.high << SHARD_BITS) * run->slot_count >> 64);
}

static void name_run(const struct key_index *index, const struct run *run, char *path)
{
    (void)snprintf(path, PATH_BYTES_MAX, "%s/%llu", index->folder, (unsigned long long)run->number);
}

static void free_directory(struct shard *shard, struct run *run)
{
    if (run->starts != NULL)
        shard->directory_bytes -= (run->slot_count + UINT64_C(1)) * sizeof *run->starts;
    mem_free(run->starts);
    run->starts = NULL;
}

static status remove_run(struct key_index *index, const struct run *run, struct diag *diag)
{
    struct env *env = index->options.env;
    char path[PATH_BYTES_MAX];
    name_run(index, run, path);
    index->disk_bytes -= run->count * sizeof(struct key_entry);
    return env->ops->unlink(env, path, diag);
}

/* Reads a run through a window: entries [first, end) of the run are in memory. */
struct reader {
    struct env *env;
    struct env_file *file;
    const struct run *run;
    struct key_entry *window;
    uint64_t first, end;
    uint64_t at; /* the next entry of a merge */
};

static status reader_open(struct key_index *index, const struct run *run, size_t window,
                          struct diag *diag, struct reader *out)
{
    char path[PATH_BYTES_MAX];
    name_run(index, run, path);
    *out = (struct reader){.env = index->options.env,
                           .run = run,
                           .window = index->windows + window * index->window_entries};
    return out->env->ops->file_open(out->env, path, 0, diag, &out->file);
}

static void reader_close(struct reader *reader)
{
    if (reader->file != NULL)
        reader->env->ops->file_close(reader->env, reader->file);
}

static status reader_fill(struct reader *reader, uint64_t first, uint64_t end, struct diag *diag)
{
    size_t size = (end - first) * sizeof *reader->window, got = 0;
    ASSERT(first < end && end <= reader->run->count);
    TRY(reader->env->ops->file_read(reader->env, reader->file, first * sizeof *reader->window,
                                    reader->window, size, diag, &got));
    reader->first = first;
    reader->end = end;
    return got == size ? OK : FAIL(diag, IO, "a file of the index of keys has become shorter");
}

/* Writes the newest run of a shard. */
struct writer {
    struct key_index *index;
    struct env_file *file;
    struct run *run;
    struct key_entry *window;
    size_t waiting;     /* entries in the window */
    uint64_t next_slot; /* the first one whose start is not set */
};

static uint32_t count_slots(const struct key_index *index, const struct shard *shard,
                            uint64_t entries)
{
    uint64_t share = index->options.memory_bytes / 8 * 3 / SHARDS - sizeof *index / SHARDS;
    uint64_t left = share - u64_min(shard->directory_bytes + RUNS_MAX * 8, share);
    return (uint32_t)u64_max(u64_min(entries / SLOT_ENTRIES, left / 2 / sizeof(uint32_t)), 1);
}

/* `entries`: the run gets at most so many. */
static status writer_open(struct key_index *index, struct shard *shard, uint64_t entries,
                          struct diag *diag, struct writer *out)
{
    struct env *env = index->options.env;
    char path[PATH_BYTES_MAX];
    ASSERT(shard->run_count < RUNS_MAX);
    if (entries > UINT32_MAX)
        return FAIL(diag, TOO_LARGE, "the table has more rows than an index of keys can hold");
    struct run *run = &shard->runs[shard->run_count++];
    *run = (struct run){.number = index->runs_made++,
                        .slot_count = count_slots(index, shard, entries)};
    size_t bytes = (run->slot_count + UINT64_C(1)) * sizeof *run->starts;
    if ((run->starts = mem_alloc(bytes)) == NULL)
        return NO_MEMORY(diag);
    shard->directory_bytes += bytes;
    *out = (struct writer){
        .index = index, .run = run, .window = index->windows + RUNS_MAX * index->window_entries};
    name_run(index, run, path);
    return env->ops->file_open(env, path, ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE,
                               diag, &out->file);
}

static status writer_flush(struct writer *writer, struct diag *diag)
{
    struct key_index *index = writer->index;
    struct env *env = index->options.env;
    size_t size = writer->waiting * sizeof *writer->window;
    uint64_t offset = (writer->run->count - writer->waiting) * sizeof *writer->window;
    if (size > index->options.disk_bytes - index->disk_bytes)
        return FAIL(diag, NOSPACE,
                    "the index of keys needs more than the %llu MiB that the task may use in its "
                    "scratch folder; give the worker more",
                    (unsigned long long)(index->options.disk_bytes >> 20));
    index->disk_bytes += size;
    writer->waiting = 0;
    return env->ops->file_write(env, writer->file, offset, writer->window, size, diag);
}

static status writer_add(struct writer *writer, const struct key_entry *entry, struct diag *diag)
{
    struct run *run = writer->run;
    for (uint32_t slot = slot_of(run, entry); writer->next_slot <= slot;)
        run->starts[writer->next_slot++] = run->count;
    writer->window[writer->waiting++] = *entry;
    run->count++;
    return writer->waiting == writer->index->window_entries ? writer_flush(writer, diag) : OK;
}

/* `result`: that of the writing so far. */
static status writer_close(struct writer *writer, status result, struct diag *diag)
{
    struct env *env = writer->index->options.env;
    if (is_ok(result) && writer->waiting > 0)
        result = writer_flush(writer, diag);
    while (writer->next_slot <= writer->run->slot_count)
        writer->run->starts[writer->next_slot++] = writer->run->count;
    env->ops->file_close(env, writer->file);
    return result;
}

/* --- merging --- */

/* The next entry of a run; NULL at its end. */
static status peek(const struct key_index *index, struct reader *reader, struct diag *diag,
                   const struct key_entry **out)
{
    uint64_t count = reader->run->count;
    if (reader->at == reader->end && reader->at < count)
        TRY(reader_fill(reader, reader->at, u64_min(reader->at + index->window_entries, count),
                        diag));
    *out = reader->at == count ? NULL : &reader->window[reader->at - reader->first];
    return OK;
}

static status merge_entries(struct writer *writer, struct reader *readers, size_t count,
                            struct diag *diag)
{
    const struct key_index_options *options = &writer->index->options;
    const struct key_entry *heads[RUNS_MAX];
    uint64_t hashes[RUNS_MAX]; /* without the shard's bits, so that UINT64_MAX marks the end */
    for (size_t i = 0; i < count; i++) {
        TRY(peek(writer->index, &readers[i], diag, &heads[i]));
        hashes[i] = heads[i] == NULL ? UINT64_MAX : heads[i]->key.high << SHARD_BITS;
    }
    for (;;) {
        uint64_t lowest = UINT64_MAX;
        size_t at = count;
        for (size_t i = 0; i < count; i++) {
            at = hashes[i] < lowest ? i : at;
            lowest = u64_min(hashes[i], lowest);
        }
        if (at == count)
            return OK;
        if (options->is_live(options->context, heads[at]->file, heads[at]->position))
            TRY(writer_add(writer, heads[at], diag));
        readers[at].at++;
        TRY(peek(writer->index, &readers[at], diag, &heads[at]));
        hashes[at] = heads[at] == NULL ? UINT64_MAX : heads[at]->key.high << SHARD_BITS;
    }
}

/* Replaces the runs from `first` on by one. */
static status merge(struct key_index *index, struct shard *shard, size_t first, struct diag *diag)
{
    struct reader readers[RUNS_MAX] = {{0}};
    struct run old[RUNS_MAX];
    struct writer writer;
    size_t count = shard->run_count - first;
    uint64_t entries = 0;
    status result = OK;
    for (size_t i = 0; i < count; i++) {
        free_directory(shard, &shard->runs[first + i]);
        old[i] = shard->runs[first + i];
        entries += old[i].count;
    }
    shard->run_count = first;
    for (size_t i = 0; i < count && is_ok(result); i++)
        result = reader_open(index, &old[i], i, diag, &readers[i]);
    if (is_ok(result))
        result = writer_open(index, shard, entries, diag, &writer);
    if (is_ok(result))
        result = writer_close(&writer, merge_entries(&writer, readers, count, diag), diag);
    for (size_t i = 0; i < count; i++) {
        reader_close(&readers[i]);
        if (is_ok(result))
            result = remove_run(index, &old[i], diag);
    }
    return result;
}

/* Restores K1, and leaves room for another run. */
static status settle(struct key_index *index, size_t number, struct diag *diag)
{
    struct shard *shard = &index->shards[number];
    uint64_t sixteenths = 48 + number * 2, later = 0; /* the factor: from 3 to nearly 5 */
    size_t first = shard->run_count == RUNS_MAX ? RUNS_MAX - 2 : shard->run_count;
    for (size_t i = shard->run_count; i-- > 0; later += shard->runs[i].count)
        if (i < first && shard->runs[i].count * UINT64_C(16) < later * sixteenths)
            first = i;
    return first + 1 < shard->run_count ? merge(index, shard, first, diag) : OK;
}

/* --- adding --- */

static status write_run(struct key_index *index, const struct key_entry *entries, size_t count,
                        struct diag *diag)
{
    struct shard *shard = &index->shards[shard_of(entries)];
    struct writer writer;
    status result = OK;
    if (shard->run_count == RUNS_MAX)
        TRY(settle(index, shard_of(entries), diag));
    TRY(writer_open(index, shard, count, diag, &writer));
    for (size_t i = 0; i < count && is_ok(result); i++)
        result = writer_add(&writer, &entries[i], diag);
    return writer_close(&writer, result, diag);
}

static status write_fresh(struct key_index *index, struct diag *diag)
{
    key_entries_sort(index->fresh, index->fresh_count);
    for (size_t at = 0, count; at < index->fresh_count; at += count) {
        count = count_of_shard(index->fresh + at, index->fresh_count - at);
        TRY(write_run(index, index->fresh + at, count, diag));
    }
    index->fresh_count = 0;
    return OK;
}

static status make_room(struct key_index *index, struct diag *diag)
{
    uint64_t most = index->options.memory_bytes / 2 / sizeof *index->fresh;
    uint64_t capacity = u64_min(u64_max(index->fresh_capacity * 2, FRESH_ENTRIES_MIN), most);
    if (capacity == index->fresh_capacity)
        return write_fresh(index, diag);
    struct key_entry *fresh = mem_realloc(index->fresh, capacity * sizeof *fresh);
    if (fresh == NULL)
        return NO_MEMORY(diag);
    index->fresh = fresh;
    index->fresh_capacity = capacity;
    return OK;
}

status key_index_add(struct key_index *index, const struct key_entry *entry, struct diag *diag)
{
    if (index->fresh_count == index->fresh_capacity)
        TRY(make_room(index, diag));
    index->fresh[index->fresh_count++] = *entry;
    return OK;
}

/* --- finding --- */

struct search {
    struct key_index *index;
    const struct key_entry *wanted; /* of one shard */
    size_t count;
    key_index_take *take;
    void *context;
    struct diag *diag;
};

static bool is_same_key(const struct key_entry *a, const struct key_entry *b)
{
    return a->key.high == b->key.high && a->key.low == b->key.low;
}

/* Reads from `first` to the end of the slot of wanted key `i`, and the slots of the keys after it
 * as long as they are near. */
static status read_ahead(const struct search *search, struct reader *reader, size_t i,
                         uint64_t first)
{
    const struct run *run = reader->run;
    uint64_t limit = first + search->index->window_entries;
    uint64_t end = run->starts[slot_of(run, &search->wanted[i]) + 1];
    while (++i < search->count && end < limit) {
        const uint32_t *slot = &run->starts[slot_of(run, &search->wanted[i])];
        if (slot[0] > end + GAP_ENTRIES)
            break;
        end = slot[1];
    }
    return reader_fill(reader, first, u64_min(end, limit), search->diag);
}

static status search_run(const struct search *search, struct reader *reader)
{
    const struct key_index_options *options = &search->index->options;
    const struct run *run = reader->run;
    uint64_t below = 0; /* the entries before it are below the keys that are left */
    for (size_t i = 0; i < search->count; i++) {
        const struct key_entry *wanted = &search->wanted[i];
        const uint32_t *slot = &run->starts[slot_of(run, wanted)];
        if (i > 0 && is_same_key(wanted - 1, wanted))
            continue;
        for (uint64_t at = u64_max(slot[0], below); at < slot[1]; at++) {
            if (at < reader->first || at >= reader->end)
                TRY(read_ahead(search, reader, i, at));
            const struct key_entry *entry = &reader->window[at - reader->first];
            if (entry->key.high > wanted->key.high)
                break;
            if (entry->key.high < wanted->key.high)
                below = at + 1;
            else if (is_same_key(entry, wanted) &&
                     options->is_live(options->context, entry->file, entry->position))
                TRY(search->take(search->context, entry, search->diag));
        }
    }
    return OK;
}

static status search_shard(const struct search *search)
{
    const struct shard *shard = &search->index->shards[shard_of(search->wanted)];
    for (size_t i = 0; i < shard->run_count; i++) {
        struct reader reader;
        TRY(reader_open(search->index, &shard->runs[i], 0, search->diag, &reader));
        status result = search_run(search, &reader);
        reader_close(&reader);
        TRY(result);
    }
    return OK;
}

status key_index_find(struct key_index *index, const struct key_entry *wanted, size_t count,
                      key_index_take *take, void *context, struct diag *diag)
{
    struct search search = {.index = index, .take = take, .context = context, .diag = diag};
    TRY(write_fresh(index, diag));
    for (size_t at = 0; at < count; at += search.count) {
        search.wanted = wanted + at;
        search.count = count_of_shard(search.wanted, count - at);
        TRY(settle(index, shard_of(search.wanted), diag));
        TRY(search_shard(&search));
    }
    return OK;
}

/* --- the index --- */

status key_index_open(const struct key_index_options *options, struct diag *diag,
                      struct key_index **out)
{
    size_t length = strlen(options->folder);
    if (length >= FOLDER_BYTES_MAX)
        return FAIL(diag, INVALID, "the path of the scratch folder is too long");
    struct key_index *index = mem_zalloc(sizeof *index);
    if (index == NULL)
        return NO_MEMORY(diag);
    memcpy(index->folder, options->folder, length);
    index->options = *options;
    index->options.memory_bytes = u64_max(options->memory_bytes, KEY_INDEX_MEMORY_MIN);
    size_t column_bytes = (RUNS_MAX + 1) * sizeof *index->windows;
    index->window_entries =
        u64_min(index->options.memory_bytes / 8 / column_bytes, WINDOW_ENTRIES_MAX);
    index->windows = mem_alloc(index->window_entries * column_bytes);
    status result = index->windows == NULL
                        ? NO_MEMORY(diag)
                        : options->env->ops->mkdir(options->env, index->folder, diag);
    if (is_ok(result))
        *out = index;
    else
        key_index_close(index);
    return result;
}

void key_index_close(struct key_index *index)
{
    struct diag ignored = {.count = 0};
    if (index == NULL)
        return;
    for (size_t i = 0; i < SHARDS; i++)
        for (size_t j = 0; j < index->shards[i].run_count; j++)
            mem_free(index->shards[i].runs[j].starts);
    /* What stays is removed with the scratch folder. */
    (void)is_ok(scratch_remove(index->options.env, index->folder, &ignored));
    mem_free(index->fresh);
    mem_free(index->windows);
    mem_free(index);
}

uint64_t key_index_disk_bytes(const struct key_index *index)
{
    return index->disk_bytes;
}

uint64_t key_index_memory_bytes(const struct key_index *index)
{
    uint64_t entries = index->fresh_capacity + index->window_entries * (RUNS_MAX + 1);
    uint64_t bytes = sizeof *index + entries * sizeof(struct key_entry);
    for (size_t i = 0; i < SHARDS; i++)
        bytes += index->shards[i].directory_bytes;
    return bytes;
}
