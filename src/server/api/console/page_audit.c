/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_audit.c - the audit log, newest first.
 */
#include "server/api/console/pages.h"

#include <inttypes.h>

enum { OBJECTS_SHOWN = 3, AT_ONCE = 256 };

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
        page_object(visit, json_at(objects, i));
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

static bool is_wanted(struct visit *visit, const struct json *record)
{
    struct str wanted = str_trim(visit->query.subject), user = html_text_at(record, "user");
    return (visit->query.kind.size == 0 ||
            str_eq(html_text_at(record, "outcome"), visit->query.kind)) &&
           (wanted.size == 0 || str_eq(user, wanted) ||
            str_eq(str_from_pos(user, strlen("user:")), wanted)) &&
           visit_matches(visit, record);
}

/* Adds records from `at` down, at most `count`, and returns the next one to look at. An answer ends
 * early if its records are large; then nothing is added. */
static int64_t add_records(struct visit *visit, struct html_table *table, int64_t at, int64_t count)
{
    const struct json *records =
        json_get(visit_get(visit, "/management/v1/audit?pageSize=%" PRId64 "&after=%" PRId64, count,
                           at - count),
                 "records");
    if (html_number_at(json_at(records, json_size(records) - 1), "sequence") < at)
        return count == 1 ? at - 1 : at;
    for (size_t i = json_size(records); i > 0 && table->rows < PAGE_ROWS; i--) {
        const struct json *record = json_at(records, i - 1);
        if (html_number_at(record, "sequence") != at)
            continue;
        if (is_wanted(visit, record))
            write_record(visit, table, record);
        at--;
    }
    return at;
}

/* `after` is the number of the record that the previous page ended with. */
void page_audit(struct visit *visit)
{
    static const char *const outcomes[] = {"", "ok", "denied"};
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
    int64_t at = html_number_at(head, "last");
    int64_t shown = 0;
    visit->title = STR("Audit log");
    if (str_to_i64(visit->query.after, &shown) && shown > first && shown <= at)
        at = shown - 1;
    frame_command(visit,
                  visit_printf(visit, "audit search --after %" PRId64 " --limit %d",
                               at - PAGE_ROWS >= first ? at - PAGE_ROWS : first - 1, PAGE_ROWS)
                      .data,
                  STR(""), STR(""));
    if (head == NULL) {
        frame_fail(visit);
        return;
    }
    frame_filter(visit, "User", "Operation, object or other text");
    frame_chips(visit, "Outcome", outcomes, COUNTOF(outcomes));
    for (int64_t count = AT_ONCE; at >= first && table.rows < PAGE_ROWS && !visit_is_late(visit);) {
        struct visit_scratch scratch;
        visit_scratch_begin(visit, &scratch);
        count = count < at + 1 - first ? count : at + 1 - first;
        int64_t next = add_records(visit, &table, at, count);
        visit_scratch_end(visit, &scratch);
        count = next == at ? (count + 7) / 8 : count;
        at = next;
    }
    html_table_end(&table,
                   at >= first ? "No such record so far." : "The audit log has no such record.");
    if (at >= first)
        frame_next(visit, visit->query.kind, visit_printf(visit, "%" PRId64, at + 1),
                   "Older records");
}
