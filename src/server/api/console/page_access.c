/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_access.c - grants, roles and the audit log.
 */
#include "server/api/console/pages.h"

#include <inttypes.h>

enum { BODY_BYTES_MAX = 1 << 20, OBJECTS_SHOWN = 3 };

/* An object of docs/access-api.md, with a link if it has a page. */
static void write_object(struct visit *visit, const struct json *object)
{
    struct buf *out = &visit->body;
    struct str type = html_text_at(object, "type");
    struct str warehouse = html_text_at(object, "warehouse");
    struct str name = html_text_at(object, str_is(type, "keys") ? "prefix" : "name");
    const char *const pages[] = {"warehouse", "namespace", "table", "view"};
    html(out, "<span class=\"note\">%.*s</span> ", STR_ARG(type));
    for (size_t i = 0; i < COUNTOF(pages); i++) {
        if (!str_is(type, pages[i]) || warehouse.size == 0)
            continue;
        struct str dotted = visit_dotted(visit, json_get(object, "namespace"), name);
        frame_link(out, pages[i], warehouse, dotted,
                   visit_printf(visit, "%.*s%s%s", STR_ARG(warehouse), dotted.size > 0 ? ": " : "",
                                dotted.data));
        return;
    }
    html(out, "%.*s", STR_ARG(name));
}

/* --- grants --- */

/* With a name the question is about that table. */
static const struct json *ask_grants(struct visit *visit)
{
    const struct name *name = &visit->name;
    struct json_writer w;
    struct buf body;
    buf_init(&body, visit->arena, BODY_BYTES_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    if (name->count > 0) {
        jw_key(&w, "on");
        jw_object(&w);
        jw_key(&w, "type");
        jw_cstr(&w, "table");
        jw_key(&w, "warehouse");
        jw_str(&w, visit->query.warehouse);
        jw_key(&w, "name");
        jw_str(&w, name->levels[name->count - 1]);
        jw_key(&w, "namespace");
        jw_array(&w);
        for (size_t i = 0; i + 1 < name->count; i++)
            jw_str(&w, name->levels[i]);
        jw_end(&w);
        jw_end(&w);
    }
    jw_end(&w);
    return json_get(visit_post(visit, STR("/management/v1/access/grants"), buf_view(&body)),
                    "grants");
}

/* Two lists share a page: `after` belongs to the one that the parameter `kind` names. */
static struct frame_range range_of(const struct visit *visit, const char *kind, size_t total)
{
    if (str_is(visit->query.kind, kind))
        return frame_range(visit, total, PAGE_ROWS);
    return (struct frame_range){0, (size_t)u64_min(total, PAGE_ROWS), total, PAGE_ROWS};
}

static void write_statements(struct visit *visit, const struct json *grants)
{
    static const struct html_field fields[] = {{"On", NULL, AS_TEXT},
                                               {"Subject", "subject", AS_TEXT},
                                               {"Effect", "effect", AS_STATE},
                                               {"Privileges", "privileges", AS_TEXT},
                                               {"May pass on", "grant-option", AS_TEXT},
                                               {"Condition", "condition", AS_CODE},
                                               {NULL}};
    struct html_table table = {&visit->body, "Grants", fields};
    struct frame_range range = range_of(visit, "", json_size(grants));
    for (size_t i = range.from; i < range.to; i++) {
        const struct json *grant = json_at(grants, i);
        html_row(&table);
        html(table.out, "<td>");
        write_object(visit, json_get(grant, "on"));
        html(table.out, "</td>");
        html_cells(&table, grant);
    }
    html_table_end(&table, "There is no grant that you may see.");
    frame_pager(visit, STR(""), range);
}

static void write_roles(struct visit *visit)
{
    static const struct html_field fields[] = {
        {"Role", "name", AS_TEXT}, {"Members", "members", AS_TEXT}, {NULL}};
    struct html_table table = {&visit->body, "Roles", fields};
    const struct json *roles = json_get(visit_get(visit, "/management/v1/access/roles"), "roles");
    struct frame_range range = range_of(visit, "roles", json_size(roles));
    html(table.out, "<h2>Roles</h2>");
    if (roles == NULL) {
        frame_lack(visit, "The roles");
        return;
    }
    frame_command(visit, "role ls", STR(""), STR(""));
    for (size_t i = range.from; i < range.to; i++) {
        html_row(&table);
        html_cells(&table, json_at(roles, i));
    }
    html_table_end(&table, "No roles.");
    frame_pager(visit, STR("roles"), range);
}

void page_grants(struct visit *visit)
{
    bool is_of_table =
        visit->query.warehouse.size > 0 &&
        is_ok(name_parse_object(visit->arena, visit->query.name, NULL, &visit->name));
    visit->title = STR("Grants");
    if (is_of_table) {
        frame_catalog_title(visit);
        page_table_tabs(visit);
    }
    const struct json *grants = ask_grants(visit);
    if (is_of_table)
        frame_command(visit, "access ls on table", visit->query.warehouse, visit->query.name);
    else
        frame_command(visit, "access ls", STR(""), STR(""));
    if (grants == NULL) {
        frame_fail(visit);
        return;
    }
    if (is_of_table)
        html(&visit->body, "<p class=\"note\">Grants on its namespaces, its warehouse and the "
                           "server hold for the table too.</p>");
    write_statements(visit, grants);
    if (!is_of_table)
        write_roles(visit);
}

/* --- audit --- */

static void write_record(struct visit *visit, struct html_table *table, const struct json *record)
{
    const struct json *objects = json_get(record, "objects");
    struct buf *out = table->out;
    struct str time = html_text_at(record, "time"); /* 2027-01-31T09:00:00.000+00:00 */
    html_row(table);
    html(out, "<td class=\"number\">%" PRId64 "</td><td class=\"time\">%.*s %.*s</td>",
         html_number_at(record, "sequence"), STR_ARG(str_cut(time, 10)),
         STR_ARG(str_cut(str_from_pos(time, 11), 8)));
    html_cells(table, record);
    html(out, "<td>");
    for (size_t i = 0; i < json_size(objects) && i < OBJECTS_SHOWN; i++) {
        html(out, "<div>");
        write_object(visit, json_at(objects, i));
        html(out, "</div>");
    }
    if (json_size(objects) > OBJECTS_SHOWN)
        html(out, "<div>and %zu more</div>", json_size(objects) - OBJECTS_SHOWN);
    html(out, "<div>");
    html_value(out, json_get(record, "reason"), AS_TEXT);
    html(out, "</div>");
    if (json_get(record, "changes") != NULL)
        html_value(out, json_get(record, "changes"), AS_CODE);
    else
        html_value(out, json_get(record, "detail"), AS_CODE);
    html(out, "</td>");
}

/* Newest first. `after` is the number of the record that the previous page ended with. */
void page_audit(struct visit *visit)
{
    static const struct html_field fields[] = {{"Record", NULL, AS_COUNT},
                                               {"Time", NULL, AS_TEXT},
                                               {"User", "user", AS_TEXT},
                                               {"Operation", "operation", AS_TEXT},
                                               {"Outcome", "outcome", AS_STATE},
                                               {"From", "address", AS_TEXT},
                                               {"Objects and details", NULL, AS_TEXT},
                                               {NULL}};
    struct html_table table = {&visit->body, "Audit records, newest first", fields};
    const struct json *head = visit_get(visit, "/management/v1/audit?pageSize=1");
    int64_t first = html_number_at(head, "first") > 0 ? html_number_at(head, "first") : 1;
    int64_t last = html_number_at(head, "last");
    int64_t shown = 0;
    visit->title = STR("Audit log");
    if (str_to_i64(visit->query.after, &shown) && shown > first && shown <= last)
        last = shown - 1;
    int64_t before = last - PAGE_ROWS >= first ? last - PAGE_ROWS : first - 1;
    frame_command(
        visit,
        visit_printf(visit, "audit search --after %" PRId64 " --limit %d", before, PAGE_ROWS).data,
        STR(""), STR(""));
    /* An answer ends early if its records are large, so each is asked for alone. */
    for (int64_t at = last; head != NULL && at > before; at--) {
        struct visit_scratch scratch;
        visit_scratch_begin(visit, &scratch);
        const struct json *record = json_at(
            json_get(visit_get(visit, "/management/v1/audit?pageSize=1&after=%" PRId64, at - 1),
                     "records"),
            0);
        if (html_number_at(record, "sequence") == at)
            write_record(visit, &table, record);
        visit_scratch_end(visit, &scratch);
    }
    if (head == NULL) {
        frame_fail(visit);
        return;
    }
    html_table_end(&table, "The audit log has no records.");
    if (before >= first)
        frame_next(visit, STR(""), visit_printf(visit, "%" PRId64, before + 1), "Older records");
}
