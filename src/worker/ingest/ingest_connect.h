/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * ingest_connect.h - opens the source that a pipeline's definition names.
 */
#include "io/source/source.h"
#include "state/pipelines/definition.h"

/* Both texts must outlive the source. It takes a part of `memory_bytes` for what it fetches ahead.
 * With `is_dry` it leaves nothing at the brokers. DENIED: the pipeline asks for this process's
 * identity, and may not have it. */
status ingest_connect(const struct pipeline_definition *definition, struct str warehouse,
                      uint64_t memory_bytes, bool is_dry, struct diag *diag, struct source **out);
