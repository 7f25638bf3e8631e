/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tag.c - makes and compares entity tags. Clients send tags with and without quotes.
 */
#include "server/api/rest/tag.h"

#include "state/catalog/catalog.h"

struct str tag_of_coding(struct arena *arena, struct str tag, enum http_coding coding)
{
    if (coding == CODING_IDENTITY || !str_ends(tag, STR("\"")))
        return tag;
    struct str name = http_coding_name(coding);
    struct str longer =
        arena_printf(arena, "%.*s-%.*s\"", (int)tag.size - 1, tag.data, STR_ARG(name));
    return longer.data == NULL ? tag : longer;
}

static struct str plain_tag(struct str tag)
{
    bool is_quoted = str_ends(tag, STR("\""));
    tag.size -= is_quoted ? 1 : 0;
    for (int i = CODING_GZIP; i < CODING_COUNT; i++) {
        struct str name = http_coding_name((enum http_coding)i);
        size_t size = name.size + 1;
        if (str_ends(tag, name) && tag.size > size && tag.data[tag.size - size] == '-')
            tag.size -= size;
    }
    return tag;
}

struct str tags_of_plain(struct arena *arena, struct str header)
{
    struct str left = header;
    struct str tag;
    struct buf plain;
    buf_init(&plain, arena, 2 * header.size + 2);
    while (str_split(&left, ',', &tag)) {
        while (str_ends(tag, STR(" ")) || str_ends(tag, STR("\t")))
            tag.size--;
        buf_str(&plain, plain.size > 0 ? STR(",") : STR(""));
        buf_str(&plain, plain_tag(tag));
        buf_str(&plain, str_ends(tag, STR("\"")) ? STR("\"") : STR(""));
    }
    return plain.failed == STATUS_OK ? buf_view(&plain) : header;
}

struct str tag_that_matched(const struct http_exchange *exchange, struct str tag)
{
    struct str header = http_header_get(exchange, "if-none-match");
    for (int i = 0; i < CODING_COUNT; i++) {
        struct str wanted = tag_of_coding(exchange->arena, tag, (enum http_coding)i);
        if (catalog_etag_matches(header, wanted))
            return wanted;
    }
    return tag;
}
