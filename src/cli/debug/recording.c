/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recording.c - describes this process and its settings for the recorder.
 */
#include "cli/debug/recording.h"

#include "base/json.h"
#include "cli/command.h"
#include "cli/help.h"
#include "server/recorder/ring.h"

#include <sys/utsname.h>
#include <unistd.h>

enum { TEXT_MAX = 1024, VARIABLES_MAX = 128 };

static void write_text(struct json_writer *w, const struct secrets *secrets, struct str text)
{
    char clean[TEXT_MAX];
    text = redact(secrets, text, clean, sizeof(clean));
    jw_str(w, str_is_utf8(text) ? text : STR("[not UTF-8]"));
}

static void write_member(struct json_writer *w, const struct secrets *secrets, const char *key,
                         const char *text)
{
    jw_key(w, key);
    write_text(w, secrets, str_from(text));
}

static void write_settings(struct json_writer *w, const struct secrets *secrets,
                           const struct settings *settings)
{
    char value[SETTINGS_VALUE_MAX];
    char clean[TEXT_MAX];
    jw_put_array(w, "settings");
    for (size_t i = 0; flag_of_setting(i) != NULL; i++) {
        const char *name = flag_of_setting(i)->name;
        settings_value_text(settings, i, value);
        jw_object(w);
        write_member(w, NULL, "setting", name);
        jw_key(w, "value");
        write_text(
            w, NULL,
            redact_named(secrets, "", str_from(name), str_from(value), clean, sizeof(clean)));
        write_member(w, secrets, "origin", settings->origins[i]);
        jw_end(w);
    }
    jw_end(w);
}

/* Only the names: any value may be a secret. */
static void write_variables(struct json_writer *w)
{
    static const char *const prefixes[] = {"TARN_", "ETCD_", "OTEL_", "AWS_", "AZURE_", "GOOGLE_"};
    size_t count = 0;
    jw_put_array(w, "variables");
    for (char **variable = environ; *variable != NULL; variable++) {
        const struct str name = {*variable, u64_min(strcspn(*variable, "="), 64)};
        for (size_t i = 0; i < COUNTOF(prefixes); i++)
            if (str_starts(name, str_from(prefixes[i])) && count++ < VARIABLES_MAX)
                write_text(w, NULL, name);
    }
    jw_end(w);
}

static struct str describe(struct cli *cli, const struct secrets *secrets,
                           const struct settings *settings)
{
    struct utsname machine = {.nodename = ""};
    struct str boot_id = STR("");
    struct json_writer w;
    struct buf text;
    (void)uname(&machine);
    (void)is_ok(cli->env->ops->boot_id(cli->env, cli->arena, NULL, &boot_id));
    buf_init(&text, cli->arena, RECORD_PAYLOAD_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    write_member(&w, NULL, "name", settings->server.node_name);
    write_member(&w, NULL, "version", TARN_VERSION);
    write_member(&w, NULL, "commit", help_commit);
    write_member(&w, NULL, "host", machine.nodename);
    write_member(&w, NULL, "kernel", machine.release);
    write_member(&w, NULL, "machine", machine.machine);
    jw_key(&w, "boot-id");
    write_text(&w, NULL, boot_id);
    jw_put_i64(&w, "pid", getpid());
    jw_put_u64(&w, "started-ms", cli->env->ops->wall_ns(cli->env) / 1000000);
    write_variables(&w);
    write_settings(&w, secrets, settings);
    jw_end(&w);
    return text.failed == STATUS_OK ? buf_view(&text) : STR("{}");
}

struct log *recording_begin(struct cli *cli, struct settings *settings, struct log *log)
{
    struct diag diag = {.count = 0};
    struct server_config *server = &settings->server;
    struct secrets *secrets = ARENA_NEW(cli->arena, struct secrets);
    struct str path = arena_printf(cli->arena, "%s/" RING_FILE_NAME, server->data_dir);
    if (secrets == NULL || path.data == NULL)
        return log;
    secrets_from_environment(environ, secrets);
    const struct recorder_config config = {.env = cli->env,
                                           .path = path.data,
                                           .free_bytes_min = server->node.disk_reserve_bytes,
                                           .next = log,
                                           .secrets = secrets,
                                           .about = describe(cli, secrets, settings),
                                           .notes_signals = true};
    status opened = recorder_open(&config, &diag, &server->recorder);
    if (is_ok(opened))
        return recorder_log(server->recorder);
    LOG(log, WARN, "recorder.failed", "this node runs without its recorder",
        CSTR("why", diag_message(&diag, opened.code)));
    return log;
}
