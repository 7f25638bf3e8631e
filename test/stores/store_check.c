/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store_check.c - what a store promises, asked of a real one.
 *
 *   store-check ROOT [NAMES]      the profile comes from the environment; NAMES: only those checks
 *
 * Prints "ok NAME" or "not ok NAME: WHY" for each check, and the counts as its last line. It works
 * below ROOT/check and leaves nothing there.
 */
#include "base/buf.h"
#include "io/object_store/object.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { ARENA_BYTES = 512 << 20, WRITERS = 16, LARGE_BYTES = 20 << 20, MANY = 1050 };

struct checker {
    struct object_store *store;
    struct str root;
    struct storage_profile profile;
    struct arena arena;
    struct diag diag;
    const char *only;
    bool has_failed;
};

struct text_source {
    struct object_source base;
    struct str left;
};

static status text_fill(struct object_source *self, char *out, size_t capacity, struct diag *diag,
                        size_t *out_size, bool *out_end)
{
    struct text_source *source = CONTAINER_OF(self, struct text_source, base);
    size_t size = u64_min(source->left.size, capacity);
    (void)diag;
    memcpy(out, source->left.data, size);
    source->left = str_from_pos(source->left, size);
    *out_size = size;
    *out_end = source->left.size == 0;
    return OK;
}

static struct str at(struct checker *c, const char *name)
{
    return arena_printf(&c->arena, "%.*s/check/%s", STR_ARG(c->root), name);
}

static status put(struct checker *c, struct str location, struct str text)
{
    struct text_source source = {{text_fill}, text};
    return c->store->ops->put(c->store, location, &source.base, &c->diag);
}

static status put_new(struct checker *c, struct str location, struct str text)
{
    struct text_source source = {{text_fill}, text};
    return c->store->ops->put_new(c->store, location, &source.base, &c->diag);
}

static status expect(struct checker *c, struct str location, struct str wanted)
{
    struct str text = {"", 0};
    uint64_t bytes = 0, modified_ms = 0;
    TRY(c->store->ops->read(c->store, location, 64 << 20, &c->arena, &c->diag, &text));
    TRY(c->store->ops->size(c->store, location, &c->diag, &bytes));
    if (!str_eq(text, wanted) || bytes != wanted.size)
        return FAIL(&c->diag, CORRUPT, "%.*s is not what was written", STR_ARG(location));
    TRY(c->store->ops->modified(c->store, location, &c->diag, &modified_ms));
    if (llabs((long long)(modified_ms / 1000) - time(NULL)) > 3600)
        return FAIL(&c->diag, CORRUPT, "%.*s has a wrong time", STR_ARG(location));
    return OK;
}

static status must_be(struct checker *c, status result, int32_t code)
{
    if (result.code == code)
        return OK;
    return FAIL(&c->diag, INTERNAL, "the answer was %s and not %s", status_name(result.code),
                status_name(code));
}

static status round_trip(struct checker *c)
{
    struct str name = at(c, "plain.metadata.json");
    struct str text = {"", 0};
    TRY(c->store->ops->prepare(c->store, at(c, "folder"), &c->diag));
    TRY(put(c, name, STR("{}")));
    TRY(expect(c, name, STR("{}")));
    TRY(put(c, name, STR("{\"a\":1}")));
    TRY(expect(c, name, STR("{\"a\":1}")));
    TRY(put(c, name, STR("")));
    TRY(expect(c, name, STR("")));
    TRY(c->store->ops->sync(c->store, &name, 1, &c->diag));
    TRY(c->store->ops->remove(c->store, name, &c->diag));
    TRY(c->store->ops->remove(c->store, name, &c->diag));
    return must_be(c, c->store->ops->read(c->store, name, 99, &c->arena, NULL, &text),
                   STATUS_NOT_FOUND);
}

/* Names that are signed wrongly by those who do not take care. */
static status odd_names(struct checker *c)
{
    static const char *const names[] = {
        "order_day=2024-01-01/00000-0.parquet",
        "a b+c&d=e;f,g@h:i$j!k'l(m)n*o~p",
        "percent%20and%2Fslash",
        "\xc3\xa4\xe6\xb9\x96/\xf0\x9f\x8c\x8a",
        "quote\"<tag>",
        "dots...and-dashes_",
    };
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct str name = at(c, names[i]);
        TRY(put(c, name, str_from(names[i])));
        TRY(expect(c, name, str_from(names[i])));
        TRY(c->store->ops->remove(c->store, name, &c->diag));
    }
    return OK;
}

static struct str large(struct checker *c, size_t size)
{
    char *data = arena_alloc(&c->arena, size);
    for (size_t i = 0; data != NULL && i < size; i++)
        data[i] = (char)(unsigned char)(i * 2654435761U >> 13);
    return (struct str){data, data == NULL ? 0 : size};
}

static status parts(struct checker *c)
{
    struct str name = at(c, "large.bin");
    struct str bytes = large(c, LARGE_BYTES);
    struct str sixteen = large(c, 16 << 20); /* exactly two parts */
    TRY(put(c, name, bytes));
    TRY(expect(c, name, bytes));
    TRY(must_be(c, put_new(c, name, sixteen), STATUS_ALREADY_EXISTS));
    TRY(expect(c, name, bytes));
    TRY(c->store->ops->remove(c->store, name, &c->diag));
    for (int again = 0; again < 2; again++) /* as after an answer that was lost */
        TRY(put_new(c, name, sixteen));
    TRY(expect(c, name, sixteen));
    return c->store->ops->remove(c->store, name, &c->diag);
}

static status never_replaced(struct checker *c)
{
    struct str name = at(c, "new");
    TRY(put_new(c, name, STR("first")));
    TRY(put_new(c, name, STR("first")));
    TRY(must_be(c, put_new(c, name, STR("other")), STATUS_ALREADY_EXISTS));
    TRY(expect(c, name, STR("first")));
    return c->store->ops->remove(c->store, name, &c->diag);
}

static status ranges(struct checker *c)
{
    struct str name = at(c, "ranged.bin");
    struct str bytes = large(c, 100000);
    struct str text = {"", 0};
    const struct object_store_ops *ops = c->store->ops;
    static const size_t wanted[][2] = {{0, 1}, {0, 100000}, {99999, 1}, {500, 0}, {1234, 4321}};
    TRY(put(c, name, bytes));
    for (size_t i = 0; i < COUNTOF(wanted); i++) {
        struct str part = str_slice(bytes, wanted[i][0], wanted[i][0] + wanted[i][1]);
        TRY(ops->read_range(c->store, name, wanted[i][0], part.size, &c->arena, &c->diag, &text));
        if (!str_eq(text, part))
            return FAIL(&c->diag, CORRUPT, "%zu bytes from %zu are not those", part.size,
                        wanted[i][0]);
    }
    TRY(must_be(c, ops->read_range(c->store, name, 99999, 2, &c->arena, NULL, &text),
                STATUS_CORRUPT));
    TRY(must_be(c, ops->read_range(c->store, name, 100000, 1, &c->arena, NULL, &text),
                STATUS_CORRUPT));
    TRY(ops->remove(c->store, name, &c->diag));
    return must_be(c, ops->read_range(c->store, name, 0, 1, &c->arena, NULL, &text),
                   STATUS_NOT_FOUND);
}

/* As files are spliced: heads and feet left out, some too small for the storage to copy. */
static status composed(struct checker *c)
{
    static const size_t sizes[] = {12 << 20, 300, 6 << 20, 9 << 20, 1 << 20};
    struct object_part parts[2 + COUNTOF(sizes)] = {{.bytes = STR("head")}};
    const struct object_store_ops *ops = c->store->ops;
    struct str target = at(c, "composed &.bin");
    struct buf wanted;
    buf_init(&wanted, &c->arena, 64 << 20);
    buf_str(&wanted, STR("head"));
    for (size_t i = 0; i < COUNTOF(sizes); i++) {
        struct str name = at(c, arena_printf(&c->arena, "p=%zu/a b+%zu", i, i).data);
        struct str bytes = large(c, sizes[i]);
        TRY(put(c, name, bytes));
        parts[i + 1] = (struct object_part){.source = name, .offset = 4, .size = sizes[i] - 100};
        buf_str(&wanted, str_slice(bytes, 4, sizes[i] - 96));
    }
    parts[COUNTOF(parts) - 1].bytes = STR("foot");
    buf_str(&wanted, STR("foot"));
    for (int again = 0; again < 2; again++) /* as after a lost answer */
        TRY(ops->compose(c->store, target, parts, COUNTOF(parts), &c->diag));
    TRY(expect(c, target, buf_view(&wanted)));
    TRY(must_be(c, ops->compose(c->store, target, parts, 3, &c->diag), STATUS_ALREADY_EXISTS));
    TRY(expect(c, target, buf_view(&wanted)));
    TRY(ops->remove(c->store, target, &c->diag));
    TRY(ops->compose(c->store, target, parts, 1, &c->diag)); /* a small one */
    TRY(expect(c, target, STR("head")));
    TRY(ops->remove(c->store, target, &c->diag));
    parts[2].size = 400; /* more than there is */
    TRY(must_be(c, ops->compose(c->store, target, parts, COUNTOF(parts), NULL), STATUS_CORRUPT));
    TRY(must_be(c, expect(c, target, STR("")), STATUS_NOT_FOUND));
    for (size_t i = 0; i < COUNTOF(sizes); i++)
        TRY(ops->remove(c->store, parts[i + 1].source, &c->diag));
    return OK;
}

static status local_files(struct checker *c)
{
    char folder[] = "/tmp/store-check-XXXXXX";
    struct str name = at(c, "file.bin");
    struct str back = at(c, "back.bin");
    struct str bytes = large(c, LARGE_BYTES);
    if (mkdtemp(folder) == NULL)
        return FAIL(&c->diag, IO, "no temporary folder");
    const char *path = arena_printf(&c->arena, "%s/file", folder).data;
    const struct object_store_ops *ops = c->store->ops;
    status result = OK;
    TRY_OUT(result, put(c, name, bytes));
    TRY_OUT(result, ops->fetch(c->store, name, 0, path, &c->diag));
    TRY_OUT(result,
            must_be(c, ops->fetch(c->store, name, bytes.size, path, NULL), STATUS_ALREADY_EXISTS));
    TRY_OUT(result, ops->take(c->store, back, path, &c->diag));
    TRY_OUT(result, expect(c, back, bytes));
    TRY_OUT(result, ops->remove(c->store, back, &c->diag));
    TRY_OUT(result, ops->remove(c->store, name, &c->diag));
    (void)unlink(path);
    TRY_OUT(result,
            must_be(c, ops->fetch(c->store, name, bytes.size, path, NULL), STATUS_NOT_FOUND));
    if (access(path, F_OK) == 0)
        result = FAIL(&c->diag, INTERNAL, "a fetch that failed left a file");
out:
    (void)unlink(path);
    (void)rmdir(folder);
    return result;
}

/* By names that the storage has; one that has none says so. */
static status classes(struct checker *c)
{
    bool none = getenv("TARN_CHECK_NO_CLASSES") != NULL || c->profile.kind == STORAGE_FILE;
    struct str name = at(c, "cooling.bin");
    struct str bytes = large(c, 100000);
    bool azure = c->profile.kind == STORAGE_ADLS;
    struct str cold = azure ? STR("Cool") : STR("STANDARD_IA");
    TRY(put(c, name, bytes));
    status result = c->store->ops->reclass(c->store, name, cold, &c->diag);
    TRY(none ? must_be(c, result, STATUS_NOT_IMPLEMENTED) : result);
    struct str now = {"", 0};
    if (!none) { /* it is there already */
        TRY(c->store->ops->reclass(c->store, name, cold, &c->diag));
        TRY(c->store->ops->class_of(c->store, name, &c->arena, &c->diag, &now));
        if (!str_eq(now, cold))
            return FAIL(&c->diag, INTERNAL, "its class is %.*s", STR_ARG(now));
    }
    TRY(expect(c, name, bytes));
    TRY(c->store->ops->remove(c->store, name, &c->diag));
    if (none)
        return OK;
    return must_be(c, c->store->ops->reclass(c->store, name, cold, NULL), STATUS_NOT_FOUND);
}

struct writer {
    struct checker *c;
    pthread_t thread;
    char text[32];
    struct str name;
    status result;
    struct diag diag;
};

/* While the winner's write is under way, a storage may call the name taken and not show the object
 * yet. That is UNAVAILABLE, after which every caller tries again. */
static void *write_one(void *argument)
{
    enum { TRIES = 300, PAUSE_US = 100000 };
    struct writer *writer = argument;
    struct object_store *store = writer->c->store;
    for (int i = 0; i < TRIES; i++) {
        struct text_source source = {{text_fill}, str_from(writer->text)};
        diag_reset(&writer->diag);
        writer->result = store->ops->put_new(store, writer->name, &source.base, &writer->diag);
        if (writer->result.code != STATUS_UNAVAILABLE)
            break;
        (void)usleep(PAUSE_US);
    }
    return NULL;
}

static status one_of_many_wins(struct checker *c)
{
    static struct writer writers[WRITERS];
    struct str name = at(c, "race");
    int won = 0;
    for (int i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){.c = c, .name = name};
        (void)snprintf(writers[i].text, sizeof(writers[i].text), "writer %d", i);
        if (pthread_create(&writers[i].thread, NULL, write_one, &writers[i]) != 0)
            return FAIL(&c->diag, INTERNAL, "no thread");
    }
    for (int i = 0; i < WRITERS; i++) {
        pthread_join(writers[i].thread, NULL);
        won += is_ok(writers[i].result);
    }
    TRY(c->store->ops->remove(c->store, name, &c->diag));
    for (int i = 0; i < WRITERS; i++)
        if (!is_ok(writers[i].result) && writers[i].result.code != STATUS_ALREADY_EXISTS)
            return FAIL(&c->diag, INTERNAL, "a writer has failed: %s",
                        diag_message(&writers[i].diag, writers[i].result.code));
    if (won != 1)
        return FAIL(&c->diag, INTERNAL, "%d of %d writers were told that they were first", won,
                    WRITERS);
    return OK;
}

static status list_folder(struct checker *c, const char *folder, struct str *out_names,
                          size_t *out_count)
{
    struct str from = {"", 0};
    *out_count = 0;
    do {
        struct object_page page = {.next = {"", 0}};
        TRY(c->store->ops->list(c->store, at(c, folder), from, &c->arena, &c->diag, &page));
        for (size_t i = 0; i < page.count && *out_count < 2 * MANY; i++)
            out_names[(*out_count)++] = page.entries[i].location;
        from = page.next;
    } while (from.size > 0);
    return OK;
}

static status lists_and_bulk(struct checker *c)
{
    struct str *names = ARENA_ARRAY(&c->arena, struct str, 2 * MANY);
    size_t count = 0;
    if (names == NULL)
        return FAIL(&c->diag, NOMEM, "no memory");
    TRY(put(c, at(c, "many2/sibling"), STR("x")));
    for (int i = 0; i < MANY; i++)
        TRY(put(c, at(c, arena_printf(&c->arena, "many/p=%d/%05d &.txt", i % 3, i).data),
                STR("xyz")));
    TRY(list_folder(c, "many", names, &count));
    if (count != MANY)
        return FAIL(&c->diag, INTERNAL, "%zu of %d objects were listed", count, MANY);
    for (size_t i = 1; i < count; i++)
        if (str_cmp(names[i - 1], names[i]) >= 0)
            return FAIL(&c->diag, INTERNAL, "the list is out of order at %.*s", STR_ARG(names[i]));
    TRY(c->store->ops->remove_many(c->store, names, count, &c->diag));
    TRY(c->store->ops->remove_many(c->store, names, 2, &c->diag));
    TRY(list_folder(c, "many", names, &count));
    if (count != 0)
        return FAIL(&c->diag, INTERNAL, "%zu objects are left", count);
    TRY(expect(c, at(c, "many2/sibling"), STR("x")));
    return c->store->ops->remove(c->store, at(c, "many2/sibling"), &c->diag);
}

/* What a store that was opened with a wrong key says; folders have none. */
static status wrong_keys(struct checker *c)
{
    struct storage_profile wrong = c->profile;
    struct object_store *store = NULL;
    struct str text = {"", 0};
    wrong.secret_access_key = wrong.secret_access_key.size > 0 ? STR("wrong-secret-0000") : STR("");
    wrong.account_key = wrong.account_key.size > 0 ? STR("d3Jvbmc=") : STR("");
    if (wrong.kind == STORAGE_FILE)
        return OK;
    TRY(object_store_open(c->root, &wrong, &c->diag, &store));
    status result = store->ops->read(store, at(c, "x"), 99, &c->arena, &c->diag, &text);
    object_store_close(store);
    TRY(must_be(c, result, STATUS_DENIED));
    diag_reset(&c->diag);
    return OK;
}

static const char *from_environment(void *context, const char *name)
{
    (void)context;
    return getenv(name);
}

static status open_store(struct checker *c)
{
    enum storage_kind kind = STORAGE_FILE;
    if (!storage_kind_of(c->root, &kind))
        return FAIL(&c->diag, USAGE, "no store has this location");
    TRY(storage_profile_from_environment(kind, from_environment, NULL, &c->arena, &c->diag,
                                         &c->profile));
    return object_store_open(c->root, &c->profile, &c->diag, &c->store);
}

static void check(struct checker *c, const char *name, status (*fn)(struct checker *c))
{
    if (c->only != NULL && strstr(c->only, name) == NULL && fn != open_store)
        return;
    diag_reset(&c->diag);
    status result = fn(c);
    if (is_ok(result)) {
        printf("ok %s\n", name);
    } else {
        c->has_failed = true;
        printf("not ok %s\n    %s\n", name, diag_message(&c->diag, result.code));
    }
    (void)fflush(stdout);
}

int main(int count, char **arguments)
{
    static struct checker c;
    if (count != 2 && count != 3) {
        fputs("usage: store-check ROOT [NAMES]\n", stderr);
        return 2;
    }
    arena_init(&c.arena, allocator_heap(), ARENA_BYTES);
    c.root = str_from(arguments[1]);
    c.only = arguments[2];
    check(&c, "opened", open_store);
    if (c.store != NULL) {
        check(&c, "round trip", round_trip);
        check(&c, "odd names", odd_names);
        check(&c, "an object in parts", parts);
        check(&c, "ranges", ranges);
        check(&c, "an object composed of others", composed);
        check(&c, "to a local file and back", local_files);
        check(&c, "another storage class", classes);
        check(&c, "what is new is never replaced", never_replaced);
        check(&c, "of many writers one wins", one_of_many_wins);
        check(&c, "lists and removal in bulk", lists_and_bulk);
        check(&c, "a wrong key is refused", wrong_keys);
    }
    object_store_close(c.store);
    arena_deinit(&c.arena);
    return c.has_failed ? 1 : 0;
}
