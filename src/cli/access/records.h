/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * records.h - reads the audit log of a server page by page, in constant memory.
 *
 * Functions return an exit code, and have reported a failure.
 */
#include "cli/client.h"

struct records {
    struct client client;
    uint64_t after; /* the next record is the one after this; the caller may set it */
    /* The numbers that the server keeps, as of the last page. Both are 0 while it has none. */
    uint64_t first;
    uint64_t last;
    bool has_missed; /* records after `after` were removed before they were read */
    bool is_done;    /* set by a visitor that wants no more */
};

/* Asks for `first` and `last`, and sets `after` to just before the first record. */
int records_open(struct cli *cli, struct records *out);
void records_close(struct records *records);
/* `line` is the record's text as it is stored. Both live until the visitor returns, as does what
 * it takes from cli->arena. */
typedef int records_visitor(void *context, struct cli *cli, const struct json *record,
                            struct str line);
/* Visits the records after `after`, up to the newest one. Says on standard error when some are no
 * longer kept. */
int records_read(struct records *records, records_visitor *visit, void *context);
