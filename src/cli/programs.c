/* SPDX-License-Identifier: Apache-2.0 */
/*
 * programs.c - finds and copies the programs for external engines that come with tarn.
 */
#include "cli/programs.h"

#include "state/jobs/jobs.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MODE = 0755, COPY_BYTES = 1 << 30 };
#define PLACE "share/tarn/programs"
static const struct {
    const char *name;
    const char *engine, *kind; /* NULL: no engine has this file as its program */
} files[] = {{"tarn_task.py", NULL, NULL},
             {"tarn_catalog.py", NULL, NULL},
             {"tarn_where.py", NULL, NULL},
             {"tarn_spark.py", NULL, NULL},
             {"TarnFiles.java", NULL, NULL},
             {PROGRAMS_POLARS, NULL, NULL},
             {"compact-with-spark.py", "spark", "compact"},
             {"find-with-spark.py", "spark", JOBS_FIND_UNNEEDED},
             {"compact-with-trino.py", "trino", "compact"}};

static status need_path(struct str path, struct diag *diag)
{
    return path.data != NULL ? OK : FAIL(diag, NOMEM, "memory is exhausted");
}

/* Beside bin/ in a package, and beside build/ in a clone. */
static status find_folder(struct arena *arena, struct diag *diag, struct str *out)
{
    static const char *const places[] = {PLACE, "contrib"};
    char own[PATH_MAX];
    ssize_t size = readlink("/proc/self/exe", own, sizeof own);
    ptrdiff_t slash = size > 0 ? str_rfind((struct str){own, (size_t)size}, '/') : -1;
    for (size_t i = 0; i < COUNTOF(places) && slash >= 0; i++) {
        *out = arena_printf(arena, "%.*s/../%s", (int)slash, own, places[i]);
        struct str first = arena_printf(arena, "%.*s/%s", STR_ARG(*out), files[0].name);
        if (out->data != NULL && first.data != NULL && access(first.data, R_OK) == 0)
            return OK;
    }
    return FAIL(diag, NOT_FOUND, "the programs for engines are not in ../" PLACE " beside tarn");
}

status programs_find(const char *name, struct arena *arena, struct diag *diag, const char **out)
{
    struct str folder;
    TRY(find_folder(arena, diag, &folder));
    struct str path = arena_printf(arena, "%s/%s", folder.data, name);
    *out = path.data;
    return need_path(path, diag);
}

status programs_add(const char *engine, struct arena *arena, struct diag *diag,
                    struct worker_options *options)
{
    const char *path = NULL;
    ASSERT(options->program_count == 0);
    for (size_t i = 0; i < COUNTOF(files); i++) {
        if (files[i].engine == NULL || strcmp(files[i].engine, engine) != 0)
            continue;
        TRY(programs_find(files[i].name, arena, diag, &path));
        if (access(path, X_OK) != 0)
            return FAIL(diag, NOT_FOUND, "'%s' is no program that this user may start", path);
        options->programs[options->program_count++] =
            (struct worker_program){str_from(files[i].kind), path};
    }
    return options->program_count > 0
               ? OK
               : FAIL(diag, USAGE, "--engine takes spark or trino, not '%s'", engine);
}

/* The target is removed first: it may be running, or be the source itself. */
static status copy_file(struct str from, struct str to, struct diag *diag)
{
    TRY(need_path(from, diag));
    TRY(need_path(to, diag));
    int source = open(from.data, O_RDONLY | O_CLOEXEC);
    if (source < 0)
        return FAIL(diag, IO, "could not read %s: %s", from.data, strerrordesc_np(errno));
    (void)unlink(to.data);
    int target = open(to.data, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, MODE);
    ssize_t sent = target < 0 ? -1 : 1;
    while (sent > 0)
        sent = sendfile(target, source, NULL, COPY_BYTES);
    int error = errno;
    (void)close(source);
    if (target >= 0)
        (void)close(target);
    return sent == 0 ? OK
                     : FAIL(diag, IO, "could not write %s: %s", to.data, strerrordesc_np(error));
}

status programs_copy(const char *folder, struct arena *arena, struct diag *diag)
{
    static const char *const below[] = {"", "bin", "share", "share/tarn", PLACE};
    struct str from;
    if (folder[0] == '\0')
        return FAIL(diag, USAGE, "--copy-to takes a folder");
    TRY(find_folder(arena, diag, &from));
    for (size_t i = 0; i < COUNTOF(below); i++) {
        struct str path = arena_printf(arena, "%s/%s", folder, below[i]);
        TRY(need_path(path, diag));
        if (mkdir(path.data, MODE) != 0 && errno != EEXIST)
            return FAIL(diag, IO, "could not create %s: %s", path.data, strerrordesc_np(errno));
    }
    for (size_t i = 0; i < COUNTOF(files); i++)
        TRY(copy_file(arena_printf(arena, "%s/%s", from.data, files[i].name),
                      arena_printf(arena, "%s/" PLACE "/%s", folder, files[i].name), diag));
    return copy_file(STR("/proc/self/exe"), arena_printf(arena, "%s/bin/tarn", folder), diag);
}
