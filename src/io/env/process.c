/* SPDX-License-Identifier: Apache-2.0 */
/*
 * process.c - runs a program below a keeper process.
 *
 *     caller ── keeper ── program ── its children       (the last two: one process group)
 *
 * K1  The keeper gets SIGTERM from the kernel when the thread that started the keeper ends, and
 *     from the caller when the program must stop. In both cases the keeper sends SIGTERM to the
 *     group, and SIGKILL after END_S.
 * K2  The program is reaped last. So its process id stays in use until its group has been killed,
 *     and no signal can reach an unrelated process. Orphans below the keeper become its children,
 *     and the keeper reaps them.
 * K3  A keeper is a new process image, not a fork of the caller: a fork would keep the old state of
 *     all the caller's memory for as long as the program runs.
 * K4  A keeper with inherited descriptors also kills the processes that have left the group, and
 *     ends after them. So its descriptors outlive them, even if they have closed their own.
 */
#include "io/env/process.h"

#include "base/buf.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { END_S = 5, LOOK_MS = 50, LAST_READS = 64, NUMBER_MAX = 16 };
enum { CODE_SIGNAL = 128, CODE_NOT_STARTED = 127 };

/* --- the keeper --- */

static void take_signals(sigset_t *out)
{
    (void)sigemptyset(out);
    (void)sigaddset(out, SIGTERM);
    (void)sigaddset(out, SIGCHLD);
    (void)sigaddset(out, SIGALRM);
    (void)sigprocmask(SIG_SETMASK, out, NULL);
}

static _Noreturn void become(const char *program)
{
    char *const arguments[] = {(char *)(uintptr_t)program, NULL};
    sigset_t none;
    (void)sigemptyset(&none);
    (void)setpgid(0, 0);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* in case the keeper is killed */
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)execv(program, arguments);
    (void)dprintf(STDERR_FILENO, "%s cannot be started: %s\n", program, strerrordesc_np(errno));
    _exit(CODE_NOT_STARTED);
}

/* Reaps orphans. Returns whether the program has ended; the program itself is not reaped here. */
static bool has_ended(pid_t program)
{
    siginfo_t info = {.si_pid = 0};
    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0) {
        if (info.si_pid == program)
            return true;
        (void)waitpid(info.si_pid, NULL, 0);
        info.si_pid = 0;
    }
    return false;
}

/* The group is killed before the program is reaped, so its id cannot have been reused (K2). */
static int reap_group(pid_t program)
{
    int code = CODE_SIGNAL;
    int how = 0;
    pid_t gone;
    (void)kill(-program, SIGKILL);
    while ((gone = waitpid(-program, &how, 0)) > 0)
        if (gone == program)
            code = WIFEXITED(how) ? WEXITSTATUS(how) : CODE_SIGNAL + WTERMSIG(how);
    return code;
}

/* "12 (a name) S 7 …": the parent is the second word after the name. */
static bool is_child(const char *pid)
{
    char text[128];
    uint64_t parent = 0;
    struct str word;
    (void)snprintf(text, sizeof text, "/proc/%.20s/stat", pid);
    int file = open(text, O_RDONLY | O_CLOEXEC);
    ssize_t size = file < 0 ? 0 : read(file, text, sizeof text);
    if (file >= 0)
        (void)close(file);
    struct str rest = {text, (size_t)i64_max(size, 0)};
    rest = str_from_pos(rest, u64_min((size_t)(str_rfind(rest, ')') + 4), rest.size));
    return str_split(&rest, ' ', &word) && str_to_u64(word, &parent) &&
           parent == (uint64_t)getpid();
}

/* K4. The children of a killed process become the keeper's, so this goes on until there is none. */
static void reap_strays(void)
{
    for (bool has_killed = true; has_killed;) {
        DIR *all = opendir("/proc");
        has_killed = false;
        for (struct dirent *entry; all != NULL && (entry = readdir(all)) != NULL;) {
            uint64_t pid = 0;
            if (str_to_u64(str_from(entry->d_name), &pid) && is_child(entry->d_name) &&
                kill((pid_t)pid, SIGKILL) == 0)
                has_killed |= waitpid((pid_t)pid, NULL, 0) > 0;
        }
        if (all != NULL)
            (void)closedir(all);
    }
}

int process_keep(const char *parent, const char *program)
{
    uint64_t parent_pid = 0;
    sigset_t signals;
    bool ends_strays = parent[0] == '+';
    take_signals(&signals);
    if (!str_to_u64(str_from(parent + ends_strays), &parent_pid) ||
        prctl(PR_SET_PDEATHSIG, SIGTERM) != 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
        (uint64_t)getppid() != parent_pid)
        return CODE_NOT_STARTED;
    pid_t child = fork();
    if (child == 0)
        become(program);
    if (child < 0)
        return CODE_NOT_STARTED;
    (void)setpgid(child, child); /* the child does it too: either may run first */
    while (!has_ended(child)) {
        int number = sigwaitinfo(&signals, NULL);
        /* The group gets END_S seconds to stop before it is killed (K1). */
        if (number == SIGTERM) {
            (void)kill(-child, SIGTERM);
            (void)alarm(END_S);
        }
        if (number == SIGALRM)
            (void)kill(-child, SIGKILL);
    }
    int code = reap_group(child);
    if (ends_strays)
        reap_strays();
    return code;
}

/* --- the program's output --- */

/* The end of a stream: `data` holds up to twice `max` bytes, of which the last `max` are used. */
struct tail {
    char *data;
    size_t size;
    size_t max;
    int fd; /* -1: the stream has ended */
};

/* Returns the number of bytes read; 0: the stream has ended; -1: there are no data yet. */
static ssize_t tail_read(struct tail *tail)
{
    if (tail->size == 2 * tail->max) {
        memmove(tail->data, tail->data + tail->max, tail->max);
        tail->size = tail->max;
    }
    ssize_t got =
        tail->fd < 0 ? 0 : read(tail->fd, tail->data + tail->size, 2 * tail->max - tail->size);
    if (got > 0)
        tail->size += (size_t)got;
    if (got == 0 && tail->fd >= 0) {
        (void)close(tail->fd);
        tail->fd = -1;
    }
    return got;
}

static struct str tail_view(const struct tail *tail)
{
    size_t size = (size_t)u64_min(tail->size, tail->max);
    return (struct str){tail->data + tail->size - size, size};
}

/* --- the caller --- */

enum { INPUT, OUTPUT, ERRORS, STREAMS };
struct run {
    const struct process_order *order;
    pid_t keeper;
    int given[STREAMS]; /* the keeper's ends of the streams, closed here once it has started */
    struct tail tails[STREAMS];
};

static status open_streams(struct run *run, struct arena *arena, struct diag *diag)
{
    struct str input = run->order->input;
    run->given[INPUT] = memfd_create("input", MFD_CLOEXEC);
    if (run->given[INPUT] < 0 ||
        pwrite(run->given[INPUT], input.data, input.size, 0) != (ssize_t)input.size)
        return FAIL(diag, IO, "could not write a program's input: %s", strerrordesc_np(errno));
    for (int i = OUTPUT; i < STREAMS; i++) {
        int ends[2];
        struct tail *tail = &run->tails[i];
        tail->max = run->order->tail_bytes;
        tail->data = arena_alloc(arena, 2 * tail->max);
        if (tail->data == NULL)
            return NO_MEMORY(diag);
        if (pipe2(ends, O_CLOEXEC) != 0)
            return FAIL(diag, IO, "could not start a program: %s", strerrordesc_np(errno));
        tail->fd = ends[0];
        run->given[i] = ends[1];
        (void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
    }
    return OK;
}

static void close_given(struct run *run)
{
    for (int i = 0; i < STREAMS; i++) {
        if (run->given[i] >= 0)
            (void)close(run->given[i]);
        run->given[i] = -1;
    }
}

/* The environment of this process, with the order's variables added or replaced. NULL: no
 * memory. */
static const char **environment_of(const struct process_order *order, struct arena *arena)
{
    size_t own = 0;
    size_t more = 0;
    size_t count = 0;
    while (environ[own] != NULL)
        own++;
    while (order->environment[more] != NULL)
        more++;
    const char **out = ARENA_ARRAY(arena, const char *, own + more + 1);
    for (size_t i = 0; out != NULL && i < own; i++) {
        bool is_new = false;
        for (size_t k = 0; k < more; k++) {
            struct str given = str_from(order->environment[k]);
            size_t name_size = (size_t)str_find(given, '=') + 1;
            is_new = is_new || str_starts(str_from(environ[i]), str_slice(given, 0, name_size));
        }
        if (!is_new)
            out[count++] = environ[i];
    }
    for (size_t k = 0; out != NULL && k <= more; k++)
        out[count++] = order->environment[k];
    return out;
}

static void close_others(posix_spawn_file_actions_t *actions, const int *kept, size_t kept_count)
{
    DIR *open_files = opendir("/proc/self/fd");
    struct dirent *entry = NULL;
    while (open_files != NULL && (entry = readdir(open_files)) != NULL) {
        uint64_t fd = 0;
        size_t at = 0;
        if (!str_to_u64(str_from(entry->d_name), &fd) || fd <= STDERR_FILENO)
            continue;
        while (at < kept_count && kept[at] != (int)fd)
            at++;
        if (at < kept_count) /* this clears O_CLOEXEC */
            (void)posix_spawn_file_actions_adddup2(actions, (int)fd, (int)fd);
        else
            (void)posix_spawn_file_actions_addclose(actions, (int)fd);
    }
    if (open_files != NULL)
        (void)closedir(open_files);
}

void process_close_others(posix_spawn_file_actions_t *actions)
{
    close_others(actions, NULL, 0);
}

static status start(struct run *run, struct arena *arena, struct diag *diag)
{
    char parent[NUMBER_MAX];
    posix_spawn_file_actions_t actions;
    const char **environment = environment_of(run->order, arena);
    (void)snprintf(parent, sizeof parent, "%s%d", run->order->inherited_count > 0 ? "+" : "",
                   (int)getpid());
    const char *const arguments[] = {"tarn", PROCESS_KEEP, parent, run->order->program, NULL};
    if (environment == NULL)
        return NO_MEMORY(diag);
    (void)posix_spawn_file_actions_init(&actions);
    for (int i = 0; i < STREAMS; i++)
        (void)posix_spawn_file_actions_adddup2(&actions, run->given[i], i);
    close_others(&actions, run->order->inherited, run->order->inherited_count);
    posix_spawnattr_t attributes;
    sigset_t defaults;
    (void)sigemptyset(&defaults);
    (void)sigaddset(&defaults, SIGPIPE);
    (void)sigaddset(&defaults, SIGHUP);
    (void)sigaddset(&defaults, SIGCHLD); /* if ignored, the keeper could not wait for the program */
    (void)posix_spawnattr_init(&attributes);
    (void)posix_spawnattr_setsigdefault(&attributes, &defaults);
    /* A process group of its own: Ctrl-C then reaches only the caller, which may want to wait for
     * the end of the program. */
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
    int error =
        posix_spawn(&run->keeper, "/proc/self/exe", &actions, &attributes,
                    (char *const *)(uintptr_t)arguments, (char *const *)(uintptr_t)environment);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    if (error != 0)
        return FAIL(diag, IO, "could not start a program: %s", strerrordesc_np(error));
    return OK;
}

/* Reads once and passes the data on. Returns whether there may be more data. */
static bool take(struct run *run, int stream)
{
    const struct process_order *order = run->order;
    const struct tail *tail = &run->tails[stream];
    ssize_t got = tail_read(&run->tails[stream]);
    if (got > 0 && order->on_output != NULL)
        order->on_output(order->context, stream == ERRORS,
                         (struct str){tail->data + tail->size - got, (size_t)got});
    return got > 0 || (got < 0 && errno == EINTR);
}

/* Reads the program's output until the keeper has ended. */
static status follow(struct run *run, struct diag *diag, int *out_code)
{
    status wanted = OK;
    pid_t gone;
    int how = 0;
    while ((gone = waitpid(run->keeper, &how, WNOHANG)) == 0) {
        struct pollfd streams[] = {{.fd = run->tails[OUTPUT].fd, .events = POLLIN},
                                   {.fd = run->tails[ERRORS].fd, .events = POLLIN}};
        if (poll(streams, COUNTOF(streams), LOOK_MS) > 0) {
            (void)take(run, OUTPUT);
            (void)take(run, ERRORS);
        }
        if (!is_ok(wanted))
            continue;
        wanted = run->order->check(run->order->context, diag);
        if (!is_ok(wanted))
            (void)kill(run->keeper, SIGTERM);
    }
    for (int i = OUTPUT; i < STREAMS; i++)
        for (int reads = 0; reads < LAST_READS && take(run, i); reads++)
            continue;
    if (is_ok(wanted) && gone < 0)
        return FAIL(diag, IO, "could not learn how a program ended: %s", strerrordesc_np(errno));
    *out_code = WIFEXITED(how) ? WEXITSTATUS(how) : CODE_SIGNAL + WTERMSIG(how);
    return wanted;
}

status process_run(const struct process_order *order, struct arena *arena, struct diag *diag,
                   struct process_end *out)
{
    struct run run = {.order = order, .given = {-1, -1, -1}};
    int code = 0;
    for (int i = 0; i < STREAMS; i++)
        run.tails[i].fd = -1;
    status result = open_streams(&run, arena, diag);
    if (is_ok(result))
        result = start(&run, arena, diag);
    close_given(&run);
    if (is_ok(result))
        result = follow(&run, diag, &code);
    for (int i = OUTPUT; i < STREAMS; i++)
        if (run.tails[i].fd >= 0)
            (void)close(run.tails[i].fd);
    if (is_ok(result))
        *out = (struct process_end){code, tail_view(&run.tails[OUTPUT]),
                                    tail_view(&run.tails[ERRORS])};
    return result;
}
