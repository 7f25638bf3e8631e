/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client.c - sets up, opens and closes the library's two clients, and keeps their last errors.
 */
#include "io/kafka/kafka_internal.h"
#include "io/net/http/authorities.h"

#include <inttypes.h>
#include <stdio.h>

enum { SETTINGS_BYTES = 1 << 20, TOPICS_MAX = 8192, TOPIC_NAME_MAX = 249 };

/* --- settings --- */

struct setting {
    const char *name;
    struct str value;
};
struct setup {
    const struct kafka_options *options;
    rd_kafka_conf_t *conf;
    struct arena *arena;
    struct diag *diag;
};

static status set_all(const struct setup *setup, const struct setting *settings, size_t count)
{
    char why[KAFKA_ERROR_MAX];
    for (size_t i = 0; i < count; i++) {
        if (settings[i].value.size == 0 && settings[i].value.data != NULL)
            continue;
        const char *value = settings[i].value.data == NULL
                                ? NULL
                                : arena_copy(setup->arena, settings[i].value).data;
        if (value == NULL || settings[i].name == NULL)
            return NO_MEMORY(setup->diag);
        if (rd_kafka_conf_set(setup->conf, settings[i].name, value, why, sizeof(why)) !=
            RD_KAFKA_CONF_OK)
            return FAIL(setup->diag, INVALID, "Kafka's client refuses the setting %s: %s",
                        settings[i].name, why);
    }
    return OK;
}

static struct str given(struct str text)
{
    return text.size > 0 ? text : STR("");
}

static status set_security(const struct setup *setup)
{
    static const char *const protocols[2][2] = {{"plaintext", "ssl"},
                                                {"sasl_plaintext", "sasl_ssl"}};
    const struct kafka_options *o = setup->options;
    const char *authorities =
        authorities_file() != NULL ? authorities_file() : authorities_folder();
    bool has_password = o->sasl_user.size > 0 && !kafka__has_tokens(o);
    const struct setting settings[] = {
        {"security.protocol", str_from(protocols[o->sasl_mechanism.size > 0][o->has_tls])},
        {"ssl.ca.pem", o->has_tls ? given(o->ca_certificate) : STR("")},
        {"ssl.ca.location", o->has_tls && o->ca_certificate.size == 0 && authorities != NULL
                                ? str_from(authorities)
                                : STR("")},
        {"ssl.certificate.pem", given(o->client_certificate)},
        {"ssl.key.pem", given(o->client_key)},
        {"ssl.key.password", given(o->client_key_password)},
        {"sasl.mechanism", kafka__has_tokens(o) ? STR("OAUTHBEARER") : given(o->sasl_mechanism)},
        {"sasl.username", has_password ? o->sasl_user : STR("")},
        {"sasl.password", has_password ? given(o->sasl_password) : STR("")},
        /* The library runs no `kinit`. Kerberos gets tickets with KRB5_CLIENT_KTNAME by itself. */
        {"sasl.kerberos.min.time.before.relogin",
         str_is(o->sasl_mechanism, "GSSAPI") ? STR("0") : STR("")}};
    return set_all(setup, settings, COUNTOF(settings));
}

/* What a user's settings may replace. */
static status set_defaults(const struct setup *setup)
{
    const struct setting settings[] = {
        {"client.id", STR("tarn")},
        {"fetch.max.bytes",
         arena_printf(setup->arena, "%" PRIu64, setup->options->ahead_bytes / 2)},
        {"receive.message.max.bytes", STR("268435456")},
        {"fetch.error.backoff.ms", STR("100")},
        {"reconnect.backoff.max.ms", STR("1000")},
        {"socket.keepalive.enable", STR("true")},
        {"socket.nagle.disable", STR("true")}};
    const struct json *value;
    struct str name, text;
    TRY(set_all(setup, settings, COUNTOF(settings)));
    for (struct json_iter iter = json_iter(setup->options->settings);
         json_next(&iter, &name, &value);)
        if (json_as_str(value, &text) && !str_is(name, "sasl.oauthbearer.extensions"))
            TRY(set_all(setup, &(struct setting){arena_copy(setup->arena, name).data, text}, 1));
    return OK;
}

/* The library drops an address whose scheme is not that of its own security, and all behind it. */
static struct str without_schemes(struct str brokers, struct arena *arena)
{
    struct str broker;
    struct buf list;
    buf_init(&list, arena, SIZE_MAX);
    for (struct str rest = brokers; str_split(&rest, ',', &broker);)
        buf_printf(&list, "%.*s,",
                   STR_ARG(str_trim(str_from_pos(broker, (size_t)(str_rfind(broker, '/') + 1)))));
    return list.failed == STATUS_OK ? buf_view(&list) : (struct str){NULL, 0};
}

static status set_fixed(const struct setup *setup, bool reads)
{
    const struct kafka_options *o = setup->options;
    const struct setting both[] = {{"bootstrap.servers", without_schemes(o->brokers, setup->arena)},
                                   {"enable.auto.commit", STR("false")},
                                   {"auto.commit.enable", STR("false")},
                                   {"enable.auto.offset.store", STR("false")},
                                   {"auto.offset.reset", STR("error")},
                                   {"allow.auto.create.topics", STR("false")},
                                   {"isolation.level", STR("read_committed")},
                                   {"check.crcs", STR("true")},
                                   {"enable.partition.eof", STR("true")},
                                   {"enable.metrics.push", STR("false")},
                                   {"log.queue", STR("true")},
                                   {"log.thread.name", STR("false")},
                                   {"fetch.queue.backoff.ms", STR("5")}};
    const struct setting reading[] = {
        {"queued.max.messages.kbytes",
         arena_printf(setup->arena, "%" PRIu64, o->ahead_bytes >> 10)},
        {"queued.min.messages",
         arena_printf(setup->arena, "%" PRIu64, o->ahead_bytes / KAFKA_QUEUED_MESSAGE_BYTES)}};
    /* A broker sends one batch of messages even if it is larger than the fetch. */
    const struct setting asking[] = {
        {"group.id",
         arena_printf(setup->arena, "tarn.%.*s.%.*s", STR_ARG(o->warehouse), STR_ARG(o->pipeline))},
        {"max.partition.fetch.bytes", STR("65536")},
        {"queued.min.messages", STR("1")}};
    TRY(set_all(setup, both, COUNTOF(both)));
    return reads ? set_all(setup, reading, COUNTOF(reading))
                 : set_all(setup, asking, COUNTOF(asking));
}

/* --- errors --- */

void kafka__note(struct kafka_client *client, const char *error)
{
    const char *timing = strstr(error, " (after "); /* differs each time */
    size_t size = timing != NULL ? (size_t)(timing - error) : strlen(error);
    struct str text = str_cut((struct str){error, size}, KAFKA_ERROR_MAX - 1);
    bool is_text = str_is_utf8(text);
    for (size_t i = 0; i < text.size; i++)
        client->error[i] = is_text || (unsigned char)text.data[i] < 0x80 ? text.data[i] : '?';
    client->error[text.size] = '\0';
}

static struct kafka_client *client_of(void *context, const rd_kafka_t *native)
{
    struct kafka *kafka = context;
    return native == kafka->reading.native ? &kafka->reading : &kafka->asking;
}

static bool has(const char *text, const char *words)
{
    return strstr(text, words) != NULL;
}

/* The library has several texts for one cause, and they name its own settings. NULL: none fits. */
static const char *cause_in(const char *text)
{
    if (has(text, "certificate verify failed") || has(text, "ostname mismatch"))
        return "its certificate is refused: check \"ca-certificate\", and that the certificate has "
               "this name of the broker";
    if (has(text, "Invalid response size") ||
        (has(text, "Disconnected") &&
         (has(text, "APIVERSION_QUERY") || has(text, "SSL_HANDSHAKE"))))
        return "it ends the connection at once: if it is up, check that the pipeline's security "
               "matches the listener";
    if (has(text, "Disconnected") && has(text, "in state UP"))
        return "it has closed the connection; if it always does, it may need SASL";
    return NULL;
}

/* "sasl_ssl://host:9092/bootstrap: what" becomes "broker host:9092: what". */
static void note_failure(struct kafka_client *client, const char *text)
{
    const char *what = strstr(text, ": "), *cause = cause_in(text);
    struct str name = {text, what == NULL ? 0 : (size_t)(what - text)};
    ptrdiff_t slash = str_rfind(name, '/');
    char whole[2 * KAFKA_ERROR_MAX];
    if (str_is(name, "GroupCoordinator")) /* reading does not need it */
        return;
    if (slash < 0 || str_find(name, ' ') >= 0) {
        kafka__note(client, text);
        return;
    }
    name.size = (size_t)slash;
    name = str_from_pos(name, (size_t)(str_rfind(name, '/') + 1));
    (void)snprintf(whole, sizeof(whole), "broker %.*s: %s", STR_ARG(name),
                   cause != NULL ? cause : what + 2);
    kafka__note(client, whole);
}

/* These three run inside rd_kafka_poll, so on the source's thread. */
static void on_error(rd_kafka_t *native, int error, const char *text, void *context)
{
    struct kafka_client *client = client_of(context, native);
    if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && client->error[0] != '\0')
        return;
    note_failure(client, text);
    client->is_refused =
        error != RD_KAFKA_RESP_ERR__TIMED_OUT && error != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN;
}

/* That a broker has closed a connection is only logged. */
static void on_log(const rd_kafka_t *native, int level, const char *subject, const char *text)
{
    struct kafka_client *client = client_of(rd_kafka_opaque(native), native);
    (void)level;
    if (strcmp(subject, "FAIL") != 0 || !has(text, "Disconnected"))
        return;
    note_failure(client, text);
    client->is_refused = true;
}

static void on_throttle(rd_kafka_t *native, const char *broker, int32_t id, int delay_ms,
                        void *context)
{
    (void)broker;
    (void)id;
    if (delay_ms > 0)
        kafka__note(client_of(context, native),
                    "the broker delays its answers, because a quota is used up");
}

static void on_token_due(rd_kafka_t *native, const char *config, void *context)
{
    (void)config;
    kafka__refresh_token(native, &((const struct kafka *)context)->options);
}

status kafka__no_answer(struct kafka *kafka, const char *what, rd_kafka_resp_err_t error,
                        struct diag *diag)
{
    const struct kafka_client *client = &kafka->asking;
    bool is_late = error == RD_KAFKA_RESP_ERR__TIMED_OUT || error == RD_KAFKA_RESP_ERR__TRANSPORT ||
                   error == RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE;
    (void)rd_kafka_poll(client->native, 0);
    /* A broker that is gone must not keep the caller for long. One that is slow gets more time. */
    if (client->is_refused)
        kafka->wait_ms = KAFKA_WAIT_MS_LEAST;
    else if (is_late)
        kafka->wait_ms = (int)i64_min(2 * kafka->wait_ms, KAFKA_WAIT_MS_MOST);
    return FAIL(diag, UNAVAILABLE, "could not %s: %s", what,
                client->error[0] != '\0' ? client->error
                : is_late                ? "no broker has answered in time"
                                         : rd_kafka_err2str(error));
}

static const char *trouble(struct source *self)
{
    return kafka__of(self)->reading.error;
}

/* --- topics --- */

status kafka__handle(struct kafka_client *client, struct str topic, struct diag *diag,
                     struct kafka_handle **out)
{
    char name[TOPIC_NAME_MAX + 1] = {0};
    for (size_t i = 0; i < client->handle_count; i++) {
        *out = &client->handles[i];
        if (str_is(topic, rd_kafka_topic_name(client->handles[i].topic)))
            return OK;
    }
    if (topic.size > TOPIC_NAME_MAX || client->handle_count == TOPICS_MAX)
        return FAIL(diag, TOO_LARGE, "cannot read more than %d topics, or names this long",
                    TOPICS_MAX);
    struct kafka_handle *more =
        mem_realloc(client->handles, (client->handle_count + 1) * sizeof(*more));
    if (more == NULL)
        return NO_MEMORY(diag);
    client->handles = more;
    memcpy(name, topic.data, topic.size);
    rd_kafka_topic_t *made = rd_kafka_topic_new(client->native, name, NULL);
    if (made == NULL)
        return FAIL(diag, INVALID, "cannot read the topic %s: %s", name,
                    rd_kafka_err2str(rd_kafka_last_error()));
    *out = &client->handles[client->handle_count++];
    **out = (struct kafka_handle){.topic = made};
    return OK;
}

/* --- opening and closing --- */

static void close_client(struct kafka_client *client)
{
    if (client->native == NULL)
        return;
    kafka__free_batch(client);
    for (size_t i = 0; i < client->handle_count; i++)
        for (size_t p = 0; p < client->handles[i].tag_count; p++)
            if (client->handles[i].tags[p] != NULL)
                (void)rd_kafka_consume_stop(client->handles[i].topic, (int32_t)p);
    rd_kafka_queue_destroy(client->messages);
    for (size_t i = 0; i < client->handle_count; i++) {
        rd_kafka_topic_destroy(client->handles[i].topic);
        mem_free(client->handles[i].tags);
    }
    mem_free(client->handles);
    rd_kafka_destroy_flags(client->native, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
}

static void close_source(struct source *self)
{
    struct kafka *kafka = kafka__of(self);
    if (kafka->answers != NULL)
        rd_kafka_queue_destroy(kafka->answers);
    close_client(&kafka->reading);
    close_client(&kafka->asking);
    mem_free(kafka);
}

static status configure(struct kafka *kafka, const struct setup *setup, bool reads)
{
    rd_kafka_conf_set_opaque(setup->conf, kafka);
    rd_kafka_conf_set_error_cb(setup->conf, on_error);
    rd_kafka_conf_set_throttle_cb(setup->conf, on_throttle);
    rd_kafka_conf_set_log_cb(setup->conf, on_log);
    if (kafka__has_tokens(setup->options)) {
        rd_kafka_conf_set_oauthbearer_token_refresh_cb(setup->conf, on_token_due);
        rd_kafka_conf_enable_sasl_queue(setup->conf, 1);
    }
    TRY(set_security(setup));
    TRY(set_defaults(setup));
    return set_fixed(setup, reads);
}

static status open_client(struct kafka *kafka, struct kafka_client *client, struct arena *arena,
                          struct diag *diag)
{
    const struct setup setup = {&kafka->options, rd_kafka_conf_new(), arena, diag};
    char why[KAFKA_ERROR_MAX];
    status result = configure(kafka, &setup, client == &kafka->reading);
    if (is_ok(result) &&
        (client->native = rd_kafka_new(RD_KAFKA_CONSUMER, setup.conf, why, sizeof(why))) == NULL)
        result = FAIL(diag, INVALID, "could not create a client of Kafka: %s", why);
    if (!is_ok(result)) {
        rd_kafka_conf_destroy(setup.conf);
        return result;
    }
    client->messages = rd_kafka_queue_new(client->native);
    (void)rd_kafka_set_log_queue(client->native, NULL);
    /* Tokens must also be renewed while the caller commits. */
    rd_kafka_error_t *error = kafka__has_tokens(&kafka->options)
                                  ? rd_kafka_sasl_background_callbacks_enable(client->native)
                                  : NULL;
    if (error == NULL)
        return OK;
    result = FAIL(diag, UNAVAILABLE, "could not create a client of Kafka: %s",
                  rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
    return result;
}

/* The library would leave such an address out, and only log that. */
static status check_brokers(struct str brokers, struct diag *diag)
{
    struct str broker;
    uint64_t port;
    for (struct str rest = brokers; str_split(&rest, ',', &broker);) {
        broker = str_trim(broker);
        ptrdiff_t colon = str_rfind(broker, ':');
        bool has_port = colon >= 0 && !str_ends(broker, STR("]"));
        if (has_port && (!str_to_u64(str_from_pos(broker, (size_t)colon + 1), &port) || port == 0 ||
                         port > UINT16_MAX))
            return FAIL(diag, INVALID, "%.*s is not the address of a broker: write host:port",
                        STR_ARG(str_cut(broker, 200)));
    }
    return OK;
}

status kafka_open(const struct kafka_options *options, struct diag *diag, struct source **out)
{
    static const struct source_ops ops = {.close = close_source,
                                          .describe = kafka__describe,
                                          .find = kafka__find,
                                          .keeps_deletes_ms = kafka__keeps_deletes_ms,
                                          .tell = kafka__tell,
                                          .start = kafka__start,
                                          .stop = kafka__stop,
                                          .read = kafka__read,
                                          .trouble = trouble,
                                          .peek = kafka__peek,
                                          .header = kafka__header};
    struct arena arena;
    status result;
    TRY(check_brokers(options->brokers, diag));
    struct kafka *kafka = mem_zalloc(sizeof(*kafka));
    if (kafka == NULL)
        return NO_MEMORY(diag);
    kafka->base.ops = &ops;
    kafka->options = *options;
    kafka->wait_ms = KAFKA_WAIT_MS_LEAST;
    arena_init(&arena, allocator_heap(), SETTINGS_BYTES);
    TRY_OUT(result, kafka__check_login(&kafka->options, diag));
    TRY_OUT(result, open_client(kafka, &kafka->reading, &arena, diag));
    TRY_OUT(result, open_client(kafka, &kafka->asking, &arena, diag));
    kafka->answers = rd_kafka_queue_new(kafka->asking.native);
    *out = &kafka->base;
out:
    arena_deinit(&arena);
    if (!is_ok(result))
        close_source(&kafka->base);
    return result;
}
