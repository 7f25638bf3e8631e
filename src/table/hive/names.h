/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * names.h - the names of databases, tables and partitions, and patterns for them.
 */
#include "table/hive/binary.h"

#define HIVE_NULL_PARTITION "__HIVE_DEFAULT_PARTITION__"
enum { HIVE_KEYS_MAX = 64 };

/* Only letters of ASCII. */
void hive_make_lower(char *text, size_t size);
/* Without blanks at its ends, and in lower case; data == NULL: no memory. */
struct str hive_normal_name(struct arena *arena, struct str name);
/* Whether a client can ask for the name. */
bool hive_can_name(struct str name);
/* Whether Hive takes it as the name of a new database or table. */
bool hive_is_valid_name(struct str name);
/* A valid name that has only letters, digits and underscores. */
bool hive_is_word(struct str name);

/* `a|b*`: one of the parts must match, in any case. `*` is any text, and `.` any character. */
bool hive_pattern_matches(struct str pattern, struct str name);
/* SQL's LIKE. A pattern with `.*` is read as Spark means it: `.` is any character. */
bool hive_like(struct str pattern, struct str text);
/* INVALID: a pattern for names has parts of a regular expression that these two do not know. */
status hive_pattern_check(struct str pattern, bool is_like, struct diag *diag);

/* Appends "KEY=VALUE", after a slash unless `out` is empty. */
void hive_name_append(struct buf *out, struct str key, struct str value);
/* The name of the partition with these values. INVALID: they do not fit the keys. */
status hive_partition_name(struct hive_value keys, struct hive_value values, struct buf *out,
                           struct diag *diag);
/* Cuts the next part from a partition's name, and decodes it. False: it has no such form, or
 * memory is exhausted. The arena is used only for a part with an escape. */
bool hive_name_next(struct str *rest, struct arena *arena, struct str *out_key,
                    struct str *out_value);
