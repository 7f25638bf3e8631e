/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sign_check.h - whether a request to S3 stays inside one table. Pure.
 *
 * A signed request may do everything that the warehouse's keys allow. So only requests of known
 * shapes are signed, and only after every part was checked: host, bucket, key, parameters, headers,
 * and the keys in a body.
 */
#include "io/cloud/sigv4.h"
#include "io/object_store/profile.h"

enum { SIGN_HOSTS_MAX = 5 };
struct sign_place {
    struct str scheme; /* "https" */
    /* Hosts with the bucket in the path, and hosts that name it; "host[:port]", lower case. */
    struct str path_hosts[SIGN_HOSTS_MAX];
    size_t path_host_count;
    struct str bucket_hosts[SIGN_HOSTS_MAX];
    size_t bucket_host_count;
    struct str bucket;
    struct str prefix; /* of the table's keys, without slashes at its ends; never empty */
};
/* The hosts and the prefix for a table in a warehouse with this profile. Borrows from `profile` and
 * `location`. ILLEGAL_ARGUMENT, NOMEM. */
status sign_place_of(const struct storage_profile *profile, struct str location,
                     struct arena *arena, struct diag *diag, struct sign_place *out);

struct sign_wanted {
    struct str method;
    struct str uri;
    struct str body; /* of a multi-delete; else empty */
    const struct sigv4_header *headers;
    size_t header_count;
};
struct sign_allowed {
    struct str host; /* for the Host header */
    struct str path; /* as sent */
    struct str query;
    bool reads;    /* changes nothing, so its signature may be used again */
    bool deletes;  /* files; giving up an upload does not count */
    bool replaces; /* a file, if one has this name */
    bool begins;   /* a file, so it says how that is encrypted */
    bool has_body; /* the signature must cover `body` */
};
/* DENIED with the reason; INVALID: no URI. The texts are borrowed from `wanted`. */
status sign_check(const struct sign_place *place, const struct sign_wanted *wanted,
                  struct arena *arena, struct diag *diag, struct sign_allowed *out);
