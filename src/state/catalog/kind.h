/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kind.h - the kinds of objects that have a name in the catalog, and what differs between them.
 */
#include "base/fields.h"
#include "state/kv/keys.h"

enum catalog_object { CATALOG_OBJECT_TABLE, CATALOG_OBJECT_VIEW, CATALOG_OBJECT_NAMESPACE };

/* Of the kinds that have metadata files and a location: all but namespaces. */
struct catalog_kind {
    const char *name;      /* "table" */
    const char *title;     /* "Table", at the start of a message */
    const char *uuid_name; /* the field of its metadata */
    enum key_kind rows, names;
};
const struct catalog_kind *catalog_kind_of(enum catalog_object kind);

/* Rows store the kind as the flag "view". */
static inline enum catalog_object catalog_kind_from_flag(bool is_view)
{
    return is_view ? CATALOG_OBJECT_VIEW : CATALOG_OBJECT_TABLE;
}
extern const struct field_form catalog_kind_flag;
