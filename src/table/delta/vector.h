/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * vector.h - Delta's deletion vectors. Their bytes are those of Iceberg's, but the two formats
 * cannot share a file: Delta's begins with the byte 1, a Puffin file with "PFA1".
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Deletion Vectors")
 */
#include "table/delta/actions.h"
#include "table/iceberg/positions.h"

enum { DELTA_VECTOR_BYTES_MAX = 256 << 20 };

/* The key (paths.h) of a vector's file; empty: it is inline. ILLEGAL_ARGUMENT, NOMEM. */
status delta_vector_file(struct str table, const struct json *vector, struct arena *arena,
                         struct diag *diag, struct str *out);
/* Fills an empty set, in its arena. ILLEGAL_ARGUMENT: the vector is damaged. NOT_FOUND. */
status delta_vector_read(struct foreign_store *store, const struct json *vector, struct diag *diag,
                         struct positions *out);

/* Gathers vectors in files. It begins as {.store = store}. */
struct delta_vectors {
    struct foreign_store *store;
    struct arena arena;
    struct buf file;
    struct uuid name;
};
/* Writes the descriptor into `out`. */
status delta_vectors_add(struct delta_vectors *vectors, const struct positions *rows,
                         struct diag *diag, struct buf *out);
/* Stores what is gathered. */
status delta_vectors_flush(struct delta_vectors *vectors, struct diag *diag);
void delta_vectors_deinit(struct delta_vectors *vectors);
