/* SPDX-License-Identifier: Apache-2.0 */
/*
 * finding.c - copies, sorts and serializes findings, the form in which conditions are reported.
 */
#include "server/conditions/finding.h"

#include "base/timefmt.h"

#include <stdlib.h>

enum { TEXT_BYTES_MAX = 1024, PACKED_BYTES_MAX = 8 << 10 /* of one finding, with its escapes */ };
static const uint64_t TIME_MS_MAX = UINT64_C(10000000000000);

void finding_add_evidence(struct finding *finding, struct str text)
{
    if (text.data != NULL && finding->evidence_count < EVIDENCE_MAX)
        finding->evidence[finding->evidence_count++] = text;
}

static struct str copied(struct str text, struct arena *arena)
{
    struct str copy = text.size == 0 ? (struct str){NULL, 0} : arena_copy(arena, text);
    return copy.data == NULL ? STR("") : copy;
}

struct finding finding_copy(const struct finding *finding, struct arena *arena)
{
    struct finding copy = *finding;
    copy.node = copied(finding->node, arena);
    copy.subject = copied(finding->subject, arena);
    copy.summary = copied(finding->summary, arena);
    for (size_t i = 0; i < finding->evidence_count; i++)
        copy.evidence[i] = copied(finding->evidence[i], arena);
    return copy;
}

/* --- the order --- */

static int compare(const void *left, const void *right)
{
    const struct finding *a = left;
    const struct finding *b = right;
    if ((a->until_ms == 0) != (b->until_ms == 0))
        return a->until_ms == 0 ? -1 : 1;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->since_ms != b->since_ms)
        return a->since_ms < b->since_ms ? -1 : 1;
    return str_eq(a->node, b->node) ? str_cmp(a->subject, b->subject) : str_cmp(a->node, b->node);
}

/* The `node` of a missing member is that member. */
static bool is_of_a_node(enum condition_kind kind)
{
    return condition_facts(kind)->scope == SCOPE_NODE || kind == CONDITION_MEMBER_DOWN;
}

static bool is_same(const struct finding *a, const struct finding *b)
{
    return a->kind == b->kind && (a->until_ms == 0) == (b->until_ms == 0) &&
           (!is_of_a_node(a->kind) || str_eq(a->node, b->node)) &&
           (condition_facts(a->kind)->scope == SCOPE_SINGLE || str_eq(a->subject, b->subject));
}

enum { NOTICED_LATER_MS = 15000 }; /* a cause may take longer to show than its symptom */

static bool explains(const struct finding *cause, const struct finding *symptom)
{
    return cause->until_ms == 0 && symptom->until_ms == 0 &&
           cause->since_ms <= symptom->since_ms + NOTICED_LATER_MS &&
           (condition_facts(symptom->kind)->causes >> cause->kind & 1) != 0 &&
           (!is_of_a_node(symptom->kind) || !is_of_a_node(cause->kind) ||
            str_eq(cause->node, symptom->node));
}

void findings_order(struct buf *findings)
{
    struct finding *all = BUF_ITEMS(*findings, struct finding);
    size_t count = BUF_COUNT(*findings, struct finding);
    size_t kept = 0;
    if (count == 0)
        return;
    qsort(all, count, sizeof(*all), compare);
    for (size_t i = 0; i < count; i++) {
        struct finding finding = all[i];
        bool is_told = false;
        finding.cause = NULL;
        for (size_t k = kept; k-- > 0;) {
            is_told |= is_same(&all[k], &finding);
            finding.cause = explains(&all[k], &finding) ? &all[k] : finding.cause;
        }
        if (!is_told)
            all[kept++] = finding;
    }
    findings->size = kept * sizeof(*all);
}

/* --- JSON --- */

static struct str as_utf8(struct str text)
{
    return str_is_utf8(text) ? text : STR("[not UTF-8]");
}

static void write_text(struct json_writer *w, const char *key, struct str text)
{
    jw_put_str(w, key, as_utf8(text));
}

static void write_texts(struct json_writer *w, const struct finding *finding)
{
    write_text(w, "fault", str_from(condition_facts(finding->kind)->name));
    write_text(w, "node", finding->node);
    write_text(w, "subject", finding->subject);
    write_text(w, "summary", finding->summary);
    jw_put_array(w, "evidence");
    for (size_t i = 0; i < finding->evidence_count; i++)
        jw_str(w, as_utf8(finding->evidence[i]));
    jw_end(w);
}

void findings_pack(const struct buf *findings, size_t bytes_max, struct buf *out)
{
    struct json_writer w;
    size_t end = out->size + bytes_max;
    json_writer_init(&w, out);
    jw_array(&w);
    for (size_t i = 0;
         i < BUF_COUNT(*findings, struct finding) && out->size + PACKED_BYTES_MAX < end; i++) {
        const struct finding *finding = &BUF_ITEMS(*findings, struct finding)[i];
        jw_object(&w);
        write_texts(&w, finding);
        jw_put_u64(&w, "since-ms", finding->since_ms);
        jw_put_u64(&w, "lasted-ms", finding->lasted_ms);
        jw_put_bool(&w, "early", finding->is_early);
        jw_end(&w);
    }
    jw_end(&w);
}

static struct str text_of(const struct json *value)
{
    struct str text = STR("");
    (void)json_as_str(value, &text);
    return str_cut(text, TEXT_BYTES_MAX);
}

void findings_unpack(const struct json *array, struct buf *findings)
{
    const struct json *item;
    for (struct json_iter iter = json_iter(array); json_next(&iter, NULL, &item);) {
        const struct json *line;
        struct finding finding = {.kind = CONDITION_WARNING, /* for kinds of a later release */
                                  .node = text_of(json_get(item, "node")),
                                  .subject = text_of(json_get(item, "subject")),
                                  .summary = text_of(json_get(item, "summary"))};
        (void)condition_named(text_of(json_get(item, "fault")), &finding.kind);
        (void)json_as_u64(json_get(item, "since-ms"), &finding.since_ms);
        (void)json_as_u64(json_get(item, "lasted-ms"), &finding.lasted_ms);
        (void)json_as_bool(json_get(item, "early"), &finding.is_early);
        struct json_iter lines = json_iter(json_get(item, "evidence"));
        while (json_next(&lines, NULL, &line))
            finding_add_evidence(&finding, text_of(line));
        buf_append(findings, &finding, sizeof(finding));
    }
}

/* A bundle may have any number as a time. */
static void write_time(struct json_writer *w, const char *key, uint64_t ms)
{
    enum { SECONDS_END = 19 };
    char text[TIMEFMT_SIZE];
    timefmt_iso_ms(u64_min(ms, TIME_MS_MAX), text);
    text[SECONDS_END] = 'Z';
    write_text(w, key, (struct str){text, SECONDS_END + 1});
}

const char *finding_page(const struct finding *finding)
{
    return condition_facts(finding->kind)->page;
}

/* Other names would need quotes in a shell, so their placeholder stays. */
static bool is_plain_word(struct str word)
{
    for (size_t i = 0; i < word.size; i++)
        if (!char_is_alphanumeric(word.data[i]) &&
            (i == 0 || str_find(STR("._-"), word.data[i]) < 0))
            return false;
    return word.size > 0;
}

/* What the placeholder at the start of `text` stands for; empty: there is none, or it is
 * unknown. */
static struct str value_of(const struct finding *finding, struct str text, struct arena *arena)
{
    struct str name = finding->subject, first = STR(""), id = STR("");
    if (str_starts(text, STR(" ID`")) && finding->evidence_count > 0) {
        struct str rest = finding->evidence[0];
        bool has_id =
            str_split(&rest, ' ', &first) && str_is(first, "task") && str_split(&rest, ' ', &id);
        return has_id && is_plain_word(id) ? id : STR("");
    }
    if (!str_starts(text, STR(" NAME`")))
        return STR("");
    if (condition_facts(finding->kind)->scope != SCOPE_WAREHOUSE)
        return is_plain_word(name) ? name : STR("");
    return str_split(&name, '/', &first) && is_plain_word(first) && is_plain_word(name)
               ? arena_printf(arena, "%.*s --warehouse %.*s", STR_ARG(name), STR_ARG(first))
               : STR("");
}

struct str finding_advice(const struct finding *finding, struct arena *arena)
{
    struct str advice = str_from(condition_facts(finding->kind)->advice);
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    for (struct str rest = advice; rest.size > 0;) {
        struct str value = value_of(finding, rest, arena);
        buf_byte(&text, rest.data[0]);
        buf_str(&text, value);
        rest = str_from_pos(rest, value.size > 0 ? (size_t)str_find(rest, '`') : 1);
    }
    return text.failed == STATUS_OK ? buf_view(&text) : advice;
}

void finding_write(struct json_writer *w, const struct finding *finding,
                   const struct finding *first)
{
    const struct condition_facts *facts = condition_facts(finding->kind);
    jw_object(w);
    write_texts(w, finding);
    write_text(w, "severity", str_from(condition_severity_name(facts->severity)));
    write_time(w, "since", finding->since_ms);
    if (finding->until_ms != 0)
        write_time(w, "until", finding->until_ms);
    if (finding->cause != NULL)
        jw_put_i64(w, "symptom-of", finding->cause - first);
    write_text(w, "advice", finding_advice(finding, w->buf->arena));
    write_text(w, "page", arena_printf(w->buf->arena, "docs/%s", finding_page(finding)));
    jw_end(w);
}
