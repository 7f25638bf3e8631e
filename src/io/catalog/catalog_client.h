/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * catalog_client.h - an HTTP client of a catalog: the Iceberg REST protocol, and tarn's management
 * API beside it. Each thread has its own `struct remote`.
 *
 * A request is repeated for some seconds while the server answers "later", and when an answer was
 * lost. So send only requests that may be carried out twice.
 */
#include "base/json.h"
#include "io/catalog/name.h"
#include "io/net/http/transport.h"
#include "io/object_store/measures.h"

/* A source of a token that changes while the program runs. Any thread may ask it. */
struct remote_tokens {
    /* The token for the next request, in the arena; empty: none can be had now. `refused` is a
     * token that the server has just refused, or empty. */
    struct str (*newest)(const struct remote_tokens *self, struct str refused, struct arena *arena);
};

struct http_client;
struct spender;
struct remote {
    struct str uri;                     /* without a slash at the end */
    struct str management;              /* base URI of the management API */
    struct str prefix;                  /* "" or "/" and the prefix */
    struct str separator;               /* between namespace levels, percent-encoded */
    struct str authorization;           /* value of the header; empty: none */
    const struct remote_tokens *tokens; /* NULL, or wins over `authorization` */
    struct transport_tls tls;
    struct http_client *http; /* not shared with other copies */
    int tries_max;            /* attempts of one request while the server answers "later" */
    /* For the stores of its tables. Requests continue the trace of its `scope`. */
    struct object_measures measures;
    struct spender *spender; /* of its task, whose commits report it; may be NULL */
};
struct remote_options {
    const char *uri;
    const char *warehouse;              /* NULL: the server's default */
    const char *token;                  /* NULL, or a bearer token */
    const char *credential;             /* NULL, or "id:secret" for the token endpoint */
    const struct remote_tokens *tokens; /* NULL, or newer tokens than `token`; kept */
    struct transport_tls tls;
};
struct remote_reply {
    int http;
    bool is_repeated; /* the request was sent more than once */
    struct str body;
    const struct json *json; /* NULL when the body is no JSON */
};
/* Prepares requests below `uri`, but sends none. Later requests are not repeated. Texts are
 * borrowed. */
status remote_connect(const char *uri, struct transport_tls tls, struct diag *diag,
                      struct remote *out);
/* Makes later requests carry the token of `options`, which is fetched if they have a credential. */
status remote_authorize(struct remote *remote, struct arena *arena,
                        const struct remote_options *options, struct diag *diag);
/* The bearer token of the next request; empty: none. */
struct str remote_token(const struct remote *remote, struct arena *arena);
/* The traceparent of the next request. False: it has none. */
bool remote_traceparent(const struct remote *remote, char out[TRACE_PARENT_TEXT_SIZE]);
/* Fetches the configuration, and a token if there is a credential. Texts live in the arena. */
status remote_open(struct arena *arena, const struct remote_options *options, struct diag *diag,
                   struct remote *out);
/* Opens another connection to the same catalog; texts are borrowed. */
status remote_clone(const struct remote *from, struct diag *diag, struct remote *out);
/* Switches to another warehouse of the same server; NULL: its default. Texts live in the arena. */
status remote_use(struct remote *remote, struct arena *arena, const char *warehouse,
                  struct diag *diag);
/* The path of the request for a warehouse's configuration (NULL: the server's default). */
struct str remote_config_path(struct arena *arena, const char *warehouse);
/* Takes prefix and separator from the answer to that request. */
void remote_use_config(struct remote *remote, struct arena *arena, const struct json *config);
/* The base URI of another API of the same server, such as "management". */
struct str remote_api(struct arena *arena, struct str uri, const char *api);
/* Lets later requests take hours: the server may read all files of a Delta table before it answers.
 * Without memory they keep their limit. */
void remote_wait_long(struct remote *remote);
void remote_close(struct remote *remote);

enum { REMOTE_HEADERS_MAX = 4 };
struct remote_request {
    const char *method;
    struct str path; /* follows /v1 and the prefix */
    struct str body;
    const struct http_header *headers; /* added to those of every request */
    size_t header_count;               /* at most REMOTE_HEADERS_MAX */
    bool manages;                      /* a management API request: the path follows its /v1 */
};
/* Every HTTP status counts as a success here, except those that mean "later". */
status remote_send(struct remote *remote, const struct remote_request *request, struct arena *arena,
                   struct diag *diag, struct remote_reply *out);
status remote_call(struct remote *remote, const char *method, struct str path, struct str body,
                   struct arena *arena, struct diag *diag, struct remote_reply *out);
/* Sends a message of Thrift to the Metastore's API for the warehouse. */
status remote_post_thrift(struct remote *remote, struct str message, struct arena *arena,
                          struct diag *diag, struct remote_reply *out);
/* Sends a request to the management API; an answer other than 2xx is a failure. */
status remote_manage(struct remote *remote, const char *method, struct str path, struct str body,
                     struct arena *arena, struct diag *diag, struct remote_reply *out);
/* Turns an answer other than 2xx into a failure. */
status remote_refused(const struct remote_reply *reply, const char *method, struct str path,
                      struct diag *diag);
/* Visits every element of a paged listing. */
typedef status remote_visit(void *context, const struct json *item, struct diag *diag);
status remote_list(struct remote *remote, struct str path, const char *member, struct arena *arena,
                   remote_visit *visit, void *context, struct diag *diag);
/* One page of a listing; `token` is empty for the first. */
status remote_page(struct remote *remote, struct str path, struct str token, struct arena *arena,
                   struct diag *diag, struct remote_reply *out);
/* The token of the next page; empty: this was the last page. */
struct str remote_next_page(const struct remote_reply *reply);
/* Writes the first `levels` levels of a name, as a path segment or the `parent` of a query. */
void remote_write_levels(const struct remote *remote, struct buf *buf, const struct name *name,
                         size_t levels);
/* "/namespaces/a%1Fb"; with a kind, "/tables" or "/tables/NAME" follows. */
struct str remote_namespace_path(const struct remote *remote, struct arena *arena,
                                 const struct name *name, size_t levels);
struct str remote_listing_path(const struct remote *remote, struct arena *arena,
                               const struct name *name, const char kind[static 1]);
struct str remote_object_path(const struct remote *remote, struct arena *arena,
                              const struct name *name, const char kind[static 1]);
