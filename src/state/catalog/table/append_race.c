/* SPDX-License-Identifier: Apache-2.0 */
/*
 * append_race.c - which commits may follow the winner of a race, and how they are changed for this.
 *
 * A1  Only a pure append qualifies: add-snapshot with the operation "append" and set-snapshot-ref
 *     of a branch to it, nothing else. Every other operation depends on what it replaces.
 * A2  The requirement on that branch is replaced by one on the state from which the new body was
 *     made. All other requirements stay and are checked as usual.
 * A3  What the writer has seen of the table must still be true where its files depend on it: the
 *     schema, the specs, the format version, the retention of the branch.
 * A4  The snapshot keeps its id. Totals of the summary are those of the new parent plus what this
 *     snapshot adds.
 * A5  An append of Kafka Connect does not qualify. After a conflict that sink checks whether
 *     another coordinator has committed some of its files.
 * A6  The table must allow it, unless only rewrites have won the race. They change no row, so no
 *     writer needs to learn of them.
 */
#include "state/catalog/table/append_race.h"

#include "base/property.h"
#include "state/catalog/operations.h"
#include "state/catalog/table/lineage.h"
#include "state/catalog/table/scan_rows.h"
#include "state/catalog/table/table.h"

#include <inttypes.h>
#include <stdio.h>

enum { BODY_BYTES_MAX = 16 << 20, REWRITES_MAX = 100 };

static bool member_is(const struct json *object, const char *key, const char *wanted)
{
    struct str value;
    return json_as_str(json_get(object, key), &value) && str_eq_nocase(value, str_from(wanted));
}

/* --- what the client sent --- */

/* The one table change of a request; NULL: there are more. */
static const struct json *find_change(const struct catalog_request *request)
{
    const struct json *changes = json_get(request->body, "table-changes");
    if (request->op == CATALOG_TABLE_COMMIT)
        return request->body;
    if (request->op != CATALOG_TRANSACTION_COMMIT || json_size(changes) != 1)
        return NULL;
    return json_at(changes, 0);
}

static bool is_about(const struct json *requirement, struct str branch)
{
    struct str ref;
    return member_is(requirement, "type", "assert-ref-snapshot-id") &&
           json_as_str(json_get(requirement, "ref"), &ref) && str_eq(ref, branch);
}

/* A commit that requires "there must be no such branch" wants to create it. Only main exists from
 * the beginning. */
static bool creates_something(const struct json *change, struct str branch)
{
    struct json_iter iter = json_iter(json_get(change, "requirements"));
    const struct json *requirement;
    while (json_next(&iter, NULL, &requirement)) {
        int64_t id = json_i64_or(requirement, "snapshot-id", TABLE_NO_SNAPSHOT);
        if (member_is(requirement, "type", "assert-create") ||
            (is_about(requirement, branch) && id == TABLE_NO_SNAPSHOT && !str_is(branch, "main")))
            return true;
    }
    return false;
}

/* A5. */
static bool is_of_connect(const struct json *snapshot)
{
    struct json_iter iter = json_iter(json_get(snapshot, "summary"));
    const struct json *value;
    struct str key;
    while (json_next(&iter, &key, &value))
        if (str_starts(key, STR(TABLE_CONNECT_OFFSETS)))
            return true;
    return false;
}

/* A1. */
static bool read_change(const struct catalog_request *request, struct catalog_append *out)
{
    const struct json *change = find_change(request);
    const struct json *updates = json_get(change, "updates");
    const struct json *set_ref = json_at(updates, 1);
    const struct json *snapshot = json_get(json_at(updates, 0), "snapshot");
    int64_t ref_id = 0;
    if (json_size(updates) != 2 || !member_is(json_at(updates, 0), "action", "add-snapshot") ||
        !member_is(set_ref, "action", "set-snapshot-ref") || !member_is(set_ref, "type", "branch"))
        return false;
    if (!member_is(json_get(snapshot, "summary"), "operation", "append") ||
        !json_as_i64(json_get(snapshot, "snapshot-id"), &out->snapshot_id) ||
        !json_as_i64(json_get(set_ref, "snapshot-id"), &ref_id) || ref_id != out->snapshot_id ||
        !json_as_str(json_get(snapshot, "manifest-list"), &out->manifest_list) ||
        !json_as_str(json_get(set_ref, "ref-name"), &out->branch) ||
        !json_is_null(json_get(snapshot, "key-id")) || is_of_connect(snapshot))
        return false;
    out->change = change;
    out->snapshot = snapshot;
    return !creates_something(change, out->branch);
}

static status find_table(struct catalog_context *context, const struct catalog_request *request,
                         const struct catalog_warehouse *warehouse, struct catalog_append *out)
{
    struct catalog_ident ident = request->ident;
    struct catalog__place place;
    if (request->op == CATALOG_TRANSACTION_COMMIT)
        TRY(catalog__ident_parse(context, json_get(out->change, "identifier"), "a table change",
                                 &ident));
    out->warehouse = warehouse->id;
    return names__object_find(context, warehouse, &ident, CATALOG_OBJECT_TABLE, &place,
                              &out->object_id);
}

/* --- the table as it is --- */

static struct key part(const struct catalog_append *append, enum key_part part)
{
    return key_part(append->warehouse, KEY_TABLE, append->object_id, part);
}

static status get_json(struct catalog_context *context, const struct key *key,
                       const struct json **out)
{
    struct str row;
    bool found = false;
    TRY(kv_get(context->view, key_str(key), context->diag, &row, &found));
    *out = NULL;
    return found ? table__fragment(context, row, out) : OK;
}

/* A6. */
static status is_behind_rewrites(struct catalog_context *context,
                                 const struct catalog_append *append, bool *out)
{
    int64_t base = json_i64_or(append->snapshot, "parent-snapshot-id", TABLE_NO_SNAPSHOT);
    struct key key = part(append, PART_REF);
    struct catalog_scan_table table;
    const struct json *row = NULL;
    *out = false;
    key_name(&key, append->branch);
    TRY(get_json(context, &key, &row));
    TRY(catalog_scan_open(context->view, context->arena, append->warehouse, append->object_id,
                          context->diag, &table));
    int64_t id = json_i64_or(row, "snapshot-id", TABLE_NO_SNAPSHOT);
    for (size_t i = 0; i < REWRITES_MAX && id != base && id != TABLE_NO_SNAPSHOT; i++) {
        TRY(catalog_scan_snapshot(&table, id, context->diag, &row));
        if (!member_is(json_get(row, "summary"), "operation", "replace"))
            return OK;
        id = json_i64_or(row, "parent-snapshot-id", TABLE_NO_SNAPSHOT);
        *out = id == base && id != TABLE_NO_SNAPSHOT;
    }
    return OK;
}

static status is_allowed(struct catalog_context *context, const struct catalog_append *append,
                         bool *out)
{
    struct key key = part(append, PART_PROPERTIES);
    const struct json *properties = NULL;
    TRY(get_json(context, &key, &properties));
    *out = false;
    if (property_is_encrypted(properties)) /* the new manifest list would be plain */
        return OK;
    *out = property_flag(properties, CATALOG_APPEND_PROPERTY, false);
    return *out ? OK : is_behind_rewrites(context, append, out);
}

void append__find_race(struct catalog_context *context, const struct catalog_request *request,
                       const struct catalog_warehouse *warehouse, struct catalog_response *out)
{
    struct catalog_append append = {0};
    struct diag ignored = {0};
    struct catalog_context own = *context;
    bool allowed = false;
    own.diag = &ignored;
    if (request->is_last_try || !read_change(request, &append) ||
        !is_ok(find_table(&own, request, warehouse, &append)) ||
        !is_ok(is_allowed(&own, &append, &allowed)))
        return;
    out->follows = allowed ? (uint64_t)append.warehouse << 48 | append.object_id : 0;
    out->lost_table = allowed ? 0 : append.object_id;
    out->lost_warehouse = append.warehouse;
}

/* The retention of the branch must be the one that the writer expects: the writer sends it, too. */
static status read_branch(struct catalog_context *context, struct catalog_append *append)
{
    struct key key = part(append, PART_REF);
    const struct json *row = NULL;
    struct table_ref now;
    struct table_ref sent;
    key_name(&key, append->branch);
    TRY(get_json(context, &key, &row));
    if (row == NULL && str_is(append->branch, "main"))
        return OK;
    if (row == NULL)
        return FAIL(context->diag, COMMIT_FAILED, "the branch is gone");
    TRY(table__ref_parse(row, append->branch, context->diag, &now));
    TRY(table__ref_parse(json_at(json_get(append->change, "updates"), 1), append->branch,
                         context->diag, &sent));
    sent.snapshot_id = now.snapshot_id;
    if (!table__ref_equal(&now, &sent))
        return FAIL(context->diag, COMMIT_FAILED, "the branch has another type or retention");
    append->has_parent = true;
    append->parent_id = now.snapshot_id;
    return OK;
}

static status read_parent(struct catalog_context *context, struct catalog_append *append)
{
    struct catalog_scan_table table;
    TRY(catalog_scan_open(context->view, context->arena, append->warehouse, append->object_id,
                          context->diag, &table));
    TRY(catalog_scan_snapshot(&table, append->parent_id, context->diag, &append->parent));
    if (!json_as_str(json_get(append->parent, "manifest-list"), &append->parent_list) ||
        !json_is_null(json_get(append->parent, "key-id")))
        return FAIL(context->diag, COMMIT_FAILED,
                    "the manifest list of the present snapshot is encrypted, or there is none");
    bool has_facts = false;
    return catalog_facts_get(context, append->warehouse, append->object_id, append->parent_id,
                             &append->parent_facts, &has_facts);
}

/* A request that was sent twice must have no second effect: it was refused because of its first
 * run. */
static status must_be_new(struct catalog_context *context, const struct catalog_append *append)
{
    struct key key = part(append, PART_SNAPSHOT_ID);
    struct str row;
    bool found = false;
    key_i64(&key, append->snapshot_id);
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    return found ? FAIL(context->diag, COMMIT_FAILED, "the snapshot is there already") : OK;
}

/* A3. */
static status read_header(struct catalog_context *context, struct catalog_append *append)
{
    struct table_header header;
    int32_t schema_id = -1;
    TRY(table__header_get(context->view, context->arena, append->warehouse, append->object_id,
                          context->diag, &header));
    if (header.last_sequence_number == INT64_MAX)
        return FAIL(context->diag, COMMIT_FAILED, "the table has no sequence number left");
    append->format_version = header.format_version;
    append->sequence_number = header.last_sequence_number + 1;
    append->first_row_id = header.next_row_id;
    if (header.format_version < 2 || header.format_version > 3)
        return FAIL(context->diag, COMMIT_FAILED, "the table has format version %d",
                    header.format_version);
    if (header.format_version == 3 && json_is_null(json_get(append->snapshot, "first-row-id")))
        return FAIL(context->diag, COMMIT_FAILED, "the writer took the table for an older format");
    if (!json_as_i32(json_get(append->snapshot, "schema-id"), &schema_id) ||
        schema_id != header.current_schema_id)
        return FAIL(context->diag, COMMIT_FAILED, "the schema has changed");
    return OK;
}

status catalog_append_open(struct kv_reader *view, struct arena *arena,
                           const struct catalog_options *options,
                           const struct catalog_request *request, struct diag *diag,
                           struct catalog_append *out)
{
    struct catalog_context context = {
        .view = view, .arena = arena, .options = options, .diag = diag};
    struct catalog_append append = {.view = view};
    struct catalog_warehouse warehouse;
    bool allowed = false;
    TRY(catalog_warehouse_get(view, arena, request->warehouse, options, diag, &warehouse));
    if (!read_change(request, &append))
        return FAIL(diag, COMMIT_FAILED, "the commit is no pure append");
    TRY(find_table(&context, request, &warehouse, &append));
    TRY(is_allowed(&context, &append, &allowed));
    if (!allowed)
        return FAIL(diag, COMMIT_FAILED, "the table does not have " CATALOG_APPEND_PROPERTY);
    TRY(must_be_new(&context, &append));
    TRY(read_header(&context, &append));
    TRY(read_branch(&context, &append));
    if (append.has_parent)
        TRY(read_parent(&context, &append));
    ASSERT(append.has_parent == (append.parent != NULL));
    *out = append;
    return OK;
}

status catalog_append_has_spec(const struct catalog_append *append, int32_t spec_id,
                               struct diag *diag, bool *out)
{
    struct key key = part(append, PART_SPEC);
    struct str row;
    key_i32(&key, spec_id);
    return kv_get(append->view, key_str(&key), diag, &row, out);
}

/* --- the new body --- */

static const struct {
    const char *total;
    const char *added; /* NULL: an append adds none */
} totals[] = {
    {"total-records", "added-records"},       {"total-data-files", "added-data-files"},
    {"total-files-size", "added-files-size"}, {"total-delete-files", NULL},
    {"total-position-deletes", NULL},         {"total-equality-deletes", NULL},
};

/* Reads a number, which summaries have as a string. Some clients send a number. */
static bool number_of(const struct json *summary, const char *key, int64_t *out)
{
    const struct json *value = key == NULL ? NULL : json_get(summary, key);
    struct str text;
    bool is_number =
        json_as_i64(value, out) || (json_as_str(value, &text) && str_to_i64(text, out));
    return is_number && *out >= 0 && *out < INT64_MAX / 2;
}

/* A total that the parent does not have is left out, as Java's writers do. */
static void write_total(const struct catalog_append *append, struct json_writer *writer, size_t at)
{
    const struct json *summary = json_get(append->snapshot, "summary");
    int64_t before = 0;
    int64_t added = 0;
    char text[24];
    if (append->has_parent &&
        !number_of(json_get(append->parent, "summary"), totals[at].total, &before))
        return;
    if (!number_of(summary, totals[at].added, &added))
        added = 0;
    (void)snprintf(text, sizeof(text), "%" PRId64, before + added);
    jw_put_cstr(writer, totals[at].total, text);
}

static void write_summary(const struct catalog_append *append, struct json_writer *writer)
{
    struct json_iter iter = json_iter(json_get(append->snapshot, "summary"));
    struct str key;
    const struct json *value;
    jw_object(writer);
    while (json_next(&iter, &key, &value)) {
        size_t at = 0;
        while (at < COUNTOF(totals) && !str_is(key, totals[at].total))
            at++;
        if (at < COUNTOF(totals)) {
            write_total(append, writer, at);
            continue;
        }
        jw_key_str(writer, key);
        jw_value(writer, value);
    }
    jw_put_str(writer, CATALOG_APPEND_SENT, append->manifest_list);
    jw_end(writer);
}

static void write_snapshot(const struct catalog_append *append, struct str manifest_list,
                           int64_t added_rows, struct json_writer *writer)
{
    static const char *const replaced[] = {"parent-snapshot-id",
                                           "sequence-number",
                                           "timestamp-ms",
                                           "manifest-list",
                                           "summary",
                                           "first-row-id",
                                           "added-rows",
                                           NULL};
    int64_t time_ms = json_i64_or(append->snapshot, "timestamp-ms", 0);
    int64_t parent_ms = json_i64_or(append->parent, "timestamp-ms", 0);
    jw_object(writer);
    (void)jw_members(writer, append->snapshot, replaced);
    if (append->has_parent)
        jw_put_i64(writer, "parent-snapshot-id", append->parent_id);
    jw_put_i64(writer, "sequence-number", append->sequence_number);
    jw_put_i64(writer, "timestamp-ms", i64_max(time_ms, parent_ms));
    jw_put_str(writer, "manifest-list", manifest_list);
    jw_key(writer, "summary");
    write_summary(append, writer);
    if (append->format_version >= 3) {
        jw_put_i64(writer, "first-row-id", append->first_row_id);
        jw_put_i64(writer, "added-rows", added_rows);
    }
    jw_end(writer);
}

/* A2. */
static void write_requirements(const struct catalog_append *append, struct json_writer *writer)
{
    struct json_iter iter = json_iter(json_get(append->change, "requirements"));
    const struct json *requirement;
    jw_array(writer);
    while (json_next(&iter, NULL, &requirement))
        if (!is_about(requirement, append->branch))
            jw_value(writer, requirement);
    jw_object(writer);
    jw_put_cstr(writer, "type", "assert-ref-snapshot-id");
    jw_put_str(writer, "ref", append->branch);
    jw_key(writer, "snapshot-id");
    if (append->has_parent)
        jw_i64(writer, append->parent_id);
    else
        jw_null(writer);
    jw_end(writer);
    jw_end(writer);
}

static void write_change(const struct catalog_append *append, struct str manifest_list,
                         int64_t added_rows, struct json_writer *writer)
{
    const struct json *identifier = json_get(append->change, "identifier");
    jw_object(writer);
    if (identifier != NULL)
        jw_put_value(writer, "identifier", identifier);
    jw_key(writer, "requirements");
    write_requirements(append, writer);
    jw_put_array(writer, "updates");
    jw_object(writer);
    jw_put_cstr(writer, "action", "add-snapshot");
    jw_key(writer, "snapshot");
    write_snapshot(append, manifest_list, added_rows, writer);
    jw_end(writer);
    jw_value(writer, json_at(json_get(append->change, "updates"), 1));
    jw_end(writer);
    jw_end(writer);
}

status catalog_append_body(const struct catalog_append *append,
                           const struct catalog_request *request, struct str manifest_list,
                           int64_t added_rows, struct arena *arena, struct diag *diag,
                           const struct json **out)
{
    struct json_limits limits = json_limits_request();
    struct json_writer writer;
    struct buf text;
    ASSERT(append->change != NULL && added_rows >= 0);
    buf_init(&text, arena, BODY_BYTES_MAX);
    json_writer_init(&writer, &text);
    if (request->op == CATALOG_TRANSACTION_COMMIT) {
        jw_object(&writer);
        jw_put_array(&writer, "table-changes");
    }
    write_change(append, manifest_list, added_rows, &writer);
    if (request->op == CATALOG_TRANSACTION_COMMIT) {
        jw_end(&writer);
        jw_end(&writer);
    }
    TRY(buf_finish(&text, "a commit", diag));
    return json_parse(arena, buf_view(&text), &limits, diag, out);
}
