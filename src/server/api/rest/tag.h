/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tag.h - entity tags of answers that may be compressed (RFC 9110 §8.8.3): "0123-gzip" is the gzip
 * form of what "0123" names.
 */
#include "io/net/http/http.h"
#include "io/net/http/http_coding.h"

/* The tag of a form, in the arena. Without memory: the tag as it is. */
struct str tag_of_coding(struct arena *arena, struct str tag, enum http_coding coding);
/* An If-None-Match header with tags of the plain form: a client asks whether the table has
 * changed, whichever form it has. */
struct str tags_of_plain(struct arena *arena, struct str header);
/* The form that the request's If-None-Match names, for a 304. */
struct str tag_that_matched(const struct http_exchange *exchange, struct str tag);
