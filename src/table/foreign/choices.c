/* SPDX-License-Identifier: Apache-2.0 */
/*
 * choices.c - checks, copies and reads a user's choices for a table of another format.
 */
#include "table/foreign/choices.h"

#include "base/property.h"

static bool is_choice(struct str name)
{
    return str_is(name, FOREIGN_TIME_ZONE) || str_is(name, FOREIGN_BASE_FILES_ONLY);
}

status foreign_choices_check(const struct json *choices, struct diag *diag)
{
    const struct json *value;
    struct str name, text;

    if (choices != NULL && !json_is(choices, JSON_OBJECT))
        return FAIL(diag, ILLEGAL_ARGUMENT, "\"" FOREIGN_CHOICES "\" must be an object");
    for (struct json_iter iter = json_iter(choices); json_next(&iter, &name, &value);)
        if (!is_choice(name) || !json_as_str(value, &text))
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "a registration takes only texts for the properties " FOREIGN_TIME_ZONE
                        " and " FOREIGN_BASE_FILES_ONLY ". Set %.*s afterwards",
                        STR_ARG(str_cut(name, 100)));
    return OK;
}

void foreign_choices_write(const struct json *properties, struct buf *out)
{
    const struct json *value;
    struct str name;

    for (struct json_iter iter = json_iter(properties); json_next(&iter, &name, &value);) {
        if (!is_choice(name))
            continue;
        buf_printf(out, ",\"%.*s\":", STR_ARG(name));
        json_write(out, value);
    }
}

uint64_t foreign_choices_hash(const struct json *properties)
{
    return hash128(foreign_zone_name(properties),
                   property_flag(properties, FOREIGN_BASE_FILES_ONLY, false))
        .low;
}

struct str foreign_zone_name(const struct json *properties)
{
    struct str name = json_text(properties, FOREIGN_TIME_ZONE);

    return name.size == 0 && property_flag(properties, FOREIGN_TIMES_IN_UTC, false) ? STR("UTC")
                                                                                    : name;
}

status foreign_zone_read(struct foreign_store *store, const struct json *properties,
                         struct arena *arena, struct diag *diag, const struct zone **out)
{
    struct str name = foreign_zone_name(properties);

    *out = NULL;
    if (name.size == 0)
        return OK;
    if (!str_is(name, "UTC")) /* UTC also works on a machine without the package tzdata. */
        return store->read_zone(store, name, arena, diag, out);
    *out = zone_fixed(0, arena);
    return *out != NULL ? OK : NO_MEMORY(diag);
}
