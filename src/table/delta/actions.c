/* SPDX-License-Identifier: Apache-2.0 */
/*
 * actions.c - reads the actions of commits and checkpoints. A large commit is read in pieces, so
 * memory follows its longest line.
 */
#include "table/delta/actions.h"

#include "table/parquet/records.h"

enum { PIECE_BYTES = 8 << 20, KEPT_BYTES = 1 << 20 };

const char *delta_kind_name(enum delta_kind kind)
{
    static const char *const names[] = {"protocol", "metaData", "txn",     "domainMetadata",
                                        "add",      "remove",   "sidecar", "commitInfo"};
    return names[kind];
}

struct reader {
    const struct delta_reading *reading;
    struct arena arena; /* of one action */
    size_t number;
    enum delta_kind kind; /* of the records that are being read */
    bool follows_sidecars;
};

static status read_parquet(const struct delta_reading *reading, struct str location,
                           bool follows_sidecars, struct diag *diag);

static status read_sidecar(struct reader *reader, const struct json *body, struct diag *diag)
{
    struct delta_reading files = *reader->reading;
    struct str table = files.store->location;
    struct str key = delta_key_of_path(table, json_text(body, "path"), &reader->arena);
    files.kinds &= 1U << DELTA_ADD | 1U << DELTA_REMOVE;
    if (key.data == NULL)
        return NO_MEMORY(diag);
    struct str location =
        arena_printf(&reader->arena, "%.*s/" DELTA_LOG "/_sidecars/%.*s", STR_ARG(table),
                     STR_ARG(str_from_pos(key, (size_t)(str_rfind(key, '/') + 1))));
    if (location.data == NULL)
        return NO_MEMORY(diag);
    return files.kinds == 0 ? OK : read_parquet(&files, location, false, diag);
}

static status take_action(struct reader *reader, enum delta_kind kind, const struct json *body,
                          struct diag *diag)
{
    const struct delta_reading *reading = reader->reading;
    struct delta_action action = {kind, body, reader->number, &reader->arena};
    if (kind == DELTA_SIDECAR && reader->follows_sidecars)
        TRY(read_sidecar(reader, body, diag));
    if ((reading->kinds >> kind & 1) == 0)
        return OK;
    if (kind == DELTA_ADD || kind == DELTA_REMOVE) {
        struct str path = json_text(body, "path");
        action.key = delta_key_of_path(reading->store->location, path, &reader->arena);
        action.vector = json_get(body, "deletionVector");
        if (action.key.data == NULL)
            return NO_MEMORY(diag);
        if (action.key.size == 0 || str_find(action.key, '\0') >= 0 || !str_is_utf8(action.key))
            return FAIL(diag, INVALID, "an action %s has no valid path", delta_kind_name(kind));
        if (json_is_null(action.vector))
            action.vector = NULL;
        if (reading->wants != NULL && !reading->wants(reading->context, action.key))
            return OK;
    }
    return reading->take(reading->context, &action, diag);
}

/* --- lines --- */

static status read_line(struct reader *reader, struct str line, struct diag *diag)
{
    const struct json *json = NULL, *body;
    struct str key;
    arena_rewind(&reader->arena, KEPT_BYTES);
    status parsed = json_parse_document(&reader->arena, line, diag, &json);
    /* Writers put anything there, and no reader needs it. */
    if (parsed.code == STATUS_INVALID && str_starts(line, STR("{\"commitInfo\":"))) {
        diag_reset(diag);
        return take_action(reader, DELTA_COMMIT_INFO, NULL, diag);
    }
    TRY(parsed);
    if (!json_is(json, JSON_OBJECT))
        return FAIL(diag, INVALID, "line %zu is no JSON object", reader->number + 1);
    for (struct json_iter iter = json_iter(json); json_next(&iter, &key, &body);) {
        for (enum delta_kind kind = 0; kind < DELTA_KINDS; kind++) {
            if (!str_is(key, delta_kind_name(kind)) || json_is_null(body))
                continue;
            if (!json_is(body, JSON_OBJECT))
                return FAIL(diag, INVALID, "the action in line %zu is no object",
                            reader->number + 1);
            TRY(take_action(reader, kind, body, diag));
        }
    }
    return OK;
}

static status read_text(struct reader *reader, struct str text, struct diag *diag)
{
    for (struct str line; text.size > 0 && str_split(&text, '\n', &line);) {
        line = str_trim(line);
        if (line.size == 0)
            continue;
        TRY(read_line(reader, line, diag));
        reader->number++;
    }
    return OK;
}

static status read_in_pieces(struct reader *reader, struct str location, struct arena *arena,
                             struct diag *diag)
{
    struct foreign_store *store = reader->reading->store;
    size_t piece = PIECE_BYTES;
    uint64_t size = 0;
    struct str text;
    TRY(store->size(store, location, diag, &size));
    for (uint64_t at = 0; at < size; at += text.size) {
        arena_reset(arena);
        TRY(store->read_range(store, location, at, u64_min(piece, size - at), arena, diag, &text));
        if (at + text.size < size)
            text.size = (size_t)(str_rfind(text, '\n') + 1);
        if (text.size == 0 && piece >= DELTA_ACTION_BYTES_MAX)
            return FAIL(diag, TOO_LARGE, "a line has more than %d bytes", DELTA_ACTION_BYTES_MAX);
        piece *= text.size == 0 ? 2 : 1;
        TRY(read_text(reader, text, diag));
    }
    return OK;
}

static status read_json(const struct delta_reading *reading, struct str location,
                        bool follows_sidecars, struct diag *diag)
{
    struct foreign_store *store = reading->store;
    struct reader reader = {.reading = reading, .follows_sidecars = follows_sidecars};
    struct arena arena;
    struct str text;
    if (location.data == NULL)
        return NO_MEMORY(diag);
    arena_init(&arena, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    arena_init(&reader.arena, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    status result = store->reader.read(&store->reader, location, PIECE_BYTES, &arena, diag, &text);
    if (is_ok(result)) {
        result = read_text(&reader, text, diag);
    } else if (result.code == STATUS_TOO_LARGE) {
        diag_reset(diag);
        result = read_in_pieces(&reader, location, &arena, diag);
    }
    arena_deinit(&reader.arena);
    arena_deinit(&arena);
    return foreign_blame(result, location, diag);
}

status delta_read_commit(const struct delta_reading *reading, struct str location,
                         struct diag *diag)
{
    return read_json(reading, location, false, diag);
}

status delta_read_lines(const struct delta_reading *reading, struct str text, struct diag *diag)
{
    struct reader reader = {.reading = reading};
    arena_init(&reader.arena, reading->store->allocator, FOREIGN_ARENA_BYTES_MAX);
    status result = read_text(&reader, text, diag);
    arena_deinit(&reader.arena);
    return foreign_blame(result, STR("a Delta commit"), diag);
}

/* --- Parquet --- */

static const char *const *fields_of(enum delta_kind kind, bool with_stats)
{
    static const char *const protocol[] = {"minReaderVersion", "minWriterVersion", "readerFeatures",
                                           "writerFeatures", NULL};
    static const char *const metadata[] = {"id",          "name",          "description",
                                           "format",      "schemaString",  "partitionColumns",
                                           "createdTime", "configuration", NULL};
    static const char *const txn[] = {"appId", "version", "lastUpdated", NULL};
    static const char *const domain[] = {"domain", "configuration", "removed", NULL};
    static const char *const file[] = {"path", "partitionValues", "size", "deletionVector", NULL};
    static const char *const whole_file[] = {"path",
                                             "partitionValues",
                                             "size",
                                             "deletionVector",
                                             "modificationTime",
                                             "dataChange",
                                             "stats",
                                             "tags",
                                             "baseRowId",
                                             "defaultRowCommitVersion",
                                             "clusteringProvider",
                                             "deletionTimestamp",
                                             "extendedFileMetadata",
                                             NULL};
    static const char *const *const all[] = {protocol, metadata, txn, domain, file, file, file};
    return with_stats && kind >= DELTA_ADD ? whole_file : all[kind];
}

static bool wants_record(void *context, struct str path)
{
    struct reader *reader = context;
    const struct delta_reading *reading = reader->reading;
    arena_rewind(&reader->arena, KEPT_BYTES);
    struct str key = delta_key_of_path(reading->store->location, path, &reader->arena);
    return key.data == NULL || reading->wants(reading->context, key);
}

static status take_record(void *context, struct str text, struct diag *diag)
{
    struct reader *reader = context;
    const struct json *body;
    arena_rewind(&reader->arena, KEPT_BYTES);
    TRY(json_parse_document(&reader->arena, text, diag, &body));
    return take_action(reader, reader->kind, body, diag);
}

/* NULL: each file has its statistics as JSON, or none has them as a struct. */
static const struct parquet_node *parsed_stats_of(const struct parquet_file *file,
                                                  const struct parquet_node *add)
{
    const struct parquet_node *path = parquet_child(add, STR("path")),
                              *stats = parquet_child(add, STR("stats"));
    bool has_all =
        path != NULL && stats != NULL && path->kind == PARQUET_LEAF && stats->kind == PARQUET_LEAF;
    for (size_t i = 0; has_all && i < file->row_group_count; i++) {
        int64_t nulls = parquet_chunk(file, i, stats->first_column).nulls;
        has_all = nulls >= 0 && nulls == parquet_chunk(file, i, path->first_column).nulls;
    }
    return has_all ? NULL : parquet_child(add, STR("stats_parsed"));
}

static status read_columns(struct reader *reader, struct str location, struct arena *arena,
                           struct diag *diag)
{
    const struct delta_reading *reading = reader->reading;
    struct parquet_file file;
    struct parquet_node root;
    uint64_t size = 0;
    TRY(reading->store->size(reading->store, location, diag, &size));
    struct foreign_source source = foreign_source_of(reading->store, location, size);
    TRY(parquet_open_source(&source.base, arena, diag, &file));
    TRY(parquet_tree(&file, arena, diag, &root));
    for (enum delta_kind kind = 0; kind <= DELTA_SIDECAR; kind++) {
        bool is_file = kind == DELTA_ADD || kind == DELTA_REMOVE;
        struct parquet_records records = {
            .file = &file,
            .source = &source.base,
            .column = parquet_child(&root, str_from(delta_kind_name(kind))),
            .fields = fields_of(kind, reading->with_stats),
            .wants = is_file && reading->wants != NULL ? wants_record : NULL,
            .take = take_record,
            .context = reader};
        reader->kind = kind;
        if (kind == DELTA_ADD && reading->with_stats && records.column != NULL)
            records.typed = parsed_stats_of(&file, records.column);
        if (records.column != NULL && ((reading->kinds >> kind & 1) != 0 ||
                                       (kind == DELTA_SIDECAR && reader->follows_sidecars)))
            TRY(parquet_records_read(&records, arena->allocator, diag));
    }
    return OK;
}

static status read_parquet(const struct delta_reading *reading, struct str location,
                           bool follows_sidecars, struct diag *diag)
{
    struct reader reader = {.reading = reading, .follows_sidecars = follows_sidecars};
    struct arena arena;
    arena_init(&arena, reading->store->allocator, FOREIGN_ARENA_BYTES_MAX);
    arena_init(&reader.arena, reading->store->allocator, FOREIGN_ARENA_BYTES_MAX);
    status result = read_columns(&reader, location, &arena, diag);
    arena_deinit(&reader.arena);
    arena_deinit(&arena);
    return foreign_blame(result, location, diag);
}

status delta_read_checkpoint(const struct delta_reading *reading, struct str location,
                             struct diag *diag)
{
    return str_ends(location, STR(".json")) ? read_json(reading, location, true, diag)
                                            : read_parquet(reading, location, true, diag);
}

uint64_t delta_vector_id(const struct json *vector)
{
    if (vector == NULL)
        return 0;
    uint64_t seed =
        str_hash(json_text(vector, "storageType")) + (uint64_t)json_i64_or(vector, "offset", -1);
    return hash128(json_text(vector, "pathOrInlineDv"), seed).low;
}

struct str delta_stats_of(const struct json *add)
{
    struct str stats = json_text(add, "stats");
    return stats.size > 0 ? stats : json_text(add, "stats_parsed");
}
