/* SPDX-License-Identifier: Apache-2.0 */
/*
 * footer.c - gives Parquet's reader the ranges of an object.
 */
#include "io/object_store/footer.h"

#include "table/parquet/cells.h"

struct source {
    struct parquet_source base;
    struct object_store *store;
    struct str location;
};

static status read_range(struct parquet_source *base, uint64_t offset, size_t size,
                         struct arena *arena, struct diag *diag, struct str *out)
{
    struct source *self = CONTAINER_OF(base, struct source, base);
    return self->store->ops->read_range(self->store, self->location, offset, size, arena, diag,
                                        out);
}

status object_read_footer(struct object_store *store, struct str location, uint64_t size_bytes,
                          struct arena *arena, struct diag *diag, struct parquet_file *out)
{
    struct source source = {{read_range, size_bytes}, store, location};
    return parquet_open_source(&source.base, arena, diag, out);
}
