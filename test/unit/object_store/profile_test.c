/* SPDX-License-Identifier: Apache-2.0 */
/*
 * profile_test.c - storage profiles: read, refused by name, written in two parts, never shown.
 */
#include "io/object_store/profile.h"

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
    arena_init(&f->arena, allocator_heap(), 8 << 20);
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

static const struct json *parse(struct fixture *f, const char *text)
{
    struct json_limits limits = json_limits_request();
    const struct json *out = NULL;
    assert_true(is_ok(json_parse(&f->arena, str_from(text), &limits, &f->diag, &out)));
    return out;
}

static const char *written(struct fixture *f, const struct storage_profile *profile,
                           enum storage_part part)
{
    struct buf buf;
    buf_init(&buf, &f->arena, 1 << 20);
    storage_profile_write(profile, part, &buf);
    buf_byte(&buf, '\0');
    assert_int_equal(buf.failed, STATUS_OK);
    return buf.data;
}

static const char *const public_text =
    "{\"credentials\":\"sts\",\"remote-signing\":true,\"endpoint\":\"https://s3.example.com:9000\","
    "\"access-key-id\":\"AKIA123\",\"region\":\"eu-central-1\",\"path-style\":true,"
    "\"sse\":\"aws:kms\",\"kms-key-id\":\"key-1\",\"storage-class\":\"STANDARD_IA\","
    "\"tags\":{\"team\":\"lake\",\"cost\":\"42\"},\"sts-endpoint\":\"https://sts.example.com\","
    "\"role-arn\":\"arn:aws:iam::1:role/tarn\",\"external-id\":\"x-1\"}";
static const char *const secret_text =
    "{\"secret-access-key\":\"hunter2hunter2\",\"session-token\":\"tok-abcdef\"}";

static void a_profile_survives_writing_and_reading(void **state)
{
    struct fixture *f = *state;
    struct storage_profile profile;
    struct storage_profile again;
    struct storage_profile copy;
    assert_true(is_ok(storage_profile_read(STORAGE_S3, parse(f, public_text), parse(f, secret_text),
                                           &f->diag, &profile)));
    assert_true(str_is(profile.secret_access_key, "hunter2hunter2"));
    assert_int_equal(profile.tag_count, 2);
    assert_string_equal(written(f, &profile, STORAGE_PUBLIC), public_text);
    assert_string_equal(written(f, &profile, STORAGE_SECRET), secret_text);
    assert_true(is_ok(storage_profile_copy(&profile, &f->arena, &f->diag, &copy)));
    assert_string_equal(written(f, &copy, STORAGE_PUBLIC), public_text);
    assert_ptr_not_equal(copy.region.data, profile.region.data);
    const char *all = written(f, &profile, STORAGE_REDACTED);
    assert_null(strstr(all, "hunter2"));
    assert_null(strstr(all, "tok-abcdef"));
    assert_non_null(strstr(all, "\"secret-access-key\":\"***\""));
    /* What is public alone may be read, and shown, where the secrets are not known. */
    assert_true(
        is_ok(storage_profile_read(STORAGE_S3, parse(f, public_text), NULL, &f->diag, &again)));
    assert_int_equal(storage_profile_check(&again, &f->diag).code, STATUS_ILLEGAL_ARGUMENT);
}

static void refused(struct fixture *f, enum storage_kind kind, const char *public_part,
                    const char *secret_part, const char *says)
{
    struct storage_profile profile;
    diag_reset(&f->diag);
    status result = storage_profile_read(kind, parse(f, public_part),
                                         secret_part == NULL ? NULL : parse(f, secret_part),
                                         &f->diag, &profile);
    assert_int_equal(result.code, STATUS_ILLEGAL_ARGUMENT);
    if (strstr(diag_message(&f->diag, result.code), says) == NULL)
        fail_msg("'%s' does not say '%s'", diag_message(&f->diag, result.code), says);
}

static void what_is_wrong_is_refused_by_name(void **state)
{
    struct fixture *f = *state;
    refused(f, STORAGE_S3, "{\"regoin\":\"x\"}", NULL, "no storage key 'regoin'");
    refused(f, STORAGE_S3, "{\"regoin\":\"x\"}", NULL, "region");
    refused(f, STORAGE_S3, "{\"secret-access-key\":\"x\"}", NULL, "is a secret");
    refused(f, STORAGE_S3, "{}", "{\"region\":\"x\"}", "is not secret");
    refused(f, STORAGE_S3, "{\"account\":\"x\"}", NULL, "does not apply to s3");
    refused(f, STORAGE_FILE, "{\"region\":\"x\"}", NULL, "does not apply to file");
    refused(f, STORAGE_S3, "{\"path-style\":\"yes\"}", NULL, "true or false");
    refused(f, STORAGE_S3, "{\"region\":7}", NULL, "a text");
    refused(f, STORAGE_S3, "{\"region\":\"eu/../x\"}", NULL, "region");
    refused(f, STORAGE_S3, "{\"storage-class\":\"a\\r\\nX-Evil: 1\"}", NULL, "control");
    refused(f, STORAGE_S3, "{\"sse\":\"rot13\"}", NULL, "AES256");
    refused(f, STORAGE_S3, "{\"kms-key-id\":\"k\"}", NULL, "aws:kms");
    refused(f, STORAGE_S3, "{\"credentials\":\"sas\"}", NULL, "do not apply to s3");
    refused(f, STORAGE_S3, "{\"credentials\":\"sts\"}", NULL, "role-arn");
    refused(f, STORAGE_S3, "{\"access-key-id\":\"a\"}", "{}", "together");
    refused(f, STORAGE_S3, "{\"tags\":{\"a\":1}}", NULL, "tags");
    refused(f, STORAGE_ADLS, "{}", "{\"account-key\":\"a\",\"sas-token\":\"b\"}", "not both");
    refused(f, STORAGE_GCS, "{\"client-email\":\"a@b\"}", "{}", "together");
}

static void endpoints_are_hosts(void **state)
{
    struct fixture *f = *state;
    static const char *const bad[] = {
        "ftp://host",    "https://", "https://user@host", "https://host/?q",   "https://host/path",
        "https://ho st", "//host",   "http://host",       "https://host#frag", "https://a\\\\b",
    };
    for (size_t i = 0; i < COUNTOF(bad); i++) {
        struct str text = arena_printf(&f->arena, "{\"endpoint\":\"%s\"}", bad[i]);
        refused(f, STORAGE_S3, text.data, NULL, "'endpoint'");
    }
    struct storage_profile profile;
    const char *local = "{\"endpoint\":\"http://[::1]:9000/\",\"allow-private-endpoint\":true}";
    assert_true(is_ok(storage_profile_read(STORAGE_S3, parse(f, local), NULL, &f->diag, &profile)));
}

static void a_secret_is_cut_out_of_any_text(void **state)
{
    struct fixture *f = *state;
    struct storage_profile profile = storage_profile_empty(STORAGE_S3);
    profile.secret_access_key = STR("hunter2");
    struct str quiet = storage_profile_redact(&profile, &f->arena, STR("a hunter2 b hunter2"));
    assert_true(str_is(quiet, "a *** b ***"));
    assert_true(str_is(storage_profile_redact(&profile, &f->arena, STR("plain")), "plain"));
}

static const char *from_list(void *context, const char *name)
{
    const char *const *pairs = context;
    for (; *pairs != NULL; pairs += 2) {
        if (strcmp(pairs[0], name) == 0)
            return pairs[1];
    }
    return NULL;
}

static void the_environment_describes_a_profile(void **state)
{
    struct fixture *f = *state;
    const char *aws[] = {"AWS_ACCESS_KEY_ID",
                         "AK",
                         "AWS_SECRET_ACCESS_KEY",
                         "SK",
                         "AWS_REGION",
                         "us-east-1",
                         "AWS_ENDPOINT_URL",
                         "http://127.0.0.1:9000",
                         NULL};
    const char *gcs[] = {"GOOGLE_APPLICATION_CREDENTIALS_JSON",
                         "{\"type\":\"service_account\",\"client_email\":\"a@b\","
                         "\"private_key\":\"PEM\",\"token_uri\":\"https://t/token\"}",
                         NULL};
    const char *emulator[] = {"STORAGE_EMULATOR_HOST", "localhost:9023", NULL};
    const char *nothing[] = {NULL};
    struct storage_profile profile;
    assert_true(is_ok(storage_profile_from_environment(STORAGE_S3, from_list, aws, &f->arena,
                                                       &f->diag, &profile)));
    assert_true(profile.path_style && profile.allow_private_endpoint);
    assert_true(str_is(profile.endpoint, "http://127.0.0.1:9000"));
    assert_true(is_ok(storage_profile_from_environment(STORAGE_GCS, from_list, gcs, &f->arena,
                                                       &f->diag, &profile)));
    assert_true(str_is(profile.client_email, "a@b"));
    assert_true(is_ok(storage_profile_from_environment(STORAGE_GCS, from_list, emulator, &f->arena,
                                                       &f->diag, &profile)));
    assert_true(str_is(profile.endpoint, "http://localhost:9023"));
    assert_true(is_ok(storage_profile_from_environment(STORAGE_S3, from_list, nothing, &f->arena,
                                                       &f->diag, &profile)));
    assert_string_equal(written(f, &profile, STORAGE_REDACTED), "{}");
}

static void kinds_follow_the_scheme(void **state)
{
    enum storage_kind kind = STORAGE_FILE;
    (void)state;
    assert_true(storage_kind_of(STR("s3a://bucket/x"), &kind));
    assert_int_equal(kind, STORAGE_S3);
    assert_true(storage_kind_of(STR("gs://bucket"), &kind));
    assert_int_equal(kind, STORAGE_GCS);
    assert_true(storage_kind_of(STR("abfss://c@a.dfs.core.windows.net/x"), &kind));
    assert_int_equal(kind, STORAGE_ADLS);
    assert_false(storage_kind_of(STR("hdfs://x/y"), &kind));
    assert_false(storage_kind_of(STR("plain"), &kind));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_profile_survives_writing_and_reading, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_wrong_is_refused_by_name, setup, teardown),
        cmocka_unit_test_setup_teardown(endpoints_are_hosts, setup, teardown),
        cmocka_unit_test_setup_teardown(a_secret_is_cut_out_of_any_text, setup, teardown),
        cmocka_unit_test_setup_teardown(the_environment_describes_a_profile, setup, teardown),
        cmocka_unit_test(kinds_follow_the_scheme),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
