/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_settle.c - tarn table settle. It changes one property: the table's name mapping, or a list
 * of columns that a rewrite may discard or convert.
 */
#include "cli/args.h"
#include "cli/verb.h"
#include "table/rewrite/file_census.h"

struct settling {
    struct cli *cli;
    const struct table *table;
    struct str column;
    const char *property;
    struct buf value;
};

static status find_field(const struct settling *self, struct str name, struct diag *diag,
                         const struct schema_field **out)
{
    *out = schema_field_by_name(self->table->schema, name);
    return *out != NULL ? OK : FAIL(diag, NOT_FOUND, "the table has no column %.*s", STR_ARG(name));
}

static status map_column(struct settling *self, struct str target, struct diag *diag)
{
    const struct table *table = self->table;
    struct str stored = table_property(table, NAME_MAPPING_PROPERTY);
    struct arena *arena = self->cli->arena;
    const struct schema_field *field;
    struct name_mapping mapping;
    bool is_changed;
    TRY(find_field(self, target, diag, &field));
    struct str parent = str_slice(target, 0, target.size - field->name.size);
    if (!str_starts(self->column, parent) || self->column.size == parent.size)
        return FAIL(diag, USAGE, "%.*s is in a struct, so the file's column must begin with %.*s",
                    STR_ARG(target), STR_ARG(parent));
    TRY(name_mapping_parse(arena, stored, diag, &mapping));
    if (stored.size == 0)
        TRY(name_mapping_follow(&mapping, NULL, table->schema, table->last_column_id, arena, diag,
                                &is_changed));
    struct str name = str_from_pos(self->column, parent.size);
    const struct schema_field *owner = schema_field_by_name(table->schema, self->column);
    const struct name_mapping *entry =
        owner == NULL ? NULL : name_mapping_with_id(&mapping, owner->id);
    if (entry != NULL && owner != field && entry->name_count == 1 && str_eq(entry->names[0], name))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "%.*s is a column of the table, which would lose the values of these files",
                    STR_ARG(self->column));
    TRY(name_mapping_assign(&mapping, field, name, arena, diag));
    self->property = NAME_MAPPING_PROPERTY;
    name_mapping_write(&mapping, &self->value);
    return OK;
}

static status list_column(struct settling *self, bool converts, struct diag *diag)
{
    const struct schema_field *field;
    const struct json *name;
    struct file_rules rules;
    struct json_writer w;
    if (converts)
        TRY(find_field(self, self->column, diag, &field));
    TRY(file_rules_read(self->table, self->cli->arena, diag, &rules));
    const struct json *known = converts ? rules.converted : rules.discarded;
    self->property = converts ? SETTLED_CONVERTED : SETTLED_DISCARDED;
    json_writer_init(&w, &self->value);
    jw_array(&w);
    for (struct json_iter iter = json_iter(known); json_next(&iter, NULL, &name);)
        jw_value(&w, name);
    if (!json_has_text(known, self->column))
        jw_str(&w, self->column);
    jw_end(&w);
    return OK;
}

/* A change of the schema may have changed the mapping, so the commit requires that there is
 * none. */
static status write_commit(struct cli *cli, const struct json *metadata, struct diag *diag,
                           struct buf *out)
{
    struct settling self = {cli, .column = str_from(cli->args->words[1])};
    struct json_writer w;
    buf_init(&self.value, cli->arena, SIZE_MAX);
    TRY(table_parse(metadata, cli->arena, diag, &self.table));
    TRY(args_has(cli->args, "as") ? map_column(&self, str_from(args_get(cli->args, "as")), diag)
                                  : list_column(&self, args_has(cli->args, "convert"), diag));
    TRY(buf_finish(&self.value, "a property", diag));
    buf_printf(
        out,
        "{\"requirements\":[{\"type\":\"assert-current-schema-id\",\"current-schema-id\":%d}],"
        "\"updates\":[{\"action\":\"set-properties\",\"updates\":",
        schema_id(self.table->schema));
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, self.property, buf_view(&self.value));
    jw_end(&w);
    buf_str(out, STR("}]}"));
    return buf_finish(out, "a commit", diag);
}

int cli_table_settle(struct cli *cli)
{
    const struct args *args = cli->args;
    const char *action = arena_printf(cli->arena, "settled the column %s of", args->words[1]).data;
    struct diag diag = {.count = 0};
    struct client client;
    struct reply reply;
    struct name name;
    struct buf body;
    if (args_has(args, "as") + args_has(args, "discard") + args_has(args, "convert") != 1)
        return print_problem(cli, CLI_USAGE, "give one of --as, --discard and --convert", NULL,
                             "`tarn conditions` shows which of them fit the table's files");
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str path = client_object_path(&client, &name, "tables");
    exit_code =
        client_need(&client, "GET", arena_printf(cli->arena, "%.*s?snapshots=refs", STR_ARG(path)),
                    STR(""), &reply);
    buf_init(&body, cli->arena, SIZE_MAX);
    if (exit_code == CLI_OK) {
        status written = write_commit(cli, json_get(reply.json, "metadata"), &diag, &body);
        exit_code = is_ok(written)
                        ? verb_send(&client, "POST", path, buf_view(&body), &name, "tables", action)
                        : print_status(cli, written, &diag, NULL);
    }
    client_close(&client);
    return exit_code;
}
