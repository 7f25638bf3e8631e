/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * streams_internal.h - what the files of state/pipelines/ share. The rows are listed in
 * state/kv/keys.h.
 *
 * P1  `next` of a partition moves forward only in the entry of a commit that names it as `from`,
 *     under the live fence of the task of the partition's slot.
 * P2  An entry that sets a known offset in any other way cancels all tasks. A partition changes its
 *     slot only then, or in a commit of its slot.
 * P3  A pipeline has tasks exactly while it is neither paused nor has a question.
 * P4  Undoing the commits of the history, newest first, gives earlier states of tables and offsets.
 *     Whatever breaks this empties the history.
 */
#include "base/fields.h"
#include "state/catalog/table/lineage.h"
#include "state/kv/keys.h"
#include "state/pipelines/streams.h"

static inline uint64_t streams__now(const struct streams_context *context)
{
    return hlc_ms(context->catalog->stamp);
}

/* --- rows.c --- */

/* The prefix of the pipeline's rows of one kind. */
struct key streams__key(const struct streams_context *context,
                        const struct streams_pipeline *pipeline, enum key_kind kind);
status streams__read(struct streams_context *context, const struct key *key,
                     const struct fields *fields, void *out, bool *out_found);
/* Writes nothing if the row is the same. */
status streams__write(struct streams_context *context, const struct key *key,
                      const struct fields *fields, const void *from);
/* The first `max` rows with a prefix, as an array of structs of `size` bytes. */
status streams__read_all(struct streams_context *context, const struct key *prefix,
                         const struct fields *fields, size_t size, size_t max, void **out,
                         size_t *out_count);
status streams__delete_all(struct streams_context *context, const struct key *prefix);
status streams__put_definition(struct streams_context *context,
                               const struct streams_pipeline *pipeline);
/* Writes all but the definition. */
status streams__put(struct streams_context *context, const struct streams_pipeline *pipeline);
status streams__delete(struct streams_context *context, const struct streams_pipeline *pipeline);
/* Finds the partition that the members "topic" and "partition" name. If it has no row, *out has
 * only these two. INVALID. */
status streams__partition(struct streams_context *context, const struct streams_pipeline *pipeline,
                          const struct json *named, struct streams_partition *out, bool *out_found);
status streams__put_partition(struct streams_context *context,
                              const struct streams_pipeline *pipeline,
                              const struct streams_partition *partition);
/* The member `key`, which only a pipeline from Pulsar has, and needs. INVALID. */
status streams__position(struct streams_context *context, const struct streams_pipeline *pipeline,
                         const struct json *object, const char *key, struct str *out);
/* An array of at most PIPELINE_PARTITIONS_MAX items; NULL if it is absent. INVALID. */
status streams__list_of(struct streams_context *context, const struct json *object, const char *key,
                        const struct json **out);
const char *streams__question_name(uint64_t question);
/* Whether the question is about the partitions with `is_in_question`, and no others. */
bool streams__names_partitions(uint64_t question);
/* Whether rows may have what release 0.3.3 has added. */
status streams__has_0_3_3(struct streams_context *context, bool *out);

/* --- rejections.c --- */

extern const struct field_form rejections__reasons_form; /* of struct streams_reasons */
/* Takes "reasons" and "missing" of a commit or a report. INVALID. */
status rejections__take(struct streams_context *context, struct streams_pipeline *pipeline,
                        const struct json *said);
/* After a rewind has lowered the counts. */
void rejections__undo(struct streams_pipeline *pipeline);

/* --- catch_up.c --- */

/* A report has told the partition's end. */
void catch_up__report(struct streams_partition *partition, uint64_t now_ms);
/* A commit has moved its offset. */
void catch_up__commit(struct streams_partition *partition);
/* What Kafka has dropped until now does not matter. */
void catch_up__begin(struct streams_partition *partition, uint64_t now_ms);
void catch_up__set(struct streams_partition *partition, uint64_t time_ms);

/* --- tasks.c --- */

/* Cancels the tasks, makes new ones if the pipeline runs (P3), and writes the pipeline. */
status streams__restart(struct streams_context *context, struct streams_pipeline *pipeline);
status streams__cancel_tasks(struct streams_context *context, struct streams_pipeline *pipeline);
status streams__block(struct streams_context *context, struct streams_pipeline *pipeline,
                      enum streams_question question, struct str topic, struct str text);
/* The slot of a task whose fence holds. FENCED. */
status streams__slot(struct streams_context *context, const struct streams_pipeline *pipeline,
                     uint64_t task, uint64_t fence, uint32_t *out);

/* --- spread.c --- */

/* What the slots have to do, in bytes a second. */
struct streams_loads {
    uint64_t of[PIPELINE_TASKS_MAX];
    size_t count;
    uint64_t usual; /* of a partition whose rate is not known */
    struct streams_partition *partitions;
    size_t partition_count;
};
status spread__loads(struct streams_context *context, const struct streams_pipeline *pipeline,
                     struct streams_loads *out);
/* Chooses the slot for a new partition, and counts it there. */
uint32_t spread__place(struct streams_loads *loads);
/* Gives each partition a slot. The tasks must be cancelled in the same entry (P2). */
status spread__anew(struct streams_context *context, const struct streams_pipeline *pipeline);
/* After a commit of the slot: may move one of its partitions to the slot with the least load. */
status spread__even(struct streams_context *context, const struct streams_pipeline *pipeline,
                    uint32_t slot);
/* Updates the rates of a partition with what a commit has taken from it. */
void spread__measure(struct streams_partition *partition, uint64_t messages, uint64_t bytes,
                     uint64_t now_ms);
/* False if the partition has had no commit for so long that its rates mean nothing. */
bool spread__is_flowing(const struct streams_pipeline *pipeline,
                        const struct streams_partition *partition, uint64_t now_ms);

/* --- tables.c: notices that a table has lost rows of the pipeline --- */

/* What a commit has done to one table. */
struct streams_change {
    struct str table;
    uint64_t id;      /* of the table; 0: it does not exist */
    int64_t parent;   /* the current snapshot before the commit */
    int64_t snapshot; /* ... and after it */
    uint64_t ordinal; /* of `snapshot` */
    /* Only in the row of a watched table. Empty or NULL: not known. */
    struct str source;      /* the topic or the route that has given the table its name */
    const struct json *key; /* the columns that change events name as their key */
    struct str unfilled;    /* "a, b": columns whose values earlier rows may lack */
    struct str why;         /* the key's columns are among them */
    uint64_t event_shape;   /* a hash of its last change event's columns; 0: not known */
    /* The worker gives these two their meaning. They need CLUSTER_VERSION_0_4_1. */
    uint64_t warned;   /* bits: the warnings that are given only once */
    uint64_t key_test; /* whether the keys of messages are those of their rows; 0: not known */
    bool is_emptied;   /* by this commit; never stored */
};
extern const struct fields tables__change_fields;
/* Sets `id`, `snapshot` and `ordinal` to those of the table now. */
status tables__look(struct streams_context *context, const struct streams_pipeline *pipeline,
                    struct streams_change *change);
/* Records that the table must keep `snapshot` in its lineage. */
status tables__watch(struct streams_context *context, struct streams_pipeline *pipeline,
                     const struct streams_change *change);
/* Takes what the member of `claims` with the table's name says about its source and
 * its columns. ILLEGAL_ARGUMENT: the table has another source or key. INVALID. */
status tables__claim(struct streams_context *context, const struct streams_pipeline *pipeline,
                     const struct json *claims, struct streams_change *change);
/* Gives the table that "table" names the "key". INVALID. */
status tables__change_key(struct streams_context *context, struct streams_pipeline *pipeline,
                          const struct json *question);
/* All watched tables, in the arena. */
status tables__list(struct streams_context *context, const struct streams_pipeline *pipeline,
                    struct streams_change **out, size_t *out_count);
/* Lets the next topic or route have this watched table. */
status tables__release(struct streams_context *context, const struct streams_pipeline *pipeline,
                       struct streams_change *watched);
/* A person says that no table has unfilled columns any more. */
status tables__are_filled(struct streams_context *context, struct streams_pipeline *pipeline);
/* Watches no table any more. What was said about their columns becomes a doubt. */
status tables__forget(struct streams_context *context, struct streams_pipeline *pipeline);
/* After the definition has got another "table" or "namespace": goes on watching the tables that
 * only have a new name. *out_has_others: some messages now go to another table than before. */
status tables__follow_names(struct streams_context *context, struct streams_pipeline *pipeline,
                            bool *out_has_others);
/* *out_text is empty, or says what the table has lost. */
status tables__check(struct streams_context *context, const struct streams_pipeline *pipeline,
                     struct str table, struct str *out_text);
/* The same for the first tables of the pipeline. */
status tables__check_some(struct streams_context *context, const struct streams_pipeline *pipeline,
                          struct str *out_text);

/* --- doubts.c --- */

status doubts__can_be_stored(const struct streams_context *context, bool *out);
/* The reason is `why`, followed by `names`. The caller writes the pipeline. */
status doubts__add(struct streams_context *context, struct streams_pipeline *pipeline,
                   const char *why, struct str names);

/* --- review.c --- */

/* Notes why the rows may not fit the pipeline's new definition. The partitions and the tables'
 * sources must still be as they were `before`. */
status review__definition(struct streams_context *context, struct streams_pipeline *pipeline,
                          const struct pipeline_definition *before, bool has_other_tables);

/* --- history.c --- */

/* A commit as the history keeps it. */
struct streams_past {
    uint64_t time_ms;
    struct streams_counts counts;
    const struct json *offsets; /* partitions as they were before it */
    const struct json *changes; /* struct streams_change */
};
extern const struct fields history__offset_fields; /* of struct streams_partition */
/* `offsets` and `changes` are JSON arrays. Forgets the oldest commits if there are too many. */
status history__add(struct streams_context *context, struct streams_pipeline *pipeline,
                    const struct streams_counts *counts, struct str offsets, struct str changes);
/* The newest commit. The history must not be empty. */
status history__last(struct streams_context *context, const struct streams_pipeline *pipeline,
                     struct streams_past *out);
status history__remove_last(struct streams_context *context, struct streams_pipeline *pipeline);
status history__clear(struct streams_context *context, struct streams_pipeline *pipeline);
