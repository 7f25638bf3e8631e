/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * transform.h - partition transforms applied to values.
 *
 * Spec: Iceberg, "Partition Transforms" and "Appendix B: 32-bit Hash Requirements".
 */
#include "table/iceberg/value.h"

enum lake_transform_kind {
    LAKE_IDENTITY,
    LAKE_BUCKET,
    LAKE_TRUNCATE,
    LAKE_YEAR,
    LAKE_MONTH,
    LAKE_DAY,
    LAKE_HOUR,
    LAKE_VOID,
    LAKE_OTHER /* an unknown transform */
};
struct lake_transform {
    enum lake_transform_kind kind;
    uint32_t width; /* of bucket and truncate */
    struct str text;
};

/* `text` may have any letter case, and must outlive the result. */
struct lake_transform lake_transform_parse(struct str text);
/* The type of the transform's results. */
struct lake_type lake_transform_result(const struct lake_transform *transform,
                                       struct lake_type source);
/* Whether the transform accepts values of this type. */
bool lake_transform_takes(const struct lake_transform *transform, struct lake_type source);
/* Not for void and unknown transforms. False: no result (an overflow, or a type that the
 * transform does not accept). Bytes are borrowed from the source value. */
bool lake_transform_apply(const struct lake_transform *transform, struct lake_type source,
                          const struct lake_value *value, struct lake_value *out);
uint32_t lake_murmur3(struct str bytes);
/* Bytes of the first `count` characters of UTF-8 text, and how many characters there are. */
size_t lake_utf8_prefix(struct str text, size_t count);
size_t lake_utf8_count(struct str text);
