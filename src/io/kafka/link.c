/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.c - frames of requests and answers, versions, SASL.
 *
 * closed -> versions -> [mechanism -> [challenge ->] outcome ->] ready. Each stage but the first
 * and the last waits for one answer. Any failure leads back to closed.
 */
#include "io/kafka/link.h"

#include "io/kafka/batches.h"
#include "io/kafka/wire.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    SILENCE_MS = 15000,
    RETRY_MS_LEAST = 25,
    RETRY_MS_MOST = 1000,
    REQUEST_BYTES_MAX = 16 << 20,
    GREETING_BYTES_MAX = 64 << 10, /* of an answer before the link is ready */
    ANSWER_BYTES_MAX = 256 << 20,
    KEEP_BYTES = 16 << 20
};

/* The oldest are those of Kafka 0.11, and for SASL of 1.0. Kafka 4 has the newest. */
static const struct {
    int16_t key, oldest, newest;
    char name[20];
} apis[API_COUNT] = {[API_FETCH] = {1, 4, 10, "Fetch"},
                     [API_LIST_OFFSETS] = {2, 2, 5, "ListOffsets"},
                     [API_METADATA] = {3, 4, 7, "Metadata"},
                     [API_OFFSET_COMMIT] = {8, 2, 6, "OffsetCommit"},
                     [API_FIND_COORDINATOR] = {10, 0, 2, "FindCoordinator"},
                     [API_SASL_HANDSHAKE] = {17, 1, 1, "SaslHandshake"},
                     [API_SASL_AUTHENTICATE] = {36, 0, 1, "SaslAuthenticate"},
                     [API_VERSIONS] = {18, 0, 0, "ApiVersions"}};

/* --- opening and closing --- */

void link_init(struct link *link, struct link_setup *setup)
{
    *link = (struct link){.setup = setup};
    arena_init(&link->arena, allocator_heap(), 4 * REQUEST_BYTES_MAX);
}

static void hang_up(struct link *link)
{
    dial_close(link->dial);
    link->dial = NULL;
    link->stage = LINK_CLOSED;
    link->is_waiting = link->has_answer = false;
    link->sent = link->received = 0;
    arena_reset(&link->arena);
    buf_init(&link->out, &link->arena, REQUEST_BYTES_MAX);
}

void link_deinit(struct link *link)
{
    hang_up(link);
    arena_deinit(&link->arena);
    mem_free(link->in);
}

void link_fail(struct link *link, const char *format, ...)
{
    char why[LINK_ERROR_MAX / 2];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, sizeof(why), format, arguments);
    va_end(arguments);
    (void)snprintf(link->setup->error, LINK_ERROR_MAX, "broker %s:%u: %s", link->address.host,
                   link->address.port, why);
    link->attempt += link->stage != LINK_READY;
    link->retry_ms =
        link_now_ms(link->setup) +
        u64_min((uint64_t)RETRY_MS_LEAST << u64_min(link->failures++, 8), RETRY_MS_MOST);
    hang_up(link);
}

bool link_aim(struct link *link, struct str host, int64_t port)
{
    if (host.size == 0 || host.size >= LINK_HOST_MAX || str_find(host, '\0') >= 0 || port <= 0 ||
        port > UINT16_MAX)
        return false;
    if (str_is(host, link->address.host) && port == link->address.port)
        return true;
    link->address = (struct link_address){.port = (uint16_t)port};
    memcpy(link->address.host, host.data, host.size);
    link->retry_ms = 0;
    hang_up(link);
    return true;
}

bool link_is_ready(struct link *link)
{
    const struct dial_target target = {link->address.host, link->address.port, link->attempt,
                                       link->setup->tls};
    if (link->stage != LINK_CLOSED || link_now_ms(link->setup) < link->retry_ms)
        return link->stage == LINK_READY;
    struct diag diag = {.count = 0};
    status opened = dial_open(&target, &diag, &link->dial);
    if (!is_ok(opened)) {
        link_fail(link, "%s", diag_message(&diag, opened.code));
        return false;
    }
    link->stage = LINK_VERSIONS;
    link->versions[API_VERSIONS] = 0;
    (void)link_begin(link, API_VERSIONS);
    link_send(link);
    return false;
}

/* --- frames --- */

static status write_some(struct link *link, struct diag *diag)
{
    TRY(buf_finish(&link->out, "a request", diag));
    for (size_t size = 1; link->sent < link->out.size && size > 0; link->sent += size)
        TRY(dial_write(link->dial, str_from_pos(buf_view(&link->out), link->sent), diag, &size));
    if (link->sent == link->out.size)
        link->sent = link->out.size = 0;
    return OK;
}

static void fail_io(struct link *link, status result, const struct diag *diag)
{
    bool is_refused = strstr(diag_message(diag, result.code), "refused") != NULL;
    link_fail(link, "%s%s", diag_message(diag, result.code),
              link->stage == LINK_VERSIONS && !is_refused
                  ? ". Check that the pipeline's security is that of the listener"
              : link->stage == LINK_READY && link->failures > 0 && link->setup->sasl_user.size == 0
                  ? ". The listener may need SASL"
                  : "");
}

int16_t link_begin(struct link *link, enum kafka_api api)
{
    ASSERT(link->dial != NULL && link->versions[api] >= 0);
    link->request_at = link->out.size;
    link->correlation = (link->correlation + 1) & 0x3fffffff;
    wire_put(&link->out, 4, 0);
    wire_put(&link->out, 2, apis[api].key);
    wire_put(&link->out, 2, link->versions[api]);
    wire_put(&link->out, 4, link->correlation);
    wire_put_text(&link->out, STR("tarn"));
    return link->versions[api];
}

void link_send(struct link *link)
{
    struct diag diag = {.count = 0};
    wire_set(&link->out, link->request_at, 4, (int64_t)(link->out.size - link->request_at - 4));
    if (!link->is_waiting)
        link->progress_ms = link_now_ms(link->setup);
    link->is_waiting = true;
    link->has_answer = false;
    status written = write_some(link, &diag);
    if (!is_ok(written))
        fail_io(link, written, &diag);
}

static status make_room(struct link *link, struct diag *diag)
{
    struct cursor at = cursor_of((struct str){link->head, sizeof(link->head)});
    size_t size = wire_number(&at, 4);
    if (size < 4 || size > (link->stage == LINK_READY ? ANSWER_BYTES_MAX : GREETING_BYTES_MAX))
        return FAIL(diag, UNAVAILABLE, "it announces an answer of %zu bytes", size);
    if (size > link->in_capacity || link->in_capacity > u64_max(KEEP_BYTES, 2 * size)) {
        mem_free(link->in);
        link->in = mem_alloc(size + size / 4);
        link->in_capacity = link->in == NULL ? 0 : size + size / 4;
    }
    link->in_size = size;
    return link->in != NULL ? OK : FAIL(diag, NOMEM, "there is no memory for its answer");
}

static struct cursor answer_of(const struct link *link)
{
    return cursor_of((struct str){link->in, link->in_size});
}

static status read_some(struct link *link, struct diag *diag)
{
    const size_t head = sizeof(link->head);
    for (size_t size = 1; size > 0 && link->is_waiting;) {
        size_t got = link->received;
        if (got < head)
            TRY(dial_read(link->dial, link->head + got, head - got, diag, &size));
        else
            TRY(dial_read(link->dial, link->in + got - head, link->in_size - (got - head), diag,
                          &size));
        link->received += size;
        if (size > 0)
            link->progress_ms = link_now_ms(link->setup);
        if (got < head && link->received == head) {
            TRY(make_room(link, diag));
        } else if (got >= head && link->received == head + link->in_size) {
            struct cursor at = answer_of(link);
            link->received = 0;
            link->has_answer = wire_i32(&at) == link->correlation;
            link->is_waiting = !link->has_answer;
        }
    }
    if (link->is_waiting && link_now_ms(link->setup) > link->progress_ms + SILENCE_MS)
        return FAIL(diag, UNAVAILABLE, "it has not answered for %d s", SILENCE_MS / 1000);
    return OK;
}

bool link_take(struct link *link, struct cursor *out)
{
    if (!link->has_answer)
        return false;
    link->has_answer = false;
    if (link->stage == LINK_READY)
        link->failures = 0;
    *out = answer_of(link);
    (void)wire_i32(out);
    return true;
}

/* --- the greeting --- */

static status refused(struct diag *diag, int16_t error, struct str text)
{
    return FAIL(diag, DENIED, "SASL authentication has failed: %.*s",
                STR_ARG(text.size > 0 ? str_cut(text, 200) : str_from(kafka_error_text(error))));
}

static status take_versions(struct link *link, struct cursor *at, struct diag *diag)
{
    bool has_sasl = link->setup->sasl_user.size > 0;
    (void)wire_i16(at);
    for (size_t api = 0; api < API_VERSIONS; api++)
        link->versions[api] = -1;
    for (size_t left = wire_count(at, 6); left > 0; left--) {
        int16_t key = wire_i16(at), oldest = wire_i16(at), newest = wire_i16(at);
        for (size_t api = 0; api < API_VERSIONS; api++)
            if (key == apis[api].key && oldest <= apis[api].newest && newest >= apis[api].oldest)
                link->versions[api] = (int16_t)i64_min(newest, apis[api].newest);
    }
    for (size_t api = 0; api < API_VERSIONS; api++)
        if (link->versions[api] < 0 &&
            (api <= API_METADATA || (has_sasl && api >= API_SASL_HANDSHAKE)))
            return FAIL(diag, UNSUPPORTED, "it has none of the versions %d to %d of the request %s",
                        apis[api].oldest, apis[api].newest, apis[api].name);
    link->stage = has_sasl ? LINK_MECHANISM : LINK_READY;
    if (has_sasl) {
        (void)link_begin(link, API_SASL_HANDSHAKE);
        wire_put_text(&link->out, link->setup->sasl_mechanism);
        link_send(link);
    }
    return OK;
}

static size_t begin_token(struct link *link)
{
    (void)link_begin(link, API_SASL_AUTHENTICATE);
    wire_put(&link->out, 4, 0);
    return link->out.size;
}

static void send_token(struct link *link, size_t token_at, enum link_stage next)
{
    wire_set(&link->out, token_at - 4, 4, (int64_t)(link->out.size - token_at));
    link->stage = next;
    link_send(link);
}

static bool is_scram(const struct link *link)
{
    return str_starts(link->setup->sasl_mechanism, STR("SCRAM"));
}

static status take_mechanism(struct link *link, struct cursor *at, struct diag *diag)
{
    const struct link_setup *setup = link->setup;
    int16_t error = wire_i16(at);
    unsigned char random[24];
    if (error != 0)
        return refused(diag, error, STR(""));
    size_t token_at = begin_token(link);
    if (is_scram(link)) {
        link->scram = (struct scram){str_ends(setup->sasl_mechanism, STR("512")), setup->sasl_user,
                                     setup->sasl_password};
        setup->env->ops->random(setup->env, random, sizeof(random));
        for (size_t i = 0; i < sizeof(random); i++)
            (void)snprintf(link->scram.nonce + 2 * i, 3, "%02x", random[i]);
        scram_begin(&link->scram, &link->out);
    } else {
        buf_byte(&link->out, 0);
        buf_str(&link->out, setup->sasl_user);
        buf_byte(&link->out, 0);
        buf_str(&link->out, setup->sasl_password);
    }
    send_token(link, token_at, is_scram(link) ? LINK_CHALLENGE : LINK_OUTCOME);
    return OK;
}

static status take_token(struct link *link, struct cursor *at, struct diag *diag)
{
    int16_t error = wire_i16(at);
    struct str text = wire_text(at), token = wire_take(at, wire_number(at, 4));
    if (error != 0 || at->failed)
        return refused(diag, error, text);
    if (link->stage == LINK_CHALLENGE) {
        size_t token_at = begin_token(link);
        TRY(scram_prove(&link->scram, token, &link->out, diag));
        send_token(link, token_at, LINK_OUTCOME);
        return OK;
    }
    if (is_scram(link))
        TRY(scram_verify(&link->scram, token, diag));
    link->stage = LINK_READY;
    return OK;
}

bool link_step(struct link *link)
{
    struct diag diag = {.count = 0};
    struct cursor at;
    if (!link->is_waiting)
        return false;
    status result = write_some(link, &diag);
    if (is_ok(result))
        result = read_some(link, &diag);
    if (!is_ok(result)) {
        fail_io(link, result, &diag);
    } else if (link->stage != LINK_READY && link_take(link, &at)) {
        result = link->stage == LINK_VERSIONS    ? take_versions(link, &at, &diag)
                 : link->stage == LINK_MECHANISM ? take_mechanism(link, &at, &diag)
                                                 : take_token(link, &at, &diag);
        if (!is_ok(result))
            link_fail(link, "%s", diag_message(&diag, result.code));
    }
    return !link->is_waiting;
}
