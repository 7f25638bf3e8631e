/* SPDX-License-Identifier: Apache-2.0 */
/*
 * finding.c - the table of faults.def.
 */
#include "server/recorder/finding.h"

const struct fault_facts *fault_facts(enum fault fault)
{
    static const struct fault_facts facts[] = {
#define FAULT(id, name, page, causes, advice) {name, page, causes, advice},
#include "server/recorder/faults.def"
#undef FAULT
    };
    return &facts[fault];
}

void finding_add_evidence(struct finding *finding, struct str text)
{
    if (text.data != NULL && finding->evidence_count < EVIDENCE_MAX)
        finding->evidence[finding->evidence_count++] = text;
}
