/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transfer_test.c - copies between every pair of stores, over connections that damage bytes and
 * break, and with storages that refuse or lie: a copy is right, or it is not there.
 */
#include "io/object_store/transfer.h"

#include "fake_azure.h"
#include "fake_google.h"
#include "fake_s3.h"
#include "io/object_store/http_store.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

/* Each service has a store in each of two buckets. FAR is another server for S3. */
enum service { FOLDER, S3, FAR, GOOGLE, AZURE, SERVICES };
enum { PIECE = 256 << 10, SMALL = 1000, LARGE = 2 * PIECE + 77 };

struct fixture {
    struct fake_s3 *s3, *far;
    struct fake_google *google;
    struct fake_azure *azure;
    char folder[256];
    struct storage_profile profiles[SERVICES];
    struct str roots[SERVICES][2];
    struct object_store *stores[SERVICES][2];
    struct transfer transfer;
    struct str from, to, bytes;
    uint64_t paced, pace_max;
    const char *replaces; /* the key that gets other bytes at the next pace but one */
    struct arena arena;
    struct diag diag;
};

static void open_store(struct fixture *f, enum service service, int bucket)
{
    const struct object_tuning tuning = {.attempts_max = 3,
                                         .backoff_ms = 1,
                                         .backoff_max_ms = 2,
                                         .part_bytes = PIECE,
                                         .copy_bytes_max = PIECE};
    struct object_store **store = &f->stores[service][bucket];
    struct str root = f->roots[service][bucket];
    object_store_close(*store);
    assert_true(is_ok(service == FOLDER
                          ? object_local_open(root, &f->diag, store)
                          : (service == AZURE ? object_adls_open : object_s3_open)(
                                root, &f->profiles[service], &tuning, &f->diag, store)));
}

static void set_profiles(struct fixture *f)
{
    static const enum storage_kind kinds[] = {STORAGE_FILE, STORAGE_S3, STORAGE_S3, STORAGE_GCS,
                                              STORAGE_ADLS};
    const unsigned ports[] = {0, fake_s3_port(f->s3), fake_s3_port(f->far),
                              fake_google_port(f->google), fake_azure_port(f->azure)};
    for (enum service service = S3; service < SERVICES; service++) {
        struct storage_profile *profile = &f->profiles[service];
        *profile = storage_profile_empty(kinds[service]);
        profile->endpoint = arena_printf(&f->arena, "http://127.0.0.1:%u", ports[service]);
        profile->allow_private_endpoint = true;
        if (kinds[service] != STORAGE_S3)
            continue;
        profile->path_style = true;
        profile->access_key_id = STR("AK");
        profile->secret_access_key = STR("hunter2hunter2");
    }
    f->profiles[GOOGLE].access_token = fake_google_token(f->google, &f->arena);
    f->profiles[AZURE].sas_token = STR("sv=1&sig=s%3D");
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    const char *temporary = getenv("TMPDIR");
    assert_non_null(f);
    arena_init(&f->arena, allocator_heap(), 1024 << 20);
    (void)snprintf(f->folder, sizeof(f->folder), "%s/tarn-transfer-XXXXXX",
                   temporary != NULL ? temporary : "/tmp");
    assert_non_null(mkdtemp(f->folder));
    f->s3 = fake_s3_start("hunter2hunter2");
    f->far = fake_s3_start("hunter2hunter2");
    f->google = fake_google_start();
    f->azure = fake_azure_start();
    set_profiles(f);
    for (int i = 0; i < 2; i++) {
        const char *bucket = i == 0 ? "bucket" : "second";
        f->roots[FOLDER][i] = arena_printf(&f->arena, "file://%s/%s", f->folder, bucket);
        f->roots[S3][i] = f->roots[FAR][i] = arena_printf(&f->arena, "s3://%s/lake", bucket);
        f->roots[GOOGLE][i] = arena_printf(&f->arena, "gs://%s/lake", bucket);
        f->roots[AZURE][i] = arena_printf(&f->arena, "abfss://%s@account.test/lake", bucket);
        for (enum service service = 0; service < SERVICES; service++)
            open_store(f, service, i);
    }
    *state = f;
    return 0;
}

static int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *walk)
{
    (void)info, (void)kind, (void)walk;
    return strstr(path, ".tmp") != NULL ? -1 : remove(path);
}

/* No test may leave an unfinished upload or a temporary file. */
static int teardown(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < 2 * SERVICES; i++)
        object_store_close(f->stores[i / 2][i % 2]);
    int bad = fake_s3_bad_signatures(f->s3) + fake_s3_uploads(f->s3) + fake_s3_uploads(f->far) +
              fake_google_refusals(f->google) + fake_google_sessions(f->google) +
              (nftw(f->folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0);
    fake_s3_stop(f->s3);
    fake_s3_stop(f->far);
    fake_google_stop(f->google);
    fake_azure_stop(f->azure);
    arena_deinit(&f->arena);
    free(f);
    return bad;
}

static status pace(struct transfer *self, uint64_t bytes, struct diag *diag)
{
    struct fixture *f = CONTAINER_OF(self, struct fixture, transfer);
    if (f->replaces != NULL && f->paced > 0)
        fake_s3_etag(f->s3, f->replaces, arena_printf(&f->arena, "%zu", (size_t)f->paced).data);
    f->paced += bytes;
    return f->paced > f->pace_max ? FAIL(diag, DENIED, "the task was cancelled") : OK;
}

/* Writes a source, and leaves no target. */
static void prepare(struct fixture *f, enum service from, enum service to, size_t size)
{
    char *data = arena_alloc(&f->arena, size + 1);
    assert_non_null(data);
    for (size_t i = 0; i < size; i++)
        data[i] = (char)(i * 7 + i / 251);
    f->bytes = (struct str){data, size};
    f->transfer = (struct transfer){f->stores[from][0], f->stores[to][1], .pace = pace};
    f->from = arena_printf(&f->arena, "%s/a b+c", f->roots[from][0].data);
    f->to = arena_printf(&f->arena, "%s/x=1/d e", f->roots[to][1].data);
    f->paced = 0;
    f->pace_max = UINT64_MAX;
    struct object_text text = object_text(f->bytes);
    assert_true(is_ok(f->transfer.from->ops->put(f->transfer.from, f->from, &text.base, NULL)));
    assert_true(is_ok(f->transfer.to->ops->remove(f->transfer.to, f->to, NULL)));
}

static void expect_copy(struct fixture *f)
{
    struct object_store *to = f->transfer.to;
    struct str found;
    status result = transfer_object(&f->transfer, f->from, f->to, f->bytes.size, &f->diag);
    if (!is_ok(result))
        fail_msg("%s to %s: %s", f->from.data, f->to.data, diag_message(&f->diag, result.code));
    assert_int_equal(f->diag.count, 0);
    assert_true(is_ok(to->ops->read(to, f->to, LARGE, &f->arena, NULL, &found)));
    assert_true(str_eq(found, f->bytes));
}

static void expect_no_copy(struct fixture *f, uint64_t size, int code, const char *words)
{
    struct object_store *to = f->transfer.to;
    status result = transfer_object(&f->transfer, f->from, f->to, size, &f->diag);
    const char *message = diag_message(&f->diag, result.code);
    if (result.code != code || strstr(message, words) == NULL)
        fail_msg("%s to %s: %d, %s", f->from.data, f->to.data, result.code, message);
    diag_reset(&f->diag);
    assert_int_equal(to->ops->size(to, f->to, NULL, &size).code, STATUS_NOT_FOUND);
    assert_int_equal(f->transfer.bytes_by_store + f->transfer.bytes_streamed, 0);
    assert_false(f->transfer.must_stream);
}

static void fail_in(struct fixture *f, enum service service, const char *method,
                    enum fake_fault fault, int count)
{
    if (service == GOOGLE)
        fake_google_fail(f->google, method, fault, 0, count);
    else if (service == AZURE)
        fake_azure_fail(f->azure, method, fault, 0, count);
    else
        fake_s3_fail(service == S3 ? f->s3 : f->far, method, fault, 0, count);
}

static void every_pair_copies_every_size(void **state)
{
    static const size_t sizes[] = {0, SMALL, PIECE, 2 * (size_t)PIECE, LARGE};
    struct fixture *f = *state;
    for (int pair = 0; pair < SERVICES * SERVICES; pair++) {
        enum service from = (enum service)(pair / SERVICES), to = (enum service)(pair % SERVICES);
        for (size_t i = 0; i < COUNTOF(sizes); i++) {
            prepare(f, from, to, sizes[i]);
            assert_int_equal(transfer_is_within_service(&f->transfer), from == to);
            expect_copy(f);
            assert_int_equal(f->paced, sizes[i]);
            assert_int_equal(f->transfer.bytes_by_store, from == to ? sizes[i] : 0);
            assert_int_equal(f->transfer.bytes_streamed, from == to ? 0 : sizes[i]);
        }
        f->transfer.reads_back = true;
        expect_copy(f); /* It replaces the first copy. */
    }
}

static void a_source_of_another_size_is_not_copied(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < 4 * SERVICES; i++) {
        enum service from = (enum service)(i / 4);
        size_t size = i % 2 == 0 ? SMALL : LARGE;
        prepare(f, from, i % 4 < 2 ? from : FAR, size);
        expect_no_copy(f, size - 1, STATUS_CORRUPT, "a b+c");
        expect_no_copy(f, size + 1, STATUS_CORRUPT, "a b+c");
        expect_no_copy(f, 0, STATUS_CORRUPT, "a b+c");
        f->from.size--;
        expect_no_copy(f, size, STATUS_NOT_FOUND, "a b+");
    }
}

static void a_small_file_costs_two_requests(void **state)
{
    struct fixture *f = *state;
    struct object_counts reading = {0}, writing = {0};
    struct metrics *metrics = NULL;
    assert_true(is_ok(metrics_create(NULL, &metrics)));
    object_store_measure(&f->stores[S3][0], &(struct object_measures){metrics, .counts = &reading});
    object_store_measure(&f->stores[S3][1], &(struct object_measures){metrics, .counts = &writing});
    prepare(f, S3, FAR, PIECE);
    int before = fake_s3_requests(f->s3) + fake_s3_requests(f->far);
    assert_true(is_ok(transfer_object(&f->transfer, f->from, f->to, PIECE, &f->diag)));
    assert_int_equal(fake_s3_requests(f->s3) + fake_s3_requests(f->far), before + 2);
    assert_int_equal(reading.reads, 1);
    prepare(f, S3, S3, PIECE);
    before = fake_s3_received(f->s3);
    assert_true(is_ok(transfer_object(&f->transfer, f->from, f->to, PIECE, &f->diag)));
    assert_int_equal(fake_s3_received(f->s3), before);
    assert_true(reading.reads == 2 && writing.writes == 1 && writing.reads == 1);
    open_store(f, S3, 0);
    open_store(f, S3, 1);
    metrics_destroy(metrics);
}

static void damage_in_a_download_never_reaches_the_target(void **state)
{
    struct fixture *f = *state;
    for (int i = 2; i < 2 * SERVICES; i++) {
        enum service from = (enum service)(i / 2);
        prepare(f, from, from == FAR ? FOLDER : FAR, i % 2 == 0 ? SMALL : LARGE);
        fail_in(f, from, "GET", FAULT_DAMAGE_OUT, 99);
        expect_no_copy(f, f->bytes.size, STATUS_CORRUPT, "damaged");
        fail_in(f, from, "GET", FAULT_DAMAGE_OUT, 1);
        expect_copy(f);
        fail_in(f, from, "GET", FAULT_CUT_BODY, 2);
        expect_copy(f);
    }
}

static void damage_in_an_upload_is_refused(void **state)
{
    struct fixture *f = *state;
    for (int i = 2; i < 2 * SERVICES; i++) {
        enum service to = (enum service)(i / 2);
        prepare(f, FOLDER, to, i % 2 == 0 ? SMALL : LARGE);
        fail_in(f, to, "PUT", FAULT_DAMAGE_IN, 99);
        expect_no_copy(f, f->bytes.size, STATUS_UNAVAILABLE, "could not");
        fail_in(f, to, "PUT", FAULT_LOST_ANSWER, 1);
        expect_copy(f);
    }
}

static void a_crc_replaces_the_hashes_only_where_the_storage_checks_it(void **state)
{
    struct fixture *f = *state;
    fake_s3_ignore_crcs(f->far);
    for (size_t size = PIECE; size <= LARGE; size += LARGE - PIECE) {
        prepare(f, FOLDER, FAR, size);
        expect_copy(f);
        open_store(f, FAR, 1); /* It has learned nothing yet. */
        prepare(f, FOLDER, FAR, size);
        fail_in(f, FAR, "PUT", FAULT_DAMAGE_IN, 99);
        expect_no_copy(f, size, STATUS_UNAVAILABLE, "SHA256Mismatch");
        fail_in(f, FAR, "PUT", FAULT_NONE, 0);
    }
    prepare(f, FOLDER, S3, PIECE);
    expect_copy(f);
    fail_in(f, S3, "PUT", FAULT_DAMAGE_IN, 1);
    expect_copy(f);
    assert_string_equal(fake_s3_last_header(f->s3, "x-amz-content-sha256", &f->arena).data,
                        "UNSIGNED-PAYLOAD");
    fake_s3_need_signed_bodies(f->s3);
    expect_copy(f);
}

static void a_source_that_stays_away_leaves_nothing(void **state)
{
    struct fixture *f = *state;
    for (enum service to = 0; to < SERVICES; to++) {
        prepare(f, S3, to == S3 ? FAR : to, LARGE);
        fake_s3_fail(f->s3, "GET", FAULT_CUT_BODY, 2, 99);
        expect_no_copy(f, LARGE, STATUS_UNAVAILABLE, "");
    }
}

static void the_kind_of_checksum_follows_the_object(void **state)
{
    static const char kms[] = "x-amz-server-side-encryption: aws:kms\r\n";
    struct fixture *f = *state;
    prepare(f, S3, FAR, 9);
    f->bytes = STR("123456789");
    fake_s3_set(f->s3, "lake/a b+c", f->bytes);
    fake_s3_etag(f->s3, "lake/a b+c", "900150983cd24fb0d6963f7d28e17f72");
    expect_no_copy(f, 9, STATUS_CORRUPT, "checksum");
    fake_s3_encrypt(f->s3, "lake/a b+c", "x-amz-checksum-crc64nvme: rosUhgp5mIk=\r\n");
    expect_no_copy(f, 9, STATUS_CORRUPT, "checksum");
    fake_s3_encrypt(f->s3, "lake/a b+c", "x-amz-checksum-crc64nvme: rosUhgp5mIg=\r\n");
    expect_copy(f);
    fake_s3_encrypt(f->s3, "lake/a b+c", kms); /* Its ETag is no MD5. */
    expect_copy(f);
    /* Without any checksum, only reading both again shows the damage. */
    prepare(f, S3, FAR, SMALL);
    fake_s3_encrypt(f->s3, "lake/a b+c", kms);
    f->transfer.reads_back = true;
    fail_in(f, S3, "GET", FAULT_DAMAGE_OUT, 1);
    expect_no_copy(f, SMALL, STATUS_CORRUPT, "was removed");
}

static void an_etag_of_unknown_parts_is_no_obstacle(void **state)
{
    struct fixture *f = *state;
    prepare(f, S3, FAR, LARGE);
    fake_s3_etag(f->s3, "lake/a b+c", "900150983cd24fb0d6963f7d28e17f72-3");
    expect_copy(f);
    assert_int_equal(f->paced, LARGE);
    fake_s3_etag(f->s3, "lake/a b+c", "900150983cd24fb0d6963f7d28e17f72-1");
    expect_copy(f);
    assert_int_equal(f->paced, 3 * LARGE);
}

static void a_target_that_stores_other_bytes_is_found_out(void **state)
{
    struct fixture *f = *state;
    prepare(f, S3, FAR, SMALL);
    fake_s3_damage_writes(f->far);
    f->transfer.reads_back = true;
    expect_no_copy(f, SMALL, STATUS_CORRUPT, "was removed");
    prepare(f, S3, S3, LARGE);
    fake_s3_damage_writes(f->s3);
    expect_no_copy(f, LARGE, STATUS_CORRUPT, "was removed");
}

static void a_copy_has_the_properties_of_the_target(void **state)
{
    struct fixture *f = *state;
    struct storage_profile *profile = &f->profiles[S3];
    profile->sse = STORAGE_SSE_KMS;
    profile->kms_key_id = STR("key-2");
    profile->storage_class = STR("STANDARD_IA");
    profile->requester_pays = true;
    profile->tags[profile->tag_count++] = (struct storage_tag){STR("team"), STR("a b")};
    open_store(f, S3, 1);
    for (size_t size = SMALL; size <= LARGE; size += LARGE - SMALL) {
        prepare(f, S3, S3, size);
        expect_copy(f);
        assert_int_equal(f->transfer.bytes_by_store, size);
        assert_string_equal(fake_s3_last_header(f->s3, "x-amz-tagging", &f->arena).data,
                            "team=a%20b");
        assert_string_equal(fake_s3_last_header(f->s3, "x-amz-storage-class", &f->arena).data,
                            "STANDARD_IA");
        assert_string_equal(
            fake_s3_last_header(f->s3, "x-amz-server-side-encryption-aws-kms-key-id", &f->arena)
                .data,
            "key-2");
    }
}

static void an_error_in_a_success_is_no_copy(void **state)
{
    struct fixture *f = *state;
    for (size_t size = SMALL; size <= LARGE; size += LARGE - SMALL) {
        prepare(f, S3, S3, size);
        fail_in(f, S3, "PUT", FAULT_OK_BUT, 99);
        expect_no_copy(f, size, STATUS_UNAVAILABLE, "InternalError");
        fail_in(f, S3, "PUT", FAULT_OK_BUT, 1);
        expect_copy(f);
        assert_int_equal(f->transfer.bytes_by_store, size);
    }
}

static void what_the_storage_refuses_is_streamed(void **state)
{
    struct fixture *f = *state;
    for (int i = 4; i < 4 * SERVICES; i++) {
        enum service service = (enum service)(i / 4);
        prepare(f, service, service, i % 2 == 0 ? SMALL : LARGE);
        fail_in(f, service, service == GOOGLE ? "POST" : "PUT",
                i % 4 < 2 ? FAULT_DENIED : FAULT_UNKNOWN, 1);
        expect_copy(f);
        assert_true(f->transfer.must_stream);
        expect_copy(f);
        assert_int_equal(f->transfer.bytes_streamed, 2 * f->bytes.size);
    }
}

static void a_source_that_changes_is_not_copied(void **state)
{
    struct fixture *f = *state;
    for (enum service to = S3; to <= FAR; to++) {
        prepare(f, S3, to, LARGE);
        f->replaces = "lake/a b+c";
        expect_no_copy(f, LARGE, STATUS_CORRUPT, "was replaced");
    }
}

static void an_archived_source_says_what_to_do(void **state)
{
    struct fixture *f = *state;
    f->profiles[S3].storage_class = STR("DEEP_ARCHIVE");
    open_store(f, S3, 0);
    for (int i = 0; i < 4; i++) {
        prepare(f, S3, i < 2 ? S3 : FAR, i % 2 == 0 ? SMALL : LARGE);
        expect_no_copy(f, f->bytes.size, STATUS_ILLEGAL_ARGUMENT, "aws s3api restore-object");
    }
}

static void the_pace_ends_a_copy(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < 2 * SERVICES; i++) {
        enum service to = (enum service)(i / 2);
        prepare(f, i % 2 == 0 ? to : FAR, to, LARGE);
        f->pace_max = LARGE - 1;
        expect_no_copy(f, LARGE, STATUS_DENIED, "cancelled");
        assert_int_equal(f->paced, LARGE);
    }
}

static void a_copy_in_a_folder_is_another_file(void **state)
{
    struct fixture *f = *state;
    struct stat info;
    prepare(f, FOLDER, FOLDER, SMALL);
    expect_copy(f);
    assert_int_equal(stat(f->to.data + strlen("file://"), &info), 0);
    assert_int_equal(info.st_nlink, 1);
}

static void an_object_is_not_lost_by_a_copy_onto_itself(void **state)
{
    struct fixture *f = *state;
    prepare(f, S3, S3, SMALL);
    f->transfer.to = f->transfer.from;
    f->to = STR("s3a://bucket/lake/a b+c");
    assert_int_equal(transfer_object(&f->transfer, f->from, f->to, SMALL, NULL).code,
                     STATUS_ILLEGAL_ARGUMENT);
    /* Under another address, the server seems to be another one. */
    f->profiles[FAR].endpoint = arena_printf(&f->arena, "http://localhost:%u", fake_s3_port(f->s3));
    open_store(f, FAR, 0);
    f->transfer.to = f->stores[FAR][0];
    f->transfer.reads_back = true;
    fake_s3_fail(f->s3, "GET", FAULT_DAMAGE_OUT, 1, 2);
    expect_copy(f);
}

/* Opening a store sends no request. */
static bool is_one_service(const char *endpoint, const char *region, const char *other_endpoint,
                           const char *other_region)
{
    struct storage_profile profile = storage_profile_empty(STORAGE_S3);
    struct transfer transfer = {0};
    profile.endpoint = str_from(endpoint);
    profile.region = str_from(region);
    assert_true(is_ok(object_store_open(STR("s3://one/a"), &profile, NULL, &transfer.from)));
    profile.endpoint = str_from(other_endpoint);
    profile.region = str_from(other_region);
    assert_true(is_ok(object_store_open(STR("s3://two/a"), &profile, NULL, &transfer.to)));
    bool is_within = transfer_is_within_service(&transfer);
    object_store_close(transfer.from);
    object_store_close(transfer.to);
    return is_within;
}

static void two_servers_are_two_services(void **state)
{
    static const char ireland[] = "https://s3.eu-west-1.amazonaws.com";
    (void)state;
    assert_true(
        is_one_service(ireland, "eu-west-1", "https://s3.us-east-2.amazonaws.com", "us-east-2"));
    assert_false(is_one_service(ireland, "eu-west-1", "https://s3.cn-north-1.amazonaws.com.cn",
                                "cn-north-1"));
    assert_false(is_one_service(ireland, "eu-west-1", "https://s3.test", "eu-west-1"));
    assert_true(is_one_service("https://s3.test", "a", "https://s3.test/", "a"));
    assert_false(is_one_service("https://s3.test", "a", "https://s3.test:9000", "a"));
    assert_false(is_one_service("https://s3.test", "a", "https://s3.test", "b"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_pair_copies_every_size),
        TEST(a_source_of_another_size_is_not_copied),
        TEST(a_small_file_costs_two_requests),
        TEST(damage_in_a_download_never_reaches_the_target),
        TEST(damage_in_an_upload_is_refused),
        TEST(a_crc_replaces_the_hashes_only_where_the_storage_checks_it),
        TEST(a_source_that_stays_away_leaves_nothing),
        TEST(the_kind_of_checksum_follows_the_object),
        TEST(an_etag_of_unknown_parts_is_no_obstacle),
        TEST(a_target_that_stores_other_bytes_is_found_out),
        TEST(a_copy_has_the_properties_of_the_target),
        TEST(an_error_in_a_success_is_no_copy),
        TEST(what_the_storage_refuses_is_streamed),
        TEST(a_source_that_changes_is_not_copied),
        TEST(an_archived_source_says_what_to_do),
        TEST(the_pace_ends_a_copy),
        TEST(a_copy_in_a_folder_is_another_file),
        TEST(an_object_is_not_lost_by_a_copy_onto_itself),
        cmocka_unit_test(two_servers_are_two_services)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
