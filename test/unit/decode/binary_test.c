/* SPDX-License-Identifier: Apache-2.0 */
/*
 * binary_test.c - Avro and Protobuf that serializers do not usually write, limits, and a registry
 * that fails.
 */
#include "bed.h"
#include "worker/decode/schemas.h"

#define AVRO(bytes) STR("\0\0\0\0\1" bytes)
#define PROTO(bytes) STR("\0\0\0\0\1\0" bytes)

static void row_is(struct bed *bed, struct str message, const char *row)
{
    bed_expect(bed, NO_BYTES, message, FORMAT_ROW, row);
}

static void refused(struct bed *bed, struct str message, const char *words)
{
    bed_expect_refusal(bed, NO_BYTES, message, words);
}

static struct str repeated(struct bed *bed, struct str head, struct str part, size_t count)
{
    struct buf out;
    buf_init(&out, &bed->arena, SIZE_MAX);
    buf_str(&out, head);
    while (count-- > 0)
        buf_str(&out, part);
    return arena_copy(&bed->arena, buf_view(&out));
}

static void avro_blocks_and_bad_values(void **state)
{
    struct bed *bed = *state;
    bed_open_schema(bed, "avro", "{'type':'array','items':'int'}");
    row_is(bed, AVRO("\3\4\2\4\2\6\0"), "{'value':[1,2,3]}"); /* the first block has its size */
    refused(bed, AVRO("\0\0"), "1 bytes more");
    refused(bed, AVRO("\2\x80\x80\x80\x80\x10\0"), "more than 32 bits");
    refused(bed, STR("{\"a\":1}"), "does not begin with a zero byte");
    bed_open_schema(bed, "avro", "['null','boolean','string']");
    row_is(bed, AVRO("\2\1"), "{'boolean':true}");
    bed_expect(bed, NO_BYTES, AVRO("\0"), FORMAT_SKIP, NULL);
    refused(bed, AVRO("\6"), "no such branch");
    refused(bed, AVRO("\2\2"), "not of its schema");
    refused(bed, AVRO("\4\1"), "ends too early");
    refused(bed, AVRO("\4\2\xff"), "not UTF-8");
    bed_open_schema(bed, "avro", "{'type':'long','logicalType':'timestamp-millis'}");
    refused(bed, AVRO("\xfe\xff\xff\xff\xff\xff\xff\xff\xff\1"), "out of range");
    bed_open_schema(bed, "avro",
                    "[{'type':'fixed','name':'a.X','size':0},"
                    " {'type':'enum','name':'b.X','symbols':['S']}]");
    row_is(bed, AVRO("\2\0"), "{'b_X':'S'}");
    refused(bed, AVRO("\2\2"), "no such symbol");
}

static void avro_cannot_expand_without_limit(void **state)
{
    struct bed *bed = *state;
    struct buf schema;
    bed_open_schema(bed, "avro", "{'type':'array','items':'null'}");
    refused(bed, AVRO("\x80\xa8\xd6\xb9\x07\0"), "more than 1048576 values"); /* a billion */
    bed_open_schema(bed, "avro",
                    arena_printf(&bed->arena,
                                 "{'type':'array','items':{'type':'record','name':'R','fields':"
                                 "[{'name':'a%0999d','type':'null'}]}}",
                                 0)
                        .data);
    refused(bed, AVRO("\x80\xa8\xd6\xb9\x07\0"), "more than 67108864 bytes");
    bed_open_schema(bed, "avro", "{'type':'record','name':'R','fields':[{'name':'a','type':'R'}]}");
    refused(bed, AVRO(""), "deeper than 100");
    bed_open_schema(bed, "avro", "{'type':'bytes','logicalType':'decimal','precision':9}");
    refused(bed, repeated(bed, AVRO("\x82\x10"), STR("\1"), 1025), "too large");

    /* Each record has the one before it twice. */
    buf_init(&schema, &bed->arena, SIZE_MAX);
    buf_str(&schema, STR("[{'type':'fixed','name':'R0','size':0}"));
    for (int i = 0; i < 25; i++)
        buf_printf(&schema,
                   ",{'type':'record','name':'R%d','fields':[{'name':'a','type':'R%d'},"
                   "{'name':'b','type':'R%d'}]}",
                   i + 1, i, i);
    buf_append(&schema, "]", 2);
    bed_open_schema(bed, "avro", schema.data);
    refused(bed, AVRO("\0"), "more than 10000 fields");
}

static void bad_schemas_are_asked_for_once(void **state)
{
    static const char *const cases[][3] = {
        {"avro", "{", "malformed JSON"},
        {"avro", "'Missing'", "references define Missing"},
        {"avro", "[]", "branches"},
        {"avro", "['null','null']", "null twice"},
        {"avro", "[['int']]", "union as a branch"},
        {"protobuf", "message M { Missing a = 1; }", "references define Missing"},
        {"protobuf", "message M {\n int32 a = 1 }", "line 2 of a .proto file has } in place of ;"},
        {"protobuf", "message M { int32 a = 0; }", "number of a field"},
        {"protobuf", "message M { map<M, M> a = 1; }", "type of a key"},
        {"protobuf", "message M { /* }", "the end"},
        {"protobuf", "edition = '2023';", "editions"}};
    struct bed *bed = *state;
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        bed_open_schema(bed, cases[i][0], cases[i][1]);
        refused(bed, PROTO(""), cases[i][2]);
        refused(bed, PROTO(""), "cannot use the schema with id 1");
        assert_int_equal(bed->asked, i + 1);
    }
    bed_open_schema(bed, "protobuf", repeated(bed, STR(""), STR("message M {"), 10000).data);
    refused(bed, PROTO(""), "nested deeper");
}

static void protobuf_in_any_order(void **state)
{
    struct bed *bed = *state;
    bed_open_schema(bed, "protobuf",
                    "syntax = 'proto3'; message M { int32 a = 1; repeated int32 r = 2; P p = 3;"
                    " map<string, int32> m = 4; oneof o { P x = 5; int32 y = 6; } }"
                    "message P { int32 i = 1; int32 j = 2; } message Unused { Missing m = 1; }");
    row_is(bed,
           PROTO("\x10\1\x08\1\x12\2\2\3\x08\2\x10\4"           /* a twice; r loose and packed */
                 "\x1a\2\x08\1\x1a\2\x10\2"                     /* p in two pieces */
                 "\x22\5\x0a\1k\x10\1\x22\0\x22\5\x10\2\x0a\1k" /* the key k twice */
                 "\x2a\2\x08\1\x30\1\x2a\2\x10\2"               /* x, y, and x again */
                 "\x38\1\x42\1z\x4d\0\0\0\0\x53\x08\x09\x54"),  /* unknown fields and a group */
           "{'a':2,'r':[1,2,3,4],'p':{'i':1,'j':2},'m':{'':0,'k':2},'x':{'i':0,'j':2},'y':null}");
    refused(bed, PROTO("\x0a\0"), "field \"a\": the value is not of");
    refused(bed, PROTO("\x12\1\x80"), "cut short");
    refused(bed, PROTO("\x1a\5"), "ends too early");
    refused(bed, PROTO("\0\0"), "not Protobuf");
    refused(bed, repeated(bed, PROTO(""), STR("\x53"), 100000), "not Protobuf");
    refused(bed, repeated(bed, PROTO("\x12\x80\x80\x41"), STR("\1"), 65 << 14), "1048576 values");
    refused(bed, AVRO("\2\6"), "name no message");
    refused(bed, AVRO(""), "name no message");
}

static void protobuf_types_of_kafka_connect(void **state)
{
    struct bed *bed = *state;
    bed_open_schema(bed, "protobuf",
                    "syntax = 'proto3'; import 'confluent/meta.proto'; message M {"
                    " confluent.type.Decimal n = 1 [(confluent.field_meta) = { params: ["
                    "   { value: '2', key: 'scale' } ] }];"
                    " google.type.Date d = 2; google.type.TimeOfDay t = 3;"
                    " google.protobuf.Timestamp z = 4; }");
    row_is(bed, PROTO("\x0a\5\x0a\1\x7b\x18\2\x12\7\x08\xea\x0f\x10\3\x18\1\x1a\4\x08\1\x18\2"),
           "{'n':'1.23','d':'2026-03-01','t':'01:00:02.000000','z':null}");
    assert_string_equal(bed_type(bed), "{n:string,d:date,t:time,z:timestamptz}");
    row_is(bed, PROTO("\x12\4\x10\3\x18\1"), "{'n':null,'d':'--03-01','t':null,'z':null}");
    row_is(bed, PROTO("\x12\0\x1a\2\x08\x18"),
           "{'n':null,'d':null,'t':'24:00:00.000000','z':null}");
    refused(bed, PROTO("\x1a\2\x10\x3d"), "out of range"); /* 61 minutes */
    refused(bed, PROTO("\x22\x0a\x08\xff\xff\xff\xff\xff\xff\xff\xff\x7f"), "out of range");
}

static void a_registry_that_is_down_rejects_nothing(void **state)
{
    struct bed *bed = *state;
    bed_open_schema(bed, "avro", "'int'");
    struct str answer = bed->any_answer;
    bed->failure = STATUS_UNAVAILABLE;
    assert_int_equal(bed_decode(bed, NO_BYTES, AVRO("\2")).code, STATUS_UNAVAILABLE);
    bed->failure = STATUS_OK;
    bed->any_answer = STR("<html>Please log in</html>");
    assert_int_equal(bed_decode(bed, NO_BYTES, AVRO("\2")).code, STATUS_UNAVAILABLE);
    bed->any_answer = NO_BYTES;
    refused(bed, AVRO("\2"), "lacks /schemas/ids/1");
    bed->any_answer = answer;
    row_is(bed, AVRO("\2"), "{'value':1}");
    bed->failure = STATUS_UNAVAILABLE;
    row_is(bed, AVRO("\4"), "{'value':2}");
    refused(bed, STR("\0\xff\0\0\0"), "not the id of a schema");

    bed_open(bed, "{'format':'debezium'}"); /* only the key needs the registry */
    assert_int_equal(bed_decode(bed, AVRO("\2"), bed_text(bed, "{'op':'c','after':{}}")).code,
                     STATUS_UNAVAILABLE);
}

static void references_in_a_circle_end(void **state)
{
    struct bed *bed = *state;
    bed->any_answer = bed_text(bed, "{'schema':'\\'int\\'','references':"
                                    "[{'name':'a','subject':'a','version':1}]}");
    bed_open(bed, "{'format':'avro'}");
    row_is(bed, AVRO("\2"), "{'value':1}");
    assert_int_equal(bed->asked, 2);
}

static void old_schemas_are_dropped_but_types_stay(void **state)
{
    struct bed *bed = *state;
    bed_open_schema(bed, "avro", "'int'");
    row_is(bed, AVRO("\2"), "{'value':1}");
    const struct json *type = bed->record.type;
    for (unsigned id = 2; id <= SCHEMAS_MAX + 1; id++) {
        const char message[] = {0, 0, 0, (char)(id >> 8), (char)id, 2};
        row_is(bed, (struct str){message, sizeof(message)}, "{'value':1}");
        assert_ptr_equal(bed->record.type, type);
        row_is(bed, AVRO("\2"), "{'value':1}");
    }
    assert_int_equal(bed->asked, SCHEMAS_MAX + 1);
    row_is(bed, STR("\0\0\0\0\2\2"), "{'value':1}");
    assert_int_equal(bed->asked, SCHEMAS_MAX + 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {BED_TEST(avro_blocks_and_bad_values),
                                       BED_TEST(avro_cannot_expand_without_limit),
                                       BED_TEST(bad_schemas_are_asked_for_once),
                                       BED_TEST(protobuf_in_any_order),
                                       BED_TEST(protobuf_types_of_kafka_connect),
                                       BED_TEST(a_registry_that_is_down_rejects_nothing),
                                       BED_TEST(references_in_a_circle_end),
                                       BED_TEST(old_schemas_are_dropped_but_types_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
