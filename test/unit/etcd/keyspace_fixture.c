/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_fixture.c - see keyspace_fixture.h.
 */
#include "keyspace_fixture.h"

void fixture_open(struct keyspace_fixture *fixture)
{
    *fixture = (struct keyspace_fixture){.time = {.epoch = 1}};
    prng_init(&fixture->prng, 1);
    arena_init(&fixture->arena, allocator_heap(), UINT64_C(1) << 30);
    ASSERT(is_ok(mem_store_open(allocator_heap(), &fixture->diag, &fixture->store)));
}

void fixture_close(struct keyspace_fixture *fixture)
{
    kv_store_close(fixture->store);
    arena_deinit(&fixture->arena);
}

uint64_t fixture_rows(const struct keyspace_fixture *fixture)
{
    return kv_store_meta(fixture->store).row_count;
}

static void apply(struct keyspace_fixture *fixture, const struct kv_batch *batch)
{
    struct buf payload;
    if (kv_batch_is_empty(batch))
        return;
    buf_init(&payload, &fixture->arena, 1 << 28);
    kv_payload_encode(batch, (hlc_stamp){++fixture->index}, NULL, &payload);
    ASSERT(is_ok(buf_finish(&payload, "payload", &fixture->diag)));
    struct kv_entry entry = {fixture->index, 1, buf_view(&payload)};
    ASSERT(is_ok(kv_store_apply(fixture->store, &entry, 1, &fixture->diag)));
}

void fixture_begin(struct keyspace_fixture *fixture, bool writes, struct keyspace_visit *out)
{
    ASSERT(is_ok(kv_store_snapshot(fixture->store, &fixture->diag, &out->snapshot)));
    struct kv_reader *view = &out->snapshot->reader;
    out->context = (struct keyspace_context){
        .view = view, .arena = &fixture->arena, .time = fixture->time, .prng = &fixture->prng};
    if (writes)
        ASSERT(is_ok(kv_batch_create(&fixture->arena, view, NULL, &out->context.batch)));
}

void fixture_end(struct keyspace_fixture *fixture, struct keyspace_visit *visit)
{
    if (visit->context.batch != NULL)
        apply(fixture, visit->context.batch);
    kv_snapshot_close(visit->snapshot);
}

void fixture_small_arena(struct arena *arena, size_t bytes)
{
    arena_init(arena, allocator_heap(), SIZE_MAX / 2);
    char *memory = arena_alloc(arena, bytes + 16);
    ASSERT(memory != NULL);
    arena->next = memory;
    arena->end = memory + bytes;
    arena->budget_bytes = arena->used_bytes;
}

static status evaluate(struct keyspace_fixture *fixture, struct kv_snapshot *snapshot,
                       const struct keyspace_request *request, struct keyspace_response *out)
{
    struct keyspace_context context = {.view = &snapshot->reader,
                                       .arena = &fixture->arena,
                                       .diag = &fixture->diag,
                                       .time = fixture->time,
                                       .prng = &fixture->prng};
    status result = keyspace_check(&context, request);
    if (is_ok(result) && keyspace_is_write(request)) {
        ASSERT(is_ok(kv_batch_create(&fixture->arena, &snapshot->reader, NULL, &context.batch)));
        result = keyspace_mutate(&context, request, out);
        ASSERT(is_ok(result) || kv_batch_is_empty(context.batch));
        apply(fixture, context.batch);
    } else if (is_ok(result)) {
        result = keyspace_read(&context, request, out);
    }
    fixture->error = context.error;
    return result;
}

status fixture_run(struct keyspace_fixture *fixture, const struct keyspace_request *request,
                   struct keyspace_response *out)
{
    struct kv_snapshot *snapshot = NULL;
    diag_reset(&fixture->diag);
    ASSERT(is_ok(kv_store_snapshot(fixture->store, &fixture->diag, &snapshot)));
    status result = evaluate(fixture, snapshot, request, out);
    /* A read's values are the snapshot's: keep them. */
    if (is_ok(result) && out->kind == KEYSPACE_RANGE)
        for (size_t i = 0; i < out->range.kvs.count; i++)
            out->range.kvs.items[i].value =
                arena_copy(&fixture->arena, out->range.kvs.items[i].value);
    kv_snapshot_close(snapshot);
    return result;
}

int fixture_clean(struct keyspace_fixture *fixture, uint32_t rows)
{
    bool more = true;
    int steps = 0;
    while (more) {
        struct kv_snapshot *snapshot = NULL;
        struct keyspace_context context = {.arena = &fixture->arena, .diag = &fixture->diag};
        ASSERT(is_ok(kv_store_snapshot(fixture->store, &fixture->diag, &snapshot)));
        ASSERT(is_ok(kv_batch_create(&fixture->arena, &snapshot->reader, NULL, &context.batch)));
        ASSERT(is_ok(keyspace_clean(&context, INT64_MAX, rows, &more)));
        apply(fixture, context.batch);
        kv_snapshot_close(snapshot);
        steps++;
    }
    return steps;
}

static void write_kv(struct buf *buf, const struct keyspace_kv *kv)
{
    buf_printf(buf, " %.*s=%.*s@%lld,%lld,%lld", STR_ARG(kv->key), STR_ARG(kv->value),
               (long long)kv->create_revision, (long long)kv->mod_revision, (long long)kv->version);
}

static void write_kvs(struct buf *buf, const struct keyspace_kvs *kvs)
{
    for (size_t i = 0; i < kvs->count; i++)
        write_kv(buf, &kvs->items[i]);
}

static void write_response(struct buf *buf, const struct keyspace_response *response)
{
    switch (response->kind) {
    case KEYSPACE_RANGE:
        buf_printf(buf, "rev %lld count %lld:", (long long)response->range.header.revision,
                   (long long)response->range.count);
        write_kvs(buf, &response->range.kvs);
        buf_str(buf, response->range.more ? STR(" more") : STR(""));
        break;
    case KEYSPACE_PUT:
        buf_printf(buf, "rev %lld", (long long)response->put.header.revision);
        if (response->put.prev_kv != NULL)
            write_kv(buf, response->put.prev_kv);
        break;
    case KEYSPACE_DELETE:
        buf_printf(buf, "rev %lld deleted %lld", (long long)response->remove.header.revision,
                   (long long)response->remove.deleted);
        write_kvs(buf, &response->remove.prev_kvs);
        break;
    case KEYSPACE_TXN:
        buf_printf(buf, "rev %lld %s", (long long)response->txn.header.revision,
                   response->txn.succeeded ? "then" : "else");
        for (size_t i = 0; i < response->txn.responses.count; i++) {
            buf_str(buf, STR(" ["));
            write_response(buf, &response->txn.responses.items[i]);
            buf_byte(buf, ']');
        }
        break;
    default: buf_printf(buf, "rev %lld", (long long)response->compact.header.revision); break;
    }
}

const char *fixture_text(struct keyspace_fixture *fixture, const struct keyspace_request *request)
{
    struct keyspace_response response = {0};
    struct buf buf;
    status result = fixture_run(fixture, request, &response);
    buf_init(&buf, &fixture->arena, 1 << 20);
    if (is_ok(result))
        write_response(&buf, &response);
    else
        buf_printf(&buf, "%s", diag_message(&fixture->diag, result.code));
    buf_byte(&buf, 0);
    ASSERT(is_ok(buf_finish(&buf, "text", NULL)));
    return buf.data;
}

static struct str end_of(const char *end)
{
    if (end == NULL)
        return (struct str){NULL, 0};
    return end[0] == '+' ? STR("\0") : str_from(end);
}

struct keyspace_request get_of(const char *key, const char *end)
{
    return (struct keyspace_request){.kind = KEYSPACE_RANGE,
                                     .range = {.key = str_from(key), .range_end = end_of(end)}};
}

struct keyspace_request put_of(const char *key, const char *value)
{
    return (struct keyspace_request){.kind = KEYSPACE_PUT,
                                     .put = {.key = str_from(key), .value = str_from(value)}};
}

struct keyspace_request delete_of(const char *key, const char *end)
{
    return (struct keyspace_request){.kind = KEYSPACE_DELETE,
                                     .remove = {.key = str_from(key), .range_end = end_of(end)}};
}

struct keyspace_request compact_of(int64_t revision)
{
    return (struct keyspace_request){.kind = KEYSPACE_COMPACT, .compact = {.revision = revision}};
}
