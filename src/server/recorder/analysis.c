/* SPDX-License-Identifier: Apache-2.0 */
/*
 * analysis.c - examines each node by itself, then puts the nodes' views together.
 *
 * A stopped node is judged by its last sample. Its view of the cluster counts only if no running
 * node is in the bundle, because it may be old.
 */
#include "server/recorder/analysis.h"

#include <stdlib.h>

enum { FINDINGS_MAX = 1024, RUNS_MAX = 1000, RECENT_MS = 600000, SETTLE_S = 3 };

/* What one node says of its cluster in its last sample. */
struct view {
    const struct history *history; /* NULL: it has no samples */
    bool has_majority;
};

struct work {
    const struct bundle *bundle;
    const struct signs_options *options;
    struct arena *arena;
    struct diag *diag;
    struct buf findings;
    struct view views[BUNDLE_NODES_MAX];
};

#define SAY(...) arena_printf(work->arena, __VA_ARGS__)

static struct finding *finding_at(const struct work *work, size_t at)
{
    return &BUF_ITEMS(work->findings, struct finding)[at];
}

static size_t finding_count(const struct work *work)
{
    return BUF_COUNT(work->findings, struct finding);
}

static void add(struct work *work, const struct finding *finding)
{
    if (finding->summary.data != NULL)
        buf_append(&work->findings, finding, sizeof(*finding));
}

static bool mentions(struct str text, const char *words)
{
    return text.size > 0 && memmem(text.data, text.size, words, strlen(words)) != NULL;
}

/* --- how runs ended --- */

static uint64_t end_ms(struct records run)
{
    return u64_max(run.items[run.count - 1].unix_ns / 1000000, 1);
}

static const struct json *last_json(struct work *work, struct records run, enum record_kind kind)
{
    return record_json(records_last(run, kind), work->arena);
}

/* A process that was killed while it stopped was asked to end anyway. */
static bool has_crashed(struct work *work, struct records run)
{
    return !str_starts(member_text(last_json(work, run, RECORD_END), "how"), STR("stop"));
}

static void quote_last_error(struct work *work, struct records run, struct finding *finding)
{
    for (size_t i = run.count; i-- > 0;) {
        if (run.items[i].kind != RECORD_EVENT ||
            !mentions(run.items[i].payload, ",\"sev\":\"ERROR\""))
            continue;
        const struct json *event = record_json(&run.items[i], work->arena);
        struct str why = member_text(event, json_get(event, "why") != NULL ? "why" : "msg");
        finding_add_evidence(finding, SAY("its last error was %.*s: %.*s",
                                          STR_ARG(member_text(event, "event")), STR_ARG(why)));
        return;
    }
}

/* `next`: the run after it; may be empty. */
static struct finding describe_end(struct work *work, struct str name, struct records run,
                                   struct records next)
{
    const struct json *end = last_json(work, run, RECORD_END);
    struct str boot = member_text(last_json(work, run, RECORD_ABOUT), "boot-id");
    struct str next_boot = member_text(last_json(work, next, RECORD_ABOUT), "boot-id");
    struct str signal = member_text(end, "signal");
    struct finding finding = {
        .fault = FAULT_CRASH, .node = name, .subject = signal, .since_ms = end_ms(run)};
    if (signal.size > 0) {
        finding.summary = SAY("%.*s crashed with %.*s", STR_ARG(name), STR_ARG(signal));
    } else if (end != NULL) {
        finding.summary = SAY("%.*s ended with an error", STR_ARG(name));
    } else if (boot.size > 0 && next_boot.size > 0 && !str_eq(boot, next_boot)) {
        finding.summary =
            SAY("%.*s ended without a stop, and its machine was restarted", STR_ARG(name));
        finding_add_evidence(&finding, STR("the next run has another boot id"));
    } else {
        finding.summary = SAY("%.*s was killed", STR_ARG(name));
        finding_add_evidence(&finding, STR("its records end without a stop: SIGKILL, the kernel's "
                                           "killer for lack of memory, or a power cut"));
    }
    if (member_text(end, "why").size > 0)
        finding_add_evidence(&finding, member_text(end, "why"));
    if (member_text(end, "stack").size > 0)
        finding_add_evidence(&finding, SAY("stack, for addr2line -fe tarn: %.*s",
                                           STR_ARG(member_text(end, "stack"))));
    quote_last_error(work, run, &finding);
    return finding;
}

/* Only what lasted when the run ended is kept: it may be the cause of that end. */
static status examine_crashed_run(struct work *work, struct str name, struct records run,
                                  struct finding *crash)
{
    struct history *history;
    struct buf then;
    buf_init(&then, work->arena, FINDINGS_MAX * sizeof(struct finding));
    TRY(history_read(run, signs_want, work->arena, work->diag, &history));
    signs_find(history, name, work->options, &then);
    for (size_t i = 0; i < BUF_COUNT(then, struct finding); i++) {
        const struct finding *finding = &BUF_ITEMS(then, struct finding)[i];
        if (finding->until_ms == 0 &&
            (fault_facts(FAULT_RESTART)->causes & 1U << finding->fault) != 0)
            finding_add_evidence(crash, SAY("at that time %.*s: %.*s", STR_ARG(finding->summary),
                                            STR_ARG(finding->evidence[0])));
    }
    return OK;
}

/* Tells the newest crash before the last run, and counts the others. */
static status examine_earlier_runs(struct work *work, struct str name, struct records rest,
                                   struct records next)
{
    struct finding finding = {.fault = FAULT_RESTART};
    struct records run;
    unsigned crashes = 0;
    for (size_t i = 0; i < RUNS_MAX && records_take_run(&rest, &run); i++, next = run) {
        if (!has_crashed(work, run) || crashes++ > 0)
            continue;
        finding = describe_end(work, name, run, next);
        TRY(examine_crashed_run(work, name, run, &finding));
        finding.fault = FAULT_RESTART;
        finding.summary = SAY("%.*s; it was started again", STR_ARG(finding.summary));
        if (finding.since_ms + RECENT_MS < work->bundle->taken_ms)
            finding.until_ms = finding.since_ms;
    }
    if (crashes > 1)
        finding_add_evidence(&finding, SAY("%u recorded runs ended without a stop", crashes));
    add(work, &finding);
    return OK;
}

/* --- one node --- */

/* A client refuses a node whose certificate has expired, so only the refusal is in the bundle. */
static void examine_refusal(struct work *work, const struct bundle_node *node)
{
    struct finding finding = {.fault = FAULT_CERTIFICATE,
                              .node = node->name,
                              .subject = STR("api"),
                              .since_ms = work->bundle->taken_ms};
    if (!mentions(node->problem, "certificate problem: certificate has expired") &&
        !mentions(node->problem, "verify result: certificate has expired")) /* a newer libcurl */
        return;
    finding.summary = SAY("the certificate of %.*s has expired", STR_ARG(node->name));
    finding_add_evidence(&finding, node->problem);
    add(work, &finding);
}

static status examine(struct work *work, size_t at)
{
    const struct bundle_node *node = &work->bundle->nodes[at];
    struct records rest = node->records;
    struct records run;
    struct history *history;
    examine_refusal(work, node);
    if (!records_take_run(&rest, &run))
        return OK;
    TRY(history_read(run, signs_want, work->arena, work->diag, &history));
    signs_find(history, node->name, work->options, &work->findings);
    if (node->state == BUNDLE_STOPPED && has_crashed(work, run)) {
        struct finding crash = describe_end(work, node->name, run, (struct records){NULL, 0});
        add(work, &crash);
    }
    if (history->count > 0) {
        const struct series *tolerance =
            history_find(history, "tarn_raft_failure_tolerance", STR(""));
        const struct series *leader = history_find(history, "tarn_raft_leader_known", STR(""));
        work->views[at] =
            (struct view){history, history_value(tolerance, history->count - 1) >= 0 &&
                                       history_value(leader, history->count - 1) >= 1};
    }
    return examine_earlier_runs(work, node->name, rest, run);
}

/* --- all nodes --- */

static const struct json *member_in(struct work *work, const struct record *status_record,
                                    struct str id)
{
    struct json_iter members =
        json_iter(json_get(record_json(status_record, work->arena), "members"));
    const struct json *member;
    while (json_next(&members, NULL, &member))
        if (str_eq(member_text(member, "node-id"), id))
            return member;
    return NULL;
}

/* The first of the last statuses in which the member is not connected. */
static const struct record *absent_since(struct work *work, struct records run, struct str id)
{
    const struct record *since = NULL;
    for (size_t i = run.count, looked = 0; i-- > 0 && looked < 100;) {
        if (run.items[i].kind != RECORD_STATUS)
            continue;
        const struct json *member = member_in(work, &run.items[i], id);
        if (member == NULL || member_flag(member, "connected"))
            break;
        since = &run.items[i];
        looked++;
    }
    return since;
}

static void find_absent_members(struct work *work, size_t at)
{
    const struct records run = work->views[at].history->run;
    const struct json *members = json_get(last_json(work, run, RECORD_STATUS), "members");
    for (size_t i = 0; i < json_size(members) && i < BUNDLE_NODES_MAX; i++) {
        const struct json *member = json_at(members, i);
        const struct record *since = absent_since(work, run, member_text(member, "node-id"));
        struct finding finding = {.fault = FAULT_MEMBER_DOWN, .node = member_text(member, "name")};
        if (since == NULL ||
            (run.items[run.count - 1].age_ns - since->age_ns) / 1000000000 < SETTLE_S)
            continue;
        finding.since_ms = since->unix_ns / 1000000;
        finding.summary =
            SAY("the member %.*s is missing; the others have a majority", STR_ARG(finding.node));
        finding_add_evidence(
            &finding, SAY("%.*s has no connection to it", STR_ARG(work->bundle->nodes[at].name)));
        add(work, &finding);
    }
}

static const struct bundle_node *node_named(const struct bundle *bundle, struct str name)
{
    for (size_t i = 0; i < bundle->count; i++)
        if (bundle->nodes[i].name.data == name.data)
            return &bundle->nodes[i];
    return NULL;
}

/* A node without a majority is only cut off if a running node has one. */
static void judge_quorum(struct work *work)
{
    const struct bundle *bundle = work->bundle;
    size_t witness = SIZE_MAX;
    bool any_runs = false;
    for (size_t i = 0; i < bundle->count; i++) {
        if (bundle->nodes[i].state != BUNDLE_RUNNING || work->views[i].history == NULL)
            continue;
        any_runs = true;
        witness = work->views[i].has_majority ? i : witness;
    }
    for (size_t i = 0; i < finding_count(work); i++) {
        struct finding *finding = finding_at(work, i);
        const struct bundle_node *node = node_named(bundle, finding->node);
        if (finding->fault != FAULT_QUORUM || finding->until_ms != 0 || node == NULL)
            continue;
        if (any_runs && node->state != BUNDLE_RUNNING) {
            finding->until_ms = end_ms(node->records);
        } else if (witness != SIZE_MAX) {
            finding->fault = FAULT_CUT_OFF;
            finding->subject = STR("");
            finding->summary = SAY("%.*s is cut off from the majority", STR_ARG(finding->node));
        }
    }
    if (witness != SIZE_MAX)
        find_absent_members(work, witness);
}

static int compare(const void *left, const void *right)
{
    const struct finding *a = left;
    const struct finding *b = right;
    if ((a->until_ms == 0) != (b->until_ms == 0))
        return a->until_ms == 0 ? -1 : 1;
    if (a->fault != b->fault)
        return a->fault < b->fault ? -1 : 1;
    if (a->since_ms != b->since_ms)
        return a->since_ms < b->since_ms ? -1 : 1;
    return str_eq(a->node, b->node) ? str_cmp(a->subject, b->subject) : str_cmp(a->node, b->node);
}

static bool is_of_a_node(enum fault fault)
{
    return fault != FAULT_QUORUM && fault != FAULT_THROTTLING && fault != FAULT_STORE_FAILS &&
           fault != FAULT_HOT_TABLE && fault != FAULT_STUCK_TASK && fault != FAULT_NO_WORKER &&
           fault != FAULT_PIPELINE;
}

/* Several nodes may see the same fault of the cluster, of a store or of a table. */
static bool is_same(const struct finding *a, const struct finding *b)
{
    return a->fault == b->fault && (a->until_ms == 0) == (b->until_ms == 0) &&
           (!is_of_a_node(a->fault) || str_eq(a->node, b->node)) &&
           (a->fault == FAULT_QUORUM || str_eq(a->subject, b->subject));
}

static bool explains(const struct finding *cause, const struct finding *symptom)
{
    return cause->until_ms == 0 && symptom->until_ms == 0 &&
           (fault_facts(symptom->fault)->causes & 1U << cause->fault) != 0 &&
           (!is_of_a_node(symptom->fault) || str_eq(cause->node, symptom->node));
}

static void put_in_order(struct work *work, struct analysis *out)
{
    if (finding_count(work) == 0)
        return;
    struct finding *all = finding_at(work, 0);
    qsort(all, finding_count(work), sizeof(*all), compare);
    for (size_t i = 0; i < finding_count(work); i++) {
        struct finding finding = all[i];
        bool is_told = false;
        for (size_t k = out->count; k-- > 0;) {
            is_told |= is_same(&all[k], &finding);
            finding.cause = explains(&all[k], &finding) ? &all[k] : finding.cause;
        }
        if (is_told)
            continue;
        all[out->count++] = finding;
        out->lasting += finding.until_ms == 0 ? 1 : 0;
    }
    out->findings = all;
}

status analysis_make(const struct bundle *bundle, const struct signs_options *options,
                     struct arena *arena, struct diag *diag, struct analysis *out)
{
    struct work work = {.bundle = bundle, .options = options, .arena = arena, .diag = diag};
    *out = (struct analysis){.count = 0};
    buf_init(&work.findings, arena, FINDINGS_MAX * sizeof(struct finding));
    for (size_t i = 0; i < bundle->count; i++) {
        const struct bundle_node *node = &bundle->nodes[i];
        TRY(examine(&work, i));
        if (work.views[i].history != NULL)
            out->examined++;
        else
            out->gaps[i] =
                node->problem.size > 0 ? node->problem : STR("its last run has recorded no sample");
    }
    judge_quorum(&work);
    if (work.findings.failed == STATUS_NOMEM)
        return buf_finish(&work.findings, "the findings", diag);
    put_in_order(&work, out);
    return OK;
}
