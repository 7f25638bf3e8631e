/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api.c - gives each request to its API.
 */
#include "server/api/api.h"

#include "server/api/debug/debug.h"
#include "server/api/manage/manage.h"
#include "server/api/rest/rest.h"
#include "server/api/rest/token.h"
#include "server/api/unity/unity.h"

bool api_streams_body(void *context, const struct http_exchange *exchange)
{
    (void)context;
    return etcd_streams_body(exchange);
}

bool api_is_login(const struct http_exchange *exchange)
{
    return etcd_is_login(exchange) || token_is_request(exchange) || manage_is_login(exchange) ||
           etcd_is_probe(exchange);
}

void api_handle(void *context, struct http_exchange *exchange)
{
    struct api *api = context;
    if (etcd_is_request(exchange))
        etcd_handle(&api->etcd, exchange);
    else if (etcd_is_probe(exchange))
        etcd_probe(&api->etcd, exchange);
    else if (debug_is_address_request(exchange))
        debug_tell_address(api->debug, exchange);
    else if (!manage_handle(api, exchange) && !token_handle(&api->checking, exchange) &&
             !unity_handle(api, exchange) && !hive_handle(api, exchange))
        rest_handle(api, exchange);
}
