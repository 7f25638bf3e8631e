/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_pipeline_handover.c - tarn pipeline handover: Flink SQL that goes on where a pipeline stops.
 *
 * Flink takes specific offsets only for a single topic, so each topic gets a source of its own. The
 * SQL is made twice: before the pause, so that nothing is paused in vain, and from the answer to
 * the pause, whose offsets cannot move any more.
 */
#include "cli/args.h"
#include "cli/pipeline/pipeline.h"
#include "state/pipelines/definition.h"

#include <inttypes.h>

enum { DEPTH_MAX = 32 };

struct handover {
    struct cli *cli;
    struct client client;
    const char *warehouse;
    const struct json *partitions;
    struct pipeline_definition definition;
    struct buf sql, inserts;
};

static void write_quoted(struct buf *sql, char quote, struct str text)
{
    buf_byte(sql, quote);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == quote)
            buf_byte(sql, quote);
        buf_byte(sql,
                 (unsigned char)text.data[i] < ' ' && text.data[i] != '\t' ? '?' : text.data[i]);
    }
    buf_byte(sql, quote);
}

static void write_option(struct buf *sql, const char *name, struct str value)
{
    buf_printf(sql, ",\n  '%s' = ", name);
    write_quoted(sql, '\'', value);
}

/* --- columns --- */

static void write_primitive(struct buf *sql, struct str type)
{
    static const char *const types[][2] = {{"boolean", "BOOLEAN"},
                                           {"int", "INT"},
                                           {"long", "BIGINT"},
                                           {"float", "FLOAT"},
                                           {"double", "DOUBLE"},
                                           {"date", "DATE"},
                                           {"time", "TIME"},
                                           {"string", "STRING"},
                                           {"timestamp", "TIMESTAMP(6)"},
                                           {"timestamptz", "TIMESTAMP_LTZ(6)"},
                                           {"timestamp_ns", "TIMESTAMP(9)"},
                                           {"timestamptz_ns", "TIMESTAMP_LTZ(9)"},
                                           {"uuid", "BINARY(16)"},
                                           {"variant", "VARIANT"}};
    const char *name = "BYTES";
    for (size_t i = 0; i < COUNTOF(types); i++)
        if (str_is(type, types[i][0]))
            name = types[i][1];
    buf_str(sql, str_starts(type, STR("decimal(")) ? type : str_from(name));
}

static void write_type(struct buf *sql, const struct json *type, int depth)
{
    struct str kind = json_text(type, "type");
    const struct json *field;
    if (json_as_str(type, &kind) || depth == DEPTH_MAX) {
        write_primitive(sql, kind);
        return;
    }
    buf_str(sql, str_is(kind, "list")  ? STR("ARRAY<")
                 : str_is(kind, "map") ? STR("MAP<")
                                       : STR("ROW<"));
    if (str_is(kind, "map")) {
        write_type(sql, json_get(type, "key"), depth + 1);
        buf_str(sql, STR(", "));
    }
    if (!str_is(kind, "struct"))
        write_type(sql, json_get(type, str_is(kind, "map") ? "value" : "element"), depth + 1);
    for (struct json_iter iter = json_iter(json_get(type, "fields"));
         json_next(&iter, NULL, &field);) {
        write_quoted(sql, '`', json_text(field, "name"));
        buf_byte(sql, ' ');
        write_type(sql, json_get(field, "type"), depth + 1);
        buf_str(sql, iter.left > 0 ? STR(", ") : STR(""));
    }
    buf_byte(sql, '>');
}

/* The part of a message that a column has; PIPELINE_PARTS: none. */
static int part_of(const struct handover *handover, struct str column)
{
    const struct str prefix = STR("_kafka_");
    for (int part = 0; part < PIPELINE_PARTS && str_starts(column, prefix); part++)
        if (handover->definition.parts[part] &&
            str_is(str_from_pos(column, prefix.size), pipeline_part_name((enum pipeline_part)part)))
            return part;
    return PIPELINE_PARTS;
}

/* Flink has headers as a map, so a column of another type stays empty. */
static void write_column(struct handover *handover, const struct json *field)
{
    struct buf *sql = &handover->sql;
    const struct json *type = json_get(field, "type");
    int part = part_of(handover, json_text(field, "name"));
    bool is_empty = part == PIPELINE_PART_HEADERS && !str_is(json_text(type, "type"), "map");
    write_quoted(sql, '`', json_text(field, "name"));
    buf_str(sql, is_empty ? STR(" AS CAST(NULL AS ") : STR(" "));
    write_type(sql, type, 0);
    if (is_empty)
        buf_byte(sql, ')');
    else if (part != PIPELINE_PARTS && part != PIPELINE_PART_KEY)
        buf_printf(sql, " METADATA FROM '%s' VIRTUAL",
                   pipeline_part_name((enum pipeline_part)part));
}

/* --- a source --- */

static void write_format(struct handover *handover)
{
    const struct pipeline_definition *d = &handover->definition;
    struct buf *sql = &handover->sql;
    bool is_avro =
        d->registry.size > 0 && (d->format == PIPELINE_AVRO || d->format == PIPELINE_DEBEZIUM);
    const char *format = d->format == PIPELINE_DEBEZIUM
                             ? (is_avro ? "debezium-avro-confluent" : "debezium-json")
                         : is_avro                     ? "avro-confluent"
                         : d->format == PIPELINE_CSV   ? "csv"
                         : d->format == PIPELINE_BYTES ? "raw"
                                                       : "json";
    write_option(sql, "format", str_from(format));
    if (is_avro) {
        buf_printf(sql, ",\n  '%s.url' = ", format);
        write_quoted(sql, '\'', d->registry);
    }
    if (is_avro && d->registry_user.size > 0)
        buf_printf(sql,
                   ",\n  '%s.basic-auth.credentials-source' = 'USER_INFO',\n  "
                   "'%s.basic-auth.user-info' = 'YOUR-USER:YOUR-PASSWORD'",
                   format, format);
    if (!is_avro && (d->format == PIPELINE_JSON || d->format == PIPELINE_DEBEZIUM))
        buf_printf(sql, ",\n  '%s.timestamp-format.standard' = 'ISO-8601'", format);
    if (d->format == PIPELINE_CSV)
        write_option(sql, "csv.field-delimiter", (struct str){&d->csv_delimiter, 1});
    if (d->parts[PIPELINE_PART_KEY]) {
        write_option(sql, "key.format", STR("raw"));
        write_option(sql, "key.fields", STR("_kafka_key"));
        write_option(sql, "value.fields-include", STR("EXCEPT_KEY"));
    }
}

static void write_login(struct handover *handover)
{
#define MODULES "org.apache.flink.kafka.shaded.org.apache.kafka.common.security."
    const struct pipeline_definition *d = &handover->definition;
    struct arena *arena = handover->cli->arena;
    struct buf *sql = &handover->sql;
    struct str module = STR(""), handler = STR("");
    switch (d->sasl_mechanism) {
    case PIPELINE_PLAIN:
    case PIPELINE_SCRAM_256:
    case PIPELINE_SCRAM_512:
        module = arena_printf(
            arena, MODULES "%sLoginModule required username=\"%.*s\" password=\"YOUR-PASSWORD\";",
            d->sasl_mechanism == PIPELINE_PLAIN ? "plain.Plain" : "scram.Scram",
            STR_ARG(d->sasl_user));
        break;
    case PIPELINE_OAUTHBEARER:
        module =
            arena_printf(arena,
                         MODULES "oauthbearer.OAuthBearerLoginModule required clientId=\"%.*s\" "
                                 "clientSecret=\"YOUR-SECRET\" scope=\"%.*s\";",
                         STR_ARG(d->sasl_user), STR_ARG(d->token_scope));
        write_option(sql, "properties.sasl.oauthbearer.token.endpoint.url", d->token_url);
        write_option(sql, "properties.sasl.login.callback.handler.class",
                     STR(MODULES "oauthbearer.OAuthBearerLoginCallbackHandler"));
        break;
    case PIPELINE_GSSAPI:
        module = STR("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true "
                     "keyTab=\"YOUR-KEYTAB\" principal=\"YOUR-PRINCIPAL\" serviceName=\"kafka\";");
        break;
    case PIPELINE_AWS_MSK_IAM:
        module = STR("software.amazon.msk.auth.iam.IAMLoginModule required;");
        handler = STR("software.amazon.msk.auth.iam.IAMClientCallbackHandler");
        break;
    }
    write_option(sql, "properties.sasl.mechanism",
                 str_from(pipeline_mechanism_name(d->sasl_mechanism)));
    write_option(sql, "properties.sasl.jaas.config", module);
    if (handler.size > 0)
        write_option(sql, "properties.sasl.client.callback.handler.class", handler);
#undef MODULES
}

static void write_security(struct handover *handover)
{
    static const char *const protocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    const struct pipeline_definition *d = &handover->definition;
    struct buf *sql = &handover->sql;
    write_option(sql, "properties.security.protocol", str_from(protocols[d->security]));
    if (d->security == PIPELINE_SASL || d->security == PIPELINE_SASL_TLS)
        write_login(handover);
    if (d->ca_certificate.size > 0) {
        write_option(sql, "properties.ssl.truststore.type", STR("PEM"));
        write_option(sql, "properties.ssl.truststore.location", STR("YOUR-CA-FILE"));
    }
    if (d->client_certificate.size > 0) {
        write_option(sql, "properties.ssl.keystore.type", STR("PEM"));
        write_option(sql, "properties.ssl.keystore.location", STR("YOUR-KEY-AND-CERTIFICATE-FILE"));
    }
}

static bool is_read(const struct json *partition)
{
    return !json_bool_or(partition, "dormant", false);
}

static void write_offsets(struct handover *handover, struct str topic)
{
    const struct json *item;
    const char *between = "";
    buf_str(&handover->sql, STR(",\n  'scan.startup.specific-offsets' = '"));
    for (struct json_iter iter = json_iter(handover->partitions); json_next(&iter, NULL, &item);)
        if (is_read(item) && str_eq(json_text(item, "topic"), topic)) {
            buf_printf(&handover->sql, "%spartition:%" PRIu64 ",offset:%" PRIu64, between,
                       json_u64_or(item, "partition", 0), json_u64_or(item, "next", 0));
            between = ";";
        }
    buf_byte(&handover->sql, '\'');
}

static void write_source(struct handover *handover, struct str topic, const struct json *schema)
{
    const struct pipeline_definition *d = &handover->definition;
    struct buf *sql = &handover->sql;
    const struct json *field;
    buf_printf(sql, "CREATE TEMPORARY TABLE `kafka_%.*s` (", STR_ARG(topic));
    for (struct json_iter iter = json_iter(json_get(schema, "fields"));
         json_next(&iter, NULL, &field);) {
        buf_str(sql, STR("\n  "));
        write_column(handover, field);
        buf_str(sql, iter.left > 0 ? STR(",") : STR(""));
    }
    buf_str(sql, STR("\n) WITH (\n  'connector' = 'kafka'"));
    write_option(sql, "topic", topic);
    write_option(sql, "properties.bootstrap.servers", d->brokers);
    buf_printf(sql, ",\n  'properties.group.id' = 'flink-%.*s'", STR_ARG(d->name));
    write_option(sql, "properties.isolation.level", STR("read_committed"));
    write_security(handover);
    write_option(sql, "scan.startup.mode", STR("specific-offsets"));
    write_offsets(handover, topic);
    write_format(handover);
    buf_str(sql, STR("\n);\n"));
}

/* Flink's catalog has the levels of a namespace but the last as an option. */
static void write_insert(struct handover *handover, struct str topic, const struct name *table)
{
    const struct pipeline_definition *d = &handover->definition;
    struct buf *sql = &handover->inserts;
    buf_str(sql, STR("  INSERT INTO lake."));
    write_quoted(sql, '`', table->levels[table->count - 2]);
    buf_byte(sql, '.');
    write_quoted(sql, '`', table->levels[table->count - 1]);
    if (pipeline_follows_keys(d))
        buf_str(sql, STR(" /*+ OPTIONS('upsert-enabled' = 'true') */"));
    buf_printf(sql, " SELECT * FROM `kafka_%.*s`;\n", STR_ARG(topic));
}

static int write_topic(struct handover *handover, struct str topic)
{
    struct client *client = &handover->client;
    struct name table = client_levels(handover->definition.namespace);
    const struct json *schema;
    struct reply reply;
    table.levels[table.count++] =
        pipeline_table_name(&handover->definition, topic, STR(""), handover->cli->arena);
    int exit_code =
        client_need(client, "GET", client_object_path(client, &table, "tables"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *metadata = json_get(reply.json, "metadata");
    for (struct json_iter iter = json_iter(json_get(metadata, "schemas"));
         json_next(&iter, NULL, &schema);)
        if (json_u64_or(schema, "schema-id", 0) == json_u64_or(metadata, "current-schema-id", 0))
            write_source(handover, topic, schema);
    write_insert(handover, topic, &table);
    return CLI_OK;
}

/* --- the whole --- */

static void write_head(struct handover *handover)
{
    const struct pipeline_definition *d = &handover->definition;
    struct name namespace = client_levels(d->namespace);
    struct buf *sql = &handover->sql;
    struct buf base;
    buf_printf(sql,
               "-- Flink SQL that goes on where the pipeline %.*s is paused. Flink needs Kafka's\n"
               "-- SQL connector, and what `tarn connect flink` names. Replace words that begin "
               "with YOUR-.\n"
               "-- Flink matches names exactly. If the messages spell a field otherwise than its\n"
               "-- column, give the source table the field's name, or the column is NULL.\n"
               "-- Start it once; later, only from a savepoint or a checkpoint.\n"
               "-- The way back: stop the job with a savepoint, read the offsets of the consumer "
               "group\n-- flink-%.*s, and give them to\n"
               "--   tarn pipeline resume %.*s --offsets TOPIC:PARTITION=OFFSET,...%s\n"
               "SET 'execution.checkpointing.interval' = '%" PRIu64 " ms';\n"
               "CREATE CATALOG lake WITH (\n  'type' = 'iceberg'",
               STR_ARG(d->name), STR_ARG(d->name), STR_ARG(d->name),
               pipeline__warehouse_flag(handover->cli), d->freshness_ms);
    write_option(sql, "catalog-type", STR("rest"));
    write_option(sql, "uri", str_from(client_uri(handover->cli)));
    write_option(sql, "warehouse", str_from(handover->warehouse));
    buf_init(&base, handover->cli->arena, SIZE_MAX);
    for (size_t i = 0; i + 1 < namespace.count; i++)
        buf_printf(&base, "%s%.*s", i > 0 ? "." : "", STR_ARG(namespace.levels[i]));
    if (base.size > 0)
        write_option(sql, "base-namespace", buf_view(&base));
    if (client_is_controlled(handover->cli)) {
        write_option(sql, "rest.auth.type", STR("oauth2"));
        write_option(sql, "token", STR("YOUR-TOKEN"));
    }
    write_option(sql, "header.X-Iceberg-Access-Delegation", STR("vended-credentials"));
    buf_str(sql, STR("\n);\n"));
}

/* NULL: nothing. */
static const char *obstacle(const struct handover *handover, const struct json *pipeline)
{
    const struct json *item;
    uint64_t next = 0;
    bool has_offsets = false;
    if (handover->definition.route_by.size > 0)
        return "it chooses tables by a field, and Flink SQL names each table";
    if (handover->definition.rule_count > 0)
        return "it renames, drops or flattens fields, and the printed statement would not";
    if (handover->definition.format == PIPELINE_PROTOBUF)
        return "Flink SQL does not read Protobuf with a schema registry";
    if (json_get(pipeline, "question") != NULL)
        return "it is blocked, and its question must be answered first";
    for (struct json_iter iter = json_iter(handover->partitions); json_next(&iter, NULL, &item);) {
        has_offsets |= is_read(item);
        if (is_read(item) && !json_as_u64(json_get(item, "next"), &next))
            return "a worker has yet to find some of its offsets";
    }
    return has_offsets ? NULL : "no worker has found its partitions yet";
}

static int write_sql(struct handover *handover, const struct json *pipeline)
{
    struct cli *cli = handover->cli;
    struct diag diag = {.count = 0};
    struct str topic = STR("");
    const struct json *item;
    status read = pipeline_definition_read(json_get(pipeline, "definition"), cli->arena, &diag,
                                           &handover->definition);
    if (!is_ok(read))
        return print_status(cli, read, &diag, "use the version of tarn that the server has");
    handover->partitions = json_get(pipeline, "partitions");
    if (obstacle(handover, pipeline) != NULL)
        return print_problem(cli, CLI_CONFLICT, "cannot hand the pipeline over to Flink",
                             obstacle(handover, pipeline),
                             "`tarn pipeline get` shows its state; for a job of your own, pause it "
                             "and take the offsets from `tarn pipeline lag`");
    buf_init(&handover->sql, cli->arena, SIZE_MAX);
    buf_init(&handover->inserts, cli->arena, SIZE_MAX);
    write_head(handover);
    for (struct json_iter iter = json_iter(handover->partitions); json_next(&iter, NULL, &item);) {
        if (!is_read(item) || str_eq(json_text(item, "topic"), topic))
            continue;
        topic = json_text(item, "topic");
        int exit_code = write_topic(handover, topic);
        if (exit_code != CLI_OK)
            return exit_code;
    }
    buf_printf(&handover->sql, "EXECUTE STATEMENT SET BEGIN\n%.*sEND;\n",
               STR_ARG(buf_view(&handover->inserts)));
    return CLI_OK;
}

static void print_sql(struct handover *handover)
{
    struct json_writer w;
    struct buf text;
    if (handover->cli->format != CLI_JSON) {
        (void)fwrite(handover->sql.data, 1, handover->sql.size, handover->cli->out);
        return;
    }
    buf_init(&text, handover->cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_str(&w, "sql", buf_view(&handover->sql));
    jw_put_value(&w, "partitions", handover->partitions);
    jw_end(&w);
    print_json(handover->cli, buf_view(&text));
}

int cli_pipeline_handover(struct cli *cli)
{
    struct handover handover = {.cli = cli};
    const char *name = cli->args->words[0];
    struct reply reply;
    int exit_code = pipeline__call(cli, "GET", name, "", STR(""), NULL, &reply);
    if (exit_code == CLI_OK && json_get(reply.json, "subscription") != NULL)
        return print_problem(
            cli, CLI_USAGE, "only a pipeline from Kafka can be handed to Flink", NULL,
            "pause it; `tarn pipeline lag -o json` then has each partition's position");
    if (exit_code == CLI_OK)
        exit_code = client_warehouse(cli, &handover.warehouse);
    if (exit_code == CLI_OK)
        exit_code = client_open(cli, &handover.client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = write_sql(&handover, reply.json);
    if (exit_code == CLI_OK && !cli->dry_run)
        exit_code = pipeline__call(cli, "POST", name, "/pause", STR(""), NULL, &reply);
    if (exit_code == CLI_OK && !cli->dry_run)
        exit_code = write_sql(&handover, reply.json);
    client_close(&handover.client);
    if (exit_code == CLI_OK && cli->dry_run)
        fputs("the pipeline is not paused, so these offsets may be old already\n", cli->err);
    if (exit_code == CLI_OK)
        print_sql(&handover);
    return exit_code;
}
