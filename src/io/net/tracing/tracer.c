/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tracer.c - opens and closes a tracer.
 */
#include "io/net/tracing/tracer_internal.h"

#include <stdlib.h>
#include <unistd.h>

enum { ARENA_BYTES = 1 << 20, HOST_MAX = 256 };

static const char *from_environment(void *context, const char *name)
{
    (void)context;
    return getenv(name);
}

static status describe(struct tracer *tracer, const struct tracer_identity *identity,
                       struct diag *diag)
{
    struct tracing_pairs *resource = &tracer->config.resource;
    char *host = arena_zalloc(&tracer->arena, HOST_MAX);
    if (host == NULL)
        return NO_MEMORY(diag);
    (void)gethostname(host, HOST_MAX - 1);
    struct str instance = identity->instance != NULL
                              ? arena_copy(&tracer->arena, str_from(identity->instance))
                              : arena_printf(&tracer->arena, "%s-%d", host, (int)getpid());
    tracing_pairs_default(resource, STR("service.name"), str_from(identity->service));
    tracing_pairs_default(resource, STR("service.instance.id"), instance);
    tracing_pairs_default(resource, STR("service.version"), STR(TARN_VERSION));
    tracing_pairs_default(resource, STR("host.name"), str_from(host));
    return OK;
}

static status start(struct tracer *tracer, const struct tracer_identity *identity, struct log *log,
                    struct diag *diag)
{
    env_linux()->ops->random(env_linux(), tracer->id_seeds, sizeof(tracer->id_seeds));
    tracer->sampled_below = (uint64_t)(tracer->config.ratio * (double)(UINT64_C(1) << 56));
    TRY(describe(tracer, identity, diag));
    if (pthread_key_create(&tracer->current, NULL) != 0)
        return FAIL(diag, NOMEM, "could not start tracing: no key for the data of threads");
    status result = exporter_open(&tracer->config, log, tracer->metrics, diag, &tracer->exporter);
    if (is_ok(result))
        pthread_mutex_init(&tracer->tail.lock, NULL);
    else
        (void)pthread_key_delete(tracer->current);
    return result;
}

status tracer_open(const struct tracer_identity *identity, struct log *log, struct metrics *metrics,
                   struct diag *diag, struct tracer **out)
{
    struct tracing_config config;
    struct arena arena;
    struct tracer *tracer = NULL;
    status result = OK;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    tracing_config_read(from_environment, NULL, &arena, log, &config);
    *out = NULL;
    if (config.url == NULL)
        goto out;
    tracer = mem_zalloc(sizeof(*tracer));
    if (tracer == NULL)
        TRY_OUT(result, NO_MEMORY(diag));
    tracer->arena = arena;
    tracer->config = config;
    tracer->metrics = metrics;
    result = start(tracer, identity, log, diag);
    arena = tracer->arena;
    if (is_ok(result)) {
        *out = tracer;
        return OK;
    }
out:
    arena_deinit(&arena);
    mem_free(tracer);
    return result;
}

void tracer_close(struct tracer *tracer)
{
    if (tracer == NULL)
        return;
    exporter_close(tracer->exporter);
    pthread_mutex_destroy(&tracer->tail.lock);
    (void)pthread_key_delete(tracer->current);
    arena_deinit(&tracer->arena);
    mem_free(tracer);
}
