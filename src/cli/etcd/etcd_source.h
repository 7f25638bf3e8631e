/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_source.h - the bytes that --from-etcd names: a file, or the snapshot of a running etcd.
 */
#include "cli/cli.h"

/* The bytes are mapped, and stay until the process ends. Frame 1 of the diag, if any, tells what
 * to do. */
status etcd_source_read(struct cli *cli, const char *source, struct diag *diag, struct str *out);
