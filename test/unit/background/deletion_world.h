/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * deletion_world.h - tables with real files in one folder, changed by clients and tidied by the
 * catalog, beside a model that knows every snapshot and every file that it leads to.
 *
 * Tables 0 and 1 lie in the same place, 2 in another one. Time is a number that tests move. After
 * each deletion world_check() compares the folder with the model: a file that some snapshot leads
 * to must be there. Manifests and lists are real Avro; data files are a few bytes.
 */
#include "catalog_fixture.h"
#include "io/object_store/object.h"
#include "server/background/removal/purge_files.h"

enum {
    WORLD_TABLES = 3,
    WORLD_FILES = 8192,
    WORLD_SNAPSHOTS = 2048,
    WORLD_ENTRIES = 64,
    WORLD_LISTED = 24,
    WORLD_NONE = -1
};
enum world_ref { REF_MAIN, REF_BRANCH, REF_TAG, REF_COUNT };

/* A file by its number; manifests have entries. */
struct world_file {
    char path[64]; /* below the warehouse */
    struct {
        int file;
        bool deleted;
    } entries[WORLD_ENTRIES];
    int count;
};
struct world_snapshot {
    int table;
    int parent; /* or WORLD_NONE, like all numbers here */
    int list;
    int manifests[WORLD_LISTED];
    int count;
    int statistics;
    bool gone;
};
struct world_table {
    bool exists;
    int refs[REF_COUNT]; /* snapshots */
};

struct world {
    struct fixture catalog;
    struct purge_host host;
    struct object_store *store;
    char folder[64];
    struct log log;
    struct diag diag;
    struct world_table tables[WORLD_TABLES];
    struct world_file *files;
    int file_count;
    struct world_snapshot *snapshots;
    int snapshot_count;
    /* Called before each deletion of a purge; false stops it. May be NULL. */
    bool (*meanwhile)(struct world *world);
    unsigned held; /* commits that were refused because files were about to go */
};

struct world *world_open(void);
void world_close(struct world *world);
void world_wait(struct world *world, uint64_t hours);

/* --- what clients do --- */

void world_create(struct world *world, int table);
void world_drop(struct world *world, int table, bool purge);
/* Metadata that leads to the snapshot, as a catalog writes it who has the table now. */
void world_write_metadata(struct world *world, int snapshot);
/* A new data file in the table's folder, of no table yet. */
int world_write(struct world *world, int table);
/* Any file of this name there, which no table knows. */
int world_put(struct world *world, int table, const char *name, const char *text);
/* Commits to a branch: `add` is a data file or NONE, `remove` too; what `remove` shared a manifest
 * with is written anew. Returns the snapshot, or NONE when the catalog refused it. */
int world_commit(struct world *world, int table, enum world_ref ref, int add, int remove);
/* All that lives goes into one new manifest. */
int world_rewrite(struct world *world, int table);
/* NONE removes the ref. False when it was refused. */
bool world_set_ref(struct world *world, int table, enum world_ref ref, int snapshot);
void world_statistics(struct world *world, int snapshot);

/* --- what the catalog does --- */

/* Snapshots expire, but for the newest `keep` and what is younger than `hours`; their files may go
 * a day later. */
void world_expire(struct world *world, int table, uint64_t keep, uint64_t hours);
/* By the table's own rules, but a file is committed to a branch between the search and the commit.
 * False: it was refused. */
bool world_expire_late(struct world *world, int table, enum world_ref ref, int add);
/* This very snapshot, as a client may ask it. */
void world_forget(struct world *world, int snapshot);
/* One round: deletes what is due. */
void world_tidy(struct world *world);
/* Removes what no table leads to and is older than three days. */
status world_orphans(struct world *world, int table, uint64_t share_max);

/* --- what must hold --- */

bool world_exists(const struct world *world, int file);
/* Whether a snapshot that is there leads to it. */
bool world_needs(const struct world *world, int file);
/* A file that must be there and is not, or NONE. */
int world_lost(const struct world *world);
/* A file that is there although nothing leads to it, or NONE. */
int world_left(const struct world *world);
/* A random file that the head of a branch has, or that it has not but is there; or NONE. */
int world_pick(struct world *world, int table, enum world_ref ref, bool live);
