/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_test.c - secrets that only their key opens, only where they belong, and only unchanged.
 */
#include "io/net/seal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

struct fixture {
    char folder[64];
    char path[96];
    struct arena arena;
    struct diag diag;
    struct seal_keys keys;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    arena_init(&f->arena, allocator_heap(), 4 << 20);
    (void)snprintf(f->folder, sizeof(f->folder), "/tmp/tarn-seal-XXXXXX");
    assert_non_null(mkdtemp(f->folder));
    (void)snprintf(f->path, sizeof(f->path), "%s/key", f->folder);
    assert_true(is_ok(seal_keys_read_or_make(env_linux(), f->path, &f->diag, &f->keys)));
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    seal_keys_forget(&f->keys);
    (void)unlink(f->path);
    (void)rmdir(f->folder);
    arena_deinit(&f->arena);
    free(f);
    return 0;
}

static struct str seal(struct fixture *f, const char *about, const char *plain)
{
    struct str sealed = {"", 0};
    assert_true(is_ok(seal_text(&f->keys, env_linux(), &f->arena, str_from(about), str_from(plain),
                                &f->diag, &sealed)));
    return sealed;
}

static int32_t open_code(struct fixture *f, const struct seal_keys *keys, const char *about,
                         struct str sealed)
{
    struct str plain;
    diag_reset(&f->diag);
    return seal_open(keys, &f->arena, str_from(about), sealed, &f->diag, &plain).code;
}

static void write_key(struct fixture *f, const char *text)
{
    FILE *file = fopen(f->path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void what_is_sealed_comes_back(void **state)
{
    struct fixture *f = *state;
    static const char *const texts[] = {"", "x", "{\"secret-access-key\":\"abc\"}"};
    for (size_t i = 0; i < COUNTOF(texts); i++) {
        struct str sealed = seal(f, "warehouse/a", texts[i]);
        struct str plain = {"?", 1};
        assert_true(
            is_ok(seal_open(&f->keys, &f->arena, STR("warehouse/a"), sealed, &f->diag, &plain)));
        assert_true(str_is(plain, texts[i]));
    }
    /* Nothing of it can be seen, and no two are the same. */
    struct str first = seal(f, "a", "secret");
    struct str second = seal(f, "a", "secret");
    assert_false(str_eq(first, second));
    assert_true(memmem(first.data, first.size, "secret", 6) == NULL);
}

static void every_changed_byte_is_noticed(void **state)
{
    struct fixture *f = *state;
    /* Of a size that leaves base64 no bits that mean nothing. */
    struct str sealed = seal(f, "warehouse/a", "secret 8");
    for (size_t i = 0; i < sealed.size; i++) {
        struct str changed = arena_copy(&f->arena, sealed);
        char *bytes = arena_alloc(&f->arena, sealed.size);
        memcpy(bytes, changed.data, changed.size);
        bytes[i] = (char)(bytes[i] == 'A' ? 'B' : 'A');
        assert_int_not_equal(
            open_code(f, &f->keys, "warehouse/a", (struct str){bytes, sealed.size}), STATUS_OK);
        assert_int_not_equal(open_code(f, &f->keys, "warehouse/a", str_slice(sealed, 0, i)),
                             STATUS_OK);
    }
    assert_int_equal(open_code(f, &f->keys, "warehouse/b", sealed), STATUS_DENIED);
    assert_int_equal(open_code(f, &f->keys, "warehouse/a", sealed), STATUS_OK);
}

static void keys_are_changed_by_a_new_first_line(void **state)
{
    struct fixture *f = *state;
    char text[256];
    struct seal_keys old = f->keys;
    struct seal_keys both;
    struct str sealed = seal(f, "a", "secret");
    FILE *file = fopen(f->path, "r");
    char line[96];
    assert_non_null(file);
    assert_non_null(fgets(line, sizeof(line), file));
    assert_int_equal(fclose(file), 0);
    (void)snprintf(text, sizeof(text), "# new\n%s\n%s",
                   "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=", line);
    write_key(f, text);
    assert_true(is_ok(seal_keys_read(env_linux(), f->path, &f->diag, &both)));
    assert_int_equal(both.count, 2);
    assert_int_equal(open_code(f, &both, "a", sealed), STATUS_OK);
    f->keys = both;
    sealed = seal(f, "a", "secret");
    assert_int_equal(open_code(f, &both, "a", sealed), STATUS_OK);
    assert_int_equal(open_code(f, &old, "a", sealed), STATUS_DENIED);
    assert_non_null(strstr(diag_message(&f->diag, STATUS_DENIED), both.keys[0].id));
}

static void bad_key_files_are_refused(void **state)
{
    struct fixture *f = *state;
    static const char *const texts[] = {"", "# nothing\n", "abc\n", "MDEy\n",
                                        "0123456789abcdef0123456789abcdef\n"};
    const struct seal_keys none = {.count = 0};
    struct seal_keys keys;
    struct stat file;
    struct str sealed;
    assert_int_equal(stat(f->path, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0600);
    for (size_t i = 0; i < COUNTOF(texts); i++) {
        write_key(f, texts[i]);
        diag_reset(&f->diag);
        assert_int_equal(seal_keys_read(env_linux(), f->path, &f->diag, &keys).code,
                         STATUS_INVALID);
    }
    assert_int_equal(unlink(f->path), 0);
    assert_int_equal(seal_keys_read(env_linux(), f->path, NULL, &keys).code, STATUS_NOT_FOUND);
    assert_int_equal(
        seal_text(&none, env_linux(), &f->arena, STR("a"), STR("b"), NULL, &sealed).code,
        STATUS_ILLEGAL_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_is_sealed_comes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(every_changed_byte_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(keys_are_changed_by_a_new_first_line, setup, teardown),
        cmocka_unit_test_setup_teardown(bad_key_files_are_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
