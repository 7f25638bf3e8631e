/* SPDX-License-Identifier: Apache-2.0 */
/*
 * methods.c - the table of methods, and those that engines call for what tarn does not keep.
 */
#include "server/api/hive/hive_call.h"

#include <stdlib.h>

static status do_nothing(struct hive_call *self)
{
    (void)self;
    return OK;
}

/* set_ugi is a claim without proof, and changes nothing. */
static status repeat_names(struct hive_call *self)
{
    if (hive__argument(self, 'n').type == HIVE_LIST)
        hive_put_value(&self->out, self->result, hive__argument(self, 'n'));
    else
        (void)hive_list_begin(&self->out, self->result, HIVE_TEXT);
    return OK;
}

static status get_setting(struct hive_call *self)
{
    struct str name = hive__text(self, 'n'), value = hive__text(self, 'f');

    if (str_is(name, "metastore.warehouse.dir") || str_is(name, "hive.metastore.warehouse.dir")) {
        TRY(hive__name(self, STR(""), STR(""), STR("")));
        struct catalog_request request = hive__request(self, CATALOG_NAMESPACE_LIST);
        TRY(hive__check(self, &request));
        TRY(hive__spell(self, self->warehouse.location, &value));
    } else if (str_is(name, "metastore.thrift.port") && self->call.api->hive.options.port != 0) {
        value = arena_printf(self->arena, "%u", self->call.api->hive.options.port);
    }
    hive_put_text(&self->out, self->result, value.data == NULL ? STR("") : value);
    return OK;
}

/* Engines send column statistics with each insert, and fail if these are refused. */
static status say_yes(struct hive_call *self)
{
    hive_put_number(&self->out, HIVE_BOOL, self->result, 1);
    return OK;
}

static status list_no_names(struct hive_call *self)
{
    (void)hive_list_begin(&self->out, self->result, HIVE_TEXT);
    return OK;
}

static status list_no_structs(struct hive_call *self)
{
    (void)hive_list_begin(&self->out, self->result, HIVE_STRUCT);
    return OK;
}

static status map_nothing(struct hive_call *self)
{
    (void)hive_map_begin(&self->out, self->result);
    return OK;
}

static status find_no_function(struct hive_call *self)
{
    return FAIL(self->diag, NOT_FOUND, "Function %.*s does not exist",
                STR_ARG(str_cut(hive__text(self, 'n'), 200)));
}

static const struct hive_method methods[] = {
#define METHOD(name, run, arguments, throws, flags) {#name, run, arguments, throws, flags},
#include "server/api/hive/methods.def"
#undef METHOD
};

static int by_name(const void *name, const void *method)
{
    return str_cmp(*(const struct str *)name, str_from(((const struct hive_method *)method)->name));
}

const struct hive_method *hive__method(struct str name)
{
    return bsearch(&name, methods, COUNTOF(methods), sizeof(methods[0]), by_name);
}
