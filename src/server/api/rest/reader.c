/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader.c - counts a caller as a reader of a table.
 */
#include "server/api/rest/call.h"
#include "server/background/meter/reads.h"

/* A header decides only whether a read counts as use. It never hides the reader. */
void call__note_reader(const struct api_call *call, uint32_t warehouse, uint64_t table,
                       enum reader_count way)
{
    const struct catalog_request *request = &call->request;
    const bool is_upkeep = (call->access.on_table & PRIVILEGE_READ) == 0 ||
                           (request->quirks.only_inspects && !request->is_preview);
    /* Without keys from tarn, a client that may not read has only the table's description. */
    if (way == READER_LOADS && (call->access.on_table & PRIVILEGE_READ) == 0)
        return;
    reads_note(
        call->api->reads,
        &(struct read_event){warehouse, table, &request->ident, request->user, request->client,
                             way == READER_LOADS && request->is_preview ? READER_PREVIEWS : way,
                             is_upkeep, call->past.is_asked});
}
