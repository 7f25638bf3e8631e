/* SPDX-License-Identifier: Apache-2.0 */
/*
 * make_manifests.c - writes the manifests of a very large table, whose data does not exist.
 *
 *   make-manifests METADATA FILES DAYS DELETE_EVERY TOUCHED [--empty]
 *
 * METADATA is JSON of a table of format version 2. Its spec has two int fields, a day and a shard;
 * all other columns are long. FILES data files of 400 to 600 MiB cover the days in order. Every
 * DELETE_EVERY-th has a file of position deletes. The first TOUCHED files are made, empty. Each
 * manifest has the next sequence number. Prints the manifest list's location and the last number.
 */
#include "base/prng.h"
#include "table/iceberg/snapshot_write.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PER_MANIFEST = 10000,
    SHARDS = 16,
    COLUMNS_MAX = 100,
    PATH_BYTES = 512,
    LINKS_MAX = 50000,
    ROW_BYTES = 200
};

static struct {
    struct arena arena;
    struct diag diag;
    struct prng prng;
    const struct table *table;
    struct manifest_spec *spec;
    struct manifest_list_writer list;
    uint64_t files, days, delete_every, touched;
    int64_t sequence_number;
    bool are_empty; /* The files have the size 0, so a copy has no bytes to compare. */
} run;

static void must(status result)
{
    if (is_ok(result))
        return;
    (void)fprintf(stderr, "make-manifests: %s\n", diag_message(&run.diag, result.code));
    exit(1);
}

static const char *local(const char *location)
{
    return location + strlen("file://");
}

static void store(const char *location, struct str bytes)
{
    FILE *file = fopen(local(location), "wb");
    if (file == NULL || fwrite(bytes.data, 1, bytes.size, file) != bytes.size || fclose(file) != 0)
        must(FAIL(&run.diag, IO, "could not write %s", location));
}

static uint64_t day_of(uint64_t number)
{
    return number * run.days / run.files;
}

static struct str path_of(uint64_t number, const char *ending, char out[PATH_BYTES])
{
    int size = snprintf(out, PATH_BYTES, "%.*s/data/day=%llu/%09llu-%016llx%s",
                        STR_ARG(run.table->location), (unsigned long long)day_of(number),
                        (unsigned long long)number,
                        (unsigned long long)(number * UINT64_C(0x9E3779B97F4A7C15)), ending);
    ASSERT(size > 0 && size < PATH_BYTES);
    return (struct str){out, (size_t)size};
}

/* Most files are hard links, which need no inode. */
static void touch(char *path)
{
    static char first[PATH_BYTES];
    static uint64_t count;
    char *slash = strrchr(path, '/');
    ASSERT(slash != NULL);
    *slash = '\0';
    (void)mkdir(local(path), 0777);
    *slash = '/';
    if (count++ % LINKS_MAX == 0) {
        store(path, STR(""));
        memcpy(first, path, PATH_BYTES);
    } else if (link(local(first), local(path)) != 0) {
        must(FAIL(&run.diag, IO, "could not make %s", path));
    }
}

static void add_file(struct manifest_writer *writer, uint64_t number, bool is_deletes)
{
    static struct data_metric metrics[COLUMNS_MAX];
    static int64_t bounds[COLUMNS_MAX][2];
    char path[PATH_BYTES], data[PATH_BYTES];
    struct avro_datum partition[] = {
        {.kind = AVRO_DATUM_I64, .id = 1000, .i64 = (int64_t)day_of(number)},
        {.kind = AVRO_DATUM_I64, .id = 1001, .i64 = (int64_t)(number % SHARDS)}};
    int64_t size = is_deletes ? 2000 : (400 << 20) + (int64_t)prng_below(&run.prng, 200 << 20);
    struct data_entry entry = {
        .file = {.content = is_deletes ? MANIFEST_FILE_POSITION_DELETES : MANIFEST_FILE_DATA,
                 .path = path_of(number, is_deletes ? "-deletes.parquet" : ".parquet", path),
                 .format = STR("PARQUET"),
                 .partition = partition,
                 .partition_count = COUNTOF(partition),
                 .record_count = size / ROW_BYTES,
                 .size_bytes = run.are_empty ? 0 : size,
                 .metrics = metrics},
        .status_of = MANIFEST_ADDED,
        .snapshot_id = 1,
        .sequence_number = DATA_INHERITS,
        .file_sequence_number = DATA_INHERITS};
    if (is_deletes)
        entry.file.referenced_data_file = path_of(number, ".parquet", data);
    for (int32_t id = 3; id <= run.table->last_column_id && !is_deletes; id++) {
        int64_t *range = bounds[entry.file.metric_count];
        range[0] = (int64_t)prng_below(&run.prng, 1 << 24);
        range[1] = range[0] + (int64_t)prng_below(&run.prng, 1 << 30);
        metrics[entry.file.metric_count++] =
            (struct data_metric){id,
                                 size / 20 + (int64_t)prng_below(&run.prng, 4096),
                                 entry.file.record_count,
                                 0,
                                 -1,
                                 {(const char *)&range[0], 8},
                                 {(const char *)&range[1], 8}};
    }
    must(manifest_writer_add(writer, &entry, &run.diag));
    if (number < run.touched)
        touch(path);
}

static void add_manifests(bool is_deletes)
{
    uint64_t step = is_deletes ? run.delete_every : 1;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 30);
    for (uint64_t number = 0; number < run.files; arena_reset(&arena)) {
        const struct manifest_head head = {.spec = run.spec,
                                           .format_version = 2,
                                           .content = is_deletes ? MANIFEST_DELETES : MANIFEST_DATA,
                                           .snapshot_id = 1,
                                           .sequence_number = ++run.sequence_number};
        struct manifest_writer *writer;
        struct manifest_file line;
        struct str bytes;
        must(manifest_writer_open(&arena, &head, &run.diag, &writer));
        for (size_t i = 0; i < PER_MANIFEST && number < run.files; i++, number += step)
            add_file(writer, number, is_deletes);
        must(manifest_writer_finish(writer, &run.diag, &bytes, &line));
        line.path = arena_printf(&arena, "%.*s/metadata/large-m%lld.avro",
                                 STR_ARG(run.table->location), (long long)run.sequence_number);
        store(line.path.data, bytes);
        must(manifest_list_add(&run.list, &line, &run.diag));
    }
    arena_deinit(&arena);
}

int main(int argc, char **argv)
{
    const struct json_limits limits = json_limits_document();
    const struct manifest_list_head head = {.format_version = 2, .snapshot_id = 1};
    uint64_t *const numbers[] = {&run.files, &run.days, &run.delete_every, &run.touched};
    const struct json *metadata;
    struct str bytes;
    run.are_empty = strcmp(argv[argc - 1], "--empty") == 0;
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        if (argc != 6 + run.are_empty || !str_to_u64(str_from(argv[i + 2]), numbers[i]))
            must(
                FAIL(&run.diag, USAGE, "takes METADATA FILES DAYS DELETE_EVERY TOUCHED [--empty]"));
    arena_init(&run.arena, allocator_heap(), 1 << 30);
    prng_init(&run.prng, 1);
    must(json_parse(&run.arena, str_from(argv[1]), &limits, &run.diag, &metadata));
    must(table_parse(metadata, &run.arena, &run.diag, &run.table));
    ASSERT(run.table->last_column_id <= COLUMNS_MAX && run.delete_every > 0);
    must(manifest_spec_make(&run.arena, run.table, 0, &run.diag, &run.spec));
    manifest_list_begin(&run.list, &run.arena, 1 << 28, &head);
    add_manifests(false);
    add_manifests(true);
    must(manifest_list_finish(&run.list, &run.diag, &bytes));
    struct str location =
        arena_printf(&run.arena, "%.*s/metadata/snap-1-large.avro", STR_ARG(run.table->location));
    store(location.data, bytes);
    printf("%s %lld\n", location.data, (long long)run.sequence_number);
    arena_deinit(&run.arena);
    return 0;
}
