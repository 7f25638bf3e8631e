/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lists.c - finds the manifests of the snapshots that may have matching files, and indexes the
 * delete files.
 *
 * I1  Every data manifest has an ordinal, even if it is pruned. So positions in tokens do not
 *     depend on the pruning code.
 * I2  Deletes are pruned only with their whole partition, which includes the data that they apply
 *     to.
 */
#include "server/plan/scan_internal.h"

enum { MANIFEST_BYTES_MAX = 512 << 20 };

status plan__exhausted(const struct plan_scan *scan)
{
    return FAIL(scan->input->diag, NOMEM, "could not plan a scan: memory budget exhausted");
}

status plan__file_read(struct plan_scan *scan, struct str location, struct str *out)
{
    struct plan_reader *reader = scan->input->reader;
    arena_reset(&scan->file);
    return reader->read(reader, location, MANIFEST_BYTES_MAX, &scan->file, scan->input->diag, out);
}

static status keep_manifest(struct plan_scan *scan, const struct manifest_file *file,
                            struct scan_spec *spec, struct plan_manifests *list)
{
    struct plan_manifest *made = ARENA_NEW(&scan->work, struct plan_manifest);
    struct str path = arena_copy(&scan->work, file->path);
    if (made == NULL || path.data == NULL)
        return plan__exhausted(scan);
    bool counted = file->added_files >= 0 && file->existing_files >= 0;
    *made = (struct plan_manifest){.path = path,
                                   .ordinal = scan->manifest_count,
                                   .files = counted ? file->added_files + file->existing_files : -1,
                                   .sequence_number = file->sequence_number,
                                   .snapshot_id = file->snapshot_id,
                                   .has_first_row_id = file->has_first_row_id,
                                   .first_row_id = file->first_row_id,
                                   .spec = spec};
    *list->end = made;
    list->end = &made->next;
    return OK;
}

/* Whether the manifest has no files for the answer. */
static bool is_empty(const struct plan_scan *scan, const struct manifest_file *file,
                     int64_t snapshot_id)
{
    if (scan->incremental && (file->snapshot_id != snapshot_id || file->added_files == 0 ||
                              file->content == MANIFEST_DELETES))
        return true;
    return file->added_files == 0 && file->existing_files == 0;
}

static status add_manifest(struct plan_scan *scan, const struct manifest_file *file,
                           int64_t snapshot_id)
{
    struct diag *diag = scan->input->diag;
    struct scan_spec *spec = NULL;
    bool is_data = file->content == MANIFEST_DATA;
    bool may = true;
    if (is_empty(scan, file, snapshot_id))
        return OK;
    TRY(plan__spec_need(scan, file->spec_id, &spec));
    if (file->is_encrypted)
        return FAIL(diag, UNSUPPORTED, "Scans of encrypted tables are not planned here");
    TRY(scan_filter_manifest(&scan->filter, spec, &file->partitions, diag, &may));
    if (!may)
        return OK;
    return keep_manifest(scan, file, spec, is_data ? &scan->data : &scan->deletes);
}

static status read_entries(struct plan_scan *scan, struct manifest_list *list, int64_t snapshot_id)
{
    for (;;) {
        struct manifest_file file;
        bool found = false;
        TRY(manifest_list_next(list, scan->input->diag, &file, &found));
        if (!found)
            return OK;
        TRY(add_manifest(scan, &file, snapshot_id));
        scan->manifest_count += file.content == MANIFEST_DATA;
    }
}

/* A snapshot of version 1 may name its manifests directly, by their paths alone. They have only
 * data files, and the sequence number of all is 0. */
static status add_named(struct plan_scan *scan, const struct json *snapshot, int64_t snapshot_id)
{
    struct json_iter iter = json_iter(json_get(snapshot, "manifests"));
    const struct json *item;
    while (json_next(&iter, NULL, &item)) {
        struct manifest_file file = {
            .snapshot_id = snapshot_id, .added_files = -1, .existing_files = -1};
        if (!json_as_str(item, &file.path))
            return FAIL(scan->input->diag, INVALID, "A snapshot names a manifest without a path");
        TRY(keep_manifest(scan, &file, NULL, &scan->data));
        scan->manifest_count++;
    }
    return OK;
}

static status read_list(struct plan_scan *scan, int64_t snapshot_id)
{
    struct diag *diag = scan->input->diag;
    const struct json *snapshot;
    struct manifest_list *list = NULL;
    struct str location;
    struct str bytes;
    TRY(catalog_scan_snapshot(scan->input->table, snapshot_id, diag, &snapshot));
    if (snapshot == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "Cannot find snapshot with ID %lld",
                    (long long)snapshot_id);
    if (!json_as_str(json_get(snapshot, "manifest-list"), &location))
        return add_named(scan, snapshot, snapshot_id);
    TRY(plan__file_read(scan, location, &bytes));
    TRY(manifest_list_open(&scan->file, bytes, diag, &list));
    status result = read_entries(scan, list, snapshot_id);
    manifest_list_close(list);
    return result;
}

status plan__lists_read(struct plan_scan *scan)
{
    scan->data.end = &scan->data.first;
    scan->deletes.end = &scan->deletes.first;
    for (size_t i = 0; i < scan->snapshot_count; i++)
        TRY(read_list(scan, scan->snapshots[i]));
    return OK;
}

/* --- delete files --- */

static status add_delete(struct plan_scan *scan, const struct plan_manifest *manifest,
                         struct manifest_entry *entry, struct scan_slot *slots)
{
    struct diag *diag = scan->input->diag;
    if (entry->status_of == MANIFEST_DELETED || entry->content == MANIFEST_FILE_DATA)
        return OK;
    if (!entry->has_sequence)
        entry->sequence_number = manifest->sequence_number;
    TRY(scan_tuple_read(manifest->spec, &entry->partition, diag, slots));
    const struct scan_expr *residual =
        scan_filter_residual(&scan->filter, manifest->spec, slots, &scan->work);
    if (residual == NULL)
        return plan__exhausted(scan);
    if (residual->kind == SCAN_FALSE && manifest->spec->is_partitioned)
        return OK;
    return scan_deletes_add(scan->index, entry, manifest->spec, slots, scan->schema, diag);
}

static status read_deletes(struct plan_scan *scan, const struct plan_manifest *manifest,
                           struct manifest *open)
{
    struct scan_slot *slots = ARENA_ARRAY(&scan->file, struct scan_slot, SCAN_PARTS_MAX);
    if (slots == NULL)
        return plan__exhausted(scan);
    for (;;) {
        struct manifest_entry entry;
        bool found = false;
        TRY(manifest_next(open, scan->input->diag, &entry, &found));
        if (!found)
            return OK;
        TRY(add_delete(scan, manifest, &entry, slots));
    }
}

status plan__deletes_read(struct plan_scan *scan)
{
    TRY(scan_deletes_create(&scan->work, scan->input->diag, &scan->index));
    for (const struct plan_manifest *at = scan->deletes.first; at != NULL; at = at->next) {
        struct manifest *open = NULL;
        struct str bytes;
        TRY(plan__file_read(scan, at->path, &bytes));
        TRY(manifest_open_scan(&scan->file, bytes, scan->input->diag, &open));
        status result = read_deletes(scan, at, open);
        manifest_close(open);
        TRY(result);
    }
    return OK;
}
