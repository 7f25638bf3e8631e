/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sign.c - POST .../tables/{table}/sign: signs a client's request to S3 with the warehouse's keys,
 * if the request stays inside the table (sign_check.c checks that). Pool thread.
 *
 * The answer has the new headers, and the URI as the client sent it. Of the client's own headers,
 * the x-amz- headers, content-type and content-md5 are signed.
 *
 * For a client that may only append, the signature of a write also covers `If-None-Match: *`. So
 * the store refuses the request if the file exists, and also if the client leaves the header out.
 * In the same way, the signature for a new file covers the warehouse's encryption.
 */
#include "base/hex.h"
#include "io/net/digest.h"
#include "io/object_store/profile_identity.h"
#include "server/api/rest/call.h"
#include "server/api/rest/sign_check.h"

#include <stdio.h>

enum { HEADERS_MAX = 48, ANSWER_MAX = 64 << 10, SIGNED_EXTRA = 8 };

#define SSE_HEADER "x-amz-server-side-encryption"
#define SSE_KEY_HEADER SSE_HEADER "-aws-kms-key-id"

struct signing {
    struct api_call *call;
    struct table_place place;
    struct sign_wanted wanted;
    struct sign_allowed allowed;
    struct sigv4_header given[HEADERS_MAX];
    size_t given_count;
    struct sigv4_header covered[HEADERS_MAX + SIGNED_EXTRA];
    size_t covered_count;
    struct str payload_hash;
    struct str if_none_match; /* empty: the client may replace files */
    struct str sse, sse_key;  /* empty: no such header is added */
    struct str authorization;
    char date[SIGV4_DATE_SIZE];
};

/* {"name":["value",...]}; several values are joined to one, as in HTTP. */
static status read_headers(struct signing *signing, const struct json *headers)
{
    struct api_call *call = signing->call;
    struct json_iter iter = json_iter(headers);
    struct str name = {"", 0};
    const struct json *values = NULL;
    while (json_next(&iter, &name, &values)) {
        struct buf joined;
        struct json_iter each = json_iter(values);
        const struct json *item = NULL;
        struct str value = {"", 0};
        buf_init(&joined, call->exchange->arena, ANSWER_MAX);
        while (json_next(&each, NULL, &item)) {
            if (!json_as_str(item, &value))
                return FAIL(&call->diag, INVALID, "the field headers must have lists of texts");
            if (joined.size > 0)
                buf_byte(&joined, ',');
            buf_str(&joined, value);
        }
        if (joined.failed != STATUS_OK)
            return NO_MEMORY(&call->diag);
        if (signing->given_count == HEADERS_MAX || name.size == 0)
            return FAIL(&call->diag, INVALID, "the request to be signed has too many headers");
        signing->given[signing->given_count++] = (struct sigv4_header){name, buf_view(&joined)};
    }
    return OK;
}

static status read_request(struct signing *signing)
{
    struct api_call *call = signing->call;
    const struct json *body = call->request.body;
    struct str provider = {"", 0};
    bool found = false;
    if (!json_is(body, JSON_OBJECT))
        return FAIL(&call->diag, INVALID, "The request needs a JSON object as its body");
    TRY(json_need_str(body, "method", "sign request", &call->diag, &signing->wanted.method));
    TRY(json_need_str(body, "uri", "sign request", &call->diag, &signing->wanted.uri));
    TRY(json_opt_str(body, "provider", "sign request", &call->diag, &provider, &found));
    if (found && !str_eq_nocase(provider, STR("s3")))
        return FAIL(&call->diag, INVALID, "only requests to s3 are signed");
    TRY(json_opt_str(body, "body", "sign request", &call->diag, &signing->wanted.body, &found));
    TRY(read_headers(signing, json_get(body, "headers")));
    signing->wanted.headers = signing->given;
    signing->wanted.header_count = signing->given_count;
    return OK;
}

static struct str given(const struct signing *signing, const char *name)
{
    for (size_t i = 0; i < signing->given_count; i++)
        if (str_eq_nocase(signing->given[i].name, str_from(name)))
            return signing->given[i].value;
    return STR("");
}

/* If the body was checked, its own hash; otherwise the hash that the client sent, or none. */
static status choose_hash(struct signing *signing)
{
    struct api_call *call = signing->call;
    unsigned char hash[DIGEST_SHA256_SIZE];
    struct str said = given(signing, "x-amz-content-sha256");
    if (!signing->allowed.has_body) {
        signing->payload_hash = said;
        if (said.size == 0)
            signing->payload_hash = given(signing, "x-amz-trailer").size > 0
                                        ? STR("STREAMING-UNSIGNED-PAYLOAD-TRAILER")
                                        : SIGV4_UNSIGNED;
        return OK;
    }
    TRY(digest_sha256(signing->wanted.body, &call->diag, hash));
    signing->payload_hash = hex_encode(call->exchange->arena, hash, sizeof(hash));
    if (signing->payload_hash.data == NULL)
        return NO_MEMORY(&call->diag);
    if (said.size > 0 && !str_eq_nocase(said, signing->payload_hash))
        return FAIL(&call->diag, DENIED,
                    "this request is not signed: x-amz-content-sha256 does not match its body");
    return OK;
}

static void cover(struct signing *signing, struct str name, struct str value)
{
    ASSERT(signing->covered_count < COUNTOF(signing->covered));
    signing->covered[signing->covered_count++] = (struct sigv4_header){name, value};
}

/* Iceberg's libraries cannot agree to pay by themselves. Empty: no header is added. */
static struct str added_payer(const struct signing *signing)
{
    bool is_missing = given(signing, "x-amz-request-payer").size == 0;
    return signing->place.profile.requester_pays && is_missing ? STR("requester") : STR("");
}

/* A header that the client has sent already cannot be replaced: some clients would send both. */
static status demand(struct signing *signing, const char *name, struct str wanted, struct str *out)
{
    struct str sent = given(signing, name);
    *out = sent.size == 0 ? wanted : STR("");
    if (wanted.size == 0 || sent.size == 0 || str_eq(sent, wanted))
        return OK;
    return FAIL(&signing->call->diag, DENIED,
                "the warehouse %.*s encrypts its files with %s: %.*s, and this request asks for "
                "another encryption. Remove that setting from the client",
                STR_ARG(signing->place.warehouse.name), name, STR_ARG(wanted));
}

static status choose_encryption(struct signing *signing)
{
    const struct storage_profile *profile = &signing->place.profile;
    if (!signing->allowed.begins)
        return OK;
    TRY(demand(signing, SSE_HEADER, storage_sse_name(profile->sse), &signing->sse));
    return demand(signing, SSE_KEY_HEADER, profile->kms_key_id, &signing->sse_key);
}

static void choose_headers(struct signing *signing)
{
    struct str token = signing->place.profile.session_token;
    cover(signing, STR("host"), signing->allowed.host);
    cover(signing, STR("x-amz-date"), str_from(signing->date));
    cover(signing, STR("x-amz-content-sha256"), signing->payload_hash);
    if (token.size > 0)
        cover(signing, STR("x-amz-security-token"), token);
    if (added_payer(signing).size > 0)
        cover(signing, STR("x-amz-request-payer"), added_payer(signing));
    if (signing->if_none_match.size > 0)
        cover(signing, STR("if-none-match"), signing->if_none_match);
    if (signing->sse.size > 0)
        cover(signing, STR(SSE_HEADER), signing->sse);
    if (signing->sse_key.size > 0)
        cover(signing, STR(SSE_KEY_HEADER), signing->sse_key);
    for (size_t i = 0; i < signing->given_count; i++) {
        struct str name = signing->given[i].name;
        bool ours = str_eq_nocase(name, STR("x-amz-date")) ||
                    str_eq_nocase(name, STR("x-amz-content-sha256"));
        bool vendor = name.size > 6 && str_eq_nocase(str_slice(name, 0, 6), STR("x-amz-"));
        bool content =
            str_eq_nocase(name, STR("content-type")) || str_eq_nocase(name, STR("content-md5"));
        if (!ours && (vendor || content))
            cover(signing, name, signing->given[i].value);
    }
}

/* A warehouse without keys signs as its role, and never as the node itself (profile.c). */
static status borrow_role(struct signing *signing)
{
    struct storage_profile *profile = &signing->place.profile;
    struct cloud_wanted role;
    struct cloud_keys keys;
    if (!storage_renewed_keys(profile, &role))
        return OK;
    TRY(cloud_keys_get(&role, signing->call->exchange->arena, &signing->call->diag, &keys));
    profile->access_key_id = keys.access_key_id;
    profile->secret_access_key = keys.secret_access_key;
    profile->session_token = keys.token;
    return OK;
}

static status sign(struct signing *signing)
{
    struct api_call *call = signing->call;
    const struct storage_profile *profile = &signing->place.profile;
    struct env *env = call->api->env;
    uint64_t now_s = env->ops->wall_ns(env) / UINT64_C(1000000000);
    TRY(borrow_role(signing));
    sigv4_date(now_s, signing->date);
    TRY(choose_hash(signing));
    TRY(choose_encryption(signing));
    choose_headers(signing);
    const struct sigv4_key key = {.dialect = SIGV4_AWS,
                                  .access_key_id = profile->access_key_id,
                                  .secret_access_key = profile->secret_access_key,
                                  .session_token = profile->session_token,
                                  .region =
                                      profile->region.size > 0 ? profile->region : STR("us-east-1"),
                                  .service = STR("s3")};
    const struct sigv4_request request = {.method = signing->wanted.method,
                                          .path = signing->allowed.path,
                                          .query = signing->allowed.query,
                                          .headers = signing->covered,
                                          .header_count = signing->covered_count,
                                          .payload_hash = signing->payload_hash};
    return sigv4_authorization(&key, &request, now_s, call->exchange->arena, &call->diag,
                               &signing->authorization);
}

static void new_header(struct json_writer *w, const struct signing *signing, const char *name,
                       struct str value)
{
    if (value.size == 0 || str_eq(given(signing, name), value))
        return;
    jw_put_array(w, name);
    jw_str(w, value);
    jw_end(w);
}

static status write_answer(struct signing *signing)
{
    struct api_call *call = signing->call;
    struct buf buf;
    struct json_writer w;
    buf_init(&buf, call->exchange->arena, ANSWER_MAX);
    json_writer_init(&w, &buf);
    jw_object(&w);
    jw_put_str(&w, "uri", signing->wanted.uri);
    jw_put_object(&w, "headers");
    new_header(&w, signing, "authorization", signing->authorization);
    new_header(&w, signing, "x-amz-date", str_from(signing->date));
    new_header(&w, signing, "x-amz-content-sha256", signing->payload_hash);
    new_header(&w, signing, "x-amz-security-token", signing->place.profile.session_token);
    new_header(&w, signing, "x-amz-request-payer", added_payer(signing));
    new_header(&w, signing, "if-none-match", signing->if_none_match);
    new_header(&w, signing, SSE_HEADER, signing->sse);
    new_header(&w, signing, SSE_KEY_HEADER, signing->sse_key);
    jw_end(&w);
    jw_end(&w);
    TRY(buf_finish(&buf, "a signed request", &call->diag));
    call->response.json = buf_view(&buf);
    call->cache_control = signing->allowed.reads ? STR("private") : STR("no-cache");
    return OK;
}

/* The caller has `read`, or the call would not be here. */
static status check_privilege(struct api_call *call, const struct sign_allowed *allowed)
{
    uint32_t needs = PRIVILEGE_MAINTAIN | (allowed->deletes ? PRIVILEGE_WRITE : PRIVILEGE_APPEND);
    if (allowed->reads || (call->access.on_table & needs) != 0)
        return OK;
    return FAIL(&call->diag, DENIED, "%.*s lacks the privilege %s on this table",
                STR_ARG(call->request.user), allowed->deletes ? "write" : "append");
}

status call__sign(struct api_call *call)
{
    struct sign_place place;
    struct signing *signing = ARENA_NEW(call->exchange->arena, struct signing);
    if (signing == NULL)
        return NO_MEMORY(&call->diag);
    signing->call = call;
    TRY(read_request(signing));
    TRY(call__open_table_place(call, &signing->place));
    const struct storage_profile *profile = &signing->place.profile;
    if (profile->kind != STORAGE_S3 || !profile->remote_signing ||
        (profile->secret_access_key.size == 0 && !storage_uses_identity(profile)))
        return FAIL(
            &call->diag, NOT_IMPLEMENTED,
            "warehouse %.*s signs no requests: its storage profile needs "
            "\"remote-signing\": true, and keys or an identity. If the table was loaded before "
            "you got the privilege read, load it again, as with REFRESH TABLE in Spark",
            STR_ARG(signing->place.warehouse.name));
    if (signing->place.is_shared)
        return FAIL(
            &call->diag, DENIED,
            "the table's location is the whole warehouse, or other tables may be stored there");
    TRY(sign_place_of(profile, signing->place.location, call->exchange->arena, &call->diag,
                      &place));
    TRY(sign_check(&place, &signing->wanted, call->exchange->arena, &call->diag,
                   &signing->allowed));
    if (profile->read_only && !signing->allowed.reads)
        return FAIL(&call->diag, DENIED, "clients of this warehouse may only read");
    if (call->past.is_asked && !signing->allowed.reads)
        return FAIL(&call->diag, DENIED,
                    "the warehouse %.*s is read-only, because it shows an earlier state",
                    STR_ARG(call->past.prefix));
    TRY(check_privilege(call, &signing->allowed));
    if (signing->allowed.deletes && !signing->place.warehouse.engines_delete)
        return FAIL(&call->diag, DENIED,
                    "only tarn deletes files in the warehouse %.*s. Use `tarn table expire` or "
                    "`tarn table orphans`, or let engines delete with `tarn warehouse "
                    "update --engines-delete on`",
                    STR_ARG(signing->place.warehouse.name));
    if (signing->allowed.replaces &&
        (call->access.on_table & (PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN)) == 0)
        signing->if_none_match = STR("*");
    TRY(sign(signing));
    if (signing->allowed.reads)
        call__note_reader(call, signing->place.warehouse.id, call->response.object_id,
                          READER_SIGNATURES);
    return write_answer(signing);
}
