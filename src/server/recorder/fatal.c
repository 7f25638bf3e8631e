/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fatal.c - catches fatal signals, so that the recorder can note them before the process ends.
 */
#include "server/recorder/fatal.h"

#include "base/assertion.h"
#include "io/env/thread.h"

#include <execinfo.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/auxv.h>

enum { FRAMES_MAX = 32, WAIT_MS = 1000 };
enum phase { QUIET, CAUGHT, DESCRIBED, RELEASED };

static const struct {
    int number;
    char name[8];
} signals[] = {{SIGABRT, "SIGABRT"},
               {SIGSEGV, "SIGSEGV"},
               {SIGBUS, "SIGBUS"},
               {SIGILL, "SIGILL"},
               {SIGFPE, "SIGFPE"}};

/* A handler has no argument of its own. */
static struct {
    sem_t *wake;
    struct sigaction before[COUNTOF(signals)];
    atomic_int phase;
    atomic_bool has_frames;
    size_t caught; /* in `signals` */
    void *frames[FRAMES_MAX];
    int frame_count;
} watch;

static void on_signal(int number, siginfo_t *info, void *context)
{
    int quiet = QUIET;
    size_t index = 0;
    (void)context;
    while (signals[index].number != number)
        index++;
    if (atomic_compare_exchange_strong(&watch.phase, &quiet, CAUGHT)) {
        watch.caught = index;
        if (atomic_load(&watch.has_frames))
            watch.frame_count = backtrace(watch.frames, FRAMES_MAX);
        atomic_store(&watch.phase, DESCRIBED);
        (void)sem_post(watch.wake);
    }
    for (int i = 0; i < WAIT_MS && atomic_load(&watch.phase) != RELEASED; i++)
        thread_pause_ms(1);
    (void)sigaction(number, &watch.before[index], NULL);
    /* A fault happens again after the return, so that a core file shows its place. */
    if (info->si_code <= 0)
        (void)raise(number);
}

void fatal_watch(sem_t *wake)
{
    struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    watch.wake = wake;
    for (size_t i = 0; i < COUNTOF(signals); i++)
        (void)sigaction(signals[i].number, &action, &watch.before[i]);
}

void fatal_unwatch(void)
{
    for (size_t i = 0; i < COUNTOF(signals); i++)
        (void)sigaction(signals[i].number, &watch.before[i], NULL);
}

void fatal_prepare(void)
{
    void *frame = NULL;
    (void)backtrace(&frame, 1);
    atomic_store(&watch.has_frames, true);
}

/* Frames in the program, as offsets for addr2line. Its headers lie in its first page. */
static size_t write_frames(char *out)
{
    const uintptr_t base = getauxval(AT_PHDR) & ~(uintptr_t)4095;
    size_t size = 0;
    for (int i = 1; i < watch.frame_count; i++) {
        uintptr_t offset = (uintptr_t)watch.frames[i] - base - 1;
        if (offset < (uintptr_t)1 << 26)
            size +=
                (size_t)snprintf(out + size, 16, "%s0x%x", size > 0 ? " " : "", (unsigned)offset);
    }
    return size;
}

struct str fatal_describe(char out[FATAL_TEXT_MAX])
{
    char assertion[ASSERTION_TEXT_MAX];
    char frames[FRAMES_MAX * 16] = "";
    if (atomic_load(&watch.phase) != DESCRIBED)
        return (struct str){out, 0};
    (void)snprintf(assertion, sizeof(assertion), "%s", assertion_failed());
    for (char *c = assertion; *c != '\0'; c++)
        if (*c == '"' || *c == '\\' || *c < ' ' || *c > '~')
            *c = '\'';
    size_t size = write_frames(frames);
    (void)snprintf(out, FATAL_TEXT_MAX,
                   "{\"how\":\"signal\",\"signal\":\"%.7s\",\"why\":\"%s\",\"stack\":\"%.*s\"}",
                   signals[watch.caught].name, assertion, (int)size, frames);
    return str_from(out);
}

void fatal_release(void)
{
    atomic_store(&watch.phase, RELEASED);
}
