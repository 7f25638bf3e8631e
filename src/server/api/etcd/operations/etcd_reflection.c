/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_reflection.c - gRPC's server reflection, v1 and v1alpha
 * (https://github.com/grpc/grpc/blob/master/doc/server-reflection.md). The two have the same
 * messages.
 */
#include "server/api/etcd/etcd_stream.h"
#include "server/api/etcd/operations/etcd_schema.h"

enum { BY_FILE = 1, BY_SYMBOL, BY_EXTENSION, LIST_EXTENSIONS, LIST_SERVICES }; /* requests */
enum { FILES = 1, EXTENSIONS, SERVICES, FAILURE };                             /* responses */
enum { REQUESTS_PER_TURN = 8 };

struct extension {
    struct str containing_type;
    int32_t number;
};
struct reflection_request {
    struct str host;
    int32_t kind;
    union {
        struct str name;
        struct extension extension;
    };
};
struct named {
    struct str name;
};
struct failure {
    int32_t code;
    struct str text;
};
struct reflection_response {
    struct str host;
    struct reflection_request request;
    int32_t kind;
    union {
        struct list {
            struct etcd_texts all; /* a struct named is a struct str */
        } list;
        struct named extensions;
        struct failure failure;
    };
};

#define NAME(name) "grpc.reflection.v1." name
#define WIRE_TYPE struct extension
static const struct wire_message extension =
    WIRE_TABLE(NAME("ExtensionRequest"), WIRE_FIELD(1, STRING, containing_type, "containing_type"),
               WIRE_FIELD(2, INT32, number, "extension_number"));
#undef WIRE_TYPE

#define WIRE_TYPE struct reflection_request
static const struct wire_message request_message = WIRE_TABLE(
    NAME("ServerReflectionRequest"), WIRE_FIELD(1, STRING, host, "host"),
    WIRE_CASE(3, STRING, name, "file_by_filename", NULL, kind, BY_FILE),
    WIRE_CASE(4, STRING, name, "file_containing_symbol", NULL, kind, BY_SYMBOL),
    WIRE_CASE(5, MESSAGE, extension, "file_containing_extension", &extension, kind, BY_EXTENSION),
    WIRE_CASE(6, STRING, name, "all_extension_numbers_of_type", NULL, kind, LIST_EXTENSIONS),
    WIRE_CASE(7, STRING, name, "list_services", NULL, kind, LIST_SERVICES));
#undef WIRE_TYPE

#define WIRE_TYPE struct named
static const struct wire_message service =
    WIRE_TABLE(NAME("ServiceResponse"), WIRE_FIELD(1, STRING, name, "name"));
static const struct wire_message extensions =
    WIRE_TABLE(NAME("ExtensionNumberResponse"), WIRE_FIELD(1, STRING, name, "base_type_name"));
#undef WIRE_TYPE

#define WIRE_TYPE struct list
static const struct wire_message files =
    WIRE_TABLE(NAME("FileDescriptorResponse"), WIRE_FIELD(1, BLOBS, all, "file_descriptor_proto"));
static const struct wire_message services =
    WIRE_TABLE(NAME("ListServiceResponse"), WIRE_SUB(1, REPEATED, all, "service", service));
#undef WIRE_TYPE

#define WIRE_TYPE struct failure
static const struct wire_message failure =
    WIRE_TABLE(NAME("ErrorResponse"), WIRE_FIELD(1, INT32, code, "error_code"),
               WIRE_FIELD(2, STRING, text, "error_message"));
#undef WIRE_TYPE

#define WIRE_TYPE struct reflection_response
static const struct wire_message response_message =
    WIRE_TABLE(NAME("ServerReflectionResponse"), WIRE_FIELD(1, STRING, host, "valid_host"),
               WIRE_SUB(2, MESSAGE, request, "original_request", request_message),
               WIRE_CASE(4, MESSAGE, list, "file_descriptor_response", &files, kind, FILES),
               WIRE_CASE(5, MESSAGE, extensions, "all_extension_numbers_response", &extensions,
                         kind, EXTENSIONS),
               WIRE_CASE(6, MESSAGE, list, "list_services_response", &services, kind, SERVICES),
               WIRE_CASE(7, MESSAGE, failure, "error_response", &failure, kind, FAILURE));
#undef WIRE_TYPE

static status answer(const struct etcd_schema *schema, struct reflection_response *out)
{
    const struct reflection_request *request = &out->request;
    struct str package = {NULL, 0};
    if (request->kind == LIST_SERVICES) {
        out->kind = SERVICES;
        out->list.all = etcd_schema_services(schema);
        return OK;
    }
    if (request->kind == BY_FILE)
        package = etcd_schema_find_file(schema, request->name);
    else if (request->kind == BY_SYMBOL || request->kind == LIST_EXTENSIONS)
        package = etcd_schema_find_symbol(schema, request->name);
    if (package.data == NULL) {
        out->kind = FAILURE;
        out->failure = (struct failure){GRPC_NOT_FOUND, STR("not found")};
    } else if (request->kind == LIST_EXTENSIONS) {
        out->kind = EXTENSIONS;
        out->extensions.name = request->name;
    } else {
        out->kind = FILES;
        TRY(etcd_schema_files(schema, package, &out->list.all));
    }
    return OK;
}

static status reflect(struct etcd_stream *stream, const struct reflection_request *request)
{
    struct reflection_response response = {.host = request->host, .request = *request};
    struct access_context access;
    struct etcd_schema *schema = NULL;
    bool *was_admitted = stream->state;
    if (!*was_admitted) {
        status checked = checking_locally(stream->etcd->checking, stream->exchange,
                                          stream->method->rule, &stream->diag, &access);
        checking_report_read(stream->etcd->checking, &access, checked);
        TRY(checked);
    }
    *was_admitted = true;
    TRY(etcd_schema_open(stream->arena, &schema));
    TRY(answer(schema, &response));
    etcd_stream_send(stream, &response);
    return OK;
}

static void turn(struct etcd_stream *stream)
{
    struct reflection_request request;
    for (int i = 0; i < REQUESTS_PER_TURN; i++) {
        if (!etcd_stream_has_room(stream))
            return;
        if (!etcd_stream_receive(stream, &request)) {
            if (stream->input_ended)
                etcd_stream_finish(stream, GRPC_OK, STR(""));
            return;
        }
        status result = reflect(stream, &request);
        if (!is_ok(result))
            etcd_stream_fail(stream, result);
    }
    etcd_stream_wake(stream);
}

static const struct etcd_stream_type type = {.size = sizeof(bool), .turn = turn};

#define REFLECTION(version)                                                                        \
    {ETCD_PATH("/grpc.reflection." version ".ServerReflection/ServerReflectionInfo"),              \
     {NULL},                                                                                       \
     RULE_INFO,                                                                                    \
     &request_message,                                                                             \
     &response_message,                                                                            \
     .stream = &type,                                                                              \
     .streams_requests = true,                                                                     \
     .streams_responses = true}
static const struct etcd_method methods[] = {REFLECTION("v1"), REFLECTION("v1alpha")};
const struct etcd_service etcd_reflection_service = {methods, COUNTOF(methods)};
