/* SPDX-License-Identifier: Apache-2.0 */
/*
 * document_test.c - a document that is put together from kept runs has the bytes of the one that is
 * read row by row: in every coding, of newer and older versions, after removals and times put back.
 */
#include "server/background/publish/document.h"

#include "state/kv/keys.h"
#include "table_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <zlib.h>
#include <zstd.h>

#include <cmocka.h>

enum { TEXT_MAX = 8 << 20, COMMITS = 1400, CHECK_EACH = 97, REMOVE_EACH = 450 };

struct world {
    struct fixture f;
    struct body_cache *cache;
    char *packed;
    char *text;
};

static void world_open(struct world *w)
{
    table_open(&w->f, 2);
    assert_true(is_ok(body_cache_create(64 << 20, NULL, &w->cache)));
    w->packed = malloc(TEXT_MAX);
    w->text = malloc(TEXT_MAX);
}

static void world_close(struct world *w)
{
    body_cache_destroy(w->cache);
    fixture_close(&w->f);
    free(w->packed);
    free(w->text);
}

static struct str drain(struct world *w, struct document *document, size_t piece)
{
    struct diag diag = {.count = 0};
    size_t size = 0;
    for (bool end = false; !end;) {
        size_t filled = 0;
        assert_true(size + piece <= TEXT_MAX);
        assert_true(is_ok(document_fill(document, w->packed + size, piece, &diag, &filled, &end)));
        assert_true(filled > 0 || end);
        size += filled;
    }
    document_close(document);
    return (struct str){w->packed, size};
}

/* One member, and nothing behind it. */
static struct str gunzip(struct world *w, struct str packed)
{
    z_stream zlib = {.next_in = (unsigned char *)w->packed,
                     .avail_in = (uInt)packed.size,
                     .next_out = (unsigned char *)w->text,
                     .avail_out = TEXT_MAX};
    assert_int_equal(inflateInit2(&zlib, 15 + 16), Z_OK);
    assert_int_equal(inflate(&zlib, Z_FINISH), Z_STREAM_END);
    assert_int_equal(zlib.avail_in, 0);
    struct str text = {w->text, zlib.total_out};
    assert_int_equal(inflateEnd(&zlib), Z_OK);
    return text;
}

static struct str unpacked(struct world *w, enum http_coding coding, struct str packed)
{
    if (coding == CODING_GZIP)
        return gunzip(w, packed);
    if (coding == CODING_IDENTITY)
        return packed;
    size_t size = ZSTD_decompress(w->text, TEXT_MAX, packed.data, packed.size);
    assert_false(ZSTD_isError(size));
    return (struct str){w->text, size};
}

static struct catalog_stream *open_version(struct world *w, struct kv_snapshot *snapshot,
                                           struct arena *arena,
                                           const struct catalog_version *version)
{
    struct catalog_stream *stream = NULL;
    struct diag diag = {.count = 0};
    (void)w;
    status opened = catalog_publish_open(&snapshot->reader, arena, version, &diag, &stream);
    if (!is_ok(opened))
        fail_msg("%s", diag_message(&diag, opened.code));
    return stream;
}

/* All forms of a version, with the cache, against the rows one by one. */
static void check_version(struct world *w, const struct catalog_version *version)
{
    static const size_t pieces[CODING_COUNT] = {128 << 10, 1000, 16 << 10};
    struct diag diag = {.count = 0};
    struct kv_snapshot *snapshot = NULL;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 256 << 20);
    assert_true(is_ok(kv_store_snapshot(w->f.store, &diag, &snapshot)));
    struct str rows = table_drain(&w->f, open_version(w, snapshot, &arena, version), 64 << 10);
    for (int i = 0; i < 2 * CODING_COUNT; i++) {
        enum http_coding coding = (enum http_coding)(i % CODING_COUNT);
        struct document *document = NULL;
        struct catalog_stream *stream = open_version(w, snapshot, &arena, version);
        assert_true(
            is_ok(document_open(stream, w->cache, coding, CODING_BYTES_MIN, &diag, &document)));
        if (rows.size < CODING_BYTES_MIN) /* not worth it */
            coding = CODING_IDENTITY;
        assert_int_equal(document_coding(document), coding);
        struct str text = unpacked(w, coding, drain(w, document, pieces[coding]));
        assert_int_equal(text.size, rows.size);
        assert_memory_equal(text.data, rows.data, rows.size);
        catalog_stream_close(stream);
    }
    kv_snapshot_close(snapshot);
    arena_deinit(&arena);
}

static void check_all(struct world *w)
{
    struct diag diag = {.count = 0};
    struct kv_snapshot *snapshot = NULL;
    struct catalog_publish_job *jobs = NULL;
    struct arena arena;
    size_t count = 0;
    arena_init(&arena, allocator_heap(), 256 << 20);
    assert_true(is_ok(kv_store_snapshot(w->f.store, &diag, &snapshot)));
    assert_true(
        is_ok(catalog_outbox_list(&snapshot->reader, &arena, 2 * COMMITS, &diag, &jobs, &count)));
    kv_snapshot_close(snapshot);
    check_version(w, &jobs[count - 1].version);
    if (count > CHECK_EACH)
        check_version(w, &jobs[count - CHECK_EACH].version);
    arena_deinit(&arena);
}

static void append(struct world *w, int id, uint64_t at_ms)
{
    char updates[600];
    snprintf(updates, sizeof(updates),
             "{'action':'add-snapshot','snapshot':{'snapshot-id':%d,'sequence-number':%d,"
             "'timestamp-ms':%llu,'manifest-list':'file:///lake/m%d',"
             "'summary':{'operation':'append'}}},"
             "{'action':'set-snapshot-ref','ref-name':'main','type':'branch','snapshot-id':%d}",
             id, id, (unsigned long long)at_ms, id, id);
    assert_string_equal(table_commit(&w->f, "", updates, NULL), "200");
}

static void remove_one(struct world *w, int id)
{
    char updates[100];
    snprintf(updates, sizeof(updates), "{'action':'remove-snapshots','snapshot-ids':[%d]}", id);
    assert_string_equal(table_commit(&w->f, "", updates, NULL), "200");
}

static void same_bytes_with_and_without_memory(void **state)
{
    struct world world;
    struct world *w = &world;
    (void)state;
    world_open(w);
    for (int id = 1; id <= COMMITS; id++) {
        /* A clock that was an hour ahead: the log's entries from then are put back later. */
        if (id == 1000)
            w->f.now_ms += 3600000;
        if (id == 1100)
            w->f.now_ms -= 3600000;
        append(w, id, w->f.now_ms);
        if (id % REMOVE_EACH == 0) /* the last of a run, one within, and the first of all */
            remove_one(w, id == REMOVE_EACH ? 128 : id / 3);
        if (id == 2 * REMOVE_EACH + 1)
            remove_one(w, 1);
        if (id == 1200) /* and the log before it, so that a run is the first */
            remove_one(w, 512);
        if (id % CHECK_EACH == 0)
            check_all(w);
    }
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(same_bytes_with_and_without_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
