/* SPDX-License-Identifier: Apache-2.0 */
/*
 * review.c - compares a pipeline's new definition with the former one, and notes a doubt for each
 * change after which the rows of its tables may differ from their source.
 */
#include "state/pipelines/pipelines_internal.h"

/* NULL: the key is the same. */
static const char *why_key(const struct pipeline_definition *before,
                           const struct pipeline_definition *now)
{
    if (!pipeline_follows_keys(now))
        return "the pipeline no longer has a key, so it appends updates and applies no deletes";
    if (pipeline_follows_keys(before) && pipeline_is_same_key(before->key, now->key))
        return NULL;
    return "the pipeline got a new key, so earlier rows may share that key or have a null in it";
}

/* A dormant topic was named when it became so, unless it still owns a table. */
static status find_left_topics(struct pipelines_context *context,
                               const struct pipelines_row *pipeline, struct buf *out)
{
    const struct pipeline_definition *now = &pipeline->definition;
    struct pipelines_partition *partitions;
    struct pipelines_change *tables;
    size_t count;
    TRY(pipelines_partitions(context, pipeline, &partitions, &count));
    for (size_t i = 0; i < count; i++)
        if (!partitions[i].is_dormant && partitions[i].next != 0 &&
            !pipeline_names_topic(now, partitions[i].topic))
            pipelines_names_add(out, partitions[i].topic);
    TRY(tables__list(context, pipeline, &tables, &count));
    for (size_t i = 0; i < count && pipeline_has_table_for_each_topic(now); i++)
        if (!pipeline_names_topic(now, tables[i].source))
            pipelines_names_add(out, tables[i].source);
    return buf_finish(out, "the topics of a pipeline", context->catalog->diag);
}

static status review_topics(struct pipelines_context *context, struct pipelines_row *pipeline,
                            const struct pipeline_definition *before)
{
    const struct pipeline_definition *now = &pipeline->definition;
    struct buf left;
    buf_init(&left, context->catalog->arena, SIZE_MAX);
    if (now->topics != NULL)
        TRY(find_left_topics(context, pipeline, &left));
    if (left.size > 0)
        return doubts__add(context, pipeline,
                           "the rows of a topic that is no longer read stay, and even an older "
                           "message of another topic replaces them. The pipeline no longer reads ",
                           buf_view(&left));
    /* Only workers match a pattern, so the catalog cannot tell a wider one from a narrower one. */
    if (now->topics == NULL && !str_eq(before->topic_pattern, now->topic_pattern))
        return doubts__add(context, pipeline,
                           "the rows of a topic that does not match the new topic-pattern stay, "
                           "and even an older message of another topic replaces them",
                           STR(""));
    return OK;
}

/* A change removes its row's rejected messages only from the rejected table that is in use. */
static status review_rejections(struct pipelines_context *context, struct pipelines_row *pipeline,
                                const struct pipeline_definition *before)
{
    const struct pipeline_definition *now = &pipeline->definition;
    struct pipelines_change rejected = {.table = now->rejected_table};
    if (json_equal(before->namespace, now->namespace) &&
        str_eq(before->rejected_table, now->rejected_table))
        return OK;
    if (pipeline->missing_changes > 0)
        TRY(doubts__add(context, pipeline,
                        "the changes that the tables lack are no longer counted, because they are "
                        "in the pipeline's former rejected table ",
                        before->rejected_table));
    TRY(tables__look(context, pipeline, &rejected));
    if (rejected.snapshot == CATALOG_NO_SNAPSHOT)
        return OK;
    return doubts__add(context, pipeline,
                       "a replay may undo later changes with older messages in the pipeline's new "
                       "rejected table ",
                       now->rejected_table);
}

/* A new pattern makes every partition dormant, and no task misses a dormant partition's topic. */
static status review_pattern(struct pipelines_context *context, struct pipelines_row *pipeline,
                             const struct pipeline_definition *before)
{
    const struct pipeline_definition *now = &pipeline->definition;
    if (pipeline->partition_count == 0 || now->topics != NULL ||
        str_eq(before->topic_pattern, now->topic_pattern))
        return OK;
    return doubts__add(context, pipeline,
                       "the pipeline got a new topic-pattern, so it cannot tell a topic that is "
                       "left out from a topic that was deleted with unread messages",
                       STR(""));
}

status review__definition(struct pipelines_context *context, struct pipelines_row *pipeline,
                          const struct pipeline_definition *before, bool has_other_tables)
{
    const struct pipeline_definition *now = &pipeline->definition;
    TRY(review_pattern(context, pipeline, before));
    if (pipeline->counts.messages == 0 ||
        (!pipeline_follows_keys(before) && !pipeline_follows_keys(now)))
        return OK;
    if (why_key(before, now) != NULL)
        TRY(doubts__add(context, pipeline, why_key(before, now), STR("")));
    if (!pipeline_follows_keys(now))
        return OK;
    if (has_other_tables)
        TRY(doubts__add(context, pipeline,
                        "the pipeline got another table and kept its offsets, so that table may "
                        "lack the changes that went to the former one",
                        STR("")));
    if (!str_eq(before->route_by, now->route_by))
        TRY(doubts__add(context, pipeline,
                        "the pipeline got another route-by, so a row whose changes now go to "
                        "another table stays as it is",
                        STR("")));
    if (!pipeline_has_same_rules(before, now))
        TRY(doubts__add(context, pipeline,
                        "the pipeline renames, drops or flattens other fields than before, so "
                        "earlier rows may have their values in other columns",
                        STR("")));
    TRY(review_topics(context, pipeline, before));
    return review_rejections(context, pipeline, before);
}
