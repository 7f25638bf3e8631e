/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restore_commits.c - writes the request that sets one object back, as a client would send it.
 *
 * The catalog then checks it like any commit. So ids and sequence numbers go on, and the later
 * snapshots stay in the table, where the undo point keeps them.
 */
#include "base/property.h"
#include "state/catalog/copy/copy.h"
#include "state/catalog/history/diff_internal.h"
#include "state/catalog/ident.h"
#include "state/catalog/rows.h"
#include "state/catalog/table/protection.h"
#include "state/catalog/view/view_internal.h"
#include "table/delta/properties.h"
#include "table/foreign/choices.h"
#include "table/foreign/properties.h"
#include "table/hudi/follow.h"
#include "table/iceberg/erased.h"
#include "table/schema/field_names.h"

#include <inttypes.h>

enum { NAMES_SHOWN_BYTES = 300, SINK_SNAPSHOTS_MAX = 10000 };

struct filling {
    struct catalog_context *context;
    const struct history_span *span;
    struct restore_step *step;
    struct history_contents contents;
    struct buf body;
    struct json_writer w;
};

static status note(struct filling *self, struct str text)
{
    struct buf *notes = &self->step->notes;
    TRY(text.data != NULL ? OK : NO_MEMORY(self->context->diag));
    TRY(TEXT_COPY(notes->arena, text, text, self->context->diag));
    buf_append(notes, &text, sizeof(text));
    return buf_finish(notes, "the notes of a restore", self->context->diag);
}

static void begin_update(struct json_writer *w, const char *action)
{
    jw_object(w);
    jw_put_cstr(w, "action", action);
}

/* --- properties --- */

enum fate { SAME, GOES_BACK, STAYS, IS_TARNS };

static enum fate fate_of(const struct filling *self, struct str name)
{
    const struct history_content *from = &self->contents.from, *to = &self->contents.to;
    const struct json *then = json_get_str(from->properties, name);
    const struct json *now = json_get_str(to->properties, name);
    struct str wanted = STR(""), present = STR("");
    if (json_as_str(then, &wanted) == json_as_str(now, &present) && str_eq(wanted, present))
        return SAME;
    if (str_starts(name, STR("access."))) /* conditions of grants name them */
        return STAYS;
    if (self->step->change.kind == CATALOG_OBJECT_NAMESPACE)
        return str_is(name, "location") ? STAYS : GOES_BACK;
    if (str_is(name, DELTA_FOLLOWED) || str_is(name, HUDI_FOLLOWED) ||
        str_is(name, FOREIGN_BEHIND) || str_is(name, GC_UNTIL_ADOPTED) ||
        str_is(name, FIELD_NAMES_PROPERTY) || str_is(name, FIELD_NAMES_UNDONE) ||
        str_is(name, ERASED_PROPERTY) || str_is(name, MOVE_PROPERTY_TO) ||
        str_is(name, MOVE_PROPERTY_UUID) ||
        (str_is(name, "gc.enabled") && json_get(from->properties, GC_UNTIL_ADOPTED) != NULL) ||
        (str_is(name, NAME_MAPPING_PROPERTY) && to->header.delta_mode != DELTA_OFF))
        return IS_TARNS;
    if (str_is(name, NAME_MAPPING_PROPERTY) && then == NULL) /* The undone snapshots need it. */
        return STAYS;
    bool stays = str_starts(name, STR("delta")) || str_starts(name, STR("data-expire.")) ||
                 str_is(name, FOREIGN_TIME_ZONE) || str_is(name, FOREIGN_BASE_FILES_ONLY) ||
                 table__property_is_folder(name) || table__property_is_reserved(name) ||
                 str_is(name, PROPERTY_ENCRYPTION_KEY) ||
                 table__protection_weakens(name, present, wanted);
    return stays ? STAYS : GOES_BACK;
}

struct property_changes {
    struct buf updates, removals; /* a JSON object and an array */
    struct buf staying;           /* names, for people */
    size_t count;
};

/* `are_removed`: it looks at the properties that the object did not have at the moment. */
static void sort_properties(const struct filling *self, bool are_removed,
                            struct property_changes *out)
{
    const struct json *then = self->contents.from.properties, *value;
    struct json_writer w;
    struct str name;
    json_writer_init(&w, are_removed ? &out->removals : &out->updates);
    (are_removed ? jw_array : jw_object)(&w);
    for (struct json_iter iter = json_iter(are_removed ? self->contents.to.properties : then);
         json_next(&iter, &name, &value);) {
        enum fate fate =
            are_removed && json_get_str(then, name) != NULL ? SAME : fate_of(self, name);
        if (fate == STAYS && out->staying.size < NAMES_SHOWN_BYTES)
            buf_printf(&out->staying, "%s%.*s", out->staying.size > 0 ? ", " : "",
                       STR_ARG(str_cut(name, NAMES_SHOWN_BYTES)));
        if (fate != GOES_BACK)
            continue;
        out->count++;
        (are_removed ? jw_str : jw_key_str)(&w, name);
        if (!are_removed)
            jw_value(&w, value);
    }
    jw_end(&w);
}

static status write_properties(struct filling *self)
{
    struct catalog_context *context = self->context;
    struct history_change *change = &self->step->change;
    struct property_changes changes = {rows__buf(context), rows__buf(context), rows__buf(context)};
    bool is_commit = change->kind != CATALOG_OBJECT_NAMESPACE;
    if ((change->parts & HISTORY_PROPERTIES) == 0)
        return OK;
    sort_properties(self, false, &changes);
    sort_properties(self, true, &changes);
    TRY(buf_finish(&changes.updates, "the properties of a restore", context->diag));
    TRY(buf_finish(&changes.removals, "the properties of a restore", context->diag));
    if (changes.staying.size > 0)
        TRY(note(self,
                 arena_printf(context->arena, "These properties keep their present values: %.*s.",
                              STR_ARG(buf_view(&changes.staying)))));
    if (changes.count == 0) {
        change->parts &= ~(uint32_t)HISTORY_PROPERTIES;
        return OK;
    }
    for (int i = 0; i < 2; i++) {
        if (is_commit)
            begin_update(&self->w, i == 0 ? "set-properties" : "remove-properties");
        jw_put_raw(&self->w, i == 0 ? "updates" : "removals",
                   buf_view(i == 0 ? &changes.updates : &changes.removals));
        if (is_commit)
            jw_end(&self->w);
    }
    return OK;
}

/* --- tables --- */

/* The catalog finds an equal spec or order, so only one that was removed is added. */
static void write_definitions(struct filling *self)
{
    const struct history_content *from = &self->contents.from;
    const struct {
        enum history_part part;
        struct str row;
        const char *add, *member, *set, *id;
    } all[] = {
        {HISTORY_SCHEMA, from->schema, "add-schema", "schema", "set-current-schema", "schema-id"},
        {HISTORY_PARTITIONING, from->spec, "add-spec", "spec", "set-default-spec", "spec-id"},
        {HISTORY_SORT_ORDER, from->order, "add-sort-order", "sort-order", "set-default-sort-order",
         "sort-order-id"}};
    for (size_t i = 0; i < COUNTOF(all); i++) {
        if ((self->step->change.parts & all[i].part) == 0)
            continue;
        begin_update(&self->w, all[i].add);
        jw_put_raw(&self->w, all[i].member, all[i].row);
        jw_end(&self->w);
        begin_update(&self->w, all[i].set);
        jw_put_i64(&self->w, all[i].id, -1);
        jw_end(&self->w);
    }
}

static status write_undone_schemas(struct filling *self)
{
    struct str wanted;
    TRY(restore__undone_schemas(self->context, self->span, self->step->change.id,
                                &self->contents.from, &wanted));
    if (str_eq(wanted, json_text(self->contents.to.properties, FIELD_NAMES_UNDONE)))
        return OK;
    begin_update(&self->w, "set-properties");
    jw_put_object(&self->w, "updates");
    jw_put_str(&self->w, FIELD_NAMES_UNDONE, wanted);
    jw_end(&self->w);
    jw_end(&self->w);
    return OK;
}

static const struct table_ref *find_ref(const struct buf *refs, struct str name, size_t *in_next)
{
    const struct table_ref *all = BUF_ITEMS(*refs, struct table_ref);
    size_t count = BUF_COUNT(*refs, struct table_ref);
    /* Both lists have the same order, so the search begins behind the last match. */
    for (size_t tried = 0; tried < count; tried++) {
        size_t at = (*in_next + tried) % count;
        if (str_eq(all[at].name, name)) {
            *in_next = at + 1;
            return &all[at];
        }
    }
    return NULL;
}

static status has_snapshot(struct filling *self, int64_t id, bool *out)
{
    const struct history_table table = {self->span->warehouse, self->step->change.id,
                                        .then = self->contents.from.header};
    return history__has_snapshot(self->context, &table, id, out);
}

static status write_ref(struct filling *self, const struct table_ref *ref, bool *out_is_written)
{
    struct buf text = rows__buf(self->context);
    const struct json *json = NULL;
    TRY(has_snapshot(self, ref->snapshot_id, out_is_written));
    if (!*out_is_written)
        return note(self, arena_printf(self->context->arena,
                                       "The %s %.*s does not go back, because its snapshot has "
                                       "expired.",
                                       ref->is_tag ? "tag" : "branch", STR_ARG(ref->name)));
    table__ref_write(ref, &text);
    TRY(json_parse_buf(&text, self->context->diag, &json));
    begin_update(&self->w, "set-snapshot-ref");
    jw_put_str(&self->w, "ref-name", ref->name);
    (void)jw_members(&self->w, json, (const char *const[]){"name", NULL});
    jw_end(&self->w);
    return OK;
}

static status write_refs(struct filling *self)
{
    const struct buf *then = &self->contents.from.refs, *now = &self->contents.to.refs;
    bool has_other = false, is_written = false;
    size_t next = 0;
    for (size_t i = 0; i < BUF_COUNT(*now, struct table_ref); i++) {
        struct str name = BUF_ITEMS(*now, struct table_ref)[i].name;
        if (find_ref(then, name, &next) != NULL)
            continue;
        begin_update(&self->w, "remove-snapshot-ref");
        jw_put_str(&self->w, "ref-name", name);
        jw_end(&self->w);
        has_other = true;
    }
    next = 0;
    for (size_t i = 0; i < BUF_COUNT(*then, struct table_ref); i++) {
        const struct table_ref *ref = &BUF_ITEMS(*then, struct table_ref)[i];
        const struct table_ref *present = find_ref(now, ref->name, &next);
        if (present != NULL && table__ref_equal(ref, present))
            continue;
        TRY(write_ref(self, ref, &is_written));
        has_other |= is_written;
    }
    if (!has_other)
        self->step->change.parts &= ~(uint32_t)HISTORY_REFS;
    return OK;
}

/* A restore cannot reach the checkpoints of these sinks. */
static status find_sinks(struct filling *self, struct kv_cursor *cursor)
{
    static const char *const sinks[][2] = {{"\"flink.job-id\"", "Flink"},
                                           {"\"spark.sql.streaming.queryId\"", "Spark's streaming"},
                                           {"\"" TABLE_CONNECT_OFFSETS, "Kafka Connect"}};
    bool is_named[COUNTOF(sinks)] = {false};
    for (;;) {
        struct str key, row;
        bool found = false;
        TRY(kv_next(cursor, self->context->diag, &key, &row, &found));
        if (!found)
            return OK;
        for (size_t i = 0; i < COUNTOF(sinks); i++) {
            if (is_named[i] || memmem(row.data, row.size, sinks[i][0], strlen(sinks[i][0])) == NULL)
                continue;
            is_named[i] = true;
            TRY(note(self, arena_printf(self->context->arena,
                                        "%s has written to this table since. Its checkpoint does "
                                        "not go back, so it will not write the undone rows again.",
                                        sinks[i][1])));
        }
    }
}

static status name_sinks(struct filling *self)
{
    const struct history_change *change = &self->step->change;
    struct key prefix = key_part(self->span->warehouse, KEY_TABLE, change->id, PART_SNAPSHOT);
    uint64_t end = self->contents.to.header.next_snapshot;
    uint64_t first = change->from.exists ? self->contents.from.header.next_snapshot : 0;
    struct kv_cursor *cursor = NULL;
    TRY(packs_scan(self->context->view, self->context->arena, &prefix,
                   u64_max(first, end - u64_min(end, SINK_SNAPSHOTS_MAX)), end, self->context->diag,
                   &cursor));
    status result = find_sinks(self, cursor);
    kv_close(cursor);
    return result;
}

/* Finds a reason to leave the table as it is. */
static status check_table(struct filling *self)
{
    struct restore_step *step = self->step;
    struct history_change *change = &step->change;
    struct history_move move = {.is_adoption = false};
    bool found = true;
    if (!change->from.exists) {
        TRY(history__first_move(self->context, self->span->warehouse, change->id, self->span->from,
                                &move, &found));
        step->is_foreign = move.is_adoption;
        if (move.is_adoption)
            step->left = STR("It was a Hive table at that time, and an adoption is not undone");
        return OK;
    }
    if (table__is_followed(&self->contents.to.header) && change->parts != 0) {
        change->parts = 0;
        if (change->is_renamed || !change->to.exists)
            return note(self,
                        STR("It follows the log of other writers, so only its name goes back."));
        step->is_foreign = true;
        step->left = STR("It follows a Delta log or a Hudi timeline. Restore it with its writers");
        return OK;
    }
    if ((change->parts & HISTORY_SNAPSHOT) != 0 && change->from.snapshot_id != TABLE_NO_SNAPSHOT)
        TRY(has_snapshot(self, change->from.snapshot_id, &found));
    return found ? OK
                 : TEXT_PRINTF(step->notes.arena, step->left, self->context->diag,
                               "Its snapshot %" PRId64 " has expired", change->from.snapshot_id);
}

/* --- views --- */

static status write_definition(struct filling *self)
{
    const struct history_content *from = &self->contents.from;
    const struct json *version = NULL;
    if ((self->step->change.parts & (HISTORY_SCHEMA | HISTORY_DEFINITION)) == 0)
        return OK;
    TRY(rows__parse(self->context, from->version, &version));
    begin_update(&self->w, "add-schema");
    jw_put_raw(&self->w, "schema", from->schema);
    jw_end(&self->w);
    begin_update(&self->w, "add-view-version");
    jw_put_object(&self->w, "view-version");
    (void)jw_members(&self->w, version, (const char *const[]){"schema-id", "timestamp-ms", NULL});
    jw_put_i64(&self->w, "schema-id", VIEW_LAST_ADDED);
    jw_put_i64(&self->w, "timestamp-ms", catalog_now_ms(self->context));
    jw_end(&self->w);
    jw_end(&self->w);
    begin_update(&self->w, "set-current-view-version");
    jw_put_i64(&self->w, "view-version-id", VIEW_LAST_ADDED);
    jw_end(&self->w);
    return OK;
}

/* --- any object --- */

static status write_commit(struct filling *self)
{
    struct history_change *change = &self->step->change;
    if ((change->parts & HISTORY_LOCATION) != 0)
        TRY(note(self, STR("Its location has changed since, and does not go back.")));
    if ((change->parts & HISTORY_FORMAT_VERSION) != 0)
        TRY(note(self, STR("Its format version was upgraded since, and does not go back.")));
    change->parts &= ~(uint32_t)(HISTORY_LOCATION | HISTORY_FORMAT_VERSION);
    jw_put_array(&self->w, "requirements");
    jw_end(&self->w);
    jw_put_array(&self->w, "updates");
    if (change->kind == CATALOG_OBJECT_VIEW) {
        TRY(write_definition(self));
    } else {
        write_definitions(self);
        TRY(write_undone_schemas(self));
        TRY(write_refs(self));
    }
    TRY(write_properties(self));
    jw_end(&self->w);
    return OK;
}

static status write_namespace(struct filling *self)
{
    struct history_change *change = &self->step->change;
    if (change->to.exists)
        return write_properties(self);
    change->parts = 0;
    jw_key(&self->w, "namespace");
    catalog_levels_write(&self->w, change->from.ident.levels, change->from.ident.level_count);
    if (self->contents.from.properties != NULL)
        jw_put_value(&self->w, "properties", self->contents.from.properties);
    return OK;
}

status restore__fill(struct catalog_context *scratch, const struct history_span *span,
                     bool is_thorough, struct restore_step *step)
{
    struct filling self = {scratch, span, step, .body = rows__buf(scratch)};
    struct history_change *change = &step->change;
    bool is_namespace = change->kind == CATALOG_OBJECT_NAMESPACE;
    TRY(history__compare(scratch, span, change, &self.contents));
    step->has_delta_log = self.contents.to.header.delta_mode != DELTA_OFF;
    if (change->is_gone)
        step->left = STR("It was dropped, and is not kept any more");
    else if (change->kind == CATALOG_OBJECT_TABLE)
        TRY(check_table(&self));
    if (step->left.size > 0)
        return OK;
    if (is_thorough && change->kind == CATALOG_OBJECT_TABLE &&
        ((change->parts & HISTORY_SNAPSHOT) != 0 || !change->from.exists))
        TRY(name_sinks(&self));
    if (!change->from.exists)
        change->parts = 0;
    bool creates = is_namespace && !change->to.exists;
    if (change->parts == 0 && !creates)
        return OK;
    json_writer_init(&self.w, &self.body);
    jw_object(&self.w);
    TRY(is_namespace ? write_namespace(&self) : write_commit(&self));
    jw_end(&self.w);
    TRY(buf_finish(&self.body, "the commit of a restore", scratch->diag));
    return change->parts == 0 && !creates
               ? OK
               : json_parse_document(step->notes.arena, buf_view(&self.body), scratch->diag,
                                     &step->commit);
}
