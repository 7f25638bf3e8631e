/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fixtures_test.c - messages that real serializers have made (test/fixtures/formats):
 * as they are, cut short, and while memory runs out.
 */
#include "base/hex.h"
#include "bed.h"
#include "failing_allocator.h"

#include <stdio.h>
#include <stdlib.h>

static const struct json *read_fixture(struct bed *bed, const char *name)
{
    enum { SIZE_LIMIT = 1 << 20 };
    FILE *file = fopen(arena_printf(&bed->arena, "%s/%s", getenv("TARN_FIXTURES"), name).data, "r");
    char *text = arena_alloc(&bed->arena, SIZE_LIMIT);
    assert_non_null(file);
    size_t size = fread(text, 1, SIZE_LIMIT, file);
    assert_int_equal(fclose(file), 0);
    return bed_json(bed, (struct str){text, size});
}

/* Bytes are hexadecimal digits. */
static struct str bytes_of(struct bed *bed, const struct json *value)
{
    struct str hex = STR("");
    struct buf out;
    if (!json_as_str(value, &hex))
        return NO_BYTES;
    buf_init(&out, &bed->arena, SIZE_MAX);
    for (size_t i = 0; i + 1 < hex.size; i += 2)
        buf_byte(&out, (char)(hex_digit(hex.data[i]) * 16 + hex_digit(hex.data[i + 1])));
    return buf_view(&out);
}

static const char *text_or(const struct json *object, const char *name, const char *absent)
{
    struct str text;
    return json_as_str(json_get(object, name), &text) ? text.data : absent;
}

static void check_record(struct bed *bed, const struct json *expected, status result)
{
    static const char *const actions[] = {"row", "delete", "skip"};
    assert_string_equal(diag_message(&bed->diag, result.code), "success");
    assert_string_equal(actions[bed->record.action], text_or(expected, "action", "row"));
    bed_expect_json(bed, bed->record.row, json_get(expected, "row"));
    bed_expect_json(bed, bed->record.key, json_get(expected, "columns"));
    assert_string_equal(bed_type(bed), text_or(expected, "type", bed_type(bed)));
}

static void run_case(struct bed *bed, const struct json *expected)
{
    struct str key = bytes_of(bed, json_get(expected, "key"));
    struct str value = bytes_of(bed, json_get(expected, "value"));
    static struct failing_allocator heap; /* outlives a failed check, as the decoder does */
    for (uint64_t n = 1; n == 1 || heap.calls >= heap.fail_at; n++) {
        failing_allocator_init(&heap, n);
        assert_true(is_ok(bed_define(bed, json_get(expected, "definition"), &heap.base)));
        status result = bed_decode(bed, key, value);
        check_record(bed, expected,
                     result.code == STATUS_NOMEM ? bed_decode(bed, key, value) : result);
        format_destroy(bed->decoder);
        bed->decoder = NULL;
        assert_int_equal(heap.live_bytes, 0);
    }
    assert_true(is_ok(bed_define(bed, json_get(expected, "definition"), allocator_heap())));
    for (size_t size = 0; size < u64_min(value.size, 500); size++) {
        status result = bed_decode(bed, key, str_slice(value, 0, size));
        /* Protobuf may end after any field. */
        assert_true(result.code == STATUS_INVALID ||
                    (is_ok(result) && bed->definition.format != PIPELINE_AVRO));
    }
}

static void run_fixture(struct bed *bed, const char *name)
{
    const struct json *fixture = read_fixture(bed, name), *expected;
    const struct json *registries = json_get(fixture, "registries");
    assert_true(json_size(json_get(fixture, "cases")) > 0);
    for (size_t i = 0; i < u64_max(json_size(registries), 1); i++) {
        struct json_iter cases = json_iter(json_get(fixture, "cases"));
        bed->answers = json_at(registries, i);
        while (json_next(&cases, NULL, &expected))
            run_case(bed, expected);
    }
}

static void avro(void **state)
{
    run_fixture(*state, "avro.json");
}

static void protobuf(void **state)
{
    run_fixture(*state, "protobuf.json");
}

int main(void)
{
    const struct CMUnitTest tests[] = {BED_TEST(avro), BED_TEST(protobuf)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
