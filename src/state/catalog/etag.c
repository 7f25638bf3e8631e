/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etag.c - entity tags: 16 hex digits of a hash over the table's id, the metadata location, the
 * mode and the epoch, in quotes.
 *
 * A metadata location never names two documents of one table, so equal tags mean equal documents.
 * But two tables may have the same metadata location: a Hadoop table that is made again has a
 * v1.metadata.json again, which can be registered again. The two modes of a load (all snapshots,
 * only those of refs) are two representations, and have different tags. Spec: RFC 9110 §8.8.3,
 * §13.1.2. Clients send strong, weak and unquoted forms, and lists.
 */
#include "state/catalog/catalog_internal.h"

#include <inttypes.h>

/* 0 unless the cluster was restored from a backup. After a restore, older tags must not match. */
static status read_epoch(struct catalog_context *context, uint64_t *out)
{
    struct key key = key_cluster(STR("epoch"));
    struct str value;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &value, &found));
    *out = 0;
    if (found && !str_to_u64(value, out))
        return FAIL(context->diag, CORRUPT, "the epoch of the cluster is no number");
    return OK;
}

status catalog__etag(struct catalog_context *context, uint64_t table_id,
                     struct str metadata_location, bool refs_only, struct str *out)
{
    uint64_t epoch = 0;
    TRY(read_epoch(context, &epoch));
    uint64_t hash = str_hash(metadata_location) ^ epoch * UINT64_C(0xd6e8feb86659fd93) ^
                    table_id * UINT64_C(0xc4ceb9fe1a85ec53);
    if (refs_only)
        hash = (hash ^ UINT64_C(0x9e3779b97f4a7c15)) * UINT64_C(0xff51afd7ed558ccd);
    struct str etag = arena_printf(context->arena, "\"%016" PRIx64 "\"", hash);
    if (etag.data == NULL)
        return NO_MEMORY(context->diag);
    *out = etag;
    return OK;
}

/* The tag without W/ and quotes. */
static struct str opaque(struct str tag)
{
    tag = str_trim(tag);
    if (str_starts(tag, STR("W/")))
        tag = str_from_pos(tag, 2);
    if (tag.size >= 2 && tag.data[0] == '"' && tag.data[tag.size - 1] == '"')
        tag = str_slice(tag, 1, tag.size - 1);
    return tag;
}

bool catalog__etag_matches(struct str if_none_match, struct str etag)
{
    struct str wanted = opaque(etag);
    struct str part;
    while (str_split(&if_none_match, ',', &part)) {
        struct str given = opaque(part);
        if (str_is(given, "*") || (given.size > 0 && str_eq(given, wanted)))
            return true;
    }
    return false;
}

bool catalog_etag_matches(struct str if_none_match, struct str etag)
{
    return catalog__etag_matches(if_none_match, etag);
}
