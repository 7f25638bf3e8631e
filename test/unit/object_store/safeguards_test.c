/* SPDX-License-Identifier: Apache-2.0 */
/*
 * safeguards_test.c - who can bypass tarn, and the answers of the three clouds about versions.
 */
#include "io/object_store/safeguards.h"

#include "fake_http.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct bucket {
    struct fake_http http;
    const char *path, *query; /* of the only request that it knows */
    int code;
    const char *body;
};

static struct answer serve(struct request *request)
{
    const struct bucket *bucket = CONTAINER_OF(request->http, struct bucket, http);
    bool is_known = str_is(request->method, "GET") && str_is(request->path, bucket->path) &&
                    str_is(request->query, bucket->query);
    return (struct answer){is_known ? bucket->code : 400, STR(""), str_from(bucket->body)};
}

static void expect(enum storage_kind kind, int code, const char *body,
                   enum safeguard_status status_of, const char *words)
{
    static const char *const services[][3] = {
        [STORAGE_S3] = {"s3://bucket/lake", "/bucket", "versioning"},
        [STORAGE_GCS] = {"gs://bucket/lake", "/storage/v1/b/bucket", ""},
        [STORAGE_ADLS] = {"abfss://bucket@a.dfs.core.windows.net/lake", "/",
                          "comp=properties&restype=service&sv=1&sig=s"}};
    struct bucket bucket = {{.serve = serve}, services[kind][1], services[kind][2], code, body};
    struct storage_profile profile = storage_profile_empty(kind);
    struct arena arena;
    arena_init(&arena, allocator_heap(), 16 << 20);
    fake_http_start(&bucket.http);
    profile.endpoint = arena_printf(&arena, "http://127.0.0.1:%u", bucket.http.port);
    profile.allow_private_endpoint = true;
    if (kind == STORAGE_S3) {
        profile.path_style = true;
        profile.access_key_id = STR("key");
        profile.secret_access_key = STR("secret");
    } else if (kind == STORAGE_GCS) {
        profile.access_token = STR("token");
    } else {
        profile.sas_token = STR("sv=1&sig=s");
    }
    struct safeguard found = safeguard_of_versions(str_from(services[kind][0]), &profile, &arena);
    fake_http_stop(&bucket.http);
    const char *said =
        arena_printf(&arena, "%.*s; %.*s", STR_ARG(found.detail), STR_ARG(found.fix)).data;
    if (strstr(said, words) == NULL)
        fail_msg("%s", said);
    assert_int_equal(found.status_of, status_of);
    arena_deinit(&arena);
}

static void google_has_versions_or_soft_delete(void **state)
{
    (void)state;
    expect(STORAGE_GCS, 200, "{\"versioning\":{\"enabled\":true}}", SAFEGUARD_HOLDS, "versions");
    expect(STORAGE_GCS, 200, "{\"softDeletePolicy\":{\"retentionDurationSeconds\":\"604800\"}}",
           SAFEGUARD_HOLDS, "for 7 days");
    expect(STORAGE_GCS, 200,
           "{\"versioning\":{\"enabled\":false},"
           "\"softDeletePolicy\":{\"retentionDurationSeconds\":\"0\"}}",
           SAFEGUARD_MISSING, "neither");
}

#define AZURE(policy)                                                                              \
    "\xef\xbb\xbf<?xml version=\"1.0\" encoding=\"utf-8\"?><StorageServiceProperties>"             \
    "<HourMetrics><Enabled>true</Enabled><RetentionPolicy><Enabled>true</Enabled><Days>3</Days>"   \
    "</RetentionPolicy></HourMetrics><Cors/><DeleteRetentionPolicy>" policy                        \
    "</DeleteRetentionPolicy><StaticWebsite><Enabled>true</Enabled></StaticWebsite>"               \
    "</StorageServiceProperties>"

static void azure_has_soft_delete_among_other_settings(void **state)
{
    (void)state;
    expect(STORAGE_ADLS, 200, AZURE("<Enabled>true</Enabled><Days>14</Days>"), SAFEGUARD_HOLDS,
           "for 14 days");
    expect(STORAGE_ADLS, 200, AZURE("<Enabled>false</Enabled>"), SAFEGUARD_MISSING, "no soft");
}

static void a_refusal_names_the_permission(void **state)
{
    (void)state;
    expect(STORAGE_S3, 403, "<Error><Code>AccessDenied</Code></Error>", SAFEGUARD_UNKNOWN,
           "s3:GetBucketVersioning");
    expect(STORAGE_GCS, 403, "{}", SAFEGUARD_UNKNOWN, "storage.buckets.get");
    expect(STORAGE_ADLS, 403, "", SAFEGUARD_UNKNOWN, "blobServices/read");
    expect(STORAGE_S3, 501, "<Error><Code>NotImplemented</Code></Error>", SAFEGUARD_UNKNOWN,
           "it is not known");
}

static void only_keys_that_cannot_delete_protect(void **state)
{
    struct storage_profile profile = storage_profile_empty(STORAGE_S3);
    (void)state;
    assert_int_equal(safeguard_against_bypass(&profile, false).status_of, SAFEGUARD_MISSING);
    profile.remote_signing = true;
    assert_int_equal(safeguard_against_bypass(&profile, false).status_of, SAFEGUARD_HOLDS);
    assert_int_equal(safeguard_against_bypass(&profile, true).status_of, SAFEGUARD_MISSING);
    profile.credentials = STORAGE_CREDENTIALS_STATIC;
    assert_int_equal(safeguard_against_bypass(&profile, false).status_of, SAFEGUARD_MISSING);
    profile.credentials = STORAGE_CREDENTIALS_STS;
    assert_int_equal(safeguard_against_bypass(&profile, false).status_of, SAFEGUARD_HOLDS);
    profile.read_only = true;
    assert_int_equal(safeguard_against_bypass(&profile, false).status_of, SAFEGUARD_MISSING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(google_has_versions_or_soft_delete),
                                       cmocka_unit_test(azure_has_soft_delete_among_other_settings),
                                       cmocka_unit_test(a_refusal_names_the_permission),
                                       cmocka_unit_test(only_keys_that_cannot_delete_protect)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
