/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_glue.c - a plan from the listings of AWS Glue.
 *
 * The plan keeps only names. Each table is fetched again when its turn comes, so that an Iceberg
 * table gets the metadata file of that moment.
 */
#include "cli/import/glue.h"

enum { PAGE_SIZE = 100, PAGE_BYTES_MAX = 1 << 30 };

struct listing {
    struct cli *cli;
    struct import_plan *plan;
    struct glue *glue;
    struct diag *diag;
    struct str database;
    bool has_database;
};
typedef status entry_visit(struct listing *self, struct str name, const struct json *entry);

static status visit_page(struct listing *self, const struct json *page, entry_visit *visit)
{
    const struct json *entry;

    for (struct json_iter iter = json_iter(page); json_next(&iter, NULL, &entry);) {
        if (json_text(entry, "Name").size == 0)
            return FAIL(self->diag, INVALID, "Glue lists an entry without a name");
        TRY(visit(self, json_text(entry, "Name"), entry));
    }
    if (self->cli->is_interactive)
        fprintf(self->cli->err, "\r%zu found in Glue ", self->plan->count);
    return OK;
}

static status list(struct listing *self, struct glue_request request, const char *member,
                   entry_visit *visit)
{
    struct arena arena;
    status result;

    request.page_size = PAGE_SIZE;
    arena_init(&arena, allocator_heap(), PAGE_BYTES_MAX);
    do {
        struct arena last = arena; /* It has the token. */
        const struct json *page = NULL;
        arena_init(&arena, allocator_heap(), PAGE_BYTES_MAX);
        result = glue_page(self->glue, &request, member, &arena, self->diag, &page);
        arena_deinit(&last);
        if (is_ok(result))
            result = visit_page(self, page, visit);
    } while (is_ok(result) && request.token.size > 0);
    arena_deinit(&arena);
    return result;
}

static status visit_table(struct listing *self, struct str table, const struct json *entry)
{
    const struct name name = {.levels = {self->database, table}, .count = 2};
    const char *left = glue_why_left(entry);

    if (left != NULL)
        return import_add_other(self->plan, NULL, &name, IMPORT_LEFT, str_from(left), self->diag);
    return import_add(self->plan, CATALOG_OBJECT_TABLE, &name, STR(""), STR(""), self->diag);
}

static status visit_database(struct listing *self, struct str database, const struct json *entry)
{
    const struct name name = {.levels = {database}, .count = 1};
    const char *left = glue_why_left(entry);

    self->has_database = true;
    if (self->plan->account.size == 0)
        TRY(TEXT_COPY(self->plan->arena, self->plan->account,
                      str_cut(json_str_or(entry, "CatalogId", STR("")), 255), self->diag));
    if (left != NULL)
        return import_leave_namespace(self->plan, "database", &name, str_from(left), self->diag);
    TRY(import_add_namespace(self->plan, &name, STR(""), self->diag));
    self->database = database;
    status result =
        list(self, (struct glue_request){"GetTables", database}, "TableList", visit_table);
    /* Otherwise the import ends, since the database's tables would be missing without notice. */
    if (result.code != STATUS_DENIED || import_may_want_below(self->plan, &name))
        return result;
    diag_reset(self->diag);
    return OK;
}

status import_from_glue(struct cli *cli, struct import_plan *plan, struct glue *glue,
                        struct diag *diag)
{
    struct listing listing = {cli, plan, glue, diag};

    plan->region = glue_region(glue);
    plan->account = glue_catalog_id(glue);
    plan->never = "permissions, functions, column statistics, partition indexes and table "
                  "optimizers";
    status result =
        list(&listing, (struct glue_request){"GetDatabases"}, "DatabaseList", visit_database);
    if (cli->is_interactive)
        fputc('\n', cli->err);
    if (!is_ok(result) || listing.has_database)
        return result;
    /* Otherwise a repeated import would succeed, and report every table as gone. */
    return FAIL(diag, NOT_FOUND,
                "Glue has no databases in the region %.*s for the account %.*s: check "
                "--from-region, --from-catalog-id and the credentials",
                STR_ARG(plan->region), STR_ARG(import_account(plan)));
}

status glue_get_database(struct glue *glue, struct str name, struct arena *arena, struct diag *diag,
                         struct hive_value *out)
{
    const struct json *answer, *entry;

    TRY(glue_call(glue, &(struct glue_request){"GetDatabase", .name = name}, arena, diag, &answer));
    TRY(json_need_object(answer, "Database", "Glue's answer", diag, &entry));
    return glue_database(entry, arena, diag, out);
}

status glue_get_table(struct glue *glue, struct str database, struct str name, bool takes_guarded,
                      struct arena *arena, struct diag *diag, struct hive_value *out,
                      struct str *out_note)
{
    const struct json *answer, *entry;
    status result =
        glue_call(glue, &(struct glue_request){"GetTable", database, name}, arena, diag, &answer);

    if (result.code == STATUS_NOT_FOUND) {
        diag_reset(diag);
        *out = (struct hive_value){HIVE_ABSENT};
        return OK;
    }
    TRY(result);
    TRY(json_need_object(answer, "Table", "Glue's answer", diag, &entry));
    TRY(glue_table(entry, arena, diag, out, out_note));
    return takes_guarded ? OK : glue_check_unguarded(entry, diag);
}
