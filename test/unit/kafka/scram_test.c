/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scram_test.c - the example of RFC 7677, and servers that a client must not believe.
 */
#include "io/net/client/scram.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NONCE "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
#define SALT ",s=W22ZaJ0SNY7soEsUEjb6gQ=="

static void the_example_of_the_rfc(void **state)
{
    struct scram scram = {false, STR("user"), STR("pencil"), "rOprNGfwEbeRWgbNEkqO"};
    struct arena arena;
    struct buf out;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&out, &arena, SIZE_MAX);
    assert_false(is_ok(scram_prove(&scram, STR("r=other" SALT ",i=4096"), &out, NULL)));
    assert_false(is_ok(scram_prove(&scram, STR("r=" NONCE SALT ",i=1"), &out, NULL)));
    assert_false(is_ok(scram_prove(&scram, STR("r=" NONCE SALT ",i=4000000000"), &out, NULL)));
    assert_false(is_ok(scram_prove(&scram, STR(""), &out, NULL)));
    assert_true(is_ok(scram_prove(&scram, STR("r=" NONCE SALT ",i=4096"), &out, NULL)));
    assert_true(str_is(buf_view(&out),
                       "c=biws,r=" NONCE ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
    assert_true(
        is_ok(scram_verify(&scram, STR("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="), NULL)));
    assert_false(
        is_ok(scram_verify(&scram, STR("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="), NULL)));
    assert_false(is_ok(scram_verify(&scram, STR("v="), NULL)));
    scram.user = STR("a,b=c");
    out.size = 0;
    scram_begin(&scram, &out);
    assert_true(str_is(buf_view(&out), "n,,n=a=2Cb=3Dc,r=rOprNGfwEbeRWgbNEkqO"));
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_example_of_the_rfc)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
