/* SPDX-License-Identifier: Apache-2.0 */
/*
 * small_map.c - preloaded under callgrind, which cannot map the 64 GiB that the state reserves.
 */
#include <dlfcn.h>
#include <stddef.h>

int mdb_env_set_mapsize(void *env, size_t size);

int mdb_env_set_mapsize(void *env, size_t size)
{
    const size_t most = (size_t)4 << 30;
    int (*real)(void *, size_t) = (int (*)(void *, size_t))dlsym(RTLD_NEXT, "mdb_env_set_mapsize");
    return real(env, size < most ? size : most);
}
