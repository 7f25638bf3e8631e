/* SPDX-License-Identifier: Apache-2.0 */
/*
 * files.c - gives a node access to a Delta table's files, and publishes Delta commits.
 */
#include "server/background/foreign/files.h"

#include "table/delta/paths.h"

static status find(struct foreign_files *all, struct str location, struct arena *arena,
                   struct diag *diag, struct str *out)
{
    struct foreign_table_files *files = CONTAINER_OF(all, struct foreign_table_files, all);

    TRY(catalog_file_check(arena, files->warehouse, location, "The file", diag, out));
    if (str_starts(*out, files->folder) &&
        (out->size == files->folder.size || out->data[files->folder.size] == '/'))
        return OK;
    if (files->allows != NULL)
        return files->allows(files, *out, arena, diag);
    return FAIL(diag, ILLEGAL_ARGUMENT, "the file %.*s lies outside the table's folder",
                STR_ARG(str_cut(location, 300)));
}

/* Two warehouses may have different files under the same location, on different servers. */
static struct hash128 key_in_warehouse(const struct foreign_table_files *files, struct hash128 key)
{
    return hash128((struct str){(const char *)&key, sizeof(key)}, files->warehouse->id);
}

static void cache_put(struct foreign_store *self, struct hash128 key, struct str bytes)
{
    const struct foreign_table_files *files =
        CONTAINER_OF(self, struct foreign_table_files, all.base);

    body_cache_put(files->cache, key_in_warehouse(files, key), bytes);
}

static bool cache_test(struct foreign_store *self, struct hash128 key, foreign_test *test,
                       const void *context, bool *out_result)
{
    const struct foreign_table_files *files =
        CONTAINER_OF(self, struct foreign_table_files, all.base);
    const struct cached_body *body = body_cache_get(files->cache, key_in_warehouse(files, key));

    if (body == NULL)
        return false;
    *out_result = test(context, (struct str){body->data, body->size});
    body_cache_release(files->cache, body);
    return true;
}

status foreign_table_files_open(struct foreign_table_files *self, struct env *env,
                                struct str location, struct diag *diag)
{
    self->all.find = find;
    foreign_files_open(&self->all, env, location);
    if (self->cache != NULL) {
        self->all.base.cache_put = cache_put;
        self->all.base.cache_test = cache_test;
    }
    return catalog_location_check(&self->all.arena, self->warehouse, self->all.base.location,
                                  "The table's location", diag, &self->folder);
}

status delta_publish(struct object_store *store, const struct catalog_delta_commit *commit,
                     struct arena *arena, struct diag *diag)
{
    struct str location = delta_log_file(commit->table, commit->version, ".json", arena);
    const struct object_part staged = {.source =
                                           delta_staged_file(commit->table, commit->file, arena),
                                       .size = commit->size_bytes};
    uint64_t size = 0;

    if (location.data == NULL || staged.source.data == NULL)
        return NO_MEMORY(diag);
    status result = store->ops->compose(store, location, &staged, 1, diag);
    if (result.code != STATUS_NOT_FOUND && result.code != STATUS_CORRUPT &&
        result.code != STATUS_ALREADY_EXISTS)
        return result;
    diag_reset(diag);
    if (result.code == STATUS_ALREADY_EXISTS)
        return FAIL(diag, UNPROCESSABLE, "a writer by path has put another commit into %.*s",
                    STR_ARG(str_cut(location, 400)));
    result = store->ops->size(store, location, diag, &size);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return FAIL(diag, UNPROCESSABLE, "the staged commit %.*s is missing or changed",
                STR_ARG(str_cut(staged.source, 400)));
}
