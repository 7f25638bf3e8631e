/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * settings.h - the settings of `tarn serve`, from four sources: flags over the environment over a
 * YAML file over defaults. Every value remembers where it comes from.
 */
#include "cli/cli.h"
#include "server/api/server.h"

enum {
    SETTINGS_MAX = 96,
    SETTINGS_NAME_MAX = 64,
    SETTINGS_VALUE_MAX = 4096,
    SETTINGS_HOST_MAX = 128
};

enum settings_log_format { LOG_FORMAT_AUTO, LOG_FORMAT_JSON, LOG_FORMAT_TEXT };

enum settings_switch { SETTINGS_AUTO, SETTINGS_OFF };

struct settings_address {
    char host[SETTINGS_HOST_MAX]; /* without brackets */
    uint16_t port;
};

struct settings {
    struct server_config server; /* for server_open; complete after settings_load */
    struct settings_address listen;
    struct settings_address admin;
    struct settings_address hive; /* without a host: off */
    enum settings_switch worker;
    enum settings_switch maintenance;
    enum log_level log_level;
    enum settings_log_format log_format;
    const char *file; /* the YAML file that was read; NULL: none */
    const char
        *origins[SETTINGS_MAX]; /* "default", "flag --x", "environment TARN_X", "file.yaml:3" */
};

/*
 * Reads all sources. Texts live in the cli's arena. USAGE: an impossible value, an unknown key
 * (with its line), a file that cannot be read; frame 1 of diag tells what to do.
 */
status settings_load(struct cli *cli, struct diag *diag, struct settings *out);

/* `index` is a row of settings.def; flag_of_setting (command.h) gives its flag. */
void settings_environment_name(size_t index, char out[SETTINGS_NAME_MAX]);
/* The value as it would be written in a flag; "" when there is none. */
void settings_value_text(const struct settings *settings, size_t index,
                         char out[SETTINGS_VALUE_MAX]);
void settings_defaults(struct settings *out);
void settings_default_text(size_t index, char out[SETTINGS_VALUE_MAX]);

/* Sets one value from its text. `origin` must outlive the settings. */
status settings_apply(struct settings *settings, struct arena *arena, size_t index,
                      const char *text, const char *origin, struct diag *diag);
/* The row of a key, or -1. */
int settings_find(struct str key);
/* Applies a YAML file (settings_yaml.c). `skip[i]`: a stronger source has set row i. */
status settings_read_yaml(struct settings *settings, struct arena *arena, const char *path,
                          const bool *skip, struct diag *diag);
/* Calls `visit` for each TARN_ variable of the environment that belongs to no setting. */
void settings_unknown_environment(void (*visit)(void *context, const char *name), void *context);

/* "64MiB", "512K", "100"; false: no size. */
bool settings_bytes(const char *text, uint64_t *out);
/* "0.0.0.0:80", "[::1]:80". */
bool settings_address(const char *text, struct settings_address *out);
/* "500ms", "30s", "5m", "2h", "7d" into milliseconds; false: none of these. */
bool settings_duration_ms(const char *text, uint64_t *out);
