/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.c - what the Metastore says about itself: settings, its catalog and its id.
 */
#include "server/api/hive/hive_call.h"

static status folder_of_warehouse(struct hive_call *self, struct str *out)
{
    struct catalog_request request = hive__request(self, CATALOG_NAMESPACE_LIST);

    TRY(hive__check(self, &request));
    return hive__spell(self, self->warehouse.location, out);
}

/* Each on a line of its own. */
static status folders_of_members(struct hive_call *self, struct str *out)
{
    struct buf lines = hive__buf(self);

    for (size_t i = 0; i < self->member_count; i++) {
        hive__use(self, &self->members[i]);
        if (is_ok(folder_of_warehouse(self, out)))
            buf_printf(&lines, "%.*s\n", STR_ARG(*out));
        diag_reset(self->diag);
    }
    *out = buf_view(&lines);
    return buf_finish(&lines, "a list", self->diag);
}

status hive__get_setting(struct hive_call *self)
{
    struct str name = hive__text(self, 'n'), value = hive__text(self, 'f');

    if (str_is(name, "metastore.warehouse.dir") || str_is(name, "hive.metastore.warehouse.dir") ||
        str_is(name, HIVE_WAREHOUSE_FOLDERS)) {
        TRY(hive__name(self, STR(""), STR(""), STR("")));
        TRY(str_is(name, HIVE_WAREHOUSE_FOLDERS) ? folders_of_members(self, &value)
                                                 : folder_of_warehouse(self, &value));
    } else if (str_is(name, "metastore.thrift.port") && self->call.api->hive.options.port != 0) {
        value = arena_printf(self->arena, "%u", self->call.api->hive.options.port);
    }
    hive_put_text(&self->out, self->result, value.data == NULL ? STR("") : value);
    return OK;
}

/* What Hive lets a client set for its connection, and how tarn behaves. */
static const struct meta_setting {
    const char *name, *value;
    bool changes_results;
} meta_settings[] = {{"metastore.try.direct.sql", "true"},
                     {"metastore.try.direct.sql.ddl", "true"},
                     {"metastore.client.socket.timeout", "600s"},
                     {"metastore.client.capability.check", "false"},
                     {"metastore.expression.proxy", ""},
                     {"metastore.disallow.incompatible.col.type.changes", "false", true},
                     {"metastore.partition.name.whitelist.pattern", "", true},
                     {"metastore.partition.order.expr", "\"PART_NAME\" asc", true}};

static status find_meta_setting(struct hive_call *self, const struct meta_setting **out)
{
    struct str name = hive__text(self, 'n');

    if (str_starts(name, STR("hive.")))
        name = str_from_pos(name, strlen("hive."));
    for (*out = meta_settings; *out < meta_settings + COUNTOF(meta_settings); ++*out)
        if (str_is(name, (*out)->name))
            return OK;
    return FAIL(self->diag, INVALID, "Invalid configuration key %.*s", STR_ARG(str_cut(name, 200)));
}

status hive__get_meta_setting(struct hive_call *self)
{
    const struct meta_setting *setting = NULL;

    TRY(find_meta_setting(self, &setting));
    hive_put_text(&self->out, self->result, str_from(setting->value));
    return OK;
}

status hive__set_meta_setting(struct hive_call *self)
{
    const struct meta_setting *setting = NULL;

    TRY(find_meta_setting(self, &setting));
    if (!setting->changes_results || str_eq_nocase(hive__text(self, 'f'), str_from(setting->value)))
        return OK;
    return FAIL(self->diag, INVALID, "In tarn, %s is always '%s'", setting->name, setting->value);
}

status hive__get_catalog(struct hive_call *self)
{
    struct str folder;

    TRY(hive__take_names(self));
    TRY(folder_of_warehouse(self, &folder));
    hive_put_head(&self->out, HIVE_STRUCT, self->result);
    hive_put_text(&self->out, 1, self->table.catalog);
    hive_put_text(&self->out, 3, folder);
    hive_put_end(&self->out);
    return OK;
}

status hive__get_catalogs(struct hive_call *self)
{
    struct hive_items list = hive_list_begin(&self->out, self->result, HIVE_TEXT);

    hive_put_item(&self->out, STR(HIVE_CATALOG));
    hive_items_end(&self->out, (struct hive_items){list.at, 1});
    return OK;
}

status hive__get_uuid(struct hive_call *self)
{
    char text[UUID_TEXT_SIZE];
    struct prng prng;

    TRY(hive__take_names(self));
    prng_init(&prng, hash128(self->warehouse.location, self->warehouse.id).low);
    uuid_format(uuid_v4(&prng), text);
    hive_put_text(&self->out, self->result, (struct str){text, UUID_TEXT_SIZE});
    return OK;
}
