/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_table.c - loads tables with their keys, and commits under a fence.
 *
 * T1  A store's root is the warehouse's folder, since a table's files may lie outside of its own
 *     folder. Where the catalog gives keys for the table alone, the storage itself refuses all
 *     other files.
 * T2  A commit has an Idempotency-Key, so a repeated request is carried out once.
 * T3  Keys that expire are renewed inside the store, and its users do not notice.
 * T4  If the environment has keys for S3 but names no endpoint, the warehouse's endpoint is used.
 *     Otherwise requests would go to the cloud, where a stranger may have a bucket of that name.
 * T5  A worker uses its own identity only where the operator has agreed. Elsewhere it has no
 *     credentials, which is enough for a bucket that is open to everybody.
 * T6  A worker asks for keys that also delete, to take back the files of a failed attempt. A user
 *     who is no worker gets the usual keys, and such files stay until orphans are removed.
 * T7  Every store writes with the warehouse's encryption, wherever its keys come from.
 */
#include "io/catalog/remote_table.h"

#include "base/prng.h"
#include "base/property.h"
#include "base/uuid.h"
#include "io/catalog/spending.h"
#include "io/env/env.h"
#include "io/object_store/profile_identity.h"
#include "io/object_store/store_keys.h"
#include "state/catalog/lookup.h"

#include <inttypes.h>
#include <stdlib.h>

status remote_table_named(const struct json *input, struct diag *diag, struct remote_table *out)
{
    struct remote_table table = {.store = NULL};
    (void)json_as_str(json_get(input, "warehouse"), &table.warehouse);
    TRY(name_read(json_get(input, "namespace"), diag, &table.name));
    if (table.name.count == 0)
        return FAIL(diag, INVALID, "the task needs a \"namespace\", an array of strings");
    TRY(json_need_str(input, "table", "the task", diag, &table.name.levels[table.name.count]));
    table.name.count++;
    *out = table;
    return OK;
}

/* --- keys --- */

static const char *from_environment(void *context, const char *name)
{
    (void)context;
    return getenv(name);
}

static uint64_t end_of(const struct json *config, const char *key)
{
    uint64_t ms = 0;
    (void)str_to_u64(json_text(config, key), &ms);
    return ms;
}

static bool s3_keys(const struct json *config, struct storage_profile *profile, uint64_t *out_ms)
{
    profile->access_key_id = json_text(config, "s3.access-key-id");
    profile->secret_access_key = json_text(config, "s3.secret-access-key");
    profile->session_token = json_text(config, "s3.session-token");
    profile->region = json_text(config, "client.region");
    profile->endpoint = json_text(config, "s3.endpoint");
    profile->path_style = property_flag(config, "s3.path-style-access", false);
    profile->requester_pays = property_flag(config, "s3.requester-pays", false);
    *out_ms = end_of(config, "s3.session-token-expires-at-ms");
    return profile->access_key_id.size > 0;
}

/* "adls.sas-token.<account>", and its expiry time under a similar name. */
static bool adls_keys(const struct json *config, struct storage_profile *profile, uint64_t *out_ms)
{
    struct json_iter iter = json_iter(config);
    const struct json *value;
    struct str key;
    while (json_next(&iter, &key, &value)) {
        if (str_starts(key, STR("adls.sas-token.")))
            (void)json_as_str(value, &profile->sas_token);
        if (str_starts(key, STR("adls.sas-token-expires-at-ms.")))
            *out_ms = end_of(config, key.data);
    }
    return profile->sas_token.size > 0;
}

static bool gcs_keys(const struct json *config, struct storage_profile *profile, uint64_t *out_ms)
{
    profile->access_token = json_text(config, "gcs.oauth2.token");
    profile->endpoint = json_text(config, "gcs.service.host");
    *out_ms = end_of(config, "gcs.oauth2.token-expires-at");
    return profile->access_token.size > 0;
}

static void use_identity(struct str root, const struct remote_endpoint *endpoint,
                         struct arena *arena, struct storage_profile *profile)
{
    const struct cloud_settings *settings = cloud_settings();
    /* A person's own identity is not trusted by the warehouse's role. */
    if (!settings->is_command) {
        profile->role_arn = endpoint->role_arn;
        profile->external_id = endpoint->external_id;
    }
    profile->region = endpoint->region.size > 0 ? endpoint->region : profile->region;
    if (endpoint->url.size > 0 && (profile->endpoint.size == 0 || profile->role_arn.size > 0)) {
        profile->endpoint = endpoint->url; /* T4 */
        profile->path_style = endpoint->path_style;
        profile->allow_private_endpoint = true;
    }
    bool is_agreed = settings->is_command || endpoint->lends_identity ||
                     cloud_is_lent_to(settings->lent_to, root);
    if (is_agreed && is_ok(storage_identity_check(profile, root, arena, NULL)))
        return;
    profile->identity = STR(""); /* T5 */
    profile->withholds_identity = true;
}

/* T7 */
static void encrypt_as(const struct remote_endpoint *endpoint, struct storage_profile *profile)
{
    profile->sse = endpoint->sse;
    profile->kms_key_id = endpoint->kms_key_id;
}

status remote_keys_of_environment(struct str root, const struct remote_endpoint *endpoint,
                                  struct arena *arena, struct diag *diag,
                                  struct storage_profile *out)
{
    enum storage_kind kind = STORAGE_FILE;
    (void)storage_kind_of(root, &kind);
    TRY(storage_profile_from_environment(kind, from_environment, NULL, arena, diag, out));
    out->requester_pays = endpoint->requester_pays;
    encrypt_as(endpoint, out);
    if (storage_uses_identity(out)) {
        use_identity(root, endpoint, arena, out);
        return OK;
    }
    if (kind != STORAGE_S3 || out->endpoint.size > 0 || endpoint->url.size == 0)
        return OK;
    /* Without an endpoint, requests could reach a stranger's bucket in the cloud (T4). */
    out->endpoint = endpoint->url;
    out->region = endpoint->region.size > 0 ? endpoint->region : out->region;
    out->path_style = endpoint->path_style;
    out->allow_private_endpoint = true;
    return OK;
}

/* Takes the keys that the catalog gave, or else those of the environment. */
static status find_keys(const struct json *answer, struct str location,
                        const struct remote_endpoint *endpoint, struct arena *arena,
                        struct diag *diag, struct storage_profile *out, uint64_t *out_until_ms)
{
    const struct json *first = json_at(json_get(answer, "storage-credentials"), 0);
    const struct json *config =
        first != NULL ? json_get(first, "config") : json_get(answer, "config");
    enum storage_kind kind = STORAGE_FILE;
    bool found = false;
    if (!storage_kind_of(location, &kind))
        return FAIL(diag, NOT_IMPLEMENTED, "no storage is known for %.*s", STR_ARG(location));
    struct storage_profile profile = storage_profile_empty(kind);
    if (kind == STORAGE_S3)
        found = s3_keys(config, &profile, out_until_ms);
    if (kind == STORAGE_ADLS)
        found = adls_keys(config, &profile, out_until_ms);
    if (kind == STORAGE_GCS)
        found = gcs_keys(config, &profile, out_until_ms);
    if (!found && kind != STORAGE_FILE)
        return remote_keys_of_environment(location, endpoint, arena, diag, out);
    if (kind == STORAGE_ADLS) /* Azure's credentials have no field for the endpoint. */
        profile.endpoint =
            endpoint->url.size > 0 ? endpoint->url : storage_own_endpoint(kind, arena);
    /* The catalog is trusted to tell where its files are. */
    profile.allow_private_endpoint = true;
    encrypt_as(endpoint, &profile);
    *out = profile;
    return OK;
}

static status get_with_keys(struct remote *remote, struct str path, struct arena *arena,
                            struct diag *diag, struct remote_reply *out)
{
    const struct http_header wish = {STR("x-iceberg-access-delegation"),
                                     STR("vended-credentials,tarn-worker")}; /* T6 */
    const struct remote_request request = {
        .method = "GET", .path = path, .headers = &wish, .header_count = 1};
    return remote_send(remote, &request, arena, diag, out);
}

/* The store uses this to fetch new credentials before the old ones expire (T3). */
struct newer_keys {
    struct key_source base;
    struct arena arena; /* of the texts */
    struct remote remote;
    struct str path; /* of the table's credentials */
    struct str location;
    struct remote_endpoint endpoint;
};

static status renew_keys(struct key_source *self, struct arena *arena, struct diag *diag,
                         struct storage_profile *out, uint64_t *out_until_ms)
{
    struct newer_keys *keys = CONTAINER_OF(self, struct newer_keys, base);
    struct remote_reply reply;
    TRY(get_with_keys(&keys->remote, keys->path, arena, diag, &reply));
    if (reply.http != 200)
        return remote_refused(&reply, "GET", keys->path, diag);
    return find_keys(reply.json, keys->location, &keys->endpoint, arena, diag, out, out_until_ms);
}

static void forget_keys(struct key_source *self)
{
    struct newer_keys *keys = CONTAINER_OF(self, struct newer_keys, base);
    remote_close(&keys->remote);
    arena_deinit(&keys->arena);
    mem_free(keys);
}

static status copy_texts(struct newer_keys *keys, const struct remote *remote,
                         const struct remote_table *table, struct diag *diag)
{
    struct str *const texts[] = {
        &keys->remote.uri,           &keys->remote.management,    &keys->remote.prefix,
        &keys->remote.separator,     &keys->remote.authorization, &keys->location,
        &keys->endpoint.url,         &keys->endpoint.region,      &keys->endpoint.role_arn,
        &keys->endpoint.external_id, &keys->endpoint.kms_key_id};
    struct str path = remote_object_path(remote, &keys->arena, &table->name, "tables");
    keys->path = arena_printf(&keys->arena, "%.*s/credentials", STR_ARG(path));
    keys->location = table->location;
    keys->endpoint = table->endpoint;
    bool is_short = keys->path.data == NULL;
    for (size_t i = 0; i < COUNTOF(texts); i++) {
        *texts[i] = arena_copy(&keys->arena, *texts[i]);
        is_short |= texts[i]->data == NULL;
    }
    return is_short ? NO_MEMORY(diag) : OK;
}

static status keep_renewing(struct remote *remote, const struct storage_profile *profile,
                            uint64_t until_ms, struct diag *diag, struct remote_table *table)
{
    struct newer_keys *keys = mem_zalloc(sizeof(*keys));
    if (keys == NULL)
        return NO_MEMORY(diag);
    keys->base = (struct key_source){renew_keys, forget_keys};
    arena_init(&keys->arena, allocator_heap(), 1 << 20);
    status result = remote_clone(remote, diag, &keys->remote);
    if (is_ok(result))
        result = copy_texts(keys, remote, table, diag);
    if (!is_ok(result)) {
        forget_keys(&keys->base);
        return result;
    }
    return store_keys_renew_from(table->store, profile, until_ms, &keys->base, diag);
}

/* --- loading --- */

/* The root is the warehouse's folder, since a table may have files outside its own (T1). */
static status find_root(struct remote *remote, struct arena *arena, struct diag *diag,
                        struct remote_table *table)
{
    struct remote_reply reply;
    /* The prefix may end with a moment, but a warehouse's settings exist only in the present. */
    ptrdiff_t at = str_find(remote->prefix, '@');
    struct str name = at < 0 ? remote->prefix : str_slice(remote->prefix, 0, (size_t)at);
    struct str path = arena_printf(arena, "/warehouse%.*s", STR_ARG(name));
    TRY(remote_manage(remote, "GET", path, STR(""), arena, diag, &reply));
    (void)json_as_bool(json_get(reply.json, "access-control"), &table->is_confined);
    const struct json *storage = json_get(reply.json, "storage");
    table->endpoint = (struct remote_endpoint){json_text(storage, "endpoint"),
                                               json_text(storage, "region"), false};
    (void)json_as_bool(json_get(storage, "path-style"), &table->endpoint.path_style);
    table->endpoint.requester_pays = json_bool_or(storage, "requester-pays", false);
    bool has_identity = json_get(storage, "identity") != NULL;
    table->endpoint.lends_identity = has_identity || json_is_null(storage);
    table->endpoint.role_arn = has_identity ? json_text(storage, "role-arn") : STR("");
    table->endpoint.external_id = has_identity ? json_text(storage, "external-id") : STR("");
    table->endpoint.kms_key_id = json_text(storage, "kms-key-id");
    if (!storage_sse_of(json_text(storage, "sse"), &table->endpoint.sse))
        return FAIL(diag, UNSUPPORTED,
                    "the warehouse asks for an encryption that this program does not know. Use the "
                    "same version of tarn as the server");
    return json_need_str(reply.json, "location", "the warehouse", diag, &table->root);
}

static status get_table(struct remote *remote, struct arena *arena, struct diag *diag,
                        const struct remote_table *table, struct remote_reply *out)
{
    struct str path = remote_object_path(remote, arena, &table->name, "tables");
    const char *query = table->loads_all             ? "?x-delta-log=true&" SNAPSHOT_FACTS_QUERY
                        : table->snapshot_id == NULL ? "?snapshots=refs&" SNAPSHOT_FACTS_QUERY
                                                     : "?" SNAPSHOT_FACTS_QUERY;
    TRY(get_with_keys(remote,
                      arena_printf(arena, "%.*s%s%s", STR_ARG(path), query,
                                   table->is_preview ? "&x-preview=true" : ""),
                      arena, diag, out));
    return out->http == 200 ? OK : remote_refused(out, "GET", path, diag);
}

static status choose_snapshot(struct arena *arena, struct diag *diag, struct remote_table *table)
{
    const struct json *ref = json_get_str(table->metadata->refs, table->branch), *schema;
    struct table *chosen = NULL;
    if (table->snapshot_id == NULL && (table->branch.size == 0 || str_is(table->branch, "main")))
        return OK;
    if (table->snapshot_id == NULL && !str_is(json_text(ref, "type"), "branch"))
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table has no branch %.*s",
                    STR_ARG(str_cut(table->branch, 200)));
    int64_t id =
        table->snapshot_id != NULL ? *table->snapshot_id : json_i64_or(ref, "snapshot-id", -1);
    TRY(ALLOCATE(arena, chosen, 1, diag));
    *chosen = *table->metadata;
    chosen->current = table_find_snapshot(chosen, id);
    table->metadata = chosen;
    if (chosen->current == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table has no snapshot %" PRId64, id);
    for (struct json_iter iter = json_iter(chosen->schemas); json_next(&iter, NULL, &schema);)
        if (table->snapshot_id != NULL &&
            json_i64_or(schema, "schema-id", -2) == chosen->current->schema_id)
            return table_with_schema(chosen, schema, arena, diag, &table->metadata);
    return OK;
}

static status use_warehouse(struct remote *remote, struct arena *arena, struct diag *diag,
                            const struct remote_table *table)
{
    struct str warehouse = arena_copy(arena, table->warehouse);
    if (warehouse.data == NULL)
        return NO_MEMORY(diag);
    return remote_use(remote, arena, warehouse.size > 0 ? warehouse.data : NULL, diag);
}

status remote_table_find_root(struct remote *remote, struct arena *arena, struct diag *diag,
                              struct remote_table *table)
{
    TRY(use_warehouse(remote, arena, diag, table));
    return find_root(remote, arena, diag, table);
}

status remote_table_load(struct remote *remote, struct arena *arena, struct diag *diag,
                         struct remote_table *table)
{
    struct storage_profile profile;
    struct remote_reply reply;
    uint64_t until_ms = 0;
    ASSERT(table->store == NULL && table->name.count > 1);
    TRY(use_warehouse(remote, arena, diag, table));
    TRY(get_table(remote, arena, diag, table, &reply));
    struct str refusal = json_text(json_get(reply.json, "config"), "tarn.access-denied");
    if (refusal.size > 0)
        return FAIL(diag, DENIED, "%.*s", STR_ARG(refusal));
    TRY(table_parse_answer(reply.json, arena, diag, &table->metadata));
    TRY(choose_snapshot(arena, diag, table));
    table->location = table->metadata->location;
    if (property_is_encrypted(table->metadata->properties))
        return FAIL(diag, UNSUPPORTED,
                    "the table is encrypted (" PROPERTY_ENCRYPTION_KEY "), and tarn has no keys to "
                    "read or write its files. Use an engine that has them");
    table->answer = reply.json;
    table->metadata_location = json_text(reply.json, "metadata-location");
    TRY(find_root(remote, arena, diag, table));
    TRY(find_keys(reply.json, table->location, &table->endpoint, arena, diag, &profile, &until_ms));
    TRY(object_store_open(table->root, &profile, diag, &table->store));
    status result = until_ms == 0 ? OK : keep_renewing(remote, &profile, until_ms, diag, table);
    if (is_ok(result))
        object_store_measure(&table->store, &remote->measures);
    else
        remote_table_close(table);
    return result;
}

static struct str without_slash(struct str url)
{
    return str_ends(url, STR("/")) ? str_slice(url, 0, url.size - 1) : url;
}

status remote_table_of_dropped(struct remote *remote, struct str warehouse, struct str root,
                               struct str endpoint, struct arena *arena, struct diag *diag,
                               struct remote_table *table)
{
    struct storage_profile profile;
    uint64_t until_ms = 0;
    table->root = root;
    TRY(find_keys(NULL, root, &(struct remote_endpoint){.path_style = false}, arena, diag, &profile,
                  &until_ms));
    if (storage_uses_identity(&profile) || profile.withholds_identity) {
        /* Only the warehouse's profile can allow the identity, or name a role for it (T5). */
        table->warehouse = warehouse;
        TRY(remote_table_find_root(remote, arena, diag, table));
        table->root = root;
        TRY(remote_keys_of_environment(root, &table->endpoint, arena, diag, &profile));
    }
    /* Else requests would go to the cloud, where a stranger may have a bucket of that name. */
    if (endpoint.size > 0 && !str_eq(without_slash(endpoint), without_slash(profile.endpoint)))
        return FAIL(diag, DENIED, "the environment of this worker has no credentials for %.*s",
                    STR_ARG(endpoint));
    TRY(object_store_open(root, &profile, diag, &table->store));
    object_store_measure(&table->store, &remote->measures);
    return OK;
}

static bool is_in_folder(const struct catalog_warehouse *warehouse, struct arena *arena,
                         struct str file, struct str folder)
{
    return is_ok(catalog_location_check(arena, warehouse, folder, "", NULL, &folder)) &&
           str_starts(file, folder) && str_starts(str_from_pos(file, folder.size), STR("/"));
}

/* Manifests may name any file. A worker may read all tables, so without this check it would copy
 * their rows into the table of a client that may not. */
static bool is_own(const struct remote_table *table, const struct catalog_warehouse *warehouse,
                   struct arena *arena, struct str file)
{
    struct json_iter iter = json_iter(table->metadata->properties);
    const struct json *value = NULL;
    struct str name = {"", 0};
    struct str folder = {"", 0};
    bool is_inside = is_in_folder(warehouse, arena, file, table->location);
    while (!is_inside && json_next(&iter, &name, &value))
        is_inside = catalog_property_is_location(name) && json_as_str(value, &folder) &&
                    is_in_folder(warehouse, arena, file, folder);
    return is_inside;
}

status remote_table_file(const struct remote_table *table, struct arena *arena, struct str location,
                         struct diag *diag, struct str *out)
{
    const struct catalog_warehouse warehouse = {.name = table->warehouse, .location = table->root};
    TRY(catalog_file_check(arena, &warehouse, location, "A file of the table", diag, out));
    if (!table->is_confined || is_own(table, &warehouse, arena, *out))
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "with access control, maintenance uses only files in the table's location and in "
                "the folders of its write.*.path properties, and not %.*s",
                STR_ARG(str_cut(*out, 400)));
}

void remote_table_close(struct remote_table *table)
{
    object_store_close(table->store);
    table->store = NULL;
}

status remote_table_advice(struct remote *remote, const struct remote_table *table,
                           struct arena *arena, struct diag *diag, struct remote_reply *out)
{
    struct str path = remote_object_path(remote, arena, &table->name, "tables");
    TRY(TEXT_PRINTF(arena, path, diag, "/warehouse%.*s%.*s/advice", STR_ARG(remote->prefix),
                    STR_ARG(path)));
    return remote_manage(remote, "GET", path, STR(""), arena, diag, out);
}

/* --- snapshots --- */

status remote_table_history(struct remote *remote, const struct remote_table *table,
                            struct arena *arena, struct diag *diag, const struct table **out)
{
    struct remote_reply reply;
    struct str path = remote_object_path(remote, arena, &table->name, "tables");
    TRY(TEXT_PRINTF(arena, path, diag, "%.*s?" SNAPSHOT_FACTS_QUERY, STR_ARG(path)));
    TRY(remote_call(remote, "GET", path, STR(""), arena, diag, &reply));
    if (reply.http != 200)
        return remote_refused(&reply, "GET", path, diag);
    return table_parse_answer(reply.json, arena, diag, out);
}

/* The table was loaded with few of its snapshots. They are enough when other writers have committed
 * only once. */
status remote_table_comes_from(struct remote *remote, const struct remote_table *table,
                               int64_t ancestor, int64_t sequence_number, struct arena *arena,
                               struct diag *diag, bool *out)
{
    const struct table_snapshot *snapshot = table->metadata->current;
    const struct table *history;
    *out = ancestor != -1 && snapshot != NULL &&
           (snapshot->id == ancestor || snapshot->parent_id == ancestor);
    if (*out || ancestor == -1)
        return OK;
    TRY(remote_table_history(remote, table, arena, diag, &history));
    for (size_t left = history->snapshot_count;
         left > 0 && !*out && snapshot != NULL && snapshot->sequence_number > sequence_number;
         left--) {
        *out = snapshot->parent_id == ancestor;
        snapshot = table_find_snapshot(history, snapshot->parent_id);
    }
    return OK;
}

/* --- changing --- */

/* An Idempotency-Key lets a commit be sent again without being applied twice (T2). */
static struct str new_key(struct arena *arena)
{
    char key[UUID_TEXT_SIZE];
    struct env *env = env_linux();
    struct prng prng;
    uint64_t seed = 0;
    env->ops->random(env, &seed, sizeof seed);
    prng_init(&prng, seed);
    uuid_format(uuid_v4(&prng), key);
    return arena_copy(arena, (struct str){key, sizeof key});
}

status remote_fenced_post(struct remote *remote, struct str path, struct str body,
                          const struct remote_fence *fence, struct arena *arena, struct diag *diag,
                          struct remote_reply *out)
{
    const struct spent spent = spender_take(remote->spender);
    const struct http_header headers[] = {
        {STR("idempotency-key"), new_key(arena)},
        {STR("tarn-task"),
         arena_printf(arena, "%" PRIu64 ":%" PRIu64 "%s%.*s", fence->task, fence->fence,
                      fence->ends ? ":done:" : "", STR_ARG(fence->result))},
        {STR("tarn-usage"), spent_text(spent, arena)}};
    /* A header without a value would not be sent, and the commit would have no fence. */
    if (headers[0].value.data == NULL || headers[1].value.data == NULL ||
        headers[2].value.data == NULL)
        return NO_MEMORY(diag);
    const struct remote_request request = {.method = "POST",
                                           .path = path,
                                           .body = body,
                                           .headers = headers,
                                           .header_count = fence->task == 0 ? 1 : COUNTOF(headers)};
    TRY(remote_send(remote, &request, arena, diag, out));
    if (out->http / 100 == 4 && !out->is_repeated)
        spender_give_back(remote->spender, spent);
    return out->http / 100 == 2 ? OK : remote_refused(out, "POST", path, diag);
}

status remote_table_commit(struct remote *remote, const struct remote_table *table, struct str body,
                           const struct remote_fence *fence, struct arena *arena, struct diag *diag,
                           struct remote_reply *out)
{
    struct str path = remote_object_path(remote, arena, &table->name, "tables");
    return remote_fenced_post(remote, path, body, fence, arena, diag, out);
}
