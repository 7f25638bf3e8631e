/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tracing_config.c - reads the variables. No warning quotes a value: it may be a secret.
 */
#include "io/net/tracing/tracing_config.h"

#include "base/percent.h"

#include <stdio.h>
#include <stdlib.h>

enum { HOUR_MS = 3600 * 1000, QUEUE_MAX = 65536, PAIRS_BYTES_MAX = 16 << 10 };

struct reader {
    tracing_getenv *get;
    void *context;
    struct arena *arena;
    struct log *log;
};

struct variable {
    char name[64];
    struct str value; /* zero-terminated; empty: not set */
};

static struct variable variable(const struct reader *reader, const char *prefix, const char *name)
{
    struct variable found;
    (void)snprintf(found.name, sizeof(found.name), "OTEL_%s%s", prefix, name);
    const char *value = reader->get(reader->context, found.name);
    found.value = str_from(value == NULL ? "" : value);
    return found;
}

/* The variable for traces wins over that for all signals. */
static struct variable exporter_variable(const struct reader *reader, const char *name)
{
    struct variable own = variable(reader, "EXPORTER_OTLP_TRACES_", name);
    return own.value.size > 0 ? own : variable(reader, "EXPORTER_OTLP_", name);
}

static void ignore(const struct reader *reader, struct variable wrong, const char *takes)
{
    LOG(reader->log, WARN, "tracing.variable.ignored", "a variable has a wrong value",
        CSTR("variable", wrong.name), CSTR("takes", takes));
}

static bool is(struct variable given, const char *word)
{
    return str_eq_nocase(str_trim(given.value), str_from(word));
}

static bool flag(const struct reader *reader, struct variable given, bool otherwise)
{
    if (is(given, "true") || is(given, "false"))
        return is(given, "true");
    if (given.value.size > 0)
        ignore(reader, given, "true or false");
    return otherwise;
}

static uint32_t number(const struct reader *reader, struct variable given, uint32_t least,
                       uint32_t most, uint32_t otherwise)
{
    uint64_t value = 0;
    if (str_to_u64(str_trim(given.value), &value) && value >= least)
        return (uint32_t)u64_min(value, most);
    if (given.value.size > 0)
        ignore(reader, given, least == 0 ? "a whole number" : "a whole number above 0");
    return otherwise;
}

/* 0 means no limit. */
static uint32_t timeout(const struct reader *reader, struct variable given, uint32_t otherwise)
{
    uint32_t ms = number(reader, given, 0, HOUR_MS, otherwise);
    return ms == 0 ? HOUR_MS : ms;
}

static const char *path(const struct reader *reader, const char *name)
{
    struct str value = exporter_variable(reader, name).value;
    return value.size > 0 ? value.data : NULL;
}

/* --- lists of pairs: a=1,b=x%20y --- */

/* False also for control characters, which could end a header. */
static bool decode(struct arena *arena, struct str text, struct str *out)
{
    *out = percent_decode(arena, text);
    for (size_t i = 0; i < out->size; i++)
        if ((unsigned char)out->data[i] < ' ' || out->data[i] == 0x7f)
            return false;
    return out->data != NULL && percent_is_whole(text) && str_is_utf8(*out);
}

static bool is_name(struct str name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] <= ' ' || name.data[i] > '~' || name.data[i] == ':')
            return false;
    return name.size > 0;
}

void tracing_pairs_default(struct tracing_pairs *pairs, struct str name, struct str value)
{
    for (size_t i = 0; i < pairs->count; i++)
        if (str_eq(pairs->items[i].name, name))
            return;
    if (pairs->count < TRACING_PAIRS_MAX)
        pairs->items[pairs->count++] = (struct http_header){name, value};
}

static bool read_pairs(struct arena *arena, struct str text, struct tracing_pairs *pairs)
{
    struct str part;
    if (text.size > PAIRS_BYTES_MAX)
        return false;
    while (str_split(&text, ',', &part)) {
        struct http_header pair;
        ptrdiff_t equals = str_find(part, '=');
        if (str_trim(part).size == 0)
            continue;
        if (equals < 0 || pairs->count == TRACING_PAIRS_MAX ||
            !decode(arena, str_trim(str_slice(part, 0, (size_t)equals)), &pair.name) ||
            !decode(arena, str_trim(str_from_pos(part, (size_t)equals + 1)), &pair.value) ||
            !is_name(pair.name))
            return false;
        tracing_pairs_default(pairs, pair.name, pair.value);
    }
    return true;
}

/* A list with an error is ignored as a whole. */
static void pairs(const struct reader *reader, struct variable given, struct tracing_pairs *out)
{
    size_t before = out->count;
    if (read_pairs(reader->arena, given.value, out))
        return;
    out->count = before;
    ignore(reader, given, "at most 32 pairs as a=1,b=2, with percent-encoded values");
}

/* --- the parts --- */

static bool exports_otlp(const struct reader *reader)
{
    struct variable exporters = variable(reader, "", "TRACES_EXPORTER");
    struct str rest = exporters.value;
    struct str part;
    if (is(exporters, "none"))
        return false;
    while (str_split(&rest, ',', &part))
        if (str_eq_nocase(str_trim(part), STR("otlp")))
            return true;
    if (exporters.value.size > 0)
        ignore(reader, exporters, "otlp or none");
    return true;
}

static const char *read_url(const struct reader *reader)
{
    struct variable endpoint = exporter_variable(reader, "ENDPOINT");
    struct variable protocol = exporter_variable(reader, "PROTOCOL");
    struct str url = str_trim(endpoint.value);
    if (url.size == 0 || flag(reader, variable(reader, "", "SDK_DISABLED"), false) ||
        !exports_otlp(reader))
        return NULL;
    if (!str_starts(url, STR("http://")) && !str_starts(url, STR("https://"))) {
        ignore(reader, endpoint, "a URL with http:// or https://; no traces are sent");
        return NULL;
    }
    if (is(protocol, "grpc")) {
        ignore(reader, protocol,
               "http/protobuf, with the collector's port for it (4318); no traces are sent");
        return NULL;
    }
    if (protocol.value.size > 0 && !is(protocol, "http/protobuf"))
        ignore(reader, protocol, "http/protobuf");
    bool is_whole = strstr(endpoint.name, "TRACES") != NULL;
    const char *rest = is_whole ? "" : str_ends(url, STR("/")) ? "v1/traces" : "/v1/traces";
    return arena_printf(reader->arena, "%.*s%s", STR_ARG(url), rest).data;
}

static void read_exporter(const struct reader *reader, struct tracing_config *out)
{
    struct variable compression = exporter_variable(reader, "COMPRESSION");
    pairs(reader, exporter_variable(reader, "HEADERS"), &out->headers);
    out->tls = (struct transport_tls){.ca = path(reader, "CERTIFICATE"),
                                      .cert = path(reader, "CLIENT_CERTIFICATE"),
                                      .key = path(reader, "CLIENT_KEY")};
    out->gzip = is(compression, "gzip");
    if (compression.value.size > 0 && !out->gzip && !is(compression, "none"))
        ignore(reader, compression, "gzip or none");
    out->attempt_timeout_ms = timeout(reader, exporter_variable(reader, "TIMEOUT"), 10000);
    out->batch_timeout_ms = timeout(reader, variable(reader, "BSP_", "EXPORT_TIMEOUT"), 30000);
    out->delay_ms = number(reader, variable(reader, "BSP_", "SCHEDULE_DELAY"), 0, HOUR_MS, 5000);
    out->queue_max = number(reader, variable(reader, "BSP_", "MAX_QUEUE_SIZE"), 1, QUEUE_MAX, 2048);
    out->batch_max = number(reader, variable(reader, "BSP_", "MAX_EXPORT_BATCH_SIZE"), 1,
                            out->queue_max, (uint32_t)u64_min(512, out->queue_max));
}

static double ratio(const struct reader *reader, double otherwise)
{
    struct variable given = variable(reader, "", "TRACES_SAMPLER_ARG");
    char *end = NULL;
    if (given.value.size == 0)
        return otherwise;
    double value = strtod(given.value.data, &end);
    if (end != given.value.data && str_trim(str_from(end)).size == 0 && value >= 0 && value <= 1)
        return value;
    ignore(reader, given, "a number from 0 to 1");
    return otherwise;
}

static void read_sampler(const struct reader *reader, struct tracing_config *out)
{
    struct variable sampler = variable(reader, "", "TRACES_SAMPLER");
    bool is_off = is(sampler, "always_off");
    out->follows_parent = !is_off && !is(sampler, "always_on") && !is(sampler, "traceidratio");
    if (is(sampler, "always_on") || is(sampler, "parentbased_always_on")) {
        out->ratio = 1;
    } else if (is_off || is(sampler, "parentbased_always_off")) {
        out->ratio = 0;
    } else if (is(sampler, "traceidratio") || is(sampler, "parentbased_traceidratio")) {
        out->ratio = ratio(reader, 1);
    } else {
        if (sampler.value.size > 0)
            ignore(reader, sampler,
                   "always_on, always_off or traceidratio, with or without parentbased_ before it");
        out->ratio = ratio(reader, (double)1 / 100);
    }
    out->keeps_tail = flag(reader, variable(reader, "TARN_", "TAIL_SAMPLING"), !is_off);
    out->slow_ms = number(reader, variable(reader, "TARN_", "SLOW_MS"), 1, HOUR_MS, 500);
    out->has_exemplars = !is(variable(reader, "", "METRICS_EXEMPLAR_FILTER"), "always_off");
}

static void read_resource(const struct reader *reader, struct tracing_config *out)
{
    struct str service = variable(reader, "", "SERVICE_NAME").value;
    if (service.size > 0)
        tracing_pairs_default(&out->resource, STR("service.name"), service);
    pairs(reader, variable(reader, "", "RESOURCE_ATTRIBUTES"), &out->resource);
    uint32_t general = number(reader, variable(reader, "", "ATTRIBUTE_VALUE_LENGTH_LIMIT"), 0,
                              TRACING_TEXT_MAX, TRACING_TEXT_MAX);
    out->text_max = number(reader, variable(reader, "SPAN_", "ATTRIBUTE_VALUE_LENGTH_LIMIT"), 0,
                           TRACING_TEXT_MAX, general);
}

void tracing_config_read(tracing_getenv *get, void *context, struct arena *arena, struct log *log,
                         struct tracing_config *out)
{
    const struct reader reader = {get, context, arena, log};
    *out = (struct tracing_config){.url = read_url(&reader)};
    if (out->url == NULL)
        return;
    read_exporter(&reader, out);
    read_sampler(&reader, out);
    read_resource(&reader, out);
}
