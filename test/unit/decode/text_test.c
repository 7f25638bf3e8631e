/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_test.c - JSON, Kafka Connect's envelope, CSV, raw bytes, keys and change events.
 */
#include "bed.h"
#include "worker/decode/debezium.h"

#define T(text) bed_text(bed, (text))

static void row_is(struct bed *bed, const char *message, const char *row)
{
    bed_expect(bed, NO_BYTES, T(message), FORMAT_ROW, row);
}

static void refused(struct bed *bed, const char *message, const char *words)
{
    bed_expect_refusal(bed, NO_BYTES, T(message), words);
}

static void json_objects(void **state)
{
    struct bed *bed = *state;
    bed_open(bed, "{'format':'json'}");
    row_is(bed, " {'a':[1]}\n", "{'a':[1]}");
    assert_null(bed->record.type);
    bed_expect(bed, NO_BYTES, STR("\0\0\0\0\7{\"a\":1}"), FORMAT_ROW, "{'a':1}");
    bed_expect(bed, STR("k"), NO_BYTES, FORMAT_SKIP, NULL);
    refused(bed, "[1,2]", "a JSON array, not an object");
    refused(bed, "", "empty");
    refused(bed, "{'a':1,'a':2}", "twice");
    refused(bed, arena_printf(&bed->arena, "{'a':1%02000d}", 0).data, "a number of 2001");
    bed_expect_refusal(bed, NO_BYTES, (struct str){arena_alloc(&bed->arena, 65 << 20), 65 << 20},
                       "more than 67108864 bytes");
}

static void json_as_people_send_it(void **state)
{
    struct bed *bed = *state;
    bed_open(bed, "{'format':'json'}");
    row_is(bed, "\xef\xbb\xbf{'a':1}", "{'a':1}");
    bed_expect(bed, NO_BYTES, STR("\xff\xfe{\0\"\0\xe9\0\x3d\xd8\0\xde\"\0:\0\x31\0}\0"),
               FORMAT_ROW, "{'\xc3\xa9\xf0\x9f\x98\x80':1}");
    bed_expect(bed, NO_BYTES, STR("\xfe\xff\0{\0}"), FORMAT_ROW, "{}");
    row_is(bed, "{'a':[NaN, -Infinity],'b':'\\' NaN','c':Infinity}",
           "{'a':['NaN','-Infinity'],'b':'\\' NaN','c':'Infinity'}");
    refused(bed, "{NaN:1}", "malformed");
    refused(bed, "{'a':NaNa}", "malformed");
}

static void a_message_that_never_fits_is_refused(void **state)
{
    struct bed *bed = *state;
    struct str message = arena_printf(&bed->arena, "{\"a\":\"%0100000d\"}", 0);
    struct arena small;
    bed_open(bed, "{'format':'json'}");
    arena_init(&small, allocator_heap(), 65536);
    assert_int_equal(
        format_decode(bed->decoder, NO_BYTES, message, STR(""), &small, NULL, &bed->record).code,
        STATUS_INVALID);
    assert_non_null(arena_alloc(&small, 30000)); /* now others have used the memory */
    assert_int_equal(
        format_decode(bed->decoder, NO_BYTES, message, STR(""), &small, NULL, &bed->record).code,
        STATUS_NOMEM);
    arena_deinit(&small);
}

static const char *envelope(struct bed *bed, const char *field, const char *value)
{
    return arena_printf(&bed->arena,
                        "{'schema':{'type':'struct','fields':[{'field':'a',%s}]},"
                        "'payload':{'a':%s}}",
                        field, value)
        .data;
}

#define CONNECT "'name':'org.apache.kafka.connect.data."
#define DEBEZIUM "'name':'io.debezium.time."
#define CENTS "'type':'bytes'," CONNECT "Decimal','parameters':{'scale':'2'}"

static void connect_types(void **state)
{
    static const char *const cases[][4] = {
        {"'type':'int8'", "-1", "-1", "int"},
        {"'type':'float'", "0.1", "0.1", "float"},
        {"'type':'double'", "'NaN'", "'NaN'", "double"},
        {"'type':'int32'," CONNECT "Date'", "1", "'1970-01-02'", "date"},
        {"'type':'int32'," CONNECT "Time'", "1", "'00:00:00.001000'", "time"},
        {"'type':'int64'," CONNECT "Timestamp'", "-1", "'1969-12-31T23:59:59.999000+00:00'",
         "timestamptz"},
        {"'type':'string'," CONNECT "Date'", "'x'", "'x'", "string"},
        {CENTS, "'gAA='", "'-327.68'", "decimal(38, 2)"},
        {CENTS, "'AA=='", "'0.00'", "decimal(38, 2)"},
        {CENTS, "12345678901234567890.45", "'12345678901234567890.45'", "decimal(38, 2)"},
        {CENTS, "7", "'7'", "decimal(38, 2)"},
        {"'type':'bytes'," CONNECT "Decimal','parameters':{'scale':'-2'}", "'Bw=='", "'700'",
         "string"},
        {"'type':'int64','name':'io.debezium.time.NanoTime'", "1999", "'00:00:00.000001999'",
         "time"},
        {"'type':'int32'," CONNECT "Time'", "86400000", "'24:00:00.000000'", "time"},
        {"'type':'int64'," DEBEZIUM "MicroTimestamp'", "9223372036825200000", "'infinity'",
         "timestamp"},
        {"'type':'int64'," DEBEZIUM "Timestamp'", "-9223372036832400000", "'-infinity'",
         "timestamp"},
        {"'type':'int32'," DEBEZIUM "Date'", "-2147472692", "'infinity'", "date"},
        {"'type':'int32'," DEBEZIUM "Date'", "-2147472691", "'-infinity'", "date"},
        {"'type':'map','keys':{'type':'int32'},'values':{'type':'boolean'}", "[[1,true],[2,null]]",
         "{'1':true,'2':null}", "map<int,boolean>"},
        {"'type':'map','keys':{'type':'string'},'values':{" CENTS "}", "{'k':'AQ=='}",
         "{'k':'0.01'}", "map<string,decimal(38, 2)>"},
        {"'type':'array','items':{'type':'int32'," CONNECT "Date'}", "[0]", "['1970-01-01']",
         "list<date>"}};
    struct bed *bed = *state;
    bed_open(bed, "{'format':'json'}");
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        row_is(bed, envelope(bed, cases[i][0], cases[i][1]),
               arena_printf(&bed->arena, "{'a':%s}", cases[i][2]).data);
        assert_string_equal(bed_type(bed), arena_printf(&bed->arena, "{a:%s}", cases[i][3]).data);
    }
    refused(bed, envelope(bed, CENTS, "'?'"), "not base64");
    refused(bed, envelope(bed, "'type':'int32'", "'1'"), "field \"a\": the value is not of");
    refused(bed, envelope(bed, "'type':'int32'", "1,'b':2"), "no such field");
    refused(bed, envelope(bed, "'type':'blob'", "1"), "no type \"blob\"");
}

static void the_times_of_mysql_are_text(void **state)
{
    struct bed *bed = *state;
    bed_open(bed, "{'format':'debezium'}");
    row_is(bed,
           "{'schema':{'type':'struct','fields':[{'field':'after','type':'struct','fields':["
           "{'field':'t','type':'int64'," DEBEZIUM "MicroTime'}]},{'field':'op','type':'string'},"
           "{'field':'source','type':'struct','name':'io.debezium.connector.mysql.Source',"
           "'fields':[]}]},'payload':{'op':'c','after':{'t':-3020398500000}}}",
           "{'t':'-838:59:58.500000'}");
    assert_string_equal(bed_type(bed), "{t:string}");
}

static void only_connects_envelope_is_opened(void **state)
{
    static const char *const own[] = {"{'schema':'v1','payload':{'a':1}}",
                                      "{'schema':{'type':'order'},'payload':{'a':1}}",
                                      "{'schema':null,'payload':{},'id':1}"};
    struct bed *bed = *state;
    bed_open(bed, "{'format':'json'}");
    for (size_t i = 0; i < COUNTOF(own); i++)
        row_is(bed, own[i], own[i]);
    row_is(bed, "{'schema':null,'payload':{'a':1}}", "{'a':1}");
    row_is(bed, "{'schema':{'type':'string','optional':false},'payload':'x'}", "{'value':'x'}");
    bed_expect(bed, NO_BYTES, T("{'schema':null,'payload':null}"), FORMAT_SKIP, NULL);
}

static void csv_lines(void **state)
{
    struct bed *bed = *state;
    bed_open(bed, "{'format':'csv','csv-columns':['a','b','c']}");
    row_is(bed, "1, x ,\r\n", "{'a':'1','b':' x ','c':null}");
    assert_string_equal(bed_type(bed), "{a:string,b:string,c:string}");
    row_is(bed, "\xef\xbb\xbf'','a,''b''\n',''''", "{'a':'','b':'a,\\'b\\'\\n','c':'\\''}");
    row_is(bed, ",,", "{'a':null,'b':null,'c':null}");
    refused(bed, "1,2", "ends after 2 of its 3");
    refused(bed, "1,2,3,", "more values");
    refused(bed, "1,2,'3", "not closed");
    refused(bed, "1,'2'x,3", "after the closing quote");
    refused(bed, "1,2,3\n4,5,6", "line break");
    refused(bed, "1,\xff,3", "\"b\": the text is not UTF-8");
    bed_open(bed, "{'format':'csv','csv-columns':['a','b'],'csv-delimiter':';','key':['b','a']}");
    row_is(bed, "1,5;x", "{'a':'1,5','b':'x'}");
    bed_expect(bed, T("x;y"), NO_BYTES, FORMAT_DELETE, "{'b':'x','a':'y'}");
}

static void raw_bytes(void **state)
{
    struct bed *bed = *state;
    bed_open(bed, "{'format':'bytes'}");
    bed_expect(bed, NO_BYTES, STR("\0\xff"), FORMAT_ROW, "{'value':'AP8='}");
    assert_string_equal(bed_type(bed), "{value:binary}");
    row_is(bed, "", "{'value':''}");
}

static void a_null_value_deletes_by_the_key(void **state)
{
    struct bed *bed = *state;
    bed_open(bed, "{'format':'json','key':['id']}");
    bed_expect(bed, T("{'id':1}"), NO_BYTES, FORMAT_DELETE, "{'id':1}");
    bed_expect(bed, T("007"), NO_BYTES, FORMAT_DELETE, "{'id':'007'}");
    bed_expect(bed, T("'a'"), T("null"), FORMAT_DELETE, "{'id':'a'}");
    bed_expect(bed, T("{'schema':{'type':'int64','optional':false},'payload':5}"), NO_BYTES,
               FORMAT_DELETE, "{'id':5}");
    bed_expect_refusal(bed, NO_BYTES, NO_BYTES, "has no key");
    bed_expect_refusal(bed, STR("\xff"), NO_BYTES, "not UTF-8");
    bed_open(bed, "{'format':'json','key':['a','b']}");
    bed_expect_refusal(bed, T("1"), NO_BYTES, "one value");
}

static void keys_in_binary_forms(void **state)
{
    static const struct {
        enum pipeline_key_format format;
        const char *key;
        size_t size;
        const char *row, *type;
    } cases[] = {{PIPELINE_KEY_SHORT, "\xff\xfe", 2, "{'id':-2}", "{id:int}"},
                 {PIPELINE_KEY_INT, "1234", 4, "{'id':825373492}", "{id:int}"},
                 {PIPELINE_KEY_LONG, "\0\0\0\1\0\0\0\7", 8, "{'id':4294967303}", "{id:long}"},
                 {PIPELINE_KEY_FLOAT, "\xbf\xc0\0\0", 4, "{'id':-1.5}", "{id:float}"},
                 {PIPELINE_KEY_DOUBLE, "\x3f\xf8\0\0\0\0\0\0", 8, "{'id':1.5}", "{id:double}"},
                 {PIPELINE_KEY_STRING, "\"a\"", 3, "{'id':'\\'a\\''}", "{id:string}"},
                 {PIPELINE_KEY_BYTES, "\0\xff", 2, "{'id':'AP8='}", "{id:binary}"},
                 {PIPELINE_KEY_UUID, "0123456789abcdef", 16,
                  "{'id':'30313233-3435-3637-3839-616263646566'}", "{id:uuid}"}};
    struct bed *bed = *state;
    bed_open(bed, "{'format':'json','key':['id']}");
    bed_expect_refusal(bed, STR("\0\0\0\7"), NO_BYTES, "\"key-format\"");
    bed_expect_refusal(bed, STR("\0\0\0\0\0\0\0\7"), NO_BYTES, "\"key-format\"");
    bed_expect(bed, T("1234"), NO_BYTES, FORMAT_DELETE, "{'id':'1234'}");
    bed_expect(bed, STR("\0\0\0\7"), T("{'id':7}"), FORMAT_ROW, "{'id':7}");
    bed_expect_refusal(bed, T("1234"), NO_BYTES, "set \"key-format\" to int");
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        bed->definition.key_format = cases[i].format;
        bed_expect(bed, (struct str){cases[i].key, cases[i].size}, NO_BYTES, FORMAT_DELETE,
                   cases[i].row);
        assert_string_equal(bed_type(bed), cases[i].type);
    }
    bed->definition.key_format = PIPELINE_KEY_LONG;
    bed_expect_refusal(bed, T("7"), NO_BYTES, "has 1 bytes");
}

static void change_events(void **state)
{
    struct bed *bed = *state;
    struct str key = T("{'id':1}");
    bed_open(bed, "{'format':'debezium'}");
    bed_expect(bed, key, T("{'op':'r','after':{'id':1,'n':2}}"), FORMAT_ROW, "{'id':1,'n':2}");
    bed_expect_json(bed, bed->record.key, bed_json(bed, T("['id']")));
    bed_expect(bed, key, T("{'op':'d','before':null}"), FORMAT_DELETE, "{'id':1}");
    bed_expect(bed, key, NO_BYTES, FORMAT_SKIP, NULL);
    row_is(bed, "{'op':'c','after':{'n':2}}", "{'n':2}");
    assert_null(bed->record.key);
    refused(bed, "{'op':'u','after':{'n':2}}", "has no key");
    bed_expect(bed, (struct str){NULL, 0}, bed_text(bed, "{'op':'t'}"), FORMAT_TRUNCATE, NULL);
    refused(bed, "{'op':'m'}", "no row");
    refused(bed, "{'op':'c','after':'{}'}", "not a row");
    refused(bed, "{'id':1}", "not a change event");
    bed_expect_refusal(bed, T("Struct{id=1}"), T("{'op':'c','after':{}}"), "name the columns");
    bed_expect_refusal(bed, key, STR("\0\0\0\0\1\2"), "no \"registry\"");

    bed_open(bed, "{'format':'debezium','key':['n']}");
    bed_expect(bed, T("Struct{id=1}"), T("{'op':'d','before':{'n':2}}"), FORMAT_DELETE, "{'n':2}");
    bed_expect(bed, key, NO_BYTES, FORMAT_SKIP, NULL);
    refused(bed, "{'op':'u','before':{'n':1},'after':{'n':2}}", "the old row would stay");
}

static void an_unavailable_value_is_filled_or_marked(void **state)
{
    static const char *const forms[] = {
        "'__debezium_unavailable_value'", "'X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=='",
        "['__debezium_unavailable_value']",
        ("[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,"
         "97,108,117,101]")};
    struct bed *bed = *state;
    bed_open(bed, "{'format':'debezium','key':['id']}");
    for (size_t i = 0; i < COUNTOF(forms); i++) {
        const char *const befores[] = {"null", forms[i], "'old'"};
        for (size_t b = 0; b < COUNTOF(befores); b++) {
            struct str event = arena_printf(
                &bed->arena, "{'op':'u','before':{'id':1,'a':%s},'after':{'id':1,'a':%s}}",
                befores[b], forms[i]);
            struct str row =
                arena_printf(&bed->arena, "{'id':1,'a':%s}", b < 2 ? forms[i] : "'old'");
            row_is(bed, event.data, row.data);
            assert_int_equal(debezium_has_placeholder(&bed->definition, bed->record.row), b < 2);
        }
    }
}

static void a_connectors_own_placeholder(void **state)
{
    static const struct {
        const char *value;
        bool stands_for_it;
    } cases[] = {{"'n/a!'", true},
                 {"'bi9hIQ=='", true},
                 {"'6e2f6121'", true},
                 {"'0807b9c4-dbbc-3bb7-9a0c-6f165f55968b'", true},
                 {"[110,47,97,33]", true},
                 {"'b68a35a7-17ad-35b3-af2a-ae46edb4545a'", true}, /* the default, as a UUID */
                 {"[1,2,3,4]", false},
                 {"'n/a'", false}};
    struct bed *bed = *state;
    bed_open(bed, "{'key':['id']}");
    bed->definition.placeholder = STR("n/a!");
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        struct str row = arena_printf(&bed->arena, "{'id':1,'a':%s}", cases[i].value);
        row_is(bed, row.data, row.data);
        assert_int_equal(debezium_has_placeholder(&bed->definition, bed->record.row),
                         cases[i].stands_for_it);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {BED_TEST(json_objects),
                                       BED_TEST(a_connectors_own_placeholder),
                                       BED_TEST(a_message_that_never_fits_is_refused),
                                       BED_TEST(json_as_people_send_it),
                                       BED_TEST(connect_types),
                                       BED_TEST(the_times_of_mysql_are_text),
                                       BED_TEST(keys_in_binary_forms),
                                       BED_TEST(only_connects_envelope_is_opened),
                                       BED_TEST(csv_lines),
                                       BED_TEST(raw_bytes),
                                       BED_TEST(a_null_value_deletes_by_the_key),
                                       BED_TEST(change_events),
                                       BED_TEST(an_unavailable_value_is_filled_or_marked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
