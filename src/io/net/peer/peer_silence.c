/* SPDX-License-Identifier: Apache-2.0 */
/* peer_silence.c - decides when a leader that sends regular pulses has fallen silent. */
#include "io/net/peer/peer_silence.h"

static void forget_old(struct peer_silence *silence, uint64_t now_ms)
{
    uint64_t period = now_ms / PEER_SILENCE_MEMORY_MS;
    if (period == silence->period)
        return;
    silence->longest_ms[1] = period == silence->period + 1 ? silence->longest_ms[0] : 0;
    silence->longest_ms[0] = 0;
    silence->period = period;
}

static uint64_t patience_ms(const struct peer_silence *silence)
{
    uint64_t longest_ms = u64_max(silence->longest_ms[0], silence->longest_ms[1]);
    return u64_max(PEER_SILENCE_PULSES * silence->pulse_ms, PEER_SILENCE_FACTOR * longest_ms);
}

static void start_over(struct peer_silence *silence, uint64_t now_ms)
{
    silence->counted_ms = now_ms;
    silence->silent_ms = 0;
    silence->is_told = false;
}

void peer_silence_begin(struct peer_silence *silence, uint64_t now_ms)
{
    start_over(silence, now_ms);
    silence->due_ms = now_ms + silence->pulse_ms;
}

void peer_silence_heard(struct peer_silence *silence, uint64_t now_ms)
{
    forget_old(silence, now_ms);
    silence->longest_ms[0] = u64_max(silence->longest_ms[0], silence->silent_ms);
    start_over(silence, now_ms);
}

bool peer_silence_look(struct peer_silence *silence, uint64_t now_ms)
{
    ASSERT(now_ms >= silence->counted_ms);
    forget_old(silence, now_ms);
    if (now_ms <= silence->due_ms + silence->pulse_ms / 2)
        silence->silent_ms += now_ms - silence->counted_ms;
    silence->counted_ms = now_ms;
    silence->due_ms = now_ms + silence->pulse_ms;
    uint64_t patience = patience_ms(silence);
    if (silence->silent_ms < patience) {
        silence->due_ms = u64_min(silence->due_ms, now_ms + patience - silence->silent_ms);
        return false;
    }
    bool is_news = !silence->is_told;
    silence->is_told = true;
    return is_news;
}
