/* SPDX-License-Identifier: Apache-2.0 */
/*
 * draft.c - turns the actions of a Delta commit into the definition and the files of a draft.
 */
#include "table/delta/to_iceberg/draft.h"

#include "base/property.h"
#include "table/delta/settings.h"
#include "table/delta/values.h"
#include "table/delta/vector.h"

#include <inttypes.h>

status delta__define(struct delta_draft *draft, const struct delta_state *before, bool *out_is_new)
{
    const struct delta_state *state = &draft->state;
    struct foreign_draft *base = &draft->base;
    struct foreign_definition definition = {
        .hidden = delta_hidden_columns(delta_configuration(state)),
        .has_same_schema = str_eq(json_text(state->metadata, "schemaString"),
                                  json_text(before->metadata, "schemaString"))};
    bool is_opened = foreign_draft_is_just_opened(base);
    TRY(delta_protocol_check(state->protocol, base->is_checked, base->diag));
    TRY(delta_columns_parse(state, base->arena, base->diag, &definition.columns));
    definition.columns.will_be_rewritten = base->store->will_rewrite;
    TRY(foreign_draft_define(base, &definition, out_is_new));
    if (!is_opened)
        delta_update_settings(delta_configuration(state), delta_configuration(before),
                              delta_configuration(before), &base->updates);
    return OK;
}

status delta_draft_open(struct delta_draft *draft, const struct table *table,
                        const struct delta_state *state)
{
    bool is_new = false;
    draft->state = *state;
    TRY(foreign_draft_open(&draft->base, table));
    return delta__define(draft, state, &is_new);
}

status delta_draft_create(struct delta_draft *draft, struct str uuid)
{
    draft->state = (struct delta_state){.version = -1};
    return foreign_draft_create(&draft->base, uuid, DELTA_FORMAT_VERSION);
}

status delta_snapshot_init(struct foreign_snapshot *snapshot, struct delta_draft *draft)
{
    struct foreign_draft *base = &draft->base;
    base->timestamp_ms = draft->state.timestamp_ms;
    base->source.key = STR(DELTA_SUMMARY_VERSION);
    TRY(foreign_snapshot_init(snapshot, base));
    snapshot->read_vector = delta_vector_read;
    return TEXT_PRINTF(base->arena, base->source.value, base->diag, "%" PRId64,
                       draft->state.version);
}

status delta_snapshot_add(struct foreign_snapshot *snapshot, const struct delta_action *add,
                          const struct data_file *known)
{
    const struct foreign_file file = {.key = add->key,
                                      .size_bytes = json_i64_or(add->body, "size", 0),
                                      .values = json_get(add->body, "partitionValues"),
                                      .vector = add->vector,
                                      .known = known,
                                      .stats = add->vector == NULL ? delta_stats_of(add->body)
                                                                   : STR("")};
    ASSERT(add->kind == DELTA_ADD);
    return foreign_snapshot_add(snapshot, &file);
}

void delta_note_info(const struct delta_action *action, struct delta_commit_info *info)
{
    info->definition_count += action->kind == DELTA_PROTOCOL || action->kind == DELTA_METADATA;
    if (action->kind != DELTA_COMMIT_INFO)
        return;
    int64_t own = json_i64_or(action->body, "inCommitTimestamp", 0);
    info->timestamp_ms = i64_max(own > 0 ? own : json_i64_or(action->body, "timestamp", 0), 0);
    const struct json *parameters = json_get(action->body, "operationParameters");
    info->is_dynamic_overwrite = property_flag(parameters, "isDynamicPartitionOverwrite", false) &&
                                 json_is_null(json_get(parameters, "predicate"));
    info->is_restore = str_is(json_text(action->body, "operation"), "RESTORE");
    info->in_commit_ms = action->number == 0 ? own : 0;
}
