/* SPDX-License-Identifier: Apache-2.0 */
/*
 * list.c - lists of namespaces, tables and views, whole or by pages.
 *
 * A list is one range scan over name rows. Its text is built in one buffer. The part that all items
 * share is made once, and names are taken from the keys. So 100,000 items need no allocation each.
 *
 * P1  Without a page token the answer has all items, and its next-page-token is null, whatever
 *     pageSize is: clients that do not ask for further pages would miss the rest.
 * P2  A token is the key of the last item. An item that exists during the whole listing is returned
 *     exactly once, however many others are added and removed. Pages are in the order of keys.
 * P3  A token is bound to its listing and namespace and has a checksum; any other text is refused.
 *
 * Token: base64url of {version u8 = 1, kind u8, warehouse u32le, parent u64le, name, crc32c u32le}.
 */
#include "base/base64.h"
#include "base/crc32c.h"
#include "state/catalog/operations.h"

enum {
    TOKEN_VERSION = 1,
    TOKEN_HEAD_SIZE = 1 + 1 + 4 + 8,
    TOKEN_CHECK_SIZE = 4,
    TOKEN_NAME_MAX = KEY_SIZE_MAX - KEY_OBJECT_SIZE - 1, /* a client can make up tokens */
    TOKEN_SIZE_MAX = TOKEN_HEAD_SIZE + TOKEN_NAME_MAX + TOKEN_CHECK_SIZE,
    TOKEN_TEXT_MAX = (TOKEN_SIZE_MAX + 2) / 3 * 4
};

struct listing {
    enum key_kind kind;
    uint32_t warehouse;
    uint64_t parent;
    struct catalog_filter *filter;
};

static void token_head(struct buf *out, const struct listing *listing)
{
    buf_byte(out, TOKEN_VERSION);
    buf_byte(out, (char)listing->kind);
    buf_u32le(out, listing->warehouse);
    buf_u64le(out, listing->parent);
}

static status token_make(struct catalog_context *context, const struct listing *listing,
                         struct str name, struct str *out)
{
    struct buf bytes;
    buf_init(&bytes, context->arena, TOKEN_SIZE_MAX);
    token_head(&bytes, listing);
    buf_str(&bytes, name);
    buf_u32le(&bytes, crc32c(0, buf_view(&bytes)));
    TRY(buf_finish(&bytes, "a page token", context->diag));
    *out = base64url_encode(context->arena, bytes.data, bytes.size);
    return out->data == NULL ? NO_MEMORY(context->diag) : OK;
}

static bool token_is_of(struct str bytes, struct str head)
{
    if (bytes.size <= TOKEN_HEAD_SIZE + TOKEN_CHECK_SIZE)
        return false;
    size_t end = bytes.size - TOKEN_CHECK_SIZE;
    struct cursor check = cursor_of(str_from_pos(bytes, end));
    return str_starts(bytes, head) && cursor_u32le(&check) == crc32c(0, str_slice(bytes, 0, end));
}

static status token_read(struct catalog_context *context, const struct listing *listing,
                         struct str token, struct str *out_name)
{
    struct str bytes = STR("");
    struct buf head;
    buf_init(&head, context->arena, TOKEN_HEAD_SIZE);
    token_head(&head, listing);
    status decoded =
        token.size > TOKEN_TEXT_MAX ? OK : base64_decode(context->arena, token, NULL, &bytes);
    /* Only the spelling that token_make gives is a token. */
    struct str again = base64url_encode(context->arena, bytes.data, bytes.size);
    if (decoded.code == STATUS_NOMEM || again.data == NULL || head.failed == STATUS_NOMEM)
        return NO_MEMORY(context->diag);
    if (!str_eq(again, token) || bytes.size > TOKEN_SIZE_MAX ||
        !token_is_of(bytes, buf_view(&head)))
        return FAIL(context->diag, INVALID,
                    "The page token is not one of this listing; start again with an empty one");
    *out_name = str_slice(bytes, TOKEN_HEAD_SIZE, bytes.size - TOKEN_CHECK_SIZE);
    return OK;
}

status list__page(struct catalog_context *context, const struct catalog_request *request,
                  enum key_kind listing, uint32_t warehouse, uint64_t parent, struct list_page *out)
{
    struct list_page page = {.after = {"", 0}, .size_max = UINT64_MAX};
    struct listing of = {listing, warehouse, parent, NULL};
    if (request->has_page_size && request->page_size == 0)
        return FAIL(context->diag, INVALID, "pageSize must be at least 1");
    if (request->has_page_token) {
        page.size_max = u64_max(context->options->page_size_max, 1);
        if (request->has_page_size)
            page.size_max = u64_min(page.size_max, request->page_size);
    }
    ASSERT(page.size_max > 0); /* else a client would ask for the same page for ever */
    if (request->has_page_token && request->page_token.size > 0)
        TRY(token_read(context, &of, request->page_token, &page.after));
    *out = page;
    return OK;
}

/* The text before and after each name. */
struct frame {
    const char *member;
    struct str before;
    struct str after;
};

static status frame_make(struct catalog_context *context, const struct catalog_ident *ident,
                         bool is_namespace, struct frame *out)
{
    struct buf buf = rows__buf(context);
    buf_str(&buf, is_namespace ? STR("[") : STR("{\"namespace\":["));
    for (size_t i = 0; i < ident->level_count; i++) {
        if (i > 0)
            buf_byte(&buf, ',');
        json_write_string(&buf, ident->levels[i]);
    }
    if (!is_namespace)
        buf_str(&buf, STR("],\"name\":"));
    else if (ident->level_count > 0)
        buf_byte(&buf, ',');
    TRY(buf_finish(&buf, "a list", context->diag));
    *out = (struct frame){.member = is_namespace ? "namespaces" : "identifiers",
                          .before = buf_view(&buf),
                          .after = is_namespace ? STR("]") : STR("}")};
    return OK;
}

/* The whole name. It is in the key, or for a long name in the value. */
static status full_name(struct catalog_context *context, struct str in_key, struct str value,
                        struct str *out)
{
    const struct json *row = NULL;
    if (in_key.size <= KEY_NAME_MAX) {
        *out = in_key;
        return OK;
    }
    TRY(rows__parse(context, value, &row));
    return rows__str(context, row, "name", out);
}

struct progress {
    uint64_t count;
    struct key last;
    bool more;
    struct catalog_filter *filter;
};

/* A name row begins with {"id":N, so the row need not be parsed. */
static status is_shown(struct catalog_context *context, struct catalog_filter *filter,
                       struct str row, bool *out)
{
    const struct str start = STR("{\"id\":");
    struct str rest = str_from_pos(row, start.size);
    struct str digits = {"", 0};
    uint64_t id = 0;
    *out = true;
    if (filter == NULL)
        return OK;
    if (!str_starts(row, start) || !str_split(&rest, ',', &digits) || !str_to_u64(digits, &id))
        return FAIL(context->diag, CORRUPT, "the row of a name has no id");
    return filter->shows(filter, id, out);
}

static status items_write(struct catalog_context *context, struct kv_cursor *cursor,
                          const struct frame *frame, uint64_t size_max, struct buf *buf,
                          struct progress *progress)
{
    for (;;) {
        struct str key = {"", 0};
        struct str value = {"", 0};
        struct str name = {"", 0};
        bool found = false;
        TRY(kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            return OK;
        TRY(is_shown(context, progress->filter, value, &found));
        if (!found)
            continue;
        if (progress->count == size_max) {
            progress->more = true;
            return OK;
        }
        struct str in_key = str_from_pos(key, KEY_OBJECT_SIZE);
        TRY(full_name(context, in_key, value, &name));
        if (progress->count++ > 0)
            buf_byte(buf, ',');
        buf_str(buf, frame->before);
        json_write_string(buf, name);
        buf_str(buf, frame->after);
        if (progress->count == size_max) {
            progress->last.size = 0;
            key_bytes(&progress->last, in_key);
        }
        if (buf->failed != STATUS_OK)
            return buf_finish(buf, "a list", context->diag);
    }
}

/* Opens a scan from the first name after the last page to the end of the parent's names. */
static status scan_open(struct catalog_context *context, const struct listing *listing,
                        struct str after, struct kv_cursor **out)
{
    struct key from = key_in(listing->warehouse, listing->kind);
    key_u64(&from, listing->parent);
    struct str end = {"", 0};
    TRY(kv_prefix_end(context->arena, key_str(&from), context->diag, &end));
    if (after.size > 0) {
        key_bytes(&from, after);
        key_byte(&from, 0); /* the smallest key after it */
    }
    return kv_scan(context->view, context->arena, key_str(&from), end, context->diag, out);
}

static status list_write(struct catalog_context *context, const struct listing *listing,
                         const struct list_page *page, const struct frame *frame, struct buf *buf)
{
    struct progress progress = {.filter = listing->filter};
    struct kv_cursor *cursor = NULL;
    buf_printf(buf, "{\"%s\":[", frame->member);
    TRY(scan_open(context, listing, page->after, &cursor));
    status result = items_write(context, cursor, frame, page->size_max, buf, &progress);
    kv_close(cursor);
    TRY(result);
    buf_str(buf, STR("],\"next-page-token\":"));
    if (progress.more) {
        struct str token = {"", 0};
        TRY(token_make(context, listing, key_str(&progress.last), &token));
        json_write_string(buf, token);
    } else {
        buf_str(buf, STR("null"));
    }
    buf_byte(buf, '}');
    return OK;
}

static status list_children(struct catalog_context *context, const struct catalog_request *request,
                            const struct catalog_warehouse *warehouse,
                            const struct catalog_ident *parent, enum key_kind kind,
                            struct catalog_response *out)
{
    struct listing listing = {.kind = kind, .warehouse = warehouse->id, .filter = request->filter};
    struct list_page page = {.size_max = 0};
    struct frame frame = {.member = NULL};
    TRY(catalog__namespace_find(context, warehouse->id, parent, &listing.parent));
    TRY(list__page(context, request, kind, warehouse->id, listing.parent, &page));
    TRY(frame_make(context, parent, kind == KEY_NAMESPACE, &frame));
    if (kind == KEY_HIVE_NAME) /* A server that ignores x-hive must not seem to list Hive tables. */
        frame.member = "hive-tables";
    struct buf buf = rows__buf(context);
    TRY(list_write(context, &listing, &page, &frame, &buf));
    return operation__json(context, &buf, out);
}

OPERATION(operation__namespace_list)
{
    return list_children(context, request, warehouse, &request->parent, KEY_NAMESPACE, out);
}

OPERATION(operation__table_list)
{
    return list_children(context, request, warehouse, &request->ident,
                         request->with_hive ? KEY_HIVE_NAME : KEY_TABLE_NAME, out);
}

OPERATION(operation__view_list)
{
    return list_children(context, request, warehouse, &request->ident, KEY_VIEW_NAME, out);
}
