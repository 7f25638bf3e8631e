/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deletes.c - refuses a commit that would bring deleted rows back. When DuckDB 1.5 replaces one
 * deletion vector, it drops all other vectors of the same Puffin file, and Spark writes such files.
 *
 * DuckDB also puts its deletes into the table's current partition spec. Finding that takes all
 * data manifests, so other writers are spared the check.
 */
#include "server/api/rest/call.h"
#include "table/iceberg/delete_check.h"

enum { ARENA_BYTES_MAX = 512 << 20 };

struct own_files {
    struct lake_reader reader;
    struct api_call *call;
    const struct catalog_warehouse *warehouse;
    struct object_store *store;
    uint64_t table;
};

static status read_file(struct lake_reader *reader, struct str location, size_t size_max,
                        struct arena *arena, struct diag *diag, struct str *out)
{
    struct own_files *files = CONTAINER_OF(reader, struct own_files, reader);
    TRY(catalog_file_check(arena, files->warehouse, location, "The manifest", diag, &location));
    TRY(call__check_own_file(files->call, files->warehouse, files->table, location, arena, diag));
    return files->store->ops->read(files->store, location, size_max, arena, diag, out);
}

/* A table stays writable if its manifests are encrypted, lost, or in a foreign folder. */
static bool is_never_readable(status result)
{
    enum status_class class_ = status_class_of(result.code);
    return class_ == CLASS_NOT_FOUND || class_ == CLASS_DENIED || class_ == CLASS_INVALID;
}

status call__check_deletes(struct api_call *call, const struct catalog_warehouse *warehouse,
                           struct object_store *store, const struct screened *added,
                           struct diag *diag)
{
    struct own_files files = {{.read = read_file}, call, warehouse, store, added->table};
    struct str revived = STR("");
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES_MAX);
    const char *why = "a deletion vector is lost";
    status result = OK;
    if (added->may_have_vectors)
        result = delete_check_vectors(&files.reader, added->parent, added->child, &arena, diag,
                                      &revived);
    if (is_ok(result) && revived.size == 0 && call->screen.checks_specs) {
        why = "the deletes have another partition spec than their data file, so only some readers "
              "would apply them";
        result =
            delete_check_specs(&files.reader, added->parent, added->child, &arena, diag, &revived);
    }
    if (is_never_readable(result)) {
        LOG(call->api->log, WARN, "commit.deletes_unchecked",
            "cannot read the manifests of a commit, so its deletes are not checked",
            TEXT("table", added->uuid), TEXT("why", str_from(diag_message(diag, result.code))));
        diag_reset(diag);
        result = OK;
    }
    struct str name = str_from_pos(revived, (size_t)(str_rfind(revived, '/') + 1));
    if (revived.size > 0)
        result = FAIL(&call->diag, ILLEGAL_ARGUMENT,
                      "Cannot commit: deleted rows would come back, because %s. Use another "
                      "engine, or run `tarn table compact TABLE -p rewrite-all=true "
                      "-p output-spec-id=%d` and `tarn table rewrite-manifests TABLE` first "
                      "(docs/catalog.md). The data file is %.*s",
                      why, added->spec_id, STR_ARG(str_cut(name, 200)));
    arena_deinit(&arena);
    return result;
}
