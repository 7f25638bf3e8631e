/* SPDX-License-Identifier: Apache-2.0 */
/*
 * referenced_files.c - see referenced_files.h.
 *
 * R1  A state snapshot is held while names are read from rows, never while files are read.
 * R2  Memory: a name_filter, the largest manifest, and some thousand names.
 */
#include "server/background/removal/referenced_files.h"

#include "table/iceberg/manifest.h"

#include <stdio.h>

enum {
    FILE_BYTES_MAX = 256 << 20,
    FILE_ARENA_BYTES_MAX = FILE_BYTES_MAX + (64 << 20),
    NAME_ARENA_BYTES_MAX = 64 << 20,
    MANIFESTS_MAX = 1 << 20,
    NAMES_AT_ONCE = 4096,
    KNOWN_MAX = 64
};

/* --- walking files --- */

status referenced_files_in_manifest(struct arena *arena, struct str bytes, bool only_live,
                                    referenced_files_visit *visit, void *context, struct diag *diag)
{
    struct manifest *manifest = NULL;
    struct manifest_entry entry;
    bool found = true;
    TRY(manifest_open(arena, bytes, diag, &manifest));
    status result = OK;
    while (is_ok(result) && found) {
        result = manifest_next(manifest, diag, &entry, &found);
        if (is_ok(result) && found && !(only_live && entry.status_of == MANIFEST_DELETED))
            result = visit(context, entry.path);
    }
    manifest_close(manifest);
    return result;
}

status referenced_files_in_list(struct arena *arena, struct str bytes,
                                referenced_files_visit_line *visit, void *context,
                                struct diag *diag)
{
    struct manifest_list *list = NULL;
    struct manifest_file file;
    bool found = true;
    TRY(manifest_list_open(arena, bytes, diag, &list));
    status result = OK;
    while (is_ok(result) && found) {
        result = manifest_list_next(list, diag, &file, &found);
        if (is_ok(result) && found)
            result = visit(context, &file);
    }
    manifest_list_close(list);
    return result;
}

/* --- names of rows --- */

static status read_names(struct kv_reader *view, const struct catalog_drop_job *object,
                         enum catalog_files_which which, uint64_t position, size_t max,
                         struct arena *arena, struct diag *diag, struct catalog_file *names,
                         size_t *out_count)
{
    struct catalog_files *files = NULL;
    struct catalog_file file;
    bool found = true;
    size_t count = 0;
    status result = OK;
    TRY(catalog_files_open(view, arena, object, which, diag, &files));
    for (uint64_t at = 0; count < max; at++) {
        TRY_OUT(result, catalog_files_next(files, diag, &file, &found));
        if (!found)
            break;
        if (at < position)
            continue;
        names[count] = file;
        names[count].location = arena_copy(arena, file.location);
        if (names[count].location.data == NULL)
            TRY_OUT(result, FAIL(diag, NOMEM, "could not list the files of a table"));
        count++;
    }
    *out_count = count;
out:
    catalog_files_close(files);
    return result;
}

status referenced_files_in_rows(struct purge_host *host, const struct catalog_drop_job *object,
                                enum catalog_files_which which, uint64_t position, size_t max,
                                struct arena *arena, struct diag *diag, struct catalog_file *names,
                                size_t *out_count)
{
    struct kv_snapshot *snapshot = NULL;
    TRY(host->snapshot(host, diag, &snapshot));
    status result =
        read_names(&snapshot->reader, object, which, position, max, arena, diag, names, out_count);
    kv_snapshot_close(snapshot);
    return result;
}

/* --- collecting --- */

void referenced_files_init(struct referenced_files *referenced, struct purge_host *host,
                           struct object_store *store, const struct catalog_warehouse *warehouse,
                           struct diag *diag)
{
    *referenced = (struct referenced_files){
        .host = host, .store = store, .warehouse = warehouse, .diag = diag, .slice_count = 1};
    arena_init(&referenced->arena, allocator_heap(), FILE_ARENA_BYTES_MAX);
    arena_init(&referenced->list_arena, allocator_heap(), FILE_ARENA_BYTES_MAX);
    arena_init(&referenced->name_arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    name_set_init(&referenced->manifests, MANIFESTS_MAX);
    name_filter_init(&referenced->files, host->shrink);
    name_set_init(&referenced->known, KNOWN_MAX);
    name_set_init(&referenced->tables, MANIFESTS_MAX);
}

void referenced_files_deinit(struct referenced_files *referenced)
{
    name_set_deinit(&referenced->tables);
    name_set_deinit(&referenced->known);
    name_filter_deinit(&referenced->files);
    name_set_deinit(&referenced->manifests);
    arena_deinit(&referenced->name_arena);
    arena_deinit(&referenced->list_arena);
    arena_deinit(&referenced->arena);
}

static void mark_unsure(struct referenced_files *referenced, struct str location, const char *why)
{
    if (referenced->unsure)
        return;
    referenced->unsure = true;
    int size = snprintf(referenced->text, sizeof(referenced->text), "%.*s: %s",
                        (int)u64_min(location.size, 300), location.data, why);
    referenced->why =
        (struct str){referenced->text, u64_min((uint64_t)size, sizeof(referenced->text) - 1)};
}

static status know(struct referenced_files *referenced, struct str inside)
{
    bool fresh = false;
    bool is_below = referenced->folder.size > 0 && str_starts(inside, referenced->folder) &&
                    inside.size > referenced->folder.size &&
                    inside.data[referenced->folder.size] == '/';
    return is_below && referenced->known.count < KNOWN_MAX
               ? name_set_add(&referenced->known, inside, referenced->diag, &fresh)
               : OK;
}

static bool is_in_slice(const struct referenced_files *referenced, struct str location)
{
    return referenced->slice_count == 1 ||
           str_hash(location) % referenced->slice_count == referenced->slice;
}

bool referenced_files_has(const struct referenced_files *referenced, struct str location)
{
    return !is_in_slice(referenced, location) || name_filter_has(&referenced->files, location);
}

/* A file of another store is none of this warehouse's. If the location is not clear, it may be
 * one. `among` NULL: any name is added. */
static status add_name(struct referenced_files *referenced, struct str location,
                       const struct name_filter *among)
{
    struct diag ignored = {.count = 0};
    struct str inside;
    arena_rewind(&referenced->name_arena, 1 << 16);
    status checked = catalog_file_check(&referenced->name_arena, referenced->warehouse, location,
                                        "File", &ignored, &inside);
    if (!is_ok(checked)) {
        if (!catalog_file_is_elsewhere(&referenced->name_arena, referenced->warehouse, location))
            mark_unsure(referenced, location, diag_message(&ignored, checked.code));
        return OK;
    }
    if (referenced->is_content)
        TRY(know(referenced, inside));
    if (!is_in_slice(referenced, inside) || (among != NULL && !name_filter_has(among, inside)))
        return OK;
    if (referenced->ends_when_full && name_filter_is_full(&referenced->files))
        mark_unsure(referenced, location, "there are too many files to remember them all");
    return name_filter_add(&referenced->files, inside, referenced->diag);
}

static status add_entry(void *context, struct str location)
{
    struct referenced_files *referenced = context;
    return add_name(referenced, location, referenced->candidates);
}

/* Reads the whole file into `arena`. *out_found is false if that failed, and the answer is unsure
 * now. */
static status read_file(struct referenced_files *referenced, struct arena *arena,
                        struct str location, struct str *out, bool *out_found)
{
    struct diag diag = {.count = 0};
    struct str inside;
    *out_found = false;
    arena_reset(arena);
    TRY(add_name(referenced, location, NULL));
    status result =
        catalog_file_check(arena, referenced->warehouse, location, "File", &diag, &inside);
    if (is_ok(result))
        result = referenced->store->ops->read(referenced->store, inside, FILE_BYTES_MAX, arena,
                                              &diag, out);
    enum status_class class_ = status_class_of(result.code);
    *out_found = is_ok(result);
    if (class_ == CLASS_DENIED || class_ == CLASS_INVALID || class_ == CLASS_NOT_FOUND) {
        mark_unsure(referenced, location, diag_message(&diag, result.code));
        return OK;
    }
    if (!is_ok(result) && referenced->diag != NULL)
        *referenced->diag = diag;
    return result;
}

static status settle(struct referenced_files *referenced, struct str location,
                     const struct diag *diag, status walked)
{
    if (walked.code != STATUS_INVALID)
        return walked;
    mark_unsure(referenced, location, diag_message(diag, walked.code));
    return OK;
}

static status add_manifest(void *context, const struct manifest_file *line)
{
    struct referenced_files *referenced = context;
    struct str location = line->path;
    struct diag diag = {.count = 0};
    struct str bytes;
    bool fresh = false;
    bool found = false;
    if (referenced->manifests.count == referenced->manifests.count_max)
        name_set_clear(&referenced->manifests);
    TRY(name_set_add(&referenced->manifests, location, referenced->diag, &fresh));
    if (!fresh || referenced->unsure)
        return OK;
    if (referenced->candidates != NULL && name_filter_is_empty(referenced->candidates))
        return add_name(referenced, location, NULL);
    TRY(read_file(referenced, &referenced->arena, location, &bytes, &found));
    if (!found)
        return OK;
    return settle(referenced, location, &diag,
                  referenced_files_in_manifest(&referenced->arena, bytes, true, add_entry,
                                               referenced, &diag));
}

static status add_named(struct referenced_files *referenced, const struct catalog_file *file)
{
    struct diag diag = {.count = 0};
    struct str bytes;
    bool fresh = false;
    bool found = false;
    const struct manifest_file unlisted = referenced_files_unlisted(file->location);
    if (file->kind == CATALOG_FILE_MANIFEST)
        return add_manifest(referenced, &unlisted);
    if (file->kind != CATALOG_FILE_MANIFEST_LIST)
        return add_name(referenced, file->location, NULL);
    if (referenced->manifests.count == referenced->manifests.count_max)
        name_set_clear(&referenced->manifests);
    TRY(name_set_add(&referenced->manifests, file->location, referenced->diag, &fresh));
    if (!fresh)
        return OK;
    TRY(read_file(referenced, &referenced->list_arena, file->location, &bytes, &found));
    if (!found)
        return OK;
    return settle(
        referenced, file->location, &diag,
        referenced_files_in_list(&referenced->list_arena, bytes, add_manifest, referenced, &diag));
}

static status add_some(struct referenced_files *referenced, const struct catalog_drop_job *object,
                       enum catalog_files_which which, uint64_t *position, struct arena *arena)
{
    struct catalog_file *names = ARENA_ARRAY(arena, struct catalog_file, NAMES_AT_ONCE);
    size_t count = 0;
    if (names == NULL)
        return FAIL(referenced->diag, NOMEM, "could not list the files of a table");
    TRY(referenced_files_in_rows(referenced->host, object, which, *position, NAMES_AT_ONCE, arena,
                                 referenced->diag, names, &count));
    for (size_t i = 0; i < count && !referenced->unsure; i++)
        TRY(add_named(referenced, &names[i]));
    *position = count < NAMES_AT_ONCE ? UINT64_MAX : *position + count;
    return OK;
}

status referenced_files_add(struct referenced_files *referenced,
                            const struct catalog_drop_job *object)
{
    static const enum catalog_files_which all[] = {CATALOG_FILES_CONTENT, CATALOG_FILES_OTHER};
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    for (size_t i = 0; i < COUNTOF(all); i++) {
        /* other files may have been deleted long ago */
        referenced->is_content = all[i] == CATALOG_FILES_CONTENT;
        for (uint64_t position = 0;
             is_ok(result) && position != UINT64_MAX && !referenced->unsure;) {
            arena_reset(&arena);
            result = add_some(referenced, object, all[i], &position, &arena);
        }
    }
    arena_deinit(&arena);
    return result;
}

/* --- looking again --- */

struct looked {
    struct catalog_drop_job job;
    uint64_t version;
    struct str uuid;
};

/* Lists the tables that are in this place now, with their versions. A table that no longer exists
 * needs no files. */
static status list_tables(struct referenced_files *referenced,
                          const struct catalog_drop_job *object, bool with_it, struct arena *arena,
                          struct looked **out, size_t *out_count)
{
    struct kv_snapshot *snapshot = NULL;
    struct catalog_drop_job *jobs = NULL;
    size_t count = 0;
    size_t kept = 0;
    TRY(referenced->host->snapshot(referenced->host, referenced->diag, &snapshot));
    status result = catalog_overlapping_tables(&snapshot->reader, arena, object, referenced->diag,
                                               &jobs, &count);
    struct looked *all = ARENA_ARRAY(arena, struct looked, count + 1);
    if (is_ok(result) && all == NULL)
        result = FAIL(referenced->diag, NOMEM, "could not look for shared files: no memory");
    for (size_t i = 0; is_ok(result) && i < count + (with_it ? 1 : 0); i++) {
        all[kept].job = i < count ? jobs[i] : *object;
        result = catalog_files_version(&snapshot->reader, arena, &all[kept].job, NULL,
                                       &all[kept].version, &all[kept].uuid);
        bool is_gone = result.code == STATUS_NO_SUCH_TABLE;
        kept += is_gone ? 0 : 1;
        result = is_gone ? OK : result;
    }
    kv_snapshot_close(snapshot);
    *out = all;
    *out_count = kept;
    return result;
}

status referenced_files_update(struct referenced_files *referenced,
                               const struct catalog_drop_job *object, bool with_it)
{
    struct looked *tables = NULL;
    size_t count = 0;
    struct arena arena;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    status result = list_tables(referenced, object, with_it, &arena, &tables, &count);
    for (size_t i = 0; i < count && is_ok(result) && !referenced->unsure; i++) {
        uint64_t seen[2] = {tables[i].job.object_id, tables[i].version};
        bool fresh = false;
        result = name_set_add(&referenced->tables, (struct str){(const char *)seen, sizeof(seen)},
                              referenced->diag, &fresh);
        if (is_ok(result) && fresh)
            result = referenced_files_add(referenced, &tables[i].job);
        if (is_ok(result))
            result = name_set_add(&referenced->tables, tables[i].uuid, referenced->diag, &fresh);
    }
    arena_deinit(&arena);
    return result;
}

void referenced_files_look_again(struct referenced_files *referenced)
{
    name_set_clear(&referenced->manifests);
    name_set_clear(&referenced->tables);
}
