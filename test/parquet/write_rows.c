/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_rows.c - writes JSON rows as local Parquet files by table/writer/rows.h.
 *
 * usage: write-rows METADATA ROWS FILE-BYTES evolves|fixed
 *        write-rows --measure COUNT [PARTITION-BY [SORT-BY]]      as '["hour(ts)"]' '["user_id"]'
 *
 * ROWS has a JSON object on each line. A line "=TYPE" gives the type of the rows after it. The
 * output is JSON: the refused lines, the new schema, and the manifest entry of each file.
 * --measure prints the processor time for click events of 195 bytes, and writes nothing.
 */
#include "../support/parsed_table.h"
#include "table/writer/rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

struct run {
    struct arena arena;
    struct diag diag;
    struct buf out;
};

static void need(bool ok, const char *what)
{
    if (ok)
        return;
    perror(what);
    exit(2);
}

static void must(struct run *run, status result)
{
    if (is_ok(result))
        return;
    (void)fprintf(stderr, "%s\n", diag_message(&run->diag, result.code));
    exit(1);
}

static struct str read_file(struct run *run, const char *path)
{
    struct stat about;
    FILE *file = fopen(path, "rb");
    need(file != NULL && stat(path, &about) == 0, path);
    size_t size = (size_t)about.st_size;
    char *data = arena_alloc(&run->arena, size);
    need(data != NULL && fread(data, 1, size, file) == size && fclose(file) == 0, path);
    return (struct str){data, size};
}

static const struct json *parse(struct run *run, struct arena *arena, struct str text)
{
    struct json_limits limits = json_limits_request();
    const struct json *json;
    limits.keeps_reals = true;
    must(run, json_parse(arena, text, &limits, &run->diag, &json));
    return json;
}

static void write_file(struct run *run, const struct rows_file *made)
{
    char *path = (char *)(uintptr_t)arena_copy(&run->arena, made->entry.path).data;
    need(path != NULL, "memory");
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0777);
        *slash = '/';
    }
    FILE *file = fopen(path, "wb");
    need(file != NULL, path);
    for (size_t i = 0; i < made->piece_count; i++)
        need(fwrite(made->pieces[i].data, made->pieces[i].size, 1, file) == 1, path);
    need(fclose(file) == 0, path);
}

static void print_bound(struct buf *out, struct str bound)
{
    buf_byte(out, ',');
    if (bound.data == NULL)
        buf_str(out, STR("null"));
    else
        lake_hex_write(bound, out);
}

static void print_file(struct buf *out, const struct rows_file *file)
{
    const struct data_file *entry = &file->entry;
    buf_str(out, STR("{\"path\":"));
    json_write_string(out, entry->path);
    buf_printf(out, ",\"size\":%" PRId64 ",\"order\":%d,\"partition\":[", entry->size_bytes,
               entry->has_sort_order ? entry->sort_order_id : -1);
    for (size_t i = 0; i < entry->partition_count; i++) {
        buf_str(out, i > 0 ? STR(",") : STR(""));
        if (entry->partition[i].kind == AVRO_DATUM_BYTES)
            lake_hex_write(entry->partition[i].bytes, out);
        else
            lake_datum_write(&entry->partition[i], out);
    }
    buf_str(out, STR("],\"numbers\":["));
    for (int64_t i = 0; i < entry->record_count; i++)
        buf_printf(out, "%s%u", i > 0 ? "," : "", file->numbers[i]);
    buf_str(out, STR("],\"metrics\":{"));
    for (size_t i = 0; i < entry->metric_count; i++) {
        const struct data_metric *metric = &entry->metrics[i];
        buf_printf(out, "%s\"%d\":[%" PRId64 ",%" PRId64 ",%" PRId64, i > 0 ? "," : "", metric->id,
                   metric->values, metric->nulls, metric->nans);
        print_bound(out, metric->lower);
        print_bound(out, metric->upper);
        buf_byte(out, ']');
    }
    buf_str(out, STR("}}"));
}

static void add_lines(struct run *run, struct rows_batch *batch, struct str lines)
{
    struct rows_input input = {.type = NULL};
    struct str line;
    const char *comma = "";
    buf_str(&run->out, STR("{\"refused\":{"));
    for (size_t number = 0; str_split(&lines, '\n', &line) && line.size > 0; number++) {
        if (line.data[0] == '=') {
            input.type = parse(run, &run->arena, str_from_pos(line, 1));
            continue;
        }
        if (input.type == NULL && number % 2 == 0 && rows_add_text(batch, line, &input))
            continue;
        input.row = parse(run, &run->arena, line);
        status result = rows_add(batch, &input, &run->diag);
        if (result.code != STATUS_INVALID) {
            must(run, result);
            continue;
        }
        buf_printf(&run->out, "%s\"%zu\":", comma, number);
        json_write_string(&run->out, str_from(diag_message(&run->diag, result.code)));
        diag_reset(&run->diag);
        comma = ",";
    }
    buf_byte(&run->out, '}');
}

static void write_rows(struct run *run, char **argv)
{
    struct rows_options options = {
        .metadata = parsed_table(&run->arena, parse(run, &run->arena, read_file(run, argv[1]))),
        .evolves = strcmp(argv[4], "evolves") == 0,
        .tells_places = true};
    struct rows_batch *batch;
    struct rows_made made;
    need(str_to_u64(str_from(argv[3]), &options.file_bytes), argv[3]);
    must(run, rows_create(&options, &run->diag, &batch));
    add_lines(run, batch, read_file(run, argv[2]));
    must(run, rows_finish(batch, (struct uuid){{1}}, &run->diag, &made));
    buf_str(&run->out, STR(",\"schema\":"));
    buf_str(&run->out, made.schema.size > 0 ? made.schema : STR("null"));
    buf_str(&run->out, STR(",\"files\":["));
    for (size_t i = 0; i < made.file_count; i++) {
        buf_str(&run->out, i > 0 ? STR(",") : STR(""));
        write_file(run, &made.files[i]);
        print_file(&run->out, &made.files[i]);
    }
    buf_str(&run->out, STR("]}\n"));
    rows_destroy(batch);
}

/* --- measuring --- */

static struct str click(struct arena *arena, uint64_t i)
{
    static const char *const events[] = {"page_view", "add_to_cart", "purchase", "search",
                                         "log_in"};
    static const char *const countries[] = {"NO", "SE", "DK", "DE", "FR", "US", "JP", "BR"};
    uint64_t h = i * UINT64_C(0x9E3779B97F4A7C15), ms = i / 1024 * 7;
    return arena_printf(arena,
                        "{\"id\":%" PRIu64
                        ",\"ts\":\"2026-10-01T12:%02d:%02d.%03dZ\",\"user_id\":%d,"
                        "\"session\":\"%016" PRIx64 "\",\"event\":\"%s\",\"url\":\"/shop/item/%d\","
                        "\"country\":\"%s\",\"amount\":%d.%02d,\"quantity\":%d,\"mobile\":%s}",
                        i, (int)(ms / 60000 % 60), (int)(ms / 1000 % 60), (int)(ms % 1000),
                        (int)(h >> 42), h, events[h % 5], (int)(h >> 47), countries[h >> 61],
                        (int)(h >> 54), (int)(h % 100), (int)(1 + h % 7), h & 8 ? "true" : "false");
}

/* The metadata of the table that a pipeline would make. */
static const struct json *table_for(struct run *run, const struct rows_input *sample, char **terms)
{
    struct rows_table table = {.name = STR("clicks"), .samples = sample, .sample_count = 1};
    struct buf text;
    struct str made;
    if (terms[0] != NULL)
        table.partition_by = parse(run, &run->arena, str_from(terms[0]));
    if (terms[0] != NULL && terms[1] != NULL)
        table.sort_by = parse(run, &run->arena, str_from(terms[1]));
    must(run, rows_table_request(&table, &run->arena, &run->diag, &made));
    const struct json *request = parse(run, &run->arena, made);
    buf_init(&text, &run->arena, 1 << 20);
    buf_str(&text, STR("{\"current-schema-id\":0,\"default-spec-id\":0,"
                       "\"default-sort-order-id\":1,\"schemas\":["));
    json_write(&text, json_get(request, "schema"));
    buf_str(&text, STR("],\"partition-specs\":["));
    json_write(&text, json_get(request, "partition-spec"));
    buf_str(&text, STR("],\"sort-orders\":["));
    json_write(&text, json_get(request, "write-order"));
    buf_str(&text, STR("]}"));
    return parse(run, &run->arena, buf_view(&text));
}

static uint64_t processor_ns(void)
{
    struct timespec now;
    need(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0, "clock");
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void measure(struct run *run, uint64_t count, char **terms)
{
    struct rows_extra extras[] = {{STR("_kafka_partition"), {.kind = SCHEMA_INT}},
                                  {STR("_kafka_offset"), {.kind = SCHEMA_LONG}}};
    struct rows_input input = {.extras = extras, .extra_count = COUNTOF(extras)};
    struct str *messages = ARENA_ARRAY(&run->arena, struct str, count);
    struct rows_batch *batch;
    struct rows_made made;
    struct arena arena;
    uint64_t bytes = 0, file_bytes = 0;
    need(messages != NULL && count > 0, "messages");
    for (uint64_t i = 0; i < count; bytes += messages[i++].size)
        messages[i] = click(&run->arena, i);
    input.row = parse(run, &run->arena, messages[0]);
    struct rows_options options = {
        .metadata = parsed_table(&run->arena, table_for(run, &input, terms)), .evolves = true};
    arena_init(&arena, allocator_heap(), SIZE_MAX / 2);
    uint64_t start = processor_ns();
    must(run, rows_create(&options, &run->diag, &batch));
    for (uint64_t i = 0; i < count; i++) {
        arena_rewind(&arena, 1 << 20);
        extras[0].value.i64 = (int64_t)(i / 1000 % 4);
        extras[1].value.i64 = (int64_t)(i / 4000 * 1000 + i % 1000);
        if (rows_add_text(batch, messages[i], &input))
            continue;
        input.row = parse(run, &arena, messages[i]);
        must(run, rows_add(batch, &input, &run->diag));
    }
    struct rows_sizes sizes = rows_sizes(batch);
    must(run, rows_finish(batch, (struct uuid){{1}}, &run->diag, &made));
    for (size_t i = 0; i < made.file_count; i++)
        file_bytes += (uint64_t)made.files[i].entry.size_bytes;
    rows_destroy(batch);
    uint64_t took = processor_ns() - start;
    buf_printf(&run->out,
               "{\"ns_per_row\":%" PRIu64 ",\"json_mb_per_s\":%" PRIu64 ",\"files\":%zu,"
               "\"file_bytes\":%" PRIu64 ",\"memory_bytes\":%" PRIu64 "}\n",
               took / count, bytes * 1000 / took, made.file_count, file_bytes, sizes.memory_bytes);
    arena_deinit(&arena);
}

int main(int argc, char **argv)
{
    struct run run = {.diag = {.count = 0}};
    uint64_t count;
    arena_init(&run.arena, allocator_heap(), SIZE_MAX / 2);
    buf_init(&run.out, &run.arena, SIZE_MAX / 8);
    if (argc >= 3 && strcmp(argv[1], "--measure") == 0 && str_to_u64(str_from(argv[2]), &count))
        measure(&run, count, argv + 3);
    else if (argc == 5)
        write_rows(&run, argv);
    else
        return 2;
    must(&run, buf_finish(&run.out, "the output", &run.diag));
    need(fwrite(run.out.data, run.out.size, 1, stdout) == 1, "output");
    arena_deinit(&run.arena);
    return 0;
}
