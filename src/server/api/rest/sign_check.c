/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sign_check.c - the shapes of requests that may be signed (see sign_check.h).
 *
 * G1  The URI is signed as the client sent it, and checked after decoding it once, as S3 does. An
 *     encoded slash and bytes outside of printable ASCII are refused, so both are the same path.
 * G2  A key is inside if it begins with prefix + "/" and has no empty, "." or ".." segment, also if
 *     a server on the way decodes it once more.
 * G3  Each shape names its parameters. A parameter that it does not name, or that appears twice, is
 *     refused.
 * G4  Only known x-amz- headers are allowed, and none that changes who may read (x-amz-acl). The
 *     source of a copy is checked like a key.
 * G5  Every key of a multi-delete is checked, and the signature covers the body that was checked.
 */
#include "server/api/rest/sign_check.h"

#include "base/percent.h"
#include "io/cloud/xml.h"
#include "io/object_store/amazon.h"
#include "io/object_store/uri.h"

enum { URI_SIZE_MAX = 8192, PARAMETERS_MAX = 16, DELETE_KEYS_MAX = 1000 };

static status denied(struct diag *diag, const char *why)
{
    return FAIL(diag, DENIED, "this request is not signed: %s", why);
}

/* --- the place --- */

static void add_path_host(struct str host, struct sign_place *place)
{
    ASSERT(place->path_host_count < SIGN_HOSTS_MAX);
    place->path_hosts[place->path_host_count++] = host;
}

static void add_bucket_host(struct str host, struct arena *arena, struct sign_place *place)
{
    ASSERT(place->bucket_host_count < SIGN_HOSTS_MAX);
    place->bucket_hosts[place->bucket_host_count++] =
        arena_printf(arena, "%.*s.%.*s", STR_ARG(place->bucket), STR_ARG(host));
}

/* A client chooses FIPS and dual-stack by its own settings. */
static void amazon_hosts(const struct storage_profile *profile, struct arena *arena,
                         struct sign_place *place)
{
    static const char *const variants[] = {"s3", "s3.dualstack", "s3-fips", "s3-fips.dualstack"};
    struct str region = profile->region.size > 0 ? profile->region : STR("us-east-1");
    struct str domain = amazon_domain(region);
    for (size_t i = 0; i < COUNTOF(variants); i++)
        add_path_host(
            arena_printf(arena, "%s.%.*s.%.*s", variants[i], STR_ARG(region), STR_ARG(domain)),
            place);
    if (str_is(amazon_partition(region), "aws"))
        add_path_host(STR("s3.amazonaws.com"), place);
    for (size_t i = 0; i < place->path_host_count; i++)
        add_bucket_host(place->path_hosts[i], arena, place);
}

/* A server with an endpoint of its own finds the bucket either in the host name or in the path.
 * Only that form is allowed, since the server might take the first segment of a key for a
 * bucket. Amazon's regional and VPC endpoints know both, and its SDKs choose the path for a bucket
 * whose name has dots. */
static void own_host(const struct storage_profile *profile, struct str host, struct arena *arena,
                     struct sign_place *place)
{
    bool knows_both = amazon_serves(profile) &&
                      (str_starts(host, STR("s3.")) || str_starts(host, STR("s3-fips.")) ||
                       str_starts(host, STR("bucket.vpce-")));
    if (knows_both || profile->path_style)
        add_path_host(host, place);
    if (knows_both || !profile->path_style)
        add_bucket_host(host, arena, place);
}

status sign_place_of(const struct storage_profile *profile, struct str location,
                     struct arena *arena, struct diag *diag, struct sign_place *out)
{
    struct sign_place place = {.scheme = STR("https")};
    struct uri_root root = {.bucket = {"", 0}};
    struct str endpoint = profile->endpoint;
    TRY(uri_root_parse(location, diag, &root));
    if (root.prefix.size == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table's location is a whole bucket");
    place.bucket = root.bucket;
    place.prefix = root.prefix;
    if (endpoint.size == 0)
        amazon_hosts(profile, arena, &place);
    if (endpoint.size > 0) {
        ptrdiff_t colon = str_find(endpoint, ':');
        if (colon < 0 || (size_t)colon + 3 > endpoint.size)
            return FAIL(diag, ILLEGAL_ARGUMENT, "the warehouse's endpoint is no URL");
        place.scheme = str_slice(endpoint, 0, (size_t)colon);
        struct str host = str_from_pos(endpoint, (size_t)colon + 3);
        if (str_ends(host, STR("/")))
            host.size--;
        own_host(profile, host, arena, &place);
    }
    for (size_t i = 0; i < COUNTOF(place.path_hosts); i++)
        if ((i < place.path_host_count && place.path_hosts[i].data == NULL) ||
            (i < place.bucket_host_count && place.bucket_hosts[i].data == NULL))
            return NO_MEMORY(diag);
    *out = place;
    return OK;
}

/* --- keys --- */

static bool has_dots(struct str key)
{
    for (bool more = true; more;) {
        ptrdiff_t slash = str_find(key, '/');
        struct str segment = slash < 0 ? key : str_slice(key, 0, (size_t)slash);
        if (str_is(segment, ".") || str_is(segment, ".."))
            return true;
        more = slash >= 0;
        key = str_from_pos(key, more ? (size_t)slash + 1 : key.size);
    }
    return false;
}

static bool has_odd_bytes(struct str key)
{
    for (size_t i = 0; i < key.size; i++) {
        unsigned char c = (unsigned char)key.data[i];
        bool empty = c == '/' && i + 1 < key.size && key.data[i + 1] == '/';
        if (c < 0x20 || c == 0x7f || c == '\\' || empty)
            return true;
    }
    return !str_is_utf8(key);
}

/* G2, for a key or, in a listing, the beginning of keys. */
static bool is_inside(const struct sign_place *place, struct str key, struct arena *arena)
{
    struct str again = percent_decode(arena, key);
    return again.data != NULL && str_starts(key, place->prefix) && key.size > place->prefix.size &&
           key.data[place->prefix.size] == '/' && !has_odd_bytes(key) && !has_dots(key) &&
           !has_dots(again);
}

static bool is_key_inside(const struct sign_place *place, struct str key, struct arena *arena)
{
    return is_inside(place, key, arena) && key.size > place->prefix.size + 1;
}

/* --- the URI --- */

struct target {
    struct str host;
    struct str path;
    struct str query;
    struct str key; /* decoded; empty: the bucket */
};

static bool is_hex(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

/* Whether a '%' has two hex digits behind it and, in a path, does not encode a slash. */
static bool is_plain_escape(struct str rest, bool in_query)
{
    if (rest.size < 3 || !is_hex(rest.data[1]) || !is_hex(rest.data[2]))
        return false;
    bool slash = rest.data[1] == '2' && (rest.data[2] == 'F' || rest.data[2] == 'f');
    return in_query || !slash;
}

/* Refuses characters that could make the signed path differ from the checked one (G1). */
static bool is_plain_uri(struct str uri)
{
    bool in_query = false;
    for (size_t i = 0; i < uri.size; i++) {
        char c = uri.data[i];
        if (c <= 0x20 || c >= 0x7f || c == '#' || c == '\\')
            return false;
        if (c == '%' && !is_plain_escape(str_from_pos(uri, i), in_query))
            return false;
        in_query = in_query || c == '?';
    }
    return uri.size <= URI_SIZE_MAX;
}

/* The host without the default port of its scheme. */
static struct str bare_host(struct str scheme, struct str host)
{
    struct str port = str_is(scheme, "https") ? STR(":443") : STR(":80");
    return str_ends(host, port) ? str_slice(host, 0, host.size - port.size) : host;
}

static bool is_one_of(struct str scheme, struct str host, const struct str *hosts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (str_eq_nocase(bare_host(scheme, host), bare_host(scheme, hosts[i])))
            return true;
    return false;
}

static status split_uri(const struct sign_place *place, struct str uri, struct diag *diag,
                        struct target *out)
{
    ptrdiff_t colon = str_find(uri, ':');
    if (!is_plain_uri(uri) || colon < 0 ||
        !str_starts(str_from_pos(uri, (size_t)colon), STR("://")))
        return FAIL(diag, INVALID, "the field uri is no URL that can be signed");
    if (!str_eq_nocase(str_slice(uri, 0, (size_t)colon), place->scheme))
        return denied(diag, "it has another scheme than the warehouse's endpoint");
    struct str rest = str_from_pos(uri, (size_t)colon + 3);
    ptrdiff_t question = str_find(rest, '?');
    out->query = question < 0 ? STR("") : str_from_pos(rest, (size_t)question + 1);
    if (question >= 0)
        rest.size = (size_t)question;
    ptrdiff_t slash = str_find(rest, '/');
    out->host = slash < 0 ? rest : str_slice(rest, 0, (size_t)slash);
    out->path = slash < 0 ? STR("/") : str_from_pos(rest, (size_t)slash);
    return OK;
}

static status find_key(const struct sign_place *place, struct arena *arena, struct diag *diag,
                       struct target *target)
{
    struct str path = percent_decode(arena, str_from_pos(target->path, 1));
    if (path.data == NULL)
        return NO_MEMORY(diag);
    if (is_one_of(place->scheme, target->host, place->bucket_hosts, place->bucket_host_count)) {
        target->key = path;
        return OK;
    }
    if (!is_one_of(place->scheme, target->host, place->path_hosts, place->path_host_count))
        return denied(diag, "its host is not the warehouse's");
    ptrdiff_t slash = str_find(path, '/');
    struct str bucket = slash < 0 ? path : str_slice(path, 0, (size_t)slash);
    if (!str_eq(bucket, place->bucket))
        return denied(diag, "its bucket is not the warehouse's");
    target->key = slash < 0 ? STR("") : str_from_pos(path, (size_t)slash + 1);
    return OK;
}

/* --- parameters --- */

struct parameter {
    struct str name;
    struct str value;
};
struct parameters {
    struct parameter items[PARAMETERS_MAX];
    size_t count;
};

static const struct parameter *parameter_find(const struct parameters *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (str_is(list->items[i].name, name))
            return &list->items[i];
    return NULL;
}

static status read_query(struct str query, struct arena *arena, struct diag *diag,
                         struct parameters *out)
{
    out->count = 0;
    for (struct str part; query.size > 0 && str_split(&query, '&', &part);) {
        ptrdiff_t equals = str_find(part, '=');
        /* In a query a plus is a space, for S3 and for the signature. */
        struct parameter read = {
            percent_decode_form(arena, equals < 0 ? part : str_slice(part, 0, (size_t)equals)),
            percent_decode_form(arena,
                                equals < 0 ? STR("") : str_from_pos(part, (size_t)equals + 1))};
        if (read.name.data == NULL || read.value.data == NULL)
            return NO_MEMORY(diag);
        if (out->count == PARAMETERS_MAX)
            return denied(diag, "it has too many parameters");
        for (size_t i = 0; i < out->count; i++)
            if (str_eq_nocase(out->items[i].name, read.name))
                return denied(diag, "it has a parameter twice");
        out->items[out->count++] = read;
    }
    return OK;
}

/* --- shapes --- */

enum scope { ON_OBJECT, ON_LIST, ON_DELETE, ON_BUCKET };
enum { NAMES_MAX = 8 };

/* G3. A request has a shape when it has the required parameters and none but the named ones. */
struct shape {
    const char *method;
    enum scope scope;
    bool reads;
    const char *required[2];
    const char *optional[NAMES_MAX];
};
static const struct shape shapes[] = {
    {"GET", ON_OBJECT, true, {NULL}, {"x-id", "partNumber", "versionId"}},
    {"HEAD", ON_OBJECT, true, {NULL}, {"x-id", "partNumber", "versionId"}},
    {"PUT", ON_OBJECT, false, {NULL}, {"x-id"}},
    {"DELETE", ON_OBJECT, false, {NULL}, {"x-id"}},
    {"POST", ON_OBJECT, false, {"uploads"}, {"x-id"}},
    {"PUT", ON_OBJECT, false, {"uploadId", "partNumber"}, {"x-id"}},
    {"POST", ON_OBJECT, false, {"uploadId"}, {"x-id"}},
    {"DELETE", ON_OBJECT, false, {"uploadId"}, {"x-id"}},
    {"GET",
     ON_OBJECT,
     false,
     {"uploadId"},
     {"x-id", "max-parts", "part-number-marker", "encoding-type"}},
    {"GET",
     ON_LIST,
     true,
     {"list-type", "prefix"},
     {"delimiter", "continuation-token", "start-after", "max-keys", "encoding-type", "fetch-owner",
      "x-id"}},
    {"POST", ON_DELETE, false, {"delete"}, {"x-id"}},
    {"GET", ON_BUCKET, true, {"location"}, {NULL}},
};

static bool names_it(const struct shape *shape, struct str name)
{
    for (size_t i = 0; i < COUNTOF(shape->required); i++)
        if (shape->required[i] != NULL && str_is(name, shape->required[i]))
            return true;
    for (size_t i = 0; i < NAMES_MAX; i++)
        if (shape->optional[i] != NULL && str_is(name, shape->optional[i]))
            return true;
    return false;
}

static bool has_shape(const struct shape *shape, struct str method, bool on_object,
                      const struct parameters *list)
{
    if (!str_is(method, shape->method) || (shape->scope == ON_OBJECT) != on_object)
        return false;
    for (size_t i = 0; i < COUNTOF(shape->required); i++)
        if (shape->required[i] != NULL && parameter_find(list, shape->required[i]) == NULL)
            return false;
    for (size_t i = 0; i < list->count; i++)
        if (!names_it(shape, list->items[i].name))
            return false;
    return true;
}

static const struct shape *shape_of(struct str method, bool on_object,
                                    const struct parameters *list)
{
    for (size_t i = 0; i < COUNTOF(shapes); i++)
        if (has_shape(&shapes[i], method, on_object, list))
            return &shapes[i];
    return NULL;
}

static status check_list(const struct sign_place *place, const struct parameters *list,
                         struct arena *arena, struct diag *diag)
{
    if (!str_is(parameter_find(list, "list-type")->value, "2"))
        return denied(diag, "only ListObjectsV2 lists");
    if (!is_inside(place, parameter_find(list, "prefix")->value, arena))
        return denied(diag, "it lists outside of the table");
    return OK;
}

/* Whether all parsers read the body in the same way: it has no comments, sections or own entities,
 * and attributes only on the root. */
static bool has_plain_tags(struct str body)
{
    bool in_tag = false;
    bool is_root = false;
    for (size_t i = 0; i < body.size; i++) {
        struct str rest = str_from_pos(body, i);
        char c = body.data[i];
        if (c == '<') {
            bool is_head = str_starts(rest, STR("<?xml ")) && i == 0;
            is_root = is_head || str_starts(rest, STR("<Delete"));
            if (in_tag || str_starts(rest, STR("<!")) || (str_starts(rest, STR("<?")) && !is_head))
                return false;
            in_tag = true;
        }
        if (in_tag && !is_root && (c == '=' || c == '"' || c == '\''))
            return false;
        in_tag = in_tag && c != '>';
    }
    return true;
}

/* G5. Checks each Key of each Object. No other element may name a key. */
static status check_delete(const struct sign_place *place, struct str body, struct arena *arena,
                           struct diag *diag)
{
    struct xml xml;
    enum xml_event event = XML_TEXT;
    size_t keys = 0;
    if (!has_plain_tags(body))
        return denied(diag, "its body is no plain list of keys");
    xml_init(&xml, body);
    while (event != XML_END) {
        struct str text = {"", 0};
        if (!is_ok(xml_next(&xml, NULL, &event)))
            return denied(diag, "its body is no list of keys");
        if (event != XML_OPEN)
            continue;
        if (str_is(xml.name, "Delete") || str_is(xml.name, "Object"))
            continue;
        bool is_key = str_is(xml.name, "Key");
        if (!is_key && !str_is(xml.name, "Quiet"))
            return denied(diag, "its body has an element that is not known");
        if (!is_ok(xml_text_of(&xml, arena, NULL, &text)))
            return denied(diag, "its body is no list of keys");
        if (is_key && !is_key_inside(place, text, arena))
            return denied(diag, "it deletes outside of the table");
        keys += is_key ? 1 : 0;
    }
    if (keys == 0 || keys > DELETE_KEYS_MAX)
        return denied(diag, "it must delete 1 to 1000 objects, and its body must be sent along");
    return OK;
}

/* --- headers --- */

static bool starts_nocase(struct str text, struct str prefix)
{
    return text.size >= prefix.size && str_eq_nocase(str_slice(text, 0, prefix.size), prefix);
}

/* "/bucket/key" or "bucket/key", encoded. */
static bool is_source_inside(const struct sign_place *place, struct str value, struct arena *arena)
{
    struct str source = percent_decode(arena, value);
    if (source.data == NULL || str_find(source, '?') >= 0)
        return false;
    if (str_starts(source, STR("/")))
        source = str_from_pos(source, 1);
    ptrdiff_t slash = str_find(source, '/');
    return slash > 0 && str_eq(str_slice(source, 0, (size_t)slash), place->bucket) &&
           is_key_inside(place, str_from_pos(source, (size_t)slash + 1), arena);
}

static bool is_known_vendor_header(struct str name)
{
    static const char *const whole[] = {
        "x-amz-date",
        "x-amz-content-sha256",
        "x-amz-sdk-checksum-algorithm",
        "x-amz-trailer",
        "x-amz-te", /* Java's SDK asks for a checksum at the end of the body */
        "x-amz-decoded-content-length",
        "x-amz-storage-class",
        "x-amz-tagging",
        "x-amz-expected-bucket-owner",
        "x-amz-request-payer",
        "x-amz-mp-object-size",
        "x-amz-copy-source",
        "x-amz-metadata-directive",
        "x-amz-tagging-directive",
    };
    static const char *const begins[] = {"x-amz-checksum-", "x-amz-meta-",
                                         "x-amz-server-side-encryption", "x-amz-copy-source-"};
    for (size_t i = 0; i < COUNTOF(whole); i++)
        if (str_eq_nocase(name, str_from(whole[i])))
            return true;
    for (size_t i = 0; i < COUNTOF(begins); i++)
        if (starts_nocase(name, str_from(begins[i])))
            return true;
    return false;
}

/* Allows only known x-amz- headers, and copies only from inside the table (G4). */
static status check_headers(const struct sign_place *place, const struct sign_wanted *wanted,
                            struct arena *arena, struct diag *diag)
{
    for (size_t i = 0; i < wanted->header_count; i++) {
        const struct sigv4_header *header = &wanted->headers[i];
        for (size_t at = 0; at < header->value.size; at++)
            if ((unsigned char)header->value.data[at] < 0x20 && header->value.data[at] != '\t')
                return denied(diag, "a header has a control character");
        if (!starts_nocase(header->name, STR("x-amz-")))
            continue;
        if (!is_known_vendor_header(header->name))
            return denied(diag, "it has an x-amz- header that is not known");
        if (str_eq_nocase(header->name, STR("x-amz-copy-source")) &&
            !is_source_inside(place, header->value, arena))
            return denied(diag, "it copies from outside of the table");
    }
    return OK;
}

status sign_check(const struct sign_place *place, const struct sign_wanted *wanted,
                  struct arena *arena, struct diag *diag, struct sign_allowed *out)
{
    struct target target = {.key = {"", 0}};
    struct parameters list;
    TRY(split_uri(place, wanted->uri, diag, &target));
    TRY(find_key(place, arena, diag, &target));
    TRY(read_query(target.query, arena, diag, &list));
    bool on_object = target.key.size > 0;
    if (on_object && !is_key_inside(place, target.key, arena))
        return denied(diag, "its path is outside of the table");
    const struct shape *shape = shape_of(wanted->method, on_object, &list);
    if (shape == NULL)
        return denied(diag, "it is none of the requests that readers and writers of tables make");
    if (shape->scope == ON_LIST)
        TRY(check_list(place, &list, arena, diag));
    if (shape->scope == ON_DELETE)
        TRY(check_delete(place, wanted->body, arena, diag));
    TRY(check_headers(place, wanted, arena, diag));
    const struct parameter *upload = parameter_find(&list, "uploadId");
    bool is_upload = upload != NULL;
    if (is_upload && upload->value.size == 0) /* Some servers then delete or replace the file. */
        return denied(diag, "its uploadId is empty");
    *out = (struct sign_allowed){
        .host = bare_host(place->scheme, target.host),
        .path = target.path,
        .query = target.query,
        .reads = shape->reads,
        .deletes = shape->scope == ON_DELETE ||
                   (str_is(wanted->method, "DELETE") && shape->required[0] == NULL),
        .replaces = str_is(wanted->method, is_upload ? "POST" : "PUT"),
        .begins = !is_upload && shape->scope == ON_OBJECT &&
                  (str_is(wanted->method, "PUT") || str_is(wanted->method, "POST")),
        .has_body = shape->scope == ON_DELETE};
    return OK;
}
