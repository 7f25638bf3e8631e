/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * relocate.h - rewrites the files of an Iceberg table that contain paths, for a copy of the table
 * in another folder.
 *
 * Each level records the sizes of the level below it. So a caller rewrites delete files first, then
 * manifests, and then manifest lists. Everything else in a file stays as it is, including the order
 * of its entries and the fields that tarn does not know.
 */
#include "table/iceberg/manifest.h"
#include "table/parquet/cells.h"

enum relocated_kind {
    RELOCATED_BYTES,     /* A data file, an equality delete file or statistics. It has no paths. */
    RELOCATED_POSITIONS, /* a Parquet file of position deletes */
    RELOCATED_VECTORS,   /* a Puffin file of deletion vectors */
    RELOCATED_MANIFEST,
    RELOCATED_LIST
};

/* Where the files of a table go. A file's new path depends on nothing but this and its old path,
 * so all workers and all later runs agree on it. */
struct relocation {
    struct str from, to; /* canonical folders without a slash at the end */
    /* The one spelling of a path that writers spell in several ways, such as s3a:// and s3://. A
     * path that it does not understand stays as it is. */
    struct str (*canonical)(const struct relocation *self, struct str path, struct arena *arena);
};

/* places.c. The new path of a file, in the arena. NOMEM. */
status relocate_path(const struct relocation *self, enum relocated_kind kind, struct str path,
                     struct arena *arena, struct diag *diag, struct str *out);
/* The new name of a folder inside `from`. data == NULL: it is not inside, or there is no memory. */
struct str relocate_folder(const struct relocation *self, struct str folder, struct arena *arena);
/* UNSUPPORTED: the entry's file is encrypted, or has position deletes in ORC or Avro. */
status relocate_kind_of(const struct manifest_entry *entry, struct diag *diag,
                        enum relocated_kind *out);

/* Tells the size of a rewritten file at its new place. `path` is its old path. */
struct relocated_sizes {
    status (*of)(struct relocated_sizes *self, enum relocated_kind kind, struct str path,
                 struct diag *diag, uint64_t *out_bytes);
};

/* manifests.c. The results live in the arena. INVALID, UNSUPPORTED, NOMEM. */
/* `sizes` is not asked about entries that are marked as deleted, since their files may be gone. */
status relocate_manifest(const struct relocation *self, struct relocated_sizes *sizes,
                         struct str file, struct arena *arena, struct diag *diag, struct str *out);
status relocate_list(const struct relocation *self, struct relocated_sizes *sizes, struct str file,
                     struct arena *arena, struct diag *diag, struct str *out);

/* deletes.c. The new file has the same rows, sorted by their new paths. It lacks the optional
 * column `row`. */
status relocate_positions(const struct relocation *self, struct parquet_source *source,
                          struct arena *arena, struct diag *diag, struct str *out);
/* Only the footer changes, so the offsets in manifests stay valid. */
status relocate_vectors(const struct relocation *self, struct str file, struct arena *arena,
                        struct diag *diag, struct str *out);
