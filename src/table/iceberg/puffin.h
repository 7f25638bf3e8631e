/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * puffin.h - reads and writes Puffin files: blobs of any kind, described by a footer.
 *
 * Iceberg stores deletion vectors and sketches in them. Spec:
 * https://iceberg.apache.org/puffin-spec/
 */
#include "base/buf.h"
#include "table/iceberg/positions.h"

struct puffin_property {
    struct str key, value;
};
enum { PUFFIN_INHERITS = -1 }; /* the commit will assign the snapshot id and the sequence number */
struct puffin_blob {
    struct str type;
    const int32_t *fields; /* the columns that the blob describes */
    size_t field_count;
    int64_t snapshot_id, sequence_number;
    uint64_t offset, size_bytes; /* in the file */
    struct str codec;            /* data == NULL: not compressed */
    const struct puffin_property *properties;
    size_t property_count;
};
struct puffin {
    struct str file;
    struct puffin_blob *blobs;
    size_t blob_count;
    const struct puffin_property *properties;
    size_t property_count;
};

/* `file` is the whole file and must outlive the result. INVALID, NOMEM; UNSUPPORTED: a
 * compressed footer. */
status puffin_open(struct arena *arena, struct str file, struct diag *diag, struct puffin *out);
/* The JSON of the footer, and where the footer begins. Fails as puffin_open does. */
status puffin_footer(struct str file, struct diag *diag, struct str *out_json, size_t *out_start);
/* Returns a blob's bytes, decompressed. They are borrowed from the file or live in the arena.
 * UNSUPPORTED: a codec other than zstd. */
status puffin_read(const struct puffin *puffin, const struct puffin_blob *blob, struct arena *arena,
                   struct diag *diag, struct str *out);
/* Returns the value of a property of the blob, or false. */
bool puffin_property(const struct puffin_blob *blob, const char *key, struct str *out);

/* Writes blobs without compression. */
struct puffin_writer {
    struct buf file;
    struct buf footer; /* the blobs' descriptions so far */
};
void puffin_begin(struct puffin_writer *writer, struct arena *arena, size_t size_max);
/* `blob` describes `bytes`. The function fills in its offset, size and codec. */
void puffin_add(struct puffin_writer *writer, struct puffin_blob *blob, struct str bytes);
/* Adds the deletion vector of a data file. Returns the offset and size, which its manifest entry
 * needs. The set must not be empty. */
status puffin_add_positions(struct puffin_writer *writer, struct str data_file,
                            const struct positions *set, struct diag *diag,
                            struct puffin_blob *out);
/* The whole file. NOMEM, TOO_LARGE. */
status puffin_finish(struct puffin_writer *writer, struct diag *diag, struct str *out);
