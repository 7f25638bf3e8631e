/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reference.c - tarn bench reference: side by side with the Iceberg project's own REST
 * server.
 *
 * Same driver, same requests, same disk. The servers take turns in each round, and a ratio is the
 * median of the rounds' own. The reference server keeps its
 * catalog in a SQLite file with synchronous=FULL and is warmed for WARM_SECONDS before anything
 * counts; tarn needs no warming and gets none. The reference server writes metadata.json before it
 * answers, as tarn does with publish=sync: that is what the named ratios compare.
 */
#include "bench.h"

#include <inttypes.h>

enum { WARM_SECONDS = 40, LOADED_SNAPSHOTS = 10000, CLIENTS = 64 };

enum { REFERENCE, SYNC, ASYNC, SIDES };

struct side {
    const char *label;
    struct bench_target target;
    struct bench_table loaded;
    /* of the present round */
    struct bench_commit_result alone, together;
    double load_us;
};

static uint32_t loaded_snapshots(const struct bench *bench)
{
    return bench->quick ? 200 : LOADED_SNAPSHOTS;
}

static status measure_commits(struct side *side, size_t clients, struct diag *diag,
                              struct bench_commit_result *out)
{
    struct bench *bench = side->target.bench;
    struct str name =
        bench_text(bench, "%s, %zu client%s", side->label, clients, clients == 1 ? "" : "s");
    bench_progress(bench, "%.*s", STR_ARG(name));
    TRY(bench_measure_commits(&side->target, clients, false, bench->seconds, diag, out));
    bench_record_commits(bench, name, false, out);
    bench_settle(bench, side->target.server);
    return OK;
}

static status measure_side(struct side *side, struct diag *diag)
{
    struct bench *bench = side->target.bench;
    uint64_t bytes = 0;
    struct str name = bench_text(bench, "%s, load of %" PRIu32 " snapshots", side->label,
                                 loaded_snapshots(bench));
    TRY(measure_commits(side, 1, diag, &side->alone));
    TRY(measure_commits(side, CLIENTS, diag, &side->together));
    bench_progress(bench, "%.*s", STR_ARG(name));
    TRY(bench_measure_load(&side->target, &side->loaded, BENCH_LOAD_ALL, bench->quick ? 3 : 20,
                           diag, &side->load_us, &bytes));
    bench_record(bench, name, "latency_p50", side->load_us, "us");
    bench_record(bench, name, "answer_bytes", (double)bytes, "B");
    return OK;
}

static void record_server(struct bench *bench, const struct bench_server *server)
{
    struct str name = bench_text(bench, "%s, process", server->label);
    bench_record(bench, name, "start_to_first_answer", server->start_ms, "ms");
    bench_record(bench, name, "resident", (double)bench_resident(server) / 1048576, "MiB");
}

/* Commits and loads until the JVM has compiled what it will. */
static status warm(struct bench_target *target, struct diag *diag)
{
    struct bench *bench = target->bench;
    struct bench_commit_result ignored;
    struct bench_table table;
    double seconds = bench->quick ? 0.5 : WARM_SECONDS;
    double p50_us = 0;
    uint64_t bytes = 0;
    TRY(bench_register(target, "warm_up", loaded_snapshots(bench) / 10, diag, &table));
    bench_progress(bench, "%s: warming up for %.0f s", target->server->label, seconds);
    TRY(bench_measure_commits(target, 16, false, seconds * 3 / 4, diag, &ignored));
    uint64_t end_ns = bench_now_ns(bench) + (uint64_t)(seconds / 4 * 1e9);
    while (bench_now_ns(bench) < end_ns)
        TRY(bench_measure_load(target, &table, BENCH_LOAD_ALL, 20, diag, &p50_us, &bytes));
    return OK;
}

static void record_ratios(struct bench *bench, const struct side *tarn,
                          const struct side *reference)
{
    struct str name = bench_text(bench, "%s over reference", tarn->label);
    bench_record(bench, name, "commits_ratio_64",
                 tarn->together.commits_per_second / reference->together.commits_per_second,
                 "ratio");
    bench_record(bench, name, "commit_p50_ratio_1", reference->alone.p50_us / tarn->alone.p50_us,
                 "ratio");
    bench_record(bench, name, "load_ratio_10000", reference->load_us / tarn->load_us, "ratio");
}

static status measure_rounds(struct bench *bench, struct side *sides, size_t count,
                             struct diag *diag)
{
    for (size_t i = 0; i < count; i++)
        TRY(bench_register(&sides[i].target, "loaded", loaded_snapshots(bench), diag,
                           &sides[i].loaded));
    TRY(warm(&sides[REFERENCE].target, diag));
    for (uint32_t round = 0; round < bench->repeat; round++) {
        for (size_t i = 0; i < count; i++)
            TRY(measure_side(&sides[(round + i) % count], diag));
        for (size_t i = SYNC; i < count; i++)
            record_ratios(bench, &sides[i], &sides[REFERENCE]);
    }
    return OK;
}

int bench_reference(struct bench *bench)
{
    struct side sides[SIDES] = {{"reference"}, {"tarn publish=sync"}, {"tarn publish=async"}};
    struct bench_server reference = {.pid = 0}, tarn = {.pid = 0};
    struct diag diag = {.count = 0};
    size_t count = SIDES;
    status result;
    TRY_OUT(result, bench_start_reference(bench, &diag, &reference));
    TRY_OUT(result, bench_open_server(bench, &diag, &tarn));
    count = tarn.pid == 0 ? ASYNC : SIDES; /* a server of --uri has one warehouse */
    TRY_OUT(result,
            bench_target_open(bench, &reference, NULL, CLIENTS, &diag, &sides[REFERENCE].target));
    for (size_t i = SYNC; i < count; i++) {
        const char *own = i == SYNC ? "sync" : "async";
        TRY_OUT(result,
                bench_target_open(bench, &tarn,
                                  tarn.pid == 0 ? args_get(bench->cli->args, "warehouse") : own,
                                  CLIENTS, &diag, &sides[i].target));
    }
    TRY_OUT(result, measure_rounds(bench, sides, count, &diag));
    record_server(bench, &reference);
    record_server(bench, &tarn);
out:
    for (size_t i = 0; i < SIDES; i++)
        bench_target_close(&sides[i].target);
    bench_stop(bench, &tarn);
    bench_stop(bench, &reference);
    return is_ok(result) ? CLI_OK : bench_failed(bench, result, &diag);
}
