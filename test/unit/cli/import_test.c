/* SPDX-License-Identifier: Apache-2.0 */
/* import: file names, lists, and the plan that comes of them. */
#include "cli/import/import.h"

#include "cli/access/bearer.h"
#include "cli/client.h"
#include "io/removal/hadoop_files.h"

#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the ones above */
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void versions_of_file_names(void **state)
{
    static const struct {
        const char *name;
        bool known;
        bool hadoop;
        uint64_t version;
    } cases[] = {
        {"00007-6f1c.metadata.json", true, false, 7},
        {"00007-6f1c.gz.metadata.json", true, false, 7},
        {"v12.metadata.json", true, true, 12},
        {"v12.gz.metadata.json", true, true, 12},
        {"v12.metadata.json.gz", true, true, 12},
        {"123456-a-b-c.metadata.json", true, false, 123456},
        {"v.metadata.json", false, false, 0},
        {"-a.metadata.json", false, false, 0},
        {"x7-a.metadata.json", false, false, 0},
        {"7.metadata.json", false, false, 0},
        {"00007-6f1c.metadata.json.tmp", false, false, 0},
        {"snap-1.avro", false, false, 0},
        {"12345678-6f1c-4111-8111-111111111111.metadata.json", false, false, 0},
        {"version-hint.text", false, false, 0},
        {"", false, false, 0},
        {"99999999999999999999-a.metadata.json", false, false, 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        bool hadoop = false;
        uint64_t version = 0;
        bool known = metadata_file_version(str_from(cases[i].name), &hadoop, &version);
        assert_int_equal(known, cases[i].known);
        assert_int_equal(hadoop, cases[i].hadoop);
        assert_int_equal(version, cases[i].version);
    }
}

struct world {
    struct arena arena;
    struct import_plan plan;
    char file[64];
};

static void write_bytes(struct world *world, const char *text, size_t size)
{
    snprintf(world->file, sizeof(world->file), "/tmp/tarn-import-XXXXXX");
    int fd = mkstemp(world->file);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, size), size);
    close(fd);
}

static void write_list(struct world *world, const char *text)
{
    write_bytes(world, text, strlen(text));
}

static int setup(void **state)
{
    struct world *world = mem_zalloc(sizeof(*world));
    arena_init(&world->arena, allocator_heap(), 64 << 20);
    world->plan.arena = &world->arena;
    *state = world;
    return 0;
}

static int teardown(void **state)
{
    struct world *world = *state;
    if (world->file[0] != 0)
        unlink(world->file);
    arena_deinit(&world->arena);
    mem_free(world);
    return 0;
}

static void list_with_tabs_and_blanks(void **state)
{
    struct world *world = *state;
    struct diag diag = {.count = 0};
    write_list(world, "# a comment\n\n"
                      "a.b\tfile:///lake/with blank.json\tview\r\n"
                      "a.\"x.y\".t   file:///lake/t.json\n"
                      "\"say \"\"hi\"\"\".t\tfile:///lake/u.json\ttable");
    assert_true(is_ok(import_from_list(&world->plan, world->file, &diag)));
    assert_int_equal(world->plan.count, 3);
    assert_int_equal(world->plan.items[0].kind, CATALOG_OBJECT_VIEW);
    assert_true(str_is(world->plan.items[0].location, "file:///lake/with blank.json"));
    assert_true(str_is(world->plan.items[1].target, "a.\"x.y\".t"));
    assert_int_equal(world->plan.items[1].kind, CATALOG_OBJECT_TABLE);
    assert_true(str_is(world->plan.items[2].target, "\"say \"\"hi\"\"\".t"));
    assert_true(str_is(world->plan.items[2].location, "file:///lake/u.json"));
}

static void list_names_the_line_that_is_wrong(void **state)
{
    static const char *const lists[] = {"a.b x\nc.d\n",
                                        "a.b x\nc y\n",
                                        "a.b x\nc.d y folder\n",
                                        "a.b x\n\"c.d y\n",
                                        "a.b,/x\nc.d,/y,table,more\n",
                                        "\nTabelle;Datei\na.b;/x\n",
                                        "name;file\na.b;\n"};
    struct world *world = *state;
    for (size_t i = 0; i < COUNTOF(lists); i++) {
        struct diag diag = {.count = 0};
        struct import_plan plan = {.arena = &world->arena};
        write_list(world, lists[i]);
        status result = import_from_list(&plan, world->file, &diag);
        assert_int_equal(result.code, STATUS_INVALID);
        assert_non_null(strstr(diag_message(&diag, result.code), ":2: "));
        unlink(world->file);
    }
    world->file[0] = 0;
}

/* The same two objects, as people save them. */
static const struct {
    const char *title;
    const char *text;
    const char *read_as; /* what is said of it */
} sheets[] = {
    {"tabs", "a.\"x.y\".t\tfile:///l/t, 1.json\na.v\tfile:///l/v.json\tview\n", "tabs between"},
    {"semicolons, quotes, empty rows",
     "\"a.\"\"x.y\"\".t\";\"file:///l/t, 1.json\";table;\r\n;;;\r\na.v;file:///l/v.json;View;\r\n",
     "semicolons between"},
    {"commas and old line ends",
     "\"a.\"\"x.y\"\".t\",\"file:///l/t, 1.json\"\ra.v,file:///l/v.json,view\r", "commas between"},
    {"a byte order mark, the separator, a title and a header",
     "\xef\xbb\xbfsep=;\nTables to move;;\n\nType;Metadata_Location;Owner;TABLE NAME\n"
     "TABLE;file:///l/t, 1.json;ann;\"a.\"\"x.y\"\".t\"\n;;;\nVIEW;file:///l/v.json;;a.v\n",
     "metadata file from 'Metadata_Location'"},
    {"a table of Iceberg's JDBC catalog",
     "catalog_name,table_namespace,table_name,metadata_location,previous_metadata_location,"
     "iceberg_type\nprod,\"a.\"\"x.y\"\"\",t,\"file:///l/t, 1.json\",,\n"
     "prod,a,v,file:///l/v.json,file:///l/u.json,VIEW\n",
     "namespace from 'table_namespace'"},
    {"the folders of the tables, too",
     "database,table,location,metadata_location,type\n"
     "\"a.\"\"x.y\"\"\",t,file:///l,\"file:///l/t, 1.json\",table\n"
     "a,v,,file:///l/v.json,view\n",
     "metadata file from 'metadata_location'"},
};

static void check_sheet(struct world *world, size_t i)
{
    struct diag diag = {.count = 0};
    struct import_plan plan = {.arena = &world->arena};
    status result = import_from_list(&plan, world->file, &diag);
    if (!is_ok(result))
        fail_msg("%s: %s", sheets[i].title, diag_message(&diag, result.code));
    print_message("%.*s\n", STR_ARG(plan.read_as));
    assert_int_equal(plan.count, 2);
    assert_true(str_is(plan.items[0].source, "a.\"x.y\".t"));
    assert_true(str_is(plan.items[0].location, "file:///l/t, 1.json"));
    assert_true(str_is(plan.items[1].source, "a.v"));
    assert_true(str_is(plan.items[1].location, "file:///l/v.json"));
    assert_int_equal(plan.items[0].kind, CATALOG_OBJECT_TABLE);
    assert_int_equal(plan.items[1].kind, CATALOG_OBJECT_VIEW);
    assert_non_null(
        memmem(plan.read_as.data, plan.read_as.size, sheets[i].read_as, strlen(sheets[i].read_as)));
    unlink(world->file);
}

static void lists_as_spreadsheets_save_them(void **state)
{
    struct world *world = *state;
    for (size_t i = 0; i < COUNTOF(sheets); i++) {
        struct buf wide;
        write_list(world, sheets[i].text);
        check_sheet(world, i);
        if (str_starts(str_from(sheets[i].text), STR("\xef")))
            continue;
        for (int mark = 0; mark < 2; mark++) { /* UTF-16 with and without its mark */
            buf_init(&wide, &world->arena, 1 << 16);
            buf_str(&wide, mark ? STR("\xff\xfe") : STR(""));
            for (const char *c = sheets[i].text; *c != 0; c++) {
                buf_byte(&wide, *c);
                buf_byte(&wide, 0);
            }
            write_bytes(world, wide.data, wide.size);
            check_sheet(world, i);
        }
    }
    world->file[0] = 0;
}

static void utf16_and_other_encodings(void **state)
{
    static const char text[] = "\xfe\xff\x00z\x00.\x4e\x2d\x00,\x00/\xd8\x3d\xde\x00";
    struct world *world = *state;
    struct diag diag = {.count = 0};
    write_bytes(world, text, sizeof(text) - 1);
    assert_true(is_ok(import_from_list(&world->plan, world->file, &diag)));
    assert_true(str_is(world->plan.items[0].source, "z.\xe4\xb8\xad"));
    assert_true(str_is(world->plan.items[0].location, "/\xf0\x9f\x98\x80"));
    unlink(world->file);
    write_list(world, "a.caf\xe9,/x");
    assert_int_equal(import_from_list(&world->plan, world->file, &diag).code, STATUS_INVALID);
    assert_non_null(strstr(diag_message(&diag, STATUS_INVALID), "neither UTF-8 nor UTF-16"));
}

static struct name name_of(struct world *world, const char *text)
{
    struct name name;
    struct diag diag = {.count = 0};
    assert_true(is_ok(name_parse(&world->arena, str_from(text), &diag, &name)));
    return name;
}

static void add(struct world *world, const char *text)
{
    struct diag diag = {.count = 0};
    struct name name = name_of(world, text);
    assert_true(is_ok(import_add(&world->plan, CATALOG_OBJECT_TABLE, &name, STR("file:///l/m.json"),
                                 STR(""), &diag)));
}

static void namespaces_parents_first_and_each_once(void **state)
{
    static const char *const wanted[] = {"p", "p.a", "p.\"b.c\"", "p.a.z"};
    struct world *world = *state;
    struct diag diag = {.count = 0};
    struct name own = name_of(world, "a");
    world->plan.prefix = STR("p");
    add(world, "a.z.t");
    add(world, "a.t");
    add(world, "a.u");
    add(world, "\"b.c\".t");
    assert_true(is_ok(import_add_namespace(&world->plan, &own, STR("{\"k\":\"v\"}"), &diag)));
    assert_true(is_ok(import_complete(&world->plan, &diag)));
    assert_int_equal(world->plan.namespace_count, COUNTOF(wanted));
    for (size_t i = 0; i < COUNTOF(wanted); i++) {
        bool found = false;
        for (size_t j = 0; j < COUNTOF(wanted); j++)
            found |= str_is(world->plan.namespaces[j].target, wanted[i]);
        assert_true(found);
    }
    assert_true(str_is(world->plan.namespaces[0].target, "p"));
    assert_true(str_is(world->plan.namespaces[3].target, "p.a.z"));
    for (size_t i = 0; i < COUNTOF(wanted); i++)
        if (str_is(world->plan.namespaces[i].target, "p.a"))
            assert_true(str_is(world->plan.namespaces[i].properties, "{\"k\":\"v\"}"));
}

static void patterns_choose_names_and_their_namespaces(void **state)
{
    static const char *const only[] = {"*.orders", "b.*"};
    static const char *const exclude[] = {"b.secret"};
    struct world *world = *state;
    struct diag diag = {.count = 0};
    struct name empty = name_of(world, "empty");
    world->plan.only = only;
    world->plan.only_count = 2;
    world->plan.exclude = exclude;
    world->plan.exclude_count = 1;
    add(world, "a.orders");
    add(world, "a.returns");
    add(world, "b.secret");
    add(world, "b.x");
    assert_true(is_ok(import_add_namespace(&world->plan, &empty, STR(""), &diag)));
    assert_true(is_ok(import_complete(&world->plan, &diag)));
    assert_int_equal(world->plan.count, 2);
    assert_int_equal(world->plan.left_out, 2);
    assert_int_equal(world->plan.namespace_count, 2);
    assert_true(str_is(world->plan.namespaces[0].target, "a"));
    assert_true(str_is(world->plan.namespaces[1].target, "b"));
}

static void secrets_from_files(void **state)
{
    struct world *world = *state;
    struct diag diag = {.count = 0};
    const char *secret = NULL;
    write_list(world, "id:s3cret\n");
    char text[80];
    snprintf(text, sizeof(text), "@%s", world->file);
    assert_true(is_ok(bearer_secret(&world->arena, text, &diag, &secret)));
    assert_string_equal(secret, "id:s3cret");
    assert_true(is_ok(bearer_secret(&world->arena, "plain", &diag, &secret)));
    assert_string_equal(secret, "plain");
    assert_int_equal(bearer_secret(&world->arena, "@/nowhere/at/all", &diag, &secret).code,
                     STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_of_file_names),
        cmocka_unit_test_setup_teardown(list_with_tabs_and_blanks, setup, teardown),
        cmocka_unit_test_setup_teardown(list_names_the_line_that_is_wrong, setup, teardown),
        cmocka_unit_test_setup_teardown(lists_as_spreadsheets_save_them, setup, teardown),
        cmocka_unit_test_setup_teardown(utf16_and_other_encodings, setup, teardown),
        cmocka_unit_test_setup_teardown(namespaces_parents_first_and_each_once, setup, teardown),
        cmocka_unit_test_setup_teardown(patterns_choose_names_and_their_namespaces, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(secrets_from_files, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
