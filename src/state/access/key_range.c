/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_range.c - the keys that a grant is on: those with a prefix, one key, or a range.
 *
 * The key of a row ends with the prefix; or with FE and the key; or with FF, the size of the first
 * key, the first key and the end. A prefix is UTF-8, which has neither byte.
 *
 * K1  A set of keys has one name, in rows and in JSON: the first of the three forms that fits. So a
 *     revocation finds the grant, and `tarn access diff` can compare texts.
 */
#include "base/percent.h"
#include "state/access/rows.h"

#include <stdlib.h>

enum form { FORM_PREFIX, FORM_KEY, FORM_RANGE };
enum { MARK_KEY = 0xfe, MARK_RANGE = 0xff, RANGE_SIZE_MAX = 232 };
_Static_assert(2 + SUBJECT_SIZE_MAX + 3 + RANGE_SIZE_MAX <= KEY_SIZE_MAX, "a row's key fits");

static const char *const types[] = {"keys", "key", "range"};

static enum form form_of(const struct access_object *keys)
{
    struct str first = keys->ident.name;
    struct str end = keys->end;
    size_t last = first.size - 1;
    if (first.size == 0)
        return end.size == 0 ? FORM_PREFIX : FORM_RANGE;
    if (end.size == first.size && memcmp(first.data, end.data, last) == 0 &&
        (unsigned char)end.data[last] == (unsigned char)first.data[last] + 1 && str_is_utf8(first))
        return FORM_PREFIX;
    bool is_one = end.size == first.size + 1 && str_starts(end, first) && end.data[first.size] == 0;
    return is_one ? FORM_KEY : FORM_RANGE;
}

static struct access_object range_of(struct str first, struct str end)
{
    return (struct access_object){
        .kind = ACCESS_KEYS, .ident.name = first, .end = end, .exists = true};
}

static status of_prefix(struct access_context *access, struct str prefix, struct access_object *out)
{
    struct str end = {"", 0};
    TRY(kv_prefix_end(access->catalog.arena, prefix, access->catalog.diag, &end));
    *out = range_of(prefix, end);
    return OK;
}

/* No key is empty, so the range that begins with a zero byte and has no end is that of all keys. */
status access_keys_of(struct access_context *access, struct str key, struct str range_end,
                      struct access_object *out)
{
    if (str_eq(range_end, STR("\0"))) {
        *out = range_of(str_eq(key, range_end) ? STR("") : key, STR(""));
        return OK;
    }
    if (range_end.size == 0) {
        range_end = arena_copy(access->catalog.arena, key);
        range_end.size++; /* the key and a zero byte */
    }
    if (range_end.data == NULL)
        return NO_MEMORY(access->catalog.diag);
    *out = range_of(key, range_end);
    return OK;
}

void access_keys_as_etcd(const struct access_object *keys, struct str *out_key,
                         struct str *out_range_end)
{
    *out_key = keys->ident.name.size == 0 ? STR("\0") : keys->ident.name;
    *out_range_end = form_of(keys) == FORM_KEY ? STR("")
                     : keys->end.size == 0     ? STR("\0")
                                               : keys->end;
}

/* --- rows --- */

status access__keys_check_size(const struct access_object *keys, struct diag *diag)
{
    size_t size = keys->ident.name.size;
    if (size > PREFIX_SIZE_MAX)
        return FAIL(diag, INVALID, "a key or a prefix of keys has at most %d bytes",
                    PREFIX_SIZE_MAX);
    if (form_of(keys) == FORM_RANGE && size + keys->end.size > RANGE_SIZE_MAX)
        return FAIL(diag, INVALID, "both ends of a range have at most %d bytes together",
                    RANGE_SIZE_MAX);
    return OK;
}

void access__keys_name(struct key *key, const struct access_object *keys)
{
    enum form form = form_of(keys);
    if (form != FORM_PREFIX)
        key_byte(key, form == FORM_KEY ? MARK_KEY : MARK_RANGE);
    if (form == FORM_RANGE)
        key_byte(key, (uint8_t)keys->ident.name.size);
    key_bytes(key, keys->ident.name);
    if (form == FORM_RANGE)
        key_bytes(key, keys->end);
}

status access__keys_of_name(struct access_context *access, struct str name,
                            struct access_object *out)
{
    struct cursor in = cursor_of(name);
    uint8_t mark = cursor_u8(&in);
    if (mark == MARK_KEY)
        return access_keys_of(access, str_from_pos(name, 1), STR(""), out);
    if (mark != MARK_RANGE)
        return of_prefix(access, name, out);
    struct str first = cursor_bytes(&in, cursor_u8(&in));
    if (in.failed)
        return FAIL(access->catalog.diag, CORRUPT, "the range of a grant cannot be read");
    *out = range_of(first, str_from_pos(name, 2 + first.size));
    return OK;
}

/* --- comparing --- */

bool access__keys_contain(const struct access_object *outer, const struct access_object *inner)
{
    return str_cmp(inner->ident.name, outer->ident.name) >= 0 &&
           (outer->end.size == 0 || (inner->end.size > 0 && str_cmp(inner->end, outer->end) <= 0));
}

bool access__keys_meet(const struct access_object *a, const struct access_object *b)
{
    return (b->end.size == 0 || str_cmp(a->ident.name, b->end) < 0) &&
           (a->end.size == 0 || str_cmp(b->ident.name, a->end) < 0);
}

static int by_keys(const void *left, const void *right)
{
    const struct key_piece *a = left;
    const struct key_piece *b = right;
    int order = str_cmp(a->first, b->first);
    return order != 0 ? order : str_cmp(a->end, b->end);
}

void access__pieces_sort(struct key_piece *pieces, size_t count)
{
    if (count > 1)
        qsort(pieces, count, sizeof(*pieces), by_keys);
}

static bool covers(const struct key_piece *pieces, size_t count, const struct access_object *keys,
                   uint32_t privilege)
{
    struct str reached = keys->ident.name;
    for (size_t i = 0; i < count && str_cmp(pieces[i].first, reached) <= 0; i++) {
        struct str end = pieces[i].end;
        if ((pieces[i].privileges & privilege) == 0)
            continue;
        if (end.size == 0 || (keys->end.size > 0 && str_cmp(end, keys->end) >= 0))
            return true;
        reached = str_cmp(end, reached) > 0 ? end : reached;
    }
    return false;
}

uint32_t access__pieces_cover(const struct key_piece *pieces, size_t count,
                              const struct access_object *keys)
{
    uint32_t covered = 0;
    for (uint32_t one = 1; count > 0 && one <= PRIVILEGES_ALL; one <<= 1)
        covered |= covers(pieces, count, keys, one) ? one : 0;
    return covered;
}

/* --- JSON and text --- */

/* The keys of a request may be longer than those of a grant. `is_first`: ".." follows. */
static void escape(struct buf *out, struct str key, bool is_first)
{
    for (size_t i = 0; i < key.size && i < RANGE_SIZE_MAX; i++) {
        unsigned char c = (unsigned char)key.data[i];
        bool splits = is_first && c == '.' && (i + 1 == key.size || key.data[i + 1] == '.');
        if (c <= ' ' || c >= 0x7f || c == '%' || splits)
            percent_escape(out, (char)c);
        else
            buf_byte(out, (char)c);
    }
}

static status unescape(struct access_context *access, struct str text, struct str *out)
{
    *out = percent_decode(access->catalog.arena, text);
    return out->data == NULL ? NO_MEMORY(access->catalog.diag) : OK;
}

static struct str name_of(struct arena *arena, const struct access_object *keys)
{
    enum form form = form_of(keys);
    struct buf name;
    if (form == FORM_PREFIX)
        return str_cut(keys->ident.name, PREFIX_SIZE_MAX);
    buf_init(&name, arena, SIZE_MAX);
    escape(&name, keys->ident.name, form == FORM_RANGE);
    if (form == FORM_RANGE) {
        buf_str(&name, STR(".."));
        escape(&name, keys->end, false);
    }
    return buf_view(&name);
}

bool access__keys_is_type(struct str type)
{
    return str_is(type, types[FORM_PREFIX]) || str_is(type, types[FORM_KEY]) ||
           str_is(type, types[FORM_RANGE]);
}

static status read_range(struct access_context *access, struct str name, struct access_object *out)
{
    const char *dots = memmem(name.data, name.size, "..", 2);
    size_t at = dots == NULL ? 0 : (size_t)(dots - name.data);
    struct str first = {"", 0};
    struct str end = {"", 0};
    if (dots != NULL) {
        TRY(unescape(access, str_slice(name, 0, at), &first));
        TRY(unescape(access, str_from_pos(name, at + 2), &end));
    }
    if (first.size == 0 || (end.size > 0 && str_cmp(first, end) >= 0))
        return FAIL(access->catalog.diag, INVALID,
                    "a range is FIRST..END, where END is greater than FIRST, or empty for no end");
    return access_keys_of(access, first, end.size == 0 ? STR("\0") : end, out);
}

status access__keys_read(struct access_context *access, struct str type, const struct json *json,
                         struct access_object *out)
{
    struct diag *diag = access->catalog.diag;
    bool is_prefix = str_is(type, types[FORM_PREFIX]);
    struct str name = {"", 0};
    struct str key = {"", 0};
    TRY(json_need_str(json, is_prefix ? "prefix" : "name", "an object", diag, &name));
    if (is_prefix) {
        TRY(of_prefix(access, name, out));
    } else if (str_is(type, types[FORM_RANGE])) {
        TRY(read_range(access, name, out));
    } else {
        TRY(unescape(access, name, &key));
        if (key.size == 0)
            return FAIL(diag, INVALID, "a key cannot be empty");
        TRY(access_keys_of(access, key, STR(""), out));
    }
    TRY(access__keys_check_size(out, diag));
    struct str usual = name_of(access->catalog.arena, out);
    if (str_is(type, types[form_of(out)]) && str_eq(name, usual))
        return OK;
    /* Only one spelling is accepted, so that a revocation finds its grant (K1). */
    return FAIL(diag, INVALID, "write these keys as: %s %.*s", types[form_of(out)], STR_ARG(usual));
}

void access__keys_write(struct json_writer *w, const struct access_object *keys)
{
    enum form form = form_of(keys);
    jw_object(w);
    jw_put_cstr(w, "type", types[form]);
    jw_key(w, form == FORM_PREFIX ? "prefix" : "name");
    jw_str(w, name_of(w->buf->arena, keys));
    jw_end(w);
}

void access__keys_text(struct buf *buf, const struct access_object *keys)
{
    struct str name = str_cut(name_of(buf->arena, keys), PREFIX_SIZE_MAX);
    buf_printf(buf, "the %s \"%.*s\"", types[form_of(keys)], STR_ARG(name));
}
