/* SPDX-License-Identifier: Apache-2.0 */
/*
 * document.c - turns a stream of rows into pieces of bytes, with runs from the cache (see
 * document.h).
 *
 * D1  The cache holds a run in the form that is sent: as text, or as a unit that a coder has
 *     compressed. The coding is part of the key.
 * D2  A document needs memory for a piece of text, a run, and the coder.
 */
#include "server/background/publish/document.h"

enum { TEXT_BYTES = 64 << 10, RUN_BYTES_MAX = 4 << 20, KEEP_BYTES = 512 << 10 };

enum phase { PHASE_BEGIN, PHASE_FIRST, PHASE_TEXT, PHASE_LAST, PHASE_END };

struct document {
    struct catalog_stream *stream; /* NULL: `whole` is read instead */
    struct str whole;
    struct body_cache *cache;
    enum http_coding coding;
    struct http_coder *coder; /* NULL: plain */
    enum phase phase;
    bool read_all;                  /* the stream is at its end */
    const struct cached_body *kept; /* the last piece, if it is from the cache */
    struct arena arena;             /* the last run that was read */
    struct str left;                /* the rest of a piece, for document_fill */
    bool (*holds)(void *context);   /* holds back the last text; NULL: nothing does */
    void *holder;
    bool is_held; /* the last text waits in `text` */
    size_t text_size;
    char text[]; /* TEXT_BYTES */
};

static status read_text(struct document *document, struct diag *diag)
{
    struct str *whole = &document->whole;
    if (document->stream == NULL) {
        document->text_size = whole->size < TEXT_BYTES ? whole->size : TEXT_BYTES;
        memcpy(document->text, whole->data, document->text_size);
        *whole = str_from_pos(*whole, document->text_size);
        document->read_all = whole->size == 0;
        return OK;
    }
    return catalog_stream_fill(document->stream, document->text, TEXT_BYTES, diag,
                               &document->text_size, &document->read_all);
}

static status begin(struct document *document, enum http_coding coding, size_t size_min,
                    struct diag *diag)
{
    struct hash128 name;
    bool found = false;
    if (document->cache != NULL) /* after this call the text ends before each run */
        TRY(catalog_stream_run(document->stream, diag, &name, &found));
    ASSERT(!found); /* every document begins with text */
    TRY(read_text(document, diag));
    if (coding == CODING_IDENTITY || (document->read_all && document->text_size < size_min))
        return OK;
    document->coding = coding;
    return http_coder_open(coding, diag, &document->coder);
}

/* `source` has the stream or text to read, and the cache. */
static status open_source(const struct document *source, enum http_coding coding, size_t size_min,
                          struct diag *diag, struct document **out)
{
    struct document *document = mem_alloc(sizeof(*document) + TEXT_BYTES);
    if (document == NULL)
        return NO_MEMORY(diag);
    *document = *source;
    arena_init(&document->arena, allocator_heap(), 4 * (size_t)RUN_BYTES_MAX);
    status result = begin(document, coding, size_min, diag);
    if (is_ok(result))
        *out = document;
    else
        document_close(document);
    return result;
}

status document_open(struct catalog_stream *stream, struct body_cache *cache,
                     enum http_coding coding, size_t size_min, struct diag *diag,
                     struct document **out)
{
    return open_source(&(struct document){.stream = stream, .cache = cache}, coding, size_min, diag,
                       out);
}

status document_open_text(struct str text, enum http_coding coding, struct diag *diag,
                          struct document **out)
{
    return open_source(&(struct document){.whole = text}, coding, 0, diag, out);
}

bool document_hold(struct document *document, bool (*holds)(void *context), void *context)
{
    document->holds = document->read_all ? NULL : holds;
    document->holder = context;
    return !document->read_all;
}

enum http_coding document_coding(const struct document *document)
{
    return document->coding;
}

void document_close(struct document *document)
{
    if (document == NULL)
        return;
    if (document->kept != NULL)
        body_cache_release(document->cache, document->kept);
    http_coder_close(document->coder);
    arena_deinit(&document->arena);
    mem_free(document);
}

/* Turns text into the form that the cache holds. */
static status pack(struct document *document, struct str text, struct diag *diag, struct str *out)
{
    *out = text;
    return document->coder == NULL ? OK : http_coder_pack(document->coder, text, diag, out);
}

/* Turns the form that the cache holds into the form that is sent. */
static struct str unpack(struct document *document, struct str kept)
{
    return document->coder == NULL ? kept : http_coder_add(document->coder, kept);
}

/* Reads a run that is not in the cache, and stores it there. If the run is too large, its rows are
 * sent as text instead. */
static status read_run(struct document *document, struct hash128 name, struct diag *diag,
                       struct str *out)
{
    struct diag ignored = {.count = 0};
    struct buf text;
    arena_rewind(&document->arena, KEEP_BYTES);
    buf_init(&text, &document->arena, RUN_BYTES_MAX);
    status result = catalog_stream_read_run(document->stream, &text, &ignored);
    if (result.code == STATUS_TOO_LARGE || result.code == STATUS_NOMEM)
        return OK;
    if (!is_ok(result))
        *diag = ignored;
    TRY(result);
    TRY(pack(document, buf_view(&text), diag, out));
    body_cache_put(document->cache, name, *out);
    *out = unpack(document, *out);
    return OK;
}

/* Leaves *out empty if no run begins here. */
static status next_run(struct document *document, struct diag *diag, struct str *out)
{
    struct hash128 name = {0, 0};
    bool found = false;
    if (document->cache == NULL)
        return OK;
    TRY(catalog_stream_run(document->stream, diag, &name, &found));
    if (!found)
        return OK;
    name.low += document->coding;
    document->kept = body_cache_get(document->cache, name);
    if (document->kept == NULL)
        return read_run(document, name, diag, out);
    catalog_stream_skip_run(document->stream);
    *out = unpack(document, (struct str){document->kept->data, document->kept->size});
    return OK;
}

static status next_text(struct document *document, struct diag *diag, struct str *out)
{
    if (document->phase == PHASE_TEXT && !document->is_held)
        TRY(read_text(document, diag));
    document->is_held =
        document->read_all && document->holds != NULL && document->holds(document->holder);
    if (document->is_held)
        return OK;
    document->phase = document->read_all ? PHASE_LAST : PHASE_TEXT;
    if (document->text_size == 0)
        return OK;
    TRY(pack(document, (struct str){document->text, document->text_size}, diag, out));
    *out = unpack(document, *out);
    return OK;
}

/* Leaves *out empty at the end, and while the last text is held back. */
static status next_piece(struct document *document, struct diag *diag, struct str *out)
{
    bool packs = document->coder != NULL;
    if (document->kept != NULL)
        body_cache_release(document->cache, document->kept);
    document->kept = NULL;
    if (document->phase == PHASE_BEGIN) {
        document->phase = PHASE_FIRST;
        *out = packs ? http_coder_begin(document->coder) : *out;
    }
    while (out->size == 0 && document->phase < PHASE_LAST) {
        if (document->phase == PHASE_TEXT && !document->read_all)
            TRY(next_run(document, diag, out));
        if (out->size == 0)
            TRY(next_text(document, diag, out));
        if (document->is_held)
            return OK;
    }
    if (out->size == 0 && document->phase == PHASE_LAST) {
        document->phase = PHASE_END;
        *out = packs ? http_coder_end(document->coder) : *out;
    }
    return OK;
}

status document_next(struct document *document, struct diag *diag, struct str *out, bool *out_end)
{
    struct str piece = document->left;
    document->left.size = 0;
    if (piece.size == 0)
        TRY(next_piece(document, diag, &piece));
    *out = piece;
    *out_end = piece.size == 0 && !document->is_held;
    return OK;
}

status document_fill(struct document *document, char *out, size_t capacity, struct diag *diag,
                     size_t *out_size, bool *out_end)
{
    size_t size = 0;
    bool end = false;
    struct str *left = &document->left;
    while (size < capacity && !end) {
        if (left->size == 0)
            TRY(next_piece(document, diag, left));
        if (document->is_held)
            break;
        end = left->size == 0;
        size_t part = left->size < capacity - size ? left->size : capacity - size;
        if (part > 0)
            memcpy(out + size, left->data, part);
        size += part;
        *left = str_from_pos(*left, part);
    }
    *out_size = size;
    *out_end = end;
    return OK;
}
