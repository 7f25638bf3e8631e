/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state.c - tracks what must be known of a Delta table to read or write its next commit.
 */
#include "table/delta/state.h"

#include "base/fields.h"
#include "base/property.h"

enum { READER_WITH_FEATURES = 3, WRITER_WITH_FEATURES = 7 };

static const struct feature {
    const char *text;
    bool is_for_readers;
    int64_t writer_version;
} features[] = {
#define DELTA_FEATURE(name, text, is_for_readers, writer_version, rule)                            \
    {text, is_for_readers, writer_version},
#include "table/delta/features.def"
#undef DELTA_FEATURE
};

static const struct field items[] = {
    FIELD(struct delta_state, "version", FIELD_I64, version, 0),
    FIELD(struct delta_state, "timestamp-ms", FIELD_I64, timestamp_ms, 0),
    FIELD(struct delta_state, "next-row-id", FIELD_I64, next_row_id, 0),
    FIELD(struct delta_state, "protocol", FIELD_VALUE, protocol, FIELD_NEEDED),
    FIELD(struct delta_state, "metadata", FIELD_VALUE, metadata, FIELD_NEEDED),
    FIELD(struct delta_state, "former", FIELD_VALUE, former, 0),
    FIELD(struct delta_state, "checks-footers", FIELD_BOOL, checks_footers, 0),
    FIELD(struct delta_state, "must-rebuild", FIELD_BOOL, must_rebuild, 0)};
static const struct fields state_fields = {items, COUNTOF(items), "the state of a Delta log"};

status delta_state_parse(const struct json *json, struct arena *arena, struct diag *diag,
                         struct delta_state *out)
{
    *out = (struct delta_state){.version = 0};
    TRY(fields_read(json, &state_fields, false, arena, diag, out));
    if (out->version < 0 || out->version > INT64_MAX / 2)
        return FAIL(diag, INVALID, "the state of a Delta log has an impossible version");
    return OK;
}

void delta_state_write(const struct delta_state *state, struct json_writer *w)
{
    fields_write(w, &state_fields, state);
}

status delta_state_take(struct delta_state *state, const struct delta_action *action,
                        struct arena *arena, struct diag *diag)
{
    const struct json *ids = NULL;
    if (action->kind == DELTA_PROTOCOL)
        return json_copy(arena, action->body, diag, &state->protocol);
    if (action->kind == DELTA_METADATA)
        return json_copy(arena, action->body, diag, &state->metadata);
    if (action->kind != DELTA_DOMAIN ||
        !str_is(json_text(action->body, "domain"), DELTA_ROW_DOMAIN))
        return OK;
    TRY(json_parse_document(action->arena, json_text(action->body, "configuration"), diag, &ids));
    int64_t highest = i64_min(json_i64_or(ids, "rowIdHighWaterMark", -1), INT64_MAX - 1);
    state->next_row_id = i64_max(state->next_row_id, highest + 1);
    return OK;
}

struct search {
    struct delta_state *state;
    struct arena *arena;
};

static status take_until_known(void *context, const struct delta_action *action, struct diag *diag)
{
    struct search *search = context;
    struct delta_state *state = search->state;
    TRY(delta_state_take(state, action, search->arena, diag));
    bool is_known =
        state->protocol != NULL && state->metadata != NULL &&
        (state->next_row_id > 0 || (delta_features_of(state->protocol) & DELTA_HAS(ROW_IDS)) == 0);
    return is_known ? (status){STATUS_CANCELLED} : OK;
}

status delta_state_replay(struct foreign_store *store, const struct delta_segment *segment,
                          struct arena *arena, struct diag *diag, struct delta_state *out)
{
    struct search search = {out, arena};
    const struct delta_reading reading = {.store = store,
                                          .kinds = 1U << DELTA_PROTOCOL | 1U << DELTA_METADATA |
                                                   1U << DELTA_DOMAIN,
                                          .take = take_until_known,
                                          .context = &search};
    *out = (struct delta_state){.version = segment->version};
    TRY(delta_replay(segment, &reading, diag));
    if (out->protocol == NULL || out->metadata == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the Delta log has no action %s",
                    out->protocol == NULL ? "protocol" : "metaData");
    return OK;
}

bool delta_is_former(const struct delta_state *state, struct str full_name)
{
    const struct json *item;
    struct str name;
    for (struct json_iter iter = json_iter(state->former); json_next(&iter, NULL, &item);)
        if (json_as_str(item, &name) && str_eq_nocase(name, full_name))
            return true;
    return false;
}

bool delta_is_on(const struct delta_state *state, const char *setting)
{
    return property_flag(delta_configuration(state), setting, false);
}

/* --- the protocol --- */

static uint64_t features_in(const struct json *list, struct str *out_unknown)
{
    const struct json *item;
    uint64_t found = 0;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &item);) {
        struct str name = STR("?");
        size_t i = 0;
        (void)json_as_str(item, &name);
        while (i < COUNTOF(features) && !str_is(name, features[i].text))
            i++;
        if (i < COUNTOF(features))
            found |= UINT64_C(1) << i;
        else
            *out_unknown = name;
    }
    return found;
}

uint64_t delta_features_of(const struct json *protocol)
{
    int64_t writer = json_i64_or(protocol, "minWriterVersion", 1);
    struct str unknown;
    uint64_t found = features_in(json_get(protocol, "readerFeatures"), &unknown) |
                     features_in(json_get(protocol, "writerFeatures"), &unknown);
    for (size_t i = 0; i < COUNTOF(features) && writer < WRITER_WITH_FEATURES; i++)
        if (features[i].writer_version <= writer && !features[i].is_for_readers)
            found |= UINT64_C(1) << i;
    return found | (json_i64_or(protocol, "minReaderVersion", 1) == 2 ? DELTA_HAS(MAPPING) : 0);
}

status delta_protocol_check(const struct json *protocol, bool writes, struct diag *diag)
{
    int64_t reader = json_i64_or(protocol, "minReaderVersion", 0);
    int64_t writer = json_i64_or(protocol, "minWriterVersion", 0);
    struct str unknown = {NULL, 0};
    if (reader < 1 || reader > READER_WITH_FEATURES ||
        (writes && (writer < 1 || writer > WRITER_WITH_FEATURES)))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the Delta table has the protocol versions %lld and %lld; tarn knows 3 and 7",
                    (long long)reader, (long long)writer);
    (void)features_in(json_get(protocol, "readerFeatures"), &unknown);
    if (writes)
        (void)features_in(json_get(protocol, "writerFeatures"), &unknown);
    if (unknown.data == NULL)
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "the Delta table has the feature %.*s, which tarn cannot %s",
                STR_ARG(str_cut(unknown, 100)), writes ? "write" : "read");
}

static void write_features(struct json_writer *w, const char *key, uint64_t all)
{
    jw_put_array(w, key);
    for (size_t i = 0; i < COUNTOF(features); i++)
        if ((all >> i & 1) != 0)
            jw_cstr(w, features[i].text);
    jw_end(w);
}

void delta_protocol_write(uint64_t all, struct json_writer *w)
{
    uint64_t for_readers = 0;
    for (size_t i = 0; i < COUNTOF(features); i++)
        for_readers |= features[i].is_for_readers ? all & UINT64_C(1) << i : 0;
    jw_object(w);
    jw_put_i64(w, "minReaderVersion", for_readers != 0 ? READER_WITH_FEATURES : 1);
    jw_put_i64(w, "minWriterVersion", WRITER_WITH_FEATURES);
    if (for_readers != 0)
        write_features(w, "readerFeatures", for_readers);
    write_features(w, "writerFeatures", all);
    jw_end(w);
}
