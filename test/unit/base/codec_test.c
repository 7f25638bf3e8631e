/* SPDX-License-Identifier: Apache-2.0 */
/*
 * codec_test.c - what a codec writes comes back, and a damaged message is refused.
 */
#include "base/codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int set_up(void **state)
{
    *state = mem_zalloc(sizeof(struct arena));
    arena_init(*state, allocator_heap(), 16 << 20);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(*state);
    mem_free(*state);
    return 0;
}

struct sample {
    int32_t number;
    struct str text;
    const struct json *json, *none;
    struct buf ids;
};

static status code(struct codec codec, struct sample *sample)
{
    CODEC_NUMBER(&codec, sample->number);
    codec_text(&codec, &sample->text);
    codec_json(&codec, &sample->json);
    codec_json(&codec, &sample->none);
    codec_ids(&codec, &sample->ids);
    return codec_finish(&codec, NULL);
}

static void only_the_whole_message_is_read(void **state)
{
    struct sample sent = {-7, {"\xff\0z", 3}}, read = {0};
    struct buf bytes;
    buf_init(&bytes, *state, SIZE_MAX);
    buf_init(&sent.ids, *state, SIZE_MAX);
    buf_u64le(&sent.ids, UINT64_MAX);
    assert_true(is_ok(json_parse_document(*state, STR("{\"a\":[1]}"), NULL, &sent.json)));
    assert_true(is_ok(code(codec_writer(&bytes), &sent)));
    assert_true(is_ok(code(codec_reader(buf_view(&bytes), *state), &read)));
    assert_true(read.number == -7 && str_eq(read.text, sent.text) && read.none == NULL);
    assert_true(json_equal(read.json, sent.json) &&
                str_eq(buf_view(&read.ids), buf_view(&sent.ids)));
    buf_byte(&bytes, 0);
    for (size_t size = 0; size <= bytes.size; size++)
        assert_int_equal(code(codec_reader((struct str){bytes.data, size}, *state), &read).code,
                         size == bytes.size - 1 ? STATUS_OK : STATUS_CORRUPT);
}

static void a_list_gets_no_memory_for_items_that_cannot_follow(void **state)
{
    struct codec codec = codec_reader(STR("\xff\xff\xff\xff\x0f"), *state);
    struct buf ids = {.size = 0};
    codec_ids(&codec, &ids);
    assert_int_equal(codec_finish(&codec, NULL).code, STATUS_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_whole_message_is_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_list_gets_no_memory_for_items_that_cannot_follow, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
