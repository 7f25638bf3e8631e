/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * passwords.h - hides the passwords that clients have stored in properties and parameters.
 */
#include "state/access/privileges.h"
#include "table/hive/binary.h"

/* A reader finds them in the table's metadata file anyway, and its engine may need them. Hive's
 * clients send a whole table back to alter it, which would store the asterisks. */
static inline bool passwords_are_shown(uint32_t privileges)
{
    return (privileges & (PRIVILEGE_READ | PRIVILEGE_ALTER)) != 0;
}

/* Replaces each byte of each password by '*'. Returns whether there was one. */
bool passwords_hide_in_json(char *text, size_t size);
/* The same in all maps inside a value of the Metastore's API, whose bytes lie in `whole`. */
void passwords_hide_in_thrift(struct buf *whole, struct hive_value container);
