/* SPDX-License-Identifier: Apache-2.0 */
/*
 * open.c - opens the store for a location; bytes in memory as a source.
 */
#include "io/object_store/http_store.h"

status object_store_open(struct str root, const struct storage_profile *profile, struct diag *diag,
                         struct object_store **out)
{
    enum storage_kind kind = STORAGE_FILE;
    if (!storage_kind_of(root, &kind))
        return FAIL(diag, NOT_IMPLEMENTED,
                    "location %.*s: its scheme is not one of file, s3, gs and abfss",
                    STR_ARG(root));
    struct storage_profile empty = storage_profile_empty(kind);
    if (profile == NULL)
        profile = &empty;
    if (profile->kind != kind)
        return FAIL(diag, ILLEGAL_ARGUMENT, "location %.*s has the storage profile of %s",
                    STR_ARG(root), storage_kind_name(profile->kind));
    switch (kind) {
    case STORAGE_FILE: return object_local_open(root, diag, out);
    case STORAGE_S3:
    case STORAGE_GCS: return object_s3_open(root, profile, NULL, diag, out);
    case STORAGE_ADLS: return object_adls_open(root, profile, NULL, diag, out);
    }
    return FAIL(diag, INTERNAL, "location %.*s has an unknown kind of storage", STR_ARG(root));
}

static status text_fill(struct object_source *self, char *out, size_t capacity, struct diag *diag,
                        size_t *out_size, bool *out_end)
{
    struct object_text *text = CONTAINER_OF(self, struct object_text, base);
    size_t size = u64_min(text->left.size, capacity);
    (void)diag;
    if (size > 0)
        memcpy(out, text->left.data, size);
    text->left = str_from_pos(text->left, size);
    *out_size = size;
    *out_end = text->left.size == 0;
    return OK;
}

struct object_text object_text(struct str text)
{
    return (struct object_text){.base = {text_fill}, .left = text};
}
