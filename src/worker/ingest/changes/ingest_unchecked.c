/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_unchecked.c - warns of pipelines in which a wrong row would leave no sign.
 *
 * ingest_ambiguous.c looks for signs in the events. In some setups there are none to find, and only
 * the pipeline's owner can tell whether the source is safe. So the key is named as unfilled with
 * the first message. The catalog keeps that the warning was given, so the owner answers it once.
 */
#include "worker/ingest/ingest_internal.h"

#define CONNECTOR_HEADER "__debezium.context.connectorName"

/* The catalog stores these bits. */
enum { WARNED_OF_FLAT_EVENTS = 1, WARNED_OF_ROUTES = 2, WARNED_OF_TOPICS = 4 };
/* These stand for reused names, by the id of the last schema with the old meaning. */
enum { WARNED_OF_FIRST_REUSE = 1 << 8, REUSE_BITS = 24 };

#define ADVICE ". See \"Setups that you must check\" in docs/reference/cdc.md"
static const char flat_events[] =
    "the rows come from Debezium's ExtractNewRecordState, with which a missed delete or a lost row "
    "cannot be noticed" ADVICE;
static const char routes[] =
    "the field in route-by is not part of the key, so a row that changes its route would stay in "
    "its old table, in any table of this pipeline" ADVICE;
static const char topics[] =
    "the events of several topics share the table, so rows of two source tables with the same key "
    "would replace each other" ADVICE;

static void warn(struct ingest_sink *sink, uint64_t bit, const char *why)
{
    if (!(sink->warned & bit))
        ingest__doubt(sink, why);
    sink->warned |= bit;
}

/* All tables of a pipeline share the answer about routes, and a new route makes a new table. */
static bool has_warned_of_routes(const struct ingest *ingest)
{
    uint64_t warned = 0;
    for (size_t i = 0; i < BUF_COUNT(ingest->claims, struct ingest_claim); i++)
        warned |= BUF_ITEMS(ingest->claims, struct ingest_claim)[i].warned;
    for (size_t i = 0; i < ingest->sink_count; i++)
        warned |= ingest->sinks[i]->changes > 0 ? ingest->sinks[i]->warned : 0;
    return (warned & WARNED_OF_ROUTES) != 0;
}

void ingest__warn_of_unchecked(struct ingest *ingest, struct ingest_sink *sink,
                               const struct ingest_message *message,
                               const struct format_record *record)
{
    struct str route = ingest->definition.route_by;
    if (route.size > 0 && !(sink->warned & WARNED_OF_ROUTES) && !json_has_text(sink->key, route)) {
        sink->warned |= has_warned_of_routes(ingest) ? WARNED_OF_ROUTES : 0;
        warn(sink, WARNED_OF_ROUTES, routes);
    }
    if (ingest__reads_events(ingest)) {
        if (!ingest__has_one_topic(ingest, sink) && !json_has_text(sink->key, STR("_kafka_topic")))
            warn(sink, WARNED_OF_TOPICS, topics);
    } else if (record->has_name_of_debezium || ingest__has_header(message, STR(CONNECTOR_HEADER))) {
        warn(sink, WARNED_OF_FLAT_EVENTS, flat_events);
    }
}

/* The owner may have replaced a column by a better one, or may have put another thing under its
 * name. The schemas look the same in both cases. */
void ingest__warn_of_reused_names(const struct ingest *ingest, struct ingest_sink *sink)
{
    const struct former_name *reused;
    if (sink->batch == NULL || sink->changes == 0 || sink->is_rejected)
        return;
    ingest__claims_restore(ingest, sink);
    uint64_t before = sink->warned;
    for (size_t at = 0;
         (reused = field_names_next_reused(rows_field_names(sink->batch), &at)) != NULL;) {
        uint64_t bit = (uint64_t)WARNED_OF_FIRST_REUSE << (uint32_t)reused->schema_id % REUSE_BITS;
        if (before & bit)
            continue;
        sink->warned |= bit;
        pipelines_names_add(&sink->columns.unfilled, reused->name);
        pipelines_whys_add(&sink->columns.why,
                           STR("a rename has passed this name from one column to another, and a "
                               "field fills the column that has its name now. If the field belongs "
                               "to the former column, let the pipeline rename or drop it"));
    }
}
