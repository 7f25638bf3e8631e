/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unity_requests.c - requests that change a table.
 *
 * What a commit does is read from its file (rest/delta.c). The columns, properties and protocol
 * that clients send beside it are not needed. Until then the request has a body without changes.
 */
#include "base/property.h"
#include "server/api/forward.h"
#include "server/api/unity/unity_call.h"
#include "table/delta/settings.h"
#include "table/delta/to_iceberg/draft.h"

#define ONE_COLUMN                                                                                 \
    "{\"type\":\"struct\",\"schema-id\":0,"                                                        \
    "\"fields\":[{\"id\":1,\"name\":\"c\",\"type\":\"int\",\"required\":false}]}"

/* Staging only chooses the uuid and the location. */
status unity__stage(struct unity_call *self)
{
    struct json_writer *w = unity__begin(self);

    jw_object(w);
    jw_put_str(w, "name", self->staged.name);
    jw_put_nonempty(w, "location", self->staged.location);
    jw_put_bool(w, "stage-create", true);
    jw_put_raw(w, "schema", STR(ONE_COLUMN));
    jw_end(w);
    return unity__send(self);
}

status unity__parse_staging(struct unity_call *self)
{
    TRY(json_need_str(self->sent, "name", "the request", &self->call.diag, &self->staged.name));
    return unity__stage(self);
}

/* The table is staged again in the same place. So the caller gets keys only if it may still create
 * the table, and no other table has taken the place. */
status unity__parse_staged_credentials(struct unity_call *self)
{
    struct api_call *call = &self->call;

    if (!node_is_leader(call->api->node)) /* the request goes on to the leader */
        return forward_may(call->exchange)
                   ? OK
                   : FAIL(&call->diag, NOT_LEADER, "only the leader knows staged tables");
    TRY(stagings_find(call->api->stagings, self->staged.id, call->exchange->arena, &call->diag,
                      &self->staged));
    call->request.warehouse = self->staged.warehouse;
    call->request.ident.level_count = 1;
    self->schema = self->staged.schema;
    call->delta.uuid = self->staged.id;
    return unity__stage(self);
}

static status register_folder(struct unity_call *self, struct str folder)
{
    struct catalog_request *request = &self->call.request;
    struct json_writer *w = unity__begin(self);

    while (str_ends(folder, STR("/")))
        folder.size--;
    TRY(TEXT_PRINTF(self->call.exchange->arena, folder, &self->call.diag, "%.*s/" DELTA_LOG,
                    STR_ARG(folder)));
    request->op = CATALOG_TABLE_REGISTER;
    jw_object(w);
    jw_put_str(w, "name", request->ident.name);
    jw_put_str(w, "metadata-location", folder);
    jw_end(w);
    return unity__send(self);
}

status unity__parse_external(struct unity_call *self)
{
    struct str location;

    TRY(unity__names_of_body(self, "schema_name", "name"));
    if (!str_is(json_text(self->sent, "table_type"), "EXTERNAL") ||
        !str_is(json_text(self->sent, "data_source_format"), "DELTA"))
        return FAIL(&self->call.diag, INVALID,
                    "This route takes EXTERNAL tables of the format DELTA. Managed tables are "
                    "created by /delta/v1");
    TRY(json_need_str(self->sent, "storage_location", "the request", &self->call.diag, &location));
    return register_folder(self, location);
}

status unity__parse_create(struct unity_call *self)
{
    struct api_call *call = &self->call;
    const struct json *properties = json_get(self->sent, "properties");

    TRY(json_need_str(self->sent, "name", "the request", &call->diag, &call->request.ident.name));
    TRY(json_need_str(self->sent, "location", "the request", &call->diag, &call->new_location));
    if (call->request.ident.name.size == 0)
        return FAIL(&call->diag, INVALID, "the table's name is empty");
    if (str_is(json_text(self->sent, "table-type"), "EXTERNAL"))
        return register_folder(self, call->new_location);
    TRY(json_need_str(properties, DELTA_TABLE_ID, "the properties of a managed table", &call->diag,
                      &call->delta.uuid));
    call->delta.has_commit = true;
    call->delta.commit = (struct delta_staged){0, STR("")};
    (void)unity__begin(self);
    catalog_delta_begin_creation(&self->text, call->delta.uuid, call->new_location,
                                 DELTA_FORMAT_VERSION);
    buf_str(&self->text,
            STR(",{\"action\":\"add-schema\",\"schema\":" ONE_COLUMN "},"
                "{\"action\":\"set-current-schema\",\"schema-id\":-1},"
                "{\"action\":\"add-spec\",\"spec\":{\"spec-id\":0,\"fields\":[]}},"
                "{\"action\":\"set-default-spec\",\"spec-id\":-1}" FOREIGN_UNSORTED "]}"));
    return unity__send(self);
}

static status take_commit(struct unity_call *self, const struct json *commit)
{
    struct catalog_delta *delta = &self->call.delta;
    struct diag *diag = &self->call.diag;
    const struct json *one;

    if (delta->has_commit)
        return FAIL(diag, INVALID, "a request may have one add-commit");
    delta->has_commit = true;
    TRY(json_need_i64(commit, "version", "a commit", diag, &delta->commit.version));
    TRY(json_need_str(commit, "file-name", "a commit", diag, &delta->commit.name));
    if (delta->commit.version < 1 ||
        !delta_is_staged_name(delta->commit.name, delta->commit.version))
        return FAIL(diag, INVALID,
                    "a commit needs a version from 1 on, and the file-name <version>.<uuid>.json");
    for (struct json_iter iter = json_iter(json_get(self->sent, "requirements"));
         json_next(&iter, NULL, &one);) {
        struct str type = json_text(one, "type");
        if (str_is(type, "assert-table-uuid"))
            delta->uuid = json_text(one, "uuid");
        else if (!str_is(type, "assert-etag")) /* the version says more */
            return FAIL(diag, INVALID, "unknown requirement \"%.*s\"", STR_ARG(str_cut(type, 100)));
    }
    return delta->uuid.size > 0
               ? OK
               : FAIL(diag, INVALID, "a commit needs the requirement assert-table-uuid");
}

status unity__parse_commit(struct unity_call *self)
{
    struct api_call *call = &self->call;
    const struct json *updates, *update;
    struct str changes = STR("");
    bool only_tells = false;

    TRY(json_need_array(self->sent, "updates", "the request", &call->diag, &updates));
    for (struct json_iter iter = json_iter(updates); json_next(&iter, NULL, &update);) {
        struct str action = json_text(update, "action");
        if (str_is(action, "add-commit"))
            TRY(take_commit(self, json_get(update, "commit")));
        else if (str_is(action, "update-metadata-snapshot-version"))
            only_tells = true; /* of a commit by path, which the table will follow */
        else if (!str_is(action, "set-latest-backfilled-version"))
            changes = action.size > 0 ? action : STR("an update");
    }
    if (call->delta.has_commit) {
        ASSERT(call->delta.commit.version >= 1 && call->delta.uuid.size > 0);
        jw_raw(unity__begin(self), STR("{\"requirements\":[],\"updates\":[]}"));
        return unity__send(self);
    }
    if (changes.size > 0 && !only_tells)
        return FAIL(&call->diag, INVALID, "%.*s needs a Delta commit that makes this change",
                    STR_ARG(str_cut(changes, 100)));
    call->request.op = CATALOG_TABLE_LOAD;
    return OK;
}

static void write_name(struct unity_call *self, const char *key, struct str name)
{
    struct json_writer *w = &self->w;

    jw_put_object(w, key);
    jw_put_array(w, "namespace");
    jw_str(w, self->schema);
    jw_end(w);
    jw_put_str(w, "name", name);
    jw_end(w);
}

status unity__parse_rename(struct unity_call *self)
{
    struct str name;

    TRY(json_need_str(self->sent, "new-name", "the request", &self->call.diag, &name));
    jw_object(unity__begin(self));
    write_name(self, "source", self->call.request.ident.name);
    write_name(self, "destination", name);
    jw_end(&self->w);
    return unity__send(self);
}

/* The catalog keeps the files of a table that is not managed. */
status unity__parse_drop(struct unity_call *self)
{
    self->call.request.purge = true;
    return OK;
}
