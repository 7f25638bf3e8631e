/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_search.c - finds namespaces, tables and views by name, as `tarn find` does, or columns.
 *
 * It walks the API's lists, which have only what the visitor may see. The walk ends with a full
 * page or at the visit's deadline. A further page walks again, and skips the earlier matches.
 */
#include "server/api/console/pages.h"
#include "table/schema/schema.h"

#include <fnmatch.h>

enum { PATTERN_BYTES_MAX = 200, LIST_PAGE = 1000, COMMANDS_MAX = 3 };

struct search {
    struct visit *visit;
    struct arena *arena; /* outlives the answers */
    struct html_table table;
    struct str pattern; /* in small letters, with a NUL behind it */
    bool is_glob;
    bool wants_columns;
    uint64_t skip;
    uint64_t matches;
    struct str warehouse;
    struct buf waiting; /* struct str: namespaces of the warehouse to look into, as in a path */
    bool is_incomplete; /* a list was refused, or the time was over */
};

static struct str lowered(struct visit *visit, struct str text)
{
    char *copy = arena_alloc(visit->arena, text.size + 1);
    if (copy == NULL)
        return STR("");
    for (size_t i = 0; i < text.size; i++)
        copy[i] =
            text.data[i] >= 'A' && text.data[i] <= 'Z' ? (char)(text.data[i] + 32) : text.data[i];
    copy[text.size] = '\0';
    return (struct str){copy, text.size};
}

static bool matches(const struct search *search, struct str dotted, struct str last)
{
    struct str whole = lowered(search->visit, dotted);
    if (!search->is_glob)
        return memmem(whole.data, whole.size, search->pattern.data, search->pattern.size) != NULL;
    return fnmatch(search->pattern.data, whole.data, 0) == 0 ||
           fnmatch(search->pattern.data, lowered(search->visit, last).data, 0) == 0;
}

static bool is_full(const struct search *search)
{
    return search->matches > search->skip + PAGE_ROWS;
}

static bool goes_on(struct search *search)
{
    bool is_late = !is_full(search) && visit_is_late(search->visit);
    search->is_incomplete |= is_late;
    return !is_full(search) && !is_late;
}

static bool is_shown(struct search *search, struct str dotted, struct str last)
{
    return matches(search, dotted, last) && search->matches++ >= search->skip && !is_full(search);
}

static void offer_column(struct search *search, struct str table, struct str name, struct str last,
                         struct str type)
{
    struct buf *out = search->table.out;
    if (!is_shown(search, name, last))
        return;
    html_row(&search->table);
    html(out, "<td>");
    frame_link(out, "table/schema", search->warehouse, table, table);
    html(out, "</td><td><strong>%.*s</strong></td><td><code>%.*s</code></td><td>%.*s</td>",
         STR_ARG(name), STR_ARG(type), STR_ARG(search->warehouse));
}

static void offer_columns_of(struct search *search, struct str table, const struct json *loaded)
{
    const struct json *metadata = json_get(loaded, "metadata"), *column;
    const struct json *current = page_item(json_get(metadata, "schemas"), "schema-id",
                                           html_number_at(metadata, "current-schema-id"));
    struct schema *schema = NULL;
    if (current != NULL && !is_ok(schema_parse(search->visit->arena, current, NULL, &schema)))
        search->is_incomplete = true;
    for (size_t i = 0; schema != NULL && i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (field->json != NULL)
            offer_column(search, table, field->full_name, field->name, field->type_text);
    }
    for (int i = 0; i < 2; i++) {
        struct json_iter iter = json_iter(
            html_member_at(loaded, i == 0 ? "hive-table/columns" : "hive-table/partition-keys"));
        while (json_next(&iter, NULL, &column))
            offer_column(search, table, html_text_at(column, "name"), html_text_at(column, "name"),
                         html_text_at(column, "type"));
    }
}

static void offer_columns(struct search *search, const struct json *item)
{
    struct visit *visit = search->visit;
    struct visit_scratch scratch;
    struct name namespace;
    if (!goes_on(search) || !is_ok(name_read(json_get(item, "namespace"), NULL, &namespace)))
        return;
    visit_scratch_begin(visit, &scratch);
    struct str last = html_text_at(item, "name");
    struct str table = visit_dotted(visit, json_get(item, "namespace"), last);
    if (visit_may(visit, "describe", visit_object(visit, STR("table"), search->warehouse, table))) {
        const struct json *loaded =
            visit_get(visit, "/v1/%s/namespaces/%s/tables/%s?snapshots=refs&x-hive=true",
                      visit_encoded(visit, search->warehouse),
                      visit_levels(visit, &namespace, namespace.count), visit_encoded(visit, last));
        search->is_incomplete |= loaded == NULL;
        offer_columns_of(search, table, loaded);
    }
    visit_scratch_end(visit, &scratch);
}

static void offer(struct search *search, const char *kind, struct str dotted, struct str last)
{
    struct buf *out = search->table.out;
    if (search->wants_columns || !is_shown(search, dotted, last))
        return;
    html_row(&search->table);
    html(out, "<td>");
    if (strcmp(kind, "namespace") == 0)
        frame_link(out, kind, search->warehouse, dotted, dotted);
    else
        frame_link_if(search->visit, kind, search->warehouse, dotted, dotted);
    html(out, "</td><td>%s</td><td>%.*s</td>", kind, STR_ARG(search->warehouse));
}

static void take_item(struct search *search, const char *kind, const struct json *item)
{
    struct visit *visit = search->visit;
    struct name name;
    if (!json_is(item, JSON_ARRAY) && search->wants_columns) {
        offer_columns(search, item);
    } else if (!json_is(item, JSON_ARRAY)) {
        struct str last = html_text_at(item, "name");
        offer(search, kind, visit_dotted(visit, json_get(item, "namespace"), last), last);
    } else if (is_ok(name_read(item, NULL, &name)) && name.count > 0) {
        struct str levels =
            arena_copy(search->arena, str_from(visit_levels(visit, &name, name.count)));
        offer(search, kind, visit_dotted(visit, item, STR("")), name.levels[name.count - 1]);
        buf_append(&search->waiting, &levels, sizeof(levels));
    } else {
        search->is_incomplete = true;
    }
}

/* `kind` is "namespace", "table", "view" or "hive". */
static void walk_list(struct search *search, const char *kind, struct str levels)
{
    struct visit *visit = search->visit;
    bool is_namespace = strcmp(kind, "namespace") == 0, is_hive = strcmp(kind, "hive") == 0;
    struct str token = STR("");
    for (bool has_more = true; has_more && goes_on(search); has_more = token.size > 0) {
        struct visit_scratch scratch;
        const struct json *item;
        visit_scratch_begin(visit, &scratch);
        struct str list = is_namespace ? visit_printf(visit, "?parent=%.*s&", STR_ARG(levels))
                          : is_hive
                              ? visit_printf(visit, "/%.*s/tables?x-hive=true&", STR_ARG(levels))
                              : visit_printf(visit, "/%.*s/%ss?", STR_ARG(levels), kind);
        const struct json *answer = visit_get(visit, "/v1/%s/namespaces%spageSize=%d&pageToken=%s",
                                              visit_encoded(visit, search->warehouse), list.data,
                                              LIST_PAGE, visit_encoded(visit, token));
        struct json_iter iter = json_iter(json_get(answer, is_namespace ? "namespaces"
                                                           : is_hive    ? "hive-tables"
                                                                        : "identifiers"));
        search->is_incomplete |= answer == NULL;
        while (json_next(&iter, NULL, &item))
            take_item(search, is_hive ? "table" : kind, item);
        token = arena_copy(search->arena, html_text_at(answer, "next-page-token"));
        visit_scratch_end(visit, &scratch);
    }
}

static void walk_warehouse(struct search *search, struct str warehouse)
{
    search->warehouse = warehouse;
    buf_clear(&search->waiting);
    struct visit *visit = search->visit;
    struct name scope;
    if (visit->query.subject.size == 0) {
        walk_list(search, "namespace", STR(""));
    } else if (is_ok(name_parse(visit->arena, visit->query.subject, NULL, &scope))) {
        struct str levels = str_from(visit_levels(visit, &scope, scope.count));
        buf_append(&search->waiting, &levels, sizeof(levels));
    }
    for (size_t i = 0; i < BUF_COUNT(search->waiting, struct str) && goes_on(search); i++) {
        struct str levels = BUF_ITEMS(search->waiting, struct str)[i];
        walk_list(search, "table", levels);
        walk_list(search, "hive", levels);
        if (!search->wants_columns)
            walk_list(search, "view", levels);
        walk_list(search, "namespace", levels);
    }
    search->is_incomplete |= search->waiting.failed != STATUS_OK;
}

static void write_form(struct visit *visit, const struct json *warehouses)
{
    struct buf *out = &visit->body;
    const struct json *item;
    html(out,
         "<form class=\"filter\" action=\"/console/search\"><label>Part of a name, or a pattern "
         "with "
         "* and ?<input name=\"q\" value=\"%.*s\" maxlength=\"%d\"></label><label>Warehouse"
         "<select name=\"warehouse\"><option value=\"\">All</option>",
         STR_ARG(visit->query.q), PATTERN_BYTES_MAX);
    for (struct json_iter iter = json_iter(warehouses); json_next(&iter, NULL, &item);)
        html(out, "<option%s>%.*s</option>",
             str_eq(html_text_at(item, "name"), visit->query.warehouse) ? " selected" : "",
             STR_ARG(html_text_at(item, "name")));
    html(out,
         "</select></label><label>Namespace<input name=\"subject\" value=\"%.*s\" "
         "placeholder=\"All\"></label><label>Look for<select name=\"type\"><option "
         "value=\"\">tables and "
         "views</option><option value=\"column\"%s>columns</option></select></label>"
         "<button>Search</button></form>",
         STR_ARG(visit->query.subject), str_is(visit->query.type, "column") ? " selected" : "");
}

void page_search(struct visit *visit)
{
    static const struct html_field fields[] = {
        {"Name", NULL, AS_TEXT}, {"Kind", NULL, AS_TEXT}, {"Warehouse", NULL, AS_TEXT}, {NULL}};
    static const struct html_field of_columns[] = {{"Table", NULL, AS_TEXT},
                                                   {"Column", NULL, AS_TEXT},
                                                   {"Type", NULL, AS_TEXT},
                                                   {"Warehouse", NULL, AS_TEXT},
                                                   {NULL}};
    bool wants_columns = str_is(visit->query.type, "column");
    struct str wanted = str_cut(visit->query.q, PATTERN_BYTES_MAX);
    struct search search = {.visit = visit,
                            .arena = visit->arena,
                            .table = {&visit->body, "Matches", wants_columns ? of_columns : fields},
                            .wants_columns = wants_columns,
                            .pattern = lowered(visit, wanted),
                            .is_glob = str_find(wanted, '*') >= 0 || str_find(wanted, '?') >= 0};
    const struct json *warehouses =
        json_get(visit_get(visit, "/management/v1/warehouse"), "warehouses");
    const struct json *item;
    size_t walked = 0;
    visit->title = STR("Search");
    if (warehouses == NULL) {
        frame_fail(visit);
        return;
    }
    write_form(visit, warehouses);
    if (!str_to_u64(visit->query.after, &search.skip) || search.skip > UINT32_MAX)
        search.skip = 0;
    buf_init(&search.waiting, visit->arena, VISIT_BYTES_MAX);
    for (struct json_iter iter = json_iter(warehouses); json_next(&iter, NULL, &item);) {
        struct str name = html_text_at(item, "name");
        if (visit->query.warehouse.size > 0 && !str_eq(name, visit->query.warehouse))
            continue;
        if (walked++ < COMMANDS_MAX && !wants_columns)
            frame_command(visit, "find", name, wanted.size > 0 ? wanted : STR("*"));
        walk_warehouse(&search, name);
    }
    html_table_end(&search.table, "Nothing that you may see has such a name.");
    if (search.is_incomplete)
        html(&visit->body,
             "<p class=\"alert warn\">The search did not reach every namespace. "
             "%s</p>",
             wants_columns ? "Choose a warehouse, or a namespace of it."
                           : "Choose a warehouse, or run the command.");
    if (is_full(&search))
        frame_next(visit, STR(""), visit_printf(visit, "%zu", (size_t)search.skip + PAGE_ROWS),
                   "More matches");
}
