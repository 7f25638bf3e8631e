/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sign_check_test.c - requests that are signed, and the ways out of a table that are not.
 */
#include "server/api/rest/sign_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

struct fixture {
    struct arena arena;
    struct diag diag;
    struct sign_place own;    /* a server of one's own, the bucket in the path */
    struct sign_place amazon; /* no endpoint */
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    struct storage_profile profile = storage_profile_empty(STORAGE_S3);
    assert_non_null(f);
    arena_init(&f->arena, allocator_heap(), 64 << 20);
    profile.region = STR("eu-central-1");
    assert_true(
        is_ok(sign_place_of(&profile, STR("s3://lake/db/tbl"), &f->arena, &f->diag, &f->amazon)));
    profile.endpoint = STR("http://127.0.0.1:9000");
    profile.path_style = true;
    assert_true(
        is_ok(sign_place_of(&profile, STR("s3://lake/db/tbl"), &f->arena, &f->diag, &f->own)));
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

static int32_t judge(struct fixture *f, const struct sign_place *place, const char *method,
                     struct str uri, const char *body, const char *header, const char *value)
{
    const struct sigv4_header one = {str_from(header), str_from(value)};
    const struct sign_wanted wanted = {.method = str_from(method),
                                       .uri = uri,
                                       .body = str_from(body),
                                       .headers = &one,
                                       .header_count = header[0] == '\0' ? 0 : 1};
    struct sign_allowed allowed;
    diag_reset(&f->diag);
    return sign_check(place, &wanted, &f->arena, &f->diag, &allowed).code;
}

static bool signs(struct fixture *f, const char *method, const char *rest)
{
    struct str uri = arena_printf(&f->arena, "http://127.0.0.1:9000/%s", rest);
    return judge(f, &f->own, method, uri, "", "", "") == STATUS_OK;
}

static void what_tables_need(void **state)
{
    struct fixture *f = *state;
    assert_true(signs(f, "GET", "lake/db/tbl/data/1.parquet"));
    assert_true(signs(f, "HEAD", "lake/db/tbl/metadata/a.avro"));
    assert_true(signs(f, "GET", "lake/db/tbl/data/1.parquet?x-id=GetObject"));
    assert_true(signs(f, "PUT", "lake/db/tbl/data/p=a%252Fb/1.parquet"));
    assert_true(signs(f, "PUT", "lake/db/tbl/a%20b+c"));
    assert_true(signs(f, "DELETE", "lake/db/tbl/data/1.parquet"));
    assert_true(signs(f, "POST", "lake/db/tbl/1?uploads"));
    assert_true(signs(f, "POST", "lake/db/tbl/1?uploads="));
    assert_true(signs(f, "PUT", "lake/db/tbl/1?partNumber=1&uploadId=a%2Fb"));
    assert_true(signs(f, "POST", "lake/db/tbl/1?uploadId=ab"));
    assert_true(signs(f, "DELETE", "lake/db/tbl/1?uploadId=ab"));
    assert_false(signs(f, "DELETE", "lake/db/tbl/1?uploadId="));
    assert_true(signs(f, "GET", "lake?list-type=2&prefix=db%2Ftbl%2F"));
    assert_true(signs(f, "GET", "lake/?list-type=2&prefix=db/tbl/data&delimiter=%2F&max-keys=1"));
    assert_true(signs(f, "GET", "lake?location"));
}

static void places_outside(void **state)
{
    struct fixture *f = *state;
    static const char *const paths[] = {
        "lake/db/tbl2/1",
        "lake/db/tbl",
        "lake/db/tbl/",
        "lake/db",
        "lake/other/1",
        "lake2/db/tbl/1",
        "Lake/db/tbl/1",
        "db/tbl/1",
        "lake/db/tbl/../x",
        "lake/db/tbl/../tbl2/x",
        "lake/db/tbl/%2e%2e/x",
        "lake/db/tbl/%2E./x",
        "lake/db/tbl/..%2Fx",
        "lake/db/tbl%2F1",
        "lake%2Fdb/tbl/1",
        "lake/db/tbl/%252e%252e/x",
        "lake/db/tbl/%252e%252e%252fx",
        "lake/db/tbl/./x",
        "lake/db/tbl//x",
        "lake//db/tbl/x",
        "/lake/db/tbl/x",
        "lake/db/tbl/a%00b",
        "lake/db/tbl/a%0ab",
        "lake/db/tbl/a%5c..%5cx",
        "lake/db/tbl/\\..\\x",
        "lake/db/tbl/a%zz",
        "lake/db/tbl/a%",
        "lake/db/tbl/%ff",
        "lake/db/tbl/a b",
        "lake/db/tbl/a#b",
        "lake/db/%74bl2/x",
        "lake/x/../db/tbl/1",
        "",
        "lake",
    };
    for (size_t i = 0; i < COUNTOF(paths); i++)
        if (signs(f, "GET", paths[i]))
            fail_msg("signed: %s", paths[i]);
    assert_true(signs(f, "GET", "lake/db/%74bl/x"));
}

static void parameters_that_do_more(void **state)
{
    struct fixture *f = *state;
    static const char *const rows[][2] = {
        {"GET", "lake?list-type=2"},
        {"GET", "lake?list-type=2&prefix="},
        {"GET", "lake?list-type=2&prefix=db/tbl"},
        {"GET", "lake?list-type=2&prefix=db/tbl2/"},
        {"GET", "lake?list-type=2&prefix=db/tbl/../"},
        {"GET", "lake?list-type=2&prefix=db/tbl/&prefix="},
        {"GET", "lake?list-type=2&prefix=db/tbl/&Prefix="},
        {"GET", "lake?list-type=1&prefix=db/tbl/"},
        {"GET", "lake?prefix=db/tbl/"},
        {"GET", "lake?list-type=2&prefix=db/tbl/&versions"},
        {"GET", "lake?versions&prefix=db/tbl/"},
        {"GET", "lake?policy"},
        {"PUT", "lake?policy"},
        {"GET", "lake?uploads"},
        {"DELETE", "lake"},
        {"PUT", "lake"},
        {"PUT", "lake/db/tbl/1?acl"},
        {"GET", "lake/db/tbl/1?acl"},
        {"PUT", "lake/db/tbl/1?tagging"},
        {"PUT", "lake/db/tbl/1?uploadId=a"},
        {"PUT", "lake/db/tbl/1?partNumber=1&uploadId=a&uploadId=b"},
        {"DELETE", "lake/db/tbl/1?versionId=a"},
        {"GET", "lake/db/tbl/1?response-content-type=text/html"},
        {"GET", "lake/db/tbl/1?X-Amz-Signature=1"},
        {"POST", "lake/db/tbl/1?restore"},
        {"POST", "lake/db/tbl/1?select&select-type=2"},
        {"POST", "lake/db/tbl/1"},
        {"PATCH", "lake/db/tbl/1"},
        {"OPTIONS", "lake/db/tbl/1"},
        {"get", "lake/db/tbl/1"},
        {"TRACE", "lake/db/tbl/1"},
    };
    for (size_t i = 0; i < COUNTOF(rows); i++)
        if (signs(f, rows[i][0], rows[i][1]))
            fail_msg("signed: %s %s", rows[i][0], rows[i][1]);
}

static void hosts(void **state)
{
    struct fixture *f = *state;
    static const char *const good[] = {
        "https://lake.s3.eu-central-1.amazonaws.com/db/tbl/1",
        "https://lake.s3.eu-central-1.amazonaws.com:443/db/tbl/1",
        "https://s3.eu-central-1.amazonaws.com/lake/db/tbl/1",
        "https://lake.s3-fips.eu-central-1.amazonaws.com/db/tbl/1",
        "https://s3-fips.dualstack.eu-central-1.amazonaws.com/lake/db/tbl/1",
        "HTTPS://LAKE.s3.amazonaws.com/db/tbl/1",
    };
    static const char *const bad[] = {
        "http://lake.s3.eu-central-1.amazonaws.com/db/tbl/1",
        "https://other.s3.eu-central-1.amazonaws.com/db/tbl/1",
        "https://lake.s3.eu-central-1.amazonaws.com.evil.org/db/tbl/1",
        "https://evil.org/lake/db/tbl/1",
        "https://lake@evil.org/db/tbl/1",
        "https://lake.s3.eu-central-1.amazonaws.com@evil.org/db/tbl/1",
        "https://x:y@lake.s3.eu-central-1.amazonaws.com/db/tbl/1",
        "https://lake.s3.us-east-1.amazonaws.com/db/tbl/1",
        "https://lake.s3.eu-central-1.amazonaws.com:8443/db/tbl/1",
        "https://lake.s3.eu-central-1.amazonaws.com./db/tbl/1",
        "https://lake.s3.eu-central-1.amazonaws.com?/db/tbl/1",
        "https:///db/tbl/1",
        "//lake.s3.amazonaws.com/db/tbl/1",
        "/db/tbl/1",
        "",
    };
    for (size_t i = 0; i < COUNTOF(good); i++)
        assert_int_equal(judge(f, &f->amazon, "GET", str_from(good[i]), "", "", ""), STATUS_OK);
    for (size_t i = 0; i < COUNTOF(bad); i++)
        if (judge(f, &f->amazon, "GET", str_from(bad[i]), "", "", "") == STATUS_OK)
            fail_msg("signed: %s", bad[i]);
    /* A server that reads the bucket from the path is not asked by another name. */
    assert_int_not_equal(
        judge(f, &f->own, "GET", STR("http://lake.127.0.0.1:9000/db/tbl/1"), "", "", ""),
        STATUS_OK);
    /* A VPC endpoint knows both forms. */
#define VPC "bucket.vpce-1a2b.s3.us-east-1.vpce.amazonaws.com"
    struct storage_profile profile = storage_profile_empty(STORAGE_S3);
    struct sign_place vpc;
    profile.endpoint = STR("https://" VPC);
    assert_true(is_ok(sign_place_of(&profile, STR("s3://lake/t"), &f->arena, &f->diag, &vpc)));
    assert_int_equal(judge(f, &vpc, "GET", STR("https://lake." VPC "/t/1"), "", "", ""), STATUS_OK);
    assert_int_equal(judge(f, &vpc, "GET", STR("https://" VPC "/lake/t/1"), "", "", ""), STATUS_OK);
    assert_int_equal(judge(f, &vpc, "GET", STR("https://" VPC "/t/1"), "", "", ""), STATUS_DENIED);
}

static bool deletes(struct fixture *f, const char *body)
{
    return judge(f, &f->own, "POST", STR("http://127.0.0.1:9000/lake?delete"), body, "", "") ==
           STATUS_OK;
}

static void every_key_of_a_multi_delete(void **state)
{
    struct fixture *f = *state;
    assert_true(deletes(f, "<Delete><Object><Key>db/tbl/1</Key></Object></Delete>"));
    assert_true(deletes(f, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Delete xmlns=\"http://s3."
                           "amazonaws.com/doc/2006-03-01/\"><Quiet>true</Quiet><Object><Key>db/tbl/"
                           "a&amp;b</Key></Object><Object><Key>db/tbl/2</Key></Object></Delete>"));
    static const char *const bad[] = {
        "",
        "<Delete></Delete>",
        "{}",
        "<Delete><Object><Key>db/tbl2/1</Key></Object></Delete>",
        "<Delete><Object><Key>db/tbl/1</Key></Object><Object><Key>x</Key></Object></Delete>",
        "<Delete><Object><Key>db/tbl/../x</Key></Object></Delete>",
        "<Delete><Object><Key>db/tbl/&#46;&#46;/x</Key></Object></Delete>",
        "<Delete><Object><Key>db/tbl/1</Key><VersionId>1</VersionId></Object></Delete>",
        "<Delete><Object><Key>db/tbl/1</Key><!-- --></Object></Delete>",
        "<Delete><Object><Key><![CDATA[x]]></Key></Object></Delete>",
        "<!DOCTYPE a [<!ENTITY e \"x\">]><Delete><Object><Key>db/tbl/1</Key></Object></Delete>",
        "<Delete><Object><Key a=\"x>db/tbl/1</Key><Object><Key a=\">x</Key></Object></Delete>",
        "<Delete><Object><Key>db/tbl/1<b>x</b></Key></Object></Delete>",
        ("<Delete><Object><Key>db/tbl/1</Key></Object></Delete>"
         "<Delete><Object><Key>x</Key></Object></Delete>"),
    };
    for (size_t i = 0; i < COUNTOF(bad); i++)
        if (deletes(f, bad[i]))
            fail_msg("signed: %s", bad[i]);
}

static int32_t with_header(struct fixture *f, const char *name, const char *value)
{
    return judge(f, &f->own, "PUT", STR("http://127.0.0.1:9000/lake/db/tbl/1"), "", name, value);
}

static void headers(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(with_header(f, "x-amz-copy-source", "/lake/db/tbl/2"), STATUS_OK);
    assert_int_equal(with_header(f, "x-amz-copy-source", "lake/db/tbl/2%20"), STATUS_OK);
    assert_int_equal(with_header(f, "x-amz-checksum-crc32", "AAAAAA=="), STATUS_OK);
    assert_int_equal(with_header(f, "x-amz-te", "append-md5"), STATUS_OK);
    assert_int_equal(with_header(f, "User-Agent", "x"), STATUS_OK);
    static const char *const bad[][2] = {
        {"x-amz-copy-source", "/lake/db/tbl2/2"},
        {"X-Amz-Copy-Source", "/other/db/tbl/2"},
        {"x-amz-copy-source", "/lake/db/tbl/..%2f..%2fx"},
        {"x-amz-copy-source", "/lake/db/tbl/1?versionId=1"},
        {"x-amz-copy-source", "lake"},
        {"x-amz-acl", "public-read"},
        {"x-amz-grant-read", "uri=\"http://acs.amazonaws.com/groups/global/AllUsers\""},
        {"x-amz-website-redirect-location", "https://evil.org"},
        {"x-amz-bypass-governance-retention", "true"},
        {"x-amz-security-token", "x"},
        {"x-amz-meta-a", "b\r\nx-amz-acl: public-read"},
    };
    for (size_t i = 0; i < COUNTOF(bad); i++)
        if (with_header(f, bad[i][0], bad[i][1]) != STATUS_DENIED)
            fail_msg("signed: %s", bad[i][0]);
}

/* Every byte, raw and escaped, where it could end the table's prefix or begin a way out. */
static void no_byte_leads_out(void **state)
{
    struct fixture *f = *state;
    for (unsigned byte = 0; byte < 256; byte++) {
        char raw = (char)(unsigned char)byte;
        char text[] = "http://127.0.0.1:9000/lake/db/tbl#x";
        for (size_t i = 0; i < sizeof(text); i++)
            text[i] = text[i] == '#' ? raw : text[i];
        struct str uri = {text, sizeof(text) - 1};
        bool passes = judge(f, &f->own, "GET", uri, "", "", "") == STATUS_OK;
        assert_int_equal(passes, byte == '/');
        uri = arena_printf(&f->arena, "http://127.0.0.1:9000/lake/db/tbl%%%02xx", byte);
        assert_int_not_equal(judge(f, &f->own, "GET", uri, "", "", ""), STATUS_OK);
        uri = arena_printf(&f->arena, "http://127.0.0.1:9000/lake?list-type=2&prefix=db/tbl%%%02X",
                           byte);
        assert_int_equal(judge(f, &f->own, "GET", uri, "", "", "") == STATUS_OK, byte == '/');
    }
}

static void a_bucket_is_no_table(void **state)
{
    struct fixture *f = *state;
    struct sign_place place;
    struct storage_profile profile = storage_profile_empty(STORAGE_S3);
    assert_int_equal(sign_place_of(&profile, STR("s3://lake"), &f->arena, &f->diag, &place).code,
                     STATUS_ILLEGAL_ARGUMENT);
    assert_int_equal(sign_place_of(&profile, STR("s3://lake/"), &f->arena, &f->diag, &place).code,
                     STATUS_ILLEGAL_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_tables_need, setup, teardown),
        cmocka_unit_test_setup_teardown(places_outside, setup, teardown),
        cmocka_unit_test_setup_teardown(parameters_that_do_more, setup, teardown),
        cmocka_unit_test_setup_teardown(hosts, setup, teardown),
        cmocka_unit_test_setup_teardown(every_key_of_a_multi_delete, setup, teardown),
        cmocka_unit_test_setup_teardown(headers, setup, teardown),
        cmocka_unit_test_setup_teardown(no_byte_leads_out, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bucket_is_no_table, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
