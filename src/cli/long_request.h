/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * long_request.h - shows the progress of the work for which a request waits, such as an import.
 */
#include "cli/client.h"

struct long_request;
/* From now on a thread prints a line on the error stream every few seconds. `table` is NULL for all
 * imports of the caller. NULL: there will be no lines. */
struct long_request *long_request_begin(struct cli *cli, const struct remote *catalog,
                                        const struct name *table);
void long_request_end(struct long_request *self); /* accepts NULL */
