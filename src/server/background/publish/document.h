/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * document.h - the document of a table or view as bytes for a client or a file: plain or
 * compressed. The old part of a long history comes from memory.
 *
 * A run of old snapshots (catalog.h) is read and compressed once for all documents that contain it:
 * every later version of the table, its loads, the answers to its commits and its metadata files.
 */
#include "io/catalog/body_cache.h"
#include "io/net/http/http_coding.h"
#include "state/catalog/catalog.h"

struct document;
/* Opens a document over `stream` and reads the first piece. `cache` holds runs; NULL: there are
 * none. Both must outlive the document. A document of less than `size_min` bytes is not
 * compressed. */
status document_open(struct catalog_stream *stream, struct body_cache *cache,
                     enum http_coding coding, size_t size_min, struct diag *diag,
                     struct document **out);
/* The same for a complete text, which must outlive the document. */
status document_open_text(struct str text, enum http_coding coding, struct diag *diag,
                          struct document **out);
/* The coding that the document is in. */
enum http_coding document_coding(const struct document *document);
/* From now on the last piece of text is held back while `holds` returns true: the functions
 * below return no bytes, and no end. False: that piece is also the first one, and nothing is
 * held back. */
bool document_hold(struct document *document, bool (*holds)(void *context), void *context);
/* Returns the next bytes, borrowed until the next call, or the end without bytes. */
status document_next(struct document *document, struct diag *diag, struct str *out, bool *out_end);
/* The same, but copies the bytes into a buffer. */
status document_fill(struct document *document, char *out, size_t capacity, struct diag *diag,
                     size_t *out_size, bool *out_end);
void document_close(struct document *document); /* NULL is fine */
