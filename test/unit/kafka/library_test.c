/* SPDX-License-Identifier: Apache-2.0 */
/*
 * library_test.c - kafka/library.h declares librdkafka as the library's own header does.
 */
#include <librdkafka/rdkafka.h>
#define KAFKA_HAS_HEADER
#include "kafka/library.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define CALL(result, name, parameters)                                                             \
    _Static_assert(__builtin_types_compatible_p(__typeof__(rd_kafka_##name), result parameters),   \
                   #name);
#include "kafka/library.def"
#undef CALL

#define SAME_PLACE(ours, theirs, member)                                                           \
    assert_int_equal(offsetof(struct ours, member), offsetof(theirs, member))

static void structs_are_the_same(void **state)
{
    (void)state;
    assert_int_equal(sizeof(struct library_message), sizeof(rd_kafka_message_t));
    SAME_PLACE(library_message, rd_kafka_message_t, rkt);
    SAME_PLACE(library_message, rd_kafka_message_t, partition);
    SAME_PLACE(library_message, rd_kafka_message_t, payload);
    SAME_PLACE(library_message, rd_kafka_message_t, len);
    SAME_PLACE(library_message, rd_kafka_message_t, key);
    SAME_PLACE(library_message, rd_kafka_message_t, key_len);
    SAME_PLACE(library_message, rd_kafka_message_t, offset);
    assert_int_equal(sizeof(struct library_partition), sizeof(rd_kafka_topic_partition_t));
    SAME_PLACE(library_partition, rd_kafka_topic_partition_t, offset);
    SAME_PLACE(library_partition, rd_kafka_topic_partition_t, err);
    SAME_PLACE(library_list, rd_kafka_topic_partition_list_t, elems);
    assert_int_equal(sizeof(struct library_partition_metadata),
                     sizeof(rd_kafka_metadata_partition_t));
    SAME_PLACE(library_partition_metadata, rd_kafka_metadata_partition_t, leader);
    assert_int_equal(sizeof(struct library_topic_metadata), sizeof(rd_kafka_metadata_topic_t));
    SAME_PLACE(library_topic_metadata, rd_kafka_metadata_topic_t, partitions);
    SAME_PLACE(library_topic_metadata, rd_kafka_metadata_topic_t, err);
    SAME_PLACE(library_metadata, rd_kafka_metadata_t, topic_cnt);
    SAME_PLACE(library_metadata, rd_kafka_metadata_t, topics);
}

static void numbers_are_the_same(void **state)
{
    static const int pairs[][2] = {
        {LIBRARY_CONSUMER, RD_KAFKA_CONSUMER},
        {LIBRARY_NO_CONSUMER_CLOSE, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE},
        {LIBRARY_PARTITION_EOF, RD_KAFKA_RESP_ERR__PARTITION_EOF},
        {LIBRARY_ALL_BROKERS_DOWN, RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN},
        {LIBRARY_AUTO_OFFSET_RESET, RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET},
        {LIBRARY_OFFSET_OUT_OF_RANGE, RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE},
        {LIBRARY_UNKNOWN_TOPIC_OR_PART, RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(pairs); i++)
        assert_true(pairs[i][0] == pairs[i][1]);
}

static void a_missing_library_is_named(void **state)
{
    struct kafka_library library;
    struct diag diag = {.count = 0};
    (void)state;
    assert_int_equal(setenv("TARN_LIBRDKAFKA", "/nowhere/librdkafka.so", 1), 0);
    assert_int_equal(kafka_library_load(&library, &diag).code, STATUS_NOT_FOUND);
    assert_non_null(strstr(diag_message(&diag, STATUS_NOT_FOUND), "install librdkafka1"));
    diag_reset(&diag);
    assert_int_equal(setenv("TARN_LIBRDKAFKA", "libm.so.6", 1), 0);
    assert_int_equal(kafka_library_load(&library, &diag).code, STATUS_UNSUPPORTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(structs_are_the_same),
                                       cmocka_unit_test(numbers_are_the_same),
                                       cmocka_unit_test(a_missing_library_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
