/* SPDX-License-Identifier: Apache-2.0 */
/*
 * caller.c - a caller as bytes: {format u8 = 1, proof u8, is_demanded u8, expires varint, user,
 * token hash, refusal, group count varint, groups}. Every text is {size varint, bytes}.
 *
 * A caller with unknown groups has PROOF_NONE, the reason as its refusal, and `doubt_mark` as its
 * token hash. An older node would not apply the forbids of these groups, so it must refuse.
 */
#include "state/access/caller.h"

enum { FORMAT = 1 };
static const char doubt_mark[] = "unknown groups";

const char *access_proof_name(enum access_proof proof)
{
    static const char *const names[PROOF_COUNT] = {"none",   "token",     "oidc",     "certificate",
                                                   "worker", "bootstrap", "recovery", "listener"};
    ASSERT(proof < PROOF_COUNT);
    return names[proof];
}

/* An older node takes any flag for DEMANDED, which allows no more. */
enum { DEMANDED = 1, NAMED_USER = 2 };

void access_caller_encode(const struct access_caller *caller, struct buf *out)
{
    bool has_doubt = caller->proof == PROOF_OIDC && caller->unknown_groups.size > 0;
    buf_byte(out, FORMAT);
    buf_byte(out, (char)(has_doubt ? PROOF_NONE : caller->proof));
    buf_byte(out, (char)((caller->is_demanded ? DEMANDED : 0) |
                         (caller->is_named_user ? NAMED_USER : 0)));
    buf_varint(out, caller->expires_ms);
    buf_text(out, caller->user);
    buf_text(out, has_doubt ? str_from(doubt_mark) : caller->token_hash);
    buf_text(out, has_doubt ? caller->unknown_groups : caller->refusal);
    buf_varint(out, caller->group_count);
    for (size_t i = 0; i < caller->group_count; i++)
        buf_text(out, caller->groups[i]);
}

status access_caller_decode(struct str bytes, struct arena *arena, struct diag *diag,
                            struct access_caller *out)
{
    struct cursor in = cursor_of(bytes);
    uint8_t format = cursor_u8(&in);
    uint8_t proof = cursor_u8(&in);
    uint8_t flags = cursor_u8(&in);
    struct access_caller caller = {.is_demanded = (flags & ~NAMED_USER) != 0,
                                   .is_named_user = (flags & NAMED_USER) != 0};
    caller.expires_ms = cursor_varint(&in);
    caller.user = cursor_text(&in);
    caller.token_hash = cursor_text(&in);
    caller.refusal = cursor_text(&in);
    uint64_t count = cursor_varint(&in);
    caller.group_count = (size_t)u64_min(count, ACCESS_GROUPS_MAX);
    struct str *groups = ARENA_ARRAY(arena, struct str, caller.group_count + 1);
    if (groups == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < caller.group_count; i++)
        groups[i] = cursor_text(&in);
    if (in.failed || cursor_left(&in) != 0 || format != FORMAT || proof >= PROOF_COUNT ||
        count > ACCESS_GROUPS_MAX ||
        (proof == PROOF_TOKEN && caller.token_hash.size != ACCESS_HASH_SIZE))
        return FAIL(diag, CORRUPT, "the caller of a forwarded request cannot be read");
    caller.proof = (enum access_proof)proof;
    caller.groups = groups;
    if (proof == PROOF_NONE && str_is(caller.token_hash, doubt_mark) && caller.refusal.size > 0) {
        caller.proof = PROOF_OIDC;
        caller.unknown_groups = caller.refusal;
        caller.token_hash = caller.refusal = STR("");
    }
    *out = caller;
    return OK;
}

struct access_caller *access_caller_copy(const struct access_caller *caller, struct arena *arena)
{
    struct access_caller *copy = ARENA_NEW(arena, struct access_caller);
    struct buf bytes;
    buf_init(&bytes, arena, SIZE_MAX);
    access_caller_encode(caller, &bytes);
    if (copy == NULL || bytes.failed != STATUS_OK ||
        !is_ok(access_caller_decode(buf_view(&bytes), arena, NULL, copy)))
        return NULL;
    copy->address = arena_copy(arena, caller->address);
    copy->request_id = arena_copy(arena, caller->request_id);
    copy->now_ms = caller->now_ms;
    return copy->address.data == NULL || copy->request_id.data == NULL ? NULL : copy;
}
