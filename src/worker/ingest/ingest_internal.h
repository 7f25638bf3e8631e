/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * ingest_internal.h - the state of one task of a pipeline, shared by the files of this folder.
 *
 * I1  The catalog has the only offsets. The task reads from there, and a commit names from where to
 *     where it has read. So the task can forget everything at any time, and does after any failure.
 * I2  Each message between the two offsets is in a table of the commit or in the rejected table,
 *     unless it says nothing about rows.
 * I3  Before a commit, each topic's id is asked for again; without ids, one of its messages is read
 *     again. If that has changed, the topic is another one, and the pipeline stops with a question.
 */
#include "io/source/source.h"
#include "table/writer/rows.h"
#include "worker/decode/format.h"
#include "worker/ingest/upsert.h"

enum { INGEST_PROBLEM_MAX = 600, INGEST_EXTRAS_MAX = 10 };

/* Identifies a message: its position, a hash of its time and bytes, and its topic's id. */
struct ingest_mark {
    struct source_position at; /* none: there is no mark */
    uint64_t hash;
    uint64_t topic_id; /* 0: unknown */
};
struct ingest_partition {
    struct ingest_topic *topic;
    int32_t number;
    bool is_known;   /* to the catalog */
    bool is_own;     /* of this task */
    bool is_started; /* its messages are being fetched */
    bool has_leader;
    struct source_position first, end, at_time; /* the broker's last answers; may be none */
    struct source_position committed;           /* the catalog's next position; may be none */
    struct source_position position;            /* the next one behind what was read */
    struct source_position waits_at; /* no message has come here, although the end is behind it, */
    uint64_t waits_since_ms;         /* since this time */
    struct ingest_mark anchor;       /* of the last committed message; or of the first one read */
    struct ingest_mark last;         /* of the last message read */
    int64_t last_ms;
    uint64_t bytes; /* read since the commit */
};
struct ingest_topic {
    struct str name;
    struct buf partitions; /* struct ingest_partition *[], by number */
    bool is_missing;
    uint64_t id;              /* as the source has first told it; 0: unknown */
    struct ingest_sink *sink; /* of its messages, if the table does not depend on them; or NULL */
};

/* A message from Kafka or from the rejected table. */
struct ingest_message {
    struct str topic;
    int32_t partition;
    int64_t offset, time_ms;           /* time_ms -1: none */
    struct str key, value, headers;    /* data == NULL: null; the headers are JSON */
    struct ingest_topic *source;       /* may be NULL */
    const struct source_message *live; /* has the headers instead; may be NULL */
};

/* The parts of a message that become columns. */
struct ingest_extras {
    struct rows_extra items[INGEST_EXTRAS_MAX];
    size_t count;
};

/* A table, and the rows for it that are not committed. */
struct ingest_sink {
    struct arena names; /* lives as long as the sink */
    struct str name;
    bool is_rejected;
    const struct json *key;
    struct upsert *upsert;
    uint32_t text_misses, text_pause; /* of rows_add_text: in a row, and messages to leave out */
    struct str uuid;                  /* of the table that `upsert` belongs to */

    struct arena arena; /* freed with each commit */
    struct remote_table table;
    struct rows_batch *batch; /* NULL: no rows yet, or no table */
    bool is_missing;          /* the table does not exist */
    struct buf samples;       /* struct ingest_message[] that wait until it is made */
    uint64_t changes;         /* rows and deletes */
    struct rows_made made;
};

struct ingest_counts {
    uint64_t messages, rows, rejected;
    int64_t oldest_ms; /* 0: none */
};
/* A part of a replay: its commit removes these files of the rejected table. */
struct replace_file;
struct ingest_replay {
    const struct replace_file *files;
    size_t file_count;
    uint64_t ends; /* the number of the replay that this commit ends; 0: none */
};

struct ingest {
    struct worker_task *task;
    struct arena *arena; /* until the task starts over */
    struct arena step;   /* until the next report or commit */
    struct arena scrap;  /* until the next message */
    struct str warehouse, path;
    struct pipeline_definition definition;
    struct source *source;
    struct format_registry *registry;
    struct format_decoder *decoder;

    struct buf topics; /* struct ingest_topic *[] */
    size_t partition_count;
    struct str cluster_id;
    struct ingest_sink *sinks[PIPELINE_TABLES_MAX];
    size_t sink_count;
    struct ingest_extras extras; /* of the present message */

    struct ingest_counts counts; /* since the last commit */
    uint64_t commit_count;
    uint64_t replay_wanted;
    struct ingest_replay replay;
    bool is_full;         /* commit before another message is taken */
    bool is_drained;      /* since the last survey, a read has found no message */
    bool is_out_of_range; /* commit, then start over */
    bool is_healthy;      /* it has committed, or has nothing to read */
    bool starts_over;     /* the failure only asks to read again from the catalog's offsets */
    struct ingest_partition *changed; /* its topic is not the one that was read before */
    char problem[INGEST_PROBLEM_MAX]; /* why it is stalled; empty: it does not */
};

#define INGEST_TOPICS(ingest) BUF_ITEMS((ingest)->topics, struct ingest_topic *)
#define INGEST_TOPIC_COUNT(ingest) BUF_COUNT((ingest)->topics, struct ingest_topic *)
/* Walks over all partitions: begin with a zeroed iterator; NULL is the end. */
struct ingest_iter {
    size_t topic, partition;
};
struct ingest_partition *ingest__next(const struct ingest *ingest, struct ingest_iter *iter);
static inline status ingest__no_memory(struct diag *diag)
{
    return FAIL(diag, NOMEM, "the task's memory is exhausted: give the worker more with --memory");
}
/* The failure that makes the task forget what it has not committed, and go on. */
static inline status ingest__start_over(struct ingest *ingest, const char *why, struct diag *diag)
{
    ingest->starts_over = true;
    diag_reset(diag);
    return FAIL(diag, COMMIT_FAILED, "%s", why);
}

static inline int ingest__compare(const struct ingest *ingest, const struct source_position *a,
                                  const struct source_position *b)
{
    return source_compare(ingest->source, a, b);
}
/* Whether the partition was read beyond what is committed. */
static inline bool ingest__has_moved(const struct ingest *ingest,
                                     const struct ingest_partition *partition)
{
    return partition->is_started &&
           ingest__compare(ingest, &partition->position, &partition->committed) > 0;
}
static inline uint64_t ingest__now_ms(const struct ingest *ingest)
{
    return ingest->task->env->ops->monotonic_ns(ingest->task->env) / 1000000;
}

/* --- ingest_source.c: partitions --- */

/* Finds or adds a partition. */
status ingest__partition(struct ingest *ingest, struct str topic, int64_t number, struct diag *diag,
                         struct ingest_partition **out);
/* Asks the source for the topics, and for the ends of new and own partitions. Notes a problem if a
 * topic cannot be read. */
status ingest__survey(struct ingest *ingest, struct diag *diag);
/* Starts and stops fetching, as the catalog has given the partitions. */
status ingest__follow(struct ingest *ingest, struct diag *diag);
struct ingest_mark ingest__mark_of(const struct source_message *message,
                                   const struct ingest_topic *topic);
/* I3. Sets `changed` if a topic fails the test. */
status ingest__check_topics(struct ingest *ingest, struct diag *diag);
/* The positions have been committed. */
void ingest__advance(struct ingest *ingest);

/* --- ingest_report.c: the catalog's pipeline --- */

/* The first report, which fetches the definition. Opens the source. */
status ingest__introduce(struct ingest *ingest, struct diag *diag);
/* Tells offsets (after a survey), problem and question, and takes the task's partitions from the
 * answer. */
status ingest__report(struct ingest *ingest, bool has_surveyed, struct diag *diag);
/* Writes the member "pipeline" of a commit. */
void ingest__write_offsets(const struct ingest *ingest, struct json_writer *w);

/* --- ingest_sinks.c: tables --- */

/* Adds a message to its table, or to the rejected table. */
status ingest__take(struct ingest *ingest, const struct ingest_message *message, struct diag *diag);
/* Adds a message to the rejected table. */
status ingest__reject(struct ingest *ingest, const struct ingest_message *message,
                      struct str pipeline, struct str reason, struct diag *diag);
status ingest__sink(struct ingest *ingest, struct str name, struct diag *diag,
                    struct ingest_sink **out);
/* Loads the sink's table into `arena`. */
status ingest__load(struct ingest *ingest, const struct ingest_sink *sink, struct arena *arena,
                    struct diag *diag, struct remote_table *out);
/* Makes the tables that messages wait for, and adds those messages. */
status ingest__make_tables(struct ingest *ingest, struct diag *diag);
/* Sets is_full if a file is large enough, or the memory is used up. */
void ingest__weigh(struct ingest *ingest);
/* Frees the rows of all sinks; with `closes` the sinks, too. */
void ingest__clear_sinks(struct ingest *ingest, bool closes);

/* --- ingest_columns.c: the parts of a message as columns --- */

/* The message with its headers as text, and with `copies` with all its bytes, in the arena. */
status ingest__keep(const struct ingest_message *message, bool copies, struct arena *arena,
                    struct diag *diag, struct ingest_message *out);
/* `parts` has a flag for each enum pipeline_part. The message must have its headers as text if they
 * are wanted. */
void ingest__extras(const struct ingest_message *message, const bool *parts,
                    struct ingest_extras *out);
/* The columns of the rejected table. */
void ingest__rejected_extras(const struct ingest_message *message, struct str pipeline,
                             struct str reason, int64_t now_ms, struct ingest_extras *out);

/* --- ingest_commit.c, ingest_replay.c --- */

/* Commits all sinks and all offsets in one entry, and frees the rows. */
status ingest__commit(struct ingest *ingest, struct diag *diag);
/* Takes the messages of the rejected table again. Nothing may wait for a commit. */
status ingest__replay(struct ingest *ingest, struct diag *diag);
