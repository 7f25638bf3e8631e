/* SPDX-License-Identifier: Apache-2.0 */
/*
 * checkpoint.c - writes all actions of a version into one Parquet file. Memory follows the
 * compressed size of that file.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Checkpoint Schema")
 */
#include "table/delta/columns.h"
#include "table/delta/parsed_stats.h"
#include "table/delta/tidy.h"
#include "table/writer/rows.h"

#include <inttypes.h>

#define FIELD(name, type) "{\"name\":\"" name "\",\"type\":" type "}"
#define STRUCT(fields) "{\"type\":\"struct\",\"fields\":[" fields "]}"
#define TEXT(name) FIELD(name, "\"string\"") ","
#define LONG(name) FIELD(name, "\"long\"") ","
#define INT(name) FIELD(name, "\"integer\"") ","
#define BOOL(name) FIELD(name, "\"boolean\"")
#define LIST(name) FIELD(name, "{\"type\":\"array\",\"elementType\":\"string\"}")
#define MAP(name) FIELD(name, "{\"type\":\"map\",\"keyType\":\"string\",\"valueType\":\"string\"}")
/* clang-format off */
#define FILE_FIELDS                                                                                \
    TEXT("path") MAP("partitionValues") "," LONG("size") BOOL("dataChange") ","                    \
    FIELD("deletionVector", STRUCT(TEXT("storageType") TEXT("pathOrInlineDv") INT("offset")        \
                                   INT("sizeInBytes") FIELD("cardinality", "\"long\""))) ","       \
    LONG("baseRowId") LONG("defaultRowCommitVersion")
/* The field stats_parsed takes the place of the "@". */
static const char action_schema[] = STRUCT(
    FIELD("protocol", STRUCT(INT("minReaderVersion") INT("minWriterVersion")
                             LIST("readerFeatures") "," LIST("writerFeatures"))) ","
    FIELD("metaData", STRUCT(TEXT("id") TEXT("name") TEXT("description")
                             FIELD("format", STRUCT(TEXT("provider") MAP("options"))) ","
                             TEXT("schemaString") LIST("partitionColumns") "," LONG("createdTime")
                             MAP("configuration"))) ","
    FIELD("txn", STRUCT(TEXT("appId") LONG("version") FIELD("lastUpdated", "\"long\""))) ","
    FIELD("domainMetadata", STRUCT(TEXT("domain") TEXT("configuration") BOOL("removed"))) ","
    FIELD("add", STRUCT(FILE_FIELDS LONG("modificationTime") TEXT("stats")
                        TEXT("clusteringProvider") MAP("tags") "@")) ","
    FIELD("remove", STRUCT(FILE_FIELDS LONG("deletionTimestamp") BOOL("extendedFileMetadata"))));
/* clang-format on */

struct checkpoint {
    struct foreign_store *store;
    const struct delta_state *state;
    struct delta_checkpoint_copy out; /* `copying` is NULL for the table's own checkpoint */
    struct foreign_columns
        columns; /* the children of the root are in the order of enum delta_kind */
    struct rows_batch *batch;
    bool has_parsed_stats;
    uint64_t actions, files;
};

bool delta_remove_is_young(const struct foreign_store *store, const struct delta_state *state,
                           const struct json *removal)
{
    return json_i64_or(removal, "deletionTimestamp", 0) >
           store->now_ms - delta_file_retention_ms(delta_configuration(state));
}

/* Leaves out the members that a checkpoint does not have. `stats` may be NULL. */
static void write_known(const struct foreign_column *column, const struct json *value,
                        bool is_action, const struct json *stats, struct buf *out)
{
    if (column->type.kind != SCHEMA_STRUCT || !json_is(value, JSON_OBJECT)) {
        json_write(out, value);
        return;
    }
    size_t start = out->size;
    for (size_t i = 0; i < column->child_count; i++) {
        const struct foreign_column *child = &column->children[i];
        const struct json *member = is_action && str_is(child->name, "stats_parsed")
                                        ? stats
                                        : json_get_str(value, child->name);
        size_t mark = out->size;
        buf_byte(out, mark == start ? '{' : ',');
        json_write_string(out, child->name);
        buf_byte(out, ':');
        if (is_action && str_is(child->name, "dataChange"))
            buf_str(out, STR("false"));
        else if (is_action && str_is(child->name, "stats") && delta_stats_of(value).size > 0)
            json_write_string(out, delta_stats_of(value));
        else if (!json_is_null(member))
            write_known(child, member, false, NULL, out);
        else
            out->size = mark;
    }
    buf_str(out, out->size == start ? STR("{}") : STR("}"));
}

static status add_row(struct checkpoint *checkpoint, const struct delta_action *action,
                      bool with_parsed_stats, struct diag *diag)
{
    struct json_limits limits = json_limits_document();
    struct rows_input input = {.row = NULL};
    const struct json *stats = NULL;
    struct buf text;
    limits.keeps_reals = with_parsed_stats; /* A decimal's bound needs all its digits. */
    if (with_parsed_stats)
        TRY(json_parse(action->arena, delta_stats_of(action->body), &limits, diag, &stats));
    buf_init(&text, action->arena, DELTA_ACTION_BYTES_MAX);
    buf_printf(&text, "{\"%s\":", delta_kind_name(action->kind));
    write_known(&checkpoint->columns.root.children[action->kind], action->body, true, stats, &text);
    buf_byte(&text, '}');
    TRY(buf_finish(&text, "an action of a checkpoint", diag));
    TRY(json_parse(action->arena, buf_view(&text), &limits, diag, &input.row));
    return rows_add(checkpoint->batch, &input, diag);
}

static status add_action(void *context, const struct delta_action *action, struct diag *diag)
{
    struct checkpoint *checkpoint = context;
    struct foreign_store *store = checkpoint->store;
    bool is_removed = json_bool_or(action->body, "removed", false);
    if (action->kind == DELTA_REMOVE
            ? !delta_remove_is_young(store, checkpoint->state, action->body)
            : action->kind == DELTA_DOMAIN && is_removed)
        return OK;
    ASSERT((size_t)action->kind < checkpoint->columns.root.child_count);
    struct delta_action row = *action;
    if (checkpoint->out.copying != NULL)
        TRY(delta_copy_action(checkpoint->out.copying, str_from(delta_kind_name(row.kind)),
                              row.body, row.arena, diag, &row.body));
    bool parses = checkpoint->has_parsed_stats && action->kind == DELTA_ADD;
    status added = add_row(checkpoint, &row, parses, diag);
    if (parses && added.code == STATUS_INVALID) { /* The statistics do not fit the columns. */
        diag_reset(diag);
        added = add_row(checkpoint, &row, false, diag);
    }
    TRY(added);
    checkpoint->files += action->kind == DELTA_ADD;
    checkpoint->actions++;
    return foreign_progress(store, 1, diag);
}

/* The writer of rows takes a table, so the checkpoint is described as one. */
static status describe(struct checkpoint *checkpoint, struct arena *arena, struct diag *diag,
                       const struct table **out)
{
    struct foreign_binding binding = {.schema = NULL};
    const struct json *json;
    struct buf text;
    buf_init(&text, arena, DELTA_ACTION_BYTES_MAX);
    struct str rest = str_from(action_schema), first;
    (void)str_split(&rest, '@', &first);
    buf_str(&text, first);
    TRY(delta_write_parsed_stats_field(checkpoint->state, diag, &text));
    checkpoint->has_parsed_stats = text.size > first.size;
    buf_str(&text, rest);
    TRY(buf_finish(&text, "the schema of a checkpoint", diag));
    TRY(foreign_columns_parse(&checkpoint->columns, buf_view(&text), NULL, arena, diag));
    TRY(foreign_columns_bind(&checkpoint->columns, &binding, arena->allocator, diag));
    buf_clear(&text);
    buf_str(&text, STR("{\"format-version\":2,\"location\":\"-\",\"default-spec-id\":0,"
                       "\"partition-specs\":[{\"spec-id\":0,\"fields\":[]}],\"properties\":{"
                       "\"write.parquet.row-group-size-bytes\":\"16777216\"},\"schemas\":["));
    foreign_write_iceberg_schema(&checkpoint->columns, NULL, &text);
    buf_str(&text, STR("]}"));
    TRY(json_parse_buf(&text, diag, &json));
    return table_parse(json, arena, diag, out);
}

static status store_files(struct checkpoint *checkpoint, struct arena *arena, struct diag *diag)
{
    struct foreign_store *store = checkpoint->out.store;
    int64_t version = checkpoint->state->version;
    struct rows_made made;
    TRY(rows_finish(checkpoint->batch, uuid_v4(&store->prng), diag, &made));
    ASSERT(made.file_count == 1);
    const struct rows_file *file = &made.files[0];
    struct foreign_piece *pieces = ARENA_ARRAY(arena, struct foreign_piece, file->piece_count);
    struct str location = checkpoint->out.file, hint = checkpoint->out.hint;
    struct str text = arena_printf(
        arena, "{\"version\":%" PRId64 ",\"size\":%" PRIu64 ",\"numOfAddFiles\":%" PRIu64 "}",
        version, checkpoint->actions, checkpoint->files);
    if (pieces == NULL || location.data == NULL || hint.data == NULL || text.data == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < file->piece_count; i++)
        pieces[i].bytes = file->pieces[i];
    status put = store->put_new(store, location, pieces, file->piece_count, diag);
    if (put.code == STATUS_ALREADY_EXISTS) { /* a client was first, and writes the hint */
        diag_reset(diag);
        return OK;
    }
    TRY(put);
    TRY(store->keep(store, diag));
    return store->replace(store, hint, text, diag);
}

static status write_all(struct checkpoint *checkpoint, const struct delta_segment *segment,
                        struct arena *arena, struct diag *diag)
{
    struct foreign_store *store = checkpoint->store;
    const struct delta_reading reading = {
        store, (1U << DELTA_SIDECAR) - 1, true, NULL, add_action, checkpoint};
    struct rows_options options = {.file_bytes = UINT64_MAX / 2, .allocator = store->allocator};
    TRY(describe(checkpoint, arena, diag, &options.metadata));
    TRY(rows_create(&options, diag, &checkpoint->batch));
    status result = delta_replay(segment, &reading, diag);
    if (is_ok(result) && checkpoint->out.store != NULL)
        result = store_files(checkpoint, arena, diag);
    rows_destroy(checkpoint->batch);
    return result;
}

status delta_checkpoint_write(struct foreign_store *store, const struct delta_segment *segment,
                              const struct delta_state *state, struct arena *arena,
                              struct diag *diag, uint64_t *out_actions)
{
    struct checkpoint checkpoint = {.store = store, .state = state, .out.store = store};
    ASSERT(segment->version > segment->checkpoint.version && state->protocol != NULL);
    checkpoint.out.file =
        delta_log_file(store->location, state->version, ".checkpoint.parquet", arena);
    checkpoint.out.hint =
        arena_printf(arena, "%.*s/" DELTA_LOG "/_last_checkpoint", STR_ARG(store->location));
    status result = write_all(&checkpoint, segment, arena, diag);
    *out_actions = checkpoint.actions;
    return result;
}

status delta_checkpoint_copy(struct foreign_store *store, const struct delta_segment *segment,
                             const struct delta_checkpoint_copy *copy, struct arena *arena,
                             struct diag *diag)
{
    struct delta_state state;
    struct checkpoint checkpoint = {.store = store, .state = &state, .out = *copy};
    TRY(delta_state_replay(store, segment, arena, diag, &state));
    /* A feature that tarn does not know may have fields that the checkpoint would lose. */
    TRY(delta_protocol_check(state.protocol, true, diag));
    return write_all(&checkpoint, segment, arena, diag);
}
