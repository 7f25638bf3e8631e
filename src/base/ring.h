/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * ring.h - a doubly linked list whose links are members of its items. The list itself is a link
 * too. A link of zeros is in no list.
 */
#include "base/base.h"

struct ring {
    struct ring *prev;
    struct ring *next;
};

static inline void ring_init(struct ring *list)
{
    list->prev = list->next = list;
}

static inline bool ring_is_empty(const struct ring *list)
{
    return list->next == list;
}

static inline bool ring_is_linked(const struct ring *link)
{
    return link->next != NULL;
}

static inline void ring_append(struct ring *list, struct ring *link)
{
    ASSERT(!ring_is_linked(link));
    *link = (struct ring){list->prev, list};
    list->prev->next = link;
    list->prev = link;
}

/* Does nothing if the link is in no list. */
static inline void ring_remove(struct ring *link)
{
    if (!ring_is_linked(link))
        return;
    link->prev->next = link->next;
    link->next->prev = link->prev;
    *link = (struct ring){NULL, NULL};
}
