/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_look.c - reads an object together with its size, version and checksum, from S3 or Google.
 *
 * L1  An ETag is an MD5 only if the object is not encrypted, or by Amazon with Amazon's own keys.
 *     https://docs.aws.amazon.com/AmazonS3/latest/API/API_Object.html
 * L2  The checksum of an upload in parts may be one of the parts' checksums. It counts only if the
 *     storage says that it is of the full object.
 */
#include "io/object_store/s3_internal.h"

/* Google sends its hashes in one header or in several. Every object has a CRC-32C. */
static struct checksum google_checksum(const struct transport_answer *answer)
{
    for (size_t i = 0; i < answer->header_count; i++) {
        struct str rest = answer->headers[i].value;
        if (!str_eq_nocase(answer->headers[i].name, STR("x-goog-hash")))
            continue;
        for (struct str hash; str_split(&rest, ',', &hash);) {
            hash = str_from_pos(hash, str_starts(hash, STR(" ")) ? 1 : 0);
            if (str_starts(hash, STR("crc32c=")))
                return checksum_from_base64(CHECKSUM_CRC32C,
                                            str_from_pos(hash, STR("crc32c=").size));
        }
    }
    return (struct checksum){.kind = CHECKSUM_NONE};
}

/* A CRC comes first, because it is several times cheaper than MD5. */
static struct checksum s3_checksum(const struct s3_store *store,
                                   const struct transport_answer *answer)
{
    static const char *const names[] = {[CHECKSUM_CRC32C] = "checksum-crc32c",
                                        [CHECKSUM_CRC32] = "checksum-crc32",
                                        [CHECKSUM_CRC64NVME] = "checksum-crc64nvme"};
    struct str etag = transport_header_get(answer, "etag");
    struct str type = s3__vendor_get(store, answer, "checksum-type");
    struct str encryption = s3__vendor_get(store, answer, "server-side-encryption");
    bool is_full = type.size > 0 ? str_is(type, "FULL_OBJECT") : str_find(etag, '-') < 0; /* L2 */
    for (size_t kind = CHECKSUM_CRC32C; is_full && kind < COUNTOF(names); kind++) {
        struct checksum sum = checksum_from_base64((enum checksum_kind)kind,
                                                   s3__vendor_get(store, answer, names[kind]));
        if (sum.kind != CHECKSUM_NONE)
            return sum;
    }
    bool is_md5 = encryption.size == 0 || (store->is_amazon && str_is(encryption, "AES256"));
    return checksum_from_etag(is_md5 ? etag : STR("")); /* L1 */
}

/* The size stays 0 if the server does not know parts, and refuses or tells of the whole object. */
static status look_at_part(struct s3_store *store, const struct object_look *wanted,
                           struct s3_call *call, struct arena *arena, struct diag *diag,
                           struct object_facts *out)
{
    struct transport_answer answer;
    TRY(TEXT_PRINTF(arena, call->query, diag, "partNumber=%u", wanted->part));
    TRY(s3__call(store, call, arena, diag, &answer));
    bool is_part = (answer.status_code == 200 || answer.status_code == 206) &&
                   s3__vendor_get(store, &answer, "mp-parts-count").size > 0;
    if (!is_part || !str_to_u64(transport_header_get(&answer, "content-length"), &out->size))
        out->size = 0;
    return OK;
}

status s3__look(struct object_store *self, const struct object_look *wanted, struct arena *arena,
                struct diag *diag, struct object_facts *out)
{
    struct s3_store *store = CONTAINER_OF(self, struct s3_store, base);
    struct transport_answer answer;
    struct s3_call call = {.method = wanted->size == 0 ? "HEAD" : "GET",
                           .answer_bytes_max = wanted->size};
    bool is_range = wanted->size > 0 && !wanted->is_whole;
    TRY(s3__key(store, wanted->location, diag, &call.key));
    if (wanted->part > 0)
        return look_at_part(store, wanted, &call, arena, diag, out);
    if (is_range)
        s3_call__header(&call, STR("range"), http_store_range(wanted->offset, wanted->size, arena));
    else if (!store->is_google)
        s3_call__vendor(store, &call, arena, "checksum-mode", STR("ENABLED"));
    status result = s3__call(store, &call, arena, diag, &answer);
    if (result.code == STATUS_TOO_LARGE && wanted->is_whole) {
        if (diag != NULL)
            diag_reset(diag);
        return FAIL(diag, CORRUPT, "%.*s has more than the %zu bytes that it should have",
                    STR_ARG(wanted->location), wanted->size);
    }
    TRY(result);
    TRY(http_store_looked(&store->profile, &answer, wanted, is_range, arena, diag, out));
    out->version = transport_header_get(&answer, store->is_google ? "x-goog-generation" : "etag");
    if (!is_range)
        out->checksum = store->is_google ? google_checksum(&answer) : s3_checksum(store, &answer);
    return OK;
}
