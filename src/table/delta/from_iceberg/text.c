/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text.c - the text of a commit. The first one of a large table has a line for each file.
 */
#include "table/delta/from_iceberg/job.h"

enum { PART_BYTES = 32 << 20 };

status delta__end_line(struct delta_job *job)
{
    buf_byte(&job->text, '\n');
    TRY(buf_finish(&job->text, "a Delta commit", job->diag));
    TRY(foreign_progress(job->store, 1, job->diag));
    if (job->text.size < PART_BYTES)
        return OK;
    struct str location =
        arena_printf(job->arena, "%.*s/" DELTA_LOG "/" DELTA_STAGED "/%.*s.part-%zu",
                     STR_ARG(job->store->location), STR_ARG(job->name), job->part_count);
    if (!ARENA_GROW(job->arena, job->parts, job->part_count, job->part_capacity))
        return NO_MEMORY(job->diag);
    TRY(foreign_put(job->store, location, buf_view(&job->text), job->diag));
    job->parts[job->part_count++] = (struct foreign_piece){{NULL, job->text.size}, location};
    buf_clear(&job->text);
    return OK;
}

status delta__store_text(struct delta_job *job, struct str location, uint64_t *out_bytes)
{
    if (location.data == NULL ||
        !ARENA_GROW(job->arena, job->parts, job->part_count, job->part_capacity))
        return NO_MEMORY(job->diag);
    job->parts[job->part_count] = (struct foreign_piece){.bytes = buf_view(&job->text)};
    TRY(job->store->put_new(job->store, location, job->parts,
                            job->part_count + (job->text.size > 0), job->diag));
    *out_bytes = job->text.size;
    for (size_t i = 0; i < job->part_count; i++) {
        *out_bytes += job->parts[i].bytes.size;
        TRY(job->store->remove(job->store, &job->parts[i].source, 1, job->diag));
    }
    return OK;
}
