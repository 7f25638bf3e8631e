/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * style.h - console.css and icon.svg, which the build puts into the program (style.c.in).
 */

extern const char *const style_lines[]; /* ends with NULL */
extern const char style_icon[];
