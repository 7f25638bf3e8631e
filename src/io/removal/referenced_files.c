/* SPDX-License-Identifier: Apache-2.0 */
/*
 * referenced_files.c - collects the files that tables refer to, so that none of them is deleted.
 *
 * Memory: a name_filter, and that of a reader and a walk.
 */
#include "io/removal/referenced_files.h"

#include <stdio.h>

enum { NAME_ARENA_BYTES_MAX = 64 << 20, TABLES_MAX = 1 << 20, KNOWN_OF_A_KIND = 64 };

/* --- the files of a warehouse --- */

static status locate(const void *context, struct str written, struct arena *arena,
                     struct diag *diag, struct file_place *out)
{
    const struct warehouse_files *files = context;
    out->store = files->store;
    return catalog_file_check(arena, files->warehouse, written, "File", diag, &out->location);
}

struct table_reader warehouse_reader(const struct warehouse_files *files)
{
    struct table_reader reader = table_reader(locate, files);
    reader.memory_bytes = TABLE_READER_NODE_BYTES;
    return reader;
}

status warehouse_walk_add(struct snapshot_walk *walk, const struct catalog_file *file)
{
    const struct manifest_file unlisted = snapshot_unlisted(file->location);
    const struct snapshot_list list = {file->location, .data_files = file->total_data_files,
                                       .delete_files = file->total_delete_files,
                                       .size_bytes = file->list_bytes,
                                       .manifest_count = file->manifests};
    ASSERT(file->kind == CATALOG_FILE_MANIFEST || file->kind == CATALOG_FILE_MANIFEST_LIST);
    return file->kind == CATALOG_FILE_MANIFEST ? snapshot_walk_add_manifest(walk, &unlisted, 0)
                                               : snapshot_walk_add(walk, &list, 0);
}

/* --- collecting --- */

static void mark_unsure(struct referenced_files *referenced, struct str location, const char *why)
{
    if (referenced->unsure)
        return;
    referenced->unsure = referenced->walk.is_over = true;
    int size = snprintf(referenced->text, sizeof(referenced->text), "%.*s: %s",
                        (int)u64_min(location.size, 300), location.data, why);
    referenced->why =
        (struct str){referenced->text, u64_min((uint64_t)size, sizeof(referenced->text) - 1)};
}

/* Lists are read first. Each kind has its own share, so that they cannot crowd out data files. */
static status know(struct referenced_files *referenced, struct str inside, enum known_kind kind)
{
    bool fresh = false;
    bool is_below = referenced->folder.size > 0 && str_starts(inside, referenced->folder) &&
                    inside.size > referenced->folder.size &&
                    inside.data[referenced->folder.size] == '/';
    if (!is_below || kind == KNOWN_KINDS || referenced->known_counts[kind] == KNOWN_OF_A_KIND)
        return OK;
    TRY(name_set_add(&referenced->known, inside, referenced->diag, &fresh));
    referenced->known_counts[kind] += fresh;
    return OK;
}

static bool is_in_slice(const struct referenced_files *referenced, struct str location)
{
    ASSERT(referenced->slice < referenced->slice_count);
    return referenced->slice_count == 1 ||
           str_hash(location) % referenced->slice_count == referenced->slice;
}

static struct str last_segment(struct str location)
{
    return str_from_pos(location, (size_t)(str_rfind(location, '/') + 1));
}

static status follow(struct referenced_files *referenced, struct str location, struct diag *diag,
                     struct str *out)
{
    return links_follow(&referenced->links, referenced->warehouse->location, location, diag, out);
}

static bool is_in_folder(const struct referenced_files *referenced, struct str location)
{
    for (size_t end = 0; end <= location.size && !name_filter_is_empty(&referenced->folders); end++)
        if ((end == location.size || location.data[end] == '/') &&
            name_filter_has(&referenced->folders, str_slice(location, 0, end)))
            return true;
    return false;
}

status referenced_files_add_folder(struct referenced_files *referenced, struct str folder)
{
    struct arena *arena = &referenced->name_arena;
    struct str real;
    arena_rewind(arena, 1 << 16);
    /* Hive takes any text. The part that is clear lies around the files. */
    while (!catalog_file_canonical(arena, folder, &folder)) {
        ptrdiff_t slash = str_rfind(folder, '/');
        if (slash <= 0 || folder.size > (1 << 14))
            return OK;
        folder.size = (size_t)slash;
    }
    if (links_resolve(referenced->warehouse->location, folder, arena, &real))
        TRY(name_filter_add(&referenced->folders, real, referenced->diag));
    return name_filter_add(&referenced->folders, folder, referenced->diag);
}

bool referenced_files_has(struct referenced_files *referenced, struct str location)
{
    struct str real;
    if (referenced->slice_count == 1 && name_filter_is_empty(&referenced->files) &&
        name_filter_is_empty(&referenced->folders))
        return false;
    /* What cannot be reached cannot be deleted either, and the deletion says why. */
    (void)is_ok(follow(referenced, location, NULL, &real));
    return !is_in_slice(referenced, real) || name_filter_has(&referenced->files, real) ||
           is_in_folder(referenced, real) || is_in_folder(referenced, location) ||
           (referenced->has_outside && name_filter_has(&referenced->files, last_segment(real)));
}

status referenced_files_propose(struct referenced_files *referenced, struct name_filter *candidates,
                                struct str location)
{
    struct str real;
    (void)is_ok(follow(referenced, location, NULL, &real));
    if (!str_eq(real, location))
        TRY(name_filter_add(candidates, real, referenced->diag));
    return name_filter_add(candidates, location, referenced->diag);
}

/* A location outside of the warehouse may lead into it, by a link, a mount or another name of the
 * bucket. So it keeps every file of the same last segment. */
static status add_outside(struct referenced_files *referenced, struct str location)
{
    referenced->has_outside = true;
    return name_filter_add(&referenced->files, last_segment(location), referenced->diag);
}

/* A location that is not clear may be any file. KNOWN_KINDS stands for a file that may have been
 * deleted long ago. */
static status add_name(struct referenced_files *referenced, struct str location,
                       enum known_kind kind)
{
    const struct name_filter *among = kind == KNOWN_DATA ? referenced->candidates : NULL;
    struct diag ignored = {.count = 0};
    struct str inside;
    arena_rewind(&referenced->name_arena, 1 << 16);
    status checked = catalog_file_check(&referenced->name_arena, referenced->warehouse, location,
                                        "File", &ignored, &inside);
    if (!is_ok(checked)) {
        if (catalog_file_is_elsewhere(&referenced->name_arena, referenced->warehouse, location))
            return add_outside(referenced, location);
        mark_unsure(referenced, location, diag_message(&ignored, checked.code));
        return OK;
    }
    struct str given = inside;
    checked = follow(referenced, given, &ignored, &inside);
    if (!is_ok(checked))
        mark_unsure(referenced, location, diag_message(&ignored, checked.code));
    if (str_eq(given, inside)) /* a listing shows no links */
        TRY(know(referenced, inside, kind));
    if (!is_in_slice(referenced, inside) || (among != NULL && !name_filter_has(among, inside)))
        return OK;
    if (referenced->ends_when_full && name_filter_is_full(&referenced->files))
        mark_unsure(referenced, location, "there are too many files to remember them all");
    return name_filter_add(&referenced->files, inside, referenced->diag);
}

/* --- the walk --- */

static status before_read(struct snapshot_walk *walk, const struct walk_step *step)
{
    struct referenced_files *referenced = walk->context;
    if (referenced->before_read != NULL)
        TRY(referenced->before_read(referenced->context, step->location));
    return step->list_entry == NULL ? add_name(referenced, step->location, KNOWN_LIST) : OK;
}

static status add_manifest(struct snapshot_walk *walk, const struct walk_step *step,
                           bool *ret_reads)
{
    struct referenced_files *referenced = walk->context;
    *ret_reads = referenced->candidates == NULL || !name_filter_is_empty(referenced->candidates);
    return add_name(referenced, step->location, KNOWN_MANIFEST);
}

static status add_entry(struct snapshot_walk *walk, const struct walk_step *step,
                        const struct manifest_entry *entry)
{
    (void)step;
    return add_name(walk->context, entry->path, KNOWN_DATA);
}

/* Any doubt about a file makes the answer unsure. A store that does not answer is a failure. */
static status take_fault(struct snapshot_walk *walk, const struct walk_step *step,
                         const struct walk_fault *fault)
{
    const struct referenced_files *referenced = walk->context;
    enum status_class class_ = status_class_of(fault->result.code);
    if (class_ == CLASS_NOT_FOUND && referenced->adds_expired) {
        snapshot_walk_forget(walk, step->location); /* A table that needs it too must miss it. */
        return OK;
    }
    if (class_ != CLASS_DENIED && class_ != CLASS_INVALID && class_ != CLASS_NOT_FOUND)
        return snapshot_walk_fail(walk, fault);
    bool is_short = fault->harm >= WALK_CUT && step->list_entry != NULL;
    mark_unsure(walk->context, step->location,
                is_short ? "the manifest is shorter than its manifest list says"
                         : diag_message(fault->why, fault->result.code));
    return OK;
}

status referenced_files_pass_over(struct referenced_files *referenced, struct str location)
{
    TRY(snapshot_walk_pass_over(&referenced->walk, location));
    return add_name(referenced, location, KNOWN_KINDS);
}

static status add_some(struct referenced_files *referenced, const struct catalog_file *files,
                       size_t count, bool are_expired)
{
    referenced->adds_expired = are_expired;
    for (size_t i = 0; i < count; i++)
        if (files[i].is_expired == are_expired)
            TRY(files[i].kind == CATALOG_FILE_MANIFEST ||
                        files[i].kind == CATALOG_FILE_MANIFEST_LIST
                    ? warehouse_walk_add(&referenced->walk, &files[i])
                    : add_name(referenced, files[i].location, KNOWN_KINDS));
    return snapshot_walk_flush(&referenced->walk);
}

/* An engine with keys of its own deletes the files of the snapshots that it expires. Nobody can
 * read those snapshots then, so their missing files leave no doubt. */
status referenced_files_add(struct referenced_files *referenced, const struct catalog_file *files,
                            size_t count)
{
    TRY(add_some(referenced, files, count, false));
    return add_some(referenced, files, count, true);
}

void referenced_files_look_again(struct referenced_files *referenced)
{
    snapshot_walk_deinit(&referenced->walk);
    name_set_clear(&referenced->tables);
}

void referenced_files_init(struct referenced_files *referenced, unsigned shrink,
                           struct object_store *store, const struct catalog_warehouse *warehouse,
                           struct diag *diag)
{
    *referenced = (struct referenced_files){
        .store = store,
        .warehouse = warehouse,
        .source = {store, warehouse},
        .diag = diag,
        .reader = warehouse_reader(&referenced->source),
        .walk = {&referenced->reader.base, allocator_heap(), diag, referenced,
                 .before_read = before_read, .manifest = add_manifest, .file = add_entry,
                 .fault = take_fault, .size_max = LAKE_NODE_FILE_BYTES_MAX},
        .slice_count = 1};
    arena_init(&referenced->name_arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    name_filter_init(&referenced->files, shrink);
    name_filter_init(&referenced->folders, shrink);
    links_init(&referenced->links);
    name_set_init(&referenced->known, (size_t)KNOWN_KINDS * KNOWN_OF_A_KIND);
    name_set_init(&referenced->tables, TABLES_MAX);
}

void referenced_files_deinit(struct referenced_files *referenced)
{
    name_set_deinit(&referenced->tables);
    name_set_deinit(&referenced->known);
    links_deinit(&referenced->links);
    name_filter_deinit(&referenced->folders);
    name_filter_deinit(&referenced->files);
    arena_deinit(&referenced->name_arena);
    snapshot_walk_deinit(&referenced->walk);
    table_reader_deinit(&referenced->reader);
}

bool file_name_is_unique(struct str location)
{
    struct str name = str_from_pos(location, (size_t)(str_rfind(location, '/') + 1));
    struct uuid ignored;
    for (size_t at = 0; at + UUID_TEXT_SIZE <= name.size; at++)
        if (name.data[at + 8] == '-' &&
            uuid_parse(str_slice(name, at, at + UUID_TEXT_SIZE), &ignored))
            return true;
    return false;
}
