/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fatal.h - lets the recorder note a fatal signal before the process ends by it.
 *
 * The handler writes nothing itself, since the disk may hang. It wakes the recorder's thread, waits
 * for it for a limited time, and then lets the signal take its course.
 */
#include "base/str.h"

#include <semaphore.h>

/* Installs the handlers; they post `wake`. One caller in a process at a time. */
void fatal_watch(sem_t *wake);
void fatal_unwatch(void);
/* Loads what the handler needs to walk the stack. */
void fatal_prepare(void);
enum { FATAL_TEXT_MAX = 2048 };
/* The payload of the end record, if a handler waits; else an empty text. Does not allocate. */
struct str fatal_describe(char out[FATAL_TEXT_MAX]);
/* Lets the handler go on. */
void fatal_release(void);
