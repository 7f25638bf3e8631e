/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.c - the status table, and the function that records every failure.
 *
 * The table is indexed by the persisted number; a number that this build does not know (written by
 * a newer one) reads as INTERNAL instead of as success.
 */
#include "base/status.h"

#include "base/assertion.h"
#include "base/redact.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct status_row {
    const char *name;
    const char *text;
    const char *iceberg_type;
    enum status_class class_;
    int http;
};

static const struct status_row table[] = {
#define STATUS(label, number, class_name, http_code, type, message)                                \
    [number] = {#label, message, type, CLASS_##class_name, http_code},
#include "base/status.def"
#undef STATUS
};

static struct {
    atomic_flag is_taken;
    char text[ASSERTION_TEXT_MAX];
} first_failure = {.is_taken = ATOMIC_FLAG_INIT};

const char *assertion_failed(void)
{
    return first_failure.text;
}

_Noreturn void assert_fail(const char *expr, const char *file, int line)
{
    if (!atomic_flag_test_and_set(&first_failure.is_taken))
        (void)snprintf(first_failure.text, sizeof(first_failure.text),
                       "%s:%d: assertion failed: %s", file, line, expr);
    fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, expr);
    abort();
}

static const struct status_row *row_of(int32_t code)
{
    if (code < 0 || (size_t)code >= COUNTOF(table))
        return &table[STATUS_INTERNAL];
    return &table[code];
}

const char *status_text(int32_t code)
{
    return row_of(code)->text;
}

const char *status_name(int32_t code)
{
    return row_of(code)->name;
}

const char *status_iceberg_type(int32_t code)
{
    return row_of(code)->iceberg_type;
}

int status_http(int32_t code)
{
    return row_of(code)->http;
}

enum status_class status_class_of(int32_t code)
{
    return row_of(code)->class_;
}

void diag_reset(struct diag *diag)
{
    diag->count = 0;
}

const char *diag_message(const struct diag *diag, int32_t code)
{
    if (diag == NULL || diag->count == 0)
        return status_text(code);
    return diag->frames[0].text;
}

/* A message that was cut must still be UTF-8, since it goes into JSON: drops half a character. */
static void trim_cut(char *text, size_t size)
{
    size_t at = size;
    while (at > 0 && ((unsigned char)text[at - 1] & 0xc0) == 0x80)
        at--;
    unsigned char lead = at > 0 ? (unsigned char)text[at - 1] : 0;
    size_t wanted = lead < 0xc0 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (at > 0 && size - (at - 1) < wanted)
        text[at - 1] = '\0';
}

/* Messages go to clients, logs and audit records, and many of them quote a URL. */
static void redact_message(char text[DIAG_TEXT])
{
    char clean[DIAG_TEXT];
    if (!redact_may_have_url(str_from(text)))
        return;
    size_t size = redact_urls(str_from(text), clean, DIAG_TEXT - 1).size;
    memcpy(text, clean, size);
    text[size] = '\0';
    trim_cut(text, size);
}

status diag_fail(struct diag *diag, int32_t code, const char *file, int line, const char *format,
                 ...)
{
    ASSERT(code != STATUS_OK);
    if (diag != NULL && diag->count < DIAG_DEPTH) {
        va_list args;
        diag->frames[diag->count].file = file;
        diag->frames[diag->count].line = line;
        diag->frames[diag->count].code = code;
        va_start(args, format);
        int wanted = vsnprintf(diag->frames[diag->count].text, DIAG_TEXT, format, args);
        va_end(args);
        if (wanted >= DIAG_TEXT)
            trim_cut(diag->frames[diag->count].text, DIAG_TEXT - 1);
        redact_message(diag->frames[diag->count].text);
        diag->count++;
    }
    return (status){code};
}

void diag_no_memory(struct diag *diag, const char *file, int line)
{
    const char *slash = strrchr(file, '/');
    (void)is_ok(diag_fail(diag, STATUS_NOMEM, file, line,
                          "out of memory: this work has used up its memory budget, or the process "
                          "has reached its limit (at %s:%d)",
                          slash != NULL ? slash + 1 : file, line));
}
