/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_pipeline.c - pipelines over HTTP (state/pipelines/pipelines.h has their rules).
 *
 * The member "secrets" of a definition is sealed before it reaches the log. Only the answer to a
 * report, which needs the live fence of one of the pipeline's tasks, has it in clear text.
 */
#include "io/net/address.h"
#include "server/api/manage/manage_internal.h"
#include "state/access/work.h"

#include <netdb.h>

enum { HOST_MAX = 256, SHOW_ARENA_BYTES = 64 << 20 };

static status show(struct manage_call *call, struct pipelines_context *context, struct str name)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    return pipelines_show(context, name, hlc_ms(context->catalog->stamp), &w);
}

/* --- reading --- */

/* Each pipeline has its own memory, since a list may have many. */
static status write_pipeline(struct manage_call *call, const struct catalog_warehouse *warehouse,
                             struct str name, struct json_writer *w)
{
    struct kv_reader *view = &call->snapshot->reader;
    struct env *env = call->api->env;
    struct arena arena;
    struct catalog_context catalog = {.view = view, .arena = &arena, .diag = &call->diag};
    struct jobs_context jobs = {.view = view, .arena = &arena, .diag = &call->diag};
    struct pipelines_context context = {&catalog, &jobs, *warehouse};
    arena_init(&arena, call->exchange->arena->allocator, SHOW_ARENA_BYTES);
    status result = pipelines_show(&context, name, env->ops->wall_ns(env) / 1000000, w);
    arena_deinit(&arena);
    return result;
}

status manage__pipelines(struct manage_call *call)
{
    struct catalog_context catalog = {
        .view = &call->snapshot->reader, .arena = call->exchange->arena, .diag = &call->diag};
    struct pipelines_context context = {.catalog = &catalog};
    struct json_writer w;
    struct str *names;
    size_t count;
    TRY(manage__warehouse(call, catalog.view, catalog.arena, &context.warehouse));
    TRY(pipelines_list(&context, &names, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "pipelines");
    for (size_t i = 0; i < count; i++)
        TRY(write_pipeline(call, &context.warehouse, names[i], &w));
    jw_end(&w);
    jw_end(&w);
    return OK;
}

status manage__pipeline(struct manage_call *call)
{
    struct catalog_warehouse warehouse;
    struct json_writer w;
    TRY(manage__warehouse(call, &call->snapshot->reader, call->exchange->arena, &warehouse));
    json_writer_init(&w, &call->answer);
    return write_pipeline(call, &warehouse, call->ident.name, &w);
}

/* --- addresses --- */

/* "scheme://user@host:port/path", of which only the host is needed. */
static struct str host_of(struct str text)
{
    const char *scheme = memmem(text.data, text.size, "://", 3);
    if (scheme != NULL)
        text = str_from_pos(text, (size_t)(scheme - text.data) + 3);
    for (const char *end = "/?#"; *end != '\0'; end++)
        if (str_find(text, *end) >= 0)
            text.size = (size_t)str_find(text, *end);
    text = str_trim(str_from_pos(text, (size_t)(str_rfind(text, '@') + 1)));
    if (str_starts(text, STR("[")) && str_find(text, ']') > 0)
        return str_slice(text, 1, (size_t)str_find(text, ']'));
    if (str_find(text, ':') >= 0)
        text.size = (size_t)str_find(text, ':');
    return str_ends(text, STR(".")) ? str_slice(text, 0, text.size - 1) : text;
}

/* No name is resolved: the workers' network may give it another address than this one. */
static bool is_private(struct str address)
{
    static const char *const endings[] = {".localhost", ".local", ".internal"};
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};
    struct addrinfo *found = NULL;
    struct str host = host_of(address);
    char text[HOST_MAX] = {0};
    memcpy(text, host.data, u64_min(host.size, sizeof(text) - 1));
    if (getaddrinfo(text, NULL, &hints, &found) == 0) {
        bool is_public = address_class_of(found->ai_addr) == ADDRESS_PUBLIC;
        freeaddrinfo(found);
        return !is_public;
    }
    for (size_t i = 0; i < COUNTOF(endings); i++) {
        struct str ending = str_from(endings[i]);
        if (host.size >= ending.size &&
            str_eq_nocase(str_from_pos(host, host.size - ending.size), ending))
            return true;
    }
    return str_find(host, '.') < 0 || str_find(host, '%') >= 0;
}

bool manage__pipeline_is_private(const struct manage_call *call)
{
    enum { ADDRESSES_BYTES_MAX = 4096 }; /* a definition with more is refused */
    static const char *const lists[] = {"brokers", "pulsar-admin"};
    static const char *const urls[] = {"registry", "registry-token-url", "token-url"};
    struct str url;
    for (size_t i = 0; i < COUNTOF(lists); i++) {
        struct str rest = STR(""), some;
        (void)json_as_str(json_get(call->body, lists[i]), &rest);
        for (rest = str_cut(rest, ADDRESSES_BYTES_MAX);
             rest.size > 0 && str_split(&rest, ',', &some);)
            for (struct str one; some.size > 0 && str_split(&some, ' ', &one);)
                if (one.size > 0 && is_private(one))
                    return true;
    }
    for (size_t i = 0; i < COUNTOF(urls); i++)
        if (json_as_str(json_get(call->body, urls[i]), &url) && url.size > 0 && is_private(url))
            return true;
    return false;
}

/* --- secrets --- */

static status about(struct arena *arena, const struct catalog_warehouse *warehouse, struct str name,
                    struct diag *diag, struct str *out)
{
    return TEXT_PRINTF(arena, *out, diag, "pipeline/%.*s/%.*s", STR_ARG(warehouse->name),
                       STR_ARG(name));
}

status manage__pipeline_prepare(struct manage_call *call)
{
    struct arena *arena = call->exchange->arena;
    const struct json *secrets = json_get(call->body, "secrets");
    struct pipeline_definition definition;
    struct catalog_warehouse warehouse;
    struct str purpose;
    struct buf plain;
    TRY(pipeline_definition_read(call->body, arena, &call->diag, &definition));
    call->sealed = STR("");
    if (json_size(secrets) == 0)
        return OK;
    buf_init(&plain, arena, PIPELINE_DEFINITION_MAX);
    json_write(&plain, secrets);
    TRY(buf_finish(&plain, "the secrets of a pipeline", &call->diag));
    TRY(manage__warehouse(call, &call->snapshot->reader, arena, &warehouse));
    TRY(about(arena, &warehouse, definition.name, &call->diag, &purpose));
    return seal_text(call->api->keys, call->api->env, arena, purpose, buf_view(&plain), &call->diag,
                     &call->sealed);
}

static status write_definition(struct manage_call *call, struct pipelines_context *context,
                               const struct pipelines_row *pipeline, struct json_writer *w)
{
    struct arena *arena = context->catalog->arena;
    struct str purpose, plain;
    jw_put_object(w, "definition");
    (void)jw_members(w, pipeline->json, NULL);
    if (pipeline->secrets.size > 0) {
        TRY(about(arena, &context->warehouse, pipeline->name, &call->diag, &purpose));
        TRY(seal_open(call->api->keys, arena, purpose, pipeline->secrets, &call->diag, &plain));
        jw_put_raw(w, "secrets", plain);
    }
    jw_end(w);
    return OK;
}

/* --- rights --- */

static status check_effect(struct manage_call *call, struct pipelines_context *context,
                           const struct pipeline_definition *definition,
                           const struct jobs_owner *owner)
{
    const struct access_pipeline pipeline = {&context->warehouse, definition};
    bool upserts = pipeline_follows_keys(definition);
    call->access->effect = upserts ? STR("remove-rows") : STR("append-rows");
    if (call->access->is_enforced)
        TRY(access_check_pipeline(call->access, &pipeline));
    return manage__as_owner(call, owner, access_check_pipeline, &pipeline);
}

/* The caller becomes the owner of the definition in the body. */
static status take_ownership(struct manage_call *call, struct pipelines_context *context)
{
    struct pipeline_definition definition;
    TRY(pipeline_definition_read(call->body, context->catalog->arena, &call->diag, &definition));
    TRY(access_owner_of_caller(call->access, true, &context->owner));
    return check_effect(call, context, &definition, &context->owner);
}

/* The caller makes the pipeline write, and the owner stays. */
static status check_stored(struct manage_call *call, struct pipelines_context *context)
{
    struct pipelines_row pipeline;
    TRY(pipelines_get(context, call->ident.name, &pipeline));
    return check_effect(call, context, &pipeline.definition, &pipeline.owner);
}

static status check_rollback(void *self, const struct catalog_request *request)
{
    struct manage_call *call = self;
    call->access->effect = STR("remove-rows");
    return call->access->is_enforced ? access_check_directly(call->access, request) : OK;
}

/* --- changes --- */

status manage__pipeline_create(struct manage_call *call, struct pipelines_context *context)
{
    TRY(take_ownership(call, context));
    TRY(pipelines_create(context, call->body, call->sealed));
    struct str name = json_text(call->body, "name");
    call->http = 201;
    return show(call, context, name);
}

status manage__pipeline_replace(struct manage_call *call, struct pipelines_context *context)
{
    bool keeps = json_is_null(json_get(call->body, "secrets"));
    TRY(take_ownership(call, context));
    /* The right to replace a pipeline is no right to learn its secrets. */
    if (keeps && call->access->is_enforced)
        TRY(pipelines_check_receivers(context, call->ident.name, call->body));
    TRY(pipelines_replace(context, call->ident.name, call->body, keeps ? NULL : &call->sealed));
    return show(call, context, call->ident.name);
}

status manage__pipeline_delete(struct manage_call *call, struct pipelines_context *context)
{
    return pipelines_delete(context, call->ident.name);
}

status manage__pipeline_pause(struct manage_call *call, struct pipelines_context *context)
{
    TRY(pipelines_pause(context, call->ident.name));
    return show(call, context, call->ident.name);
}

status manage__pipeline_resume(struct manage_call *call, struct pipelines_context *context)
{
    TRY(check_stored(call, context));
    TRY(pipelines_resume(context, call->ident.name, call->body));
    return show(call, context, call->ident.name);
}

status manage__pipeline_rewind(struct manage_call *call, struct pipelines_context *context)
{
    context->check = check_rollback;
    context->self = call;
    TRY(pipelines_rewind(context, call->ident.name, call->body));
    return show(call, context, call->ident.name);
}

status manage__pipeline_replay(struct manage_call *call, struct pipelines_context *context)
{
    TRY(check_stored(call, context));
    TRY(pipelines_replay(context, call->ident.name));
    return show(call, context, call->ident.name);
}

status manage__pipeline_report(struct manage_call *call, struct pipelines_context *context)
{
    struct pipelines_row pipeline;
    struct json_writer w;
    bool wants = json_bool_or(call->body, "wants-definition", false);
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    TRY(pipelines_report(context, call->ident.name, call->body, &w, &pipeline));
    if (wants)
        TRY(write_definition(call, context, &pipeline, &w));
    jw_end(&w);
    return OK;
}
