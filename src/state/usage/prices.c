/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prices.c - reads and stores the price sheet. docs/reference/costs.md says where tarn's own prices
 * come from.
 */
#include "state/usage/prices.h"

#include "base/timefmt.h"
#include "state/kv/keys.h"

#include <stdio.h>

#define CLASS(name, month, read, move, bytes, days)                                                \
    "\"" name "\":{\"gib-month\":" #month ",\"read-gib\":" #read ",\"move-1000\":" #move           \
    ",\"least-bytes\":" #bytes ",\"least-days\":" #days "}"
#define STORE(name, reads, writes, classes)                                                        \
    "\"" name "\":{\"reads-1000\":" #reads ",\"writes-1000\":" #writes "," classes "}"
/* clang-format off */
static const char own_sheet[] =
    "{\"date\":\"2026-09-20\",\"currency\":\"USD\","
    "\"cpu-hour\":0.048,\"gpu-hour\":0.95,\"node-hour\":0.096,\"disk-gib-month\":0.08,"
    "\"scanned-tib\":5,\"stores\":{"
    STORE("file", 0, 0, CLASS("hot", 0.08, 0, 0, 0, 0)) ","
    STORE("s3", 0.0004, 0.005,
          CLASS("hot", 0.023, 0, 0.005, 0, 0) ","
          CLASS("warm", 0.0125, 0.01, 0.01, 131072, 30) ","
          CLASS("cold", 0.004, 0.03, 0.02, 131072, 90) ","
          CLASS("archive", 0.00099, 0.02, 0.05, 0, 180)) ","
    STORE("gcs", 0.0004, 0.005,
          CLASS("hot", 0.02, 0, 0.005, 0, 0) ","
          CLASS("warm", 0.01, 0.01, 0.01, 0, 30) ","
          CLASS("cold", 0.004, 0.02, 0.02, 0, 90) ","
          CLASS("archive", 0.0012, 0.05, 0.05, 0, 365)) ","
    STORE("azure", 0.00044, 0.0055,
          CLASS("hot", 0.0208, 0, 0.0055, 0, 0) ","
          CLASS("warm", 0.0115, 0.01, 0.01, 0, 30) ","
          CLASS("cold", 0.0045, 0.03, 0.018, 0, 90) ","
          CLASS("archive", 0.002, 0.022, 0.011, 0, 180)) "}}";
/* clang-format on */

static const char *const store_names[PRICES_STORES] = {"file", "s3", "gcs", "azure"};
enum { SCANNED_TIB_DEFAULT = 5 };
static const double PRICE_MAX = 1000000000000;

/* --- parsing --- */

struct member {
    const char *name;
    double *value; /* NULL: the caller reads it */
};

static status read_members(const struct json *object, const char *what,
                           const struct member *members, size_t count, struct diag *diag)
{
    const struct json *value;
    struct str key;
    if (!json_is(object, JSON_OBJECT))
        return FAIL(diag, INVALID, "the price sheet needs an object \"%s\"", what);
    for (struct json_iter iter = json_iter(object); json_next(&iter, &key, &value);) {
        size_t at = 0;
        while (at < count && !str_is(key, members[at].name))
            at++;
        if (at == count)
            return FAIL(diag, INVALID, "\"%s\" of the price sheet has an unknown field \"%.*s\"",
                        what, STR_ARG(str_cut(key, 64)));
    }
    for (const struct member *member = members; member < members + count; member++)
        if (member->value != NULL &&
            (!json_as_double(json_get(object, member->name), member->value) ||
             !(*member->value >= 0 && *member->value <= PRICE_MAX)))
            return FAIL(diag, INVALID,
                        "\"%s\" of the price sheet needs \"%s\": a number that is not negative",
                        what, member->name);
    return OK;
}

/* A class that is left out has the prices of the one before. */
static status read_store(const struct json *json, const char *name, struct diag *diag,
                         struct store_prices *out)
{
    const struct member members[] = {{"reads-1000", &out->reads_1000},
                                     {"writes-1000", &out->writes_1000},
                                     {"hot", NULL},
                                     {"warm", NULL},
                                     {"cold", NULL},
                                     {"archive", NULL}};
    TRY(read_members(json, name, members, COUNTOF(members), diag));
    for (int at = 0; at < USAGE_CLASSES; at++) {
        struct class_prices *class_ = &out->classes[at];
        const char *class_name = usage_class_name((enum usage_class)at);
        const struct member prices[] = {{"gib-month", &class_->gib_month},
                                        {"read-gib", &class_->read_gib},
                                        {"move-1000", &class_->move_1000},
                                        {"least-bytes", &class_->least_bytes},
                                        {"least-days", &class_->least_days}};
        if (at > 0 && json_get(json, class_name) == NULL)
            *class_ = out->classes[at - 1];
        else
            TRY(read_members(json_get(json, class_name), class_name, prices, COUNTOF(prices),
                             diag));
    }
    return OK;
}

static bool is_date(struct str text)
{
    char time[TIMEFMT_SIZE];
    uint64_t ms = 0;
    (void)snprintf(time, sizeof(time), "%.*sT00:00:00Z", STR_ARG(str_cut(text, 11)));
    return text.size == 10 && timefmt_read(str_from(time), &ms);
}

static bool is_currency(struct str text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < 'A' || text.data[i] > 'Z')
            return false;
    return text.size == 3;
}

status prices_parse(const struct json *sheet, struct diag *diag, struct prices *out)
{
    const struct member members[] = {
        {"cpu-hour", &out->cpu_hour},
        {"gpu-hour", &out->gpu_hour},
        {"node-hour", &out->node_hour},
        {"disk-gib-month", &out->disk_gib_month},
        {"date", NULL},
        {"currency", NULL},
        {"stores", NULL},
        {"scanned-tib", json_get(sheet, "scanned-tib") != NULL ? &out->scanned_tib : NULL}};
    struct member stores[PRICES_STORES];
    out->scanned_tib = SCANNED_TIB_DEFAULT;
    TRY(read_members(sheet, "sheet", members, COUNTOF(members), diag));
    if (!json_as_str(json_get(sheet, "date"), &out->date) || !is_date(out->date))
        return FAIL(diag, INVALID, "the price sheet needs a \"date\" such as \"2027-01-31\"");
    if (!json_as_str(json_get(sheet, "currency"), &out->currency) || !is_currency(out->currency))
        return FAIL(diag, INVALID, "the price sheet needs a \"currency\" such as \"EUR\"");
    for (size_t i = 0; i < PRICES_STORES; i++)
        stores[i] = (struct member){store_names[i], NULL};
    TRY(read_members(json_get(sheet, "stores"), "stores", stores, PRICES_STORES, diag));
    for (size_t i = 0; i < PRICES_STORES; i++)
        TRY(read_store(json_get(json_get(sheet, "stores"), store_names[i]), store_names[i], diag,
                       &out->stores[i]));
    return OK;
}

/* --- the row --- */

static status parse_text(struct arena *arena, struct str text, struct diag *diag,
                         const struct json **out)
{
    const struct json_limits limits = json_limits_request();
    return json_parse(arena, text, &limits, diag, out);
}

status prices_sheet(struct catalog_context *context, const struct json **out)
{
    struct key key = key_cluster(STR("prices"));
    struct str row;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    return parse_text(context->arena, found ? row : str_from(own_sheet), context->diag, out);
}

status prices_get(struct catalog_context *context, struct prices *out)
{
    const struct json *sheet;
    TRY(prices_sheet(context, &sheet));
    return prices_parse(sheet, context->diag, out);
}

status prices_default(struct arena *arena, struct diag *diag, struct prices *out)
{
    const struct json *sheet;
    TRY(parse_text(arena, str_from(own_sheet), diag, &sheet));
    return prices_parse(sheet, diag, out);
}

status prices_put(struct catalog_context *context, const struct json *sheet)
{
    struct key key = key_cluster(STR("prices"));
    struct prices prices;
    struct buf row;
    if (sheet == NULL)
        return kv_delete(context->batch, key_str(&key), context->diag);
    TRY(prices_parse(sheet, context->diag, &prices));
    buf_init(&row, context->arena, PRICES_BYTES_MAX);
    json_write(&row, sheet);
    TRY(buf_finish(&row, "the price sheet", context->diag));
    return kv_put(context->batch, key_str(&key), buf_view(&row), context->diag);
}

/* --- using it --- */

static size_t store_of(struct str location)
{
    return str_starts(location, STR("s3"))     ? 1
           : str_starts(location, STR("gs"))   ? 2
           : str_starts(location, STR("abfs")) ? 3
                                               : 0;
}

const char *prices_store_name(struct str location)
{
    return store_names[store_of(location)];
}

const struct store_prices *prices_of_store(const struct prices *prices, struct str location)
{
    return &prices->stores[store_of(location)];
}

void prices_write_money(struct json_writer *w, const char *key, double money)
{
    char text[400]; /* any double fits */
    struct str digits = {text, (size_t)snprintf(text, sizeof(text), "%.12f", money)};
    while (digits.data[digits.size - 1] == '0' && digits.data[digits.size - 2] != '.')
        digits.size--;
    jw_put_raw(w, key, digits);
}
