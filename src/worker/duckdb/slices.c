/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slices.c - divides the input files into slices that threads rewrite independently.
 *
 * The library plans each statement for the database's number of threads. While slices are written,
 * this number is one. Then the calling thread runs the whole statement, and rows go directly from
 * the reader to the writer.
 */
#include "worker/duckdb/slices.h"

#include "io/net/pool.h"

#include <stdatomic.h>

bool slices_choose(const struct files *files, size_t count, struct slice *out)
{
    uint64_t total = 0, at = 0;
    for (size_t i = 0; i < files->count; i++)
        total += files->files[i].size_bytes;
    for (size_t i = 0, next = 0; i < count; i++) {
        uint64_t begin = at, end = total / count * (i + 1);
        out[i] = (struct slice){.first = next};
        /* A file belongs to the slice in which its middle lies. */
        while (next < files->count &&
               (i + 1 == count || at + files->files[next].size_bytes / 2 < end)) {
            at += files->files[next].size_bytes;
            out[i].rows += files->files[next++].rows;
        }
        out[i].count = next - out[i].first;
        if (out[i].count == 0 || at - begin > total / count / 4 * 5)
            return false;
    }
    ASSERT(count > 0 && out[count - 1].first + out[count - 1].count == files->count);
    return true;
}

struct run {
    slices_write *write;
    void *context;
    struct writer *writers;
    size_t count;
    atomic_bool failed;
    status result; /* written by the thread that sets `failed` */
    struct diag *diag;
};
struct writer {
    struct pool_task task;
    struct run *run;
    struct engine engine; /* a connection of its own */
};

static void write_one(struct pool_task *task)
{
    struct writer *writer = CONTAINER_OF(task, struct writer, task);
    struct run *run = writer->run;
    struct diag diag = {.count = 0};
    status result =
        run->write(run->context, (size_t)(writer - run->writers), &writer->engine, &diag);
    if (is_ok(result) || atomic_exchange(&run->failed, true))
        return;
    run->result = result;
    if (run->diag != NULL)
        *run->diag = diag;
    for (size_t i = 0; i < run->count; i++)
        run->writers[i].engine.stop = true;
}

static status write_all(struct run *run, struct diag *diag)
{
    struct pool *pool = NULL;
    status result = OK;
    TRY(pool_open((uint32_t)run->count - 1, (uint32_t)run->count, diag, &pool));
    for (size_t i = 1; i < run->count && is_ok(result); i++)
        result = pool_submit(pool, &run->writers[i].task, diag);
    if (is_ok(result))
        write_one(&run->writers[0].task);
    pool_close(pool); /* waits for all */
    return is_ok(result) ? run->result : result;
}

status slices_run(struct engine *engine, size_t count, slices_write *write, void *context,
                  struct diag *diag)
{
    struct writer *writers = mem_zalloc(count * sizeof *writers);
    struct run run = {.write = write,
                      .context = context,
                      .writers = writers,
                      .count = count,
                      .result = OK,
                      .diag = diag};
    ASSERT(count > 1 && count <= SLICES_MAX);
    if (writers == NULL)
        return NO_MEMORY(diag);
    status result = engine__set_threads(engine, 1, diag);
    for (size_t i = 0; i < count && is_ok(result); i++) {
        writers[i].task.run = write_one;
        writers[i].run = &run;
        result = engine__open_another(engine, diag, &writers[i].engine);
    }
    if (is_ok(result))
        result = write_all(&run, diag);
    for (size_t i = 0; i < count; i++)
        engine__close_another(&writers[i].engine);
    mem_free(writers);
    if (result.code == STATUS_CANCELLED)
        engine->stop = false;
    status restored = engine__set_threads(engine, engine->threads, is_ok(result) ? diag : NULL);
    return is_ok(result) ? restored : result;
}
