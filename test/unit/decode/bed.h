/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bed.h - a decoder with a registry in memory, and what tests expect of it.
 *
 * In the texts that these functions take, ' stands for ".
 */
#include "worker/decode/format.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NO_BYTES ((struct str){NULL, 0})

struct bed {
    struct format_registry registry;
    const struct json *answers; /* by path; a string is the bare text */
    struct str any_answer;      /* for other paths; data == NULL: they are not found */
    int32_t failure;            /* of every request */
    size_t asked;
    struct str headers; /* of every message */

    struct arena arena;
    struct pipeline_definition definition;
    struct format_decoder *decoder;
    struct diag diag;
    struct format_record record;
};

/* For cmocka. The state is a bed. */
int bed_setup(void **state);
int bed_teardown(void **state);
#define BED_TEST(test) cmocka_unit_test_setup_teardown(test, bed_setup, bed_teardown)

struct str bed_text(struct bed *bed, const char *text);
const struct json *bed_json(struct bed *bed, struct str text);
/* Makes a new decoder. `members` has "format", "key", "csv-columns" and "csv-delimiter". */
status bed_define(struct bed *bed, const struct json *members, struct allocator *allocator);
void bed_open(struct bed *bed, const char *members);
/* The same, and the registry has this schema under every id. */
void bed_open_schema(struct bed *bed, const char *format, const char *schema);

status bed_decode(struct bed *bed, struct str key, struct str value);
void bed_expect_json(struct bed *bed, const struct json *found, const struct json *expected);
void bed_expect(struct bed *bed, struct str key, struct str value, enum format_action action,
                const char *row);
void bed_expect_refusal(struct bed *bed, struct str key, struct str value, const char *words);
/* The type of the last record, written as {a:int,b:list<string>,c:map<string,int>}. */
const char *bed_type(struct bed *bed);
