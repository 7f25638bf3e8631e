/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * standby_bugs.h - bugs of a standby, which a test build contains on purpose.
 *
 * A build with -DTARN_BUG=n contains the fault of that number in sim/bugs.txt, and the simulator
 * must see it. At 0, in every build that is shipped, each `STANDBY_BUG == n` is a constant false
 * and leaves no code.
 */
#ifndef TARN_BUG
#define TARN_BUG 0
#endif

enum { STANDBY_BUG = TARN_BUG };
