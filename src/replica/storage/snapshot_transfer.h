/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * snapshot_transfer.h - copies a snapshot from one node to another, piece by piece.
 *
 * The receiver asks, the server answers: first for the manifest, then for pieces of at most
 * SNAPSHOT_PIECE_MAX bytes of the data files. The server keeps no state between two requests, so
 * any replica that still has the snapshot can answer any of them. Both messages are encoded here;
 * the caller sends them, and decides how fast.
 *
 *   receiver                                             server
 *   request {name, MANIFEST, offset}            ->
 *                                               <-       chunk {.., data, crc, total size}
 *   ... until the manifest is whole: snapshot_receive_begin
 *   request {name, file, offset, length}        ->       (snapshot_receive_next says which)
 *                                               <-       chunk: snapshot_receive_chunk
 *   ... until next says that all are there: snapshot_receive_finish
 *
 * Received data is kept in the folder "incoming-INDEX-TERM" beside the snapshots. A receiver that
 * begins again with the same manifest continues after the chunks (SNAPSHOT_CHUNK_SIZE) that are
 * there with the right CRC. The folder becomes a snapshot by one rename, after every byte was read
 * back from the disk, the root hash was right and everything was synced. So a crash leaves no
 * incomplete snapshot.
 */
#include "replica/storage/snapshot.h"

enum {
    SNAPSHOT_PIECE_MAX = 256 << 10,
    SNAPSHOT_MANIFEST_FILE = 0xffff, /* as the `file` of a request */
    SNAPSHOT_MANIFEST_MAX = 64 << 20
};

struct snapshot_request {
    uint64_t id; /* chosen by the receiver, returned with the chunk */
    char name[SNAPSHOT_NAME_SIZE];
    uint32_t file; /* position in the manifest, or SNAPSHOT_MANIFEST_FILE */
    uint64_t offset;
    uint32_t length; /* 1 to SNAPSHOT_PIECE_MAX */
};

struct snapshot_chunk {
    uint64_t id;
    int32_t code; /* a status code: OK, or why there is no data (NOT_FOUND: ask for a newer one) */
    char name[SNAPSHOT_NAME_SIZE];
    uint32_t file;
    uint64_t offset;
    uint64_t total_size; /* of the file */
    struct str data;     /* borrowed from the message; shorter than asked only at the file's end */
};

/* Append to `out`, which the caller checks for failure (buf_finish). A CRC covers the data. */
void snapshot_request_encode(const struct snapshot_request *in, struct buf *out);
void snapshot_chunk_encode(const struct snapshot_chunk *in, struct buf *out);
/* CORRUPT: the bytes are no such message, or exceed the limits. The chunk's data is borrowed from
 * `bytes`. */
status snapshot_request_decode(struct str bytes, struct diag *diag, struct snapshot_request *out);
status snapshot_chunk_decode(struct str bytes, struct diag *diag, struct snapshot_chunk *out);

/*
 * Server: answers a request from the folder `dir` of snapshots; the data lives in the arena. Always
 * fills `out`; a failure is in its `code` (NOT_FOUND, INVALID, NOMEM, IO). Any thread.
 */
void snapshot_serve(struct env *env, struct arena *arena, const char *dir,
                    const struct snapshot_request *request, struct snapshot_chunk *out);

/* A receiver. One at a time for each folder of snapshots, used by one thread. */
struct snapshot_receive;
/*
 * Begins or resumes with the whole manifest. `env` must outlive the receiver. CORRUPT (no
 * manifest), INVALID (its name is not `name`, or it is another cluster's), ALREADY_EXISTS (this
 * snapshot exists and is valid: nothing to do), NOSPACE (the files would not fit on the disk),
 * NOMEM, IO. Other incoming folders are removed.
 */
status snapshot_receive_begin(struct env *env, const char *dir, const char *name,
                              const uint8_t cluster_id[SNAPSHOT_CLUSTER_ID_SIZE],
                              struct str manifest, struct diag *diag,
                              struct snapshot_receive **out);
/* Fills in the next request, except for its id. False: everything has arrived. */
bool snapshot_receive_next(const struct snapshot_receive *receive, struct snapshot_request *out);
/*
 * Takes the piece that was requested last. Any other piece, and one of another snapshot, is ignored
 * with OK. CORRUPT: a chunk is complete, but its CRC is not that of the manifest; it is requested
 * again from its beginning. A piece with a failure code: that code. NOSPACE, IO.
 */
status snapshot_receive_chunk(struct snapshot_receive *receive, const struct snapshot_chunk *chunk,
                              struct diag *diag);
/* How many bytes have arrived correctly, and how many there are in all. */
void snapshot_receive_progress(const struct snapshot_receive *receive, uint64_t *out_done,
                               uint64_t *out_total);
/*
 * Verifies everything on the disk, publishes the snapshot durably (snapshot_open finds it under its
 * name), and frees the receiver. INVALID: something is missing. CORRUPT: the written data cannot be
 * read back; the folder is removed. IO, NOMEM. The receiver is freed on failure, too.
 */
status snapshot_receive_finish(struct snapshot_receive *receive, struct diag *diag);
/* Frees the receiver. Received data is kept for the next time, or removed. `receive` may be
 * NULL. */
void snapshot_receive_abort(struct snapshot_receive *receive, bool keep);
