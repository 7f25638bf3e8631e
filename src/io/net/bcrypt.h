/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bcrypt.h - checks passwords that another system has hashed with bcrypt.
 *
 * The system's libxcrypt does the work. It is loaded when it is needed: few nodes ever need it, and
 * its licence (LGPL) would bind a program that has it built in.
 */
#include "base/status.h"
#include "base/str.h"

enum { BCRYPT_SETTING_SIZE = 29, BCRYPT_DIGEST_SIZE = 31 };
enum { BCRYPT_COST_MAX = 14 }; /* about a second */

/* Splits "$2a$10$...", or the same with 2b or 2y, into the setting (cost and salt) and the digest.
 * False: it has another form, or a cost above the limit. */
bool bcrypt_split(struct str hash, struct str *out_setting, struct str *out_digest);
/* Slow on purpose: pool threads only. As in Go, only 72 bytes of a password count. INVALID: the
 * setting, or a zero byte in the password. UNSUPPORTED: the library is missing. NOMEM. */
status bcrypt_digest(struct str password, struct str setting, struct diag *diag,
                     char out[BCRYPT_DIGEST_SIZE]);
