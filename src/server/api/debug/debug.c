/* SPDX-License-Identifier: Apache-2.0 */
/*
 * debug.c - the routes of debug.h. A page of the file is read by the pool, since the disk may hang.
 */
#include "server/api/debug/debug.h"

#include "base/json.h"
#include "server/api/debug/sampler.h"
#include "server/api/pool_job.h"
#include "server/api/server.h"
#include "server/recorder/ring.h"

#include <inttypes.h>

enum { PAGE_BYTES = 512 << 10, WAITS_FOR_OWN_DISK = 0x6469736b };

struct debug {
    const struct admin *admin;
    const struct server_config *config;
    struct sampler *sampler;
};

status debug_open(const struct admin *admin, const struct server_config *config, struct diag *diag,
                  struct debug **out)
{
    struct debug *debug = mem_zalloc(sizeof(*debug));
    if (debug == NULL)
        return FAIL(diag, NOMEM, "could not allocate the routes for debugging");
    debug->admin = admin;
    debug->config = config;
    pthread_mutex_init(&admin->api->metrics_lock, NULL);
    admin->api->debug = debug;
    *out = debug;
    return sampler_open(admin, config->recorder, diag, &debug->sampler);
}

void debug_close(struct debug *debug)
{
    if (debug == NULL)
        return;
    sampler_close(debug->sampler);
    pthread_mutex_destroy(&debug->admin->api->metrics_lock);
    mem_free(debug);
}

static status check(const struct debug *debug, struct http_exchange *exchange, struct diag *diag)
{
    const struct checking *checking = &debug->admin->api->checking;
    struct access_context access;
    status result = checking_locally(checking, exchange, RULE_DEBUG_READ, diag, &access);
    /* A node without a readable state has no grants, and must be able to say why. */
    if (result.code != STATUS_UNAVAILABLE || exchange->caller->is_demanded ||
        atomic_load(&checking->is_on)) {
        checking_report_read(checking, &access, result);
        TRY(result);
    }
    diag_reset(diag);
    if (exchange->method == HTTP_METHOD_GET)
        return OK;
    exchange->allow = STR("GET");
    return FAIL(diag, METHOD_NOT_ALLOWED, "this route takes only GET");
}

static void respond(struct http_exchange *exchange, const char *type, struct str body,
                    const struct http_header *header)
{
    const struct http_response response = {.status_code = 200,
                                           .content_type = str_from(type),
                                           .headers = header,
                                           .header_count = header == NULL ? 0 : 1,
                                           .body = body};
    if (body.data == NULL || (header != NULL && header->value.data == NULL))
        http_respond_status(exchange, STATUS_NOMEM, NULL);
    else
        http_respond(exchange, &response);
}

struct page {
    struct pool_job job;
    struct debug *debug;
    struct http_exchange *exchange;
    uint64_t before;
    struct ring_part part;
    struct http_header header;
    struct diag diag;
};

static status read_page(struct pool_job *job)
{
    struct page *page = CONTAINER_OF(job, struct page, job);
    return ring_read(job->env, recorder_path(page->debug->config->recorder), page->before,
                     PAGE_BYTES, page->exchange->arena, &page->diag, &page->part);
}

static void answer_page(struct pool_job *job, status result)
{
    struct page *page = CONTAINER_OF(job, struct page, job);
    if (!is_ok(result)) {
        http_respond_status(page->exchange, result.code, &page->diag);
        return;
    }
    page->header = (struct http_header){
        STR("tarn-position"), arena_printf(page->exchange->arena, "%" PRIu64, page->part.begin)};
    respond(page->exchange, "application/octet-stream", page->part.bytes, &page->header);
}

static status send_page(struct debug *debug, struct http_exchange *exchange, struct diag *diag)
{
    const struct api *api = debug->admin->api;
    const struct str name = STR("before=");
    struct page *page = ARENA_NEW(exchange->arena, struct page);
    if (page == NULL)
        return NO_MEMORY(diag);
    if (!str_starts(exchange->query, name) ||
        !str_to_u64(str_from_pos(exchange->query, name.size), &page->before))
        return FAIL(diag, INVALID, "the only parameter is before=POSITION, with a number");
    page->job = (struct pool_job){.work = read_page, .done = answer_page, .diag = &page->diag};
    page->debug = debug;
    page->exchange = exchange;
    return pool_job_submit(api->pool, api->env, WAITS_FOR_OWN_DISK, &page->job);
}

static status send_records(struct debug *debug, struct http_exchange *exchange, struct diag *diag)
{
    TRY(check(debug, exchange, diag));
    if (debug->config->recorder == NULL)
        return FAIL(diag, NOT_FOUND, "this node runs without its recorder; its log says why");
    if (exchange->query.size > 0)
        return send_page(debug, exchange, diag);
    sampler_take(debug->sampler);
    respond(exchange, "application/octet-stream",
            recorder_recent(debug->config->recorder, exchange->arena), NULL);
    return OK;
}

bool debug_handle(struct debug *debug, struct http_exchange *exchange)
{
    struct diag diag = {.count = 0};
    if (!str_is(exchange->path, "/v1/debug/recorder"))
        return false;
    status result = send_records(debug, exchange, &diag);
    if (!is_ok(result))
        http_respond_status(exchange, result.code, &diag);
    return true;
}

bool debug_is_address_request(const struct http_exchange *exchange)
{
    return str_is(exchange->path, "/management/v1/admin-address");
}

void debug_tell_address(struct debug *debug, struct http_exchange *exchange)
{
    const struct server_config *config = debug->config;
    struct diag diag = {.count = 0};
    struct json_writer w;
    struct buf text;
    status result = check(debug, exchange, &diag);
    if (!is_ok(result)) {
        http_respond_status(exchange, result.code, &diag);
        return;
    }
    buf_init(&text, exchange->arena, 4096);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_cstr(&w, "host", config->admin_host);
    jw_put_u64(&w, "port", config->admin_port);
    jw_end(&w);
    respond(exchange, "application/json",
            text.failed == STATUS_OK ? buf_view(&text) : (struct str){NULL, 0}, NULL);
}
