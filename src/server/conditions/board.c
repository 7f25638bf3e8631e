/* SPDX-License-Identifier: Apache-2.0 */
/*
 * board.c - a list behind a lock, and the log that leads to it.
 *
 * B1  Texts lose their secrets before they enter the list.
 * B2  Nothing under the lock waits or logs.
 */
#include "server/conditions/board.h"

#include "server/conditions/list.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum { MEMBERS_MAX = 17, HEARD_FOR_MS = 8000, TOLD_BYTES_MAX = 256 << 10 };
enum { TEXT_BYTES_MAX = 1024, READ_BYTES_MAX = 4 << 20 };

struct heard {
    uint64_t member;
    uint64_t at_ms;
    char *text; /* from the heap; NULL: the place is free */
    size_t size;
};

struct board {
    struct log log;
    struct log *next;
    struct env *env;
    char node[64];
    struct secrets secrets;
    _Atomic int64_t clock_ahead_ms;
    pthread_mutex_t lock;
    struct heard heard[MEMBERS_MAX];
    struct condition_list list;
};

static uint64_t now_ms(const struct board *board)
{
    return board->env->ops->monotonic_ns(board->env) / 1000000;
}

static void take_note(struct log *log, const struct condition_note *note)
{
    struct board *board = CONTAINER_OF(log, struct board, log);
    struct condition_note clean = *note;
    char texts[3][TEXT_BYTES_MAX];
    struct str *const parts[] = {&clean.subject, &clean.summary, &clean.evidence};
    /* Remove secrets before the texts enter the list, where readers can see them (B1). */
    for (size_t i = 0; i < COUNTOF(parts); i++)
        if (parts[i]->size > 0)
            *parts[i] = redact(&board->secrets, *parts[i], texts[i], sizeof(texts[i]));
    pthread_mutex_lock(&board->lock);
    condition_list_note(&board->list, &clean, now_ms(board));
    pthread_mutex_unlock(&board->lock);
}

/* --- events --- */

static const struct meaning {
    const char *event;
    const char *subject; /* NULL: the event changes nothing */
    struct condition_note note;
} meanings[] = {
#define RAISES(event, id, subject, lapse)                                                          \
    {event, subject, {.change = CONDITION_RAISE, .kind = CONDITION_##id, .lapse_s = lapse}},
#define CLEARS(event, id, subject)                                                                 \
    {event, subject, {.change = CONDITION_CLEAR, .kind = CONDITION_##id}},
#define HARMLESS(name) {.event = name},
#include "server/conditions/events.def"
#undef RAISES
#undef CLEARS
#undef HARMLESS
};

/* Empty unless it is a text or a count. */
static struct str field_text(const struct board *board, const struct log_event *event,
                             const struct log_field *field, char out[TEXT_BYTES_MAX])
{
    if (field->kind == LOG_KIND_STR)
        return redact_named(&board->secrets, event->name, str_from(field->key), field->value.str,
                            out, TEXT_BYTES_MAX);
    out[0] = '\0';
    if (field->kind == LOG_KIND_U64)
        (void)snprintf(out, TEXT_BYTES_MAX, "%" PRIu64, field->value.u64);
    return str_from(out);
}

static void note_event(struct board *board, const struct log_event *event, const char *subject_key,
                       struct condition_note note)
{
    char subject[TEXT_BYTES_MAX];
    char other[TEXT_BYTES_MAX];
    char evidence[TEXT_BYTES_MAX];
    int size = snprintf(evidence, sizeof(evidence), "event %s: %s\n", event->name, event->text);
    const char *gap = "";
    for (size_t i = 0; i < event->field_count; i++) {
        const struct log_field *field = &event->fields[i];
        bool is_subject = strcmp(field->key, subject_key) == 0;
        struct str text = field_text(board, event, field, is_subject ? subject : other);
        if (is_subject) {
            note.subject = text;
        } else if (text.size > 0 && (size_t)size < sizeof(evidence)) {
            size += snprintf(evidence + size, sizeof(evidence) - (size_t)size, "%s%s: %.*s", gap,
                             field->key, STR_ARG(text));
            gap = "; ";
        }
    }
    note.evidence = str_from(evidence);
    take_note(&board->log, &note);
}

static void emit(struct log *log, const struct log_event *event)
{
    enum { UNKNOWN_LAPSE_S = 60 };
    struct board *board = CONTAINER_OF(log, struct board, log);
    if (board->next != NULL && board->next->threshold <= event->level)
        board->next->emit(board->next, event);
    if (event->level == LOG_DEBUG)
        return;
    for (const struct meaning *at = meanings; at < meanings + COUNTOF(meanings); at++) {
        if (strcmp(at->event, event->name) != 0)
            continue;
        if (at->subject != NULL)
            note_event(board, event, at->subject, at->note);
        return;
    }
    if (event->level >= LOG_WARN)
        note_event(board, event, "",
                   (struct condition_note){.kind = CONDITION_WARNING,
                                           .subject = str_from(event->name),
                                           .lapse_s = UNKNOWN_LAPSE_S});
}

/* --- reading --- */

void board_read_own(struct board *board, struct buf *findings)
{
    uint64_t wall_ms = board->env->ops->wall_ns(board->env) / 1000000;
    pthread_mutex_lock(&board->lock);
    const struct condition_time now = {now_ms(board),
                                       wall_ms - (uint64_t)atomic_load(&board->clock_ahead_ms)};
    condition_list_read(&board->list, board_node(board), now, findings);
    pthread_mutex_unlock(&board->lock);
}

static void read_heard(struct board *board, uint64_t except, struct buf *findings)
{
    const struct json_limits limits = json_limits_request();
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        const struct heard *heard = &board->heard[i];
        const struct json *array;
        struct str text = {NULL, 0};
        pthread_mutex_lock(&board->lock);
        if (heard->text != NULL && heard->member != except &&
            now_ms(board) - heard->at_ms < HEARD_FOR_MS)
            text = arena_copy(findings->arena, (struct str){heard->text, heard->size});
        pthread_mutex_unlock(&board->lock);
        if (text.data != NULL && is_ok(json_parse(findings->arena, text, &limits, NULL, &array)))
            findings_unpack(array, findings);
    }
}

static void read_settled(struct board *board, struct arena *arena, struct buf *out)
{
    struct buf all;
    findings_init(&all, arena);
    findings_init(out, arena);
    board_read_own(board, &all);
    for (size_t i = 0; i < BUF_COUNT(all, struct finding); i++)
        if (!BUF_ITEMS(all, struct finding)[i].is_early)
            buf_append(out, &BUF_ITEMS(all, struct finding)[i], sizeof(struct finding));
    if (all.failed != STATUS_OK)
        out->failed = all.failed;
}

void board_read_all(struct board *board, struct arena *arena, struct buf *out)
{
    read_settled(board, arena, out);
    read_heard(board, UINT64_MAX, out);
    findings_order(out);
}

void board_set_metrics(struct board *board, struct metrics *metrics)
{
    int64_t counts[CONDITION_KINDS] = {0};
    struct arena arena;
    struct buf own;
    arena_init(&arena, allocator_heap(), READ_BYTES_MAX);
    read_settled(board, &arena, &own);
    for (size_t i = 0; i < BUF_COUNT(own, struct finding); i++)
        counts[BUF_ITEMS(own, struct finding)[i].kind]++;
    /* Without memory the last values stay. */
    for (int kind = 0; kind < CONDITION_KINDS && own.failed == STATUS_OK; kind++) {
        const struct condition_facts *facts = condition_facts((enum condition_kind)kind);
        uint32_t name = metrics_label(metrics, LABEL_CONDITION, str_from(facts->name));
        metric_set(metrics, METRIC_CONDITIONS, metric_labels(name, facts->severity, 0),
                   counts[kind]);
    }
    arena_deinit(&arena);
}

/* --- other members --- */

void board_tell(struct board *board, uint64_t member, struct buf *out)
{
    struct buf findings;
    read_settled(board, out->arena, &findings);
    if (member != 0)
        read_heard(board, member, &findings);
    findings_order(&findings);
    findings_pack(&findings, TOLD_BYTES_MAX, out);
}

/* A node hears either its leader or its followers. What it has heard in the other role is old, and
 * would come back to it. */
void board_hear(struct board *board, uint64_t member, struct str told)
{
    char *text = told.size == 0 || told.size > TOLD_BYTES_MAX ? NULL : mem_alloc(told.size);
    struct heard *place = NULL;
    if (text == NULL)
        return;
    memcpy(text, told.data, told.size);
    pthread_mutex_lock(&board->lock);
    for (struct heard *at = board->heard; at < board->heard + MEMBERS_MAX; at++) {
        if (at->member == member || (at->member == 0) != (member == 0) ||
            now_ms(board) - at->at_ms >= HEARD_FOR_MS) {
            mem_free(at->text);
            at->text = NULL;
        }
        place = at->text == NULL ? at : place;
    }
    if (place != NULL)
        *place = (struct heard){member, now_ms(board), text, told.size};
    else
        mem_free(text);
    pthread_mutex_unlock(&board->lock);
}

/* --- open and close --- */

status board_open(struct env *env, struct log *next, struct str node, struct diag *diag,
                  struct board **out)
{
    struct board *board = mem_zalloc(sizeof(*board));
    if (board == NULL)
        return FAIL(diag, NOMEM, "could not allocate the list of conditions");
    bool debugs = next != NULL && next->threshold == LOG_DEBUG;
    board->log = (struct log){emit, debugs ? LOG_DEBUG : LOG_INFO, take_note};
    board->next = next;
    board->env = env;
    (void)snprintf(board->node, sizeof(board->node), "%.*s",
                   STR_ARG(node.size == 0 ? STR("this node") : node));
    secrets_from_environment(environ, &board->secrets);
    pthread_mutex_init(&board->lock, NULL);
    *out = board;
    return OK;
}

void board_close(struct board *board)
{
    if (board == NULL)
        return;
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        mem_free(board->heard[i].text);
    pthread_mutex_destroy(&board->lock);
    mem_free(board);
}

struct log *board_log(struct board *board)
{
    return &board->log;
}

struct str board_node(const struct board *board)
{
    return str_from(board->node);
}

void board_set_clock_ahead(struct board *board, int64_t ahead_ms)
{
    atomic_store(&board->clock_ahead_ms, ahead_ms);
}
