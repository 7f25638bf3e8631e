/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client.c - opens and closes the source: the library's client, its login and its certificates.
 */
#include "io/net/http/authorities.h"
#include "io/pulsar/pulsar_internal.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LASTING_BYTES = 64 << 20, SCRAP_BYTES = 512 << 20, OPERATION_S = 15, PATH_SIZE = 32 };
enum { CA_FILE, CERTIFICATE_FILE, KEY_FILE };

/* --- settings --- */

/* The library has one log for the whole process, so its lines belong to no pipeline. */
static bool is_logged(int level, void *context)
{
    (void)level;
    (void)context;
    return false;
}

static void log_nothing(int level, const char *file, int line, const char *text, void *context)
{
    (void)level;
    (void)file;
    (void)line;
    (void)text;
    (void)context;
}

/* The library reads certificates and keys only from files. These never reach a disk. */
static status make_file(struct pulsar *pulsar, size_t which, struct str text, struct diag *diag,
                        char out_path[PATH_SIZE])
{
    int file = pulsar->files[which] = memfd_create("pem", MFD_CLOEXEC);
    if (file < 0 || (text.size > 0 && write(file, text.data, text.size) != (ssize_t)text.size))
        return FAIL(diag, IO, "could not give a certificate to Pulsar's library");
    (void)snprintf(out_path, PATH_SIZE, "/proc/self/fd/%d", file);
    return OK;
}

static void set_login(const struct pulsar_library *call, void *settings, void *login)
{
    call->client_configuration_set_auth(settings, login);
    call->authentication_free(login);
}

static status set_tls(struct pulsar *pulsar, void *settings, struct diag *diag)
{
    const struct pulsar_library *call = &pulsar->call;
    const struct pulsar_options *o = &pulsar->options;
    char ca[PATH_SIZE], certificate[PATH_SIZE], key[PATH_SIZE];
    const char *trusted = o->ca_certificate.size > 0 ? ca : authorities_file();
    if (o->ca_certificate.size > 0)
        TRY(make_file(pulsar, CA_FILE, o->ca_certificate, diag, ca));
    if (trusted != NULL)
        call->client_configuration_set_tls_trust_certs_file_path(settings, trusted);
    call->client_configuration_set_validate_hostname(settings, 1);
    if (o->client_certificate.size == 0)
        return OK;
    TRY(make_file(pulsar, CERTIFICATE_FILE, o->client_certificate, diag, certificate));
    TRY(make_file(pulsar, KEY_FILE, o->client_key, diag, key));
    call->client_configuration_set_tls_certificate_file_path(settings, certificate);
    call->client_configuration_set_tls_private_key_file_path(settings, key);
    set_login(call, settings, call->authentication_tls_create(certificate, key));
    return OK;
}

static status open_client(struct pulsar *pulsar, struct diag *diag)
{
    const struct pulsar_library *call = &pulsar->call;
    struct str url = arena_copy(&pulsar->arena, pulsar->options.brokers);
    if (url.data == NULL)
        return NO_MEMORY(diag);
    void *settings = call->client_configuration_create();
    call->client_configuration_set_logger_t(settings,
                                            (struct pulsar_logger){NULL, is_logged, log_nothing});
    call->client_configuration_set_operation_timeout_seconds(settings, OPERATION_S);
    call->client_configuration_set_stats_interval_in_seconds(settings, 0);
    status result = pulsar->has_tls ? set_tls(pulsar, settings, diag) : OK;
    if (pulsar->options.token.size > 0)
        set_login(call, settings, call->authentication_token_create(pulsar->options.token.data));
    if (is_ok(result))
        pulsar->client = call->client_create(url.data, settings);
    call->client_configuration_free(settings);
    return result;
}

/* A token that was read from a file may have the end of its line. */
static status keep_texts(struct pulsar *pulsar, struct diag *diag)
{
    struct pulsar_options *o = &pulsar->options;
    while (str_ends(o->token, STR("\n")) || str_ends(o->token, STR("\r")))
        o->token.size--;
    for (size_t i = 0; i < o->token.size; i++)
        if (o->token.data[i] <= ' ' || o->token.data[i] > '~')
            return FAIL(diag, INVALID, "the token for Pulsar has a blank or is not ASCII");
    o->token = arena_copy(&pulsar->arena, o->token);
    o->subscription = arena_copy(&pulsar->arena, o->subscription);
    return o->token.data == NULL || o->subscription.data == NULL ? NO_MEMORY(diag) : OK;
}

/* --- the source --- */

static void close_source(struct source *self)
{
    struct pulsar *pulsar = pulsar__of(self);
    for (size_t i = 0; i < PULSAR_STARTED_COUNT(pulsar); i++)
        pulsar__close_reader(pulsar, PULSAR_STARTED(pulsar)[i]);
    if (pulsar->client != NULL) {
        (void)pulsar->call.client_close(pulsar->client);
        pulsar->call.client_free(pulsar->client);
    }
    for (size_t t = 0; t < BUF_COUNT(pulsar->topics, void *); t++) {
        const struct buf *all = &BUF_ITEMS(pulsar->topics, struct pulsar_topic *)[t]->partitions;
        for (size_t i = 0; i < BUF_COUNT(*all, void *); i++)
            mem_free(BUF_ITEMS(*all, struct pulsar_partition *)[i]->view.ledgers);
    }
    for (size_t i = 0; i < PULSAR_FILES; i++)
        if (pulsar->files[i] >= 0)
            (void)close(pulsar->files[i]);
    http_client_close(pulsar->http);
    arena_deinit(&pulsar->scrap);
    arena_deinit(&pulsar->arena);
    mem_free(pulsar);
}

/* The readers take the topic as it was written, never its compacted form. */
static status keeps_deletes_ms(struct source *self, struct str topic, struct diag *diag,
                               uint64_t *out)
{
    (void)self;
    (void)topic;
    (void)diag;
    *out = UINT64_MAX;
    return OK;
}

static const char *trouble(struct source *self)
{
    return pulsar__of(self)->trouble;
}

status pulsar_open(const struct pulsar_options *options, struct diag *diag, struct source **out)
{
    static const struct source_ops ops = {.close = close_source,
                                          .describe = pulsar__describe,
                                          .find = pulsar__find,
                                          .keeps_deletes_ms = keeps_deletes_ms,
                                          .get_schema = pulsar__get_schema,
                                          .start = pulsar__start,
                                          .stop = pulsar__stop,
                                          .read = pulsar__read,
                                          .trouble = trouble,
                                          .header = pulsar__header};
    struct diag why = {.count = 0};
    struct str path;
    struct pulsar *pulsar = mem_alloc(sizeof(*pulsar));
    if (pulsar == NULL)
        return NO_MEMORY(diag);
    *pulsar = (struct pulsar){.base.ops = &ops,
                              .options = *options,
                              .has_tls = str_starts(options->brokers, STR("pulsar+ssl://")),
                              .files = {-1, -1, -1}};
    arena_init(&pulsar->arena, allocator_heap(), LASTING_BYTES);
    arena_init(&pulsar->scrap, allocator_heap(), SCRAP_BYTES);
    buf_init(&pulsar->topics, &pulsar->arena, SIZE_MAX);
    buf_init(&pulsar->started, &pulsar->arena, SIZE_MAX);
    status result = pulsar__load(&pulsar->call, &pulsar->arena, &why, &path);
    if (!is_ok(result))
        result = FAIL(diag, UNSUPPORTED, "%s. On the worker's machine, " PULSAR_LIBRARY_ADVICE,
                      diag_message(&why, result.code));
    TRY_OUT(result, result);
    TRY_OUT(result, keep_texts(pulsar, diag));
    TRY_OUT(result, pulsar__admin_open(pulsar, diag));
    TRY_OUT(result, open_client(pulsar, diag));
    *out = &pulsar->base;
out:
    if (!is_ok(result))
        close_source(&pulsar->base);
    return result;
}
