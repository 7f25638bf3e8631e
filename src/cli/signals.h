/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * signals.h - ends commands that run until a signal stops them.
 *
 * Signals are blocked in every thread, and the main thread takes them with a time limit, so there
 * is no handler and no race. The first SIGTERM or SIGINT asks for an orderly end. Meanwhile a
 * thread of its own waits for a second one, which ends the process at once, with the exit code that
 * a shell gives for a signal.
 */
#include "base/base.h"

/* Call it before any thread starts, since threads inherit the mask. */
void signals_block(void);
/* The same, but the end of the terminal still ends the process. */
void signals_take(void);
/* Undoes signals_take, so that Ctrl-C ends a question to the user. */
void signals_give_back(void);
/* Waits up to `ms` for the first signal; true: it came. */
bool signals_wait(uint32_t ms);
/* Call it after the first signal. */
void signals_watch_second(void);
