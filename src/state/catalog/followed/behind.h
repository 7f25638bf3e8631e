/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * behind.h - a followed table that tarn could not bring up to date does not serve its rows.
 *
 * The property FOREIGN_BEHIND holds the reason. So the refusal is the same on every node and after
 * a restart, and an earlier moment is refused only if the table was behind then. The follower sets
 * the property when it gives up, and removes it with the commit that catches up.
 */
#include "base/json.h"
#include "table/foreign/properties.h"

/* `properties` are those of any table. ILLEGAL_ARGUMENT: it is followed, and behind. */
status followed_check_current(const struct json *properties, struct diag *diag);
