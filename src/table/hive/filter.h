/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * filter.h - the Metastore's filters for partitions and tables, as `y > 2024 and c like "a%"`.
 */
#include "table/hive/names.h"

enum hive_key_kind { HIVE_KEY_TEXT, HIVE_KEY_NUMBER, HIVE_KEY_DATE, HIVE_KEY_OTHER };
enum hive_truth { HIVE_FALSE, HIVE_OPEN, HIVE_TRUE };

struct hive_filter {
    struct hive_filter_key {
        struct str name;
        enum hive_key_kind kind;
    } keys[HIVE_KEYS_MAX];
    size_t key_count;
    bool is_for_tables;       /* the filter's names become keys as they come */
    struct hive_clause *root; /* NULL: all pass */
    uint64_t steps;           /* of all tests so far */
};

/* A filter that all partitions of a table with these keys pass. */
void hive_filter_init(struct hive_filter *filter, struct hive_value keys);
/* The filter borrows `text`. INVALID, NOMEM. */
status hive_filter_parse(struct hive_filter *filter, struct str text, struct arena *arena,
                         struct diag *diag);
/* Lets the partitions pass that begin with these values. An empty one is any. INVALID, NOMEM. */
status hive_filter_of_values(struct hive_filter *filter, struct hive_value values,
                             struct arena *arena, struct diag *diag);
/* The only text that the key can have; data == NULL: there may be several. */
struct str hive_filter_fixed(const struct hive_filter *filter, size_t key);
/* Tests the first `known` values. One with data == NULL passes no comparison. */
enum hive_truth hive_filter_test(struct hive_filter *filter, const struct str *values,
                                 size_t known);
