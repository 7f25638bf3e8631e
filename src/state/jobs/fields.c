/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fields.c - the structs of jobs.h as tables of fields (base/fields.h). The tables serve the rows
 * of the state, the answers of the API and the requests to it. Members that are 0 or empty are not
 * written, and absent members are read as 0 or empty.
 */
#include "state/jobs/jobs_internal.h"

static const char *const states[] = {"",        "delayed", "ready",  "blocked",
                                     "running", "done",    "parked", "cancelled"};
static const char *const bands[] = {"system", "interactive", "ingest", "maintenance", "backfill"};
static const char *const overlaps[] = {"forbid", "queue", "replace"};
static const char *const catch_ups[] = {"none", "one", "all"};
static const char *const resources[JOBS_RESOURCES] = {"cpu-milli", "memory-mib", "scratch-mib",
                                                      "gpu"};

/* --- forms of members that only this folder has --- */

static bool has_no_amounts(const void *at)
{
    const struct jobs_amounts *amounts = at;
    uint32_t any = 0;
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        any |= amounts->of[i];
    return any == 0;
}

static void write_amounts(struct json_writer *w, const void *at)
{
    const struct jobs_amounts *amounts = at;
    jw_object(w);
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        if (amounts->of[i] != 0)
            jw_put_u64(w, resources[i], amounts->of[i]);
    jw_end(w);
}

static status read_amounts(const struct fields_reader *reader, const struct json *value, void *at)
{
    struct jobs_amounts *out = at;
    struct json_iter iter = json_iter(value);
    const struct json *amount;
    struct str name;
    if (!json_is(value, JSON_OBJECT))
        return fields_refuse(reader, "an object");
    while (json_next(&iter, &name, &amount)) {
        uint64_t number = 0;
        size_t i = 0;
        while (i < JOBS_RESOURCES && !str_is(name, resources[i]))
            i++;
        if (i == JOBS_RESOURCES || !json_as_u64(amount, &number) || number > UINT32_MAX)
            return fields_refuse(reader, "amounts of cpu-milli, memory-mib, scratch-mib and gpu");
        out->of[i] = (uint32_t)number;
    }
    return OK;
}

static const struct field_form amounts_form = {has_no_amounts, write_amounts, read_amounts};

static bool has_no_uses(const void *at)
{
    return ((const struct jobs_uses *)at)->count == 0;
}

static void write_uses(struct json_writer *w, const void *at)
{
    const struct jobs_uses *uses = at;
    jw_object(w);
    for (size_t i = 0; i < uses->count; i++) {
        jw_key_str(w, uses->items[i].pool);
        jw_u64(w, uses->items[i].amount);
    }
    jw_end(w);
}

static status read_uses(const struct fields_reader *reader, const struct json *value, void *at)
{
    struct jobs_uses *out = at;
    struct json_iter iter = json_iter(value);
    const struct json *amount;
    struct str name;
    if (!json_is(value, JSON_OBJECT) || json_size(value) > JOBS_POOLS_MAX)
        return fields_refuse(reader, "an object of at most 4 pools");
    while (json_next(&iter, &name, &amount)) {
        uint64_t number = 0;
        TRY(rows__check_stored_name(name, "a pool", reader->diag));
        if (!json_as_u64(amount, &number) || number == 0 || number > UINT32_MAX)
            return fields_refuse(reader, "pools with the amount that is taken of each, from 1 on");
        out->items[out->count++] = (struct jobs_use){name, (uint32_t)number};
    }
    return OK;
}

static const struct field_form uses_form = {has_no_uses, write_uses, read_uses};

static bool has_no_labels(const void *at)
{
    return ((const struct jobs_labels *)at)->count == 0;
}

static void write_labels(struct json_writer *w, const void *at)
{
    const struct jobs_labels *labels = at;
    jw_object(w);
    for (size_t i = 0; i < labels->count; i++) {
        size_t equals = (size_t)str_find(labels->items[i], '=');
        jw_key_str(w, str_slice(labels->items[i], 0, equals));
        jw_str(w, str_from_pos(labels->items[i], equals + 1));
    }
    jw_end(w);
}

static status read_labels(const struct fields_reader *reader, const struct json *value, void *at)
{
    struct jobs_labels *out = at;
    struct json_iter iter = json_iter(value);
    const struct json *text;
    struct str name;
    if (!json_is(value, JSON_OBJECT) || json_size(value) > JOBS_LABELS_MAX)
        return fields_refuse(reader, "an object of at most 8 labels");
    while (json_next(&iter, &name, &text)) {
        struct str is;
        if (!json_as_str(text, &is) || str_find(name, '=') >= 0)
            return fields_refuse(reader, "labels as {\"zone\": \"a\"}");
        TRY(name_rule_check(name, "a label", reader->diag));
        TRY(name_rule_check(is, "a label's value", reader->diag));
        struct str label = arena_printf(reader->arena, "%.*s=%.*s", STR_ARG(name), STR_ARG(is));
        if (label.data == NULL)
            return NO_MEMORY(reader->diag);
        out->items[out->count++] = label;
    }
    return OK;
}

static const struct field_form labels_form = {has_no_labels, write_labels, read_labels};

static bool has_no_gpus(const void *at)
{
    return *(const uint64_t *)at == 0;
}

static void write_gpus(struct json_writer *w, const void *at)
{
    jw_array(w);
    for (uint64_t set = *(const uint64_t *)at; set != 0; set &= set - 1)
        jw_u64(w, (uint64_t)__builtin_ctzll(set));
    jw_end(w);
}

static status read_gpus(const struct fields_reader *reader, const struct json *value, void *at)
{
    const struct json *item;
    for (struct json_iter iter = json_iter(value); json_next(&iter, NULL, &item);) {
        uint64_t gpu = 0;
        if (!json_as_u64(item, &gpu) || gpu >= GPUS_MAX)
            return fields_refuse(reader, "numbers of GPUs");
        *(uint64_t *)at |= UINT64_C(1) << gpu;
    }
    return OK;
}

static const struct field_form gpus_form = {has_no_gpus, write_gpus, read_gpus};

/* Writes the queues of a worker. `at` is the worker, since the array and its size are two members
 * of it. */
static void write_queues(struct json_writer *w, const void *at)
{
    const struct jobs_worker *worker = at;
    jw_array(w);
    for (size_t i = 0; i < worker->queue_count; i++)
        jw_str(w, worker->queues[i]);
    jw_end(w);
}

static status read_queues(const struct fields_reader *reader, const struct json *value, void *at)
{
    struct jobs_worker *out = at;
    if (!json_is(value, JSON_ARRAY) || json_size(value) > JOBS_QUEUES_MAX)
        return fields_refuse(reader, "an array of at most 8 queues");
    for (out->queue_count = 0; out->queue_count < json_size(value); out->queue_count++) {
        struct str *queue = &out->queues[out->queue_count];
        if (!json_as_str(json_at(value, out->queue_count), queue))
            return fields_refuse(reader, "an array of names");
        TRY(rows__check_stored_name(*queue, "a queue", reader->diag));
    }
    return OK;
}

_Static_assert(offsetof(struct jobs_worker, name) == 0, "the form of queues is given the worker");
static const struct field_form queues_form = {.write = write_queues, .read = read_queues};

/* --- the tables --- */

#define ASKED FIELD_ASKED
#define KEPT 0
#define WORK(type, at)                                                                             \
    FIELD(type, "kind", FIELD_TEXT, at kind, ASKED),                                               \
        FIELD(type, "queue", FIELD_TEXT, at queue, ASKED),                                         \
        FIELD(type, "tenant", FIELD_TEXT, at tenant, ASKED),                                       \
        FIELD(type, "input", FIELD_JSON, at input, ASKED),                                         \
        FIELD(type, "unique", FIELD_TEXT, at unique, ASKED),                                       \
        FIELD_CHOICE_OF(type, "band", at band, ASKED, bands),                                      \
        FIELD(type, "attempts-max", FIELD_U64, at attempts_max, ASKED),                            \
        FIELD_FORM(type, "need", at need, ASKED, &amounts_form),                                   \
        FIELD_FORM(type, "pools", at uses, ASKED, &uses_form),                                     \
        FIELD_FORM(type, "require", at require, ASKED, &labels_form),                              \
        FIELD(type, "owner", FIELD_TEXT, at owner.user, KEPT),                                     \
        FIELD(type, "owner-facts", FIELD_JSON, at owner.facts, KEPT)

static const struct field work_fields[] = {WORK(struct jobs_work, )};
const struct fields fields__work = {work_fields, COUNTOF(work_fields), "the task",
                                    .json_size_max = JOBS_INPUT_MAX};

static const struct field task_fields[] = {
    FIELD(struct jobs_task, "id", FIELD_U64, id, KEPT),
    FIELD(struct jobs_task, "definition", FIELD_TEXT, definition, KEPT),
    WORK(struct jobs_task, work.),
    FIELD_CHOICE_OF(struct jobs_task, "state", state, KEPT, states),
    FIELD(struct jobs_task, "attempt", FIELD_U64, attempt, KEPT),
    FIELD(struct jobs_task, "lost", FIELD_U64, lost, KEPT),
    FIELD(struct jobs_task, "due-again", FIELD_BOOL, is_due_again, KEPT),
    FIELD(struct jobs_task, "endless", FIELD_BOOL, is_endless, KEPT),
    FIELD(struct jobs_task, "fence", FIELD_U64, fence, KEPT),
    FIELD(struct jobs_task, "worker", FIELD_TEXT, worker, KEPT),
    FIELD(struct jobs_task, "blocked-by", FIELD_TEXT, blocked_by, KEPT),
    FIELD(struct jobs_task, "created-ms", FIELD_U64, created_ms, KEPT),
    FIELD(struct jobs_task, "not-before-ms", FIELD_U64, not_before_ms, KEPT),
    FIELD(struct jobs_task, "started-ms", FIELD_U64, started_ms, KEPT),
    FIELD(struct jobs_task, "ended-ms", FIELD_U64, ended_ms, KEPT),
    FIELD(struct jobs_task, "stop-by-ms", FIELD_U64, stop_by_ms, KEPT),
    FIELD(struct jobs_task, "room-by-ms", FIELD_U64, room_by_ms, KEPT),
    FIELD(struct jobs_task, "progress", FIELD_JSON, progress, KEPT),
    FIELD(struct jobs_task, "checkpoint", FIELD_JSON, checkpoint, KEPT),
    FIELD(struct jobs_task, "checkpoint-ms", FIELD_U64, checkpoint_ms, KEPT),
    FIELD(struct jobs_task, "result", FIELD_JSON, result, KEPT),
    FIELD(struct jobs_task, "error", FIELD_TEXT, error, KEPT),
    FIELD(struct jobs_task, "error-class", FIELD_TEXT, error_class, KEPT),
    FIELD(struct jobs_task, "failures", FIELD_JSON, failures, KEPT),
    FIELD(struct jobs_task, "cpu-ms", FIELD_U64, usage.cpu_ms, KEPT),
    FIELD(struct jobs_task, "store-reads", FIELD_U64, usage.reads, KEPT),
    FIELD(struct jobs_task, "store-writes", FIELD_U64, usage.writes, KEPT),
    FIELD_FORM(struct jobs_task, "gpus", gpus, KEPT, &gpus_form),
    FIELD(struct jobs_task, "gpu-ms", FIELD_U64, gpu_ms, KEPT),
    FIELD(struct jobs_task, "waiting", FIELD_TEXT, waiting, KEPT),
    FIELD(struct jobs_task, "traceparent", FIELD_TEXT, traceparent, KEPT)};
const struct fields fields__task = {task_fields, COUNTOF(task_fields), "the task",
                                    .json_size_max = JOBS_INPUT_MAX};

static const struct field definition_fields[] = {
    FIELD(struct jobs_definition, "name", FIELD_TEXT, name, ASKED),
    WORK(struct jobs_definition, work.),
    FIELD(struct jobs_definition, "schedule", FIELD_TEXT, schedule, ASKED),
    FIELD(struct jobs_definition, "time-zone", FIELD_TEXT, time_zone, ASKED),
    FIELD(struct jobs_definition, "on", FIELD_TEXT, on, ASKED),
    FIELD(struct jobs_definition, "delay-ms", FIELD_U64, delay_ms, ASKED),
    FIELD(struct jobs_definition, "jitter-ms", FIELD_U64, jitter_ms, ASKED),
    FIELD_CHOICE_OF(struct jobs_definition, "overlap", overlap, ASKED, overlaps),
    FIELD_CHOICE_OF(struct jobs_definition, "catch-up", catch_up, ASKED, catch_ups),
    FIELD(struct jobs_definition, "paused", FIELD_BOOL, paused, ASKED),
    FIELD(struct jobs_definition, "next-ms", FIELD_U64, next_ms, KEPT),
    FIELD(struct jobs_definition, "served-ms", FIELD_U64, served_ms, KEPT),
    FIELD(struct jobs_definition, "zone-missing", FIELD_BOOL, has_no_zone, KEPT),
    FIELD(struct jobs_definition, "last-task", FIELD_U64, last_task, KEPT),
    FIELD(struct jobs_definition, "problem", FIELD_TEXT, problem, KEPT)};
const struct fields fields__definition = {definition_fields, COUNTOF(definition_fields), "the job",
                                          .json_size_max = JOBS_INPUT_MAX};

static const struct field worker_fields[] = {
    FIELD(struct jobs_worker, "name", FIELD_TEXT, name, ASKED),
    FIELD(struct jobs_worker, "session", FIELD_U64, session, KEPT),
    FIELD(struct jobs_worker, "lease-ms", FIELD_U64, lease_ms, ASKED),
    FIELD(struct jobs_worker, "lease-until-ms", FIELD_U64, lease_until_ms, KEPT),
    FIELD_FORM(struct jobs_worker, "queues", name, ASKED | FIELD_ALWAYS, &queues_form),
    FIELD_FORM(struct jobs_worker, "labels", labels, ASKED, &labels_form),
    FIELD_FORM(struct jobs_worker, "capacity", capacity, ASKED, &amounts_form),
    FIELD_FORM(struct jobs_worker, "used", used, KEPT, &amounts_form),
    FIELD(struct jobs_worker, "running", FIELD_U64, running, KEPT),
    FIELD(struct jobs_worker, "looked", FIELD_U64, searched_to, KEPT),
    FIELD(struct jobs_worker, "draining", FIELD_BOOL, draining, KEPT),
    FIELD(struct jobs_worker, "owner", FIELD_TEXT, owner, KEPT),
    FIELD(struct jobs_worker, "topology", FIELD_JSON, topology, ASKED),
    FIELD_FORM(struct jobs_worker, "gpus-busy", gpus_busy, KEPT, &gpus_form),
    FIELD(struct jobs_worker, "partial", FIELD_BOOL, is_partial, KEPT)};
const struct fields fields__worker = {worker_fields, COUNTOF(worker_fields), "the worker",
                                      .json_size_max = JOBS_INPUT_MAX};

const char *jobs_state_name(uint64_t state)
{
    return state < COUNTOF(states) ? states[state] : "unknown";
}

void jobs_write_task(struct json_writer *w, const struct jobs_task *task)
{
    fields_write(w, &fields__task, task);
}

void jobs_write_definition(struct json_writer *w, const struct jobs_definition *definition)
{
    fields_write(w, &fields__definition, definition);
}

void jobs_write_worker(struct json_writer *w, const struct jobs_worker *worker)
{
    fields_write(w, &fields__worker, worker);
}

/* --- requests --- */

void work__set_defaults(struct jobs_work *work)
{
    if (work->queue.size == 0)
        work->queue = STR("default");
    if (work->tenant.size == 0)
        work->tenant = STR("default");
    if (work->band == 0 && !work->has_band)
        work->band = JOBS_MAINTENANCE;
    if (work->attempts_max == 0)
        work->attempts_max = JOBS_ATTEMPTS_DEFAULT;
}

static status check_work(struct jobs_work *work, struct diag *diag)
{
    work__set_defaults(work);
    TRY(name_rule_check(work->kind, "a kind of work", diag));
    TRY(name_rule_check(work->queue, "a queue", diag));
    if (work->unique.size > 0)
        TRY(name_rule_check(work->unique, "a unique task", diag));
    return name_rule_check(work->tenant, "a tenant", diag);
}

status jobs_read_work(const struct json *object, struct arena *arena, struct diag *diag,
                      struct jobs_work *out)
{
    *out = (struct jobs_work){.band = JOBS_MAINTENANCE, .has_band = true};
    TRY(fields_read(object, &fields__work, true, arena, diag, out));
    return check_work(out, diag);
}

status jobs_read_definition(const struct json *object, struct arena *arena, struct diag *diag,
                            struct jobs_definition *out)
{
    *out = (struct jobs_definition){.work = {.band = JOBS_MAINTENANCE, .has_band = true},
                                    .catch_up = JOBS_CATCH_ONE};
    TRY(fields_read(object, &fields__definition, true, arena, diag, out));
    TRY(name_rule_check(out->name, "a job", diag));
    if (out->on.size > 0)
        TRY(name_rule_check(out->on, "an event", diag));
    if (out->on.size > 0 && out->name.size > JOBS_NAME_MAX - JOBS_SUBJECT_MAX)
        return FAIL(diag, INVALID, "the name of a job with \"on\" may have %d characters",
                    JOBS_NAME_MAX - JOBS_SUBJECT_MAX);
    if (out->on.size > 0 && out->work.input.size > 0 && out->work.input.data[0] != '{')
        return FAIL(diag, INVALID,
                    "the \"input\" of a job with \"on\" must be an object: the event adds to it");
    return check_work(&out->work, diag);
}

status jobs_read_worker(const struct json *object, struct arena *arena, struct diag *diag,
                        struct jobs_worker *out)
{
    *out = (struct jobs_worker){.queue_count = 0};
    TRY(fields_read(object, &fields__worker, true, arena, diag, out));
    if (out->queue_count == 0)
        out->queues[out->queue_count++] = STR("default");
    return name_rule_check(out->name, "a worker", diag);
}
