/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_test.c - warehouses, protection and undrop: rules and texts, row by row.
 */
#include "catalog_fixture.h"
#include "state/catalog/administration.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { HOUR_MS = 3600 * 1000 };

/* --- changes by name --- */

static status run_change(struct catalog_context *context, void *argument)
{
    struct catalog_warehouse ignored;
    return catalog_warehouse_change(context, argument, &ignored);
}

static const char *change(struct fixture *f, struct catalog_warehouse_change wanted)
{
    return fixture_change(f, run_change, &wanted);
}

struct drop {
    const char *name;
    bool force;
};

static status run_drop(struct catalog_context *context, void *argument)
{
    const struct drop *drop = argument;
    return catalog_warehouse_drop(context, str_from(drop->name), drop->force);
}

static const char *drop_warehouse(struct fixture *f, const char *name, bool force)
{
    struct drop drop = {name, force};
    return fixture_change(f, run_drop, &drop);
}

struct protection {
    enum catalog_object kind;
    struct catalog_ident ident;
    bool wanted;
};

static status run_protect(struct catalog_context *context, void *argument)
{
    const struct protection *p = argument;
    return catalog_protect(context, STR("lake"), p->kind, &p->ident, p->wanted);
}

static const char *protect(struct fixture *f, enum catalog_object kind, const char *name,
                           bool wanted)
{
    static const struct str level = {"a", 1};
    struct protection p = {kind, {.levels = &level, .level_count = 1}, wanted};
    p.ident.name = str_from(name);
    return fixture_change(f, run_protect, &p);
}

struct undrop {
    uint64_t id;
    const char *name; /* NULL: the old one */
};

static status run_undrop(struct catalog_context *context, void *argument)
{
    static const struct str level = {"a", 1};
    const struct undrop *undrop = argument;
    struct catalog_ident at;
    struct catalog_ident ident = {.levels = &level, .level_count = 1, .name = {"", 0}};
    if (undrop->name != NULL)
        ident.name = str_from(undrop->name);
    return catalog_undrop(context, STR("lake"), undrop->id, &ident, &at);
}

static const char *undrop(struct fixture *f, uint64_t id, const char *name)
{
    struct undrop wanted = {id, name};
    return fixture_change(f, run_undrop, &wanted);
}

static status make_drop_jobs(struct catalog_context *context, void *argument)
{
    return catalog_dropped_make_jobs(context, 100, argument);
}

static status run_expire(struct catalog_context *context, void *argument)
{
    return catalog_dropped_expire(context, STR("lake"), *(uint64_t *)argument);
}

static size_t dropped(struct fixture *f, struct catalog_dropped **out)
{
    struct diag diag = {.count = 0};
    struct kv_snapshot *snapshot;
    size_t count = 0;
    assert_true(is_ok(kv_store_snapshot(f->store, &diag, &snapshot)));
    assert_true(
        is_ok(catalog_dropped_list(&snapshot->reader, &f->arena, 1, 0, 100, &diag, out, &count)));
    kv_snapshot_close(snapshot);
    return count;
}

static size_t count_rows(struct fixture *f, enum key_kind kind)
{
    struct key key = key_in(1, kind);
    return fixture_rows(f, key_str(&key));
}

/* Namespace a, and dropped objects stay for an hour. */
static void scene_open(struct fixture *f)
{
    fixture_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    assert_string_equal(change(f, (struct catalog_warehouse_change){.name = STR("lake"),
                                                                    .has_undrop = true,
                                                                    .undrop_ms = HOUR_MS}),
                        "200");
}

/* --- warehouses --- */

static void a_warehouse_is_made_changed_and_removed(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_warehouse_change wanted = {.name = STR("cold"),
                                              .create = true,
                                              .has_storage = true,
                                              .location = STR("s3://bucket/cold"),
                                              .storage = STR("{\"region\":\"eu\"}"),
                                              .secret = STR("sealed")};
    fixture_open(f);
    assert_string_equal(change(f, wanted), "200");
    assert_string_equal(change(f, wanted),
                        "409 AlreadyExistsException: Warehouse already exists: cold");
    wanted.create = false;
    wanted.location = (struct str){"", 0};
    assert_string_equal(change(f, wanted), "200");
    assert_string_equal(
        change(f, wanted),
        "409 CommitFailedException: the storage of warehouse cold was changed meanwhile; look at "
        "it and try again");
    EXPECT_BEGINS(f, "NAMESPACE_CREATE warehouse=cold {'namespace':['n']}", "200");
    wanted = (struct catalog_warehouse_change){.name = STR("cold"), .location = STR("s3://b2/x")};
    assert_string_equal(change(f, wanted),
                        "400 IllegalArgumentException: The location of warehouse cold cannot "
                        "change while it is not empty: it has namespaces");
    assert_string_equal(
        drop_warehouse(f, "cold", true),
        "409 WarehouseNotEmptyException: Warehouse cold is not empty: it has namespaces");
    EXPECT(f, "NAMESPACE_DROP warehouse=cold n", "204");
    assert_string_equal(change(f, wanted), "200");
    assert_string_equal(drop_warehouse(f, "cold", false), "200");
    EXPECT_BEGINS(f, "NAMESPACE_LIST warehouse=cold", "404 NoSuchWarehouseException");
    fixture_close(f);
}

static void locations_never_overlap(void **state)
{
    (void)state;
    static const char *const taken[] = {"file:///lake", "file:///lake/deeper", "file:/lake/"};
    static const char *const refused[] = {"namespaces", "tables", "config", "oauth", ".x", "a/b"};
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_warehouse_change wanted = {.name = STR("w"), .create = true};
    fixture_open(f);
    for (size_t i = 0; i < COUNTOF(taken); i++) {
        wanted.location = str_from(taken[i]);
        assert_non_null(strstr(change(f, wanted), "overlaps the location"));
    }
    wanted.location = STR("file:///lake2");
    for (size_t i = 0; i < COUNTOF(refused); i++) {
        wanted.name = str_from(refused[i]);
        assert_non_null(strstr(change(f, wanted), "A warehouse name has"));
    }
    wanted.name = STR("w");
    assert_string_equal(change(f, wanted), "200"); /* a prefix, but no folder of it */
    fixture_close(f);
}

static void settings_leave_the_rest_alone(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    assert_string_equal(change(f, (struct catalog_warehouse_change){.name = STR("lake"),
                                                                    .has_protected = true,
                                                                    .is_protected = true}),
                        "200");
    assert_string_equal(fixture_warehouse(f, "lake", "file:///lake", PUBLISH_ASYNC), "200");
    EXPECT(f, "NAMESPACE_DROP a", "204");
    assert_string_equal(drop_warehouse(f, "lake", false),
                        "409 ProtectedObjectException: Warehouse lake is protected: take the "
                        "protection away first");
    assert_string_equal(drop_warehouse(f, "lake", true), "200");
    fixture_close(f);
}

static status run_gone(struct catalog_context *context, void *argument)
{
    uint32_t *ids = NULL;
    size_t count = 0;
    bool done = false;
    TRY(catalog_warehouse_list_removed(context->view, context->arena, context->diag, &ids, &count));
    *(size_t *)argument = count;
    return count == 0 ? OK : catalog_warehouse_delete_rows(context, ids[0], 2, &done);
}

static void rows_of_a_removed_warehouse_go_in_steps(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    size_t rounds = 0;
    fixture_open(f);
    EXPECT_BEGINS(f, "NAMESPACE_CREATE key=1 {'namespace':['n']}", "200");
    EXPECT(f, "NAMESPACE_DROP key=2 n", "204");
    assert_string_equal(drop_warehouse(f, "lake", false), "200");
    assert_int_not_equal(fixture_rows(f, STR("C")), 0);
    for (size_t left = 1; left > 0; rounds++)
        assert_string_equal(fixture_change(f, run_gone, &left), "200");
    assert_int_equal(fixture_rows(f, STR("C")), 0);
    assert_int_equal(fixture_rows(f, STR("Mgone-warehouse/")), 0);
    assert_true(rounds > 2);
    fixture_close(f);
}

/* --- undrop --- */

static void a_dropped_table_comes_back(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_dropped *list;
    scene_open(f);
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    const char *before = fixture_run(f, "TABLE_LOAD a/t show=");
    EXPECT(f, "TABLE_DROP a/t purge", "204");
    EXPECT_BEGINS(f, "TABLE_LOAD a/t", "404 NoSuchTable");
    assert_int_equal(dropped(f, &list), 1);
    assert_true(list[0].purge && list[0].kind == CATALOG_OBJECT_TABLE);
    assert_true(str_is(list[0].ident.name, "t"));
    assert_int_equal(list[0].expires_ms - list[0].dropped_ms, HOUR_MS);
    assert_int_equal(count_rows(f, KEY_PURGE), 0);
    assert_string_equal(undrop(f, list[0].id, NULL), "200");
    EXPECT(f, "TABLE_LOAD a/t show=", before);
    assert_int_equal(dropped(f, &list), 0);
    assert_int_equal(count_rows(f, KEY_DROPPED_EXPIRY), 0);
    fixture_close(f);
}

static void the_name_is_free_at_once(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_dropped *list;
    scene_open(f);
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    const char *first = fixture_run(f, "TABLE_LOAD a/t show=table-uuid");
    EXPECT(f, "TABLE_DROP a/t", "204");
    EXPECT_BEGINS(f, "VIEW_CREATE a " FIXTURE_VIEW("t"), "200");
    assert_int_equal(dropped(f, &list), 1);
    assert_non_null(strstr(undrop(f, list[0].id, NULL), "409 AlreadyExistsException"));
    assert_string_equal(undrop(f, list[0].id, "old"), "200");
    EXPECT(f, "TABLE_LOAD a/old show=table-uuid", first);
    assert_non_null(strstr(undrop(f, list[0].id, "again"), "404 NotFoundException"));
    EXPECT(f, "VIEW_DROP a/t", "204");
    assert_int_equal(dropped(f, &list), 1);
    assert_true(list[0].kind == CATALOG_OBJECT_VIEW);
    EXPECT(f, "TABLE_DROP a/old", "204");
    EXPECT(f, "NAMESPACE_DROP a", "204");
    assert_non_null(strstr(undrop(f, list[0].id, NULL), "404 NoSuchNamespaceException"));
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    assert_string_equal(undrop(f, list[0].id, NULL), "200");
    EXPECT_BEGINS(f, "VIEW_LOAD a/t", "200");
    fixture_close(f);
}

static void time_runs_out_by_the_log(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_dropped *list;
    size_t ended = 7;
    scene_open(f);
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("u"), "200");
    EXPECT(f, "TABLE_DROP a/t purge", "204");
    f->now_ms += HOUR_MS / 2;
    EXPECT(f, "TABLE_DROP a/u", "204");
    assert_string_equal(fixture_change(f, make_drop_jobs, &ended), "200");
    assert_int_equal(ended, 0);
    assert_int_equal(dropped(f, &list), 2);
    uint64_t first = list[0].id;
    f->now_ms += HOUR_MS / 2;
    assert_non_null(strstr(undrop(f, first, NULL), "404 NotFoundException"));
    assert_string_equal(fixture_change(f, make_drop_jobs, &ended), "200");
    assert_int_equal(ended, 1);
    assert_int_equal(count_rows(f, KEY_PURGE), 1);
    assert_int_equal(dropped(f, &list), 1);
    assert_string_equal(fixture_change(f, run_expire, &list[0].id), "200");
    assert_int_equal(count_rows(f, KEY_PURGE), 2);
    assert_int_equal(count_rows(f, KEY_DROPPED_EXPIRY), 0);
    fixture_close(f);
}

static void a_forced_drop_is_final(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_dropped *list;
    scene_open(f);
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT(f, "TABLE_DROP a/t force", "204");
    assert_int_equal(dropped(f, &list), 0);
    assert_int_equal(count_rows(f, KEY_PURGE), 1);
    fixture_close(f);
}

/* --- protection --- */

static void what_is_protected_stays(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT_BEGINS(f, "VIEW_CREATE a " FIXTURE_VIEW("v"), "200");
    assert_string_equal(protect(f, CATALOG_OBJECT_TABLE, "t", true), "200");
    assert_string_equal(protect(f, CATALOG_OBJECT_VIEW, "v", true), "200");
    assert_string_equal(protect(f, CATALOG_OBJECT_NAMESPACE, "", true), "200");
    assert_non_null(strstr(protect(f, CATALOG_OBJECT_TABLE, "none", true), "404 NoSuchTable"));
    const char *refusal = "409 ProtectedObjectException: Table a.t is protected: take the "
                          "protection away first";
    EXPECT(f, "TABLE_DROP a/t", refusal);
    EXPECT(f, "TABLE_DROP a/t purge", refusal);
    EXPECT(f, "TABLE_UNREGISTER a/t", refusal);
    EXPECT_BEGINS(f, "VIEW_DROP a/v", "409 ProtectedObjectException: View a.v");
    /* A commit or a new name does not take it away. */
    EXPECT_BEGINS(f, "TABLE_COMMIT a/t {'updates':[" FIXTURE_SET("x", "y") "]}", "200");
    EXPECT(f, "TABLE_RENAME " FIXTURE_RENAME("a", "t", "a", "u"), "204");
    EXPECT_BEGINS(f, "TABLE_DROP a/u", "409 ProtectedObjectException: Table a.u");
    assert_string_equal(protect(f, CATALOG_OBJECT_TABLE, "u", false), "200");
    EXPECT(f, "TABLE_DROP a/u", "204");
    EXPECT(f, "VIEW_DROP a/v force", "204");
    EXPECT_BEGINS(f, "NAMESPACE_DROP a", "409 ProtectedObjectException: Namespace a");
    EXPECT(f, "NAMESPACE_DROP a force", "204");
    assert_int_equal(count_rows(f, KEY_PROTECTED), 0);
    fixture_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_warehouse_is_made_changed_and_removed),
        cmocka_unit_test(locations_never_overlap),
        cmocka_unit_test(settings_leave_the_rest_alone),
        cmocka_unit_test(rows_of_a_removed_warehouse_go_in_steps),
        cmocka_unit_test(a_dropped_table_comes_back),
        cmocka_unit_test(the_name_is_free_at_once),
        cmocka_unit_test(time_runs_out_by_the_log),
        cmocka_unit_test(a_forced_drop_is_final),
        cmocka_unit_test(what_is_protected_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
