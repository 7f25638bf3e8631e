/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows.c - converts rows of etcd's key space to bytes and back; keyspace_internal.h has their form.
 */
#include "state/etcd/keyspace_internal.h"

void rows__head_number(struct row_head *head, uint64_t value)
{
    ASSERT(head->size + 10 <= sizeof(head->data));
    for (; value >= 0x80; value >>= 7)
        head->data[head->size++] = (unsigned char)(value | 0x80);
    head->data[head->size++] = (unsigned char)value;
}

static const struct {
    int grpc;
    int32_t code;
    const char *text;
} errors[] = {
    [KEYSPACE_ERROR_NONE] = {0, STATUS_OK, ""},
#define KEYSPACE_ERROR(name, grpc, code, text)                                                     \
    [KEYSPACE_ERROR_##name] = {grpc, STATUS_##code, text},
#include "state/etcd/errors.def"
#undef KEYSPACE_ERROR
};

int keyspace_error_grpc(enum keyspace_error error)
{
    ASSERT(error < KEYSPACE_ERROR_COUNT);
    return errors[error].grpc;
}

const char *keyspace_error_text(enum keyspace_error error)
{
    ASSERT(error < KEYSPACE_ERROR_COUNT);
    return errors[error].text;
}

status keyspace__refuse(struct keyspace_context *context, enum keyspace_error error)
{
    context->error = error;
    return diag_fail(context->diag, errors[error].code, __FILE__, __LINE__, "%s",
                     errors[error].text);
}

status keyspace__no_memory(struct keyspace_context *context)
{
    return FAIL(context->diag, NOMEM,
                "could not answer the request: it needs more memory than a request may take");
}

status rows__corrupt(struct keyspace_context *context, const char *what)
{
    return FAIL(context->diag, CORRUPT, "a row of the key space (%s) cannot be read", what);
}

/* --- counters --- */

status keyspace_revisions(struct kv_reader *view, struct diag *diag, struct keyspace_revisions *out)
{
    struct keyspace_context context = {.view = view, .diag = diag};
    struct keyspace_space space;
    TRY(space__open(&context, &space));
    *out = (struct keyspace_revisions){.newest = space.revision,
                                       .compacted = space.compacted,
                                       .cleaned = space.cleaned,
                                       .kept = space.cleaned + (space.keeps_cleaned ? 0 : 1)};
    return OK;
}

status space__open(struct keyspace_context *context, struct keyspace_space *out)
{
    struct key key = key_etcd_counters();
    struct str row;
    bool found = false;
    *out = (struct keyspace_space){.context = context, .revision = 1, .compacted = -1};
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (!found)
        return OK;
    struct cursor at = cursor_of(row);
    out->revision = (int64_t)cursor_varint(&at);
    out->compacted = (int64_t)cursor_varint(&at) - 1;
    out->cleaned = (int64_t)cursor_varint(&at);
    out->keeps_cleaned = cursor_left(&at) > 0 && cursor_varint(&at) == 1;
    out->alarms = cursor_left(&at) > 0 ? (uint32_t)cursor_varint(&at) : 0;
    return at.failed ? rows__corrupt(context, "counters") : OK;
}

status space__save(const struct keyspace_space *space)
{
    struct key key = key_etcd_counters();
    struct row_head head = {.size = 0};
    rows__head_number(&head, (uint64_t)space__now(space));
    rows__head_number(&head, (uint64_t)(space->compacted + 1));
    rows__head_number(&head, (uint64_t)space->cleaned);
    if (space->keeps_cleaned || space->alarms != 0)
        rows__head_number(&head, space->keeps_cleaned);
    if (space->alarms != 0)
        rows__head_number(&head, space->alarms);
    return kv_put(space->context->batch, key_str(&key), rows__head_str(&head),
                  space->context->diag);
}

/* --- live and past versions --- */

static bool live_read(struct cursor *at, struct keyspace_kv *out)
{
    out->create_revision = (int64_t)cursor_varint(at);
    out->mod_revision = (int64_t)cursor_varint(at);
    out->sub = (uint32_t)cursor_varint(at);
    out->version = (int64_t)cursor_varint(at);
    out->lease = (int64_t)cursor_varint(at);
    return !at->failed;
}

status rows__live_decode(struct keyspace_context *context, struct str row, struct keyspace_kv *out)
{
    struct cursor at = cursor_of(row);
    return live_read(&at, out) ? OK : rows__corrupt(context, "a key");
}

status rows__live_get(struct keyspace_context *context, struct str name, struct keyspace_kv *out,
                      struct str *out_row, bool *out_found)
{
    struct key key = key_etcd_live(name);
    TRY(kv_get(context->view, key_str(&key), context->diag, out_row, out_found));
    if (!*out_found)
        return OK;
    *out = (struct keyspace_kv){.key = name};
    TRY(rows__live_decode(context, *out_row, out));
    struct str owner = name;
    if (key_etcd_fits(name))
        return OK;
    TRY(rows__name_get(context, out, &owner));
    *out_found = str_eq(owner, name);
    return OK;
}

/* C6. A key that has a version owns its slot already. */
static status check_slot(struct keyspace_context *context, const struct key *key,
                         const struct keyspace_kv *kv)
{
    struct str row;
    bool is_taken = false;
    if (kv->version == 1 && !key_etcd_fits(kv->key))
        TRY(kv_get(context->view, key_str(key), context->diag, &row, &is_taken));
    return is_taken ? keyspace__refuse(context, KEYSPACE_ERROR_KEY_COLLIDES) : OK;
}

status rows__live_put(struct keyspace_context *context, const struct keyspace_kv *kv)
{
    struct key key = key_etcd_live(kv->key);
    struct row_head head = {.size = 0};
    TRY(check_slot(context, &key, kv));
    rows__head_number(&head, (uint64_t)kv->create_revision);
    rows__head_number(&head, (uint64_t)kv->mod_revision);
    rows__head_number(&head, kv->sub);
    rows__head_number(&head, (uint64_t)kv->version);
    rows__head_number(&head, (uint64_t)kv->lease);
    return kv_put(context->batch, key_str(&key), rows__head_str(&head), context->diag);
}

/* Puts head and tail as one row without a second copy. */
static status put_joined(struct keyspace_context *context, const struct key *key,
                         const struct row_head *head, struct str middle, struct str tail)
{
    size_t size = head->size + middle.size + tail.size;
    char *row = arena_alloc(context->arena, size);
    if (row == NULL)
        return keyspace__no_memory(context);
    memcpy(row, head->data, head->size);
    if (middle.size > 0)
        memcpy(row + head->size, middle.data, middle.size);
    if (tail.size > 0)
        memcpy(row + head->size + middle.size, tail.data, tail.size);
    return kv_put_borrowed(context->batch, key_str(key), (struct str){row, size}, context->diag);
}

status rows__past_put(struct keyspace_context *context, const struct keyspace_kv *kv,
                      struct str live_row, int64_t replaced)
{
    struct key key = key_etcd_past(kv->key, (uint64_t)kv->mod_revision);
    struct row_head head = {.size = 0};
    rows__head_number(&head, (uint64_t)replaced);
    return put_joined(context, &key, &head, live_row, STR(""));
}

status rows__past_decode(struct keyspace_context *context, struct str row, struct keyspace_kv *out,
                         int64_t *out_replaced)
{
    struct cursor at = cursor_of(row);
    *out_replaced = (int64_t)cursor_varint(&at);
    return live_read(&at, out) ? OK : rows__corrupt(context, "an older version");
}

/* --- changes --- */

status rows__change_put(struct keyspace_context *context, const struct keyspace_change *change)
{
    const struct keyspace_kv *kv = &change->kv;
    struct key key = key_etcd_change((uint64_t)kv->mod_revision, kv->sub);
    struct row_head head = {.size = 0};
    rows__head_number(&head, change->kind);
    rows__head_number(&head, (uint64_t)change->before_revision);
    rows__head_number(&head, change->before_sub);
    if (change->kind == KEYSPACE_CHANGE_PUT) {
        rows__head_number(&head, (uint64_t)kv->create_revision);
        rows__head_number(&head, (uint64_t)kv->version);
        rows__head_number(&head, (uint64_t)kv->lease);
    }
    rows__head_number(&head, kv->key.size);
    return put_joined(context, &key, &head, kv->key, kv->value);
}

/* Key and value are borrowed from the row. `key` is the row's key. */
static status change_decode(struct keyspace_context *context, struct str key, struct str row,
                            struct keyspace_change *out)
{
    struct cursor at = cursor_of(row);
    *out = (struct keyspace_change){.kind = cursor_u8(&at)};
    out->kv.mod_revision = (int64_t)key_read_u64(key, KEY_ETCD_HEAD);
    out->kv.sub = key_read_u32(key, KEY_ETCD_HEAD + 8);
    out->before_revision = (int64_t)cursor_varint(&at);
    out->before_sub = (uint32_t)cursor_varint(&at);
    if (out->kind == KEYSPACE_CHANGE_PUT) {
        out->kv.create_revision = (int64_t)cursor_varint(&at);
        out->kv.version = (int64_t)cursor_varint(&at);
        out->kv.lease = (int64_t)cursor_varint(&at);
    } else if (out->kind != KEYSPACE_CHANGE_DELETE) {
        return rows__corrupt(context, "a change");
    }
    out->kv.key = cursor_bytes(&at, cursor_varint(&at));
    out->kv.value = cursor_bytes(&at, cursor_left(&at));
    return at.failed ? rows__corrupt(context, "a change") : OK;
}

status rows__changes_open(struct keyspace_context *context, int64_t first, int64_t last,
                          struct kv_cursor **out)
{
    struct key from = key_etcd_change((uint64_t)first, 0);
    struct key to = key_etcd_change((uint64_t)last + 1, 0);
    return kv_scan(context->view, context->arena, key_str(&from), key_str(&to), context->diag, out);
}

status rows__changes_next(struct keyspace_context *context, struct kv_cursor *cursor,
                          struct keyspace_change *out, bool *out_found)
{
    struct str key;
    struct str row;
    TRY(kv_next(cursor, context->diag, &key, &row, out_found));
    return *out_found ? change_decode(context, key, row, out) : OK;
}

status rows__before_get(struct keyspace_context *context, const struct keyspace_change *change,
                        struct keyspace_kv *out, bool *out_found)
{
    struct key key = key_etcd_change((uint64_t)change->before_revision, change->before_sub);
    struct keyspace_change before;
    struct str row;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, out_found));
    if (!*out_found)
        return OK;
    TRY(change_decode(context, key_str(&key), row, &before));
    *out = before.kv;
    return OK;
}

/* The put that made a version. */
static status put_of(struct keyspace_context *context, const struct keyspace_kv *kv,
                     struct keyspace_change *out)
{
    struct key key = key_etcd_change((uint64_t)kv->mod_revision, kv->sub);
    struct str row;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (!found)
        return rows__corrupt(context, "a value is missing");
    TRY(change_decode(context, key_str(&key), row, out));
    return out->kind == KEYSPACE_CHANGE_PUT ? OK : rows__corrupt(context, "a value is a deletion");
}

status rows__name_get(struct keyspace_context *context, const struct keyspace_kv *kv,
                      struct str *out)
{
    struct keyspace_change change = {.before_sub = 0};
    TRY(put_of(context, kv, &change));
    *out = change.kv.key;
    return OK;
}

status rows__value_get(struct keyspace_context *context, struct keyspace_kv *kv)
{
    struct keyspace_change change = {.before_sub = 0};
    TRY(put_of(context, kv, &change));
    if (!str_eq(change.kv.key, kv->key))
        return rows__corrupt(context, "a value is another key's");
    kv->value = change.kv.value;
    if (context->batch == NULL)
        return OK;
    kv->value = arena_copy(context->arena, change.kv.value);
    return kv->value.data == NULL ? keyspace__no_memory(context) : OK;
}
