/* SPDX-License-Identifier: Apache-2.0 */
/*
 * marker.c - reads and writes the file that says which cluster owns a warehouse.
 *
 * _tarn/owner.json is {"cluster-id":"..","counter":n,"token":".."}. The only conditional write that
 * all stores have is the creation of a file. So a renewal first creates _tarn/renewal-<counter>,
 * which only one cluster can do, and then replaces owner.json. Nothing is listed, since a listing
 * becomes slow in a bucket that keeps deleted versions.
 */
#include "server/background/removal/marker.h"

#include "base/fields.h"

#include <inttypes.h>

enum { MARKER_BYTES_MAX = 1 << 16 };

static const struct field items[] = {
    FIELD(struct marker, "cluster-id", FIELD_TEXT, cluster, FIELD_ALWAYS),
    FIELD(struct marker, "counter", FIELD_U64, counter, FIELD_ALWAYS | FIELD_NEEDED),
    FIELD(struct marker, "token", FIELD_TEXT, token, FIELD_ALWAYS | FIELD_NEEDED)};
static const struct fields marker_fields = {items, COUNTOF(items), "the marker of a warehouse"};

static struct str marker_file(struct str warehouse, struct arena *arena)
{
    return arena_printf(arena, "%.*s" MARKER_FOLDER "/owner.json", STR_ARG(warehouse));
}

static struct str renewal_file(struct str warehouse, uint64_t counter, struct arena *arena)
{
    return arena_printf(arena, "%.*s" MARKER_FOLDER "/renewal-%" PRIu64, STR_ARG(warehouse),
                        counter);
}

status marker_read(struct object_store *store, struct str warehouse, struct arena *arena,
                   struct diag *diag, struct marker *out)
{
    const struct marker damaged = {true, STR(""), 0, STR("")};
    struct json_limits limits = json_limits_request();
    struct str location = marker_file(warehouse, arena), bytes = STR("");
    const struct json *json = NULL;
    if (location.data == NULL)
        return NO_MEMORY(diag);
    status result = store->ops->read(store, location, MARKER_BYTES_MAX, arena, diag, &bytes);
    if (!is_ok(result) && result.code != STATUS_NOT_FOUND && result.code != STATUS_TOO_LARGE)
        return result;
    diag_reset(diag);
    *out = damaged;
    if (!is_ok(result) || !is_ok(json_parse(arena, bytes, &limits, NULL, &json)) ||
        !is_ok(fields_read(json, &marker_fields, false, arena, NULL, out)) ||
        out->counter > INT64_MAX)
        *out = damaged;
    out->exists = result.code != STATUS_NOT_FOUND;
    return OK;
}

status marker_write(struct object_store *store, struct str warehouse, const struct marker *marker,
                    struct arena *arena, struct diag *diag)
{
    struct str location = marker_file(warehouse, arena);
    struct str renewal = renewal_file(warehouse, marker->counter, arena);
    struct str before = renewal_file(warehouse, marker->counter - 1, arena);
    struct json_writer w;
    struct buf text;
    buf_init(&text, arena, MARKER_BYTES_MAX);
    json_writer_init(&w, &text);
    fields_write(&w, &marker_fields, marker);
    buf_byte(&text, '\n');
    TRY(buf_finish(&text, "the marker of a warehouse", diag));
    if (location.data == NULL || renewal.data == NULL || before.data == NULL)
        return NO_MEMORY(diag);
    struct object_text first = object_text(buf_view(&text)), second = first;
    TRY(store->ops->put_new(store, renewal, &first.base, diag));
    TRY(store->ops->put(store, location, &second.base, diag));
    TRY(store->ops->sync(store, &location, 1, diag));
    if (marker->counter > 1) /* it does no harm if it stays */
        (void)is_ok(store->ops->remove(store, before, NULL));
    return OK;
}
