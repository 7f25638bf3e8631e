/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * local_internal.h - what local.c and local_list.c share.
 */
#include "io/object_store/http_store.h"

struct local_listing {
    struct str root;
    struct str prefix; /* the folder's path below the root; may be empty */
    struct str after;  /* path of the last file of the previous page; empty: the first page */
};
/* The names of a folder, kept between the pages of one listing. NULL is fine. */
struct local_names;
void local__names_free(struct local_names *names);
/* Whether they were kept for the page that begins at `from`. */
bool local__names_serve(const struct local_names *names, struct str from);
/* Lists one page of the files at any depth below an open folder, and closes `folder`. *kept: the
 * names kept by the previous page, or NULL. The function takes them, and stores there the names for
 * the next page. */
status local__list(int folder, const struct local_listing *listing, struct arena *arena,
                   struct diag *diag, struct local_names **kept, struct object_page *out);
/* Removes the folder if it has only empty folders, down to `depth`. Follows no link. */
void local__remove_empty(int parent, const char *name, unsigned depth);
