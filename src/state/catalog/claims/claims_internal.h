/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * claims_internal.h - what the files of the claims share. claims.c describes the rows.
 */
#include "state/catalog/claims/claims.h"

/* The members of a location's row. */
enum claims_list {
    CLAIMS_TABLES = 1,
    CLAIMS_VIEWS = 2,
    CLAIMS_GUESTS = 4,
    CLAIMS_EXPIRED = 8,
    CLAIMS_LEAVING = 16,
    /* Marks of another user than that of the context's guard. */
    CLAIMS_LEFT = 32, /* files may lie there */
    CLAIMS_OPEN = 64, /* credentials may open the place */
    CLAIMS_HIVE = 128
};

/* The member "left" of a row. */
struct claims_mark {
    bool has_files;
    bool goes;
    uint64_t until_ms; /* 0: it has passed */
    struct str user;
};
struct claims_mark claims__mark(const struct catalog_context *context, const struct json *row);

struct claims_search {
    struct catalog_context *context;
    uint32_t warehouse;
    unsigned lists;
    uint64_t self;  /* the object itself, which is no result */
    uint64_t table; /* nor is the table whose expired snapshots it has */
    size_t max;     /* the search stops after so many results */
    struct claims_owner *found;
    size_t count;
    size_t capacity;
};

struct key claims__key(uint32_t warehouse, struct str path);
struct key claims__own_key(uint32_t warehouse, uint64_t id, struct str path);
/* The part of the canonical location after the location of the warehouse. */
status claims__path(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                    struct str location, struct str *out);
/* Writes both rows of a claim. */
status claims__put(struct catalog_context *context, uint32_t warehouse, struct claims_owner owner,
                   struct str path);
/* Deletes only the row by which others find the claim. */
status claims__withdraw(struct catalog_context *context, uint32_t warehouse,
                        struct claims_owner owner, struct str path);
typedef status (*claims_visit)(struct catalog_context *context, uint32_t warehouse,
                               struct claims_owner owner, struct str path, void *extra);
/* Calls `visit` for every location and folder that the object has or had. */
status claims__each(struct catalog_context *context, uint32_t warehouse, struct claims_owner owner,
                    claims_visit visit, void *extra);

/* --- claims_search.c --- */

/* Finds the objects whose location is the path. */
status claims__look_at(struct claims_search *search, struct str path);
/* Finds the objects whose location is the path or contains it. */
status claims__look_up(struct claims_search *search, struct str path);
/* Finds the objects whose location or folder is inside the path, and the guests of the path. */
status claims__look_down(struct claims_search *search, struct str path);
status claims__look_at_guests(struct claims_search *search, struct str folder);
/* Whether the path is inside a location that the object has or had. */
status claims__is_own(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                      struct str path, bool *out);
/* Whether a drop or rename of a Hive table is unfinished at, in or around the path. */
status claims__is_being_emptied(struct catalog_context *context,
                                const struct catalog_warehouse *warehouse, struct str path,
                                bool *out);
/* Whether no other object lies at, in or around the path. */
status claims__path_is_free(struct catalog_context *context,
                            const struct catalog_warehouse *warehouse, struct claims_owner owner,
                            struct str path, bool *out);

/* --- claims_guard.c. *out says why the caller may not have the path; NULL: it may. --- */

status claims__guard_location(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse, struct claims_owner owner,
                              struct str path, bool may_locate, const char **out);
status claims__guard_folder(struct catalog_context *context,
                            const struct catalog_warehouse *warehouse, uint64_t id, struct str path,
                            const char **out);
/* Whether no other table has files at, in or around a folder of write.*.path. */
status claims__folder_is_free(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse, uint64_t id,
                              struct str path, bool *out);
/* Whether a location lies in a folder of another table's write.*.path, and may have its files. */
status claims__is_in_folder_of_other(struct catalog_context *context, uint32_t warehouse,
                                     uint64_t id, struct str path, bool *out);
bool claims__is_named_for_table(struct str path);

/* --- claims_partitions.c --- */

status claims__note_partition(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                              struct str path);
/* Whether such a folder of another table than `self` lies at or in the path, or perhaps around
 * it. */
status claims__has_partition_of_other(struct catalog_context *context, uint32_t warehouse,
                                      uint64_t self, struct str path, bool looks_around, bool *out);

/* claims.c. UNAVAILABLE: the warehouse has no list of locations yet. */
status claims__need_list(struct catalog_context *context,
                         const struct catalog_warehouse *warehouse);
