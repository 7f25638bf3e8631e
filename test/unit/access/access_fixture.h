/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * access_fixture.h - commands of clients over a store in memory. The warehouse "lake" has the
 * namespaces a and b, the table a.t, and the administrator "admin". In texts ' stands for ".
 */
#include "state/command/command.h"
#include "state/kv/store.h"

struct access_fixture {
    struct kv_store *store;
    struct allocator *allocator; /* of the next commands */
    struct diag diag;
    struct prng prng;
    struct audit_options audit;
    uint64_t now_ms;
    size_t rows;       /* of the last entry */
    char answer[8192]; /* of the last command, cut */
};
void access_fixture_open(struct access_fixture *fixture);
void access_fixture_close(struct access_fixture *fixture);

/* `user` is that of an identity provider, or "admin". `name` is "a" or "a.t". */
status access_fixture_request(struct access_fixture *fixture, const char *user, enum catalog_op op,
                              const char *name, struct str body);
/* A route of docs/reference/access-api.md. */
status access_fixture_manage(struct access_fixture *fixture, const char *user,
                             enum access_rule_id rule, struct str body);
/* Deletes the rows of dropped tables. */
void access_fixture_sweep(struct access_fixture *fixture);
/* The number of rows whose keys begin like this. */
size_t access_fixture_count(struct access_fixture *fixture, struct str prefix);
