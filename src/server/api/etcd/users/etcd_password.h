/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_password.h - the calls of the Auth service that have a password. It is hashed on the pool.
 */
#include "server/api/etcd/etcd_call.h"
#include "state/access/users.h"

/* Every request and every response of the service. */
struct etcd_auth_request {
    struct users_request users;
    struct str password;
    /* From a client: a hash of bcrypt in base64. In a write: what etcd_password_set has made. */
    struct str hashed;
};
struct etcd_auth_response {
    struct keyspace_header header;
    struct users_answer users;
    struct str token;
};

/* etcd_auth.c */
extern const struct wire_message etcd_user_options;
extern const struct wire_message etcd_permission;

status etcd_passwords_open(struct etcd *etcd, struct diag *diag);
void etcd_passwords_close(struct etcd *etcd);

/* The `run` of Authenticate. */
void etcd_password_login(struct etcd_call *call, struct str body);
/* The `run` of a write that sets a password. */
void etcd_password_set(struct etcd_call *call, struct str body);
/* For that write. UNAVAILABLE: the password was not hashed, since the client lacked a privilege a
 * moment ago. */
status etcd_password_read(const struct etcd_auth_request *request, struct diag *diag,
                          struct users_password *out);
