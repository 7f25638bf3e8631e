/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * defaults.h - gives the default values of a schema the form that all readers accept.
 *
 * Iceberg's Java library cannot load a table in which a double has the default 5, a decimal(9,2)
 * has "1.5", or a timestamp has another zone than UTC. Other writers send such values.
 */
#include "table/schema/schema.h"

/* Replaces *in_schema by one in the arena if a default has another form. ILLEGAL_ARGUMENT: a
 * default is no value of its type. NOMEM. */
status defaults_normalize(struct arena *arena, struct diag *diag, const struct schema **in_schema);
