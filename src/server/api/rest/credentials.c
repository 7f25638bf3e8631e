/* SPDX-License-Identifier: Apache-2.0 */
/*
 * credentials.c - the part of an answer that gives access to a table's files: credentials, or
 * settings with which this server signs the client's requests.
 *
 * Clients ask for it with X-Iceberg-Access-Delegation, or through .../credentials. Pool thread,
 * after the catalog has answered and before the body is sent.
 *
 * Accepted locations: Credentials are made only for the location of a table that the catalog has
 *     accepted. It is checked again here against the warehouse as it is now.
 * Tagged answers: The ETag covers every byte that is added. So a client that gets 304 has an answer
 *     with the same credentials, and never with expired ones.
 * Changes succeed: If the request was a change, it has happened by now. So it does not fail if its
 *     answer cannot have credentials.
 * Relative URLs: Answers have only relative URLs, since clients send their token to the URLs in
 *     them.
 * No wider than the grants: Credentials allow no more than the caller's privileges on the table.
 *     Static keys open the whole warehouse, so they need privileges on all of it.
 * Own folders: At an earlier moment, credentials are only for a folder that is still the table's
 *     own today.
 * No deleting: Credentials do not delete, unless the warehouse lets engines delete. A worker takes
 *     back the files of its failed attempts, so it may ask for more. That needs `work` on the
 *     server, which is trusted to name a table's orphans anyway. An engine never asks for more,
 *     even if its user has `work`.
 * Explained refusals: A caller that may not read still gets the table, since clients ask for
 *     credentials also to show a schema. Its answer names the warehouse's endpoint, or the client
 *     would try the cloud's own. It also sends the client back here for each file, and that request
 *     is refused.
 */
#include "base/condition.h"
#include "base/hex.h"
#include "base/percent.h"
#include "io/net/digest.h"
#include "io/object_store/uri.h"
#include "server/api/rest/call.h"
#include "server/api/rest/vend.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/table/client_settings.h"

#include <inttypes.h>

enum { ACCESS_TEXT_MAX = 64 << 10, ETAG_DIGITS = 16 };

unsigned call__delegation_parse(struct str header)
{
    unsigned modes = 0;
    for (struct str part; header.size > 0 && str_split(&header, ',', &part);) {
        while (part.size > 0 && part.data[0] == ' ')
            part = str_from_pos(part, 1);
        while (part.size > 0 && part.data[part.size - 1] == ' ')
            part.size--;
        if (str_eq_nocase(part, STR("vended-credentials")))
            modes |= DELEGATE_VENDED;
        if (str_eq_nocase(part, STR("remote-signing")))
            modes |= DELEGATE_SIGNING;
        if (str_is(part, "tarn-worker"))
            modes |= DELEGATE_TO_WORKER;
    }
    return modes;
}

static bool is_staged(const struct api_call *call)
{
    return call->request.op == CATALOG_TABLE_CREATE && call->response.body == CATALOG_BODY_JSON;
}

bool call__wants_access(const struct api_call *call)
{
    enum storage_kind kind = STORAGE_FILE;
    enum catalog_op op = call->request.op;
    bool asks = op == CATALOG_TABLE_CREDENTIALS ||
                (call->delegation != 0 && (op == CATALOG_TABLE_LOAD || op == CATALOG_TABLE_CREATE ||
                                           op == CATALOG_TABLE_REGISTER));
    return asks && is_ok(call->result) && call->access.on_table != 0 &&
           call->response.body != CATALOG_BODY_NONE &&
           storage_kind_of(call->response.table_location, &kind) &&
           (op == CATALOG_TABLE_CREDENTIALS || kind != STORAGE_FILE);
}

/* --- the place --- */

/* Credentials open all tables in the folder, so the caller needs the same privileges on each (rule
 * "no wider than the grants"). A name is known only for the tables in the same database. */
static status check_sharing(struct api_call *call, struct kv_snapshot *snapshot,
                            struct catalog_context *context, struct table_place *place)
{
    const uint32_t needed = call->access.on_table & (PRIVILEGE_READ | PRIVILEGE_APPEND |
                                                     PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN);
    struct access_object warehouse = access_warehouse_of(&place->warehouse), table;
    struct catalog_ident ident = call->request.ident;
    struct access_context access;
    struct access_held held;
    struct buf ids, names;
    size_t open = 0;

    buf_init(&ids, context->arena, SIZE_MAX);
    buf_init(&names, context->arena, SIZE_MAX);
    TRY(catalog_location_is_shared(context, &place->warehouse, place->location, &ids,
                                   &place->is_shared));
    size_t count = BUF_COUNT(ids, uint64_t);
    if (call->past.is_asked) { /* The rule "own folders". */
        place->is_shared |= count != 1 || BUF_ITEMS(ids, uint64_t)[0] != call->response.object_id;
        return OK;
    }
    if (place->is_shared || count < 2)
        return OK;
    TRY(checking_begin(&call->api->checking, call->exchange, snapshot, RULE_TABLE_CREDENTIALS,
                       &call->diag, &access));
    if (ident.level_count == 1)
        TRY(catalog_hive_list(context, place->warehouse.id, ident.levels[0], NULL, NULL, &names));
    for (size_t i = 0; i < BUF_COUNT(names, struct catalog_hive_name); i++) {
        const struct catalog_hive_name *name = &BUF_ITEMS(names, struct catalog_hive_name)[i];
        if (!catalog_hive_has_id(BUF_ITEMS(ids, uint64_t), count, name->id))
            continue;
        ident.name = name->name;
        TRY(access_find(&access, &warehouse, ACCESS_TABLE, &ident, &table));
        TRY(access_held(&access, &table, &held));
        open += !access.is_enforced || (held.privileges & needed) == needed;
    }
    place->is_shared = open < count;
    return OK;
}

/* The rule "no deleting". */
static status check_deleting(struct api_call *call, struct kv_snapshot *snapshot,
                             struct table_place *place)
{
    struct access_held held = {PRIVILEGE_WORK};
    struct access_context access;
    TRY(client_settings_may_delete(&snapshot->reader, &place->warehouse, &call->diag,
                                   &place->may_delete));
    place->warehouse.engines_delete = place->may_delete; /* for signatures */
    if (place->may_delete || (call->delegation & DELEGATE_TO_WORKER) == 0)
        return OK;
    TRY(checking_begin(&call->api->checking, call->exchange, snapshot, RULE_TABLE_CREDENTIALS,
                       &call->diag, &access));
    if (access.is_enforced)
        TRY(access_held(&access, ACCESS_THE_SERVER, &held));
    place->may_delete = (held.privileges & PRIVILEGE_WORK) != 0;
    return OK;
}

status call__open_table_place(struct api_call *call, struct table_place *out)
{
    struct arena *arena = call->exchange->arena;
    struct table_place place = {.is_no_file = false};
    struct kv_snapshot *own = NULL;
    if (call->snapshot == NULL)
        TRY(node_read(call->api->node, &call->diag, &own));
    struct kv_snapshot *snapshot = own != NULL ? own : call->snapshot;
    status result = catalog_warehouse_get(&snapshot->reader, arena, call->request.warehouse,
                                          call->api->options, &call->diag, &place.warehouse);
    if (is_ok(result))
        result = catalog_location_check(arena, &place.warehouse, call->response.table_location,
                                        "the table's location", &call->diag, &place.location);
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = arena,
                                      .diag = &call->diag,
                                      .guard = call->request.guard};
    if (is_ok(result))
        result = check_sharing(call, snapshot, &context, &place);
    if (is_ok(result))
        result = check_deleting(call, snapshot, &place);
    /* The profile's texts may be rows of the snapshot. */
    if (is_ok(result))
        result =
            stores_profile(call->api->stores, &place.warehouse, arena, &call->diag, &place.profile);
    if (is_ok(result))
        result = storage_profile_copy(&place.profile, arena, &call->diag, &place.profile);
    kv_snapshot_close(own);
    TRY(result);
    place.is_shared |= str_eq(place.location, place.warehouse.location);
    if (call->response.is_sorted || call->staged.is_set) /* staged.c does not know the order */
        place.scratch = ACCESS_SCRATCH_SORT;
    if (place.warehouse.role != ROLE_WRITABLE) { /* A replica's worker gets its keys elsewhere. */
        place.profile.read_only = true;
        call->access.on_table &= privileges_included(PRIVILEGE_READ);
        call->access.writes_warehouse = false;
    }
    *out = place;
    return OK;
}

/* --- text --- */

/* v1/<warehouse>/namespaces/<levels>/tables/<name>/<last> (rule "relative urls"), with a query for
 * staged.c */
static struct str endpoint_of(struct api_call *call, const struct table_place *place,
                              const char *last)
{
    struct buf buf;
    const struct catalog_ident *ident = &call->request.ident;
    struct str name = ident->name;
    if (name.size == 0)
        (void)json_as_str(json_get(call->request.body, "name"), &name);
    buf_init(&buf, call->exchange->arena, ACCESS_TEXT_MAX);
    struct str prefix = call->past.is_asked ? call->past.prefix : place->warehouse.name;
    buf_printf(&buf, "v1/%.*s/namespaces/", STR_ARG(prefix));
    for (size_t i = 0; i < ident->level_count; i++) {
        if (i > 0)
            buf_str(&buf, STR("%1F"));
        percent_encode(&buf, ident->levels[i], false);
    }
    buf_str(&buf, STR("/tables/"));
    percent_encode(&buf, name, false);
    buf_printf(&buf, "/%s", last);
    if (is_staged(call) || call->staged.is_set) {
        buf_str(&buf, STR("?staged-location="));
        percent_encode(&buf, call->response.table_location, false);
    }
    return buf.failed == STATUS_OK ? buf_view(&buf) : STR("");
}

/* These settings replace those that the catalog gives to every client (client_settings.c). */
static void write_s3_settings(struct json_writer *w, const struct table_place *place)
{
    const struct storage_profile *profile = &place->profile;
    struct str region = profile->region.size > 0 ? profile->region : STR("us-east-1");
    jw_put_nonempty(w, "client.region", region);
    jw_put_nonempty(w, "s3.region", region);
    jw_put_nonempty(w, "s3.endpoint", profile->endpoint);
    if (profile->path_style)
        jw_put_nonempty(w, "s3.path-style-access", STR("true"));
    if (profile->requester_pays) /* for tarn's workers: Iceberg's libraries have no such property */
        jw_put_nonempty(w, "s3.requester-pays", STR("true"));
    client_settings_write(w, &place->warehouse, place->may_delete);
}

static void write_s3(struct json_writer *w, const struct table_place *place,
                     const struct vend_credentials *keys, struct str expires, struct str endpoint)
{
    write_s3_settings(w, place);
    jw_put_nonempty(w, "s3.access-key-id", keys->access_key_id);
    jw_put_nonempty(w, "s3.secret-access-key", keys->secret_access_key);
    jw_put_nonempty(w, "s3.session-token", keys->session_token);
    jw_put_nonempty(w, "s3.session-token-expires-at-ms", expires);
    /* Java's code that refreshes credentials needs a session token in the answer. */
    if (keys->session_token.size > 0)
        jw_put_nonempty(w, "client.refresh-credentials-endpoint", endpoint);
}

static void write_gcs(struct json_writer *w, const struct table_place *place,
                      const struct vend_credentials *keys, struct str expires, struct str endpoint)
{
    jw_put_nonempty(w, "gcs.service.host", place->profile.endpoint);
    jw_put_nonempty(w, "gcs.oauth2.token", keys->session_token);
    jw_put_nonempty(w, "gcs.oauth2.token-expires-at", expires);
    jw_put_nonempty(w, "gcs.oauth2.refresh-credentials-endpoint", endpoint);
}

/* Clients look for the account by its name or by its host. */
static void write_adls(struct json_writer *w, struct arena *arena, const struct table_place *place,
                       const struct vend_credentials *keys, struct str expires, struct str endpoint)
{
    struct diag ignored = {.count = 0};
    struct uri_root root = {.bucket = {"", 0}};
    (void)is_ok(uri_root_parse(place->location, &ignored, &root));
    struct str rest = root.account;
    struct str names[] = {root.account, {"", 0}};
    (void)str_split(&rest, '.', &names[1]);
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct str token = arena_printf(arena, "adls.sas-token.%.*s", STR_ARG(names[i]));
        struct str end =
            arena_printf(arena, "adls.sas-token-expires-at-ms.%.*s", STR_ARG(names[i]));
        if (token.data == NULL || end.data == NULL)
            continue;
        jw_put_nonempty(w, token.data, keys->session_token);
        jw_put_nonempty(w, end.data, expires);
    }
    jw_put_nonempty(w, "adls.refresh-credentials-endpoint", endpoint);
}

static void write_keys(struct json_writer *w, struct api_call *call,
                       const struct table_place *place, const struct vend_credentials *keys)
{
    struct arena *arena = call->exchange->arena;
    struct str expires = arena_printf(arena, "%" PRIu64, keys->expires_ms);
    struct str endpoint = endpoint_of(call, place, "credentials");
    jw_object(w);
    if (place->profile.kind == STORAGE_GCS)
        write_gcs(w, place, keys, expires, endpoint);
    else if (place->profile.kind == STORAGE_ADLS)
        write_adls(w, arena, place, keys, expires, endpoint);
    else
        write_s3(w, place, keys, expires, endpoint);
    jw_end(w);
}

static void write_storage_credentials(struct json_writer *w, struct api_call *call,
                                      const struct table_place *place,
                                      const struct vend_credentials *keys)
{
    jw_put_array(w, "storage-credentials");
    if (keys != NULL) {
        jw_object(w);
        jw_put_str(w, "prefix", call->response.table_location);
        jw_key(w, "config");
        write_keys(w, call, place, keys);
        jw_end(w);
    }
    jw_end(w);
}

/* The newest clients find the address themselves, older ones need these settings. */
static void write_signer(struct json_writer *w, struct api_call *call,
                         const struct table_place *place)
{
    struct str endpoint = endpoint_of(call, place, "sign");
    write_s3_settings(w, place);
    jw_put_nonempty(w, "s3.remote-signing-enabled", STR("true"));
    jw_put_nonempty(w, "s3.signer", STR("S3V4RestSigner"));
    jw_put_nonempty(w, "s3.signer.endpoint", endpoint);
    jw_put_nonempty(w, "signer.endpoint", endpoint);
}

/* Explained refusals: PyIceberg's usual file system cannot have requests signed. As an anonymous
 * client, it at least does not look for other credentials. */
static void write_refusal(struct json_writer *w, struct api_call *call,
                          const struct table_place *place, struct str why)
{
    const struct vend_credentials none = {STR(""), STR(""), STR(""), 0};
    struct str endpoint = endpoint_of(call, place, "credentials");
    jw_put_str(w, "tarn.access-denied", why);
    if (place->profile.kind == STORAGE_GCS) {
        write_gcs(w, place, &none, STR(""), endpoint);
    } else if (place->profile.kind == STORAGE_ADLS) {
        write_adls(w, call->exchange->arena, place, &none, STR(""), endpoint);
    } else {
        write_signer(w, call, place);
        jw_put_str(w, "s3.anonymous", STR("true"));
    }
}

/* --- granting --- */

/* Credentials must allow no more than the caller's privileges on the table (rule "no wider than the
 * grants"). */
static enum access_privilege privilege_of(const struct api_call *call,
                                          const struct table_place *place)
{
    uint32_t held = place->profile.read_only ? 0 : call->access.on_table;
    if ((held & (PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN)) != 0)
        return ACCESS_WRITE;
    return (held & PRIVILEGE_APPEND) != 0 ? ACCESS_APPEND : ACCESS_READ;
}

/* A Delta log is part of its table, so a client that may only append deletes nothing of it. */
static enum access_scratch scratch_of(const struct table_place *place, enum access_privilege held,
                                      enum access_privilege given)
{
    bool is_allowed = held == ACCESS_WRITE || place->scratch == ACCESS_SCRATCH_SORT;
    return given == ACCESS_APPEND && is_allowed ? place->scratch : ACCESS_SCRATCH_NONE;
}

/* Keys are made only when a client asks. */
static void note_vending(const struct api_call *call, struct str warehouse, status made)
{
    enum { LAPSE_S = 600 };
    const struct condition_note note = {
        .kind = CONDITION_NO_CREDENTIALS, .subject = warehouse, .lapse_s = LAPSE_S};
    if (is_ok(made))
        condition_clear(call->api->log, note.kind, warehouse);
    else if (status_class_of(made.code) != CLASS_INVALID)
        condition_raise(call->api->log, note, "%s", diag_message(&call->diag, made.code));
}

/* Keys that a store does not limit are like static ones (rule "no wider than the grants"). */
static status check_scope(struct api_call *call, const struct table_place *place,
                          const struct vend_wanted *wanted, const struct vend_credentials *keys)
{
    struct arena *arena = call->exchange->arena;
    bool is_bound = false;
    if (call->access.writes_warehouse || call->request.user.size == 0)
        return OK;
    TRY(vend_check_scope(call->api->vend, wanted, keys, place->warehouse.location, arena,
                         &call->diag, &is_bound));
    if (is_bound)
        return OK;
    return FAIL(&call->diag, DENIED,
                "The store of the warehouse %.*s ignores session policies, so credentials for one "
                "table would open all tables. Only users who may write to the whole warehouse get "
                "them. Use remote-signing in the storage profile, and give out no credentials",
                STR_ARG(place->warehouse.name));
}

static status get_keys(struct api_call *call, const struct table_place *place,
                       struct vend_credentials *out)
{
    struct env *env = call->api->env;
    enum access_privilege held = privilege_of(call, place);
    enum access_privilege given = held == ACCESS_WRITE && !place->may_delete ? ACCESS_APPEND : held;
    const struct vend_wanted wanted = {.profile = &place->profile,
                                       .warehouse = place->warehouse.name,
                                       .warehouse_id = place->warehouse.id,
                                       .storage_version = place->warehouse.storage_version,
                                       .location = place->location,
                                       .privilege = given,
                                       .is_no_file = place->is_no_file,
                                       .has_no_namesake = place->has_no_namesake,
                                       .scratch = scratch_of(place, held, given),
                                       .is_brief = call->request.user.size > 0,
                                       .user = call->request.user,
                                       .now_ms = env->ops->wall_ns(env) / 1000000};
    static const char *const names[] = {
        [ACCESS_READ] = "read", [ACCESS_WRITE] = "write", [ACCESS_APPEND] = "append"};
    status made = vend_get(call->api->vend, &wanted, call->exchange->arena, &call->diag, out);
    if (is_ok(made))
        made = check_scope(call, place, &wanted, out);
    note_vending(call, place->warehouse.name, made);
    TRY(made);
    call__note_reader(call, place->warehouse.id, call->response.object_id, READER_CREDENTIALS);
    struct str session;
    TRY(vend_audit_name(&wanted, call->exchange->arena, &call->diag, &session));
    if (wanted.is_brief)
        LOG(call->api->log, INFO, "access.credentials", "a client gets credentials for a table",
            TEXT("user", call->request.user), TEXT("location", place->location),
            CSTR("privilege", names[held]), FLAG("deletes", wanted.privilege == ACCESS_WRITE),
            U64("expires_ms", out->expires_ms), TEXT("client", call->exchange->client_address),
            TEXT("session", session));
    return OK;
}

static bool gives_keys(const struct api_call *call, const struct table_place *place)
{
    /* Static keys open the whole warehouse, so the caller must be allowed to write to it (rule "no
     * wider than the grants"). */
    return !place->is_shared && vend_can(&place->profile) &&
           (place->profile.credentials != STORAGE_CREDENTIALS_STATIC ||
            call->access.writes_warehouse);
}

static bool may_read(const struct api_call *call)
{
    return (call->access.on_table & PRIVILEGE_READ) != 0;
}

/* Counts and logs that a caller without `read` has asked for credentials. */
static status refuse(struct api_call *call, struct diag *diag)
{
    const struct access_context access = {.catalog.diag = diag,
                                          .caller = call->exchange->caller,
                                          .rule = access_rule(RULE_TABLE_CREDENTIALS),
                                          .user = call->request.user,
                                          .was_refused = true};
    status refusal = FAIL(diag, DENIED,
                          "%.*s lacks the privilege read on the table at %.*s, so it gets no "
                          "credentials for its files. `tarn explain` shows the grants that decide",
                          STR_ARG(str_cut(call->request.user, 128)),
                          STR_ARG(str_cut(call->response.table_location, 200)));
    checking_report_read(&call->api->checking, &access, refusal);
    return refusal;
}

status call__table_keys(struct api_call *call, const struct table_place *place,
                        struct vend_credentials *out, bool *out_gives)
{
    if (!may_read(call) && place->profile.kind != STORAGE_FILE)
        return refuse(call, &call->diag);
    *out_gives = gives_keys(call, place);
    return *out_gives ? get_keys(call, place, out) : OK;
}

/* Leaves *out empty if there is nothing to add. */
static status write_access(struct api_call *call, const struct table_place *place, struct str *out)
{
    struct buf buf;
    struct json_writer w;
    struct vend_credentials keys;
    bool may_sign = place->profile.remote_signing && !place->is_shared;
    *out = STR("");
    buf_init(&buf, call->exchange->arena, ACCESS_TEXT_MAX);
    json_writer_init(&w, &buf);
    jw_object(&w);
    if (!may_read(call)) {
        struct diag why = {.count = 0};
        status refusal = refuse(call, &why);
        jw_put_object(&w, "config");
        write_refusal(&w, call, place, str_from(diag_message(&why, refusal.code)));
        jw_end(&w);
    } else if ((call->delegation & DELEGATE_VENDED) != 0 && gives_keys(call, place)) {
        TRY(get_keys(call, place, &keys));
        jw_key(&w, "config");
        write_keys(&w, call, place, &keys);
        write_storage_credentials(&w, call, place, &keys);
    } else if ((call->delegation & DELEGATE_SIGNING) != 0 && may_sign) {
        jw_put_object(&w, "config");
        write_signer(&w, call, place);
        jw_end(&w);
    } else {
        return OK;
    }
    jw_end(&w);
    TRY(buf_finish(&buf, "credentials", &call->diag));
    *out = str_slice(buf_view(&buf), 1, buf.size - 1); /* the members without the braces */
    return OK;
}

/* Adds a hash of the credentials to the ETag, so that a 304 never keeps expired ones (rule "tagged
 * answers"). */
static status add_to_etag(struct api_call *call)
{
    unsigned char hash[DIGEST_SHA256_SIZE];
    struct str etag = call->response.etag;
    struct arena *arena = call->exchange->arena;
    if (etag.size < 2)
        return OK;
    TRY(digest_sha256(call->response.access, &call->diag, hash));
    struct str hex = hex_encode(arena, hash, ETAG_DIGITS / 2);
    struct str longer =
        arena_printf(arena, "%.*s-%.*s\"", (int)etag.size - 1, etag.data, STR_ARG(hex));
    if (hex.data == NULL || longer.data == NULL)
        return NO_MEMORY(&call->diag);
    call->response.etag = longer;
    return OK;
}

/* The answer for a staged table is complete already, and its last member is "config". */
static status add_to_staged(struct api_call *call, struct str access)
{
    struct str json = call->response.json;
    size_t at = json.size;
    while (at > 0 && !str_starts(str_from_pos(json, at), STR("\"config\":{")))
        at--;
    if (at == 0)
        return OK;
    return TEXT_PRINTF(call->exchange->arena, call->response.json, &call->diag, "%.*s%.*s}",
                       (int)at, json.data, STR_ARG(access));
}

static status add_access(struct api_call *call)
{
    struct table_place place;
    struct str access;
    TRY(call__open_table_place(call, &place));
    TRY(write_access(call, &place, &access));
    if (access.size == 0)
        return OK;
    if (is_staged(call))
        return add_to_staged(call, access);
    call->response.access = access;
    return add_to_etag(call);
}

/* --- GET .../credentials --- */

static status answer_credentials(struct api_call *call)
{
    struct table_place place;
    struct vend_credentials keys;
    struct buf buf;
    struct json_writer w;
    TRY(call__open_table_place(call, &place));
    bool gives = false;
    TRY(call__table_keys(call, &place, &keys, &gives));
    buf_init(&buf, call->exchange->arena, ACCESS_TEXT_MAX);
    json_writer_init(&w, &buf);
    jw_object(&w);
    write_storage_credentials(&w, call, &place, gives ? &keys : NULL);
    jw_end(&w);
    TRY(buf_finish(&buf, "credentials", &call->diag));
    call->response.json = buf_view(&buf);
    return OK;
}

status call__grant(struct api_call *call)
{
    bool refreshes = call->request.op == CATALOG_TABLE_CREDENTIALS;
    return refreshes ? answer_credentials(call) : add_access(call);
}

/* The change has already happened, so a lack of credentials must not fail the request (rule
 * "changes succeed"). */
void call__forgive_grant(struct api_call *call)
{
    bool changed = catalog_op_mutates(call->request.op) && !is_staged(call);
    if (is_ok(call->result) || !changed)
        return;
    LOG(call->api->log, WARN, "credentials.failed",
        "a table was created, but its answer has no credentials",
        CSTR("why", diag_message(&call->diag, call->result.code)));
    diag_reset(&call->diag);
    call->result = OK;
}

void call__match_etag(struct api_call *call)
{
    struct catalog_response *response = &call->response;
    if (call->if_none_match.size == 0 || !is_ok(call->result) ||
        call->request.op != CATALOG_TABLE_LOAD ||
        !catalog_etag_matches(call->if_none_match, response->etag))
        return;
    response->http = 304;
    response->body = CATALOG_BODY_NONE;
}
