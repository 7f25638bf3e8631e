/* SPDX-License-Identifier: Apache-2.0 */
/*
 * amazon.c - finds the partition and the domain of an AWS region. The table has the same data as
 * that of the SDKs (botocore/data/partitions.json).
 */
#include "io/object_store/amazon.h"

static const struct partition {
    const char *regions; /* the prefix of their names */
    const char *name;
    const char *domain;
} partitions[] = {
    {"cn-", "aws-cn", "amazonaws.com.cn"},       {"us-gov-", "aws-us-gov", "amazonaws.com"},
    {"us-iso-", "aws-iso", "c2s.ic.gov"},        {"us-isob-", "aws-iso-b", "sc2s.sgov.gov"},
    {"eu-isoe-", "aws-iso-e", "cloud.adc-e.uk"}, {"us-isof-", "aws-iso-f", "csp.hci.ic.gov"},
    {"eusc-", "aws-eusc", "amazonaws.eu"},       {"", "aws", "amazonaws.com"},
};

static const struct partition *partition_of(struct str region)
{
    const struct partition *at = partitions;
    while (!str_starts(region, str_from(at->regions)))
        at++;
    return at;
}

struct str amazon_partition(struct str region)
{
    return str_from(partition_of(region)->name);
}

struct str amazon_domain(struct str region)
{
    return str_from(partition_of(region)->domain);
}

bool amazon_serves(const struct storage_profile *profile)
{
    struct str domain = amazon_domain(profile->region);
    struct str endpoint = profile->endpoint;
    return profile->kind == STORAGE_S3 &&
           (endpoint.size == 0 ||
            memmem(endpoint.data, endpoint.size, domain.data, domain.size) != NULL);
}

/* https://docs.aws.amazon.com/AmazonS3/latest/userguide/endpoint-directory-buckets-AZ.html */
status amazon_bucket_check(const struct storage_profile *profile, struct str bucket,
                           struct diag *diag)
{
    if (!amazon_serves(profile) || !str_ends(bucket, STR("--x-s3")))
        return OK;
    return FAIL(
        diag, ILLEGAL_ARGUMENT,
        "cannot use the bucket %.*s: directory buckets (S3 Express One Zone) need sessions, "
        "which tarn does not support; use a general purpose bucket",
        STR_ARG(bucket));
}
