/* SPDX-License-Identifier: Apache-2.0 */
/* journal_test.c - the journal of deletions, and the filter of deleted orphans, in a folder. */
#include "server/background/removal/deleted_orphans.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;

struct place {
    char folder[40];
    struct arena arena;
    struct journal journal;
};

static int setup(void **state)
{
    struct place *place = *state = calloc(1, sizeof(*place));
    (void)snprintf(place->folder, sizeof(place->folder), "/tmp/tarn-journal-XXXXXX");
    assert_non_null(mkdtemp(place->folder));
    arena_init(&place->arena, allocator_heap(), 256 << 20);
    place->journal.root = arena_printf(&place->arena, "file://%s", place->folder);
    assert_true(is_ok(object_store_open(place->journal.root, NULL, NULL, &place->journal.store)));
    return 0;
}

static int teardown(void **state)
{
    struct place *place = *state;
    object_store_close(place->journal.store);
    assert_int_equal(system(arena_printf(&place->arena, "rm -rf '%s'", place->folder).data), 0);
    arena_deinit(&place->arena);
    free(place);
    return 0;
}

static struct str file(struct place *place, const char *path)
{
    return arena_printf(&place->arena, "%.*s/%s", STR_ARG(place->journal.root), path);
}

static size_t entries(struct place *place, const char *path, bool is_for_condemned)
{
    struct journal_search search = {file(place, path), is_for_condemned, .position = STR("")};
    buf_init(&search.found, &place->arena, SIZE_MAX);
    assert_true(is_ok(journal_find(place->journal, &search, &place->arena, NULL)));
    assert_int_equal(search.position.size, 0);
    return BUF_COUNT(search.found, struct deletion_cause);
}

static void a_file_is_found_by_its_whole_name(void **state)
{
    struct place *place = *state;
    const struct deletion_cause cause = {DELETION_PURGE, .deleted_ms = 5};
    const struct str files[] = {file(place, "t/data/a/1"), file(place, "t/data/ab/1"),
                                file(place, "t/x\n/t/forged"), file(place, "top")};
    for (size_t count = 1; count <= COUNTOF(files); count++) /* each in a folder further up */
        assert_true(is_ok(journal_deleted(place->journal, &cause, files, count, NULL)));
    assert_int_equal(entries(place, "t/data/a/1", false), 4);
    assert_int_equal(entries(place, "t/data/ab/1", false), 3);
    assert_int_equal(entries(place, "top", false), 1);
    assert_int_equal(entries(place, "t/data/a", false), 0);
    assert_int_equal(entries(place, "t/forged", false), 0);
    assert_int_equal(entries(place, "top", true), 0);
}

static void trimming_keeps_what_is_young_or_not_due(void **state)
{
    struct place *place = *state;
    struct object_store *store = place->journal.store;
    const uint64_t now_ms = (uint64_t)time(NULL) * 1000;
    const struct deletion_cause gone = {DELETION_ORPHAN, .deleted_ms = now_ms};
    const struct deletion_cause waits = {DELETION_ORPHAN, .due_ms = now_ms + 9 * day_ms};
    const struct str first = file(place, "t/1"), second = file(place, "t/2");
    const struct str marker = file(place, "_tarn/owner.json");
    struct object_text text = object_text(STR("{}"));
    uint64_t bytes = 0;
    assert_true(is_ok(store->ops->put(store, marker, &text.base, NULL)));
    assert_true(is_ok(journal_deleted(place->journal, &gone, &first, 1, NULL)));
    assert_true(
        is_ok(journal_condemned(place->journal, &waits, file(place, "t"), &second, 1, NULL)));
    assert_true(is_ok(journal_trim(place->journal, now_ms - day_ms, NULL)));
    assert_int_equal(entries(place, "t/1", false), 1);
    assert_true(is_ok(journal_trim(place->journal, now_ms + day_ms, NULL)));
    assert_int_equal(entries(place, "t/1", false), 0);
    assert_int_equal(entries(place, "t/2", true), 1);
    assert_true(is_ok(store->ops->size(store, marker, NULL, &bytes)));
}

static struct str name_of(const uint64_t *number)
{
    return (struct str){(const char *)number, sizeof(*number)};
}

static void the_filter_keeps_all_names_while_it_grows(void **state)
{
    struct place *place = *state;
    struct deleted_orphans read;
    struct diag diag = {.count = 0};
    uint64_t count = 0, wrong = 0;
    assert_true(is_ok(deleted_orphans_read(place->journal, STR("u"), &place->arena, &diag, &read)));
    assert_true(deleted_orphans_may_have(&read, name_of(&count))); /* it is lost */
    for (uint64_t end = 10; end <= 10000; end *= 10) {
        struct deleted_orphans search = {.size = 0};
        for (; count < end; count++)
            assert_true(is_ok(deleted_orphans_add(&search, name_of(&count), &place->arena, NULL)));
        assert_true(is_ok(deleted_orphans_save(&search, place->journal, STR("u"), &diag)));
    }
    assert_true(is_ok(deleted_orphans_read(place->journal, STR("u"), &place->arena, &diag, &read)));
    for (uint64_t i = 0; i < count; i++)
        assert_true(deleted_orphans_may_have(&read, name_of(&i)));
    for (uint64_t i = count; i < 11 * count; i++)
        wrong += deleted_orphans_may_have(&read, name_of(&i));
    assert_true(wrong < count / 100);
}

static void save_name(struct place *place, const char *uuid, uint64_t number)
{
    struct deleted_orphans search = {.size = 0};
    assert_true(is_ok(deleted_orphans_add(&search, name_of(&number), &place->arena, NULL)));
    assert_true(is_ok(deleted_orphans_save(&search, place->journal, str_from(uuid), NULL)));
}

/* The copy that comes back stands for the late request of a frozen leader. */
static void a_late_writer_takes_no_name_out_of_the_filter(void **state)
{
    struct place *place = *state;
    struct deleted_orphans read;
    struct diag diag = {.count = 0};
    const char *in = place->folder;
    save_name(place, "u", 1);
    assert_int_equal(system(arena_printf(&place->arena, "cp -r %s/_tarn %s/late", in, in).data), 0);
    save_name(place, "u", 2);
    assert_int_equal(system(arena_printf(&place->arena, "cp -r %s/late/. %s/_tarn", in, in).data),
                     0);
    for (uint64_t saved = 2; saved <= 3; saved++) {
        assert_true(
            is_ok(deleted_orphans_read(place->journal, STR("u"), &place->arena, &diag, &read)));
        for (uint64_t number = 1; number <= 4; number++)
            assert_int_equal(deleted_orphans_may_have(&read, name_of(&number)), number <= saved);
        save_name(place, "u", 3);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_file_is_found_by_its_whole_name, setup, teardown),
        cmocka_unit_test_setup_teardown(trimming_keeps_what_is_young_or_not_due, setup, teardown),
        cmocka_unit_test_setup_teardown(the_filter_keeps_all_names_while_it_grows, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_writer_takes_no_name_out_of_the_filter, setup,
                                        teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
