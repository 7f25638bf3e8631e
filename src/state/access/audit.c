/* SPDX-License-Identifier: Apache-2.0 */
/*
 * audit.c - writes and reads the audit log, whose records are chained by hashes.
 *
 * Row A l <sequence>: the record's text. Row A L: {first u64le, last u64le, hash of the last record
 * as 64 hexadecimal digits}.
 *
 * L1  The records first..last exist, and each names the hash of the one before it.
 * L2  Each new record removes a few of the oldest while there are too many.
 */
#include "state/access/audit.h"

#include "base/hex.h"
#include "base/timefmt.h"
#include "state/access/rows.h"

#include <inttypes.h>

enum { HEX_SIZE = 2 * ACCESS_HASH_SIZE, REMOVED_MAX = 4, TEXT_MAX = 512 };
/* A refused request costs its sender nothing, so its record is kept small. */
enum { REFUSED_PART_MAX = 4 << 10, PAGE_BYTES = 8 << 20 };

struct head {
    uint64_t first;
    uint64_t last; /* 0: there is no record yet */
    char hash[HEX_SIZE];
};

static struct key record_key(uint64_t sequence)
{
    struct key key = key_access(KEY_ACCESS_AUDIT);
    key_u64(&key, sequence);
    return key;
}

static status head_get(struct access_context *access, struct head *out)
{
    struct key key = key_access(KEY_ACCESS_AUDIT_HEAD);
    struct str value = {"", 0};
    bool found = false;
    *out = (struct head){.first = 1};
    memset(out->hash, '0', HEX_SIZE);
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, &found));
    if (!found)
        return OK;
    struct cursor in = cursor_of(value);
    out->first = cursor_u64le(&in);
    out->last = cursor_u64le(&in);
    struct str hash = cursor_bytes(&in, HEX_SIZE);
    if (in.failed || out->first == 0 || out->first > out->last)
        return FAIL(access->catalog.diag, CORRUPT, "the end of the audit log cannot be read");
    memcpy(out->hash, hash.data, HEX_SIZE);
    return OK;
}

static void member(struct json_writer *w, const char *key, struct str text)
{
    if (text.size == 0)
        return;
    jw_put_str(w, key, str_is_utf8(text) ? str_cut(text, TEXT_MAX) : STR("(not UTF-8)"));
}

static void write_caller(struct json_writer *w, const struct access_context *access)
{
    enum access_proof proof = access->is_unclaimed ? PROOF_NONE : access->caller->proof;
    member(w, "user", access->user);
    member(w, "proof", str_from(access_proof_name(proof)));
    if (proof == PROOF_TOKEN)
        member(w, "token", arena_printf(access->catalog.arena, "%016" PRIx64, access->token_id));
    member(w, "address", access->caller->address);
    member(w, "request", access->caller->request_id);
}

static status write_subject_matter(struct json_writer *w, struct access_context *access,
                                   size_t size_max)
{
    struct buf changes;
    TRY(buf_finish(&access->objects, "an audit record", access->catalog.diag));
    member(w, "operation", str_from(access->rule->name));
    member(w, "effect", access->effect);
    member(w, "owner", access->owner);
    jw_put_array(w, "objects");
    if (access->objects.size > 0 && access->objects.size <= size_max)
        jw_raw(w, buf_view(&access->objects));
    jw_end(w);
    member(w, "detail", access->detail);
    if (access->changes == NULL)
        return OK;
    buf_init(&changes, access->catalog.arena, size_max);
    json_write(&changes, access->changes);
    if (changes.failed == STATUS_TOO_LARGE)
        return OK;
    jw_put_raw(w, "changes", buf_view(&changes));
    return buf_finish(&changes, "an audit record", access->catalog.diag);
}

static status seal(struct access_context *access, const struct audit_options *options,
                   struct buf *record, struct head *head)
{
    unsigned char hash[ACCESS_HASH_SIZE];
    TRY(buf_finish(record, "an audit record", access->catalog.diag));
    TRY(options->sha256(buf_view(record), access->catalog.diag, hash));
    hex_write(head->hash, hash, ACCESS_HASH_SIZE);
    buf_str(record, STR(",\"hash\":\""));
    buf_append(record, head->hash, HEX_SIZE);
    buf_str(record, STR("\"}"));
    return OK;
}

static status store(struct access_context *access, const struct audit_options *options,
                    const struct buf *record, struct head *head)
{
    struct key key = record_key(head->last);
    struct buf value;
    TRY(access__put(access, &key, record));
    for (int i = 0; i < REMOVED_MAX && head->last - head->first >= options->records_max; i++) {
        /* Each new record removes a few of the oldest, so the log stays bounded (L2). */
        key = record_key(head->first++);
        TRY(access__delete(access, &key));
    }
    ASSERT(head->first <= head->last);
    key = key_access(KEY_ACCESS_AUDIT_HEAD);
    buf_init(&value, access->catalog.arena, SIZE_MAX);
    buf_u64le(&value, head->first);
    buf_u64le(&value, head->last);
    buf_append(&value, head->hash, HEX_SIZE);
    return access__put(access, &key, &value);
}

status audit_record(struct access_context *access, const struct audit_options *options,
                    uint64_t index, struct str refusal)
{
    char time[TIMEFMT_SIZE];
    struct json_writer w;
    struct head head;
    struct buf record;
    if (options == NULL || options->records_max == 0)
        return OK;
    TRY(head_get(access, &head));
    timefmt_iso_ms(hlc_ms(access->catalog.stamp), time);
    buf_init(&record, access->catalog.arena, SIZE_MAX);
    (void)buf_reserve(&record, 640);
    json_writer_init(&w, &record);
    jw_object(&w);
    jw_key(&w, "sequence");
    jw_u64(&w, ++head.last);
    jw_put_u64(&w, "index", index);
    member(&w, "time", str_from(time));
    write_caller(&w, access);
    TRY(write_subject_matter(&w, access, refusal.size > 0 ? REFUSED_PART_MAX : SIZE_MAX));
    member(&w, "outcome", refusal.size > 0 ? STR("denied") : STR("ok"));
    member(&w, "reason", refusal);
    member(&w, "previous", (struct str){head.hash, HEX_SIZE});
    TRY(seal(access, options, &record, &head));
    return store(access, options, &record, &head);
}

status audit_read(struct access_context *access, uint64_t after, size_t max, struct buf *answer)
{
    struct head head;
    TRY(head_get(access, &head));
    buf_printf(answer, "{\"first\":%" PRIu64 ",\"last\":%" PRIu64 ",\"records\":[", head.first,
               head.last);
    after = u64_max(after, head.first - 1);
    for (size_t count = 0; count < max && after < head.last && answer->size < PAGE_BYTES; count++) {
        struct key key = record_key(++after);
        struct str record = {"", 0};
        bool found = false;
        TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &record, &found));
        if (!found) /* The log has no gaps, so a missing record means damage (L1). */
            return FAIL(access->catalog.diag, CORRUPT, "audit record %" PRIu64 " is missing",
                        after);
        buf_str(answer, count > 0 ? STR(",") : STR(""));
        buf_str(answer, record);
    }
    buf_str(answer, STR("]}"));
    return OK;
}
