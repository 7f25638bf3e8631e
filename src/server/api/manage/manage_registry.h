/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage_registry.h - keeps a password in the URL of a pipeline's schema registry secret. Both
 * functions do nothing for calls that are not about pipelines.
 */
#include "server/api/manage/manage_internal.h"

/* Replaces the body by one that has the user and the password of the URL in their own members, so
 * that the password is sealed. INVALID: the URL has a secret that cannot be moved. */
status manage__registry_split(struct manage_call *call);
/* Removes the password from the answer. Older programs have stored the URL as it was given. */
status manage__registry_redact(struct manage_call *call);
