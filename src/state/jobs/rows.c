/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows.c - the rows of jobs as structs. Small counters are varints. All other rows are JSON objects
 * by the tables of fields.c, so a later version may add members.
 */
#include "state/jobs/jobs_internal.h"

#include <inttypes.h>

enum { ROW_BYTES_MAX = 4 * JOBS_INPUT_MAX, NUMBERS_MAX = 16 };

status rows__check_stored_name(struct str name, const char *what, struct diag *diag)
{
    ptrdiff_t mark = name.size == 0 ? -1 : str_find(name, '~');
    if (mark < 1 || mark >= JOBS_TENANT_MAX)
        return name_rule_check(name, what, diag);
    TRY(name_rule_check(str_slice(name, 0, (size_t)mark), "a tenant", diag));
    return name_rule_check(str_from_pos(name, (size_t)mark + 1), what, diag);
}

status rows__mark(struct jobs_context *context, const struct key *key)
{
    return kv_put(context->batch, key_str(key), (struct str){"", 0}, context->diag);
}

/* --- rows of numbers --- */

status rows__numbers(struct jobs_context *context, const struct key *key, uint64_t *out,
                     size_t count, bool *out_found)
{
    struct str value;
    TRY(kv_get(context->view, key_str(key), context->diag, &value, out_found));
    struct cursor at = cursor_of(*out_found ? value : (struct str){"", 0});
    for (size_t i = 0; i < count; i++)
        out[i] = cursor_left(&at) > 0 ? cursor_varint(&at) : 0;
    return at.failed ? FAIL(context->diag, CORRUPT, "a row of numbers of jobs cannot be read") : OK;
}

status rows__numbers_put(struct jobs_context *context, const struct key *key,
                         const uint64_t *numbers, size_t count)
{
    struct buf value;
    buf_init(&value, context->arena, 10 * NUMBERS_MAX);
    for (size_t i = 0; i < count; i++)
        buf_varint(&value, numbers[i]);
    TRY(buf_finish(&value, "a row of jobs", context->diag));
    return kv_put(context->batch, key_str(key), buf_view(&value), context->diag);
}

status rows__counters(struct jobs_context *context, struct jobs_counters *out)
{
    uint64_t numbers[2 + JOBS_RESOURCES];
    struct key key = key_jobs(KEY_JOBS_COUNTERS);
    bool found = false;
    TRY(rows__numbers(context, &key, numbers, COUNTOF(numbers), &found));
    *out = (struct jobs_counters){.next_task = found ? numbers[0] : 1, .ended = numbers[1]};
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        out->capacity.of[i] = (uint32_t)numbers[2 + i];
    return OK;
}

status rows__counters_put(struct jobs_context *context, const struct jobs_counters *counters)
{
    uint64_t numbers[2 + JOBS_RESOURCES] = {counters->next_task, counters->ended};
    struct key key = key_jobs(KEY_JOBS_COUNTERS);
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        numbers[2 + i] = counters->capacity.of[i];
    return rows__numbers_put(context, &key, numbers, COUNTOF(numbers));
}

static struct key pool_key(struct str name)
{
    struct key key = key_jobs(KEY_JOBS_POOL);
    key_name(&key, name);
    return key;
}

status rows__pool(struct jobs_context *context, struct str name, struct jobs_pool *out)
{
    uint64_t numbers[3];
    struct key key = pool_key(name);
    bool found = false;
    TRY(rows__numbers(context, &key, numbers, COUNTOF(numbers), &found));
    *out = (struct jobs_pool){found ? numbers[0] : 1, numbers[1], numbers[2]};
    return OK;
}

/* A pool with the default values has no row. */
status rows__pool_put(struct jobs_context *context, struct str name, const struct jobs_pool *pool)
{
    const uint64_t numbers[] = {pool->capacity, pool->used, pool->waiting};
    struct key key = pool_key(name);
    if (pool->capacity == 1 && pool->used == 0 && pool->waiting == 0)
        return kv_delete(context->batch, key_str(&key), context->diag);
    return rows__numbers_put(context, &key, numbers, COUNTOF(numbers));
}

static struct key load_key(struct str queue)
{
    struct key key = key_jobs(KEY_JOBS_LOAD);
    key_name(&key, queue);
    return key;
}

/* The struct consists of numbers. */
enum { LOAD_NUMBERS = sizeof(struct jobs_load) / sizeof(uint64_t) };
_Static_assert(sizeof(struct jobs_load) <= NUMBERS_MAX * sizeof(uint64_t),
               "the load of a queue has too many numbers");

status rows__load(struct jobs_context *context, struct str queue, struct jobs_load *out)
{
    uint64_t numbers[LOAD_NUMBERS];
    struct key key = load_key(queue);
    bool found = false;
    TRY(rows__numbers(context, &key, numbers, LOAD_NUMBERS, &found));
    memcpy(out, numbers, sizeof(*out));
    return OK;
}

/* A queue without tasks and workers has no row. */
status rows__load_put(struct jobs_context *context, struct str queue, const struct jobs_load *load)
{
    uint64_t numbers[LOAD_NUMBERS];
    uint64_t any = 0;
    struct key key = load_key(queue);
    memcpy(numbers, load, sizeof(*load));
    for (size_t i = 0; i < LOAD_NUMBERS; i++)
        any |= numbers[i];
    if (any == 0)
        return kv_delete(context->batch, key_str(&key), context->diag);
    return rows__numbers_put(context, &key, numbers, LOAD_NUMBERS);
}

static struct key unique_key(struct str name)
{
    struct key key = key_jobs(KEY_JOBS_UNIQUE);
    key_name(&key, name);
    return key;
}

status rows__unique(struct jobs_context *context, struct str name, uint64_t *out_task)
{
    struct key key = unique_key(name);
    bool found = false;
    *out_task = 0;
    return name.size == 0 ? OK : rows__numbers(context, &key, out_task, 1, &found);
}

status rows__unique_put(struct jobs_context *context, struct str name, uint64_t task)
{
    struct key key = unique_key(name);
    if (task == 0)
        return kv_delete(context->batch, key_str(&key), context->diag);
    return rows__numbers_put(context, &key, &task, 1);
}

static struct key share_key(const struct jobs_work *work)
{
    struct key key = key_jobs(KEY_JOBS_SHARE);
    key_text(&key, work->queue);
    key_name(&key, work->tenant);
    return key;
}

status rows__share(struct jobs_context *context, const struct jobs_work *work,
                   struct jobs_share *out)
{
    uint64_t numbers[1 + 2 * JOBS_BANDS];
    struct key key = share_key(work);
    bool found = false;
    TRY(rows__numbers(context, &key, numbers, COUNTOF(numbers), &found));
    *out = (struct jobs_share){.weight = found ? numbers[0] : 100};
    memcpy(out->ready, &numbers[1], sizeof(out->ready));
    memcpy(out->virtual_time, &numbers[1 + JOBS_BANDS], sizeof(out->virtual_time));
    return OK;
}

status rows__share_put(struct jobs_context *context, const struct jobs_work *work,
                       const struct jobs_share *share)
{
    uint64_t numbers[1 + 2 * JOBS_BANDS] = {share->weight};
    struct key key = share_key(work);
    memcpy(&numbers[1], share->ready, sizeof(share->ready));
    memcpy(&numbers[1 + JOBS_BANDS], share->virtual_time, sizeof(share->virtual_time));
    return rows__numbers_put(context, &key, numbers, COUNTOF(numbers));
}

static struct key clocks_key(struct str queue)
{
    struct key key = key_jobs(KEY_JOBS_CLOCKS);
    key_name(&key, queue);
    return key;
}

status rows__clocks(struct jobs_context *context, struct str queue, uint64_t out[JOBS_BANDS])
{
    struct key key = clocks_key(queue);
    bool found = false;
    return rows__numbers(context, &key, out, JOBS_BANDS, &found);
}

status rows__clocks_put(struct jobs_context *context, struct str queue,
                        const uint64_t clocks[JOBS_BANDS])
{
    struct key key = clocks_key(queue);
    return rows__numbers_put(context, &key, clocks, JOBS_BANDS);
}

/* --- rows of structs --- */

static status get_struct(struct jobs_context *context, const struct key *key,
                         const struct fields *fields, void *out)
{
    const struct json *row;
    struct str value;
    bool found = false;
    TRY(kv_get(context->view, key_str(key), context->diag, &value, &found));
    if (!found)
        return FAIL(context->diag, NOT_FOUND, "%s does not exist", fields->what);
    if (!is_ok(json_parse_document(context->arena, value, NULL, &row)))
        TRY(repair__row(context, value, fields->what, &row));
    return fields_read(row, fields, false, context->arena, context->diag, out);
}

static status put_struct(struct jobs_context *context, const struct key *key,
                         const struct fields *fields, const void *from)
{
    struct json_writer w;
    struct buf value;
    buf_init(&value, context->arena, ROW_BYTES_MAX);
    json_writer_init(&w, &value);
    fields_write(&w, fields, from);
    TRY(buf_finish(&value, fields->what, context->diag));
    return kv_put(context->batch, key_str(key), buf_view(&value), context->diag);
}

static struct key task_key(uint64_t id)
{
    struct key key = key_jobs(KEY_JOBS_TASK);
    key_u64(&key, id);
    return key;
}

static status get_named(struct jobs_context *context, enum key_jobs_kind kind, struct str name,
                        const struct fields *fields, void *out)
{
    struct key key = key_jobs(kind);
    key_name(&key, name);
    status found = get_struct(context, &key, fields, out);
    if (found.code != STATUS_NOT_FOUND)
        return found;
    diag_reset(context->diag);
    return FAIL(context->diag, NOT_FOUND, "%s \"%.*s\" does not exist", fields->what,
                STR_ARG(name));
}

static struct key named_key(enum key_jobs_kind kind, struct str name)
{
    struct key key = key_jobs(kind);
    key_name(&key, name);
    return key;
}

status rows__task(struct jobs_context *context, uint64_t id, struct jobs_task *out)
{
    struct key key = task_key(id);
    *out = (struct jobs_task){.id = id, .work.has_band = true};
    status found = get_struct(context, &key, &fields__task, out);
    /* Older versions stored automatic maintenance without attempts and without a tenant. The tenant
     * stays empty, since it is in the keys of the task's other rows. */
    if (out->work.attempts_max == 0)
        out->work.attempts_max = JOBS_ATTEMPTS_DEFAULT;
    if (found.code != STATUS_CORRUPT && found.code != STATUS_NOT_FOUND)
        return found;
    diag_reset(context->diag);
    if (found.code == STATUS_NOT_FOUND)
        return FAIL(context->diag, NOT_FOUND, "the task %" PRIu64 " does not exist", id);
    return FAIL(context->diag, CORRUPT, "the row of task %" PRIu64 " cannot be read", id);
}

status rows__task_put(struct jobs_context *context, const struct jobs_task *task)
{
    struct key key = task_key(task->id);
    return put_struct(context, &key, &fields__task, task);
}

status rows__definition(struct jobs_context *context, struct str name, struct jobs_definition *out)
{
    *out = (struct jobs_definition){.work.has_band = true};
    return get_named(context, KEY_JOBS_DEFINITION, name, &fields__definition, out);
}

status rows__definition_put(struct jobs_context *context, const struct jobs_definition *definition)
{
    struct key key = named_key(KEY_JOBS_DEFINITION, definition->name);
    return put_struct(context, &key, &fields__definition, definition);
}

status rows__worker(struct jobs_context *context, struct str name, struct jobs_worker *out)
{
    *out = (struct jobs_worker){.session = 0};
    return get_named(context, KEY_JOBS_WORKER, name, &fields__worker, out);
}

status rows__worker_put(struct jobs_context *context, const struct jobs_worker *worker)
{
    struct key key = named_key(KEY_JOBS_WORKER, worker->name);
    return put_struct(context, &key, &fields__worker, worker);
}

/* --- scans --- */

static status collect(struct jobs_context *context, struct kv_cursor *cursor, size_t max,
                      struct str *keys, size_t *out_count)
{
    struct str key;
    struct str value;
    bool found = true;
    *out_count = 0;
    while (*out_count < max) {
        TRY(kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            return OK;
        keys[*out_count] = arena_copy(context->arena, key);
        if (keys[(*out_count)++].data == NULL)
            return NO_MEMORY(context->diag);
    }
    return OK;
}

status rows__keys(struct jobs_context *context, const struct key *prefix, const struct key *from,
                  size_t max, struct str **out, size_t *out_count)
{
    struct kv_cursor *cursor;
    struct str end;
    TRY(ALLOCATE(context->arena, *out, max, context->diag));
    TRY(kv_prefix_end(context->arena, key_str(prefix), context->diag, &end));
    TRY(kv_scan(context->view, context->arena, key_str(from), end, context->diag, &cursor));
    status result = collect(context, cursor, max, *out, out_count);
    kv_close(cursor);
    return result;
}
