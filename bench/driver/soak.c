/* SPDX-License-Identifier: Apache-2.0 */
/*
 * soak.c - tarn bench soak: so many append-commits a second for a long time, and what the
 * node's memory does meanwhile.
 *
 * Commit number k is due at begin + k / rate, whatever became of the earlier ones, and its latency
 * begins then: a slow server cannot slow down the clients that measure it. When all clients are
 * busy, commits wait, and are made up for later.
 *
 * A table is left after COMMITS_PER_TABLE commits. The newest `--tables` of those are kept; older
 * ones are dropped and their folders removed, so that an hour fits on a disk.
 */
#include "bench.h"
#include "cli/machine.h"
#include "proc.h"

#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    CLIENTS = 64,
    COMMITS_PER_TABLE = 25,
    ERRORS_MAX = 1000,
    LINE_S = 10,
    FREE_GIB_MIN = 15,
    PATH_SIZE = 1024
};
static const uint64_t second_ns = UINT64_C(1000000000);

enum client_state { CREATING, COMMITTING, DROPPING };

struct client {
    enum client_state state;
    struct bench_table table;
    struct bench_table dropped;
    bool has_table;
    int64_t snapshot_id; /* of the commit on its way */
    uint64_t due_ns;
};

struct memory {
    uint64_t own_bytes;    /* RssAnon */
    uint64_t mapped_bytes; /* RssFile: the state's pages, and the program */
};

struct soak {
    struct bench_work work;
    struct bench_target *target;
    uint64_t rate;
    uint64_t begin_ns;
    uint64_t end_ns;
    uint64_t begun;
    uint64_t done;
    uint64_t errors;
    struct str first_error;
    bool disk_is_full;
    struct bench_table *left; /* a ring of tables that wait to be dropped */
    uint64_t left_first;
    uint64_t left_count;
    uint64_t look_ns; /* when memory is looked at next */
    uint64_t line_ns;
    uint64_t line_done; /* commits at the last line */
    struct memory now;
    struct memory peak; /* each part's own */
    struct bench_samples latency_us;
    struct bench_samples line_latency_us;
    int remove_fd; /* paths of folders go to the thread that removes them */
    struct client clients[CLIENTS];
};

static uint64_t due_ns(const struct soak *soak)
{
    uint64_t seconds = soak->begun / soak->rate;
    return soak->begin_ns + seconds * second_ns + soak->begun % soak->rate * second_ns / soak->rate;
}

static bool is_over(const struct soak *soak, uint64_t now_ns)
{
    /* On a busy machine the creation of the first tables may take all the time of a short run. */
    return (now_ns >= soak->end_ns && soak->done > 0) || soak->errors >= ERRORS_MAX ||
           soak->disk_is_full;
}

static bool has_good_table(const struct client *client)
{
    return client->has_table && client->table.commits < COMMITS_PER_TABLE;
}

/* Only commits are paced; their table is there before they are due. */
static bool soak_is_due(struct bench_work *self, size_t index)
{
    struct soak *soak = CONTAINER_OF(self, struct soak, work);
    uint64_t now_ns = bench_now_ns(soak->target->bench);
    return is_over(soak, now_ns) || !has_good_table(&soak->clients[index]) ||
           now_ns >= due_ns(soak);
}

static void write_drop(struct soak *soak, struct client *client, struct buf *out)
{
    client->state = DROPPING;
    client->dropped = soak->left[soak->left_first];
    soak->left_first = (soak->left_first + 1) % (soak->target->bench->tables + CLIENTS);
    soak->left_count--;
    bench_request(out, "DELETE",
                  bench_table_path(soak->target, str_from(client->dropped.name), out->arena),
                  STR(""), STR(""));
}

static void write_create(struct soak *soak, struct client *client, struct buf *out)
{
    struct bench *bench = soak->target->bench;
    struct buf body;
    client->state = CREATING;
    (void)snprintf(client->table.name, sizeof client->table.name, "t%s_%" PRIu64, bench->run_id,
                   bench->tables_made++);
    buf_init(&body, out->arena, 1 << 16);
    bench_create_body(&body, client->table.name);
    bench_request(out, "POST", bench_tables_path(soak->target, out->arena), STR(""),
                  buf_view(&body));
}

static void write_commit(struct soak *soak, struct client *client, struct buf *out)
{
    struct bench *bench = soak->target->bench;
    struct buf body;
    client->state = COMMITTING;
    client->due_ns = due_ns(soak);
    client->snapshot_id = bench_snapshot_id(&bench->prng);
    soak->begun++;
    buf_init(&body, out->arena, 1 << 16);
    bench_commit_body(&body, &client->table, client->snapshot_id,
                      bench->env->ops->wall_ns(bench->env) / 1000000);
    bench_request(out, "POST",
                  bench_table_path(soak->target, str_from(client->table.name), out->arena), STR(""),
                  buf_view(&body));
}

static void leave_table(struct soak *soak, struct client *client)
{
    uint64_t size = soak->target->bench->tables + CLIENTS;
    ASSERT(soak->left_count < size);
    soak->left[(soak->left_first + soak->left_count++) % size] = client->table;
    client->has_table = false;
}

static bool soak_next(struct bench_work *self, size_t index, struct buf *out)
{
    struct soak *soak = CONTAINER_OF(self, struct soak, work);
    struct client *client = &soak->clients[index];
    if (is_over(soak, bench_now_ns(soak->target->bench)))
        return false;
    if (client->has_table && !has_good_table(client))
        leave_table(soak, client);
    if (client->has_table)
        write_commit(soak, client, out);
    else if (soak->left_count > soak->target->bench->tables)
        write_drop(soak, client, out);
    else
        write_create(soak, client, out);
    return true;
}

static void failed(struct soak *soak, struct client *client, const struct bench_answer *answer)
{
    struct str body = answer->body;
    client->has_table = false;
    if (soak->errors++ == 0)
        soak->first_error = bench_text(soak->target->bench, "HTTP %d %.*s", answer->status_code,
                                       (int)(body.size < 200 ? body.size : 200), body.data);
}

/* A disk may take milliseconds to remove a file. `context` is the pipe that names the folders. */
static void *remover_main(void *context)
{
    const int *fd = context;
    char path[PATH_SIZE];
    while (read(*fd, path, sizeof path) == (ssize_t)sizeof path)
        bench_remove_folder(path);
    return NULL;
}

/*
 * The node leaves the files of a table that is dropped without a purge to its owner. A folder that
 * does not fit into the pipe stays until the end.
 */
static void remove_files(struct soak *soak, const struct bench_table *table)
{
    const struct str scheme = STR("file://");
    struct str location = soak->target->location;
    char path[PATH_SIZE] = {0};
    if (soak->target->server->pid == 0 || !str_starts(location, scheme))
        return;
    location = str_from_pos(location, scheme.size);
    (void)snprintf(path, sizeof path, "%.*s/%s-%s", STR_ARG(location), table->name, table->uuid);
    (void)!write(soak->remove_fd, path, sizeof path);
}

static void committed(struct soak *soak, struct client *client, const struct bench_answer *answer)
{
    double latency_us = (double)(answer->done_ns - client->due_ns) / 1e3;
    client->table.parent = client->snapshot_id;
    client->table.sequence++;
    client->table.commits++;
    soak->done++;
    bench_samples_add(&soak->latency_us, latency_us);
    bench_samples_add(&soak->line_latency_us, latency_us);
}

/* --- what is watched --- */

static uint64_t free_bytes(const char *folder)
{
    struct statvfs facts;
    return statvfs(folder, &facts) == 0 ? facts.f_bavail * facts.f_frsize : UINT64_MAX;
}

static void look_at_memory(struct soak *soak)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%d/status", soak->target->server->pid);
    soak->now.own_bytes = bench_proc_bytes(path, "RssAnon");
    soak->now.mapped_bytes = bench_proc_bytes(path, "RssFile");
    soak->peak.own_bytes = u64_max(soak->peak.own_bytes, soak->now.own_bytes);
    soak->peak.mapped_bytes = u64_max(soak->peak.mapped_bytes, soak->now.mapped_bytes);
}

static void print_line(struct soak *soak, uint64_t now_ns)
{
    struct bench *bench = soak->target->bench;
    uint64_t free_now = free_bytes(bench->folder);
    double seconds = (double)(now_ns - soak->line_ns) / 1e9 + LINE_S;
    fprintf(bench->cli->err,
            "%5" PRIu64 " s: %.0f commits/s, p50 %.1f ms, p99 %.1f ms, memory %.1f MiB own and "
            "%.1f MiB mapped, %" PRIu64 " tables, %.1f GiB free\n",
            (now_ns - soak->begin_ns) / second_ns, (double)(soak->done - soak->line_done) / seconds,
            bench_samples_rank(&soak->line_latency_us, 0.5) / 1e3,
            bench_samples_rank(&soak->line_latency_us, 0.99) / 1e3,
            (double)soak->now.own_bytes / 1048576, (double)soak->now.mapped_bytes / 1048576,
            soak->left_count, (double)free_now / (double)(1 << 30));
    fflush(bench->cli->err);
    bench_samples_clear(&soak->line_latency_us);
    soak->line_done = soak->done;
    soak->line_ns = now_ns + LINE_S * second_ns;
    soak->disk_is_full = free_now < (uint64_t)FREE_GIB_MIN << 30;
}

static void soak_done(struct bench_work *self, size_t index, const struct bench_answer *answer)
{
    struct soak *soak = CONTAINER_OF(self, struct soak, work);
    struct client *client = &soak->clients[index];
    bool good = answer->status_code / 100 == 2;
    if (good && client->state == COMMITTING) {
        committed(soak, client, answer);
    } else if (good && client->state == DROPPING) {
        remove_files(soak, &client->dropped);
    } else if (good && bench_read_table(answer->body, &client->table)) {
        client->table.commits = 0;
        client->has_table = true;
    } else {
        failed(soak, client, answer);
    }
    if (answer->done_ns >= soak->look_ns) {
        look_at_memory(soak);
        soak->look_ns = answer->done_ns + second_ns;
    }
    if (answer->done_ns >= soak->line_ns)
        print_line(soak, answer->done_ns);
}

/* --- the run --- */

static void record_memory(struct soak *soak, struct str name)
{
    struct bench *bench = soak->target->bench;
    char path[64];
    if (soak->target->server->pid == 0)
        return;
    look_at_memory(soak);
    (void)snprintf(path, sizeof path, "/proc/%d/status", soak->target->server->pid);
    bench_record(bench, name, "own_end", (double)soak->now.own_bytes / 1048576, "MiB");
    bench_record(bench, name, "own_peak", (double)soak->peak.own_bytes / 1048576, "MiB");
    bench_record(bench, name, "mapped_end", (double)soak->now.mapped_bytes / 1048576, "MiB");
    bench_record(bench, name, "mapped_peak", (double)soak->peak.mapped_bytes / 1048576, "MiB");
    bench_record(bench, name, "resident_peak", (double)bench_proc_bytes(path, "VmHWM") / 1048576,
                 "MiB");
}

static void record(struct soak *soak)
{
    struct bench *bench = soak->target->bench;
    struct str name = bench_text(bench, "%" PRIu64 " commits a second", soak->rate);
    double seconds = (double)(bench_now_ns(bench) - soak->begin_ns) / 1e9;
    bench_record(bench, name, "seconds", seconds, "s");
    bench_record(bench, name, "commits_per_second", (double)soak->done / seconds, "1/s");
    bench_record(bench, name, "latency_p50", bench_samples_rank(&soak->latency_us, 0.5), "us");
    bench_record(bench, name, "latency_p99", bench_samples_rank(&soak->latency_us, 0.99), "us");
    bench_record(bench, name, "errors", (double)soak->errors, "1");
    record_memory(soak, name);
}

static status run_clients(struct soak *soak, struct diag *diag)
{
    int ends[2];
    pthread_t remover;
    status result = OK;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return FAIL(diag, IO, "could not open a pipe: %s", machine_errno_text());
    (void)fcntl(ends[1], F_SETFL, O_NONBLOCK);
    soak->remove_fd = ends[1];
    bool started = pthread_create(&remover, NULL, remover_main, &ends[0]) == 0;
    if (started)
        result = bench_http_run(soak->target->http, &soak->work, CLIENTS,
                                soak->target->bench->deadline_ns, diag);
    else
        result = FAIL(diag, NOMEM, "could not start a thread");
    record(soak);
    (void)close(ends[1]);
    if (started)
        (void)pthread_join(remover, NULL);
    (void)close(ends[0]);
    return result;
}

static status measure(struct soak *soak, struct diag *diag)
{
    struct bench *bench = soak->target->bench;
    soak->work = (struct bench_work){.next = soak_next, .done = soak_done, .is_due = soak_is_due};
    soak->begin_ns = bench_now_ns(bench);
    soak->end_ns = soak->begin_ns + (uint64_t)(bench->seconds * 1e9);
    soak->look_ns = soak->begin_ns;
    soak->line_ns = soak->begin_ns + LINE_S * second_ns;
    bench->deadline_ns = soak->end_ns + 60 * second_ns;
    status ran = run_clients(soak, diag);
    if (is_ok(ran) && soak->disk_is_full)
        return FAIL(diag, IO, "less than %d GiB are free in %s", FREE_GIB_MIN, bench->folder);
    if (is_ok(ran) && (soak->errors >= ERRORS_MAX || soak->done == 0))
        return FAIL(diag, INVALID, "%" PRIu64 " requests failed, the first: %.*s", soak->errors,
                    STR_ARG(soak->first_error));
    return ran;
}

static status soak_server(struct bench *bench, struct bench_server *server, uint64_t rate,
                          struct diag *diag)
{
    struct bench_target target;
    struct soak *soak = ARENA_NEW(bench->arena, struct soak);
    struct bench_table *left =
        ARENA_ARRAY(bench->arena, struct bench_table, bench->tables + CLIENTS);
    const char *warehouse = args_get(bench->cli->args, "warehouse");
    if (soak == NULL || left == NULL)
        return FAIL(diag, NOMEM, "no memory for %" PRIu64 " tables", bench->tables);
    TRY(bench_target_open(bench, server, server->pid == 0 ? warehouse : "async", CLIENTS, diag,
                          &target));
    *soak = (struct soak){.target = &target, .rate = rate, .left = left};
    status result = measure(soak, diag);
    bench_samples_deinit(&soak->latency_us);
    bench_samples_deinit(&soak->line_latency_us);
    bench_target_close(&target);
    return result;
}

int bench_soak(struct bench *bench)
{
    struct bench_server server;
    struct diag diag = {.count = 0};
    uint64_t rate = 3000;
    status result = args_u64(bench->cli->args, "rate", &diag, &rate);
    if (is_ok(result) && (rate == 0 || rate > 1000000))
        result = FAIL(&diag, USAGE, "--rate is 1 to 1000000");
    if (is_ok(result))
        result = bench_open_server(bench, &diag, &server);
    if (!is_ok(result))
        return bench_failed(bench, result, &diag);
    result = soak_server(bench, &server, rate, &diag);
    bench_stop(bench, &server);
    return is_ok(result) ? CLI_OK : bench_failed(bench, result, &diag);
}
