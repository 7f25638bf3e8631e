/* SPDX-License-Identifier: Apache-2.0 */
/*
 * staged.c - credentials and signatures for a table that is only staged, as during a long
 * CREATE TABLE AS SELECT.
 *
 * No row has such a table. So the addresses in its answer carry its location, and a request to one
 * of them stages the table there again. The client could do that by itself, so the request gives it
 * no new right, and it needs nothing that a change of the leader could lose.
 */
#include "server/api/rest/call.h"

enum { BODY_MAX = 64 << 10 };

static status write_staging(struct api_call *call, const struct json **out)
{
    struct json_limits limits = json_limits_request();
    struct json_writer w;
    struct buf text;

    buf_init(&text, call->exchange->arena, BODY_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_str(&w, "name", call->request.ident.name);
    jw_put_str(&w, "location", call->request.staged_location);
    jw_put_bool(&w, "stage-create", true);
    jw_put_raw(&w, "schema", STR("{\"type\":\"struct\",\"fields\":[]}"));
    jw_end(&w);
    TRY(buf_finish(&text, "the staged table", &call->diag));
    return json_parse(call->exchange->arena, buf_view(&text), &limits, &call->diag, out);
}

bool call__stages_again(struct api_call *call)
{
    struct catalog_request *request = &call->request;
    const struct json *staging = NULL;

    if (call->result.code != STATUS_NO_SUCH_TABLE || request->staged_location.size == 0 ||
        (request->op != CATALOG_TABLE_CREDENTIALS && request->op != CATALOG_TABLE_SIGN))
        return false;
    diag_reset(&call->diag);
    call->result = write_staging(call, &staging);
    if (!is_ok(call->result))
        return false;
    kv_snapshot_close(call->snapshot);
    call->snapshot = NULL;
    call->staged = (struct call_staged){.is_set = true, .op = request->op, .ident = request->ident};
    request->op = CATALOG_TABLE_CREATE;
    request->ident.name = STR("");
    request->body = staging;
    return true;
}

void call__after_staging(struct api_call *call)
{
    if (!call->staged.is_set)
        return;
    call->request.op = call->staged.op;
    call->request.ident = call->staged.ident;
    call->request.body = call->sent;
}
