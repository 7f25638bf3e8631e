/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows.c - the formats of grants and subjects. They are binary, since each request reads some.
 *
 * Grants: {format u8 = 1, kind u8, namespace varint, name, statements to the end}. A statement:
 * {flags u8 (1 forbids, 2 grant option, 4 inherited), privileges varint, from varint, until varint,
 * network, property, value}. Subject: {format u8 = 1, places u8, roles to the end}. Every text is
 * {size varint, bytes}. state/kv/keys.h has the keys.
 */
#include "state/access/rows.h"

enum { FORMAT = 1, FORBIDS = 1, HAS_OPTION = 2, INHERITED = 4 };

bool access__grant_next(struct grant_row *row, struct statement *out)
{
    struct cursor *in = &row->rest;
    if (cursor_left(in) == 0 || in->failed)
        return false;
    uint8_t flags = cursor_u8(in);
    out->forbids = (flags & FORBIDS) != 0;
    out->has_option = (flags & HAS_OPTION) != 0;
    out->is_inherited = (flags & INHERITED) != 0;
    out->privileges = (uint32_t)cursor_varint(in);
    out->condition.from_ms = cursor_varint(in);
    out->condition.until_ms = cursor_varint(in);
    out->condition.network = cursor_text(in);
    out->condition.property = cursor_text(in);
    out->condition.value = cursor_text(in);
    return !in->failed;
}

/* All statements are checked here. If a reader stopped at a damaged one, it could miss a forbid. */
status access__grant_open(struct str value, struct diag *diag, struct grant_row *out)
{
    struct grant_row row = {.rest = cursor_of(value)};
    struct statement statement;
    uint8_t format = cursor_u8(&row.rest);
    uint8_t kind = cursor_u8(&row.rest);
    row.namespace_id = cursor_varint(&row.rest);
    row.name = cursor_text(&row.rest);
    struct grant_row probe = row;
    size_t count = 0;
    while (access__grant_next(&probe, &statement))
        count++;
    if (probe.rest.failed || format != FORMAT || kind >= ACCESS_KINDS || count > STATEMENTS_MAX)
        return FAIL(diag, CORRUPT, "a row of grants cannot be read");
    row.kind = (enum access_kind)kind;
    *out = row;
    return OK;
}

void access__grant_write(struct buf *out, const struct access_object *object,
                         const struct statement *statements, size_t count)
{
    bool is_leaf = object->kind == ACCESS_TABLE || object->kind == ACCESS_VIEW;
    ASSERT(count <= STATEMENTS_MAX);
    buf_byte(out, FORMAT);
    buf_byte(out, (char)object->kind);
    buf_varint(out, object->depth < 2 ? 0 : object->path[object->depth - (is_leaf ? 2 : 1)]);
    buf_text(out, is_leaf ? object->ident.name : STR(""));
    for (const struct statement *one = statements; one < statements + count; one++) {
        buf_byte(out, (char)((one->forbids ? FORBIDS : 0) | (one->has_option ? HAS_OPTION : 0) |
                             (one->is_inherited ? INHERITED : 0)));
        buf_varint(out, one->privileges);
        buf_varint(out, one->condition.from_ms);
        buf_varint(out, one->condition.until_ms);
        buf_text(out, one->condition.network);
        buf_text(out, one->condition.property);
        buf_text(out, one->condition.value);
    }
}

#define SAID(name, kind, member) FIELD(struct subject_statement, name, FIELD_##kind, member, 0)
static const struct field statement_items[] = {SAID("subject", TEXT, subject),
                                               SAID("forbids", BOOL, statement.forbids),
                                               SAID("grant-option", BOOL, statement.has_option),
                                               SAID("privileges", U32, statement.privileges),
                                               SAID("from-ms", U64, statement.condition.from_ms),
                                               SAID("until-ms", U64, statement.condition.until_ms),
                                               SAID("network", TEXT, statement.condition.network),
                                               SAID("property", TEXT, statement.condition.property),
                                               SAID("value", TEXT, statement.condition.value),
                                               SAID("inherited", BOOL, statement.is_inherited)};
const struct fields access__statement_fields = {statement_items, COUNTOF(statement_items),
                                                "a statement"};

status access__statement_read(struct access_context *access, const struct json *json,
                              struct subject_statement *out)
{
    struct catalog_context *context = &access->catalog;
    *out = (struct subject_statement){.subject = STR("")};
    TRY(fields_read(json, &access__statement_fields, false, context->arena, context->diag, out));
    if (out->subject.size > SUBJECT_SIZE_MAX || str_find(out->subject, '\0') >= 0)
        return FAIL(context->diag, INVALID, "the subject of a statement is not valid");
    return OK;
}

struct key access__grant_key(const struct access_object *object, struct str subject)
{
    ASSERT(subject.size <= SUBJECT_SIZE_MAX);
    enum key_access_kind kind = object->kind == ACCESS_KEYS     ? KEY_ACCESS_KEYS
                                : object->kind == ACCESS_TENANT ? KEY_ACCESS_ON_TENANT
                                                                : KEY_ACCESS_SERVER;
    struct key key = object->warehouse != NULL ? key_object(object->warehouse->id, KEY_GRANTS,
                                                            object->path[object->depth - 1])
                                               : key_access(kind);
    if (object->kind == ACCESS_TENANT)
        key_text(&key, object->ident.name);
    key_bytes(&key, subject);
    if (object->kind == ACCESS_KEYS) {
        key_byte(&key, 0);
        access__keys_name(&key, object);
    }
    return key;
}

struct key access__inside_key(uint32_t warehouse, struct str subject, uint64_t above)
{
    struct key key = key_in(warehouse, KEY_GRANT_INSIDE);
    key_text(&key, subject);
    key_u64(&key, above);
    return key;
}

status access__subject_decode(struct str value, struct diag *diag, struct subject_row *out)
{
    struct cursor in = cursor_of(value);
    uint8_t format = cursor_u8(&in);
    uint8_t places = cursor_u8(&in);
    while (!in.failed && cursor_left(&in) > 0)
        (void)cursor_text(&in);
    if (in.failed || format != FORMAT)
        return FAIL(diag, CORRUPT, "the row of a subject cannot be read");
    *out = (struct subject_row){places, str_from_pos(value, 2)};
    return OK;
}

status access__subject_get(struct access_context *access, struct str subject,
                           struct subject_row *out)
{
    struct key key = key_access(KEY_ACCESS_SUBJECT);
    struct str value = {"", 0};
    bool found = false;
    key_bytes(&key, subject);
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, &found));
    *out = (struct subject_row){.roles = {"", 0}};
    return found ? access__subject_decode(value, access->catalog.diag, out) : OK;
}

status access__subject_put(struct access_context *access, struct str subject,
                           const struct subject_row *row)
{
    struct key key = key_access(KEY_ACCESS_SUBJECT);
    struct buf value;
    key_bytes(&key, subject);
    if (row->places == 0 && row->roles.size == 0)
        return access__delete(access, &key);
    buf_init(&value, access->catalog.arena, SIZE_MAX);
    buf_byte(&value, FORMAT);
    buf_byte(&value, (char)row->places);
    buf_str(&value, row->roles);
    return access__put(access, &key, &value);
}

status access__each(struct access_context *access, const struct key *prefix, access__visit *visit,
                    void *user)
{
    struct catalog_context *context = &access->catalog;
    struct kv_cursor *cursor = NULL;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(prefix), context->diag, &cursor));
    for (bool found = true; is_ok(result) && found;) {
        struct str key = {"", 0};
        struct str value = {"", 0};
        result = kv_next(cursor, context->diag, &key, &value, &found);
        if (is_ok(result) && found)
            result = visit(access, user, str_from_pos(key, prefix->size), value);
    }
    kv_close(cursor);
    return result;
}

status access__put(struct access_context *access, const struct key *key, const struct buf *value)
{
    TRY(buf_finish(value, "a row of access control", access->catalog.diag));
    return kv_put(access->catalog.batch, key_str(key), buf_view(value), access->catalog.diag);
}

status access__delete(struct access_context *access, const struct key *key)
{
    return kv_delete(access->catalog.batch, key_str(key), access->catalog.diag);
}

status access__exists(struct access_context *access, const struct key *key, bool *out)
{
    struct str value = {"", 0};
    return kv_get(access->catalog.view, key_str(key), access->catalog.diag, &value, out);
}
