/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_main.c - tarn-sim: many seeds in some processes; stops at the first failure.
 *
 * Workers are processes, because an assertion in the code under test ends its process: the parent
 * then still knows the seed. They share one page: the next seed to take, and what each found.
 *
 * Exit status: 0 all well, 1 a run failed, 2 wrong arguments.
 */
#include "base/str.h"
#include "sim/sim.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* The bug zoo builds the core simulator alone. */
#ifdef SIM_CORE_ONLY
#define SIM_WORLD NULL
#else
#define SIM_WORLD world_sim_run
#endif

enum { JOBS_MAX = 64, SEEDS_MAX = 4096, RUN_TWICE_EVERY = 20 };

struct worker {
    uint64_t seed; /* being run */
    uint64_t runs;
    uint64_t events;
    uint64_t virtual_ns;
    uint64_t undecided;
    uint64_t rare[SIM_RARE_COUNT];
    bool failed;
    char invariant[SIM_INVARIANT_MAX];
    char failure[SIM_FAILURE_MAX];
};

struct shared {
    _Atomic uint64_t next; /* number of the next run to take */
    _Atomic bool stop;
    struct worker workers[JOBS_MAX];
};

struct arguments {
    const char *kind;
    sim_run *run;
    uint64_t first; /* seed of run 0 */
    uint64_t runs;  /* 0: no limit */
    uint64_t jobs;
    uint64_t seconds;
    const char *commit;
    FILE *events;
    bool trace;
    bool quiet;
    bool require_rare;
    bool derive;
    bool only_keys;
    bool only_hive;
    bool only_points;
    bool only_standby;
    uint64_t seeds[SEEDS_MAX]; /* from --seeds FILE: these first */
    size_t seed_count;
};

static uint64_t wall_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static uint64_t seed_of(const struct arguments *arguments, uint64_t number)
{
    if (number < arguments->seed_count)
        return arguments->seeds[number];
    return arguments->first + (number - arguments->seed_count);
}

/* --- arguments --- */

static int usage(void)
{
    (void)fprintf(
        stderr,
        "usage: tarn-sim [--core|--world] [--seed S] [--runs N] [--jobs J] [--minutes M]\n"
        "                [--seconds S] [--commit HASH [--derive]] [--seeds FILE] [--require-rare]\n"
        "                [--trace] [--quiet] [--events FILE] [--keys] [--hive] [--points]\n"
        "                [--standby]\n"
        "  --seed S      seeds S, S + 1, ... (alone: only S); else drawn from chance\n"
        "                from chance\n"
        "  --seeds FILE  first the seeds in FILE: lines `core|world SEED what it found`\n"
        "  --events FILE  small runs, and what happened in them, for model/trace (core, one "
        "process)\n"
        "  --keys        skip the seeds without watchers, leases and locks (world)\n"
        "  --hive        skip the seeds without Hive tables (world)\n"
        "  --points      skip the seeds without points in time (world)\n"
        "  --standby     skip the seeds without a standby (world)\n"
        "  --require-rare  fail when a state of sim/rare.def was never reached\n");
    return 2;
}

static bool read_seeds(const char *path, const char *kind, struct arguments *out)
{
    char line[1024];
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return false;
    while (fgets(line, sizeof(line), file) != NULL) {
        struct str rest = str_from(line);
        struct str word;
        uint64_t seed;
        if (!str_split(&rest, ' ', &word) || !str_is(word, kind) || !str_split(&rest, ' ', &word) ||
            !str_to_u64(word, &seed) || out->seed_count == SEEDS_MAX)
            continue;
        out->seeds[out->seed_count++] = seed;
    }
    (void)fclose(file);
    return true;
}

/* FNV-1a: any text to a seed. */
static uint64_t seed_from(const char *text)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (; *text != '\0'; text++)
        hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    return hash >> 8 << 8;
}

static bool number_option(const char *name, const char *value, struct arguments *arguments)
{
    uint64_t number;
    if (value == NULL || !str_to_u64(str_from(value), &number))
        return false;
    if (str_is(str_from(name), "--seed"))
        arguments->first = number;
    else if (str_is(str_from(name), "--runs"))
        arguments->runs = number;
    else if (str_is(str_from(name), "--jobs"))
        arguments->jobs = number;
    else if (str_is(str_from(name), "--minutes"))
        arguments->seconds = number * 60;
    else if (str_is(str_from(name), "--seconds"))
        arguments->seconds = number;
    else
        return false;
    return true;
}

static bool flag(const char *name, struct arguments *arguments)
{
    struct str given = str_from(name);
    if (str_is(given, "--trace"))
        arguments->trace = true;
    else if (str_is(given, "--quiet"))
        arguments->quiet = true;
    else if (str_is(given, "--keys"))
        arguments->only_keys = true;
    else if (str_is(given, "--hive"))
        arguments->only_hive = true;
    else if (str_is(given, "--points"))
        arguments->only_points = true;
    else if (str_is(given, "--standby"))
        arguments->only_standby = true;
    else if (str_is(given, "--derive"))
        arguments->derive = true;
    else if (str_is(given, "--require-rare"))
        arguments->require_rare = true;
    else if (str_is(given, "--core") || str_is(given, "--world"))
        arguments->kind = name + 2;
    else
        return false;
    return true;
}

static bool parse(int argc, char **argv, struct arguments *arguments)
{
    bool has_seed = false;
    const char *seeds = NULL;
    for (int i = 1; i < argc; i++) {
        if (flag(argv[i], arguments))
            continue;
        const char *value = i + 1 < argc ? argv[i + 1] : NULL;
        if (str_is(str_from(argv[i]), "--commit") && value != NULL)
            arguments->commit = value;
        else if (str_is(str_from(argv[i]), "--events") && value != NULL)
            arguments->events = fopen(value, "w");
        else if (str_is(str_from(argv[i]), "--seeds") && value != NULL)
            seeds = value;
        else if (!number_option(argv[i], value, arguments))
            return false;
        has_seed = has_seed || str_is(str_from(argv[i]), "--seed");
        i++;
    }
    if (has_seed && arguments->runs == 0 && arguments->seconds == 0)
        arguments->runs = 1;
    if (!has_seed && arguments->derive && arguments->commit != NULL)
        arguments->first = seed_from(arguments->commit);
    else if (!has_seed)
        (void)!getrandom(&arguments->first, 6, 0);
    if (seeds != NULL && !read_seeds(seeds, arguments->kind, arguments))
        return false;
    arguments->runs = arguments->runs == 0 && arguments->seconds != 0
                          ? UINT64_MAX
                          : (arguments->runs == 0 ? 1000 : arguments->runs) + arguments->seed_count;
    if (arguments->events != NULL)
        arguments->jobs = 1;
    if (arguments->jobs == 0)
        arguments->jobs = u64_min((uint64_t)sysconf(_SC_NPROCESSORS_ONLN), JOBS_MAX);
    return arguments->jobs <= JOBS_MAX;
}

/* --- workers --- */

static void adopt(struct worker *worker, const struct sim_result *result)
{
    worker->runs++;
    worker->events += result->events;
    worker->virtual_ns += result->virtual_ns;
    worker->undecided += result->undecided;
    for (size_t i = 0; i < SIM_RARE_COUNT; i++)
        worker->rare[i] += result->rare[i];
    if (!result->failed)
        return;
    worker->failed = true;
    memcpy(worker->invariant, result->invariant, sizeof(worker->invariant));
    memcpy(worker->failure, result->failure, sizeof(worker->failure));
}

/* Some runs are made twice: the same seed must give the same trace. */
static void run_one(const struct arguments *arguments, uint64_t number, struct worker *worker)
{
    struct sim_options options = {.seed = worker->seed,
                                  .trace = arguments->trace,
                                  .events = arguments->events,
                                  .only_keys = arguments->only_keys,
                                  .only_hive = arguments->only_hive,
                                  .only_points = arguments->only_points,
                                  .only_standby = arguments->only_standby};
    struct sim_result result;
    struct sim_result again;
    arguments->run(&options, &result);
    if (number % RUN_TWICE_EVERY == 0 && !arguments->trace && arguments->events == NULL) {
        arguments->run(&options, &again);
        if (again.trace_hash != result.trace_hash && !result.failed) {
            result.failed = true;
            (void)snprintf(result.invariant, sizeof(result.invariant), "determinism");
            (void)snprintf(result.failure, sizeof(result.failure),
                           "two runs of this seed differ: %" PRIx64 " and %" PRIx64,
                           result.trace_hash, again.trace_hash);
        }
    }
    if (arguments->trace)
        (void)fprintf(stderr, "trace hash %" PRIx64 "\n", result.trace_hash);
    adopt(worker, &result);
}

static void work(const struct arguments *arguments, struct shared *shared, struct worker *worker)
{
    while (!atomic_load(&shared->stop)) {
        uint64_t number = atomic_fetch_add(&shared->next, 1);
        if (number >= arguments->runs)
            return;
        worker->seed = seed_of(arguments, number);
        run_one(arguments, number, worker);
        if (worker->failed) {
            atomic_store(&shared->stop, true);
            return;
        }
    }
}

static void progress(const struct arguments *arguments, const struct shared *shared,
                     uint64_t begun_ns, bool last)
{
    uint64_t runs = 0;
    uint64_t events = 0;
    uint64_t virtual_ns = 0;
    double seconds = (double)(wall_ns() - begun_ns) / (double)1000000000;
    for (size_t i = 0; i < arguments->jobs; i++) {
        runs += shared->workers[i].runs;
        events += shared->workers[i].events;
        virtual_ns += shared->workers[i].virtual_ns;
    }
    (void)fprintf(stderr,
                  "%ssim %s: %" PRIu64 " runs, %.1f million events (%.0f a second), %.1f hours of "
                  "virtual time, %.0f s%s",
                  isatty(2) != 0 ? "\r" : "", arguments->kind, runs,
                  (double)events / (double)1000000, (double)events / (seconds > 0 ? seconds : 1),
                  (double)virtual_ns / (double)3600000000000, seconds,
                  last || isatty(2) == 0 ? "\n" : "");
}

/* The parent reaps, shows progress, and ends the run when the time is over. */
static void supervise(const struct arguments *arguments, struct shared *shared, const pid_t *pids)
{
    uint64_t begun_ns = wall_ns();
    uint64_t shown_ns = begun_ns;
    uint64_t every_ns = isatty(2) != 0 ? 500000000u : 20000000000u;
    size_t left = (size_t)arguments->jobs;
    while (left > 0) {
        int state;
        pid_t pid = waitpid(-1, &state, WNOHANG);
        for (size_t i = 0; pid > 0 && i < arguments->jobs; i++) {
            struct worker *worker = &shared->workers[i];
            if (pids[i] != pid)
                continue;
            left--;
            if (WIFEXITED(state) && WEXITSTATUS(state) == 0)
                continue;
            atomic_store(&shared->stop, true);
            worker->failed = true;
            (void)snprintf(worker->invariant, sizeof(worker->invariant), "assertion");
            (void)snprintf(worker->failure, sizeof(worker->failure),
                           "the process ended with signal %d (its message is above)",
                           WIFSIGNALED(state) ? WTERMSIG(state) : 0);
        }
        uint64_t now_ns = wall_ns();
        if (arguments->seconds != 0 && now_ns - begun_ns > arguments->seconds * 1000000000u)
            atomic_store(&shared->stop, true);
        if (!arguments->quiet && now_ns - shown_ns > every_ns) {
            shown_ns = now_ns;
            progress(arguments, shared, begun_ns, false);
        }
        if (pid <= 0)
            (void)nanosleep(&(struct timespec){.tv_nsec = 2000000}, NULL);
    }
    if (!arguments->quiet)
        progress(arguments, shared, begun_ns, true);
}

/* --- the report --- */

static int report_failures(const struct arguments *arguments, const struct shared *shared)
{
    int failures = 0;
    for (size_t i = 0; i < arguments->jobs; i++) {
        const struct worker *worker = &shared->workers[i];
        if (!worker->failed)
            continue;
        failures++;
        (void)printf("FAILED %s seed %" PRIu64 " %s: %s\n", arguments->kind, worker->seed,
                     worker->invariant, worker->failure);
        (void)printf("commit %s; repeat it: ./dev sim --%s --seed %" PRIu64 " --trace\n",
                     arguments->commit == NULL ? "unknown" : arguments->commit, arguments->kind,
                     worker->seed);
    }
    return failures;
}

static int report_rare(const struct arguments *arguments, const struct shared *shared)
{
    int missing = 0;
    bool core = str_is(str_from(arguments->kind), "core");
    for (size_t i = 0; i < SIM_RARE_COUNT; i++) {
        const char *name = sim_rare_name((enum sim_rare)i);
        uint64_t times = 0;
        if (str_starts(str_from(name), STR("CORE_")) != core)
            continue;
        for (size_t k = 0; k < arguments->jobs; k++)
            times += shared->workers[k].rare[i];
        if (times == 0)
            missing++;
        if (!arguments->quiet || times == 0)
            (void)printf("%s %12" PRIu64 "  %s\n", times == 0 ? "NEVER" : "     ", times,
                         sim_rare_what((enum sim_rare)i));
    }
    return missing;
}

int main(int argc, char **argv)
{
    static struct arguments arguments = {.kind = "core"};
    pid_t pids[JOBS_MAX] = {0};
    if (!parse(argc, argv, &arguments))
        return usage();
    arguments.run = str_is(str_from(arguments.kind), "core") ? core_sim_run : SIM_WORLD;
    if (arguments.run == NULL)
        return usage();
    struct shared *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return 2;
    for (size_t i = 0; i < arguments.jobs; i++) {
        pids[i] = fork();
        if (pids[i] == 0) {
            work(&arguments, shared, &shared->workers[i]);
            _exit(0);
        }
    }
    supervise(&arguments, shared, pids);
    int failures = report_failures(&arguments, shared);
    uint64_t runs = 0;
    uint64_t undecided = 0;
    for (size_t i = 0; i < arguments.jobs; i++) {
        runs += shared->workers[i].runs;
        undecided += shared->workers[i].undecided;
    }
    if (undecided > 0)
        (void)printf("%" PRIu64 " histories were too hard to judge\n", undecided);
    int missing = runs >= 1000 || arguments.require_rare ? report_rare(&arguments, shared) : 0;
    if (arguments.require_rare && missing > 0)
        failures++;
    (void)printf("sim %s: %" PRIu64 " runs, %d failed\n", arguments.kind, runs, failures);
    return failures == 0 ? 0 : 1;
}
