/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hadoop_files.h - files in a table's folder that no metadata names, but that programs need which
 * follow Hadoop's conventions.
 *
 * Some catalogs consist only of the table's folder, and some engines are given only the folder.
 * They find the newest metadata file with metadata/version-hint.text, and count up from there.
 * Files and folders whose names begin with '.' or '_' belong to other programs (_SUCCESS,
 * _temporary), as in Iceberg's own removal of orphan files; "_day=1" is a partition.
 */
#include "io/object_store/object.h"

static inline bool is_metadata_file(struct str location)
{
    return str_ends(location, STR(".metadata.json")) ||
           str_ends(location, STR(".metadata.json.gz"));
}

/* N of "<N>-<uuid>.metadata.json" or of Hadoop's "v<N>.metadata.json", also compressed; false for
 * any other name. */
bool metadata_file_version(struct str name, bool *out_hadoop, uint64_t *out);

struct hadoop_files {
    struct str hint; /* the text of version-hint.text, in the arena; empty: there is none */
};
/* `folder` is the table's, canonical. */
status hadoop_files_read(struct object_store *store, struct str folder, struct arena *arena,
                         struct diag *diag, struct hadoop_files *out);
/* Whether the file must stay; `path` is the part behind "<folder>/". */
bool hadoop_files_has(const struct hadoop_files *files, struct str path);
/* Hadoop writes a checksum ".NAME.crc" beside each file. For a checksum this returns the location
 * of the file that it belongs to, in the arena; any other location is returned as it is. data ==
 * NULL: out of memory. */
struct str hadoop_files_subject(struct str location, struct arena *arena);
