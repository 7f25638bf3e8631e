/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * condition.h - a part that cannot do its work raises a condition, and clears it when it can again.
 *
 * A part reaches its node's list (server/conditions/) through its log. Without a list, as in a
 * worker, these functions do nothing. A warning of the log needs none of them:
 * server/conditions/events.def says which condition it raises.
 */
#include "base/log.h"

/* `tarn doctor` gives it too. */
#define CERTIFICATE_ADVICE                                                                         \
    "create a new one in its place: tarn cert node --force; no restart is needed"

enum condition_kind {
#define CONDITION(id, ...) CONDITION_##id,
#include "base/conditions.def"
#undef CONDITION
    CONDITION_KINDS
};
_Static_assert(CONDITION_KINDS <= 64, "a set of kinds is one word");

/* A notice hinders nothing yet. */
enum condition_severity { SEVERITY_CRITICAL, SEVERITY_WARNING, SEVERITY_NOTICE };
const char *condition_severity_name(enum condition_severity severity);

/* Whom a condition concerns. Several nodes may raise the same one, except for SCOPE_NODE. */
enum condition_scope {
    SCOPE_NODE,
    SCOPE_CLUSTER,
    SCOPE_SINGLE,    /* the cluster has at most one, whose subject may change */
    SCOPE_WAREHOUSE, /* the subject is "warehouse" or "warehouse/name" */
    SCOPE_TABLE      /* the subject is "warehouse/namespace.table" */
};

struct condition_facts {
    const char *name;
    enum condition_severity severity;
    enum condition_scope scope;
    unsigned settle_s;
    const char *page; /* its runbook, below docs/; never NULL */
    uint64_t causes;  /* a bit for each kind that can cause this one */
    const char *summary;
    const char *advice;
};
const struct condition_facts *condition_facts(enum condition_kind kind);
bool condition_named(struct str name, enum condition_kind *out);

enum condition_change { CONDITION_RAISE, CONDITION_CLEAR, CONDITION_SWEEP };
/* Texts are borrowed. */
struct condition_note {
    enum condition_change change;
    enum condition_kind kind;
    struct str subject;
    struct str summary;  /* empty: that of the kind */
    struct str evidence; /* one fact in each line */
    uint64_t lasted_ms;  /* if the part knows; a much shorter time begins it anew */
    uint32_t lapse_s;    /* it ends unless it is raised again within this time; 0: it stays */
};

/* Any thread; `log` may be NULL. To raise a condition again changes its texts. */
TN_PRINTF(3, 4)
void condition_raise(struct log *log, struct condition_note note, const char *evidence, ...);
void condition_clear(struct log *log, enum condition_kind kind, struct str subject);
/* For a part that looks at all its subjects in rounds: clears the conditions of this kind that were
 * not raised since the last sweep. */
void condition_sweep(struct log *log, enum condition_kind kind);
