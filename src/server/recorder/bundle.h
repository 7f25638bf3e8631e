/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bundle.h - what was collected from some nodes, and its form as an archive.
 * docs/reference/bundle-format.md describes the files.
 */
#include "server/recorder/record.h"

enum { BUNDLE_NODES_MAX = 64, BUNDLE_BYTES_MAX = 512 << 20 };

enum bundle_state {
    BUNDLE_RUNNING, /* it answered, or a process has its folder */
    BUNDLE_STOPPED, /* a folder that no process has */
    BUNDLE_MISSING  /* nothing could be collected */
};
/* Answers of the admin port that are kept for people. The analysis does not use them. */
enum bundle_text { BUNDLE_CLUSTER, BUNDLE_HEALTH, BUNDLE_METRICS, BUNDLE_TEXTS };

struct bundle_node {
    struct str name;
    struct str source;  /* its address or folder */
    struct str problem; /* why it is missing, or what of it; may be empty */
    enum bundle_state state;
    bool is_cut; /* the size limit has left something out */
    struct records records;
    struct str texts[BUNDLE_TEXTS];
};

struct bundle {
    uint64_t taken_ms; /* by the clock of the machine that collected it */
    size_t count;
    struct bundle_node nodes[BUNDLE_NODES_MAX];
};

/* Leaves out the oldest records, so that the files take at most `bytes_max` before compression. */
void bundle_limit(struct bundle *bundle, uint64_t bytes_max);
/* manifest.json. Texts lose their secrets. */
void bundle_write_manifest(const struct bundle *bundle, struct buf *buf);
status bundle_write(const struct bundle *bundle, struct arena *arena, struct diag *diag,
                    struct str *out);
/* Takes any bytes. The result borrows from them. INVALID, TOO_LARGE, NOMEM. */
status bundle_read(struct str archive, struct arena *arena, struct diag *diag, struct bundle *out);
const char *bundle_state_name(enum bundle_state state);
