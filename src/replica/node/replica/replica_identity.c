/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_identity.c - node.json: the ids of this node and of its cluster.
 *
 *   {"format":N,"cluster-id":"..","node-id":N,"initialized":B,"grouped":B,"joined":B}
 *
 * cluster-id is "" while the node waits for a cluster. The file is replaced by one rename after its
 * new content is durable, and always before the step that it permits: the cluster id before a log
 * is made, "initialized" once there is one, "grouped" before a configuration with more than one
 * member takes effect, the format before anything of a newer cluster version (replica_version.c).
 */
#include "base/json.h"
#include "replica/node/replica/replica_internal.h"
#include "state/kv/cluster_version.h"

#include <inttypes.h>

char *replica__join(const char *folder, const char *name, struct diag *diag)
{
    size_t left = strlen(folder);
    size_t right = strlen(name);
    char *path = mem_alloc(left + right + 2);
    if (path == NULL) {
        (void)!is_ok(FAIL(diag, NOMEM, "could not allocate a path"));
        return NULL;
    }
    memcpy(path, folder, left);
    path[left] = '/';
    memcpy(path + left + 1, name, right + 1);
    return path;
}

static const char *truth(bool value)
{
    return value ? "true" : "false";
}

static struct str identity_text(const struct replica_identity *identity, struct arena *arena)
{
    return arena_printf(arena,
                        "{\"format\":%" PRIu32 ",\"cluster-id\":\"%s\",\"node-id\":%" PRIu64
                        ",\"initialized\":%s,\"grouped\":%s,\"joined\":%s}\n",
                        cluster_version_format(identity->version), identity->cluster_text,
                        identity->node_id, truth(identity->initialized), truth(identity->grouped),
                        truth(identity->joined));
}

static status write_durably(struct env *env, const char *path, struct str text, struct diag *diag)
{
    const struct env_ops *ops = env->ops;
    struct env_file *file;
    TRY(ops->file_open(env, path, ENV_OPEN_CREATE | ENV_OPEN_WRITE, diag, &file));
    status result = ops->file_truncate(env, file, 0, diag);
    if (is_ok(result))
        result = ops->file_write(env, file, 0, text.data, text.size, diag);
    if (is_ok(result))
        result = ops->file_sync(env, file, diag);
    ops->file_close(env, file);
    return result;
}

status replica__identity_write(struct replica *replica, struct diag *diag)
{
    struct env *env = replica->env;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 16);
    char *temporary = replica__join(replica->folder, "node.json.new", diag);
    char *path = replica__join(replica->folder, "node.json", diag);
    struct str text = identity_text(&replica->identity, &arena);
    status result = OK;
    if (temporary == NULL || path == NULL || text.data == NULL)
        TRY_OUT(result, FAIL(diag, NOMEM, "could not write node.json: no memory"));
    TRY_OUT(result, write_durably(env, temporary, text, diag));
    TRY_OUT(result, env->ops->rename(env, temporary, path, diag));
    result = env->ops->dir_sync(env, replica->folder, diag);
out:
    mem_free(temporary);
    mem_free(path);
    arena_deinit(&arena);
    return result;
}

static bool parse_cluster(struct str text, struct replica_identity *out)
{
    if (text.size == 0)
        return true;
    if (text.size != UUID_TEXT_SIZE || !uuid_parse(text, &out->cluster))
        return false;
    memcpy(out->cluster_text, text.data, text.size);
    out->has_cluster = true;
    return true;
}

static status parse(struct str text, uint32_t understood, struct arena *arena, struct diag *diag,
                    struct replica_identity *out)
{
    const struct json *json;
    struct replica_identity identity = {0};
    struct str cluster;
    uint64_t format = 0;
    bool has_format = is_ok(json_parse_document(arena, text, NULL, &json)) &&
                      json_as_u64(json_get(json, "format"), &format);
    if (has_format) /* first: a later format may have other members */
        TRY(cluster_version_check_folder(understood, format, diag));
    if (!has_format || !is_ok(json_need_str(json, "cluster-id", "node.json", NULL, &cluster)) ||
        !parse_cluster(cluster, &identity) ||
        !json_as_u64(json_get(json, "node-id"), &identity.node_id) || identity.node_id == 0 ||
        !json_as_bool(json_get(json, "initialized"), &identity.initialized))
        return FAIL(diag, CORRUPT,
                    "node.json is damaged; restore it from a backup of the data folder");
    identity.version = cluster_version_of_format((uint32_t)format);
    /* Absent in folders of 0.1, which had only groups of one. */
    (void)json_as_bool(json_get(json, "grouped"), &identity.grouped);
    (void)json_as_bool(json_get(json, "joined"), &identity.joined);
    *out = identity;
    return OK;
}

static status read_identity(struct replica *replica, struct arena *arena, struct diag *diag)
{
    const struct env_ops *ops = replica->env->ops;
    struct env_file *file;
    size_t size = 0;
    char *path = replica__join(replica->folder, "node.json", diag);
    char *text = arena_alloc(arena, REPLICA_IDENTITY_MAX);
    status result = OK;
    if (path == NULL || text == NULL)
        TRY_OUT(result, FAIL(diag, NOMEM, "could not read node.json: no memory"));
    TRY_OUT(result, ops->file_open(replica->env, path, 0, diag, &file));
    result = ops->file_read(replica->env, file, 0, text, REPLICA_IDENTITY_MAX, diag, &size);
    ops->file_close(replica->env, file);
    if (is_ok(result))
        result = parse((struct str){text, size}, replica__understood(replica), arena, diag,
                       &replica->identity);
out:
    mem_free(path);
    return result;
}

status replica__identity_find(struct replica *replica, struct diag *diag)
{
    struct diag absent = {0};
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    status result = read_identity(replica, &arena, &absent);
    arena_deinit(&arena);
    if (is_ok(result))
        return OK;
    if (result.code == STATUS_INVALID)
        return FAIL(diag, INVALID, "%s", diag_message(&absent, result.code));
    if (result.code != STATUS_NOT_FOUND)
        return FAIL(diag, CORRUPT, "%s", diag_message(&absent, result.code));
    replica->identity = (struct replica_identity){.node_id = prng_u64(&replica->prng) >> 1 | 1};
    return replica__identity_write(replica, diag);
}
