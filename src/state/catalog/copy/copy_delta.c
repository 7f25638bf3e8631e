/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_delta.c - the Delta log of a copy.
 */
#include "state/catalog/copy/copy_internal.h"

status copy__delta(struct table_edit *edit, const struct json *delta)
{
    return delta == NULL ? OK
                         : FAIL(edit->context->diag, UNSUPPORTED, "A Delta log cannot be copied");
}

status copy__delta_finish(struct table_edit *edit, const struct json *delta,
                          struct catalog_response *response)
{
    (void)edit, (void)delta, (void)response;
    return OK;
}
