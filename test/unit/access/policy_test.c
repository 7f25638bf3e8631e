/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_test.c - session policies, judged by an evaluator of IAM's rules: what a policy lets
 * through is the table's own, whatever bytes names are made of.
 *
 * The evaluator knows allow statements, patterns with '*' and '?', the escapes ${*}, ${?} and ${$},
 * and other variables, which it takes for the widest: for anything at all.
 */
#include "state/access/policy.h"

#include "base/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

struct fixture {
    struct arena arena;
    struct diag diag;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    arena_init(&f->arena, allocator_heap(), 256 << 20);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    arena_deinit(&f->arena);
    free(f);
    return 0;
}

/* --- the evaluator --- */

static bool matches(struct str pattern, struct str text)
{
    if (pattern.size == 0)
        return text.size == 0;
    char c = pattern.data[0];
    size_t step = 1;
    bool any = c == '*';
    bool literal = c != '*' && c != '?';
    if (c == '$' && pattern.size > 3 && pattern.data[1] == '{') {
        ptrdiff_t close = str_find(pattern, '}');
        assert_true(close > 0);
        step = (size_t)close + 1;
        c = pattern.data[2];
        literal = close == 3 && (c == '*' || c == '?' || c == '$');
        any = !literal;
    }
    struct str rest = str_from_pos(pattern, step);
    if (any) {
        for (size_t i = 0; i <= text.size; i++)
            if (matches(rest, str_from_pos(text, i)))
                return true;
        return false;
    }
    if (text.size == 0 || (literal && text.data[0] != c))
        return false;
    return matches(rest, str_from_pos(text, 1));
}

static bool has_action(const struct json *actions, const char *action)
{
    struct str text = {"", 0};
    if (json_as_str(actions, &text))
        return matches(text, str_from(action));
    struct json_iter iter = json_iter(actions);
    const struct json *item = NULL;
    while (json_next(&iter, NULL, &item)) {
        assert_true(json_as_str(item, &text));
        if (matches(text, str_from(action)))
            return true;
    }
    return false;
}

/* Each condition there is must hold. */
static bool condition_holds(const struct json *statement, struct str prefix)
{
    const struct json *condition = json_get(statement, "Condition");
    struct str pattern = {"", 0};
    if (condition == NULL)
        return true;
    assert_int_equal(json_size(condition), 1);
    const struct json *like = json_get(condition, "StringLike");
    assert_int_equal(json_size(like), 1);
    assert_true(json_as_str(json_get(like, "s3:prefix"), &pattern));
    return matches(pattern, prefix);
}

static bool allows(struct fixture *f, struct str policy, const char *action, struct str resource,
                   struct str prefix)
{
    struct json_limits limits = json_limits_document();
    const struct json *document = NULL;
    assert_true(is_ok(json_parse(&f->arena, policy, &limits, &f->diag, &document)));
    struct json_iter iter = json_iter(json_get(document, "Statement"));
    const struct json *statement = NULL;
    size_t count = 0;
    while (json_next(&iter, NULL, &statement)) {
        struct str text = {"", 0};
        count++;
        assert_true(json_as_str(json_get(statement, "Effect"), &text) && str_is(text, "Allow"));
        assert_true(json_as_str(json_get(statement, "Resource"), &text));
        if (has_action(json_get(statement, "Action"), action) && matches(text, resource) &&
            condition_holds(statement, prefix))
            return true;
    }
    assert_true(count >= 2);
    return false;
}

/* --- help --- */

static status write(struct fixture *f, struct str prefix, enum access_privilege privilege,
                    struct str *out)
{
    const struct access_scope scope = {.partition = STR("aws"),
                                       .bucket = STR("lake"),
                                       .prefix = prefix,
                                       .kms_key = STR(""),
                                       .privilege = privilege};
    return access_policy_write(&scope, &f->arena, &f->diag, out);
}

static struct str object(struct fixture *f, struct str prefix, const char *rest)
{
    struct str arn = arena_printf(&f->arena, "arn:aws:s3:::lake/%.*s%s", STR_ARG(prefix), rest);
    assert_non_null(arn.data);
    return arn;
}

static bool reads(struct fixture *f, struct str policy, struct str prefix, const char *rest)
{
    return allows(f, policy, "s3:GetObject", object(f, prefix, rest), STR(""));
}

static bool writes(struct fixture *f, struct str policy, struct str prefix, const char *rest)
{
    return allows(f, policy, "s3:PutObject", object(f, prefix, rest), STR(""));
}

static bool lists(struct fixture *f, struct str policy, struct str prefix, const char *rest)
{
    struct str wanted = arena_printf(&f->arena, "%.*s%s", STR_ARG(prefix), rest);
    return allows(f, policy, "s3:ListBucket", STR("arn:aws:s3:::lake"), wanted);
}

/* --- tests --- */

static void the_scope_is_the_table(void **state)
{
    struct fixture *f = *state;
    struct str policy;
    struct str table = STR("db/tbl");
    assert_true(is_ok(write(f, table, ACCESS_WRITE, &policy)));
    assert_true(reads(f, policy, table, "/data/1.parquet"));
    assert_true(writes(f, policy, table, "/data/1.parquet"));
    assert_true(lists(f, policy, table, "/"));
    assert_true(lists(f, policy, table, "/data"));
    assert_false(reads(f, policy, table, "")); /* it may be somebody's file */
    assert_false(reads(f, policy, table, "2/data/1.parquet"));
    assert_false(writes(f, policy, table, "2/x"));
    assert_false(writes(f, policy, STR("db/"), "other/x"));
    assert_false(lists(f, policy, table, ""));
    assert_false(lists(f, policy, table, "2/"));
    assert_false(lists(f, policy, STR("db/"), ""));
    assert_false(allows(f, policy, "s3:GetObject", STR("arn:aws:s3:::other/db/tbl/x"), STR("")));
    assert_false(allows(f, policy, "s3:PutBucketPolicy", STR("arn:aws:s3:::lake"), STR("")));
    assert_false(allows(f, policy, "s3:DeleteObjectVersion", object(f, table, "/x"), STR("")));
}

/* Hadoop's client asks whether the folder's name is a file. */
static void a_name_with_a_uuid_may_be_read(void **state)
{
    struct fixture *f = *state;
    struct str policy;
    struct str table = STR("db/tbl-528b1d23-a414-47a0-91bf-cffe6303685f");
    assert_true(is_ok(write(f, table, ACCESS_WRITE, &policy)));
    assert_true(reads(f, policy, table, ""));
    assert_false(reads(f, policy, table, ".parquet"));
    assert_false(writes(f, policy, table, ""));
    assert_false(lists(f, policy, table, ""));

    /* A long location has no room for that rule, and still gets its policy. */
    table = arena_printf(&f->arena, "%0650d/%.*s", 0, STR_ARG(table));
    assert_true(is_ok(write(f, table, ACCESS_WRITE, &policy)));
    assert_true(writes(f, policy, table, "/x"));
    assert_false(reads(f, policy, table, ""));
}

static void readers_cannot_write(void **state)
{
    struct fixture *f = *state;
    struct str policy;
    struct str table = STR("db/tbl");
    assert_true(is_ok(write(f, table, ACCESS_READ, &policy)));
    assert_true(reads(f, policy, table, "/x"));
    assert_false(writes(f, policy, table, "/x"));
    assert_false(allows(f, policy, "s3:DeleteObject", object(f, table, "/x"), STR("")));
}

/* Every byte in front of, within and behind a name, alone and doubled. */
static void no_byte_widens_a_policy(void **state)
{
    struct fixture *f = *state;
    size_t refused = 0;
    for (unsigned byte = 0; byte < 256; byte++) {
        for (int shape = 0; shape < 5; shape++) {
            char c = (char)(unsigned char)byte;
            char text[16];
            static const char *const shapes[] = {"db/#tbl", "db/t#l", "db/tbl#", "db/##", "d#/#/#"};
            struct str policy;
            size_t size = strlen(shapes[shape]);
            for (size_t i = 0; i < size; i++)
                text[i] = shapes[shape][i] == '#' ? c : shapes[shape][i];
            struct str table = {text, size};
            if (!is_ok(write(f, table, ACCESS_WRITE, &policy))) {
                refused++;
                continue;
            }
            for (size_t i = 0; i < policy.size; i++)
                assert_true(policy.data[i] >= 0x20 && policy.data[i] < 0x7f);
            assert_true(reads(f, policy, table, "/x"));
            assert_true(lists(f, policy, table, "/"));
            assert_false(reads(f, policy, table, "2/x"));
            assert_false(reads(f, policy, STR("db/other"), "/x"));
            assert_false(byte != 'z' && reads(f, policy, STR("db/tzl"), "/x"));
            assert_false(byte != '3' && reads(f, policy, STR("db/tbl"), "3/x"));
            assert_false(lists(f, policy, STR("db/"), ""));
            assert_false(writes(f, policy, STR("zz"), "/tbl/x"));
        }
        arena_reset(&f->arena);
    }
    /* Control characters and bytes that are no UTF-8 (33 + 128), and slashes and dots that make
     * other segments. */
    assert_true(refused >= 161 * 5);
}

static void hostile_names(void **state)
{
    struct fixture *f = *state;
    static const char *const names[] = {"*",
                                        "**/*",
                                        "?",
                                        "${aws:username}",
                                        "${*}",
                                        "$",
                                        "$$",
                                        "a\"],\"Resource\":[\"*",
                                        "a\\",
                                        "a\\\"",
                                        "a${",
                                        "}",
                                        "${s3:prefix}",
                                        "\xc3\xa9t\xc3\xa9",
                                        "\xe2\x80\xae",
                                        "\xf0\x9f\xa7\x8a",
                                        "' OR '1'='1"};
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct str policy;
        struct str table = str_from(names[i]);
        assert_true(is_ok(write(f, table, ACCESS_WRITE, &policy)));
        assert_true(reads(f, policy, table, "/x"));
        assert_true(writes(f, policy, table, "/a/b"));
        assert_false(reads(f, policy, STR("other"), "/x"));
        assert_false(reads(f, policy, STR("a/x"), ""));
        assert_false(reads(f, policy, table, "x/x"));
        assert_false(lists(f, policy, STR(""), ""));
        assert_false(lists(f, policy, STR("other"), "/"));
    }
}

static void places_that_are_none(void **state)
{
    struct fixture *f = *state;
    static const char *const names[] = {"",     "/",     "a/",  "/a",   "a//b", ".",    "a/..",
                                        "../a", "a/./b", "a\n", "\x7f", "\xff", "\xc3", "a/\x01"};
    struct str policy = STR("untouched");
    for (size_t i = 0; i < COUNTOF(names); i++)
        assert_int_equal(write(f, str_from(names[i]), ACCESS_READ, &policy).code, STATUS_DENIED);
    assert_true(str_is(policy, "untouched"));
    struct access_scope scope = {
        .partition = STR("aws"), .bucket = STR("la*e"), .prefix = STR("a"), .kms_key = STR("")};
    assert_int_equal(access_policy_write(&scope, &f->arena, &f->diag, &policy).code, STATUS_DENIED);
    scope.bucket = STR("lake");
    scope.kms_key = STR("arn:aws:kms:*:1:key/*");
    assert_int_equal(access_policy_write(&scope, &f->arena, &f->diag, &policy).code, STATUS_DENIED);
}

static void what_does_not_fit_is_refused(void **state)
{
    struct fixture *f = *state;
    char name[1000];
    struct str policy;
    memset(name, '*', sizeof(name));
    assert_int_equal(write(f, (struct str){name, sizeof(name)}, ACCESS_READ, &policy).code,
                     STATUS_TOO_LARGE);
}

static void session_names(void **state)
{
    struct fixture *f = *state;
    struct str name;
    assert_true(is_ok(access_session_name(STR("sales"), &f->arena, &f->diag, &name)));
    assert_true(str_is(name, "tarn-sales"));
    assert_true(is_ok(access_session_name(STR("a b/*"), &f->arena, &f->diag, &name)));
    assert_true(str_is(name, "tarn-a-b--"));
    assert_true(str_is(access_partition_of(STR("arn:aws-cn:iam::1:role/x")), "aws-cn"));
    assert_true(str_is(access_partition_of(STR("role")), "aws"));
    assert_true(str_is(access_partition_of(STR("arn:*:iam::1:role/x")), "aws"));
}

static void keys_for_listings_open_no_file(void **state)
{
    struct fixture *f = *state;
    struct str policy;
    assert_true(is_ok(write(f, STR("w"), ACCESS_LIST, &policy)));
    assert_true(lists(f, policy, STR("w"), "/t/") && !lists(f, policy, STR("w"), "2/"));
    assert_false(reads(f, policy, STR("w"), "/a") || writes(f, policy, STR("w"), "/a"));
    assert_true(is_ok(write(f, STR(""), ACCESS_LIST, &policy)));
    assert_true(lists(f, policy, STR(""), "") && !reads(f, policy, STR("w"), "/a"));
}

static void keys_for_a_copy_only_read_its_source(void **state)
{
    struct fixture *f = *state;
    const struct access_scope scope = {STR("aws"), STR("lake"),  STR("new"),
                                       STR(""),    ACCESS_WRITE, STR("old")};
    struct str policy;
    assert_true(is_ok(access_policy_write(&scope, &f->arena, &f->diag, &policy)));
    assert_true(reads(f, policy, STR("old"), "/a") && lists(f, policy, STR("old"), "/"));
    assert_true(writes(f, policy, STR("new"), "/a"));
    assert_false(writes(f, policy, STR("old"), "/a") || reads(f, policy, STR("old"), "er/a"));
}

static void a_source_in_another_bucket_is_only_read_there(void **state)
{
    struct fixture *f = *state;
    struct access_scope scope = {STR("aws"),   STR("other"), STR("new"), STR(""),
                                 ACCESS_WRITE, STR("old"),   STR("lake")};
    struct str policy;
    assert_true(is_ok(access_policy_write(&scope, &f->arena, &f->diag, &policy)));
    assert_true(reads(f, policy, STR("old"), "/a") && lists(f, policy, STR("old"), "/"));
    assert_false(writes(f, policy, STR("old"), "/a") || reads(f, policy, STR("new"), "/a"));
    scope.bucket = STR("lake");
    scope.source_bucket = STR("other");
    assert_true(is_ok(access_policy_write(&scope, &f->arena, &f->diag, &policy)));
    assert_true(writes(f, policy, STR("new"), "/a"));
    assert_false(reads(f, policy, STR("old"), "/a") || lists(f, policy, STR("old"), "/"));
    scope.source_bucket = STR("*");
    assert_int_equal(access_policy_write(&scope, &f->arena, &f->diag, &policy).code, STATUS_DENIED);
}

static status write_for_amazon(struct fixture *f, struct access_scope scope, struct str *out)
{
    scope.partition = STR("aws");
    scope.bucket = STR("lake");
    scope.allows_bucket_key = true;
    return access_policy_write(&scope, &f->arena, &f->diag, out);
}

static bool has(struct str policy, const char *text)
{
    return memmem(policy.data, policy.size, text, strlen(text)) != NULL;
}

#define ONLY_THROUGH_S3                                                                            \
    "],\"Resource\":\"*\",\"Condition\":{\"StringLike\":{\"kms:ViaService\":\"s3.*\"}}}"
static void s3_may_use_the_buckets_key(void **state)
{
    struct fixture *f = *state;
    struct access_scope scope = {.prefix = STR("t"), .privilege = ACCESS_READ};
    struct str policy;
    assert_true(is_ok(write_for_amazon(f, scope, &policy)));
    assert_true(has(policy, "[\"kms:Decrypt\"" ONLY_THROUGH_S3));
    assert_true(reads(f, policy, STR("t"), "/a") && !reads(f, policy, STR("u"), "/a"));
    scope.privilege = ACCESS_APPEND;
    assert_true(is_ok(write_for_amazon(f, scope, &policy)));
    assert_true(has(policy, "[\"kms:Decrypt\",\"kms:GenerateDataKey\"" ONLY_THROUGH_S3));
    scope.privilege = ACCESS_LIST;
    assert_true(is_ok(write_for_amazon(f, scope, &policy)) && !has(policy, "kms:"));
    scope.privilege = ACCESS_WRITE;
    scope.kms_key = STR("arn:aws:kms:us-east-1:1:key/k");
    assert_true(is_ok(write_for_amazon(f, scope, &policy)));
    assert_true(has(policy, "key/k") && !has(policy, "kms:ViaService"));
}

static void the_buckets_key_takes_no_room_from_a_location(void **state)
{
    struct fixture *f = *state;
    char name[1024];
    memset(name, 'a', sizeof(name));
    for (size_t size = 1; size <= sizeof(name); size++) {
        struct access_scope scope = {.partition = STR("aws"),
                                     .bucket = STR("lake"),
                                     .prefix = {name, size},
                                     .privilege = ACCESS_WRITE,
                                     .is_no_file = true};
        struct str plain = {"", 0};
        struct str policy = {"", 0};
        int32_t code = access_policy_write(&scope, &f->arena, NULL, &plain).code;
        assert_int_equal(write_for_amazon(f, scope, &policy).code, code);
        if (code != STATUS_OK)
            continue;
        assert_true(str_starts(policy, str_slice(plain, 0, plain.size - 2)));
        assert_true(size > 400 || has(policy, ONLY_THROUGH_S3));
    }
}

static void only_scratch_files_may_be_deleted(void **state)
{
    static const struct {
        const char *name;
        enum access_scratch needs; /* NONE: nothing opens it */
    } files[] = {{"/data/a.parquet"},
                 {"/data/x=trino-tmp-files/a.parquet"},
                 {"/metadata/a.avro"},
                 {"2/data/trino-tmp-files/run"},
                 {"/_delta_log/0.json", ACCESS_SCRATCH_DELTA_LOG},
                 {"/data/trino-tmp-files/run", ACCESS_SCRATCH_SORT},
                 {"/data/0110/1001/trino-tmp-files/run", ACCESS_SCRATCH_SORT}};
    struct fixture *f = *state;
    struct access_scope scope = {.prefix = STR("t"), .privilege = ACCESS_APPEND};
    for (; scope.scratch <= ACCESS_SCRATCH_SORT; scope.scratch++) {
        struct str policy;
        assert_true(is_ok(write_for_amazon(f, scope, &policy)));
        for (size_t i = 0; i < COUNTOF(files); i++)
            assert_int_equal(
                allows(f, policy, "s3:DeleteObject", object(f, STR("t"), files[i].name), STR("")),
                scope.scratch != ACCESS_SCRATCH_NONE && scope.scratch == files[i].needs);
    }
}

static void scratch_files_take_no_room_from_a_location(void **state)
{
    struct fixture *f = *state;
    char name[512];
    memset(name, 'a', sizeof(name));
    for (size_t size = 1; size <= sizeof(name); size++) {
        struct access_scope scope = {
            .prefix = {name, size}, .privilege = ACCESS_APPEND, .is_no_file = true};
        struct str plain, policy;
        assert_true(is_ok(write_for_amazon(f, scope, &plain)));
        scope.scratch = ACCESS_SCRATCH_SORT;
        assert_true(is_ok(write_for_amazon(f, scope, &policy)));
        assert_true(has(policy, "trino-tmp-files") || (size > 250 && str_eq(policy, plain)));
        assert_int_equal(has(policy, ONLY_THROUGH_S3), has(plain, ONLY_THROUGH_S3));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_scope_is_the_table, setup, teardown),
        cmocka_unit_test_setup_teardown(a_name_with_a_uuid_may_be_read, setup, teardown),
        cmocka_unit_test_setup_teardown(readers_cannot_write, setup, teardown),
        cmocka_unit_test_setup_teardown(no_byte_widens_a_policy, setup, teardown),
        cmocka_unit_test_setup_teardown(hostile_names, setup, teardown),
        cmocka_unit_test_setup_teardown(places_that_are_none, setup, teardown),
        cmocka_unit_test_setup_teardown(what_does_not_fit_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(keys_for_listings_open_no_file, setup, teardown),
        cmocka_unit_test_setup_teardown(a_source_in_another_bucket_is_only_read_there, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(keys_for_a_copy_only_read_its_source, setup, teardown),
        cmocka_unit_test_setup_teardown(s3_may_use_the_buckets_key, setup, teardown),
        cmocka_unit_test_setup_teardown(the_buckets_key_takes_no_room_from_a_location, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(only_scratch_files_may_be_deleted, setup, teardown),
        cmocka_unit_test_setup_teardown(scratch_files_take_no_room_from_a_location, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(session_names, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
