/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * choices.h - the properties by which a user decides what tarn must not guess about a table of
 * another format. An import gets them with its request, and the table keeps them.
 */
#include "table/foreign/store.h"

/* The zone of partition values that are times and name no zone, such as "Europe/Berlin". */
#define FOREIGN_TIME_ZONE "partition-time-zone"
/* The former way to choose the zone UTC. Tables may still have it. */
#define FOREIGN_TIMES_IN_UTC "delta-log.times-in-utc"
/* With "true", a followed Hudi table is shown without the changes in its log files. */
#define FOREIGN_BASE_FILES_ONLY "hudi-timeline.base-files-only"
/* The member of a request to register a table that holds such properties. */
#define FOREIGN_CHOICES "x-properties"

/* ILLEGAL_ARGUMENT: `choices` is neither NULL nor an object with only these properties. */
status foreign_choices_check(const struct json *choices, struct diag *diag);
/* Appends the choices among `properties` as members of an object, each after a comma. */
void foreign_choices_write(const struct json *properties, struct buf *out);
/* Differs between properties by which the same files would give other rows. */
uint64_t foreign_choices_hash(const struct json *properties);

/* Empty: no zone was chosen. */
struct str foreign_zone_name(const struct json *properties);
/* In the arena. *out is NULL if no zone was chosen. INVALID. */
status foreign_zone_read(struct foreign_store *store, const struct json *properties,
                         struct arena *arena, struct diag *diag, const struct zone **out);
