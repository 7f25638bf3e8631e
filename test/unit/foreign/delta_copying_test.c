/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_copying_test.c - the actions and checkpoints of a Delta log, rewritten for a copy.
 */
#include "memory_store.h"
#include "table/delta/tidy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define COPY "s3://far/a b"
#define ZEROS "00000000000000000000"
#define METADATA(id)                                                                               \
    "{\"metaData\":{\"id\":\"old\",\"format\":{\"provider\":\"parquet\"},\"schemaString\":"        \
    "\"{\\\"type\\\":\\\"struct\\\",\\\"fields\\\":[{\\\"name\\\":\\\"id\\\",\\\"type\\\":"        \
    "\\\"long\\\",\\\"nullable\\\":true}]}\",\"partitionColumns\":[],\"configuration\":{"          \
    "\"io.unitycatalog.tableId\":\"" id "\",\"note\":\"old\"}}}\n"

struct fixture {
    struct delta_copying copying;
    struct memory_store files;
    struct buf heard; /* the locations of the files, each followed by a blank */
    struct diag diag;
};

static status place(struct delta_copying *self, struct str location, struct arena *arena,
                    struct diag *diag, struct str *out)
{
    struct fixture *f = CONTAINER_OF(self, struct fixture, copying);
    bool is_inside = str_starts(location, STR(MEMORY_TABLE "/")) && str_find(location, '~') < 0;
    size_t at = is_inside ? self->from.size : (size_t)str_rfind(location, '/');
    buf_printf(&f->heard, "%.*s ", STR_ARG(location));
    return TEXT_PRINTF(arena, *out, diag, COPY "%s%.*s", is_inside ? "" : "/outside",
                       STR_ARG(str_from_pos(location, at)));
}

static int set_up(void **state)
{
    struct fixture *f = *state = mem_zalloc(sizeof(*f));
    f->copying =
        (struct delta_copying){STR(MEMORY_TABLE), STR(COPY), STR("old"), STR("new"), place};
    memory_store_init(&f->files, 1);
    buf_init(&f->heard, &f->files.arena, 1 << 20);
    return 0;
}

static int tear_down(void **state)
{
    memory_store_deinit(&((struct fixture *)*state)->files);
    mem_free(*state);
    return 0;
}

static const char *text_of(struct fixture *f, struct str text)
{
    return arena_printf(&f->files.arena, "%.*s", STR_ARG(text)).data;
}

/* The rewritten lines, or the message of the refusal. */
static const char *copied(struct fixture *f, const char *lines)
{
    struct buf out;
    buf_init(&out, &f->files.arena, 1 << 20);
    diag_reset(&f->diag);
    status result =
        delta_copy_lines(&f->copying, str_from(lines), allocator_heap(), &f->diag, &out);
    return is_ok(result) ? text_of(f, buf_view(&out)) : diag_message(&f->diag, result.code);
}

static void relative_paths_keep_their_bytes(void **state)
{
    struct fixture *f = *state;
    const char *lines =
        "{\"commitInfo\":{\"a\":NaN}}\r\n\n"
        "{ \"add\": {\"path\":\"p=a%20b/1\", \"deletionVector\":{\"storageType\":\"u\","
        "\"pathOrInlineDv\":\"ab" ZEROS "\"}}}\n"
        "{\"remove\":{\"path\":\"2\",\"deletionVector\":{\"storageType\":\"i\"}},\"add\":null}\n"
        "{\"cdc\":{\"path\":\"_change_data/3\"}}";
    assert_string_equal(copied(f, lines), lines);
    assert_string_equal(text_of(f, buf_view(&f->heard)), MEMORY_TABLE
                        "/p=a b/1 " MEMORY_TABLE
                        "/ab/deletion_vector_00000000-0000-0000-0000-000000000000.bin " MEMORY_TABLE
                        "/2 " MEMORY_TABLE "/_change_data/3 ");
}

static void absolute_paths_lead_into_the_copy(void **state)
{
    assert_string_equal(
        copied(*state, "{\"add\":{\"path\":\"file:/lake/t/x%25\",\"size\":1,\"deletionVector\":"
                       "{\"storageType\":\"p\",\"pathOrInlineDv\":\"/lake/t2/v\",\"offset\":1}}}\n"
                       "{\"cdc\":{\"path\":\"s3a://other/c\"}}\n"),
        "{\"add\":{\"path\":\"s3://far/a%20b/x%25\",\"size\":1,\"deletionVector\":{\"storageType\":"
        "\"p\",\"pathOrInlineDv\":\"s3://far/a%20b/outside/v\",\"offset\":1}}}\n"
        "{\"cdc\":{\"path\":\"s3://far/a%20b/outside/c\"}}\n");
}

static void only_the_tables_own_id_changes(void **state)
{
    assert_string_equal(copied(*state, METADATA("OLD")), METADATA("new"));
    assert_string_equal(copied(*state, METADATA("other")), METADATA("other"));
}

static void damage_is_refused(void **state)
{
    assert_non_null(strstr(copied(*state, "{\"add\":{}}"), "no valid path"));
    assert_non_null(strstr(copied(*state, "[]"), "no JSON object"));
    assert_non_null(strstr(copied(*state, "{\"add\":{\"path\":\"~\"}}"), "would not lead"));
    assert_non_null(strstr(copied(*state, "{\"add\":{\"path\":\"a\",\"deletionVector\":{}}}"),
                           "deletion vector"));
}

static status note_path(void *context, const struct delta_action *action, struct diag *diag)
{
    (void)diag;
    buf_str(context, action->kind == DELTA_ADD
                         ? json_text(action->body, "path")
                         : json_text(json_get(action->body, "configuration"), DELTA_TABLE_ID));
    buf_byte(context, ' ');
    return OK;
}

static void a_checkpoint_is_rewritten_too(void **state)
{
    struct fixture *f = *state;
    struct foreign_store *store = &f->files.base;
    struct arena *arena = &f->files.arena;
    const struct delta_checkpoint_copy copy = {
        &f->copying, store, delta_staged_file(store->location, STR("c.parquet"), arena),
        delta_staged_file(store->location, STR("hint"), arena)};
    const struct delta_reading reading = {store, 1U << DELTA_ADD | 1U << DELTA_METADATA,
                                          .take = note_path, .context = &f->heard};
    const struct delta_segment segment = {.version = 0, .checkpoint.version = -1};
    const struct str commit =
        STR("{\"protocol\":{\"minReaderVersion\":1,\"minWriterVersion\":2}}\n"
            "{\"add\":{\"path\":\"/lake/t/1\",\"size\":1}}\n" METADATA("old"));
    assert_true(is_ok(
        foreign_put(store, delta_log_file(store->location, 0, ".json", arena), commit, NULL)));
    assert_true(is_ok(delta_checkpoint_copy(store, &segment, &copy, arena, &f->diag)));
    buf_clear(&f->heard);
    assert_true(is_ok(delta_read_checkpoint(&reading, copy.file, &f->diag)));
    assert_string_equal(text_of(f, buf_view(&f->heard)), "new s3://far/a%20b/1 ");
    assert_string_equal(text_of(f, memory_store_get(&f->files, copy.hint)),
                        "{\"version\":0,\"size\":3,\"numOfAddFiles\":1}");
}

/* A tidying calls this between its checkpoint and its hint. */
static status replace_log(struct foreign_store *store, struct diag *diag)
{
    struct arena *arena = &CONTAINER_OF(store, struct memory_store, base)->arena;
    return store->replace(store, delta_log_file(store->location, 0, ".json", arena),
                          STR("{\"commitInfo\":{\"timestamp\":2}}\n"), diag);
}

static void the_checkpoint_of_a_replaced_log_is_taken_back(void **state)
{
    struct fixture *f = *state;
    struct foreign_store *store = &f->files.base;
    struct arena *arena = &f->files.arena;
    struct delta_tidied tidied;
    const struct str commit =
        STR("{\"protocol\":{\"minReaderVersion\":1,\"minWriterVersion\":2}}\n" METADATA("old"));
    assert_true(is_ok(
        foreign_put(store, delta_log_file(store->location, 0, ".json", arena), commit, NULL)));
    store->keep = replace_log;
    assert_int_equal(delta_tidy(store, 0, arena, &f->diag, &tidied).code, STATUS_UNAVAILABLE);
    assert_int_equal(f->files.count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(relative_paths_keep_their_bytes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(absolute_paths_lead_into_the_copy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_the_tables_own_id_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_checkpoint_of_a_replaced_log_is_taken_back, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(damage_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_checkpoint_is_rewritten_too, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
