/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_rows.c - some rows of a table.
 *
 * The previewer reads with the node's rights. So the page checks `read` itself, and that the name
 * meant the same table before, during and after that check.
 */
#include "server/api/console/pages.h"

enum { LONG_BYTES = 30 };
enum { COLUMNS_MAX = 200 };

static void write_rows(struct visit *visit, const struct json *sample)
{
    const struct json *rows = json_get(sample, "rows"), *row, *value;
    struct html_field fields[COLUMNS_MAX + 1] = {{NULL}};
    struct html_table table = {&visit->body, "Rows", fields};
    struct json_iter columns = json_iter(json_at(rows, 0));
    struct str name;
    for (size_t i = 0; i < COLUMNS_MAX && json_next(&columns, &name, &value); i++)
        fields[i].title = visit_printf(visit, "%.*s", STR_ARG(name)).data;
    for (struct json_iter each = json_iter(rows); json_next(&each, NULL, &row);) {
        struct json_iter cells = json_iter(row);
        html_row(&table);
        for (size_t i = 0; i < COLUMNS_MAX && json_next(&cells, &name, &value); i++) {
            struct str text = STR("");
            (void)json_as_str(value, &text);
            html(table.out, json_is_null(value) ? "<td class=\"note\">null"
                            : text.size > LONG_BYTES || json_size(value) > 0 ? "<td class=\"long\">"
                                                                             : "<td>");
            html_value(table.out, value, AS_TEXT);
            html(table.out, "</td>");
        }
    }
    html_table_end(&table, "No row was found.");
    if (html_flag_at(sample, "more"))
        html(table.out, "<p class=\"note\">The table may have more rows.</p>");
    if (json_size(json_get(sample, "left-out")) > 0)
        html_facts(table.out, "facts", sample,
                   (const struct html_field[]){
                       {"Columns that cannot be shown", "left-out", AS_TEXT}, {NULL}});
    if (columns.left > 0)
        html(table.out,
             "<p class=\"note\">These are the first %d columns. The command shows all.</p>",
             COLUMNS_MAX);
}

/* NULL: see the visit's refusal. */
static const struct json *read_sample(struct visit *visit, struct str uuid)
{
    const struct json *sample = NULL;
    struct diag diag = {.count = 0};
    struct str text;
    status result = visit->previewer->read(
        visit->previewer, visit_printf(visit, "%.*s", STR_ARG(visit->query.warehouse)).data,
        visit_printf(visit, "%.*s", STR_ARG(visit->query.name)).data, visit->arena, &diag, &text);
    if (is_ok(result))
        result = json_parse_document(visit->arena, text, &diag, &sample);
    if (is_ok(result) && !str_eq(html_text_at(sample, "table-uuid"), uuid))
        result = FAIL(&diag, UNAVAILABLE, "another table now has this name; load the page again");
    visit->refusal =
        visit_printf(visit, "%s", is_ok(result) ? "" : diag_message(&diag, result.code));
    return is_ok(result) ? sample : NULL;
}

/* A table's credentials need `read`. So the API says why not, and logs the refusal. At an earlier
 * moment only the API knows which table the name meant. */
static bool may_read(struct visit *visit, const char *path)
{
    if (visit->moment.size == 0 && visit_may_here(visit, "read"))
        return true;
    if (visit_get(visit, "%s/credentials", path) == NULL)
        return false;
    visit->refusal_code = 403;
    visit->refusal = STR("rows need the privilege read");
    return visit->moment.size > 0;
}

void page_rows(struct visit *visit)
{
    const struct json *metadata = page_table_open(visit);
    struct str uuid = html_text_at(metadata, "table-uuid");
    frame_command(visit, "table preview", visit->query.warehouse, visit->query.name);
    if (metadata == NULL)
        return;
    const char *path = visit_object_path(visit, "/v1", "tables", &visit->name);
    if (!may_read(visit, path)) {
        frame_fail(visit);
        return;
    }
    visit->refusal = visit->previewer == NULL
                         ? STR("this node runs with --worker off; use the command")
                         : STR("another table now has this name; load the page again");
    const struct json *sample =
        visit->previewer != NULL &&
                str_eq(html_text_at(visit_get(visit, "%s?snapshots=refs&x-preview=true", path),
                                    "metadata/table-uuid"),
                       uuid)
            ? read_sample(visit, uuid)
            : NULL;
    if (sample == NULL)
        frame_lack(visit, "The rows");
    else
        write_rows(visit, sample);
}
