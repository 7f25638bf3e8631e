/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stagings.c - a ring of staged tables (stagings.h). Each entry is one block with its texts.
 */
#include "server/api/unity/stagings.h"

#include "base/alloc.h"

#include <pthread.h>

enum { STAGINGS_MAX = 4096 };

struct stagings {
    pthread_mutex_t lock;
    size_t next;
    struct staging *ring[STAGINGS_MAX];
};

status stagings_open(struct diag *diag, struct stagings **out)
{
    struct stagings *made = mem_zalloc(sizeof(*made));

    if (made == NULL)
        return NO_MEMORY(diag);
    pthread_mutex_init(&made->lock, NULL);
    *out = made;
    return OK;
}

void stagings_close(struct stagings *stagings)
{
    if (stagings == NULL)
        return;
    for (size_t i = 0; i < STAGINGS_MAX; i++)
        mem_free(stagings->ring[i]);
    pthread_mutex_destroy(&stagings->lock);
    mem_free(stagings);
}

static size_t size_of_texts(const struct staging *staging)
{
    return staging->id.size + staging->warehouse.size + staging->schema.size + staging->name.size +
           staging->location.size + staging->user.size;
}

/* Lets the texts point to copies in `room`. */
static void move_texts(struct staging *staging, char *room)
{
    struct str *texts[] = {&staging->id,   &staging->warehouse, &staging->schema,
                           &staging->name, &staging->location,  &staging->user};

    for (size_t i = 0; i < COUNTOF(texts); i++) {
        if (texts[i]->size > 0)
            memcpy(room, texts[i]->data, texts[i]->size);
        texts[i]->data = room;
        room += texts[i]->size;
    }
}

status stagings_add(struct stagings *stagings, const struct staging *staging, struct diag *diag)
{
    struct staging *copy = mem_alloc(sizeof(*copy) + size_of_texts(staging));

    if (copy == NULL)
        return NO_MEMORY(diag);
    *copy = *staging;
    move_texts(copy, (char *)(copy + 1));
    pthread_mutex_lock(&stagings->lock);
    ASSERT(stagings->next < STAGINGS_MAX);
    mem_free(stagings->ring[stagings->next]);
    stagings->ring[stagings->next] = copy;
    stagings->next = (stagings->next + 1) % STAGINGS_MAX;
    pthread_mutex_unlock(&stagings->lock);
    return OK;
}

static status find_locked(struct stagings *stagings, struct str id, struct arena *arena,
                          struct diag *diag, struct staging *out)
{
    for (size_t i = 0; i < STAGINGS_MAX && stagings->ring[i] != NULL; i++) {
        const struct staging *each = stagings->ring[i];
        if (!str_eq_nocase(each->id, id))
            continue;
        char *room = ARENA_ARRAY(arena, char, size_of_texts(each));
        if (room == NULL)
            return NO_MEMORY(diag);
        *out = *each;
        move_texts(out, room);
        return OK;
    }
    return FAIL(diag, NO_SUCH_TABLE,
                "No staged table has this id. tarn forgets staged tables when its leader changes; "
                "create the table again");
}

status stagings_find(struct stagings *stagings, struct str id, struct arena *arena,
                     struct diag *diag, struct staging *out)
{
    pthread_mutex_lock(&stagings->lock);
    status result = find_locked(stagings, id, arena, diag, out);
    pthread_mutex_unlock(&stagings->lock);
    return result;
}
