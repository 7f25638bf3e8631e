/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * pipeline.h - what the files of `tarn pipeline` share.
 */
#include "cli/client.h"
#include "state/pipelines/definition.h"

/* One request about the pipeline `name` (NULL: about all); `rest` follows in the path. `fix` says
 * what to do after status 409, and may be NULL. Returns an exit code. */
int pipeline__call(struct cli *cli, const char *method, const char *name, const char *rest,
                   struct str body, const char *fix, struct reply *out);
/* Tells of a change: one line, and why the pipeline is stalled; with -o json, the pipeline. */
int pipeline__done(struct cli *cli, const char *action, const char *name,
                   const struct reply *reply);
/* In place of pipeline__done, for a dry run that would make or replace a pipeline. */
int pipeline__preview(struct cli *cli, const char *action,
                      const struct pipeline_definition *definition);
/* " --warehouse NAME" if the command has this flag, for commands that are proposed. */
const char *pipeline__warehouse_flag(struct cli *cli);
