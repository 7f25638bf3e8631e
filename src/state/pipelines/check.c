/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check.c - what a new definition must meet beyond being readable. Stored ones are exempt.
 */
#include "state/pipelines/definition.h"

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

/* The definition is stored and shown in the clear. */
static status refuse_keys(const struct json *object, struct diag *diag)
{
    const struct str mark = STR(PIPELINE_PEM_KEY);
    const struct json *value;
    struct str name, text;
    for (struct json_iter iter = json_iter(object); json_next(&iter, &name, &value);)
        if (json_as_str(value, &text) && memmem(text.data, text.size, mark.data, mark.size) != NULL)
            return FAIL(diag, INVALID,
                        "\"%.*s\" of a pipeline is not secret, and contains a private key: leave "
                        "the key out, and give it as the secret \"client-key\"",
                        STR_ARG(name));
    return OK;
}

status pipeline_definition_check(const struct json *object, struct arena *arena, struct diag *diag,
                                 struct pipeline_definition *out)
{
    static const char *const of_pulsar[] = {"pulsar-admin", "pulsar-namespace",
                                            "pulsar-subscription", "pulsar-token", NULL};
    static const char *const of_kafka[] = {"security",       "sasl-mechanism",      "sasl-password",
                                           "kafka-settings", "client-key-password", NULL};
    TRY(pipeline_definition_read(object, arena, diag, out));
    TRY(refuse_keys(object, diag));
    if (!out->is_pulsar)
        return refuse_members(object, of_pulsar, "brokers with pulsar:// or pulsar+ssl://", diag);
    TRY(refuse_members(object, of_kafka, "Kafka; Pulsar has pulsar+ssl:// and \"pulsar-token\"",
                       diag));
    return check_pulsar(out, diag);
}
