/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rebase.h - repeats appends that lost a race against another commit, if the table allows it
 * (state/catalog/table/append_race.h): a new manifest list is written, and the commit is evaluated
 * again.
 *
 * Life of such a call: refused (core thread) -> waits for the earlier appends of its table -> reads
 * and writes manifest lists (pool thread) -> evaluated again -> ... -> answered.
 */
#include "server/api/rest/call.h"

struct rebases;
/* `api` must stay valid until rebases_close. */
status rebases_open(struct api *api, struct diag *diag, struct rebases **out);
/* To be called when every call has been answered. NULL is fine. */
void rebases_close(struct rebases *rebases);

/* Gets an evaluated write with its result. True: the call is tried again, and the caller does not
 * have it any more. Core thread; quick. */
bool rebase_takes(struct api_call *call);
