/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * record_json.h - the payloads of records as JSON.
 */
#include "base/json.h"
#include "server/recorder/record.h"

/* NULL without a record, or if it is no JSON. */
const struct json *record_json(const struct record *record, struct arena *arena);
bool record_is_event(const struct record *record, const char *name);
/* A member of an object; "" if it is no text. */
struct str member_text(const struct json *object, const char *key);
