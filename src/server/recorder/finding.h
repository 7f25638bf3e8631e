/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * finding.h - a fault that the analysis has found, and what is known about each kind of fault.
 */
#include "base/buf.h"

/* `tarn doctor` gives it too. */
#define CERTIFICATE_ADVICE                                                                         \
    "make a new one in its place: tarn cert node --force; no restart is needed"

enum fault {
#define FAULT(id, ...) FAULT_##id,
#include "server/recorder/faults.def"
#undef FAULT
    FAULT_COUNT
};

struct fault_facts {
    const char *name;
    const char *page; /* below docs/ */
    unsigned causes;  /* a bit for each fault that can cause this one */
    const char *advice;
};
const struct fault_facts *fault_facts(enum fault fault);

enum { EVIDENCE_MAX = 4 };
/* All texts are UTF-8, and may have control characters. */
struct finding {
    enum fault fault;
    struct str node;    /* that has the fault, or has seen it */
    struct str subject; /* a table, store, queue, limit or members; may be empty */
    struct str summary;
    struct str evidence[EVIDENCE_MAX];
    size_t evidence_count;
    uint64_t since_ms;
    uint64_t until_ms;           /* 0: it lasts */
    const struct finding *cause; /* another finding that may explain this one, or NULL */
};

/* Does nothing if the text could not be made, or there is enough evidence. */
void finding_add_evidence(struct finding *finding, struct str text);
