/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slow_disk.c - a disk that can be made slow, preloaded into one node.
 *
 * The file named by SLOW_DISK holds one int64_t: microseconds that each durable write takes longer,
 * from the moment they are written. Writes that only reach the file cache stay fast.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static const volatile int64_t *delay_us;
static ssize_t (*real_pwrite)(int, const void *, size_t, off_t);
static int (*real_fsync)(int);
static int (*real_fdatasync)(int);

__attribute__((constructor)) static void prepare(void)
{
    const char *path = getenv("SLOW_DISK");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    *(void **)&real_pwrite = dlsym(RTLD_NEXT, "pwrite64");
    *(void **)&real_fsync = dlsym(RTLD_NEXT, "fsync");
    *(void **)&real_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
    if (fd < 0)
        return;
    void *page = mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
    close(fd);
    if (page != MAP_FAILED)
        delay_us = page;
}

static void linger(void)
{
    if (delay_us && *delay_us > 0)
        usleep((useconds_t)*delay_us);
}

ssize_t pwrite64(int fd, const void *data, size_t size, off_t offset)
{
    if ((fcntl(fd, F_GETFL) & O_DSYNC) != 0)
        linger();
    return real_pwrite(fd, data, size, offset);
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t offset)
{
    return pwrite64(fd, data, size, offset);
}

int fsync(int fd)
{
    linger();
    return real_fsync(fd);
}

int fdatasync(int fd)
{
    linger();
    return real_fdatasync(fd);
}
