/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * base64.h - base64 of RFC 4648. Results live in the arena and end in NUL; data == NULL: no memory.
 */
#include "base/arena.h"

/* Section 4, with padding. */
struct str base64_encode(struct arena *arena, const void *data, size_t size);
/* Section 5, without padding (RFC 7515). */
struct str base64url_encode(struct arena *arena, const void *data, size_t size);
/* Either alphabet, with or without padding; white space is refused. INVALID, NOMEM. */
status base64_decode(struct arena *arena, struct str text, struct diag *diag, struct str *out);
