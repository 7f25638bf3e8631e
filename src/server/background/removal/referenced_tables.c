/* SPDX-License-Identifier: Apache-2.0 */
/*
 * referenced_tables.c - collects the files that the tables in one location still need.
 *
 * A snapshot of the state is held while names are read from rows, never while files are read.
 */
#include "server/background/removal/referenced_tables.h"

#include "server/background/stores.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/removal/owner.h"

enum { NAME_ARENA_BYTES_MAX = 64 << 20, NAMES_AT_ONCE = 4096 };

/* --- names of rows --- */

static status read_names(struct kv_reader *view, const struct catalog_drop_job *object,
                         enum catalog_files_which which, uint64_t position, size_t max,
                         struct arena *arena, struct diag *diag, struct catalog_file *names,
                         size_t *out_count)
{
    struct catalog_files *files = NULL;
    struct catalog_file file;
    bool found = true;
    size_t count = 0;
    status result = OK;
    struct catalog_holding holding = {.is_expired = false};
    if (which == CATALOG_FILES_CONTENT && object->kind == CATALOG_OBJECT_TABLE)
        TRY(catalog_holding_get(
            &(struct catalog_context){.view = view, .arena = arena, .diag = diag},
            object->warehouse, object->object_id, &holding));
    TRY(catalog_files_open(view, arena, object, which, diag, &files));
    for (uint64_t at = 0; count < max; at++) {
        TRY_OUT(result, catalog_files_next(files, diag, &file, &found));
        if (!found)
            break;
        if (at < position)
            continue;
        names[count] = file;
        names[count].is_expired = holding.is_expired;
        names[count].location = arena_copy(arena, file.location);
        if (names[count].location.data == NULL)
            TRY_OUT(result, FAIL(diag, NOMEM, "could not list the files of a table"));
        count++;
    }
    *out_count = count;
out:
    catalog_files_close(files);
    return result;
}

status referenced_tables_names(struct purge_host *host, const struct catalog_drop_job *object,
                               enum catalog_files_which which, uint64_t position, size_t max,
                               struct arena *arena, struct diag *diag, struct catalog_file *names,
                               size_t *out_count)
{
    struct kv_snapshot *snapshot = NULL;
    TRY(host->snapshot(host, diag, &snapshot));
    status result =
        read_names(&snapshot->reader, object, which, position, max, arena, diag, names, out_count);
    kv_snapshot_close(snapshot);
    return result;
}

/* --- the files of one object --- */

typedef status add_files(struct referenced_files *referenced, const struct catalog_file *files,
                         size_t count);

static status add_some(struct referenced_files *referenced, struct purge_host *host,
                       const struct catalog_drop_job *object, enum catalog_files_which which,
                       add_files *add, uint64_t *position, struct arena *arena)
{
    ASSERT(*position != UINT64_MAX && !referenced->unsure);
    struct catalog_file *names = ARENA_ARRAY(arena, struct catalog_file, NAMES_AT_ONCE);
    size_t count = 0;
    if (names == NULL)
        return FAIL(referenced->diag, NOMEM, "could not list the files of a table");
    TRY(referenced_tables_names(host, object, which, *position, NAMES_AT_ONCE, arena,
                                referenced->diag, names, &count));
    TRY(add(referenced, names, count));
    *position = count < NAMES_AT_ONCE ? UINT64_MAX : *position + count;
    return OK;
}

static status add_all(struct referenced_files *referenced, struct purge_host *host,
                      const struct catalog_drop_job *object, enum catalog_files_which which,
                      add_files *add)
{
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    for (uint64_t position = 0; is_ok(result) && position != UINT64_MAX && !referenced->unsure;) {
        arena_reset(&arena);
        result = add_some(referenced, host, object, which, add, &position, &arena);
    }
    arena_deinit(&arena);
    return result;
}

status referenced_tables_of_points(struct purge_host *host, const struct catalog_drop_job *object,
                                   struct arena *arena, struct diag *diag, struct buf *out)
{
    struct kv_snapshot *snapshot = NULL;
    struct catalog_holding table;
    TRY(host->snapshot(host, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    buf_init(out, arena, SIZE_MAX);
    status result = catalog_holding_get(&context, object->warehouse, object->object_id, &table);
    if (is_ok(result))
        result = catalog_point_metadata(&context, &table, out);
    kv_snapshot_close(snapshot);
    return result;
}

/* A point's metadata file may have left the metadata log, and then no row of the table has it. */
static status add_of_points(struct referenced_files *referenced, struct purge_host *host,
                            const struct catalog_drop_job *object)
{
    struct buf files = {.size = 0};
    struct arena arena;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    status result = referenced_tables_of_points(host, object, &arena, referenced->diag, &files);
    for (size_t i = 0; i < BUF_COUNT(files, struct catalog_point_file) && is_ok(result); i++)
        result = referenced_files_add(referenced,
                                      &BUF_ITEMS(files, struct catalog_point_file)[i].file, 1);
    arena_deinit(&arena);
    return result;
}

/* --- one table --- */

/* A table as it was in one snapshot of the state. */
struct looked {
    struct catalog_holding holding;
    bool is_new; /* this version was not added before */
    struct catalog_warehouse warehouse;
    struct object_store *store; /* NULL: it is in the warehouse whose files are deleted */
};

static status add_folder(void *user, struct str folder)
{
    return referenced_files_add_folder(user, folder);
}

static status look_at(struct referenced_files *referenced, struct purge_host *host,
                      struct catalog_context *context, struct borrower table, struct looked *out)
{
    *out = (struct looked){.is_new = false};
    TRY(catalog_holding_get(context, table.warehouse, table.table, &out->holding));
    if (out->holding.uuid.size == 0 && !out->holding.is_hive) /* it is gone, and needs no files */
        return OK;
    const uint64_t seen[] = {table.warehouse, table.table, out->holding.version};
    TRY(name_set_add(&referenced->tables, (struct str){(const char *)seen, sizeof(seen)},
                     referenced->diag, &out->is_new));
    if (!out->is_new)
        return OK;
    if (out->holding.is_hive)
        return borrowing_hive_folders(context, table, add_folder, referenced);
    if (table.warehouse == referenced->warehouse->id)
        return OK;
    TRY(catalog_warehouse_by_id(context, table.warehouse, &out->warehouse));
    return stores_get(host->stores, &out->warehouse, referenced->diag, &out->store);
}

static status add_looked(struct referenced_files *referenced, struct purge_host *host,
                         const struct looked *table)
{
    const struct catalog_drop_job object = {table->holding.warehouse, table->holding.id};
    bool is_new = false;
    if (table->holding.is_hive)
        return OK;
    /* A new point does not change the table's version. */
    TRY(add_of_points(referenced, host, &object));
    if (!table->is_new)
        return OK;
    if (table->store != NULL)
        referenced->source = (struct warehouse_files){table->store, &table->warehouse};
    status result = add_all(referenced, host, &object, CATALOG_FILES_CONTENT, referenced_files_add);
    referenced->source = (struct warehouse_files){referenced->store, referenced->warehouse};
    TRY(result);
    TRY(add_all(referenced, host, &object, CATALOG_FILES_OTHER, referenced_files_add));
    return name_set_add(&referenced->tables, table->holding.uuid, referenced->diag, &is_new);
}

status referenced_tables_add(struct referenced_files *referenced, struct purge_host *host,
                             struct borrower table)
{
    struct kv_snapshot *snapshot = NULL;
    struct looked looked;
    struct arena arena;
    TRY(host->snapshot(host, referenced->diag, &snapshot));
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    struct catalog_context context = {
        .view = &snapshot->reader, .arena = &arena, .diag = referenced->diag};
    status result = look_at(referenced, host, &context, table, &looked);
    kv_snapshot_close(snapshot);
    if (is_ok(result))
        result = add_looked(referenced, host, &looked);
    arena_deinit(&arena);
    return result;
}

/* --- all tables --- */

/* Appends the tables that may need files of the object now, some of them twice. */
static status list_in(struct catalog_context *context, const struct catalog_drop_job *object,
                      struct buf *out)
{
    struct catalog_drop_job *jobs = NULL;
    size_t count = 0;
    TRY(catalog_overlapping_tables(context->view, context->arena, object, context->diag, &jobs,
                                   &count));
    for (size_t i = 0; i < count; i++)
        buf_append(out, &(struct borrower){jobs[i].warehouse, jobs[i].object_id},
                   sizeof(struct borrower));
    return borrowing_of_table(context, object, false, out);
}

static status list_tables(struct purge_host *host, const struct catalog_drop_job *object,
                          bool with_it, struct arena *arena, struct diag *diag, struct buf *out)
{
    struct kv_snapshot *snapshot = NULL;
    TRY(host->snapshot(host, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    buf_init(out, arena, SIZE_MAX);
    status result = list_in(&context, object, out);
    kv_snapshot_close(snapshot);
    TRY(result);
    if (with_it)
        buf_append(out, &(struct borrower){object->warehouse, object->object_id},
                   sizeof(struct borrower));
    return buf_finish(out, "the tables that share files", diag);
}

status referenced_tables_update(struct referenced_files *referenced, struct purge_host *host,
                                const struct catalog_drop_job *object, bool with_it)
{
    struct buf tables = {.size = 0};
    struct arena arena;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    status result = list_tables(host, object, with_it, &arena, referenced->diag, &tables);
    for (size_t i = 0;
         i < BUF_COUNT(tables, struct borrower) && is_ok(result) && !referenced->unsure; i++)
        result = referenced_tables_add(referenced, host, BUF_ITEMS(tables, struct borrower)[i]);
    arena_deinit(&arena);
    return result;
}

static status add_names(struct referenced_files *referenced, const struct catalog_file *files,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        TRY(referenced_files_pass_over(referenced, files[i].location));
    return OK;
}

status referenced_tables_add_names(struct referenced_files *referenced, struct purge_host *host,
                                   const struct catalog_drop_job *object,
                                   enum catalog_files_which which)
{
    struct buf tables = {.size = 0};
    struct arena arena;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    status result = list_tables(host, object, true, &arena, referenced->diag, &tables);
    for (size_t i = 0; i < BUF_COUNT(tables, struct borrower) && is_ok(result); i++) {
        const struct borrower *each = &BUF_ITEMS(tables, struct borrower)[i];
        const struct catalog_drop_job table = {each->warehouse, each->table};
        result = add_all(referenced, host, &table, which, add_names);
        if (is_ok(result) && which == CATALOG_FILES_OTHER)
            result = add_of_points(referenced, host, &table);
    }
    arena_deinit(&arena);
    return result;
}

/* --- whether files may be deleted --- */

/* Empty: the table's rows do not exist any more. */
static status find_uuid(struct kv_reader *view, struct arena *arena,
                        const struct catalog_drop_job *job, struct str *out)
{
    uint64_t version = 0;
    *out = (struct str){"", 0};
    status result = catalog_files_version(view, arena, job, NULL, &version, out);
    return result.code == STATUS_NO_SUCH_TABLE ? OK : result;
}

status referenced_tables_is_of_follower(struct catalog_context *context,
                                        const struct catalog_drop_job *job, bool *out)
{
    struct catalog_holding object = {.is_followed = false};
    if (job->kind == CATALOG_OBJECT_TABLE)
        TRY(catalog_holding_get(context, job->warehouse, job->object_id, &object));
    *out = object.is_followed && (object.is_expired || object.standing == CATALOG_NAMED);
    return OK;
}

/* A followed table has gc.enabled=false for the files of its writers, not for tarn's manifests. */
static status why_not(struct catalog_context *context, const struct catalog_drop_job *job,
                      bool is_of_follower, const char **out)
{
    struct catalog_holding table = {.is_followed = false};
    bool has_gc = true, is_imported = false, is_exported = false;
    if (is_of_follower)
        TRY(catalog_holding_get(context, job->warehouse, job->object_id, &table));
    if (!table.is_followed)
        TRY(catalog_files_may_delete(context->view, context->arena, job, context->diag, &has_gc));
    TRY(owner_is_imported(context, job->warehouse, job->object_id, &is_imported));
    TRY(owner_is_exported(context, job->warehouse, job->object_id, &is_exported));
    *out = !has_gc       ? "its property gc.enabled is false"
           : is_imported ? "it was imported, and its old catalog may still use its files"
           : is_exported ? "it was exported, and another catalog may use its files"
                         : NULL;
    return OK;
}

status referenced_tables_may_delete(struct kv_reader *view, struct arena *arena,
                                    const struct catalog_drop_job *job, struct diag *diag,
                                    uint64_t *ret_table, const char **out_why_not)
{
    struct catalog_context context = {.view = view, .arena = arena, .diag = diag};
    struct catalog_drop_job *jobs = NULL;
    struct str own = {"", 0};
    struct str uuid = {"", 0};
    size_t count = 0;
    bool is_of_follower = false, is_named = false;
    TRY(referenced_tables_is_of_follower(&context, job, &is_of_follower));
    TRY(why_not(&context, job, is_of_follower, out_why_not));
    if (*out_why_not != NULL || job->kind == CATALOG_OBJECT_VIEW)
        return OK;
    TRY(find_uuid(view, arena, job, &own));
    TRY(catalog_overlapping_tables(view, arena, job, diag, &jobs, &count));
    for (size_t i = 0; i < count && *out_why_not == NULL; i++) {
        TRY(find_uuid(view, arena, &jobs[i], &uuid));
        if (own.size == 0 || !str_eq(uuid, own))
            continue;
        struct catalog_holding other;
        TRY(why_not(&context, &jobs[i], is_of_follower, out_why_not));
        TRY(catalog_holding_get(&context, jobs[i].warehouse, jobs[i].object_id, &other));
        /* A table is older than the objects with its expired snapshots, but younger than the table
         * that it has replaced. */
        if (other.standing == CATALOG_NAMED ||
            (!is_named && (*ret_table == 0 || jobs[i].object_id < *ret_table)))
            *ret_table = jobs[i].object_id;
        is_named |= other.standing == CATALOG_NAMED;
    }
    return OK;
}
