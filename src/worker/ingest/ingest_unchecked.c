/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_unchecked.c - warns of pipelines in which a wrong row would leave no sign.
 *
 * ingest_ambiguous.c looks for signs in the events. In two setups there are none to find, and only
 * the pipeline's owner can tell whether the source is safe. So the key is named as unfilled with
 * the first message. The catalog keeps that the warning was given, so the owner answers it once.
 */
#include "worker/ingest/ingest_internal.h"

#define CONNECTOR_HEADER "__debezium.context.connectorName"

/* The catalog stores these bits. */
enum { WARNED_OF_FLAT_EVENTS = 1, WARNED_OF_ROUTES = 2 };

static const char flat_events[] =
    "the rows come from Debezium without their events, as ExtractNewRecordState sends them, so "
    "lost rows cannot be noticed. They are right unless the source is a table of PostgreSQL whose "
    "primary key is DEFERRABLE, or whose replica identity lacks a column of the key. For such a "
    "table, remove the transform and use the format debezium";
static const char routes[] =
    "the field in route-by is not part of the key, so a row that changes its route would stay in "
    "its old table, in any table of this pipeline. The tables are right if that field never "
    "changes, and if each delete has it, which in PostgreSQL needs REPLICA IDENTITY FULL";

/* Without its headers, Debezium shows in the name of a schema, which does not tell the database. */
static status warn_of_flat_events(struct ingest *ingest, struct ingest_sink *sink,
                                  const struct ingest_message *message,
                                  const struct format_record *record, struct diag *diag)
{
    struct str connector;
    TRY(ingest__find_header(message, STR(CONNECTOR_HEADER), &ingest->scrap, diag, &connector));
    if (connector.data != NULL ? !str_is(connector, "postgresql") : !record->has_name_of_debezium)
        return OK;
    ingest__doubt(sink, flat_events);
    sink->warned |= WARNED_OF_FLAT_EVENTS;
    return OK;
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

status ingest__warn_of_unchecked(struct ingest *ingest, struct ingest_sink *sink,
                                 const struct ingest_message *message,
                                 const struct format_record *record, struct diag *diag)
{
    struct str route = ingest->definition.route_by;
    if (!(sink->warned & WARNED_OF_ROUTES) && route.size > 0 &&
        !ingest__key_has(sink->key, route)) {
        if (!has_warned_of_routes(ingest))
            ingest__doubt(sink, routes);
        sink->warned |= WARNED_OF_ROUTES;
    }
    if (sink->warned & WARNED_OF_FLAT_EVENTS || ingest__reads_events(ingest))
        return OK;
    return warn_of_flat_events(ingest, sink, message, record, diag);
}
