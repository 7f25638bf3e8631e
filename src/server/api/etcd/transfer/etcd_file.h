/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_file.h - the key space as a snapshot of etcd: a bbolt file, followed by its SHA-256.
 */
#include "server/bolt/bolt.h"
#include "state/access/users.h"
#include "state/etcd/restore.h"

/* --- reading the snapshots and databases of etcd 3.4 to 3.7 --- */

struct etcd_file {
    struct bolt_file bolt;
    bool has_checksum; /* a snapshot has one, a member's database has none */
    int64_t revision;
    int64_t compacted; /* 0: never */
    uint64_t records;
    uint64_t leases;
    uint64_t users;
    uint64_t roles;
    bool has_auth; /* etcd has demanded a login */
};
/* Reads and checks everything once. `bytes` is kept. INVALID, NOMEM. */
status etcd_file_open(struct str bytes, struct diag *diag, struct etcd_file *out);

/* What the functions get is borrowed from the file. */
struct etcd_file_visitor {
    status (*record)(struct etcd_file_visitor *self, const struct keyspace_record *record);
    status (*lease)(struct etcd_file_visitor *self, struct keyspace_lease lease);
};
/* All records in order, then all leases. */
status etcd_file_each(const struct etcd_file *file, struct etcd_file_visitor *visitor,
                      struct diag *diag);

struct etcd_file_role {
    struct str name;
    struct {
        struct users_permission *items;
        size_t count;
    } permissions;
};
struct etcd_file_user {
    struct str name;
    struct str bcrypt;
    struct {
        struct str *items;
        size_t count;
    } roles;
    struct users_options options;
};
/* What the functions get is valid during their call. */
struct etcd_file_auth_visitor {
    status (*role)(struct etcd_file_auth_visitor *self, const struct etcd_file_role *role);
    status (*user)(struct etcd_file_auth_visitor *self, const struct etcd_file_user *user);
};
/* All roles, then all users. Without a visitor they are only checked. INVALID, NOMEM. */
status etcd_file_each_auth(const struct etcd_file *file, struct etcd_file_auth_visitor *visitor,
                           struct diag *diag);

/* --- writing, in steps --- */

struct etcd_file_writer;
/* `view` is kept, and must not change. */
status etcd_file_writer_open(struct kv_reader *view, struct diag *diag,
                             struct etcd_file_writer **out);
struct etcd_file_piece {
    struct str bytes;   /* valid until the next step; empty while the size is measured */
    uint64_t remaining; /* bytes of the file behind these, without the checksum */
    bool is_last;       /* `bytes` is the checksum */
};
/* Reads about a megabyte of the state. Any thread. */
status etcd_file_writer_step(struct etcd_file_writer *writer, struct etcd_file_piece *out);
/* NULL is fine. */
void etcd_file_writer_close(struct etcd_file_writer *writer);
