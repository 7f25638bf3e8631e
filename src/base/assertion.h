/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * assertion.h - the assertion that ends the process, for a handler of SIGABRT.
 */

enum { ASSERTION_TEXT_MAX = 400 };
/* "FILE:LINE: assertion failed: EXPRESSION"; "" while none has failed. */
const char *assertion_failed(void);
