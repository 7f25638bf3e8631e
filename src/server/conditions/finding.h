/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * finding.h - a condition as its readers get it, and lists of them: their order and their JSON.
 */
#include "base/condition.h"
#include "base/json.h"

enum { EVIDENCE_MAX = 4, FINDINGS_MAX = 1024 };
/* Texts may have control characters. */
struct finding {
    enum condition_kind kind;
    struct str node;    /* that has the fault, or has seen it */
    struct str subject; /* a table, store, queue, limit or members; may be empty */
    struct str summary;
    struct str evidence[EVIDENCE_MAX];
    size_t evidence_count;
    uint64_t since_ms;
    uint64_t until_ms;           /* 0: it lasts */
    uint64_t lasted_ms;          /* by the monotonic clock */
    bool is_early;               /* it has not settled yet */
    const struct finding *cause; /* another finding that may explain this one, or NULL */
};

/* Does nothing if the text could not be made, or there is enough evidence. */
void finding_add_evidence(struct finding *finding, struct str text);
/* With texts of its own. Without memory they are empty. */
struct finding finding_copy(const struct finding *finding, struct arena *arena);
static inline bool finding_is_notice(const struct finding *finding)
{
    return condition_facts(finding->kind)->severity == SEVERITY_NOTICE;
}

/* A list is a buffer of struct finding. */
static inline void findings_init(struct buf *findings, struct arena *arena)
{
    buf_init(findings, arena, FINDINGS_MAX * sizeof(struct finding));
}
/* Puts causes first and those that are over last, keeps one of equal findings, and sets `cause`. */
void findings_order(struct buf *findings);

/* Appends a JSON array for another node or a record: as many as fit into `bytes_max`. */
void findings_pack(const struct buf *findings, size_t bytes_max, struct buf *out);
/* Appends the findings of such an array, whatever it holds. They borrow from it. */
void findings_unpack(const struct json *array, struct buf *findings);
/* The object that users get. `first` is the first finding of its list. */
void finding_write(struct json_writer *w, const struct finding *finding,
                   const struct finding *first);
/* Its page below docs/. */
const char *finding_page(const struct finding *finding);
/* The advice of its kind, with its own names and ids in the commands. */
struct str finding_advice(const struct finding *finding, struct arena *arena);
