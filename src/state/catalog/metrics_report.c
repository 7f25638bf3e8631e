/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics_report.c - measurements that a client has made during a scan or a commit. They are
 * checked here. The caller adds those of scans to the meters.
 *
 * A report of an unknown type is accepted, and its members are not checked. Java's parser reads
 * such a type as UNKNOWN, so newer clients may send new ones. A lost measurement must not fail
 * their query.
 */
#include "state/catalog/operations.h"

struct member {
    const char *name;
    enum json_kind kind;
};

static const struct member scan_members[] = {
    {"table-name", JSON_STRING},
    {"snapshot-id", JSON_INT},
    {"schema-id", JSON_INT},
    {"projected-field-ids", JSON_ARRAY},
    {"projected-field-names", JSON_ARRAY},
    {"metrics", JSON_OBJECT},
};
static const struct member commit_members[] = {
    {"table-name", JSON_STRING}, {"snapshot-id", JSON_INT}, {"sequence-number", JSON_INT},
    {"operation", JSON_STRING},  {"metrics", JSON_OBJECT},
};

static status members_check(struct catalog_context *context, const struct json *body,
                            const char *what, const struct member *members, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct json *value = json_get(body, members[i].name);
        if (value == NULL)
            return FAIL(context->diag, INVALID, "cannot parse %s: missing field %s", what,
                        members[i].name);
        if (!json_is(value, members[i].kind))
            return FAIL(context->diag, INVALID, "cannot parse %s: field %s must be %s, not %s",
                        what, members[i].name, json_kind_name(members[i].kind),
                        json_kind_name(json_kind_of(value)));
    }
    return OK;
}

OPERATION(operation__table_metrics)
{
    const struct json *body = NULL;
    struct str type = {"", 0};
    struct catalog__place place;
    uint64_t id = 0;
    TRY(operation__body(context, request, &body));
    TRY(json_need_str(body, "report-type", "a metrics report", context->diag, &type));
    if (str_is(type, "scan-report")) {
        TRY(members_check(context, body, "a scan report", scan_members, COUNTOF(scan_members)));
        if (json_get(body, "filter") == NULL)
            return FAIL(context->diag, INVALID, "cannot parse a scan report: missing field filter");
    }
    if (str_is(type, "commit-report"))
        TRY(members_check(context, body, "a commit report", commit_members,
                          COUNTOF(commit_members)));
    TRY(names__object_find(context, warehouse, &request->ident, CATALOG_OBJECT_TABLE, &place, &id));
    out->http = 204;
    out->warehouse = warehouse->id;
    out->object_id = id;
    return OK;
}
