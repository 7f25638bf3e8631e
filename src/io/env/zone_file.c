/* SPDX-License-Identifier: Apache-2.0 */
/* zone_file.c - reads this machine's time zone files. */
#include "io/env/zone_file.h"

enum { NAME_MAX_SIZE = 64 };

/* Whether the name cannot lead out of the folder. */
static bool is_name(struct str name)
{
    bool good = name.size > 0 && name.size <= NAME_MAX_SIZE;
    for (size_t i = 0; i < name.size && good; i++) {
        char c = name.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        good = is_letter ||
               (i > 0 && ((c >= '0' && c <= '9') || (c != '\0' && strchr("_/+-", c) != NULL)));
    }
    return good;
}

status zone_file_read(struct env *env, struct str name, struct arena *arena, struct diag *diag,
                      const struct zone **out)
{
    struct env_file *file;
    size_t size = 0;
    struct str path = arena_printf(arena, "/usr/share/zoneinfo/%.*s", STR_ARG(name));
    char *bytes = arena_alloc(arena, ZONE_FILE_MAX);
    if (path.data == NULL || bytes == NULL)
        return NO_MEMORY(diag);
    if (!is_name(name) || !is_ok(env->ops->file_open(env, path.data, 0, NULL, &file)))
        return FAIL(diag, INVALID,
                    "there is no time zone \"%.*s\" here: names are as \"Europe/Berlin\", and the "
                    "package tzdata must be installed on every node and worker",
                    STR_ARG(name));
    status result = env->ops->file_read(env, file, 0, bytes, ZONE_FILE_MAX, diag, &size);
    env->ops->file_close(env, file);
    TRY(result);
    return zone_read((struct str){bytes, size}, arena, diag, out);
}
