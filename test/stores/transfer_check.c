/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transfer_check.c - copies one object between two real stores, for transfers.py.
 *
 *   transfer-check FROM_ROOT TO_ROOT NAME SIZE [read-back]
 *
 * The source's profile comes from the environment, and the target's from the same variables with
 * TO_ before their names. Prints how the bytes went, or why they did not.
 */
#include "io/object_store/transfer.h"

#include <stdio.h>
#include <stdlib.h>

static const char *from_environment(void *prefix, const char *name)
{
    char full[128];
    (void)snprintf(full, sizeof(full), "%s%s", (const char *)prefix, name);
    return getenv(full);
}

static status open_store(const char *root, char *prefix, struct arena *arena, struct diag *diag,
                         struct object_store **out)
{
    enum storage_kind kind = STORAGE_FILE;
    struct storage_profile profile;
    if (!storage_kind_of(str_from(root), &kind))
        return FAIL(diag, USAGE, "no store has the location %s", root);
    TRY(storage_profile_from_environment(kind, from_environment, prefix, arena, diag, &profile));
    return object_store_open(str_from(root), &profile, diag, out);
}

static status run(struct transfer *transfer, char **arguments, struct arena *arena,
                  struct diag *diag)
{
    char none[] = "", to_prefix[] = "TO_";
    struct str from, to;
    uint64_t size = 0;
    if (!str_to_u64(str_from(arguments[4]), &size))
        return FAIL(diag, USAGE, "%s is no size", arguments[4]);
    TRY(open_store(arguments[1], none, arena, diag, &transfer->from));
    TRY(open_store(arguments[2], to_prefix, arena, diag, &transfer->to));
    TRY(TEXT_PRINTF(arena, from, diag, "%s/%s", arguments[1], arguments[3]));
    TRY(TEXT_PRINTF(arena, to, diag, "%s/%s", arguments[2], arguments[3]));
    return transfer_object(transfer, from, to, size, diag);
}

int main(int count, char **arguments)
{
    struct transfer transfer = {.reads_back = count == 6};
    struct diag diag = {.count = 0};
    struct arena arena;
    if (count != 5 && count != 6) {
        fputs("usage: transfer-check FROM_ROOT TO_ROOT NAME SIZE [read-back]\n", stderr);
        return 2;
    }
    arena_init(&arena, allocator_heap(), 64 << 20);
    status result = run(&transfer, arguments, &arena, &diag);
    if (!is_ok(result))
        printf("%s\n", diag_message(&diag, result.code));
    else
        printf("%s\n", transfer.must_stream          ? "refused"
                       : transfer.bytes_by_store > 0 ? "by the store"
                                                     : "streamed");
    object_store_close(transfer.from);
    object_store_close(transfer.to);
    arena_deinit(&arena);
    return is_ok(result) ? 0 : 1;
}
