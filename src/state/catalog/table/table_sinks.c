/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_sinks.c - refuses a snapshot that repeats or skips a position of a streaming sink.
 *
 * Spark, Flink and Kafka Connect write their position into the summary of each snapshot. Spark and
 * Flink compare it with the table's history before a commit, and not again when they retry after a
 * conflict. So two runs of one job can both commit a batch. Here the comparison is part of the
 * commit.
 *
 * S1  The ancestors of the new snapshot are the only record. So a rollback needs no reset, and each
 *     branch has its own positions.
 * S2  By default only such commits are refused that the sink itself would have left out.
 * S3  Maintenance copies the position of its parent, and is never refused.
 */
#include "state/catalog/table/table.h"

#include <inttypes.h>

/* How much of the history one commit reads at most, and the largest summary that is compared. */
enum { ANCESTORS_MAX = 1000, ANCESTOR_BYTES_MAX = 4 << 20, MEMBERS_MAX = 1000, SHOWN_MAX = 100 };

enum verdict { UNRELATED, FOLLOWS, REPEATS, SKIPS };

struct comparison {
    struct table_edit *edit;
    const struct json *now; /* summaries */
    const struct json *before;
    struct str key; /* of the position */
    bool is_strict;
};

static struct str text_of(const struct json *summary, struct str key)
{
    struct str text = STR("");
    (void)json_as_str(json_get_str(summary, key), &text);
    return text;
}

static bool is_same(const struct comparison *both, struct str key)
{
    return str_eq(text_of(both->now, key), text_of(both->before, key));
}

static bool numbers_of(const struct comparison *both, uint64_t *out_now, uint64_t *out_before)
{
    return str_to_u64(text_of(both->now, both->key), out_now) &&
           str_to_u64(text_of(both->before, both->key), out_before);
}

/* --- the sinks --- */

/* A query commits each of its epochs, also an empty one. Only Spark itself names its
 * application. */
static enum verdict compare_spark(const struct comparison *both)
{
    uint64_t now;
    uint64_t before;
    if (!is_same(both, STR("spark.sql.streaming.queryId")) || !numbers_of(both, &now, &before))
        return UNRELATED;
    if (json_get(both->now, "spark.app.id") == NULL)
        return FOLLOWS;
    /* To write the same epoch again does no harm if it is empty, or replaces the whole table. */
    bool doubles = str_is(text_of(both->now, STR("operation")), "append") &&
                   json_get(both->now, "added-data-files") != NULL;
    if (now < before || (now == before && doubles))
        return REPEATS;
    return both->is_strict && now - before > 1 ? SKIPS : FOLLOWS;
}

/*
 * A job leaves out empty checkpoints. A job that is started anew with a fixed id counts from 1
 * again, the dynamic sink of Iceberg 1.10.0 commits a checkpoint in parts, and every batch job ends
 * at INT64_MAX. So by default a repetition must also add the same amounts.
 */
static enum verdict compare_flink(const struct comparison *both)
{
    uint64_t now;
    uint64_t before;
    if (!is_same(both, STR("flink.job-id")) || !is_same(both, STR("flink.operator-id")) ||
        !numbers_of(both, &now, &before))
        return UNRELATED;
    if (now > before)
        return FOLLOWS;
    bool is_copy = now == before && now != INT64_MAX && is_same(both, STR("added-records")) &&
                   is_same(both, STR("added-data-files")) &&
                   is_same(both, STR("added-files-size")) &&
                   json_get(both->now, "added-files-size") != NULL;
    return both->is_strict || is_copy ? REPEATS : now == INT64_MAX ? FOLLOWS : UNRELATED;
}

static const struct json *offsets_of(const struct comparison *both, const struct json *summary)
{
    struct json_limits limits = json_limits_request();
    struct str text = text_of(summary, both->key);
    const struct json *offsets = NULL;
    bool is_read = text.size <= 4096 &&
                   is_ok(json_parse(both->edit->context->arena, text, &limits, NULL, &offsets));
    return is_read && json_is(offsets, JSON_OBJECT) ? offsets : NULL;
}

/* The offsets are those of the control topic, which also has other messages. So a gap means
 * nothing, but new files always move some offset forward. */
static enum verdict compare_connect(const struct comparison *both)
{
    if (text_of(both->before, both->key).size == 0)
        return UNRELATED;
    const struct json *now = offsets_of(both, both->now);
    const struct json *before = offsets_of(both, both->before);
    if (json_size(now) == 0 || before == NULL || is_same(both, STR("kafka.connect.commit-id")))
        return FOLLOWS;
    struct json_iter iter = json_iter(now);
    const struct json *value;
    struct str partition;
    while (json_next(&iter, &partition, &value)) {
        uint64_t offset = 0;
        uint64_t earlier = 0;
        if (!json_as_u64(value, &offset) ||
            !json_as_u64(json_get_str(before, partition), &earlier) || offset > earlier)
            return FOLLOWS;
    }
    return REPEATS;
}

static const struct sink {
    const char *name;
    const char *key; /* of the position, or its beginning */
    enum verdict (*compare)(const struct comparison *both);
} sinks[] = {
    {"Spark's query", "spark.sql.streaming.epochId", compare_spark},
    {"Flink's job", "flink.max-committed-checkpoint-id", compare_flink},
    {"Kafka Connect's sink", TABLE_CONNECT_OFFSETS, compare_connect},
};

static const struct sink *sink_of(const struct json *summary, struct str *out_key)
{
    struct json_iter iter = json_iter(summary);
    const struct json *value;
    while (json_next(&iter, out_key, &value))
        for (size_t i = 0; i < COUNTOF(sinks); i++)
            if (str_starts(*out_key, str_from(sinks[i].key)))
                return &sinks[i];
    return NULL;
}

/* --- the history --- */

/* NULL: it has none, that has expired, or this commit has read enough. */
static status read_parent(struct table_edit *edit, const struct json *snapshot,
                          const struct json **out)
{
    struct table_snapshot_index index;
    struct str row;
    int64_t id = TABLE_NO_SNAPSHOT;
    bool found = json_as_i64(json_get(snapshot, "parent-snapshot-id"), &id) &&
                 edit->ancestors < ANCESTORS_MAX && edit->ancestor_bytes < ANCESTOR_BYTES_MAX;
    *out = NULL;
    if (found)
        TRY(table__index_get(edit, id, &index, &found));
    if (!found)
        return OK;
    TRY(table__history_get(edit, PART_SNAPSHOT, index.ordinal, &row, &found));
    ASSERT(found); /* A snapshot with an index row always has its own row (T4). */
    edit->ancestors++;
    edit->ancestor_bytes += row.size;
    return table__fragment(edit->context, row, out);
}

static status refuse(const struct comparison *both, const struct sink *sink, enum verdict verdict,
                     const struct json *ancestor)
{
    int64_t id = json_i64_or(ancestor, "snapshot-id", 0);
    return FAIL(both->edit->context->diag, COMMIT_FAILED,
                "Nothing was written: %s %s. The commit has %.*s=%.*s, and snapshot %" PRId64
                " has %.*s. %s. The table property " TABLE_SINKS_PROPERTY
                "=off allows such commits",
                sink->name, verdict == REPEATS ? "would repeat rows" : "would skip rows",
                STR_ARG(str_cut(both->key, SHOWN_MAX)),
                STR_ARG(str_cut(text_of(both->now, both->key), SHOWN_MAX)), id,
                STR_ARG(str_cut(text_of(both->before, both->key), SHOWN_MAX)),
                verdict == REPEATS ? "Stop a second run of the job, if there is one, and restart it"
                                   : "The table was rolled back, or the job has written elsewhere");
}

status table__sinks_accept(struct catalog_context *context, struct str mode)
{
    if (str_is(mode, "repeats") || str_is(mode, "strict") || str_is(mode, "off"))
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                TABLE_SINKS_PROPERTY " must be repeats, strict or off, not \"%.*s\"",
                STR_ARG(str_cut(mode, SHOWN_MAX)));
}

status table__sinks_check(struct table_edit *edit, const struct json *snapshot)
{
    struct comparison both = {.edit = edit, .now = json_get(snapshot, "summary")};
    const struct sink *sink = sink_of(both.now, &both.key);
    struct table_properties *properties;
    struct str mode = STR("repeats");
    /* Maintenance is among the exceptions, because it copies its parent's position (S3). */
    if (sink == NULL || json_size(both.now) > MEMBERS_MAX || edit->creating ||
        edit->context->is_maintenance || str_is(text_of(both.now, STR("operation")), "replace"))
        return OK;
    TRY(table__properties(edit, &properties));
    (void)table__property_get(edit, TABLE_SINKS_PROPERTY, &mode);
    both.is_strict = str_is(mode, "strict");
    enum verdict verdict = str_is(mode, "off") ? FOLLOWS : UNRELATED;
    while (verdict == UNRELATED) {
        TRY(read_parent(edit, snapshot, &snapshot));
        both.before = json_get(snapshot, "summary");
        verdict = snapshot == NULL ? FOLLOWS : sink->compare(&both);
    }
    return verdict == FOLLOWS ? OK : refuse(&both, sink, verdict, snapshot);
}
