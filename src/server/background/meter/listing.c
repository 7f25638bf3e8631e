/* SPDX-License-Identifier: Apache-2.0 */
/*
 * listing.c - see listing.h. Sizes and classes are the listing's, so the sums are those of the
 * store.
 */
#include "server/background/meter/listing.h"

#include "io/removal/hadoop_files.h"
#include "server/background/meter/file_set.h"
#include "server/background/removal/marker.h"

enum { PAGE_BYTES_MAX = 64 << 20 };
static const uint64_t YOUNG_MS = 6 * 3600 * 1000;
_Static_assert((int)OBJECT_ARCHIVE == (int)STORED_ARCHIVE, "a tier is a class");

typedef status take_page(void *user, const struct object_page *page, struct arena *arena);

static status each_page(struct meter_host *host, struct object_store *store, struct str folder,
                        take_page *take, void *user, struct diag *diag)
{
    struct arena arenas[2]; /* two, since the next page begins with a name in this one */
    struct object_page page = {.next = STR("")};
    status result = OK;
    arena_init(&arenas[0], allocator_heap(), PAGE_BYTES_MAX);
    arena_init(&arenas[1], allocator_heap(), PAGE_BYTES_MAX);
    size_t turn = 0;
    do {
        struct arena *arena = &arenas[turn++ % 2];
        arena_rewind(arena, 1 << 20);
        TRY_OUT(result, meter_go_on(host, diag));
        TRY_OUT(result, store->ops->list(store, folder, page.next, arena, diag, &page));
        TRY_OUT(result, take(user, &page, arena));
    } while (page.next.size > 0);
out:
    arena_deinit(&arenas[1]);
    arena_deinit(&arenas[0]);
    return result;
}

/* --- a table --- */

struct listing {
    struct file_set file_set;
    struct str folder;
    uint64_t now_ms;
    uint64_t files, missing, old_orphans, young_orphans;
};

/* What no snapshot names. A table that others write has its history in their format. */
static void count_unnamed(struct listing *listing, const struct object_entry *entry)
{
    const struct table_group *group = listing->file_set.group;
    struct str path = str_from_pos(entry->location, listing->folder.size + 1);
    enum usage_holder holder = HOLDER_ORPHANS;
    if (hadoop_files_has(&(struct hadoop_files){STR("")}, path))
        holder = HOLDER_METADATA;
    else if (group->table.is_hive)
        holder = HOLDER_LIVE;
    else if (group->table.is_followed)
        holder = HOLDER_HISTORY;
    listing->file_set.tallies[AFTER].bytes.of[holder][entry->tier] += entry->bytes;
    if (holder != HOLDER_ORPHANS)
        return;
    if (entry->modified_ms + YOUNG_MS > listing->now_ms)
        listing->young_orphans += entry->bytes;
    if (entry->modified_ms < group->orphans_older_than_ms &&
        (str_starts(path, STR("data/")) || str_starts(path, STR("metadata/"))))
        listing->old_orphans += entry->bytes;
}

static status count_page(void *user, const struct object_page *page, struct arena *arena)
{
    struct listing *listing = user;
    struct file_set *file_set = &listing->file_set;
    (void)arena;
    for (const struct object_entry *entry = page->entries; entry < page->entries + page->count;
         entry++) {
        enum place place = PLACE_OWN;
        bool is_in_slice = false;
        struct file_set_file *file = file_set_find(file_set, entry->location, &is_in_slice);
        if (!is_in_slice)
            continue;
        listing->files++;
        if (file != NULL) {
            file->is_listed = true;
            file_set->group->cut_files += !file->is_metadata && entry->bytes < file->bytes &&
                                          file->holds[AFTER].rank == RANK_LIVE;
            tally_add(&file_set->tallies[AFTER], file, AFTER, (enum usage_class)entry->tier,
                      entry->bytes);
            continue;
        }
        TRY(table_group_place(file_set->group, entry->location, &place));
        if (place == PLACE_OWN)
            count_unnamed(listing, entry);
    }
    return OK;
}

static status settle(struct file_set *file_set)
{
    struct listing *listing = file_set->user;
    struct table_group *group = file_set->group;
    if (file_set->slice == 0)
        group->cut_files = 0;
    if (file_set->slice == 0)
        listing->files = listing->missing = listing->old_orphans = listing->young_orphans = 0;
    for (size_t i = 0; i < BUF_COUNT(group->folders, struct str); i++) {
        listing->folder = BUF_ITEMS(group->folders, struct str)[i];
        TRY(each_page(group->host, group->store, listing->folder, count_page, listing,
                      group->diag));
    }
    for (const struct file_set_file *file = file_set->files;
         file != NULL && file < file_set->files + file_set->file_capacity; file++) {
        if (file->hash != 0 && file->is_outside)
            tally_add(&file_set->tallies[AFTER], file, AFTER, STORED_HOT, file->bytes);
        else if (file->hash != 0 && !file->is_listed && file->holds[AFTER].rank == RANK_LIVE)
            listing->missing++;
    }
    return OK;
}

/* The refs that hold most. */
static void keep_shares(const struct table_group *group, const struct tally *tally,
                        struct usage_numbers *out)
{
    for (size_t ref = 0; ref < u64_min(BUF_COUNT(group->refs, struct catalog_head), OWNER_MANY);
         ref++) {
        struct usage_share *least = &out->refs[0];
        for (struct usage_share *at = out->refs; at < out->refs + USAGE_REFS_MAX; at++)
            least = least->of != 0 && (at->of == 0 || at->bytes < least->bytes) ? at : least;
        if (least->of == 0 || least->bytes < tally->refs[ref])
            *least = (struct usage_share){ref + 1, tally->refs[ref]};
    }
    for (size_t i = 0; i < u64_min(BUF_COUNT(group->expiries, uint64_t), USAGE_EXPIRIES_MAX); i++)
        out->expiries[i] =
            (struct usage_share){BUF_ITEMS(group->expiries, uint64_t)[i], tally->expiries[i]};
}

status listing_of_table(struct table_group *group, uint64_t now_ms, struct usage_numbers *out)
{
    size_t count = BUF_COUNT(group->members, struct member);
    struct source *sources = ARENA_ARRAY(group->arena, struct source, count + 1);
    struct listing *listing = ARENA_NEW(group->arena, struct listing);
    if (sources == NULL || listing == NULL)
        return FAIL(group->diag, NOMEM, "no memory for the snapshots of a table");
    for (size_t i = 0; i < count; i++) {
        const struct member *member = table_group_member(group, i);
        sources[i] = (struct source){&member->snapshot, {member->hold, member->hold}};
    }
    listing->now_ms = now_ms;
    listing->file_set = (struct file_set){.group = group,
                                          .sources = sources,
                                          .source_count = count,
                                          .settle = settle,
                                          .user = listing};
    TRY(file_set_run(&listing->file_set));
    const struct tally *tally = &listing->file_set.tallies[AFTER];
    bool is_sure = !listing->file_set.is_unsure;
    *out = (struct usage_numbers){
        .bytes = tally->bytes,
        .listed_ms = now_ms,
        .listed_version = group->table.version,
        .listed_files = listing->files,
        .is_unsure = !is_sure,
        .expirable = is_sure ? tally->expirable : 0,
        .old_orphans = is_sure && group->may_delete ? listing->old_orphans : 0,
        .young_orphans = listing->young_orphans,
        .outside = tally->outside,
        .missing = u64_max(listing->missing, listing->file_set.lacks_list ? 1 : 0),
        .has_beyond = listing->file_set.has_beyond};
    keep_shares(group, tally, out);
    return OK;
}

/* --- the rest of a warehouse --- */

struct rest_page {
    struct listing_rest *rest;
    const struct object_page *page;
};

static status count_rest(struct catalog_context *context, void *user)
{
    const struct rest_page *given = user;
    struct listing_rest *rest = given->rest;
    enum catalog_occupant occupant = CATALOG_NOBODY;
    struct str folder = STR("");
    uint64_t table = 0;
    for (size_t i = 0; i < given->page->count; i++) {
        const struct object_entry *entry = &given->page->entries[i];
        struct str above = str_slice(entry->location, 0, (size_t)str_rfind(entry->location, '/'));
        if (catalog_location_within(str_from_pos(above, rest->warehouse->location.size),
                                    STR(MARKER_FOLDER)))
            continue; /* the marker and the journal are small, and no orphans */
        if (!str_eq(above, folder))
            TRY(catalog_occupant_of(context, rest->warehouse, above, &occupant, &table));
        folder = above;
        rest->files++;
        if (occupant != CATALOG_A_TABLE && occupant != CATALOG_A_PURGE)
            rest->bytes.of[occupant == CATALOG_A_VIEW      ? HOLDER_METADATA
                           : occupant == CATALOG_AN_EXPIRY ? HOLDER_DROPPED
                                                           : HOLDER_ORPHANS][entry->tier] +=
                entry->bytes;
    }
    return OK;
}

static status take_rest(void *user, const struct object_page *page, struct arena *arena)
{
    struct rest_page given = {user, page};
    return meter_read(given.rest->host, arena, given.rest->diag, count_rest, &given);
}

status listing_of_rest(struct listing_rest *rest, struct str folder)
{
    return each_page(rest->host, rest->store, folder, take_rest, rest, rest->diag);
}
