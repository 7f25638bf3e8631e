/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * readers.h - who has been given a way to a table's rows, with which engine, how often and when.
 *
 * There is one row for each table and user. It is no part of the table's rows, so it outlives a
 * drop. Clients name their engines themselves, so a row keeps only the latest few of them apart.
 */
#include "state/catalog/catalog.h"

#define READERS_KEPT_MS (UINT64_C(400) * 24 * 3600 * 1000)
enum { READERS_ENGINES_MAX = 16, READERS_ENGINE_BYTES_MAX = 100 };

/* The first five are the ways of access. A read at an earlier moment also counts as one of them. */
enum reader_count {
    READER_LOADS, /* The client has keys of its own, or the files are local. */
    READER_CREDENTIALS,
    READER_SIGNATURES,
    READER_PLANS,
    READER_PREVIEWS,
    READER_PAST,
    READER_COUNTS
};

/* What one engine of a user has done. */
struct reader_engine {
    struct str name;
    bool is_upkeep; /* It maintains, copies or describes the table, and so is no sign of use. */
    uint64_t counts[READER_COUNTS];
    uint64_t first_ms, last_ms;
    uint64_t audited_ms; /* when the audit log last got a record of it */
};
/* Writes the members that users see. */
void reader_engine_write(const struct reader_engine *engine, struct json_writer *w);

struct reader {
    uint32_t warehouse;
    uint64_t table;
    struct str user;       /* empty: access control is off */
    struct str table_name; /* as it was last read */
    struct reader_engine engines[READERS_ENGINES_MAX];
    size_t engine_count;
};

/*
 * Adds `news` to the row that the first four members of `who` name. *out_sum is then the engine's
 * whole count. *out_is_due says that it needs an audit record, which it gets once a day.
 */
status readers_add(struct catalog_context *context, const struct reader *who,
                   const struct reader_engine *news, struct reader_engine *out_sum,
                   bool *out_is_due);

/* The reader is valid during the call. */
typedef status readers_visit(void *user, const struct reader *reader);
/* Visits the readers of one table, or with the table 0 those of the whole warehouse. */
status readers_each(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    readers_visit *visit, void *user);
/* The time of the last read that was no upkeep; 0: there was none. */
status readers_last_use(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                        uint64_t *out);
/* Since when the cluster counts readers; 0: it has not counted one yet. */
status readers_since(struct catalog_context *context, uint64_t *out);

/* A table that moves takes its readers along. `from` and `to` have a warehouse and a table. */
status readers_move(struct catalog_context *context, const struct reader *from,
                    const struct reader *to);
/* Deletes the row if it is older than READERS_KEPT_MS. */
status readers_trim(struct catalog_context *context, const struct reader *who);
static inline uint64_t reader_last_ms(const struct reader *reader)
{
    uint64_t last_ms = 0;
    for (size_t i = 0; i < reader->engine_count; i++)
        last_ms = u64_max(last_ms, reader->engines[i].last_ms);
    return last_ms;
}
