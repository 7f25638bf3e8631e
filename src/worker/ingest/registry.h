/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * registry.h - asks the schema registry of a pipeline over HTTP.
 */
#include "worker/decode/format.h"

/* Sends no request yet. `definition` must outlive the registry. */
status registry_open(const struct pipeline_definition *definition, struct diag *diag,
                     struct format_registry **out);
void registry_close(struct format_registry *registry); /* may be NULL */
