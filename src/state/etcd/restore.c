/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restore.c - exports and imports the etcd key space with its history and leases.
 *
 * The row E c i has the state of an import: its id, last step, whether that was the end, and the
 * revision and sub of its last record.
 *
 * I1  Only the last step writes the counters. Until then the revision is 1, so watchers wait, and
 *     requests need to look for an import at that revision only.
 * I2  Records up to the compacted revision are cleaned as they come (C4).
 */
#include "state/etcd/restore.h"

#include "state/etcd/keyspace_internal.h"

enum { DISCARD_ROWS = 4000 };
static const int64_t revision_max = INT64_MAX / 2;

/* --- out --- */

status keyspace_dump_record(struct keyspace_context *context, struct keyspace_dump *dump,
                            struct keyspace_record *out, bool *out_found)
{
    struct keyspace_change change;
    if (dump->cursor == NULL)
        TRY(rows__changes_open(context, 0, INT64_MAX, &dump->cursor));
    TRY(rows__changes_next(context, dump->cursor, &change, out_found));
    if (*out_found)
        *out = (struct keyspace_record){change.kind == KEYSPACE_CHANGE_DELETE, change.kv};
    return OK;
}

status keyspace_dump_lease(struct keyspace_context *context, struct keyspace_dump *dump,
                           struct keyspace_lease *out, bool *out_found)
{
    struct key first = key_etcd_lease(0);
    struct str key;
    struct str row;
    if (dump->cursor == NULL)
        TRY(kv_scan_prefix(context->view, context->arena,
                           str_slice(key_str(&first), 0, KEY_ETCD_HEAD), context->diag,
                           &dump->cursor));
    TRY(kv_next(dump->cursor, context->diag, &key, &row, out_found));
    if (!*out_found)
        return OK;
    struct cursor at = cursor_of(row);
    *out = (struct keyspace_lease){.id = (int64_t)key_read_u64(key, KEY_ETCD_HEAD),
                                   .ttl = (int64_t)cursor_varint(&at)};
    return at.failed ? rows__corrupt(context, "a lease") : OK;
}

/* --- the state of an import --- */

struct progress {
    uint64_t id;
    uint64_t step;
    bool is_running;
    int64_t revision;
    uint32_t sub;
};

static struct key progress_key(void)
{
    struct key key = key_etcd_counters();
    key_byte(&key, 'i');
    return key;
}

static status progress_get(struct keyspace_context *context, struct progress *out)
{
    struct key key = progress_key();
    struct str row;
    bool found = false;
    *out = (struct progress){.id = 0};
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (!found)
        return OK;
    struct cursor at = cursor_of(row);
    out->id = cursor_varint(&at);
    out->step = cursor_varint(&at);
    out->is_running = cursor_varint(&at) == 0;
    out->revision = (int64_t)cursor_varint(&at);
    out->sub = (uint32_t)cursor_varint(&at);
    return at.failed ? rows__corrupt(context, "an import") : OK;
}

static status progress_put(struct keyspace_context *context, const struct progress *progress)
{
    struct key key = progress_key();
    struct row_head head = {.size = 0};
    rows__head_number(&head, progress->id);
    rows__head_number(&head, progress->step);
    rows__head_number(&head, progress->is_running ? 0 : 1);
    rows__head_number(&head, (uint64_t)progress->revision);
    rows__head_number(&head, progress->sub);
    return kv_put(context->batch, key_str(&key), rows__head_str(&head), context->diag);
}

status keyspace_check_complete(struct keyspace_context *context)
{
    struct progress progress;
    TRY(progress_get(context, &progress));
    return progress.is_running ? keyspace__refuse(context, KEYSPACE_ERROR_IMPORT_UNFINISHED) : OK;
}

/* --- step 0 --- */

static status check_empty(struct keyspace_context *context)
{
    struct keyspace_space space;
    struct keyspace_dump dump = {NULL};
    struct keyspace_lease lease;
    bool has_lease = false;
    TRY(space__open(context, &space));
    status result = keyspace_dump_lease(context, &dump, &lease, &has_lease);
    kv_close(dump.cursor);
    TRY(result);
    bool is_used = space.revision > 1 || space.compacted >= 0 || has_lease;
    return is_used ? keyspace__refuse(context, KEYSPACE_ERROR_IMPORT_NOT_EMPTY) : OK;
}

static status discard_kind(struct keyspace_context *context, char kind, uint32_t *rows_left)
{
    struct key counters = key_etcd_counters();
    const char prefix[KEY_ETCD_HEAD] = {key_str(&counters).data[0], kind};
    struct kv_cursor *cursor = NULL;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, (struct str){prefix, sizeof(prefix)},
                       context->diag, &cursor));
    for (; is_ok(result) && *rows_left > 0; --*rows_left) {
        struct str key;
        struct str row;
        bool found = false;
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (!is_ok(result) || !found)
            break;
        result = kv_delete(context->batch, key, context->diag);
    }
    kv_close(cursor);
    return result;
}

/* While rows are left, the import has the id 0, which no step may have. */
static status begin(struct keyspace_context *context, const struct keyspace_import *step,
                    const struct progress *before, bool *out_again)
{
    uint32_t rows_left = DISCARD_ROWS;
    if (!before->is_running)
        TRY(check_empty(context));
    for (const char *kind = "khKHrlad"; before->is_running && *kind != 0; kind++)
        TRY(discard_kind(context, *kind, &rows_left));
    *out_again = rows_left == 0;
    const struct progress now = {.id = *out_again ? 0 : step->id, .is_running = true};
    return progress_put(context, &now);
}

/* --- later steps --- */

static status refuse_record(struct keyspace_context *context, const struct keyspace_record *record,
                            const char *why)
{
    return FAIL(context->diag, INVALID, "cannot import the change of revision %lld: %s",
                (long long)record->kv.mod_revision, why);
}

status keyspace_import_check(struct keyspace_context *context, const struct keyspace_record *record)
{
    const struct keyspace_kv *kv = &record->kv;
    const struct keyspace_request put = {KEYSPACE_PUT, .put = {.key = kv->key}};
    if (kv->mod_revision < 2 || kv->mod_revision > revision_max ||
        (!record->is_deletion &&
         (kv->create_revision < 1 || kv->create_revision > kv->mod_revision || kv->version < 1 ||
          kv->version > kv->mod_revision)))
        return refuse_record(context, record, "its revisions or its version are impossible");
    if (kv->key.size + kv->value.size > KEYSPACE_REQUEST_MAX_BYTES)
        return refuse_record(context, record, "it is larger than 1.5 MiB");
    struct keyspace_context quiet = {.arena = context->arena};
    return is_ok(keyspace_check(&quiet, &put))
               ? OK
               : refuse_record(context, record, keyspace_error_text(quiet.error));
}

/* A replaced version is kept only if compaction would have kept it too (I2). */
static status retire(struct keyspace_context *context, const struct keyspace_kv *before,
                     struct str row, int64_t revision, int64_t compacted)
{
    struct key value = key_etcd_change((uint64_t)before->mod_revision, before->sub);
    if (revision > compacted || before->mod_revision == compacted)
        return rows__past_put(context, before, row, revision);
    return kv_delete(context->batch, key_str(&value), context->diag);
}

static status add_record(struct keyspace_context *context, const struct keyspace_record *record,
                         int64_t compacted)
{
    const struct keyspace_kv *kv = &record->kv;
    struct keyspace_change change = {record->is_deletion ? KEYSPACE_CHANGE_DELETE
                                                         : KEYSPACE_CHANGE_PUT,
                                     {kv->key, .mod_revision = kv->mod_revision, .sub = kv->sub}};
    struct keyspace_kv before = {.lease = 0};
    struct str row;
    bool existed = false;
    TRY(rows__live_get(context, kv->key, &before, &row, &existed));
    if (existed && !record->is_deletion && before.mod_revision == kv->mod_revision)
        return refuse_record(context, record, "it puts a key twice");
    if (existed) {
        change.before_revision = before.mod_revision;
        change.before_sub = before.sub;
        TRY(retire(context, &before, row, kv->mod_revision, compacted));
    }
    if (!record->is_deletion) {
        change.kv = *kv;
        TRY(rows__live_put(context, kv));
    } else if (existed) {
        struct key live = key_etcd_live(kv->key);
        TRY(kv_delete(context->batch, key_str(&live), context->diag));
    }
    TRY(lease__attach(context, kv->key, existed ? before.lease : 0, change.kv.lease));
    bool is_cleaned = record->is_deletion && kv->mod_revision < compacted;
    return is_cleaned ? OK : rows__change_put(context, &change);
}

static status add_records(struct keyspace_context *context, const struct keyspace_import *step,
                          struct progress *progress)
{
    for (size_t i = 0; i < step->records.count; i++) {
        const struct keyspace_record *record = &step->records.items[i];
        const struct keyspace_kv *kv = &record->kv;
        TRY(keyspace_import_check(context, record));
        if (kv->mod_revision > step->revision || kv->mod_revision < progress->revision ||
            (kv->mod_revision == progress->revision && kv->sub <= progress->sub))
            return refuse_record(context, record, "it is out of order");
        TRY(add_record(context, record, step->compacted));
        progress->revision = kv->mod_revision;
        progress->sub = kv->sub;
    }
    return OK;
}

/* Each lease gets its whole time again, as after a start of etcd. */
static status add_leases(struct keyspace_space *space, const struct keyspace_leases *leases)
{
    for (size_t i = 0; i < leases->count; i++) {
        const struct keyspace_request grant = {KEYSPACE_LEASE_GRANT, .lease = leases->items[i]};
        struct keyspace_response response = {0};
        if (grant.lease.id == 0)
            return FAIL(space->context->diag, INVALID, "cannot import a lease without an id");
        TRY(lease__run(space, &grant, &response));
    }
    return OK;
}

static status go_on(struct keyspace_context *context, const struct keyspace_import *step,
                    struct progress *progress)
{
    struct keyspace_space space;
    TRY(space__open(context, &space));
    space.revision = step->revision;
    space.compacted = step->compacted > 0 ? step->compacted : -1;
    space.cleaned = step->compacted;
    space.keeps_cleaned = step->compacted > 0;
    if (progress->id != step->id || !progress->is_running || step->step != progress->step + 1 ||
        step->revision < progress->revision)
        return keyspace__refuse(context, KEYSPACE_ERROR_IMPORT_REPLACED);
    TRY(add_records(context, step, progress));
    TRY(add_leases(&space, &step->leases));
    progress->step = step->step;
    progress->is_running = !step->is_last;
    TRY(progress_put(context, progress));
    return step->is_last ? space__save(&space) : OK;
}

status keyspace_import(struct keyspace_context *context, const struct keyspace_import *step,
                       bool *out_again)
{
    struct progress progress;
    size_t mark = kv_batch_mark(context->batch);
    size_t items = step->records.count + step->leases.count;
    context->view = kv_batch_reader(context->batch);
    context->error = KEYSPACE_ERROR_NONE;
    *out_again = false;
    if (step->id == 0 || step->revision < 1 || step->revision > revision_max ||
        step->compacted < 0 || step->compacted > step->revision ||
        items > (step->step == 0 ? 0 : KEYSPACE_IMPORT_ITEMS_MAX))
        return FAIL(context->diag, INVALID, "a step of the import has impossible numbers");
    TRY(progress_get(context, &progress));
    if (progress.id == step->id && step->step <= progress.step)
        return OK;
    status result = step->step == 0 ? begin(context, step, &progress, out_again)
                                    : go_on(context, step, &progress);
    if (!is_ok(result))
        kv_batch_rewind(context->batch, mark);
    return result;
}
