/* SPDX-License-Identifier: Apache-2.0 */
/*
 * referenced_tables.c - see referenced_tables.h.
 *
 * A snapshot of the state is held while names are read from rows, never while files are read.
 */
#include "server/background/removal/referenced_tables.h"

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
    TRY(catalog_files_open(view, arena, object, which, diag, &files));
    for (uint64_t at = 0; count < max; at++) {
        TRY_OUT(result, catalog_files_next(files, diag, &file, &found));
        if (!found)
            break;
        if (at < position)
            continue;
        names[count] = file;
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

static status add_some(struct referenced_files *referenced, struct purge_host *host,
                       const struct catalog_drop_job *object, enum catalog_files_which which,
                       uint64_t *position, struct arena *arena)
{
    ASSERT(*position != UINT64_MAX && !referenced->unsure);
    struct catalog_file *names = ARENA_ARRAY(arena, struct catalog_file, NAMES_AT_ONCE);
    size_t count = 0;
    if (names == NULL)
        return FAIL(referenced->diag, NOMEM, "could not list the files of a table");
    TRY(referenced_tables_names(host, object, which, *position, NAMES_AT_ONCE, arena,
                                referenced->diag, names, &count));
    for (size_t i = 0; i < count && !referenced->unsure; i++)
        TRY(referenced_files_add(referenced, &names[i]));
    *position = count < NAMES_AT_ONCE ? UINT64_MAX : *position + count;
    return OK;
}

static status add_object(struct referenced_files *referenced, struct purge_host *host,
                         const struct catalog_drop_job *object)
{
    static const enum catalog_files_which all[] = {CATALOG_FILES_CONTENT, CATALOG_FILES_OTHER};
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    for (size_t i = 0; i < COUNTOF(all); i++) {
        for (uint64_t position = 0;
             is_ok(result) && position != UINT64_MAX && !referenced->unsure;) {
            arena_reset(&arena);
            result = add_some(referenced, host, object, all[i], &position, &arena);
        }
    }
    arena_deinit(&arena);
    return result;
}

/* --- looking again --- */

struct looked {
    struct catalog_drop_job job;
    uint64_t version;
    struct str uuid;
};

/* Lists the tables that are in this place now, with their versions. A table that no longer exists
 * needs no files. */
static status list_tables(struct referenced_files *referenced, struct purge_host *host,
                          const struct catalog_drop_job *object, bool with_it, struct arena *arena,
                          struct looked **out, size_t *out_count)
{
    struct kv_snapshot *snapshot = NULL;
    struct catalog_drop_job *jobs = NULL;
    size_t count = 0;
    size_t kept = 0;
    TRY(host->snapshot(host, referenced->diag, &snapshot));
    status result = catalog_overlapping_tables(&snapshot->reader, arena, object, referenced->diag,
                                               &jobs, &count);
    struct looked *all = ARENA_ARRAY(arena, struct looked, count + 1);
    if (is_ok(result) && all == NULL)
        result = FAIL(referenced->diag, NOMEM, "could not look for shared files: no memory");
    for (size_t i = 0; is_ok(result) && i < count + (with_it ? 1 : 0); i++) {
        all[kept].job = i < count ? jobs[i] : *object;
        result = catalog_files_version(&snapshot->reader, arena, &all[kept].job, NULL,
                                       &all[kept].version, &all[kept].uuid);
        bool is_gone = result.code == STATUS_NO_SUCH_TABLE;
        kept += is_gone ? 0 : 1;
        result = is_gone ? OK : result;
    }
    kv_snapshot_close(snapshot);
    *out = all;
    *out_count = kept;
    return result;
}

status referenced_tables_update(struct referenced_files *referenced, struct purge_host *host,
                                const struct catalog_drop_job *object, bool with_it)
{
    struct looked *tables = NULL;
    size_t count = 0;
    struct arena arena;
    arena_init(&arena, allocator_heap(), NAME_ARENA_BYTES_MAX);
    status result = list_tables(referenced, host, object, with_it, &arena, &tables, &count);
    for (size_t i = 0; i < count && is_ok(result) && !referenced->unsure; i++) {
        uint64_t seen[2] = {tables[i].job.object_id, tables[i].version};
        bool fresh = false;
        result = name_set_add(&referenced->tables, (struct str){(const char *)seen, sizeof(seen)},
                              referenced->diag, &fresh);
        if (is_ok(result) && fresh)
            result = add_object(referenced, host, &tables[i].job);
        if (is_ok(result))
            result = name_set_add(&referenced->tables, tables[i].uuid, referenced->diag, &fresh);
    }
    arena_deinit(&arena);
    return result;
}

/* Empty: the table's rows do not exist any more. */
static status find_uuid(struct kv_reader *view, struct arena *arena,
                        const struct catalog_drop_job *job, struct str *out)
{
    uint64_t version = 0;
    *out = (struct str){"", 0};
    status result = catalog_files_version(view, arena, job, NULL, &version, out);
    return result.code == STATUS_NO_SUCH_TABLE ? OK : result;
}

status referenced_tables_may_delete(struct kv_reader *view, struct arena *arena,
                                    const struct catalog_drop_job *job, struct diag *diag,
                                    uint64_t *ret_table, bool *out)
{
    struct catalog_drop_job *jobs = NULL;
    struct str own = {"", 0};
    struct str uuid = {"", 0};
    size_t count = 0;
    TRY(catalog_files_may_delete(view, arena, job, diag, out));
    if (!*out || job->kind == CATALOG_OBJECT_VIEW)
        return OK;
    TRY(find_uuid(view, arena, job, &own));
    TRY(catalog_overlapping_tables(view, arena, job, diag, &jobs, &count));
    for (size_t i = 0; i < count && *out; i++) {
        TRY(find_uuid(view, arena, &jobs[i], &uuid));
        if (own.size == 0 || !str_eq(uuid, own))
            continue;
        TRY(catalog_files_may_delete(view, arena, &jobs[i], diag, out));
        /* A table is older than the objects with its expired snapshots. */
        if (*ret_table == 0 || jobs[i].object_id < *ret_table)
            *ret_table = jobs[i].object_id;
    }
    return OK;
}
