/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tier.c - the storage classes of all providers, by their names.
 */
#include "io/object_store/object.h"

enum object_tier object_tier_named(struct str name)
{
    static const struct {
        const char *name;
        enum object_tier tier;
    } classes[] = {
        {"STANDARD_IA", OBJECT_WARM}, {"ONEZONE_IA", OBJECT_WARM}, {"NEARLINE", OBJECT_WARM},
        {"Cool", OBJECT_WARM},        {"GLACIER_IR", OBJECT_COLD}, {"COLDLINE", OBJECT_COLD},
        {"Cold", OBJECT_COLD},        {"GLACIER", OBJECT_ARCHIVE}, {"DEEP_ARCHIVE", OBJECT_ARCHIVE},
        {"Archive", OBJECT_ARCHIVE}};
    for (size_t i = 0; i < COUNTOF(classes); i++)
        if (str_eq_nocase(name, str_from(classes[i].name)))
            return classes[i].tier;
    return OBJECT_HOT;
}
