/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kafka.c - opens and closes a client, and asks about topics and offsets.
 */
#include "kafka/kafka_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum { SETTINGS_BYTES = 1 << 20, HANDLES_MAX = 8192 };

/* --- settings --- */

struct setting {
    const char *name;
    struct str value;
};

static status set_all(const struct kafka *kafka, rd_kafka_conf_t *conf,
                      const struct setting *settings, size_t count, struct arena *arena,
                      struct diag *diag)
{
    char why[KAFKA_ERROR_MAX];
    for (size_t i = 0; i < count; i++) {
        if (settings[i].value.size == 0)
            continue;
        const char *value = arena_copy(arena, settings[i].value).data;
        if (value == NULL)
            return FAIL(diag, NOMEM, "could not connect to Kafka: no memory");
        if (kafka->library.conf_set(conf, settings[i].name, value, why, sizeof(why)) != 0)
            return FAIL(diag, INVALID, "librdkafka refuses the setting %s: %s", settings[i].name,
                        why);
    }
    return OK;
}

static status set_common(const struct kafka *kafka, rd_kafka_conf_t *conf,
                         const struct kafka_options *o, struct arena *arena, struct diag *diag)
{
    static const char *const protocols[2][2] = {{"plaintext", "ssl"},
                                                {"sasl_plaintext", "sasl_ssl"}};
    bool has_sasl = o->sasl_user.size > 0;
    const struct setting settings[] = {
        {"bootstrap.servers", o->brokers},
        {"client.id", STR("tarn")},
        {"enable.auto.commit", STR("false")},
        {"auto.commit.enable", STR("false")},
        {"enable.auto.offset.store", STR("false")},
        {"auto.offset.reset", STR("error")},
        {"isolation.level", STR("read_committed")},
        {"check.crcs", STR("true")},
        {"enable.partition.eof", STR("true")},
        {"fetch.error.backoff.ms", STR("100")},
        {"reconnect.backoff.max.ms", STR("1000")},
        {"socket.keepalive.enable", STR("true")},
        {"socket.nagle.disable", STR("true")},
        {"socket.timeout.ms", STR("15000")},
        {"security.protocol", str_from(protocols[has_sasl][o->has_tls])},
        {"ssl.endpoint.identification.algorithm", o->has_tls ? STR("https") : STR("")},
        {"ssl.ca.pem", o->has_tls ? o->ca_certificate : STR("")},
        {"ssl.certificate.pem", o->client_certificate},
        {"ssl.key.pem", o->client_key},
        {"sasl.mechanism", has_sasl ? o->sasl_mechanism : STR("")},
        {"sasl.username", o->sasl_user},
        {"sasl.password", o->sasl_password}};
    return set_all(kafka, conf, settings, COUNTOF(settings), arena, diag);
}

static status set_own(const struct kafka *kafka, rd_kafka_conf_t *conf,
                      const struct kafka_options *o, bool reads, struct arena *arena,
                      struct diag *diag)
{
    bool has_backoff = kafka->library.version() >= LIBRARY_VERSION_QUEUE_BACKOFF;
    const struct setting reading[] = {
        {"fetch.wait.max.ms", STR("100")},
        {"fetch.max.bytes", arena_printf(arena, "%" PRIu64, o->queue_bytes / 2)},
        {"queued.max.messages.kbytes", arena_printf(arena, "%" PRIu64, o->queue_bytes >> 10)},
        {"queued.min.messages", arena_printf(arena, "%d", KAFKA_QUEUE_MESSAGES)},
        {"fetch.queue.backoff.ms", has_backoff ? STR("5") : STR("")}};
    /* A broker sends one batch of messages even if it is larger than the fetch. */
    const struct setting asking[] = {{"group.id", o->group},
                                     {"fetch.wait.max.ms", STR("0")},
                                     {"max.partition.fetch.bytes", STR("1")},
                                     {"queued.min.messages", STR("1")},
                                     {"fetch.queue.backoff.ms", has_backoff ? STR("5") : STR("")}};
    return reads ? set_all(kafka, conf, reading, COUNTOF(reading), arena, diag)
                 : set_all(kafka, conf, asking, COUNTOF(asking), arena, diag);
}

/* --- opening and closing --- */

/* Runs inside the library's poll, so on the client's thread. */
static void note_error(rd_kafka_t *client, int error, const char *text, void *context)
{
    struct kafka *kafka = context;
    const char *timing = strstr(text, " (after "); /* differs each time */
    bool is_old = strstr(text, "SCRAM") != NULL && kafka->library.version() < LIBRARY_VERSION_SCRAM;
    (void)client;
    if (error != LIBRARY_ALL_BROKERS_DOWN || kafka->error[0] == '\0')
        (void)snprintf(kafka->error, sizeof(kafka->error), "%.*s%s",
                       (int)(timing != NULL ? (size_t)(timing - text) : strlen(text)), text,
                       is_old ? ". Kafka 4 refuses SCRAM from librdkafka before 2.6.1: name a "
                                "newer one in TARN_LIBRDKAFKA"
                              : "");
}

static status open_side(struct kafka *kafka, struct kafka_side *side,
                        const struct kafka_options *options, struct arena *arena, struct diag *diag)
{
    const struct kafka_library *library = &kafka->library;
    rd_kafka_conf_t *conf = library->conf_new();
    char why[KAFKA_ERROR_MAX];
    library->conf_set_opaque(conf, kafka);
    library->conf_set_error_cb(conf, note_error);
    library->conf_set_log_cb(conf, NULL);
    status result = set_common(kafka, conf, options, arena, diag);
    if (is_ok(result))
        result = set_own(kafka, conf, options, side == &kafka->reading, arena, diag);
    if (is_ok(result))
        side->client = library->new (LIBRARY_CONSUMER, conf, why, sizeof(why));
    if (is_ok(result) && side->client == NULL)
        result = FAIL(diag, INVALID, "could not make a client of Kafka: %s", why);
    if (is_ok(result))
        side->queue = library->queue_new(side->client);
    else
        library->conf_destroy(conf);
    return result;
}

status kafka_open(const struct kafka_options *options, struct diag *diag, struct kafka **out)
{
    struct kafka *kafka = mem_zalloc(sizeof(*kafka));
    struct arena arena;
    status result;
    if (kafka == NULL)
        return FAIL(diag, NOMEM, "could not connect to Kafka: no memory");
    arena_init(&arena, allocator_heap(), SETTINGS_BYTES);
    kafka->queue_bytes = options->queue_bytes;
    TRY_OUT(result, kafka_library_load(&kafka->library, diag));
    TRY_OUT(result, open_side(kafka, &kafka->reading, options, &arena, diag));
    TRY_OUT(result, open_side(kafka, &kafka->asking, options, &arena, diag));
    *out = kafka;
    kafka = NULL;
out:
    arena_deinit(&arena);
    kafka_close(kafka);
    return result;
}

static void close_side(const struct kafka_library *library, struct kafka_side *side)
{
    if (side->client == NULL)
        return;
    for (size_t i = 0; i < side->handle_count; i++)
        for (size_t p = 0; p < side->handles[i].tag_count; p++)
            if (side->handles[i].tags[p] != NULL)
                (void)library->consume_stop(side->handles[i].topic, (int32_t)p);
    library->queue_destroy(side->queue);
    for (size_t i = 0; i < side->handle_count; i++) {
        library->topic_destroy(side->handles[i].topic);
        mem_free(side->handles[i].tags);
    }
    mem_free(side->handles);
    library->destroy_flags(side->client, LIBRARY_NO_CONSUMER_CLOSE);
}

void kafka_close(struct kafka *kafka)
{
    if (kafka == NULL)
        return;
    close_side(&kafka->library, &kafka->reading);
    close_side(&kafka->library, &kafka->asking);
    mem_free(kafka);
}

status kafka__handle(struct kafka *kafka, struct kafka_side *side, struct str topic,
                     struct diag *diag, struct kafka_handle **out)
{
    for (size_t i = 0; i < side->handle_count; i++) {
        *out = &side->handles[i];
        if (str_is(topic, side->handles[i].name))
            return OK;
    }
    struct kafka_handle made = {.topic = NULL};
    if (topic.size >= sizeof(made.name) || side->handle_count == HANDLES_MAX)
        return FAIL(diag, TOO_LARGE, "cannot read more than %d topics, or names this long",
                    HANDLES_MAX);
    struct kafka_handle *more = mem_realloc(side->handles, (side->handle_count + 1) * sizeof(made));
    if (more == NULL)
        return FAIL(diag, NOMEM, "could not read a topic: no memory");
    side->handles = more;
    memcpy(made.name, topic.data, topic.size);
    made.topic = kafka->library.topic_new(side->client, made.name, NULL);
    if (made.topic == NULL)
        return kafka__no_answer(kafka, "open a topic", kafka->library.last_error(), diag);
    *out = &side->handles[side->handle_count++];
    **out = made;
    return OK;
}

status kafka__no_answer(struct kafka *kafka, const char *what, int error, struct diag *diag)
{
    (void)kafka->library.poll(kafka->asking.client, 0);
    return FAIL(diag, UNAVAILABLE, "could not %s: %s", what,
                kafka->error[0] != '\0' ? kafka->error : kafka->library.err2str(error));
}

/* --- asking --- */

static bool copy_topic(const struct kafka *kafka, const struct library_topic_metadata *from,
                       struct arena *arena, struct kafka_topic *out)
{
    size_t count = from->err != 0 || from->partition_cnt < 0 ? 0 : (size_t)from->partition_cnt;
    bool *has_leader = ARENA_ARRAY(arena, bool, count + 1);
    *out = (struct kafka_topic){.name = arena_copy(arena, str_from(from->topic)),
                                .error = from->err == 0 ? NULL : kafka->library.err2str(from->err),
                                .is_missing = from->err == LIBRARY_UNKNOWN_TOPIC_OR_PART,
                                .partition_count = count,
                                .has_leader = has_leader};
    for (size_t i = 0; i < count && has_leader != NULL; i++)
        if (from->partitions[i].id >= 0 && (size_t)from->partitions[i].id < count)
            has_leader[from->partitions[i].id] = from->partitions[i].leader >= 0;
    return has_leader != NULL && out->name.data != NULL;
}

status kafka_describe(struct kafka *kafka, const struct str *names, size_t name_count,
                      struct arena *arena, struct diag *diag, struct kafka_cluster *out)
{
    const struct kafka_library *library = &kafka->library;
    rd_kafka_t *client = kafka->asking.client;
    const struct library_metadata *metadata;
    struct kafka_handle *handle;
    for (size_t i = 0; i < name_count; i++)
        TRY(kafka__handle(kafka, &kafka->asking, names[i], diag, &handle));
    int error = library->metadata(client, name_count == 0, NULL, &metadata, KAFKA_WAIT_MS);
    if (error != 0)
        return kafka__no_answer(kafka, "reach Kafka", error, diag);
    (void)library->poll(client, 0);
    kafka->error[0] = '\0';
    size_t count = (size_t)metadata->topic_cnt;
    struct kafka_topic *topics = ARENA_ARRAY(arena, struct kafka_topic, count + 1);
    char *id = library->clusterid(client, KAFKA_WAIT_MS);
    *out = (struct kafka_cluster){arena_copy(arena, id == NULL ? STR("") : str_from(id)), topics,
                                  count};
    bool fits = topics != NULL && out->id.data != NULL;
    for (size_t i = 0; i < count && fits; i++)
        fits = copy_topic(kafka, &metadata->topics[i], arena, &topics[i]);
    library->mem_free(client, id);
    library->metadata_destroy(metadata);
    return fits ? OK : FAIL(diag, NOMEM, "could not list the topics of Kafka: no memory");
}

static struct library_list *list_of(const struct kafka *kafka,
                                    const struct kafka_position *positions, size_t count)
{
    struct library_list *list = kafka->library.topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++)
        kafka->library
            .topic_partition_list_add(list, positions[i].topic.data, positions[i].partition)
            ->offset = positions[i].offset;
    return list;
}

status kafka_find(struct kafka *kafka, int64_t time_ms, struct kafka_position *positions,
                  size_t count, struct diag *diag)
{
    if (count == 0)
        return OK;
    for (size_t i = 0; i < count; i++)
        positions[i].offset = time_ms;
    struct library_list *list = list_of(kafka, positions, count);
    int error = kafka->library.offsets_for_times(kafka->asking.client, list, KAFKA_WAIT_MS);
    for (size_t i = 0; i < count; i++) {
        const struct library_partition *found = &list->elems[i];
        bool is_answer =
            found->err == 0 && (time_ms >= 0 ? found->offset != time_ms : found->offset >= 0);
        ASSERT(found->partition == positions[i].partition);
        positions[i].offset = is_answer ? found->offset : KAFKA_NO_ANSWER;
    }
    kafka->library.topic_partition_list_destroy(list);
    return error == 0 ? OK : kafka__no_answer(kafka, "ask Kafka for offsets", error, diag);
}

void kafka_tell(struct kafka *kafka, const struct kafka_position *positions, size_t count)
{
    if (count == 0)
        return;
    struct library_list *list = list_of(kafka, positions, count);
    (void)kafka->library.commit(kafka->asking.client, list, 1);
    kafka->library.topic_partition_list_destroy(list);
}
