/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward_server.c - carries out forwarded requests.
 *
 * The request is a local exchange with the header "tarn-forwarded", so that it is not forwarded
 * again. An answer with the header "tarn-not-leader" means that this node does not lead any more
 * and did nothing.
 */
#include "server/api/forward_server.h"

struct forward_server {
    struct http_local *api;
    struct http_local *admin;
};

struct serving {
    struct node *node;
    uint64_t from;
    uint64_t id;
};

static bool says_not_leader(const struct http_local_response *response)
{
    for (size_t i = 0; i < response->header_count; i++)
        if (str_is(response->headers[i].name, "tarn-not-leader"))
            return true;
    return false;
}

static void served(void *context, const struct http_local_response *response)
{
    struct serving *call = context;
    struct arena arena;
    struct str answer = {"", 0};
    struct diag diag = {0};
    arena_init(&arena, allocator_heap(), (size_t)FORWARDED_BYTES_MAX * 2);
    status result = says_not_leader(response)
                        ? FAIL(&diag, NOT_LEADER, "this node does not lead any more")
                        : forward_wire_write_answer(response, &arena, &diag, &answer);
    /* The request has been carried out, so no other failure may claim that it was not. */
    if (!is_ok(result) && result.code != STATUS_NOT_LEADER)
        result = FAIL(&diag, COMMIT_UNKNOWN, "the answer is too large to be sent back");
    node_reply(call->node, call->from, call->id, result, answer);
    arena_deinit(&arena);
    mem_free(call);
}

status forward_serve(void *context, struct node *node, uint64_t from, uint64_t id,
                     uint64_t deadline_ns, struct str bytes)
{
    struct forward_server *server = context;
    struct http_local_request request;
    enum forward_port port = FORWARD_API;
    struct arena arena;
    struct serving *call = mem_zalloc(sizeof(*call));
    (void)deadline_ns; /* the sender keeps to it */
    arena_init(&arena, allocator_heap(), 1 << 20);
    status result =
        call == NULL ? NO_MEMORY(NULL) : forward_wire_read_request(bytes, &arena, &request, &port);
    if (is_ok(result)) {
        *call = (struct serving){node, from, id};
        result = http_local_call(port == FORWARD_ADMIN ? server->admin : server->api, &request,
                                 served, call, NULL);
    }
    if (!is_ok(result))
        mem_free(call);
    arena_deinit(&arena);
    return result;
}

status forward_server_open(struct forward_handler api, struct forward_handler admin,
                           struct tracer *tracer, const struct metrics *metrics, struct diag *diag,
                           struct forward_server **out)
{
    struct http_local_config config = http_local_config_default();
    struct http_local_config few = config;
    struct forward_server *server = mem_zalloc(sizeof(*server));
    if (server == NULL)
        return FAIL(diag, NOMEM, "could not allocate the server of forwarded requests");
    config.tracer = tracer;
    config.metrics = metrics;
    few.threads = 1;
    few.in_flight_max = 16;
    status result = http_local_open(&config, api.handle, api.context, diag, &server->api);
    if (is_ok(result))
        result = http_local_open(&few, admin.handle, admin.context, diag, &server->admin);
    if (!is_ok(result)) {
        forward_server_close(server);
        return result;
    }
    *out = server;
    return OK;
}

void forward_server_close(struct forward_server *server)
{
    if (server == NULL)
        return;
    http_local_close(server->api);
    http_local_close(server->admin);
    mem_free(server);
}
