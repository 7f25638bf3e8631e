/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_schema.h - the tables of methods and messages as protobuf's descriptors. Each package is one
 * file, PACKAGE.proto.
 */
#include "server/api/etcd/etcd_method.h"

struct etcd_schema;

/* The schema and all results lie in the arena. NOMEM. */
status etcd_schema_open(struct arena *arena, struct etcd_schema **out);
struct etcd_texts etcd_schema_services(const struct etcd_schema *schema);
/* The package of a file, or of a service, method, message or enum; data == NULL: there is none. */
struct str etcd_schema_find_file(const struct etcd_schema *schema, struct str name);
struct str etcd_schema_find_symbol(const struct etcd_schema *schema, struct str symbol);
/* The FileDescriptorProto of a package, and then those of all that it imports. NOMEM. */
status etcd_schema_files(const struct etcd_schema *schema, struct str package,
                         struct etcd_texts *out);

/* The parts of a method's path: "etcdserverpb.KV" and "Put". */
struct str etcd_service_name(const struct etcd_method *method);
struct str etcd_method_name(const struct etcd_method *method);
