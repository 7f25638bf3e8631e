/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_range_stream.c - KV.RangeStream: a range in pages, each read when the client has room.
 *
 * The first page is an ordinary Range, which gives the revision and the count. The others are calls
 * of a method of tarn's own, which reads at that revision and does not count.
 */
#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_stream.h"

enum { PAGE, FIRST_KEYS = 10, PAGE_KEYS_MAX = 10000, PAGE_BYTES = 1 << 20 };

#define WIRE_TYPE struct keyspace_range
static const struct wire_message page_request = WIRE_TABLE(
    "tarn.PageRequest", WIRE_FIELD(1, BYTES, key, "key"),
    WIRE_FIELD(2, BYTES, range_end, "range_end"), WIRE_FIELD(3, INT64, limit, "limit"),
    WIRE_FIELD(4, INT64, revision, "revision"), WIRE_FIELD(7, BOOL, serializable, "serializable"),
    WIRE_FIELD(8, BOOL, keys_only, "keys_only"), WIRE_FIELD(14, BOOL, uncounted, "uncounted"));
#undef WIRE_TYPE

struct response {
    struct keyspace_range_response range;
};
#define WIRE_TYPE struct response
static const struct wire_message last_response =
    WIRE_TABLE("etcdserverpb.RangeStreamResponse",
               WIRE_SUB(1, MESSAGE, range, "range_response", etcd_range_response));
#undef WIRE_TYPE

/* Only the last response has a header. */
#define WIRE_TYPE struct keyspace_range_response
static const struct wire_message keys =
    WIRE_TABLE("etcdserverpb.RangeResponse", WIRE_SUB(2, REPEATED, kvs, "kvs", etcd_key_value));
#undef WIRE_TYPE
#define WIRE_TYPE struct response
static const struct wire_message earlier_response = WIRE_TABLE(
    "etcdserverpb.RangeStreamResponse", WIRE_SUB(1, MESSAGE, range, "range_response", keys));
#undef WIRE_TYPE

struct paging {
    struct keyspace_range next; /* its key is in `key` */
    char *key;
    int64_t keys_left;
    struct keyspace_header header; /* of the first page */
    int64_t count;
};

static const char *refusal_of(const struct keyspace_range *range)
{
    if (range->sort_order == KEYSPACE_SORT_DESCEND || range->sort_target != KEYSPACE_SORT_KEY)
        return "RangeStream does not support custom sort orders";
    if ((range->min_mod_revision | range->max_mod_revision | range->min_create_revision |
         range->max_create_revision) != 0)
        return "RangeStream does not support revision filters";
    return NULL;
}

static void begin(struct etcd_stream *stream, struct keyspace_range *range)
{
    struct paging *paging = stream->state;
    const char *refusal = refusal_of(range);
    paging->keys_left = range->limit > 0 ? range->limit : INT64_MAX;
    range->limit = paging->keys_left < FIRST_KEYS ? paging->keys_left : FIRST_KEYS;
    paging->next =
        (struct keyspace_range){.range_end = arena_copy(stream->exchange->arena, range->range_end),
                                .limit = range->limit,
                                .revision = range->revision,
                                .serializable = true,
                                .keys_only = range->keys_only,
                                .uncounted = true};
    if (refusal != NULL)
        etcd_stream_finish(stream, GRPC_UNIMPLEMENTED, str_from(refusal));
    else if (paging->next.range_end.size != range->range_end.size)
        etcd_stream_fail(stream, (status){STATUS_NOMEM});
    else
        etcd_stream_call(stream, etcd_range, range);
}

/* The next page begins behind the last key, and has about PAGE_BYTES. */
static bool plan_page(struct paging *paging, struct str last, size_t page_bytes)
{
    mem_free(paging->key);
    paging->key = mem_zalloc(last.size + 1);
    if (paging->key == NULL)
        return false;
    paging->next.key = (struct str){memcpy(paging->key, last.data, last.size), last.size + 1};
    uint64_t limit = (uint64_t)paging->next.limit;
    limit = u64_min(2 * limit, u64_max(1, limit * PAGE_BYTES / page_bytes));
    paging->next.limit =
        (int64_t)u64_min(u64_min(limit, PAGE_KEYS_MAX), (uint64_t)paging->keys_left);
    if (paging->next.revision <= 0)
        paging->next.revision = paging->header.revision;
    return true;
}

static void send_page(struct etcd_stream *stream)
{
    struct paging *paging = stream->state;
    struct response page;
    const struct keyspace_kvs *kvs = &page.range.kvs;
    if (!etcd_stream_answer(stream, &page.range)) {
        etcd_stream_finish(stream, stream->answer.code, stream->answer.text);
        return;
    }
    if (paging->key == NULL) {
        paging->header = page.range.header;
        paging->count = page.range.count;
    }
    paging->keys_left -= (int64_t)kvs->count;
    if (!page.range.more || paging->keys_left == 0) {
        page.range.header = paging->header;
        page.range.count = paging->count;
        etcd_stream_send(stream, &page);
        etcd_stream_finish(stream, GRPC_OK, STR(""));
        return;
    }
    etcd_stream_send_as(stream, &earlier_response, &page, STR(""));
    if (!plan_page(paging, kvs->items[kvs->count - 1].key, stream->answer.text.size))
        etcd_stream_fail(stream, (status){STATUS_NOMEM});
}

static void turn(struct etcd_stream *stream)
{
    struct paging *paging = stream->state;
    struct keyspace_range range;
    if (stream->answer.is_new)
        send_page(stream);
    if (paging->key != NULL && etcd_stream_has_room(stream))
        etcd_stream_call(stream, &etcd_range_stream_service.methods[PAGE], &paging->next);
    else if (paging->next.limit == 0 && etcd_stream_receive(stream, &range))
        begin(stream, &range);
}

static void close_paging(struct etcd_stream *stream)
{
    const struct paging *paging = stream->state;
    mem_free(paging->key);
}

static const struct etcd_stream_type type = {sizeof(struct paging), turn, close_paging};

static const struct etcd_method methods[] = {
    [PAGE] = {ETCD_PATH("/tarn.KV/Page"),
              {NULL},
              RULE_KEY_RANGE,
              &page_request,
              &etcd_range_response,
              KEYSPACE_RANGE},
    {ETCD_PATH("/etcdserverpb.KV/RangeStream"),
     {NULL},
     RULE_KEY_RANGE,
     &etcd_range_request,
     &last_response,
     .stream = &type,
     .streams_responses = true},
};
const struct etcd_service etcd_range_stream_service = {methods, COUNTOF(methods)};
