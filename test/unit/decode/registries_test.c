/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registries_test.c - the framings and the paths of the registries, and the types of a JSON Schema.
 */
#include "bed.h"

#define T(text) bed_text(bed, (text))
#define ID "0123456789abcdef"
#define ID_TEXT "30313233-3435-3637-3839-616263646566"

static void row_is(struct bed *bed, struct str message, const char *row)
{
    bed_expect(bed, NO_BYTES, message, FORMAT_ROW, row);
}

static void refused(struct bed *bed, struct str message, const char *words)
{
    bed_expect_refusal(bed, NO_BYTES, message, words);
}

static void open_with(struct bed *bed, enum pipeline_registry_api api, const char *answers)
{
    bed->answers = bed_json(bed, T(answers));
    bed_open(bed, "{'format':'avro','key':['value']}");
    bed->definition.registry_api = api;
}

static void confluents_ids_in_headers(void **state)
{
    struct bed *bed = *state;
    open_with(bed, PIPELINE_CONFLUENT,
              "{'/schemas/guids/" ID_TEXT "':{'schema':'\\'int\\''},"
              "'/schemas/ids/1':{'schema':'\\'bytes\\''},'/schemas/ids/2':{'schemaType':'PROTOBUF',"
              "'schema':'message A {} message B { optional int32 b = 1; }'}}");
    row_is(bed, STR("\1" ID "\x0e"), "{'value':7}");
    row_is(bed, STR("\0\0\0\0\1\4ab"), "{'value':'BGFi'}"); /* 4 is no length */
    refused(bed, STR("\3\0" ID), "set \"registry-api\" to glue");
    refused(bed, STR("\0\0\0\0\0\0\0\0\1"), "set \"registry-api\" to apicurio");
    bed->headers = T("[{'key':'__value_schema_id','value':'old'},"
                     "{'key':'__value_schema_id','value-base64':'AAAAAAICAg=='},"
                     "{'key':'__key_schema_id','value':'\\u0001" ID "'}]");
    row_is(bed, STR("\x08\5"), "{'b':5}");
    bed_expect(bed, STR("\x0e"), NO_BYTES, FORMAT_DELETE, "{'value':7}");
    bed->headers = T("[{'key':'__value_schema_id','value':'x'}]");
    refused(bed, STR("\x0e"), "is not the id of a schema");
}

static void a_context_has_its_own_ids_and_subjects(void **state)
{
    struct bed *bed = *state;
    open_with(bed, PIPELINE_CONFLUENT,
              "{'/schemas/ids/1':{'schema':'\\'int\\''},'/schemas/ids/1?subject=%3A.eu%3A':"
              "{'schema':'\\'E\\'','references':[{'name':'E','subject':'e','version':1}]},"
              "'/subjects/%3A.eu%3Ae/versions/1?deleted=true':"
              "{'schema':'{\\'type\\':\\'enum\\',\\'name\\':\\'E\\',\\'symbols\\':[\\'A\\']}'}}");
    bed->definition.registry_context = STR(".eu");
    row_is(bed, STR("\0\0\0\0\1\0"), "{'value':'A'}");
}

static void apicurios_ids(void **state)
{
    struct bed *bed = *state;
    open_with(
        bed, PIPELINE_APICURIO,
        "{'/ids/globalIds/1':'\\'bytes\\'','/ids/globalIds/1/references':[],"
        "'/ids/contentIds/1':'message A {} message B { optional C c = 1; }',"
        "'/ids/contentIds/1/references':[{'artifactId':'c.proto','version':'1','name':'c.proto'}],"
        "'/groups/default/artifacts/c.proto/versions/1/content':'enum C { X = 1; }',"
        "'/groups/default/artifacts/c.proto/versions/1/references':[]}");
    bed->definition.registry = STR("http://r/apis/registry/v3");
    row_is(bed, STR("\0\0\0\0\1\3\x0a\1B\x08\1"), "{'c':'X'}");
    refused(bed, STR("\0\0\0\0\1\3\x0a\1Z"), "name no message");
    bed->definition.registry = STR("http://r/apis/registry/v2");
    row_is(bed, STR("\0\0\0\0\0\0\0\0\1\4ab"), "{'value':'YWI='}");
    bed->headers = T("[{'key':'apicurio.value.contentId','value-base64':'AAAAAAAAAAE='},"
                     "{'key':'apicurio.value.msgType','value':'x.Outer$B'}]");
    row_is(bed, STR("\x08\1"), "{'c':'X'}");
    bed->headers = T("[{'key':'apicurio.value.encoding','value':'JSON'}]");
    refused(bed, STR("{}"), "JSON encoding");
}

static void glues_ids(void **state)
{
    struct bed *bed = *state;
    open_with(bed, PIPELINE_GLUE,
              "{'" ID_TEXT "':{'DataFormat':'AVRO','SchemaDefinition':'\\'int\\''}}");
    row_is(bed, STR("\3\0" ID "\x0e"), "{'value':7}");
    row_is(bed, STR("\3\5" ID "\x78\x9c\xe3\x03\x00\x00\x0f\x00\x0f"), "{'value':7}");
    refused(bed, STR("\3\5" ID "\x78"), "damaged");
    refused(bed, STR("\0\0\0\0\1\x0e"), "the byte 3");
    /* Sorted: A, A.ByIdEntry, A.C, B. */
    open_with(bed, PIPELINE_GLUE,
              "{'" ID_TEXT "':{'DataFormat':'PROTOBUF','SchemaDefinition':"
              "'message B { optional int32 b = 1; }"
              " message A { map<int32, B> by_id = 1; message C { optional int32 c = 1; } }'}}");
    row_is(bed, STR("\3\0" ID "\2\x08\1"), "{'c':1}");
    row_is(bed, STR("\3\0" ID "\3\x08\1"), "{'b':1}");
    refused(bed, STR("\3\0" ID "\4"), "name no message");
}

static void a_json_schema_gives_the_types(void **state)
{
    static const char *const cases[][2] = {
        {"{'type':'number'}", ",a:double"},
        {"{'type':['null','integer']}", ",a:long"},
        {"{'type':['number','integer']}", ",a:double"},
        {"{'oneOf':[{'type':'boolean'},{'type':'integer'}]}", ",a:string"},
        {"{'anyOf':[{'type':'null'},{'$ref':'#/$defs/day'}]}", ",a:date"},
        {"{'type':'string','format':'date-time'}", ",a:timestamptz"},
        {"{'type':'string','contentEncoding':'base64'}", ",a:binary"},
        {"{'type':'number','title':'org.apache.kafka.connect.data.Decimal',"
         "'connect.parameters':{'scale':'2'}}",
         ",a:decimal(38, 2)"},
        {"{'enum':['x']}", ",a:string"},
        {"{'type':'array','items':{'$ref':'#'}}", ",a:list<string>"},
        {"{'type':'object','additionalProperties':{'type':'number'}}", ",a:map<string,double>"},
        {"{'allOf':[{'properties':{'b':{'type':'boolean'}}},{'properties':{'c':{'enum':['x']}}}]}",
         ",a:{b:boolean,c:string}"},
        {"{'type':'object'}", ""},
        {"{'$ref':'elsewhere.json'}", ""}};
    struct bed *bed = *state;
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        bed_open_schema(bed, "json",
                        arena_printf(&bed->arena,
                                     "{'$defs':{'day':{'type':'string','format':'date'}},"
                                     "'properties':{'id':{'type':'string'},'a':%s}}",
                                     cases[i][0])
                            .data);
        row_is(bed, STR("\0\0\0\0\1{\"a\":10}"), "{'a':10}");
        assert_string_equal(bed_type(bed),
                            arena_printf(&bed->arena, "{id:string%s}", cases[i][1]).data);
    }
    bed_open_schema(bed, "json", "{");
    row_is(bed, STR("\0\0\0\0\1{}"), "{}");
    bed->any_answer = NO_BYTES;
    row_is(bed, STR("\0\0\0\0\2{}"), "{}");
    assert_null(bed->record.type);
    bed->failure = STATUS_UNAVAILABLE;
    assert_int_equal(bed_decode(bed, NO_BYTES, STR("\0\0\0\0\2{}")).code, STATUS_UNAVAILABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BED_TEST(confluents_ids_in_headers), BED_TEST(a_context_has_its_own_ids_and_subjects),
        BED_TEST(apicurios_ids), BED_TEST(glues_ids), BED_TEST(a_json_schema_gives_the_types)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
