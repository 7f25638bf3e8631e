/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * amazon.h - the names of Amazon's services: partitions, domains, kinds of buckets.
 */
#include "io/object_store/profile.h"

/* The partition of a region, as in ARNs ("aws-cn"), and the domain of its services
 * ("amazonaws.com.cn"). Constant texts. */
struct str amazon_partition(struct str region);
struct str amazon_domain(struct str region);

/* Whether the storage is Amazon's own: other providers use the same protocol, but not the same
 * rules for names. */
bool amazon_serves(const struct storage_profile *profile);
/* ILLEGAL_ARGUMENT: tarn does not support this kind of bucket (S3 Express). */
status amazon_bucket_check(const struct storage_profile *profile, struct str bucket,
                           struct diag *diag);
