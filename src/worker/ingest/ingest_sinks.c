/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_sinks.c - brings a message to its table: decodes it, chooses the table, makes the table if
 * there is none, and adds the row. What does not fit goes to the rejected table.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>

enum {
    SAMPLES_MAX = 1000, /* messages that the schema of a new table is guessed from */
    SAMPLE_BYTES_MAX = 8 << 20,
    NAMES_BYTES = 1 << 20,
    ROUTE_BYTES_MAX = 128,
    REASON_BYTES_MAX = 1000,
    KEY_BYTES_MAX = 1 << 20,
    TEXT_PAUSE_MAX = 64
};

_Static_assert((int)ROWS_SECONDS == PIPELINE_SECONDS &&
                   (int)ROWS_NANOSECONDS == PIPELINE_NANOSECONDS,
               "the units have one order");

/* --- sinks --- */

static status open_sink(struct ingest *ingest, struct str name, struct diag *diag,
                        struct ingest_sink **out)
{
    bool is_rejected = str_eq(name, ingest->definition.rejected_table);
    /* One place stays free for the rejected table. Only a replay goes on when is_full is set. */
    if (!is_rejected && ingest->sink_count + 1 >= COUNTOF(ingest->sinks))
        return FAIL(diag, INVALID, "one commit has at most %d tables: replay once more",
                    PIPELINE_TABLES_MAX);
    struct ingest_sink *sink = mem_zalloc(sizeof(*sink));
    if (sink == NULL)
        return ingest__no_memory(diag);
    ingest->sinks[ingest->sink_count++] = sink;
    ingest->is_full |= ingest->sink_count + 1 >= COUNTOF(ingest->sinks);
    arena_init(&sink->names, allocator_heap(), NAMES_BYTES);
    arena_init(&sink->arena, allocator_heap(), ingest->task->memory_bytes);
    buf_init(&sink->samples, &sink->arena, SIZE_MAX);
    sink->name = arena_copy(&sink->names, name);
    sink->is_rejected = is_rejected;
    sink->key = sink->is_rejected ? NULL : ingest->definition.key;
    *out = sink;
    return sink->name.data == NULL ? ingest__no_memory(diag) : OK;
}

status ingest__sink(struct ingest *ingest, struct str name, struct diag *diag,
                    struct ingest_sink **out)
{
    for (size_t i = 0; i < ingest->sink_count; i++) {
        *out = ingest->sinks[i];
        if (str_eq(ingest->sinks[i]->name, name))
            return OK;
    }
    return open_sink(ingest, name, diag, out);
}

void ingest__clear_sinks(struct ingest *ingest, bool closes)
{
    closes |= ingest->sink_count + 1 >= COUNTOF(ingest->sinks);
    for (size_t i = 0; i < ingest->sink_count; i++) {
        struct ingest_sink *sink = ingest->sinks[i];
        rows_destroy(sink->batch);
        remote_table_close(&sink->table);
        arena_reset(&sink->arena);
        buf_init(&sink->samples, &sink->arena, SIZE_MAX);
        sink->batch = NULL;
        sink->is_missing = false;
        sink->changes = 0;
        sink->made = (struct rows_made){.files = NULL};
        if (!closes)
            continue;
        upsert_close(sink->upsert);
        arena_deinit(&sink->arena);
        arena_deinit(&sink->names);
        mem_free(sink);
    }
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest) && closes; i++)
        INGEST_TOPICS(ingest)[i]->sink = NULL;
    ingest->sink_count = closes ? 0 : ingest->sink_count;
    ingest->is_full = false;
}

void ingest__weigh(struct ingest *ingest)
{
    uint64_t memory = 0;
    for (size_t i = 0; i < ingest->sink_count; i++) {
        const struct ingest_sink *sink = ingest->sinks[i];
        struct rows_sizes sizes = {.rows = 0};
        if (sink->batch != NULL)
            sizes = rows_sizes(sink->batch);
        memory += sink->arena.used_bytes + sizes.memory_bytes;
        memory += sink->upsert == NULL ? 0 : upsert_pending_bytes(sink->upsert);
        ingest->is_full |=
            sizes.largest_file_bytes >= ingest->definition.file_bytes || sizes.rows >= INT32_MAX;
    }
    /* The other half is for the messages that wait, the commit and the index of keys. */
    ingest->is_full |= memory >= ingest->task->memory_bytes / 2;
}

/* --- tables --- */

status ingest__load(struct ingest *ingest, const struct ingest_sink *sink, struct arena *arena,
                    struct diag *diag, struct remote_table *out)
{
    struct remote remote = *ingest->task->remote; /* loading puts texts of the arena into it */
    *out = (struct remote_table){.warehouse = ingest->warehouse};
    TRY(name_read(ingest->definition.namespace, diag, &out->name));
    out->name.levels[out->name.count++] = sink->name;
    return remote_table_load(&remote, arena, diag, out);
}

/* A table that was dropped and made again has other rows than the index knows. */
static status open_index(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag)
{
    struct str uuid;
    uuid = sink->table.metadata->uuid;
    if (sink->upsert != NULL && str_eq(uuid, sink->uuid))
        return OK;
    upsert_close(sink->upsert);
    sink->upsert = NULL;
    if ((sink->uuid = arena_copy(&sink->names, uuid)).data == NULL)
        return ingest__no_memory(diag);
    return upsert_open(ingest->task, sink->key, ingest->task->memory_bytes / 4, diag,
                       &sink->upsert);
}

/* Sets `batch`, or `is_missing`. */
static status begin_batch(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag)
{
    status loaded = ingest__load(ingest, sink, &sink->arena, diag, &sink->table);
    sink->is_missing = loaded.code == STATUS_NO_SUCH_TABLE;
    if (sink->is_missing) {
        diag_reset(diag);
        return OK;
    }
    TRY(loaded);
    const struct rows_options options = {.metadata = sink->table.metadata,
                                         .evolves = ingest->definition.evolves || sink->is_rejected,
                                         .key = sink->key,
                                         .file_bytes = ingest->definition.file_bytes * 5 / 4,
                                         .tells_places = sink->key != NULL,
                                         .time_unit = (enum rows_unit)ingest->definition.time_unit,
                                         .has_base64_decimals =
                                             ingest->definition.format == PIPELINE_DEBEZIUM};
    if (sink->key != NULL)
        TRY(open_index(ingest, sink, diag));
    return rows_create(&options, diag, &sink->batch);
}

/* Another task may have been first. */
static status create_table(struct ingest *ingest, struct ingest_sink *sink, struct str request,
                           struct diag *diag)
{
    struct worker_task *task = ingest->task;
    const struct name *name = &sink->table.name;
    const struct http_header fence = {
        STR("tarn-task"),
        arena_printf(&sink->arena, "%" PRIu64 ":%" PRIu64, task->fence.task, task->fence.fence)};
    struct str path = remote_namespace_path(task->remote, &sink->arena, name, name->count - 1);
    const struct remote_request post = {
        "POST", arena_printf(&sink->arena, "%.*s/tables", STR_ARG(path)), request, &fence, 1};
    struct remote_reply reply;
    if (fence.value.data == NULL || post.path.data == NULL)
        return ingest__no_memory(diag);
    TRY(remote_send(task->remote, &post, &sink->arena, diag, &reply));
    status made = reply.http == 200 ? OK : remote_refused(&reply, "POST", post.path, diag);
    if (made.code != STATUS_ALREADY_EXISTS)
        TRY(made);
    diag_reset(diag);
    if (is_ok(made))
        worker_task_log(task, LOG_INFO, "made the table %.*s", STR_ARG(sink->name));
    TRY(begin_batch(ingest, sink, diag));
    return sink->is_missing ? FAIL(diag, UNAVAILABLE, "%.*s is no table, and cannot be made",
                                   STR_ARG(sink->name))
                            : OK;
}

/* --- the rejected table --- */

status ingest__reject(struct ingest *ingest, const struct ingest_message *message,
                      struct str pipeline, struct str reason, struct diag *diag)
{
    const struct json_limits limits = json_limits_document();
    struct env *env = ingest->task->env;
    struct ingest_message whole;
    struct ingest_extras extras;
    struct ingest_sink *sink;
    struct rows_input input = {.extras = extras.items};
    TRY(ingest__keep(message, false, &ingest->scrap, diag, &whole));
    ingest__rejected_extras(&whole, pipeline, reason, (int64_t)(env->ops->wall_ns(env) / 1000000),
                            &extras);
    input.extra_count = extras.count;
    TRY(json_parse(&ingest->scrap, STR("{}"), &limits, diag, &input.row));
    TRY(ingest__sink(ingest, ingest->definition.rejected_table, diag, &sink));
    if (sink->batch == NULL)
        TRY(begin_batch(ingest, sink, diag));
    if (sink->is_missing) {
        const struct rows_table table = {sink->name, &input, 1};
        struct str request;
        TRY(rows_table_request(&table, &ingest->scrap, diag, &request));
        TRY(create_table(ingest, sink, request, diag));
    }
    status added = rows_add(sink->batch, &input, diag);
    if (added.code == STATUS_INVALID) {
        struct diag why = *diag;
        diag_reset(diag);
        return FAIL(diag, UNSUPPORTED, "%.*s cannot be the table of rejected messages: %s",
                    STR_ARG(sink->name), diag_message(&why, added.code));
    }
    sink->changes++;
    ingest->counts.rejected++;
    return added;
}

/* Rejects the message if `why` has its fault; other failures are the task's. */
static status settle(struct ingest *ingest, const struct ingest_message *message, status result,
                     struct diag *why)
{
    if (result.code != STATUS_INVALID)
        return result;
    struct str text = arena_copy(&ingest->scrap, str_from(diag_message(why, result.code)));
    if (text.data == NULL)
        return ingest__no_memory(why);
    diag_reset(why);
    /* A reason may quote bytes of the message. */
    char *bytes = (char *)(uintptr_t)text.data;
    text = str_cut(text, REASON_BYTES_MAX);
    for (size_t i = str_is_utf8(text) ? text.size : 0; i < text.size; i++)
        bytes[i] = (unsigned char)bytes[i] < 0x80 ? bytes[i] : '?';
    return ingest__reject(ingest, message, ingest->definition.name, text, why);
}

/* --- rows --- */

/* A message, decoded. */
struct decoded {
    struct format_record record;
    struct ingest_extras extras;
    struct rows_input input;
};

/* Whether the message has headers that are not JSON yet, and a column or the decoder reads them. */
static bool needs_headers(const struct ingest *ingest, const struct ingest_message *message)
{
    return (ingest->definition.parts[PIPELINE_PART_HEADERS] || ingest->registry != NULL) &&
           message->live != NULL && source_has_headers(message->live);
}

static status decode(struct ingest *ingest, const struct ingest_message *message,
                     struct arena *arena, struct diag *diag, struct decoded *out)
{
    struct ingest_message whole;
    if (needs_headers(ingest, message)) {
        TRY(ingest__keep(message, false, arena, diag, &whole));
        message = &whole;
    }
    TRY(format_decode_with(ingest->decoder, message->key, message->value, message->headers, arena,
                           diag, &out->record));
    ingest__extras(message, ingest->definition.parts, &out->extras);
    out->input = (struct rows_input){out->record.row, out->record.type, out->extras.items,
                                     out->extras.count};
    return OK;
}

static status add_row(struct ingest *ingest, struct ingest_sink *sink, const struct decoded *row,
                      struct diag *diag)
{
    bool deletes = row->record.action == FORMAT_DELETE;
    struct buf key;
    if (sink->key == NULL) {
        if (deletes)
            return FAIL(diag, INVALID, "the message deletes a row, but the table has no key");
        TRY(rows_add(sink->batch, &row->input, diag));
    } else {
        uint32_t number = (uint32_t)rows_sizes(sink->batch).rows;
        buf_init(&key, &ingest->scrap, KEY_BYTES_MAX);
        TRY(rows_key(sink->batch, &row->input, diag, &key));
        if (key.failed != STATUS_OK)
            return FAIL(diag, INVALID, "the key has more than %d bytes", KEY_BYTES_MAX);
        if (!deletes)
            TRY(rows_add(sink->batch, &row->input, diag));
        TRY(deletes ? upsert_delete(sink->upsert, buf_view(&key), diag)
                    : upsert_put(sink->upsert, buf_view(&key), number, diag));
    }
    sink->changes++;
    ingest->counts.rows += deletes ? 0 : 1;
    return OK;
}

/* --- tables that are made from their rows --- */

/* An empty request: the samples have no row. */
static status guess_table(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag,
                          struct str *out_request)
{
    const struct pipeline_definition *d = &ingest->definition;
    const struct ingest_message *samples = BUF_ITEMS(sink->samples, struct ingest_message);
    size_t count = BUF_COUNT(sink->samples, struct ingest_message);
    struct decoded *rows = ARENA_ARRAY(&sink->arena, struct decoded, count);
    struct rows_input *inputs = ARENA_ARRAY(&sink->arena, struct rows_input, count);
    struct rows_table table = {sink->name, inputs,       0, sink->key, d->partition_by,
                               d->sort_by, d->properties};
    if (rows == NULL || inputs == NULL)
        return ingest__no_memory(diag);
    for (size_t i = 0; i < count; i++) {
        TRY(decode(ingest, &samples[i], &sink->arena, diag, &rows[i]));
        if (rows[i].record.action == FORMAT_ROW)
            inputs[table.sample_count++] = rows[i].input;
    }
    *out_request = STR("");
    return table.sample_count == 0 ? OK
                                   : rows_table_request(&table, &sink->arena, diag, out_request);
}

/* If the samples give no table they are rejected: they may be the only ones that lack a column. */
static status make_table(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag)
{
    const struct ingest_message *samples = BUF_ITEMS(sink->samples, struct ingest_message);
    size_t count = BUF_COUNT(sink->samples, struct ingest_message);
    struct diag why = {.count = 0};
    struct str request;
    status guessed = guess_table(ingest, sink, &why, &request);
    if (is_ok(guessed) && request.size > 0)
        TRY(create_table(ingest, sink, request, diag));
    for (size_t i = 0; i < count && (!is_ok(guessed) || request.size > 0); i++) {
        struct decoded row;
        status result = guessed;
        *diag = why;
        if (is_ok(result))
            result = decode(ingest, &samples[i], &ingest->scrap, diag, &row);
        if (is_ok(result))
            result = add_row(ingest, sink, &row, diag);
        TRY(settle(ingest, &samples[i], result, diag));
    }
    buf_clear(&sink->samples);
    return OK;
}

status ingest__make_tables(struct ingest *ingest, struct diag *diag)
{
    for (size_t i = 0; i < ingest->sink_count; i++)
        if (ingest->sinks[i]->samples.size > 0)
            TRY(make_table(ingest, ingest->sinks[i], diag));
    return OK;
}

static status wait_for_table(struct ingest *ingest, struct ingest_sink *sink,
                             const struct ingest_message *message, struct diag *diag)
{
    struct ingest_message kept;
    if (!ingest->definition.creates)
        return diag_fail(
            diag, ingest->definition.route_by.size > 0 ? STATUS_INVALID : STATUS_UNAVAILABLE,
            __FILE__, __LINE__, "there is no table %.*s, and the pipeline does not make tables",
            STR_ARG(sink->name));
    TRY(ingest__keep(message, true, &sink->arena, diag, &kept));
    buf_append(&sink->samples, &kept, sizeof(kept));
    return buf_finish(&sink->samples, "the first messages of a table", diag);
}

/* --- choosing the table --- */

static status find_route(struct ingest *ingest, const struct json *row, struct diag *diag,
                         struct str *out)
{
    struct str field = ingest->definition.route_by;
    const struct json *value = json_get_str(row, field);
    int64_t number;
    if (json_as_i64(value, &number))
        *out = arena_printf(&ingest->scrap, "%" PRId64, number);
    else if (!json_as_str(value, out) || out->size == 0 || out->size > ROUTE_BYTES_MAX)
        return FAIL(diag, INVALID,
                    "the field %.*s chooses the table, so it must be a whole number or a text of 1 "
                    "to %d bytes",
                    STR_ARG(field), ROUTE_BYTES_MAX);
    return out->data == NULL ? ingest__no_memory(diag) : OK;
}

static status find_sink(struct ingest *ingest, const struct ingest_message *message,
                        const struct json *row, struct diag *diag, struct ingest_sink **out)
{
    bool is_routed = ingest->definition.route_by.size > 0;
    struct str route = STR("");
    if (is_routed)
        TRY(find_route(ingest, row, diag, &route));
    struct str name =
        pipeline_table_name(&ingest->definition, message->topic, route, &ingest->scrap);
    if (name.data == NULL)
        return ingest__no_memory(diag);
    if (str_eq(name, ingest->definition.rejected_table))
        return FAIL(diag, INVALID, "the message's table would be that of rejected messages");
    TRY(ingest__sink(ingest, name, diag, out));
    if (!is_routed && message->source != NULL)
        message->source->sink = *out;
    return OK;
}

/* Change events tell their key. All events of a table must tell the same. */
static status learn_key(struct ingest_sink *sink, const struct json *key, struct diag *diag)
{
    const struct json_limits limits = json_limits_request();
    struct buf text;
    if (sink->key != NULL || sink->batch != NULL)
        return sink->key != NULL && json_equal(sink->key, key)
                   ? OK
                   : FAIL(diag, INVALID, "the message has another key than those before it");
    buf_init(&text, &sink->names, SIZE_MAX);
    json_write(&text, key);
    TRY(buf_finish(&text, "a key", diag));
    return json_parse(&sink->names, buf_view(&text), &limits, diag, &sink->key);
}

/* A failure of the catalog or of a table is never the message's fault. */
static status not_the_message(status result)
{
    return result.code == STATUS_INVALID ? (status){STATUS_UNSUPPORTED} : result;
}

static status place(struct ingest *ingest, const struct ingest_message *message, struct diag *diag,
                    struct ingest_sink **out_waiting)
{
    struct ingest_sink *sink = message->source == NULL ? NULL : message->source->sink;
    struct decoded row;
    TRY(decode(ingest, message, &ingest->scrap, diag, &row));
    if (row.record.action == FORMAT_SKIP)
        return OK;
    if (sink == NULL)
        TRY(find_sink(ingest, message, row.record.row, diag, &sink));
    if (row.record.key != NULL && ingest->definition.key == NULL)
        TRY(learn_key(sink, row.record.key, diag));
    if (sink->batch == NULL && !sink->is_missing)
        TRY(not_the_message(begin_batch(ingest, sink, diag)));
    if (!sink->is_missing)
        return add_row(ingest, sink, &row, diag);
    *out_waiting = sink;
    return wait_for_table(ingest, sink, message, diag);
}

/* The fast way, for JSON that is appended to a known table. Messages that cannot take it cost
 * twice, so it is tried less often after each of them. */
static bool add_text(struct ingest *ingest, const struct ingest_message *message)
{
    struct ingest_sink *sink = message->source == NULL ? NULL : message->source->sink;
    struct ingest_extras *extras = &ingest->extras;
    if (sink == NULL || sink->batch == NULL || sink->key != NULL ||
        ingest->definition.format != PIPELINE_JSON || needs_headers(ingest, message))
        return false;
    if (sink->text_pause > 0) {
        sink->text_pause--;
        return false;
    }
    ingest__extras(message, ingest->definition.parts, extras);
    const struct rows_input input = {.extras = extras->items, .extra_count = extras->count};
    if (!rows_add_text(sink->batch, message->value, &input)) {
        sink->text_pause = sink->text_misses;
        sink->text_misses = (uint32_t)u64_min(sink->text_misses + 1, TEXT_PAUSE_MAX);
        return false;
    }
    sink->text_misses = 0;
    sink->changes++;
    ingest->counts.rows++;
    return true;
}

status ingest__take(struct ingest *ingest, const struct ingest_message *message, struct diag *diag)
{
    struct ingest_sink *waiting = NULL;
    if (message->live != NULL && add_text(ingest, message))
        return OK;
    TRY(settle(ingest, message, place(ingest, message, diag, &waiting), diag));
    if (waiting != NULL && (BUF_COUNT(waiting->samples, struct ingest_message) >= SAMPLES_MAX ||
                            waiting->arena.used_bytes >= SAMPLE_BYTES_MAX))
        return make_table(ingest, waiting, diag);
    return OK;
}
