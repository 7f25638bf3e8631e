/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_folder.c - a plan from a tree of folders: ROOT/sales.db/orders/metadata/... is the table
 * sales.orders, with its newest metadata file (import_newest.c).
 *
 * A table is a folder with a sub-folder "metadata" that holds metadata files, with a Delta log or
 * with Hudi's timeline; folders below it are not searched. Symbolic links are not followed. Hive's
 * ending ".db" is removed from the names of namespaces.
 */
#include "cli/import/import.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { DEPTH_MAX = NAME_LEVELS_MAX - 1 };

/* --- walking --- */

struct tree {
    struct import_plan *plan;
    struct name name; /* of the current folder */
};

static bool is_folder(const char *path)
{
    struct stat about;
    return lstat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

/* Whether tarn has written the Delta log after this metadata, and has not released it since. */
static bool leads_log(struct arena *arena, const char *folder, struct str file)
{
    struct str own = arena_printf(arena, "%s/_iceberg", folder), text = STR("");
    struct arena scratch;
    struct diag ignored = {.count = 0};

    arena_init(&scratch, allocator_heap(), SIZE_MAX);
    bool leads = own.data != NULL && !is_folder(own.data) &&
                 is_ok(import_read_text(&scratch, file.data, &ignored, &text)) &&
                 memmem(text.data, text.size, "\"delta-log.enabled\"", 19) != NULL;
    arena_deinit(&scratch);
    return leads;
}

static status look_for_table(struct tree *tree, const char *folder, struct diag *diag,
                             bool *out_found)
{
    struct arena *arena = tree->plan->arena;
    struct str metadata = arena_printf(arena, "%s/metadata", folder);
    struct str log = arena_printf(arena, "file://%s" IMPORT_DELTA_LOG, folder);
    struct import_newest newest;

    if (metadata.data == NULL || log.data == NULL)
        return FAIL(diag, NOMEM, "could not look at %s: memory is exhausted", folder);
    TRY(import_find_newest(arena, metadata, diag, &newest));
    bool has_log = is_folder(log.data + strlen("file://"));
    struct str timeline = arena_printf(arena, "file://%s" IMPORT_HUDI_FOLDER, folder);
    bool has_timeline = timeline.data != NULL && is_folder(timeline.data + strlen("file://"));
    *out_found = has_log || has_timeline || newest.file.size > 0;
    if (!*out_found)
        return OK;
    struct str location = has_timeline ? timeline : log;
    if (newest.file.size == 0)
        newest = (struct import_newest){.reason = STR(""), .kind = CATALOG_OBJECT_TABLE};
    else
        location = arena_printf(arena, "file://%s/%.*s", metadata.data, STR_ARG(newest.file));
    if (location.data == NULL)
        return FAIL(diag, NOMEM, "could not look at %s: memory is exhausted", folder);
    if (has_log && newest.file.size > 0 &&
        !leads_log(arena, folder, str_from_pos(location, strlen("file://"))))
        newest.reason = STR("it has Iceberg's metadata and a Delta log, and one may lag behind: "
                            "give `tarn table register` the one that its writers use");
    if (has_timeline && (has_log || newest.file.size > 0))
        newest.reason = STR("it has Hudi's timeline and the metadata of another format: give `tarn "
                            "table register` the one that its writers use");
    if (tree->name.count + (tree->plan->prefix.size > 0 ? 1 : 0) < 2)
        newest.reason = STR("it is at the root and has no namespace: give one with --prefix");
    return import_add(tree->plan, newest.kind, &tree->name, location, newest.reason, diag);
}

static struct str level_of(struct arena *arena, const char *name)
{
    struct str level = str_from(name);
    if (str_ends(level, STR(".db")) && level.size > 3)
        level.size -= 3;
    return arena_copy(arena, level);
}

static status walk(struct tree *tree, const char *folder, struct diag *diag);

static status walk_entry(struct tree *tree, const char *folder, const char *name, struct diag *diag)
{
    struct arena *arena = tree->plan->arena;
    struct str path = arena_printf(arena, "%s/%s", folder, name);
    if (path.data == NULL)
        return FAIL(diag, NOMEM, "could not look at %s: memory is exhausted", folder);
    if (name[0] == '.' || name[0] == '_' || !is_folder(path.data))
        return OK;
    if (tree->name.count == DEPTH_MAX)
        return FAIL(diag, INVALID, "%s is nested deeper than %d folders", path.data, DEPTH_MAX);
    tree->name.levels[tree->name.count++] = level_of(arena, name);
    status result = walk(tree, path.data, diag);
    tree->name.count--;
    return result;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static status walk(struct tree *tree, const char *folder, struct diag *diag)
{
    struct dirent **entries = NULL;
    bool is_table = false;
    status result = OK;
    if (tree->name.count > 0)
        TRY(look_for_table(tree, folder, diag, &is_table));
    if (is_table)
        return OK;
    int count = scandir(folder, &entries, NULL, by_name);
    if (count < 0)
        return FAIL(diag, INVALID, "could not look into %s: %s", folder, strerrordesc_np(errno));
    for (int i = 0; i < count; i++) {
        if (is_ok(result))
            result = walk_entry(tree, folder, entries[i]->d_name, diag);
        (free)(entries[i]);
    }
    (free)(entries);
    return result;
}

/* Locations are absolute. Symbolic links in them stay, since the warehouse's location has them,
 * too. */
static status make_absolute(struct arena *arena, struct str *path, struct diag *diag)
{
    char here[PATH_MAX];
    struct str whole = *path;
    while (whole.size > 1 && whole.data[whole.size - 1] == '/')
        whole.size--;
    if (whole.size == 0 || whole.data[0] != '/') {
        if (realpath(path->data, here) == NULL)
            return FAIL(diag, INVALID, "could not open %s: %s", path->data, strerrordesc_np(errno));
        whole = str_from(here);
    }
    TRY(TEXT_COPY(arena, whole, whole, diag));
    *path = whole;
    return OK;
}

status import_from_folder(struct import_plan *plan, const char *location, struct diag *diag)
{
    struct tree tree = {.plan = plan, .name = {.count = 0}};
    struct str path = str_from(location);
    if (str_starts(path, STR("file:")))
        path = str_from_pos(path, 5);
    while (path.size > 1 && path.data[0] == '/' && path.data[1] == '/')
        path = str_from_pos(path, 1);
    if (memmem(path.data, path.size, "://", 3) != NULL)
        return FAIL(diag, NOT_IMPLEMENTED,
                    "%s: only local folders can be looked through; for an object store list the "
                    "metadata files, or the folders _delta_log and .hoodie, and use --from-list",
                    location);
    TRY(make_absolute(plan->arena, &path, diag));
    return walk(&tree, path.data, diag);
}
