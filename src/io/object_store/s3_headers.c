/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_headers.c - what every request that writes an object says of it: encryption, storage class,
 * tags, and the text of a checksum.
 */
#include "base/base64.h"
#include "base/percent.h"
#include "io/object_store/s3_internal.h"

static struct str encoded_tags(const struct s3_store *store, struct arena *arena)
{
    enum { TAGS_BYTES_MAX = 16 << 10 };
    struct buf buf;
    buf_init(&buf, arena, TAGS_BYTES_MAX);
    for (size_t i = 0; i < store->profile.tag_count; i++) {
        if (i > 0)
            buf_byte(&buf, '&');
        percent_encode(&buf, store->profile.tags[i].key, false);
        buf_byte(&buf, '=');
        percent_encode(&buf, store->profile.tags[i].value, false);
    }
    return buf.failed == STATUS_OK ? buf_view(&buf) : (struct str){NULL, 0};
}

static struct s3_encryption encryption_of(const struct storage_profile *profile)
{
    return (struct s3_encryption){storage_sse_name(profile->sse), profile->kms_key_id, STR("")};
}

/* A copy keeps the encryption of its original unless the profile asks for a stronger one.
 * Another KMS key than the profile's stays, since fewer users may be allowed to use it. */
static struct s3_encryption at_least(const struct storage_profile *profile,
                                     struct s3_encryption found)
{
    enum storage_sse sse = STORAGE_SSE_NONE;
    (void)storage_sse_of(found.algorithm, &sse);
    return sse < profile->sse ? encryption_of(profile) : found;
}

void s3__add_properties_with(const struct s3_store *store, struct s3_call *call,
                             struct str storage_class, struct s3_encryption encryption,
                             struct arena *arena)
{
    if (storage_class.size == 0)
        storage_class = store->profile.storage_class;
    encryption = at_least(&store->profile, encryption);
    s3_call__header(call, STR("content-type"), STR("application/octet-stream"));
    if (encryption.algorithm.size > 0)
        s3_call__vendor(store, call, arena, "server-side-encryption", encryption.algorithm);
    if (encryption.key_id.size > 0)
        s3_call__vendor(store, call, arena, "server-side-encryption-aws-kms-key-id",
                        encryption.key_id);
    if (encryption.bucket_key.size > 0)
        s3_call__vendor(store, call, arena, "server-side-encryption-bucket-key-enabled",
                        encryption.bucket_key);
    if (storage_class.size > 0)
        s3_call__vendor(store, call, arena, "storage-class", storage_class);
}

void s3__add_properties(const struct s3_store *store, struct s3_call *call,
                        struct str storage_class, struct arena *arena)
{
    s3__add_properties_with(store, call, storage_class, encryption_of(&store->profile), arena);
}

void s3__add_tags(const struct s3_store *store, struct s3_call *call, struct arena *arena)
{
    if (store->profile.tag_count > 0)
        s3_call__vendor(store, call, arena, "tagging", encoded_tags(store, arena));
}

struct str s3__crc_text(uint32_t crc, struct arena *arena)
{
    unsigned char big_endian[4] = {(unsigned char)(crc >> 24), (unsigned char)(crc >> 16),
                                   (unsigned char)(crc >> 8), (unsigned char)crc};
    return base64_encode(arena, big_endian, sizeof(big_endian));
}
