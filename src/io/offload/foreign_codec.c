/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_codec.c - writes and reads the plans and results of foreign.h.
 */
#include "io/offload/foreign.h"

static void code_state(struct codec *codec, struct delta_state *state)
{
    const struct json *json = NULL;
    struct json_writer w;
    struct buf written;
    buf_init(&written, codec->arena, SIZE_MAX);
    json_writer_init(&w, &written);
    if (codec->out != NULL && state->protocol != NULL)
        delta_state_write(state, &w);
    struct str text = buf_view(&written);
    codec_text(codec, &text);
    if (written.failed != STATUS_OK)
        codec->failed = STATUS_NOMEM;
    if (codec->out != NULL)
        return;
    *state = (struct delta_state){.version = -1};
    if (text.size > 0)
        codec->failed = json_parse_document(codec->arena, text, NULL, &json).code;
    if (json != NULL)
        codec->failed = delta_state_parse(json, codec->arena, NULL, state).code;
}

static void code_schema(struct codec *codec, const struct schema **schema)
{
    const struct json *json = NULL;
    struct schema *parsed = NULL;
    struct buf text;
    buf_init(&text, codec->arena, SIZE_MAX);
    if (codec->out != NULL && *schema != NULL) {
        schema_write(*schema, schema_id(*schema), &text);
        if (!is_ok(json_parse_buf(&text, NULL, &json)))
            codec->failed = STATUS_NOMEM;
    }
    codec_json(codec, &json);
    if (codec->out != NULL || json == NULL)
        return;
    codec->failed = schema_parse(codec->arena, json, NULL, &parsed).code;
    *schema = parsed;
}

static void code_request(struct codec *codec, struct delta_request *request)
{
    struct buf staged;
    codec_json(codec, &request->snapshot);
    codec_json(codec, &request->properties);
    code_schema(codec, &request->schema);
    CODEC_NUMBER(codec, request->from);
    CODEC_NUMBER(codec, request->to);
    code_state(codec, &request->state);
    buf_init(&staged, codec->arena, SIZE_MAX);
    if (request->staged_count > 0)
        buf_append(&staged, request->staged, request->staged_count * sizeof(*request->staged));
    CODEC_EACH (codec, staged, struct delta_staged, commit) {
        CODEC_NUMBER(codec, commit->version);
        codec_text(codec, &commit->name);
    }
    request->staged = BUF_ITEMS(staged, struct delta_staged);
    request->staged_count = BUF_COUNT(staged, struct delta_staged);
}

void foreign_code_plan(struct codec *codec, struct foreign_plan *plan)
{
    codec_text(codec, &plan->location);
    codec_text(codec, &plan->log_folder);
    CODEC_NUMBER(codec, plan->hive.table.type);
    codec_text(codec, &plan->hive.table.bytes);
    CODEC_EACH (codec, plan->hive.partitions, struct hive_adopted_partition, partition) {
        codec_text(codec, &partition->name);
        codec_text(codec, &partition->location);
    }
    codec_text(codec, &plan->metadata);
    codec_json(codec, &plan->choices);
    CODEC_NUMBER(codec, plan->adopts);
    CODEC_NUMBER(codec, plan->will_rewrite);
    CODEC_NUMBER(codec, plan->is_dry_run);
    code_request(codec, &plan->request);
    codec_text(codec, &plan->part);
    CODEC_NUMBER(codec, plan->erased_versions);
}

void foreign_code_result(struct codec *codec, struct foreign_result *result)
{
    codec_text(codec, &result->metadata_location);
    codec_text(codec, &result->metadata);
    codec_text(codec, &result->step.body);
    codec_text(codec, &result->step.result);
    CODEC_NUMBER(codec, result->step.has_more);
    code_state(codec, &result->prepared.state);
    codec_text(codec, &result->prepared.name);
    CODEC_NUMBER(codec, result->prepared.size_bytes);
    codec_text(codec, &result->prepared.updates);
    codec_numbers(codec, &result->tidied, sizeof(result->tidied));
}
