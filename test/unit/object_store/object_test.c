/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object_test.c - local files behind the object store interface: whole or not at all, and never
 * outside.
 */
#include "io/object_store/object.h"

#include "base/gzip.h"
#include "base/prng.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <cmocka.h>

struct fixture {
    char folder[64];
    char root[128];
    struct object_store *store;
    struct arena arena;
    struct diag diag;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    (void)snprintf(f->folder, sizeof(f->folder), "/tmp/tarn-object-XXXXXX");
    assert_non_null(mkdtemp(f->folder));
    (void)snprintf(f->root, sizeof(f->root), "file://%s/wh/lake", f->folder);
    arena_init(&f->arena, allocator_heap(), 64 << 20);
    assert_true(is_ok(object_store_open(str_from(f->root), NULL, &f->diag, &f->store)));
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    char command[128];
    object_store_close(f->store);
    arena_deinit(&f->arena);
    (void)snprintf(command, sizeof(command), "rm -rf '%s'", f->folder);
    int outcome = system(command);
    free(f);
    return outcome;
}

static struct str at(struct fixture *f, const char *path)
{
    return arena_printf(&f->arena, "%s/%s", f->root, path);
}

/* Bytes of a text, a few at a time; fails after `fail_after` pieces. */
struct text_source {
    struct object_source base;
    struct str left;
    size_t piece;
    int fail_after;
};

static status text_fill(struct object_source *self, char *out, size_t capacity, struct diag *diag,
                        size_t *out_size, bool *out_end)
{
    struct text_source *source = CONTAINER_OF(self, struct text_source, base);
    if (source->fail_after-- == 0)
        return FAIL(diag, IO, "the source failed");
    size_t size = source->left.size < source->piece ? source->left.size : source->piece;
    size = size < capacity ? size : capacity;
    memcpy(out, source->left.data, size);
    source->left = str_from_pos(source->left, size);
    *out_size = size;
    *out_end = source->left.size == 0;
    return OK;
}

static status put(struct fixture *f, struct str location, struct str text)
{
    struct text_source source = {{text_fill}, text, 1000, -1};
    return f->store->ops->put(f->store, location, &source.base, &f->diag);
}

static void put_then_read(void **state)
{
    struct fixture *f = *state;
    struct str text;
    uint64_t size = 0;
    struct str location = at(f, "ns/t-1/metadata/00000-a.metadata.json");
    assert_true(is_ok(put(f, location, STR("first"))));
    assert_true(is_ok(put(f, location, STR("second, longer"))));
    assert_true(is_ok(f->store->ops->sync(f->store, &location, 1, &f->diag)));
    assert_true(is_ok(f->store->ops->read(f->store, location, 100, &f->arena, &f->diag, &text)));
    assert_true(str_eq(text, STR("second, longer")));
    assert_true(is_ok(f->store->ops->size(f->store, location, &f->diag, &size)));
    assert_int_equal(size, 14);
    assert_int_equal(f->store->ops->read(f->store, location, 5, &f->arena, &f->diag, &text).code,
                     STATUS_TOO_LARGE);
    assert_true(is_ok(f->store->ops->remove(f->store, location, &f->diag)));
    assert_true(is_ok(f->store->ops->remove(f->store, location, &f->diag)));
    diag_reset(&f->diag);
    assert_int_equal(f->store->ops->read(f->store, location, 100, &f->arena, &f->diag, &text).code,
                     STATUS_NOT_FOUND);
    assert_non_null(strstr(diag_message(&f->diag, 0), "Failed to open input stream for file: "));
}

static void short_form_is_the_same_file(void **state)
{
    struct fixture *f = *state;
    struct str text;
    struct str brief = arena_printf(&f->arena, "file:%s/wh/lake/a/b", f->folder);
    struct str outside = arena_printf(&f->arena, "file:%s/wh/lake2/b", f->folder);
    assert_true(is_ok(put(f, at(f, "a/b"), STR("content"))));
    assert_true(is_ok(f->store->ops->read(f->store, brief, 100, &f->arena, &f->diag, &text)));
    assert_true(str_eq(text, STR("content")));
    assert_int_equal(f->store->ops->read(f->store, outside, 100, &f->arena, &f->diag, &text).code,
                     STATUS_DENIED);
    assert_true(is_ok(f->store->ops->remove(f->store, brief, &f->diag)));
    assert_int_equal(
        f->store->ops->read(f->store, at(f, "a/b"), 100, &f->arena, &f->diag, &text).code,
        STATUS_NOT_FOUND);
}

static size_t entries(const char *path)
{
    size_t count = 0;
    DIR *dir = opendir(path);
    assert_non_null(dir);
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir))
        count += entry->d_name[0] != '.' || strlen(entry->d_name) > 2 ? 1 : 0;
    closedir(dir);
    return count;
}

static void failing_source_leaves_nothing(void **state)
{
    struct fixture *f = *state;
    char folder[256];
    char text[5000];
    struct str out;
    memset(text, 'x', sizeof(text));
    assert_true(is_ok(put(f, at(f, "d/keep"), STR("old"))));
    for (int n = 0; n < 5; n++) {
        struct text_source source = {{text_fill}, {text, sizeof(text)}, 1000, n};
        assert_int_equal(f->store->ops->put(f->store, at(f, "d/keep"), &source.base, &f->diag).code,
                         STATUS_IO);
    }
    assert_true(
        is_ok(f->store->ops->read(f->store, at(f, "d/keep"), 100, &f->arena, &f->diag, &out)));
    assert_true(str_eq(out, STR("old")));
    (void)snprintf(folder, sizeof(folder), "%s/wh/lake/d", f->folder);
    assert_int_equal(entries(folder), 1);
}

static void nothing_outside_is_reached(void **state)
{
    struct fixture *f = *state;
    char path[256];
    struct str text;
    (void)snprintf(path, sizeof(path), "%s/secret", f->folder);
    FILE *secret = fopen(path, "w");
    assert_non_null(secret);
    fputs("secret", secret);
    fclose(secret);
    (void)snprintf(path, sizeof(path), "%s/wh/lake/out", f->folder);
    assert_int_equal(symlink("../..", path), 0);
    (void)snprintf(path, sizeof(path), "%s/wh/lake/abs", f->folder);
    assert_int_equal(symlink(f->folder, path), 0);
    const char *inside[] = {"../../secret", "out/secret", "abs/secret", "x/../../../secret"};
    for (size_t i = 0; i < COUNTOF(inside); i++) {
        struct str location = at(f, inside[i]);
        assert_false(
            is_ok(f->store->ops->read(f->store, location, 100, &f->arena, &f->diag, &text)));
        assert_false(is_ok(put(f, location, STR("overwritten"))));
        (void)!is_ok(f->store->ops->remove(f->store, location, &f->diag));
    }
    const struct str other[] = {arena_printf(&f->arena, "%s2/x", f->root),
                                arena_printf(&f->arena, "file://%s/secret", f->folder),
                                STR("s3://bucket/x"), str_from(f->root)};
    for (size_t i = 0; i < COUNTOF(other); i++)
        assert_int_equal(
            f->store->ops->read(f->store, other[i], 100, &f->arena, &f->diag, &text).code,
            STATUS_DENIED);
    (void)snprintf(path, sizeof(path), "%s/secret", f->folder);
    struct stat info;
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_size, 6);
}

static status put_new(struct fixture *f, const char *path, const char *text)
{
    struct text_source source = {{text_fill}, str_from(text), 3, -1};
    return f->store->ops->put_new(f->store, at(f, path), &source.base, &f->diag);
}

static void what_is_new_is_never_replaced(void **state)
{
    struct fixture *f = *state;
    struct str text = {"", 0};
    assert_true(is_ok(put_new(f, "n/a", "first")));
    assert_true(is_ok(put_new(f, "n/a", "first")));
    assert_int_equal(put_new(f, "n/a", "firs").code, STATUS_ALREADY_EXISTS);
    assert_int_equal(put_new(f, "n/a", "other").code, STATUS_ALREADY_EXISTS);
    assert_true(is_ok(f->store->ops->read(f->store, at(f, "n/a"), 99, &f->arena, &f->diag, &text)));
    assert_true(str_is(text, "first"));
    struct object_page page = {.next = {"", 0}};
    assert_true(
        is_ok(f->store->ops->list(f->store, at(f, "n"), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 1); /* and nothing is left of what lost */
}

/* A local file with these bytes, as a program that keeps its files to itself makes it. */
static const char *make_file(struct fixture *f, const char *name, const char *text)
{
    const char *path = arena_printf(&f->arena, "%s/%s", f->folder, name).data;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
    return path;
}

static struct stat stat_of(const char *path)
{
    struct stat info;
    assert_int_equal(stat(path, &info), 0);
    return info;
}

static const char *path_of(struct fixture *f, const char *name)
{
    return at(f, name).data + strlen("file://");
}

static void files_are_moved_in(void **state)
{
    struct fixture *f = *state;
    const struct object_store_ops *ops = f->store->ops;
    struct object_page page = {.next = {"", 0}};
    struct str text = {"", 0};
    const char *path = make_file(f, "made", "first");
    ino_t made = stat_of(path).st_ino;
    assert_true(is_ok(put_new(f, "n/put", "x")));
    assert_true(is_ok(ops->take(f->store, at(f, "n/a"), path, &f->diag)));
    assert_int_not_equal(access(path, F_OK), 0);
    struct stat object = stat_of(path_of(f, "n/a"));
    assert_int_equal(object.st_ino, made);
    assert_int_equal(object.st_mode, stat_of(path_of(f, "n/put")).st_mode);

    path = make_file(f, "again", "first");
    assert_true(is_ok(ops->take(f->store, at(f, "n/a"), path, &f->diag)));
    path = make_file(f, "other", "other");
    assert_int_equal(ops->take(f->store, at(f, "n/a"), path, &f->diag).code, STATUS_ALREADY_EXISTS);
    assert_int_equal(stat_of(path_of(f, "n/a")).st_ino, made);
    assert_true(is_ok(ops->read(f->store, at(f, "n/a"), 99, &f->arena, &f->diag, &text)));
    assert_true(str_is(text, "first"));
    assert_true(is_ok(ops->list(f->store, at(f, "n"), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 2); /* and nothing is left of what lost */
}

/* Else who writes to the file by its other name would change the object. */
static void files_with_other_names_are_copied(void **state)
{
    struct fixture *f = *state;
    const struct object_store_ops *ops = f->store->ops;
    struct str text = {"", 0};
    const char *path = make_file(f, "one", "bytes");
    const char *other = arena_printf(&f->arena, "%s/two", f->folder).data;
    assert_int_equal(link(path, other), 0);
    assert_true(is_ok(ops->take(f->store, at(f, "n/a"), path, &f->diag)));
    assert_int_not_equal(stat_of(path_of(f, "n/a")).st_ino, stat_of(other).st_ino);
    assert_true(is_ok(ops->read(f->store, at(f, "n/a"), 99, &f->arena, &f->diag, &text)));
    assert_true(str_is(text, "bytes"));
    assert_int_equal(ops->take(f->store, at(f, "n/b"), f->folder, &f->diag).code,
                     STATUS_ILLEGAL_ARGUMENT);
    assert_int_equal(ops->take(f->store, at(f, "n/b"), "/no/such/file", &f->diag).code,
                     STATUS_NOT_FOUND);
}

static void lists_are_whole_and_in_order(void **state)
{
    struct fixture *f = *state;
    static const char *const inside[] = {"l/a", "l/a-b", "l/a.d/x", "l/a/", "l/b/c/d", "l/b0"};
    struct object_page page = {.next = {"", 0}};
    struct str from = {"", 0};
    size_t seen = 0;
    assert_true(is_ok(put_new(f, "l2/sibling", "x")));
    for (size_t i = 0; i < COUNTOF(inside); i++)
        if (strcmp(inside[i], "l/a/") != 0)
            assert_true(is_ok(put_new(f, inside[i], "xyz")));
    for (int i = 0; i < 1200; i++)
        assert_true(is_ok(put_new(f, arena_printf(&f->arena, "l/m/%05d", i).data, "x")));
    struct str last = {"", 0};
    do {
        assert_true(
            is_ok(f->store->ops->list(f->store, at(f, "l"), from, &f->arena, &f->diag, &page)));
        for (size_t i = 0; i < page.count; i++, seen++) {
            assert_true(seen == 0 || str_cmp(last, page.entries[i].location) < 0);
            assert_true(str_starts(page.entries[i].location, at(f, "l/")));
            assert_int_equal(page.entries[i].tier, OBJECT_HOT);
            last = page.entries[i].location;
        }
        from = page.next;
    } while (from.size > 0);
    assert_int_equal(seen, 1205);
    assert_true(
        is_ok(f->store->ops->list(f->store, at(f, "none"), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 0);
    assert_true(is_ok(
        f->store->ops->list(f->store, str_from(f->root), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, OBJECT_PAGE_MAX);
    struct str some[] = {at(f, "l/a"), at(f, "l/b0"), at(f, "l/gone")};
    assert_true(is_ok(f->store->ops->remove_many(f->store, some, 3, &f->diag)));
    assert_true(
        is_ok(f->store->ops->list(f->store, at(f, "l"), STR(""), &f->arena, &f->diag, &page)));
    assert_true(str_eq(page.entries[0].location, at(f, "l/a-b")));
    /* A listing that begins in the middle gets nothing from the unfinished one before it. */
    assert_true(is_ok(put_new(f, "l/m/new", "x")));
    assert_true(is_ok(
        f->store->ops->list(f->store, at(f, "l"), at(f, "l/m/n"), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 1);
}

/* What a killed writer has left is told once nobody can be writing it any more. */
static void leftovers_are_found(void **state)
{
    struct fixture *f = *state;
    struct object_page page = {.next = {"", 0}};
    const struct timespec long_ago[2] = {{.tv_sec = 1000000000}, {.tv_sec = 1000000000}};
    assert_true(is_ok(put_new(f, "t/a", "x")));
    for (int i = 0; i < 2; i++) {
        struct str path =
            arena_printf(&f->arena, "%s/t/.tarn-%d.tmp", f->root + strlen("file://"), i);
        int fd = open(path.data, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        assert_true(fd >= 0);
        if (i == 0)
            assert_int_equal(futimens(fd, long_ago), 0);
        close(fd);
    }
    assert_true(
        is_ok(f->store->ops->list(f->store, at(f, "t"), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 2);
    assert_true(str_eq(page.entries[0].location, at(f, "t/.tarn-0.tmp")));
    assert_true(is_ok(f->store->ops->remove(f->store, page.entries[0].location, &f->diag)));
}

static void only_known_places_are_opened(void **state)
{
    struct fixture *f = *state;
    struct object_store *store;
    assert_int_equal(object_store_open(STR("hdfs://host/lake"), NULL, &f->diag, &store).code,
                     STATUS_NOT_IMPLEMENTED);
    assert_int_equal(object_store_open(STR("file://host/lake"), NULL, &f->diag, &store).code,
                     STATUS_ILLEGAL_ARGUMENT);
}

static void *put_many(void *argument)
{
    struct fixture *f = argument;
    struct diag diag = {0};
    for (int i = 0; i < 200; i++) {
        char text[3000];
        memset(text, 'a' + i % 26, sizeof(text));
        struct text_source source = {{text_fill}, {text, sizeof(text)}, 512, -1};
        char location[256];
        int size = snprintf(location, sizeof(location), "%s/same/object", f->root);
        struct str where = {location, (size_t)size};
        if (!is_ok(f->store->ops->put(f->store, where, &source.base, &diag)))
            return argument;
    }
    return NULL;
}

static void concurrent_puts_are_whole(void **state)
{
    struct fixture *f = *state;
    pthread_t threads[4];
    struct str text;
    assert_true(is_ok(put(f, at(f, "same/object"), STR("start"))));
    for (size_t i = 0; i < COUNTOF(threads); i++)
        assert_int_equal(pthread_create(&threads[i], NULL, put_many, f), 0);
    for (int i = 0; i < 200; i++) {
        assert_true(is_ok(
            f->store->ops->read(f->store, at(f, "same/object"), 4000, &f->arena, &f->diag, &text)));
        for (size_t k = 1; k < text.size && text.size != 5; k++)
            assert_int_equal(text.data[k], text.data[0]);
    }
    for (size_t i = 0; i < COUNTOF(threads); i++) {
        void *failed = NULL;
        assert_int_equal(pthread_join(threads[i], &failed), 0);
        assert_null(failed);
    }
}

struct writer {
    struct object_store *store;
    struct str root;
    char letter;
};

/* Objects of its own, all of one letter; NULL: each was found as it was written. */
static void *put_own(void *argument)
{
    struct writer *writer = argument;
    struct diag diag = {0};
    struct arena arena;
    bool whole = true;
    arena_init(&arena, allocator_heap(), 64 << 20);
    for (int i = 0; i < 300 && whole; i++) {
        char text[3000];
        struct str found = {"", 0};
        memset(text, writer->letter, sizeof(text));
        struct text_source source = {{text_fill}, {text, sizeof(text)}, 512, -1};
        struct str where =
            arena_printf(&arena, "%.*s/data/%c-%d", STR_ARG(writer->root), writer->letter, i);
        whole =
            is_ok(writer->store->ops->put_new(writer->store, where, &source.base, &diag)) &&
            is_ok(writer->store->ops->read(writer->store, where, 4000, &arena, &diag, &found)) &&
            str_eq(found, (struct str){text, sizeof(text)});
    }
    arena_deinit(&arena);
    return whole ? NULL : argument;
}

/* Each task of a worker opens a store of its own, and two may work on one table. */
static void two_stores_share_a_folder(void **state)
{
    struct fixture *f = *state;
    pthread_t threads[2];
    struct writer writers[2];
    struct object_page page = {.next = {"", 0}};
    for (size_t i = 0; i < 2; i++) {
        writers[i] = (struct writer){.root = str_from(f->root), .letter = (char)('a' + i)};
        assert_true(is_ok(object_store_open(writers[i].root, NULL, &f->diag, &writers[i].store)));
    }
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, put_own, &writers[i]), 0);
    for (size_t i = 0; i < 2; i++) {
        void *failed = NULL;
        assert_int_equal(pthread_join(threads[i], &failed), 0);
        assert_null(failed);
        object_store_close(writers[i].store);
    }
    assert_true(
        is_ok(f->store->ops->list(f->store, at(f, "data"), STR(""), &f->arena, &f->diag, &page)));
    assert_int_equal(page.count, 600);
}

static void parts_become_one(void **state)
{
    struct fixture *f = *state;
    struct text_source source = {{text_fill}, STR("0123456789"), 100, -1};
    struct object_part parts[] = {{.bytes = STR("<")},
                                  {.source = at(f, "a/b"), .offset = 2, .size = 5},
                                  {.source = at(f, "a/b"), .offset = 0, .size = 1},
                                  {.bytes = STR(">")}};
    struct str text = {"", 0};
    const struct object_store_ops *ops = f->store->ops;
    assert_true(is_ok(ops->put(f->store, at(f, "a/b"), &source.base, &f->diag)));
    for (int again = 0; again < 2; again++)
        assert_true(is_ok(ops->compose(f->store, at(f, "c"), parts, 4, &f->diag)));
    assert_true(is_ok(ops->read(f->store, at(f, "c"), 99, &f->arena, &f->diag, &text)));
    assert_true(str_is(text, "<234560>"));
    assert_int_equal(ops->compose(f->store, at(f, "c"), parts, 3, &f->diag).code,
                     STATUS_ALREADY_EXISTS);
    parts[1].size = 9;
    assert_int_equal(ops->compose(f->store, at(f, "d"), parts, 4, &f->diag).code, STATUS_CORRUPT);
    parts[1].source = STR("file:///etc/passwd");
    assert_int_equal(ops->compose(f->store, at(f, "d"), parts, 4, &f->diag).code, STATUS_DENIED);
    assert_int_equal(ops->read(f->store, at(f, "d"), 99, &f->arena, &f->diag, &text).code,
                     STATUS_NOT_FOUND);
    assert_int_equal(ops->reclass(f->store, at(f, "c"), STR("COLD"), &f->diag).code,
                     STATUS_NOT_IMPLEMENTED);
}

static struct str gzip_of(struct fixture *f, struct str text)
{
    size_t room = text.size + text.size / 100 + 1024;
    char *out = arena_alloc(&f->arena, room);
    z_stream zlib = {.next_in = (unsigned char *)(uintptr_t)text.data,
                     .avail_in = (uInt)text.size,
                     .next_out = (unsigned char *)out,
                     .avail_out = (uInt)room};
    assert_int_equal(deflateInit2(&zlib, 6, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&zlib, Z_FINISH), Z_STREAM_END);
    struct str packed = {out, zlib.total_out};
    assert_int_equal(deflateEnd(&zlib), Z_OK);
    return packed;
}

static void gzip_round_trip(void **state)
{
    struct fixture *f = *state;
    struct prng prng;
    prng_init(&prng, 3);
    for (size_t size = 0; size < 400000; size = size * 3 + 1) {
        char *text = arena_alloc(&f->arena, size + 1);
        struct str back;
        for (size_t i = 0; i < size; i++)
            text[i] = (char)('a' + prng_below(&prng, 4));
        struct str bytes = gzip_of(f, (struct str){text, size});
        assert_true(gzip_is(bytes));
        assert_true(is_ok(gzip_inflate(bytes, 1 << 20, &f->arena, &f->diag, &back)));
        assert_true(str_eq(back, (struct str){text, size}));
        if (size > 100)
            assert_int_equal(gzip_inflate(str_slice(bytes, 0, bytes.size - 9), 1 << 20, &f->arena,
                                          &f->diag, &back)
                                 .code,
                             STATUS_INVALID);
    }
}

static void gzip_bombs_are_refused(void **state)
{
    struct fixture *f = *state;
    size_t size = 8 << 20;
    struct str bytes = gzip_of(f, (struct str){arena_zalloc(&f->arena, size), size});
    struct str back;
    assert_int_equal(gzip_inflate(bytes, 1 << 20, &f->arena, &f->diag, &back).code,
                     STATUS_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(put_then_read, setup, teardown),
        cmocka_unit_test_setup_teardown(short_form_is_the_same_file, setup, teardown),
        cmocka_unit_test_setup_teardown(failing_source_leaves_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_outside_is_reached, setup, teardown),
        cmocka_unit_test_setup_teardown(only_known_places_are_opened, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_new_is_never_replaced, setup, teardown),
        cmocka_unit_test_setup_teardown(files_are_moved_in, setup, teardown),
        cmocka_unit_test_setup_teardown(files_with_other_names_are_copied, setup, teardown),
        cmocka_unit_test_setup_teardown(lists_are_whole_and_in_order, setup, teardown),
        cmocka_unit_test_setup_teardown(leftovers_are_found, setup, teardown),
        cmocka_unit_test_setup_teardown(concurrent_puts_are_whole, setup, teardown),
        cmocka_unit_test_setup_teardown(two_stores_share_a_folder, setup, teardown),
        cmocka_unit_test_setup_teardown(parts_become_one, setup, teardown),
        cmocka_unit_test_setup_teardown(gzip_round_trip, setup, teardown),
        cmocka_unit_test_setup_teardown(gzip_bombs_are_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
