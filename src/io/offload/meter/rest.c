/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest.c - counts the bytes of a warehouse that lie in no table's folder.
 */
#include "io/offload/meter/measure.h"
#include "state/catalog/removal/owner.h"

struct rest {
    struct offload_work *work;
    struct rest_numbers numbers;
    struct buf table; /* the folder of the table in which the last page has ended, or empty */
};

static struct str folder_of(const struct object_entry *file)
{
    return str_slice(file->location, 0, (size_t)str_rfind(file->location, '/'));
}

/* Moves the files whose owner is not known to the front of the page, and returns their number. */
static size_t pick(struct rest *rest, struct object_page *page, struct buf *out_folders)
{
    size_t count = 0, root_bytes = rest->work->warehouse->location.size;
    for (size_t i = 0; i < page->count; i++) {
        struct str folder = folder_of(&page->entries[i]);
        if (catalog_location_within(str_from_pos(folder, root_bytes), STR(MARKER_FOLDER)))
            continue; /* The marker and the journal are small, and they are no orphans. */
        rest->numbers.files++;
        if (rest->table.size > 0 && catalog_location_within(folder, buf_view(&rest->table)))
            continue;
        if (count == 0 || !str_eq(folder, folder_of(&page->entries[count - 1])))
            buf_append(out_folders, &folder, sizeof(folder));
        page->entries[count++] = page->entries[i];
    }
    return count;
}

static status count_page(void *user, struct object_page *page, struct arena *arena)
{
    struct rest *rest = user;
    const struct folder_owner *owner;
    struct buf folders;
    buf_init(&folders, arena, SIZE_MAX);
    size_t count = pick(rest, page, &folders);
    rest->work->files_done += page->count;
    if (count == 0)
        return OK;
    TRY(folder_owners_ask(rest->work, &folders, &owner));
    for (const struct object_entry *file = page->entries; file < page->entries + count; file++) {
        owner += file > page->entries && !str_eq(folder_of(file), folder_of(file - 1));
        enum usage_holder holder = owner->occupant == CATALOG_A_VIEW      ? HOLDER_METADATA
                                   : owner->occupant == CATALOG_AN_EXPIRY ? HOLDER_DROPPED
                                                                          : HOLDER_ORPHANS;
        if (owner->occupant != CATALOG_A_TABLE && owner->occupant != CATALOG_A_PURGE)
            rest->numbers.bytes.of[holder][file->tier] += file->bytes;
    }
    buf_clear(&rest->table);
    buf_str(&rest->table, str_slice(page->entries[count - 1].location, 0, owner->table_bytes));
    return buf_finish(&rest->table, "the name of a folder", rest->work->diag);
}

status offload_measure_rest(struct offload_work *work)
{
    struct rest rest = {work};
    buf_init(&rest.table, work->arena, SIZE_MAX);
    TRY(offload_each_page(work, work->folder, count_page, &rest));
    codec_numbers(&work->result, &rest.numbers, sizeof(rest.numbers));
    return OK;
}
