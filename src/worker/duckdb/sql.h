/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sql.h - writes names and texts into statements. Names and texts from users must only be added
 * with these functions.
 */
#include "base/buf.h"

/* 'it''s' */
void sql_text(struct buf *sql, struct str text);
/* "a ""name""" */
void sql_name(struct buf *sql, struct str name);
