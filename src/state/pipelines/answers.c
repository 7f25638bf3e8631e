/* SPDX-License-Identifier: Apache-2.0 */
/*
 * answers.c - the answers that the command line and the console offer for a blocked pipeline.
 */
#include "state/pipelines/pipelines.h"

static bool has_dropped_table(const struct json *pipeline)
{
    return json_get(json_get(pipeline, "question"), "dropped") != NULL;
}

/* A pipeline with several tables can go on without a dropped one, until a message needs it. */
static bool has_a_table(const struct json *pipeline)
{
    return !has_dropped_table(pipeline) ||
           str_find(json_text(json_get(pipeline, "definition"), "table"), '{') >= 0;
}

static bool has_no_commit(const struct json *pipeline)
{
    return json_u64_or(pipeline, "commits", 0) == 0;
}

static const struct pipelines_answer answers[] = {
    {"truncated", "earliest", "continue with the oldest message that the broker has"},
    {"truncated", "latest", "also skip what the broker still has"},
    {"topic-changed", "earliest", "read the topic from its beginning"},
    {"topic-changed", "latest", "read only new messages"},
    {"topic-changed", "same", "the offsets are still valid"},
    {"cluster-changed", "same", "the offsets are valid in this cluster"},
    {"cluster-changed", "earliest", "read all topics from their beginning"},
    {"cluster-changed", "latest", "read only new messages"},
    {"table-changed", "same", "continue with the table as it is now", has_a_table},
    {"table-changed", "earliest", "read all again; rows that are left come twice", has_a_table},
    {"table-changed", "recreate",
     "give up the dropped table's rows, and continue in an empty table", has_dropped_table},
    {"deletes-missed", "same", "continue; rows that were deleted meanwhile may stay"},
    {"deletes-missed", "earliest", "after you have emptied the table: read all again"},
    {"key-changed", "same", "continue with the new key"},
    {"rejected", "same", "try again, after you have changed the table or the pipeline"},
    {"rejected", "reject", "put the message into the rejected table, and continue"},
    {"existing-table", "same", "write into the table as it is"},
    {"existing-table", "latest", "write into the table, but only new messages", has_no_commit},
    {"differs", "same", "continue, and keep the report until the tables are checked"},
    {"differs", "filled", "continue, after you have checked or corrected the tables"}};

const struct pipelines_answer *pipelines_next_answer(const struct json *pipeline,
                                                     const struct pipelines_answer *last)
{
    struct str question = json_text(json_get(pipeline, "question"), "kind");
    for (last = last == NULL ? answers : last + 1; last < answers + COUNTOF(answers); last++)
        if (str_is(question, last->question) && (last->applies == NULL || last->applies(pipeline)))
            return last;
    return NULL;
}
