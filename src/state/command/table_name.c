/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_name.c - a table's name for tasks (see command.h).
 */
#include "base/hash.h"
#include "state/catalog/ident.h"
#include "state/command/command.h"

void command_write_table(struct buf *buf, struct str warehouse, const struct catalog_ident *ident)
{
    struct json_writer w;
    json_writer_init(&w, buf);
    jw_object(&w);
    jw_put_str(&w, "warehouse", warehouse);
    catalog_ident_write(&w, ident, "table");
    jw_end(&w);
}

uint64_t command_table_hash(struct str warehouse, const struct catalog_ident *ident)
{
    uint64_t hash = hash128(ident->name, str_hash(warehouse)).low;
    for (size_t i = 0; i < ident->level_count; i++)
        hash = hash128(ident->levels[i], hash).low;
    return hash | 1;
}
