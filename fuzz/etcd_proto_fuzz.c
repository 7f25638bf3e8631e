/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_proto_fuzz.c - any bytes as a message of etcd's API (the first byte chooses the method,
 * request or response, and protobuf or JSON): refused or read inside their bounds, and what was
 * read is stable: it encodes to bytes that decode to what encodes to the same bytes. Requests are
 * also checked by the rules that come before any state.
 */
#include "server/api/etcd/etcd_method.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct str encoded(struct arena *arena, const struct wire_message *message, const void *from)
{
    size_t size = wire_size(message, from);
    char *bytes = arena_alloc(arena, size + 1);
    ASSERT(bytes != NULL);
    wire_encode(message, from, bytes + size);
    return (struct str){bytes, size};
}

static void check_request(struct arena *arena, struct keyspace_request *request)
{
    struct keyspace_context context = {.arena = arena};
    status result = keyspace_check(&context, request);
    ASSERT(is_ok(result) == (context.error == KEYSPACE_ERROR_NONE) || result.code == STATUS_NOMEM);
}

static status decoded(struct arena *arena, const struct wire_message *message, struct str bytes,
                      bool is_json, void *out)
{
    struct str text;
    if (!is_json)
        return wire_decode(message, bytes, arena, NULL, out);
    (void)wire_json_take(&bytes, &text);
    return wire_json_decode(message, text, arena, NULL, out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct etcd_method *method = size == 0 ? NULL : etcd_method_at(data[0] & 63);
    if (method == NULL)
        return 0;
    bool is_request = (data[0] & 64) == 0;
    const struct wire_message *message = is_request ? method->request : method->response;
    struct str bytes = {(const char *)data + 1, size - 1};
    struct arena arena;
    struct buf json;
    arena_init(&arena, allocator_heap(), 1 << 28);
    buf_init(&json, &arena, 1 << 26);
    void *first = arena_alloc(&arena, message->size);
    void *second = arena_alloc(&arena, message->size);
    struct keyspace_request *request = ARENA_NEW(&arena, struct keyspace_request);
    ASSERT(first != NULL && second != NULL && request != NULL);
    if (is_ok(decoded(&arena, message, bytes, data[0] >= 128, first))) {
        struct str once = encoded(&arena, message, first);
        ASSERT(is_ok(wire_decode(message, once, &arena, NULL, second)));
        ASSERT(str_eq(once, encoded(&arena, message, second)));
        /* JSON refuses strings that are not UTF-8, and very deep transactions. */
        wire_json_encode(message, first, &json);
        if (is_ok(decoded(&arena, message, buf_view(&json), true, second)))
            ASSERT(str_eq(once, encoded(&arena, message, second)));
        request->kind = (int32_t)method->kind;
        if (is_request && request->kind != KEYSPACE_NOTHING && message->field_count > 0) {
            memcpy(&request->range, first, message->size);
            check_request(&arena, request);
        }
    }
    arena_deinit(&arena);
    return 0;
}
