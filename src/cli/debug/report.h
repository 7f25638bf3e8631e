/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * report.h - the draft of a post-mortem, in Markdown. Its sections are those of the template in
 * docs/operations/post-mortem.md.
 */
#include "cli/cli.h"
#include "cli/debug/timeline.h"
#include "server/recorder/analysis.h"

void report_print(struct cli *cli, const struct bundle *bundle, const struct analysis *analysis,
                  const struct timeline *timeline);
