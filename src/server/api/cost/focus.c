/* SPDX-License-Identifier: Apache-2.0 */
/*
 * focus.c - GET /management/v1/cost/focus: each charge of each day as a row of FOCUS 1.2.
 *
 * Spec: https://focus.finops.org/focus-specification/v1-2/. Nobody is billed for these rows, so
 * their BilledCost is 0. The sheet's price is both the list price and the contracted one.
 */
#include "base/words.h"
#include "server/api/cost/cost.h"

enum { PAGE_BYTES = 8 << 20, TAG_BYTES_MAX = 1024, MONTH_BYTES = 7 };

struct export
{
    struct cost_query query;
    struct json_writer w;
    struct node_status node;
    struct str next;
    const struct cost_item *item; /* the present one */
    struct str name, tags;
};

static void write_word(struct json_writer *w, const char *key, const char *text)
{
    jw_key(w, key);
    if (text == NULL)
        jw_null(w);
    else
        jw_cstr(w, text);
}

/* The first day of the month that has this day. */
static void write_month(struct json_writer *w, const char *key, uint32_t day, struct arena *arena)
{
    cost_write_text(w, key,
                    arena_printf(arena, "%.*s-01T00:00:00Z",
                                 STR_ARG(str_cut(cost_day_text(day, arena), MONTH_BYTES))));
}

static void write_periods(struct json_writer *w, uint32_t day, struct arena *arena)
{
    uint64_t of_month = 1;
    (void)str_to_u64(str_from_pos(cost_day_text(day, arena), MONTH_BYTES + 1), &of_month);
    write_month(w, "BillingPeriodStart", day, arena);
    write_month(w, "BillingPeriodEnd", day - (uint32_t)of_month + 32, arena);
    for (uint32_t end = 0; end <= 1; end++)
        cost_write_text(
            w, end == 0 ? "ChargePeriodStart" : "ChargePeriodEnd",
            arena_printf(arena, "%.*sT00:00:00Z", STR_ARG(cost_day_text(day + end, arena))));
}

/* One byte of one day is 3e-11 GiB-months, so quantities get more digits than money. */
static void write_exact(struct json_writer *w, const char *key, double number)
{
    jw_put_raw(w, key, str_from(words_of_decimal(number).text));
}

static void write_amounts(struct export *export, const struct cost_charge *charge)
{
    static const char *const costs[] = {"EffectiveCost", "ListCost", "ContractedCost",
                                        "PricingCurrencyEffectiveCost"};
    static const char *const prices[] = {"ListUnitPrice", "ContractedUnitPrice",
                                         "PricingCurrencyListUnitPrice",
                                         "PricingCurrencyContractedUnitPrice"};
    struct json_writer *w = &export->w;
    write_exact(w, "BilledCost", 0);
    for (size_t i = 0; i < COUNTOF(costs); i++)
        write_exact(w, costs[i], charge->quantity * charge->price);
    for (size_t i = 0; i < COUNTOF(prices); i++)
        write_exact(w, prices[i], charge->price);
    write_exact(w, "PricingQuantity", charge->quantity);
    write_exact(w, "ConsumedQuantity", charge->quantity);
    write_word(w, "PricingUnit", charge->unit);
    write_word(w, "ConsumedUnit", charge->unit);
    cost_write_text(w, "BillingCurrency", export->query.prices.currency);
    cost_write_text(w, "PricingCurrency", export->query.prices.currency);
}

static void write_service(struct export *export, const struct cost_charge *charge)
{
    static const char *const services[COST_PARTS][3] = {
        [PART_STORAGE] = {"Storage", "Object Storage", "tarn tables"},
        [PART_WORK] = {"Analytics", "Data Processing", "tarn work"},
        [PART_READS] = {"Storage", "Object Storage", "tarn tables"},
        [PART_NODES] = {"Compute", "Virtual Machines", "tarn cluster"}};
    const struct cost_item *item = export->item;
    struct arena *arena = item->context->arena;
    struct json_writer *w = &export->w;
    const char *class_ = charge->class_ == NULL ? "" : charge->class_;
    struct str sku = arena_printf(
        arena, "%s-%s%s%s",
        item->warehouse == NULL ? "cluster" : prices_store_name(item->warehouse->location),
        charge->meter, charge->class_ == NULL ? "" : "-", class_);
    write_word(w, "ServiceCategory", services[charge->part][0]);
    write_word(w, "ServiceSubcategory", services[charge->part][1]);
    write_word(w, "ServiceName", services[charge->part][2]);
    cost_write_text(w, "SkuId", sku);
    cost_write_text(
        w, "SkuPriceId",
        arena_printf(arena, "%.*s-%.*s", STR_ARG(sku), STR_ARG(export->query.prices.date)));
    write_word(w, "SkuMeter", charge->meter);
    write_word(w, "SkuPriceDetails",
               charge->class_ == NULL
                   ? NULL
                   : arena_printf(arena, "{\"StorageClass\":\"%s\"}", class_).data);
    write_word(w, "ChargeDescription",
               charge->holder == NULL ? charge->meter
                                      : arena_printf(arena, "storage, %s", charge->holder).data);
    write_word(w, "x_HeldBy", charge->holder);
    write_word(w, "x_Basis",
               cost_basis_name(charge->part == PART_STORAGE ? cost_basis_of(item)
                               : charge->part == PART_NODES ? BASIS_ESTIMATE
                                                            : BASIS_LOWER_BOUND));
}

static void write_resource(struct export *export)
{
    static const char *const constants[][2] = {{"BillingAccountName", "tarn"},
                                               {"BillingAccountType", "Cluster"},
                                               {"InvoiceIssuerName", "tarn"},
                                               {"ProviderName", "tarn"},
                                               {"PublisherName", "tarn"},
                                               {"ChargeCategory", "Usage"},
                                               {"ChargeClass", NULL},
                                               {"ChargeFrequency", "Usage-Based"},
                                               {"PricingCategory", "Standard"},
                                               {"InvoiceId", NULL},
                                               {"CommitmentDiscountStatus", NULL}};
    const struct cost_item *item = export->item;
    struct json_writer *w = &export->w;
    char id[MANAGE_ID_SIZE];
    for (size_t i = 0; i < COUNTOF(constants); i++)
        write_word(w, constants[i][0], constants[i][1]);
    write_word(w, "BillingAccountId", export->node.cluster_id);
    cost_write_text(w, "ResourceId",
                    arena_printf(item->context->arena, "%s/%u/%llu",
                                 item->type == COST_PIPELINE ? "pipeline" : "object",
                                 (unsigned)item->resource.warehouse,
                                 (unsigned long long)(item->resource.id & ~USAGE_PIPELINE)));
    cost_write_text(w, "ResourceName", export->name);
    write_word(w, "ResourceType", cost_type_name(item->type));
    manage__id(item->resource.warehouse, 0, id);
    write_word(w, "SubAccountId", id);
    cost_write_text(w, "SubAccountName",
                    item->warehouse == NULL ? STR("cluster") : item->warehouse->name);
    write_word(w, "SubAccountType", item->warehouse == NULL ? "Cluster" : "Warehouse");
    write_word(w, "Tags", export->tags.size > 2 ? export->tags.data : NULL);
    write_word(w, "x_Tenant",
               item->tenant.size == 0 ? NULL : arena_copy(item->context->arena, item->tenant).data);
}

static void write_row(struct export *export, uint32_t day, const struct cost_charge *charge)
{
    jw_object(&export->w);
    write_periods(&export->w, day, export->item->context->arena);
    write_resource(export);
    write_service(export, charge);
    write_amounts(export, charge);
    jw_end(&export->w);
}

static status write_day(void *user, uint32_t day, const struct usage_day *use,
                        const struct usage_bytes *before)
{
    struct export *export = user;
    struct cost_charge charges[COST_CHARGES_MAX];
    size_t count = cost_charges(&export->query, export->item, use, charges);
    (void)before;
    for (size_t i = 0; i < count; i++)
        write_row(export, day, &charges[i]);
    return OK;
}

/* With a NUL behind it. */
static status find_tags(struct export *export)
{
    struct str rest = export->query.tags;
    struct json_writer w;
    struct buf tags;
    buf_init(&tags, export->item->context->arena, SIZE_MAX);
    json_writer_init(&w, &tags);
    jw_object(&w);
    for (struct str key, value; rest.size > 0 && str_split(&rest, ',', &key);) {
        TRY(cost_property(export->item, key, &value));
        if (value.size == 0)
            continue;
        jw_key_str(&w, key);
        jw_str(&w, str_cut(value, TAG_BYTES_MAX));
    }
    jw_end(&w);
    buf_byte(&tags, '\0');
    TRY(buf_finish(&tags, "the tags of a table", export->query.context.diag));
    export->tags = (struct str){tags.data, tags.size - 1};
    return OK;
}

static status visit(void *user, const struct cost_item *item)
{
    struct export *export = user;
    const struct cost_query *query = &export->query;
    if (item->meter.numbers.first_ms == 0)
        return OK;
    export->item = item;
    export->name = item->name.size > 0 ? item->name : str_from(cost_type_name(item->type));
    TRY(find_tags(export));
    TRY(usage_each_day(item->context, item->resource, query->first_day, query->last_day, write_day,
                       export));
    if (query->call->answer.size < PAGE_BYTES)
        return OK;
    export->next = arena_copy(query->context.arena, item->place);
    return export->next.data == NULL ? NO_MEMORY(query->context.diag) : (status){STATUS_CANCELLED};
}

status manage__cost_focus(struct manage_call *call)
{
    struct export *export = ARENA_NEW(call->exchange->arena, struct export);
    if (export == NULL)
        return NO_MEMORY(&call->diag);
    TRY(cost_query_read(call, &export->query));
    node_status(call->api->node, &export->node);
    json_writer_init(&export->w, &call->answer);
    jw_object(&export->w);
    cost_write_text(&export->w, "until",
                    cost_day_text(export->query.last_day, call->exchange->arena));
    jw_put_array(&export->w, "rows");
    TRY(cost_each(&export->query, call->page_token, visit, export));
    jw_end(&export->w);
    if (export->next.size > 0)
        cost_write_text(&export->w, "next-page-token", export->next);
    jw_end(&export->w);
    return OK;
}

static const char *type_of(struct str column, const struct json *example)
{
    if (json_is(example, JSON_REAL))
        return "double";
    return str_ends(column, STR("PeriodStart")) || str_ends(column, STR("PeriodEnd"))
               ? "timestamptz"
               : "string";
}

/* The columns are those of a row that is written for this purpose, so no list can differ from
 * it. */
status manage__cost_columns(struct manage_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct export *export = ARENA_NEW(arena, struct export);
    const struct json_limits limits = json_limits_request();
    const struct json *row, *value;
    struct json_writer w;
    struct str key;
    struct buf text;
    uint64_t id = 0;
    if (export == NULL)
        return NO_MEMORY(&call->diag);
    TRY(cost_query_read(call, &export->query));
    const struct cost_item item = {.context = &export->query.context, .type = COST_NODES};
    buf_init(&text, arena, SIZE_MAX);
    json_writer_init(&export->w, &text);
    export->item = &item;
    export->name = STR("");
    write_row(export, export->query.last_day,
              &(struct cost_charge){.part = PART_NODES, .meter = "", .unit = ""});
    TRY(json_parse(arena, buf_view(&text), &limits, &call->diag, &row));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    cost_write_text(&w, "today", cost_day_text(usage_today(&export->query.context), arena));
    jw_put_array(&w, "columns");
    for (struct json_iter iter = json_iter(row); json_next(&iter, &key, &value);) {
        jw_object(&w);
        cost_write_count(&w, "id", ++id);
        cost_write_text(&w, "name", key);
        write_word(&w, "type", type_of(key, value));
        jw_put_bool(&w, "required", false);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}
