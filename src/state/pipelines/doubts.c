/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doubts.c - says that a pipeline's new definition may not fit the rows that its tables have.
 *
 * A worker checks the order and the keys of messages only under the definition that it runs. So the
 * entry that replaces a definition names the tables in "unfilled", before any row is overwritten.
 */
#include "state/pipelines/streams_internal.h"

static const char new_key[] =
    "the pipeline got a new key when the table had rows; rows with a null in that key are never "
    "replaced, and several rows may share a key";
static const char new_routes[] =
    "the pipeline got another route-by when the table had rows; a row whose changes now go to "
    "another table stays as it is";
static const char new_topics[] =
    "the pipeline's topics were changed when the table had rows; if a topic is no longer read, "
    "older messages of the other topics replace its rows, and rows that they lack stay";

struct review {
    const struct pipeline_definition *now;
    /* If each topic has its own table: the tables that a dormant topic passes on to a named one. */
    struct buf passed_on; /* struct str[] */
    bool has_dormant;
};

static status find_heir(struct review *review, struct str dormant, struct catalog_context *catalog)
{
    const struct json *item;
    struct str name;
    for (struct json_iter iter = json_iter(review->now->topics); json_next(&iter, NULL, &item);) {
        if (!json_as_str(item, &name) || !pipeline_topics_give_one_name(dormant, name))
            continue;
        struct str table = pipeline_table_name(review->now, name, STR(""), catalog->arena);
        if (table.data == NULL)
            return FAIL(catalog->diag, NOMEM, "could not name a table: no memory");
        buf_append(&review->passed_on, &table, sizeof table);
        break;
    }
    return buf_finish(&review->passed_on, "the tables of a pipeline", catalog->diag);
}

/* Only workers match a pattern, so after a new pattern every topic counts as dormant here. */
static status find_dormant(struct streams_context *context, const struct streams_pipeline *pipeline,
                           struct review *review)
{
    struct streams_partition *partitions;
    struct str last = STR("");
    size_t count;
    TRY(streams_partitions(context, pipeline, &partitions, &count));
    for (size_t i = 0; i < count; i++) {
        if (!partitions[i].is_dormant || partitions[i].next == 0 ||
            str_eq(partitions[i].topic, last))
            continue;
        last = partitions[i].topic;
        review->has_dormant = true;
        if (pipeline_has_table_for_each_topic(review->now))
            TRY(find_heir(review, last, context->catalog));
    }
    return OK;
}

static bool may_get_other_topics(const struct review *review, const struct streams_change *table)
{
    if (!review->has_dormant || !pipeline_has_table_for_each_topic(review->now))
        return review->has_dormant;
    if (review->now->topics == NULL) /* a table that keeps its topic rejects all others */
        return table->source.size == 0;
    for (size_t i = 0; i < BUF_COUNT(review->passed_on, struct str); i++)
        if (str_eq(BUF_ITEMS(review->passed_on, struct str)[i], table->table))
            return table->source.size == 0;
    return false;
}

static status doubt(struct streams_context *context, struct streams_pipeline *pipeline,
                    struct streams_change table, const char *why)
{
    table.unfilled = STR("*");
    table.why = str_from(why);
    return tables__watch(context, pipeline, &table);
}

static bool has_new_key(const struct pipeline_definition *before,
                        const struct pipeline_definition *now)
{
    if (before->key != NULL && now->key != NULL)
        return !json_equal(before->key, now->key);
    return before->key != now->key || !pipeline_follows_keys(before);
}

static bool has_new_topics(const struct pipeline_definition *before,
                           const struct pipeline_definition *now)
{
    if (before->topics != NULL && now->topics != NULL)
        return !json_equal(before->topics, now->topics);
    return !str_eq(before->topic_pattern, now->topic_pattern);
}

status doubts__review(struct streams_context *context, struct streams_pipeline *pipeline,
                      const struct pipeline_definition *before)
{
    struct review review = {.now = &pipeline->definition};
    struct streams_change *tables;
    bool may_store = false;
    size_t count;
    TRY(streams__has_0_3_3(context, &may_store));
    if (!may_store || !pipeline_follows_keys(review.now))
        return OK;
    buf_init(&review.passed_on, context->catalog->arena, SIZE_MAX);
    if (has_new_topics(before, review.now))
        TRY(find_dormant(context, pipeline, &review));
    TRY(tables__list(context, pipeline, &tables, &count));
    if (count == 0 && pipeline->counts.rows > 0) /* the tables may only have been renamed */
        TRY(tables__named(context, pipeline, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (tables[i].snapshot == CATALOG_NO_SNAPSHOT)
            continue;
        if (has_new_key(before, review.now))
            TRY(doubt(context, pipeline, tables[i], new_key));
        if (!str_eq(before->route_by, review.now->route_by))
            TRY(doubt(context, pipeline, tables[i], new_routes));
        if (may_get_other_topics(&review, &tables[i]))
            TRY(doubt(context, pipeline, tables[i], new_topics));
    }
    return OK;
}
