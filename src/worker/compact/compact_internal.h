/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * compact_internal.h - the parts of a running compaction.
 */
#include "base/hash_table.h"
#include "io/object_store/table_reader.h"
#include "table/iceberg/positions.h"
#include "table/iceberg/snapshot_write.h"
#include "table/parquet/gpu_layout.h"
#include "table/parquet/metrics.h"
#include "table/rewrite/file_census.h"
#include "worker/compact/compact_plan.h"
#include "worker/compact/compact_snapshot.h"
#include "worker/duckdb/engine.h"
#include "worker/task.h"

#include <pthread.h>
#include <stdatomic.h>

#define COMPACT_ONLY_MAIN                                                                          \
    "An engine compacts only the branch main. Leave a branch to tarn's workers"

/* Counters for the task's result. */
struct compact_report {
    /* What was found. */
    uint64_t data_files, unmatched_files, delete_files, planned_groups;
    uint64_t left[COMPACT_LEFT_COUNT];
    /* What was done. */
    uint64_t groups, groups_done; /* of the running plan */
    uint64_t parts;               /* tasks that were made for other workers */
    uint64_t refused_files;       /* by these */
    uint64_t engine_bytes;        /* planned for the parts in the queue of an engine */
    uint64_t groups_lost;         /* their inputs left the table meanwhile: planned again */
    uint64_t removed_files, removed_bytes, added_files, added_bytes;
    uint64_t removed_delete_files;
    uint64_t clustered_bytes; /* of the removed ones, those that were rewritten for the keys */
    uint64_t unfit_files;     /* added ones that do not have the table's layout */
    uint64_t program_groups, gpu_groups, encoded_groups; /* by the rewriter; on a GPU; once more */
    uint64_t commits, retries;
    uint64_t spent_bytes; /* of all groups that were run, also by earlier attempts */
};

struct compact_view {
    struct arena arena; /* also of the job's table */
    struct scan_specs specs;
    struct scan_filter filter;
    struct file_rules columns;
    struct manifest_file *list_entries;
    size_t list_entry_count;
    uint64_t data_files, delete_files;
};

/* A file that stays unchanged, and why. The result names at most this many. */
enum { COMPACT_REFUSED_SHOWN = 20 };
struct compact_refused {
    struct str path, why;
    bool is_disputed; /* the table's owner should know */
};

/* The groups of all plans, for a program that carries them out. */
struct compact_listing {
    struct buf text;
    struct json_writer w; /* in the array of the groups */
    int64_t snapshot_id;  /* of the first plan; -1: none */
    uint64_t table_bytes;
    /* Of the paths of delete files that name one of these files, and lie in its partition. */
    struct hash128 *deletes;
    size_t delete_count, delete_room;
};

/* Makes a job rewrite only some files, without some of their rows (worker/erase). */
struct compact_made;
struct compact_erasing {
    bool (*takes)(struct compact_erasing *self, struct str path);
    /* Adds the rows to made->deleted, and sets made->loses_rows. `inputs` are the local copies. Any
     * thread. */
    status (*find_rows)(struct compact_erasing *self, struct compact_made *made,
                        const struct engine_input *inputs, struct diag *diag);
    struct snapshot_property label; /* for the summaries of its snapshots */
};

struct compact_job {
    struct worker_task *task;
    struct remote_table table; /* as it was when the plan was made */
    struct compact_view view;
    struct compact_rules rules;
    const struct json *layout; /* from compact_ask_layout */
    struct compact_snapshot snapshot;
    /* For statistics: the snapshot leaves out the files that this snapshot has added, and has only
     * the deletes of the others. May be NULL. */
    bool (*leaves_out)(const struct compact_job *job, int64_t snapshot_id);
    size_t files_max;           /* for a sample: the snapshot has only so many data files; 0: all */
    struct table_reader reader; /* only for the task's thread */
    atomic_uint_fast64_t files_named;
    uint32_t fetchers;       /* large files of a group that are read side by side */
    uint32_t groups_at_once; /* 0: one */
    bool dry_run, partial_progress;
    struct compact_erasing *erasing; /* NULL: no row changes */
    struct compact_listing *listing; /* NULL: this worker carries out the plans */
    /* Not NULL: it only removes the delete files that are idle after this work of a program. */
    const struct compact_listing *sweeps;
    int64_t known_snapshot; /* the planned snapshot, or this task's last one since; -1: none */
    bool has_committed;     /* since the table was loaded */
    bool plans_anew;        /* the rest of the plan no longer fits the table */
    bool is_last_batch;     /* the commit that comes next is the last of the plan */
    uint64_t lost_before;   /* report.groups_lost when the plan was made */
    bool is_divided;        /* the plan is one of many, so no commit ends the task */
    pthread_mutex_t lock;   /* protects what follows, while groups run side by side */
    struct engine *engine;  /* NULL until something is to be decoded */
    struct compact_refused *refused;
    size_t refused_count, refused_room;
    size_t refused_known; /* number refused before the plan; these are sorted by path */
    bool leaves_others; /* some files of a group were refused: a new plan is made for the others */
    bool has_unreachable_group; /* all of its files that were tested are missing or denied */
    struct compact_report report;
};

/*
 * The result of a group: files that no snapshot names yet, and the new positions of rows. When
 * `in_order`, row r of input i is row first_rows[i] + r of all outputs together, less the rows of
 * `dropped[i]` that were before it.
 */
struct compact_made {
    enum compact_way way;
    bool is_for_keys;
    bool loses_rows; /* An erasure removes rows that no delete had removed. */
    const struct compact_source **inputs;
    size_t input_count;
    size_t *by_path; /* inputs in the order of their paths */
    struct data_file *outputs;
    size_t output_count;
    bool in_order;
    const char *moves; /* new positions of sorted rows, for engine_carry; NULL: not known */
    int64_t *first_rows;
    struct positions *deleted;        /* rows of each input that its position deletes name */
    const struct positions **dropped; /* NULL: the outputs still have the deleted rows */
    /* For a commit: one set for each input, of rows that are deleted there and not yet in the
     * outputs; NULL: none. */
    struct positions *now;
    struct compact_read_late *late; /* compact_late.c keeps here what it has read */
    struct arena *arena;            /* of the group */
    bool is_lost;                   /* the table has changed so that the outputs no longer fit */
    bool has_refused;               /* some inputs are disputed, and were refused */
    bool changes_spec; /* the outputs lie in partitions of another spec than the inputs */
};

/* compact.c: prepares a job for the task, and runs it to the task's result. */
status compact_job_init(struct compact_job *job, struct worker_task *task, struct diag *diag);
status compact_job_run(struct compact_job *job, struct diag *diag);
/* Fills job->rules for a view that is open. The run ends when it has spent so many bytes. */
status compact_read_rules(struct compact_job *job, uint64_t spent_max, struct diag *diag);
/* Nothing would ever delete new files from the folder of a followed table. `verb` is what the user
 * wants to do, such as "Compact". */
status compact_refuse_followed(const struct compact_job *job, const char *verb, struct diag *diag);
/* compact_listing.c: these add the table's state, and the plan's groups, to job->listing. */
void compact_list_table(struct compact_job *job);
status compact_list_groups(struct compact_job *job, const struct compact_plan *plan,
                           struct diag *diag);

/* After the last plan. */
void compact_list_end(struct compact_listing *listing);
/* For a sweep of these partitions (NULL: all): marks the deletes whose data file the snapshot would
 * have if it were live. */
void compact_recall_deletes(struct compact_job *job, const struct scan_partitions *partitions);

/* compact_view.c: loads job->table, and fills job->view and job->cache. `where`: a condition as
 * Iceberg's expression JSON or as text (where.h); NULL: all rows. The view must be closed after a
 * failure, too. */
status compact_view_open(struct compact_job *job, const struct json *where, struct diag *diag);
void compact_view_close(struct compact_job *job);
/* For a scan of the view; `partitions` NULL: all. */
struct table_scan_options compact_scan_options(struct compact_job *job,
                                               const struct scan_partitions *partitions);
typedef status compact_take_file(void *context, const struct scan_file *file, struct diag *diag);
/* Runs a scan to its end, with progress. CANCELLED. */
status compact_each_file(struct compact_job *job, struct table_scan *scan, compact_take_file *take,
                         void *context);

/* compact_changes.c: the partitions that have changed, in the view's arena; NULL: all. */
status compact_find_changes(struct compact_job *job, struct diag *diag,
                            const struct scan_partitions **out);

/* compact_choose.c: reads job->snapshot for these partitions, and plans it. All in the arena. */
status compact_choose(struct compact_job *job, const struct scan_partitions *partitions,
                      struct arena *arena, struct diag *diag, struct compact_plan *out);

/* compact_layout.c: the layout for GPUs. The ending of a file's name says that a compaction has
 * written it for that. Such a file is not judged, since the next would be no better. */
#define COMPACT_GPU_ENDING "gpu.parquet"
bool compact_was_laid_out(struct str path);
/* Reads a file's footer; `local` as for compact_read_footer. Any thread. */
status compact_judge_layout(const struct compact_job *job, struct str path, const char *local,
                            int64_t size_bytes, struct arena *arena, struct diag *diag,
                            struct parquet_file *out_file, struct gpu_layout *out);
/* Sets `is_unfit` of as many files as the limits could take. */
status compact_find_unfit(struct compact_job *job, struct compact_file *files, size_t count,
                          struct diag *diag);

/* compact_tracked.c: if Delta tracks the table's rows, reads their ids from its log into
 * job->snapshot. Files that the log does not have stay. */
status compact_read_tracked(struct compact_job *job, struct arena *arena, struct diag *diag);

/* compact_divide.c: some partitions, which one worker can plan and rewrite. */
struct compact_piece {
    struct str partitions; /* JSON for scan_partitions_read */
    uint64_t bytes_max;    /* its share of `limits` */
    bool is_for_engine;
    struct str groups; /* JSON for compact_take_groups; empty: it chooses its own */
};
struct compact_pieces {
    struct compact_piece *items; /* in the task's arena */
    size_t count;
    bool may_share; /* other workers may take them */
};
/* If the partitions have more files than one plan can hold, sets job->is_divided and divides the
 * work. */
status compact_divide_table(struct compact_job *job, const struct scan_partitions *partitions,
                            struct diag *diag, struct compact_pieces *out);
/* The same, if the plan of job->snapshot is worth sharing among workers. */
status compact_divide_plan(struct compact_job *job, const struct compact_plan *plan,
                           struct diag *diag, struct compact_pieces *out);

/* For work that stays with tarn's workers: says why, if it has the size for an engine. */
void compact_tell_if_kept(const struct compact_job *job, uint64_t bytes);

/* compact_cluster.c: the management API's object Layout, with the table's keys. */
status compact_ask_layout(struct worker_task *task, const struct remote_table *table,
                          struct diag *diag, const struct json **out);
/* Copies a file's bounds of each key into the arena. */
status compact_keep_ranges(const struct compact_job *job, const struct manifest_entry *entry,
                           struct arena *arena, struct diag *diag, struct scan_range **out);
/* Sets `spread` and `cluster` of the files, and puts them into another order. A part with groups
 * keeps only their files. */
status compact_cluster(struct compact_job *job, struct compact_file *files, size_t *in_count,
                       struct arena *arena, struct diag *diag);

/* compact_cluster_parts.c: whether one partition has enough groups for several workers. */
bool compact_has_large_partition(const struct compact_job *job, const struct compact_plan *plan);
status compact_share_groups(struct compact_job *job, const struct compact_plan *plan,
                            struct diag *diag, struct compact_pieces *out);
/* In a part: sets `cluster` of the files that its groups name. */
status compact_take_groups(const struct compact_job *job, const struct json *groups,
                           struct compact_file *files, size_t *in_count, struct arena *arena,
                           struct diag *diag);

/* compact_parts.c: makes a task of each piece, and waits for them by worker_task_wait. OK: there
 * are too many pieces, so the caller must do them itself. */
status compact_share(struct compact_job *job, const struct compact_pieces *pieces,
                     struct diag *diag);
/* Adds up the parts that have ended. Until all have, the task gives its place to others:
 * worker_task_wait. */
status compact_collect_parts(struct compact_job *job, struct diag *diag);

/* compact_files.c: copies between its store and this machine. */
/* Takes the engine for this thread alone, until compact_give_engine. After a failure the thread has
 * no engine to give back. */
status compact_take_engine(struct compact_job *job, struct diag *diag);
void compact_give_engine(struct compact_job *job);
/* A new path "<scratch>/<what>-17" that nothing else uses; data == NULL: no memory. */
struct str compact_scratch(struct compact_job *job, const char *what, struct arena *arena);
/* Makes a unique file name in the table's data folder. */
status compact_name_file(struct compact_job *job, const char *ending, struct arena *arena,
                         struct diag *diag, struct str *out);
/* Whether the file has such a name of this task. */
bool compact_has_written(const struct compact_job *job, struct str path);
/* How many files of a group to read side by side, if none has more than these bytes. */
uint32_t compact_fetchers(const struct compact_job *job, uint64_t largest_bytes);
uint64_t compact_largest(const struct compact_group *group);
/* Copies a file of the table to the local path `to`. The size is that of its manifest entry. Any
 * thread. */
status compact_fetch(const struct compact_job *job, struct str path, uint64_t size_bytes,
                     struct str to, struct diag *diag);
/* Reads a part of a file of the table, or of its copy `local`. Any thread. */
status compact_read_range(const struct compact_job *job, struct str path, const char *local,
                          int64_t offset, int64_t size, struct arena *arena, struct diag *diag,
                          struct str *out);
/* Reads the footer of a Parquet file of the table; `local`: the path of a local copy to read
 * instead, or NULL. Any thread. */
status compact_read_footer(const struct compact_job *job, struct str path, const char *local,
                           int64_t size_bytes, struct arena *arena, struct diag *diag,
                           struct parquet_file *out);
/* Reads more of the file's end, so that its page index can be copied to another file. Any
 * thread. */
status compact_read_page_index(const struct compact_job *job, struct str path, struct arena *arena,
                               struct diag *diag, struct parquet_file *file);
/* Gives a local file from the engine the types and bounds that all readers understand, Bloom
 * filters and an offset index. `file` is its footer, before and after. */
status compact_finish_footer(const struct compact_job *job, const char *path, struct arena *arena,
                             struct diag *diag, struct parquet_file *file);
/* Which columns of new files get bounds. Keys do, like the columns of a sort order. */
status compact_plan_metrics(const struct table *table, const struct clustering_keys *keys,
                            struct arena *arena, struct diag *diag, struct metrics_plan *out);
/* Writes the keys as Iceberg's sort order. */
void compact_write_order(const struct clustering_keys *keys, struct buf *out);
/* Makes the manifest entry of a new file. */
status compact_describe(const struct compact_job *job, const struct parquet_file *file,
                        struct str path, const struct scan_partition *partition,
                        struct arena *arena, struct diag *diag, struct data_file *out);
/* Sets the group's inputs, and no outputs yet. */
status compact_made_init(const struct compact_job *job, const struct compact_group *group,
                         struct arena *arena, struct diag *diag, struct compact_made *out);

/* compact_deletes.c: copies a delete file to the local path `to`. UNSUPPORTED: it is no Parquet
 * file. */
status compact_fetch_deletes(const struct compact_job *job, const struct data_entry *entry,
                             struct str to, struct diag *diag);
/* The input's index, or the number of inputs if none has this path. */
size_t compact_find_input(const struct compact_made *made, struct str path);
/* Fills made->deleted. */
status compact_read_deleted(struct compact_job *job, struct compact_made *made, struct arena *arena,
                            struct diag *diag);
/* Adds the deleted rows that these files of position deletes name to `sets`, one for each input. */
status compact_add_deleted(struct compact_job *job, const struct compact_made *made,
                           const struct data_entry *const *entries, size_t count,
                           struct positions *sets, struct arena *arena, struct diag *diag);
/* Lists all delete files of one kind that apply to some input, each once. */
status compact_collect_deletes(const struct compact_job *job, const struct compact_made *made,
                               enum manifest_file_content content, struct arena *arena,
                               struct diag *diag, const struct data_entry ***out,
                               size_t *out_count);

/* compact_inputs.c: copies inputs and deletes into the folder, which must exist. Fills
 * made->deleted, and what `work` needs to know of these files. */
status compact_bring(struct compact_job *job, struct compact_made *made, const char *folder,
                     struct arena *arena, struct diag *diag, struct engine_rewrite *work);

/* The `constants` of struct engine_input. */
status compact_write_constants(const struct scan_partition *partition, struct arena *arena,
                               struct diag *diag, struct str *out);

/* compact_places.c: puts rows into partitions of another spec; a "place" is the number of such a
 * partition. UNSUPPORTED: the spec has an unknown transform. */
status compact_places_open(const struct scan_spec *spec, struct arena *arena, struct diag *diag,
                           struct engine_parting *out);
const struct scan_partition *compact_places_get(const struct engine_parting *parting, size_t place);

/* compact_check.c: the censuses of a group's inputs and outputs (table/rewrite). */
struct compact_check {
    struct compact_job *job;
    struct compact_made *made;
    bool is_trial; /* it refuses no file */
    struct census inputs, outputs, file;
};
status compact_check_init(struct compact_check *check, struct compact_job *job,
                          struct compact_made *made, bool is_trial, struct arena *arena,
                          struct diag *diag);
/* Adds all inputs. Either array may be NULL: `copies` names their local copies, and `footers` has
 * them opened. DISPUTED: made->has_refused tells whether it has refused files. */
status compact_check_inputs(struct compact_check *check, const struct engine_input *copies,
                            const struct parquet_file *footers, struct diag *diag);
/* Adds a new file, for census_compare. DISPUTED. */
status compact_check_output(struct compact_check *check, const struct parquet_file *file,
                            const struct scan_partition *partition, struct diag *diag);
/* Refuses the disputed files of a group that an engine is to rewrite, and takes them out of it. */
status compact_check_for_engine(struct compact_job *job, struct compact_group *group,
                                struct diag *diag);

/* compact_alike.c: for a group that cannot be decoded. Copies the row groups of the most files
 * that are alike, and refuses with `why` the files that are like no other. */
status compact_join_alike(struct compact_job *job, const struct compact_group *group,
                          const struct diag *why, struct arena *arena, struct diag *diag,
                          struct compact_made *out, bool *out_done);

/* compact_refuse.c: runs before a plan is made, and marks the files that must stay unchanged. */
status compact_refuse_known(struct compact_job *job, struct diag *diag);
/* Whether the files themselves caused a failure, so that neither waiting nor another worker would
 * help. */
bool compact_blames_files(struct compact_job *job, status failure);
/*
 * Finds the files that made a group fail, and refuses them; then *out_all is false. It is true when
 * the files do not differ, and the caller has to decide. Fails with `failure`, which `diag` already
 * describes, when the files are not the cause.
 */
status compact_judge(struct compact_job *job, const struct compact_group *group, status failure,
                     struct arena *arena, struct diag *diag, bool *out_all);
/* After the last round. UNAVAILABLE: nothing was done, because files were out of reach. */
status compact_check_reached(const struct compact_job *job, struct diag *diag);
/* `why` has the failure. Any thread. */
status compact_refuse_file(struct compact_job *job, const struct compact_source *source,
                           const struct diag *why, struct diag *diag);
status compact_refuse_group(struct compact_job *job, const struct compact_group *group,
                            const struct diag *why, struct diag *diag);
/* Has a new plan made for the files that are neither rewritten nor refused. Any thread. */
void compact_leave_others(struct compact_job *job);

/* compact_groups.c: whether files of the snapshot lack row ids. If so, the first commit assigns ids
 * to all files, and groups that were planned without ids are lost. */
bool compact_lacks_row_ids(const struct compact_job *job);
/* Runs all groups of a plan, and commits on the way. */
status compact_run_groups(struct compact_job *job, const struct compact_plan *plan,
                          struct diag *diag);

/* Everything lives in the arena. UNSUPPORTED: these files cannot be joined this way, or
 * `needs_large_groups` is set and their footers show small row groups. */
status compact_splice(struct compact_job *job, const struct compact_group *group,
                      bool needs_large_groups, struct arena *arena, struct diag *diag,
                      struct compact_made *out);
status compact_rewrite(struct compact_job *job, const struct compact_group *group,
                       struct arena *arena, struct diag *diag, struct compact_made *out);

/* compact_carry.c: writes delete files for the outputs, so that the rows that `deleted` names in
 * the inputs (one set for each) are deleted there, too. */
status compact_carry(struct compact_job *job, struct compact_made *made,
                     const struct positions *deleted, struct arena *arena, struct diag *diag,
                     struct data_file **out, size_t *out_count);

/* compact_commit.c: replaces the inputs of these groups with their outputs, in one commit. The
 * commit also removes delete files that apply to no data any more; it may do only that, without
 * groups. */
status compact_commit(struct compact_job *job, struct compact_made *made, size_t made_count,
                      struct diag *diag);
/* compact_result.c: whether a new plan must be made for the rest. */
bool compact_goes_on(const struct compact_job *job);
/* Writes the task's result from this report. */
void compact_write_result(const struct compact_job *job, const struct compact_report *report);
/* Writes the numbers of a report as members of a JSON object, and reads them again. */
void compact_report_write(const struct compact_report *report, struct json_writer *w);
void compact_report_read(const struct json *json, struct compact_report *out);
/* Adds what a part has done. */
void compact_report_add(struct compact_report *report, const struct compact_report *part);
/* compact_commit.c: whether the delete file applies to no data, and may be removed. */
bool compact_is_idle(const struct compact_applied *delete);

/* compact_late.c: the deletes of the plan's partitions, when the table has changed since the
 * plan. */
struct compact_head {
    bool *is_live;           /* for each delete file of the plan */
    struct data_entry *late; /* position deletes that are newer than the plan */
    size_t late_count;
    bool has_new_keys; /* there are equality deletes that the plan did not know */
    bool is_other;     /* the history does not continue the plan's: no output fits */
};
status compact_look_head(struct compact_job *job, const struct remote_table *head,
                         struct arena *arena, struct diag *diag, struct compact_head *out);
/* Sets made->now and made->is_lost. */
status compact_look_late(struct compact_job *job, const struct compact_head *head,
                         struct compact_made *made, struct arena *arena, struct diag *diag);
