/* SPDX-License-Identifier: Apache-2.0 */
/*
 * checksum_test.c - the checksums of objects against published values and against OpenSSL.
 */
#include "io/object_store/checksum.h"

#include "io/net/digest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

static struct checksum sum_in_two(enum checksum_kind kind, struct str bytes, size_t cut)
{
    struct checksum_run run = checksum_begin(kind);
    checksum_add(&run, str_slice(bytes, 0, cut));
    checksum_add(&run, str_from_pos(bytes, cut));
    return checksum_end(&run);
}

/* The check values of https://reveng.sourceforge.io/crc-catalogue/all.htm */
static void crcs_have_their_check_values(void **state)
{
    static const char *const texts[] = {[CHECKSUM_CRC32C] = "4waSgw==",
                                        [CHECKSUM_CRC32] = "y/Q5Jg==",
                                        [CHECKSUM_CRC64NVME] = "rosUhgp5mIg="};
    (void)state;
    for (enum checksum_kind kind = CHECKSUM_CRC32C; kind < COUNTOF(texts); kind++) {
        struct checksum wanted = checksum_from_base64(kind, str_from(texts[kind]));
        for (size_t cut = 0; cut <= 9; cut++) {
            struct checksum found = sum_in_two(kind, STR("123456789"), cut);
            assert_true(checksum_equal(&found, &wanted));
        }
    }
}

static void md5_is_openssls_wherever_it_is_cut(void **state)
{
    char text[200];
    unsigned char wanted[DIGEST_MD5_SIZE];
    (void)state;
    for (size_t i = 0; i < sizeof(text); i++)
        text[i] = (char)(i * 37);
    for (size_t size = 0; size <= sizeof(text); size++) {
        struct str bytes = {text, size};
        assert_true(is_ok(digest_md5(bytes, NULL, wanted)));
        for (size_t cut = 0; cut <= size; cut++)
            assert_memory_equal(sum_in_two(CHECKSUM_MD5, bytes, cut).value, wanted, MD5_SIZE);
    }
}

struct hasher {
    struct md5_pool *pool;
    struct str bytes;
    unsigned char found[MD5_SIZE];
};

static void *hash_in_pool(void *context)
{
    struct hasher *hasher = context;
    struct md5 md5 = md5_begin();
    size_t cut = hasher->bytes.size / 3;
    md5_pool_add(hasher->pool, &md5, str_slice(hasher->bytes, 0, cut));
    md5_pool_add(hasher->pool, &md5, str_from_pos(hasher->bytes, cut));
    md5_end(&md5, hasher->found);
    return NULL;
}

static void md5s_that_are_computed_together_stay_apart(void **state)
{
    enum { THREADS = 20, SIZE = 4 << 20 };
    static char text[SIZE];
    struct md5_pool pool = {.is_hashing = true}; /* All threads must queue at first. */
    struct hasher hashers[THREADS];
    pthread_t threads[THREADS];
    unsigned char wanted[DIGEST_MD5_SIZE];
    (void)state;
    for (size_t i = 0; i < SIZE; i++)
        text[i] = (char)(i * 37 + i / 1001);
    for (size_t i = 0; i < THREADS; i++) {
        hashers[i] = (struct hasher){&pool, {text + i, SIZE - i * 100003}};
        assert_int_equal(pthread_create(&threads[i], NULL, hash_in_pool, &hashers[i]), 0);
    }
    (void)usleep(50000);
    pthread_mutex_lock(&pool.lock);
    pool.is_hashing = false;
    pthread_cond_broadcast(&pool.has_ended);
    pthread_mutex_unlock(&pool.lock);
    for (size_t i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
        assert_true(is_ok(digest_md5(hashers[i].bytes, NULL, wanted)));
        assert_memory_equal(hashers[i].found, wanted, MD5_SIZE);
    }
}

static void other_texts_are_no_checksums(void **state)
{
    static const char *const etags[] = {"",
                                        "\"",
                                        "\"0x8D4BCC2E4835CD0\"",
                                        "900150983cd24fb0d6963f7d28e17f7g",
                                        "900150983cd24fb0d6963f7d28e17f72-",
                                        "900150983cd24fb0d6963f7d28e17f72-0",
                                        "900150983cd24fb0d6963f7d28e17f72-10001",
                                        "900150983cd24fb0d6963f7d28e17f7200"};
    (void)state;
    for (size_t i = 0; i < COUNTOF(etags); i++)
        assert_int_equal(checksum_from_etag(str_from(etags[i])).kind, CHECKSUM_NONE);
    assert_int_equal(checksum_from_base64(CHECKSUM_CRC32, STR("y/Q5Jg==-2")).kind, CHECKSUM_NONE);
    assert_int_equal(checksum_from_base64(CHECKSUM_MD5, STR("y/Q5Jg==")).kind, CHECKSUM_NONE);
    assert_int_equal(checksum_from_etag(STR("\"900150983cd24fb0d6963f7d28e17f72-3\"")).part_count,
                     3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(crcs_have_their_check_values),
                                       cmocka_unit_test(md5_is_openssls_wherever_it_is_cut),
                                       cmocka_unit_test(md5s_that_are_computed_together_stay_apart),
                                       cmocka_unit_test(other_texts_are_no_checksums)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
