/* SPDX-License-Identifier: Apache-2.0 */
/*
 * analysis.c - examines each node by itself, then puts the nodes' views together.
 *
 * A stopped node is judged by its last sample. Its view of the cluster counts only if no running
 * node is in the bundle, because it may be old.
 */
#include "server/recorder/analysis.h"

#include "server/recorder/record_json.h"

enum { RUNS_MAX = 1000, RECENT_MS = 600000 };

struct work {
    const struct bundle *bundle;
    const struct history_options *options;
    struct arena *arena;
    struct diag *diag;
    struct buf findings;
    bool has_witness; /* a running node has a majority */
    bool any_runs;
};

#define SAY(...) arena_printf(work->arena, __VA_ARGS__)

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
        .kind = CONDITION_CRASH, .node = name, .subject = signal, .since_ms = end_ms(run)};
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
    struct buf then;
    findings_init(&then, work->arena);
    TRY(history_read(run, name, work->options, work->diag, &then));
    for (size_t i = 0; i < BUF_COUNT(then, struct finding); i++) {
        const struct finding *finding = &BUF_ITEMS(then, struct finding)[i];
        if (finding->until_ms == 0 &&
            (condition_facts(CONDITION_RESTART)->causes >> finding->kind & 1) != 0)
            finding_add_evidence(crash, SAY("at that time %.*s: %.*s", STR_ARG(finding->summary),
                                            STR_ARG(finding->evidence[0])));
    }
    return OK;
}

/* Tells the newest crash before the last run, and counts the others. */
static status examine_earlier_runs(struct work *work, struct str name, struct records rest,
                                   struct records next)
{
    struct finding finding = {.kind = CONDITION_RESTART};
    struct records run;
    unsigned crashes = 0;
    for (size_t i = 0; i < RUNS_MAX && records_take_run(&rest, &run); i++, next = run) {
        if (!has_crashed(work, run) || crashes++ > 0)
            continue;
        finding = describe_end(work, name, run, next);
        TRY(examine_crashed_run(work, name, run, &finding));
        finding.kind = CONDITION_RESTART;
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
    struct finding finding = {.kind = CONDITION_CERTIFICATE,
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

static bool has_samples(struct records run)
{
    return records_last(run, RECORD_SAMPLE) != NULL;
}

/* Of several nodes that miss a member, the last one tells since when. A bundle's findings must stay
 * the same in all releases. */
static bool replaces_witness(struct work *work, const struct finding *finding)
{
    for (size_t i = 0; i < BUF_COUNT(work->findings, struct finding); i++) {
        struct finding *other = &BUF_ITEMS(work->findings, struct finding)[i];
        if (finding->kind == CONDITION_MEMBER_DOWN && other->kind == finding->kind &&
            finding->until_ms == 0 && other->until_ms == 0 && str_eq(other->node, finding->node)) {
            *other = *finding;
            return true;
        }
    }
    return false;
}

static status take_conditions(struct work *work, const struct bundle_node *node, struct records run)
{
    bool runs = node->state == BUNDLE_RUNNING && has_samples(run);
    bool has_majority = true;
    struct buf own;
    findings_init(&own, work->arena);
    TRY(history_read(run, node->name, work->options, work->diag, &own));
    for (size_t i = 0; i < BUF_COUNT(own, struct finding); i++) {
        const struct finding *finding = &BUF_ITEMS(own, struct finding)[i];
        has_majority &= finding->kind != CONDITION_QUORUM || finding->until_ms != 0;
        if (!finding->is_early && (runs || finding->kind != CONDITION_MEMBER_DOWN) &&
            !replaces_witness(work, finding))
            add(work, finding);
    }
    work->any_runs |= runs;
    work->has_witness |= runs && has_majority;
    return OK;
}

static status examine(struct work *work, const struct bundle_node *node, bool *out_has_samples)
{
    struct records rest = node->records;
    struct records run;
    examine_refusal(work, node);
    if (!records_take_run(&rest, &run))
        return OK;
    *out_has_samples = has_samples(run);
    TRY(take_conditions(work, node, run));
    if (node->state == BUNDLE_STOPPED && has_crashed(work, run)) {
        struct finding crash = describe_end(work, node->name, run, (struct records){NULL, 0});
        add(work, &crash);
    }
    return examine_earlier_runs(work, node->name, rest, run);
}

/* --- all nodes --- */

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
    for (size_t i = 0; i < BUF_COUNT(work->findings, struct finding); i++) {
        struct finding *finding = &BUF_ITEMS(work->findings, struct finding)[i];
        const struct bundle_node *node = node_named(work->bundle, finding->node);
        if (finding->kind != CONDITION_QUORUM || finding->until_ms != 0 || node == NULL)
            continue;
        if (work->any_runs && node->state != BUNDLE_RUNNING) {
            finding->until_ms = end_ms(node->records);
        } else if (work->has_witness) {
            finding->kind = CONDITION_CUT_OFF;
            finding->subject = STR("");
            finding->summary = SAY("%.*s is cut off from the majority", STR_ARG(finding->node));
        }
    }
}

status analysis_make(const struct bundle *bundle, const struct history_options *options,
                     struct arena *arena, struct diag *diag, struct analysis *out)
{
    struct work work = {.bundle = bundle, .options = options, .arena = arena, .diag = diag};
    *out = (struct analysis){.count = 0};
    findings_init(&work.findings, arena);
    for (size_t i = 0; i < bundle->count; i++) {
        const struct bundle_node *node = &bundle->nodes[i];
        bool is_examined = false;
        TRY(examine(&work, node, &is_examined));
        if (is_examined)
            out->examined++;
        else
            out->gaps[i] =
                node->problem.size > 0 ? node->problem : STR("its last run has recorded no sample");
    }
    judge_quorum(&work);
    if (work.findings.failed == STATUS_NOMEM)
        return buf_finish(&work.findings, "the findings", diag);
    findings_order(&work.findings);
    out->findings = BUF_ITEMS(work.findings, struct finding);
    out->count = BUF_COUNT(work.findings, struct finding);
    for (size_t i = 0; i < out->count && out->findings[i].until_ms == 0; i++)
        *(finding_is_notice(&out->findings[i]) ? &out->notices : &out->lasting) += 1;
    return OK;
}
