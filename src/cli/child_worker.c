/* SPDX-License-Identifier: Apache-2.0 */
/*
 * child_worker.c - runs `tarn worker` as a child process of `tarn serve`.
 *
 * The child inherits only the standard descriptors, since a lock on a file is held as long as any
 * process has its descriptor. It has the same name each time, so its new session ends the previous
 * one at once.
 *
 * The child needs no certificates. It gets a token in its environment, which other users cannot
 * read. It does not check the server's certificate, which need not name a local address: its parent
 * owns the port for as long as the child lives.
 */
#include "cli/child_worker.h"

#include "io/env/process.h"
#include "io/net/http/http_client.h"
#include "state/jobs/jobs.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TEXT_MAX = 4200, END_MS = 3000, LOOK_MS = 20 };
static const uint64_t second_ns = UINT64_C(1000000000);
#define TOKEN_VARIABLE "TARN_PARENT_TOKEN"

/* A stream is stalled during the pause before the next start. */
static const struct {
    const char *name, *queue, *parallel, *memory;
    uint64_t pause_s;
} kinds[CHILD_QUEUES] = {[CHILD_TABLES] = {"serve", "tables", "2", "2GiB", 10},
                         [CHILD_STREAMS] = {"serve-streams", JOBS_STREAMS_QUEUE, "8", "4GiB", 2}};

struct child_worker child_worker(const struct cli *cli, const struct settings *settings,
                                 const struct server *server, struct log *log,
                                 enum child_queue queue)
{
    const struct server_config *config = &settings->server;
    bool is_single = config->node_name == NULL && config->peers == NULL;
    return (struct child_worker){.queue = queue,
                                 .settings = settings,
                                 .server = server,
                                 .log = log,
                                 .env = cli->env,
                                 .is_off = settings->worker == SETTINGS_OFF || !is_single};
}

/* The URI at which this machine reaches the server. "Any address" cannot be connected to. */
static void write_uri(const struct child_worker *worker, char out[TEXT_MAX])
{
    const char *host = worker->settings->listen.host;
    if (strcmp(host, "0.0.0.0") == 0)
        host = "127.0.0.1";
    if (strcmp(host, "::") == 0)
        host = "::1";
    (void)snprintf(out, TEXT_MAX, strchr(host, ':') != NULL ? "%s://[%s]:%u" : "%s://%s:%u",
                   server_scheme(&worker->settings->server), host,
                   (unsigned)server_port(worker->server));
}

/* Returns 0 or an errno. */
static int spawn(const char *const *arguments, const char *token, pid_t *out_pid)
{
    char variable[TEXT_MAX];
    posix_spawn_file_actions_t actions;
    size_t count = 0;
    while (environ[count] != NULL)
        count++;
    char **environment = mem_alloc((count + 2) * sizeof(*environment));
    if (environment == NULL)
        return ENOMEM;
    (void)snprintf(variable, sizeof variable, TOKEN_VARIABLE "=%s", token);
    environment[0] = variable;
    memcpy(environment + 1, environ, (count + 1) * sizeof(*environment));
    (void)posix_spawn_file_actions_init(&actions);
    process_close_others(&actions);
    int error = posix_spawn(out_pid, "/proc/self/exe", &actions, NULL,
                            (char *const *)(uintptr_t)arguments, environment);
    (void)posix_spawn_file_actions_destroy(&actions);
    mem_free(environment);
    return error;
}

void child_worker_use_parent(struct remote_options *options)
{
    const char *token = getenv(TOKEN_VARIABLE);
    if (token == NULL)
        return;
    options->token = token;
    options->tokens = NULL;
    options->tls = (struct transport_tls){.is_unverified = true};
}

static void start(struct child_worker *worker)
{
    char uri[TEXT_MAX];
    char scratch[TEXT_MAX];
    char parent[32];
    pid_t pid = 0;
    write_uri(worker, uri);
    (void)snprintf(scratch, sizeof scratch, "%s/scratch", worker->settings->server.data_dir);
    (void)snprintf(parent, sizeof parent, "%d", (int)getpid());
    const char *const arguments[] = {"tarn",       "worker",
                                     "--uri",      uri,
                                     "--name",     kinds[worker->queue].name,
                                     "--queue",    kinds[worker->queue].queue,
                                     "--parallel", kinds[worker->queue].parallel,
                                     "--memory",   kinds[worker->queue].memory,
                                     "--scratch",  scratch,
                                     "--parent",   parent,
                                     "--idle",     "60s",
                                     NULL};
    int error = spawn(arguments, server_worker_token(worker->server), &pid);
    worker->started_ns = worker->env->ops->monotonic_ns(worker->env);
    worker->not_before_ns = worker->started_ns + kinds[worker->queue].pause_s * second_ns;
    worker->pid = error == 0 ? pid : 0;
    if (error == 0)
        LOG(worker->log, INFO, "worker.started", "a worker starts for the tasks that wait",
            U64("pid", (uint64_t)pid), CSTR("queue", kinds[worker->queue].queue));
    else
        LOG(worker->log, WARN, "worker.start.failed", "could not start a worker",
            CSTR("why", strerrordesc_np(error)));
}

/* Whether the worker has ended. */
static bool reap(struct child_worker *worker)
{
    int how = 0;
    if (waitpid(worker->pid, &how, WNOHANG) == 0)
        return false;
    bool is_well = WIFEXITED(how) && WEXITSTATUS(how) == 0;
    if (is_well)
        worker->not_before_ns = 0;
    else
        LOG(worker->log, WARN, "worker.ended", "the worker has ended by itself",
            U64("pid", (uint64_t)worker->pid), I64("status", how));
    worker->pid = 0;
    return true;
}

void child_worker_tend(struct child_worker *worker)
{
    if (worker->is_off || (worker->pid != 0 && !reap(worker)))
        return;
    if (worker->env->ops->monotonic_ns(worker->env) >= worker->not_before_ns &&
        server_lacks_worker(worker->server, str_from(kinds[worker->queue].queue),
                            str_from(kinds[worker->queue].name)))
        start(worker);
}

void child_worker_end(struct child_worker *worker)
{
    if (worker->pid == 0)
        return;
    (void)kill(worker->pid, SIGTERM);
    for (int waited_ms = 0; !reap(worker); waited_ms += LOOK_MS) {
        if (waited_ms == END_MS)
            (void)kill(worker->pid, SIGKILL);
        http_client_pause(LOOK_MS);
    }
}
