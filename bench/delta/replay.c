/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replay.c - reads the live files of a local Delta table with their statistics, and prints how many
 * there are.
 *
 * usage: delta-replay file:///FOLDER
 */
#include "io/catalog/foreign_files.h"
#include "table/delta/log.h"

#include <stdio.h>

static status as_it_is(struct foreign_files *files, struct str location, struct arena *arena,
                       struct diag *diag, struct str *out)
{
    (void)files;
    *out = arena_copy(arena, location);
    return out->data != NULL ? OK : NO_MEMORY(diag);
}

static status count_file(void *context, const struct delta_action *add, struct diag *diag)
{
    (void)diag;
    *(size_t *)context += json_text(add->body, "stats").size > 0;
    return OK;
}

static status replay(struct foreign_files *files, struct diag *diag, size_t *out_count)
{
    const struct delta_reading reading = {&files->base, 1U << DELTA_ADD, .with_stats = true,
                                          .take = count_file, .context = out_count};
    struct delta_listing listing;
    TRY(delta_log_list(&files->base, &files->arena, diag, &listing));
    const struct delta_segment segment = delta_segment_in(&listing, listing.newest);
    return delta_replay(&segment, &reading, diag);
}

int main(int argc, char **argv)
{
    struct foreign_files files = {.find = as_it_is};
    struct diag diag = {0};
    size_t count = 0;
    if (argc != 2)
        return 2;
    status result = object_store_open(str_from(argv[1]), NULL, &diag, &files.store);
    if (is_ok(result)) {
        foreign_files_open(&files, env_linux(), str_from(argv[1]));
        result = foreign_files_close(&files, replay(&files, &diag, &count), &diag);
    }
    if (!is_ok(result))
        (void)fprintf(stderr, "%s\n", diag_message(&diag, result.code));
    (void)printf("%zu\n", count);
    return !is_ok(result);
}
