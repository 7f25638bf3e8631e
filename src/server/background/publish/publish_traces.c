/* SPDX-License-Identifier: Apache-2.0 */
/* publish_traces.c - remembers a commit's trace until its metadata file is written. */
#include "server/background/publish/publish_traces.h"

#include "state/kv/keys.h"

static struct publish_trace *place_of(struct publish_traces *traces,
                                      const struct catalog_version *version)
{
    uint64_t object =
        (version->object_id ^ (uint64_t)version->warehouse << 32) * UINT64_C(0x9e3779b97f4a7c15);
    return &traces->places[((object >> 32) + version->version) % PUBLISH_TRACES];
}

void publish_traces_put(struct publish_traces *traces, const struct catalog_version *version,
                        const struct trace_scope *scope)
{
    *place_of(traces, version) = (struct publish_trace){*version, *scope};
}

/* The key ends with the warehouse, its kind, the object and the version. */
static bool read_outbox_key(struct str key, struct catalog_version *out)
{
    if (key.size < 21)
        return false;
    *out = (struct catalog_version){.warehouse = key_read_u32(key, key.size - 21),
                                    .object_id = key_read_u64(key, key.size - 16),
                                    .version = key_read_u64(key, key.size - 8)};
    const struct key same = key_outbox(out->warehouse, out->object_id, out->version);
    return str_eq(key_str(&same), key);
}

void publish_traces_put_entry(struct publish_traces *traces, struct str payload,
                              const struct trace_scope *scope)
{
    struct catalog_version version;
    struct kv_payload entry;
    struct kv_write write;
    bool found = is_ok(kv_payload_open(payload, NULL, &entry));
    while (found && is_ok(kv_payload_next(&entry, NULL, &write, &found)) && found)
        if (read_outbox_key(write.key, &version))
            publish_traces_put(traces, &version, scope);
}

struct trace_scope publish_traces_get(struct publish_traces *traces,
                                      const struct catalog_version *version)
{
    const struct publish_trace *place = place_of(traces, version);
    bool is_same = place->version.warehouse == version->warehouse &&
                   place->version.object_id == version->object_id &&
                   place->version.version == version->version;
    return is_same ? place->scope : (struct trace_scope){.tracer = NULL};
}
