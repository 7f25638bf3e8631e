/* SPDX-License-Identifier: Apache-2.0 */
/*
 * program.c - lets a program of the worker's operator do a task (`--run KIND=PROGRAM`).
 *
 * The task chooses neither the program nor its arguments: the program reads the task as text from
 * its standard input. The fence is in its environment. So once the task belongs to another worker,
 * the program's commits are refused, and the program is ended.
 *
 * A running program's environment cannot change, so its token is also in a file, which follows the
 * worker's. The program reports by lines of its standard output that begin with a mark.
 */
#include "io/env/process.h"
#include "state/jobs/jobs.h"
#include "worker/run/worker_internal.h"

#include <inttypes.h>

enum { VARIABLES_MAX = 13, EVIDENCE_BYTES = 1500, SCRATCH_BYTES = 1 << 20 };
static const uint64_t look_every_ns = UINT64_C(1000000000);
enum { CODE_AGAIN = 75, CODE_CONFLICT = 76, CODE_SIGNAL = 128 }; /* 75: EX_TEMPFAIL */

/* A running program, and the current line of each of its two output streams. */
struct program {
    struct worker_task *task;
    bool is_rewriter;                   /* it only has a log and a result */
    struct str token_path, token_draft; /* empty: the worker has no token */
    uint64_t token_hash;                /* of the one in the file */
    uint64_t looked_ns;
    size_t checkpoint_size; /* of one that is not saved yet */
    char checkpoint[JOBS_LINE_MAX + 1];
    struct stream {
        size_t size;
        bool begins_anew; /* after a carriage return: new text replaces the line */
        char line[JOBS_LINE_MAX + 1];
    } streams[2];
};

/* --- while it runs --- */

/* By a rename, so that the program never reads half a token. */
static status write_token(struct program *program, struct str token, struct diag *diag)
{
    struct env *env = program->task->env;
    struct env_file *file = NULL;
    (void)is_ok(env->ops->unlink(env, program->token_draft.data, NULL));
    TRY(env->ops->file_open(env, program->token_draft.data,
                            ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE, diag, &file));
    status written = env->ops->file_write(env, file, 0, token.data, token.size, diag);
    env->ops->file_close(env, file);
    TRY(written);
    TRY(env->ops->rename(env, program->token_draft.data, program->token_path.data, diag));
    program->token_hash = str_hash(token);
    return OK;
}

static status renew_token(struct program *program, struct diag *diag)
{
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), SCRATCH_BYTES);
    struct str token = remote_token(program->task->remote, &arena);
    if (program->token_path.size > 0 && token.size > 0 && str_hash(token) != program->token_hash)
        result = write_token(program, token, diag);
    arena_deinit(&arena);
    return result;
}

static status save_checkpoint(struct program *program, struct diag *diag)
{
    struct str text = {program->checkpoint, program->checkpoint_size};
    program->checkpoint_size = 0;
    return text.size == 0 ? OK : worker_task_checkpoint(program->task, text, diag);
}

/* Once a second, so that a program that prints much cannot fill the catalog's log. */
static status check(void *context, struct diag *diag)
{
    struct program *program = context;
    struct env *env = program->task->env;
    uint64_t now_ns = env->ops->monotonic_ns(env);
    TRY(worker_task_check(program->task, diag));
    if (now_ns - program->looked_ns < look_every_ns)
        return OK;
    program->looked_ns = now_ns;
    TRY(renew_token(program, diag));
    return save_checkpoint(program, diag);
}

static void take_progress(struct worker_task *task, const struct json *progress)
{
    struct str phase = STR("runs a program"), unit = STR("");
    uint64_t done = 0, total = 0;
    (void)json_as_str(json_get(progress, "phase"), &phase);
    (void)json_as_str(json_get(progress, "unit"), &unit);
    (void)json_as_u64(json_get(progress, "done"), &done);
    (void)json_as_u64(json_get(progress, "total"), &total);
    worker_task_progress_text(task, phase, done, total, unit);
}

/* False: the line is no report. One that cannot be read thus shows in the task's log. */
static bool take_report(struct program *program, struct str line)
{
    const struct json_limits limits = json_limits_request();
    bool is_progress = str_starts(line, STR("tarn-progress "));
    const struct json *value = NULL;
    struct arena arena;
    if (!is_progress && !str_starts(line, STR("tarn-checkpoint ")))
        return false;
    struct str text = str_from_pos(line, (size_t)str_find(line, ' ') + 1);
    arena_init(&arena, allocator_heap(), SCRATCH_BYTES);
    bool is_report =
        is_ok(json_parse(&arena, text, &limits, NULL, &value)) && json_is(value, JSON_OBJECT);
    if (is_report && is_progress) {
        take_progress(program->task, value);
    } else if (is_report) {
        memcpy(program->checkpoint, text.data, text.size);
        program->checkpoint_size = text.size;
    }
    arena_deinit(&arena);
    return is_report;
}

static void end_line(struct program *program, struct stream *stream)
{
    bool is_output = stream == &program->streams[false];
    if (stream->size > 0 && !(is_output && !program->is_rewriter &&
                              take_report(program, (struct str){stream->line, stream->size})))
        worker_task_log(program->task, LOG_INFO, "%.*s", (int)stream->size, stream->line);
    stream->size = 0;
    stream->begins_anew = false;
}

static void log_output(void *context, bool is_error, struct str output)
{
    struct program *program = context;
    struct stream *stream = &program->streams[is_error];
    for (size_t i = 0; i < output.size; i++) {
        if (output.data[i] == '\n') {
            end_line(program, stream);
        } else if (output.data[i] == '\r') {
            stream->begins_anew = true;
        } else {
            stream->size = stream->begins_anew ? 0 : stream->size;
            stream->begins_anew = false;
            if (stream->size < sizeof(stream->line))
                stream->line[stream->size++] = output.data[i];
        }
    }
}

/* --- its GPUs --- */

static const struct gpu_locks *gpus_of(const struct worker_task *task)
{
    return &CONTAINER_OF(task->shared, struct worker_slot, progress)->gpus;
}

static void write_gpus(struct json_writer *w, const struct worker_task *task)
{
    jw_put_array(w, "gpus");
    for (size_t i = 0; i < GPUS_MAX; i++)
        if ((gpus_of(task)->set >> i & 1) != 0)
            jw_cstr(w, task->worker->options.gpus->devices[i].id);
    jw_end(w);
}

/* A task without GPUs sees none of those that the worker gives to others. */
static void add_gpus(const struct worker_task *task, struct arena *arena, const char **variables,
                     size_t *count)
{
    const struct gpu_machine *machine = task->worker->options.gpus;
    if (machine == NULL)
        return;
    gpu_machine_variables(machine, gpus_of(task)->set, arena, variables + *count);
    *count += GPU_VARIABLES;
}

static status run_near_gpus(struct program *program, struct process_order order,
                            struct arena *arena, struct diag *diag, struct process_end *out)
{
    const struct worker_task *task = program->task;
    const struct gpu_machine *machine = task->worker->options.gpus;
    const struct gpu_locks *locks = gpus_of(task);
    struct gpu_binding binding = {.has_cpus = false};
    order.tail_bytes = JOBS_INPUT_MAX;
    order.check = check;
    order.on_output = log_output;
    order.context = program;
    order.inherited = locks->files;
    order.inherited_count = locks->count;
    if (locks->set != 0)
        gpu_bind(machine, locks->set, &binding);
    if (locks->set != 0 && !machine->is_unseen && !(binding.has_cpus && binding.has_memory))
        worker_task_log(task, LOG_WARN,
                        "this worker may not bind its program to the %s near its GPUs",
                        binding.has_cpus     ? "memory"
                        : binding.has_memory ? "CPUs"
                                             : "CPUs and memory");
    status ended = process_run(&order, arena, diag, out);
    gpu_unbind(&binding);
    end_line(program, &program->streams[false]);
    end_line(program, &program->streams[true]);
    return ended;
}

/* --- its start and its end --- */

/* Programs hand the input of a compaction to an engine, which refuses options that it does not
 * know. So the limits stand beside the input. */
static void write_task(struct buf *out, const struct worker_task *task, struct str plan)
{
    static const char *const apart[] = {"limits", NULL};
    const struct json *limits =
        str_is(task->kind, "compact") ? json_get(task->input, *apart) : NULL;
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_u64(&w, "id", task->fence.task);
    jw_put_u64(&w, "fence", task->fence.fence);
    jw_put_str(&w, "kind", task->kind);
    jw_put_u64(&w, "attempt", task->attempt);
    jw_key(&w, "input");
    if (limits != NULL) {
        jw_object(&w);
        (void)jw_members(&w, task->input, apart);
        jw_end(&w);
        jw_put_value(&w, *apart, limits);
    } else if (task->input != NULL) {
        jw_value(&w, task->input);
    } else {
        jw_raw(&w, STR("{}"));
    }
    if (plan.size > 0)
        jw_put_raw(&w, "plan", plan);
    if (gpus_of(task)->set != 0)
        write_gpus(&w, task);
    jw_key(&w, "checkpoint");
    if (task->checkpoint != NULL)
        jw_value(&w, task->checkpoint);
    else
        jw_null(&w);
    jw_end(&w);
    buf_byte(out, '\n');
}

static void add(struct worker_task *task, const char **variables, size_t *count, const char *name,
                struct str value)
{
    if (value.size > 0)
        variables[(*count)++] = arena_printf(task->arena, "%s=%.*s", name, STR_ARG(value)).data;
}

/* Describes the task in environment variables, which tarn's own commands read. */
static status environment(const struct program *program, struct diag *diag,
                          const char *out[VARIABLES_MAX])
{
    struct worker_task *task = program->task;
    struct remote_table table = {.warehouse = STR("")};
    struct str fence =
        arena_printf(task->arena, "%" PRIu64 ":%" PRIu64, task->fence.task, task->fence.fence);
    char parent[TRACE_PARENT_TEXT_SIZE];
    struct buf name;
    size_t count = 0;
    buf_init(&name, task->arena, SIZE_MAX);
    if (is_ok(remote_table_named(task->input, NULL, &table)))
        name_write(&name, &table.name, table.name.count);
    (void)json_as_str(json_get(task->input, "warehouse"), &table.warehouse);
    add(task, out, &count, "TARN_TASK", fence);
    add(task, out, &count, "TARN_URI", task->remote->uri);
    add(task, out, &count, "TARN_TOKEN", remote_token(task->remote, task->arena));
    add(task, out, &count, "TARN_TOKEN_FILE", program->token_path);
    add(task, out, &count, "TARN_CA_CERT", str_from(task->remote->tls.ca));
    add(task, out, &count, "TARN_CLIENT_CERT", str_from(task->remote->tls.cert));
    add(task, out, &count, "TARN_CLIENT_KEY", str_from(task->remote->tls.key));
    add(task, out, &count, "TARN_WAREHOUSE", table.warehouse);
    add(task, out, &count, "TARN_TABLE", buf_view(&name));
    if (remote_traceparent(task->remote, parent))
        add(task, out, &count, "TRACEPARENT", (struct str){parent, sizeof(parent)});
    add_gpus(task, task->arena, out, &count);
    out[count] = NULL;
    for (size_t i = 0; i < count; i++)
        if (out[i] == NULL)
            return NO_MEMORY(diag);
    return buf_finish(&name, "a table's name", diag);
}

/* The result is the last line that is a JSON object, if any. */
static struct str find_result(struct str output, struct arena *arena, const struct json **out)
{
    const struct json_limits limits = json_limits_request();
    while (output.size > 0) {
        size_t begin = (size_t)(str_rfind(output, '\n') + 1);
        struct str line = str_from_pos(output, begin);
        if (str_starts(line, STR("{")) && is_ok(json_parse(arena, line, &limits, NULL, out)))
            return line;
        output = str_slice(output, 0, begin == 0 ? 0 : begin - 1);
    }
    *out = NULL;
    return STR("");
}

/* The end of the program's output as text, since a program may write any bytes. */
static struct str readable(struct arena *arena, struct str text)
{
    struct buf out;
    text = str_from_pos(text, text.size - u64_min(text.size, EVIDENCE_BYTES));
    while (text.size > 0 && ((unsigned char)text.data[0] & 0xC0) == 0x80)
        text = str_from_pos(text, 1); /* the rest of a character that was cut */
    if (str_is_utf8(text))
        return text;
    buf_init(&out, arena, SIZE_MAX);
    for (size_t i = 0; i < text.size; i++)
        buf_byte(&out, (unsigned char)text.data[i] < 0x80 ? text.data[i] : '?');
    return buf_view(&out);
}

/* What follows the last mark, since an engine's log would hide the reason. */
static struct str reason_in(struct str errors)
{
    const struct str mark = STR("tarn-error ");
    struct str reason = errors, rest = errors;
    for (struct str line; str_split(&rest, '\n', &line);)
        if (str_starts(line, mark))
            reason = str_from_pos(errors, (size_t)(line.data - errors.data) + mark.size);
    return reason;
}

static status failed(struct worker_task *task, const char *path, const struct process_end *end,
                     struct diag *diag)
{
    struct str text = readable(task->arena, reason_in(end->errors));
    task->evidence =
        arena_printf(task->arena, "%s ended with code %d: %.*s", path, end->code, STR_ARG(text));
    if (end->code == CODE_CONFLICT)
        return FAIL(diag, COMMIT_FAILED, "%s ended with code %d", path, end->code);
    if (end->code == CODE_AGAIN || end->code >= CODE_SIGNAL)
        return FAIL(diag, UNAVAILABLE, "%s ended with code %d", path, end->code);
    return FAIL(diag, INVALID, "%s ended with code %d", path, end->code);
}

static status make_token_file(struct program *program, struct diag *diag)
{
    struct worker_task *task = program->task;
    struct str token = remote_token(task->remote, task->arena);
    if (token.size == 0)
        return OK;
    program->token_path = arena_printf(task->arena, "%s/token", task->scratch);
    program->token_draft = arena_printf(task->arena, "%s/token.new", task->scratch);
    if (program->token_path.data == NULL || program->token_draft.data == NULL)
        return NO_MEMORY(diag);
    return write_token(program, token, diag);
}

status worker_run_program(struct worker_task *task, const char *path, struct str plan,
                          struct diag *diag)
{
    struct program program = {.task = task};
    const struct json *result;
    struct process_end end;
    struct buf input;
    const char *variables[VARIABLES_MAX];
    buf_init(&input, task->arena, SIZE_MAX);
    write_task(&input, task, plan);
    TRY(make_token_file(&program, diag));
    TRY(environment(&program, diag, variables));
    TRY(buf_finish(&input, "a program's input", diag));
    const struct process_order order = {
        .program = path, .environment = variables, .input = buf_view(&input)};
    worker_task_progress(task, "runs a program", 0, 0, "");
    TRY(run_near_gpus(&program, order, task->arena, diag, &end));
    if (end.code != 0) {
        TRY(save_checkpoint(&program, diag));
        return failed(task, path, &end, diag);
    }
    buf_str(&task->result, find_result(end.output, task->arena, &result));
    return OK;
}

status worker_run_rewriter(struct worker_task *task, struct str request, struct arena *arena,
                           struct diag *diag, const struct json **out)
{
    struct program program = {.task = task, .is_rewriter = true};
    const char *variables[VARIABLES_MAX] = {NULL};
    struct process_end end;
    struct json_writer w;
    struct buf gpus;
    size_t count = 0;
    buf_init(&gpus, arena, SIZE_MAX);
    json_writer_init(&w, &gpus);
    jw_object(&w);
    write_gpus(&w, task);
    add_gpus(task, arena, variables, &count);
    TRY(buf_finish(&gpus, "a program's input", diag));
    const struct process_order order = {.program = task->worker->options.rewriter,
                                        .environment = variables,
                                        .input = arena_printf(arena, "%.*s,%.*s\n",
                                                              STR_ARG(buf_view(&gpus)),
                                                              STR_ARG(str_from_pos(request, 1)))};
    if (order.input.data == NULL || (count > 0 && (variables[0] == NULL || variables[1] == NULL)))
        return NO_MEMORY(diag);
    TRY(run_near_gpus(&program, order, arena, diag, &end));
    (void)find_result(end.output, arena, out);
    return end.code == 0 ? OK : failed(task, order.program, &end, diag);
}
