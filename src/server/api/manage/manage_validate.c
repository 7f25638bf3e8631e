/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_validate.c - tries the requests that tarn and its clients make to a warehouse's storage,
 * and reports which of them work. Pool thread.
 *
 * The requests use a folder of their own, <location>/.tarn-validate/<random>, and leave nothing in
 * it. If a check fails, those that need it are left out.
 */
#include "io/cloud/aws_sts.h"
#include "io/object_store/profile_identity.h"
#include "server/api/manage/manage_internal.h"
#include "server/api/rest/vend.h"
#include "server/background/stores.h"

#include <inttypes.h>

enum { PROBE_BYTES_MAX = 4096, ARENA_BYTES_MAX = 16 << 20 };

struct probe {
    struct manage_call *call;
    struct arena arena;
    struct json_writer w;
    struct catalog_warehouse warehouse;
    struct storage_profile profile;
    struct object_store *store;
    struct str folder;
    struct str file;
    bool has_failed;
};

static void report(struct probe *probe, const char *name, const char *outcome, const char *detail)
{
    struct json_writer *w = &probe->w;
    struct str text = storage_profile_redact(&probe->profile, &probe->arena, str_from(detail));
    jw_object(w);
    jw_put_cstr(w, "name", name);
    jw_put_cstr(w, "status", outcome);
    jw_put_str(w, "detail", text);
    jw_end(w);
    if (strcmp(outcome, "fail") == 0)
        probe->has_failed = true;
}

/* Reports a check, and returns whether it passed. */
static bool outcome(struct probe *probe, const char *name, status result, const struct diag *diag,
                    const char *passed)
{
    bool passes = is_ok(result);
    report(probe, name, passes ? "pass" : "fail",
           passes ? passed : diag_message(diag, result.code));
    return passes;
}

/* --- checks --- */

static status open_store(struct probe *probe, struct diag *diag)
{
    const struct stores *stores = probe->call->api->stores;
    TRY(stores_profile(stores, &probe->warehouse, &probe->arena, diag, &probe->profile));
    TRY(storage_profile_check(&probe->profile, diag));
    return object_store_open(probe->warehouse.location, &probe->profile, diag, &probe->store);
}

static status name_files(struct probe *probe, struct diag *diag)
{
    uint64_t random = 0;
    struct env *env = probe->call->api->env;
    env->ops->random(env, &random, sizeof(random));
    probe->folder = arena_printf(&probe->arena, "%.*s/.tarn-validate/%016" PRIx64,
                                 STR_ARG(probe->warehouse.location), random);
    return TEXT_PRINTF(&probe->arena, probe->file, diag, "%.*s/probe", STR_ARG(probe->folder));
}

static status put(struct probe *probe, struct str text, struct diag *diag)
{
    struct object_text source = object_text(text);
    TRY(probe->store->ops->put(probe->store, probe->file, &source.base, diag));
    return probe->store->ops->sync(probe->store, &probe->file, 1, diag);
}

static status read_back(struct probe *probe, struct str wanted, struct diag *diag)
{
    struct str bytes = {"", 0};
    TRY(probe->store->ops->read(probe->store, probe->file, PROBE_BYTES_MAX, &probe->arena, diag,
                                &bytes));
    return str_eq(bytes, wanted) ? OK : FAIL(diag, IO, "other bytes came back than were written");
}

/* The store must refuse to replace what is there. */
static status refuse_overwrite(struct probe *probe, struct diag *diag)
{
    struct object_text source = object_text(STR("another text"));
    status result = probe->store->ops->put_new(probe->store, probe->file, &source.base, diag);
    if (result.code != STATUS_ALREADY_EXISTS)
        return is_ok(result) ? FAIL(diag, IO,
                                    "the store replaced an object although it was asked not to: "
                                    "it has no conditional writes")
                             : result;
    diag_reset(diag);
    return OK;
}

static status find_in_list(struct probe *probe, struct diag *diag)
{
    struct object_page page;
    TRY(probe->store->ops->list(probe->store, probe->folder, (struct str){"", 0}, &probe->arena,
                                diag, &page));
    for (size_t i = 0; i < page.count; i++)
        if (str_eq(page.entries[i].location, probe->file))
            return OK;
    return FAIL(diag, IO, "an object that was just written is not listed");
}

static status must_be_gone(struct probe *probe, struct diag *diag)
{
    struct str bytes;
    status result = probe->store->ops->read(probe->store, probe->file, PROBE_BYTES_MAX,
                                            &probe->arena, diag, &bytes);
    if (result.code != STATUS_NOT_FOUND)
        return is_ok(result) ? FAIL(diag, IO, "an object is still there after its removal")
                             : result;
    diag_reset(diag);
    return OK;
}

static void run_object_checks(struct probe *probe)
{
    struct diag diag = {.count = 0};
    struct object_store *store = probe->store;
    const struct str text = STR("tarn warehouse validate");
    if (!outcome(probe, "write", put(probe, text, &diag), &diag, "an object was written"))
        return;
    diag_reset(&diag);
    (void)outcome(probe, "read-back", read_back(probe, text, &diag), &diag,
                  "the object has the bytes that were written");
    diag_reset(&diag);
    (void)outcome(probe, "conditional-write", refuse_overwrite(probe, &diag), &diag,
                  "a write that must not replace an object was refused");
    diag_reset(&diag);
    (void)outcome(probe, "list", find_in_list(probe, &diag), &diag, "the listing has the object");
    diag_reset(&diag);
    status removed = store->ops->remove_many(store, &probe->file, 1, &diag);
    if (is_ok(removed))
        removed = must_be_gone(probe, &diag);
    (void)outcome(probe, "delete", removed, &diag, "the object does not exist after its removal");
    diag_reset(&diag);
    (void)outcome(probe, "delete-again", store->ops->remove(store, probe->file, &diag), &diag,
                  "removing the object once more is no error");
}

/* --- what clients get --- */

/* Opens the store with credentials for the probe's folder only. They are those of a worker, which
 * allow the most. */
static status open_as_client(struct probe *probe, struct diag *diag, struct object_store **out)
{
    struct env *env = probe->call->api->env;
    struct vend_credentials keys;
    const struct vend_wanted wanted = {.profile = &probe->profile,
                                       .warehouse = probe->warehouse.name,
                                       .warehouse_id = probe->warehouse.id,
                                       .storage_version = probe->warehouse.storage_version,
                                       .location = probe->folder,
                                       .privilege =
                                           probe->profile.read_only ? ACCESS_READ : ACCESS_WRITE,
                                       .now_ms = env->ops->wall_ns(env) / 1000000};
    TRY(vend_get(probe->call->api->vend, &wanted, &probe->arena, diag, &keys));
    struct storage_profile profile = vend_as_client(&probe->profile, &keys);
    return object_store_open(probe->warehouse.location, &profile, diag, out);
}

static status use_folder(struct probe *probe, struct object_store *store, struct diag *diag)
{
    struct object_page page;
    struct object_text text = object_text(STR("inside"));
    if (probe->profile.read_only)
        return store->ops->list(store, probe->folder, STR(""), &probe->arena, diag, &page);
    TRY(store->ops->put(store, probe->file, &text.base, diag));
    return store->ops->remove(store, probe->file, diag);
}

/* Inside of the folder everything must work, beside it nothing. */
static status try_as_client(struct probe *probe, struct object_store *store, struct diag *diag,
                            bool *out_is_bound)
{
    struct object_text outside = object_text(STR("outside"));
    struct str beside = arena_printf(&probe->arena, "%.*s-beside", STR_ARG(probe->folder));
    if (beside.data == NULL)
        return FAIL(diag, NOMEM, "memory is exhausted");
    TRY(use_folder(probe, store, diag));
    status result = store->ops->put(store, beside, &outside.base, diag);
    *out_is_bound = result.code == STATUS_DENIED;
    if (*out_is_bound) {
        diag_reset(diag);
        return OK;
    }
    TRY(result);
    return probe->store->ops->remove(probe->store, beside, diag);
}

static void check_credentials(struct probe *probe, const char *name)
{
    struct diag diag = {.count = 0};
    struct object_store *store = NULL;
    bool is_bound = true;
    status result = open_as_client(probe, &diag, &store);
    if (is_ok(result))
        result = try_as_client(probe, store, &diag, &is_bound);
    object_store_close(store);
    if (is_ok(result) && !is_bound)
        report(probe, name, "fail",
               "clients' credentials for one table also open others: the storage or its token "
               "service ignores their restriction. Give out no credentials, and on S3 use "
               "remote-signing instead");
    else
        (void)outcome(probe, name, result, &diag,
                      "clients' credentials for one table open only this table");
}

static void report_credentials(struct probe *probe)
{
    static const char name[] = "credentials-scope";
    switch (probe->profile.credentials) {
    case STORAGE_CREDENTIALS_NONE:
        report(probe, name, "skip", "clients are given no credentials");
        break;
    case STORAGE_CREDENTIALS_STATIC:
        report(probe, name, "warn",
               "clients are given the warehouse's own keys, which open the whole warehouse");
        break;
    case STORAGE_CREDENTIALS_STS:
    case STORAGE_CREDENTIALS_SAS:
    case STORAGE_CREDENTIALS_DOWNSCOPE: check_credentials(probe, name); break;
    }
}

/* A role that does not demand the external id can be named by any other warehouse. */
static void check_external_id(struct probe *probe)
{
    static const char name[] = "external-id";
    const struct aws_role wrong[] = {{.arn = probe->profile.role_arn, .valid_s = 900},
                                     {.arn = probe->profile.role_arn,
                                      .external_id = STR("tarn-of-another-warehouse"),
                                      .valid_s = 900}};
    struct diag diag = {.count = 0};
    struct cloud_keys keys;
    for (size_t i = 0; i < COUNTOF(wrong); i++) {
        diag_reset(&diag);
        status result = aws_assume_role_as_process(&wrong[i], &probe->arena, &diag, &keys);
        if (result.code == STATUS_DENIED)
            continue;
        report(probe, name, "fail",
               is_ok(result) ? "the role does not demand this warehouse's external id, so another "
                               "warehouse could use it: add sts:ExternalId to its trust policy"
                             : diag_message(&diag, result.code));
        return;
    }
    report(probe, name, "pass", "the role is refused without this warehouse's external id");
}

/* Returns whether the store has credentials. */
static bool check_identity(struct probe *probe)
{
    const struct storage_profile *profile = &probe->profile;
    struct diag diag = {.count = 0};
    struct cloud_identity identity = {STR(""), STR("")};
    struct cloud_keys keys;
    enum cloud cloud;
    if (!storage_uses_identity(profile) || !storage_cloud_of(profile->kind, &cloud))
        return true;
    cloud_keys_expect(cloud);
    status result = cloud_identify(cloud, &probe->arena, &diag, &identity);
    struct str text = arena_printf(&probe->arena, "the node that answered is %.*s, from %.*s",
                                   STR_ARG(identity.name), STR_ARG(identity.source));
    if (!outcome(probe, "identity", result, &diag, text.data == NULL ? "" : text.data))
        return false;
    if (profile->role_arn.size == 0)
        return true;
    result = aws_assume_role_as_process(
        &(struct aws_role){.arn = profile->role_arn, .external_id = profile->external_id},
        &probe->arena, &diag, &keys);
    if (result.code == STATUS_DENIED) {
        text = arena_printf(&probe->arena,
                            "%s. The role's trust policy must allow %.*s with the external id %.*s",
                            diag_message(&diag, result.code), STR_ARG(identity.name),
                            STR_ARG(profile->external_id));
        report(probe, "role", "fail", text.data == NULL ? "" : text.data);
        return false;
    }
    if (!outcome(probe, "role", result, &diag, "the node can assume the warehouse's role"))
        return false;
    check_external_id(probe);
    return true;
}

static void run_checks(struct probe *probe)
{
    struct diag diag = {.count = 0};
    status opened = open_store(probe, &diag);
    if (is_ok(opened))
        opened = name_files(probe, &diag);
    if (!outcome(probe, "profile", opened, &diag, "profile and secret can be read") ||
        !check_identity(probe))
        return;
    run_object_checks(probe);
    report_credentials(probe);
}

status manage__validate(struct manage_call *call)
{
    struct probe probe = {.call = call};
    struct json_writer *w = &probe.w;
    TRY(manage__warehouse(call, &call->snapshot->reader, call->exchange->arena, &probe.warehouse));
    arena_init(&probe.arena, allocator_heap(), ARENA_BYTES_MAX);
    json_writer_init(w, &call->answer);
    jw_object(w);
    jw_put_str(w, "warehouse", probe.warehouse.name);
    jw_put_array(w, "checks");
    run_checks(&probe);
    jw_end(w);
    jw_put_bool(w, "valid", !probe.has_failed);
    jw_end(w);
    object_store_close(probe.store);
    arena_deinit(&probe.arena);
    return OK;
}
