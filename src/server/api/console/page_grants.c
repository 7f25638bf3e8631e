/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_grants.c - grants and roles, and who can read an object.
 */
#include "server/api/console/pages.h"

enum { BODY_BYTES_MAX = 1 << 20, MEMBERS_MAX = 100 };

/* As the console's addresses have it. */
static struct str name_of(struct visit *visit, const struct json *object)
{
    struct str name =
        html_text_at(object, str_is(html_text_at(object, "type"), "keys") ? "prefix" : "name");
    return json_get(object, "namespace") == NULL
               ? name
               : visit_dotted(visit, json_get(object, "namespace"), name);
}

void page_object(struct visit *visit, const struct json *object)
{
    struct str type = html_text_at(object, "type");
    struct str warehouse = html_text_at(object, "warehouse");
    struct str name = name_of(visit, object);
    const char *const pages[] = {"warehouse", "namespace", "table", "view"};
    html(&visit->body, "<span class=\"note\">%.*s</span> ", STR_ARG(type));
    for (size_t i = 0; i < COUNTOF(pages); i++) {
        if (!str_is(type, pages[i]) || warehouse.size == 0)
            continue;
        frame_link_if(visit, pages[i], warehouse, name,
                      visit_printf(visit, "%.*s%s%.*s", STR_ARG(warehouse),
                                   name.size > 0 ? ": " : "", STR_ARG(name)));
        return;
    }
    html(&visit->body, "%.*s", STR_ARG(name));
}

/* Two lists share a page: `after` belongs to the one that the parameter `kind` names. */
static struct frame_range range_of(const struct visit *visit, const char *kind, size_t total)
{
    if (str_is(visit->query.kind, kind))
        return frame_range(visit, total, PAGE_ROWS);
    return (struct frame_range){0, (size_t)u64_min(total, PAGE_ROWS), total, PAGE_ROWS};
}

/* --- statements --- */

/* The members of a change that tell a statement from others with the same privileges. */
static struct str identity_of(struct visit *visit, const struct json *grant)
{
    const struct json *condition = json_get(grant, "condition");
    struct buf text;
    buf_init(&text, visit->arena, BODY_BYTES_MAX);
    buf_printf(&text, "{\"grant-option\":%s,\"condition\":",
               json_bool_or(grant, "grant-option", false) ? "true" : "false");
    if (json_is_null(condition))
        buf_str(&text, STR("{}"));
    else
        json_write(&text, condition);
    buf_byte(&text, '}');
    return buf_view(&text);
}

static void write_revoke(struct visit *visit, const struct json *grant)
{
    const struct json *on = json_get(grant, "on"), *privileges = json_get(grant, "privileges");
    bool is_forbid = str_is(html_text_at(grant, "effect"), "forbid");
    struct visit_query action = {.kind = is_forbid ? STR("unforbid") : STR("revoke"),
                                 .type = html_text_at(on, "type"),
                                 .warehouse = html_text_at(on, "warehouse"),
                                 .name = name_of(visit, on),
                                 .subject = html_text_at(grant, "subject"),
                                 .value = STR(""),
                                 .id = identity_of(visit, grant)};
    for (size_t i = 0; i < json_size(privileges); i++) {
        struct str one = STR("");
        (void)json_as_str(json_at(privileges, i), &one);
        action.value = visit_printf(visit, "%.*s%s%.*s", STR_ARG(action.value), i > 0 ? "," : "",
                                    STR_ARG(one));
    }
    html(&visit->body, "<td>");
    if (visit_may(visit, "grant", visit_object(visit, action.type, action.warehouse, action.name)))
        frame_action(visit, is_forbid ? "End" : "Revoke", &action);
    html(&visit->body, "</td>");
}

/* "etl" finds "user:etl". */
static bool is_wanted(struct visit *visit, const struct json *grant)
{
    struct str wanted = str_trim(visit->query.subject), subject = html_text_at(grant, "subject");
    return (wanted.size == 0 || str_eq(subject, wanted) ||
            str_eq(str_from_pos(subject, (size_t)(str_find(subject, ':') + 1)), wanted)) &&
           visit_matches(visit, grant);
}

static void write_statements(struct visit *visit, const struct json *grants)
{
    static const struct html_field fields[] = {{"On", NULL, AS_TEXT},
                                               {"Subject", "subject", AS_TEXT},
                                               {"Effect", "effect", AS_STATE},
                                               {"Privileges", "privileges", AS_TEXT},
                                               {"May pass on", "grant-option", AS_TEXT},
                                               {"Condition", "condition", AS_CODE},
                                               {"Action", NULL, AS_TEXT},
                                               {NULL}};
    struct html_table table = {&visit->body, "Grants", fields};
    const struct json **wanted =
        ARENA_ARRAY(visit->arena, const struct json *, json_size(grants) + 1);
    size_t count = 0;
    for (struct json_iter iter = json_iter(grants);
         wanted != NULL && json_next(&iter, NULL, &wanted[count]);)
        count += is_wanted(visit, wanted[count]) ? 1 : 0;
    struct frame_range range = range_of(visit, "", count);
    for (size_t i = range.from; i < range.to; i++) {
        html_row(&table);
        html(table.out, "<td>");
        page_object(visit, json_get(wanted[i], "on"));
        html(table.out, "</td>");
        html_cells(&table, wanted[i]);
        write_revoke(visit, wanted[i]);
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

/* --- one object --- */

/* With the members of roles within it, each once. */
static void write_members(struct visit *visit, const struct json *roles, struct str subject)
{
    struct str found[MEMBERS_MAX] = {subject};
    const struct json *role, *member;
    size_t count = 1;
    for (size_t at = 0; at < count; at++) {
        for (struct json_iter iter = json_iter(roles);
             str_starts(found[at], STR("role:")) && json_next(&iter, NULL, &role);) {
            if (!str_eq(html_text_at(role, "name"), str_from_pos(found[at], strlen("role:"))))
                continue;
            for (struct json_iter each = json_iter(json_get(role, "members"));
                 count < MEMBERS_MAX && json_next(&each, NULL, &member) &&
                 json_as_str(member, &found[count]);) {
                size_t same = 0;
                while (!str_eq(found[same], found[count]))
                    same++;
                count += same == count ? 1 : 0;
            }
        }
    }
    for (size_t i = 1; i < count; i++)
        html(&visit->body, "%s%.*s", i > 1 ? ", " : "", STR_ARG(found[i]));
    if (count == MEMBERS_MAX)
        html(&visit->body, ", and perhaps more");
    if (roles == NULL && str_starts(subject, STR("role:")))
        html(&visit->body, "<span class=\"note\">you may not list them</span>");
}

static void write_readers(struct visit *visit, struct str object)
{
    static const struct html_field fields[] = {{"Subject", "subject", AS_TEXT},
                                               {"Effect", "effect", AS_STATE},
                                               {"By", "privileges", AS_TEXT},
                                               {"Condition", "condition", AS_CODE},
                                               {"From", NULL, AS_TEXT},
                                               {"Members", NULL, AS_TEXT},
                                               {NULL}};
    struct html_table table = {&visit->body, "Readers", fields};
    const struct json *grants = json_get(
        visit_post(visit, STR("/management/v1/access/who-can"),
                   visit_printf(visit, "{\"privilege\":\"read\",\"on\":%.*s}", STR_ARG(object))),
        "grants");
    struct frame_range range = range_of(visit, "readers", json_size(grants));
    html(table.out, "<h2>Who can read it</h2>");
    if (grants == NULL) {
        frame_lack(visit, "The readers");
        return;
    }
    const struct json *roles = json_get(visit_get(visit, "/management/v1/access/roles"), "roles");
    if (!visit->is_controlled)
        html(table.out,
             "<p class=\"alert warn\">Access control is off, so everybody can read it.</p>");
    for (size_t i = range.from; i < range.to; i++) {
        html_row(&table);
        html_cells(&table, json_at(grants, i));
        html(table.out, "<td>");
        page_object(visit, json_get(json_at(grants, i), "on"));
        html(table.out, "</td><td>");
        write_members(visit, roles, html_text_at(json_at(grants, i), "subject"));
        html(table.out, "</td>");
    }
    html_table_end(&table, "No grant allows it.");
    frame_pager(visit, STR("readers"), range);
    html(table.out, "<p class=\"note\">A forbid wins over a grant. The members of a group are "
                    "known only to its "
                    "identity provider. Views can pass rows on to their readers.</p>");
}

static void write_grant_form(struct visit *visit)
{
    static const char *const privileges[] = {"describe", "read", "append", "write", "alter",
                                             "maintain", "drop", "create", "grant", "own"};
    const struct http_exchange *exchange = visit->exchange;
    struct buf *out = &visit->body;
    html(out, "<form class=\"filter\" aria-label=\"New grant\" action=\"/console/act\">");
    frame_hidden(out, "kind", STR("grant"));
    frame_hidden(out, "type", visit->query.type);
    frame_hidden(out, "warehouse", visit->query.warehouse);
    frame_hidden(out, "name", visit->query.name);
    frame_hidden(
        out, "next",
        visit_printf(visit, "%.*s?%.*s", STR_ARG(exchange->path), STR_ARG(exchange->query)));
    html(out, "<label>Privilege<select name=\"value\">");
    for (size_t i = 0; i < COUNTOF(privileges); i++)
        if (visit->query.type.size > 0 || strcmp(privileges[i], "create") != 0)
            html(out, "<option%s>%s</option>", i == 1 ? " selected" : "", privileges[i]);
    html(out, "</select></label><label>To<input name=\"subject\" required placeholder=\"etl, "
              "role:analysts\">"
              "</label><button>Grant</button></form>");
}

static void write_of_object(struct visit *visit)
{
    const struct visit_query *query = &visit->query;
    struct str object = visit_object(visit, query->type, query->warehouse, query->name);
    bool may_grant = visit_may(visit, "grant", object);
    bool sees_all =
        may_grant ||
        visit_may(visit, "audit", visit_object(visit, STR("warehouse"), query->warehouse, STR("")));
    struct buf body;
    buf_init(&body, visit->arena, BODY_BYTES_MAX);
    buf_printf(&body, "{\"on\":%.*s%s", STR_ARG(object), sees_all ? "" : ",\"subject\":");
    if (!sees_all)
        json_write_string(&body, visit->user);
    buf_byte(&body, '}');
    const struct json *grants =
        json_get(visit_post(visit, STR("/management/v1/access/grants"), buf_view(&body)), "grants");
    frame_catalog_title(visit);
    if (query->type.size == 0) {
        page_table_tabs(visit);
        frame_command(visit, "access ls on table", query->warehouse, query->name);
    }
    if (grants == NULL) {
        frame_fail(visit);
        return;
    }
    if (sees_all)
        write_readers(visit, object);
    html(&visit->body, "<h2>%s</h2>", sees_all ? "Grants on it" : "Your grants on it");
    if (may_grant)
        write_grant_form(visit);
    write_statements(visit, grants);
    if (!sees_all)
        html(&visit->body, "<p class=\"note\">Grants above it, and the grants of your roles, "
                           "apply too. To see the grants of others "
                           "you need the privilege grant or audit.</p>");
}

void page_grants(struct visit *visit)
{
    const struct visit_query *query = &visit->query;
    visit->title = STR("Grants");
    if (query->warehouse.size > 0 &&
        (str_is(query->type, "warehouse") ||
         is_ok((query->type.size == 0 ? name_parse_object : name_parse)(visit->arena, query->name,
                                                                        NULL, &visit->name)))) {
        write_of_object(visit);
        return;
    }
    const struct json *grants =
        json_get(visit_post(visit, STR("/management/v1/access/grants"), STR("{}")), "grants");
    frame_command(visit, "access ls", STR(""), STR(""));
    if (grants == NULL) {
        frame_fail(visit);
        return;
    }
    frame_filter(visit, "Subject", "Object or privilege");
    write_statements(visit, grants);
    write_roles(visit);
}
