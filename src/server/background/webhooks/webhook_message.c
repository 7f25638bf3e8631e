/* SPDX-License-Identifier: Apache-2.0 */
/*
 * webhook_message.c - one message: what one request changed, signed.
 * https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/standard-webhooks.md
 *
 * {"type":"catalog.changed","timestamp":..,"data":{"warehouse":..,"events":[..]}}, with the events
 * as the feed has them. The id is made of warehouse, position and time, so a message that is sent
 * again has the same id.
 */
#include "base/base64.h"
#include "base/timefmt.h"
#include "io/net/digest.h"
#include "server/background/webhooks/webhook_sender_internal.h"
#include "state/access/passwords.h"

#include <inttypes.h>

enum { MESSAGE_MAX = 64 << 20, SECRET_MIN = 16 };

struct str webhook_sender_about(struct arena *arena, struct str warehouse, struct str name)
{
    return arena_printf(arena, "webhook/%.*s/%.*s", STR_ARG(warehouse), STR_ARG(name));
}

struct str webhook_sender_about_url(struct arena *arena, struct str warehouse, struct str name)
{
    return arena_printf(arena, "webhook-url/%.*s/%.*s", STR_ARG(warehouse), STR_ARG(name));
}

status webhook_sender_secret(struct str text, struct arena *arena, struct diag *diag,
                             struct str *out)
{
    const struct str head = STR("whsec_");
    struct str bytes = {"", 0};
    bool is_one = str_starts(text, head) &&
                  is_ok(base64_decode(arena, str_from_pos(text, head.size), NULL, &bytes)) &&
                  bytes.size >= SECRET_MIN;
    if (!is_one)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "a webhook's secret is whsec_ and at least 16 bytes in base64");
    *out = bytes;
    return OK;
}

static void begin(struct json_writer *w, const char *type, uint64_t timestamp_ms,
                  struct str warehouse)
{
    char when[TIMEFMT_SIZE];
    timefmt_iso_ms(timestamp_ms, when);
    jw_object(w);
    jw_put_cstr(w, "type", type);
    jw_put_cstr(w, "timestamp", when);
    jw_put_object(w, "data");
    jw_put_str(w, "warehouse", warehouse);
}

status webhook_sender__changed(const struct catalog_webhook *hook, const struct json *events,
                               size_t from, size_t to, struct arena *arena, struct diag *diag,
                               struct webhook_sender_message *out)
{
    const struct json *first = json_at(events, from);
    struct json_writer w;
    struct buf body;
    struct str request = json_text(first, "request-id");
    uint64_t timestamp_ms = json_u64_or(first, "timestamp-ms", 0);
    buf_init(&body, arena, MESSAGE_MAX);
    json_writer_init(&w, &body);
    begin(&w, "catalog.changed", timestamp_ms, hook->warehouse_name);
    jw_put_array(&w, "events");
    for (size_t i = from; i < to; i++)
        jw_value(&w, json_at(events, i));
    jw_end(&w);
    jw_end(&w);
    jw_end(&w);
    TRY(buf_finish(&body, "a webhook's message", diag));
    (void)passwords_hide_in_json(body.data, body.size);
    out->body = buf_view(&body);
    return TEXT_PRINTF(arena, out->id, diag, "tarn-%" PRIu32 "-%.*s-%" PRIu64, hook->warehouse,
                       STR_ARG(request), timestamp_ms);
}

status webhook_sender__lost(const struct catalog_webhook *hook, uint64_t now_ms,
                            struct arena *arena, struct diag *diag,
                            struct webhook_sender_message *out)
{
    struct json_writer w;
    struct buf body;
    buf_init(&body, arena, MESSAGE_MAX);
    json_writer_init(&w, &body);
    begin(&w, "catalog.events-lost", now_ms, hook->warehouse_name);
    jw_end(&w);
    jw_end(&w);
    TRY(buf_finish(&body, "a webhook's message", diag));
    out->body = buf_view(&body);
    return TEXT_PRINTF(arena, out->id, diag, "tarn-%" PRIu32 "-lost-%.*s", hook->warehouse,
                       STR_ARG(hook->progress.token));
}

/* "v1," and the HMAC of "<id>.<seconds>.<body>" in base64. */
static status sign(const struct webhook_sender_message *message, struct str secret,
                   struct str seconds, struct arena *arena, struct diag *diag, struct str *out)
{
    unsigned char mac[DIGEST_SHA256_SIZE];
    struct buf text;
    buf_init(&text, arena, MESSAGE_MAX + 1024);
    buf_printf(&text, "%.*s.%.*s.", STR_ARG(message->id), STR_ARG(seconds));
    buf_str(&text, message->body);
    TRY(buf_finish(&text, "a text to sign", diag));
    TRY(digest_hmac_sha256(secret, buf_view(&text), diag, mac));
    struct str code = base64_encode(arena, mac, sizeof(mac));
    *out = arena_printf(arena, "v1,%.*s", STR_ARG(code));
    return out->data != NULL && code.data != NULL ? OK : NO_MEMORY(diag);
}

status webhook_sender__send(struct transport *transport, const struct catalog_webhook *hook,
                            struct str secret, const struct webhook_sender_message *message,
                            uint64_t now_s, struct arena *arena, struct diag *diag)
{
    struct transport_answer answer;
    enum transport_failure failure = TRANSPORT_FAILED_BEFORE;
    struct str seconds = arena_printf(arena, "%" PRIu64, now_s);
    struct str url = arena_copy(arena, hook->url);
    struct str signature = {"", 0};
    if (seconds.data == NULL || url.data == NULL)
        return NO_MEMORY(diag);
    TRY(sign(message, secret, seconds, arena, diag, &signature));
    const struct http_header headers[] = {{STR("content-type"), STR("application/json")},
                                          {STR("user-agent"), STR("tarn/" TARN_VERSION)},
                                          {STR("webhook-id"), message->id},
                                          {STR("webhook-timestamp"), seconds},
                                          {STR("webhook-signature"), signature}};
    const struct transport_request request = {.method = "POST",
                                              .url = url.data,
                                              .headers = headers,
                                              .header_count = COUNTOF(headers),
                                              .body = message->body,
                                              .answer_bytes_max = 64 << 10};
    TRY(transport_call(transport, &request, arena, diag, &answer, &failure));
    if (answer.status_code / 100 != 2)
        return FAIL(diag, UNAVAILABLE, "the receiver answered %d", answer.status_code);
    return OK;
}
