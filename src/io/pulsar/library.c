/* SPDX-License-Identifier: Apache-2.0 */
/*
 * library.c - finds and loads libpulsar. Its symbols stay local, since some builds bring an OpenSSL
 * of their own.
 */
#include "io/pulsar/pulsar_internal.h"

#include <dlfcn.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

enum { PATH_BYTES_MAX = 4096 };

static const struct {
    const char *name;
    size_t offset;
} functions[] = {
#define CALL(result, name, parameters) {"pulsar_" #name, offsetof(struct pulsar_library, name)},
#include "io/pulsar/library.def"
#undef CALL
    {"_ZNK6pulsar7Message15getPartitionKeyB5cxx11Ev", offsetof(struct pulsar_library, key_of)},
    {"_ZNK6pulsar7Message16getSchemaVersionB5cxx11Ev",
     offsetof(struct pulsar_library, schema_version_of)},
    {"_ZNK6pulsar7Message13getPropertiesB5cxx11Ev",
     offsetof(struct pulsar_library, properties_of)}};

/* The last place is that of Pulsar's package for Python, in the environment of tarn's wheel. */
static struct str find_file(struct arena *arena)
{
    static const char *const places[] = {
        "lib/libpulsar.so", "../lib/tarn/libpulsar.so", "../lib/libpulsar.so",
        "../lib*/python3*/*-packages/pulsar_client.libs/libpulsar*.so"};
    const char *named = getenv("TARN_PULSAR");
    char program[PATH_BYTES_MAX];
    if (named != NULL && named[0] != '\0')
        return arena_copy(arena, str_from(named));
    struct str folder = {program,
                         (size_t)i64_max(readlink("/proc/self/exe", program, sizeof(program)), 0)};
    folder.size = (size_t)(str_rfind(folder, '/') + 1);
    for (size_t i = 0; i < COUNTOF(places) && folder.size > 0; i++) {
        struct str path = arena_printf(arena, "%.*s%s", STR_ARG(folder), places[i]);
        glob_t found;
        if (path.data == NULL || glob(path.data, 0, NULL, &found) != 0)
            continue;
        path = arena_copy(arena, str_from(found.gl_pathv[0]));
        globfree(&found);
        return path;
    }
    return STR("libpulsar.so"); /* wherever the system has its libraries */
}

status pulsar__load(struct pulsar_library *library, struct arena *arena, struct diag *diag,
                    struct str *out_path)
{
    *out_path = find_file(arena);
    if (out_path->data == NULL)
        return NO_MEMORY(diag);
    void *handle = dlopen(out_path->data, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL)
        return FAIL(diag, UNSUPPORTED, "could not load Pulsar's library: %s", dlerror());
    for (size_t i = 0; i < COUNTOF(functions); i++) {
        void *function = dlsym(handle, functions[i].name);
        if (function == NULL)
            return FAIL(diag, UNSUPPORTED,
                        "%s is not Pulsar's library of version 3.5 or later, built with libstdc++: "
                        "it has no function %s",
                        out_path->data, functions[i].name);
        /* POSIX returns functions as data pointers, but ISO C has no cast for that. */
        memcpy((char *)library + functions[i].offset, &function, sizeof(function));
    }
    return OK;
}

status pulsar_check_library(struct arena *arena, struct diag *diag, struct str *out_path)
{
    struct pulsar_library library;
    return pulsar__load(&library, arena, diag, out_path);
}
