/* SPDX-License-Identifier: Apache-2.0 */
/*
 * list.c - keeps the current conditions of one node in a list of fixed size.
 *
 * L1  Each kind has room for one condition, however many the others have.
 * L2  A condition that lapses has lasted until it was last raised. So one failure never settles a
 *     kind that needs time.
 */
#include "server/conditions/list.h"

#include "base/hash.h"

enum { SUMMARY_BYTES_MAX = 1024, YOUNGER_MS = 5000 /* more than the age of a gauge */ };

static void keep(char *to, size_t capacity, struct str text)
{
    text = str_cut(text, capacity - 1);
    if (text.size > 0)
        memcpy(to, text.data, text.size);
    to[text.size] = '\0';
}

static uint64_t hash_of(enum condition_kind kind, struct str subject)
{
    return condition_facts(kind)->scope == SCOPE_SINGLE || subject.size == 0
               ? 0
               : hash128(subject, 0).low;
}

static struct condition *find(struct condition_list *list, enum condition_kind kind,
                              struct str subject)
{
    uint64_t hash = hash_of(kind, subject);
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].kind == kind && list->items[i].subject_hash == hash)
            return &list->items[i];
    return NULL;
}

static void drop(struct condition_list *list, struct condition *condition)
{
    const struct condition *last = &list->items[--list->count];
    if (condition != last)
        *condition = *last;
}

static void drop_lapsed(struct condition_list *list, uint64_t now_ms)
{
    for (size_t i = list->count; i-- > 0;) {
        struct condition *condition = &list->items[i];
        if (condition->lapse_s != 0 &&
            now_ms >= condition->last_ms + condition->lapse_s * UINT64_C(1000))
            drop(list, condition);
    }
}

/* Keeps one place free for each kind, so that no kind can crowd out another (L1). */
static bool has_room(const struct condition_list *list, enum condition_kind kind)
{
    size_t of_kind = 0;
    for (size_t i = 0; i < list->count; i++)
        of_kind += list->items[i].kind == kind ? 1 : 0;
    return of_kind < CONDITIONS_OF_A_KIND_MAX && list->count < CONDITIONS_MAX - CONDITION_KINDS;
}

static void put(struct condition_list *list, const struct condition_note *note, uint64_t now_ms)
{
    struct str subject = note->subject;
    struct condition *condition = find(list, note->kind, subject);
    bool overflows = condition == NULL && !has_room(list, note->kind);
    if (overflows) {
        subject = STR(CONDITION_OTHERS);
        condition = find(list, note->kind, subject);
    }
    if (condition == NULL) {
        ASSERT(list->count < CONDITIONS_MAX);
        condition = &list->items[list->count++];
        *condition = (struct condition){.kind = note->kind,
                                        .subject_hash = hash_of(note->kind, subject),
                                        .first_ms = now_ms,
                                        .lasted_ms = note->lasted_ms};
    }
    uint64_t known_ms = condition->lasted_ms + now_ms - u64_min(now_ms, condition->first_ms);
    if (!overflows && note->lasted_ms != 0 && note->lasted_ms + YOUNGER_MS < known_ms) {
        condition->first_ms = now_ms;
        condition->lasted_ms = note->lasted_ms;
    }
    keep(condition->subject, sizeof(condition->subject), subject);
    keep(condition->summary, sizeof(condition->summary), overflows ? STR("") : note->summary);
    keep(condition->evidence, sizeof(condition->evidence),
         overflows ? STR("the list has no room for further ones of this kind") : note->evidence);
    condition->last_ms = now_ms;
    condition->lapse_s = note->lapse_s;
    condition->is_fresh = true;
}

static void sweep(struct condition_list *list, enum condition_kind kind)
{
    for (size_t i = list->count; i-- > 0;) {
        struct condition *condition = &list->items[i];
        if (condition->kind != kind || condition->lapse_s != 0)
            continue;
        if (condition->is_fresh)
            condition->is_fresh = false;
        else
            drop(list, condition);
    }
}

void condition_list_note(struct condition_list *list, const struct condition_note *note,
                         uint64_t monotonic_ms)
{
    struct condition *found;
    drop_lapsed(list, monotonic_ms);
    switch (note->change) {
    case CONDITION_RAISE: put(list, note, monotonic_ms); break;
    case CONDITION_SWEEP: sweep(list, note->kind); break;
    case CONDITION_CLEAR:
        found = find(list, note->kind, note->subject);
        if (found != NULL)
            drop(list, found);
        break;
    }
}

/* A summary of the raiser is no pattern: it may have a user's text. */
static struct str summary_of(const struct condition *condition, struct str node,
                             struct arena *arena)
{
    struct buf text;
    buf_init(&text, arena, SUMMARY_BYTES_MAX);
    if (condition->summary[0] != '\0')
        return str_from(condition->summary);
    for (const char *at = condition_facts(condition->kind)->summary; *at != '\0'; at++) {
        if (*at == '%')
            buf_str(&text, *++at == 'n' ? node : str_from(condition->subject));
        else
            buf_byte(&text, *at);
    }
    return buf_view(&text);
}

void condition_list_read(struct condition_list *list, struct str node, struct condition_time now,
                         struct buf *findings)
{
    drop_lapsed(list, now.monotonic_ms);
    for (size_t i = 0; i < list->count; i++) {
        const struct condition *condition = &list->items[i];
        uint64_t age_ms = now.monotonic_ms - u64_min(now.monotonic_ms, condition->first_ms);
        uint64_t lasted_ms = condition->lasted_ms + age_ms;
        /* A condition that lapses counts only up to the time when it was last raised (L2). */
        uint64_t seen_ms = condition->lapse_s == 0
                               ? lasted_ms
                               : condition->lasted_ms + condition->last_ms - condition->first_ms;
        bool is_member = condition->kind == CONDITION_MEMBER_DOWN;
        struct finding finding = {.kind = condition->kind,
                                  .node = is_member ? str_from(condition->subject) : node,
                                  .subject = is_member ? STR("") : str_from(condition->subject),
                                  .summary = summary_of(condition, node, findings->arena),
                                  .since_ms = now.unix_ms > lasted_ms ? now.unix_ms - lasted_ms : 1,
                                  .lasted_ms = lasted_ms,
                                  .is_early = seen_ms < condition_facts(condition->kind)->settle_s *
                                                            UINT64_C(1000)};
        struct str line;
        for (struct str rest = str_from(condition->evidence);
             rest.size > 0 && str_split(&rest, '\n', &line);)
            finding_add_evidence(&finding, line);
        finding = finding_copy(&finding, findings->arena);
        buf_append(findings, &finding, sizeof(finding));
    }
}
