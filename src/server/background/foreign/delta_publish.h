/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * delta_publish.h - puts a ratified Delta commit into its log.
 */
#include "io/object_store/object.h"
#include "state/catalog/catalog.h"

/* Copies a staged commit into the log. UNPROCESSABLE: it can never succeed. */
status delta_publish(struct object_store *store, const struct catalog_delta_commit *commit,
                     struct arena *arena, struct diag *diag);
