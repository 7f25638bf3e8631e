/* SPDX-License-Identifier: Apache-2.0 */
/*
 * upsert.c - finds the rows that a batch of changes deletes. upsert_internal.h has the invariants.
 *
 * The changes are sorted by key. A put or a delete deletes the rows of the key's earlier changes,
 * and all of its rows that the index has.
 */
#include "worker/ingest/upsert/upsert_internal.h"

#include <stdlib.h>

enum { NO_ROW = -1, KEEPS = 1, FIRST_CAPACITY = 1024 };

struct upsert {
    struct upsert_files files;
    /* `file` is twice the number of the change, plus KEEPS if earlier rows stay. `position` is the
     * number of its row in the batch, or NO_ROW. */
    struct key_entry *pending;
    size_t pending_count, pending_capacity, put_count;

    /* Of the last attempt. A place is a file's number above a position in that file. */
    struct arena arena;
    uint64_t *places; /* of each row of the batch */
    uint64_t *doomed; /* the places of the rows to delete */
    size_t doomed_count, doomed_capacity;
    uint64_t print;           /* of the doomed rows that the index has */
    struct known_file **made; /* the batch's files */
    struct upsert_change *changes;
    size_t change_count;
    bool is_prepared;
};

static void end_attempt(struct upsert *upsert)
{
    arena_reset(&upsert->arena);
    mem_free(upsert->doomed);
    upsert->doomed = NULL;
    upsert->doomed_count = upsert->doomed_capacity = upsert->change_count = 0;
    upsert->print = 0;
    upsert->is_prepared = false;
}

status upsert_open(struct worker_task *task, const struct json *key, uint64_t memory_bytes,
                   struct diag *diag, struct upsert **out)
{
    struct upsert *upsert = mem_zalloc(sizeof *upsert);
    if (upsert == NULL)
        return NO_MEMORY(diag);
    arena_init(&upsert->arena, allocator_heap(), task->memory_bytes);
    status result = upsert__files_open(&upsert->files, task, key, memory_bytes, diag);
    if (is_ok(result))
        *out = upsert;
    else
        upsert_close(upsert);
    return result;
}

void upsert_set_hooks(struct upsert *upsert, struct upsert_hooks hooks)
{
    upsert->files.hooks = hooks;
}

void upsert_close(struct upsert *upsert)
{
    if (upsert == NULL)
        return;
    end_attempt(upsert);
    upsert__files_close(&upsert->files);
    mem_free(upsert->pending);
    mem_free(upsert);
}

/* --- changes --- */

static bool grow(void **items, size_t item_bytes, size_t *capacity)
{
    size_t wanted = u64_max(*capacity * 2, FIRST_CAPACITY);
    void *grown = mem_realloc(*items, wanted * item_bytes);
    if (grown == NULL)
        return false;
    *items = grown;
    *capacity = wanted;
    return true;
}

static status add_change(struct upsert *upsert, struct str key, uint32_t number, uint32_t flags,
                         struct diag *diag)
{
    size_t count = upsert->pending_count;
    if (count == INT32_MAX)
        return FAIL(diag, TOO_LARGE, "cannot commit 2^31 changes at once");
    if (count == upsert->pending_capacity &&
        !grow((void **)&upsert->pending, sizeof *upsert->pending, &upsert->pending_capacity))
        return NO_MEMORY(diag);
    upsert->pending[upsert->pending_count++] =
        (struct key_entry){hash128(key, upsert->files.seed), (uint32_t)count * 2 + flags, number};
    return OK;
}

static status add_row(struct upsert *upsert, struct str key, uint32_t number, uint32_t flags,
                      struct diag *diag)
{
    if (number != upsert->put_count)
        return FAIL(diag, INTERNAL, "row %zu of a batch has no key", upsert->put_count);
    TRY(add_change(upsert, key, number, flags, diag));
    upsert->put_count++;
    return OK;
}

status upsert_put(struct upsert *upsert, struct str key, uint32_t number, struct diag *diag)
{
    return add_row(upsert, key, number, 0, diag);
}

status upsert_add(struct upsert *upsert, struct str key, uint32_t number, struct diag *diag)
{
    return add_row(upsert, key, number, KEEPS, diag);
}

status upsert_delete(struct upsert *upsert, struct str key, struct diag *diag)
{
    return add_change(upsert, key, (uint32_t)NO_ROW, 0, diag);
}

void upsert_forget(struct upsert *upsert)
{
    mem_free(upsert->pending);
    upsert->pending = NULL;
    upsert->pending_count = upsert->pending_capacity = upsert->put_count = 0;
}

/* Counts what the commit will take for them, too: two places, and room to sort one. */
uint64_t upsert_pending_bytes(const struct upsert *upsert)
{
    return upsert->pending_count * (sizeof *upsert->pending + 3 * sizeof *upsert->places);
}

static int by_key(const void *left, const void *right)
{
    const struct hash128 *a = &((const struct key_entry *)left)->key;
    const struct hash128 *b = &((const struct key_entry *)right)->key;
    if (a->high != b->high)
        return a->high < b->high ? -1 : 1;
    return (a->low > b->low) - (a->low < b->low);
}

/* For a walk over the sorted changes from the last to the first, with `is_replaced` of the step
 * before: whether a later change of the key deletes the row of this one. */
static bool is_replaced_at(const struct upsert *upsert, size_t i, bool is_replaced)
{
    const struct key_entry *change = &upsert->pending[i];
    return i + 1 < upsert->pending_count && by_key(&change[0], &change[1]) == 0 &&
           (is_replaced || (change[1].file & KEEPS) == 0);
}

/* --- the rows to delete --- */

static status doom(struct upsert *upsert, uint64_t place, struct diag *diag)
{
    if (upsert->doomed_count == upsert->doomed_capacity &&
        (upsert->doomed_count * 2 * sizeof place > upsert->files.task->memory_bytes / 2 ||
         !grow((void **)&upsert->doomed, sizeof place, &upsert->doomed_capacity)))
        return NO_MEMORY(diag);
    upsert->doomed[upsert->doomed_count++] = place;
    return OK;
}

static status take_found(void *context, const struct key_entry *entry, struct diag *diag)
{
    struct upsert *upsert = context;
    upsert->print +=
        table_place_print(upsert__find(&upsert->files, entry->file)->id, entry->position);
    return doom(upsert, (uint64_t)entry->file << 32 | entry->position, diag);
}

/* The changes are sorted. */
static status find_replaced(struct upsert *upsert, key_index_take *take, void *context,
                            struct diag *diag)
{
    const struct key_entry *wanted = upsert->pending;
    size_t count = 0;
    for (size_t i = 0; i < upsert->pending_count; i++)
        count += (upsert->pending[i].file & KEEPS) == 0;
    if (count < upsert->pending_count) {
        struct key_entry *some = ARENA_ARRAY(&upsert->arena, struct key_entry, count + 1);
        if ((wanted = some) == NULL)
            return NO_MEMORY(diag);
        for (size_t i = 0; i < upsert->pending_count; i++)
            if ((upsert->pending[i].file & KEEPS) == 0)
                *some++ = upsert->pending[i];
    }
    return key_index_find(upsert->files.index, wanted, count, take, context, diag);
}

/* Gives the batch's files their numbers. If the commit fails, no list has them, and they are
 * forgotten like any file that is gone. */
static status place_rows(struct upsert *upsert, const struct rows_made *made, struct diag *diag)
{
    uint64_t count = 0;
    for (size_t i = 0; i < made->file_count; i++)
        count += (uint64_t)made->files[i].entry.record_count;
    if (count != upsert->put_count)
        return FAIL(diag, INTERNAL, "the rows of a batch and their keys differ in number");
    upsert->places = ARENA_ARRAY(&upsert->arena, uint64_t, upsert->put_count + 1);
    upsert->made = ARENA_ARRAY(&upsert->arena, struct known_file *, made->file_count + 1);
    if (upsert->places == NULL || upsert->made == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < made->file_count; i++) {
        const struct rows_file *file = &made->files[i];
        TRY(upsert__know(&upsert->files, &file->entry, diag, &upsert->made[i]));
        for (uint64_t at = 0; at < (uint64_t)file->entry.record_count; at++) {
            ASSERT(file->numbers[at] < upsert->put_count);
            upsert->places[file->numbers[at]] = (uint64_t)upsert->made[i]->number << 32 | at;
        }
    }
    return OK;
}

/* A radix sort, the lowest byte first, that skips the bytes in which all places agree. */
static status sort_doomed(struct upsert *upsert, struct diag *diag)
{
    size_t count = upsert->doomed_count;
    uint64_t *other = mem_alloc((count + 1) * sizeof *other), differing = 0;
    if (other == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < count; i++)
        differing |= upsert->doomed[i] ^ upsert->doomed[0];
    for (unsigned shift = 0; shift < 64; shift += 8) {
        uint64_t *from = upsert->doomed;
        size_t starts[257] = {0};
        if ((differing >> shift & 0xFF) == 0)
            continue;
        for (size_t i = 0; i < count; i++)
            starts[(from[i] >> shift & 0xFF) + 1]++;
        for (size_t i = 1; i < COUNTOF(starts); i++)
            starts[i] += starts[i - 1];
        for (size_t i = 0; i < count; i++)
            other[starts[from[i] >> shift & 0xFF]++] = from[i];
        upsert->doomed = other;
        upsert->doomed_capacity = count;
        other = from;
    }
    mem_free(other);
    return OK;
}

static status find_doomed(struct upsert *upsert, struct diag *diag)
{
    bool is_replaced = false;
    key_entries_sort(upsert->pending, upsert->pending_count);
    for (size_t i = upsert->pending_count; i-- > 0;) {
        uint32_t number = upsert->pending[i].position;
        is_replaced = is_replaced_at(upsert, i, is_replaced);
        if (number != (uint32_t)NO_ROW && is_replaced)
            TRY(doom(upsert, upsert->places[number], diag));
    }
    TRY(find_replaced(upsert, take_found, upsert, diag));
    return sort_doomed(upsert, diag);
}

/* Makes a change for each file with doomed rows, and adds them to its set (U3). */
static status make_changes(struct upsert *upsert, const struct rows_made *made, struct diag *diag)
{
    const uint64_t *doomed = upsert->doomed;
    size_t count = 0;
    for (size_t i = 0; i < upsert->doomed_count; i++)
        count += i == 0 || doomed[i] >> 32 != doomed[i - 1] >> 32;
    TRY(ALLOCATE(&upsert->arena, upsert->changes, count + 1, diag));
    for (size_t at = 0; at < upsert->doomed_count;) {
        struct known_file *known = upsert__find(&upsert->files, (uint32_t)(doomed[at] >> 32));
        struct upsert_change *change = &upsert->changes[upsert->change_count++];
        *change = (struct upsert_change){.known = known, .rows = &doomed[at]};
        change->data = known->listed != NULL
                           ? &known->listed->data->entry.file
                           : &made->files[known->number - upsert->made[0]->number].entry;
        for (; at < upsert->doomed_count && doomed[at] >> 32 == known->number; at++) {
            TRY(positions_add(&known->deleted, (uint32_t)doomed[at], diag));
            change->row_count++;
        }
    }
    return OK;
}

/* --- attempts --- */

/* Takes back an attempt that no snapshot has or will have. */
static void take_back(struct upsert *upsert, const struct remote_table *table)
{
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    for (size_t i = 0; i < upsert->change_count; i++, arena_reset(&arena)) {
        const struct upsert_change *change = &upsert->changes[i];
        for (size_t j = 0; j < change->row_count; j++)
            (void)positions_remove(&change->known->deleted, (uint32_t)change->rows[j]);
        if (change->deletes.path.data != NULL)
            remote_forget_file(table, change->deletes.path, &arena);
    }
    arena_deinit(&arena);
    end_attempt(upsert);
}

static status attempt(struct upsert *upsert, const struct remote_table *table,
                      const struct rows_made *made, struct snapshot_writer *writer,
                      struct diag *diag)
{
    struct table_list list;
    if (writer->format_version < 2)
        return FAIL(diag, UNSUPPORTED,
                    "cannot replace rows by key in a table of format version 1, which has no "
                    "delete files; set its property format-version to 2 or 3");
    TRY(upsert__follow(&upsert->files, table, diag, &list));
    TRY(place_rows(upsert, made, diag));
    TRY(find_doomed(upsert, diag));
    TRY(make_changes(upsert, made, diag));
    return upsert__write_deletes(upsert->files.task, table, &list, upsert->changes,
                                 upsert->change_count, writer, &upsert->arena, diag);
}

status upsert_prepare(struct upsert *upsert, const struct remote_table *table,
                      const struct rows_made *made, struct snapshot_writer *writer,
                      struct diag *diag, uint64_t *out_deleted)
{
    take_back(upsert, table);
    status result = attempt(upsert, table, made, writer, diag);
    if (!is_ok(result)) {
        take_back(upsert, table);
        return result;
    }
    upsert->is_prepared = true;
    *out_deleted = upsert->doomed_count;
    return OK;
}

/* Notes the delete files that the next list will have for the file, so that none is read back. */
static status note_change(const struct upsert_change *change, struct diag *diag)
{
    struct known_file *known = change->known;
    known->delete_count = 0;
    for (size_t i = 0; known->listed != NULL && i < known->listed->delete_count; i++) {
        const struct table_entry *older = known->listed->deletes[i];
        if (!change->deletes.has_content_offset && !upsert__replaces(change, older))
            TRY(upsert__note_deletes(known, older->id, diag));
    }
    return upsert__note_deletes(known, table_entry_id(&change->deletes), diag);
}

status upsert_committed(struct upsert *upsert, const struct rows_made *made, struct diag *diag)
{
    bool is_replaced = false;
    (void)made;
    ASSERT(upsert->is_prepared);
    for (size_t i = 0; i < upsert->change_count; i++)
        TRY(note_change(&upsert->changes[i], diag));
    for (size_t i = upsert->pending_count; i-- > 0;) {
        const struct key_entry *change = &upsert->pending[i];
        is_replaced = is_replaced_at(upsert, i, is_replaced);
        if (change->position == (uint32_t)NO_ROW || is_replaced)
            continue;
        uint64_t place = upsert->places[change->position];
        const struct key_entry entry = {change->key, (uint32_t)(place >> 32), (uint32_t)place};
        TRY(key_index_add(upsert->files.index, &entry, diag));
    }
    upsert_forget(upsert);
    end_attempt(upsert);
    return OK;
}

uint64_t upsert_deleted_print(const struct upsert *upsert)
{
    return upsert->print;
}

/* --- between commits --- */

status upsert_follow(struct upsert *upsert, const struct remote_table *table, struct diag *diag,
                     struct table_list *out)
{
    ASSERT(!upsert->is_prepared);
    return upsert__follow(&upsert->files, table, diag, out);
}

struct live_files *upsert_rows(struct upsert *upsert)
{
    return upsert->files.rows;
}

uint64_t upsert_count(const struct upsert *upsert)
{
    uint64_t count = 0, first, last;
    for (size_t i = 0; i < upsert->files.count; i++) {
        const struct known_file *known = upsert->files.known[i];
        struct positions_cursor cursor = positions_from(&known->keyless, 0);
        count += (uint64_t)known->rows - positions_count(&known->deleted);
        while (positions_next(&cursor, &first, &last))
            for (; first <= last; first++)
                count -= !positions_has(&known->deleted, first);
    }
    return count;
}

static status note_found(void *context, const struct key_entry *entry, struct diag *diag)
{
    (void)entry;
    (void)diag;
    *(bool *)context = true;
    return OK;
}

status upsert_deletes_any(struct upsert *upsert, struct diag *diag, bool *out)
{
    *out = false;
    key_entries_sort(upsert->pending, upsert->pending_count);
    return find_replaced(upsert, note_found, out, diag);
}

struct search {
    const struct upsert *upsert;
    struct upsert_wanted *wanted;
    struct key_entry *sorted; /* `position` is the index in `wanted` */
    size_t count;
};

static status take_wanted(void *context, const struct key_entry *entry, struct diag *diag)
{
    const struct search *search = context;
    const struct key_entry *found =
        bsearch(entry, search->sorted, search->count, sizeof *entry, by_key);
    (void)diag;
    ASSERT(found != NULL);
    search->wanted[found->position].file =
        upsert__find(&search->upsert->files, entry->file)->listed;
    search->wanted[found->position].position = entry->position;
    return OK;
}

status upsert_find(struct upsert *upsert, struct upsert_wanted *wanted, size_t count,
                   struct diag *diag)
{
    struct search search = {upsert, wanted, mem_alloc((count + 1) * sizeof *search.sorted), count};
    if (search.sorted == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < count; i++) {
        search.sorted[i] =
            (struct key_entry){hash128(wanted[i].key, upsert->files.seed), 0, (uint32_t)i};
        wanted[i].file = NULL;
    }
    key_entries_sort(search.sorted, count);
    status result =
        key_index_find(upsert->files.index, search.sorted, count, take_wanted, &search, diag);
    mem_free(search.sorted);
    return result;
}
