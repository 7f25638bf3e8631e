/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lmdb_memory.c - gives back the mapped memory through which the store reads its file.
 *
 * LMDB maps the file. A page that was read counts as the process's memory until the kernel needs it
 * elsewhere, so a node's memory would grow with its state. Therefore slices of the map are given
 * back every pause_ns, round after round, until no more than the limit is resident. The pages stay
 * in the system's file cache; a page that is still in use returns by a page fault that reads no
 * disk.
 *
 * Uses of the store do this on their way. A copy reads the whole state faster than uses come, so it
 * gives back memory itself.
 *
 * Needs the store's mutex, so that the map can neither move nor end meanwhile (L4). The map is
 * read-only and shared, so no data in it can be lost.
 */
#include "replica/storage/lmdb_internal.h"

#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LOOK_USES = 64, SLICE_SIZE = 64 << 20 };
static const uint64_t pause_ns = UINT64_C(100000000);

/* Resident pages of files, the program's own among them; 0: not known. */
static uint64_t mapped_resident(void)
{
    char text[128];
    uint64_t pages = 0;
    struct str field = {0};
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL)
        return 0;
    struct str statm = {text, fread(text, 1, sizeof text, file)};
    (void)fclose(file);
    for (int i = 0; i < 3; i++) /* size, resident, shared */
        (void)str_split(&statm, ' ', &field);
    return str_to_u64(field, &pages) ? pages * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

struct map {
    char *start;
    size_t size;
};

/* Takes the hexadecimal digits off the text's front. */
static uint64_t take_hex(struct str *text)
{
    uint64_t value = 0;
    for (; text->size > 0; text->data++, text->size--) {
        char c = *text->data;
        if (c >= '0' && c <= '9')
            value = value << 4 | (uint64_t)(c - '0');
        else if (c >= 'a' && c <= 'f')
            value = value << 4 | (uint64_t)(c - 'a' + 10);
        else
            break;
    }
    return value;
}

/* "START-END r--s OFFSET DEVICE INODE PATH", as /proc/self/maps has it. */
static bool is_map_of(struct str line, uint64_t inode, struct map *out)
{
    struct str field = {0};
    uint64_t found = 0;
    uint64_t start = take_hex(&line);
    line = str_from_pos(line, 1);
    uint64_t end = take_hex(&line);
    if (end <= start || !str_starts(line, STR(" r--s ")))
        return false;
    for (int i = 0; i < 5; i++)
        (void)str_split(&line, ' ', &field);
    *out = (struct map){(char *)(uintptr_t)start, (size_t)(end - start)};
    return str_to_u64(field, &found) && found == inode;
}

/* Finds where the file is mapped, and up to which address it has bytes. */
static bool find_map(const struct lmdb_store *store, struct map *out)
{
    struct stat info;
    mdb_filehandle_t fd;
    char line[512];
    bool found = false;
    if (mdb_env_get_fd(store->mdb, &fd) != 0 || fstat(fd, &info) != 0)
        return false;
    FILE *maps = fopen("/proc/self/maps", "re");
    if (maps == NULL)
        return false;
    while (!found && fgets(line, sizeof line, maps) != NULL)
        found = is_map_of(str_from(line), info.st_ino, out);
    (void)fclose(maps);
    out->size = found ? (size_t)u64_min(out->size, (uint64_t)info.st_size) : 0;
    return found;
}

/* This is only advice to the kernel: if it fails, the pages stay resident. */
void lmdb__let_go(struct lmdb_store *store)
{
    struct map map;
    if (mapped_resident() <= store->resident_max_bytes || !find_map(store, &map))
        return;
    for (size_t gone = 0; gone < map.size && mapped_resident() > store->resident_max_bytes;
         gone += SLICE_SIZE) {
        if (store->slice >= map.size)
            store->slice = 0;
        (void)madvise(map.start + store->slice,
                      (size_t)u64_min(SLICE_SIZE, map.size - store->slice), MADV_DONTNEED);
        store->slice += SLICE_SIZE;
    }
}

void lmdb__give_back(struct lmdb_store *store)
{
    if (++store->uses % LOOK_USES != 0)
        return;
    uint64_t now = store->env->ops->monotonic_ns(store->env);
    if (now < store->next_look_ns)
        return;
    store->next_look_ns = now + pause_ns;
    lmdb__let_go(store);
}
