/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * raft_bugs.h - known bugs of consensus implementations, which a build can contain on purpose.
 *
 * A build with -DTARN_BUG=n contains the fault that sim/known-bugs.md lists as Bn. Unit tests and
 * the simulator must find it, which shows that they can. With 0, as in every released build, each
 * `RAFT_BUG == n` is a constant false and leaves no code.
 */
#ifndef TARN_BUG
#define TARN_BUG 0
#endif

enum { RAFT_BUG = TARN_BUG };
