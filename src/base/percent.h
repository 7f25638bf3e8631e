/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * percent.h - percent-encoding of RFC 3986.
 */
#include "base/buf.h"

/* Appends every byte but A-Z a-z 0-9 - _ . ~ as %XX; '/' stays when `path`. */
void percent_encode(struct buf *buf, struct str text, bool path);
/* Appends one byte as %XX, for texts with rules of their own about which bytes stay. */
void percent_escape(struct buf *buf, char c);

/* "+" stays a plus, and a '%' without two digits after it stays a '%'. In the arena, with a NUL at
 * the end; data == NULL: no memory. */
struct str percent_decode(struct arena *arena, struct str text);
/* The same, but "+" is a space, as in forms. */
struct str percent_decode_form(struct arena *arena, struct str text);
/* As percent_decode. Returns the new size. */
size_t percent_decode_in_place(char *data, size_t size);
/* Whether each '%' has two digits after it. */
bool percent_is_whole(struct str text);
