/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expire.c - finds the snapshots that a table need not keep, and makes the commit that removes
 * them.
 *
 * The rules are those of Iceberg's expireSnapshots, with its properties (history.expire.*) and the
 * retention that each branch and tag may have. The table may change between the choice and the
 * commit. So the commit itself refuses to remove a snapshot that a branch or tag names by then.
 */
#include "base/property.h"
#include "state/catalog/administration.h"
#include "state/catalog/operations.h"
#include "state/catalog/removal/expire_unused.h"
#include "state/catalog/table/table.h"
#include "table/delta/properties.h"

#include <inttypes.h>
#include <stdlib.h>

static const uint64_t age_ms_default = UINT64_C(5) * 24 * 3600 * 1000;

struct kept_snapshot {
    int64_t id;
    int64_t parent;
    int64_t timestamp_ms;
    uint64_t ordinal;
    struct expire_needs needs;
    bool stays;
    bool is_led_to; /* some branch or tag leads to it */
};
struct choice {
    struct catalog_context *context;
    uint32_t warehouse;
    uint64_t table;
    struct key snapshots; /* prefixes of the table's rows */
    struct key refs;
    const struct json *properties;
    struct table_header header;
    struct kept_snapshot *all; /* by id */
    size_t count;
    int64_t older_than_ms;
    uint64_t keep;
    uint64_t ref_age_ms;
    int64_t logged; /* the snapshot of the log entry before */
};

typedef status (*row_fn)(struct choice *choice, struct arena *arena, struct str key,
                         const struct json *row, struct catalog_expiry *out);

/* Calls `each` for every row of the cursor, and closes that. The arena is emptied after each
 * call. */
static status each_row(struct choice *choice, struct kv_cursor *cursor, row_fn each,
                       struct catalog_expiry *out)
{
    struct catalog_context *context = choice->context;
    struct json_limits limits = json_limits_document();
    struct arena arena;
    struct str key;
    struct str value;
    bool found = true;
    status result = OK;
    arena_init(&arena, allocator_heap(), 4 * (size_t)TABLE_VALUE_MAX);
    while (found && is_ok(result)) {
        const struct json *row = NULL;
        arena_rewind(&arena, 1 << 16);
        result = kv_next(cursor, context->diag, &key, &value, &found);
        if (is_ok(result) && found)
            result = json_parse(&arena, value, &limits, context->diag, &row);
        if (is_ok(result) && found)
            result = each(choice, &arena, key, row, out);
    }
    arena_deinit(&arena);
    kv_close(cursor);
    return result;
}

/* --- finding the table --- */

static status read_number(const struct choice *choice, const char *name, uint64_t *out)
{
    struct str text;
    if (!json_as_str(json_get(choice->properties, name), &text) || str_to_u64(text, out))
        return OK;
    return FAIL(choice->context->diag, ILLEGAL_ARGUMENT,
                "The table's property %s must be a number, not \"%.*s\"", name, STR_ARG(text));
}

static status read_properties(struct choice *choice, uint32_t warehouse, uint64_t id)
{
    struct catalog_context *context = choice->context;
    struct key key = key_part(warehouse, KEY_TABLE, id, PART_PROPERTIES);
    struct str row;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (found)
        TRY(table__fragment(context, row, &choice->properties));
    /* A followed table loses only its rows (delta/delta_commit.c). */
    if (!property_flag(choice->properties, "gc.enabled", true) &&
        !table__is_followed(&choice->header))
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "Cannot expire snapshots: GC is disabled (deleting files may corrupt other "
                    "tables)");
    return OK;
}

static status open_choice(struct choice *choice, struct str warehouse,
                          const struct catalog_ident *ident,
                          const struct catalog_expiry_rules *rules)
{
    struct catalog_context *context = choice->context;
    struct catalog_warehouse found;
    struct catalog__place place;
    uint64_t now = (uint64_t)catalog_now_ms(context);
    uint64_t age = age_ms_default;
    uint64_t id = 0;
    TRY(catalog_warehouse_get(context->view, context->arena, warehouse, context->options,
                              context->diag, &found));
    TRY(names__object_find(context, &found, ident, CATALOG_OBJECT_TABLE, &place, &id));
    TRY(table__header_get(context->view, context->arena, found.id, id, context->diag,
                          &choice->header));
    TRY(read_properties(choice, found.id, id));
    choice->keep = 1;
    TRY(read_number(choice, "history.expire.min-snapshots-to-keep", &choice->keep));
    TRY(read_number(choice, "history.expire.max-snapshot-age-ms", &age));
    choice->ref_age_ms = UINT64_MAX;
    TRY(read_number(choice, "history.expire.max-ref-age-ms", &choice->ref_age_ms));
    if (rules->ref_age_ms != 0)
        choice->ref_age_ms = rules->ref_age_ms;
    choice->keep = u64_max(rules->keep != 0 ? rules->keep : choice->keep, 1);
    choice->older_than_ms =
        (int64_t)(rules->older_than_ms != 0 ? rules->older_than_ms : now - u64_min(age, now));
    choice->warehouse = found.id;
    choice->table = id;
    choice->snapshots = key_part(found.id, KEY_TABLE, id, PART_SNAPSHOT);
    choice->refs = key_part(found.id, KEY_TABLE, id, PART_REF);
    return OK;
}

/* --- snapshots --- */

static int by_id(const void *a, const void *b)
{
    const struct kept_snapshot *x = a;
    const struct kept_snapshot *y = b;
    return x->id < y->id ? -1 : x->id > y->id;
}

static int by_ordinal(const void *a, const void *b)
{
    const struct kept_snapshot *x = a;
    const struct kept_snapshot *y = b;
    return x->ordinal < y->ordinal ? -1 : x->ordinal > y->ordinal;
}

static struct kept_snapshot *find_snapshot(const struct choice *choice, int64_t id)
{
    struct kept_snapshot wanted = {.id = id};
    return choice->count == 0 ? NULL
                              : bsearch(&wanted, choice->all, choice->count, sizeof(wanted), by_id);
}

static status read_snapshot(struct choice *choice, struct arena *arena, struct str key,
                            const struct json *row, struct catalog_expiry *out)
{
    struct diag *diag = choice->context->diag;
    (void)arena;
    (void)out;
    if (choice->count == choice->header.snapshot_count)
        return FAIL(diag, CORRUPT, "a table has more snapshots than its header says");
    struct kept_snapshot *snapshot = &choice->all[choice->count++];
    *snapshot = (struct kept_snapshot){.parent = TABLE_NO_SNAPSHOT,
                                       .ordinal = key_read_u64(key, KEY_PART_SIZE)};
    TRY(json_need_i64(row, "snapshot-id", "a snapshot", diag, &snapshot->id));
    (void)json_as_i64(json_get(row, "parent-snapshot-id"), &snapshot->parent);
    TRY(expire_needs_read(row, choice->context->arena, diag, &snapshot->needs));
    return json_need_i64(row, "timestamp-ms", "a snapshot", diag, &snapshot->timestamp_ms);
}

/* Marks all ancestors: the branch leads to them. The newest `keep` stay, and all others up to the
 * first one that is too old. */
static void walk_branch(struct choice *choice, const struct table_ref *ref)
{
    uint64_t keep = ref->has_min_snapshots ? (uint64_t)ref->min_snapshots_to_keep : choice->keep;
    int64_t older_than = ref->has_max_snapshot_age
                             ? catalog_now_ms(choice->context) - ref->max_snapshot_age_ms
                             : choice->older_than_ms;
    bool staying = true;
    struct kept_snapshot *at = find_snapshot(choice, ref->snapshot_id);
    for (size_t i = 0; at != NULL && i < choice->count; i++) {
        staying = staying && (i < keep || at->timestamp_ms >= older_than);
        if (!staying && at->is_led_to)
            return; /* another branch has marked the rest */
        at->is_led_to = true;
        at->stays = at->stays || staying;
        at = find_snapshot(choice, at->parent);
    }
}

static status add_ref(struct choice *choice, const struct table_ref *ref, struct str name,
                      struct catalog_expiry *out)
{
    struct arena *arena = choice->context->arena;
    struct catalog_expired_ref *grown =
        ARENA_ARRAY(arena, struct catalog_expired_ref, out->ref_count + 1);
    struct str copy = arena_copy(arena, name);
    if (grown == NULL || copy.data == NULL)
        return FAIL(choice->context->diag, NOMEM, "could not list branches and tags: no memory");
    if (out->ref_count > 0)
        memcpy(grown, out->refs, out->ref_count * sizeof(*grown));
    grown[out->ref_count++] = (struct catalog_expired_ref){copy, ref->snapshot_id};
    out->refs = grown;
    return OK;
}

static status look_at_ref(struct choice *choice, struct arena *arena, struct str key,
                          const struct json *row, struct catalog_expiry *out)
{
    struct kept_snapshot *snapshot;
    struct table_ref ref;
    struct str name;
    (void)arena;
    (void)key;
    TRY(json_need_str(row, "name", "a ref", choice->context->diag, &name));
    TRY(table__ref_parse(row, name, choice->context->diag, &ref));
    uint64_t age = ref.has_max_ref_age ? (uint64_t)ref.max_ref_age_ms : choice->ref_age_ms;
    snapshot = find_snapshot(choice, ref.snapshot_id);
    uint64_t now = (uint64_t)catalog_now_ms(choice->context);
    bool is_old = snapshot != NULL && age < now && snapshot->timestamp_ms < (int64_t)(now - age);
    if (is_old && !str_is(name, "main"))
        return add_ref(choice, &ref, name, out);
    if (ref.is_tag && snapshot != NULL)
        snapshot->stays = snapshot->is_led_to = true;
    else if (!ref.is_tag)
        walk_branch(choice, &ref);
    return OK;
}

/* Delta promises the files of a version for some time after the next one. */
static status keep_for_delta(struct choice *choice, struct arena *arena, struct str key,
                             const struct json *row, struct catalog_expiry *out)
{
    struct kept_snapshot *replaced = find_snapshot(choice, choice->logged);
    int64_t at_ms = 0;

    (void)arena;
    (void)key;
    (void)out;
    (void)json_as_i64(json_get(row, "timestamp-ms"), &at_ms);
    if (replaced != NULL &&
        at_ms > catalog_now_ms(choice->context) - delta_file_retention_ms(choice->properties))
        replaced->stays = true;
    return json_need_i64(row, "snapshot-id", "a log entry", choice->context->diag, &choice->logged);
}

static status take(struct choice *choice, size_t max, struct catalog_expiry *out)
{
    struct expire_needs *kept =
        ARENA_ARRAY(choice->context->arena, struct expire_needs, choice->count + 1);
    const struct kept_snapshot *last = NULL;
    out->snapshots = ARENA_ARRAY(choice->context->arena, int64_t, max + 1);
    if (out->snapshots == NULL || kept == NULL)
        return FAIL(choice->context->diag, NOMEM, "could not list snapshots: no memory");
    if (choice->count > 1)
        qsort(choice->all, choice->count, sizeof(*choice->all), by_ordinal);
    for (size_t i = 0; i < choice->count; i++) {
        const struct kept_snapshot *snapshot = &choice->all[i];
        if (snapshot->stays ||
            (!snapshot->is_led_to && snapshot->timestamp_ms >= choice->older_than_ms)) {
            kept[out->kept++] = snapshot->needs;
        } else if (out->snapshot_count < max) {
            out->snapshots[out->snapshot_count++] = snapshot->id;
            last = snapshot;
        } else {
            out->more++;
        }
    }
    ASSERT(out->kept + out->snapshot_count + out->more == choice->count);
    if (last == NULL || out->more > 0)
        return OK;
    return expire_find_unused(choice->context, choice->warehouse, choice->table, &choice->header,
                              &last->needs, kept, out->kept, out);
}

status catalog_expiry_find(struct catalog_context *context, struct str warehouse,
                           const struct catalog_ident *ident,
                           const struct catalog_expiry_rules *rules, size_t max,
                           struct catalog_expiry *out)
{
    struct choice choice = {.context = context};
    *out = (struct catalog_expiry){.more = 0};
    TRY(open_choice(&choice, warehouse, ident, rules));
    choice.all =
        ARENA_ARRAY(context->arena, struct kept_snapshot, choice.header.snapshot_count + 1);
    if (choice.all == NULL)
        return FAIL(context->diag, NOMEM, "could not list snapshots: no memory");
    struct kv_cursor *cursor = NULL;
    TRY(packs_scan(context->view, context->arena, &choice.snapshots, 0, UINT64_MAX, context->diag,
                   &cursor));
    TRY(each_row(&choice, cursor, read_snapshot, out));
    if (choice.count > 1)
        qsort(choice.all, choice.count, sizeof(*choice.all), by_id);
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&choice.refs), context->diag,
                       &cursor));
    TRY(each_row(&choice, cursor, look_at_ref, out));
    if (choice.header.delta_versions > 0) {
        struct key log = key_part(choice.warehouse, KEY_TABLE, choice.table, PART_LOG);
        choice.logged = TABLE_NO_SNAPSHOT;
        TRY(packs_scan(context->view, context->arena, &log, choice.header.first_log,
                       choice.header.next_log, context->diag, &cursor));
        TRY(each_row(&choice, cursor, keep_for_delta, out));
    }
    return take(&choice, max, out);
}

/* --- the commit --- */

static void write_removal(struct buf *text, const char *action, const char *key, const int32_t *ids,
                          size_t count)
{
    if (count == 0)
        return;
    buf_printf(text, ",{\"action\":\"%s\",\"%s\":[", action, key);
    for (size_t i = 0; i < count; i++)
        buf_printf(text, "%s%d", i == 0 ? "" : ",", ids[i]);
    buf_str(text, STR("]}"));
}

static status write_updates(struct catalog_context *context, const struct catalog_expiry *expiry,
                            const struct json **out)
{
    struct json_limits limits = json_limits_document();
    struct json_writer w;
    struct buf text;
    buf_init(&text, context->arena, TABLE_VALUE_MAX);
    json_writer_init(&w, &text);
    buf_str(&text, STR("{\"requirements\":["));
    for (size_t i = 0; i < expiry->ref_count; i++) {
        buf_str(&text, i == 0 ? STR("") : STR(","));
        buf_str(&text, STR("{\"type\":\"assert-ref-snapshot-id\",\"ref\":"));
        json_write_string(&text, expiry->refs[i].name);
        buf_printf(&text, ",\"snapshot-id\":%" PRId64 "}", expiry->refs[i].snapshot_id);
    }
    buf_str(&text, STR("],\"updates\":["));
    for (size_t i = 0; i < expiry->ref_count; i++) {
        buf_str(&text, STR("{\"action\":\"remove-snapshot-ref\",\"ref-name\":"));
        json_write_string(&text, expiry->refs[i].name);
        buf_str(&text, STR("},"));
    }
    buf_str(&text, STR("{\"action\":\"remove-snapshots\",\"snapshot-ids\":"));
    jw_array(&w);
    for (size_t i = 0; i < expiry->snapshot_count; i++)
        jw_i64(&w, expiry->snapshots[i]);
    jw_end(&w);
    buf_byte(&text, '}');
    write_removal(&text, "remove-schemas", "schema-ids", expiry->schemas, expiry->schema_count);
    write_removal(&text, "remove-partition-specs", "spec-ids", expiry->specs,
                  expiry->has_checked_specs ? expiry->spec_count : 0);
    buf_str(&text, STR("]}"));
    TRY(buf_finish(&text, "the removal of snapshots", context->diag));
    return json_parse(context->arena, buf_view(&text), &limits, context->diag, out);
}

status catalog_expiry_commit(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, const struct catalog_expiry *expiry,
                             uint64_t keep_expired_ms, struct catalog_response *out)
{
    struct catalog_request request = {
        .op = CATALOG_TABLE_COMMIT, .warehouse = warehouse, .ident = *ident};
    TRY(write_updates(context, expiry, &request.body));
    context->keep_expired_ms = keep_expired_ms;
    return catalog_mutate(context, &request, out);
}
