/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recorder_fuzz.c - any bytes as a bundle, as the recorder's file, and as text with secrets.
 *
 * A fuzzer cannot guess checksums. So the input is also split at each byte 0 into records, which
 * get right ones: the first byte of a part gives its kind, its run and the time since the last.
 */
#include "base/redact.h"
#include "server/recorder/analysis.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void analyze(const struct bundle *bundle, struct arena *arena)
{
    const struct history_options options = {.stuck_after_s = 30};
    struct analysis analysis;
    if (!is_ok(analysis_make(bundle, &options, arena, NULL, &analysis)))
        return;
    for (size_t i = 0; i < analysis.count; i++) {
        const struct finding *finding = &analysis.findings[i];
        ASSERT((finding->until_ms == 0) == (i < analysis.lasting + analysis.notices));
        ASSERT(finding->cause == NULL || finding->cause < finding);
    }
}

static struct str sealed(struct str input, struct arena *arena)
{
    struct record record = {.unix_ns = UINT64_C(1800000000000000000)};
    struct str part;
    struct buf bytes;
    buf_init(&bytes, arena, 1 << 22);
    while (str_split(&input, '\0', &part)) {
        if (part.size == 0 || part.size > RECORD_PAYLOAD_MAX)
            continue;
        unsigned char first = (unsigned char)part.data[0];
        record.kind = first & 7;
        record.run += first >> 7;
        record.number++;
        record.age_ns += (uint64_t)(first >> 3 & 15) * 1000000000;
        record.payload = str_from_pos(part, 1);
        records_write((struct records){&record, 1}, &bytes);
    }
    return buf_view(&bytes);
}

static void as_records(struct str input, struct bundle *bundle, struct arena *arena)
{
    struct records records;
    struct str archive;
    if (!is_ok(records_find(input, arena, NULL, &records)) ||
        !is_ok(records_find(sealed(input, arena), arena, NULL, &records)))
        return;
    *bundle = (struct bundle){.count = 2};
    bundle->nodes[0] = (struct bundle_node){.name = STR("a"), .records = records};
    bundle->nodes[1] = (struct bundle_node){.name = str_cut(input, 9),
                                            .state = BUNDLE_STOPPED,
                                            .records = {records.items, records.count / 2}};
    if (!is_ok(bundle_write(bundle, arena, NULL, &archive)) ||
        !is_ok(bundle_read(archive, arena, NULL, bundle)))
        return;
    ASSERT(bundle->count == 2 && bundle->nodes[0].records.count == records.count);
    analyze(bundle, arena);
}

static void as_text(struct str input, struct arena *arena)
{
    char *out = arena_alloc(arena, redact_capacity(input) + 16);
    if (out != NULL)
        ASSERT(redact(NULL, input, out, redact_capacity(input) + 16).size <=
               redact_capacity(input));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct str input = {size == 0 ? "" : (const char *)data, size};
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 27);
    struct bundle *bundle = ARENA_NEW(&arena, struct bundle);
    ASSERT(bundle != NULL);
    if (is_ok(bundle_read(input, &arena, NULL, bundle)))
        analyze(bundle, &arena);
    as_records(input, bundle, &arena);
    as_text(input, &arena);
    arena_deinit(&arena);
    return 0;
}
