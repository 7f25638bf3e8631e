/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * preview.h - what a pipeline would make of the first messages of its topics. It reads the brokers,
 * the schema registry and the catalog from this process, and changes none of them.
 */
#include "io/catalog/catalog_client.h"
#include "state/pipelines/definition.h"

struct preview_options {
    const struct pipeline_definition *definition;
    struct remote *remote;
    struct str warehouse; /* empty: the server's default */
    const char *scratch;  /* as for scratch_open */
};
/* Writes one object, which docs/reference/pipelines.md describes. A failure leaves `w`
 * unfinished. */
status preview_pipeline(const struct preview_options *options, struct diag *diag,
                        struct json_writer *w);
