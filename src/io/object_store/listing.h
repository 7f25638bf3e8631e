/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * listing.h - makes one page of a listing from the answers of a cloud's store.
 *
 * A store may answer with few objects or none, and say that more follow. S3 does so behind many
 * delete markers, and Azure at the borders of its partitions. Callers never see such a page.
 */
#include "io/cloud/xml.h"
#include "io/object_store/object.h"

struct listing {
    struct object_page page; /* the objects so far */
    struct str token;        /* with which the store goes on; empty at first */
    bool has_more;           /* the last answer has said so */
    struct arena *arena;     /* of the page and the token */
    struct diag *diag;
};
/* Asks for at most `most` further objects and appends them. It sets `token` and `has_more`. */
typedef status listing_ask(void *user, struct listing *listing, size_t most, struct arena *scratch);
/* Asks until the page has OBJECT_PAGE_MIN objects, or the store says that there are no more.
 * UNAVAILABLE: the store does not get on. */
status listing_fill(struct listing *listing, listing_ask *ask, void *user);

/* Called for each element of an answer that was just opened, which it may read to its end. */
typedef status listing_element(void *user, struct xml *xml);
/* Reads an answer whose outermost element is `root`. UNAVAILABLE: it is another document, or has
 * no end. */
status listing_read(struct str body, const char *root, listing_element *element, void *user,
                    struct diag *diag);
