/* SPDX-License-Identifier: Apache-2.0 */
/*
 * answers.c - the answers that the command line and the console offer for a blocked pipeline.
 */
#include "state/pipelines/pipelines.h"

static const struct pipelines_answer answers[] = {
    {"truncated", "earliest", "continue with the oldest message that the broker has"},
    {"truncated", "latest", "also skip what the broker still has"},
    {"topic-changed", "earliest", "read the topic from its beginning"},
    {"topic-changed", "latest", "read only new messages"},
    {"topic-changed", "same", "the offsets are still valid"},
    {"cluster-changed", "same", "the offsets are valid in this cluster"},
    {"cluster-changed", "earliest", "read all topics from their beginning"},
    {"cluster-changed", "latest", "read only new messages"},
    {"table-changed", "same", "continue with the table as it is now"},
    {"table-changed", "earliest", "read all again; rows that are left come twice"},
    {"deletes-missed", "same", "continue; rows that were deleted meanwhile may stay"},
    {"deletes-missed", "earliest", "after you have emptied the table: read all again"},
    {"key-changed", "same", "continue with the new key"},
    {"rejected", "same", "try again, after you have changed the table or the pipeline"},
    {"rejected", "reject", "put the message into the rejected table, and continue"}};

const struct pipelines_answer *pipelines_next_answer(struct str question,
                                                     const struct pipelines_answer *last)
{
    for (last = last == NULL ? answers : last + 1; last < answers + COUNTOF(answers); last++)
        if (str_is(question, last->question))
            return last;
    return NULL;
}
