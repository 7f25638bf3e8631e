/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_flags.h - etcd's flags, ETCD_ variables and configuration file, and tarn's settings for
 * them. Every failure is USAGE; frame 1 of the diag, if any, tells what to do.
 */
#include "cli/settings.h"

enum { ETCD_FLAGS_MAX = 160 };

struct etcd_flags {
    struct arena *arena;
    struct diag *diag;
    const char *values[ETCD_FLAGS_MAX]; /* by the rows of etcd_flags.def; NULL: not given */
    struct buf ignored;                 /* the names of what has no effect, for the log */
    bool makes_certificate;             /* set by etcd_settings_apply: --auto-tls is needed */
};

/* etcd_flags.c. `words` ends with NULL and is borrowed. A flag wins over its variable. */
status etcd_flags_read(struct arena *arena, char **words, struct diag *diag,
                       struct etcd_flags *out);
/* Refuses the flags that tarn cannot follow, and notes those that have no meaning. */
status etcd_flags_sort_out(struct etcd_flags *flags);
/* NULL: not given, or empty. */
const char *etcd_flag(const struct etcd_flags *flags, const char *name);
bool etcd_flag_is_on(const struct etcd_flags *flags, const char *name);
/* Notes that the flag has no effect, if it is given. */
void etcd_flag_ignore(struct etcd_flags *flags, const char *name);
void etcd_flags_print(FILE *out);

/* etcd_settings.c: applies the flags on top of `settings`. */
status etcd_settings_apply(struct etcd_flags *flags, struct settings *settings);
