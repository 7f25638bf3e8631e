/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pulsar.c - what only the definition of a pipeline from Pulsar has.
 */
#include "state/pipelines/definition.h"

#include <stdio.h>

static status refuse_members(const struct json *object, const char *const *names, const char *kind,
                             struct diag *diag)
{
    for (; *names != NULL; names++)
        if (!json_is_null(json_get(object, *names)) ||
            !json_is_null(json_get(json_get(object, "secrets"), *names)))
            return FAIL(diag, INVALID, "\"%s\" of a pipeline is only for %s", *names, kind);
    return OK;
}

/* A token that is meant for TLS must not travel without it. */
static status check_admin(const struct pipeline_definition *d, struct diag *diag)
{
    bool has_tls = d->security == PIPELINE_TLS;
    struct str url;
    if (str_find(d->pulsar_admin, '@') >= 0 || str_find(d->pulsar_admin, '?') >= 0)
        return FAIL(diag, INVALID,
                    "\"pulsar-admin\" of a pipeline is not secret, so it can have no user and no "
                    "query: use \"pulsar-token\"");
    for (struct str rest = d->pulsar_admin; rest.size > 0 && str_split(&rest, ',', &url);)
        if (!str_starts(url, STR("https://")) && (has_tls || !str_starts(url, STR("http://"))))
            return FAIL(diag, INVALID, "\"pulsar-admin\" of this pipeline has URLs as %s",
                        has_tls ? "https://pulsar:8443" : "http://pulsar:8080");
    return OK;
}

static status check_pulsar(const struct pipeline_definition *d, struct diag *diag)
{
    struct str name = d->pulsar_namespace, tenant;
    if (!str_split(&name, '/', &tenant) || !pipeline_is_topic(tenant) || !pipeline_is_topic(name))
        return FAIL(diag, INVALID,
                    "\"pulsar-namespace\" of a pipeline is TENANT/NAMESPACE, of letters, digits, "
                    "`.`, `_` and `-`");
    /* The pipeline moves its subscription, so it must not be that of another program. */
    if (d->pulsar_subscription.size > 0 && (!pipeline_is_topic(d->pulsar_subscription) ||
                                            !str_starts(d->pulsar_subscription, STR("tarn."))))
        return FAIL(diag, INVALID,
                    "\"pulsar-subscription\" of a pipeline begins with `tarn.`, and has letters, "
                    "digits, `.`, `_` and `-`");
    return check_admin(d, diag);
}

status pipeline_definition_check(const struct json *object, struct arena *arena, struct diag *diag,
                                 struct pipeline_definition *out)
{
    static const char *const of_pulsar[] = {"pulsar-admin", "pulsar-namespace",
                                            "pulsar-subscription", "pulsar-token", NULL};
    static const char *const of_kafka[] = {"security",       "sasl-mechanism",      "sasl-password",
                                           "kafka-settings", "client-key-password", NULL};
    TRY(pipeline_definition_read(object, arena, diag, out));
    if (!out->is_pulsar)
        return refuse_members(object, of_pulsar, "brokers with pulsar:// or pulsar+ssl://", diag);
    TRY(refuse_members(object, of_kafka, "Kafka; Pulsar has pulsar+ssl:// and \"pulsar-token\"",
                       diag));
    return check_pulsar(out, diag);
}

struct str pipeline_subscription(const struct pipeline_definition *definition, struct str warehouse,
                                 char room[PIPELINE_SUBSCRIPTION_SIZE])
{
    if (definition->pulsar_subscription.size > 0)
        return definition->pulsar_subscription;
    (void)snprintf(room, PIPELINE_SUBSCRIPTION_SIZE, "tarn.%.*s.%.*s",
                   STR_ARG(str_cut(warehouse, PIPELINE_TOPIC_MAX)), STR_ARG(definition->name));
    for (char *c = room; *c != '\0'; c++)
        if (*c != '.' && !pipeline_is_topic((struct str){c, 1}))
            *c = '_';
    return str_from(room);
}

bool pipeline_position_read(struct str text, struct pipeline_position *out)
{
    uint64_t numbers[3] = {0};
    size_t count = 0;
    for (struct str part; str_split(&text, ':', &part); count++)
        if (count == COUNTOF(numbers) || part.size > 19 || !str_to_u64(part, &numbers[count]) ||
            numbers[count] >= (count == 2 ? INT32_MAX : INT64_MAX))
            return false;
    *out =
        (struct pipeline_position){(int64_t)numbers[0], (int64_t)numbers[1], (int32_t)numbers[2]};
    return count >= 2;
}
