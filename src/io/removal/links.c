/* SPDX-License-Identifier: Apache-2.0 */
/*
 * links.c - resolves symbolic links, so that removals compare the real names of files.
 */
#include "io/removal/links.h"

#include "base/alloc.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum { FOLDERS_MAX = 1 << 18 };
#define SCHEME "file://"

struct links_paths {
    char real_root[PATH_MAX]; /* empty: not looked up yet */
    char name[2 * PATH_MAX];  /* the last answer */
};

void links_init(struct links *links)
{
    name_set_init(&links->plain, FOLDERS_MAX);
    name_set_init(&links->linked, FOLDERS_MAX);
    links->paths = NULL;
}

void links_deinit(struct links *links)
{
    mem_free(links->paths);
    name_set_deinit(&links->linked);
    name_set_deinit(&links->plain);
}

/* False: see errno. */
static bool real_path(struct str location, char out[PATH_MAX])
{
    struct str path = str_from_pos(location, STR(SCHEME).size);
    char given[PATH_MAX];
    if (snprintf(given, sizeof given, "%.*s", STR_ARG(path)) < (int)sizeof given)
        return realpath(path.size > 0 ? given : "/", out) != NULL;
    errno = ENAMETOOLONG;
    return false;
}

/* No reader can open a file by such a name. */
static bool is_missing(int error)
{
    return error == ENOENT || error == ENOTDIR || error == ELOOP || error == ENAMETOOLONG;
}

/* The part of a real path below the root, with its first slash. */
static bool below_root(const char *real_root, const char *real, struct str *out)
{
    struct str root = strcmp(real_root, "/") == 0 ? STR("") : str_from(real_root);
    struct str path = str_from(real);
    if (!str_starts(path, root))
        return false;
    *out = str_from_pos(path, root.size);
    return out->size == 0 || out->data[0] == '/';
}

static bool may_have_link(const char *folder)
{
    DIR *stream = opendir(folder);
    const struct dirent *entry = NULL;
    if (stream == NULL)
        return true;
    errno = 0;
    do
        entry = readdir(stream);
    while (entry != NULL && entry->d_type != DT_LNK && entry->d_type != DT_UNKNOWN);
    bool may = entry != NULL || errno != 0;
    (void)closedir(stream);
    return may;
}

static bool is_plain(const struct links *links, struct str root, struct str folder)
{
    char real[PATH_MAX];
    struct str below;
    if (!real_path(folder, real))
        return is_missing(errno);
    return below_root(links->paths->real_root, real, &below) &&
           str_eq(below, str_from_pos(folder, root.size)) && !may_have_link(real);
}

static status look_at(struct links *links, struct str root, struct str folder, struct diag *diag)
{
    struct name_set *set = is_plain(links, root, folder) ? &links->plain : &links->linked;
    bool fresh = false;
    if (set->count == set->count_max)
        name_set_clear(set);
    return name_set_add(set, folder, diag, &fresh);
}

static status not_followed(struct str location, struct diag *diag)
{
    if (is_missing(errno))
        return OK;
    return FAIL(diag, IO, "could not see whether a link leads to %.*s: %s", STR_ARG(location),
                strerrordesc_np(errno));
}

status links_follow(struct links *links, struct str root, struct str location, struct diag *diag,
                    struct str *out)
{
    char real[PATH_MAX];
    struct str below;
    *out = location;
    if (!str_starts(root, STR(SCHEME "/")) || root.size >= PATH_MAX ||
        !str_starts(location, root) || str_rfind(location, '/') < (ptrdiff_t)root.size)
        return OK;
    struct str folder = str_slice(location, 0, (size_t)str_rfind(location, '/'));
    if (name_set_has(&links->plain, folder))
        return OK;
    if (links->paths == NULL && (links->paths = mem_zalloc(sizeof *links->paths)) == NULL)
        return NO_MEMORY(diag);
    if (links->paths->real_root[0] == '\0' && !real_path(root, links->paths->real_root)) {
        links->paths->real_root[0] = '\0';
        return not_followed(location, diag);
    }
    if (!name_set_has(&links->linked, folder))
        TRY(look_at(links, root, folder, diag));
    if (name_set_has(&links->plain, folder))
        return OK;
    if (!real_path(location, real))
        return not_followed(location, diag);
    if (below_root(links->paths->real_root, real, &below)) {
        int size = snprintf(links->paths->name, sizeof links->paths->name, "%.*s%.*s",
                            STR_ARG(root), STR_ARG(below));
        ASSERT(size > 0 && (size_t)size < sizeof links->paths->name);
        *out = (struct str){links->paths->name, (size_t)size};
    }
    return OK;
}

bool links_is_plain(struct links *links, struct str root, struct str location)
{
    struct str folder = str_slice(location, 0, (size_t)str_rfind(location, '/')), real;
    return is_ok(links_follow(links, root, location, NULL, &real)) &&
           name_set_has(&links->plain, folder);
}

bool links_resolve(struct str root, struct str location, struct arena *arena, struct str *out)
{
    char real_root[PATH_MAX], real[PATH_MAX];
    struct str below;
    if (!str_starts(root, STR(SCHEME "/")) || !str_starts(location, STR(SCHEME "/")) ||
        !real_path(root, real_root) || !real_path(location, real) ||
        !below_root(real_root, real, &below))
        return false;
    *out = arena_printf(arena, "%.*s%.*s", STR_ARG(root), STR_ARG(below));
    return out->data != NULL;
}
