/* SPDX-License-Identifier: Apache-2.0 */
/*
 * otlp_fuzz.c - any text as a collector's answer, as the value of the OTEL_* variables, and in all
 * texts of a span. No header may hold a line's end, and a span must fit and be well-formed.
 *
 * An input that begins with OTEL_ is lines of NAME=value instead: the variables that are set.
 */
#include "base/alloc.h"
#include "io/net/tracing/otlp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct variables {
    struct str text;
    struct arena *arena;
};

static const char *get(void *context, const char *name)
{
    const struct variables *all = context;
    struct str rest = all->text, line, left;
    while (str_split(&rest, '\n', &line))
        if (str_find(line, '=') >= 0 && str_split(&line, '=', &left) && str_is(left, name))
            return arena_copy(all->arena, line).data;
    if (str_starts(all->text, STR("OTEL_")))
        return NULL;
    if (strcmp(name, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") == 0)
        return "http://127.0.0.1:1";
    return arena_copy(all->arena, all->text).data;
}

static void check_variables(struct str text, struct arena *arena)
{
    struct tracing_config config;
    tracing_config_read(get, &(struct variables){text, arena}, arena, NULL, &config);
    if (config.url == NULL)
        return;
    for (size_t i = 0; i < config.headers.count; i++) {
        const struct http_header *header = &config.headers.items[i];
        ASSERT(header->name.size > 0 && str_find(header->name, ':') < 0);
        ASSERT(str_find(header->value, '\n') < 0 && str_find(header->value, '\r') < 0);
    }
    ASSERT(config.ratio >= 0 && config.ratio <= 1 && config.text_max <= TRACING_TEXT_MAX);
    ASSERT(config.batch_max > 0 && config.batch_max <= config.queue_max);
}

static void check_fields(struct str span)
{
    enum { NAME = 5 << 3 | 2, TRACE_STATE = 3 << 3 | 2 };
    struct cursor at = cursor_of(span);
    while (cursor_left(&at) > 0 && !at.failed) {
        uint64_t tag = cursor_varint(&at);
        if (tag == NAME || tag == TRACE_STATE)
            ASSERT(str_is_utf8(cursor_text(&at)));
        else if ((tag & 7) == 2)
            (void)cursor_text(&at);
        else if ((tag & 7) == 0)
            (void)cursor_varint(&at);
        else
            (void)cursor_bytes(&at, (tag & 7) == 1 ? 8 : 4);
    }
    ASSERT(!at.failed);
}

static void check_span(struct str text)
{
    struct span_attribute attributes[40];
    char bytes[OTLP_SPAN_BYTES_MAX];
    const struct span span = {.parent_id = {1}};
    for (size_t i = 0; i < COUNTOF(attributes); i++)
        attributes[i] = i % 2 == 0 ? SPAN_TEXT("text", text) : SPAN_NUMBER("number", UINT64_MAX);
    const struct span_facts facts = {.name = STR("name"),
                                     .subject = text,
                                     .error = text,
                                     .attributes = attributes,
                                     .attribute_count = COUNTOF(attributes),
                                     .link = &span.scope.context,
                                     .trace_state = text};
    size_t size =
        otlp_write_span(&(struct otlp_span){&span, &facts, 1, 2, TRACING_TEXT_MAX}, bytes);
    ASSERT(size <= sizeof(bytes) && otlp_span_size(bytes) == size);
    check_fields((struct str){bytes + 3, size - 3});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct str text = {size == 0 ? "" : (const char *)data, size};
    struct arena arena;
    arena_init(&arena, allocator_heap(), 64 << 20);
    ASSERT(otlp_read_rejected(text) <= INT64_MAX);
    check_variables(text, &arena);
    check_span(text);
    arena_deinit(&arena);
    return 0;
}
