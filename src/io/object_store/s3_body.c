/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_body.c - sends large bodies with a CRC-32C in place of SHA-256 and MD5, which take more time
 * than everything else in a copy. The signature covers the CRC's header.
 *
 * U1  A storage that does not know the CRC would check nothing. So a request counts only if its
 *     answer repeats the CRC. Otherwise the caller sends it again with the usual hashes.
 * U2  A whole object is visible at once, so it goes this way only after such an answer was seen.
 * U3  A bucket's policy may demand signed bodies. After any refusal, the store keeps to them.
 *     https://docs.aws.amazon.com/AmazonS3/latest/API/bucket-policy-s3-sigv4-conditions.html
 */
#include "base/crc32c.h"
#include "io/object_store/s3_internal.h"

#include <stdatomic.h>

/* Below this share of a part, the request itself costs more than its hashes. */
enum { PART_SHARE = 16 };

bool s3__may_skip_hashes(struct s3_store *store, struct str body, bool is_whole)
{
    return !store->is_google && body.size >= store->tuning.part_bytes / PART_SHARE &&
           !atomic_load(&store->needs_hashes) && (!is_whole || atomic_load(&store->checks_crc));
}

bool s3__note_crc(struct s3_store *store, const struct transport_answer *answer, struct str crc)
{
    bool is_checked = answer->status_code == 200 && crc.size > 0 &&
                      str_eq(s3__vendor_get(store, answer, "checksum-crc32c"), crc);
    if (is_checked)
        atomic_store(&store->checks_crc, true);
    return is_checked;
}

status s3__call_with_crc(struct s3_store *store, struct s3_call call, struct arena *arena,
                         struct diag *diag, struct transport_answer *out, bool *out_counts)
{
    struct str crc = s3__crc_text(crc32c(0, call.body), arena);
    call.is_unsigned = true;
    s3_call__vendor(store, &call, arena, "checksum-crc32c", crc);
    TRY(s3__call(store, &call, arena, diag, out));
    *out_counts = s3__note_crc(store, out, crc); /* U1 */
    if (!*out_counts)
        atomic_store(&store->needs_hashes, true); /* U3 */
    return OK;
}
