/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifests.c - tarn bench manifests: how fast entries of manifests are written and read, and
 * what it takes to put a hundred manifests together.
 *
 * All in memory, in one thread: 100,000 data files with the metrics of 20 columns.
 */
#include "bench.h"
#include "table/iceberg/rewrite_manifests.h"

enum { MANIFESTS = 100, FILES = 1000, QUICK_FILES = 50, COLUMNS = 20, BOUND_BYTES = 16 };
static const char metadata_text[] =
    "{\"format-version\":2,\"location\":\"file:///bench\",\"last-sequence-number\":1,"
    "\"current-schema-id\":0,\"schemas\":[{\"type\":\"struct\",\"schema-id\":0,\"fields\":"
    "[{\"id\":1,\"name\":\"day\",\"required\":false,\"type\":\"date\"}]}],\"partition-specs\":"
    "[{\"spec-id\":0,\"fields\":[{\"name\":\"day\",\"transform\":\"identity\",\"source-id\":1,"
    "\"field-id\":1000}]}]}";

struct lake {
    struct lake_reader reader;
    struct bench *bench;
    struct arena arena;
    struct diag diag;
    const struct table *metadata;
    struct snapshot_made made;
    uint64_t files; /* of each manifest */
};

static status read_file(struct lake_reader *self, struct str location, size_t size_max,
                        struct arena *arena, struct diag *diag, struct str *out)
{
    const struct lake *lake = CONTAINER_OF(self, struct lake, reader);
    (void)size_max;
    (void)arena;
    for (size_t i = 0; i < lake->made.file_count; i++) {
        if (str_eq(lake->made.files[i].location, location)) {
            *out = lake->made.files[i].bytes;
            return OK;
        }
    }
    return FAIL(diag, NOT_FOUND, "there is no file %.*s", STR_ARG(location));
}

static struct snapshot_base base_of(struct lake *lake, const struct json *parent, uint8_t number)
{
    struct snapshot_base base = {
        .metadata = lake->metadata, .parent = parent, .snapshot_id = number};
    base.uuid.bytes[0] = number;
    return base;
}

/* Names, sizes and bounds as engines write them: long, random, a little alike. */
struct entry {
    struct data_entry data;
    struct avro_datum day;
    struct data_metric metrics[COLUMNS];
    char bounds[COLUMNS * 2][BOUND_BYTES];
    char path[160];
    int64_t split;
};

static void fill(struct entry *entry, struct prng *prng)
{
    int size = snprintf(entry->path, sizeof(entry->path),
                        "s3://warehouse/shop/orders/data/day=%llu/%016llx%016llx-00001.parquet",
                        (unsigned long long)prng_below(prng, 365),
                        (unsigned long long)prng_u64(prng), (unsigned long long)prng_u64(prng));
    entry->split = 4;
    entry->day = (struct avro_datum){
        .kind = AVRO_DATUM_I64, .id = 1000, .i64 = (int64_t)prng_below(prng, 365)};
    for (int32_t i = 0; i < COLUMNS; i++) {
        for (size_t word = 0; word < BOUND_BYTES * 2; word += sizeof(uint64_t)) {
            uint64_t bits = prng_u64(prng) & UINT64_C(0xffffffff);
            memcpy(entry->bounds[i * 2] + word, &bits, sizeof(bits));
        }
        entry->metrics[i] = (struct data_metric){.id = i + 1,
                                                 .size_bytes = (int64_t)prng_below(prng, 1 << 20),
                                                 .values = 100000,
                                                 .nulls = (int64_t)prng_below(prng, 100),
                                                 .nans = -1,
                                                 .lower = {entry->bounds[i * 2], BOUND_BYTES},
                                                 .upper = {entry->bounds[i * 2 + 1], BOUND_BYTES}};
    }
    entry->data = (struct data_entry){.file = {.path = {entry->path, (size_t)size},
                                               .format = STR("PARQUET"),
                                               .partition = &entry->day,
                                               .partition_count = 1,
                                               .record_count = 100000,
                                               .size_bytes = (int64_t)prng_below(prng, 1 << 29),
                                               .metrics = entry->metrics,
                                               .metric_count = COLUMNS,
                                               .split_offsets = &entry->split,
                                               .split_count = 1},
                                      .status_of = MANIFEST_ADDED,
                                      .sequence_number = DATA_INHERITS,
                                      .file_sequence_number = DATA_INHERITS};
}

static status write_manifests(struct lake *lake, struct diag *diag)
{
    struct bench *bench = lake->bench;
    struct snapshot_base base = base_of(lake, NULL, 1);
    struct snapshot_writer writer;
    uint64_t spent_ns = 0;
    TRY(snapshot_writer_init(&writer, &base, &lake->arena, diag));
    for (int i = 0; i < MANIFESTS; i++) {
        struct manifest_writer *manifest;
        TRY(snapshot_writer_begin(&writer, 0, MANIFEST_DATA, diag, &manifest));
        for (uint64_t file = 0; file < lake->files; file++) {
            struct entry entry;
            fill(&entry, &bench->prng);
            uint64_t begin_ns = bench_now_ns(bench);
            TRY(manifest_writer_add(manifest, &entry.data, diag));
            spent_ns += bench_now_ns(bench) - begin_ns;
        }
        uint64_t begin_ns = bench_now_ns(bench);
        TRY(snapshot_writer_end(&writer, manifest, diag));
        spent_ns += bench_now_ns(bench) - begin_ns;
    }
    bench_record(bench, STR("write"), "entries_per_second",
                 (double)(lake->files * MANIFESTS) * 1e9 / (double)spent_ns, "1/s");
    return snapshot_writer_finish(&writer, "append", NULL, 0, diag, &lake->made);
}

static status read_manifests(struct lake *lake, bool with_metrics, struct diag *diag)
{
    struct bench *bench = lake->bench;
    struct arena arena;
    uint64_t begin_ns = bench_now_ns(bench);
    status result = OK;
    arena_init(&arena, allocator_heap(), (size_t)1 << 30);
    for (size_t i = 0; i + 1 < lake->made.file_count && is_ok(result); i++) {
        const struct manifest_file line = {.sequence_number = 1};
        struct data_reader *reader = NULL;
        struct data_entry entry;
        bool found = true;
        arena_reset(&arena);
        result = data_reader_open(&arena, lake->made.files[i].bytes, &line, diag, &reader);
        if (is_ok(result) && !with_metrics)
            data_reader_skip_metrics(reader);
        while (is_ok(result) && found)
            result = data_reader_next(reader, &arena, diag, &entry, &found);
        data_reader_close(reader);
    }
    arena_deinit(&arena);
    bench_record(bench, with_metrics ? STR("read") : STR("read, no metrics"), "entries_per_second",
                 (double)(lake->files * MANIFESTS) * 1e9 / (double)(bench_now_ns(bench) - begin_ns),
                 "1/s");
    return result;
}

static status rewrite(struct lake *lake, struct diag *diag)
{
    struct bench *bench = lake->bench;
    struct json_limits limits = json_limits_document();
    struct rewritten_manifests out;
    const struct json *parent;
    int64_t bytes = 0;
    TRY(json_parse(&lake->arena, lake->made.json, &limits, diag, &parent));
    struct rewrite_manifests request = {.base = base_of(lake, parent, 2),
                                        .target_bytes = MANIFEST_TARGET_BYTES_DEFAULT,
                                        .batch_bytes = (uint64_t)1 << 30};
    uint64_t begin_ns = bench_now_ns(bench);
    TRY(rewrite_manifests(&request, &lake->reader, &lake->arena, diag, &out));
    bench_record(bench, STR("rewrite"), "seconds", (double)(bench_now_ns(bench) - begin_ns) / 1e9,
                 "s");
    for (size_t i = 0; i < out.created_count; i++)
        bytes += out.created[i].length_bytes;
    bench_record(bench, STR("rewrite"), "entries", (double)out.entries, "");
    bench_record(bench, STR("rewrite"), "manifests_before", (double)out.replaced_count, "");
    bench_record(bench, STR("rewrite"), "manifests_after", (double)out.created_count, "");
    bench_record(bench, STR("rewrite"), "size", (double)bytes / 1e6, "MB");
    return OK;
}

static status run_once(struct lake *lake, struct diag *diag)
{
    struct json_limits limits = json_limits_document();
    const struct json *metadata;
    TRY(json_parse(&lake->arena, str_from(metadata_text), &limits, diag, &metadata));
    TRY(table_parse(metadata, &lake->arena, diag, &lake->metadata));
    TRY(write_manifests(lake, diag));
    TRY(read_manifests(lake, true, diag));
    TRY(read_manifests(lake, false, diag));
    return rewrite(lake, diag);
}

int bench_manifests(struct bench *bench)
{
    struct diag diag = {.count = 0};
    status result = OK;
    for (uint32_t i = 0; i < bench->repeat && is_ok(result); i++) {
        struct lake lake = {
            .reader.read = read_file, .bench = bench, .files = bench->quick ? QUICK_FILES : FILES};
        bench_progress(bench, "manifests, %u of %u", i + 1, bench->repeat);
        arena_init(&lake.arena, allocator_heap(), (size_t)4 << 30);
        result = run_once(&lake, &diag);
        arena_deinit(&lake.arena);
    }
    return is_ok(result) ? CLI_OK : bench_failed(bench, result, &diag);
}
