/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * peer_silence.h - decides when a leader that sends pulses is silent. Pure: no socket, no clock.
 *
 * The listener looks about once a pulse, and reads its sockets between two looks. Two rules keep a
 * loaded machine or an unsteady network from raising an alarm:
 * - Only the time in which the listener ran counts. A look that comes late counts nothing: the
 *   listener was not scheduled, or wrote to its disk, and the leader's bytes may wait in a socket.
 * - The patience is five pulses, or three times the longest silence that the leader has ended
 *   lately, whichever is longer.
 */
#include "base/base.h"

enum {
    PEER_SILENCE_PULSES = 5,
    PEER_SILENCE_FACTOR = 3,
    PEER_SILENCE_MEMORY_MS = 30000 /* a silence is remembered for one to two of these */
};

struct peer_silence {
    uint64_t pulse_ms;
    uint64_t counted_ms;    /* up to this time, silent_ms is complete */
    uint64_t due_ms;        /* of the next look */
    uint64_t silent_ms;     /* listened in vain since the last byte */
    uint64_t longest_ms[2]; /* ended silences of this period, and of the one before */
    uint64_t period;
    bool is_told;
};

/* Begins to listen to a leader. What earlier leaders have shown of the machines is kept. */
void peer_silence_begin(struct peer_silence *silence, uint64_t now_ms);
/* Bytes of the leader have arrived. */
void peer_silence_heard(struct peer_silence *silence, uint64_t now_ms);
/* True: the leader is silent; once for each silence. The next look is due at `due_ms`. */
bool peer_silence_look(struct peer_silence *silence, uint64_t now_ms);
