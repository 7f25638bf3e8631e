/* SPDX-License-Identifier: Apache-2.0 */
/*
 * splice_files.c - splices local Parquet files by table/parquet/splice.h.
 *
 * usage: splice-files OUT FILE...                             without lineage
 *        splice-files OUT FILE,FIRST-ROW-ID,SEQUENCE...       with it; FIRST-ROW-ID may be -1
 *
 * FILE may have a '-' before it: its place is kept, its rows are left out. Prints each file's first
 * row in OUT, and what it took; a refusal's reason goes to stderr (exit status 1).
 */
#include "table/parquet/splice.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { TAIL_GUESS_BYTES = 64 << 10 };

static void need(bool ok, const char *what)
{
    if (ok)
        return;
    perror(what);
    exit(2);
}

static void stop_unless(status result, const struct diag *diag, const char *path)
{
    if (is_ok(result))
        return;
    (void)fprintf(stderr, "%s: %s\n", path, diag_message(diag, result.code));
    exit(1);
}

static struct str read_tail(struct arena *arena, int file, int64_t file_size, int64_t size)
{
    size = size < file_size ? size : file_size;
    char *bytes = arena_alloc(arena, (size_t)size);
    need(bytes != NULL, "memory");
    need(pread(file, bytes, (size_t)size, file_size - size) == size, "pread");
    return (struct str){bytes, (size_t)size};
}

static void open_input(struct arena *arena, const char *path, int file, struct parquet_file *out)
{
    struct stat about;
    struct diag diag = {.count = 0};
    int64_t size;
    need(fstat(file, &about) == 0, path);
    struct str tail = read_tail(arena, file, about.st_size, TAIL_GUESS_BYTES);
    struct str end = str_from_pos(tail, tail.size - PARQUET_END_BYTES);
    stop_unless(parquet_tail_size(end, about.st_size, &diag, &size), &diag, path);
    if (size > (int64_t)tail.size)
        tail = read_tail(arena, file, about.st_size, size);
    stop_unless(parquet_open(arena, tail, about.st_size, &diag, out), &diag, path);
    if (splice_tail_size(out) > (int64_t)tail.size)
        out->tail = read_tail(arena, file, about.st_size, splice_tail_size(out));
}

static void copy(int from, int64_t offset, int64_t size, int to)
{
    loff_t at = offset;
    while (size > 0) {
        ssize_t copied = copy_file_range(from, &at, to, NULL, (size_t)size, 0);
        need(copied > 0, "copy_file_range");
        size -= copied;
    }
}

static void write_output(const char *path, const struct splice_plan *plan, const int *files)
{
    int out = open(path, O_CREAT | O_TRUNC | O_WRONLY, 0644);
    need(out >= 0, path);
    for (size_t i = 0; i < plan->range_count; i++)
        copy(files[plan->ranges[i].input], plan->ranges[i].offset, plan->ranges[i].size_bytes, out);
    need(write(out, plan->tail.data, plan->tail.size) == (ssize_t)plan->tail.size, path);
    need(fsync(out) == 0 && close(out) == 0, path);
}

static int64_t elapsed_ms(const struct timespec *began)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (now.tv_sec - began->tv_sec) * 1000 + (now.tv_nsec - began->tv_nsec) / 1000000;
}

static void report(const struct splice_plan *plan, size_t count, const struct timespec *began)
{
    struct rusage used;
    (void)getrusage(RUSAGE_SELF, &used);
    for (size_t i = 0; i < count; i++)
        printf("%" PRId64 "%c", plan->first_rows[i], i + 1 < count ? ' ' : '\n');
    int64_t cpu_ms = (used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000 +
                     (used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1000;
    (void)fprintf(stderr,
                  "%" PRId64 " bytes, %" PRId64 " rows, %zu new bytes, %" PRId64 " ms, %" PRId64
                  " ms CPU, %ld KiB memory\n",
                  plan->size_bytes, plan->output.rows, plan->tail.size, elapsed_ms(began), cpu_ms,
                  used.ru_maxrss);
}

int main(int argc, char **argv)
{
    size_t count = argc < 3 ? 0 : (size_t)argc - 2;
    struct splice_input *inputs = calloc(count + 1, sizeof(*inputs));
    struct parquet_file *files = calloc(count + 1, sizeof(*files));
    int *handles = calloc(count + 1, sizeof(*handles));
    struct timespec began;
    struct arena arena;
    struct splice_plan plan;
    struct diag diag = {.count = 0};
    bool with_lineage = false;
    need(count > 0 && inputs != NULL && files != NULL && handles != NULL, "OUT FILE...");
    (void)clock_gettime(CLOCK_MONOTONIC, &began);
    arena_init(&arena, allocator_heap(), 1 << 30);
    for (size_t i = 0; i < count; i++) {
        char *path = argv[i + 2];
        char *first_row_id = strchr(path, ',');
        char *sequence = first_row_id == NULL ? NULL : strchr(first_row_id + 1, ',');
        if (sequence != NULL) {
            *first_row_id = '\0';
            with_lineage = true;
            inputs[i].first_row_id = strtoll(first_row_id + 1, NULL, 10);
            inputs[i].sequence_number = strtoll(sequence + 1, NULL, 10);
        }
        inputs[i].is_left_out = path[0] == '-';
        handles[i] = open(path + inputs[i].is_left_out, O_RDONLY);
        need(handles[i] >= 0, path);
        open_input(&arena, path, handles[i], &files[i]);
        inputs[i].file = &files[i];
    }
    stop_unless(splice_plan(&arena, inputs, count, with_lineage, &diag, &plan), &diag, argv[1]);
    write_output(argv[1], &plan, handles);
    report(&plan, count, &began);
    arena_deinit(&arena);
    free(inputs);
    free(files);
    free(handles);
    return 0;
}
