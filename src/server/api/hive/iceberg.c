/* SPDX-License-Identifier: Apache-2.0 */
/*
 * iceberg.c - Iceberg tables and views, whose clients write a metadata file and then name it here.
 *
 * I1  A commit always compares the metadata location, also under a lock: other writers take none.
 * I2  A commit that comes again is a success.
 * I3  The server reads only files in the folders of the table.
 */
#include "base/gzip.h"
#include "server/api/hive/hive_call.h"
#include "state/catalog/lookup.h"

enum { FILE_BYTES_MAX = 128 << 20, PIECE_BYTES = 64 << 10 };

status hive__modified(struct hive_call *self, struct str key, struct str is, struct str expected)
{
    diag_reset(self->diag);
    return FAIL(self->diag, COMMIT_FAILED,
                "The table has been modified. The parameter value for key '%.*s' is '%.*s'. The "
                "expected value was '%.*s'",
                STR_ARG(str_cut(key, 100)), STR_ARG(str_cut(is, 200)),
                STR_ARG(str_cut(expected, 200)));
}

static status read_file(struct hive_call *self, struct str file, struct str *out)
{
    struct object_store *store;

    TRY(hive__store(self, &store));
    status read = store->ops->read(store, file, FILE_BYTES_MAX, self->arena, self->diag, out);
    self->thrown = read.code == STATUS_NOT_FOUND ? 'M' : 0;
    TRY(read);
    if (gzip_is(*out))
        TRY(gzip_inflate(*out, FILE_BYTES_MAX, self->arena, self->diag, out));
    return json_parse_document(self->arena, *out, self->diag, &self->hive.metadata);
}

static status name_file(struct hive_call *self, struct hive_value table, struct str *out)
{
    self->hive.file = hive_parameter(table, HIVE_METADATA_LOCATION);
    if (self->hive.file.size == 0)
        return FAIL(self->diag, INVALID,
                    "An Iceberg table needs the parameter " HIVE_METADATA_LOCATION);
    return catalog_location_check(self->arena, &self->warehouse, self->hive.file,
                                  "The metadata location", self->diag, out);
}

/* I2. A registered file has its canonical name. */
static status has_file(struct hive_call *self, struct str now, struct str canonical, bool *out)
{
    *out = str_eq(now, self->hive.file) || str_eq(now, canonical);
    if (!*out && self->table.object == CATALOG_HIVE_ICEBERG)
        TRY(catalog_hive_had_file(&self->context, &self->table, self->hive.file, out));
    return OK;
}

/* --- a new table or view --- */

/* The client could not choose another folder if it has derived the folder from the table's name, or
 * if Iceberg's `migrate` makes the table. An import takes the tables as they are. */
static bool must_have_folder(struct hive_call *self, struct str location,
                             const struct json *properties)
{
    struct str folder = hive__place(self, location);

    return hive__is_import(self) || str_is(json_text(properties, "migrated"), "true") ||
           (folder.size > 0 &&
            str_eq_nocase(str_from_pos(folder, (size_t)(str_rfind(folder, '/') + 1)),
                          self->table.name));
}

static status describe_new(struct hive_call *self, struct str location,
                           const struct json *properties, struct catalog_request *request)
{
    struct buf body = hive__buf(self);

    buf_str(&body, STR("{\"name\":"));
    json_write_string(&body, self->table.name);
    buf_str(&body, STR(",\"metadata-location\":"));
    json_write_string(&body, self->hive.file);
    buf_str(&body, STR(",\"location\":"));
    json_write_string(&body, location);
    if (properties != NULL) {
        buf_str(&body, STR(",\"properties\":"));
        json_write(&body, properties);
    }
    if (must_have_folder(self, location, properties))
        buf_str(&body, STR(",\"x-shares-folder\":true"));
    if (hive__is_import(self))
        buf_printf(&body, ",\"x-imported\":true,\"overwrite\":%s",
                   hive__setting(self, HIVE_OVERWRITE).size > 0 ? "true" : "false");
    buf_byte(&body, '}');
    return hive__parse(self, &body, &request->body);
}

/* Whether the metadata names only files in its own folder, as a new table's does. tarn would read
 * and delete the others for this table, so they need `locate`, as in a registration. */
static bool names_only_own_files(struct hive_call *self, struct str location)
{
    static const char *const members[][2] = {{"metadata-log", "metadata-file"},
                                             {"snapshots", "manifest-list"},
                                             {"statistics", "statistics-path"},
                                             {"partition-statistics", "statistics-path"}};
    const struct json *item;

    for (size_t i = 0; i < COUNTOF(members); i++) {
        struct json_iter iter = json_iter(json_get(self->hive.metadata, members[i][0]));
        for (struct str file; json_next(&iter, NULL, &item);)
            if (!json_as_str(json_get(item, members[i][1]), &file) ||
                !catalog_is_within(&self->context, file, location))
                return false;
    }
    return true;
}

status hive__create_iceberg(struct hive_call *self, struct hive_value table)
{
    struct catalog_request request =
        hive__request(self, hive_format_of(table) == HIVE_ICEBERG_VIEW ? CATALOG_VIEW_REGISTER
                                                                       : CATALOG_TABLE_REGISTER);
    struct catalog_hive_summary there;
    struct str file, location = STR("");
    bool is_repeated = false;

    TRY(name_file(self, table, &file));
    if (is_ok(hive__find(self, CATALOG_TABLE_LOAD)) && self->table.object != CATALOG_HIVE_OWN) {
        TRY(catalog_hive_summarize(&self->context, &self->table, &there));
        TRY(has_file(self, there.metadata_location, file, &is_repeated));
    }
    diag_reset(self->diag);
    if (is_repeated)
        return OK;
    self->hive.kind = CATALOG_HIVE_CREATION;
    request.hive = hive__is_import(self) ? NULL : &self->hive; /* An import is a registration. */
    /* I3: the caller must be free to put a table where the file is. */
    TRY(describe_new(self, file, NULL, &request));
    TRY(hive__try(self, &request));
    TRY(read_file(self, file, &request.metadata_file));
    (void)json_as_str(json_get(self->hive.metadata, "location"), &location);
    TRY(describe_new(self, location, json_get(self->hive.metadata, "properties"), &request));
    if (!catalog_is_within(&self->context, file, location) || !names_only_own_files(self, location))
        request.hive = NULL;
    if (request.hive != NULL)
        TRY(hive__check_location(self, table, location));
    return hive__submit(self, &request);
}

/* --- a commit --- */

static status load_metadata(struct hive_call *self, const struct json **out)
{
    struct catalog_request request = hive__request(
        self, self->table.object == CATALOG_HIVE_VIEW ? CATALOG_VIEW_LOAD : CATALOG_TABLE_LOAD);
    struct buf text = hive__buf(self);
    struct catalog_response response;
    struct catalog_stream *stream;
    status result = OK;

    TRY(catalog_read(&self->context, &request, &response));
    TRY(catalog_stream_open(self->context.view, self->arena, &response, self->diag, &stream));
    for (bool is_end = false; is_ok(result) && !is_end;) {
        char *piece = buf_reserve(&text, PIECE_BYTES);
        size_t size = 0;
        result = piece == NULL
                     ? NO_MEMORY(self->diag)
                     : catalog_stream_fill(stream, piece, PIECE_BYTES, self->diag, &size, &is_end);
        text.size += size;
    }
    catalog_stream_close(stream);
    TRY(result);
    TRY(hive__parse(self, &text, out));
    *out = json_get(*out, "metadata");
    return OK;
}

static status commit(struct hive_call *self, struct str file)
{
    bool is_view = self->table.object == CATALOG_HIVE_VIEW, is_foreign = false;
    struct catalog_request request =
        hive__request(self, is_view ? CATALOG_VIEW_REPLACE : CATALOG_TABLE_COMMIT);
    struct buf body = hive__buf(self);
    const struct json *before;
    struct str bytes, location = STR("");

    if (self->access.is_enforced)
        TRY(catalog_file_is_foreign(&self->context, &self->warehouse, self->table.id, 0, file,
                                    &is_foreign));
    TRY(read_file(self, file, &bytes));
    (void)json_as_str(json_get(self->hive.metadata, "location"), &location);
    TRY(load_metadata(self, &before));
    /* I3. A table that moves has its file in the new folder, which the commit must be given. */
    if (is_foreign &&
        (!catalog_is_within(&self->context, file, location) ||
         !json_equal(json_get(before, is_view ? "view-uuid" : "table-uuid"),
                     json_get(self->hive.metadata, is_view ? "view-uuid" : "table-uuid"))))
        return FAIL(self->diag, DENIED, "the metadata file is outside the folders of the table");
    TRY(is_view ? catalog_hive_view_commit(&self->context, before, &self->hive, &body)
                : catalog_hive_table_commit(&self->context, before, &self->hive, &body));
    TRY(hive__parse(self, &body, &request.body));
    request.hive = &self->hive;
    /* Commit an empty update, so that the client's file still becomes the current metadata
     * location. */
    if (json_size(json_get(request.body, "updates")) == 0 && !is_view) {
        buf_clear(&body);
        buf_str(&body, STR("{\"updates\":[{\"action\":\"set-properties\",\"updates\":{}}]}"));
        TRY(hive__parse(self, &body, &request.body));
    }
    return hive__submit(self, &request);
}

/* --- parameters, as ALTER TABLE of an engine without Iceberg's library changes them --- */

static status parameters_of(struct hive_call *self, struct hive_value table,
                            const struct json **out)
{
    struct buf text = hive__buf(self);
    struct hive_value value;
    struct json_writer w;

    json_writer_init(&w, &text);
    jw_object(&w);
    for (struct hive_iter iter = hive_iter(hive_field(table, TABLE_PARAMETERS, HIVE_MAP));
         hive_next(&iter, &value);) {
        struct str name = hive_as_text(iter.key);
        if (hive__is_own_parameter(name) || hive_is_statistic(name) ||
            str_starts(name, STR("spark.sql.")) || str_starts(name, STR("last_modified_")))
            continue;
        jw_key_str(&w, name);
        jw_str(&w, hive_as_text(value));
    }
    jw_end(&w);
    return hive__parse(self, &text, out);
}

static status change_parameters(struct hive_call *self, struct hive_value table)
{
    struct catalog_request request =
        hive__request(self, self->table.object == CATALOG_HIVE_VIEW ? CATALOG_VIEW_REPLACE
                                                                    : CATALOG_TABLE_COMMIT);
    struct buf served = hive__buf(self), updates = hive__buf(self), body = hive__buf(self);
    const struct json *before, *after;
    struct str was, is;

    TRY(hive__write_table(self, false, &served));
    struct hive_value old = hive_struct_of(buf_view(&served));
    TRY(hive__spell(self, hive_location(old), &was));
    TRY(hive__spell(self, hive_location(table), &is));
    if (!hive__is_same(self, was, is) ||
        !hive_equal(
            hive_field(hive_field(old, TABLE_STORAGE, HIVE_STRUCT), STORAGE_COLUMNS, HIVE_LIST),
            hive_field(hive_field(table, TABLE_STORAGE, HIVE_STRUCT), STORAGE_COLUMNS, HIVE_LIST)))
        return THROW(
            self, 'O',
            "Only an Iceberg client can change the columns or the location of an Iceberg table");
    TRY(parameters_of(self, old, &before));
    TRY(parameters_of(self, table, &after));
    catalog_hive_property_updates(before, after, &updates);
    TRY(buf_finish(&updates, "a commit", self->diag));
    if (updates.size == 0)
        return OK;
    buf_printf(&body, "{\"updates\":[%.*s]}", STR_ARG(str_from_pos(buf_view(&updates), 1)));
    TRY(hive__parse(self, &body, &request.body));
    return hive__submit(self, &request);
}

status hive__alter_iceberg(struct hive_call *self, struct hive_value table, struct str expected,
                           bool renames)
{
    struct catalog_hive_summary now;
    bool was_committed = false;
    struct str file;

    TRY(catalog_hive_summarize(&self->context, &self->table, &now));
    TRY(name_file(self, table, &file));
    TRY(has_file(self, now.metadata_location, file, &was_committed));
    if (expected.size == 0)
        expected = hive_parameter(table, HIVE_PREVIOUS_LOCATION);
    if (str_eq(now.metadata_location, self->hive.file) && expected.size == 0 && !renames)
        /* Delta's writers repeat here what they have put into the log. */
        return now.is_followed ? OK : change_parameters(self, table);
    /* The client is repeating a commit that has already succeeded (I2). */
    if (was_committed && (renames || str_eq(now.metadata_location, self->hive.file) ||
                          (expected.size > 0 && !str_eq(expected, now.metadata_location))))
        return OK;
    /* Compare the location even under a Hive lock, since other writers take no lock (I1). */
    if (!str_eq(expected, now.metadata_location))
        return hive__modified(self, STR(HIVE_METADATA_LOCATION), now.metadata_location, expected);
    self->hive.kind = CATALOG_HIVE_FILE;
    self->hive.id = self->table.id;
    self->hive.seen = now.metadata_location;
    status result = commit(self, file);
    if (result.code != STATUS_HELD && result.code != STATUS_COMMIT_FAILED)
        return result;
    /* Only with these words does the client know that nothing was committed. */
    struct str why = arena_copy(self->arena, str_from(diag_message(self->diag, result.code)));
    return hive__modified(self, STR(HIVE_METADATA_LOCATION), why, expected);
}
