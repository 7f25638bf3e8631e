/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * recording.h - starts the recorder of `tarn serve`.
 */
#include "cli/settings.h"
#include "server/recorder/recorder.h"

/* Sets settings->server.recorder, and returns the log for the node. If the recorder cannot be
 * started, the node runs without it, and the result is `log` itself. */
struct log *recording_begin(struct cli *cli, struct settings *settings, struct log *log);
