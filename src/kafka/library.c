/* SPDX-License-Identifier: Apache-2.0 */
/*
 * library.c - loads librdkafka.
 */
#include "kafka/library.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *name;
    size_t offset;
} functions[] = {
#define CALL(result, name, parameters) {"rd_kafka_" #name, offsetof(struct kafka_library, name)},
#include "kafka/library.def"
#undef CALL
};

status kafka_library_load(struct kafka_library *library, struct diag *diag)
{
    const char *path = getenv("TARN_LIBRDKAFKA");
    if (path == NULL || path[0] == '\0')
        path = "librdkafka.so.1";
    void *handle = dlopen(path, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    if (handle == NULL)
        return FAIL(diag, NOT_FOUND,
                    "could not load librdkafka, which reads from Kafka: %s. Install it on the "
                    "worker's machine (apt-get install librdkafka1), or name it in TARN_LIBRDKAFKA",
                    dlerror());
    const char *missing = NULL;
    for (size_t i = 0; i < COUNTOF(functions); i++) {
        void *function = dlsym(handle, functions[i].name);
        missing = function == NULL ? functions[i].name : missing;
        /* POSIX returns functions as data pointers, but ISO C has no cast for that. */
        memcpy((char *)library + functions[i].offset, &function, sizeof function);
    }
    dlclose(handle);
    if (missing != NULL || library->version() < LIBRARY_VERSION_MIN)
        return FAIL(diag, UNSUPPORTED, "%s is not librdkafka 2.0 or newer", path);
    return OK;
}
