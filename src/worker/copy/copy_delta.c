/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_delta.c - the Delta log of a copy.
 */
#include "table/delta/properties.h"
#include "worker/copy/copy_internal.h"

status copy_delta_files(struct table_copy *self, struct diag *diag)
{
    return delta_mode_of(self->source.table.metadata->properties) == DELTA_OFF
               ? OK
               : FAIL(diag, UNSUPPORTED, "a table with a Delta log cannot be copied");
}

status copy_delta_write(struct table_copy *self, struct arena *arena, struct diag *diag,
                        struct json_writer *w)
{
    (void)self, (void)arena, (void)diag, (void)w;
    return OK;
}
