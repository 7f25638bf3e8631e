/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * row_kind.h - what a row of the state is, by its key (state/kv/keys.h).
 */
#include "base/str.h"

enum { ROW_KIND_SIZE = 4 };
/* Writes the letters of the key's kind, such as "M", "Cn" or "CTh", and returns their meaning; ""
 * for a key that keys.h does not have. */
const char *row_kind(struct str key, char out[ROW_KIND_SIZE]);
