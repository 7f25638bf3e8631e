/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token.c - writes and reads plan-tasks. A token has everything that a node needs to serve a page.
 *
 * Format: 16 hexadecimal digits, a dot, and base64url of a JSON object
 *   {"v":1,"t":table uuid,"c":schema id,"s":snapshot id,"p":[manifest,block offset,record,row id],
 *    "e":manifest (exclusive),"r":the PlanTableScanRequest}
 * The digits are a checksum, not a secret. A token gives a client no more access than a plan
 * request does, and its contents are checked like those of a request.
 */
#include "base/base64.h"
#include "base/hash.h"
#include "server/plan/scan_internal.h"

#include <stdio.h>

enum { VERSION = 1, SUM_DIGITS = 16, TOKEN_BYTES_MAX = 64 << 20 };

status plan__token_write(const struct plan_scan *scan, const struct scan_position *from,
                         uint64_t to_manifest, struct buf *out)
{
    const struct plan_window *window = &scan->window;
    struct arena *arena = scan->input->arena;
    struct buf json;
    struct json_writer w;
    buf_init(&json, arena, TOKEN_BYTES_MAX);
    json_writer_init(&w, &json);
    jw_object(&w);
    jw_put_i64(&w, "v", VERSION);
    jw_put_str(&w, "t", scan->input->table->uuid);
    jw_put_i64(&w, "c", window->schema_id);
    if (window->has_snapshot)
        jw_put_i64(&w, "s", window->snapshot_id);
    jw_put_array(&w, "p");
    jw_u64(&w, from->manifest);
    jw_u64(&w, from->in.entry.block_offset);
    jw_u64(&w, from->in.entry.record);
    jw_i64(&w, from->in.rows);
    jw_end(&w);
    jw_put_u64(&w, "e", to_manifest);
    jw_put_value(&w, "r", window->request);
    jw_end(&w);
    TRY(buf_finish(&json, "a plan task", scan->input->diag));
    uint64_t sum = hash128(buf_view(&json), VERSION).low;
    struct str text = base64url_encode(arena, json.data, json.size);
    if (text.data == NULL)
        return NO_MEMORY(scan->input->diag);
    buf_printf(out, "\"%016llx.%.*s\"", (unsigned long long)sum, STR_ARG(text));
    return OK;
}

static bool read_members(const struct plan_input *input, const struct json *json,
                         struct plan_window *out)
{
    const struct json *position = json_get(json, "p");
    struct str uuid;
    int64_t version = 0;
    out->has_snapshot = json_as_i64(json_get(json, "s"), &out->snapshot_id);
    out->request = json_get(json, "r");
    return json_as_i64(json_get(json, "v"), &version) && version == VERSION &&
           json_as_str(json_get(json, "t"), &uuid) && str_eq(uuid, input->table->uuid) &&
           json_as_i32(json_get(json, "c"), &out->schema_id) && out->schema_id >= 0 &&
           json_as_u64(json_at(position, 0), &out->from.manifest) &&
           json_as_u64(json_at(position, 1), &out->from.in.entry.block_offset) &&
           json_as_u64(json_at(position, 2), &out->from.in.entry.record) &&
           json_as_i64(json_at(position, 3), &out->from.in.rows) && out->from.in.rows >= 0 &&
           json_as_u64(json_get(json, "e"), &out->to_manifest) &&
           json_is(out->request, JSON_OBJECT);
}

status plan__token_read(const struct plan_input *input, struct str token, struct plan_window *out)
{
    struct plan_window window = {.schema_id = -1};
    const struct json *json = NULL;
    struct str bytes = STR("");
    char sum[SUM_DIGITS + 1];
    bool good =
        token.size > SUM_DIGITS && token.data[SUM_DIGITS] == '.' &&
        is_ok(base64_decode(input->arena, str_from_pos(token, SUM_DIGITS + 1), NULL, &bytes));
    if (good) {
        (void)snprintf(sum, sizeof(sum), "%016llx",
                       (unsigned long long)hash128(bytes, VERSION).low);
        good = str_starts(token, (struct str){sum, SUM_DIGITS}) &&
               is_ok(json_parse_exactly(input->arena, bytes, NULL, &json)) &&
               read_members(input, json, &window);
    }
    if (!good)
        return FAIL(input->diag, NO_SUCH_PLAN_TASK, "Plan task does not exist for this table");
    *out = window;
    return OK;
}
