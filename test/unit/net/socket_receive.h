/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * socket_receive.h - recv(2) for the clients of the tests, which goes on after an interruption.
 *
 * Since version 1.45 a loop of libuv has an io_uring. The kernel frees it some time after the test
 * that closed the loop, and interrupts the thread that made it. A recv with a time limit is not
 * restarted by the kernel.
 */
#include <errno.h>
#include <sys/socket.h>

static inline ssize_t socket_receive(int fd, void *out, size_t size, int flags)
{
    size_t done = 0;
    for (;;) {
        ssize_t got = recv(fd, (char *)out + done, size - done, flags);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return done > 0 ? (ssize_t)done : got;
        done += (size_t)got;
        if (done == size || (flags & MSG_WAITALL) == 0)
            return (ssize_t)done;
    }
}
