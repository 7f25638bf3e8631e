/* SPDX-License-Identifier: Apache-2.0 */
/*
 * difference.c - names the difference of two metadata files as the updates of a commit.
 *
 * Each client writes the old parts anew in its own way. So they are compared by their meaning, and
 * members that clients do not know are not compared.
 */
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/table/table.h"

#include <inttypes.h>
#include <stdlib.h>

struct item {
    int64_t id;
    const struct json *json;
};
struct items {
    struct item *sorted;
    size_t count;
};

struct difference {
    struct catalog_context *context;
    const struct json *before, *after;
    struct items snapshots; /* of `after` */
    struct buf updates, requirements;
};

static bool is_same(const struct json *a, const struct json *b, const char *key)
{
    a = json_get(a, key);
    b = json_get(b, key);
    return json_is_null(a) || json_is_null(b) ? json_is_null(a) == json_is_null(b)
                                              : json_equal(a, b);
}

static void add_update(struct buf *out, const char *action, const char *key,
                       const struct json *value)
{
    buf_printf(out, ",{\"action\":\"%s\",\"%s\":", action, key);
    if (value == NULL)
        buf_str(out, STR("null"));
    else
        json_write(out, value);
    buf_byte(out, '}');
}

static void add_if_changed(struct difference *self, const char *member, const char *action,
                           const char *key)
{
    if (!is_same(self->before, self->after, member) && !json_is_null(json_get(self->after, member)))
        add_update(&self->updates, action, key, json_get(self->after, member));
}

/* --- lists whose items have ids --- */

static int by_id(const void *a, const void *b)
{
    int64_t x = ((const struct item *)a)->id, y = ((const struct item *)b)->id;

    return (x > y) - (x < y);
}

static int64_t id_of(const struct json *item, const char *key)
{
    struct str text;

    return json_as_str(json_get(item, key), &text) ? (int64_t)hash128(text, 0).low
                                                   : json_i64_or(item, key, -1);
}

static status sort_items(struct catalog_context *context, const struct json *list, const char *key,
                         struct items *out)
{
    const struct json *json;

    *out = (struct items){ARENA_ARRAY(context->arena, struct item, json_size(list) + 1)};
    if (out->sorted == NULL)
        return NO_MEMORY(context->diag);
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &json);)
        out->sorted[out->count++] = (struct item){id_of(json, key), json};
    qsort(out->sorted, out->count, sizeof(struct item), by_id);
    for (size_t i = 1; i < out->count; i++)
        if (out->sorted[i].id == out->sorted[i - 1].id)
            return FAIL(context->diag, ILLEGAL_ARGUMENT, "The metadata file has a %s twice", key);
    return OK;
}

static const struct json *find(const struct items *items, int64_t id)
{
    const struct item *found =
        bsearch(&(struct item){id}, items->sorted, items->count, sizeof(struct item), by_id);

    return found == NULL ? NULL : found->json;
}

static bool same_schema(struct difference *self, const struct json *a, const struct json *b)
{
    struct schema *x, *y;

    return json_equal(a, b) ||
           (is_ok(schema_parse(self->context->arena, a, NULL, &x)) &&
            is_ok(schema_parse(self->context->arena, b, NULL, &y)) && schema_same(x, y));
}

static bool same_spec(struct difference *self, const struct json *a, const struct json *b)
{
    struct spec *x, *y;
    bool same = is_ok(spec_parse(self->context->arena, a, NULL, &x)) &&
                is_ok(spec_parse(self->context->arena, b, NULL, &y)) && spec_compatible(x, y);

    for (size_t i = 0; same && i < x->field_count; i++)
        same = x->fields[i].field_id == y->fields[i].field_id;
    return same;
}

static bool same_order(struct difference *self, const struct json *a, const struct json *b)
{
    struct sort_order *x, *y;

    return is_ok(sort_parse(self->context->arena, a, NULL, &x)) &&
           is_ok(sort_parse(self->context->arena, b, NULL, &y)) && sort_same(x, y);
}

/* PyIceberg forgets a parent that has expired. It also gives an operation to a summary that has
 * none, and leaves the row ids of a snapshot out. */
static bool same_snapshot(struct difference *self, const struct json *a, const struct json *b)
{
    static const char *const operation[] = {"operation", NULL};
    const struct json *summary = json_get(a, "summary"), *other = json_get(b, "summary");
    int64_t parent = json_i64_or(a, "parent-snapshot-id", -1);
    int64_t first_row = json_i64_or(a, "first-row-id", -1);

    return is_same(a, b, "manifest-list") && is_same(a, b, "manifests") &&
           is_same(a, b, "timestamp-ms") && is_same(a, b, "schema-id") && is_same(a, b, "key-id") &&
           json_i64_or(a, "sequence-number", 0) == json_i64_or(b, "sequence-number", 0) &&
           json_i64_or(b, "first-row-id", first_row) == first_row &&
           json_i64_or(b, "parent-snapshot-id",
                       find(&self->snapshots, parent) == NULL ? parent : -1) == parent &&
           (json_get(summary, "operation") != NULL
                ? json_is(other, JSON_OBJECT) && json_equal(summary, other)
                : json_size(other) <= 1 ||
                      (summary != NULL && json_equal_but(summary, other, operation)));
}

static bool same_statistics(struct difference *self, const struct json *a, const struct json *b)
{
    (void)self;
    return is_same(a, b, "statistics-path") && is_same(a, b, "file-size-in-bytes");
}

static bool same_key(struct difference *self, const struct json *a, const struct json *b)
{
    (void)self;
    return is_same(a, b, "encrypted-key-metadata") && is_same(a, b, "encrypted-by-id");
}

static const struct list {
    const char *member, *id;
    bool (*is_same)(struct difference *self, const struct json *a, const struct json *b);
    const char *add, *item;
    const char *remove, *ids; /* without `ids`: an update for each item */
    const char *current, *choose, *chosen;
} lists[] = {{"schemas", "schema-id", same_schema, "add-schema", "schema", "remove-schemas",
              "schema-ids", "current-schema-id", "set-current-schema", "schema-id"},
             {"partition-specs", "spec-id", same_spec, "add-spec", "spec", "remove-partition-specs",
              "spec-ids", "default-spec-id", "set-default-spec", "spec-id"},
             {"sort-orders", "order-id", same_order, "add-sort-order", "sort-order", NULL, NULL,
              "default-sort-order-id", "set-default-sort-order", "sort-order-id"},
             {"encryption-keys", "key-id", same_key, "add-encryption-key", "encryption-key",
              "remove-encryption-key"},
             {"snapshots", "snapshot-id", same_snapshot, "add-snapshot", "snapshot",
              "remove-snapshots", "snapshot-ids"},
             {"statistics", "snapshot-id", same_statistics, "set-statistics", "statistics",
              "remove-statistics"},
             {"partition-statistics", "snapshot-id", same_statistics, "set-partition-statistics",
              "partition-statistics", "remove-partition-statistics"}};

static status unnamed(struct difference *self, const struct list *list, const char *what,
                      int64_t id)
{
    return FAIL(self->context->diag, ILLEGAL_ARGUMENT,
                "The metadata file %s the %s %" PRId64 ", which no commit can do", what, list->item,
                id);
}

static status add_new(struct difference *self, const struct list *list, const struct items *before)
{
    bool is_statistics = list->is_same == same_statistics;
    const struct json *json;

    for (struct json_iter iter = json_iter(json_get(self->after, list->member));
         json_next(&iter, NULL, &json);) {
        int64_t id = id_of(json, list->id);
        const struct json *old = find(before, id);
        if ((old != NULL && list->is_same(self, old, json)) ||
            (is_statistics && find(&self->snapshots, id) == NULL))
            continue;
        if (old != NULL && !is_statistics)
            return unnamed(self, list, "changes", id);
        add_update(&self->updates, list->add, list->item, json);
    }
    if (list->current != NULL)
        add_if_changed(self, list->current, list->choose, list->chosen);
    return OK;
}

static status remove_old(struct difference *self, const struct list *list,
                         const struct items *before, struct buf *out)
{
    struct items after;
    size_t count = 0;

    TRY(sort_items(self->context, json_get(self->after, list->member), list->id, &after));
    for (const struct item *old = before->sorted; old < before->sorted + before->count; old++) {
        if (find(&after, old->id) != NULL)
            continue;
        if (list->remove == NULL)
            return unnamed(self, list, "lacks", old->id);
        if (list->ids == NULL)
            add_update(out, list->remove, list->id, json_get(old->json, list->id));
        else if (count++ == 0)
            buf_printf(out, ",{\"action\":\"%s\",\"%s\":[%" PRId64, list->remove, list->ids,
                       old->id);
        else
            buf_printf(out, ",%" PRId64, old->id);
    }
    buf_str(out, count > 0 ? STR("]}") : STR(""));
    return OK;
}

/* --- refs --- */

static void set_ref(struct difference *self, struct str name, const struct json *old,
                    const struct json *ref, int64_t id)
{
    static const char *const own[] = {"action", "ref-name", "snapshot-id", NULL};
    struct json_writer w;

    buf_str(&self->requirements, STR(",{\"type\":\"assert-ref-snapshot-id\",\"ref\":"));
    json_write_string(&self->requirements, name);
    if (old == NULL)
        buf_str(&self->requirements, STR(",\"snapshot-id\":null}"));
    else
        buf_printf(&self->requirements, ",\"snapshot-id\":%" PRId64 "}",
                   json_i64_or(old, "snapshot-id", -1));
    buf_byte(&self->updates, ',');
    json_writer_init(&w, &self->updates);
    jw_object(&w);
    jw_put_cstr(&w, "action", id == -1 ? "remove-snapshot-ref" : "set-snapshot-ref");
    jw_put_str(&w, "ref-name", name);
    jw_put_i64(&w, "snapshot-id", id);
    if (jw_members(&w, ref, own) == 0)
        jw_put_cstr(&w, "type", "branch");
    jw_end(&w);
}

/* Old writers name only the current snapshot. */
static status change_refs(struct difference *self)
{
    static const char *const nothing[] = {NULL};
    const struct json *before = json_get(self->before, "refs");
    const struct json *after = json_get(self->after, "refs"), *ref;
    int64_t current = json_i64_or(self->after, "current-snapshot-id", -1);
    struct str name;

    if (json_i64_or(json_get(after, "main"), "snapshot-id", current) != current)
        return FAIL(
            self->context->diag, ILLEGAL_ARGUMENT,
            "The metadata file's current-snapshot-id is not the snapshot of its branch main");
    for (struct json_iter iter = json_iter(after); json_next(&iter, &name, &ref);) {
        const struct json *old = json_get_str(before, name);
        if (old == NULL || !json_is(ref, JSON_OBJECT) || !json_equal_but(old, ref, nothing))
            set_ref(self, name, old, ref, json_i64_or(ref, "snapshot-id", -1));
    }
    for (struct json_iter iter = json_iter(before); json_next(&iter, &name, &ref);)
        if (json_get_str(after, name) == NULL && !str_is(name, "main"))
            set_ref(self, name, ref, NULL, -1);
    if (json_get(after, "main") == NULL &&
        current != json_i64_or(self->before, "current-snapshot-id", -1))
        set_ref(self, STR("main"), json_get(before, "main"), NULL, current);
    return OK;
}

/* --- the snapshot log --- */

/* Entries without their snapshot do not count, since clients remove different ones. */
static bool next_entry(const struct difference *self, struct json_iter *iter,
                       const struct json **out)
{
    while (json_next(iter, NULL, out))
        if (find(&self->snapshots, json_i64_or(*out, "snapshot-id", -1)) != NULL)
            return true;
    return false;
}

/* Another past is as much as removing snapshots, and needs that privilege. */
static status change_log(struct difference *self, struct catalog_hive *hive, bool removes)
{
    const struct json *all = json_get(self->after, "snapshot-log"), *entry;
    struct json_iter before = json_iter(json_get(self->before, "snapshot-log"));
    int64_t current = json_i64_or(self->after, "current-snapshot-id", -1);
    size_t count = 0, kept = 0;

    TRY(ALLOCATE(self->context->arena, hive->log, json_size(all) + 1, self->context->diag));
    for (struct json_iter iter = json_iter(all); next_entry(self, &iter, &entry);)
        hive->log[count++] = entry;
    hive->replaces_log = removes;
    for (; !hive->replaces_log && next_entry(self, &before, &entry); kept++)
        hive->replaces_log = kept == count || !is_same(entry, hive->log[kept], "snapshot-id") ||
                             !is_same(entry, hive->log[kept], "timestamp-ms");
    if (!removes &&
        (hive->replaces_log ||
         (count > kept && current == json_i64_or(self->before, "current-snapshot-id", -1))))
        buf_str(&self->updates, STR(",{\"action\":\"remove-snapshots\",\"snapshot-ids\":[]}"));
    kept = hive->replaces_log ? 0 : kept;
    hive->log += kept;
    hive->log_count = count - kept;
    if (count > kept && current != -1 &&
        json_i64_or(hive->log[hive->log_count - 1], "snapshot-id", -1) != current)
        return FAIL(self->context->diag, ILLEGAL_ARGUMENT,
                    "The snapshot-log of the metadata file does not end with its current snapshot");
    return OK;
}

/* --- all --- */

void catalog_hive_property_updates(const struct json *before, const struct json *after,
                                   struct buf *out)
{
    const struct json *value;
    struct str name;
    size_t count = 0;

    for (struct json_iter iter = json_iter(after); json_next(&iter, &name, &value);) {
        const struct json *old = json_get_str(before, name);
        if (old != NULL ? json_equal(old, value) : table__property_is_reserved(name))
            continue;
        buf_str(out,
                count++ == 0 ? STR(",{\"action\":\"set-properties\",\"updates\":{") : STR(","));
        json_write_string(out, name);
        buf_byte(out, ':');
        json_write(out, value);
    }
    buf_str(out, count > 0 ? STR("}}") : STR(""));
    count = 0;
    for (struct json_iter iter = json_iter(before); json_next(&iter, &name, &value);) {
        if (json_get_str(after, name) != NULL)
            continue;
        buf_str(out,
                count++ == 0 ? STR(",{\"action\":\"remove-properties\",\"removals\":[") : STR(","));
        json_write_string(out, name);
    }
    buf_str(out, count > 0 ? STR("]}") : STR(""));
}

static status begin(struct difference *self, const char *uuid)
{
    self->updates = self->requirements = rows__buf(self->context);
    if (!is_same(self->before, self->after, uuid))
        return FAIL(self->context->diag, ILLEGAL_ARGUMENT,
                    "The metadata file has another %s: it belongs to another table or view", uuid);
    add_if_changed(self, "format-version", "upgrade-format-version", "format-version");
    add_if_changed(self, "location", "set-location", "location");
    catalog_hive_property_updates(json_get(self->before, "properties"),
                                  json_get(self->after, "properties"), &self->updates);
    return OK;
}

static status finish(struct difference *self, struct buf *out)
{
    TRY(buf_finish(&self->updates, "a commit", self->context->diag));
    TRY(buf_finish(&self->requirements, "a commit", self->context->diag));
    buf_str(out, STR("{\"requirements\":["));
    buf_str(out, str_from_pos(buf_view(&self->requirements), 1));
    buf_str(out, STR("],\"updates\":["));
    buf_str(out, str_from_pos(buf_view(&self->updates), 1));
    buf_str(out, STR("]}"));
    return OK;
}

status catalog_hive_table_commit(struct catalog_context *context, const struct json *before,
                                 struct catalog_hive *hive, struct buf *out)
{
    struct difference self = {context, before, hive->metadata};
    struct buf removals = rows__buf(context);
    bool removes_snapshots = false;

    TRY(begin(&self, "table-uuid"));
    TRY(sort_items(context, json_get(self.after, "snapshots"), "snapshot-id", &self.snapshots));
    for (const struct list *list = lists; list < lists + COUNTOF(lists); list++) {
        struct items old;
        size_t size = removals.size;
        TRY(sort_items(context, json_get(before, list->member), list->id, &old));
        TRY(add_new(&self, list, &old));
        TRY(remove_old(&self, list, &old, &removals));
        removes_snapshots |= list->is_same == same_snapshot && removals.size > size;
    }
    TRY(change_refs(&self));
    TRY(buf_finish(&removals, "a commit", context->diag));
    buf_str(&self.updates, buf_view(&removals));
    TRY(change_log(&self, hive, removes_snapshots));
    return finish(&self, out);
}

static const struct json *current_version(const struct json *view)
{
    const struct json *version;

    for (struct json_iter iter = json_iter(json_get(view, "versions"));
         json_next(&iter, NULL, &version);)
        if (json_i64_or(version, "version-id", -1) == json_i64_or(view, "current-version-id", -1))
            return version;
    return NULL;
}

/* A view gets all rows of its file. So the updates only tell what is new. */
status catalog_hive_view_commit(struct catalog_context *context, const struct json *before,
                                const struct catalog_hive *hive, struct buf *out)
{
    struct difference self = {context, before, hive->metadata};
    const struct json *old = current_version(before), *version = current_version(self.after);

    TRY(begin(&self, "view-uuid"));
    if (old == NULL || version == NULL || !json_equal(old, version)) {
        add_update(&self.updates, "add-view-version", "view-version", version);
        add_update(&self.updates, "set-current-view-version", "view-version-id",
                   json_get(version, "version-id"));
    }
    return finish(&self, out);
}
