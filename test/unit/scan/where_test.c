/* SPDX-License-Identifier: Apache-2.0 */
/*
 * where_test.c - conditions as people type them, and what they are once they are bound.
 */
#include "table/scan/where.h"

#include "table/scan/expr.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const char schema_text[] =
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":["
    "{\"id\":1,\"name\":\"id\",\"type\":\"long\",\"required\":false},"
    "{\"id\":2,\"name\":\"City\",\"type\":\"string\",\"required\":false},"
    "{\"id\":3,\"name\":\"day\",\"type\":\"date\",\"required\":false},"
    "{\"id\":4,\"name\":\"t\",\"type\":\"timestamp\",\"required\":false},"
    "{\"id\":5,\"name\":\"tz\",\"type\":\"timestamptz\",\"required\":false},"
    "{\"id\":6,\"name\":\"on hand\",\"type\":\"decimal(9,2)\",\"required\":false},"
    "{\"id\":10,\"name\":\"wide\",\"type\":\"decimal(38,2)\",\"required\":false},"
    "{\"id\":7,\"name\":\"ok\",\"type\":\"boolean\",\"required\":false},"
    "{\"id\":8,\"name\":\"s\",\"required\":false,\"type\":{\"type\":\"struct\",\"fields\":["
    "{\"id\":9,\"name\":\"x\",\"type\":\"double\",\"required\":false}]}}]}";

static status bind(struct arena *arena, const char *text, struct diag *diag, struct str *out)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    const struct scan_expr *expr;
    struct schema *schema = NULL;
    struct buf written;
    assert_true(is_ok(json_parse(arena, str_from(schema_text), &limits, NULL, &json)));
    assert_true(is_ok(schema_parse(arena, json, NULL, &schema)));
    struct scan_binder binder = {
        .arena = arena, .schema = schema, .is_typed_in = true, .diag = diag};
    TRY(scan_where_parse(arena, str_from(text), diag, &json));
    TRY(scan_expr_parse(&binder, json, &expr));
    buf_init(&written, arena, 1 << 20);
    scan_expr_write(expr, &written);
    buf_byte(&written, '\0');
    *out = buf_view(&written);
    return OK;
}

#define PAIR(type, left, right) "{'type':'" type "','left':" left ",'right':" right "}"
#define TEST(type, column, value) "{'type':'" type "','term':'" column "','value':" value "}"

static void conditions_become_expressions(void **state)
{
    static const struct {
        const char *text;
        const char *expr; /* ' for " */
    } rows[] = {
        {"day >= '2026-12-01' AND city = 'Oslo'",
         PAIR("and", TEST("gt-eq", "day", "'2026-12-01'"), TEST("eq", "City", "'Oslo'"))},
        {"id=1 or id<>2 and id!=3",
         PAIR("or", TEST("eq", "id", "1"),
              PAIR("and", TEST("not-eq", "id", "2"), TEST("not-eq", "id", "3")))},
        {"(id < 1 OR id > 2) AND ok = TRUE",
         PAIR("and", PAIR("or", TEST("lt", "id", "1"), TEST("gt", "id", "2")),
              TEST("eq", "ok", "true"))},
        {"NOT id <= -007", TEST("gt", "id", "-7")},
        {"id IN (3, 1,2)", "{'type':'in','term':'id','values':[1,2,3]}"},
        {"city not in ('a', 'it''s')", "{'type':'not-in','term':'City','values':['a','it's']}"},
        {"city IS NULL", "{'type':'is-null','term':'City'}"},
        {"city is not null", "{'type':'not-null','term':'City'}"},
        {"city LIKE 'Os%'", TEST("starts-with", "City", "'Os'")},
        {"city NOT LIKE 'Os%'", TEST("not-starts-with", "City", "'Os'")},
        {"city LIKE 'Oslo'", TEST("eq", "City", "'Oslo'")},
        {"id BETWEEN 1 AND 2 AND ok = false",
         PAIR("and", PAIR("and", TEST("gt-eq", "id", "1"), TEST("lt-eq", "id", "2")),
              TEST("eq", "ok", "false"))},
        {"day = DATE '2026-12-01'", TEST("eq", "day", "'2026-12-01'")},
        {"t > '2026-12-01'", TEST("gt", "t", "'2026-12-01T00:00:00.000000'")},
        {"tz > '2026-12-01'", TEST("gt", "tz", "'2026-12-01T00:00:00.000000+00:00'")},
        {"tz > TIMESTAMP '2026-12-01 10:00'",
         TEST("gt", "tz", "'2026-12-01T10:00:00.000000+00:00'")},
        {"tz > '2026-12-01 10:00:00+02:00'",
         TEST("gt", "tz", "'2026-12-01T08:00:00.000000+00:00'")},
        {"\"on hand\" < 1.50", TEST("lt", "on hand", "'1.50'")},
        {"wide = 1234567890123456.02", TEST("eq", "wide", "'1234567890123456.02'")},
        {"wide > -100000000000000000002", TEST("gt", "wide", "'-100000000000000000002.00'")},
        {"wide IN (1.234567890123456789E+17, 100e-04, 25e-1)",
         "{'type':'in','term':'wide','values':['0.01','2.50','123456789012345678.90']}"},
        {"`s`.x >= 1.5e2", TEST("gt-eq", "s.x", "150.0")},
    };
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 64 << 20);
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct diag diag = {.count = 0};
        struct str found;
        status result = bind(&arena, rows[i].text, &diag, &found);
        if (!is_ok(result))
            fail_msg("%s: %s", rows[i].text, diag_message(&diag, result.code));
        for (size_t at = 0; at < found.size; at++)
            if (found.data[at] == '"')
                ((char *)(uintptr_t)found.data)[at] = '\'';
        assert_string_equal(found.data, rows[i].expr);
    }
    arena_deinit(&arena);
}

static void mistakes_are_told(void **state)
{
    static const struct {
        const char *text;
        const char *told;
    } rows[] = {
        {"", "ends where a column"},
        {"id", "ends where ="},
        {"id = ", "ends where a value"},
        {"id = 1.", "a value"},
        {"id = 12ab", "a value"},
        {"id = 'x", "closing '"},
        {"id = 1 id = 2", "AND, OR or its end at: id = 2"},
        {"(id = 1", "ends where AND, OR or )"},
        {"id IN (1", ", or )"},
        {"city LIKE '%lo'", "beginning of a text"},
        {"city LIKE 'O_lo'", "beginning of a text"},
        {"1 = id", "a column at: 1 = id"},
        {"wide = 0.1000000000000000001", "decimal"},
        {"wide = 101e-4", "decimal"},
        {"wide = 1e37", "decimal"},
        {"nobody = 1", "nobody"},
        {"day = 'yesterday'", "yesterday"},
    };
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 64 << 20);
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct diag diag = {.count = 0};
        struct str found;
        status result = bind(&arena, rows[i].text, &diag, &found);
        assert_int_equal(result.code, STATUS_ILLEGAL_ARGUMENT);
        if (strstr(diag_message(&diag, result.code), rows[i].told) == NULL)
            fail_msg("%s: %s", rows[i].text, diag_message(&diag, result.code));
    }
    arena_deinit(&arena);
}

static void nesting_has_an_end(void **state)
{
    struct diag diag = {.count = 0};
    struct arena arena;
    struct buf text;
    struct str found;
    (void)state;
    arena_init(&arena, allocator_heap(), 64 << 20);
    buf_init(&text, &arena, 1 << 20);
    buf_str(&text, STR("id = 0"));
    for (int i = 1; i <= 100; i++)
        buf_printf(&text, " OR id = %d", i);
    buf_byte(&text, '\0');
    assert_true(is_ok(bind(&arena, text.data, &diag, &found)));
    text.size--;
    buf_append(&text, " OR id = 1", sizeof " OR id = 1");
    assert_int_equal(bind(&arena, text.data, &diag, &found).code, STATUS_ILLEGAL_ARGUMENT);
    arena_deinit(&arena);
}

static void write_balanced(struct buf *out, int from, int to)
{
    if (to - from == 1) {
        buf_printf(out, "{\"type\":\"eq\",\"term\":\"id\",\"value\":%d}", from);
        return;
    }
    buf_str(out, STR("{\"type\":\"or\",\"left\":"));
    write_balanced(out, from, from + (to - from) / 2);
    buf_str(out, STR(",\"right\":"));
    write_balanced(out, from + (to - from) / 2, to);
    buf_byte(out, '}');
}

/* Each predicate is asked about each file. */
static void predicates_are_limited(void **state)
{
    (void)state;
    for (int more = 0; more < 2; more++) {
        struct json_limits limits = json_limits_document();
        struct diag diag = {.count = 0};
        struct arena arena;
        struct buf text;
        const struct json *json = NULL;
        const struct scan_expr *expr;
        struct schema *schema = NULL;
        arena_init(&arena, allocator_heap(), 64 << 20);
        assert_true(is_ok(json_parse(&arena, str_from(schema_text), &limits, NULL, &json)));
        assert_true(is_ok(schema_parse(&arena, json, NULL, &schema)));
        struct scan_binder binder = {.arena = &arena, .schema = schema, .diag = &diag};
        buf_init(&text, &arena, 8 << 20);
        write_balanced(&text, 0, SCAN_PREDICATES_MAX + more);
        assert_true(is_ok(json_parse(&arena, buf_view(&text), &limits, &diag, &json)));
        assert_int_equal(scan_expr_parse(&binder, json, &expr).code,
                         more == 0 ? STATUS_OK : STATUS_ILLEGAL_ARGUMENT);
        arena_deinit(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_become_expressions),
        cmocka_unit_test(mistakes_are_told),
        cmocka_unit_test(nesting_has_an_end),
        cmocka_unit_test(predicates_are_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
