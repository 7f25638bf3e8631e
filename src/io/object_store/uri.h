/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * uri.h - the object's key for a location.
 */
#include "base/buf.h"

/* The parts of a root location: s3://bucket/prefix, abfss://container@account.host/prefix. */
struct uri_root {
    struct str bucket;  /* or container */
    struct str account; /* ADLS: "account.dfs.core.windows.net"; else empty */
    struct str prefix;  /* "a/b", without slashes at its ends; may be empty */
};
/* Borrowed from `root`. ILLEGAL_ARGUMENT. */
status uri_root_parse(struct str root, struct diag *diag, struct uri_root *out);
/*
 * The key of a location at or below the root. Borrowed from `location`. The schemes s3, s3a and s3n
 * are equivalent. DENIED: the location is outside of the root (also a sibling that begins with the
 * same letters), or has control characters or an empty, "." or ".." segment.
 */
status uri_key(struct str root, const struct uri_root *parts, struct str location,
               struct diag *diag, struct str *out);
