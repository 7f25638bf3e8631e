/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * state.h - all that must be known of a Delta table to write or read its next commit.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Table Features")
 */
#include "table/delta/log.h"
#include "table/delta/properties.h"

enum {
#define DELTA_FEATURE(name, text, is_for_readers, writer_version, rule) DELTA_BIT_##name,
#include "table/delta/features.def"
#undef DELTA_FEATURE
};
#define DELTA_HAS(name) (UINT64_C(1) << DELTA_BIT_##name)

#define DELTA_TABLE_ID "io.unitycatalog.tableId"
#define DELTA_OWNER_ID "tarn.tableId" /* the same in a log that no client writes */
#define DELTA_ROW_DOMAIN "delta.rowTracking"

struct delta_state {
    int64_t version; /* -1: there is no log yet */
    int64_t timestamp_ms;
    int64_t next_row_id;
    const struct json *protocol, *metadata; /* the bodies of the actions */
    /* Columns that Iceberg has dropped, and that old files may still have: an array of names. */
    const struct json *former;
    bool checks_footers; /* some files may have columns under other names than the table */
    bool must_rebuild;   /* VACUUM may delete the Iceberg snapshot, or it has another zone */
};
/* The JSON is on disk. CORRUPT. */
status delta_state_parse(const struct json *json, struct arena *arena, struct diag *diag,
                         struct delta_state *out);
void delta_state_write(const struct delta_state *state, struct json_writer *w);

/* Notes a protocol, metaData or domainMetadata, copied into the arena. */
status delta_state_take(struct delta_state *state, const struct delta_action *action,
                        struct arena *arena, struct diag *diag);
/* Reads these three from the log. ILLEGAL_ARGUMENT: it has no protocol or metaData. */
status delta_state_replay(struct foreign_store *store, const struct delta_segment *segment,
                          struct arena *arena, struct diag *diag, struct delta_state *out);

static inline const struct json *delta_configuration(const struct delta_state *state)
{
    return json_get(state->metadata, "configuration");
}
bool delta_is_former(const struct delta_state *state, struct str full_name);
bool delta_is_on(const struct delta_state *state, const char *setting);

/* The known features of a protocol, also those that its versions imply. */
uint64_t delta_features_of(const struct json *protocol);
/* ILLEGAL_ARGUMENT: it names what tarn cannot read, or with `writes` cannot write. */
status delta_protocol_check(const struct json *protocol, bool writes, struct diag *diag);
void delta_protocol_write(uint64_t features, struct json_writer *w);
