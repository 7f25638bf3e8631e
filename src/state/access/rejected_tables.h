/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rejected_tables.h - a pipeline's rejected table has messages of the pipeline's tables, its
 * sources. So it gets their restrictions, also after a rename and after the pipeline has gone.
 */
#include "state/access/restrictions.h"
#include "state/pipelines/pipelines.h"

/* A table that may have a new restriction. The id 0 stands for all tables of the warehouse. */
struct restricted_table {
    uint32_t warehouse;
    uint64_t id;
};

/* What one command does in one warehouse. */
struct rejected_tables {
    struct access_context *before, *now; /* the state before the command, and after it */
    const struct catalog_warehouse *warehouse;
    struct buf *restricted; /* of struct restricted_table; the functions may add to it */
};

/* The pipeline was removed, or has got another definition. */
status rejected_tables_keep(const struct rejected_tables *self, struct str pipeline);

/* Changes of names take these steps, each for all names of the command before the next. The first
 * two are for a table that has given up a name, and the third for one that has got a name. */
status rejected_tables_keep_name(const struct rejected_tables *self,
                                 const struct catalog_ident *name, bool is_renamed);
status rejected_tables_park(const struct rejected_tables *self, const struct catalog_ident *name,
                            uint64_t id);
status rejected_tables_unpark(const struct rejected_tables *self, const struct catalog_ident *name,
                              uint64_t id);
status rejected_tables_rename_source(const struct rejected_tables *self,
                                     const struct catalog_ident *from,
                                     const struct catalog_ident *to);

/* For a table that a standby drops. The link also stays on the name, since the source decides
 * about that one. The second takes a row of the source. */
status rejected_tables_park_copy(const struct rejected_tables *self,
                                 const struct catalog_ident *name, uint64_t id);
status rejected_tables_park_row(const struct rejected_tables *self, const struct json *row,
                                uint64_t id);

/* Appends a struct catalog_ident for each rejected table that has messages of one of these tables,
 * and a size_t with that table's index to `out_sources`. Only `now` and `warehouse` are used. */
status rejected_tables_of(const struct rejected_tables *self, const struct catalog_ident *tables,
                          size_t count, struct buf *out, struct buf *out_sources);

/* Passes the restrictions of the tables in `restricted` on. With `only`, it looks at no other
 * pipeline. */
status rejected_tables_restrict(const struct rejected_tables *self,
                                const struct pipelines_row *only);
