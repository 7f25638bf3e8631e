/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_method.c - finds the method of a request.
 */
#include "server/api/etcd/etcd_method.h"

static const struct etcd_service *const services[] = {
    &etcd_kv_service,         &etcd_lease_service,        &etcd_watch_service,
    &etcd_lock_service,       &etcd_election_service,     &etcd_cluster_service,
    &etcd_alarm_service,      &etcd_health_service,       &etcd_hash_service,
    &etcd_members_service,    &etcd_reflection_service,   &etcd_maintenance_service,
    &etcd_auth_service,       &etcd_snapshot_service,     &etcd_import_service,
    &etcd_defragment_service, &etcd_range_stream_service,
};

const struct etcd_method *etcd_method_at(size_t number)
{
    for (size_t i = 0; i < COUNTOF(services); i++) {
        if (number < services[i]->count)
            return &services[i]->methods[number];
        number -= services[i]->count;
    }
    return NULL;
}

static bool has_path(const struct etcd_method *method, struct str path)
{
    return str_eq(method->path, path);
}

static bool has_gateway_name(const struct etcd_method *method, struct str name)
{
    for (size_t i = 0; i < COUNTOF(method->gateway); i++)
        if (method->gateway[i] != NULL && str_is(name, method->gateway[i]))
            return true;
    return false;
}

static const struct etcd_method *find(bool (*fits)(const struct etcd_method *, struct str),
                                      struct str text, size_t *out_number)
{
    const struct etcd_method *method;
    size_t number = 0;
    while ((method = etcd_method_at(number)) != NULL && !fits(method, text))
        number++;
    if (out_number != NULL)
        *out_number = number;
    return method;
}

const struct etcd_method *etcd_method_find(struct str path, size_t *out_number)
{
    return find(has_path, path, out_number);
}

const struct etcd_method *etcd_method_of(const struct http_exchange *exchange, size_t *out_number)
{
    if (grpc_is_request(exchange))
        return etcd_method_find(exchange->path, out_number);
    struct str name = etcd_gateway_name(exchange->path);
    return name.data == NULL ? NULL : find(has_gateway_name, name, out_number);
}

/* The client of an unknown method may wait for an answer before it ends its request. */
bool etcd_streams_body(const struct http_exchange *exchange)
{
    if (!grpc_is_request(exchange))
        return false;
    const struct etcd_method *method = etcd_method_find(exchange->path, NULL);
    return method == NULL || method->streams_requests;
}

bool etcd_is_login(const struct http_exchange *exchange)
{
    const struct etcd_method *method = etcd_method_of(exchange, NULL);
    if (method == NULL)
        return false;
    bool is_watch = method->rule == RULE_KEY_WATCH && method->streams_requests;
    return is_watch || method->rule == RULE_ETCD_AUTHENTICATE || access_rule(method->rule)->is_open;
}
