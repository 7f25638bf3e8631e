/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * audit.h - the audit log: one record in the log entry of each change, chained by hashes.
 * docs/reference/audit-records.md has the form of a record.
 */
#include "state/access/access.h"

struct audit_options {
    uint64_t records_max; /* 0: no records are made */
    /* Only io/net/ may use OpenSSL, so the server passes the function. */
    status (*sha256)(struct str data, struct diag *diag, unsigned char out[ACCESS_HASH_SIZE]);
};

/* Puts the record of a change into the batch. `refusal` is the reason; empty: the change was
 * made. */
status audit_record(struct access_context *access, const struct audit_options *options,
                    uint64_t index, struct str refusal);
/* Up to `max` records with a number above `after`. */
status audit_read(struct access_context *access, uint64_t after, size_t max, struct buf *answer);
