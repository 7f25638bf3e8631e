/* SPDX-License-Identifier: Apache-2.0 */
/*
 * for_callgrind.c - preloaded under callgrind, which cannot map the 64 GiB that the state reserves,
 * and in version 3.19 does not know openat2.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stddef.h>
#include <sys/syscall.h>

int mdb_env_set_mapsize(void *env, size_t size);
long syscall(long number, long a, long b, long c, long d, long e, long f);

int mdb_env_set_mapsize(void *env, size_t size)
{
    const size_t most = (size_t)4 << 30;
    int (*real)(void *, size_t) = (int (*)(void *, size_t))dlsym(RTLD_NEXT, "mdb_env_set_mapsize");
    return real(env, size < most ? size : most);
}

long syscall(long number, long a, long b, long c, long d, long e, long f)
{
    if (number != SYS_openat2)
        return ((long (*)(long, ...))dlsym(RTLD_NEXT, "syscall"))(number, a, b, c, d, e, f);
    const struct open_how *how = (const struct open_how *)c;
    return openat((int)a, (const char *)b, (int)how->flags, (mode_t)how->mode);
}
