/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inspect_state.c - tarn inspect state: rows counted by kind, or those of one table as JSON lines.
 */
#include "base/hex.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/inspect.h"
#include "cli/row_kind.h"
#include "io/catalog/name.h"
#include "replica/storage/lmdb_store.h"
#include "state/catalog/catalog.h"
#include "state/kv/keys.h"

#include <inttypes.h>

struct kind_count {
    char kind[ROW_KIND_SIZE];
    const char *text;
    uint64_t rows;
    uint64_t key_bytes;
    uint64_t value_bytes;
};

struct counts {
    struct kind_count kinds[128];
    size_t count;
};

static void count_row(struct counts *counts, struct str key, struct str value)
{
    char kind[ROW_KIND_SIZE];
    size_t i = 0;
    const char *text = row_kind(key, kind);
    while (i < counts->count && strcmp(counts->kinds[i].kind, kind) != 0)
        i++;
    if (i == COUNTOF(counts->kinds))
        return;
    if (i == counts->count) {
        memcpy(counts->kinds[i].kind, kind, sizeof kind);
        counts->kinds[i].text = text;
        counts->count++;
    }
    counts->kinds[i].rows++;
    counts->kinds[i].key_bytes += key.size;
    counts->kinds[i].value_bytes += value.size;
}

static status count_all(struct cli *cli, struct kv_reader *reader, struct counts *counts,
                        struct diag *diag)
{
    struct kv_cursor *cursor = NULL;
    struct str key;
    struct str value;
    bool found = true;
    TRY(kv_scan(reader, cli->arena, STR("\0"), STR(""), diag, &cursor));
    status result = OK;
    while (is_ok(result = kv_next(cursor, diag, &key, &value, &found)) && found)
        count_row(counts, key, value);
    kv_close(cursor);
    return result;
}

static int print_counts(struct cli *cli, const struct kv_meta *meta, const struct counts *counts)
{
    static const char *const titles[] = {"kind", "#rows", "#key-bytes", "#value-bytes", "meaning"};
    struct print_table table;
    print_table_init(&table, cli, titles, 5);
    if (cli->format == CLI_TABLE)
        fprintf(cli->out,
                "applied %" PRIu64 " (term %" PRIu64 "), %" PRIu64 " rows, digest %016" PRIx64
                "%016" PRIx64 "\n\n",
                meta->applied_index, meta->applied_term, meta->row_count, meta->digest.high,
                meta->digest.low);
    for (size_t i = 0; i < counts->count; i++) {
        const struct kind_count *kind = &counts->kinds[i];
        const struct str cells[5] = {
            str_from(kind->kind), arena_printf(cli->arena, "%" PRIu64, kind->rows),
            arena_printf(cli->arena, "%" PRIu64, kind->key_bytes),
            arena_printf(cli->arena, "%" PRIu64, kind->value_bytes), str_from(kind->text)};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

/* --- one table --- */

/* The id in the JSON value of a name's row. */
static status id_of(struct cli *cli, struct kv_reader *reader, struct key key, const char *what,
                    struct str name, struct diag *diag, uint64_t *out)
{
    const struct json *json = NULL;
    struct str value;
    bool found = false;
    TRY(kv_get(reader, key_str(&key), diag, &value, &found));
    if (!found)
        return FAIL(diag, NO_SUCH_TABLE, "there is no %s '%.*s' in the state", what, STR_ARG(name));
    TRY(json_parse_document(cli->arena, value, diag, &json));
    if (!json_as_u64(json_get(json, "id"), out))
        return FAIL(diag, CORRUPT, "the row of '%.*s' has no id", STR_ARG(name));
    return OK;
}

/* The default warehouse is a setting of the server and not in the state. So this takes the only
 * warehouse, or the one with the usual name. */
static status find_warehouse(struct cli *cli, struct kv_reader *reader, struct diag *diag,
                             struct str *out)
{
    struct catalog_warehouse *all;
    size_t count;
    const char *given = client_warehouse_given(cli);
    *out = str_from(given == NULL ? "lake" : given);
    if (given != NULL)
        return OK;
    TRY(catalog_warehouse_list(reader, cli->arena, diag, &all, &count));
    if (count == 1)
        *out = all[0].name;
    for (size_t i = 0; i < count; i++)
        if (str_eq(all[i].name, *out))
            return OK;
    return FAIL(diag, USAGE, "say which warehouse the table is in: --warehouse NAME");
}

static status find_table(struct cli *cli, struct kv_reader *reader, const struct name *name,
                         struct diag *diag, uint32_t *out_warehouse, uint64_t *out_id)
{
    struct str warehouse_name;
    uint64_t id = 0;
    uint64_t parent = 0;
    TRY(find_warehouse(cli, reader, diag, &warehouse_name));
    TRY(id_of(cli, reader, key_warehouse(warehouse_name), "warehouse", warehouse_name, diag, &id));
    uint32_t space = (uint32_t)id;
    for (size_t i = 0; i + 1 < name->count; i++)
        TRY(id_of(cli, reader, key_child(space, KEY_NAMESPACE, parent, name->levels[i]),
                  "namespace", name->levels[i], diag, &parent));
    struct str last = name->levels[name->count - 1];
    TRY(id_of(cli, reader, key_child(space, KEY_TABLE_NAME, parent, last), "table", last, diag,
              out_id));
    *out_warehouse = space;
    return OK;
}

/* A value is JSON, or bytes that are shown in hexadecimal. */
static void print_row(struct cli *cli, struct arena *scratch, struct str key, struct str value)
{
    struct diag diag = {.count = 0};
    const struct json *json = NULL;
    struct buf line;
    struct buf hex;
    char part[2] = {key.data[KEY_PART_SIZE - 1], 0};
    struct json_writer w;
    buf_init(&line, scratch, SIZE_MAX);
    buf_init(&hex, scratch, SIZE_MAX);
    struct str rest = str_from_pos(key, KEY_PART_SIZE);
    hex_append(&hex, rest.data, rest.size);
    json_writer_init(&w, &line);
    jw_object(&w);
    jw_put_cstr(&w, "part", part);
    jw_put_str(&w, "key", buf_view(&hex));
    if (is_ok(json_parse_document(scratch, value, &diag, &json))) {
        jw_put_value(&w, "value", json);
    } else {
        buf_clear(&hex);
        hex_append(&hex, value.data, value.size);
        jw_put_str(&w, "bytes", buf_view(&hex));
    }
    jw_end(&w);
    buf_byte(&line, '\n');
    (void)fwrite(line.data, 1, line.size, cli->out);
}

static status dump_table(struct cli *cli, struct kv_reader *reader, const char *text,
                         struct diag *diag)
{
    struct name name;
    struct kv_cursor *cursor = NULL;
    struct arena scratch;
    struct str key;
    struct str value;
    uint32_t warehouse = 0;
    uint64_t id = 0;
    bool found = true;
    TRY(name_parse_object(cli->arena, str_from(text), diag, &name));
    TRY(find_table(cli, reader, &name, diag, &warehouse, &id));
    struct key prefix = key_object(warehouse, KEY_TABLE, id);
    TRY(kv_scan_prefix(reader, cli->arena, key_str(&prefix), diag, &cursor));
    arena_init(&scratch, allocator_heap(), (size_t)1 << 30);
    status result = OK;
    while (is_ok(result = kv_next(cursor, diag, &key, &value, &found)) && found) {
        print_row(cli, &scratch, key, value);
        arena_reset(&scratch);
    }
    arena_deinit(&scratch);
    kv_close(cursor);
    return result;
}

static status show(struct inspect *inspect, struct kv_store *store, struct diag *diag)
{
    struct cli *cli = inspect->cli;
    const char *table = args_get(cli->args, "table");
    struct kv_snapshot *snapshot = NULL;
    struct counts *counts = ARENA_NEW(cli->arena, struct counts);
    if (counts == NULL)
        return NO_MEMORY(diag);
    TRY(kv_store_snapshot(store, diag, &snapshot));
    status result = table == NULL ? count_all(cli, &snapshot->reader, counts, diag)
                                  : dump_table(cli, &snapshot->reader, table, diag);
    if (is_ok(result) && table == NULL)
        (void)print_counts(cli, &snapshot->meta, counts);
    kv_snapshot_close(snapshot);
    return result;
}

int cli_inspect_state(struct cli *cli)
{
    struct inspect inspect;
    struct diag diag = {.count = 0};
    struct kv_store *store = NULL;
    struct lmdb_store_options options = {.create = false};
    int exit_code = inspect_open(cli, &inspect);
    if (exit_code != CLI_OK)
        return exit_code;
    status result = inspect.env->ops->boot_id(inspect.env, cli->arena, &diag, &options.boot_id);
    if (is_ok(result))
        result =
            lmdb_store_open(inspect.env, inspect.state, &options, allocator_heap(), &diag, &store);
    if (result.code == STATUS_CORRUPT)
        (void)FAIL(&diag, CORRUPT,
                   "the state is a cache: start the node once, it rebuilds it from "
                   "the snapshot and the log");
    if (is_ok(result))
        result = show(&inspect, store, &diag);
    kv_store_close(store);
    inspect_close(&inspect);
    return is_ok(result) ? CLI_OK : print_status(cli, result, &diag, NULL);
}
