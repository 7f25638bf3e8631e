/* SPDX-License-Identifier: Apache-2.0 */
/*
 * profile.c - a table of the keys in a storage profile, and the functions that read, check and
 * write them.
 *
 * P1  A key of the table is either public or secret; no function writes a secret into the public
 *     document or reads one from it.
 * P2  Every text is free of control characters, since it may become part of a header.
 * P3  A profile that is written and read again is the same profile, and is written with the same
 *     bytes.
 */
#include "io/object_store/profile.h"

#include <stddef.h>
#include <stdio.h>

enum value_kind { VALUE_TEXT, VALUE_BOOL, VALUE_SSE, VALUE_CREDENTIALS, VALUE_TAGS };
enum { ON_S3 = 1, ON_GCS = 2, ON_ADLS = 4, ON_ALL = ON_S3 | ON_GCS | ON_ADLS };
enum { TEXT_SIZE_MAX = 8192, SECRET_SHOWN_MIN = 4 };

struct key_row {
    const char *name;
    size_t offset;
    enum value_kind kind;
    unsigned on;
    bool secret;
};

#define AT(member) offsetof(struct storage_profile, member)
static const struct key_row rows[] = {
    {"credentials", AT(credentials), VALUE_CREDENTIALS, ON_ALL, false},
    {"identity", AT(identity), VALUE_TEXT, ON_ALL, false},
    {"remote-signing", AT(remote_signing), VALUE_BOOL, ON_S3, false},
    {"read-only", AT(read_only), VALUE_BOOL, ON_ALL, false},
    {"allow-private-endpoint", AT(allow_private_endpoint), VALUE_BOOL, ON_ALL, false},
    {"endpoint", AT(endpoint), VALUE_TEXT, ON_ALL, false},
    {"access-key-id", AT(access_key_id), VALUE_TEXT, ON_S3 | ON_GCS, false},
    {"secret-access-key", AT(secret_access_key), VALUE_TEXT, ON_S3 | ON_GCS, true},
    {"session-token", AT(session_token), VALUE_TEXT, ON_S3, true},
    {"region", AT(region), VALUE_TEXT, ON_S3, false},
    {"path-style", AT(path_style), VALUE_BOOL, ON_S3, false},
    {"requester-pays", AT(requester_pays), VALUE_BOOL, ON_S3, false},
    {"sse", AT(sse), VALUE_SSE, ON_S3, false},
    {"kms-key-id", AT(kms_key_id), VALUE_TEXT, ON_S3, false},
    {"storage-class", AT(storage_class), VALUE_TEXT, ON_S3, false},
    {"tags", AT(tags), VALUE_TAGS, ON_S3, false},
    {"sts-endpoint", AT(sts_endpoint), VALUE_TEXT, ON_S3 | ON_GCS, false},
    {"role-arn", AT(role_arn), VALUE_TEXT, ON_S3, false},
    {"external-id", AT(external_id), VALUE_TEXT, ON_S3, false},
    {"client-email", AT(client_email), VALUE_TEXT, ON_GCS, false},
    {"private-key-id", AT(private_key_id), VALUE_TEXT, ON_GCS, true},
    {"private-key", AT(private_key), VALUE_TEXT, ON_GCS, true},
    {"token-uri", AT(token_uri), VALUE_TEXT, ON_GCS, false},
    {"access-token", AT(access_token), VALUE_TEXT, ON_GCS, true},
    {"account", AT(account), VALUE_TEXT, ON_ADLS, false},
    {"account-key", AT(account_key), VALUE_TEXT, ON_ADLS, true},
    {"sas-token", AT(sas_token), VALUE_TEXT, ON_ADLS, true},
};
#undef AT

static const char *const sse_names[] = {"none", "AES256", "aws:kms", "aws:kms:dsse"};
static const char *const credentials_names[] = {"none", "static", "sts", "sas", "downscope"};
static const char *const kind_names[] = {"file", "s3", "gcs", "adls"};

struct str storage_sse_name(enum storage_sse sse)
{
    ASSERT(sse < COUNTOF(sse_names));
    return sse == STORAGE_SSE_NONE ? STR("") : str_from(sse_names[sse]);
}

bool storage_sse_of(struct str name, enum storage_sse *out)
{
    for (enum storage_sse sse = STORAGE_SSE_NONE; sse < COUNTOF(sse_names); sse++) {
        if (str_eq(name, storage_sse_name(sse))) {
            *out = sse;
            return true;
        }
    }
    return false;
}

const char *storage_kind_name(enum storage_kind kind)
{
    return kind_names[kind];
}

bool storage_kind_of(struct str location, enum storage_kind *out)
{
    static const struct {
        const char *scheme;
        enum storage_kind kind;
    } schemes[] = {{"file", STORAGE_FILE}, {"s3", STORAGE_S3},  {"s3a", STORAGE_S3},
                   {"s3n", STORAGE_S3},    {"gs", STORAGE_GCS}, {"abfss", STORAGE_ADLS}};
    ptrdiff_t colon = str_find(location, ':');
    for (size_t i = 0; colon > 0 && i < COUNTOF(schemes); i++) {
        if (!str_eq_nocase(str_slice(location, 0, (size_t)colon), str_from(schemes[i].scheme)))
            continue;
        *out = schemes[i].kind;
        return true;
    }
    return false;
}

struct storage_profile storage_profile_empty(enum storage_kind kind)
{
    return (struct storage_profile){.kind = kind};
}

static unsigned on_of(enum storage_kind kind)
{
    return kind == STORAGE_S3     ? ON_S3
           : kind == STORAGE_GCS  ? ON_GCS
           : kind == STORAGE_ADLS ? ON_ADLS
                                  : 0;
}

static void *member(struct storage_profile *profile, const struct key_row *row)
{
    return (char *)profile + row->offset;
}

static const void *member_const(const struct storage_profile *profile, const struct key_row *row)
{
    return (const char *)profile + row->offset;
}

static struct str text_of(const struct storage_profile *profile, const struct key_row *row)
{
    const struct str *text = member_const(profile, row);
    return *text;
}

/* --- reading --- */

/* P2. A PEM key has line breaks, which is safe because it is never part of a header. */
static bool is_clean(struct str text, bool lines)
{
    for (size_t i = 0; i < text.size; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if ((c < 0x20 && !(lines && (c == '\n' || c == '\r'))) || c == 0x7f)
            return false;
    }
    return text.size <= TEXT_SIZE_MAX;
}

static status bad_value(const char *name, const char *wanted, struct diag *diag)
{
    if (strcmp(name, "url") == 0) /* of a webhook */
        return FAIL(diag, ILLEGAL_ARGUMENT, "the URL must be %s", wanted);
    return FAIL(diag, ILLEGAL_ARGUMENT, "the storage key '%s' must be %s", name, wanted);
}

static status read_tags(const struct json *value, struct diag *diag,
                        struct storage_profile *profile)
{
    struct json_iter iter = json_iter(value);
    const struct json *item = NULL;
    struct storage_tag tag = {{"", 0}, {"", 0}};
    if (!json_is(value, JSON_OBJECT) || json_size(value) > STORAGE_TAGS_MAX)
        return bad_value("tags", "an object of at most 10 texts", diag);
    while (json_next(&iter, &tag.key, &item)) {
        bool fits = json_as_str(item, &tag.value) && tag.key.size > 0 && tag.key.size <= 128 &&
                    tag.value.size <= 256;
        if (!fits || !is_clean(tag.key, false) || !is_clean(tag.value, false))
            return bad_value("tags", "names of up to 128 and texts of up to 256 bytes", diag);
        profile->tags[profile->tag_count++] = tag;
    }
    return OK;
}

static bool choose(struct str text, const char *const *names, size_t count, unsigned *out)
{
    for (unsigned i = 0; i < count; i++) {
        if (!str_is(text, names[i]))
            continue;
        *out = i;
        return true;
    }
    return false;
}

static status read_choice(const struct key_row *row, struct str text, struct diag *diag,
                          struct storage_profile *profile)
{
    unsigned chosen = 0;
    if (row->kind == VALUE_SSE) {
        if (!choose(text, sse_names, COUNTOF(sse_names), &chosen))
            return bad_value(row->name, "'none', 'AES256', 'aws:kms' or 'aws:kms:dsse'", diag);
        profile->sse = (enum storage_sse)chosen;
        return OK;
    }
    if (!choose(text, credentials_names, COUNTOF(credentials_names), &chosen))
        return bad_value(row->name, "'none', 'static', 'sts', 'sas' or 'downscope'", diag);
    profile->credentials = (enum storage_credentials)chosen;
    return OK;
}

static status read_value(const struct key_row *row, const struct json *value, struct diag *diag,
                         struct storage_profile *profile)
{
    struct str text = {"", 0};
    if (row->kind == VALUE_TAGS)
        return read_tags(value, diag, profile);
    if (row->kind == VALUE_BOOL) {
        bool *to = member(profile, row);
        return json_as_bool(value, to) ? OK : bad_value(row->name, "true or false", diag);
    }
    if (!json_as_str(value, &text))
        return bad_value(row->name, "a text", diag);
    if (row->kind != VALUE_TEXT)
        return read_choice(row, text, diag, profile);
    bool lines = row->offset == offsetof(struct storage_profile, private_key);
    if (!is_clean(text, lines))
        return bad_value(row->name, "at most 8,192 bytes without control characters", diag);
    struct str *to = member(profile, row);
    *to = text;
    return OK;
}

static const struct key_row *row_find(struct str name)
{
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        if (str_is(name, rows[i].name))
            return &rows[i];
    }
    return NULL;
}

bool storage_key_is_secret(struct str name)
{
    const struct key_row *row = row_find(name);
    return row != NULL && row->secret;
}

/* Lists the valid names, for the error message. */
static void list_names(enum storage_kind kind, bool secret, char *out, size_t capacity)
{
    size_t used = 0;
    out[0] = '\0';
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        if ((rows[i].on & on_of(kind)) == 0 || rows[i].secret != secret)
            continue;
        int size =
            snprintf(out + used, capacity - used, "%s%s", used == 0 ? "" : ", ", rows[i].name);
        if (size < 0 || (size_t)size >= capacity - used)
            return;
        used += (size_t)size;
    }
}

static status refuse_name(enum storage_kind kind, struct str name, bool secret, struct diag *diag)
{
    enum { NAMES_SIZE = 480, NAME_SHOWN = 60 };
    char names[NAMES_SIZE];
    const struct key_row *row = row_find(name);
    name = str_cut(name, NAME_SHOWN);
    if (row != NULL && (row->on & on_of(kind)) != 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    row->secret
                        ? "the storage key '%s' is a secret: put it among the secrets"
                        : "the storage key '%s' is not secret: put it among the public ones",
                    row->name);
    if (row != NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the storage key '%s' does not apply to %s storage",
                    row->name, kind_names[kind]);
    list_names(kind, secret, names, sizeof(names));
    return FAIL(diag, ILLEGAL_ARGUMENT, "there is no storage key '%.*s' for %s; known are: %s",
                STR_ARG(name), kind_names[kind], names);
}

enum which { WHICH_PUBLIC, WHICH_SECRET, WHICH_BOTH };

static status read_part(const struct json *part, enum which which, struct diag *diag,
                        struct storage_profile *profile)
{
    struct json_iter iter = json_iter(part);
    struct str name = {"", 0};
    const struct json *value = NULL;
    if (!json_is_null(part) && !json_is(part, JSON_OBJECT))
        return FAIL(diag, ILLEGAL_ARGUMENT, "a storage profile must be an object");
    while (json_next(&iter, &name, &value)) {
        const struct key_row *row = row_find(name);
        bool fits = row != NULL && (row->on & on_of(profile->kind)) != 0 &&
                    (which == WHICH_BOTH || row->secret == (which == WHICH_SECRET));
        if (!fits)
            return refuse_name(profile->kind, name, which == WHICH_SECRET, diag);
        if (!json_is_null(value))
            TRY(read_value(row, value, diag, profile));
    }
    return OK;
}

/* --- checks --- */

static bool is_host_text(struct str text)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                     c == '-' || c == '.' || c == '_' || c == ':' || c == '[' || c == ']';
        if (!plain)
            return false;
    }
    return text.size > 0;
}

/* https://host[:port], and http:// where private endpoints are allowed. */
status storage_url_check(const char *name, struct str url, bool allow_private, bool with_path,
                         struct diag *diag)
{
    struct str rest = url;
    if (url.size == 0)
        return OK;
    bool plain = str_starts(url, STR("http://"));
    if (!plain && !str_starts(url, STR("https://")))
        return bad_value(name, "a URL that begins with https://", diag);
    if (plain && !allow_private)
        return bad_value(
            name, "a URL that begins with https:// (http:// needs allow-private-endpoint)", diag);
    rest = str_from_pos(url, plain ? STR("http://").size : STR("https://").size);
    if (str_ends(rest, STR("/")))
        rest.size--;
    ptrdiff_t slash = str_find(rest, '/');
    if (with_path && slash > 0)
        rest.size = (size_t)slash;
    if (!is_host_text(rest))
        return bad_value(name,
                         with_path ? "https://host[:port][/path], without a user or a password"
                                   : "https://host or https://host:port, without a user or a query",
                         diag);
    return OK;
}

static bool is_region(struct str region)
{
    for (size_t i = 0; i < region.size; i++) {
        char c = region.data[i];
        if (!((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_'))
            return false;
    }
    return region.size <= 64;
}

/* The node's identity is never sent where a user says, and is never given to a client. */
static status check_identity(const struct storage_profile *profile, struct diag *diag)
{
    if (!str_is(profile->identity, "node"))
        return bad_value("identity", "'node'", diag);
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        bool is_key = rows[i].secret ||
                      rows[i].offset == offsetof(struct storage_profile, access_key_id) ||
                      rows[i].offset == offsetof(struct storage_profile, client_email);
        if (is_key && text_of(profile, &rows[i]).size > 0)
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "a profile with \"identity\": \"node\" has no keys: leave out '%s', or set "
                        "it to null in an update",
                        rows[i].name);
    }
    if (profile->sts_endpoint.size > 0 || profile->token_uri.size > 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "a profile with \"identity\": \"node\" cannot have '%s': the node's identity "
                    "goes only to the token service that the node's environment names",
                    profile->sts_endpoint.size > 0 ? "sts-endpoint" : "token-uri");
    if (profile->credentials == STORAGE_CREDENTIALS_STATIC)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "credentials 'static' would give the node's identity to clients: use 'sts', "
                    "'sas' or 'downscope'");
    if (profile->role_arn.size > 0 && !str_starts(profile->role_arn, STR("arn:")))
        return bad_value("role-arn", "an ARN, such as arn:aws:iam::123456789012:role/lake", diag);
    if (profile->remote_signing && profile->role_arn.size == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "remote-signing with \"identity\": \"node\" needs a role-arn, because clients "
                    "see the session token of the signing identity");
    return OK;
}

static status check_public(const struct storage_profile *profile, struct diag *diag)
{
    static const enum storage_kind mode_kind[] = {
        [STORAGE_CREDENTIALS_STS] = STORAGE_S3,
        [STORAGE_CREDENTIALS_SAS] = STORAGE_ADLS,
        [STORAGE_CREDENTIALS_DOWNSCOPE] = STORAGE_GCS,
    };
    bool private = profile->allow_private_endpoint;
    bool is_google = profile->kind == STORAGE_GCS;
    TRY(storage_url_check("endpoint", profile->endpoint, private, profile->kind == STORAGE_ADLS,
                          diag));
    TRY(storage_url_check("sts-endpoint", profile->sts_endpoint, private, is_google, diag));
    TRY(storage_url_check("token-uri", profile->token_uri, private, true, diag));
    if (!is_region(profile->region))
        return bad_value("region", "lower-case letters, digits and '-'", diag);
    if (profile->kms_key_id.size > 0 && profile->sse < STORAGE_SSE_KMS)
        return FAIL(diag, ILLEGAL_ARGUMENT, "kms-key-id needs \"sse\": \"aws:kms\"");
    if (profile->credentials > STORAGE_CREDENTIALS_STATIC &&
        mode_kind[profile->credentials] != profile->kind)
        return FAIL(diag, ILLEGAL_ARGUMENT, "credentials '%s' do not apply to %s storage",
                    credentials_names[profile->credentials], kind_names[profile->kind]);
    if (profile->credentials == STORAGE_CREDENTIALS_STS && profile->role_arn.size == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "credentials 'sts' need a role-arn");
    return storage_uses_identity(profile) ? check_identity(profile, diag) : OK;
}

static status check_secrets(const struct storage_profile *profile, struct diag *diag)
{
    if ((profile->access_key_id.size > 0) != (profile->secret_access_key.size > 0))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "access-key-id and secret-access-key must be given together");
    if (profile->session_token.size > 0 && profile->access_key_id.size == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "session-token needs an access-key-id");
    if ((profile->client_email.size > 0) != (profile->private_key.size > 0))
        return FAIL(diag, ILLEGAL_ARGUMENT, "client-email and private-key must be given together");
    if (profile->access_key_id.size > 0 && profile->client_email.size > 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "give an HMAC key or a service account's key, not both");
    if (profile->access_token.size > 0 &&
        (profile->access_key_id.size > 0 || profile->client_email.size > 0))
        return FAIL(diag, ILLEGAL_ARGUMENT, "give an access-token or a key, not both");
    if (profile->account_key.size > 0 && profile->sas_token.size > 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "give account-key or sas-token, not both");
    return OK;
}

status storage_profile_check(const struct storage_profile *profile, struct diag *diag)
{
    TRY(check_public(profile, diag));
    return check_secrets(profile, diag);
}

status storage_profile_read(enum storage_kind kind, const struct json *public_part,
                            const struct json *secret_part, struct diag *diag,
                            struct storage_profile *out)
{
    struct storage_profile profile = storage_profile_empty(kind);
    TRY(read_part(public_part, WHICH_PUBLIC, diag, &profile));
    TRY(read_part(secret_part, WHICH_SECRET, diag, &profile));
    TRY(check_public(&profile, diag));
    if (secret_part != NULL)
        TRY(check_secrets(&profile, diag));
    *out = profile;
    return OK;
}

status storage_profile_read_joined(enum storage_kind kind, const struct json *document,
                                   struct diag *diag, struct storage_profile *out)
{
    struct storage_profile profile = storage_profile_empty(kind);
    TRY(read_part(document, WHICH_BOTH, diag, &profile));
    TRY(storage_profile_check(&profile, diag));
    *out = profile;
    return OK;
}

/* --- writing --- */

static bool is_default(const struct storage_profile *profile, const struct key_row *row)
{
    switch (row->kind) {
    case VALUE_TEXT: return text_of(profile, row).size == 0;
    case VALUE_BOOL: {
        const bool *set = member_const(profile, row);
        return !*set;
    }
    case VALUE_SSE: return profile->sse == STORAGE_SSE_NONE;
    case VALUE_CREDENTIALS: return profile->credentials == STORAGE_CREDENTIALS_NONE;
    case VALUE_TAGS: return profile->tag_count == 0;
    }
    return true;
}

static void write_value(const struct storage_profile *profile, const struct key_row *row,
                        struct json_writer *w)
{
    switch (row->kind) {
    case VALUE_TEXT: jw_str(w, text_of(profile, row)); return;
    case VALUE_BOOL: jw_bool(w, true); return;
    case VALUE_SSE: jw_cstr(w, sse_names[profile->sse]); return;
    case VALUE_CREDENTIALS: jw_cstr(w, credentials_names[profile->credentials]); return;
    case VALUE_TAGS:
        jw_object(w);
        for (size_t i = 0; i < profile->tag_count; i++) {
            jw_key_str(w, profile->tags[i].key);
            jw_str(w, profile->tags[i].value);
        }
        jw_end(w);
        return;
    }
}

void storage_profile_write(const struct storage_profile *profile, enum storage_part part,
                           struct buf *buf)
{
    struct json_writer w;
    json_writer_init(&w, buf);
    jw_object(&w);
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        const struct key_row *row = &rows[i];
        bool wanted = part == STORAGE_REDACTED || row->secret == (part == STORAGE_SECRET);
        if (!wanted || is_default(profile, row))
            continue;
        jw_key(&w, row->name);
        if (row->secret && part == STORAGE_REDACTED)
            jw_cstr(&w, "***");
        else
            write_value(profile, row, &w);
    }
    jw_end(&w);
}

status storage_profile_copy(const struct storage_profile *profile, struct arena *arena,
                            struct diag *diag, struct storage_profile *out)
{
    struct storage_profile copy = *profile;
    bool short_of_memory = false;
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        if (rows[i].kind != VALUE_TEXT)
            continue;
        struct str *to = member(&copy, &rows[i]);
        *to = arena_copy(arena, to->size == 0 ? STR("") : *to);
        short_of_memory = short_of_memory || to->data == NULL;
    }
    for (size_t i = 0; i < copy.tag_count; i++) {
        copy.tags[i].key = arena_copy(arena, copy.tags[i].key);
        copy.tags[i].value = arena_copy(arena, copy.tags[i].value);
        short_of_memory =
            short_of_memory || copy.tags[i].key.data == NULL || copy.tags[i].value.data == NULL;
    }
    if (short_of_memory)
        return NO_MEMORY(diag);
    *out = copy;
    return OK;
}

/* --- redaction --- */

static struct str replace_all(struct arena *arena, struct str text, struct str secret)
{
    struct buf buf;
    const char *hit = memmem(text.data, text.size, secret.data, secret.size);
    if (hit == NULL)
        return text;
    buf_init(&buf, arena, text.size + 3 * (text.size / secret.size) + 16);
    for (; hit != NULL; hit = memmem(text.data, text.size, secret.data, secret.size)) {
        size_t before = (size_t)(hit - text.data);
        buf_append(&buf, text.data, before);
        buf_str(&buf, STR("***"));
        text = str_from_pos(text, before + secret.size);
    }
    buf_str(&buf, text);
    return buf.failed == STATUS_OK ? buf_view(&buf) : STR("");
}

struct str storage_profile_redact(const struct storage_profile *profile, struct arena *arena,
                                  struct str text)
{
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct str secret = rows[i].secret ? text_of(profile, &rows[i]) : STR("");
        /* A shorter text would also match ordinary words, and is no real secret. */
        if (secret.size >= SECRET_SHOWN_MIN && text.size > 0)
            text = replace_all(arena, text, secret);
    }
    return text;
}
