/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * copying.h - rewrites the actions of a Delta log for a copy of its table in another folder.
 *
 * Two things change: absolute paths, and the setting that names the table's uuid. An absolute path
 * stays absolute, because readers compare paths as texts, and would pair other adds and removes if
 * it became relative. The id of the metaData action stays, so that streaming readers can continue.
 */
#include "table/delta/state.h"

struct delta_copying {
    struct str from, to; /* the folders of both tables, without a slash at the end */
    struct str from_uuid, to_uuid;
    /* Hears of every file that an action names, and tells its place in the copy. */
    status (*place)(struct delta_copying *self, struct str location, struct arena *arena,
                    struct diag *diag, struct str *out);
};

/* `name` is the kind of the action, such as "add". *out is `body` itself if nothing changes.
 * ILLEGAL_ARGUMENT: the action is damaged. UNSUPPORTED: a relative path would miss its file. */
status delta_copy_action(struct delta_copying *self, struct str name, const struct json *body,
                         struct arena *arena, struct diag *diag, const struct json **out);
/* Appends whole lines of a commit to `out`. A line in which nothing changes keeps its bytes. */
status delta_copy_lines(struct delta_copying *self, struct str text, struct allocator *allocator,
                        struct diag *diag, struct buf *out);
/* Writes the commit that ends a log after `state`, so that no client reads outdated rows. */
void delta_write_ending(const struct delta_state *state, int64_t timestamp_ms, struct buf *out);

/* The staged files of one run of a copy have the same `tag`: <version>.<tag><ending>. */
#define DELTA_STAGED_CHECKPOINT ".checkpoint.parquet"
#define DELTA_STAGED_HINT ".hint"       /* the text of _last_checkpoint */
#define DELTA_STAGED_CLEARED ".cleared" /* The log that the run replaces has been deleted. */
/* The outbox lists the commits of a run one by one, so their number has a limit. */
enum { DELTA_RUN_VERSIONS_MAX = 100000 };
/* `sibling` is the name of any staged commit of the run. data == NULL: no memory. */
struct str delta_staged_sibling(struct str sibling, int64_t version, const char *ending,
                                struct arena *arena);
