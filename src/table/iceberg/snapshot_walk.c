/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_walk.c - reads the lists of many snapshots, and each of their manifests once.
 *
 * Lists and manifests wait in two queues. A queue is announced and read when it is full, or at a
 * flush. Memory is the two queues, one list, one manifest, and 16 bytes for each file that was
 * seen.
 *
 * Whole lists first: A manifest counts as seen only after its list was parsed to the end. So a
 *     damaged list neither leads to a deletion, nor hides a manifest that another list has too.
 * Hooks are not faults: A hook may fail with INVALID, as a parser does. Only the parser's failure
 *     goes to the hook `fault`.
 */
#include "table/iceberg/snapshot_walk.h"

enum {
    LISTS_QUEUED_MAX = 1024,
    MANIFESTS_QUEUED_MAX = 4096,
    QUEUE_BYTES = 16 << 20, /* A queue is also full with so many bytes of names. */
    SEEN_MAX = 1 << 20,
    PARSER_BYTES = 64 << 20,
    KEPT_BYTES = 1 << 20
};

struct queued_list {
    struct snapshot_list list;
    size_t source;
};
struct queued_manifest {
    struct manifest_file list_entry;
    size_t source;
};

static size_t size_max_of(const struct snapshot_walk *walk)
{
    return walk->size_max > 0 ? u64_min(walk->size_max, LAKE_FILE_BYTES_MAX) : LAKE_FILE_BYTES_MAX;
}

static void empty_queue(struct buf *queue, struct arena *arena)
{
    arena_reset(arena);
    buf_init(queue, arena, SIZE_MAX);
}

static void prepare(struct snapshot_walk *walk)
{
    struct arena *arenas[] = {&walk->list_queue_arena, &walk->manifest_queue_arena,
                              &walk->list_arena, &walk->manifest_arena};
    if (walk->seen.allocator != NULL)
        return;
    ASSERT(walk->reader != NULL && walk->allocator != NULL);
    walk->seen = (struct hash_table){.allocator = walk->allocator};
    for (size_t i = 0; i < COUNTOF(arenas); i++)
        arena_init(arenas[i], walk->allocator, size_max_of(walk) + PARSER_BYTES);
    empty_queue(&walk->list_queue, &walk->list_queue_arena);
    empty_queue(&walk->manifest_queue, &walk->manifest_queue_arena);
}

void snapshot_walk_deinit(struct snapshot_walk *walk)
{
    if (walk->seen.allocator == NULL)
        return;
    hash_table_deinit(&walk->seen);
    arena_deinit(&walk->manifest_arena);
    arena_deinit(&walk->list_arena);
    arena_deinit(&walk->manifest_queue_arena);
    arena_deinit(&walk->list_queue_arena);
    walk->seen.allocator = NULL;
}

/* Files that wait count as seen. After a failure they would be left out of the next attempt. */
static status forget_if_failed(struct snapshot_walk *walk, status result)
{
    if (!is_ok(result))
        snapshot_walk_deinit(walk);
    return result;
}

static status note_seen(struct snapshot_walk *walk, struct str location, bool *out_is_new)
{
    if (walk->seen.count == SEEN_MAX)
        hash_table_deinit(&walk->seen);
    return hash_table_add(&walk->seen, hash128(location, 0), walk->diag, NULL, out_is_new);
}

void snapshot_walk_forget(struct snapshot_walk *walk, struct str location)
{
    hash_table_remove(&walk->seen, hash128(location, 0));
}

status snapshot_walk_pass_over(struct snapshot_walk *walk, struct str location)
{
    prepare(walk);
    return note_seen(walk, location, NULL);
}

/* --- hooks --- */

static status call(struct snapshot_walk *walk, walk_hook *hook, const struct walk_step *step)
{
    return hook == NULL || walk->is_over ? OK : hook(walk, step);
}

status snapshot_walk_fail(const struct snapshot_walk *walk, const struct walk_fault *fault)
{
    ASSERT(!is_ok(fault->result));
    if (walk->diag != NULL)
        *walk->diag = *fault->why;
    return fault->result;
}

static status report(struct snapshot_walk *walk, const struct walk_step *step,
                     struct walk_fault fault)
{
    if (is_ok(fault.result) || walk->is_over)
        return OK;
    return walk->fault == NULL ? snapshot_walk_fail(walk, &fault) : walk->fault(walk, step, &fault);
}

static status read_file(struct snapshot_walk *walk, struct walk_step *step, struct arena *arena,
                        bool *out_is_read)
{
    struct diag why = {.count = 0};
    struct str bytes;
    *out_is_read = false;
    arena_rewind(arena, KEPT_BYTES);
    TRY(call(walk, walk->before_read, step));
    if (walk->is_over)
        return OK;
    status read =
        walk->reader->read(walk->reader, step->location, size_max_of(walk), arena, &why, &bytes);
    *out_is_read = is_ok(read);
    if (is_ok(read))
        step->bytes = bytes;
    return report(walk, step, (struct walk_fault){WALK_UNREAD, read, &why});
}

/* --- manifests --- */

/* Returns the failure of the hook. That of the parser goes to `out_parsed`. */
static status visit_entries(struct snapshot_walk *walk, struct walk_step *step, bool calls_hook,
                            struct diag *why, status *out_parsed)
{
    struct arena *arena = &walk->manifest_arena;
    struct manifest *manifest = NULL;
    status result = OK, parsed = OK;
    if (!walk->with_all_fields || !is_ok(manifest_open_scan(arena, step->bytes, NULL, &manifest)))
        parsed = manifest_open(arena, step->bytes, why, &manifest);
    step->live_files = 0;
    while (is_ok(parsed) && is_ok(result) && !walk->is_over) {
        struct manifest_entry entry;
        bool found = false;
        parsed = manifest_next(manifest, why, &entry, &found);
        if (!is_ok(parsed) || !found)
            break;
        step->live_files += entry.status_of != MANIFEST_DELETED;
        if (calls_hook && (walk->with_deleted || entry.status_of != MANIFEST_DELETED))
            result = walk->file(walk, step, &entry);
    }
    manifest_close(manifest);
    *out_parsed = parsed;
    return result;
}

static status read_manifest(struct snapshot_walk *walk, const struct queued_manifest *queued)
{
    const struct manifest_file *list_entry = &queued->list_entry;
    struct walk_step step = {queued->source, list_entry->path, list_entry, STR("")};
    struct diag why = {.count = 0};
    bool is_read = false, has_hook = walk->file != NULL;
    status parsed = OK;
    TRY(read_file(walk, &step, &walk->manifest_arena, &is_read));
    if (!is_read)
        return OK;
    TRY(visit_entries(walk, &step, has_hook && !walk->parses_first, &why, &parsed));
    if (is_ok(parsed)) {
        status whole = snapshot_check_manifest(list_entry, step.bytes.size, step.live_files, &why);
        bool has_counts = list_entry->added_files >= 0 && list_entry->existing_files >= 0;
        TRY(report(walk, &step,
                   (struct walk_fault){has_counts ? WALK_CUT : WALK_SUSPECT, whole, &why}));
        step.is_cut = has_counts && !is_ok(whole);
    }
    if (is_ok(parsed) && has_hook && walk->parses_first)
        TRY(visit_entries(walk, &step, true, &why, &parsed));
    return is_ok(parsed) ? call(walk, walk->after_read, &step)
                         : report(walk, &step, (struct walk_fault){WALK_DAMAGED, parsed, &why});
}

static status read_manifests(struct snapshot_walk *walk)
{
    const struct queued_manifest *queue = BUF_ITEMS(walk->manifest_queue, struct queued_manifest);
    const size_t count = BUF_COUNT(walk->manifest_queue, struct queued_manifest);
    for (size_t i = 0; i < count && !walk->is_over; i++)
        lake_expect(walk->reader, queue[i].list_entry.path, queue[i].list_entry.length_bytes);
    for (size_t i = 0; i < count && !walk->is_over; i++)
        TRY(read_manifest(walk, &queue[i]));
    empty_queue(&walk->manifest_queue, &walk->manifest_queue_arena);
    return OK;
}

/* The summaries of partitions are left out, since their type lives only as long as the list. */
status snapshot_walk_keep(const struct manifest_file *list_entry, struct arena *arena,
                          struct diag *diag, struct manifest_file *out)
{
    *out = *list_entry;
    out->partitions = (struct avro_value){.bytes = STR("")};
    out->key_metadata = (struct str){NULL, 0};
    return TEXT_COPY(arena, out->path, list_entry->path, diag);
}

static status queue_manifest(struct snapshot_walk *walk, const struct manifest_file *list_entry,
                             size_t source)
{
    const struct walk_step step = {source, list_entry->path, list_entry, STR("")};
    struct queued_manifest queued = {.source = source};
    bool is_new = false, reads = walk->file != NULL;
    if (!walk->is_over)
        TRY(note_seen(walk, list_entry->path, &is_new));
    if (is_new && walk->manifest != NULL)
        TRY(walk->manifest(walk, &step, &reads));
    if (!is_new || !reads)
        return OK;
    TRY(snapshot_walk_keep(list_entry, &walk->manifest_queue_arena, walk->diag,
                           &queued.list_entry));
    buf_append(&walk->manifest_queue, &queued, sizeof(queued));
    TRY(buf_finish(&walk->manifest_queue, "the manifests of a table", walk->diag));
    bool is_full = walk->manifest_queue.size == MANIFESTS_QUEUED_MAX * sizeof(queued) ||
                   walk->manifest_queue_arena.used_bytes > QUEUE_BYTES;
    return is_full ? read_manifests(walk) : OK;
}

status snapshot_walk_add_manifest(struct snapshot_walk *walk,
                                  const struct manifest_file *list_entry, size_t source)
{
    prepare(walk);
    return forget_if_failed(walk, queue_manifest(walk, list_entry, source));
}

/* --- lists --- */

static bool wants_manifests(const struct snapshot_walk *walk)
{
    return walk->manifest != NULL || walk->file != NULL;
}

static status take_entry(struct snapshot_walk *walk, const struct manifest_file *list_entry,
                         size_t source, struct buf *unseen)
{
    struct manifest_file kept;
    TRY(call(walk, walk->listed,
             &(struct walk_step){source, list_entry->path, list_entry, STR("")}));
    if (!wants_manifests(walk) ||
        hash_table_find(&walk->seen, hash128(list_entry->path, 0)) != NULL)
        return OK;
    TRY(snapshot_walk_keep(list_entry, unseen->arena, walk->diag, &kept));
    buf_append(unseen, &kept, sizeof(kept));
    return OK;
}

static status queue_unseen(struct snapshot_walk *walk, const struct buf *unseen, size_t source)
{
    TRY(buf_finish(unseen, "the entries of a manifest list", walk->diag));
    for (size_t i = 0; i < BUF_COUNT(*unseen, struct manifest_file); i++)
        TRY(queue_manifest(walk, &BUF_ITEMS(*unseen, struct manifest_file)[i], source));
    return OK;
}

/* Returns the failure of a hook. That of the parser goes to `out_parsed`. */
static status visit_list(struct snapshot_walk *walk, const struct walk_step *step,
                         struct snapshot_sums *sums, struct buf *unseen, struct diag *why,
                         status *out_parsed)
{
    struct manifest_list *list = NULL;
    status result = OK, parsed = manifest_list_open(&walk->list_arena, step->bytes, why, &list);
    while (is_ok(parsed) && is_ok(result) && !walk->is_over) {
        struct manifest_file list_entry;
        bool found = false;
        parsed = manifest_list_next(list, why, &list_entry, &found);
        if (!is_ok(parsed) || !found)
            break;
        snapshot_sums_add(sums, &list_entry);
        result = take_entry(walk, &list_entry, step->source, unseen);
    }
    manifest_list_close(list);
    *out_parsed = parsed;
    return result;
}

static status read_list(struct snapshot_walk *walk, const struct queued_list *queued)
{
    struct walk_step step = {queued->source, queued->list.location, NULL, STR("")};
    struct diag why = {.count = 0};
    struct buf unseen;
    bool is_read = false, is_certain = false;
    status parsed = OK;
    TRY(read_file(walk, &step, &walk->list_arena, &is_read));
    if (!is_read)
        return OK;
    struct snapshot_sums sums = {.size_bytes = step.bytes.size};
    buf_init(&unseen, &walk->list_arena, SIZE_MAX);
    TRY(visit_list(walk, &step, &sums, &unseen, &why, &parsed));
    if (!is_ok(parsed))
        return report(walk, &step, (struct walk_fault){WALK_DAMAGED, parsed, &why});
    status whole = snapshot_check_list(&queued->list, &sums, &why, &is_certain);
    TRY(report(walk, &step,
               (struct walk_fault){is_certain ? WALK_CUT : WALK_SUSPECT, whole, &why}));
    TRY(call(walk, walk->after_read, &step));
    return queue_unseen(walk, &unseen, step.source);
}

/* A snapshot of version 1 may name its manifests directly, without a list. */
static status read_named(struct snapshot_walk *walk, const struct queued_list *queued)
{
    const struct json *item = NULL;
    struct buf unseen;
    arena_rewind(&walk->list_arena, KEPT_BYTES);
    buf_init(&unseen, &walk->list_arena, SIZE_MAX);
    for (struct json_iter iter = json_iter(queued->list.manifests);
         json_next(&iter, NULL, &item);) {
        struct manifest_file list_entry = snapshot_unlisted(STR(""));
        (void)json_as_str(item, &list_entry.path); /* The reader refuses an empty path. */
        TRY(take_entry(walk, &list_entry, queued->source, &unseen));
    }
    return queue_unseen(walk, &unseen, queued->source);
}

static status read_lists(struct snapshot_walk *walk)
{
    const struct queued_list *queue = BUF_ITEMS(walk->list_queue, struct queued_list);
    const size_t count = BUF_COUNT(walk->list_queue, struct queued_list);
    for (size_t i = 0; i < count && !walk->is_over; i++)
        if (queue[i].list.location.size > 0)
            lake_expect(walk->reader, queue[i].list.location, 0);
    for (size_t i = 0; i < count && !walk->is_over; i++)
        TRY((queue[i].list.location.size > 0 ? read_list : read_named)(walk, &queue[i]));
    empty_queue(&walk->list_queue, &walk->list_queue_arena);
    return OK;
}

static status queue_list(struct snapshot_walk *walk, const struct snapshot_list *list,
                         size_t source)
{
    struct queued_list queued = {*list, source};
    bool is_new = true;
    if (list->location.size > 0 && walk->listed == NULL)
        TRY(note_seen(walk, list->location, &is_new));
    if (!is_new)
        return OK;
    if (list->location.size > 0)
        TRY(TEXT_COPY(&walk->list_queue_arena, queued.list.location, list->location, walk->diag));
    buf_append(&walk->list_queue, &queued, sizeof(queued));
    TRY(buf_finish(&walk->list_queue, "the snapshots of a table", walk->diag));
    bool is_full = walk->list_queue.size == LISTS_QUEUED_MAX * sizeof(queued) ||
                   walk->list_queue_arena.used_bytes > QUEUE_BYTES;
    return is_full ? read_lists(walk) : OK;
}

status snapshot_walk_add(struct snapshot_walk *walk, const struct snapshot_list *list,
                         size_t source)
{
    prepare(walk);
    return forget_if_failed(walk, queue_list(walk, list, source));
}

status snapshot_walk_flush(struct snapshot_walk *walk)
{
    prepare(walk);
    status result = read_lists(walk);
    return forget_if_failed(walk, is_ok(result) ? read_manifests(walk) : result);
}
