/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * record.h - the records of the recorder, as they lie in memory, in its file and in a bundle.
 *
 *   magic 4 | crc32c u32 | size u32 | format u8 | kind u8 | 0 u16 |
 *   run u64 | number u64 | unix_ns u64 | age_ns u64 | payload of `size` bytes
 *
 * Numbers are little-endian. The checksum covers everything behind it. A reader searches for the
 * magic, so it may begin anywhere, and damage costs only the records that it hits. It skips formats
 * that it does not know.
 */
#include "base/buf.h"

enum { RECORD_HEAD_BYTES = 48, RECORD_PAYLOAD_MAX = 96 << 10 };

/* The numbers are on disk. */
enum record_kind {
    RECORD_ABOUT = 1,     /* JSON: the process and its settings */
    RECORD_EVENT = 2,     /* a JSON line of the log */
    RECORD_STATUS = 3,    /* JSON: the node and its members */
    RECORD_SAMPLE = 4,    /* all metrics (sample.h) */
    RECORD_CHANGES = 5,   /* the metrics that differ from the sample before */
    RECORD_END = 6,       /* JSON: how the process ends; the last one of a run holds */
    RECORD_CONDITIONS = 7 /* JSON: the node's conditions (server/conditions/finding.h) */
};

struct record {
    uint8_t kind;
    uint64_t run;    /* chosen at random by each process */
    uint64_t number; /* counts the records of a run, without gaps */
    uint64_t unix_ns;
    uint64_t age_ns; /* of the run, by the monotonic clock */
    struct str payload;
    size_t place; /* used by records_find */
};

struct records {
    const struct record *items;
    size_t count;
};

void record_head(const struct record *record, char out[RECORD_HEAD_BYTES]);
/* All valid records in any bytes, each once, oldest first. Payloads borrow from `bytes`. NOMEM. */
status records_find(struct str bytes, struct arena *arena, struct diag *diag, struct records *out);
void records_write(struct records records, struct buf *buf);
/* Takes the records of the newest run from the end of `*rest`. False: nothing is left. */
bool records_take_run(struct records *rest, struct records *out);
/* The newest record of a kind, or NULL. */
const struct record *records_last(struct records records, enum record_kind kind);
