/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sim.h - one simulated run: a seed in, a verdict out. What both simulators have in common.
 *
 * A run is a pure function of its seed and of the code: no clock, no threads, no files. Its trace
 * hash covers every event, so two runs of a seed on one build must have equal hashes.
 */
#include "base/base.h"

#include <stdarg.h>
#include <stdio.h>

/* Switches a known bug back in; see sim/zoo.md. */
#ifndef TARN_BUG
#define TARN_BUG 0
#endif

/* States that a good run should reach sometimes, over many seeds. */
enum sim_rare {
#define RARE(name, what) SIM_RARE_##name,
#include "sim/rare.def"
#undef RARE
    SIM_RARE_COUNT
};
const char *sim_rare_name(enum sim_rare rare);
const char *sim_rare_what(enum sim_rare rare);

enum { SIM_FAILURE_MAX = 512, SIM_INVARIANT_MAX = 48 };
struct sim_result {
    uint64_t trace_hash;
    uint64_t events;
    uint64_t virtual_ns;
    uint64_t rare[SIM_RARE_COUNT];
    uint64_t undecided; /* histories that were too hard to judge */
    bool failed;
    char invariant[SIM_INVARIANT_MAX]; /* its name: "election-safety" */
    char failure[SIM_FAILURE_MAX];
};

struct sim_options {
    uint64_t seed;
    bool trace;        /* one line an event to standard error */
    bool only_keys;    /* a world without clients of etcd's keys is not run */
    bool only_hive;    /* nor is one without Hive tables */
    bool only_points;  /* nor one in which nobody reads the past */
    bool only_standby; /* nor one without a standby */
    /* Not NULL (core only): a run small enough for the model, and what happened in it goes here. */
    FILE *events;
};

/* One line to standard error, when the options ask for it. */
TN_PRINTF(3, 0)
void sim_trace(const struct sim_options *options, uint64_t now_ns, const char *format,
               va_list arguments);
/* Notes the name of the invariant, and the story. */
TN_PRINTF(3, 0)
void sim_fail(struct sim_result *out, const char *invariant, const char *format, va_list arguments);

typedef void sim_run(const struct sim_options *options, struct sim_result *out);
sim_run core_sim_run;  /* N consensus cores on virtual logs: the fastest */
sim_run world_sim_run; /* N whole replicas on virtual disks */
