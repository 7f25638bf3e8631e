/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * snapshot_internal.h - names and folders of snapshots, for the files that make them.
 */
#include "replica/storage/snapshot.h"

enum { SNAPSHOT_PATH_MAX = 1024 };
#define SNAPSHOT_MANIFEST_NAME "manifest"

/* DIR/NAME, or DIR/NAME/FILE when `file` is not NULL. INVALID when it is too long. */
status snapshot__join(struct diag *diag, char out[SNAPSHOT_PATH_MAX], const char *dir,
                      const char *name, const char *file);
bool snapshot__parse_name(struct str name, struct snapshot_ref *out);
void snapshot__make_name(const struct kv_meta *meta, char out[SNAPSHOT_NAME_SIZE]);
/* Removes the files and the folder, without the other steps of S2. */
status snapshot__remove_folder(struct env *env, struct arena *arena, const char *dir,
                               const char *name, struct diag *diag);
/* Removes a snapshot in the order of S2 of snapshot.c. */
status snapshot__remove(struct env *env, struct arena *arena, const char *dir, const char *name,
                        struct diag *diag);
/* Writes a manifest into DIR/NAME; its bytes are durable on return, its name is not. */
status snapshot__write_manifest(struct env *env, const char *dir, const char *name,
                                struct str bytes, struct diag *diag);
/* The last steps of S1: makes the names in DIR/FROM durable, and gives the folder its final
 * name. */
status snapshot__publish(struct env *env, const char *dir, const char *from, const char *name,
                         struct diag *diag);
