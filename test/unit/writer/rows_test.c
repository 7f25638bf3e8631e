/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_test.c - what a batch takes, refuses and makes of it. In these texts ' stands for ".
 *
 * test/parquet/test_rows.py reads the pages of the files. Here values are seen in the bounds.
 */
#include "table/writer/rows.h"

#include "failing_allocator.h"

#include <setjmp.h>
#include <stdarg.h>
/* cmocka.h needs the headers above. */
#include "../../support/parsed_table.h"

#include <cmocka.h>

#define FIELD(id, name, type) "{'id':" #id ",'name':'" name "','required':false,'type':" type "}"
#define REQUIRED(id, name, type) "{'id':" #id ",'name':'" name "','required':true,'type':" type "}"
#define STRUCT(fields) "{'type':'struct','fields':[" fields "]}"
#define LIST(id, type)                                                                             \
    "{'type':'list','element-id':" #id ",'element':" type ",'element-required':false}"
#define PART(id, name, transform)                                                                  \
    "{'source-id':" #id ",'field-id':100" #id ",'name':'" name "','transform':'" transform "'}"

struct shape {
    const char *fields, *identifiers, *parts, *sorts, *properties, *key;
    bool evolves, has_base64_decimals;
    enum rows_unit unit;
};
struct world {
    struct arena arena;
    struct diag diag;
    struct rows_batch *batch;
    struct rows_input input;
    struct rows_made made;
};

static int set_up(void **state)
{
    struct world *w = *state = mem_zalloc(sizeof(*w));
    if (w != NULL)
        arena_init(&w->arena, allocator_heap(), SIZE_MAX / 2);
    return w == NULL;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    rows_destroy(w->batch);
    arena_deinit(&w->arena);
    mem_free(w);
    return 0;
}

static const char *swapped(struct world *w, struct str text, char from, char to)
{
    char *copy = (char *)(uintptr_t)arena_copy(&w->arena, text).data;
    ASSERT(copy != NULL);
    for (size_t i = 0; i < text.size; i++)
        copy[i] = copy[i] == from ? to : copy[i];
    return copy;
}

static const struct json *parse_as(struct world *w, const char *text, bool keeps_reals)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    limits.keeps_reals = keeps_reals;
    if (text != NULL &&
        !is_ok(json_parse(&w->arena, str_from(swapped(w, str_from(text), '\'', '"')), &limits, NULL,
                          &json)))
        fail_msg("not JSON: %s", text);
    return json;
}

static const struct json *parse(struct world *w, const char *text)
{
    return parse_as(w, text, true);
}

static const char *or_empty(const char *text)
{
    return text == NULL ? "" : text;
}

static struct rows_options options_of(struct world *w, struct shape t)
{
    struct str text = arena_printf(
        &w->arena,
        "{'format-version':2,'location':'s3://b/t/','last-column-id':20,'current-schema-id':3,"
        "'schemas':[{'schema-id':7,'fields':[]},{'schema-id':3,'identifier-field-ids':[%s],"
        "'fields':[%s]}],'default-spec-id':2,'partition-specs':[{'spec-id':2,'fields':[%s]}],"
        "'default-sort-order-id':5,'sort-orders':[{'order-id':5,'fields':[%s]}],'properties':{%s}}",
        or_empty(t.identifiers), or_empty(t.fields), or_empty(t.parts), or_empty(t.sorts),
        or_empty(t.properties));
    return (struct rows_options){.metadata = parsed_table(&w->arena, parse(w, text.data)),
                                 .evolves = t.evolves,
                                 .key = parse(w, t.key),
                                 .tells_places = true,
                                 .time_unit = t.unit,
                                 .has_base64_decimals = t.has_base64_decimals};
}

static void begin(struct world *w, struct shape table)
{
    struct rows_options options = options_of(w, table);
    rows_destroy(w->batch);
    w->batch = NULL;
    assert_true(is_ok(rows_create(&options, NULL, &w->batch)));
}

/* Returns the message of a refusal, or "". */
static const char *outcome(struct world *w, status result)
{
    struct str text = str_from(is_ok(result) ? "" : diag_message(&w->diag, result.code));
    assert_true(is_ok(result) || result.code == STATUS_INVALID);
    const char *message = swapped(w, text, '"', '\'');
    diag_reset(&w->diag);
    return message;
}

static const char *try_row(struct world *w, const char *row)
{
    w->input.row = parse(w, row);
    return outcome(w, rows_add(w->batch, &w->input, &w->diag));
}

static void add(struct world *w, const char *row)
{
    assert_string_equal(try_row(w, row), "");
}

static void has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("%s\nlacks %s", text, part);
}

/* A line of the fields of a schema: "1 a long!, 2 b.c string". ! is required. */
static const char *describe(struct world *w, const struct json *json)
{
    struct schema *schema;
    struct buf text;
    assert_true(is_ok(schema_parse(&w->arena, json, NULL, &schema)));
    assert_true(is_ok(schema_validate(schema, 3, NULL)));
    buf_init(&text, &w->arena, 1 << 20);
    for (size_t i = 0; i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        buf_printf(&text, "%s%d %.*s %.*s%s", i > 0 ? ", " : "", field->id,
                   STR_ARG(field->full_name), STR_ARG(field->type_text),
                   field->required ? "!" : "");
    }
    return arena_copy(&w->arena, buf_view(&text)).data;
}

/* Returns the new schema, or "". */
static const char *finish(struct world *w)
{
    assert_true(is_ok(rows_finish(w->batch, (struct uuid){{0}}, NULL, &w->made)));
    return w->made.schema.size == 0
               ? ""
               : describe(w, parse(w, arena_copy(&w->arena, w->made.schema).data));
}

static const char *bound(struct world *w, int32_t id, struct lake_type type, bool is_upper)
{
    const struct data_metric *metric = data_metric_find(&w->made.files[0].entry, id);
    struct lake_value value;
    struct buf text;
    ASSERT(metric != NULL);
    if (metric->nans > 0)
        return "NaN";
    assert_true(lake_value_from_bound(type, is_upper ? metric->upper : metric->lower, &value));
    buf_init(&text, &w->arena, 1 << 20);
    lake_value_write(type, &value, &text);
    return swapped(w, buf_view(&text), '"', '\'');
}

/* --- values --- */

/* A type, a value, and what is stored; NULL: it is refused. */
static const char *const values[][3] = {
    {"boolean", "'TRUE'", "true"},
    {"boolean", "1", "true"},
    {"boolean", "'t'", "true"},
    {"boolean", "'0'", "false"},
    {"boolean", "2", NULL},
    {"int", "-2147483648", "-2147483648"},
    {"int", "2147483648", NULL},
    {"long", "12.0", "12"},
    {"long", "1.2e3", "1200"},
    {"long", "'-5'", "-5"},
    {"long", "-9223372036854775808", "-9223372036854775808"},
    {"long", "9223372036854775808", NULL},
    {"long", "12.7", NULL},
    {"long", "12.00000000000000000001", NULL},
    {"long", "1e99999999999", NULL},
    {"long", "'007'", NULL},
    {"long", "''", NULL},
    {"long", "true", NULL},
    {"long", "[1]", NULL},
    {"float", "0.5", "0.5"},
    {"float", "3.141592653589793", NULL},
    {"float", "16777217", NULL},
    {"float", "1e39", NULL},
    {"double", "-12.25", "-12.25"},
    {"double", "0.30000000000000004", "0.30000000000000004"},
    {"double", "'NaN'", "NaN"},
    {"double", "'-Infinity'", "'-Infinity'"},
    {"double", "9007199254740993", NULL},
    {"double", "18446744073709551615", NULL},
    {"double", "9007199254740993.0", NULL},
    {"double", "0.12345678901234567891", NULL},
    {"double", "0.1000000000000000055511", "0.10000000000000001"},
    {"double", "'-inf'", "'-Infinity'"},
    {"double", "1e999", NULL},
    {"double", "1e-999", NULL},
    {"decimal(5, 2)", "-12.5", "'-12.50'"},
    {"decimal(5, 2)", "'1e2'", "'100.00'"},
    {"decimal(5, 2)", "1000", NULL},
    {"decimal(5, 2)", "0.125", NULL},
    {"decimal(38, 20)", "0.12345678901234567891", "'0.12345678901234567891'"},
    {"decimal(38, 0)", "18446744073709551616", "'18446744073709551616'"},
    {"decimal(38, 0)", "340282366920938463463374607431768211457", NULL},
    {"date", "'2024-02-29'", "'2024-02-29'"},
    {"date", "-1", "'1969-12-31'"},
    {"date", "'2023-02-29'", NULL},
    {"date", "'2024-02-29T10:00:00Z'", NULL},
    {"date", "1700000000", NULL},
    {"time", "'10:00:01.1234567'", "'10:00:01.123456'"},
    {"date", "240229", NULL},
    {"date", "'infinity'", "'9999-12-31'"},
    {"date", "'-infinity'", "'0001-01-01'"},
    {"time", "5", NULL},
    {"time", "'24:00'", "'23:59:59.999999'"},
    {"time", "'24:00:01'", NULL},
    {"time", "'838:59:59.000000'", NULL},
    {"timestamp", "'infinity'", "'9999-12-31T23:59:59.999999'"},
    {"timestamp", "'-infinity'", "'0001-01-01T00:00:00.000000'"},
    {"timestamp_ns", "'infinity'", "'2262-04-10T23:59:59.999999999'"},
    {"timestamp", "'2024-03-01 10:00:00.5 UTC'", "'2024-03-01T10:00:00.500000'"},
    {"timestamp", "'2024-03-01 10:00:00,25 +0200'", "'2024-03-01T08:00:00.250000'"},
    {"timestamp", "'2024-03-01 10:00:00 +0100 CET'", "'2024-03-01T09:00:00.000000'"},
    {"timestamp", "'2024-03-01T10:00+01:00[Europe/Oslo]'", "'2024-03-01T09:00:00.000000'"},
    {"timestamp", "'2024-03-01 10:00:00 CST'", NULL},
    {"timestamp", "'2024-03-01 10:00:0 5'", NULL},
    {"timestamp", "'2024-03-01 10:00:00+02:00'", "'2024-03-01T08:00:00.000000'"},
    {"timestamp", "'2024-03-01T10:00:00.1234569Z'", "'2024-03-01T10:00:00.123456'"},
    {"timestamp", "'2024-02-29T10:00:00Z'", "'2024-02-29T10:00:00.000000'"},
    {"timestamp", "'2100-03-01t10:00:00.9999999z'", "'2100-03-01T10:00:00.999999'"},
    {"timestamp", "'2024-03-01'", "'2024-03-01T00:00:00.000000'"},
    {"timestamp", "'2023-02-29T10:00:00Z'", NULL},
    {"timestamp", "'2024-00-10T10:00:00Z'", NULL},
    {"timestamp", "'2024-01-10T24:00:00Z'", NULL},
    {"timestamp", "'2024-01-10T10:00:00.Z'", NULL},
    {"timestamp", "1704103200123.5", "'2024-01-01T10:00:00.123500'"},
    {"timestamp", "0", "'1970-01-01T00:00:00.000000'"},
    {"timestamp", "253402214400000", "'9999-12-31T00:00:00.000000'"},
    {"timestamp", "1704103200", NULL},
    {"timestamp", "86400000000", NULL},
    {"timestamp", "31536000000000", NULL},
    {"timestamp", "'1704103200000'", NULL},
    {"timestamptz", "1700000000000000", NULL},
    {"timestamp_ns", "'1999-12-31T23:59:59.1234567891Z'", "'1999-12-31T23:59:59.123456789'"},
    {"timestamp_ns", "'2300-01-01T00:00:00Z'", NULL},
    {"string", "1.50", "'1.50'"},
    {"string", "false", "'false'"},
    {"string", "[1, {}]", "'[1,{}]'"},
    {"uuid", "'F79C3E09-677C-4BBD-A479-3F349CB785E7'", "'f79c3e09-677c-4bbd-a479-3f349cb785e7'"},
    {"uuid", "'f79c3e09'", NULL},
    {"binary", "'/+8='", "'FFEF'"},
    {"binary", "'_-8'", "'FFEF'"},
    {"binary", "'/+9='", NULL},
    {"binary", "'a b'", NULL},
    {"fixed[2]", "'AAE='", "'0001'"},
    {"fixed[2]", "'AA=='", NULL},
    {"variant", "1", NULL},
    {"geometry", "'AAE='", NULL},
};

static void test_values_are_kept_or_refused(void **state)
{
    struct world *w = *state;
    for (size_t i = 0; i < COUNTOF(values); i++) {
        struct str fields = arena_printf(
            &w->arena, FIELD(1, "a", "'%s'") "," FIELD(2, "b", "'long'"), values[i][0]);
        struct schema *schema;
        begin(w, (struct shape){.fields = fields.data});
        const char *refusal = try_row(w, arena_printf(&w->arena, "{'a':%s}", values[i][1]).data);
        if ((*refusal != '\0') != (values[i][2] == NULL))
            fail_msg("%s for %s: %s", values[i][1], values[i][0], refusal);
        if (values[i][2] == NULL) {
            has(refusal, values[i][1]);
            add(w, "{'a':null}");
        }
        assert_string_equal(finish(w), "");
        const struct json *json = parse(w, arena_printf(&w->arena, STRUCT("%s"), fields.data).data);
        assert_true(is_ok(schema_parse(&w->arena, json, NULL, &schema)));
        if (values[i][2] != NULL)
            assert_string_equal(bound(w, 1, lake_type_of(schema_field_at(schema, 0)), false),
                                values[i][2]);
    }
}

static void test_reals_without_their_text(void **state)
{
    struct world *w = *state;
    begin(w, (struct shape){.fields =
                                FIELD(1, "a", "'decimal(30, 20)'") "," FIELD(2, "f", "'float'")});
    w->input.row = parse_as(w, "{'a':0.1,'f':0.1}", false);
    assert_true(is_ok(rows_add(w->batch, &w->input, NULL)));
    w->input.row = parse_as(w, "{'f':1.2345678e-20}", false);
    assert_true(is_ok(rows_add(w->batch, &w->input, NULL)));
    w->input.row = parse_as(w, "{'a':0.12345678901234567891}", false);
    assert_int_equal(rows_add(w->batch, &w->input, NULL).code, STATUS_INVALID);
}

static void test_messages_name_the_field(void **state)
{
    struct world *w = *state;
    begin(w, (struct shape){
                 .fields = REQUIRED(1, "id", "'long'") "," FIELD(
                     2, "s",
                     STRUCT(FIELD(3, "l",
                                  LIST(4, "'int'")))) "," FIELD(5, "m",
                                                                "{'type':'map','key-id':6,'key':'"
                                                                "int','value-id':7,'value':'int',"
                                                                "'value-required':true}")});
    assert_string_equal(try_row(w, "{}"), "the field id is required, but has no value");
    assert_string_equal(try_row(w, "{'id':1,'s':{'l':[1,'x']}}"),
                        "the field s.l.element has the type int, which cannot take 'x'");
    assert_string_equal(try_row(w, "{'id':1,'s':{'z':[]}}"),
                        "the table has no field s.z for the value []");
    assert_string_equal(try_row(w, "{'id':1,'m':{'1':1,'1.0':2}}"),
                        "the map m has the same key twice");
    assert_string_equal(try_row(w, "[]"), "a row must be a JSON object");
    add(w, "{'z':null,'m':{'1':1,'2':2},'id':1}");
    assert_int_equal(rows_sizes(w->batch).rows, 1);
}

static void test_a_default_is_for_an_absent_field(void **state)
{
    struct world *w = *state;
    begin(w, (struct shape){.fields = FIELD(1, "a", "'long','write-default':7,'doc':'seven'"),
                            .evolves = true});
    add(w, "{}");
    add(w, "{'a':null,'b':true}");
    assert_string_equal(finish(w), "1 a long, 21 b boolean");
    has(swapped(w, w->made.schema, '"', '\''), "'write-default':7,'doc':'seven'");
    assert_string_equal(bound(w, 1, lake_type_simple(SCHEMA_LONG), true), "7");
    assert_int_equal(w->made.files[0].entry.metrics[0].nulls, 1);
}

/* --- growing --- */

static void test_a_schema_grows_by_values(void **state)
{
    struct world *w = *state;
    begin(w, (struct shape){.fields = REQUIRED(1, "i", "'int'") "," FIELD(
                                2, "f", "'float'") "," FIELD(3, "d", "'decimal(3, 1)'"),
                            .evolves = true});
    add(w, "{'i':1,'f':0.1,'d':-1.5,'n':1,'t':'2024-01-01T00:00:00Z','u':'2024-01-01T00:00:00Z'}");
    add(w, "{'i':4000000000,'f':3.141592653589793,'d':12345678901234567890.5,'n':10.5,'u':'no'}");
    add(w, "{'none':null,'empty':[{}],'mixed':[{'a':1},2],'s':{'l':[[null,1]]},'h':-1}");
    add(w, "{'h':18446744073709551615}");
    assert_string_equal(finish(w), "1 i long, 2 f double, 3 d decimal(21, 1), 21 n double, "
                                   "22 t timestamptz, 23 u string, 24 mixed list, "
                                   "25 mixed.element string, 26 s struct, 27 s.l list, "
                                   "28 s.l.element list, 29 s.l.element.element long, "
                                   "30 h decimal(38, 0)");
    has(swapped(w, w->made.schema, '"', '\''), "'schema-id':8");
    assert_int_equal(w->made.last_column_id, 30);
    assert_int_equal(w->made.file_count, 1);
    assert_string_equal(bound(w, 21, lake_type_simple(SCHEMA_DOUBLE), false), "1.0");
    assert_string_equal(bound(w, 30, lake_type_simple(SCHEMA_DECIMAL), false), "'-1'");
}

static void test_a_refused_row_changes_nothing(void **state)
{
    struct world *w = *state;
    begin(w,
          (struct shape){.fields = REQUIRED(1, "id", "'int'") "," FIELD(2, "p", "'int'") "," FIELD(
                             3, "s", STRUCT(FIELD(4, "äb", "'long'"))),
                         .identifiers = "1",
                         .parts = PART(2, "p_trunc", "truncate[10]"),
                         .evolves = true});
    has(try_row(w, "{'new':1,'id':4000000000,'s':{'äb':1.5}}"), "cannot take 1.5");
    has(try_row(w, "{'new':1}"), "id is required");
    has(try_row(w, "{'id':1,'p':4000000000}"), "p has the type int");
    has(try_row(w, "{'id':1,'new':1,'p':-2147483648}"), "beyond the range of truncate[10]");
    has(try_row(w, "{'id':1,'ID':1}"), "could not tell it from the field id");
    has(try_row(w, "{'id':1,'s':{'Äb':1}}"), "could not tell it from the field s.äb");
    has(try_row(w, "{'id':1,'s.äb':1}"), "could not tell it from the field s.äb");
    has(try_row(w, "{'id':1,'p_trunc':1}"), "has this name");
    has(try_row(w, "{'id':1,'_file':1}"), "has this name");
    has(try_row(w, "{'id':1,'':1}"), "a name has 1 to 255 bytes");
    has(try_row(w, "{'id':1,'a':[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]}"), "more than 15 levels");
    add(w, "{'id':1}");
    assert_string_equal(finish(w), "");
    assert_int_equal(w->made.last_column_id, 20);
    assert_int_equal(w->made.files[0].entry.record_count, 1);
}

static void test_a_long_that_no_double_has_stays_a_long(void **state)
{
    struct world *w = *state;
    begin(w, (struct shape){.evolves = true});
    has(try_row(w, "{}"), "no column");
    add(w, "{'n':1}");
    add(w, "{'n':9007199254740993}");
    has(try_row(w, "{'n':0.5}"), "cannot take 0.5");
    assert_string_equal(finish(w), "21 n long");
}

static void test_columns_have_a_limit(void **state)
{
    struct world *w = *state;
    struct buf row;
    buf_init(&row, &w->arena, 1 << 20);
    for (int i = 0; i < 1000; i++)
        buf_printf(&row, "%c'c%d':1", i == 0 ? '{' : ',', i);
    buf_append(&row, "}", 2);
    begin(w, (struct shape){.evolves = true});
    add(w, row.data);
    has(try_row(w, "{'more':1}"), "grows to 1000 columns");
}

static void test_a_schema_grows_by_a_type(void **state)
{
    struct world *w = *state;
    begin(w, (struct shape){.fields = FIELD(1, "i", "'int'") "," FIELD(2, "e", STRUCT("")),
                            .evolves = true});
    add(w, "{'i':1}");
    w->input.type = parse(
        w,
        STRUCT(FIELD(0, "i", "'long'") "," FIELD(0, "I", "'int'") "," FIELD(
            0, "no",
            STRUCT(
                "")) "," REQUIRED(0, "t",
                                  "'timestamp_ns'") "," FIELD(0, "e",
                                                              STRUCT(FIELD(
                                                                  0, "u",
                                                                  "'uuid'"))) "," FIELD(0, "m",
                                                                                        "{'type':'"
                                                                                        "map','key'"
                                                                                        ":'string',"
                                                                                        "'value':'"
                                                                                        "decimal(4,"
                                                                                        "2)'}")));
    add(w, "{'m':{'a':'1.5'}}");
    has(try_row(w, "{'I':1}"), "could not tell it");
    assert_string_equal(finish(w), "1 i long, 2 e struct, 22 e.u uuid, 21 t timestamp, 23 m map, "
                                   "24 m.key string!, 25 m.value decimal(4, 2)");
}

/* --- extras, keys, partitions --- */

static const char *key_of(struct world *w, const char *row)
{
    struct buf key, text;
    buf_init(&key, &w->arena, 100);
    buf_init(&text, &w->arena, 300);
    w->input.row = parse(w, row);
    const char *refusal = outcome(w, rows_key(w->batch, &w->input, &w->diag, &key));
    lake_hex_write(buf_view(&key), &text);
    return *refusal != '\0' ? refusal : swapped(w, buf_view(&text), '"', '\'');
}

static void test_extras_and_keys(void **state)
{
    struct world *w = *state;
    struct rows_extra extras[] = {{STR("k"), {.kind = SCHEMA_STRING}, false, {.bytes = STR("ab")}},
                                  {STR("o"), {.kind = SCHEMA_INT}, false, {.i64 = 9}},
                                  {STR("at"), {.kind = SCHEMA_TIMESTAMPTZ}, true}};
    struct shape table = {
        .fields = FIELD(1, "id", "'int'") "," FIELD(2, "k", "'string'") "," FIELD(3, "o", "'long'"),
        .key = "['id','k']"};
    w->input = (struct rows_input){.extras = extras, .extra_count = COUNTOF(extras)};
    begin(w, table);
    add(w, "{}");
    has(key_of(w, "{'id':4294967296}"), "cannot take 4294967296");
    table.evolves = true;
    begin(w, table);
    assert_string_equal(key_of(w, "{'id':4294967296}"), "'0000000001000000026162'");
    assert_string_equal(key_of(w, "{'id':1.0,'k':'z','x':[]}"), "'0100000000000000026162'");
    has(key_of(w, "{'id':null}"), "id is part of the key");
    add(w, "{'o':'loses','at':{'a':1}}");
    extras[0].value.bytes = STR("\xff");
    has(try_row(w, "{}"), "k has the type string");
    assert_string_equal(finish(w), "1 id int, 2 k string, 3 o long, 21 at timestamptz");
    assert_string_equal(bound(w, 3, lake_type_simple(SCHEMA_LONG), true), "9");
}

static void test_partitions_have_folders(void **state)
{
    struct world *w = *state;
    struct shape table = {.fields = FIELD(1, "t", "'timestamptz'") "," FIELD(2, "s", "'string'"),
                          .parts = PART(1, "t_hour", "hour") "," PART(2, "s", "identity"),
                          .unit = ROWS_MILLISECONDS};
    begin(w, table);
    add(w, "{'t':-1,'s':'Europe/Oslo é'}");
    add(w, "{'s':'a/../b\\n%2e'}");
    add(w, "{'t':-2,'s':'Europe/Oslo é'}");
    add(w, arena_printf(&w->arena, "{'s':'%05000d'}", 0).data);
    (void)finish(w);
    const struct rows_file *files = w->made.files;
    assert_int_equal(w->made.file_count, 3);
    assert_string_equal(files[0].entry.path.data,
                        "s3://b/t/data/t_hour=1969-12-31-23/s=Europe%2FOslo+%C3%A9/"
                        "00000000-0000-0000-0000-000000000000-00000.parquet");
    has(files[1].entry.path.data, "/t_hour=null/s=a%2F_.%2Fb__2e/");
    assert_true(files[2].entry.path.size < 200 && files[2].entry.partition[1].bytes.size == 5000);
    assert_true(files[0].entry.spec_id == 2 && files[0].entry.partition[0].id == 1001 &&
                files[0].entry.partition[0].i64 == -1 && files[0].numbers[1] == 2);

    table.properties = "'write.data.path':'s3://other/x/'";
    table.parts = PART(1, "m", "month") "," PART(9, "v", "void");
    begin(w, table);
    add(w, "{'t':-1}");
    (void)finish(w);
    has(w->made.files[0].entry.path.data, "s3://other/x/m=1969-12/v=null/0");

    table.parts = PART(1, "z", "zorder");
    struct rows_options options = options_of(w, table);
    assert_int_equal(rows_create(&options, NULL, &w->batch).code, STATUS_UNSUPPORTED);
}

static void test_memory_is_near_the_size_of_the_files(void **state)
{
    struct world *w = *state;
    struct shape table = {.fields = FIELD(1, "n", "'long'") "," FIELD(2, "s", "'string'")};
    struct rows_extra number = {STR("n"), {.kind = SCHEMA_LONG}};
    w->input = (struct rows_input){.extras = &number, .extra_count = 1};
    begin(w, table);
    w->input.row = parse(w, arena_printf(&w->arena, "{'s':'%0200d'}", 0).data);
    for (number.value.i64 = 0; number.value.i64 < 100000; number.value.i64++)
        assert_true(is_ok(rows_add(w->batch, &w->input, NULL)));
    assert_true(rows_sizes(w->batch).memory_bytes < 8 << 20); /* of 20 MB */
    table.parts = PART(1, "n", "identity");
    begin(w, table);
    for (number.value.i64 = 0; number.value.i64 < 2000; number.value.i64++)
        assert_true(is_ok(rows_add(w->batch, &w->input, NULL)));
    assert_true(rows_sizes(w->batch).memory_bytes < 2000 * 2000);
    (void)finish(w);
    assert_int_equal(w->made.file_count, 2000);
}

/* --- tables --- */

static const char *request(struct world *w, struct rows_table table, const char *const *rows,
                           const char **out_schema)
{
    struct rows_input samples[64];
    struct str text = STR("");
    table.name = STR("t");
    table.samples = samples;
    for (; rows[table.sample_count] != NULL; table.sample_count++) {
        samples[table.sample_count] = w->input;
        samples[table.sample_count].row = parse(w, rows[table.sample_count]);
    }
    const char *refusal = outcome(w, rows_table_request(&table, &w->arena, &w->diag, &text));
    if (*refusal != '\0')
        return refusal;
    const char *made = swapped(w, text, '"', '\'');
    *out_schema = describe(w, json_get(parse(w, made), "schema"));
    return made;
}

static void test_a_table_takes_most_samples(void **state)
{
    struct world *w = *state;
    static const char *const rows[] = {
        "{'id':'bad','x':1,'at':'2024-01-01T00:00:00Z','ms':5,'s':{'b':'a'},'no':null,'ms_day':1}",
        "{'id':1,'x':1.5,'l':[],'s':3,'X':1,'day':'2024-01-01'}",
        "{'id':2,'l':[{'a':true}],'s':{},'o':'a'}", NULL};
    struct rows_extra offset = {STR("o"), {.kind = SCHEMA_LONG}};
    const char *schema = "";
    w->input = (struct rows_input){.extras = &offset, .extra_count = 1};
    struct rows_table table = {.key = parse(w, "['id']"),
                               .partition_by = parse(w, "['day(ms)','Bucket(16, s.b)','at']"),
                               .sort_by = parse(w, "['id DESC','month(day)']"),
                               .properties = parse(w, "{'a':'b'}")};
    const char *made = request(w, table, rows, &schema);
    assert_string_equal(schema,
                        "2 id long!, 3 x double, 4 at timestamptz, 5 ms timestamptz, "
                        "6 s struct, 7 s.b string, 8 ms_day long, 9 l list, "
                        "10 l.element struct, 11 l.element.a boolean, 12 day date, 1 o long");
    has(made, "'identifier-field-ids':[2]");
    has(made, "{'source-id':5,'transform':'day','field-id':1000,'name':'ms_day_'},"
              "{'source-id':7,'transform':'bucket[16]','field-id':1001,'name':'s.b_bucket'},"
              "{'source-id':4,'transform':'identity','field-id':1002,'name':'at'}]");
    has(made,
        "{'source-id':2,'transform':'identity','direction':'desc','null-order':'nulls-last'}");
    has(made, "'properties':{'a':'b','tarn.strict-keys':'true'}");
    has(request(w, (struct rows_table){.key = parse(w, "['no']")}, rows, &schema), "field no of");
    has(request(w, (struct rows_table){.key = parse(w, "['x']")}, rows, &schema), "not fit a key");
    has(request(w, (struct rows_table){.sort_by = parse(w, "['day(s.b)']")}, rows, &schema),
        "s.b has the type string");
    has(request(w, (struct rows_table){.partition_by = parse(w, "['week(at)']")}, rows, &schema),
        "cannot understand");
    w->input = (struct rows_input){.type = parse(w, STRUCT(REQUIRED(0, "id", "'int'")))};
    (void)request(w, (struct rows_table){.key = NULL}, rows, &schema);
    assert_string_equal(schema, "1 id int");
}

/* --- what was meant --- */

/* What a column stores of {'a': value}, or the refusal. */
static const char *stored(struct world *w, struct shape table, const char *type, const char *value)
{
    struct schema *schema;
    table.fields = arena_printf(&w->arena, FIELD(1, "a", "'%s'"), type).data;
    begin(w, table);
    const char *row = arena_printf(&w->arena, "{'a':%s}", value).data;
    const char *refusal = table.key != NULL ? key_of(w, row) : "'";
    if (*refusal != '\'' || *(refusal = try_row(w, row)) != '\0')
        return refusal;
    assert_string_equal(finish(w), "");
    const struct json *json = parse(w, arena_printf(&w->arena, STRUCT("%s"), table.fields).data);
    assert_true(is_ok(schema_parse(&w->arena, json, NULL, &schema)));
    return bound(w, 1, lake_type_of(schema_field_at(schema, 0)), false);
}

static void test_numbers_count_the_unit_that_is_set(void **state)
{
    struct world *w = *state;
    const struct shape seconds = {.unit = ROWS_SECONDS}, nanos = {.unit = ROWS_NANOSECONDS};
    has(stored(w, (struct shape){0}, "timestamp", "1704103200"), "its numbers in 'time-unit'");
    has(stored(w, seconds, "timestamp", "1704103200.25"), "'2024-01-01T10:00:00.250000'");
    has(stored(w, seconds, "timestamp", "'-1'"), "'1969-12-31T23:59:59.000000'");
    has(stored(w, seconds, "timestamp", "1704103200000"), "cannot take");
    has(stored(w, seconds, "time", "3601"), "'01:00:01.000000'");
    has(stored(w, nanos, "timestamp", "-1"), "'1969-12-31T23:59:59.999999'");
    has(stored(w, nanos, "timestamp_ns", "1704103200000000001"), "10:00:00.000000001'");
}

static void test_a_value_is_read_by_the_type_of_its_row(void **state)
{
#define UNION "{'union':true,'fields':[{'name':'i','type':'int'},{'name':'b','type':'binary'}]}"
    /* The column, the type of the row, its value, and what is stored. */
    static const char *const cases[][4] = {
        {"string", "'binary'", "'aGk='", "'hi'"},
        {"string", "'binary'", "'/w=='", "which is bytes in base64"},
        {"long", "'binary'", "'1234'", "which is bytes in base64"},
        {"binary", "'string'", "'abcd'", "'61626364'"},
        {"binary", "'decimal(4, 0)'", "'1234'", "cannot take"},
        {"binary", "'fixed[2]'", "'AAE='", "'0001'"},
        {"long", UNION, "{'i':7}", "7"},
        {"string", UNION, "{'b':'aGk='}", "'hi'"}};
    struct world *w = *state;
    for (size_t i = 0; i < 2 * COUNTOF(cases); i++) {
        const char *const *one = cases[i / 2];
        w->input.type = parse(w, arena_printf(&w->arena, STRUCT(FIELD(0, "a", "%s")), one[1]).data);
        const char *found = stored(w, (struct shape){.evolves = i % 2}, one[0], one[2]);
        if (strncmp(found, "the field", 9) == 0 && strlen(one[3]) > 10)
            has(found, one[3]);
        else
            assert_string_equal(found, one[3]);
    }
    begin(w, (struct shape){.fields = FIELD(1, "a", "'string'")});
    add(w, "{'a':{'i':7}}");
    w->input.type = NULL; /* the type of one row says nothing about the next */
    add(w, "{'a':{'i':7}}");
    (void)finish(w);
    assert_string_equal(bound(w, 1, lake_type_simple(SCHEMA_STRING), false), "'7'");
    assert_string_equal(bound(w, 1, lake_type_simple(SCHEMA_STRING), true), "'{\\'i\\':7}'");
    const struct shape connect = {.has_base64_decimals = true};
    has(stored(w, connect, "decimal(9, 2)", "'1234'"), "cannot take");
    has(stored(w, connect, "decimal(9, 2)", "'1.25'"), "'1.25'");
    w->input.type = parse(w, "{'loose':true,'fields':[" FIELD(0, "a", "'string'") "]}");
    assert_string_equal(stored(w, (struct shape){0}, "binary", "'AAE='"), "'0001'");
}

static void test_two_keys_never_become_one(void **state)
{
    /* A column, a key, and another that it would store as the same. */
    static const char *const cases[][3] = {
        {"long", "1", "'1'"},
        {"string", "'1'", "1"},
        {"boolean", "true", "'TRUE'"},
        {"timestamp", "'2024-01-01T00:00:00.000001000Z'", "'2024-01-01T00:00:00.0000011Z'"},
        {"timestamp", "'2024-01-01 00:00:00'", "'2024-01-01 00:00:00.0000001'"},
        {"timestamp", "1704103200000", "1704103200000.0001"},
        {"timestamp", "'9999-12-31T23:59:59.999999'", "'infinity'"},
        {"date", "'0001-01-01'", "'-infinity'"},
        {"time", "'23:59:59.999999'", "'24:00:00'"}};
    const struct shape table = {.key = "['a']", .properties = "'tarn.strict-keys':'true'"};
    const struct shape declared = {.key = "['a']"};
    struct world *w = *state;
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        assert_null(strstr(stored(w, table, cases[i][0], cases[i][1]), "the field"));
        has(stored(w, table, cases[i][0], cases[i][2]), "could not be told from another key");
    }
    has(stored(w, table, "long", "'1'"), "tarn.strict-keys to false");
    assert_string_equal(stored(w, declared, "long", "'1'"), "1");
    assert_string_equal(stored(w, declared, "string", "1"), "'1'");
    has(stored(w, declared, "long", "'1e0'"), "could not be told from another key");
    w->input.type = parse(w, STRUCT(FIELD(0, "a", "'string'")));
    assert_string_equal(stored(w, table, "long", "'1'"), "1");
    has(stored(w, table, "long", "'1.0'"), "could not be told from another key");
}

static void test_a_guess_loses_nothing(void **state)
{
    static const char *const rows[] = {
        "{'id':'2024-01-01T00:00:00Z','ns':'2024-01-01T00:00:00.123456789Z','x':1,'name':'NaN',"
        "'long':0.12345678901234567891,'utc':'2024-01-01 00:00:00 UTC','n':{'17':1},'y':'NaN'}",
        "{'x':'NaN','name':'NaN','long':1.5,'n':{'2024-01-01':'a'}}", "{'name':'Ada'}", NULL};
    struct world *w = *state;
    const char *schema = "";
    has(request(w, (struct rows_table){.key = parse(w, "['id']")}, rows, &schema),
        "'properties':{'tarn.strict-keys':'true'}");
    assert_string_equal(schema, "1 id string!, 2 ns string, 3 x double, 4 name string, "
                                "5 long string, 6 utc timestamptz, 7 n map, 8 n.key string!, "
                                "9 n.value string, 10 y double");
    begin(w, (struct shape){.evolves = true});
    add(w, rows[0]);
    has(finish(w), "22 ns string, 23 x long, 24 name double, 25 long string, 26 utc timestamptz, "
                   "27 n map, 28 n.key string!, 29 n.value long");
    w->input.type = parse(w, "{'loose':true,'fields':[{'name':'id','type':'double'},"
                             "{'name':'ts','type':'long'},{'name':'x','type':'double'}]}");
    (void)request(
        w, (struct rows_table){.key = parse(w, "['id']"), .partition_by = parse(w, "['day(ts)']")},
        (const char *const[]){"{'id':1,'ts':5,'x':10,'more':true}", NULL}, &schema);
    assert_string_equal(schema, "1 id long!, 2 ts timestamptz, 3 x double, 4 more boolean");
}

static void test_ever_new_names_do_not_use_up_the_columns(void **state)
{
    struct world *w = *state;
    const char *rows[41] = {NULL}, *schema = "";
    for (size_t i = 0; i + 1 < COUNTOF(rows); i++)
        rows[i] = arena_printf(&w->arena, "{'m':{'user%zu':{'n':1}},'s':{'a':1}}", i).data;
    (void)request(w, (struct rows_table){.key = NULL}, rows, &schema);
    assert_string_equal(schema, "1 m map, 2 m.key string!, 3 m.value struct, 4 m.value.n long, "
                                "5 s struct, 6 s.a long");
    begin(w, (struct shape){.fields = FIELD(1, "m", STRUCT(FIELD(2, "a", "'long'"))),
                            .evolves = true});
    for (int i = 0; i < 1100; i++)
        add(w, arena_printf(&w->arena, "{'m':{'a':1,'u%d':%d,'no':null}}", i, i).data);
    has(try_row(w, "{'m':{'_other':{'a':'b'},'new':1}}"), "others that belong into it");
    has(finish(w), "119 m.u98 long, 120 m._other map, 121 m._other.key string!, "
                   "122 m._other.value string");
    assert_int_equal(w->made.last_column_id, 122);
    assert_string_equal(bound(w, 119, lake_type_simple(SCHEMA_LONG), true), "98");
}

/* --- memory --- */

static status whole_batch(struct world *w, const struct rows_options *options,
                          const struct json *rows)
{
    struct rows_batch *batch;
    struct json_iter iter = json_iter(rows);
    TRY(rows_create(options, NULL, &batch));
    status result = OK;
    while (is_ok(result) && json_next(&iter, NULL, &w->input.row))
        result = rows_add(batch, &w->input, NULL);
    if (is_ok(result))
        result = rows_finish(batch, (struct uuid){{0}}, NULL, &w->made);
    rows_destroy(batch);
    return result;
}

static void test_every_failing_allocation_is_reported(void **state)
{
    struct world *w = *state;
    const struct json *rows = parse(
        w, "[{'p':'a','i':3,'s':{'b':'AAE='}},{'p':'a','i':3},{'p':'a','i':3,'n':1},{'p':'b'},"
           "{'p':'a','i':1,'n':1.5,'s':{'l':[1e0],'b':'AAE='},'t':'2024-01-01T00:00:00Z'},"
           "{'p':['c'],'i':4000000000,'big':18446744073709551615}]");
    struct rows_options options = options_of(
        w, (struct shape){.fields = FIELD(1, "p", "'string'") "," REQUIRED(
                              2, "i", "'int'") "," FIELD(3, "s", STRUCT(FIELD(4, "b", "'binary'"))),
                          .parts = PART(1, "p", "identity"),
                          .sorts = "{'source-id':2,'transform':'identity','direction':'asc',"
                                   "'null-order':'nulls-first'}",
                          .properties = "'write.parquet.row-group-size-bytes':'40'",
                          .evolves = true});
    struct failing_allocator heap;
    options.allocator = &heap.base;
    for (uint64_t at = 1;; at++) {
        failing_allocator_init(&heap, at);
        status result = whole_batch(w, &options, rows);
        assert_int_equal(heap.live_bytes, 0);
        assert_int_equal(result.code, heap.calls < at ? STATUS_OK : STATUS_NOMEM);
        if (is_ok(result))
            break;
    }
    struct rows_table table = {.name = STR("t"), .samples = &w->input, .sample_count = 1};
    table.partition_by = parse(w, "['bucket(2, i)']");
    for (status result = {STATUS_NOMEM}; !is_ok(result);) {
        struct arena arena;
        struct str text;
        failing_allocator_init(&heap, heap.calls < heap.fail_at ? 1 : heap.fail_at + 1);
        arena_init(&arena, &heap.base, SIZE_MAX / 2);
        result = rows_table_request(&table, &arena, NULL, &text);
        arena_deinit(&arena);
        assert_true(heap.live_bytes == 0 && (is_ok(result) || result.code == STATUS_NOMEM));
    }
}

static void test_only_usual_rows_are_taken_as_text(void **state)
{
    static const char *const usual[] = {"{'a':1,'b':'x','l':[1,null]}",
                                        "{ 'l' : [ ] , 'b' : 'é' , 'a' : -1234567890123456789 } ",
                                        "{'a':null,'b':1.50,'l':null}"};
    static const char *const others[] = {"{'a':1,'b':'x'}",
                                         "{'a':1,'b':'\\n','l':[]}",
                                         "{'a':1,'b':'x','new':1}",
                                         "{'a':1,'b':'x','a':1}",
                                         "{'a':1.5,'b':'x','l':[]}",
                                         "{'a':1,'b':'x','l':[1,]}",
                                         "{'a':1,'b':'x','l':[]} x",
                                         "{'a':01,'b':'x','l':[]}",
                                         "{'a':1,'b':'x','l':{}}",
                                         "{'a':1,'b':'\xff','l':[]}",
                                         "{'a':9223372036854775808,'b':'x','l':[]}",
                                         "{'a':1,'b':'x','l"};
    struct world *w = *state;
    begin(w, (struct shape){.fields =
                                "{'id':1,'name':'a','required':false,'type':'long'},"
                                "{'id':2,'name':'b','required':false,'type':'string'},"
                                "{'id':3,'name':'l','required':false,'type':" LIST(4, "'int'") "}",
                            .evolves = true});
    for (size_t i = 0; i < COUNTOF(usual) + COUNTOF(others); i++) {
        const char *row = i < COUNTOF(usual) ? usual[i] : others[i - COUNTOF(usual)];
        struct str text = str_from(swapped(w, str_from(row), '\'', '"'));
        if (rows_add_text(w->batch, text, &w->input) != (i < COUNTOF(usual)))
            fail_msg("%s", row);
    }
    assert_string_equal(finish(w), "");
    assert_int_equal(w->made.files[0].entry.record_count, COUNTOF(usual));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_values_are_kept_or_refused),
        TEST(test_reals_without_their_text),
        TEST(test_messages_name_the_field),
        TEST(test_a_default_is_for_an_absent_field),
        TEST(test_a_schema_grows_by_values),
        TEST(test_a_refused_row_changes_nothing),
        TEST(test_a_long_that_no_double_has_stays_a_long),
        TEST(test_columns_have_a_limit),
        TEST(test_a_schema_grows_by_a_type),
        TEST(test_extras_and_keys),
        TEST(test_only_usual_rows_are_taken_as_text),
        TEST(test_partitions_have_folders),
        TEST(test_memory_is_near_the_size_of_the_files),
        TEST(test_a_table_takes_most_samples),
        TEST(test_numbers_count_the_unit_that_is_set),
        TEST(test_a_value_is_read_by_the_type_of_its_row),
        TEST(test_two_keys_never_become_one),
        TEST(test_a_guess_loses_nothing),
        TEST(test_ever_new_names_do_not_use_up_the_columns),
        TEST(test_every_failing_allocation_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
