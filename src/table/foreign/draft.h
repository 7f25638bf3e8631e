/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * draft.h - an Iceberg table in memory that takes one commit of another format after the other. It
 * gathers the updates that make the same changes in a catalog.
 *
 * A list of updates is a buffer in which a comma stands before each update. After a failure, a
 * draft must be opened or created again.
 */
#include "table/foreign/choices.h"
#include "table/foreign/keys.h"
#include "table/foreign/mapping.h"
#include "table/foreign/properties.h"
#include "table/parquet/metrics.h"

/* The updates that give a new table its sort order, after its schema and before its snapshot. */
#define FOREIGN_UNSORTED                                                                           \
    ",{\"action\":\"add-sort-order\",\"sort-order\":{\"order-id\":0,\"fields\":[]}},"              \
    "{\"action\":\"set-default-sort-order\",\"sort-order-id\":-1}"

struct foreign_draft {
    struct foreign_store *store;
    struct arena *arena; /* for all that is here */
    struct diag *diag;
    bool is_checked; /* a client is committing: what is unusual is refused, and not read past */
    struct snapshot_property source; /* names the foreign commit in the next snapshot's summary */
    int64_t timestamp_ms;            /* of that commit; 0: unknown */

    struct table table; /* it has no `snapshots`, only the current one */
    struct foreign_columns columns;
    const struct json *mapping;
    const struct zone *zone; /* of partition values; NULL: none was chosen */
    struct metrics_plan plan;
    const struct spec *spec; /* of the files that the format's writers add */

    /* Lists of updates: those that the writer has asked for, and those that are only
     * needed to show its files as Iceberg. */
    struct buf updates, own_updates;
    struct buf snapshots; /* the new ones, a comma before each */
    bool changes_types;   /* in a way that does not fit the files of earlier snapshots */
    bool has_other_ids;   /* why it has failed (struct foreign_binding) */
};

/* Continues `table`. The caller has set the members above `table`. */
status foreign_draft_open(struct foreign_draft *draft, const struct table *table);
/* Begins a table in the store's location, without columns. An empty `uuid` asks for a new one. */
status foreign_draft_create(struct foreign_draft *draft, struct str uuid, int32_t format_version);
/* Whether the draft continues a table, and has not been given its columns yet. */
static inline bool foreign_draft_is_just_opened(const struct foreign_draft *draft)
{
    return draft->table.schema != NULL && draft->columns.root.child_count == 0;
}

struct foreign_definition {
    struct foreign_columns columns; /* parsed, and not bound yet */
    struct foreign_hidden hidden;
    bool has_same_schema; /* as the last definition, so Iceberg's schema stays as it is */
};
/* Sets *out_is_new if the files must be described anew, because Iceberg's schemas cannot change in
 * this way. */
status foreign_draft_define(struct foreign_draft *draft,
                            const struct foreign_definition *definition, bool *out_is_new);

struct foreign_spec_field {
    int32_t source_id;
    const char *transform;
    struct str name;
};
/* Makes these fields the default spec of a defined draft, and sets *out_is_new if it had another. A
 * new file joins that spec only if its footer proves its partition (partition_bounds.h). */
status foreign_draft_partition(struct foreign_draft *draft, const struct foreign_spec_field *fields,
                               size_t count, bool *out_is_new);

/* Adds these names of a file's columns to the name mapping (mapping.h). */
status foreign_draft_learn(struct foreign_draft *draft, const struct json *names,
                           struct arena *scratch);

/* --- documents.c --- */

/* The commit that makes the draft of `table`, which it was opened with. */
status foreign_draft_write_commit(const struct foreign_draft *draft, const struct table *table,
                                  struct str *out);
/* Appends a member of an object, after a comma. */
void foreign_write_property(struct buf *out, struct str name, struct str value);
/* Stores the first metadata file of a draft that was created. `properties` has such members. */
status foreign_draft_write_metadata(const struct foreign_draft *draft, const struct buf *properties,
                                    struct str *out_location);
/* The same metadata as a text, without snapshots and without these properties. */
status foreign_draft_write_definition(const struct foreign_draft *draft, struct str *out);
void foreign_update_property(const char *name, struct str value, struct buf *updates);
/* The table's name mapping; NULL: it has none. ILLEGAL_ARGUMENT. */
status foreign_mapping_of(const struct table *table, struct arena *arena, struct diag *diag,
                          const struct json **out);
