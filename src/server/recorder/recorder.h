/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * recorder.h - keeps the recent past of a node: in memory, and in a file that survives the process.
 *
 * A caller only copies its record into memory. A thread of the recorder writes it to the file. So a
 * disk that is full or hangs holds up nobody, and the memory still has the newest records.
 */
#include "base/log.h"
#include "base/redact.h"
#include "io/env/env.h"
#include "server/recorder/record.h"

enum { RECORDER_MEMORY_BYTES = 512 << 10 };

struct recorder_config {
    struct env *env;
    const char *path;              /* of the file; copied */
    uint64_t free_bytes_min;       /* the file is not made if less would stay free */
    struct log *next;              /* gets every event too; kept; may be NULL */
    const struct secrets *secrets; /* kept; may be NULL */
    struct str about;              /* payload of RECORD_ABOUT; kept */
    bool notes_signals;            /* see fatal.h */
};

struct recorder;
/* Does not wait for the disk. NOMEM. */
status recorder_open(const struct recorder_config *config, struct diag *diag,
                     struct recorder **out);
/* Writes what is left, but does not wait long for that. Nothing may be recorded any more.
 * This function, recorder_set_serving and recorder_end do nothing for NULL. */
void recorder_close(struct recorder *recorder);

/* Says that the node has opened its folder and serves. Before that no file is made. */
void recorder_set_serving(struct recorder *recorder);
bool recorder_is_serving(const struct recorder *recorder);
bool recorder_lacks_file(const struct recorder *recorder);
const char *recorder_path(const struct recorder *recorder);

/* A log that records the events from INFO on, without their secrets. */
struct log *recorder_log(struct recorder *recorder);
/* Records the node's status (JSON) and its conditions (a list of findings, or NULL) if they have
 * changed, and a sample of its metrics (sample.h). One thread at a time. */
void recorder_sample(struct recorder *recorder, struct str node, const struct buf *conditions,
                     struct str metrics);
/* `how`: "stopping", "stopped" or "failed". `why` may be empty. */
void recorder_end(struct recorder *recorder, const char *how, struct str why);
/* A copy of the newest records, for records_find. data == NULL: no memory. */
struct str recorder_recent(struct recorder *recorder, struct arena *arena);
