/* SPDX-License-Identifier: Apache-2.0 */
/*
 * origin.c - recognises requests of web pages.
 *
 * Browsers send `Origin` with every request that could change something, and `Sec-Fetch-Site`. A
 * page can forge neither (https://fetch.spec.whatwg.org/#forbidden-request-header). Engines send
 * neither.
 */
#include "server/api/origin.h"

#include "io/net/http/grpc.h"

/* http://HOST and https://HOST: a proxy in front may speak TLS. */
static bool is_own_origin(struct str origin, struct str host)
{
    ptrdiff_t colon = str_find(origin, ':');
    struct str scheme = str_slice(origin, 0, colon < 0 ? 0 : (size_t)colon);
    struct str rest = str_from_pos(origin, scheme.size);
    return (str_is(scheme, "http") || str_is(scheme, "https")) && str_starts(rest, STR("://")) &&
           host.size > 0 && str_eq_nocase(str_from_pos(rest, 3), host);
}

static bool is_number(struct str host)
{
    for (size_t i = 0; i < host.size; i++)
        if (host.data[i] != '.' && (host.data[i] < '0' || host.data[i] > '9'))
            return false;
    return host.size > 0;
}

/* `parent` begins with a dot. */
static bool is_below(struct str name, struct str parent)
{
    return name.size > parent.size &&
           str_eq_nocase(str_from_pos(name, name.size - parent.size), parent);
}

/*
 * Whether a name can only mean this machine, so that no page from elsewhere was loaded under it.
 * Any address is accepted, since only names can be made to point to other machines. Containers
 * reach the machine that they run on by special names, which nobody can register.
 */
static bool is_local_host(struct str name)
{
    static const char *const names[] = {"localhost", "host.docker.internal",
                                        "host.containers.internal"};
    if (name.size > 0 && name.data[0] == '[')
        return true;
    for (size_t i = 0; i < COUNTOF(names); i++)
        if (str_eq_nocase(name, str_from(names[i])))
            return true;
    return is_number(name) || is_below(name, STR(".localhost"));
}

static bool is_allowed(struct str name, struct str hosts)
{
    struct str one;
    while (name.size > 0 && str_split(&hosts, ',', &one)) {
        bool is_pattern = str_starts(one, STR("*."));
        if (str_is(one, "*") ||
            (is_pattern ? is_below(name, str_from_pos(one, 1)) : str_eq_nocase(name, one)))
            return true;
    }
    return false;
}

/* The name in a Host header, without the port and the root's dot. */
static struct str name_of(struct str host)
{
    ptrdiff_t colon = str_rfind(host, ':');
    struct str name = str_slice(host, 0, colon < 0 ? host.size : (size_t)colon);
    if (str_ends(name, STR(".")))
        name.size--;
    return name;
}

/* A person follows a link from a dashboard or a chat. The other site cannot read the page, and no
 * link changes anything. */
static bool is_link_to_console(const struct http_exchange *exchange)
{
    return exchange->method == HTTP_METHOD_GET && str_starts(exchange->path, STR("/console/")) &&
           str_is(http_header_get(exchange, "sec-fetch-mode"), "navigate") &&
           str_is(http_header_get(exchange, "sec-fetch-dest"), "document");
}

status origin_hosts_check(const char *hosts, struct diag *diag)
{
    struct str rest = str_from(hosts);
    struct str one;
    while (str_split(&rest, ',', &one)) {
        struct str name = str_starts(one, STR("*.")) ? str_from_pos(one, 2) : one;
        bool is_name = name.size > 0 && name.data[0] != '.' && !str_ends(name, STR("."));
        for (size_t i = 0; i < name.size && is_name; i++)
            is_name = name.data[i] > ' ' && strchr("*:/@[]\"'", name.data[i]) == NULL;
        if (!is_name && !str_is(one, "*"))
            return FAIL(diag, INVALID,
                        "allowed-hosts: \"%.*s\" is not a host name; write names without port and "
                        "scheme, with commas and no spaces between them: "
                        "catalog.example.org,*.internal.example.org",
                        STR_ARG(one));
    }
    return OK;
}

status origin_check(const struct http_exchange *exchange, const char *hosts, struct diag *diag)
{
    struct str origin = http_header_get(exchange, "origin");
    struct str host = http_header_get(exchange, "host");
    struct str site = http_header_get(exchange, "sec-fetch-site");
    if (origin.data != NULL && !is_own_origin(origin, host))
        return FAIL(diag, DENIED,
                    "web pages of other origins may not use this server (Origin: %.*s)",
                    (int)u64_min(origin.size, 100), origin.data);
    if (str_eq_nocase(site, STR("cross-site")) && !is_link_to_console(exchange))
        return FAIL(diag, DENIED, "web pages of other sites may not use this server");
    /* Browsers always send a host, and they use HTTP/2, and so gRPC, only with TLS. Some gRPC
     * clients send an authority that is not the server's name. */
    if (hosts == NULL || host.data == NULL || grpc_is_request(exchange))
        return OK;
    struct str name = name_of(host);
    if (is_local_host(name) || is_allowed(name, str_from(hosts)))
        return OK;
    return FAIL(diag, DENIED,
                "this server does not answer to the name \"%.*s\"; use localhost or an address, "
                "or, if clients are to reach it by that name, as through a proxy, start it with "
                "--allowed-hosts and the name",
                (int)u64_min(host.size, 100), host.data);
}

void origin_handle(void *context, struct http_exchange *exchange)
{
    const struct origin_guard *guard = context;
    struct diag diag = {0};
    bool is_open = guard->is_open != NULL && guard->is_open(exchange);
    status result = is_open ? OK : origin_check(exchange, guard->hosts, &diag);
    if (is_ok(result))
        guard->handler(guard->context, exchange);
    else
        http_respond_status(exchange, result.code, &diag);
}
