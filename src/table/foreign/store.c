/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store.c - helps to find and read a table's files, and to name them in errors.
 */
#include "table/foreign/store.h"

status foreign_exists(struct foreign_store *store, struct str location, struct diag *diag,
                      bool *out)
{
    uint64_t size = 0;
    if (location.data == NULL)
        return NO_MEMORY(diag);
    status result = store->size(store, location, diag, &size);
    *out = is_ok(result);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return OK;
}

static status read_source(struct parquet_source *self, uint64_t offset, size_t size,
                          struct arena *arena, struct diag *diag, struct str *out)
{
    struct foreign_source *source = CONTAINER_OF(self, struct foreign_source, base);
    return source->store->read_range(source->store, source->location, offset, size, arena, diag,
                                     out);
}

struct foreign_source foreign_source_of(struct foreign_store *store, struct str location,
                                        uint64_t size)
{
    return (struct foreign_source){{read_source, size}, store, location};
}

status foreign_blame(status result, struct str location, struct diag *diag)
{
    enum { SHOWN_MAX = 200 };
    char why[DIAG_TEXT];
    if (status_class_of(result.code) != CLASS_INVALID || result.code == STATUS_ILLEGAL_ARGUMENT)
        return result;
    struct str text = str_cut(str_from(diag_message(diag, result.code)), sizeof(why));
    memcpy(why, text.data, text.size);
    location = str_from_pos(location, (size_t)(str_rfind(location, '/') + 1));
    diag_reset(diag);
    return FAIL(diag, ILLEGAL_ARGUMENT, "cannot read %.*s: %.*s",
                STR_ARG(str_cut(location, SHOWN_MAX)), (int)text.size, why);
}
