/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * where.h - parses typed conditions: "day >= '2026-12-01' AND city IN ('Oslo', 'Bergen')".
 *
 *   condition  = and {OR and};  and = not {AND not};  not = [NOT] (test | "(" condition ")")
 *   test       = column (= | != | <> | < | <= | > | >=) value
 *              | column IS [NOT] NULL
 *              | column [NOT] (IN "(" value {"," value} ")" | BETWEEN value AND value | LIKE 'x%')
 *   column     = name {"." name};  name = word | "word" | `word`
 *   value      = 'text' | number | TRUE | FALSE | (DATE | TIMESTAMP) 'text'
 *
 * The parser does not check types. Binding the expression to a schema converts each text to its
 * column's type.
 */
#include "base/json.h"

/* Returns Iceberg's expression JSON, which lives in the arena. ILLEGAL_ARGUMENT: the message has
 * the position of the error. */
status scan_where_parse(struct arena *arena, struct str text, struct diag *diag,
                        const struct json **out);
