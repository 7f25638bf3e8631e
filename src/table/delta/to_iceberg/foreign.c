/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign.c - drafts the Iceberg metadata of a Hudi or Hive table with the code for Delta.
 */
#include "table/delta/to_iceberg/foreign.h"

enum { TEXT_BYTES_MAX = 256 << 20 };

status foreign_create(struct delta_draft *draft)
{
    char *uuid = arena_alloc(draft->arena, UUID_TEXT_SIZE);

    ASSERT(draft->foreign.key.size > 0);
    if (uuid == NULL)
        return NO_MEMORY(draft->diag);
    uuid_format(uuid_v4(&draft->store->prng), uuid);
    return delta_draft_create(draft, (struct str){uuid, UUID_TEXT_SIZE}, 2);
}

status foreign_define(struct delta_draft *draft, struct str schema, struct str partitions,
                      bool *out_is_new)
{
    const struct delta_state before = draft->state;
    struct buf text;

    buf_init(&text, draft->arena, TEXT_BYTES_MAX);
    buf_printf(&text, "{\"partitionColumns\":%.*s,\"schemaString\":", STR_ARG(partitions));
    json_write_string(&text, schema);
    buf_byte(&text, '}');
    TRY(json_parse_buf(&text, draft->diag, &draft->state.metadata));
    TRY(json_parse_document(draft->arena, STR("{\"minReaderVersion\":1,\"minWriterVersion\":2}"),
                            draft->diag, &draft->state.protocol));
    return delta__define(draft, &before, out_is_new);
}
