/* SPDX-License-Identifier: Apache-2.0 */
/*
 * appends.c - reads the manifests of a client that may append, but not write.
 *
 * Evaluation must not block. So it only names the snapshots that it would take on trust, and stops.
 * A pool thread checks them, and the request is evaluated again. Its verdict holds for exactly the
 * manifest lists that were read.
 */
#include "server/api/rest/call.h"
#include "table/iceberg/append_check.h"

enum { SCRATCH_BYTES_MAX = 1 << 30, FILE_BYTES_MAX = 256 << 20, CHECKS_MAX = 3 };

struct files {
    struct append_check base;
    struct api_call *call;
    struct catalog_warehouse warehouse;
    struct object_store *store;
    uint64_t table;
};

static status read_file(struct append_check *base, struct str location, struct arena *arena,
                        struct diag *diag, struct str *out)
{
    struct files *files = CONTAINER_OF(base, struct files, base);
    TRY(catalog_location_check(arena, &files->warehouse, location, "The file", diag, &location));
    TRY(call__check_own_file(files->call, &files->warehouse, files->table, location, arena, diag));
    return files->store->ops->read(files->store, location, FILE_BYTES_MAX, arena, diag, out);
}

static status check_one(struct files *files, const struct access_append *append,
                        struct arena *arena, struct diag *diag)
{
    struct append_check *check = &files->base;
    files->table = append->table;
    if (append->list.size == 0 || append->parent_list.size == 0)
        return FAIL(diag, COMMIT_FAILED, "it or its parent has no manifest list");
    status read = read_file(check, append->parent_list, arena, diag, &check->parent_list);
    if (read.code == STATUS_NOT_FOUND) { /* no row can be lost */
        diag_reset(diag);
        return OK;
    }
    TRY(read);
    TRY(read_file(check, append->list, arena, diag, &check->list));
    return append_check_lists(check, arena, diag);
}

static status open_files(struct api_call *call, struct files *out)
{
    struct kv_snapshot *snapshot = NULL;
    *out = (struct files){.base.read = read_file, .call = call};
    call->api->env->ops->random(call->api->env, &out->base.seed, sizeof(out->base.seed));
    TRY(node_read(call->api->node, &call->diag, &snapshot));
    status result =
        catalog_warehouse_get(&snapshot->reader, call->exchange->arena, call->request.warehouse,
                              call->api->options, &call->diag, &out->warehouse);
    if (is_ok(result))
        result = stores_get(call->api->stores, &out->warehouse, &call->diag, &out->store);
    kv_snapshot_close(snapshot);
    return result;
}

/* Whether another try would fail in the same way. */
static bool is_verdict(status result)
{
    enum status_class class_ = status_class_of(result.code);
    return result.code == STATUS_COMMIT_FAILED || result.code == STATUS_NOT_FOUND ||
           class_ == CLASS_INVALID || class_ == CLASS_DENIED;
}

status call__check_appends(struct api_call *call)
{
    const struct access_append *appends = BUF_ITEMS(call->access.appends, struct access_append);
    struct append_verdict *verdict = &call->verdict;
    struct files files;
    struct arena scratch;
    struct diag diag = {.count = 0};
    status result = OK;
    if (++verdict->checks > CHECKS_MAX)
        return FAIL(&call->diag, COMMIT_FAILED, "the table changed while the append was checked");
    TRY(open_files(call, &files));
    arena_init(&scratch, allocator_heap(), SCRATCH_BYTES_MAX);
    for (size_t i = 0; i < BUF_COUNT(call->access.appends, *appends) && is_ok(result); i++) {
        arena_reset(&scratch);
        result = check_one(&files, &appends[i], &scratch, &diag);
    }
    arena_deinit(&scratch);
    const char *why = is_ok(result) ? "" : diag_message(&diag, result.code);
    if (!is_ok(result) && !is_verdict(result))
        return FAIL(&call->diag, EXHAUSTED,
                    "could not read the manifests of the append: %s. Nothing was committed; try "
                    "again",
                    why);
    verdict->appends = call->access.appends;
    verdict->defect = arena_copy(call->exchange->arena, str_from(why));
    verdict->is_append = is_ok(result);
    return OK;
}

static bool was_checked(const struct api_call *call)
{
    const struct access_append *now = BUF_ITEMS(call->access.appends, struct access_append);
    const struct access_append *then = BUF_ITEMS(call->verdict.appends, struct access_append);
    bool same = call->access.appends.size == call->verdict.appends.size;
    for (size_t i = 0; same && i < BUF_COUNT(call->access.appends, *now); i++)
        same = now[i].table == then[i].table && str_eq(now[i].list, then[i].list) &&
               str_eq(now[i].parent_list, then[i].parent_list);
    return same;
}

status call__judge_appends(struct api_call *call, struct access_context *access)
{
    /* rebase.c has read the new manifests, and has written the list itself. */
    if (call->access.appends.size == 0 || call->request.body != call->sent)
        return OK;
    call->verdict.is_wanted = !was_checked(call);
    if (call->verdict.is_wanted)
        return FAIL(&call->diag, UNAVAILABLE, "the manifests of the append were not read yet");
    return call->verdict.is_append ? OK : access_refuse_append(access, call->verdict.defect);
}
