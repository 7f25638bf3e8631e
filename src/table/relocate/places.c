/* SPDX-License-Identifier: Apache-2.0 */
/*
 * places.c - the new path of a file. Later versions must compute the same paths, because a copy's
 * next run finds the files of its earlier runs by them.
 *
 *   a data file in the table's folder    TO/<its path below FROM>
 *   any other data file                  TO/outside/<hash of its folder>/<its name>
 *   position deletes                     TO/data/<hash>-deletes.parquet
 *   deletion vectors                     TO/data/<hash>-deletes.puffin
 *   a manifest                           TO/metadata/<hash>-m.avro
 *   a manifest list                      TO/metadata/snap-<hash>.avro
 *
 * The hash of a rewritten file covers its old path and FROM, since both decide its contents.
 */
#include "base/hash.h"
#include "table/relocate/relocate.h"

#include <inttypes.h>

/* Folders are compared by whole segments, so "orders2/a" is not in "orders". */
static bool is_below(struct str path, struct str folder)
{
    return path.size > folder.size && path.data[folder.size] == '/' && str_starts(path, folder);
}

static struct str join(struct arena *arena, struct str folder, struct str rest)
{
    char *text = arena_alloc(arena, folder.size + rest.size + 1);
    if (text == NULL)
        return (struct str){NULL, 0};
    memcpy(text, folder.data, folder.size);
    memcpy(text + folder.size, rest.data, rest.size);
    text[folder.size + rest.size] = '\0';
    return (struct str){text, folder.size + rest.size};
}

static struct str place_of_bytes(const struct relocation *self, struct str path,
                                 struct arena *arena)
{
    if (is_below(path, self->from))
        return join(arena, self->to, str_from_pos(path, self->from.size));
    size_t name_at = (size_t)(str_rfind(path, '/') + 1);
    struct hash128 hash = hash128(str_slice(path, 0, name_at), 0);
    return arena_printf(arena, "%.*s/outside/%016" PRIx64 "%016" PRIx64 "/%.*s", STR_ARG(self->to),
                        hash.high, hash.low, STR_ARG(str_from_pos(path, name_at)));
}

status relocate_path(const struct relocation *self, enum relocated_kind kind, struct str path,
                     struct arena *arena, struct diag *diag, struct str *out)
{
    static const struct {
        const char *before, *after;
    } names[] = {[RELOCATED_POSITIONS] = {"data/", "-deletes.parquet"},
                 [RELOCATED_VECTORS] = {"data/", "-deletes.puffin"},
                 [RELOCATED_MANIFEST] = {"metadata/", "-m.avro"},
                 [RELOCATED_LIST] = {"metadata/snap-", ".avro"}};
    path = self->canonical(self, path, arena);
    if (path.data == NULL)
        return NO_MEMORY(diag);
    if (kind == RELOCATED_BYTES) {
        *out = place_of_bytes(self, path, arena);
        return out->data != NULL ? OK : NO_MEMORY(diag);
    }
    struct hash128 hash = hash128(path, hash128(self->from, 0).low);
    return TEXT_PRINTF(arena, *out, diag, "%.*s/%s%016" PRIx64 "%016" PRIx64 "%s",
                       STR_ARG(self->to), names[kind].before, hash.high, hash.low,
                       names[kind].after);
}

struct str relocate_folder(const struct relocation *self, struct str folder, struct arena *arena)
{
    while (str_ends(folder, STR("/")))
        folder.size--;
    folder = self->canonical(self, folder, arena);
    if (folder.data == NULL || (!str_eq(folder, self->from) && !is_below(folder, self->from)))
        return (struct str){NULL, 0};
    return join(arena, self->to, str_from_pos(folder, self->from.size));
}

status relocate_kind_of(const struct manifest_entry *entry, struct diag *diag,
                        enum relocated_kind *out)
{
    if (entry->key_metadata.size > 0)
        return FAIL(diag, UNSUPPORTED, "the file %.*s is encrypted, and tarn has no key for it",
                    STR_ARG(str_cut(entry->path, 400)));
    if (entry->content != MANIFEST_FILE_POSITION_DELETES)
        *out = RELOCATED_BYTES;
    else if (str_eq_nocase(entry->format, STR("parquet")))
        *out = RELOCATED_POSITIONS;
    else if (str_eq_nocase(entry->format, STR("puffin")))
        *out = RELOCATED_VECTORS;
    else
        return FAIL(diag, UNSUPPORTED,
                    "tarn cannot rewrite position deletes in the format %.*s, such as %.*s. "
                    "Compact the table with its engine, and expire the older snapshots",
                    STR_ARG(str_cut(entry->format, 20)), STR_ARG(str_cut(entry->path, 300)));
    return OK;
}
