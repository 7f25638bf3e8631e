/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page.c - writes the tasks of one answer: data files from a position on, until the page is full.
 *
 * Files of one partition mostly follow each other, so the last partition's residual is cached.
 */
#include "server/plan/scan_internal.h"

enum { DELETES_PER_FILE_MAX = 1 << 20, FIRST_DELETES = 64, TUPLE_BYTES_MAX = 1 << 20 };

struct page {
    struct plan_scan *scan;
    struct buf *out;
    size_t files;
    size_t entries;
    int64_t rows; /* rows that the scan certainly returns from these files */
    struct plan_manifest *manifest;
    int64_t next_row_id;
    struct scan_slot *slots;
    /* The cached residual, and the partition that it belongs to. */
    struct buf tuple;
    struct buf last_tuple;
    const struct scan_expr *residual;
    struct scan_delete **found;
    size_t found_capacity;
};

static status find_residual(struct page *page)
{
    const struct scan_spec *spec = page->manifest->spec;
    struct plan_scan *scan = page->scan;
    if (scan->filter.expr->kind == SCAN_TRUE || spec->part_count == 0) {
        page->residual = scan->filter.expr;
        return OK;
    }
    buf_clear(&page->tuple);
    scan_tuple_key(spec, page->slots, &page->tuple);
    if (page->tuple.failed != STATUS_OK)
        return plan__exhausted(scan);
    if (page->residual != NULL && str_eq(buf_view(&page->tuple), buf_view(&page->last_tuple)))
        return OK;
    page->residual =
        scan_filter_residual(&scan->filter, page->manifest->spec, page->slots, &scan->work);
    struct buf kept = page->last_tuple;
    page->last_tuple = page->tuple;
    page->tuple = kept;
    return page->residual == NULL ? plan__exhausted(scan) : OK;
}

/* --- delete files --- */

static status mark(struct plan_scan *scan, struct scan_delete *file)
{
    if (file->page_index != 0)
        return OK;
    if (!ARENA_GROW(&scan->work, scan->marked, scan->marked_count, scan->marked_capacity))
        return plan__exhausted(scan);
    scan->marked[scan->marked_count++] = file;
    file->page_index = (uint32_t)scan->marked_count;
    return OK;
}

static status find_deletes(struct page *page, const struct manifest_entry *entry, size_t *out_count)
{
    struct plan_scan *scan = page->scan;
    size_t count = 0;
    for (;;) {
        count = scan_deletes_find(scan->index, entry, entry->sequence_number, page->manifest->spec,
                                  page->slots, page->found, page->found_capacity);
        if (count <= page->found_capacity)
            break;
        if (count > DELETES_PER_FILE_MAX)
            return FAIL(scan->input->diag, UNSUPPORTED, "A data file has more than %d delete files",
                        DELETES_PER_FILE_MAX);
        page->found = ARENA_ARRAY(&scan->work, struct scan_delete *, count);
        page->found_capacity = page->found == NULL ? 0 : count;
        if (page->found == NULL)
            return plan__exhausted(scan);
    }
    *out_count = count;
    return OK;
}

static status write_deletes(struct page *page, const struct manifest_entry *entry, bool *out_any)
{
    size_t count = 0;
    *out_any = false;
    if (scan_deletes_is_empty(page->scan->index))
        return OK;
    TRY(find_deletes(page, entry, &count));
    *out_any = count > 0;
    for (size_t i = 0; i < count; i++) {
        TRY(mark(page->scan, page->found[i]));
        buf_str(page->out, i == 0 ? STR(",\"delete-file-references\":[") : STR(","));
        buf_u64(page->out, page->found[i]->page_index - 1);
    }
    if (count > 0)
        buf_byte(page->out, ']');
    return OK;
}

/* --- tasks --- */

static status write_task(struct page *page, const struct manifest_entry *entry)
{
    struct plan_scan *scan = page->scan;
    bool has_deletes;
    if (page->files > 0)
        buf_byte(page->out, ',');
    buf_str(page->out, STR("{\"data-file\":"));
    scan_file_write(entry, page->manifest->spec, page->slots, page->out);
    if (entry->has_first_row_id) {
        buf_str(page->out, STR(",\"first-row-id\":"));
        buf_i64(page->out, entry->first_row_id);
    }
    plan_stats_write(entry, &scan->stats, page->out);
    buf_byte(page->out, '}');
    TRY(write_deletes(page, entry, &has_deletes));
    /* Optional in the protocol, but Java's client (1.11) cannot read the rows without it. */
    buf_str(page->out, STR(",\"residual-filter\":"));
    scan_expr_write(page->residual, page->out);
    buf_byte(page->out, '}');
    page->files++;
    if (!has_deletes && page->residual->kind == SCAN_TRUE)
        page->rows += entry->record_count;
    return OK;
}

/* Fills in the values that an entry inherits from its manifest. */
static void inherit(struct page *page, struct manifest_entry *entry)
{
    const struct plan_manifest *manifest = page->manifest;
    if (!entry->has_sequence)
        entry->sequence_number = manifest->sequence_number;
    if (!entry->has_snapshot_id)
        entry->snapshot_id = manifest->snapshot_id;
    if (manifest->has_first_row_id && !entry->has_first_row_id &&
        entry->status_of != MANIFEST_DELETED) {
        entry->has_first_row_id = true;
        entry->first_row_id = manifest->first_row_id + page->next_row_id;
        page->next_row_id += entry->record_count;
    }
}

static status take_entry(struct page *page, struct manifest_entry *entry)
{
    struct plan_scan *scan = page->scan;
    bool added = entry->status_of == MANIFEST_ADDED;
    inherit(page, entry);
    if (entry->status_of == MANIFEST_DELETED || entry->content != MANIFEST_FILE_DATA)
        return OK;
    if (scan->incremental && (!added || entry->snapshot_id != page->manifest->snapshot_id))
        return OK;
    TRY(scan_tuple_read(page->manifest->spec, &entry->partition, scan->input->diag, page->slots));
    TRY(find_residual(page));
    if (!scan_filter_file(&scan->filter, page->residual, entry))
        return OK;
    return write_task(page, entry);
}

static bool is_full(const struct page *page)
{
    const struct plan_limits *limits = &page->scan->input->limits;
    int64_t enough = page->scan->rows_enough;
    return (enough > 0 && page->rows >= enough) || page->files >= limits->page_files ||
           page->entries >= limits->page_entries;
}

/* *out_full: the page is full before the manifest's end; *out_at is the next entry. */
static status read_manifest(struct page *page, struct manifest *open, struct avro_position *out_at,
                            bool *out_full)
{
    for (;;) {
        struct manifest_entry entry;
        bool found = false;
        *out_at = manifest_tell(open);
        *out_full = is_full(page) && !manifest_at_end(open);
        if (*out_full)
            return OK;
        TRY(manifest_next(open, page->scan->input->diag, &entry, &found));
        if (!found)
            return OK;
        page->entries++;
        TRY(take_entry(page, &entry));
    }
}

/* Goes to the start of the window, if it is in this manifest. */
static status begin_manifest(struct page *page, const struct plan_position *from,
                             struct manifest *open)
{
    struct plan_manifest *manifest = page->manifest;
    struct diag *diag = page->scan->input->diag;
    int32_t spec_id = 0;
    if (manifest->spec == NULL) {
        TRY(manifest_own_spec(open, diag, &spec_id));
        TRY(plan__spec_need(page->scan, spec_id, &manifest->spec));
    }
    page->next_row_id = 0;
    if (from->manifest != manifest->ordinal || from->entry.block_offset == 0)
        return OK;
    page->next_row_id = from->next_row_id;
    return manifest_seek(open, from->entry, diag);
}

static status open_manifest(struct page *page, const struct plan_position *from,
                            struct manifest **out)
{
    struct plan_scan *scan = page->scan;
    struct manifest *open = NULL;
    struct str bytes;
    TRY(plan__file_read(scan, page->manifest->path, &bytes));
    TRY(manifest_open_scan(&scan->file, bytes, scan->input->diag, &open));
    status result = begin_manifest(page, from, open);
    if (is_ok(result))
        *out = open;
    else
        manifest_close(open);
    return result;
}

static status write_tasks(struct page *page, struct plan_position *out_next, bool *out_more)
{
    const struct plan_window *window = &page->scan->window;
    *out_more = false;
    for (struct plan_manifest *at = page->scan->data.first; at != NULL; at = at->next) {
        struct plan_position next = {.manifest = at->ordinal};
        struct manifest *open = NULL;
        bool full = is_full(page);
        if (at->ordinal < window->from.manifest || at->ordinal >= window->to_manifest)
            continue;
        page->manifest = at;
        page->residual = NULL;
        if (!full) {
            TRY(open_manifest(page, &window->from, &open));
            status result = read_manifest(page, open, &next.entry, &full);
            manifest_close(open);
            TRY(result);
            next.next_row_id = page->next_row_id;
        }
        if (full) {
            *out_next = next;
            *out_more = true;
            return OK;
        }
    }
    return OK;
}

status plan__page_write(struct plan_scan *scan, struct buf *out, struct plan_position *out_next,
                        bool *out_more)
{
    struct page page = {.scan = scan, .out = out, .found_capacity = FIRST_DELETES};
    buf_init(&page.tuple, &scan->work, TUPLE_BYTES_MAX);
    buf_init(&page.last_tuple, &scan->work, TUPLE_BYTES_MAX);
    page.slots = ARENA_ARRAY(&scan->work, struct scan_slot, SCAN_PARTS_MAX);
    page.found = ARENA_ARRAY(&scan->work, struct scan_delete *, FIRST_DELETES);
    if (page.slots == NULL || page.found == NULL)
        return plan__exhausted(scan);
    buf_str(out, STR("\"file-scan-tasks\":["));
    TRY(write_tasks(&page, out_next, out_more));
    buf_byte(out, ']');
    for (size_t i = 0; i < scan->marked_count; i++) {
        buf_str(out, i == 0 ? STR(",\"delete-files\":[") : STR(","));
        buf_str(out, scan->marked[i]->json);
    }
    if (scan->marked_count > 0)
        buf_byte(out, ']');
    return OK;
}
