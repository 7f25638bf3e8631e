/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * privileges.h - the privileges, and the kinds of objects that they are granted on. A set of
 * privileges is a uint32_t.
 */
#include "base/json.h"

/* The first five are in order from the top down. The numbers are on disk. */
enum access_kind {
    ACCESS_SERVER,
    ACCESS_WAREHOUSE,
    ACCESS_NAMESPACE,
    ACCESS_TABLE,
    ACCESS_VIEW,
    ACCESS_KEYS,   /* etcd's keys in a range */
    ACCESS_TENANT, /* between the server and its warehouses */
    ACCESS_KINDS
};
const char *access_kind_name(enum access_kind kind);

enum {
#define PRIVILEGE(NAME, name, bit, includes, lowest, for_keys) PRIVILEGE_##NAME = 1 << (bit),
#include "state/access/privileges.def"
#undef PRIVILEGE
    PRIVILEGES_ALL = 0
#define PRIVILEGE(NAME, name, bit, includes, lowest, for_keys) | (1 << (bit))
#include "state/access/privileges.def"
#undef PRIVILEGE
};

/* A forbid of these on the server stops a user. It is a number, so that the rows which have it
 * still do so when there are more privileges. */
enum { PRIVILEGES_STOP = 0x7fff };

/* All that can be granted on this kind of object. */
uint32_t privileges_of_kind(enum access_kind kind);
/* The set with everything that its privileges include. */
uint32_t privileges_included(uint32_t set);
/* The set with every privilege that includes one of it. */
uint32_t privileges_including(uint32_t set);
/* INVALID: there is no such privilege, or it cannot be granted on this kind of object. */
status privilege_read(struct str name, enum access_kind kind, struct diag *diag, uint32_t *out);
/* ["read","write"] */
void privileges_write(struct json_writer *w, uint32_t set);
/* "read or write" */
void privileges_text(struct buf *buf, uint32_t set);
