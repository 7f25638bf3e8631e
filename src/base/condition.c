/* SPDX-License-Identifier: Apache-2.0 */
/*
 * condition.c - the table of conditions.def, and the way to a node's list.
 */
#include "base/condition.h"

#include <stdarg.h>
#include <stdio.h>

enum { EVIDENCE_BYTES_MAX = 2048 };

const struct condition_facts *condition_facts(enum condition_kind kind)
{
    static const struct condition_facts facts[] = {
/* Only a string literal can follow "", so a kind without a page does not compile. */
#define CONDITION(id, name, severity, scope, settle_s, page, ...)                                  \
    {name, SEVERITY_##severity, SCOPE_##scope, settle_s, "" page, __VA_ARGS__},
#include "base/conditions.def"
#undef CONDITION
    };
    return &facts[kind];
}

bool condition_named(struct str name, enum condition_kind *out)
{
    for (int kind = 0; kind < CONDITION_KINDS; kind++) {
        if (str_is(name, condition_facts((enum condition_kind)kind)->name)) {
            *out = (enum condition_kind)kind;
            return true;
        }
    }
    return false;
}

const char *condition_severity_name(enum condition_severity severity)
{
    static const char *const names[] = {"critical", "warning", "notice"};
    return names[severity];
}

static void tell(struct log *log, const struct condition_note *note)
{
    if (log != NULL && log->note != NULL)
        log->note(log, note);
}

void condition_raise(struct log *log, struct condition_note note, const char *evidence, ...)
{
    char text[EVIDENCE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, evidence);
    (void)vsnprintf(text, sizeof(text), evidence, arguments);
    va_end(arguments);
    note.change = CONDITION_RAISE;
    note.evidence = str_from(text);
    tell(log, &note);
}

void condition_clear(struct log *log, enum condition_kind kind, struct str subject)
{
    tell(log,
         &(struct condition_note){.change = CONDITION_CLEAR, .kind = kind, .subject = subject});
}

void condition_sweep(struct log *log, enum condition_kind kind)
{
    tell(log, &(struct condition_note){.change = CONDITION_SWEEP, .kind = kind});
}
