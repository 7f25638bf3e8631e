/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_fuzz.c - any bytes as a manifest and as a manifest list: read twice with the same result, or
 * refused; never anything else, and never without end.
 */
#include "base/hash.h"
#include "table/iceberg/append_check.h"
#include "table/iceberg/data_file.h"
#include "table/iceberg/manifest_write.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct outcome {
    int32_t code;
    uint64_t entries;
    uint64_t hash;
};

static void add(struct outcome *outcome, struct str path)
{
    outcome->entries++;
    outcome->hash = hash128(path, outcome->hash).low;
}

static struct outcome read_manifest(struct arena *arena, struct str file)
{
    struct outcome outcome = {.code = STATUS_OK};
    struct manifest *manifest = NULL;
    struct manifest_entry entry;
    bool found = true;
    status result = manifest_open(arena, file, NULL, &manifest);
    while (is_ok(result) && found) {
        result = manifest_next(manifest, NULL, &entry, &found);
        if (is_ok(result) && found)
            add(&outcome, entry.path);
    }
    manifest_close(manifest);
    outcome.code = result.code;
    return outcome;
}

static struct outcome read_data(struct arena *arena, struct str file)
{
    const struct manifest_file line = {.sequence_number = 3, .has_first_row_id = true};
    struct outcome outcome = {.code = STATUS_OK};
    struct data_reader *reader = NULL;
    struct data_entry entry;
    bool found = true;
    status result = data_reader_open(arena, file, &line, NULL, &reader);
    while (is_ok(result) && found) {
        result = data_reader_next(reader, arena, NULL, &entry, &found);
        if (!is_ok(result) || !found)
            continue;
        add(&outcome, entry.file.path);
        for (size_t i = 0; i < entry.file.metric_count; i++)
            add(&outcome, entry.file.metrics[i].lower);
        for (size_t i = 0; i < entry.file.partition_count; i++)
            add(&outcome, entry.file.partition[i].bytes);
    }
    data_reader_close(reader);
    outcome.code = result.code;
    return outcome;
}

static struct outcome read_list(struct arena *arena, struct str file)
{
    struct outcome outcome = {.code = STATUS_OK};
    struct manifest_list *list = NULL;
    struct manifest_file entry;
    bool found = true;
    status result = manifest_list_open(arena, file, NULL, &list);
    while (is_ok(result) && found) {
        result = manifest_list_next(list, NULL, &entry, &found);
        if (is_ok(result) && found)
            add(&outcome, entry.path);
    }
    manifest_list_close(list);
    outcome.code = result.code;
    return outcome;
}

struct merge {
    struct append_check check;
    struct str manifest;
};

static status read_merged(struct append_check *check, struct str location, struct arena *arena,
                          struct diag *diag, struct str *out)
{
    (void)location;
    (void)arena;
    (void)diag;
    *out = CONTAINER_OF(check, struct merge, check)->manifest;
    return OK;
}

/* A list of one manifest, whose partitions are bounded by the file's last bytes. */
static struct str list_of(struct arena *arena, struct str path, struct str file)
{
    const struct manifest_list_head head = {.format_version = 2};
    struct str bound = str_from_pos(file, file.size - u64_min(file.size, file.size % 17));
    const struct manifest_summary summary = {
        .has_lower = true, .has_upper = true, .lower = bound, .upper = bound};
    struct manifest_file line = {
        .path = path, .length_bytes = (int64_t)file.size, .added_files = 1, .existing_files = 1};
    struct manifest_list_writer writer;
    struct str list;
    ASSERT(is_ok(manifest_summaries_make(arena, &summary, 1, NULL, &line.partitions)));
    manifest_list_begin(&writer, arena, 1 << 20, &head);
    ASSERT(is_ok(manifest_list_add(&writer, &line, NULL)));
    ASSERT(is_ok(manifest_list_finish(&writer, NULL, &list)));
    return list;
}

/* The file as a manifest that an append has copied, and as the list of both snapshots. */
static struct outcome check_append(struct arena *arena, struct str file)
{
    struct merge merge = {
        {read_merged, 1, list_of(arena, STR("old"), file), list_of(arena, STR("new"), file)}, file};
    status copied = append_check_lists(&merge.check, arena, NULL);
    merge.check.parent_list = merge.check.list = file;
    status same = append_check_lists(&merge.check, arena, NULL);
    ASSERT(same.code != STATUS_COMMIT_FAILED);
    return (struct outcome){.code = same.code, .entries = (uint64_t)copied.code};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct outcome (*const readers[])(struct arena *, struct str) = {read_manifest, read_data,
                                                                     read_list, check_append};
    struct str file = {(const char *)data, size};
    for (size_t i = 0; i < COUNTOF(readers); i++) {
        struct arena arena;
        arena_init(&arena, allocator_heap(), 256 << 20);
        struct outcome once = readers[i](&arena, file);
        arena_reset(&arena);
        struct outcome again = readers[i](&arena, file);
        ASSERT(once.code == STATUS_OK || once.code == STATUS_INVALID || once.code == STATUS_NOMEM);
        ASSERT(once.code == again.code && once.entries == again.entries && once.hash == again.hash);
        arena_deinit(&arena);
    }
    return 0;
}
