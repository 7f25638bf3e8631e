/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tsan_close.c - lets ThreadSanitizer see the descriptors that libuv closes.
 *
 * libuv closes by syscall(2), which the sanitizer does not intercept. A number that is used again
 * would then look like a race between its two lives. A suppression would also hide tarn's own races
 * on descriptors, so this file passes the call to close(2) instead.
 */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

typedef long system_call(long number, ...);

__attribute__((visibility("default"), no_sanitize("thread"))) long syscall(long number, ...)
{
    static void *_Atomic found;
    system_call *real = NULL;
    long words[6];
    va_list list;

    /* The C library's own version also reads six arguments, however many the caller gave. */
    va_start(list, number);
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        words[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_close)
        return close((int)words[0]);
    /* Relaxed, so that this function orders no threads in the sanitizer's eyes. */
    void *address = atomic_load_explicit(&found, memory_order_relaxed);
    if (address == NULL) {
        address = dlsym(RTLD_NEXT, "syscall");
        atomic_store_explicit(&found, address, memory_order_relaxed);
    }
    memcpy(&real, &address, sizeof(real));
    return real(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
