/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * links.h - the real name of a file in a warehouse that is a folder. Symbolic links may give one
 * file many names, so removals compare the real ones.
 *
 * A folder is read once. If no link leads to it or lies in it, its files cost no system call.
 */
#include "base/arena.h"
#include "io/removal/name_set.h"

struct links {
    struct name_set plain, linked; /* folders; forgetting one only costs time */
    struct links_paths *paths;     /* NULL before the first file in a folder */
};

/* Takes no memory yet. */
void links_init(struct links *links);
void links_deinit(struct links *links);
/*
 * `location` is canonical and below `root`, which is the same in all calls. *out is valid until the
 * next call. It is `location` itself if the file is in object storage, is missing, or lies outside
 * of the root. After a failure it is `location`, too, but the file may have another name.
 */
status links_follow(struct links *links, struct str root, struct str location, struct diag *diag,
                    struct str *out);
/* Whether it is certain that no link gives the file a second name. The arguments are as above. */
bool links_is_plain(struct links *links, struct str root, struct str location);
/* Whether a canonical file or folder in any place really lies at `root` or below it. *out is its
 * name there, in the arena. It costs some system calls. */
bool links_resolve(struct str root, struct str location, struct arena *arena, struct str *out);
