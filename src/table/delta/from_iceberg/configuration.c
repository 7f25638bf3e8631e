/* SPDX-License-Identifier: Apache-2.0 */
/*
 * configuration.c - the settings of a Delta log, and which of them Iceberg's clients may change.
 */
#include "base/property.h"
#include "table/delta/from_iceberg/job.h"

#include <inttypes.h>

#define TIMESTAMPS_SETTING "delta.enableInCommitTimestamps"

/* The settings that an Iceberg client may change, with the feature that "true" needs. */
static const struct {
    const char *name;
    uint64_t feature;
    bool is_interval, is_only_removed;
} settings[] = {{"delta.appendOnly", DELTA_HAS(APPEND_ONLY)},
                {"delta.checkpointInterval"},
                {"delta.deletedFileRetentionDuration", .is_interval = true},
                {DELTA_STATS_SETTING, .is_only_removed = true},
                {DELTA_UNIFORM_SETTING, .is_only_removed = true},
                {DELTA_COMPAT_SETTING, DELTA_HAS(COMPAT_2)},
                {DELTA_SHREDDING_SETTING, DELTA_HAS(SHREDDING) | DELTA_HAS(VARIANT)},
                {DELTA_WIDENING_SETTING, DELTA_HAS(WIDENING)},
                {DELTA_FEED_SETTING, DELTA_HAS(CHANGE_FEED)},
                {DELTA_VECTORS_SETTING, DELTA_HAS(VECTORS)},
                {"delta.enableExpiredLogCleanup"},
                {"delta.logRetentionDuration", .is_interval = true}};

static bool is_open_setting(struct str key)
{
    for (size_t i = 0; i < COUNTOF(settings); i++)
        if (str_is(key, settings[i].name))
            return true;
    return false;
}

/* A table may have had such a property before its log, without any effect. So only a change
 * counts. */
struct str delta__setting(const struct delta_job *job, const char *name)
{
    const struct delta_request *request = job->request;
    const struct str none = {NULL, 0}, now = table_property(request->table, name);
    for (size_t i = 0; i < COUNTOF(settings); i++)
        if (strcmp(name, settings[i].name) == 0 &&
            (request->state.version < 0 ? !settings[i].is_only_removed || now.data == NULL
                                        : !str_eq(json_text(request->table->properties, name),
                                                  json_text(request->properties, name))))
            return now;
    return json_str_or(delta_configuration(&job->state), name, none);
}

status delta__check_settings(struct delta_job *job, const struct json *one,
                             const struct json *other)
{
    const struct json *value;
    struct str key;
    for (struct json_iter iter = json_iter(one); json_next(&iter, &key, &value);) {
        const struct json *there = json_get_str(other, key);
        if (str_starts(key, STR("delta.")) && !is_open_setting(key) &&
            !str_is(key, DELTA_MAPPING) && (there == NULL || !json_equal(value, there)))
            return FAIL(job->diag, ILLEGAL_ARGUMENT,
                        "only a Delta client can change the setting %.*s",
                        STR_ARG(str_cut(key, 100)));
    }
    return OK;
}

static status write_open_settings(struct delta_job *job, struct json_writer *w)
{
    uint64_t needed = (job->vector_count > 0 ? DELTA_HAS(VECTORS) : 0) |
                      (job->new_files.have_shredded_variants ? DELTA_HAS(SHREDDING) : 0);
    for (size_t i = 0; i < COUNTOF(settings); i++) {
        struct str value = delta__setting(job, settings[i].name);
        int64_t ms = 0;
        struct str before = json_text(delta_configuration(&job->state), settings[i].name);
        /* features.c has refused the commit if the property says otherwise. */
        if ((settings[i].feature & needed) != 0)
            value = STR("true");
        if (settings[i].is_only_removed && value.data != NULL && !str_eq(value, before))
            return FAIL(job->diag, ILLEGAL_ARGUMENT, "only a Delta client can set %s",
                        settings[i].name);
        if (value.data == NULL)
            continue;
        if (settings[i].is_interval && !delta_interval_parse(value, &ms))
            return FAIL(job->diag, ILLEGAL_ARGUMENT,
                        "%s must be a time such as \"interval 7 days\"", settings[i].name);
        /* A setting that was true already may rest on the preview of its feature. */
        if (property_is_true(value) &&
            (!property_is_true(before) ||
             (settings[i].feature & (DELTA_HAS(SHREDDING) | DELTA_HAS(WIDENING))) == 0))
            job->features |= settings[i].feature;
        jw_put_str(w, settings[i].name, value);
    }
    return OK;
}

status delta__write_configuration(struct delta_job *job, struct json_writer *w)
{
    const struct delta_request *request = job->request;
    const struct json *value;
    bool is_managed = request->to == DELTA_BY_CATALOG;
    bool begins_timestamps = is_managed && !delta_is_on(&job->state, TIMESTAMPS_SETTING);
    struct str key;
    jw_object(w);
    for (struct json_iter iter = json_iter(delta_configuration(&job->state));
         json_next(&iter, &key, &value);) {
        if (is_open_setting(key) || str_is(key, DELTA_TABLE_ID) || str_is(key, DELTA_OWNER_ID) ||
            (begins_timestamps && (str_is(key, TIMESTAMPS_SETTING) ||
                                   str_starts(key, STR("delta.inCommitTimestampEnablement")))))
            continue;
        jw_key_str(w, key);
        jw_value(w, value);
    }
    TRY(write_open_settings(job, w));
    if (request->to != DELTA_BY_PATH)
        jw_put_str(w, is_managed ? DELTA_TABLE_ID : DELTA_OWNER_ID, request->table->uuid);
    if (begins_timestamps)
        jw_put_str(w, TIMESTAMPS_SETTING, STR("true"));
    if (begins_timestamps && job->state.version > 0) {
        struct str version = arena_printf(job->arena, "%" PRId64, job->state.version);
        struct str time = arena_printf(job->arena, "%" PRId64, job->state.timestamp_ms);
        if (version.data == NULL || time.data == NULL)
            return NO_MEMORY(job->diag);
        jw_put_str(w, "delta.inCommitTimestampEnablementVersion", version);
        jw_put_str(w, "delta.inCommitTimestampEnablementTimestamp", time);
    }
    jw_end(w);
    return OK;
}

status delta__set_member(struct delta_job *job, const char *key, const struct buf *value)
{
    const char *const replaced[] = {key, NULL};
    struct json_writer w;
    struct buf text;
    TRY(buf_finish(value, "the definition of a Delta table", job->diag));
    buf_init(&text, job->arena, DELTA_ACTION_BYTES_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, job->state.metadata, replaced);
    jw_put_raw(&w, key, buf_view(value));
    jw_end(&w);
    return json_parse_buf(&text, job->diag, &job->state.metadata);
}

status delta__set(struct delta_job *job, const char *name, struct str value)
{
    const char *const replaced[] = {name, NULL};
    struct json_writer w;
    struct buf text;
    buf_init(&text, job->arena, DELTA_ACTION_BYTES_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, delta_configuration(&job->state), replaced);
    if (value.data != NULL)
        jw_put_str(&w, name, value);
    jw_end(&w);
    return delta__set_member(job, "configuration", &text);
}

bool delta__will_be_on(const struct delta_job *job, const char *setting)
{
    return property_is_true(delta__setting(job, setting));
}
