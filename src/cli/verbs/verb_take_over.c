/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_take_over.c - tarn warehouse take-over: lets this cluster delete files in a warehouse, or in
 * its imported and exported tables.
 *
 * Afterwards the files of commits that the catalog does not know look like orphans. So the command
 * first finds such commits, and goes on only when they are registered or given up.
 */
#include "cli/args.h"
#include "cli/verb.h"

#include <fnmatch.h>

enum { RELEASED_AT_ONCE = 500 };

struct found {
    const struct json *table;
    struct str name, newer;
    bool is_imported; /* or exported */
    bool continues, is_unfinished, is_lost;
    bool is_own;        /* A later state of this catalog has written the newer file. */
    struct str refusal; /* why its commits cannot be kept, although they continue; may be empty */
    struct str moved_to;
};

struct take_over {
    struct cli *cli;
    struct client client;  /* of the management API */
    struct client catalog; /* of Iceberg's API */
    const char *warehouse;
    struct str path;
    bool is_owned;
    struct buf found;  /* struct found: tables that are imported or have unknown commits */
    struct buf purged; /* struct str: dropped tables whose files will be deleted */
    size_t checked, imported, newer, diverged, unfinished, refused, lost;
    size_t revived; /* Giving up their commits would bring erased rows back. */
};

static struct str path_of(const struct take_over *self, const char *rest)
{
    return arena_printf(self->cli->arena, "%.*s%s", STR_ARG(self->path), rest);
}

/* --- looking --- */

static bool is_chosen(const struct take_over *self, struct str name)
{
    const char *patterns[ARGS_MAX];
    size_t count = args_all(self->cli->args, "only", patterns);
    const char *text = count > 0 ? arena_copy(self->cli->arena, name).data : NULL;
    for (size_t i = 0; i < count; i++)
        if (text != NULL && fnmatch(patterns[i], text, 0) == 0)
            return true;
    return count == 0;
}

static bool is_erased(const struct found *found)
{
    return json_bool_or(found->table, "has-later-erasure", false);
}

static int take_table(void *context, const struct json *table)
{
    struct take_over *self = context;
    struct found found = {
        table,
        client_name_text(&self->client, json_get(table, "namespace"), json_text(table, "name")),
        json_text(table, "newer-metadata-location"),
        json_bool_or(table, "imported", false) || json_bool_or(table, "exported", false),
        json_bool_or(table, "continues", false),
        json_bool_or(table, "unfinished", false),
        json_bool_or(table, "lost", false),
        json_bool_or(table, "is-own", false),
        json_text(table, "refusal"),
        json_text(table, "moved-to")};
    if (found.moved_to.size > 0)
        found.newer = json_str_or(table, "moved-metadata-location", found.moved_to);
    if (found.moved_to.size > 0 && json_get(table, "moved-metadata-location") == NULL)
        found.refusal = STR("It has moved to a folder that this command cannot register here. Drop "
                            "it without a purge, and register its newest metadata file where it "
                            "belongs. Add its forbids and policies there first");
    if (++self->checked % 100 == 0 && self->cli->is_interactive)
        fprintf(self->cli->err, "%zu tables are checked\r", self->checked);
    /* In a warehouse that is owned, only imported tables change their standing. */
    if (!(found.is_imported || ((found.newer.size > 0 || found.is_lost) && !self->is_owned)) ||
        !is_chosen(self, found.name))
        return CLI_OK;
    self->imported += found.is_imported && !found.is_unfinished;
    self->unfinished += found.is_unfinished;
    self->newer += found.continues && found.refusal.size == 0;
    self->refused += found.refusal.size > 0;
    self->lost += found.is_lost;
    self->revived += is_erased(&found) && (!found.continues || found.refusal.size > 0);
    self->diverged += found.newer.size > 0 && !found.continues;
    buf_append(&self->found, &found, sizeof(found));
    return CLI_OK;
}

static int take_dropped(void *context, const struct json *dropped)
{
    struct take_over *self = context;
    struct str name =
        client_name_text(&self->client, json_get(dropped, "namespace"), json_text(dropped, "name"));
    if (json_bool_or(dropped, "purge", false) && !json_bool_or(dropped, "expired-snapshots", false))
        buf_append(&self->purged, &name, sizeof(name));
    return CLI_OK;
}

static int look(struct take_over *self)
{
    struct reply reply;
    int exit_code = client_need(&self->client, "GET", path_of(self, "/ownership"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    self->is_owned = json_bool_or(reply.json, "owned", false);
    if (!self->is_owned && args_has(self->cli->args, "only"))
        return print_problem(self->cli, CLI_USAGE, "--only chooses among imported tables",
                             "this cluster does not own the warehouse yet",
                             "take over the whole warehouse");
    if (!self->is_owned || json_u64_or(reply.json, "imported-tables", 0) > 0)
        exit_code = client_list(&self->client, path_of(self, "/ownership/tables"), "tables",
                                take_table, self);
    if (exit_code == CLI_OK && !self->is_owned)
        exit_code = client_list(&self->client, path_of(self, "/deleted-tabulars"), "tabulars",
                                take_dropped, self);
    if (exit_code == CLI_OK &&
        (self->found.failed != STATUS_OK || self->purged.failed != STATUS_OK))
        return print_problem(self->cli, CLI_FAILURE, "memory is exhausted", NULL, NULL);
    return exit_code;
}

/* --- showing --- */

static const char *finding_of(const struct found *found)
{
    if (found->is_unfinished)
        return "unfinished import";
    if (found->is_lost)
        return "files are gone";
    if (found->newer.size == 0)
        return json_bool_or(found->table, "exported", false) ? "exported" : "imported";
    if (found->moved_to.size > 0)
        return found->refusal.size > 0 ? "moved away" : "moved";
    if (found->refusal.size > 0)
        return "cannot be kept";
    return found->continues ? "newer commits" : "diverged";
}

static void print_reasons(const struct take_over *self)
{
    for (size_t i = 0; i < BUF_COUNT(self->found, struct found); i++) {
        const struct found *found = &BUF_ITEMS(self->found, struct found)[i];
        if (is_erased(found))
            fprintf(self->cli->err,
                    "%.*s: An erasure has removed rows since the backup, so --discard-newer does "
                    "not apply to this table\n",
                    STR_ARG(found->name));
        if (found->refusal.size > 0)
            fprintf(self->cli->err, "%.*s: %.*s\n", STR_ARG(found->name), STR_ARG(found->refusal));
    }
    if (self->lost > 0)
        fputs("note: a table whose files are gone was purged or moved after the backup. Drop it, "
              "and register it again if it has moved\n",
              self->cli->err);
}

static int print_findings(const struct take_over *self)
{
    static const char *const titles[] = {"table", "finding", "metadata-file"};
    struct print_table table;
    print_table_init(&table, self->cli, titles, COUNTOF(titles));
    for (size_t i = 0; i < BUF_COUNT(self->found, struct found); i++) {
        const struct found *found = &BUF_ITEMS(self->found, struct found)[i];
        const struct str cells[] = {found->name, str_from(finding_of(found)), found->newer};
        print_table_row(&table, cells);
    }
    for (size_t i = 0; i < BUF_COUNT(self->purged, struct str); i++) {
        const struct str cells[] = {BUF_ITEMS(self->purged, struct str)[i], STR("will be purged"),
                                    STR("")};
        print_table_row(&table, cells);
    }
    return table.rows > 0 || self->cli->format != CLI_TABLE ? print_table_end(&table) : CLI_OK;
}

/* --- deciding --- */

static bool asks_to_register(const struct take_over *self)
{
    char line[16] = "";
    if (!self->cli->is_interactive || args_has(self->cli->args, "yes"))
        return false;
    fprintf(self->cli->err, "Tables with newer commits: %zu. Register their newest files? [y/N] ",
            self->newer);
    fflush(self->cli->err);
    return fgets(line, sizeof(line), self->cli->in) != NULL && (line[0] == 'y' || line[0] == 'Y');
}

static int decide(const struct take_over *self, bool *out_registers)
{
    struct cli *cli = self->cli;
    bool gives_up = args_has(cli->args, "discard-newer");
    *out_registers = args_has(cli->args, "register-newer") ||
                     (self->newer > 0 && !gives_up && asks_to_register(self));
    if (self->revived > 0)
        return print_problem(
            cli, CLI_FAILURE, "nothing was taken over",
            "giving up the newer commits of some tables would bring erased rows back",
            "take the newest metadata file of each with `tarn table register "
            "--overwrite`, or drop these tables");
    if (self->newer > 0 && !*out_registers && !gives_up)
        return print_problem(
            cli, CLI_FAILURE, "nothing was taken over",
            "the store has commits that this catalog does not know",
            "say --register-newer to keep them, or --discard-newer to give them up");
    if (self->lost > 0 && self->lost == self->checked && !gives_up)
        return print_problem(cli, CLI_FAILURE, "nothing was taken over",
                             "the store has the files of no table",
                             "check that the warehouse's volume is mounted. If the tables are "
                             "really gone, add --discard-newer");
    if (self->refused > 0 && !gives_up)
        return print_problem(cli, CLI_FAILURE, "nothing was taken over",
                             "the newer commits of some tables cannot be kept",
                             "follow the advice above, or add --discard-newer to give up the "
                             "commits of those tables");
    if (self->diverged > 0 && !gives_up)
        return print_problem(
            cli, CLI_FAILURE, "nothing was taken over",
            "a diverged table has commits in the store that do not follow this catalog's",
            "decide which version is right: --discard-newer keeps this catalog's, as you want "
            "after "
            "`tarn import --force`, and `tarn table register --overwrite` takes the store's");
    return CLI_OK;
}

/* --- changing --- */

static int register_newer(struct take_over *self, const struct found *found)
{
    struct client *client = &self->catalog;
    struct name name = client_levels(json_get(found->table, "namespace"));
    struct json_writer w;
    struct reply reply;
    struct buf body;
    buf_init(&body, self->cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_str(&w, "name", json_text(found->table, "name"));
    jw_put_str(&w, "metadata-location", found->newer);
    jw_put_bool(&w, "overwrite", true);
    jw_end(&w);
    struct str path = arena_printf(self->cli->arena, "%.*s/register",
                                   STR_ARG(client_namespace_path(client, &name, name.count)));
    return client_need(client, "POST", path, buf_view(&body), &reply);
}

/* Without `file`, the table only forgets its Delta log. */
static int settle_own(struct take_over *self, const struct found *found, struct str file)
{
    struct json_writer w;
    struct reply reply;
    struct buf body;
    buf_init(&body, self->cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_object(&w, "newer");
    jw_put_value(&w, "namespace", json_get(found->table, "namespace"));
    jw_put_str(&w, "name", json_text(found->table, "name"));
    jw_put_nonempty(&w, "metadata-location", file);
    jw_end(&w);
    jw_end(&w);
    return client_need(&self->client, "POST", path_of(self, "/take-over"), buf_view(&body), &reply);
}

/* A moved table has another uuid, and another catalog's file another form, so these replace the
 * table. */
static int settle(struct take_over *self, const struct found *found, bool registers)
{
    bool keeps = (registers || is_erased(found)) && found->continues && found->refusal.size == 0;
    bool replaces = keeps && (!found->is_own || found->moved_to.size > 0);
    int exit_code = CLI_OK;
    if (found->is_own && (keeps || json_bool_or(found->table, "has-delta-log", false)))
        exit_code = settle_own(self, found, keeps && !replaces ? found->newer : STR(""));
    return exit_code == CLI_OK && replaces ? register_newer(self, found) : exit_code;
}

static int settle_all(struct take_over *self, bool registers)
{
    size_t count = BUF_COUNT(self->found, struct found);
    int exit_code = CLI_OK;
    for (size_t i = 0; i < count && exit_code == CLI_OK; i++) {
        if (i % 100 == 99 && self->cli->is_interactive)
            fprintf(self->cli->err, "%zu of %zu tables are up to date\r", i, count);
        exit_code = settle(self, &BUF_ITEMS(self->found, struct found)[i], registers);
    }
    return exit_code;
}

/* A commit makes the Delta log show the table's rows again, and lets Delta's writers go on. */
static int take_up_logs(struct take_over *self)
{
    bool has_failed = false;
    for (size_t i = 0; i < BUF_COUNT(self->found, struct found); i++) {
        const struct found *found = &BUF_ITEMS(self->found, struct found)[i];
        struct name name = client_levels(json_get(found->table, "namespace"));
        struct reply reply;
        struct buf path;
        if (!json_bool_or(found->table, "has-delta-log", false))
            continue;
        buf_init(&path, self->cli->arena, SIZE_MAX);
        buf_str(&path, client_namespace_path(&self->catalog, &name, name.count));
        buf_str(&path, STR("/tables/"));
        name_write_encoded(&path, json_text(found->table, "name"));
        has_failed |= client_need(&self->catalog, "POST", buf_view(&path),
                                  STR("{\"requirements\":[],\"updates\":[]}"), &reply) != CLI_OK;
    }
    return has_failed
               ? print_problem(self->cli, CLI_PARTIAL,
                               "the warehouse was taken over, but some Delta logs were not",
                               "their readers may see other rows until the table's next commit",
                               "remove the causes above, and commit to each of these tables")
               : CLI_OK;
}

static int release_some(struct take_over *self, size_t from, size_t to)
{
    struct json_writer w;
    struct reply reply;
    struct buf body;
    buf_init(&body, self->cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_array(&w, "tables");
    for (size_t i = from; i < to; i++)
        if (BUF_ITEMS(self->found, struct found)[i].is_imported &&
            !BUF_ITEMS(self->found, struct found)[i].is_unfinished)
            jw_value(&w, BUF_ITEMS(self->found, struct found)[i].table);
    jw_end(&w);
    jw_end(&w);
    return client_need(&self->client, "POST", path_of(self, "/take-over"), buf_view(&body), &reply);
}

/* Asking for the owner makes the leader write the marker at once. */
static int take_warehouse(struct take_over *self)
{
    struct reply reply;
    int exit_code = client_need(&self->client, "POST", path_of(self, "/take-over"),
                                STR("{\"warehouse\":true}"), &reply);
    if (exit_code == CLI_OK)
        exit_code = client_need(&self->client, "GET", path_of(self, "/ownership"), STR(""), &reply);
    if (exit_code != CLI_OK || json_bool_or(reply.json, "owned", false))
        return exit_code;
    return print_problem(self->cli, CLI_FAILURE, "another cluster has taken the warehouse back",
                         NULL, "stop that cluster, and try again");
}

/* They do not stop the rest, since a restored cluster can only take over its whole warehouse. */
static int report_unfinished(const struct take_over *self)
{
    bool has_others = !self->is_owned || self->imported > 0;

    return print_problem(self->cli, has_others ? CLI_PARTIAL : CLI_FAILURE,
                         has_others ? "tables with an unfinished import were not taken over"
                                    : "nothing was taken over",
                         "a table with an unfinished import may lack partitions",
                         "complete it with `tarn import`, or drop it; then repeat this command");
}

static int change(struct take_over *self, bool registers)
{
    size_t count = BUF_COUNT(self->found, struct found);
    int exit_code = client_open_warehouse(self->cli, self->warehouse, &self->catalog);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = settle_all(self, registers);
    for (size_t at = 0; at < count && self->imported > 0 && exit_code == CLI_OK;
         at += RELEASED_AT_ONCE)
        exit_code = release_some(self, at, u64_min(at + RELEASED_AT_ONCE, count));
    if (exit_code == CLI_OK && !self->is_owned)
        exit_code = take_warehouse(self);
    if (exit_code == CLI_OK)
        exit_code = take_up_logs(self);
    client_close(&self->catalog);
    return exit_code;
}

static int run(struct take_over *self)
{
    struct cli *cli = self->cli;
    bool registers = false;
    int exit_code = look(self);
    if (exit_code == CLI_OK)
        exit_code = print_findings(self);
    print_reasons(self);
    size_t count = BUF_COUNT(self->found, struct found);
    if (exit_code == CLI_OK && self->is_owned && count == 0)
        fputs("this cluster owns the warehouse, and no table is left to take over\n", cli->err);
    else if (exit_code == CLI_OK && cli->dry_run && count == 0)
        fputs("no table has commits in the store that the catalog does not know\n", cli->err);
    if (exit_code != CLI_OK || cli->dry_run || (self->is_owned && count == 0))
        return exit_code;
    if (self->is_owned && self->imported == 0)
        return report_unfinished(self);
    exit_code = decide(self, &registers);
    if (exit_code != CLI_OK ||
        !print_confirm(cli, "let this cluster delete files that another catalog may need, in",
                       self->warehouse, &exit_code))
        return exit_code;
    exit_code = change(self, registers);
    if (exit_code == CLI_OK && self->unfinished > 0)
        return report_unfinished(self);
    /* With -o json the findings are the one document of the output. */
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    return print_done(cli, self->is_owned ? "took over the imported tables of" : "took over",
                      self->warehouse);
}

int cli_warehouse_take_over(struct cli *cli)
{
    struct take_over self = {.cli = cli, .warehouse = cli->args->words[0]};
    struct buf path;
    buf_init(&path, cli->arena, SIZE_MAX);
    buf_str(&path, STR("/warehouse/"));
    name_write_encoded(&path, str_from(self.warehouse));
    self.path = buf_view(&path);
    buf_init(&self.found, cli->arena, SIZE_MAX);
    buf_init(&self.purged, cli->arena, SIZE_MAX);
    int exit_code = client_open_management(cli, &self.client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = run(&self);
    client_close(&self.client);
    return exit_code;
}
