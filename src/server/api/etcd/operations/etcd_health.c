/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_health.c - gRPC's health service
 * (https://github.com/grpc/grpc/blob/master/doc/health-checking.md).
 *
 * As in etcd it knows only the whole server, and says whether this process serves, not whether the
 * cluster has a leader.
 */
#include "server/api/etcd/etcd_stream.h"

enum { SERVING = 1, NOT_SERVING, SERVICE_UNKNOWN };

struct health_request {
    struct str service;
};
struct health_response {
    int32_t status;
};
struct health_watch {
    bool has_request;
    bool is_known;
    int32_t sent; /* the last status */
};

static const struct wire_enum statuses =
    WIRE_VALUES("grpc.health.v1.HealthCheckResponse.ServingStatus", "UNKNOWN", "SERVING",
                "NOT_SERVING", "SERVICE_UNKNOWN");

#define WIRE_TYPE struct health_request
static const struct wire_message request_message =
    WIRE_TABLE("grpc.health.v1.HealthCheckRequest", WIRE_FIELD(1, STRING, service, "service"));
#undef WIRE_TYPE

#define WIRE_TYPE struct health_response
static const struct wire_message response_message = WIRE_TABLE(
    "grpc.health.v1.HealthCheckResponse", WIRE_CHOICE(1, ENUM, status, "status", statuses));
#undef WIRE_TYPE

static int32_t status_now(struct etcd *etcd)
{
    struct node_status node;
    node_status(etcd->node, &node);
    return node.has_failed || node.is_waiting ? NOT_SERVING : SERVING;
}

/* A watch gets a turn at least once a second. */
static void turn(struct etcd_stream *stream)
{
    struct health_watch *watch = stream->state;
    struct health_request request;
    bool is_watch = stream->method->streams_responses;
    if (!watch->has_request && etcd_stream_receive(stream, &request))
        *watch = (struct health_watch){.has_request = true, .is_known = request.service.size == 0};
    if (!watch->has_request)
        return;
    if (!watch->is_known && !is_watch) {
        etcd_stream_finish(stream, GRPC_NOT_FOUND, STR("unknown service"));
        return;
    }
    struct health_response response = {watch->is_known ? status_now(stream->etcd)
                                                       : SERVICE_UNKNOWN};
    if (response.status != watch->sent)
        etcd_stream_send(stream, &response);
    watch->sent = response.status;
    if (!is_watch)
        etcd_stream_finish(stream, GRPC_OK, STR(""));
}

static const struct etcd_stream_type type = {.size = sizeof(struct health_watch), .turn = turn};

static const struct etcd_method methods[] = {
    {ETCD_PATH("/grpc.health.v1.Health/Check"),
     {NULL},
     RULE_PROBE,
     &request_message,
     &response_message,
     .stream = &type},
    {ETCD_PATH("/grpc.health.v1.Health/Watch"),
     {NULL},
     RULE_PROBE,
     &request_message,
     &response_message,
     .stream = &type,
     .streams_responses = true},
};
const struct etcd_service etcd_health_service = {methods, COUNTOF(methods)};
