/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_import.h - tarn's own method beside etcd's, by which `tarn import --from-etcd` sends steps.
 */
#include "server/api/etcd/wire/etcd_wire.h"
#include "state/etcd/restore.h"

#define ETCD_IMPORT_GATEWAY "tarn/import"

/* A struct keyspace_import. The answer has `again` (restore.h). */
extern const struct wire_message etcd_import_request;
