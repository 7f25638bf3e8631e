/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify_table.c - the task verify-table: checks that every file of the current snapshot exists and
 * has the size that its manifest gives.
 *
 *   {"warehouse": "lake", "namespace": ["shop"], "table": "orders"}
 *
 * Problems that are found are the task's result, not its failure. Data is not read. A checkpoint
 * has the result up to then.
 */
#include "table/iceberg/manifest.h"
#include "worker/manifest_walk.h"
#include "worker/parallel.h"

#include <inttypes.h>

enum { PROBLEMS_SHOWN = 20, LOOKS = 256 };
static const size_t FILE_BYTES_MAX = (size_t)1 << 30;

struct problem {
    struct str path;
    struct str what;
};
/* A file that a manifest names, and the store's answer. */
struct look {
    struct str path;
    int64_t size; /* as the manifest has it */
    uint64_t bytes;
    status result;
    struct diag why;
};
struct verify {
    struct worker_task *task;
    struct remote_table table;
    struct arena list_arena;     /* of the manifest list */
    struct arena manifest_arena; /* of the manifest at hand */
    struct manifest_walk walk;
    uint64_t manifests, files, bytes;
    struct look *looks;
    size_t look_count;
    uint64_t problem_count;
    struct problem problems[PROBLEMS_SHOWN];
};

static status found(struct verify *verify, struct str path, struct str what, struct diag *diag)
{
    struct arena *arena = verify->task->arena;
    worker_task_log(verify->task, LOG_ERROR, "%.*s: %.*s", STR_ARG(path), STR_ARG(what));
    if (verify->problem_count++ >= PROBLEMS_SHOWN)
        return OK;
    struct problem problem = {arena_copy(arena, path), arena_copy(arena, what)};
    if (problem.path.data == NULL || problem.what.data == NULL)
        return FAIL(diag, NOMEM, "could not verify a table: no memory");
    verify->problems[verify->problem_count - 1] = problem;
    return OK;
}

/* A file that is not there is an answer; a store that does not answer is a failure. */
static bool is_answer(status result)
{
    enum status_class class_ = status_class_of(result.code);
    return class_ == CLASS_NOT_FOUND || class_ == CLASS_INVALID;
}

/* Asks the store about one file. Problems are reported later, in the order of the files. */
static status look_at(void *context, size_t index, struct diag *diag)
{
    struct verify *verify = context;
    struct look *look = &verify->looks[index];
    struct object_store *store = verify->table.store;
    struct str location;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    diag_reset(&look->why);
    look->result = remote_table_file(&verify->table, &arena, look->path, &look->why, &location);
    if (is_ok(look->result))
        look->result = store->ops->size(store, location, &look->why, &look->bytes);
    arena_deinit(&arena);
    if (is_ok(look->result) || is_answer(look->result))
        return OK;
    return diag_fail(diag, look->result.code, __FILE__, __LINE__, "%s",
                     diag_message(&look->why, look->result.code));
}

static status judge(struct verify *verify, const struct look *look, struct diag *diag)
{
    if (!is_ok(look->result))
        return found(verify, look->path, str_from(diag_message(&look->why, look->result.code)),
                     diag);
    verify->files++;
    verify->bytes += look->bytes;
    if (look->size < 0 || look->bytes == (uint64_t)look->size)
        return OK;
    return found(verify, look->path,
                 arena_printf(&verify->manifest_arena, "has %" PRIu64 " bytes instead of %" PRId64,
                              look->bytes, look->size),
                 diag);
}

/* Stores answer many parallel requests as fast as one. */
static status check_files(struct verify *verify, struct diag *diag)
{
    size_t count = verify->look_count;
    verify->look_count = 0;
    TRY(worker_task_check(verify->task, diag));
    TRY(parallel_run(verify->task->requests, count, look_at, verify, diag));
    for (size_t i = 0; i < count; i++)
        TRY(judge(verify, &verify->looks[i], diag));
    return OK;
}

/* *out is empty when the file is missing, which is reported as a problem. */
static status read_file(struct verify *verify, struct str path, struct arena *arena,
                        struct diag *diag, struct str *out)
{
    struct object_store *store = verify->table.store;
    struct diag why = {.count = 0};
    struct str location;
    *out = STR("");
    status result = remote_table_file(&verify->table, arena, path, &why, &location);
    if (is_ok(result))
        result = store->ops->read(store, location, FILE_BYTES_MAX, arena, &why, out);
    if (is_answer(result))
        return found(verify, path, str_from(diag_message(&why, result.code)), diag);
    return is_ok(result) ? OK
                         : diag_fail(diag, result.code, __FILE__, __LINE__, "%s",
                                     diag_message(&why, result.code));
}

static status check_entries(struct verify *verify, struct manifest *manifest, struct diag *diag)
{
    for (;;) {
        struct manifest_entry entry;
        bool more = false;
        TRY(manifest_next(manifest, diag, &entry, &more));
        if (!more)
            return check_files(verify, diag);
        if (entry.status_of == MANIFEST_DELETED)
            continue;
        struct str path = arena_copy(&verify->manifest_arena, entry.path);
        if (path.data == NULL)
            return FAIL(diag, NOMEM, "could not verify a table: no memory");
        verify->looks[verify->look_count++] = (struct look){.path = path, .size = entry.size_bytes};
        if (verify->look_count == LOOKS)
            TRY(check_files(verify, diag));
    }
}

static status check_manifest(struct verify *verify, const struct manifest_file *file,
                             struct diag *diag)
{
    struct manifest *manifest = NULL;
    struct diag why = {.count = 0};
    struct str bytes;
    arena_reset(&verify->manifest_arena);
    TRY(read_file(verify, file->path, &verify->manifest_arena, diag, &bytes));
    verify->manifests++;
    if (bytes.size == 0)
        return OK;
    status opened = manifest_open(&verify->manifest_arena, bytes, &why, &manifest);
    if (!is_ok(opened))
        return found(verify, file->path, str_from(diag_message(&why, opened.code)), diag);
    status result = check_entries(verify, manifest, diag);
    manifest_close(manifest);
    return result;
}

static void write_result(const struct verify *verify, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_key(&w, "manifests");
    jw_u64(&w, verify->manifests);
    jw_key(&w, "files");
    jw_u64(&w, verify->files);
    jw_key(&w, "bytes");
    jw_u64(&w, verify->bytes);
    jw_key(&w, "problems");
    jw_u64(&w, verify->problem_count);
    jw_key(&w, "examples");
    jw_array(&w);
    for (size_t i = 0; i < u64_min(verify->problem_count, PROBLEMS_SHOWN); i++) {
        jw_object(&w);
        jw_key(&w, "file");
        jw_str(&w, verify->problems[i].path);
        jw_key(&w, "what");
        jw_str(&w, verify->problems[i].what);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
}

/* --- all manifests --- */

static void take_over(struct verify *verify, const struct json *state)
{
    struct json_iter iter = json_iter(json_get(state, "examples"));
    const struct json *example;
    size_t count = 0;
    (void)json_as_u64(json_get(state, "manifests"), &verify->manifests);
    (void)json_as_u64(json_get(state, "files"), &verify->files);
    (void)json_as_u64(json_get(state, "bytes"), &verify->bytes);
    (void)json_as_u64(json_get(state, "problems"), &verify->problem_count);
    while (count < PROBLEMS_SHOWN && json_next(&iter, NULL, &example)) {
        struct problem *problem = &verify->problems[count++];
        *problem = (struct problem){STR(""), STR("")};
        (void)json_as_str(json_get(example, "file"), &problem->path);
        (void)json_as_str(json_get(example, "what"), &problem->what);
    }
}

static status save(struct verify *verify, const struct manifest_file *line, struct diag *diag)
{
    struct arena arena;
    struct buf state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&state, &arena, SIZE_MAX);
    write_result(verify, &state);
    status result = manifest_walk_save(&verify->walk, line, buf_view(&state), diag);
    arena_deinit(&arena);
    return result;
}

static status check_manifests(struct verify *verify, struct manifest_file *lines, size_t count,
                              struct diag *diag)
{
    const struct json *state = NULL;
    size_t done =
        manifest_walk_begin(&verify->walk, verify->task, &verify->table, lines, count, &state);
    take_over(verify, state);
    for (size_t i = done; i < count; i++) {
        TRY(check_manifest(verify, &lines[i], diag));
        worker_task_progress(verify->task, "verifying", i + 1, count, "manifests");
        if (worker_task_is_checkpoint_due(verify->task))
            TRY(save(verify, &lines[i], diag));
    }
    return OK;
}

static status read_lines(struct verify *verify, struct str file, struct diag *diag,
                         struct buf *lines)
{
    struct manifest_list *list = NULL;
    struct manifest_file line;
    bool found = true;
    TRY(manifest_list_open(&verify->list_arena, file, diag, &list));
    status result = manifest_list_next(list, diag, &line, &found);
    while (is_ok(result) && found) {
        const struct manifest_file kept = {.path = arena_copy(&verify->list_arena, line.path),
                                           .sequence_number = line.sequence_number};
        buf_append(lines, &kept, sizeof(kept));
        result = kept.path.data == NULL ? FAIL(diag, NOMEM, "could not verify a table: no memory")
                                        : manifest_list_next(list, diag, &line, &found);
    }
    manifest_list_close(list);
    TRY(result);
    return buf_finish(lines, "the lines of a manifest list", diag);
}

static status check_snapshot(struct verify *verify, const struct json *snapshot, struct diag *diag)
{
    struct buf lines;
    struct str path;
    struct str bytes;
    TRY(json_need_str(snapshot, "manifest-list", "the snapshot", diag, &path));
    TRY(read_file(verify, path, &verify->list_arena, diag, &bytes));
    if (bytes.size == 0)
        return OK;
    buf_init(&lines, &verify->list_arena, SIZE_MAX);
    TRY(read_lines(verify, bytes, diag, &lines));
    return check_manifests(verify, (void *)lines.data, lines.size / sizeof(struct manifest_file),
                           diag);
}

static status verify_all(struct verify *verify, struct diag *diag)
{
    TRY(remote_table_load(verify->task->remote, verify->task->arena, diag, &verify->table));
    const struct json *snapshot = table_current_json(verify->table.metadata);
    if (snapshot != NULL)
        TRY(check_snapshot(verify, snapshot, diag));
    worker_task_log(verify->task, LOG_INFO,
                    "looked at %" PRIu64 " files of %" PRIu64 " manifests: %" PRIu64 " problems",
                    verify->files, verify->manifests, verify->problem_count);
    write_result(verify, &verify->task->result);
    return OK;
}

status worker_verify_table(struct worker_task *task, struct diag *diag)
{
    struct verify verify = {.task = task, .looks = ARENA_ARRAY(task->arena, struct look, LOOKS)};
    if (verify.looks == NULL)
        return FAIL(diag, NOMEM, "could not verify a table: no memory");
    TRY(remote_table_named(task->input, diag, &verify.table));
    arena_init(&verify.list_arena, allocator_heap(), task->memory_bytes / 2);
    arena_init(&verify.manifest_arena, allocator_heap(), task->memory_bytes / 2);
    status result = verify_all(&verify, diag);
    remote_table_close(&verify.table);
    arena_deinit(&verify.manifest_arena);
    arena_deinit(&verify.list_arena);
    return result;
}
