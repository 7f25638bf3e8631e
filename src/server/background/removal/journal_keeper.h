/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * journal_keeper.h - a thread of the leader that trims the journals of all warehouses once a day.
 */
#include "server/background/removal/ownership.h"

struct journal_keeper;
/* Both arguments must stay valid until journal_keeper_close. */
status journal_keeper_open(const struct ownership_config *config, struct ownership *ownership,
                           struct diag *diag, struct journal_keeper **out);
void journal_keeper_close(struct journal_keeper *keeper); /* may be NULL */
